cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
membership: {provider: corosync}
fencing:
  devices:
    dog: {driver: watchdog, timeout: 10s, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[dog]], beta: [[dog]]}
