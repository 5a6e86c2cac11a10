# To do:
#   line 2: the name of the cluster is foo01 now; while a volume is mounted nowhere, update it: gfs tune -o locktable=foo01:NAME DEVICE
#   line 6: initialize the quorum disk after the old cluster has stopped: clusterd -q init
#   line 7: quorumd.heuristic: write  heuristics: [{run: [/usr/bin/ping, -c1, -w1, ADDRESS]}], in quorum.device
#   line 29: rm: write  services: {NAME: {unit: UNIT}}, as in clusterd-services(7)
# Notes:
#   line 3: a node counts as lost after 3000 ms, as in the source; without membership.failure_timeout, after 700 ms
#   line 11: nodes have short names here; pacemaker and fence agents get their full_name
# Not needed (with source line numbers):
#   nodes compare the file itself: config_version (2)
#   the membership timers replace it: totem.consensus (3)
#   the votes of all nodes are added up: cman.expected_votes (5)
#   the write interval is automatic: quorumd.interval (6)
#   quorum.device.timeout sets the disk's timeout: quorumd.tko (6)
cluster: foo01
nodes:
  node1: {id: 1, links: [192.168.122.11], full_name: 192.168.122.11}
  node-02: {id: 2, links: [10.1.0.12]}
membership: {failure_timeout: 3s}
quorum:
  device: {path: /dev/mapper/qdisk}
fencing:
  on_join_delay: 20s
  power_on: true
  devices:
    xvm:
      agent: fence_xvm
      options:
        key_file: /etc/cluster/fence_xvm.key
      targets: {node1: {port: guest1}, node-02: {port: guest2}}
  levels:
    node1: [[xvm]]
    node-02: [[xvm]]
