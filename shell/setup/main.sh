#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# clusterd-setup(8): `cluster create` and `cluster add` of clustershell.  make
# joins main.sh, host.sh, create.sh and add.sh into one script.  This part runs
# steps on the hosts, and compares the facts that the hosts report.
#
# setup.1  No step before consent() changes a host or a disk.
# setup.2  ssh runs a fixed command.  Arguments and secrets are lines of its
#          standard input, and no shell evaluates them.
# setup.3  Each host stores the volume's UUID in DRAFT before it gets a key, and
#          before the first write to a disk.  DRAFT becomes CONF only after all
#          hosts have read that UUID from the disk.
# setup.4  A host writes to a raw disk only if it has no CONF, and has just
#          found the plan's disk blank.  No host does so if any host has CONF.
# setup.5  A host runs one step at a time, and after consent only the steps of
#          the run that claimed it last.

set -fu
umask 077
self=$(readlink -f "$0")
PATH=${self%/*}:${self%/*}/../bin:$PATH:/usr/sbin:/sbin
LC_ALL=C
export PATH LC_ALL
ETC=/etc/cluster
CONF=$ETC/cluster.yaml
DRAFT=$ETC/unfinished.yaml
PORT=5600 WITNESS_PORT=5601
USAGE="usage: clustershell cluster create [option ...] name disk host ...
       clustershell cluster add host"
hostname=$(uname -n)
who='' run='' yes='' count=0 nodes='' witness=''

say() { printf '%s\n' "$*"; }
encode() { base64 -w 0 "$@"; }
decode() { say "$1" | base64 -d; }

die() {
	say "$who$*" >&2
	exit 1
}

misuse() {
	printf '%s\n' "$*" "$USAGE" >&2
	exit 64
}

# item TEXT: prints a point of the plan.
item() { say "$*" | fold -s -w 76 | sed 's/ *$//; 1s/^/  - /; 2,$s/^/    /'; }

# quote TEXT: prints it as a YAML string.
quote() {
	case $1 in
	null | true | false | yes | no | on | off | y | n | [!a-z/]* | *[!a-z0-9/._-]*)
		say "\"$(say "$1" | sed 's/["\\]/\\&/g')\"" ;;
	*) say "$1" ;;
	esac
}

# note HOST KEY VALUE: stores a fact about a host.
note() { say "$3" >"$tmp/$1.$2"; }

# has HOST KEY: also sets value.
has() {
	value=''
	[ ! -e "$tmp/$1.$2" ] || IFS= read -r value <"$tmp/$1.$2"
	[ -n "$value" ]
}

fact() { ! has "$@" || say "$value"; }
name_of() { fact "$1" name; }

# first_with KEY HOST...: prints the first host that has this fact.
first_with() {
	_key=$1
	shift
	for _host; do
		has "$_host" "$_key" && say "$_host" && return
	done
}

# list_host HOST[=ADDRESS,...]: gives the host the number $count.
list_host() {
	case ${1%%=*} in
	'' | -* | *[!A-Za-z0-9._:-]*) misuse "\"$1\" is not a host's name or address" ;;
	esac
	count=$((count + 1))
	note $count ssh "${1%%=*}"
	case $1 in
	*= | *=,* | *, | *,,* | *=*[!0-9A-Za-z.:,]*) misuse "\"$1\": write numeric addresses after =, with commas between them" ;;
	*=*) note $count links "${1#*=}" ;;
	esac
	case ${1%%=*} in "$hostname" | "${hostname%%.*}") note $count local yes ;; esac
}

# try HOST STEP ARGUMENT...: setup.2
try() {
	_to=$1
	shift
	printf '%s\n' "$run" "$@" end | if has "$_to" local; then
		env -u SSH_CONNECTION "$self" --host
	else
		has "$_to" ssh && ssh -T -l root -o ConnectTimeout=30 -o ServerAliveInterval=30 \
		    -o ControlMaster=auto -o ControlPersist=300 -S "$tmp/ssh.$_to" \
		    -- "$value" clusterd-setup --host
	fi
}

# ask HOST STEP ARGUMENT...: stores the step's lines KEY=VALUE as facts.
ask() {
	try "$@" >"$tmp/answer.$1" || return
	while IFS= read -r _line; do
		case ${_line%%=*} in
		*[!a-z.]*) ;;
		*) note "$1" "${_line%%=*}" "${_line#*=}" ;;
		esac
	done <"$tmp/answer.$1"
}

# on HOST STEP ARGUMENT...: exits if the step fails.
on() {
	ask "$@"
	case $? in
	0) return ;;
	127) say "$(fact "$1" ssh): clusterd-setup is missing: install the same version of clusterd on all hosts" ;;
	255) say "$(fact "$1" ssh): ssh has failed: check \"ssh root@$(fact "$1" ssh)\"" ;;
	*) say "$(fact "$1" ssh): the step \"$2\" has failed" ;;
	esac >&2
	exit 1
}

# each HOSTS STEP ARGUMENT...
each() {
	_hosts=$1
	shift
	for _each in $_hosts; do
		on "$_each" "$@"
	done
}

# compare same|unique HOSTS KEY TEXT: exits unless the hosts that have this fact
# have the same value, or different values.
compare() {
	_seen=''
	for _a in $2; do
		has "$_a" "$3" || continue
		_mine=$value
		for _b in $_seen; do
			_found=unique
			has "$_b" "$3" && [ "$value" = "$_mine" ] && _found=same
			[ $_found = "$1" ] || die "$(fact "$_b" ssh) and $(fact "$_a" ssh) $4"
		done
		[ "$1" = same ] && _seen=$_a || _seen="$_seen $_a"
	done
}

check_machines() {
	for _a in $1; do
		[ "$(fact "$_a" version)" = @VERSION@ ] ||
		    die "$(fact "$_a" ssh) has clusterd $(fact "$_a" version), and this machine has @VERSION@: install the same version on all hosts"
	done
	compare unique "$1" machine "have the same /etc/machine-id, so they are one machine, or clones: on a clone, remove that file, run systemd-machine-id-setup, and reboot"
	compare unique "$1" initiator "have the same iSCSI initiator name, so the disk takes them for one host: change /etc/iscsi/initiatorname.iscsi on one, and log in again"
	for _file in hostid hostnqn; do
		compare unique "$1" $_file "have the same /etc/nvme/$_file, so the disk takes them for one host: change that file on one, and connect again"
	done
	compare unique "$1" name "have the same host name, which becomes the node's name: change one with hostnamectl"
}

# check_same_disk HOSTS ROLE PATH: compares the facts of the step "disk".
check_same_disk() {
	for _key in wwid size content; do
		compare same "$1" "$2.$_key" "have different disks under the name $3 (the $_key differs): use the disk's name in /dev/disk/by-id, and check that the array gives it to all hosts"
	done
}

check_unused() {
	for _a in $1; do
		! has "$_a" "$2.user" ||
		    die "$(name_of "$_a"): $3 is in use by $(fact "$_a" "$2.user"): name another disk; with multipath, name the map"
	done
}

# address HOST LINK
address() (
	has "$1" links && link=$2 IFS=,
	# shellcheck disable=SC2086 # a list
	set -- $value
	shift $((link - 1)) && say "$1"
)

count_links() (
	has "$1" links && IFS=,
	# shellcheck disable=SC2086 # a list
	set -- $value
	say $#
)

# addresses HOSTS LINK
addresses() {
	for _a in $1; do
		address "$_a" "$2"
	done
}

# without HOST HOSTS
without() {
	for _a in $2; do
		[ "$_a" = "$1" ] || say "$_a"
	done
}

# print_node HOST ID: prints its line of cluster.yaml.
print_node() {
	say "  $(quote "$(name_of "$1")"): {id: $2, links: [$(fact "$1" links |
	    sed -E 's/[^,]*:[^,]*/"&"/g; s/,/, /g')]}"
}

