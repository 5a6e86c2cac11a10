#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons, in their sandboxes, that a node finds out when all of
# its links have lost their carrier, and still wins the device of a dead peer.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"

YIELDS='to ask first, because no link of this node has a carrier'

atf_test_case two_links cleanup
two_links_head() { needs 240; }
two_links_body() {
	truncate -s 1M disk.img
	demo 2 "device: {path: $PWD/disk.img}"
	sed -i 's/detect: fast/detect: normal, failure_timeout: 3s/' cluster.yaml
	atf_check -e ignore -o ignore "$O/sbin/clusterd" -q init -f cluster.yaml
	up carrier -n 2 -f cluster.yaml --no-fs
	is alpha '.quorate and .votes == 3'

	lab cut alpha 0
	lab kill beta
	is alpha '.quorate and .missing == "beta"'
	atf_check -s exit:1 grep "$YIELDS" "$D/alpha/log"

	lab start beta
	is alpha '.quorate and .votes == 3'
	lab cut alpha 1
	lab kill beta
	says alpha "$YIELDS"
	is alpha '.quorate and .missing == "beta"'
}
two_links_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case two_links
}
