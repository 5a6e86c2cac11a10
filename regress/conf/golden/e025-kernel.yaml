cluster: demo
nodes:
  alpha: {id: 1, links: ["tipc:1"]}
  beta: {id: 2, links: ["tipc:2"]}
  gamma: {id: 3, links: ["tipc:3"]}
fencing: manual
lockspaces: kernel
filesystems:
  data: {device: /dev/sdb, mount: /srv/data, driver: kernel}
