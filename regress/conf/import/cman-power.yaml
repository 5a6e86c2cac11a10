# To do:
#   line 33: passwd of device apc is not copied: write it into /etc/cluster/secrets/apc.password, for root only, on every node
#   line 34: passwd of device ipmi-1 is not copied: write it into /etc/cluster/secrets/ipmi-1.password, for root only, on every node
#   line 35: passwd of device sanswitch1 is not copied: write it into /etc/cluster/secrets/sanswitch1.password, for root only, on every node
#   line 38: rm: write  services: {NAME: {unit: UNIT}}, as in clusterd-services(7)
#   line 41: the volume's lock table must be mycluster:data (gfs tune -l DEVICE shows it); add  auto: true  to have it mounted, once the old cluster is retired
# Notes:
#   line 3: a node counts as lost after 45000 ms, as in the source; without membership.failure_timeout, after 700 ms
#   line 6: nodes have short names here; pacemaker and fence agents get their full_name
#   line 31: with two_node the faster fence decides; a quorum disk or a witness is better: quorum.device in cluster.yaml(5)
#   line 36: this device is left out: no node is fenced by it
# Not needed (with source line numbers):
#   nodes compare the file itself: config_version (2)
#   everything is encrypted, with the key in /etc/cluster/key: totem.secauth (3)
#   nodes are unfenced automatically: clusternodes.clusternode.unfence (28)
#   the votes of all nodes are added up: cman.expected_votes (31)
#   nodes find each other by their addresses: cman.multicast (31)
#   the log goes to syslog, or to standard error: logging.logging_daemon (45)
cluster: mycluster
nodes:
  node-01: {id: 1, links: [10.1.0.11, 10.2.0.11], full_name: node-01.example.com}
  node-02: {id: 2, links: [10.1.0.12, 10.2.0.12], full_name: node-02.example.com}
membership: {failure_timeout: 45s}
quorum:
  two_node: true
fencing:
  on_join_delay: 30s
  power_on: true
  devices:
    apc:
      agent: fence_apc
      options:
        ip: 192.0.2.1
        username: opmgr
        password: {file: /etc/cluster/secrets/apc.password}
      targets: {node-01: {port: 1}, node-02: {port: 2}}
    apc-node-01:
      agent: fence_apc
      options:
        ip: 192.0.2.1
        username: opmgr
        password: {file: /etc/cluster/secrets/apc.password}
      targets: {node-01: {port: 5}}
    ipmi-1:
      agent: fence_ipmilan
      options:
        delay: 15
        ip: 192.0.2.2
        lanplus: 1
        username: opmgr
        password: {file: /etc/cluster/secrets/ipmi-1.password}
        auth: password
      targets: {node-01: {}}
    sanswitch1:
      agent: fence_sanbox2
      options:
        ip: 192.0.2.3
        username: opmgr
        password: {file: /etc/cluster/secrets/sanswitch1.password}
      targets: {node-02: {port: 12}}
  levels:
    node-01: [[apc, apc-node-01], [ipmi-1]]
    node-02: [[apc], [sanswitch1]]
filesystems:
  data: {device: /dev/shared_vg/data, mount: /srv/data}
log: {level: debug}
