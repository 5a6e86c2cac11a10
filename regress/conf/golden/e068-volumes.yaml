cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing:
  devices:
    disk: {driver: reservation, targets: {alpha: {}, beta: {}, gamma: {}}}
  levels: {alpha: [[disk]], beta: [[disk]], gamma: [[disk]]}
filesystems:
  data: {device: /dev/disk/by-id/one, mount: /srv/data, nodes: [alpha, beta]}
  web: {device: /dev/disk/by-id/two, mount: /srv/web, nodes: [beta, gamma]}
