#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that an entry of filesystems never mounts or formats another entry's
# volume when the disks change names, and that UUID= and LABEL= name a volume.
# The node has a mount namespace with its own /dev, /run and /var/lib.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/daemons.sh
. "$SRC/regress/rig/net/daemons.sh"
# shellcheck source=regress/lab/loops.sh
. "$SRC/regress/lab/loops.sh"

ID=01234567-89ab-cdef-0123-456789abcdef

in_machine() { nsenter -t "$(cat machine)" -m env -C "$PWD" PATH="$O/sbin:$O/bin:$PATH" sh -c "$1"; }

must() {
	in_machine "$1" >said 2>&1 || { cat said log1; atf_fail "$1"; }
}

# fails COMMAND MESSAGE
fails() {
	! in_machine "$1" >said 2>&1 || atf_fail "no failure: $1"
	atf_check -o match:"$2" cat said
}

# The disks b and c are /dev/sdb and /dev/sdc.
machine() {
	mkdir -p dev run s1 lib/clusterd disks data logs
	cp -a /dev/null /dev/urandom /dev/fuse dev || atf_skip "there is no /dev/fuse"
	for d in b c; do
		truncate -s 64M disks/$d
		losetup --find --show disks/$d >loop.$d || atf_skip "no free loop device"
	done
	plug b c
	unshare -m --propagation private sh -ec 'umount -i -l -a -t fuse.gfs || :
	    mount --bind dev /dev; mount --bind run /run; mount --bind lib /var/lib
	    mount --bind s1 /var/lib/clusterd; echo $$ >machine; exec sleep 900' &
	eventually 30 test -s machine || atf_fail "no mount namespace"
	(umask 077; command head -c 32 /dev/urandom >key)
}

# plug DISK DISK: they become /dev/sdb and /dev/sdc.
plug() {
	rm -f dev/sdb dev/sdc
	cp -a "$(cat "loop.$1")" dev/sdb
	cp -a "$(cat "loop.$2")" dev/sdc
}

# entries DEVICE [DEVICE]: of data, and of logs.
entries() {
	conf 1 >c.yaml
	echo "filesystems:
  data: {device: '$1', mount: $PWD/data, auto: true}" >>c.yaml
	[ -z "$2" ] || echo "  logs: {device: '$2', mount: $PWD/logs, auto: true}" >>c.yaml
}

# format NAME DEVICE [OPTION...]: the volume has a file with that name in it.
format() {
	must "mkfs.gfs -q -O --alone -J 8 -t daemontest:$* &&
	    mount.gfs -o lockproto=lock_nolock $2 data && echo $1 >data/name && umount.gfs data"
}

boot() {
	: >log1
	in_machine 'echo $$ >pid1; exec clusterd -d -f c.yaml -k key -N n1 -S s1 -R r1' >>log1 2>&1 &
	seen 1 "engine: in service"
}

stop() {
	kill "$(cat pid1)"
	gone "$(cat pid1)"
}

halt() {
	stop
	in_machine 'umount -i -l -a -t fuse.gfs; rm r1/mounts' || :
}

# has DIR NAME
has() {
	eventually 60 in_machine "grep -qx $2 $1/name" ||
	    { cat log1; atf_fail "$1 does not have the volume $2"; }
}

# refused DIR MESSAGE: health gives the reason, and the folder shows no volume.
refused() {
	seen 1 "$2"
	fails "cat $1/name" 'not connected'
	fails 'clustershell -s r1/control.sock health' FS_MISSING
}

clear_away() {
	stop_all
	found=$?
	[ ! -s machine ] || { in_machine 'umount -i -l -a -t fuse.gfs'; kill "$(cat machine)"; }
	detach disks || found=1
	return $found
}

atf_test_case swapped cleanup
swapped_head() { head 300; }
swapped_body() {
	machine
	entries /dev/sdb /dev/sdc
	format data /dev/sdb
	format logs /dev/sdc
	# The node has no record yet.
	plug c b
	fails 'mkfs.gfs -O --alone --config c.yaml data' 'holds the volume of filesystems.logs'
	fails 'mkfs.gfs -O --alone --config c.yaml /dev/sdc' 'holds the volume of filesystems.data'
	boot
	refused data '/dev/sdb holds the volume of filesystems.logs'
	refused logs '/dev/sdc holds the volume of filesystems.data'
	plug b c
	has data data
	has logs logs
	# The dead mounts stay, and name the old devices.
	stop
	plug c b
	boot
	refused data '/dev/sdb holds the volume of filesystems.logs'
	refused logs '/dev/sdc holds the volume of filesystems.data'
}
swapped_cleanup() { clear_away; }

