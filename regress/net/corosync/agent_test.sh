#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the resource agent ocf:clusterd:Volume, called as pacemaker calls it: a
# failover keeps all synced files, monitor notices a mount that does not work,
# and stop leaves no process that could write to the volume.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

with_lab() {
	atf_test_case "$1" cleanup
	eval "$1_head() { needs 300 ${2:-}; }
	    $1_cleanup() { cleanup; }"
	cases="${cases:-} $1"
}

# shared LAB: three nodes with the lab's volume.
shared() {
	up "$1" -n 3 --size 100 --detect normal
	pacemaker_files ""
	device=$(cat "$D/loop") dir=/srv/data
	quorate
}

# local_volume LAB: a node without clusterd, and a local volume.
local_volume() {
	up "$1" -n 2 --no-fs --no-start
	pacemaker_files ""
	device=$PWD/image dir=/srv/data
	make_image "$device"
}

make_image() {
	truncate -s 64M "$1"
	atf_check "$O/sbin/mkfs.gfs" -q -p lock_nolock -J 8 -r 32 "$1"
}

# agent STATUS NODE ACTION [NAME=VALUE...]: the output goes to the file said.
agent() {
	wanted=$1 node=$2 action=$3
	shift 3
	for pair; do
		shift
		set -- "$@" "OCF_RESKEY_$pair"
	done
	lab sh "$node" -- env OCF_RESKEY_device="$device" OCF_RESKEY_directory="$dir" \
	    "$@" "$D/pcmk/ocf/clusterd/Volume" "$action" >said 2>&1 </dev/null
	status=$?
	cat said
	[ $status = "$wanted" ] || atf_fail "$action on $node: status $status, not $wanted"
}

run() {
	atf_check -o ignore "$L" sh "$1" -- sh -ec "$2"
}

# program NODE NAME SCRIPT: the script runs, and then sleeps under that name.
program() {
	cp "$(command -v sleep)" "$2"
	run "$1" "setsid -f sh -ec '$3; exec $PWD/$2 600' >/dev/null 2>&1 </dev/null"
	eventually 30 on "$1" "pgrep -x $2" || atf_fail "$2 does not start"
}

# stopped NODE: nothing of the mount is left.
stopped() {
	run "$1" "! grep ' fuse.gfs ' /proc/mounts && ! pgrep -x -r DRST mount.gfs"
	agent 7 "$1" monitor
}

with_lab tester "ocf-tester xmllint su"
tester_body() {
	shared agent-tester
	for clone in "" "-o CRM_meta_clone_max=3"; do
		# The tester also runs the agent as nobody.
		atf_check -o match:'passed all tests' "$L" sh alpha -- sh -c \
		    "install -m 755 $D/pcmk/ocf/clusterd/Volume /run/Volume &&
		    ocf-tester -n data -o device=$device -o directory=$dir $clone /run/Volume"
	done
}

with_lab failover
failover_body() {
	shared agent-failover
	agent 0 alpha start
	# shellcheck disable=SC2016 # the node expands it
	run alpha 'cd /srv/data; for i in $(seq 50); do echo $i >f$i; done; sync f* .'
	lab kill alpha
	says beta 'alpha is fenced'
	agent 0 beta start
	atf_check -o inline:'50\n' "$L" sh beta -- sh -c 'cat /srv/data/f* | wc -l'
}

# A wait for a fence or for quorum is no failure, and does not prevent a stop.
with_lab clone
clone_body() {
	shared agent-clone
	for n in alpha beta gamma; do
		agent 0 $n start CRM_meta_clone_max=3
		run $n "echo $n >>/srv/data/file; sync /srv/data/file /srv/data"
	done
	run beta "pkill -KILL -x mount.gfs"
	agent 1 beta monitor
	atf_check grep -q '^ocf-exit-reason:.* is dead' said
	agent 0 beta stop
	stopped beta
	agent 0 beta start CRM_meta_clone_max=3
	atf_check -o inline:'alpha\nbeta\ngamma\n' "$L" sh beta -- cat /srv/data/file
	: >"$D/power.broken"
	run alpha "touch /srv/data/new"
	lab cut alpha
	is gamma '.missing == "alpha"'
	agent 0 gamma monitor
	lab switch down
	is gamma '.quorate | not'
	agent 0 gamma monitor
	agent 0 gamma stop
	stopped gamma
}

# clusterd restores a mount that its restart has ended, but not after a stop.
with_lab stays_stopped
stays_stopped_body() {
	shared agent-stays
	agent 0 alpha start
	run alpha "pkill -o -x clusterd"
	eventually 60 on alpha "! pgrep -x clusterd" || atf_fail "clusterd does not stop"
	agent 1 alpha monitor
	agent 0 alpha stop
	lab boot alpha
	says alpha 'was unmounted: it is not mounted again'
	stopped alpha
}

with_lab busy
busy_body() {
	local_volume agent-busy
	dir="/srv/a [b]"
	agent 0 alpha start
	run alpha "cd '$dir'; mkdir sub; mount -t tmpfs none sub; echo kept >file
	    cp $(command -v sleep) mapper"
	program alpha deaf "trap \"\" TERM; cd \"$dir\""
	program alpha writer "exec 3>>\"$dir/file\"; echo more >&3"
	program alpha neighbour "mkdir \"${dir}c\"; cd \"${dir}c\""
	run alpha "setsid -f '$dir/mapper' 600 >/dev/null 2>&1 </dev/null"
	eventually 30 on alpha "pgrep -x mapper" || atf_fail "mapper does not start"
	agent 0 alpha stop CRM_meta_timeout=30000 directory="$dir/"
	stopped alpha
	run alpha "pgrep -x neighbour"
	for name in deaf writer mapper; do
		run alpha "! pgrep -x -r DRST $name"
	done
	agent 0 beta start
	atf_check -o inline:'kept\nmore\n' "$L" sh beta -- cat "$dir/file"
}

