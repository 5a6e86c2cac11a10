#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The guide leads from virt-install to a guest that migrates and fails over, and
# through its backups, its restore and its snapshots.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"

needs virt-install qemu-img
up_hypervisors
start_cluster
make_sector
must "$NODES" "ip link add br0 up type bridge && cp $D/sector web.img"
# In the lab only root can open a terminal, and the guest has a serial console.
must "$NODES" 'rm /dev/ptmx && mknod -m 666 /dev/ptmx c 5 2'
blocks "Run a virtual machine as a service" clusterd-admin.7
# The nodes have no network, and already have the packages.
take install
sed -i 's/apt install/dpkg-query -W/' "$D/install"
type_in install
example
example
take definition
type_in definition
take entry
grep -vxFf "$SRC/README.md" "$D/entry" && fail "README has another entry"
must alpha "cat $D/entry >>/etc/cluster/cluster.yaml"
example
is_writing gamma web 1
soon gamma '! clustershell health | grep SERVICE_'

blocks "Back up and restore a guest" clusterd-admin.7
example
example
is_writing gamma web 1
must gamma 'clustershell -c "service web stop; service web start"'
is_writing gamma web 2
# The backup has only the first boot.
example
is_writing gamma web 2
blocks "Other work with guests" clusterd-admin.7
take snapshot
type_in snapshot
is_writing gamma web 3
sed -i 's/snapshot -c/snapshot -a/' "$D/snapshot"
type_in snapshot
is_writing gamma web 3

step "alpha takes the guest, and loses power"
must gamma 'clustershell service web move alpha'
is_writing gamma web 3
cut_power alpha
soon gamma 'clustershell service web | grep -E "running +(beta|gamma)"'
is_writing gamma web 4
finish "a guest of virt-install migrates, is restored, and fails over"