atf_test_case remembered cleanup
remembered_head() { head 300; }
remembered_body() {
	machine
	entries /dev/sdb /dev/sdc
	# One volume is a copy of the other, under another name.
	format one /dev/sdb -U $ID
	format two /dev/sdc -U $ID
	boot
	has data one
	has logs two
	halt
	plug c b
	fails 'mkfs.gfs -O --alone --config c.yaml data' 'holds the volume of filesystems.logs'
	boot
	refused data '/dev/sdb holds the volume of filesystems.logs'
	halt
	# The volume at that name belongs to no entry.
	entries /dev/sdb
	fails 'mkfs.gfs -O --alone --config c.yaml data' 'no longer holds the volume'
	boot
	refused data "no longer holds the volume that was mounted: .*UUID=$ID.*/s1/volume.data"
	rm s1/volume.data
	has data two
}
remembered_cleanup() { clear_away; }

atf_test_case anew cleanup
anew_head() { head 300; }
anew_body() {
	machine
	entries /dev/sdb
	format old /dev/sdb
	boot
	has data old
	must 'umount.gfs data && mkfs.gfs -O -J 8 --config c.yaml --socket r1/control.sock data'
	halt
	boot
	must 'clustershell -s r1/control.sock wait fs data 60 && echo new >data/name'
	halt
	# An earlier volume of that name is no successor while the right one exists.
	format data /dev/sdc
	plug c b
	boot
	refused data 'no longer holds the volume'
}
anew_cleanup() { clear_away; }

atf_test_case by_hand cleanup
by_hand_head() { head 300; }
by_hand_body() {
	machine
	conf 1 >c.yaml
	format data /dev/sdb
	format logs /dev/sdc
	boot
	must "mount.gfs -o socket=$PWD/r1/control.sock /dev/sdb data"
	stop
	plug c b
	boot
	seen 1 '/dev/sdb now holds the volume daemontest:logs'
	plug b c
	has data data
}
by_hand_cleanup() { clear_away; }

atf_test_case tags cleanup
tags_head() { head 300; }
tags_body() {
	machine
	reload='clustershell -s r1/control.sock reload'
	entries /dev/sdb /dev/sdc
	format data /dev/sdb -U $ID
	format other /dev/sdc
	must 'clusterd -n -f c.yaml -k key'
	atf_check -o match:'W107: /dev/sdb can be another disk' cat said
	boot
	has data data
	has logs other
	mount=$(in_machine 'stat -c %d data; pgrep -o -f "mount.gfs.* $PWD/data"')
	ln -s sdb dev/by-id
	for device in /dev/by-id UUID=$ID; do
		entries $device LABEL=daemontest:other
		must "$reload"
	done
	must 'clusterd -n -f c.yaml -k key'
	atf_check -o not-match:W107 cat said
	atf_check_equal "$mount" "$(in_machine 'stat -c %d data; pgrep -o -f "mount.gfs.* $PWD/data"')"
	for device in /dev/sdc LABEL=daemontest:other LABEL=none; do
		entries $device LABEL=daemontest:other
		fails "$reload" 'filesystems.data is mounted'
	done
	entries UUID=$ID LABEL=daemontest:other
	stop
	plug c b
	boot
	has data data
	has logs other
	halt
	# A copy in a file is not the entry's device.
	cp disks/b copy
	fails 'mkfs.gfs -O --alone --config c.yaml ./copy' 'has no such volume'
	must 'mkfs.gfs -O -J 8 --alone --config c.yaml data'
	atf_check -o match:'Device: */dev/sdc' -o match:"UUID: *$ID" cat said
	must 'mkfs.gfs -O -J 8 --alone --config c.yaml logs'
	atf_check -o match:'Device: */dev/sdb' -o match:daemontest:other cat said
}
tags_cleanup() { clear_away; }

atf_init_test_cases() {
	atf_add_test_case swapped
	atf_add_test_case remembered
	atf_add_test_case anew
	atf_add_test_case by_hand
	atf_add_test_case tags
}
