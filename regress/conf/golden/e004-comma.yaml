cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing: manual
alerts: {mail: a@x.org, b@x.org}
