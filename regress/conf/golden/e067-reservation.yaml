cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing:
  devices:
    disk: {driver: reservation, timeout: 10s, targets: {alpha: {}, beta: {port: 2}}}
    old: {agent: fence_scsi, options: {devices: /dev/sdq}, targets: {gamma: {}}}
  levels: {alpha: [[disk]], beta: [[disk]], gamma: [[old]]}
