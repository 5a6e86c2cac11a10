cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
filesystems:
  data: {device: /dev/disk/by-id/a, mount: /srv/data, auto: true, nodes: [alpha, beta]}
  hand: {device: /dev/disk/by-id/b, mount: /srv/hand}
services:
  db: {unit: db, volumes: [hand, dta]}
