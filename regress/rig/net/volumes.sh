# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Helpers for tests of the volumes that the daemon mounts.

# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

ON_SECONDS=120
ON_PATH=$O/bin:$O/sbin

give_up() {
	cs "$1" 'events 30; health'
	atf_fail "$3 on $1: $2"
}

must() {
	on "$@" || give_up "$@" failed
}

soon() {
	eventually 90 on "$@" || give_up "$@" "never succeeded"
}

# reports NODE PATTERN: waits until a line of health matches.
reports() {
	soon "$1" "clustershell health | grep -E '$2'"
}

# reports_nothing NODE: waits until health has no condition of a volume, other than
# the record of a replaced mount.
reports_nothing() {
	soon "$1" 'clustershell wait quorum && ! clustershell health | grep -v FS_REMOUNTED | grep FS_'
}

# print_conf NODES ENTRY...
print_conf() {
	printf 'cluster: demo\nnodes:\n  alpha: {id: 1, links: [10.99.0.1]}\n'
	[ "$1" -lt 2 ] || echo '  beta: {id: 2, links: [10.99.0.2]}'
	printf 'membership: {detect: wan}\nfencing: manual\n'
	shift
	[ $# -eq 0 ] || { echo filesystems:; printf '  %s\n' "$@"; }
}

# signal_mount NODE SIGNAL: signals the server of "data", and waits for its exit.
signal_mount() {
	must "$1" 'clustershell mount data && clustershell wait fs data'
	_pid=$(cs "$1" 'fs data' --json | jq '.data[0].pid')
	must "$1" "kill -$2 $_pid"
	soon "$1" "! kill -0 $_pid && ! clustershell --json fs | grep '\"pid\":$_pid,'"
}
