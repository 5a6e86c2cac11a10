#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that this version continues a `cluster create` of the fifth release from
# its unfinished.yaml, before and after the format, and adds a node to that file.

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

# break_release STEP: the release's run fails at that step of alpha.
break_release() {
	install_version old
	echo "alpha $1" >breaks
	atf_check -s exit:1 -o ignore -e match:'run the same command again' \
	    "$OLD/bin/clustershell" --yes cluster create demo /run/disk alpha beta
	rm breaks
	cp beta/etc/cluster/unfinished.yaml beta/etc/cluster/key .
	install_version new
}

atf_test_case fifth cleanup
fifth_head() {
	atf_set require.user root
	atf_set require.progs "ip nsenter unshare losetup wipefs"
	atf_set timeout 600
}
fifth_body() {
	old fifth
	truncate -s 128M data.img
	disk=$(losetup --find --show "$PWD/data.img") || atf_skip "no free loop device"
	start_hosts || atf_fail "no bridge"
	number=0
	for name in alpha beta gamma; do
		new_host $name $((number += 1)) "$disk" || atf_fail "$name does not start"
	done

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
fifth_cleanup() {
	rm -f ./*.pid # the hosts then end
	[ ! -e data.img ] || detach data.img
}

atf_init_test_cases() {
	atf_add_test_case fifth
}
