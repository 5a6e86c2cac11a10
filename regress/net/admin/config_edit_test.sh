#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves "config edit" and "config show" with real daemons, each with a file of its own.
# The editor runs the script "edit" with the copy as $1, and logs its arguments.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh
. $SRC/regress/rig/net/terminal.sh

CS="$O/bin/clustershell -s r1/control.sock"
F=etc1/cluster.yaml
ASKED='see [q]uit and keep the copy? '

# start_own NODE
start_own() {
	mkdir -p "s$1" "r$1"
	$C -d -f "etc$1/cluster.yaml" -k key -N "n$1" -S "s$1" -R "r$1" >>"log$1" 2>&1 &
	echo $! >"pid$1"
}

# set_up NODES [LINE...]: the lines are appended to the file.
set_up() {
	nodes=$1
	shift
	{ MEMBERSHIP='failure_timeout: 5s' conf "$nodes" && printf '%s\n' '# a comment' "$@"; } >first
	[ -z "${FENCING:-}" ] || sed -i "s|^fencing: manual|fencing: $FENCING|" first
	(umask 077 && command head -c 32 /dev/urandom >key)
	for i in $(seq "$nodes"); do
		mkdir "etc$i" && cp first "etc$i/cluster.yaml" && start_own "$i" || atf_fail "no node $i"
	done
	for i in $(seq "$nodes"); do
		members "$i" "$nodes"
	done
	cat >'my editor' <<-'EOF'
	#!/bin/sh
	echo "$*" >>edited
	shift $(($# - 1))
	stat -c %a "$1" >>modes
	exec sh edit "$1"
	EOF
	chmod +x 'my editor'
	unset VISUAL
	export EDITOR="'./my editor'"
}

# edit_session SCRIPT: runs "config edit" as an argument; the steps come from stdin.
edit_session() {
	echo "$1" >edit
	session 80x24 config edit
}

count_copies() { find etc1 -name 'cluster.yaml.*' | wc -l; }
get_level() { "$O/bin/clustershell" -s "r$1/control.sock" --json config show | jq -r '.data[0].log.level'; }

# shellcheck disable=SC2016
DEBUG='echo "log: {level: debug}" >>"$1"'

atf_test_case loop cleanup
loop_head() {
	atf_set descr "a mistake, a trial, its rollback, Ctrl-Z and a restart, at 80 by 24"
	head
}
loop_body() {
	set_up 2
	chown 0:1 $F && chmod 640 $F || atf_fail "no owner"
	cat >edit <<-'EOF'
	case $(wc -l <edited) in
	1) echo 'log: {level: debgu}' >>"$1" ;;
	2) sed -i s/debgu/debug/ "$1" ;;
	3) echo 'in the editor' && read -r level && echo "log: {level: $level}" >>"$1" ;;
	esac
	EOF
	cat >restart <<-EOF
	kill \$(cat pid1) && while [ -e r1/clusterd.pid ]; do sleep 0.1; done
	$C -d -f $F -k key -N n1 -S s1 -R r1 >>log1 2>&1 &
	echo \$! >pid1
	$CS wait quorum
	EOF
	at_terminal 80x24 env PS1='ready: ' bash --norc -i <<-EOF
	see ready: 
	enter $CS
	see Q> 
	enter config edit
	see :9:14: error E
	see [e]dit again, [d]iscard
	not [a]pply
	run cmp first $F
	enter a
	$ASKED
	enter e
	see log.level
	see nothing stops
	$ASKED
	run cmp first $F
	enter t
	see [60s]: 
	enter 8s
	see within 8 s
	see your text is saved in
	see Q> 
	enter status
	see  s left until the rollback
	enter config edit
	see is on trial
	run grep -q debug etc2/cluster.yaml
	run timeout 60 sh -c 'until cmp -s first $F && ! $CS status | grep -q trial; do sleep 0.2; done'
	run grep -q debug etc1/cluster.yaml.edit-*.yaml
	enter config edit
	see another edit is saved in
	see in the editor
	type ^Z
	see ready: 
	run sh restart
	enter fg
	enter debug
	see log.level
	$ASKED
	enter apply
	see in force on all 2 nodes
	see Q> 
	type stat
	see stat
	type ^Z
	see ready: 
	run sh restart
	enter fg
	see Q> stat
	enter us
	see 2/2 up
	see Q> 
	enter exit
	see ready: 
	enter exit
	EOF
	atf_check -o match:'^\+9 .*/etc1/cluster.yaml.edit-.*yaml$' sed -n 2p edited
	atf_check -o inline:'600\n' sort -u modes
	atf_check -o inline:'0:1 640\n' stat -c '%u:%g %a' $F
	atf_check cmp $F etc2/cluster.yaml
	atf_check_equal debug "$(get_level 2)"
	# Only the copy of the trial remains, until the file is newer and has its text.
	atf_check_equal 1 "$(count_copies)"
	touch -d '1 minute ago' etc1/cluster.yaml.edit-*
	edit_session : <<-'EOF'
	see nothing was changed
	EOF
	atf_check_equal 0 "$(count_copies)"
}
loop_cleanup() { stop_all; }

