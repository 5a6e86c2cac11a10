#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves how clustershell reads lines: text never becomes a command, pipelines
# run only at the prompt, and the prompt survives Ctrl-Z and a restart of clusterd.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh
. $SRC/regress/rig/net/terminal.sh

CS="$O/bin/clustershell -s r1/control.sock"

atf_test_case comments
comments_head() { atf_set descr "no part of a comment runs, also with --keep-going"; }
comments_body() {
	for line in '# wait quorum; version' ' 	# a; version' '#;version' 'help x; # a; version'; do
		printf '%s\n' "$line" >script
		atf_check -o not-match:^clustershell $CS -f script
		atf_check -o not-match:^clustershell $CS -c "$line"
		atf_check -o not-match:^clustershell -x "$CS <script"
	done
	# These are no comments, but their writer meant the rest as text.
	for line in 'version # a; version' '\357\273\277# a; version' "lock x -- sh -c 'a; version; b'" \
	    'lock x -- sh -c "a; version; b"' 'version | grep a; version' 'version\0 is wrong; version'; do
		# shellcheck disable=SC2059 # it has escapes
		printf "$line\nhelp quit\n" >script
		atf_check -s exit:64 -o not-match:^clustershell -o match:'leave the shell' -e ignore \
		    $CS --keep-going -f script
	done
	# The next line and the next command still run.
	atf_check -o match:^clustershell $CS -c "$(printf '# a; b\nversion')"
	atf_check -s exit:64 -o match:^clustershell -e ignore $CS --keep-going -c 'dance; version'
}

atf_test_case pipelines cleanup
pipelines_head() {
	atf_set descr "at the prompt, | gives a read-only answer to sh"
	head
}
pipelines_body() {
	setup 2
	TERMINAL=xterm session 80x24 <<-'EOF'
	see Q> 
	enter nodes | tee piped | grep -c 'n[12] ' | sed 's/^/rows: /'; echo "$((6 * 7)) # ;" >more
	see rows: 2
	see Q> 
	enter version; @n2 status|grep -E 'on n?2$' | tr a-z A-Z
	see DAEMONTEST ON N2
	see Q> 
	enter events --follow | grep -m 1 -o 'quorum: pres...' | tr a-z A-Z
	see QUORUM: PRESENT
	see Q> 
	enter watch 1 nodes | grep -m 2 -c every | sed 's/^/screens: /'
	see screens: 2
	see Q> 
	enter log --follow | cat
	see quorum: present
	type ^C
	see Q> 
	enter help | true
	see Q> 
	enter status |
	see a program must follow
	enter reload | touch made
	see unknown word "|"
	enter fence test |touch
	see "|touch"
	enter # status | touch made
	see Q> 
	enter status
	see 2/2 up
	enter exit
	EOF
	atf_check -o inline:'42 # ;\n' cat more
	# The answer has the format of a pipe: all columns.
	atf_check -o match:INCARNATION cat piped
	echo 'status | touch made' >script
	atf_check -s exit:64 -e ignore $CS -c 'status | touch made'
	atf_check -s exit:64 -e ignore $CS status '|' touch made
	atf_check -s exit:64 -e ignore -x "$CS <script"
	EXIT_STATUS=64 session 80 -f script </dev/null
	EXIT_STATUS=64 session 80 -c 'status | touch made' </dev/null
	atf_check test ! -e made
}
pipelines_cleanup() { stop_all; }

atf_test_case chosen_names cleanup
chosen_names_head() {
	atf_set descr "neither a completed name nor a long answer adds a command"
	head
}
chosen_names_body() {
	setup 2
	for name in 'x|>made' 'y;version' zone; do
		"$O/regress/rig/net/locker" r1/control.sock "open,$name," hold &
		echo $! >"pid-$name"
	done
	eventually 30 sh -c "$CS lockspaces | grep -c 'made\|version\|zone' | grep -qx 3" ||
	    atf_fail "no lockspaces: $($CS lockspaces)"
	session <<-EOF
	see Q> 
	enter locks x^I
	see Q> 
	enter locks y^I
	see Q> 
	type locks z^I
	see zone
	type ^U
	enter fence n2
	see to go on
	enter $(printf '%1100s' '')version
	see refused
	enter exit
	EOF
	atf_check test ! -e made
	atf_check -s exit:1 grep '^clustershell 0' screen
}
chosen_names_cleanup() { stop_all; }

atf_test_case unknown_node cleanup
unknown_node_head() {
	atf_set descr "a word that is no node gets a suggestion, and no question"
	head
}
conf_with_full_name() { conf "$1" | sed 's/{id: 2,/& full_name: two.example.org,/'; }
unknown_node_body() {
	setup 2 conf_with_full_name
	session <<-'EOF'
	see Q> 
	enter fence histroy
	see did you mean "history"?
	enter fence status
	see for the state of the fences, see: fence
	enter fence confirm gamma
	see no node "gamma" is configured
	enter node gamma leave
	see no node "gamma" is configured
	enter version
	see clustershell 0
	enter exit
	EOF
	atf_check -s exit:1 grep 'to go on' screen
	atf_check -s exit:105 -e match:'no node "list"' -e not-match:switches $CS fence list
	# An id is left to the daemon, which also knows those of removed nodes.
	atf_check -s exit:107 -e match:'needs --yes' $CS fence confirm 7
	atf_check -s exit:107 -e match:'needs --yes' $CS fence n2
	atf_check -s exit:107 -e match:'needs --yes' $CS fence two.example.org
}
unknown_node_cleanup() { stop_all; }

