cluster: demo
nodes:
  alpha: {id: 1, links: ["tipc:01"]}
  beta: {id: 2, links: ["tipc:1.1.2"]}
  gamma: {id: 3, links: ["TIPC:3"]}
fencing: manual
quorum: {device: {witness: "tipc:9"}}
