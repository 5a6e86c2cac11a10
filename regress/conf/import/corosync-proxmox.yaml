# To do:
#   line 7: link 1 is left out, as node tre has no address of its own there: add one for every node
#   line 7: the file has no fence devices, so an operator confirms each loss; if pacemaker runs, use fence_pacemaker, as in clusterd-pacemaker(7); else write devices, as in clusterd-fencing(7)
#   line 14: node tre: no routable address was found for link 0: write one in place of address-of-tre
#   line 38: the name of the cluster is testcluster now; while a volume is mounted nowhere, update it: gfs tune -o locktable=testcluster:NAME DEVICE
# Notes:
#   line 7: each node keeps its position in the nodelist: pacemaker's fence_scsi makes the node's key from it
#   line 7: a node counts as lost after 3650 ms, as with a default token of 3000 ms; without membership.failure_timeout, after 700 ms
#   line 29: wait_for_all defaults to on in clusterd, but to off in corosync: see quorum.wait_for_all in cluster.yaml(5)
#   line 38: serve_name keeps the old name for pacemaker: its fence_scsi makes all keys from it
# Not needed (with source line numbers):
#   the log goes to syslog, or to standard error: logging.to_syslog (3)
#   quorum is built in: quorum.provider (30)
#   each new view decides at once: quorum.last_man_standing_window (34)
#   nodes compare the file itself: totem.config_version (39)
#   everything is encrypted, with the key in /etc/cluster/key: totem.secauth (42)
#   there is one protocol: totem.version (43)
cluster: testcluster
nodes:
  due: {id: 2, links: [10.10.10.2], position: 1}
  tre: {id: 3, links: [address-of-tre], position: 2}
  uno: {id: 1, links: [10.10.10.1], votes: 2, position: 3}
membership: {failure_timeout: 3650ms}
quorum:
  last_man_standing: true
  tie_breaker: [tre, uno]
fencing: manual
serve_name: TestCluster
log: {level: debug}
