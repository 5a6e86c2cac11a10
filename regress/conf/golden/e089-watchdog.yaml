cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
quorum: {device: {path: /dev/disk/by-id/quorum}}
fencing:
  devices:
    disk: {driver: disk, path: /dev/sda, targets: {alpha: {}, beta: {}}}
    dog: {driver: watchdog, timeout: 10s, user: root, targets: {alpha: {}, beta: {}}}
    old: {driver: watchdog, timeout: 1h, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[disk], [dog]], beta: [[disk], [dog]]}
