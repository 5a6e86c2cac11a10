cluster: demo
nodes:
  alpha: {id: one, links: [10.0.0.1]}
  beta: {id: 010, links: [10.0.0.2]}
  gamma: {id: "03", links: [10.0.0.3], votes: 1.5}
fencing: manual
