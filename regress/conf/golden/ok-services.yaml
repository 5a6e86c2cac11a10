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
  db: {unit: postgresql@15-main, volumes: [data], address: 10.0.0.50/24}
  web:
    unit: [php8.2-fpm, nginx.service, purge.timer, purge]
    volumes: data
    address: [10.0.0.51/24, "FD00:0::51/64"]
    nodes: [beta, alpha]
    check: [/usr/bin/curl, -sf, "http://localhost/"]
    check_interval: 2s
    start_timeout: 1m
    stop_timeout: 5s