atf_test_case readme cleanup
readme_head() {
	atf_set descr "README's example is the real output"
	head
}
readme_body() {
	set_up 3
	edit_session "$DEBUG" <<-EOF
	$ASKED
	enter a
	EOF
	sed -n '/Q> config edit$/,/^```/p' "$SRC/README.md" | sed '1d; $d' >example
	atf_check -o match:KEY cat example
	atf_check -o file:example -x "tr -d '\r' <screen | sed -n '/KEY/,\$p' | grep ."
}
readme_cleanup() { stop_all; }

atf_test_case refused cleanup
refused_head() {
	atf_set descr "after a refusal the earlier file returns, and the copy stays"
	head
}
refused_body() {
	set_up 2
	# An edit that was not reloaded is a part of the differences, and returns too.
	echo 'log: {level: debug}' >>$F && cp $F earlier
	# shellcheck disable=SC2016
	EXIT_STATUS=1 edit_session 'sed -i /n2:/d "$1"' <<-EOF
	see log.level
	see nodes.n2.id
	$ASKED
	enter a
	see node n2 leave
	see has its earlier text again
	see your text is saved in
	$ASKED
	run cmp earlier $F
	enter t
	enter soon
	see needs a time
	$ASKED
	type ^C
	see your text is saved in
	EOF
	atf_check cmp earlier $F
	atf_check cmp first etc2/cluster.yaml
	atf_check -s exit:1 grep n2: etc1/cluster.yaml.edit-*.yaml
	atf_check_equal info "$(get_level 1)"
	rm etc1/cluster.yaml.edit-*
	edit_session : <<-EOF
	see log.level
	$ASKED
	enter d
	EOF
	# A choice that every member would refuse is not offered.
	edit_session "sed -i s/$PORT/$((PORT + 1))/ \"\$1\"" <<-EOF
	see this needs
	see [t]ry, 
	run ! grep -q $((PORT + 1)) $F
	enter d
	EOF
	atf_check -s exit:1 grep -F '[a]pply' screen
	edit_session "sed -i 's/id: 1/id: 3/; s/id: 2/id: 1/' \"\$1\"" <<-EOF
	see refused: a node
	$ASKED
	enter d
	EOF
	atf_check -s exit:1 grep -F -e '[a]pply' -e '[t]ry' screen
	EXIT_STATUS=1 EDITOR=/nonexistent edit_session : <<-'EOF'
	see the editor has failed
	EOF
	VISUAL=true EDITOR=false edit_session : <<-EOF
	$ASKED
	enter a
	see in force
	EOF
	atf_check_equal debug "$(get_level 2)"
	atf_check_equal 0 "$(count_copies)"
}
refused_cleanup() { stop_all; }

atf_test_case meanwhile cleanup
meanwhile_head() {
	atf_set descr "no edit or reload that happened meanwhile is overwritten"
	head
}
meanwhile_body() {
	set_up 2
	# During the editor, and during the question.
	EXIT_STATUS=75 edit_session "$DEBUG; echo '# theirs' >>$F" <<-'EOF'
	see nothing was applied
	see your text is saved in
	EOF
	EXIT_STATUS=75 edit_session "$DEBUG" <<-EOF
	$ASKED
	run echo '# theirs too' >>$F
	enter a
	see nothing was applied
	EOF
	atf_check -o inline:'# theirs\n# theirs too\n' tail -n 2 $F
	EXIT_STATUS=75 edit_session "$DEBUG" <<-EOF
	$ASKED
	run sed -i s/5s/6s/ etc2/cluster.yaml && $O/bin/clustershell -s r2/control.sock reload
	enter a
	see nothing was applied
	EOF
	atf_check cmp $F etc2/cluster.yaml
	atf_check_equal info "$(get_level 1)"
	atf_check -o inline:'3\n' -x 'cat etc1/cluster.yaml.edit-* | grep -c debug'
	# The other edit may have the same text as ours.
	cp $F earlier
	EXIT_STATUS=75 edit_session "$DEBUG; cp \"\$1\" ours" <<-EOF
	$ASKED
	run cp ours $F
	enter a
	see nothing was applied
	EOF
	atf_check cmp ours $F
	cp earlier $F && rm etc1/cluster.yaml.edit-* || atf_fail "no file"
	# The copy is saved once more during the question.
	edit_session "echo '# first' >>\"\$1\"" <<-EOF
	$ASKED
	run echo '# second' >>\$(echo etc1/cluster.yaml.edit-*)
	enter a
	see the copy has changed
	$ASKED
	enter a
	see in force
	EOF
	atf_check -o inline:'# second\n' tail -n 1 etc2/cluster.yaml
	# A reload that leaves the file as it was changes the differences.
	sed -i s/6s/7s/ $F
	edit_session "$DEBUG" <<-EOF
	see failure_timeout
	$ASKED
	run $CS reload
	enter a
	see compared again
	see log.level
	not failure_timeout
	$ASKED
	enter a
	see in force
	EOF
	atf_check_equal debug "$(get_level 2)"
}
meanwhile_cleanup() { stop_all; }

