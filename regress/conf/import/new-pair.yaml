cluster: pair
nodes:
  alpha: {id: 1, links: [10.0.0.1, 10.1.0.1]}
  beta: {id: 2, links: [10.0.0.2, 10.1.0.2]}
membership: {failure_timeout: 5s}
quorum:
  device: {path: /dev/disk/by-id/quorum}
fencing:
  devices:
    ipmilan-1:
      agent: fence_ipmilan
      options:
        ip: 10.9.0.1
        username: admin
        password: {file: /etc/cluster/secrets/fence_ipmilan}
      targets: {alpha: {}}
    ipmilan-2:
      agent: fence_ipmilan
      options:
        ip: 10.9.0.2
        username: admin
        password: {file: /etc/cluster/secrets/fence_ipmilan}
      targets: {beta: {}}
    request:
      driver: disk
      targets: {alpha: {}, beta: {}}
  levels:
    alpha: [[ipmilan-1], [request]]
    beta: [[ipmilan-2], [request]]
filesystems:
  data: {device: /dev/disk/by-id/data, mount: /srv/data, auto: true}
