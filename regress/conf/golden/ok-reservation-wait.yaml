cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
quorum: {two_node: true, wait_for_all: true}
fencing:
  devices:
    disk: {driver: reservation, wait: 50s, lio: true, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[disk]], beta: [[disk]]}
filesystems:
  data: {device: /dev/disk/by-id/one, mount: /srv/data}
