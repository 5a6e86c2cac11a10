cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing: manual
filesystems:
  a: {device: UUID=5b1f0c9e-7d42-4c1a-9e63-0A8F3D2B7C15, mount: /srv/a}
  b: {device: LABEL=demo:b, mount: /srv/b}
