#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `make demo` works within 100 columns, that the commands work which it
# prints for kept nodes, and that it names the rights which it lacks.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

atf_test_case runs cleanup
runs_head() { needs 300; }
runs_body() {
	named t-demo
	lab down
	atf_check -o save:log -o match:'fsck.gfs -n: clean' -o match:'all is well' \
	    env -u KEEP sh "$SRC/regress/lab/demo.sh" "$O"
	atf_check awk 'length > 100 || /[\r\033]/' log
}
runs_cleanup() { cleanup; }

# at_terminal LINE: runs the line in the source tree; terminal.py reads its steps.
at_terminal() {
	(cd "$SRC" && NO_COLOR=1 TERM=dumb PAGER=cat python3 regress/rig/net/terminal.py 100 sh -c "$1") >screen ||
	    { cat screen; atf_fail "failed: $1"; }
}

# printed HEADING: the command that the demo has printed below that line.
printed() {
	sed -n "/^$1/{n;p;}" log
}

atf_test_case kept cleanup
kept_head() { needs 300 bash man python3; }
kept_body() {
	named t-kept
	lab down
	at_terminal "KEEP=1 sh regress/lab/demo.sh $O" <<-EOF
	see gamma lost its power
	see all is well
	EOF
	tr -d '\r' <screen >log
	atf_check awk 'length > 100' log
	unset LAB O

	at_terminal "$(printed "Open the cluster's prompt")" <<-EOF
	see 3/3 Q>
	enter status
	see data on /srv/data
	enter exit
	EOF
	at_terminal "$(printed 'Read the guide')" <<-EOF
	see when something is wrong
	EOF
	echo 'echo "log: {level: debug}" >>"$1"' >editor
	at_terminal "VISUAL='sh $PWD/editor' $(printed 'Edit the configuration')" <<-EOF
	see log.level
	see [a]pply
	enter a
	EOF
	at_terminal "SHELL=/bin/bash $(printed 'Open a shell')" <<-EOF
	see #
	enter echo 'transport: {dscp: 7}' >>/etc/cluster/cluster.yaml
	enter clusterd -n && clustershell reload --check && clustershell reload && clustershell capture -c 3; exit
	see transport.dscp
	see 3 packets shown
	EOF
	named t-kept
	for n in alpha beta gamma; do
		atf_check -o match:'level: debug' -o match:'dscp: 7' "$L" sh $n -- cat /etc/cluster/cluster.yaml
	done
	sane "$D"/*/log || atf_fail "a program has crashed"
	at_terminal "unset LAB; $(printed 'Remove the nodes')" </dev/null
	atf_check test ! -e "$D"
}
kept_cleanup() { cleanup; }

atf_test_case container
container_head() { needs 60 setpriv; }
container_body() {
	atf_check -s exit:1 -e save:said setpriv --bounding-set=-sys_admin \
	    sh "$SRC/regress/lab/demo.sh" "$O"
	atf_check -o match:'^demo: root lacks CAP_SYS_ADMIN here: .*--privileged$' cat said
	atf_check_equal 1 "$(wc -l <said)"
	# "kyua debug" would list the cases of all programs.
	atf_check -o save:results setpriv --bounding-set=-sys_admin kyua test -r results.db \
	    -k "$SRC/regress/Kyuafile" --build-root="$O/regress" net/admin/demo_test:runs \
	    net/daemon/daemon_test:full_disk gfs/mounted/fuse_test:once conf/here_test:virtual
	atf_check -o inline:'4\n' grep -cF "  ->  skipped: $(sed 's/^demo: //' said)" results
}

atf_init_test_cases() {
	atf_add_test_case runs
	atf_add_test_case kept
	atf_add_test_case container
}
