#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the kernel's caches do not break a call that races with another
# node's change: chown(2) undoes no chmod(2), ACLs are never stale, and moved
# directories give no ESTALE, except to several callers outside the mount's PID
# namespace, and to a rename whose retry the mount logs as too slow.  Also proves that
# changing a file clears its capabilities and set-id bits as on a local file system.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

PY="python3 $SRC/regress/rig/net/crossing.py"

# check NAME COMMAND...: records a failure, and continues.
check() {
	name=$1
	shift
	"$@" || wrong="$wrong $name"
}

# inside NODE COMMAND...: in the PID namespace of its mount.
inside() {
	pid=$(cat "$D/$1/pid")
	shift
	nsenter -t "$pid" -p "$@"
}

moves_inside() {
	inside alpha sh -c "NODE_LOG=$D/alpha/log $PY moves $A" &
	inside beta sh -c "NODE_LOG=$D/beta/log $PY moves $B"
	status=$?
	wait $! && return $status
}

# program MODE: creates a file of user 1234 with a capability.
program() {
	rm -f prog && echo text >prog && chown 1234 prog && chmod "$1" prog &&
	    setcap cap_net_raw+ep prog
}

as() {
	setpriv --reuid "$1" --regid "$1" --clear-groups sh -c "$2"
}

# leaves MODE USER COMMAND: COMMAND leaves a program of mode 4777 with MODE and
# without its capability.
leaves() {
	program 4777 && as "$2" "$3" && [ -z "$(getcap prog)" ] && [ "$(stat -c %a prog)" = "$1" ] && return
	echo "$2: $3: $(stat -c %a prog) $(getcap prog)"
	false
}

privileges() (
	cd "$1" || exit
	bad=0
	for change in 'echo >prog' 'echo >>prog' 'truncate -s 9 prog' 'fallocate -l 9999 prog'; do
		leaves 777 1234 "$change" && leaves 777 99 "$change" && leaves 4777 0 "$change" || bad=1
	done
	leaves 777 0 'chown : prog' && leaves 777 1234 'chown : prog' || bad=1
	leaves 777 1234 'chgrp 1234 prog' || bad=1
	program 644 && exec 3>>prog && as 99 'echo >&3' && [ -z "$(getcap prog)" ] || bad=1
	program 644 && chattr +a prog && as 1234 'echo >>prog' && chattr -a prog &&
	    [ -z "$(getcap prog)" ] || bad=1
	program 777 && ! as 1234 'setcap -r prog' 2>/dev/null && [ -n "$(getcap prog)" ] || bad=1
	exit $bad
)

atf_test_case shared cleanup
shared_head() { needs python3 ip nsenter unshare jq setpriv setcap getcap chattr; }
shared_body() {
	up crossing -n 2 --detect wan --size 128
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
	A=/proc/$(cat "$D/alpha/pid")/root/srv/data
	B=/proc/$(cat "$D/beta/pid")/root/srv/data
	wrong=
	mkdir -p "$A/in" "$A/out" "$A/b" "$A/a/0" "$A/a/1" "$A/a/2" "$A/a/3"
	check acl sh -c "$PY acl $A $B"
	check chown sh -c "$PY chown $A $B"
	check held_inside inside alpha sh -c "$PY held $A/in $B/in"
	check within inside alpha sh -c "$PY within $A/in $B/in"
	check held_outside sh -c "$PY held $A/out $B/out"
	check moves_inside moves_inside
	check moves_outside sh -c "$PY moves_outside $A $B"
	check privileges privileges "$A"
	[ -z "$wrong" ] || atf_fail "wrong:$wrong"
}
shared_cleanup() { cleanup; }

atf_test_case alone cleanup
alone_head() { needs setpriv setcap getcap chattr; }
alone_body() {
	start 200M
	privileges mnt || atf_fail "capabilities or set-id bits are wrong"
	stop
}
alone_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case shared
	atf_add_test_case alone
}
