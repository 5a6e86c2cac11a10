#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what clustershell does at a terminal: keys, history, completion, narrow tables.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh
. $SRC/regress/rig/net/terminal.sh

atf_test_case keys cleanup
keys_head() {
	atf_set descr "^C cancels a line or a command, and never exits the shell"
	head
}
keys_body() {
	setup 2
	mkdir home
	session <<-'EOF'
	see 2/2 Q> 
	type nodes and more^C
	see 2/2 Q> 
	enter events --follow
	see quorum: present
	type ^C
	see 2/2 Q> 
	enter fence n2
	see Type n2 to go on: 
	type ^C
	see refused
	see 2/2 Q> 
	enter exit
	EOF
	# The history is saved, even if its directory was missing.
	atf_check -o inline:'events --follow\nfence n2\nexit\n' cat home/.local/state/clustershell_history
	session <<-EOF
	see 2/2 Q> 
	run kill -STOP $(engine 1)
	enter status
	type ^C
	run kill -CONT $(engine 1)
	not did not answer
	see 2/2 Q> 
	enter version
	see clustershell
	see 2/2 Q> 
	type ^D
	EOF
}
keys_cleanup() { stop_all; }

no_quorum() { [ "$(ask 1 status '.data[0].quorate')" = false ]; }

atf_test_case completion cleanup
completion_head() {
	atf_set descr "Tab completes by context, and a typo gets a suggestion"
	head
}
completion_body() {
	setup 3
	kill -9 $(engine 3) $(fence 3) $(beat 3) $(cat pid3)
	members 1 2
	session <<-'EOF'
	see 2/3 Q> 
	type fence confirm ^I
	see fence confirm n3
	type ^C
	see 2/3 Q> 
	enter staus
	see did you mean "status"?
	enter dance
	see unknown word "dance"; see: help
	enter lo
	see ambiguous word "lo"; expected log, lockspaces, locks, lock
	enter quit
	EOF
	# `status' shows what is blocked, and why.
	kill -9 $(engine 2) $(fence 2) $(beat 2) $(cat pid2)
	eventually 20 no_quorum || atf_fail "one of three has a quorum"
	# The lease expires before the new view is installed.
	seen 1 "view [0-9]*: n1, .*not primary"
	atf_check -o match:'missing: n2, n3; locks and volumes wait for it' \
	    -o match:'next  *1 more vote is needed: start n2, n3, or repair the network' \
	    $O/bin/clustershell -s r1/control.sock -c status
}
completion_cleanup() { stop_all; }

atf_test_case narrow cleanup
narrow_head() {
	atf_set descr "no table is wider than the terminal"
	head
}
narrow_body() {
	setup 2
	for columns in 50 80; do
		session $columns <<-'EOF'
		see Q> 
		enter nodes
		see n2
		enter events
		see Q> 
		enter exit
		EOF
		tr -d '\r' <screen | grep -v 'Q> ' | awk -v most=$columns 'length > most' >wide
		atf_check cat wide
	done
	# Output to a pipe is the full table.
	atf_check -o match:'^  n2  *2 ' $O/bin/clustershell -s r1/control.sock -c nodes
}
narrow_cleanup() { stop_all; }

# tints FILE: counts the lines with colour escape sequences.
tints() { grep -c "$(printf '\033')\[[0-9;]*[1-9]m" "$1"; }

links_down() { [ "$(ask 1 status '.data[0].links_up')" = 2 ]; }

atf_test_case colours cleanup
colours_head() {
	atf_set descr "faults are coloured, on a colour terminal without NO_COLOR"
	head
}
colours_body() {
	setup 3
	kill -9 $(engine 3) $(fence 3) $(beat 3) $(cat pid3)
	members 1 2
	# The node is lost before its links are.
	eventually 30 links_down || atf_fail "the links to n3 stay up"
	look='enter nodes
	see n3
	see Q> 
	enter status
	see links
	see Q> 
	enter exit'
	echo "$look" | tr -d '\t' >steps
	TERMINAL=xterm session <steps
	[ $(tints screen) -ge 3 ] || atf_fail "nothing is tinted: $(cat -v screen)"
	session <steps
	atf_check_equal 0 $(tints screen)
	NO_COLOR=1 TERMINAL=xterm session <steps
	atf_check_equal 0 $(tints screen)
	TERM=xterm $O/bin/clustershell -s r1/control.sock -c "nodes; status" >pipe
	atf_check_equal 0 $(tints pipe)
}
colours_cleanup() { stop_all; }