# print_choices TEXT: the rows that "?" prints after the text.
print_choices() {
	session 80x24 <<-EOF
	see > 
	type $1?
	see (no clusterd)> $1
	type ^Uexit
	enter 
	EOF
	tr -d '\r' <screen | grep '^  '
}

atf_test_case choices
choices_head() { atf_set descr "? shows the rows that fit the typed prefix"; }
choices_body() {
	print_choices '' >rows
	sed -n '/^These are the usual tasks/,/^\.El/s/^\.It \(.*\) Ta Ic \(.*\)/\2: \1/p' \
	    "$SRC/man/clustershell.8" | sed 's/ ,/,/' >tasks
	atf_check -o inline:'7\n' grep -c . tasks
	atf_check -o file:tasks sed 's/^  //; s/   */: /' rows
	print_choices re >rows
	atf_check -o inline:'report\nreload\nreload\n' awk '{ print $1 }' rows
	print_choices c >rows
	atf_check -o match:'config \.\.\.  *show, edit, confirm' -o match:'cluster \.\.\.  *create, add' \
	    -o not-match:'keep the change|drain' cat rows
	print_choices 'config h' >rows
	atf_check -o inline:'config history\n' awk '{ print $1, $2 }' rows
	print_choices 'fence be' >rows
	atf_check -o inline:'fence NODE\n' awk '{ print $1, $2 }' rows
	print_choices 'watch ti' >rows
	atf_check -o inline:'timers\n' awk '{ print $1 }' rows
	print_choices zz >rows
	atf_check -o match:'no command fits' cat rows
	for text in a b c d e f g h j k l m n p q r s t u v w 'cluster ' 'config ' 'quorum ' 'why '; do
		printf 'type ^U%s?\nsee (no clusterd)> %s\n' "$text" "$text"
	done | { echo 'see > ' && cat && echo 'enter ^Uexit'; } >steps
	session 80x24 <steps
	# shellcheck disable=SC2016
	atf_check awk '/^  / { if (++rows > 22) print; next } { rows = 0 }' screen
}

atf_test_case paging cleanup
paging_head() {
	atf_set descr "only a read-only answer is paged, and each by itself"
	head
}
paging_body() {
	setup 1
	printf '#!/bin/sh\necho "paged $(wc -l)"\n' >pager && chmod +x pager
	TEST_PAGER=$PWD/pager session 80x24 <<-'EOF'
	see Q> 
	enter version; help; events --f
	see clustershell 0
	see paged 
	see quorum: present
	type ^C
	see Q> 
	enter explain
	see paged 
	enter exit
	EOF
}
paging_cleanup() { stop_all; }

atf_test_case refused_check cleanup
refused_check_head() {
	atf_set descr "a refused check shows its differences before the error"
	head
}
refused_check_body() {
	setup 2
	sed -i '/^  n2:/d' c.yaml
	echo 'log: {level: debug}' >>c.yaml
	for command in 'config diff' 'reload --check'; do
		atf_check -s exit:1 -o match:log.level -o match:nodes.n2.id -e match:'node n2 leave' \
		    $CS -c "$command"
	done
	atf_check -s exit:1 -o save:both -x "$CS config diff 2>&1"
	atf_check -o match:'node n2 leave' tail -n 1 both
	atf_check -s exit:1 -o save:json $CS --json reload --check
	atf_check -o match:'^log.level$' jq -r '.error.changes[].key' json
	EXIT_STATUS=107 session <<-'EOF'
	see Q> 
	enter config diff
	see log.level
	see n2 leave
	enter reload
	see log.level
	see n2 leave
	see Type yes
	enter no
	see Q> 
	type ^D
	EOF
}
refused_check_cleanup() { stop_all; }

atf_test_case suspended cleanup
suspended_head() {
	atf_set descr "the prompt returns after Ctrl-Z, and after a restart of the daemon"
	head
}
suspended_body() {
	setup 1
	# dash leaves the terminal as it finds it, and bash sets its own mode.
	for shell in 'dash -i' 'bash --norc --noediting -i'; do
		# shellcheck disable=SC2086
		at_terminal 80x24 env PS1='ready: ' $shell <<-EOF
		see ready: 
		enter $CS
		see Q> 
		type nod
		see nod
		type ^Z
		see ready: 
		mode cooked
		enter bg; wait; fg
		see Q> nod
		mode raw
		type es^I
		see es 
		enter 
		see n1 
		see Q> 
		enter exit
		see ready: 
		enter exit
		EOF
	done
	# SIGSTOP cannot be caught.
	at_terminal 80x24 env PS1='ready: ' bash --norc -i <<-EOF
	see ready: 
	enter sh -c 'echo \$\$ >shell; exec $CS'
	see Q> 
	run kill -STOP \$(cat shell)
	see ready: 
	enter fg
	see Q> 
	mode raw
	enter exit
	see ready: 
	enter exit
	EOF
	cat >restart <<-EOF
	kill \$(cat pid1) && while [ -e r1/clusterd.pid ]; do sleep 0.1; done
	$C -d -f c.yaml -k key -N n1 -S s1 -R r1 >>log1 2>&1 &
	echo \$! >pid1
	$CS wait quorum
	EOF
	session <<-'EOF'
	see Q> 
	run sh restart
	enter nodes
	see n1 
	see Q> 
	enter exit
	EOF
	atf_check -s exit:1 grep closed screen
}
suspended_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case comments
	atf_add_test_case pipelines
	atf_add_test_case chosen_names
	atf_add_test_case unknown_node
	atf_add_test_case choices
	atf_add_test_case paging
	atf_add_test_case refused_check
	atf_add_test_case suspended
}
