# yaml-language-server: $schema=/usr/share/clusterd/cluster.schema.json
# Three nodes on two networks.  Each node is fenced by its own BMC, or else by a
# switched power strip.  See clusterd-fencing(7) and cluster.yaml(5).
schema: 1
cluster: prod

nodes:
  alpha: {id: 1, links: [10.1.0.11, 10.2.0.11]}
  beta:  {id: 2, links: [10.1.0.12, 10.2.0.12]}
  gamma: {id: 3, links: [10.1.0.13, 10.2.0.13]}

fencing:
  devices:
    ipmi-alpha:
      agent: fence_ipmilan
      user: nobody
      targets: {alpha: {}}
      options: {ip: 10.9.0.11, username: fence, lanplus: true, password: {file: /etc/cluster/secrets/ipmi}}
    ipmi-beta:
      agent: fence_ipmilan
      user: nobody
      targets: {beta: {}}
      options: {ip: 10.9.0.12, username: fence, lanplus: true, password: {file: /etc/cluster/secrets/ipmi}}
    ipmi-gamma:
      agent: fence_ipmilan
      user: nobody
      targets: {gamma: {}}
      options: {ip: 10.9.0.13, username: fence, lanplus: true, password: {file: /etc/cluster/secrets/ipmi}}
    pdu:
      agent: fence_apc_snmp
      user: nobody
      targets: {alpha: {port: 1}, beta: {port: 2}, gamma: {port: 3}}
      options: {ip: 10.9.0.21, community: {file: /etc/cluster/secrets/pdu}}
  levels:
    alpha: [[ipmi-alpha], [pdu]]
    beta:  [[ipmi-beta], [pdu]]
    gamma: [[ipmi-gamma], [pdu]]

filesystems:
  data: {device: /dev/disk/by-partlabel/prod-data, mount: /srv/data, auto: true}
