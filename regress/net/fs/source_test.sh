#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a volume has one source on all nodes, which Samba needs, although
# the nodes have different names for its disk; that a mount keeps the source of
# an earlier release beside that release; and that health reports a difference.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

COMMON=/run/gfs/demo/data

# start NAME DEVICE: alpha sees only /dev/sdb, and beta only /dev/sdc.  Both have
# the link /dev/shared.  No daemon runs yet.
start() {
	named "source-$1"
	print_conf 2 "data: {device: '$2', mount: /srv/data, auto: true}" >first
	up "$LAB" -n 2 -f first --size 64 --own-mkfs --no-start
	for pair in alpha:sdb beta:sdc; do
		must "${pair%:*}" "mkdir /run/dev && mount -t tmpfs dev /run/dev &&
		    cp -a /dev/null /dev/zero /dev/urandom /dev/fuse /run/dev &&
		    cp -a $(cat "$D/loop") /run/dev/${pair#*:} &&
		    ln -s ${pair#*:} /run/dev/shared && mount --move /run/dev /dev"
	done
}

boot() {
	for node; do
		atf_check "$L" boot "$node"
	done
}

# has_source NODE SOURCE: waits until the node has mounted, and has told its daemon.
has_source() {
	soon "$1" "clustershell fs | grep ' /srv/data .*/\(dev\|run\)/' && ls /srv/data"
	atf_check -o inline:"$2\n" "$L" sh "$1" -- findmnt -no SOURCE /srv/data
}

unmount() {
	for node; do
		must "$node" 'clustershell umount data'
	done
}

atf_test_case tag cleanup
tag_head() { needs 400 losetup findmnt; }
tag_body() {
	start tag LABEL=demo:data
	boot alpha beta
	has_source alpha $COMMON
	has_source beta $COMMON
	reports_nothing alpha
	must beta "test $COMMON -ef /dev/sdc && grep 'SRC=$COMMON ' /run/mount/utab"
	must beta 'mount -o remount,noexec /srv/data && gfs info /srv/data'
	must beta "umount $COMMON && ! grep ' fuse.gfs ' /proc/mounts"

	# A path that is given by hand stays.
	must beta 'mount.gfs /dev/sdc /srv/data'
	has_source beta /dev/sdc
	reports alpha "FS_SOURCE.*$COMMON here, but /dev/sdc on beta"

	# The link follows a disk that has changed its name.
	unmount beta
	must beta 'mv /dev/sdc /dev/sdd && ln -sf sdd /dev/shared && clustershell mount data'
	has_source beta $COMMON
	must beta "test $COMMON -ef /dev/sdd"

	# The first mount has a path that is right on both nodes.
	unmount alpha beta
	must alpha 'mount.gfs /dev/shared /srv/data'
	has_source alpha /dev/shared
	must beta 'clustershell mount data'
	has_source beta /dev/shared
}
tag_cleanup() { cleanup; }

atf_test_case upgrade cleanup
upgrade_head() { needs 600 losetup findmnt; }
upgrade_body() {
	old fourth
	start upgrade LABEL=demo:data
	version alpha fourth
	boot alpha beta
	has_source alpha /dev/sdb
	has_source beta /dev/sdc
	reports beta 'FS_SOURCE.*/dev/sdc here, but /dev/sdb on alpha'

	# The earlier release can mount again at any time.
	unmount beta
	must alpha 'umount /srv/data'
	soon alpha '! pgrep -x mount.gfs'
	must beta 'clustershell mount data'
	has_source beta /dev/sdc

	must alpha 'pkill -F /run/clusterd/clusterd.pid'
	soon alpha '! pgrep -x clusterd'
	version alpha new
	boot alpha
	has_source alpha /dev/sdb
	reports alpha 'FS_SOURCE.*/dev/sdb here, but /dev/sdc on beta'

	# The remedy of health.
	unmount alpha beta
	for node in alpha beta; do
		must $node 'clustershell mount data'
		has_source $node $COMMON
	done
	reports_nothing alpha
}
upgrade_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case tag
	atf_add_test_case upgrade
}
