#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons, each with one link, that addresses and the port can
# change while the cluster runs.  After reload --confirm the nodes keep the old
# links until the new ones are confirmed.  Without confirmation they roll back,
# even across a power failure.  No node is lost meanwhile.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

# file ADDRESS PORT: prints a configuration in which gamma has ADDRESS.
file() {
	cat <<-EOT
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1]}
	  beta: {id: 2, links: [10.99.0.2]}
	  gamma: {id: 3, links: [$1]}
	transport: {port: $2}
	membership: {detect: fast}
	fencing: manual
	EOT
}

# begin LAB: starts three nodes, each with its own file, and records the epoch.
begin() {
	file 10.99.0.3 5600 >first
	up $1 -n 3 --links 1 -f first --no-fs
	(umask 077; head -c 32 /dev/urandom >secret)
	for n in $(lab nodes); do
		cp -p secret $D/$n/reload.secret
		cp first $D/$n/cluster.yaml
		$L kill $n
		$L start $n
		quorate
	done
	is alpha '.quorate and .votes == 3'
	epoch=$(epoch)
}

epoch() {
	cs alpha status --json | jq .epoch
}

# all_have FILE: waits until every node has FILE.
all_have() {
	for n in $(lab nodes); do
		eventually 60 cmp $1 $D/$n/cluster.yaml ||
		    atf_fail "another file on $n: $(diff $1 $D/$n/cluster.yaml)"
	done
}

# advises NODE TEXT: waits until the advice of `status' matches TEXT.
advises() {
	eventually 30 sh -c "$L sh $1 -- $CS --json -c status | jq -r '.data[0].next' | grep -q '$2'" ||
	    atf_fail "$1 advises: $(cs $1 status --json | jq '.data[0].next')"
}

atf_test_case confirmed cleanup
confirmed_head() { needs 200; }
confirmed_body() {
	begin tr-kept
	lab sh gamma -- ip addr add 10.99.0.33/24 dev eth0
	file 10.99.0.33 5700 >next
	cp next $D/beta/cluster.yaml
	advises alpha "edited on beta"
	atf_check -s exit:1 -e match:"needs reload --confirm" $L sh beta -- $CS -c reload
	atf_check -o match:"type  config confirm  within 60 s" \
	    $L sh beta -- $CS -c "reload --confirm 60"
	advises gamma "to keep it, type: config confirm"
	# Another change has to wait.
	sed 's/gamma:/other:/' next >$D/alpha/cluster.yaml
	atf_check -s exit:1 -e match:"is on trial" $L sh alpha -- $CS -c reload
	eventually 30 $L sh gamma -- $CS -c "config confirm" ||
	    atf_fail "not confirmed: $(cs gamma "config confirm" 2>&1; cs gamma links)"
	all_have next
	# Otherwise the kernel removes the secondary address with the primary
	# one.
	lab sh gamma -- sh -c "echo 1 >/proc/sys/net/ipv4/conf/eth0/promote_secondaries"
	lab sh gamma -- ip addr del 10.99.0.3/24 dev eth0
	for n in $(lab nodes); do
		all_links_up $n || atf_fail "links of $n: $(cs $n links)"
		is $n '.quorate and .votes == 3'
	done
	atf_check_equal "$epoch" "$(epoch)"
	# A restarted node uses only the new links.
	$L kill beta
	$L start beta
	is alpha '.quorate and .votes == 3'
	eventually 30 all_links_up beta || atf_fail "links of beta: $(cs beta links)"
}
confirmed_cleanup() { cleanup; }

atf_test_case goes_back cleanup
goes_back_head() { needs 200; }
goes_back_body() {
	begin tr-back
	# No machine has this address.
	file 10.99.0.77 5700 >next
	cp next $D/alpha/cluster.yaml
	echo "quorum: {downscale: true}" >>$D/alpha/cluster.yaml
	atf_check -s exit:1 -e match:"votes and the section quorum cannot be rolled back" \
	    $L sh alpha -- $CS -c "reload --confirm 5s"
	cp next $D/alpha/cluster.yaml
	atf_check -o match:"within 30 s" $L sh alpha -- $CS -c "reload --confirm 30s"
	atf_check -s exit:1 -e match:"does not hear" $L sh alpha -- $CS -c "config confirm"
	all_have first
	for n in $(lab nodes); do
		is $n '.quorate and .votes == 3'
		all_links_up $n || atf_fail "links of $n: $(cs $n links)"
	done
	atf_check_equal "$epoch" "$(epoch)"
	says alpha "was not confirmed in time"
	none_says "revision [0-9]"
	# The power fails before the confirmation timeout.
	cp next $D/beta/cluster.yaml
	atf_check -o match:"within 20 s" $L sh beta -- $CS -c "reload --confirm 20s"
	for n in $(lab nodes); do
		$L kill $n
	done
	for n in $(lab nodes); do
		$L start $n
	done
	all_have first
	for n in $(lab nodes); do
		is $n '.quorate and .votes == 3'
	done
}
goes_back_cleanup() { cleanup; }

# gamma misses a revision, so its numbers differ from those of the others.
atf_test_case advice cleanup
advice_head() { needs 200; }
advice_body() {
	begin tr-advice
	atf_check -o ignore $L sh alpha -- $CS --yes -c "node gamma leave"
	for line in "# one" "# two"; do
		echo "$line" >>$D/alpha/cluster.yaml
		atf_check -o match:"on all 2 nodes" $L sh alpha -- $CS -c reload
	done
	cp $D/alpha/cluster.yaml before
	$L kill gamma
	$L start gamma
	is gamma '.quorate and .votes == 3'
	for n in gamma alpha; do
		echo "log: {level: debug}" >>$D/beta/cluster.yaml
		atf_check -o ignore $L sh beta -- $CS -c "reload --confirm 10m"
		sed 's/5600/5700/' before >$D/$n/cluster.yaml
		atf_check -o match:"the trial must end first" $L sh $n -- $CS -c "reload --check"
		atf_check -s exit:1 -e save:refusal $L sh $n -- $CS -c reload
		advice=$(grep -o 'config rollback.*' refusal)
		atf_check -o match:"on all 3 nodes" $L sh $n -- $CS -c "$advice"
		echo "$advice" >>advices
		all_have before
	done
	atf_check_equal 2 "$(sort -u advices | wc -l)"
	atf_check -o match:"a new revision" -o not-match:"revision [0-9]" \
	    $L sh alpha -- $CS -c "why config; events"
}
advice_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case advice
	atf_add_test_case confirmed
	atf_add_test_case goes_back
}
