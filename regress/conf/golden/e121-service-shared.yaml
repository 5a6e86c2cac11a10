cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing: manual
services:
  one: {unit: db, address: "fd00::50/64"}
  two: {unit: db.service, address: ["fd00:0::50/48", 10.0.0.2/24]}
