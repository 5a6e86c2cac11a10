x-time: &time 300
x-node: &node
  votes: many
  vots: 1
cluster: demo
nodes:
  alpha: {id: 1, <<: *node, links: [10.0.0.1]}
  beta:  {id: 2, <<: *node, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
membership:
  heartbeat: *time
  failure_timeout: 05s
log: *time
filesystems:
  data: *node
