# To do:
#   line 4: link 1 is left out, as node node-01 has no address of its own there: add one for every node
#   line 4: no device fences a node: an operator confirms each loss, until you write some below fencing, as in clusterd-fencing(7)
#   line 29: pacemaker does the fencing: while it runs, use fence_pacemaker, as in clusterd-pacemaker(7); without it, write the devices that  pcs stonith config  shows
#   line 31: rm: write  services: {NAME: {unit: UNIT}}, as in clusterd-services(7)
# Notes:
#   line 4: a node counts as lost after 10000 ms, as with a default token of 10000 ms; without membership.failure_timeout, after 700 ms
# Not needed (with source line numbers):
#   nodes compare the file itself: config_version (1)
#   nodes find each other by their addresses: cman.broadcast (27)
#   datagrams go from node to node, encrypted: cman.transport (27)
cluster: cname
nodes:
  node-01: {id: 1, links: [10.1.0.11]}
  node-02: {id: 2, links: [10.1.0.12]}
  node-03: {id: 3, links: [10.1.0.13]}
membership: {failure_timeout: 10s}
fencing: manual
