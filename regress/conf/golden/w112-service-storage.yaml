cluster: demo
nodes:
  alpha: {id: 1, links: [10.0.0.1]}
  beta:  {id: 2, links: [10.0.0.2]}
  gamma: {id: 3, links: [10.0.0.3]}
fencing:
  devices:
    disks:
      agent: fence_scsi
      options: {devices: /dev/disk/by-id/a}
      targets: {alpha: {}, beta: {}, gamma: {}}
  levels: {alpha: [[disks]], beta: [[disks]], gamma: [[disks]]}
services:
  db: {unit: db}
  local: {unit: local, nodes: [beta]}
