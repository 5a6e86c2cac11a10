cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing:
  devices:
    pdu:
      agent: fence_apc
      targets: {alpha: {port: 1}, beta: {port: 2}, gamma: {port: 3}}
  levels:
    alpha: {pdu: 1}
    beta: [pdu, pdu]
    gamma: [[[pdu]]]
