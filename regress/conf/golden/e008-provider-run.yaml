cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
membership: {provider: {run: [provider], user: nobody}}
fencing:
  devices:
    pdu: {agent: fence_apc, targets: {alpha: {port: 1}, beta: {port: 2}}}
  levels: {alpha: [[pdu]], beta: [[pdu]]}
