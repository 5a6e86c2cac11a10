# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests that type at a terminal.  The steps of terminal.py come from the
# standard input, and the file "screen" gets all output.

# session [SIZE [OPTION...]]: runs the shell of node 1 of daemons.sh.
session() {
	size=${1:-100}
	shift $(($# > 0))
	at_terminal "$size" "$O/bin/clustershell" -s r1/control.sock "$@"
}

# at_terminal COLUMNS[xROWS] PROGRAM [ARG...]: the program must exit with
# one of the numbers in EXIT_STATUS, or with 0.
at_terminal() {
	HOME=$PWD/home PAGER=${TEST_PAGER:-cat} TERM=${TERMINAL:-dumb} \
	    python3 "$SRC/regress/rig/net/terminal.py" "$@" >screen 2>&1
	rc=$?
	case " ${EXIT_STATUS:-0} " in
	*" $rc "*) ;;
	*) cat screen; atf_fail "the session ended with $rc" ;;
	esac
}
