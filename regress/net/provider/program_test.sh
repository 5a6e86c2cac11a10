#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real daemons that a provider which fails in any way gets a health
# code and harms nothing; that a reload starts only a program of the node's own
# file; and that the provider of clusterd-interfaces(7) works.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/daemons.sh"

# scripted: the provider runs the file "report" four times a second.
scripted() {
	cat >provider <<-EOF
	#!/bin/sh
	while :; do
		. $PWD/report
		sleep 0.25
	done
	EOF
	chmod 755 provider
	does 'echo yes n1'
	MEMBERSHIP="detect: wan, provider: {run: [$PWD/provider]}"
}

does() {
	echo "$1" >report.new && mv report.new report
}

shell() {
	node=$1
	shift
	"$O/bin/clustershell" -s "r$node/control.sock" "$@"
}

has_code() {
	shell 1 -c health >said
	grep -E "^warning +$1 .*$2.*; next: " said
}

# unwell CODE TEXT: waits until `health` has this condition.
unwell() {
	eventually 60 has_code "$1" "$2" || {
		cat said log1
		atf_fail "no $1 with: $2"
	}
}

has_report() {
	shell "$1" -c status | grep -E "^  provider .* $2\$"
}

# has NODE REPORT: waits until `status` shows this report.
has() {
	eventually 60 has_report "$1" "$2" || {
		cat "log$1"
		atf_fail "node $1 does not have the report: $2"
	}
}

programs_gone() {
	eventually 30 sh -c "! pgrep -f '$PWD/[p]rovider'" ||
	    atf_fail "a provider is left"
}

# undisturbed: node 1 has had one engine, and has quorum.
undisturbed() {
	atf_check -o inline:'1\n' grep -c 'engine: in service' log1
	members 1 1
}

atf_test_case bad_reports cleanup
bad_reports_head() { head; }
bad_reports_body() {
	scripted
	MEMBERSHIP="detect: normal, provider_timeout: 1s, ${MEMBERSHIP#*, }"
	setup 1
	has 1 'yes +n1'
	atf_check -o inline:'yes\n' echo "$(ask 1 status '.provider[0].verdict')"

	does 'echo yes N1 stranger'
	unwell PROVIDER_UNKNOWN '"stranger"'
	has 1 '- n1; it lists .*'
	does 'printf "\033[2Jquorate n1\n"'
	unwell PROVIDER_SILENT '"\?\[2Jquorate", not with yes'
	does 'echo no n1'
	unwell PROVIDER_DIFFERS 'no n1'
	atf_check -o match:PROVIDER_DIFFERS -o match:'^  2.*Z  provider' \
	    "$O/bin/clustershell" -s r1/observe.sock -c 'why provider'
	undisturbed
}
bad_reports_cleanup() { stop_all; }

atf_test_case exits cleanup
exits_head() { head; }
exits_body() {
	scripted
	does "setsid sleep 1000 & echo \$! >$PWD/left; echo one >&2; echo no service >&2; exit 3"
	# Tests may not lower this value, so the daemon gets a higher one.
	echo 7 >/proc/self/oom_score_adj
	setup 1
	unwell PROVIDER_SILENT 'exited with status 3: no service'
	gone "$(cat left)"
	# A new engine learns the cause, though the cause is not new.
	kill -KILL "$(engine 1)"
	seen 1 'ended by signal 9'
	members 1 1
	unwell PROVIDER_SILENT 'exited with status 3: no service'
	does 'echo yes n1'
	has 1 'yes +n1'
	atf_check -o inline:'0\n' cat "/proc/$(pgrep -of "$PWD/provider")/oom_score_adj"
	kill -KILL "$(cat pid1)"
	programs_gone
}
exits_cleanup() { stop_all; }

atf_test_case floods cleanup
floods_head() { head; }
floods_body() {
	scripted
	does 'exec yes yes n1'
	setup 1
	unwell PROVIDER_SILENT 'more than 1000 lines a second'
	does 'exec cat /dev/zero'
	unwell PROVIDER_SILENT 'a line of more than 16 KiB'
	does "yes noise >&2 & while echo yes n1; do sleep 0.25; done"
	has 1 'yes +n1'
	undisturbed
	kill "$(cat pid1)"
	programs_gone
}
floods_cleanup() { stop_all; }

