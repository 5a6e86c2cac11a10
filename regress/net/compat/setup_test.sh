#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that this version continues a `cluster create` of the fifth to eighth
# release from its unfinished.yaml, before and after the format, and adds a node to
# that file.  It also obeys the keys x-keep-volume and x-pending-votes-of-id-N, which
# the sixth has added.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"
# shellcheck source=regress/rig/net/old.sh
. "$SRC/regress/rig/net/old.sh"

# install_version VERSION: on all hosts.
install_version() {
	cp "$(of "$1")/sbin/clusterd-setup" bin
	for program in bin/clustershell sbin/clusterd sbin/clusterd-reserve sbin/mkfs.gfs; do
		ln -sf "$(of "$1")/$program" bin
	done
}

# break_release STEP [OPTION...]: the release's run fails at that step of alpha.
break_release() {
	install_version old
	echo "alpha $1" >breaks
	shift
	atf_check -s exit:1 -o ignore -e match:'run the same command again' \
	    "$OLD/bin/clustershell" --yes cluster create demo /run/disk "$@" alpha beta
	rm breaks
	cp beta/etc/cluster/unfinished.yaml beta/etc/cluster/key .
	install_version new
}

# continue_create RELEASE
continue_create() {
	old "$1"
	hosts alpha beta gamma
	disk=$(cat data.loop)

	# The plan keeps the UUID and the disk of the draft.
	break_release format
	uuid=$(grep ^x-volume-uuid: unfinished.yaml) || atf_fail "the draft has no UUID"
	atf_check -s exit:107 -o match:"$uuid" -e ignore \
	    "$CS" cluster create demo /run/disk alpha beta </dev/null
	atf_check -s exit:1 -o ignore -e match:'began with another disk' \
	    "$CS" --yes cluster create demo "$disk" alpha beta

	break_release 'format after'
	: >steps.log
	atf_check -o match:'holds the volume of the cluster demo already' -e ignore \
	    "$CS" --yes cluster create demo /run/disk alpha beta
	atf_check -s exit:1 grep -E 'draft|format|put' steps.log
	atf_check cmp unfinished.yaml alpha/etc/cluster/cluster.yaml
	atf_check cmp key alpha/etc/cluster/key
	inside alpha 'echo kept >/srv/data/file' || atf_fail "alpha cannot write"
	add_on alpha --yes gamma || atf_fail "gamma cannot be added"
	inside gamma 'grep kept /srv/data/file' || atf_fail "gamma lacks the file"
}

atf_test_case fifth cleanup
fifth_head() { needs; }
fifth_body() { continue_create fifth; }
fifth_cleanup() { clear_away; }

atf_test_case sixth cleanup
sixth_head() { needs; }
sixth_body() { continue_create sixth; }
sixth_cleanup() { clear_away; }

atf_test_case seventh cleanup
seventh_head() { needs; }
seventh_body() { continue_create seventh; }
seventh_cleanup() { clear_away; }

atf_test_case eighth cleanup
eighth_head() { needs; }
eighth_body() { continue_create eighth; }
eighth_cleanup() { clear_away; }

# obey_keys RELEASE
obey_keys() {
	old "$1"
	hosts alpha beta gamma
	atf_check -o ignore -e ignore mkfs.gfs -O --alone -j 3 -J 8 -t demo:data "$(cat data.loop)"
	set -- --keep-volume --others-off --no-reservations
	break_release rekey "$@"
	atf_check grep -qx 'x-keep-volume: true' unfinished.yaml
	refused 'has the draft of a run with --keep-volume' create alpha beta
	break_release enable "$@"
	ends 0 'quorum yes' create "$@" alpha beta
	atf_check -s exit:1 grep -E ' (mark|clear|reserve|format)$' steps.log
	must beta 'mountpoint /srv/data && test ! -e /etc/cluster/unfinished.yaml'

	# Without the key, gamma would stay without a vote.
	install_version old
	echo 'gamma enable' >breaks
	CS=$OLD/bin/clustershell ends 1 'gamma is a node without a vote' add_on alpha --yes gamma
	rm breaks
	must alpha 'grep -x "x-pending-votes-of-id-3: 1" /etc/cluster/cluster.yaml'
	install_version new
	ends 0 'Giving gamma its vote' add_on alpha --yes gamma
	must alpha 'clustershell cluster facts --running | grep -x node.gamma.votes=1 &&
	    ! grep x-pending /etc/cluster/cluster.yaml'
}

atf_test_case sixth_keys cleanup
sixth_keys_head() { needs; }
sixth_keys_body() { obey_keys sixth; }
sixth_keys_cleanup() { clear_away; }

atf_test_case eighth_keys cleanup
eighth_keys_head() { needs; }
eighth_keys_body() { obey_keys eighth; }
eighth_keys_cleanup() { clear_away; }

atf_init_test_cases() {
	atf_add_test_case fifth
	atf_add_test_case sixth
	atf_add_test_case seventh
	atf_add_test_case eighth
	atf_add_test_case sixth_keys
	atf_add_test_case eighth_keys
}
