#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves links over TIPC, and the provider for TIPC's topology service, with
# real kernels in three guests.  Each guest has two Ethernet interfaces.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh
. $SRC/regress/rig/net/old.sh

export UML_MEM=192M
# Guests are slow.  The failure timeout of this profile is 5 s.
TIMERS="detect: wan"

# guests LAB [OPTION...]: switches them on; clusterd does not run yet.
guests() {
	[ -n "${PROVIDERS:-}" ] || atf_skip "it starts guests: make check-providers has it"
	[ -x $O/sbin/clusterd-provider-tipc ] || atf_skip "built without TIPC"
	ls /usr/lib/uml/modules/*/kernel/net/tipc/tipc.ko >/dev/null ||
	    atf_skip "user-mode-linux has no TIPC"
	up "$@" -n 3 --guests --no-start --size 100
	sed 's/^  timeout: .*/  timeout: 60s/' $D/cluster.yaml >template
	(umask 077; head -c 32 /dev/urandom >secret)
	for n in $(lab nodes); do
		cp -p secret $D/$n/reload.secret
	done
}

load_tipc() {
	on $1 'mkdir -p /run/lib/modules &&
	    ln -sf /usr/lib/uml/modules/$(uname -r) /run/lib/modules &&
	    modprobe -d /run tipc' || atf_fail "$1 cannot load TIPC"
}

# bearers NODE TOLERANCE INTERFACES: loads TIPC, and enables these bearers.
bearers() {
	node=$1 tolerance=$2 interfaces=$3
	load_tipc $node
	on $node "set -e
	    tipc node set identity $node
	    tipc media set tolerance $tolerance media eth
	    for d in $interfaces; do tipc bearer enable media eth device \$d; done" ||
	    atf_fail "no bearers on $node"
}

# configure LINKS MEMBERSHIP [NODE]: writes cluster.yaml.  An @ in LINKS
# stands for the node's id.
configure() {
	sed -e "s/id: \(.\), links: \[.*\]/id: \1, links: [$(echo "$1" | sed 's/@/\\1/g')]/" \
	    -e "s/^membership: .*/membership: {$2}/" template >file
	shift 2
	for n in ${1:-$(lab nodes)}; do
		cp file $D/$n/cluster.yaml
	done
}

boot_all() {
	for n in $(lab nodes); do
		lab boot $n
	done
	all_up
}

# all_up: all nodes are members, and all links are up.
all_up() {
	for n in $(lab nodes); do
		is $n '.quorate and .votes == 3'
		eventually 60 all_links_up $n || atf_fail "links of $n: $(cs $n links)"
	done
}

epoch() {
	cs alpha status --json | jq .epoch
}

reload() {
	atf_check -o ignore $L sh alpha -- $CS -c "reload $*"
}

# share FROM TO: a file that one node writes is complete on the other.
share() {
	head -c 1000000 /dev/urandom >$D/data
	atf_check $L sh $1 -- dd if=$D/data of=/srv/data/file conv=fsync status=none
	atf_check $L sh $2 -- cmp $D/data /srv/data/file
}

# bearer_is STATE NUMBER: waits until TIPC on alpha has this state of that link to gamma.
bearer_is() {
	eventually 60 on alpha "tipc link list | grep 'gamma:vec$2: $1'" ||
	    atf_fail "bearer $2 is not $1: $(on alpha tipc link list)"
}

