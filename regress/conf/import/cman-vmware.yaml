# To do:
#   line 2: the name of the cluster is servicetest now; while a volume is mounted nowhere, update it: gfs tune -o locktable=servicetest:NAME DEVICE
#   line 22: passwd of device node01 is not copied: write it into /etc/cluster/secrets/node01.password, for root only, on every node
#   line 23: passwd of device node02 is not copied: write it into /etc/cluster/secrets/node02.password, for root only, on every node
# Notes:
#   line 5: nodes have short names here; pacemaker and fence agents get their full_name
#   line 5: the nodes were renumbered: each needs a unique id from 1 to 65535
#   line 5: a node counts as lost after 10000 ms, as with a default token of 10000 ms; without membership.failure_timeout, after 700 ms
#   line 20: with two_node the faster fence decides; a quorum disk or a witness is better: quorum.device in cluster.yaml(5)
# Not needed (with source line numbers):
#   one name is enough: alias (2)
#   nodes compare the file itself: config_version (2)
#   absent nodes are always fenced, as they may still write: fence_daemon.clean_start (3)
#   the votes of all nodes are added up: cman.expected_votes (20)
cluster: servicetest
nodes:
  node-01: {id: 1, links: [10.1.0.11], full_name: node-01.example.com}
  node-02: {id: 2, links: [10.1.0.12], full_name: node-02.example.com}
membership: {failure_timeout: 10s}
quorum:
  two_node: true
fencing:
  power_on: true
  devices:
    node01:
      agent: fence_vmware
      options:
        ip: esx.example.com
        username: vmware_fence_account
        password: {file: /etc/cluster/secrets/node01.password}
      targets: {node-01: {port: node01}}
    node02:
      agent: fence_vmware
      options:
        ip: esx.example.com
        username: vmware_fence_account
        password: {file: /etc/cluster/secrets/node02.password}
      targets: {node-02: {port: node02}}
  levels:
    node-01: [[node01]]
    node-02: [[node02]]
