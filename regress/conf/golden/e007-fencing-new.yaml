cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing:
  test_interval: 3s
  power_on: later
  devices:
    a: {driver: disc, targets: {alpha: {}, beta: {}, gamma: {}}}
    b: {agent: fence_apc, user: "two words", trusted: 1, at_once: 0, targets: {alpha: {}, beta: {}, gamma: {}}}
    c: {agent: fence_apc, at_once: 65, targets: {alpha: {}, beta: {}, gamma: {}}}
  levels: {alpha: [[a]], beta: [[b]], gamma: [[c]]}