plan_watchdog() {
	item "For the watchdog, mask sleep.target, write RebootWatchdogSec=off to /etc/systemd/system.conf.d/clusterd.conf, and re-execute systemd."
}

# consent WORD HOSTS: setup.1, setup.5
consent() {
	if [ -z "$yes" ]; then
		printf 'Type %s to go on: ' "$1"
		read -r answer || answer=''
		[ -t 0 ] || say
		if [ "$answer" != "$1" ]; then
			say "refused: the answer was not $1; a script needs --yes" >&2
			exit 107
		fi
	fi
	run=$(cat /proc/sys/kernel/random/uuid) || exit 1
	for _h in $2; do
		on "$_h" claim "$(fact "$_h" data.identity)" "$(fact "$_h" quorum.identity)"
	done
}

finish() {
	status=$?
	for _a in $(seq "$count"); do
		[ ! -S "$tmp/ssh.$_a" ] ||
		    ssh -S "$tmp/ssh.$_a" -O exit -- "$(fact "$_a" ssh)" 2>/dev/null
	done
	rm -rf "$tmp"
	case $status,$run in
	0,* | 64,*) ;;
	*,) say "Nothing was changed." >&2 ;;
	*) say "The set-up is unfinished.  Remove the cause, and run the same command again: it continues." >&2 ;;
	esac
}

main() {
	case ${1:-} in
	--version) say "clusterd-setup @VERSION@" && exit ;;
	--help | -h) say "$USAGE" && exit ;;
	--host) serve_step ;;
	create | add) ;;
	*) misuse "the command is missing" ;;
	esac
	for word; do
		case $word in
		*[![:print:]]*) misuse "an argument has a character that is not printable ASCII" ;;
		esac
	done
	tmp=$(mktemp -d /tmp/clusterd-setup.XXXXXX) || exit 1
	trap finish EXIT
	trap 'exit 1' HUP INT TERM PIPE
	verb=$1
	shift
	"${verb}_main" "$@"
}