atf_test_case without_ip cleanup
without_ip_head() {
	atf_set descr "a cluster and a volume without IP survive a bearer and a node"
	needs 900 linux.uml socat tipc
}
without_ip_body() {
	guests tipc-only
	check="$O/sbin/clusterd -n -f $D/alpha/cluster.yaml 2>&1"
	configure '"tipc:@"' "detect: normal"
	atf_check -o match:"W104: .*kernel has no TIPC" $L sh alpha -- sh -c "$check"
	load_tipc alpha
	atf_check -o match:W105 -o match:"W106.*default" $L sh alpha -- sh -c "$check"
	for n in $(lab nodes); do
		atf_check $L sh $n -- sh -c "ip addr flush dev vec0 && ip addr flush dev vec1"
		bearers $n 2000 "vec0 vec1"
	done
	atf_check -o not-match:"W10[45]" -o match:"W106.*TIPC's tolerance of 2000 ms" \
	    $L sh alpha -- sh -c "$check"
	configure '"tipc:@"' "$TIMERS"
	atf_check -o not-match:"W10[456]" $L sh alpha -- sh -c "$check"
	# The tolerance of a single link counts, too.
	bearer_is up 0
	link=alpha:vec0-gamma:vec0
	atf_check $L sh alpha -- tipc link set tolerance 2600 link $link
	atf_check -o match:"W106.* 2600 ms" $L sh alpha -- sh -c "$check"
	atf_check $L sh alpha -- tipc link set tolerance 2000 link $link

	# Without -N, the host name selects the node.
	daemon="$O/sbin/clusterd -d -f $D/beta/cluster.yaml -k $D/beta/key -S $D/beta/state"
	atf_check -s exit:78 -o match:"no node has this machine's host name" \
	    $L sh beta -- sh -c "$daemon 2>&1"
	atf_check $L sh beta -- sh -c "hostname beta.example.org &&
	    setsid -f $daemon >>$D/beta/log 2>&1 </dev/null"
	says beta "node beta \(2\) of cluster"
	lab boot alpha
	lab boot gamma
	all_up
	await_text alpha status 'links +2/2 up +over TIPC: 2/2$'
	atf_check -s not-exit:0 -o match:"only links over UDP can be captured" $L sh alpha -- \
	    sh -c "$O/sbin/clusterd-capture -f $D/alpha/cluster.yaml -k $D/alpha/key 2>&1"
	for n in $(lab nodes); do
		atf_check $L mount $n
	done
	share alpha beta

	# A socket uses one of the bearers, and TIPC chooses which.
	before=$(epoch)
	for bearer in 0 1; do
		lab cut gamma $bearer
		bearer_is down $bearer
		share gamma alpha
		lab heal gamma $bearer
		bearer_is up $bearer
	done
	atf_check_equal "$before" "$(epoch)"

	share gamma beta
	lab kill gamma
	await_text alpha "fence history" 'gamma.*power'
	atf_check $L sh alpha -- cmp $D/data /srv/data/file
	share beta alpha
	lab on gamma
	bearers gamma 2000 "vec0 vec1"
	lab boot gamma
	all_up
	# Joined or returned datagrams would be rejected.
	for n in $(lab nodes); do
		cs $n links --json >links
		atf_check -o ignore jq -en \
		    'inputs | all(.data[]; .rejected | test("short|key|self") | not)' links
	done
	atf_check -s exit:1 grep "cannot send" $D/alpha/log $D/beta/log
}
without_ip_cleanup() { cleanup; }

