cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
quorum: {two_node: true}
fencing:
  devices:
    disk: {driver: reservation, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[disk]], beta: [[disk]]}
filesystems:
  data: {device: /dev/disk/by-id/a, mount: /srv/data, auto: true}
services:
  a: {guest: /srv/data/a.xml, volumes: [data]}
  b: {guest: /srv/data/b.xml, volumes: [data], failover: reservation}
