#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons: two nodes and a witness in a third place go on when
# one of the three is lost, and of two nodes that only the witness sees, exactly
# one does.  The witness remembers over its own death; when it has lost its
# memory, it is another one, and says so.  A key that it does not have is
# counted, said on both sides with the way out, and changes nothing.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
C=$O/sbin/clusterd

head() { needs 240 pgrep socat; }

# both LAB [no]: nodes on links 0 and 1, and the witness, or none, on link 2.
both() {
	demo 2 "wait_for_all: false, device: {witness: 10.99.2.254, timeout: 1s}"
	up $1 -n 2 --links 3 -f cluster.yaml --no-fs --no-start
	begin "${2:-}"
}

# begin [no]: both are started, with the witness or without.
begin() {
	[ "${1:-}" = no ] || $L witness start
	for n in alpha beta; do
		$L boot $n
	done
	for n in alpha beta; do
		is $n '.quorate and .missing == ""'
		[ "${1:-}" = no ] || is $n '.device_voting and .votes == 3'
	done
}

uuid() {
	od -An -tx1 -j18 -N16 $D/witness/state/witness
}

atf_test_case survivor cleanup
survivor_head() { head; }
survivor_body() {
	both w-surv
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting and .missing == "beta"'
	$L start beta
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting'
	done
	$L kill alpha
	is beta '.quorate and .votes == 2 and .device_voting'

	# If the witness was down too, the next step names it, and works.
	$L start alpha
	is beta '.quorate and .votes == 3 and .device_voting'
	$L witness kill
	$L kill alpha
	await_text beta health 'start the witness'
	$L witness start
	is beta '.quorate and .votes == 2 and .device_voting'
}
survivor_cleanup() { cleanup; }

atf_test_case cut cleanup
cut_head() { head; }
cut_body() {
	both w-cut
	$L cut alpha 0
	$L cut alpha 1
	one_side
	says $loser "quorum: absent in view .*without the quorum device \(not reached, or it votes for other nodes\)"
	# Both die.  The witness remembers with whom it went on: alone, only that
	# one may begin again.
	$L kill $winner
	$L kill $loser
	n=$(lines $loser)
	$L start $loser
	says $loser "view [0-9]*: $loser, leader $loser, not primary" $n
	is $loser '(.quorate | not) and .votes == 1 and (.device_why | contains("votes for other nodes"))'
	$L kill $loser
	$L start $winner
	is $winner '.quorate and .votes == 2 and .device_voting'
	$L heal alpha 0
	$L heal alpha 1
	$L start $loser
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting'
	done
	# One that does not reach the witness does not go on against it.
	$L cut beta 2
	says beta "quorum device: without a vote, because the witness 10.99.2.254 port 5601"
	$L cut beta 0
	$L cut beta 1
	one_side
	atf_check_equal alpha $winner
}
cut_cleanup() { cleanup; }

# The process that answers nodes; another one writes the log.
server() {
	pgrep -P $(cat $D/witness/run/witness.pid) -f '^clusterd: witness'
}

atf_test_case killed cleanup
killed_head() { head; }
killed_body() {
	both w-kill
	before=$(uuid)
	$L witness kill
	says alpha "without a vote, because the witness 10.99.2.254 port 5601 refused the connection: is clusterd -w running"
	is alpha '.quorate and (.device_why | contains("refused"))'
	a=$(lines alpha)
	$L witness start
	says alpha "quorum device: can be read, because it answers again" $a
	atf_check_equal "$before" "$(uuid)"
	# Only what it had remembered makes this possible.
	is alpha '.device_voting and .votes == 3'
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting'
	# Its server alone: its parent starts another, and no node hears of it.
	a=$(lines alpha)
	w=$(lines witness)
	kill -9 $(server)
	says witness "witness: out of service: it was ended by signal 9" $w
	says witness "node alpha: asks from" $w
	$L start beta
	is alpha '.quorate and .votes == 3 and .device_voting'
	tail -n +$((a + 1)) $D/alpha/log | grep "quorum device: without" &&
	    atf_fail "alpha has missed the witness"
	true
}
killed_cleanup() { cleanup; }

atf_test_case forgotten cleanup
forgotten_head() { head; }
forgotten_body() {
	both w-forgot
	before=$(uuid)
	$L witness kill
	says alpha "quorum device: without a vote"
	printf X | dd of=$D/witness/state/witness bs=1 seek=40 conv=notrunc 2>/dev/null
	a=$(lines alpha)
	w=$(lines witness)
	$L witness start
	says witness "state file: .*/witness: corrupt, and kept as .*/witness.damaged: starting as a new witness, without state" $w
	[ -s $D/witness/state/witness.damaged ] || atf_fail "it is not kept"
	[ "$before" != "$(uuid)" ] || atf_fail "it is the same device"
	# Both nodes are there, and make it a voter again.
	says alpha "view [0-9]*: alpha beta, leader alpha, primary, because the quorum device can be asked" $a
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting and .device_why == ""'
	done
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting'
}
forgotten_cleanup() { cleanup; }

