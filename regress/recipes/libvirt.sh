#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest migrates between two nodes while it writes to its image, and the image
# keeps its owner.  The machines have no sshd: a script connects the sockets.

# shellcheck source=/dev/null
. "${0%/*}/platform.sh"

owner_is() {
	soon "$NODES" "stat -c %U $IMAGE | grep -x $1"
}

needs libvirtd virsh qemu-system-x86_64 qemu-img socat
prepare_cluster
blocks "Migrate guests with libvirt"
for name in chown disk qemu.conf migrate migrate-unsafe; do
	take $name
done
start_libvirt

step "control: without the recipe"
make_image
define "$(grep -v seclabel "$D/disk")"
must alpha "virsh create $D/guest.xml"
owner_is libvirt-qemu
refused alpha "$(cut -d' ' -f2- "$D/migrate")" "without shared storage"
type_in migrate-unsafe
owner_is root
must beta 'virsh destroy guest'

step "the recipe"
version=$(virsh --version)
how=migrate-unsafe
if grep -q shared_filesystems /etc/libvirt/qemu.conf; then
	how=migrate
	must "$NODES" "cat $D/qemu.conf >>/etc/libvirt/qemu.conf &&
	    systemctl restart libvirtd"
fi
make_image
type_in chown
define "$(cat "$D/disk")"
must alpha "virsh create $D/guest.xml"
writes alpha
refused beta "virsh create $D/guest.xml" 'Failed to get .*lock'
type_in $how
owner_is libvirt-qemu
writes beta

step "the node that the guest has left restarts clusterd, and takes it back"
must alpha 'systemctl restart clusterd && clustershell wait fs data 120'
refused alpha "virsh create $D/guest.xml" 'Failed to get .*lock'
sed 's/^alpha#/beta#/; s|//beta/|//alpha/|' "$D/$how" >"$D/back"
type_in back
writes alpha
must alpha "virsh destroy guest && qemu-img check $IMAGE"
owner_is libvirt-qemu

step "a guest's lock does not keep the volume unmounted"
must alpha "virsh create $D/guest.xml"
kill_mount alpha
was_killed alpha qemu
must alpha 'clustershell wait fs data 120 && systemctl is-active libvirtd'
finish "libvirt $version: $(sed 's/^[^ ]* //; s/ guest .*//' "$D/$how")"
