cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing: manual
filesystems:
  data: {device: /dev/sdb, mount: /srv/data}
alerts: {run: [/srv/data/bin/page]}
