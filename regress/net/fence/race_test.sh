#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons and mounts that the winner of a two_node race keeps
# its mount, and that the loser never reads its old cache.  beta wins, although
# alpha's view ranks first.  unit/view/fork_test has the other orders of events.

# shellcheck disable=SC1091,SC2086,SC2016
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# Only a node with a key can remove another's.  "off" waits for the file go.KEY.
write_agent() {
	mkdir -m 777 keys
	cat >fence_scsi <<-EOF
	#!/bin/sh
	while IFS='=' read -r k v; do
		case \$k in action) action=\$v ;; key) key=\$v ;; esac
	done
	case \$key in *a1) node=alpha own=a2 ;; *) node=beta own=a1 ;; esac
	case \$action in
	metadata)
		echo '<resource-agent name="fence_scsi"><parameters><parameter name="key"/>'
		echo '<parameter name="plug"/></parameters><actions>'
		echo '<action name="on" automatic="1" on_target="1"/><action name="off"/>'
		echo '<action name="status"/></actions></resource-agent>' ;;
	on) $O/regress/rig/net/array $D/array \$node heal && touch $PWD/keys/\$key ;;
	off)
		while [ -e $PWD/keys/\$own ] && [ ! -e $PWD/go.\$key ]; do sleep 0.1; done
		[ -e $PWD/keys/\$own ] || exit 1
		$O/regress/rig/net/array $D/array \$node refuse && rm -f $PWD/keys/\$key ;;
	status) [ -e $PWD/keys/\$key ] || exit 2 ;;
	esac
	EOF
	chmod 755 fence_scsi
}

wait_mounted() {
	for node in "$@"; do
		eventually 90 cs $node "wait fs data 1" >/dev/null 2>&1 ||
		    atf_fail "$node does not mount: $(tail -n 30 $D/*/log)"
	done
}

# start_race LAB: alpha has cached a file, and both nodes run their agents.
start_race() {
	named $1
	write_agent
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1]}
	  beta: {id: 2, links: [10.99.0.2]}
	membership: {detect: wan}
	quorum: {two_node: true}
	fencing:
	  devices:
	    disk:
	      agent: $PWD/fence_scsi
	      options: {devices: $D/volume}
	      targets: {alpha: {port: a1}, beta: {port: a2}}
	  levels: {alpha: [[disk]], beta: [[disk]]}
	filesystems:
	  data: {device: $D/volume, mount: /srv/data, auto: true, options: noatime}
	EOF
	up $1 -n 2 --array --no-start -f cluster.yaml
	for node in alpha beta; do
		atf_check -o ignore $L harmless $node
		atf_check -o ignore $L boot $node
	done
	wait_mounted alpha beta
	must_at beta 'echo old >note && sync note .'
	must_at alpha 'grep -q old note'
	lab cut alpha
	says alpha 'fence: beta: attempt 1, level 1'
	says beta 'fence: alpha: attempt 1, level 1'
}

let_beta_win() {
	touch go.a1
	must_at beta 'echo new >note && sync note .'
}

stop_beta() {
	atf_check $L sh beta -- pkill -TERM -F /run/clusterd/clusterd.pid
	eventually 60 sh -c "! $L sh beta -- test -e /run/clusterd/clusterd.pid" ||
	    atf_fail "clusterd on beta does not end"
}

alpha_reads_new() {
	says alpha 'alpha: goes out of service'
	wait_mounted beta alpha
	atf_check -o inline:'new\n' $L sh alpha -- cat /srv/data/note
}

atf_test_case winner_stays cleanup
winner_stays_head() {
	atf_set descr "the link returns while the winner's agent still runs"
	needs 240
}
winner_stays_body() {
	start_race race-stays
	lab heal alpha
	says beta 'alpha: has gone on without this node'
	atf_check -o match:'alpha must wait to join, because both sides went on' \
	    $L sh beta -- $CS why node alpha
	let_beta_win
	alpha_reads_new
	atf_check -s exit:1 grep 'beta: goes out of service' $D/beta/log
}
winner_stays_cleanup() { cleanup; }

atf_test_case winner_restarts cleanup
winner_restarts_head() {
	atf_set descr "the winner's next incarnation does not join the loser"
	needs 240 pkill
}
winner_restarts_body() {
	start_race race-restarts
	let_beta_win
	stop_beta
	lab heal alpha
	lab boot beta
	says alpha 'goes out of service, because beta went on .* has fenced this side'
	alpha_reads_new
}
winner_restarts_cleanup() { cleanup; }

atf_test_case winner_is_confirmed cleanup
winner_is_confirmed_head() {
	atf_set descr "the loser checks its key before its mount resumes"
	needs 240 pkill
}
winner_is_confirmed_body() {
	start_race race-confirmed
	let_beta_win
	stop_beta
	# The engine may end before it answers.
	cs alpha "fence confirm beta" --yes || :
	says alpha 'goes out of service, because its key is gone'
	lab heal alpha
	lab boot beta
	alpha_reads_new
}
winner_is_confirmed_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case winner_stays
	atf_add_test_case winner_restarts
	atf_add_test_case winner_is_confirmed
}
