cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
filesystems:
  data: {device: /dev/disk/by-id/a, mount: /srv/data, auto: true}
services:
  web: {guest: /srv/data/web.xml, volumes: [data]}
  mail-2: {guest: "/srv/data/$a b%n.xml", volumes: data, migrate_timeout: 1h}