atf_test_case watch cleanup
watch_head() {
	atf_set descr "watch repeats a command until ^C"
	head
}
watch_body() {
	setup 2
	E=$(printf '\033')
	TERMINAL=xterm session <<-EOF
	see 2/2 Q> 
	enter watch 1 nodes
	see every 1 s
	see n2
	see ${E}[H
	see n2
	see ${E}[J
	type ^C
	see 2/2 Q> 
	enter watch fence n2
	see only for read-only commands
	enter watch stauts
	see did you mean "status"?
	enter why config
	see config: nothing is wrong now
	see 2/2 Q> 
	enter exit
	EOF
	# Without a terminal the answers are appended.
	$O/bin/clustershell -s r1/control.sock --json watch 1 status >lines &
	eventually 20 sh -c '[ $(wc -l <lines) -ge 2 ]' || atf_fail "one answer only"
	kill -INT $!
	wait $! || :
	atf_check -o inline:'"status"\n"status"\n' sh -c 'head -n 2 lines | jq .command'
}
watch_cleanup() { stop_all; }

atf_test_case in_bash cleanup
in_bash_head() {
	atf_set descr "bash completes commands and names, and runs none of them"
	head
}
in_bash_body() {
	setup 2
	mkdir bin
	ln -s $O/bin/clustershell bin/clustershell
	cat >rc <<-EOF
	PATH=$PWD/bin:\$PATH
	PS1='ready: '
	bind 'set enable-bracketed-paste off'
	bind 'set show-all-if-ambiguous on'
	. $SRC/conf/clustershell.bash
	EOF
	at_terminal 100 bash --noprofile --rcfile rc -i <<-'EOF'
	see ready: 
	type clustershell -s r1/control.sock stat^I
	see status 
	type ^U
	type clustershell -s r1/control.sock watch @a^I
	see @all 
	type ^U
	type clustershell -s r1/control.sock node n^I
	see n1  n2
	type ^U
	type clustershell -f c.y^I
	see c.yaml 
	type ^U
	enter exit 0
	EOF
	# Completion does not execute a name that contains shell syntax.
	rm bin/clustershell
	printf '#!/bin/sh\necho "\$(touch\${IFS}made)"\n' >bin/clustershell
	chmod +x bin/clustershell
	at_terminal 100 bash --noprofile --rcfile rc -i <<-'EOF'
	see ready: 
	type clustershell node ^I
	see touch
	enter 
	see ready: 
	enter exit 0
	EOF
	atf_check test ! -e made
}
in_bash_cleanup() { stop_all; }

atf_test_case elsewhere cleanup
elsewhere_head() {
	atf_set descr "@NODE runs read-only commands on another node, and no others"
	head
}
elsewhere_body() {
	setup 3
	at="$O/bin/clustershell -s r1/observe.sock"
	atf_check -o inline:'"n2"\n"n2"\n' -x \
	    "$at --json @n2 nodes | jq '.node, (.data[] | select(.self) | .node)'"
	atf_check -o match:'^n1:' -o match:'^n3:' -o match:' on n2$' $at @all status
	atf_check -o match:'view' $at @n3 log
	atf_check -s exit:105 -e match:'there is no node "n9"' $at @n9 nodes
	atf_check -s exit:105 -e match:'no "none" among the fs' $at @n2 fs none
	atf_check -s exit:64 -e match:'on the node itself' $at @n2 fence n1
	atf_check -s exit:64 -e match:'on the node itself' $at @n2 config history
	kill -9 $(engine 3) $(fence 3) $(beat 3) $(cat pid3)
	members 1 2
	atf_check -s exit:1 -e match:'n3 cannot be asked: it is not heard' $at @n3 status
}
elsewhere_cleanup() { stop_all; }

atf_test_case agreed cleanup
agreed_head() {
	atf_set descr "an interactive reload shows the changes, and asks for confirmation"
	head
}
agreed_body() {
	setup 1
	echo "log: {level: debug}" >>c.yaml
	session <<-'EOF'
	see Q> 
	enter reload
	see log.level
	see Type yes to go on: 
	enter no
	see nothing was changed
	see Q> 
	enter reload
	see Type yes to go on: 
	enter yes
	see in force
	see Q> 
	enter exit
	EOF
}
agreed_cleanup() { stop_all; }

atf_test_case whole_errors
whole_errors_head() {
	atf_set descr "an error takes one write, so the errors of several hosts do not mix"
	atf_set require.progs python3
}
whole_errors_body() {
	# This kind of socket keeps the boundaries of the writes.
	atf_check -o match:"^b'clustershell: check-links needs .* addresses.n'\$" python3 -c '
import socket, subprocess, sys
ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
subprocess.run(sys.argv[1:], stderr=theirs)
theirs.close()
print(ours.recv(4096))' "$O/bin/clustershell" cluster check-links both
}

atf_init_test_cases() {
	atf_add_test_case agreed
	atf_add_test_case colours
	atf_add_test_case elsewhere
	atf_add_test_case in_bash
	atf_add_test_case watch
	atf_add_test_case keys
	atf_add_test_case completion
	atf_add_test_case narrow
	atf_add_test_case whole_errors
}
