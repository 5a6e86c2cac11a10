cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta: {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
filesystems:
  a: {device: /dev/vg/a, mount: /srv/a, nodes: [delta]}
  b: {device: /dev/vg/b, mount: /srv/b, nodes: [beta, beta]}
  c: {device: /dev/vg/c, mount: /srv/c, nodes: []}
  d: {device: /dev/vg/d, mount: /srv/d, nodes: {alpha: 1}}
