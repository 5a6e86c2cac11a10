#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons and mounts that a storage fence recovers the volume,
# and that the lock of a program on the fenced node stays that program's, across
# restarts of the other nodes, until an operator confirms that the node is off.
# A volume on a disk that the fence misses waits for that too.

# shellcheck disable=SC1091,SC2086,SC2016
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/lab/loops.sh

# The agent's disk is a directory of keys.
agent() {
	mkdir -m 777 keys
	cat >fence_scsi <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; key) key=\$v ;; esac
	done
	case \$action in
	metadata)
		echo '<resource-agent name="fence_scsi"><parameters><parameter name="key"/>'
		echo '<parameter name="plug"/></parameters><actions>'
		echo '<action name="on" automatic="1" on_target="1"/><action name="off"/>'
		echo '<action name="status"/></actions></resource-agent>' ;;
	on) touch $PWD/keys/\$key ;;
	off) rm -f $PWD/keys/\$key ;;
	status) [ -e $PWD/keys/\$key ] || exit 2 ;;
	esac
	EOF
	chmod 755 fence_scsi
}

# configure LAB: the agent covers the disk of the volume "data".
configure() {
	named $1
	agent
	demo 3 "wait_for_all: false"
	sed -i -e '/^fencing/d' -e 's/detect: fast/detect: normal/' cluster.yaml
	cat >>cluster.yaml <<-EOF
	fencing:
	  on_join_delay: 1s
	  devices:
	    disk:
	      agent: $PWD/fence_scsi
	      options: {devices: $D/volume}
	      targets: {alpha: {port: a1}, beta: {port: a2}, gamma: {port: a3}}
	  levels: {alpha: [[disk]], beta: [[disk]], gamma: [[disk]]}
	filesystems:
	  data: {device: $D/volume, mount: /srv/data}
	EOF
}

# begin LAB: gamma runs a program that holds the lock "service".
begin() {
	configure $1
	up $1 -f cluster.yaml
	is alpha '.quorate and .missing == ""'
	lab sh gamma -- setsid -f $CS lock service -- \
	    sh -c "touch $PWD/holds; exec sleep 600" </dev/null >holder 2>&1
	eventually 60 test -e holds || atf_fail "gamma has no lock: $(cat holder)"
}

state_is() {
	[ "$(cs alpha fence --json |
	    jq -r '[.data[] | select(.node == "gamma")][-1].state')" = "$1" ]
}

lock_waits() {
	eventually 60 state_is "cut off" ||
	    atf_fail "gamma is not cut off: $(cs alpha fence)"
	atf_check -s not-exit:0 -e match:'the timeout expired' \
	    $L sh alpha -- $CS lock --wait 1 service -- touch $PWD/twice
}

restart_survivors() {
	for n in alpha beta; do
		atf_check $L sh $n -- pkill -TERM -F /run/clusterd/clusterd.pid
	done
	for n in alpha beta; do
		eventually 60 sh -c "! $L sh $n -- test -e /run/clusterd/clusterd.pid" ||
		    atf_fail "clusterd on $n does not end"
	done
	lab boot alpha
	lab boot beta
	quorate alpha beta
}

confirm() {
	eventually 30 cs alpha "fence confirm gamma" --yes ||
	    atf_fail "the confirmation is refused"
	atf_check $L sh alpha -- $CS lock --wait 60 service -- true
}

atf_test_case volume_recovers cleanup
volume_recovers_head() {
	atf_set descr "a program on the lost node does not block the volume"
	needs 180 pkill
}
volume_recovers_body() {
	begin storage-volume
	atf_check -o match:"node's services and jobs need this step" \
	    $L sh alpha -- $CS -c 'fence plan gamma'
	lab mount alpha || atf_fail "alpha cannot mount"
	lab mount gamma || atf_fail "gamma cannot mount"
	atf_check $L sh gamma -- sh -c \
	    'echo one | dd of=/srv/data/file conv=fsync status=none'
	lab kill gamma
	lock_waits
	atf_check -o inline:'one\n' timeout 60 $L sh alpha -- cat /srv/data/file
	atf_check -s ignore -o match:'gamma is cut off from the disks' \
	    -o match:'type: fence confirm gamma' $L sh alpha -- $CS -c status
	atf_check -s not-exit:0 -o match:FENCE_CUT_OFF -o not-match:FENCE_MANUAL \
	    $L sh alpha -- $CS -c health
	confirm
}
volume_recovers_cleanup() { cleanup; }

