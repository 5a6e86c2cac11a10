#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that a file in the spellings of 0.7.0 is reloaded like
# any other, and that it never comes into force beside a member of 0.6.0.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

OLDER='line 6 has a spelling that needs clusterd 0.7.0, and gamma runs an older version: upgrade all nodes first, or use the basic spellings of cluster.yaml\(5\)'

# "spelled" means the same as "basic", and "changed" the same as "debug".
write_files() {
	cat >basic <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.99.0.1, 10.99.1.1]}
	  beta: {id: 2, links: [10.99.0.2, 10.99.1.2]}
	  gamma: {id: 3, links: [10.99.0.3, 10.99.1.3]}
	membership: {detect: wan}
	fencing: manual
	EOF
	sed 's/^membership: .*/x-wan: \&wan {detect: WAN}\nmembership: {<<: *wan}\nservices:/' basic >spelled
	echo 'log: {level: debug}' | cat basic - >debug
	echo 'log: {level: Debug}' | cat spelled - >changed
}

start_node() { atf_check -o ignore -e ignore "$L" boot "$1"; }

stop_node() {
	# shellcheck disable=SC2016
	lab sh "$1" -- sh -c 'kill $(cat /run/clusterd/clusterd.pid)'
	eventually 60 "$L" sh "$1" -- sh -c '! pgrep -x clusterd' || atf_fail "$1 does not stop"
}

await_members() { await_json alpha status ".[0] | .quorate and .nodes_up == $1"; }

# reloads FILE [COMMAND]
reloads() {
	cp "$1" "$D/alpha/cluster.yaml"
	atf_check -o match:'in force on all' -e ignore "$L" sh alpha -- "$CS" --yes -c "${2:-reload}"
}

# refuses FILE COMMAND
refuses() {
	cp "$1" "$D/alpha/cluster.yaml"
	cp "$D/beta/cluster.yaml" before
	atf_check -s exit:1 -o ignore -e match:"$OLDER" "$L" sh alpha -- "$CS" --yes -c "$2"
	atf_check cmp before "$D/beta/cluster.yaml"
}

atf_test_case older cleanup
older_head() { needs 480 pgrep; }
older_body() {
	old eighth
	write_files
	up spell-older -n 3 -f basic --no-fs --no-start
	version gamma eighth
	# The spelling is in no hash, so these nodes share a view.
	cp spelled "$D/alpha/cluster.yaml"
	cp basic "$D/beta/cluster.yaml"
	cp basic "$D/gamma/cluster.yaml"
	for node in alpha beta gamma; do
		start_node $node
	done
	await_members 3

	reloads debug
	for command in reload 'reload --check' 'reload --confirm 60s' 'config rollback 1'; do
		refuses spelled "$command"
	done
	# Only the spelling differs here.
	for command in reload 'reload --check' 'reload --confirm 60s'; do
		refuses changed "$command"
	done

	# The older node stays out while the file is in force, and then returns.
	stop_node gamma
	await_members 2
	reloads spelled 'reload --confirm 60s'
	atf_check -o match:'in force on all' "$L" sh beta -- "$CS" -c 'config confirm'
	atf_check cmp spelled "$D/beta/cluster.yaml"
	start_node gamma
	await_text gamma events 'cannot use the cluster.yaml that .* has: cluster.yaml:6:.*E003'
	await_text alpha status 'gamma runs, but stays out, .* line 6 of cluster.yaml: upgrade'
	atf_check cmp debug "$D/gamma/cluster.yaml"
	reloads basic
	await_members 3

	stop_node gamma
	version gamma new
	start_node gamma
	await_members 3
	reloads spelled
	atf_check cmp spelled "$D/gamma/cluster.yaml"
	atf_check -o match:'nothing in it has changed' "$L" sh gamma -- "$CS" -c 'reload --check'
}
older_cleanup() { cleanup; }

atf_test_case parser
parser_head() { atf_set timeout 900; }
parser_body() {
	/usr/bin/python3 -c 'import yaml' || atf_skip "python3-yaml is not installed"
	old eighth
	atf_check /usr/bin/python3 "$SRC/regress/conf/spellings.py" "$O/regress/conf/confcheck" 100 "$OLD/sbin/clusterd"
}

atf_init_test_cases() {
	atf_add_test_case older
	atf_add_test_case parser
}
