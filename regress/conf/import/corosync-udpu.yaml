# To do:
#   line 1: the file has no name for the cluster: choose one instead of demo
#   line 5: the file has no fence devices, so an operator confirms each loss; if pacemaker runs, use fence_pacemaker, as in clusterd-pacemaker(7); else write devices, as in clusterd-fencing(7)
#   line 19: two_node is left out: it needs fence devices for both nodes; a quorum disk or a witness also lets one node continue: quorum.device in cluster.yaml(5)
# Notes:
#   line 5: the node has no name in the source; it is named node1
#   line 5: the nodes were renumbered: each needs a unique id from 1 to 65535
#   line 5: a node counts as lost after 3000 ms, as with a default token of 3000 ms; without membership.failure_timeout, after 700 ms
#   line 8: the node has no name in the source; it is named node2
# Not needed (with source line numbers):
#   there is one protocol: totem.version (2)
#   everything is encrypted, with the key in /etc/cluster/key: totem.secauth (3)
#   nodes find each other by their addresses: totem.interface.bindnetaddr (12), totem.interface.ttl (14)
#   the port is 5600, or transport.port: totem.interface.mcastport (13)
#   quorum is built in: quorum.provider (20)
cluster: demo
nodes:
  node1: {id: 1, links: [10.0.0.10]}
  node2: {id: 2, links: [10.0.0.11]}
membership: {failure_timeout: 3s}
fencing: manual
