# Of two nodes exactly one keeps its key, so two_node needs no head start.
cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
quorum: {two_node: true}
fencing:
  devices:
    disk: {agent: fence_mpath, options: {devices: "/dev/sdb,/dev/sdc"}, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[disk]], beta: [[disk]]}
