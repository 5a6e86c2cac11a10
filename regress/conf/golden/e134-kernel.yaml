cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
lockspaces: kernel
filesystems:
  data: {device: /dev/sdb, mount: /srv/data, auto: true, driver: kernel}
  home: {device: /dev/sdc, mount: /srv/home, driver: user}
services:
  a: {guest: /srv/data/a.xml, volumes: [data], failover: reservation}
