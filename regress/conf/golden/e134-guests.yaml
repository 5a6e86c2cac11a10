cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
filesystems:
  data: {device: /dev/disk/by-id/a, mount: /srv/data, auto: true}
services:
  a: {guest: /srv/data/a.xml}
  b: {guest: /srv/database/b.xml, volumes: [data]}
  c: {guest: /srv/data/c.xml, volumes: [data], unit: nginx}
  d: {guest: /srv/data/d.xml, volumes: [data], address: 10.0.0.50/24}
  e: {unit: clusterd-guest@e}
  f: {unit: db, migrate_timeout: 1m}
  g: {unit: web, failover: reservation}