atf_test_case late_rival cleanup
late_rival_head() {
	atf_set descr "the daemon refuses an edit that another change has overtaken"
	head
}
late_rival_body() {
	atf_require_prog strace
	set_up 2
	echo "$DEBUG" >edit
	# The shell stops after its rename, and so before its request.
	stop='-e trace=/^rename -e inject=/^rename:signal=STOP:when=1'
	replaced="timeout 30 sh -c 'until grep -q debug $F; do sleep 0.1; done'"
	resume="timeout 30 sh -c 'until grep -q \"stopped by SIGSTOP\" trace; do sleep 0.1; done' &&"
	resume="$resume pkill -CONT -f '^$CS config edit' -s \$(cat session)"
	for rival in "echo '# theirs' >>$F" \
	    "sed -i s/5s/6s/ etc2/cluster.yaml && $O/bin/clustershell -s r2/control.sock reload"; do
		cp first $F
		EXIT_STATUS=75 at_terminal 80x24 \
		    sh -c "echo \$\$ >session && exec strace -o trace $stop $CS config edit" <<-EOF
		$ASKED
		enter a
		run $replaced && $rival && $resume
		see nothing was changed
		see your text is saved in
		EOF
		atf_check -o match:'theirs|6s' cat $F
		atf_check_equal info "$(get_level 2)"
	done
}
late_rival_cleanup() { stop_all; }

atf_test_case no_answer cleanup
no_answer_head() {
	atf_set descr "a text that may yet be committed stays in the file"
	head
}
no_answer_body() {
	set_up 2
	# Node 2 cannot vote without its parent, and then it is lost.
	EXIT_STATUS=75 edit_session "$DEBUG" <<-EOF
	$ASKED
	run kill -STOP $(cat pid2)
	enter a
	run timeout 30 sh -c 'until [ -e s1/config/pending ]; do sleep 0.1; done'
	run kill -9 $(cat pid2) $(pgrep -P "$(cat pid2)" | xargs)
	see may be in force
	see your text is saved in
	EOF
	atf_check grep -q debug $F
}
no_answer_cleanup() { stop_all; }

# interrupt_edit STATUSES PREFIX STEP: the step ends the edit, and the copy must stay.
interrupt_edit() {
	EXIT_STATUS=$1 at_terminal 80x24 sh -c "echo \$\$ >leader; $2 $CS config edit 2>errors" <<-EOF
	see ? 
	$3
	EOF
	atf_check cmp first $F
	atf_check grep -q debug "$(sed -n 's/.*your text is saved in //p' errors | tail -n 1)"
}

atf_test_case hangup cleanup
hangup_head() {
	atf_set descr "a hang-up leaves the file alone, and names the copy"
	head
}
hangup_body() {
	set_up 1
	for script in "$DEBUG; echo 'saved? '; read -r line" "$DEBUG"; do
		echo "$script" >edit
		# A terminal that closes wakes its reader, and then sends SIGHUP to the
		# session's leader.  Either can end the edit, so each is also tried alone.
		interrupt_edit '107 129' exec hangup
		interrupt_edit 107 "trap '' HUP;" hangup
		interrupt_edit 129 exec "run kill -HUP \$(cat leader)"
	done
	edit_session : <<-'EOF'
	see another edit is saved in
	see another edit is saved in
	EOF
}
hangup_cleanup() { stop_all; }

