# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Prepares a case of a shell test that needs namespaces or mounts.  Set SRC, and
# source this file outside any function: it reads the test program's arguments.

# shellcheck source=regress/lab/host.sh
. "$SRC/regress/lab/host.sh"

# name_property NAME: sets $_property to the variable in which ATF keeps it.
name_property() {
	_property=__tc_var_${Test_Case}_$1
	while [ "${_property#*[.-]}" != "$_property" ]; do
		_property=${_property%%[.-]*}_${_property#*[.-]}
	done
}

# ATF's own versions of these two start three processes for each call.  Kyua
# lists all properties of all cases, and each case sets its own again.
if [ "${Parsing_Head:-}${Test_Case_Vars+:}" = false: ]; then
	atf_set() {
		$Parsing_Head || _atf_error 128 "atf_set called from the test case's body"
		Test_Case_Vars="$Test_Case_Vars $1"
		name_property "$1"
		shift
		eval "$_property=\$*"
	}

	atf_get() {
		name_property "$1"
		eval "echo \$$_property"
	}
fi

# The summary of a run has only the reason, in which ATF does not name the command.
if [ -n "${Atf_Check:-}" ]; then
	atf_check() {
		"$Atf_Check" "$@" ||
		    atf_fail "atf-check failed: $(printf '%.300s' "$*" | tr -c '[:print:]' ' ')"
	}
fi

# The part of a case that this process runs.  It is empty when the program only
# lists its cases, or is no program of ATF.
case_part='' case_result=/dev/stdout previous=''
for argument in ${Prog_Name:+"$@"}; do
	[ "$previous" != -r ] || case_result=$argument
	case $argument in
	-r?*) case_result=${argument#-r} ;;
	-*) ;;
	*:cleanup) case_part=cleanup ;;
	*) case_part=body ;;
	esac
	previous=$argument
done

# require_host [DEVICE...]: skips the case and its cleanup if check_host fails.
require_host() {
	[ -n "$case_part" ] || return 0
	! lacking=$(check_host "$@") || return 0
	[ "$case_part" != body ] || echo "skipped: $lacking" >"$case_result"
	exit 0
}

# isolate_case "$@": starts the body again under lab/confine, with its own mounts
# and loopback device.  So its ports are free, and the namespaces of other cases
# get no copies of its mounts, which would keep them in use.  The cleanup enters
# the same namespaces: a process keeps them until kyua removes the work directory.
isolate_case() {
	if [ "${ISOLATED_CASE:-}" != $$ ]; then
		export ISOLATED_CASE=$$
		[ "$case_part" != body ] ||
		    exec "$SRC/regress/lab/confine" unshare --net "$0" "$@"
		[ "$case_part" != cleanup ] || [ ! -s .namespaces ] ||
		    exec nsenter -t "$(cat .namespaces)" -m -n -w "$0" "$@"
	elif [ "$case_part" = body ]; then
		ip link set lo up && mkdir -p /run/netns &&
		    mount -t tmpfs netns /run/netns || exit 1
		# Killed mounts of other cases leave files there.  For each such file,
		# a starting daemon or mount would search all processes.
		(umask 077 && mkdir -p /run/mount.gfs) &&
		    mount -t tmpfs -o mode=700 holds /run/mount.gfs || exit 1
		(
			setsid sh -c "while [ -e .namespaces ] && kill -0 $PPID; do
			    sleep 2; done" </dev/null >/dev/null 2>&1 &
			echo $!
		) >.namespaces
	fi
}

# isolate_processes "$@": starts the body or cleanup again in the case's own PID
# namespace; call it before isolate_case.  Each mount and tool searches the open files
# of all processes, which would otherwise cost more than most cases themselves.
isolate_processes() {
	[ -n "$case_part" ] && [ "${OWN_PROCESSES:-}" != "$PWD" ] || return 0
	export OWN_PROCESSES="$PWD"
	if [ "$case_part" = body ]; then
		# The first process only reaps orphans, until kyua removes the work directory.
		rm -f .processes
		setsid -f sh -c "
		    unshare --pid --fork --kill-child \
			sh -c 'echo yes; while sleep 3600; do :; done' &
		    echo \$! >.processes; echo yes
		    while [ -e .processes ] && kill -0 $PPID; do sleep 2; done
		    kill -KILL \$!" </dev/null 2>/dev/null | { read -r _ && read -r _; } || exit 1
	fi
	[ -s .processes ] || return 0
	exec nsenter --pid="/proc/$(cat .processes)/ns/pid_for_children" \
	    unshare --mount-proc "$0" "$@"
}
