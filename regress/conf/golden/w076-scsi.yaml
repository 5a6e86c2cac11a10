# The loser of the race registers its key again, whatever the delay.
cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
quorum: {two_node: true}
fencing:
  devices:
    disk: {agent: fence_scsi, options: {delay: 5, devices: "/dev/sdb,/dev/sdc"}, targets: {alpha: {}, beta: {}}}
  levels: {alpha: [[disk]], beta: [[disk]]}
