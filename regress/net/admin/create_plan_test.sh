#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the plan of `cluster create` says for each cluster what the table
# "Outages" of clusterd-setup(8) says.  The simulator's world "stagger", outage_test,
# return_test and the recipe guest_outages try those outages.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"

FAILOVER='"failover: reservation" then boot on another node. - Other guests and services wait for an operator'

# check_cell OUTAGE WORD
check_cell() {
	case $1:$2 in
	switch*:wait | switch*:pause)
		said 'volume blocks until the links return. No mount, service or guest ends'
		said 'ports may return in any order, less than 5s apart. A later port costs its node'
		said 'only a little late, if the outage was so short that another node has kept its quorum'
		said 'are paused while their node has no quorum and cannot read its key'
		# Only a switch that also carries the array takes the quorum disk away.
		[ "$1" != switch ] || ! grep -q 'quorum: {device: {path' said || atf_fail "a quorum disk keeps quorum"
		;;
	'switch:one node') said 'One node fences the other|keeps quorum through the quorum disk treats the others as failed' ;;
	'switch and array:one node') said 'One node fences the other' ;;
	array:wait) said 'only the array fails: - Guests and services wait, and go on when it returns' ;;
	'power of all:restart')
		said 'power failure of all hosts: - The cluster waits for all hosts. Each service then starts on the first'
		said 'disks return within 15 s of each other. - Otherwise one host can get all guests'
		;;
	"a host's cable:that node") said "$FAILOVER.*wait until it returns.*only cable is pulled.*needs a reboot" ;;
	"a host's paths:hang") said 'loses all paths.*hang, and do not fail over until you type "fence NODE"' ;;
	*) atf_fail "the plan has no sentence for $1: $2" ;;
	esac
}

# check_column NUMBER ARGUMENT...
check_column() {
	sed -n '/^\.Ss Outages/,/^\.El/{/ Sy /d; s/^\.It //p}' "$SRC/man/clusterd-setup.8" |
	    awk -F ' Ta ' -v n="$1" '{ print $1 ":" $(n + 1) }' >cells
	atf_check -o inline:'6\n' grep -c . cells
	shift
	ends 107 'driver: reservation' "$CS" cluster create demo /run/disk "$@" </dev/null
	while IFS=: read -r outage word; do
		check_cell "$outage" "$word"
	done <cells
}

atf_test_case outages cleanup
outages_head() { needs; }
outages_body() {
	hosts alpha beta gamma
	new_disk quorum 2M
	printf '#!/bin/sh\n' >bin/clusterd-reserve && chmod +x bin/clusterd-reserve || atf_fail "no mock"
	check_column 1 alpha beta gamma
	check_column 2 alpha beta
	check_column 3 alpha beta --witness 10.0.0.3
	check_column 4 alpha beta --quorum-disk "$(cat quorum.loop)"
}
outages_cleanup() { clear_away; }

atf_init_test_cases() {
	atf_add_test_case outages
}
