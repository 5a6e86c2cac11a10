#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# On machines with their own kernels, libvirt puts qemu into the slice that the
# XML names.  So health is clean, and a standby needs no --force.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
# shellcheck source=/dev/null
. "${0%/*}/hypervisors.sh"

needs linux.uml
export UML_MEM=1536M
PATIENCE=300 POLL=2
up_hypervisors --guests
start_cluster 30s
make_guest web-1
cat >"$D/guest@.service" <<-'EOF'
[Service]
Type=forking
PIDFile=/run/libvirt/qemu/%i.pid
ExecStart=virsh create /srv/data/%i/xml
EOF
must "$NODES" "cp $D/guest@.service /etc/systemd/system && systemctl daemon-reload"

step "control: an operator's own unit, without the partition"
must alpha "printf '%s\n' services: '  web-1: {unit: guest@web-1, volumes: [data]}' \
    >>/etc/cluster/cluster.yaml && clustershell -c 'reload; wait service web-1 120'"
is_writing alpha web-1 1
soon alpha 'clustershell health | grep SERVICE_OUTSIDE'
refused alpha 'clustershell node alpha standby' qemu

step "with the partition"
blocks "Restart a guest of libvirt on another node"
take partition
must alpha "sed -i 's|</name>|&$(sed s/SERVICE/web-1/ "$D/partition")|' \
    /srv/data/web-1/xml && clustershell -c 'service web-1 stop; service web-1 start'"
is_writing alpha web-1 2
must alpha 'grep /clusterd.slice/ /proc/$(pgrep qemu-system)/cgroup'
soon alpha '! clustershell health | grep SERVICE_'
must alpha 'clustershell node alpha standby'
is_writing beta web-1 3

step "the key guest replaces the unit"
must gamma 'clustershell service web-1 stop'
edit_config 's|unit: guest@web-1|guest: /srv/data/web-1/xml|'
must gamma 'clustershell -c "node alpha resume; service web-1 start"'
has_spares web-1
find_holder web-1
must "$holder" "clustershell node $holder standby && ! pgrep qemu-system"
find_holder web-1
is_writing "$holder" web-1 4
finish "qemu runs in the slice of its service"
