# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The ssh of hosts.sh.  It logs its arguments to ssh.log, "HOST STEP" to steps.log,
# and its user to callers.log.  These files of the test's folder control it:
#
# breaks      "HOST STEP" or a line's number in steps.log: the connection fails
#             before that step.  With " after" the step runs first, and with
#             " kill" the command is killed instead.
# hook        a script that gets the host and the step beforehand
# remote      if it exists, the steps on the command's own host come here too
# no-root     if it exists, root cannot log in
# HOST.noise  the output of the login shell
# HOST.source the caller's address, instead of that of its host or 10.0.0.254

[ "$(id -u)" = 0 ] || exec sudo -n CALLER="$(id -un)" "$0" "$@"
cd "$W" || exit
printf '%s\n' "$*" | paste -sd ' ' >>ssh.log
user=''
while [ "$1" != -- ]; do
	[ "$1" != -O ] || exit 0
	[ "$1" != -l ] || user=$2
	shift
done
host=$2
shift 2
[ ! -e "$host.name" ] || read -r host <"$host.name"
[ -s "$host.pid" ] && { [ "$user" != root ] || [ ! -e no-root ]; } || exit 255
request=$(cat) && step=${request#*
} && step=${step%%[!a-z_]*} broken=''
echo "$host $step" >>steps.log
[ -z "$user" ] || echo "${CALLER:-root}" >>callers.log
[ ! -e hook ] || sh ./hook "$host" "$step"
[ ! -e breaks ] || read -r broken <breaks
case $broken in
[0-9]*) [ "${broken%% *}" != "$(wc -l <steps.log)" ] || broken="$host $step${broken#"${broken%% *}"}" ;;
esac

# kill_command: kills the ancestors that run the script, and removes its folder.
kill_command() {
	pid=$PPID pids='' folder=''
	while grep -q clusterd-setup "/proc/$pid/cmdline"; do
		case $(readlink "/proc/$pid/fd/1") in
		/tmp/clusterd-setup.*/*) folder=$(dirname "$(readlink "/proc/$pid/fd/1")") ;;
		esac
		pids="$pid $pids" pid=$(sed -n 's/^PPid:\t//p' "/proc/$pid/status")
	done
	# shellcheck disable=SC2086 # a list
	kill -KILL $pids
	[ -z "$folder" ] || rm -rf "$folder"
}

[ "$broken" != "$host $step kill" ] || { kill_command; exit 255; }
[ "$broken" != "$host $step" ] || exit 255
read -r pid <"$host.pid" && read -r address <"$host.address"
source=$(cat "$host.source" "$(uname -n).address" 2>/dev/null | head -n 1)
[ ! -e "$host.noise" ] || cat "$host.noise"
[ "${user:-root}" != root ] || user=''
unset CALLER SUDO_UID SUDO_GID SUDO_USER
printf '%s\n' "$request" | SSH_CONNECTION="${source:-10.0.0.254} 1 $address 22" \
    nsenter -t "$pid" -m -n -p -u ${user:+setpriv --reuid "$user" --regid "$user" --init-groups} \
    sh -c "$*" || exit
[ "$broken" != "$host $step after" ] || exit 255