atf_test_case restarts cleanup
restarts_head() {
	atf_set descr "restarts do not forget a node that runs on without its key"
	needs 240 pkill
}
restarts_body() {
	begin storage-restarts
	lab cut gamma
	eventually 60 test ! -e keys/a3 || atf_fail "gamma keeps its key"
	restart_survivors
	lock_waits
	restart_survivors
	lock_waits
	lab kill gamma
	confirm
}
restarts_cleanup() { cleanup; }

# disk NAME: $PWD/NAME is another disk, with the volume NAME.
disk() {
	truncate -s 64M $1.img
	loop=$(losetup -f --show --direct-io=on $1.img) || atf_fail "no loop device"
	ln -s $loop $1
	atf_check $O/sbin/mkfs.gfs --alone --socket $PWD/none -O -q -p lock_dlm \
	    -t demo:$1 -j 3 -J 8 $loop
}

disks_cleanup() {
	cleanup
	found=$?
	detach "$PWD" || found=1
	return $found
}

atf_test_case second_disk cleanup
second_disk_head() {
	atf_set descr "a volume outside the agent's disks waits for a confirmation"
	needs 240 losetup
}
second_disk_body() {
	configure storage-second
	disk more
	up storage-second -f cluster.yaml
	is alpha '.quorate and .missing == ""'
	for n in alpha gamma; do
		lab mount $n || atf_fail "$n cannot mount"
		atf_check $L sh $n -- sh -c "mkdir /srv/more &&
		    $O/sbin/mount.gfs $PWD/more /srv/more"
	done
	await_text alpha health 'FENCE_MISSES_DISK.*volume more: its disk loop'
	atf_check -s ignore -o not-match:'volume data' $L sh alpha -- $CS -c health
	atf_check $L sh gamma -- sh -c 'for v in data more; do
	    echo one | dd of=/srv/$v/file conv=fsync status=none; done'
	lab kill gamma
	atf_check -o inline:'one\n' timeout 60 $L sh alpha -- cat /srv/data/file
	await_text alpha status 'more waits until gamma is back, or off, because its disk'
	await_text alpha 'why fs' 'is not in fencing.devices.disk.options.devices'
	state_is "cut off" || atf_fail "gamma is not cut off: $(cs alpha fence)"
	confirm
	atf_check -o inline:'one\n' timeout 60 $L sh alpha -- cat /srv/more/file
}
second_disk_cleanup() { disks_cleanup; }

# reloads STATUS PATTERN SCRIPT: checks the result of an edit by sed.
reloads() {
	sed "$3" cluster.yaml >$D/cluster.yaml
	atf_check -s $1 -o match:"$2" sh -c "$L sh alpha -- $CS --yes -c reload 2>&1"
}

atf_test_case reload cleanup
reload_head() {
	atf_set descr "a reload takes no volume out of the fence, but a start may"
	needs 240 losetup
}
reload_body() {
	configure storage-reload
	for name in old both new; do
		disk $name
	done
	sed -i -e 's/\[\[disk\]\]/[[disk, other]]/g' -e "/^  levels/i\\
    other: {agent: $PWD/fence_scsi, options: {devices: $PWD/both},\\
      targets: {alpha: {port: b1}, beta: {port: b2}, gamma: {port: b3}}}\\
    vague: {agent: $PWD/fence_scsi, options: {devices: $PWD/gone},\\
      targets: {alpha: {port: c1}, beta: {port: c2}, gamma: {port: c3}}}" cluster.yaml
	echo "  old: {device: $PWD/old, mount: /srv/old}" >>cluster.yaml
	up storage-reload -f cluster.yaml
	is alpha '.quorate and .missing == ""'
	await_text beta health 'FENCE_MISSES_DISK.*volume old'

	gap='its disk loop[0-9]* is not in fencing.devices'
	uuid=$(blkid -p -s UUID -o value new) || atf_fail "no UUID"
	for device in $PWD/new UUID=$uuid; do
		reloads not-exit:0 "filesystems.new: $gap" \
		    "\$a\\  new: {device: $device, mount: /srv/new}"
	done
	echo "  both: {device: $PWD/both, mount: /srv/both}" >>cluster.yaml
	reloads exit:0 . ''
	reloads not-exit:0 "filesystems.both: $gap" 's/, other\]/]/'
	reloads exit:0 . 's/, other\]/, vague]/g'
	await_text beta health 'FENCE_DISKS_UNKNOWN.*volume both'
}
reload_cleanup() { disks_cleanup; }

atf_init_test_cases() {
	atf_add_test_case volume_recovers
	atf_add_test_case restarts
	atf_add_test_case second_disk
	atf_add_test_case reload
}