# volume.2: the mount outlives its mount point.
with_lab container
container_body() {
	local_volume agent-container
	agent 0 alpha start
	run alpha "echo kept >$dir/file
	    setsid -f unshare -m --propagation private sh -c ': >/run/inside; exec sleep 600' \
	    >/dev/null 2>&1 </dev/null"
	eventually 30 on alpha "test -e /run/inside" || atf_fail "no container"
	run alpha "umount -i $dir"
	agent 1 alpha monitor
	agent 0 alpha stop
	stopped alpha
	agent 0 beta start
	atf_check -o inline:'kept\n' "$L" sh beta -- cat $dir/file
}

with_lab hung
hung_body() {
	local_volume agent-hung
	agent 0 alpha start
	run alpha "echo kept >$dir/file; sync $dir/file $dir; pkill -STOP -x mount.gfs"
	agent 1 alpha monitor CRM_meta_timeout=3000
	atf_check grep -q 'does not answer' said
	agent 0 alpha stop
	stopped alpha
	# A start replaces a dead mount, too.
	agent 0 alpha start
	run alpha "pkill -KILL -x mount.gfs"
	agent 0 alpha start
	atf_check -o inline:'kept\n' "$L" sh alpha -- cat $dir/file
}

# The mount of a frozen volume does not exit by itself.
with_lab frozen
frozen_body() {
	shared agent-frozen
	agent 0 alpha start
	agent 0 beta start
	run alpha "echo kept >$dir/file"
	run beta "$O/sbin/gfs freeze -t 200s $dir"
	agent 0 alpha monitor
	agent 0 alpha stop CRM_meta_timeout=30000
	atf_check grep -q 'killing process' said
	stopped alpha
	run beta "$O/sbin/gfs thaw $dir; grep kept $dir/file"
}

# A local volume stays mounted after it has withdrawn.
with_lab withdrawn
withdrawn_body() {
	local_volume agent-withdrawn
	agent 0 alpha start
	run alpha "pkill -KILL -x gfs-teller"
	eventually 60 lab sh alpha -- sh -c "! touch $dir/file" || atf_fail "no withdrawal"
	agent 1 alpha monitor
	agent 0 alpha stop
	stopped alpha
}

# volume.4
with_lab other_volume blkid
other_volume_body() {
	local_volume agent-other
	make_image other
	ln -s image link
	agent 0 alpha start
	agent 0 alpha monitor device="$PWD/link"
	agent 0 alpha monitor device="UUID=$(blkid -p -o value -s UUID image)"
	for other in "$PWD/other" "UUID=$(blkid -p -o value -s UUID other)"; do
		agent 7 alpha monitor device="$other"
		agent 1 alpha start device="$other"
		agent 0 alpha stop device="$other"
		agent 0 alpha monitor
	done
	mv image vanished
	agent 0 alpha stop device="$PWD/link"
	stopped alpha
}

# volume.5.  The node sees only its own disk, so other tests cannot delay the search.
with_lab tags "blkid losetup"
tags_body() {
	up agent-tags -n 1 --size 64 --own-mkfs --no-start
	pacemaker_files ""
	disk=$(cat "$D/loop") dir=/srv/data
	uuid=$(blkid -p -o value -s UUID "$disk")
	capitals=UUID=$(echo "$uuid" | tr a-f A-F)
	run alpha "mkdir /run/dev; mount -t tmpfs dev /run/dev
	    cp -a /dev/null /dev/zero /dev/urandom /dev/fuse $disk /run/dev
	    mount --move /run/dev /dev"
	mkdir hung
	printf '#!/bin/sh\n: >%s/asked\nexec sleep 600\n' "$PWD" >hung/blkid
	chmod +x hung/blkid
	own=options=lockproto=lock_nolock

	device=$disk
	agent 0 alpha start $own
	agent 0 alpha monitor device="$capitals"
	PATH=$PWD/hung:$PATH
	agent 0 alpha monitor device="$capitals" CRM_meta_timeout=30000
	rm asked || atf_fail "the agent has not tried to read the disk"
	agent 0 alpha stop

	for device in "$capitals" LABEL=demo:data; do
		agent 0 alpha start $own
		agent 0 alpha monitor
		[ "$device" != "$capitals" ] || agent 0 alpha monitor device="UUID=$uuid"
		agent 7 alpha monitor device="${device}0"
		agent 0 alpha stop device="${device}0"
		agent 0 alpha monitor
		agent 0 alpha stop
		stopped alpha
	done
	atf_check test ! -e asked
}

with_lab refusals
refusals_body() {
	local_volume agent-refusals
	for wrong in device= device=sdb directory= directory=/ directory=data \
	    options=ro,foreground; do
		agent 6 alpha start $wrong
		agent 0 alpha stop $wrong
	done
	agent 5 alpha start device=/dev/missing
	agent 7 alpha monitor device=/dev/missing
	agent 3 alpha promote
	agent 1 alpha start options=unknown
	atf_check grep -q '^ocf-exit-reason:.*option unknown is not known' said
	# Clones of a local volume would destroy it.
	agent 6 alpha start CRM_meta_clone_max=2 options=lockproto=lock_nolock
	agent 1 alpha start CRM_meta_clone_max=2
	stopped alpha
}

atf_init_test_cases() {
	for c in $cases; do
		atf_add_test_case "$c"
	done
}
