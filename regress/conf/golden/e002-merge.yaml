cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
x-a: &a {level: info, level: debug}
log:
  <<: *a
  <<: {color: 1, color: 2}
