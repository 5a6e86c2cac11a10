#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that after `make install GFS2=yes' setups for the kernel's gfs2 mount a
# shared volume: mount -t gfs2, an fstab line, and pacemaker's Filesystem agent.
# The installed files and the changed /proc/filesystems are visible only in the
# lab's nodes.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

OCF=/usr/lib/ocf
AGENT=$OCF/resource.d/heartbeat/Filesystem

# check_on NODE COMMAND...: must succeed without output.
check_on() {
	n=$1
	shift
	atf_check "$L" sh "$n" -- "$@"
}

# installed LAB: starts two nodes that use the installed programs.
installed() {
	atf_check -o ignore env -u MAKEFLAGS make -s -C "$SRC" O="$O" install \
	    DESTDIR="$PWD/root" prefix=/usr GFS2=yes
	up "$1" -n 2
	quorate
	device=$(cat "$D/loop")
	for n in alpha beta; do
		check_on $n sh -c "umount -l /usr/sbin &&
		    mount -t overlay sbin -o lowerdir=$PWD/root/usr/sbin:/usr/sbin /usr/sbin"
	done
}

# shared TEXT: both nodes share the volume through mount.gfs.
shared() {
	check_on alpha sh -c "echo $1 >/srv/data/f"
	atf_check -o inline:"$1\n" "$L" sh beta -- cat /srv/data/f
	atf_check -o inline:'fuse.gfs\n' "$L" sh beta -- findmnt -no FSTYPE /srv/data
}

# answers NODE [COMMAND]: counts the mount's replies during 2000 lookups of one name,
# or during 2000 runs of the command with that file as its input.
answers() {
	# shellcheck disable=SC2016 # for the shell there
	"$L" sh "$1" -- sh -c 'writes() {
		for p in $(pgrep "^mount.gfs"); do cat /proc/$p/io; done |
		    awk "/^syscw/ { n += \$2 } END { print n }"
	    }
	    cd /srv/data/d || exit
	    before=$(writes)
	    for i in $(seq 2000); do $0 || exit; done <name
	    echo $(($(writes) - before))' "${2:-test -e name}"
}

atf_test_case lines cleanup
lines_head() { needs 300 mkfs.gfs2 fsck.gfs2 make findmnt blkid; }
lines_body() {
	installed fstab-lines
	check_on alpha mount -t gfs2 -o noatime,acl,nodebug "$device" /srv/data
	echo "UUID=$(blkid -p -o value -s UUID "$device") /srv/data gfs2" \
	    "defaults,noatime,nodev,_netdev,quota=off,lookupcache=none,pagecache=read 0 0" >fstab
	check_on beta mount -a --fstab "$PWD/fstab"
	shared one
	# A mounted volume is not mounted twice.
	check_on beta mount -a --fstab "$PWD/fstab"
	atf_check -o match:'^rw,nodev,' -o save:found "$L" sh beta -- \
	    findmnt -no OPTIONS /srv/data
	atf_check_equal 1 "$(wc -l <found)"

	# The options apply: only beta's kernel sends every lookup.
	check_on alpha sh -c 'mkdir /srv/data/d && seq 2000 >/srv/data/d/name'
	none=$(answers beta)
	all=$(answers alpha)
	[ "$none" -ge 2000 ] || atf_fail "$none answers with lookupcache=none"
	[ "$all" -lt 2000 ] || atf_fail "$all answers without it"
	check_on beta sh -c 'seq 2000 >/srv/data/d/name'
	cached=$(answers beta 'read line')
	uncached=$(answers alpha 'read line')
	[ "$cached" -lt 2000 ] || atf_fail "$cached answers with pagecache=read"
	[ "$uncached" -ge 2000 ] || atf_fail "$uncached answers without it"

	check_on beta umount /srv/data
	atf_check -s exit:1 -e match:'option errors=panic: an error stops only' \
	    "$L" sh beta -- mount -t gfs2 -o errors=panic "$device" /srv/data
	check_on alpha umount /srv/data
	atf_check -o ignore -e ignore fsck.gfs2 -n "$device"
}
lines_cleanup() { cleanup; }

# agent STATUS NODE ACTION [VARIABLE...]: runs the agent as a clone, with
# $fstype.  It loads no module.
agent() {
	status=$1 n=$2 action=$3
	shift 3
	atf_check -s "exit:$status" -o ignore -e save:said "$L" sh "$n" -- env \
	    OCF_ROOT=$OCF OCF_RESOURCE_INSTANCE=data OCF_RESKEY_CRM_meta_clone=0 \
	    OCF_RESKEY_CRM_meta_clone_max=2 HA_LOGFACILITY=none MODPROBE=false \
	    OCF_RESKEY_device="$device" OCF_RESKEY_directory=/srv/data \
	    OCF_RESKEY_options=noatime OCF_RESKEY_fstype="$fstype" "$@" \
	    $AGENT "$action"
}

# starts: on both nodes.
starts() {
	agent 0 alpha start
	agent 0 beta start
	shared "$fstype"
	agent 0 beta monitor OCF_CHECK_LEVEL=20
}

stops() {
	agent 0 beta stop
	agent 0 alpha stop
	agent 7 alpha monitor
	atf_check -o ignore -e ignore fsck.gfs2 -n "$device"
}

atf_test_case filesystem cleanup
filesystem_head() { needs 300 mkfs.gfs2 fsck.gfs2 make findmnt fuser $AGENT; }
filesystem_body() {
	installed fstab-agent
	grep -vw gfs2 /proc/filesystems >filesystems
	for n in alpha beta; do
		check_on $n mount --bind "$PWD/filesystems" /proc/filesystems
	done

	# Without gfs2 in the kernel the agent refuses, unless mount(8) detects
	# the type.
	fstype=gfs2
	agent 5 alpha start
	atf_check grep -q "find filesystem gfs2 in /proc/filesystems" said
	fstype=none
	starts
	stops

	# With gfs2 in /proc/filesystems the resource needs no change.
	printf '\tgfs2\n' >>filesystems
	fstype=gfs2
	starts

	# The plain monitor mistakes a dead mount for a running one.
	check_on alpha pkill -TERM '^mount.gfs'
	eventually 30 sh -c "! $L sh alpha -- pgrep '^mount.gfs'" || atf_fail "it does not end"
	agent 0 alpha monitor
	agent 1 alpha monitor OCF_CHECK_LEVEL=20
	stops
}
filesystem_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case lines
	atf_add_test_case filesystem
}
