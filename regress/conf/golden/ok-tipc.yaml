cluster: demo
nodes:
  alpha: {id: 1, links: ["tipc:1", 10.0.0.1]}
  beta: {id: 2, links: ["tipc:2", 10.0.0.2]}
  gamma: {id: 3, links: ["tipc:4294967295", 10.0.0.3]}
fencing: manual
lockspaces: kernel
