#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that 64 daemons form a cluster, that 32 share a volume, and that both
# survive a loss of power.  They use "wan", since all run on one machine.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

has_members() {
	cs "$1" nodes --json | jq -en "inputs | [.data[] | select(.state == \"up\")] | length == $2"
}

# boot NODES OPTION...: all machines are on before the first daemon starts.
boot() {
	up "large$$" --links 1 --detect wan --no-start -n "$@"
	for node in $(lab nodes); do
		atf_check "$L" boot "$node"
	done
	atf_check "$L" wait quorate 180
	eventually 120 has_members alpha "$1" || atf_fail "no view of $1 nodes"
}

atf_test_case daemons cleanup
daemons_head() { needs 600; }
daemons_body() {
	boot 64 --no-fs
	for node in $(lab nodes); do
		lab sh "$node" -- "$CS" lock counter -- \
		    sh -c "n=\$(cat $PWD/count 2>/dev/null); echo \$((n + 1)) >$PWD/count" &
	done
	wait
	atf_check -o inline:'64\n' cat count
	atf_check "$L" kill alpha
	eventually 120 has_members node64 63 || atf_fail "no view without the leader"
	atf_check "$L" sh node64 -- "$CS" lock counter -- true
}
daemons_cleanup() { cleanup; }

atf_test_case volume cleanup
volume_head() { needs 600; }
volume_body() {
	boot 32 --size 1024
	for node in $(lab nodes); do
		atf_check "$L" mount "$node"
	done
	for node in $(lab nodes); do
		lab sh "$node" -- sh -c "echo $node >>/srv/data/all && sync /srv/data/all" &
	done
	wait
	atf_check "$L" sh alpha -- sh -c 'echo last >>/srv/data/all && sync /srv/data/all'
	atf_check "$L" kill alpha
	{ lab nodes; echo last; } | sort >expected
	atf_check -o file:expected "$L" sh node32 -- sort /srv/data/all
	says node32 'alpha is fenced'
}
volume_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case daemons
	atf_add_test_case volume
}
