cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
fencing: manual
alerts: {mail: [+15550100@sms.x.org, o'neil@x.org, off]}
