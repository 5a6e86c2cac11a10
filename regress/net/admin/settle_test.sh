#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves how long `cluster upgrade` waits for the start of a unit.  systemd, the
# daemon and the clock are mocks; unit_states_test has the real ones.

SRC=@SRC@ O=@O@

# mock PROGRAM LINE
mock() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }

# settle TIMEOUT SECONDS STATE SKIP: the unit starts for that long, and then has that state.
# The file "now" has the time.  The first pause lasts SKIP seconds, and the others five.
settle() {
	mkdir -p bin && cp "$O/sbin/clusterd-setup" bin && echo 0 >now || atf_fail "no script"
	mock date "cat $PWD/now"
	mock sleep "now=\$(date); echo \$((now == 0 ? $4 : now + 5)) >$PWD/now
	[ \$now -lt $(($4 + 200)) ] || kill \$PPID"
	mock clustershell 'echo self=alpha'
	mock systemctl "printf '%s\n' NRestarts=0 InvocationID=1
	case \$* in *TimeoutStartUSec*) echo TimeoutStartUSec=$1 ;; esac
	[ \$(date) -lt $2 ] && printf '%s\n' ActiveState=activating Job=7 || echo ActiveState=$3"
	# shellcheck disable=SC2016 # for the new shell
	printf '%s\n' run settle "$(echo unit=web.service | base64)" end |
	    unshare --mount sh -c 'mount -t tmpfs none /run && exec "$0" --host' bin/clusterd-setup >said 2>&1
	status=$?
	cat said
	atf_check -o inline:'1\n' grep -c 'waiting for the start of web.service' said
}

# gives_up FIRST LAST: within these seconds of the mock's clock.
gives_up() {
	atf_check_equal 1 $status
	atf_check -o match:'^ *web.service$' grep -A 1 'units have not returned' said
	atf_check test "$(cat now)" -ge "$1" -a "$(cat now)" -le "$2"
}

atf_test_case first_start
first_start_head() { atf_set require.user root; }
first_start_body() {
	unshare --mount true || atf_skip "needs a mount namespace"
	settle infinity 99999 active 860
	gives_up 900 950
	settle infinity 880 active 860
	atf_check_equal 0 $status
	settle 30min 1500 active 1450
	atf_check_equal 0 $status
	settle 5min 300 failed 280
	gives_up 300 350
}

atf_init_test_cases() {
	atf_add_test_case first_start
}
