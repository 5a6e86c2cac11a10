#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that, with reload.secret, one edit and one reload add
# a volume, a fence device or a node, even for a node that was down; that
# without the secret the error gives a complete command; that cluster.yaml keeps
# its attributes; and that the state, history and log processes are
# unprivileged.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# file NODES VOLUME...: prints a configuration with one power switch for all.
file() {
	i=0 nodes='' targets='' levels=''
	for n in alpha beta gamma delta; do
		i=$((i + 1))
		[ $i -le "$1" ] || break
		nodes="$nodes$n: {id: $i, links: [10.99.0.$i, 10.99.1.$i]}, "
		targets="$targets$n: {port: \"$i\"}, "
		levels="$levels$n: [[pdu]], "
	done
	shift
	echo "cluster: demo"
	echo "nodes: {$nodes}"
	echo "membership: {detect: wan}"
	echo "fencing: {devices: {pdu: {agent: /bin/false, targets: {$targets}}}, levels: {$levels}}"
	[ $# -eq 0 ] || echo "filesystems:"
	for v; do
		echo "  $v: {device: /dev/$v, mount: /srv/$v}"
	done
}

stop() {
	atf_check "$L" sh "$1" -- kill "$(lab sh "$1" -- cat /run/clusterd/clusterd.pid)"
	eventually 30 sh -c "! $L sh $1 -- pgrep -x clusterd" || atf_fail "$1 does not stop"
}

# reloads NODE: a reload on NODE succeeds on all nodes.
reloads() {
	atf_check -o match:"in force on all" "$L" sh "$1" -- "$CS" -c reload
}

# refused NODE TEXT: a reload on NODE fails with TEXT.
refused() {
	atf_check -s exit:1 -e match:"$2" "$L" sh "$1" -- "$CS" -c reload
}

pid() {
	lab sh alpha -- pgrep -f "^clusterd: $1"
}

confined() {
	lab sh alpha -- cat "/proc/$(pid "$1")/status" >status
	grep -q '^Uid:.[1-9]' status && grep -q '^Seccomp:.2' status &&
	    grep -q '^CapPrm:.0*$' status
}

attributes() {
	stat -c '%N %a %u %g' "$D/beta/cluster.yaml" "$D/beta/etc/real.yaml"
	getfattr --absolute-names -d -m - -e hex "$D/beta/etc/real.yaml"
}

atf_test_case one_edit cleanup
one_edit_head() { needs 300 pgrep getfattr setfattr setfacl; }
one_edit_body() {
	file 3 >first
	up signed -n 3 -f first --no-fs --no-start
	mkdir "$D/beta/etc"
	ln -s etc/real.yaml "$D/beta/cluster.yaml"
	for n in alpha beta gamma; do
		cat first >"$D/$n/cluster.yaml"
		atf_check -o ignore "$L" boot $n
	done
	atf_check chgrp 4242 "$D/beta/etc/real.yaml"
	atf_check setfacl -m u:4242:r,o::- "$D/beta/etc/real.yaml"
	atf_check setfacl -d -m u:4243:r "$D/beta/etc"
	atf_check setfattr -n trusted.note -v mine "$D/beta/etc/real.yaml"
	attributes >before
	quorate

	file 3 one >"$D/alpha/cluster.yaml"
	refused alpha "for n in beta gamma; do scp $D/alpha/cluster.yaml .n:$D/alpha/cluster.yaml; done .*urandom >$D/alpha/reload.secret"
	for n in alpha gamma; do
		(umask 077; dd if=/dev/urandom of="$D/$n/reload.secret" bs=32 count=1 status=none)
	done
	refused alpha "beta: [^;]*secret is missing.* for n in beta gamma;"
	refused alpha "gamma: [^;]*secret differs"
	cp -p "$D/alpha/reload.secret" "$D/beta"
	cp -p "$D/alpha/reload.secret" "$D/gamma"
	atf_check -o match:"all 3 nodes" "$L" sh alpha -- "$CS" -c "reload --check"
	reloads alpha
	attributes >after
	atf_check cmp before after

	# Gamma misses two revisions, and gets the text from nodes that were restarted.
	stop gamma
	is beta '.quorate and .votes == 2'
	file 3 one two >"$D/beta/cluster.yaml"
	reloads beta
	file 4 one two three >"$D/alpha/cluster.yaml"
	reloads alpha
	stop alpha
	stop beta
	for n in alpha beta gamma; do
		atf_check -o ignore "$L" boot $n
	done
	eventually 60 cmp "$D/alpha/cluster.yaml" "$D/gamma/cluster.yaml" ||
	    atf_fail "gamma keeps its file: $(tail -n 3 "$D/gamma/log")"

	for p in state history log; do
		eventually 10 confined $p || atf_fail "the $p process has rights"
	done
	old=$(pid history)
	atf_check "$L" sh alpha -- kill -9 "$old"
	says alpha "history: it was ended by signal 9"
	eventually 30 confined history || atf_fail "no new history process"
	sum=$(cksum <"$D/alpha/state/events")
	stop gamma
	eventually 30 sh -c "[ \"\$(cksum <$D/alpha/state/events)\" != '$sum' ]" ||
	    atf_fail "the new history process records nothing"
}
one_edit_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case one_edit
}
