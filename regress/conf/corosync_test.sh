#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that clusterd -n compares its file with a corosync.conf that describes
# a cluster: nodes, votes, and tie breaking.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"

# theirs QUORUM VOTES NODE...: corosync.conf; node N has the address 10.0.0.N.
theirs() {
	echo "# ours is { not: here }"
	echo "quorum {"
	echo "	provider: corosync_votequorum"
	echo "	$1"
	echo "}"
	echo "nodelist {"
	votes=$2
	shift 2
	i=0
	for n; do
		i=$((i + 1))
		printf 'node {\n name: %s\n ring0_addr: 10.0.0.%d\n quorum_votes: %s\n}\n' $n $i $votes
	done
	echo "}"
}

# check OPTION...: runs clusterd -n with that file in a private /etc/corosync.
check() {
	require_host
	atf_check "$@" unshare --mount sh -c "mount --bind $PWD/etc /etc/corosync &&
	    $O/sbin/clusterd -n -f cluster.yaml"
}

atf_test_case compared
compared_head() {
	atf_set require.user root
	atf_set require.progs "unshare corosync"
}
compared_body() {
	mkdir etc
	cat >cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.0.0.1]}
	  beta: {id: 2, links: [10.0.0.2]}
	  gamma: {id: 3, links: [10.0.0.3]}
	fencing: manual
	EOF
	theirs "" 1 alpha beta gamma >etc/corosync.conf
	check -e not-match:W10
	# Another name for the same address is the same node.
	theirs "" 1 alpha.example.org beta gamma >etc/corosync.conf
	check -e not-match:W10
	theirs "" 2 alpha beta gamma >etc/corosync.conf
	check -e match:"W101.*the votes of node beta are 1 here, and 2 in /etc"
	# The gateway must give the nodes the names and ids that pacemaker knows.
	cp cluster.yaml plain.yaml
	echo "serve: corosync" >>cluster.yaml
	check -e not-match:'W10|W111'
	sed -i 's/name: beta/&\n nodeid: 7/' etc/corosync.conf
	check -e match:"W111.*beta has the id 2 here, but is beta with the id 7"
	theirs "" 1 alpha.example.org beta gamma >etc/corosync.conf
	check -e match:"W111.*is alpha.example.org"
	theirs "" 1 alpha gamma beta |
	    sed 's/0\.2$/0.x/; s/0\.3$/0.2/; s/0\.x$/0.3/' >etc/corosync.conf
	check -e match:"W111.*beta has another position" -e match:"position: 3"
	mv plain.yaml cluster.yaml
	theirs "" 1 alpha beta >etc/corosync.conf
	check -e match:"W100.*node gamma is in this file, but not in /etc"
	theirs "" 1 alpha beta gamma delta >etc/corosync.conf
	check -e match:"W100.*node delta is in /etc/.*, but not in this file"
	theirs "device {
	model: net
	}" 1 alpha beta gamma >etc/corosync.conf
	check -e match:"W101.*none here, but a quorum device in /etc"
	# The package's default file does not describe a cluster.
	theirs "" 1 node1 >etc/corosync.conf
	check -e not-match:W10
}

atf_test_case provider
provider_head() { compared_head; }
provider_body() {
	mkdir etc
	cp $SRC/regress/conf/golden/ok-provider.yaml cluster.yaml
	# The provider carries the decision of corosync's device over to us.
	theirs "device {
	model: net
	}" 1 alpha BETA >etc/corosync.conf
	check -e not-match:'W10[01]'
	theirs "two_node: 1" 1 alpha beta >etc/corosync.conf
	check -e match:"W101.*none here, but two_node"
	theirs "" 1 alpha.example.org beta >etc/corosync.conf
	check -e match:"W100.*alpha is called" -e match:"full_name: alpha.example.org"
	# A daemon looks for the provider in its own folder.
	cp $O/sbin/clusterd .
	atf_check -e match:"W045.*clusterd-provider-corosync is not installed" \
	    -e match:"fix: install libcmap-dev and libquorum-dev" \
	    ./clusterd -n -f cluster.yaml
}

atf_test_case networks
networks_head() { compared_head; }
networks_body() {
	mkdir etc
	cp $SRC/regress/conf/golden/ok-provider.yaml cluster.yaml
	theirs "" 1 alpha beta >same.conf
	cp same.conf etc/corosync.conf
	check -e not-match:W109
	sed 's/10\.0\.0\.\(.\)/node\1.example/' same.conf >etc/corosync.conf
	check -e not-match:W109
	sed 's/.*ring0_addr.*/&\n ring2_addr: other.example/' same.conf >etc/corosync.conf
	check -e match:'W109.*lacks \(other.example\)'
	sed 's/10\.0\.0/10.7.0/' same.conf >etc/corosync.conf
	check -e match:'W109.*lacks \(10.7.0.1\)' -e match:witness
	# Each remedy ends the warning.
	echo 'quorum: {device: {witness: 10.0.0.9}}' >>cluster.yaml
	check -e not-match:W109
	sed 's/10\.0\.0\.\(.\)/&, "fd00::\1"/' \
	    $SRC/regress/conf/golden/ok-provider.yaml >cluster.yaml
	sed 's/10\.0\.0\./FD00:0::/' same.conf >etc/corosync.conf
	check -e not-match:W109
}

atf_init_test_cases() {
	atf_add_test_case networks
	atf_add_test_case provider
	atf_add_test_case compared
}
