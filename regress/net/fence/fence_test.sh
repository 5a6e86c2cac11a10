#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real agents that a running node does not count as dead: a device
# that reports a false success is detected when the node is heard again, and is
# not used any more.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# Each node's first level is an agent that switches nothing off.  It returns the
# status in the file "status".
liar() {
	up fence-liar -n 3 --no-start
	cat >$D/fence_liar <<-EOF
	#!/bin/sh
	grep -q ^action=off && exit 0
	exit \$(cat $D/status)
	EOF
	chmod 755 $D/fence_liar
	sed -i -e "s|^  devices:|&\n    liar: {agent: $D/fence_liar, targets: {alpha: {}, beta: {}, gamma: {}}}|" \
	    -e 's|\[\[power\]\]|[[liar], [power]]|' -e 's|^  timeout:.*|&\n  tries: 1|' $D/cluster.yaml
	for n in alpha beta gamma; do
		lab boot $n
	done
	quorate
	lab mount alpha && lab mount gamma || atf_fail "cannot mount"
}

atf_test_case liar cleanup
liar_head() {
	atf_set descr "a device that reports a running node as off is distrusted"
	needs 120 mkfs.gfs2
}
liar_body() {
	liar
	echo 2 >$D/status
	lab cut gamma
	says alpha "fence: gamma is fenced.*power.*liar"
	lab heal gamma
	for n in alpha beta gamma; do
		says $n "gamma LIVES"
	done
	for n in alpha beta; do
		says $n "device liar is no longer trusted"
	done
	quorate
	lab mount gamma || atf_fail "cannot mount again"
	now=$(lines alpha)
	lab cut gamma
	says alpha "fence: gamma is fenced.*power.*device power" $now
	[ "$(cat $D/power/gamma)" = off ] || atf_fail "gamma is still on"
	tail -n +$now $D/alpha/log | grep -q "failed, because device liar is not trusted" ||
		atf_fail "the log does not say why the device is skipped"
}
liar_cleanup() { cleanup; }

# The engine hangs, while its machine and its mount keep running.
atf_test_case confirm cleanup
confirm_head() {
	atf_set descr "fence confirm is refused while the node is still heard"
	needs 120 mkfs.gfs2
}
confirm_body() {
	up fence-confirm -n 3 --fencing manual --detect fast
	quorate
	lab mount gamma || atf_fail "cannot mount"
	lab sh gamma -- pkill -STOP -f 'clusterd: engine'
	says alpha "gamma waits for the operator"
	for n in alpha beta; do
		# The node may not have synchronized the new view yet.
		eventually 30 sh -c "$L sh $n -- $CS --yes -c 'fence confirm gamma' 2>&1 |
		    grep 'is not off'" || atf_fail "$n does not refuse"
		atf_check -s not-exit:0 -e match:'is not off: .* hears' $L sh $n -- $CS --yes -c 'fence confirm gamma'
	done
	lab kill gamma
	eventually 20 $L sh beta -- $CS --yes -c 'fence confirm gamma' || atf_fail "refused for ever"
	says alpha "fence: gamma is fenced.*manual"
}
confirm_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case liar
	atf_add_test_case confirm
}
