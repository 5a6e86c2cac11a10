cluster: demo
nodes:
  alpha: {id: 1, links: ["tipc:1", "tipc:11"]}
  beta: {id: 2, links: ["tipc:2", "tipc:12"]}
  gamma: {id: 3, links: ["tipc:3", "tipc:13"]}
fencing: manual
