#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what an administrator gets from clustershell: a private report without secrets,
# with and without a daemon; and short tables and help at 80 columns.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/daemons.sh"
CS="$O/bin/clustershell -s r1/control.sock"

# Every secret has "Geheim" in it.
print_conf() {
	(umask 077; echo Geheim-in-a-file >password; echo Geheim-to-sign-the-file-with-it >reload.secret)
	cat <<-EOF
	cluster: daemontest
	transport: {port: $PORT}
	nodes:
	  n1: {id: 1, links: [127.77.0.1]}
	  n2: {id: 2, links: [127.77.0.2]}
	fencing:
	  devices:
	    one:
	      agent: /bin/false
	      targets: {n1: {}, n2: {}}
	      options:
	        ip: 127.77.0.99
	        # password: Geheim-old
	        "pass\\x77ord": Geheim-escaped # Geheim-comment
	        ? passwd
	        : >-
	          folded
	          Geheim: folded
	        pin: 'Geheim-unknown-name'
	        ipaddr: admin:Geheim-address@switch
	        secret: {file: $PWD/password}
	  levels: {n1: [[one]], n2: [[one]]}
	EOF
}

# unpacked ARCHIVE: into the folder "in", which has no secret.
unpacked() {
	atf_check -o inline:'600\n' stat -c %a "$1"
	rm -rf in
	mkdir in
	atf_check tar -xf "$1" -C in --strip-components=1 --warning=no-timestamp
	atf_check -s exit:1 grep -r Geheim in
}

# screen COLUMNS WORD...: runs the command at a terminal; output in "screen".
screen() {
	columns=$1
	shift
	# shellcheck disable=SC2086
	TERM=dumb python3 "$SRC/regress/rig/net/terminal.py" "$columns" $CS "$@" </dev/null |
	    tr -d '\r' | grep . >screen
	atf_check awk "length > $columns" screen
}

no_quorum() { [ "$(ask 1 status '.data[0].quorate')" = false ]; }

