# yaml-language-server: $schema=/usr/share/clusterd/cluster.schema.json
# Two nodes and a shared disk.  When the links between them fail, the quorum
# disk lets exactly one node continue.  That node fences the other through its
# BMC or, if the BMC does not respond, with a fence request.
#
# A node without a carrier on any link lets the other ask the disk first.  For
# failures beyond the cable, add a test to the device, such as
# "heuristics: [{run: [/usr/bin/ping, -c1, -W1, 10.1.0.1]}]" with your router:
# a node that fails the test does not ask.
#
# The quorum disk is a shared partition of at least 2 MiB; initialize it once
# with "clusterd -q init".  Without a shared disk:
# - Use a third machine, which need not be a node, as a witness.  Run
#   "clusterd -w" there, set "device: {witness: 10.1.0.13}" to its address, and
#   remove the device "request" and its levels.
# - Without a third machine, replace the quorum device with "two_node: true".
#   The nodes then race to fence each other, so give one a head start: with
#   "delay: 15" in the options of ipmi-alpha only, alpha survives.  The delay
#   must be longer than ipmi-beta takes to power beta off.
# See clusterd-fencing(7) and cluster.yaml(5).
schema: 1
cluster: pair

nodes:
  alpha: {id: 1, links: [10.1.0.11, 10.2.0.11]}
  beta:  {id: 2, links: [10.1.0.12, 10.2.0.12]}

quorum:
  device: {path: /dev/disk/by-id/DISK-part1}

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
    request:
      driver: disk
      targets: {alpha: {}, beta: {}}
  levels:
    alpha: [[ipmi-alpha], [request]]
    beta:  [[ipmi-beta], [request]]

filesystems:
  data: {device: /dev/disk/by-partlabel/pair-data, mount: /srv/data, auto: true}
