cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing:
  devices:
    disk: {driver: reservation, wait: 50001ms, targets: {alpha: {}}}
    one: {agent: fence_apc, wait: 10s, targets: {alpha: {}}}
    two: {agent: fence_apc, lio: true, targets: {alpha: {}}}
  levels: {alpha: [[disk], [one], [two]]}