atf_test_case archive cleanup
archive_head() { head; }
# shellcheck disable=SC2086
archive_body() {
	umask 0022
	setup 2 print_conf
	echo "an agent says Geheim-in-a-file and Geheim-unknown-name" >>log1
	# The errors of a file that was corrected since.
	sed -e 's/^  n2: .*/  n2: {id: 2, links: [admin:Geheim-earlier@pdu]}/' c.yaml >earlier.yaml
	atf_check -s not-exit:0 -e save:errors $O/sbin/clusterd -n -f earlier.yaml
	atf_check -o match:'[0-9] \| .*Geheim-earlier' cat errors
	{ cat errors; sed 's/^ */Jan 1 n1 clusterd[1]: /' errors; } >>log1
	atf_check -o match:'the report is in all.tar' -o not-match:'missing: (nodes|clu|last|over)' \
	    $CS report all.tar
	unpacked all.tar
	atf_check -o match:'ip: "?127.77.0.99' -o match:'pin: \{hidden' cat in/cluster.yaml
	atf_check cmp in/cluster.yaml in/last-revision.yaml
	atf_check -o match:'engine: in service' -o match:'an agent says \*' \
	    -o match:'earlier.yaml:5:[0-9]+: error E[0-9]+: ' cat in/logs/clusterd
	atf_check -o match:'daemontest on n2' -o match:'INCARNATION' cat in/nodes/n2.txt
	atf_check -o inline:'["n2"]\n' jq -cs 'map(.node) | unique' in/nodes/n2.json

	# Nothing is overwritten, and no link is followed.
	ln -s elsewhere link
	for name in all.tar link; do
		atf_check -s exit:1 -e match:'File exists' $CS report $name
	done
	atf_check test -s all.tar -a ! -e elsewhere
	atf_check -s exit:64 -e ignore $CS @n2 report

	kill -9 "$(engine 2)" "$(fence 2)" "$(beat 2)" "$(cat pid2)"
	eventually 30 no_quorum || atf_fail "one of two has quorum"
	seen 1 "n2: lost"
	atf_check -o match:'missing: nodes/n2.txt: n2 ' $CS report alone.tar
	unpacked alone.tar
	atf_check -o match:'missing: nodes/n2' cat in/README
	atf_check -o match:QUORUM_LOST cat in/nodes/n1.txt
	# With conditions to show, health fits a terminal, too.
	screen 50 health
	atf_check -o match:'^ +next: ' cat screen

	# A program's failure is noticed even if the caller ignores SIGCHLD.
	mkdir failing
	printf '#!/bin/sh\necho failed\nexit 1\n' >failing/journalctl
	chmod +x failing/journalctl
	atf_check -o match:'missing: logs/kernel' env --ignore-signal=CHLD \
	    PATH="$PWD/failing:$PATH" "$O/bin/clustershell" -s none report ignored.tar

	# The arguments of programs may be passwords.
	cat c.yaml - >programs.yaml <<-END
	membership: {provider: {run: [/usr/bin/true, --password, Geheim-provider]}}
	quorum: {device: {path: /dev/null, heuristics: [{run: [/usr/bin/true, Geheim-test]}]}}
	END
	atf_check -o ignore $O/bin/clustershell -s none report -f programs.yaml programs.tar
	unpacked programs.tar
	atf_check -o inline:'2\n' grep -c '/usr/bin/true.*hidden' in/cluster.yaml

	# An alias can make a secret of any value.
	aliased='s/pin: .*/pin: *pin/; s/^transport:/x-a:\n  b: \&pin Geheim-alias\n&/'
	sed "$aliased" c.yaml >aliased.yaml
	atf_check -o ignore $O/bin/clustershell -s none report -f aliased.yaml aliased.tar
	unpacked aliased.tar
	atf_check -o match:'pin: \{hidden' cat in/cluster.yaml

	# The daemon is down, as it would be with these invalid files.
	for wrong in 's/^cluster:/clutser:/' 's/pin: /pin: [/' 's/pin: .*/password:Geheim-no-space/' \
	    's/pin: /pin: !tag /' 's/pin: .*/token: "open/' 's/pin: .*/pin: {a,Geheim-key: 1}/' \
	    "$aliased; s/^cluster:/clutser:/" "$aliased; s/ip: /ip: [/"; do
		sed "$wrong" c.yaml >wrong.yaml
		rm -f down.tar
		atf_check -o match:'missing: the answers of all nodes: cannot reach' \
		    -o match:'missing: cluster.yaml: its values' \
		    $O/bin/clustershell -s none report -f wrong.yaml down.tar
		unpacked down.tar
		atf_check -o match:'^fencing:' -o match:'^# E[0-9]+ at line' cat in/cluster.yaml
	done
}
archive_cleanup() { stop_all; }

atf_test_case terminal cleanup
terminal_head() { head; }
# shellcheck disable=SC2086
terminal_body() {
	setup 2 print_conf
	screen 80 nodes
	atf_check -o match:'^  n2 .* up ' -o not-match:'FEATURES|INCARNATION' cat screen
	atf_check -o inline:'3\n' grep -c . screen
	screen 80 links
	atf_check -o inline:'2\n' grep -c . screen
	for wide in "--wide nodes" "nodes --wide"; do
		screen 80 $wide
		atf_check -o match:FEATURES cat screen
	done
	atf_check -o match:FEATURES $CS nodes
	screen 80 --keep-going -c "status; quorum; timers; fence; fence plan n2; events; key;
	    quorum options; config history; health; why fence; explain; help fence"
	atf_check -o match:'fence confirm n2' -o not-match:'this node off' cat screen
	screen 80 help
	atf_check -o match:'^[A-Z].*: status health nodes .* report .* reload .* groups ' \
	    awk '{ printf "%s ", /^ / ? $1 : $0 }' screen
}
terminal_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case archive
	atf_add_test_case terminal
}
