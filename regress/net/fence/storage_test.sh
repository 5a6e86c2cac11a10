#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons and mounts that a storage fence recovers the volume,
# and that the lock of a program on the fenced node stays that program's, across
# restarts of the other nodes, until an operator confirms that the node is off.

# shellcheck disable=SC1091,SC2086,SC2016
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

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

# begin LAB: gamma runs a program that holds the lock "service".
begin() {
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

atf_init_test_cases() {
	atf_add_test_case volume_recovers
	atf_add_test_case restarts
}
