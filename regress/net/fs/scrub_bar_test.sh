#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that gfs scrub shows a progress bar on a terminal, that the bar leaves
# no trace among the other lines, and that a pipe gets no bar.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

SCRUB="$O/sbin/gfs scrub -v -p 100 /srv/data"

# at_terminal LINE: the file "bytes" gets all that alpha has sent to the terminal.
at_terminal() {
	atf_check -o save:bytes env SHELL=/bin/sh \
	    script -qec "stty -onlcr && $L sh alpha -- $1" /dev/null </dev/null
}

atf_test_case terminal cleanup
terminal_head() { needs 120 script; }
terminal_body() {
	up scrub-bar -n 1 --fencing manual
	quorate
	lab mount alpha && at alpha 'seq 1000 | xargs touch' || atf_fail "no files"
	on alpha "$SCRUB" 2>&1 | cat >piped
	atf_check -o match:'^/srv/data: pass 1: ' -o match:'^/srv/data: no damage in ' cat piped
	atf_check -s exit:1 grep "$(printf '\r')" piped

	at_terminal "$SCRUB"
	tr '\r' '\n' <bytes | sed -n 's/^pass 1 \[[= ]\{40\}\] *\([0-9]*\)%$/\1/p' >percent
	atf_check sort -c -n -u percent
	# One resource group has all the files, and the bar moves within it.
	atf_check test "$(wc -l <percent)" -ge 10
	atf_check test "$(tail -n 1 percent)" -ge 90
	atf_check -o file:piped sed 's/.*\r \{60\}\r//' bytes

	at_terminal "$SCRUB >redirected"
	atf_check cmp piped redirected
}
terminal_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case terminal
}
