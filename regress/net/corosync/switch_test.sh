#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that reload switches the gateway on and off, that a gateway that hangs
# is replaced, and that status, health and why explain a gateway that is down.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

has_ring() {
	cs "$1" status --json |
	    jq -en "inputs | .gateway[0] | .state == \"ring\" and .quorate and .nodes == $2"
}

# ring NODE COUNT
ring() {
	eventually 60 has_ring "$@" ||
	    atf_fail "no ring of $2 on $1: $(cs "$1" 'status; why gateway')"
}

# pair LAB: alpha and beta, each with its own file.
pair() {
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	up "$1" -n 2 --no-fs --fencing manual --no-start
	for n in alpha beta; do
		cp "$D/cluster.yaml" "$D/$n"
		lab harmless $n || atf_fail "$n is not harmless"
	done
}

atf_test_case reload cleanup
reload_head() { needs 200; }
reload_body() {
	pair gw-reload
	mkdir -p "$D/bare/sbin"
	cp "$O/sbin/clusterd" "$D/bare/sbin"
	echo "$D/bare" >"$D/beta/build"
	lab boot alpha
	lab boot beta
	quorate
	await_phrase alpha "wait gateway 1" "does not have serve: corosync"

	echo "serve: corosync" >>"$D/alpha/cluster.yaml"
	atf_check -o ignore -e match:"W110.*there is no program" \
	    "$D/bare/sbin/clusterd" -n -f "$D/alpha/cluster.yaml"
	await_phrase alpha reload "beta.*there is no program .*/clusterd-corosync"
	ln -s "$O/sbin/clusterd-corosync" "$D/bare/sbin"
	cs alpha reload || atf_fail "serve is refused"
	ring alpha 2
	ring beta 2
	await_phrase beta status "gateway corosync: ring [0-9]* of 2 nodes, quorate"

	# The gateway hangs, and cannot be started again.
	rm "$D/bare/sbin/clusterd-corosync"
	on beta "pkill -STOP -f '^clusterd: gateway'" || atf_fail "no gateway on beta"
	says beta "gateway: process [0-9]+ has not answered"
	await_phrase beta health "GATEWAY_DOWN.*there is no program"
	await_phrase beta "why gateway" "did not answer, and was killed"
	await_phrase alpha health "GATEWAY_RING.* 1 of the 2 members"
	ln -s "$O/sbin/clusterd-corosync" "$D/bare/sbin"
	cs beta reload || atf_fail "reload fails"
	ring alpha 2

	sed -i /^serve:/d "$D/alpha/cluster.yaml"
	cs alpha reload || atf_fail "serve cannot be removed"
	eventually 30 on beta "! pgrep -f '^clusterd: gateway'" || atf_fail "the gateway stays"
	atf_check -o not-match:gateway "$L" sh beta -- "$CS" -c status
}
reload_cleanup() { cleanup; }

atf_test_case beside cleanup
beside_head() { needs 200 corosync corosync-cfgtool pacemakerd; }
beside_body() {
	[ -n "${PACEMAKER:-}" ] || atf_skip "make check-pacemaker has it"
	pair gw-beside
	pacemaker_files ""
	corosync_conf >"$D/pcmk/corosync.conf"
	echo "serve: corosync" | tee -a "$D/alpha/cluster.yaml" >>"$D/beta/cluster.yaml"
	start_corosync alpha || atf_fail "no corosync"
	lab boot alpha
	lab boot beta
	await_phrase alpha health "GATEWAY_DOWN.*disable --now corosync"
	await_phrase beta health "GATEWAY_RING.* 1 of the 2 members"
	on alpha corosync-cfgtool -s || atf_fail "corosync was disturbed"
	stop alpha corosync || atf_fail "corosync does not exit"
	cs alpha reload || atf_fail "reload fails"
	ring beta 2

	# In the other order corosync fails, and the ring stays.
	on alpha "timeout 20 corosync -f 2>&1" | grep "Address already in use" ||
	    atf_fail "corosync starts beside the gateway"
	ring alpha 2
}
beside_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case reload
	atf_add_test_case beside
}
