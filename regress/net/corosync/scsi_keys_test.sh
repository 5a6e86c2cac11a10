#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the installed fence_scsi makes the same key for a node after an
# import, and after other nodes were added or removed.  No disk is used.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/lab/services.sh"

PYTHON=/usr/bin/python3

# machines LAB: three nodes that do not run yet.
machines() {
	[ -x "$O/sbin/clusterd-corosync" ] || atf_skip "built without libqb"
	up "$1" -n 3 --no-fs --fencing manual --detect wan --serve --no-start
	cat >keys.py <<-EOF
	import runpy, sys
	make = runpy.run_path("$(command -v fence_scsi)")["generate_key"]
	print(*(make({"--plug": n, "--key-value": "id", "--power-timeout": "60",
	    "--corosync-cmap-path": "corosync-cmapctl"}) for n in sys.argv[1:]))
	EOF
}

boot() {
	for n; do
		lab boot "$n" || atf_fail "$n does not start"
	done
	quorate "$@"
	atf_check -o ignore "$L" sh alpha -- "$CS" -c 'wait gateway'
}

# has_keys CLUSTER NODE=NUMBER...: the keys that fence_scsi makes on corosync.
has_keys() {
	prefix=$(printf %s "$1" | md5sum | cut -c 1-4) names='' keys=''
	shift
	for pair; do
		names="$names ${pair%=*}"
		keys="$keys $(printf '%s%04d' "$prefix" "${pair#*=}")"
	done
	atf_check -o inline:"${keys# }\n" "$L" sh alpha -- sh -c "$PYTHON $PWD/keys.py $names"
}

# lists NODE...: pacemaker finds these nodes before the first gap.
lists() {
	i=0 lines=''
	for n; do
		lines="${lines}nodelist.node.$i.name (str) = $n\n"
		i=$((i + 1))
	done
	# shellcheck disable=SC2059 # the lines are the format
	printf "$lines" >wanted
	eventually 60 on alpha "corosync-cmapctl nodelist.node | grep -F .name | cmp - $PWD/wanted" ||
	    atf_fail "the list is $(on alpha corosync-cmapctl nodelist)"
}

edit() {
	atf_check sed -i "$1" "$D/cluster.yaml"
}

refused() {
	atf_check -s exit:1 -e match:"fence_scsi would change: $1" "$L" sh alpha -- "$CS" -c reload
}

reloads() {
	atf_check -o ignore -e ignore "$L" sh alpha -- "$CS" -c reload
}

atf_test_case imported cleanup
imported_head() { needs 300 fence_scsi corosync-cmapctl $PYTHON; }
imported_body() {
	machines keys-imported
	corosync_conf | sed 's/: demo/: My.Demo/; s/id: 1/id: 7/; s/id: 2/id: 9/' >corosync.conf
	atf_check -o save:"$D/cluster.yaml" -e ignore "$CS" config import corosync.conf
	echo "serve: corosync" >>"$D/cluster.yaml"
	boot alpha beta gamma
	has_keys My.Demo alpha=0 beta=1 gamma=2
	edit 's/^nodes:/&\n  delta: {id: 1, links: [10.99.0.4]}/'
	reloads
	lists alpha beta gamma delta
	has_keys My.Demo alpha=0 beta=1 gamma=2 delta=3
	# The new votes cause a view change, during which a reload exits with 75.
	is alpha '.expected == 4'
	edit '/^serve_name:/d'
	refused "write serve_name: My.Demo"
}
imported_cleanup() { cleanup; }

# A file without positions has the keys that earlier releases gave.
atf_test_case edited cleanup
edited_head() { imported_head; }
edited_body() {
	machines keys-edited
	edit 's/id: 3/id: 5/'
	boot alpha beta gamma
	has_keys demo alpha=0 beta=1 gamma=2
	cp "$D/cluster.yaml" first.yaml
	edit 's/^nodes:/&\n  delta: {id: 3, links: [10.99.0.4, 10.99.1.4]}/'
	refused "write position: 3 for gamma"
	cp first.yaml "$D/cluster.yaml"
	atf_check -o ignore "$L" sh beta -- "$CS" --yes -c "node beta leave"
	is alpha '.missing == "beta"'
	edit '/beta:/d'
	refused "write position: 3 for gamma"
	edit 's/gamma: {/&position: 3, /'
	reloads
	lists alpha gamma
	has_keys demo alpha=0 gamma=2

	edit 's/position: 3, //'
	atf_check "$L" sh alpha -- pkill -o -x clusterd
	eventually 60 on alpha "! pgrep -x clusterd" || atf_fail "clusterd does not stop"
	lab boot alpha || atf_fail "alpha does not start"
	says alpha "fence_scsi would change: write position: 3 for gamma"
}
edited_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case imported
	atf_add_test_case edited
}
