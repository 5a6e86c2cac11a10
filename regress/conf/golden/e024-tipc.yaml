cluster: demo
nodes:
  alpha: {id: 1, links: ["tipc:1"]}
  beta: {id: 2, links: ["fd00::2"]}
  gamma: {id: 3, links: ["tipc:1"]}
fencing: manual