# The same where there is IPv6 only.
atf_test_case ipv6 cleanup
ipv6_head() { head; }
ipv6_body() {
	demo 2 'wait_for_all: false, device: {witness: "fd00:99:0::fe", timeout: 1s}'
	up w-six -n 2 --links 3 -f cluster.yaml --no-fs --no-start
	ip -n cl-$LAB-switch addr add fd00:99::fe/64 dev br2 nodad
	i=0
	for n in alpha beta; do
		i=$((i + 1))
		$L sh $n -- ip -4 addr flush dev eth2
		$L sh $n -- ip addr add fd00:99::$i/64 dev eth2 nodad
	done
	begin
	says witness "in service on fd00:99::fe port 5601"
	says witness "node alpha: asks from fd00:99::1, with the key of generation 0"
	is alpha '.device == "witness fd00:99::fe port 5601"'
	$L witness kill
	says alpha "without a vote, because the witness fd00:99::fe port 5601 refused the connection"
	$L witness start
	is alpha '.quorate and .device_voting and .device_why == ""'
	printf '\377\377\377\377' | $L sh beta -- socat -t 5 - "TCP6:[fd00:99::fe]:5601" >/dev/null
	says witness "fd00:99::2: refused, because it sent data of another protocol"
	$L cut alpha 0
	$L cut alpha 1
	one_side
	is $winner '.votes == 2 and .device_voting'
	$L kill $winner
	is $loser '(.quorate | not) and .votes == 1 and (.device_why | contains("votes for other nodes"))'
}
ipv6_cleanup() { cleanup; }

# An older state file: a node that was told of more does not ask it any more.
atf_test_case restored cleanup
restored_head() { head; }
restored_body() {
	both w-restore
	cp -p $D/witness/state/witness older
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting'
	$L start beta
	is beta '.quorate and .votes == 3 and .device_voting'
	$L witness kill
	cp -p older $D/witness/state/witness
	$L witness start
	says beta "quorum device: without a vote, because view [0-9]* is not recorded on this device"
	$L cut beta 0
	$L cut beta 1
	one_side
	atf_check_equal alpha $winner
	is beta '.votes == 1 and (.device_voting | not)'
	# Once the others have told it, it is the device that it was.
	$L heal beta 0
	$L heal beta 1
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting and .device_why == ""'
	done
}
restored_cleanup() { cleanup; }

atf_test_case wrong_key cleanup
wrong_key_head() { head; }
wrong_key_body() {
	both w-key no
	says alpha "quorum device: without a vote, because "
	is alpha '.device_why | contains("the witness 10.99.2.254 port 5601")'
	mkdir -p $D/witness
	(umask 077; command head -c 32 /dev/urandom >$D/witness/key)
	$L witness start
	says witness "10.99.2.[12]: refused, because its key differs from the key of the same generation here: .* SIGHUP \(another key: [0-9]* so far\)"
	is alpha '.quorate and .votes == 2 and (.device_voting | not)'
	is alpha '.device_why | contains("has another key (generation 0): copy the key file there")'
	cp -p $D/key $D/witness/key
	$L witness hup
	says witness "key: read again: generation 0"
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting'
	done
	# A file that is none is said, and the keys from before are used on.
	w=$(lines witness)
	echo short >$D/witness/key
	$L witness hup
	says witness "a key has exactly 32 bytes.*still using the previous keys" $w
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting'
}
wrong_key_cleanup() { cleanup; }

# A witness that cannot write keeps its word: it gives none.
atf_test_case full cleanup
full_head() { head; }
full_body() {
	both w-full no
	mkdir -p $D/witness/state
	mount -t tmpfs -o size=8k room $D/witness/state
	$L witness start
	for n in alpha beta; do
		is $n '.device_voting and .votes == 3'
	done
	cat /dev/zero >$D/witness/state/filler 2>/dev/null
	$L kill beta
	is alpha '(.quorate | not) and .votes == 1'
	says alpha "quorum device: without a vote, because the witness cannot write its state: No space left on device"
	says witness "state file: .*/witness: cannot write state, and the nodes are notified; check free space and permissions: No space left on device"
	rm $D/witness/state/filler
	is alpha '.quorate and .votes == 2 and .device_voting'
	atf_check_equal 1 "$(grep -c 'cannot write state' $D/witness/log)"
	says witness "state file: .*/witness: state written again"
}
full_cleanup() {
	$L witness kill
	umount $D/witness/state
	cleanup
}