atf_test_case beside_udp cleanup
beside_udp_head() {
	atf_set descr "reloads add and remove TIPC, and each transport covers for the other"
	needs 900 linux.uml socat tipc
}
beside_udp_body() {
	guests tipc-udp
	configure '10.99.0.@' "$TIMERS"
	boot_all
	before=$(epoch)
	bearers alpha 1500 vec1
	bearers beta 1500 vec1
	configure '10.99.0.@, "tipc:@"' "$TIMERS" alpha
	atf_check -s exit:1 -o match:"gamma.*kernel has no TIPC" \
	    $L sh alpha -- sh -c "$CS -c reload 2>&1"
	bearers gamma 1500 vec1
	reload
	await_text alpha status 'links +4/4 up +over TIPC: 2/2$'
	all_up
	atf_check $L mount alpha
	atf_check $L mount gamma

	lab cut gamma 0
	await_text alpha health 'LINK_DOWN.*link 0 is down to gamma'
	share gamma alpha
	lab heal gamma 0
	all_up
	lab cut gamma 1
	await_text alpha health 'LINK_DOWN.*link 1 .TIPC. is down to gamma'
	await_text alpha "why node gamma" 'link 1 .TIPC. is down'
	share gamma alpha
	lab heal gamma 1
	all_up

	# A second cluster with the same port would get half of the datagrams.
	sed -e 's/^cluster: .*/cluster: other/' -e 's/10.99.0.[0-9], //' \
	    -e '/^fencing/,$d' file >$D/other.yaml
	echo "fencing: manual" >>$D/other.yaml
	atf_check $L sh beta -- sh -c "setsid -f $O/sbin/clusterd -d -f $D/other.yaml \
	    -k $D/key -N alpha -S /run/other -R /run/other >$D/other.log 2>&1 </dev/null"
	eventually 60 grep "tipc:1 port 5600: Address already in use.*own transport.port" $D/other.log ||
	    atf_fail "the second cluster: $(cat $D/other.log)"
	atf_check $L sh beta -- sh -c 'kill $(cat /run/other/clusterd.pid)'

	for links in '10.99.0.@' '"tipc:@"' '"tipc:1@"' '10.99.0.@'; do
		configure "$links" "$TIMERS" alpha
		reload --confirm 300s
		eventually 60 cs beta "config confirm" ||
		    atf_fail "$links is not confirmed: $(cs beta links)"
		await_text gamma status 'links +2/2 up'
		all_up
		share alpha gamma
	done
	eventually 30 on beta "! tipc nametable show | grep '^5600 '" ||
	    atf_fail "a TIPC address stays bound: $(on beta tipc nametable show)"
	atf_check_equal "$before" "$(epoch)"
}
beside_udp_cleanup() { cleanup; }

atf_test_case provider cleanup
provider_head() {
	atf_set descr "the provider delays a loss, and never causes one"
	needs 900 linux.uml socat tipc
}
provider_body() {
	guests tipc-prov --no-fs
	configure '10.99.0.@' "$TIMERS, provider: tipc, provider_timeout: 4m"
	boot_all
	await_text alpha health 'PROVIDER.*kernel has no TIPC'
	for n in $(lab nodes); do
		bearers $n 1500 vec1
	done
	reports alpha "alpha beta gamma"
	reports beta "alpha beta gamma"
	reports gamma "alpha beta gamma"
	before=$(epoch)

	# TIPC loses gamma, and clusterd still hears it.
	lab cut gamma 1
	reports alpha "alpha beta"
	reports gamma "gamma"
	lab heal gamma 1
	reports alpha "alpha beta gamma"
	reports beta "alpha beta gamma"
	reports gamma "alpha beta gamma"

	# clusterd no longer hears gamma, and TIPC still does.
	lab cut gamma 0
	eventually 60 silent_for 10000000 || atf_fail "alpha's links: $(cs alpha links)"
	atf_check_equal "$before" "$(epoch)"
	lab heal gamma 0
	all_up
	atf_check_equal "$before" "$(epoch)"

	# The loss of a machine does not wait for provider_timeout.
	lab kill gamma
	reports alpha "alpha beta"
	is alpha '.quorate and .votes == 2'
}
provider_cleanup() { cleanup; }

# silent_for MICROSECONDS: alpha has not heard gamma for this long.
silent_for() {
	cs alpha links --json |
	    jq -en "inputs | any(.data[]; .peer == \"gamma\" and .link == 0 and .heard_us > $1)"
}

# reports NODE MEMBERS: waits until the provider there lists exactly these.
reports() {
	await_text $1 status "provider +tipc: - $2\$"
}

atf_init_test_cases() {
	atf_add_test_case without_ip
	atf_add_test_case beside_udp
	atf_add_test_case provider
}
