cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
membership: {provider: corosync}
serve: corosync
fencing: manual