# insist NODE COMMAND: as long as the answer is "try again".
insist() {
	end=$(($(date +%s) + 30))
	until $L sh $1 -- $CS --yes -c "$2" >order 2>&1; do
		ex=$?
		[ $ex -eq 75 ] && [ $(date +%s) -le $end ] ||
		    atf_fail "$2: status $ex: $(cat order)"
		sleep 0.05
	done
}

refuses_drop() {
	$L sh alpha -- $CS key drop >order 2>&1
	[ $? -eq 1 ] && grep 'witness has not shown the new key' order
}

# witness_row FILTER: of `key` on alpha.
witness_row() {
	$L sh alpha -- $CS --json key >row &&
	    jq -en "inputs | .data[] | select(.node == \"(witness)\") | $1" row >/dev/null
}

# has_connected COUNT LINES: alpha has, so often since that line of the witness's log.
has_connected() {
	[ "$(tail -n +$(($2 + 1)) $D/witness/log | grep -c 'node alpha: asks from')" -ge $1 ]
}

# rotate_with_witness COUNT: the witness gets the key late, after alpha has
# connected that often with the old one.
rotate_with_witness() {
	w=$(lines witness)
	insist alpha "key add"
	insist alpha "key use"
	eventually 30 has_connected $1 $w || atf_fail "alpha does not look for the new key"
	eventually 30 refuses_drop || atf_fail "$(cat order)"
	cp -p $D/alpha/key $D/witness/key
	$L witness hup
	eventually 30 witness_row '.holds and .done' || atf_fail "$(cat row)"
	insist alpha "key drop"
	is alpha '.device_voting and .device_why == ""'
}

# The witness is of 0.3.0, and then beta too.
atf_test_case outdated cleanup
outdated_head() { needs 900 pgrep; }
outdated_body() {
	. $SRC/regress/rig/net/old.sh
	old fifth
	both w-outdated no
	mkdir -p $D/witness
	cp -p $D/key $D/witness/key
	version witness fifth
	$L witness start
	is alpha '.device_voting and .votes == 3'
	atf_check -s not-exit:0 -o match:'PEER_VERSION .*runs on the witness' $L sh alpha -- $CS health
	# The usual read, every 5 s, would not reach this count.
	rotate_with_witness 8

	version beta fifth
	$L kill beta
	$L start beta
	is beta '.quorate and .votes == 3'
	eventually 30 sh -c "$L sh beta -- $CS cluster facts --running >facts && grep -x node.alpha.mounted= facts" ||
	    atf_fail "$(cat facts)"
	atf_check -o match:'^self=beta$' -o match:'^node.beta.version=0\.3\.0' \
	    -o match:'^drift=false$' -o match:'^next_id=3$' -o match:'^in_force=/' cat facts
}
outdated_cleanup() { cleanup; }

atf_test_case new_key cleanup
new_key_head() { head; }
new_key_body() {
	both w-new
	cp -p $D/key $D/witness/key
	$L witness kill
	$L witness start
	insist alpha "key add"
	insist alpha "key use"
	atf_check -o match:'next: copy the key file to the witness' cat order
	for n in alpha beta; do
		says $n "the witness 10.99.2.254 port 5601 has only the older key \(generation 0, and 1 is in use\): copy the key file there and send the witness SIGHUP, before key drop"
		is $n '.quorate and .votes == 3 and .device_voting'
	done
	a=$(lines alpha)
	eventually 30 refuses_drop || atf_fail "$(cat order)"
	witness_row '.member and .generation == 0 and .holds == false' || atf_fail "$(cat row)"
	insist alpha "key drop absent"
	says alpha "quorum device: without a vote, because the witness 10.99.2.254 port 5601 does not have the key of this node \(generation 1\): copy the key file there, then send the witness SIGHUP" $a
	atf_check -o match:'but the next view will not count the|without the quorum device:' $L sh alpha -- $CS status
	says witness "refused, because this witness has none of its keys: .*\(no such key: [0-9]* so far\)"
	cp -p $D/alpha/key $D/witness/key
	$L witness hup
	says witness "key: read again: generation 1"
	says witness "node alpha: asks from 10.99.2.1, with the key of generation 1"
	for n in alpha beta; do
		is $n '.quorate and .votes == 3 and .device_voting'
	done
	rotate_with_witness 1
	atf_check -o not-match:'QUORUM_|PEER_VERSION' -s ignore $L sh alpha -- $CS health
}
new_key_cleanup() { cleanup; }