atf_test_case rights cleanup
rights_head() {
	atf_set descr "show needs an administrator; edit also needs the file, and a terminal"
	head
}
rights_body() {
	set_up 1 'control: {admin_group: daemon}'
	chmod 755 . && cp "$O/bin/clustershell" cs || atf_fail "no copy"
	atf_check -o match:'^cluster: daemontest' \
	    setpriv --reuid nobody --regid daemon --clear-groups ./cs -s r1/control.sock config show
	atf_check -s exit:77 -e match:'only administrators' ./cs -s r1/observe.sock config show
	EXIT_STATUS=77 at_terminal 80 ./cs -s r1/observe.sock config edit </dev/null
	EXIT_STATUS=77 at_terminal 80 setpriv --reuid nobody --regid daemon --clear-groups \
	    ./cs -s r1/control.sock config edit <<-'EOF'
	see as root
	EOF
	atf_check -s exit:64 -e match:'needs a terminal' $CS config edit
	atf_check -s exit:64 -e match:'needs a terminal' -x "echo config edit | $CS"
	atf_check -s exit:64 -e match:'on the node itself' $CS @n1 config show
	atf_check test ! -e edited
	# A link stays a link.
	mkdir real && mv $F real && ln -s ../real/cluster.yaml $F || atf_fail "no link"
	edit_session "$DEBUG" <<-EOF
	$ASKED
	enter a
	see in force
	EOF
	atf_check test -L $F
	atf_check grep -q debug real/cluster.yaml
}
rights_cleanup() { stop_all; }

atf_test_case show cleanup
show_head() {
	atf_set descr "config show prints what is in force, and hides what report hides"
	head
}
show_body() {
	printf '#!/bin/sh\nexit 0\n' >agent && chmod 755 agent || atf_fail "no agent"
	long=$(printf '%250s' '' | tr ' ' x)
	options="{username: $long, password: \&word hush-1, community: *word, token: hush-2,"
	options="$options ip: 'me:hush-3@127.0.0.1', ipport: '623'}"
	FENCING="{devices: {pdu: {agent: $PWD/agent, targets: {n1: {}}, options: $options}},"
	FENCING="$FENCING levels: {n1: [[pdu]]}}"
	set_up 1 'alerts: {run: [/bin/true, hush-4]}'
	echo 'log: {level: debug}' >>$F
	atf_check -o save:text -o not-match:hush -o match:'no backup' -o match:'level: info' \
	    $CS config show
	atf_check -o save:json -o not-match:hush -o match:'no backup' $CS --json config show
	atf_check -o inline:'[1,"623",true,250,"5s",["/bin/true","hidden"]]\n' jq -c '.data[0] |
	    [.nodes.n1.id, (.fencing.devices.pdu.options | .ipport, .token.hidden, (.username | length)),
	    .membership.failure_timeout, .alerts.run]' json
	# The text, the JSON and the revision in a report say the same.
	atf_check -o ignore -e ignore $CS report report.tar
	atf_check -o save:reported tar -xOf report.tar --wildcards '*/last-revision.yaml'
	atf_check -o file:reported grep -v '^#' text
	jq '.data[0]' json >json.yaml && chmod 644 json.yaml || atf_fail "no JSON"
	atf_check -o save:normal -e ignore $C -nv -f json.yaml
	atf_check -o file:reported grep -v '^ *#' normal
	atf_check -o ignore $CS reload
	atf_check -o match:'level: debug' $CS config show
	atf_check -o match:'level: info' -o match:'^# This is revision 1' -o not-match:hush $CS config show 1
	atf_check -s exit:1 -e match:'no revision 9' $CS config show 9
}
show_cleanup() { stop_all; }

atf_test_case time_left cleanup
time_left_head() {
	atf_set descr "a node that restarts in a trial shows the time of the others"
	head
}
time_left_body() {
	set_up 3
	atf_check -o not-match:trial $CS --json status
	echo 'log: {level: debug}' >>$F
	atf_check -o ignore $CS reload --confirm 10m
	eventually 30 sh -c "$CS --json status | jq -en 'inputs | (.trial[0].left_us // 6e8) < 598e6'" ||
	    atf_fail "the time does not pass: $($CS --json status)"
	pid=$(cat pid3) && kill "$pid" && gone "$pid" && start_own 3
	members 3 3
	before=$(ask 1 status '.trial[0].left_us')
	atf_check test "$(ask 3 status '.trial[0].left_us')" -le "$before"
	atf_check -o match:'^  trial  *5[0-9][0-9] s left' $CS @n3 status
	atf_check -o ignore $CS config confirm
	atf_check -o not-match:trial $CS status
}
time_left_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case loop
	atf_add_test_case readme
	atf_add_test_case refused
	atf_add_test_case meanwhile
	atf_add_test_case late_rival
	atf_add_test_case no_answer
	atf_add_test_case hangup
	atf_add_test_case rights
	atf_add_test_case show
	atf_add_test_case time_left
}
