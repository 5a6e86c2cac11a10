cluster: demo
nodes:
  alpha: {id: 1, links: 10.0.0.1, 10.0.1.1}
  beta:
    id: 2
    links: 10.0.0.2, 10.0.1.2
fencing:
  devices:
    disk:
      driver: disk
      paths: /dev/a /dev/b
      targets: {alpha: {}, beta: {}}
  levels: {alpha: disk, beta: dusk}