atf_test_case hangs cleanup
hangs_head() { head; }
hangs_body() {
	scripted
	setup 1
	has 1 'yes +n1'
	does "echo \$\$ >$PWD/hung; trap '' TERM; sleep 1000"
	unwell PROVIDER_SILENT 'has expired'
	does 'echo yes n1'
	gone "$(cat hung)"
	has 1 'yes +n1'
	atf_check -o match:'printed no line for 10 s' cat log1
	undisturbed
}
hangs_cleanup() { stop_all; }

atf_test_case cannot_start cleanup
cannot_start_head() { head; }
cannot_start_body() {
	scripted
	chmod 775 provider
	setup 1
	unwell PROVIDER_SILENT 'writable only by root'
	atf_check -e match:'W045.*writable only by root' "$C" -n -f c.yaml
	sed -i '1s/sh/no-such-shell/' provider
	chmod 755 provider
	unwell PROVIDER_SILENT 'status 127: check its format'
	rm provider
	unwell PROVIDER_SILENT 'No such file'
	scripted
	has 1 'yes +n1'
	undisturbed
}
cannot_start_cleanup() { stop_all; }

# start_own NODE: starts it with its own copy of the configuration.
start_own() {
	mkdir "s$1" "r$1"
	cp c.yaml "c$1.yaml"
	"$C" -d -f "c$1.yaml" -k key -N "n$1" -S "s$1" -R "r$1" >"log$1" 2>&1 &
	echo $! >"pid$1"
}

reload() {
	atf_check "$@" "$O/bin/clustershell" -s r1/control.sock -c reload
}

atf_test_case reloaded cleanup
reloaded_head() { head; }
reloaded_body() {
	MEMBERSHIP='detect: wan'
	conf 2 >c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	start_own 1
	start_own 2
	members 1 2
	members 2 2

	MEMBERSHIP="detect: wan, provider: {run: [$PWD/missing]}"
	conf 2 | tee c1.yaml >c2.yaml
	reload -s exit:1 -e match:'membership.provider: .*missing: No such file'
	scripted
	does 'echo yes n1 n2'
	conf 2 >c1.yaml
	reload -s exit:1 -e match:'n2: membership.provider .* scp '
	programs_gone
	cp c1.yaml c2.yaml
	reload -o match:'in force on all'
	has 1 'yes +n1 n2'
	has 2 'yes +n1 n2'

	# Other arguments are another program.
	sed -i 's|/provider]|/provider, other]|' c1.yaml
	reload -s exit:1 -e match:'n2: membership.provider .* scp '
	cp c.yaml c1.yaml
	reload -o match:'in force on all'
	programs_gone
	atf_check -o not-match:provider \
	    "$O/bin/clustershell" -s r2/observe.sock -c status
}
reloaded_cleanup() { stop_all; }

atf_test_case manual cleanup
manual_head() { head; }
manual_body() {
	atf_require_prog ping
	sed -n '/^#!\/bin\/sh/,/^\.Ed/p' "$SRC/man/clusterd-interfaces.7" |
	    sed '$d' >provider
	chmod 755 provider
	atf_check -o inline:'20\n' sh -c 'wc -l <provider'
	# shellcheck disable=SC2034 # daemons.sh uses it
	MEMBERSHIP="provider: {run: [$PWD/provider, 127.0.0.1, 127.77.0.1, 127.77.1.2]}"
	conf 2 >c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	has 1 'yes +n1 n2'
}
manual_cleanup() { stop_all; }

atf_init_test_cases() {
	atf_add_test_case bad_reports
	atf_add_test_case exits
	atf_add_test_case floods
	atf_add_test_case hangs
	atf_add_test_case cannot_start
	atf_add_test_case reloaded
	atf_add_test_case manual
}