# What comes from strangers: it is counted, and changes nothing.
atf_test_case strangers cleanup
strangers_head() { head; }
strangers_body() {
	both w-strange
	s=$(server)
	atf_check_equal 2 $(status_of $s Seccomp)
	atf_check_equal 1 $(status_of $s NoNewPrivs)
	atf_check_equal "$(id -u _clusterd)" $(status_of $s Uid)
	atf_check_equal 0000000000000000 $(status_of $s CapEff)
	atf_check -o empty ls -A /proc/$s/root/
	q=$($L sh alpha -- pgrep -f '^clusterd: qdevice: witness')
	[ -n "$q" ] || atf_fail "alpha has no process that asks the witness"
	atf_check -o match:'Seccomp:.2' $L sh alpha -- grep Seccomp: /proc/$q/status
	cmp_state=$(cksum <$D/witness/state/witness)
	to="TCP:10.99.2.254:5601"
	printf '\0\0\0\012not of it.' | $L sh beta -- socat -t 5 - $to >/dev/null
	says witness "10.99.2.2: refused, because it sent data of another protocol \(malformed: 1 so far\)"
	printf '\377\377\377\377' | $L sh beta -- socat -t 5 - $to >/dev/null
	printf '\0\0\0\006clwt\011\001' | $L sh beta -- socat -t 5 - $to >/dev/null
	says witness "10.99.2.2: refused, because it speaks another version of the protocol than 1"
	# More than it has room for, and none of them says a word.
	$L sh beta -- sh -c "for i in \$(seq 70); do
		sleep 60 | socat -u - $to 2>/dev/null &
	done; wait" &
	says witness "10.99.2.2: refused, because too many connections have not authenticated"
	says witness "10.99.2.2: refused, because it did not authenticate in time"
	is alpha '.device_voting and .device_why == ""'
	atf_check_equal "$s" "$(server)"
	atf_check_equal "$cmp_state" "$(cksum <$D/witness/state/witness)"
	$L kill beta
	is alpha '.quorate and .votes == 2 and .device_voting'
}
strangers_cleanup() { cleanup; }

# A node, and who has recorded it, on several connections at once: only what is
# asked on the latest one is done.
atf_test_case connections cleanup
connections_head() { head; }
connections_body() {
	both w-conn no
	$L kill alpha
	$L kill beta
	$L witness start
	says witness "in service on 10.99.2.254 port 5601"
	# An ARP query of beta's daemon, from before the address existed, may fail now.
	atf_check ip -n cl-$LAB-beta neigh flush all
	atf_check ip netns exec cl-$LAB-beta $O/regress/rig/net/witness_peer \
	    10.99.2.254 5601 demo $D/key
	says witness "refused, because a record was altered, or replayed from another connection \(not authentic: [0-9]* so far\)"
	says witness "node beta: asks from 10.99.2.2, with the key of generation 0, and on a new connection"
}
connections_cleanup() { cleanup; }

# What is said at the start, on the terminal.
atf_test_case settings cleanup
settings_head() { head; }
settings_body() {
	printf 'cluster: demo\nfencing: manual\nnodes:\n  a: {id: 1, links: [10.99.0.1]}\n  b: {id: 2, links: [10.99.0.2]}\n' >none.yaml
	atf_check -s exit:78 -e match:"there is no witness in it: add" $C -n -w -f none.yaml
	sed 's/^nodes/quorum: {device: {witness: 127.0.0.1, port: 5699}}\n&/' none.yaml >c.yaml
	atf_check -e ignore $C -n -w -f c.yaml
	atf_check -s exit:64 -e match:usage $C -w -N a -f c.yaml
	w="$C -w -d -f c.yaml -k key -S s -R r"
	atf_check -s exit:66 -e match:"there is no cluster key" $w
	(umask 077; command head -c 32 /dev/urandom >key)
	$SRC/regress/lab/confine $C -w -f c.yaml -k key -S s -R r 2>/dev/null || atf_fail "it does not start"
	[ -S r/control.sock ] && atf_fail "a witness has no clients"
	atf_check -s exit:75 -e match:"already running" $w
	atf_check -s exit:69 -e match:"127.0.0.1 port 5699: Address already in use" \
	    $C -w -d -f c.yaml -k key -S s2 -R r2
	p=$(cat r/witness.pid)
	kill -TERM $p
	end=$(($(date +%s) + 20))
	while kill -0 $p 2>/dev/null; do
		[ $(date +%s) -le $end ] || atf_fail "it does not end"
		sleep 0.05
	done
	[ ! -e r/witness.pid ] || atf_fail "the pid file is left"
	sed -i 's/^cluster: demo/cluster: prod/' c.yaml
	atf_check -s exit:78 -e match:"witness state of a cluster other than prod" $w
}
settings_cleanup() {
	[ ! -e r/witness.pid ] || kill -9 $(cat r/witness.pid)
	true
}

atf_init_test_cases() {
	atf_add_test_case survivor
	atf_add_test_case cut
	atf_add_test_case killed
	atf_add_test_case forgotten
	atf_add_test_case ipv6
	atf_add_test_case restored
	atf_add_test_case wrong_key
	atf_add_test_case full
	atf_add_test_case new_key
	atf_add_test_case outdated
	atf_add_test_case strangers
	atf_add_test_case connections
	atf_add_test_case settings
}
