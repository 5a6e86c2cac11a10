#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# clusterd-setup(8): the commands of clustershell that use ssh.  make joins the
# files of this folder into one script, in which the command VERB is the function
# VERB_main.  This part runs steps on the hosts, and compares their facts.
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
USAGE="usage: clustershell cluster create [option ...] name disk [user@]host ...
       clustershell cluster add [option ...] [user@]host
       clustershell cluster remove [option ...] [user@]host
       clustershell cluster upgrade [option ...]"
# A host's answer begins with this line.  Its login shell may print text before.
GREETING='clusterd-setup=answer
'
hostname=$(uname -n)
who='' run='' yes='' count=0 nodes='' witness='' login='' sockets='' at_exit=''
unfinished="The set-up is unfinished.  Remove the cause, and run the same command again: it continues."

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

# progress TEXT: announces a step.
progress() { say "$*..."; }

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
names() { for _host in $1; do name_of "$_host"; done | paste -sd , | sed 's/,/, /g'; }

# answers HOST KEY: prints all values of that key in the host's last answer.
answers() { print_values "$2" <"$tmp/answer.$1"; }

print_values() {
	while IFS= read -r _line; do
		[ "${_line%%=*}" != "$1" ] || say "${_line#*=}"
	done
}

# label HOST: its name for ssh, after the node's name if that differs.
label() {
	if has "$1" name && [ "$value" != "$(fact "$1" ssh)" ]; then
		say "$value ($(fact "$1" ssh))"
	else
		fact "$1" ssh
	fi
}

# read_conf FILE: stores the parser's facts, which are lines PATH=VALUE.
read_conf() { clustershell cluster facts "$1" >"$tmp/conf"; }

setting() { print_values "$1" <"$tmp/conf"; }
is_set() { cut -d = -f 1 "$tmp/conf" | grep -qxF -- "$1"; }

# list_names SECTION
list_names() { sed -n "s/^$1\\.\\([^.=]*\\)=.*/\\1/p" "$tmp/conf"; }

plan_warnings() {
	setting warning | while IFS= read -r _warning; do
		item "Warning $_warning"
	done
}

# first_with KEY HOST...: prints the first host that has this fact.
first_with() {
	_key=$1
	shift
	for _host; do
		has "$_host" "$_key" && say "$_host" && return
	done
}

check_user() {
	case $1 in
	'' | -* | *[!A-Za-z0-9._@-]*) misuse "\"$1\" is not a user's name" ;;
	esac
}

# take_user [USER@]HOST: sets bare to HOST.  The first USER is the default.
take_user() {
	bare=${1##*@}
	[ "$bare" = "$1" ] || { check_user "${1%@*}" && login=${login:-${1%@*}}; }
}

is_numeric() { say "$1" | grep -qxE '[0-9]+(\.[0-9]+){3}|[0-9A-Fa-f]*:[0-9A-Fa-f:.]+|tipc:[0-9A-Za-z.:]+'; }

# list_host [USER@]HOST[=ADDRESS,...]: gives the host the number $count.
list_host() {
	take_user "${1%%=*}"
	case $bare in
	'' | -* | *[!A-Za-z0-9._:-]*) misuse "\"$1\" is not a host's name or address" ;;
	esac
	count=$((count + 1))
	note $count ssh "$bare"
	case ${1%%=*} in *@*) note $count login "${1%@"$bare"*}" ;; esac
	case $1 in
	*= | *=,* | *, | *,,* | *=*[!0-9A-Za-z.:,]*) misuse "\"$1\": write numeric addresses after =, with commas between them" ;;
	*=*) note $count links "${1#*=}" ;;
	esac
	case $bare in
	"$hostname" | "${hostname%%.*}") note $count local yes ;;
	"${hostname%%.*}".*) [ "$bare" != "$(hostname -f 2>/dev/null)" ] || note $count local yes ;;
	esac
}

login_of() { has "$1" login && say "$value" || say "${login:-root}"; }

# Under sudo, the keys for another login than root are those of sudo's caller.
uses_caller() { [ "$1" != root ] && [ "${SUDO_UID:-0}" != 0 ] && [ "$(id -u)" = 0 ]; }
as_caller() { setpriv --reuid "${SUDO_UID:?}" --regid "${SUDO_GID:?}" --init-groups -- "$@"; }

# call_ssh HOST OPTIONS [COMMAND]: all steps on a host share one connection.
call_ssh() {
	_login=$(login_of "$1") _as='' _folder=$tmp
	! uses_caller "$_login" || _as=as_caller _folder=$sockets
	# shellcheck disable=SC2086 # a list
	$_as ssh $2 -l "$_login" -S "$_folder/ssh.$1" -- "$(fact "$1" ssh)" ${3:+"$3"}
}

# serve_on HOST: setup.2
serve_on() {
	if ! has "$1" local; then
		_command='clusterd-setup --host'
		# shellcheck disable=SC2016 # for the login shell; sudo drops the variable
		[ "$(login_of "$1")" = root ] ||
		    _command='env PATH="$PATH:/usr/local/sbin:/usr/sbin" sudo -n clusterd-setup --host "$SSH_CONNECTION"'
		note "$1" called yes
		call_ssh "$1" "-T -o ConnectTimeout=30 -o ServerAliveInterval=30
		    -o ControlMaster=auto -o ControlPersist=300" "$_command"
	elif [ "$(id -u)" = 0 ]; then
		env -u SSH_CONNECTION "$self" --host
	else
		sudo -n "$self" --host ''
	fi
}

# stream HOST STEP ARGUMENT...: prints the host's output as it comes.
stream() {
	_to=$1
	shift
	printf '%s\n' "$run" "$@" end | serve_on "$_to"
}

# try HOST STEP ARGUMENT...: returns 126 if sudo has not started the step.
try() {
	_answer=$(stream "$@"; say "=$?")
	_status=${_answer##*=} _answer=${_answer%=*}
	case $_answer in
	*"$GREETING"*) _answer=${_answer#*"$GREETING"} ;;
	*) [ "$_status" != 1 ] || ! needs_sudo "$1" || _status=126 ;;
	esac
	printf %s "$_answer"
	return "$_status"
}

needs_sudo() {
	if has "$1" local; then [ "$(id -u)" != 0 ]; else [ "$(login_of "$1")" != root ]; fi
}

# ask HOST STEP ARGUMENT...: stores the step's lines KEY=VALUE as facts.
ask() {
	try "$@" >"$tmp/answer.$1" || return
	while IFS= read -r _line; do
		case ${_line%%=*} in
		*[!A-Za-z0-9_.-]*) ;;
		*) note "$1" "${_line%%=*}" "${_line#*=}" ;;
		esac
	done <"$tmp/answer.$1"
}

# explain HOST STEP STATUS: says why try has failed.
explain() {
	_check="ssh $(login_of "$1")@$(fact "$1" ssh)" _as=''
	! uses_caller "$(login_of "$1")" || _as=" as ${SUDO_USER:-the caller of sudo}"
	has "$1" local || command -v ssh >/dev/null ||
	    { say "this machine has no ssh to reach $(label "$1"): install the OpenSSH client" && return; }
	case $3 in
	126) say "$(label "$1"): sudo does not run clusterd-setup: install clusterd there, and let the user run it without a password" ;;
	127) say "$(label "$1"): $(! needs_sudo "$1" || say "sudo or ")clusterd-setup is missing: install the same version of clusterd on all hosts" ;;
	255) say "$(label "$1"): ssh has failed: check \"$_check\"$_as" ;;
	*) say "$(label "$1"): the step \"$2\" has failed" ;;
	esac
}

# on HOST STEP ARGUMENT...: exits if the step fails.
on() { ask "$@" || die "$(explain "$1" "$2" $?)"; }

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

# same_version A B: a version is RELEASE+COMMITS.HASH, and COMMITS is 0 without git.
same_version() { [ "$(printf '%s\n' "$1" "$2" | sed -E 's/\+[0-9]+\./+/' | uniq | wc -l)" = 1 ]; }

check_versions() {
	for _a in $1; do
		same_version "$(fact "$_a" version)" @VERSION@ ||
		    die "$(label "$_a") has clusterd $(fact "$_a" version), and this machine has @VERSION@: install the same version on all hosts"
	done
}

check_machines() {
	check_versions "$1"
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

# check_one_path HOST ROLE PATH: only one path would have the host's key.
check_one_path() {
	! has "$1" "$2.twin" ||
	    die "$(name_of "$1"): $3 is also $value, and this host could not fence after udev has moved the disk's link to that path: set up multipath, or log out of one address"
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

is_loopback() { case $1 in 127.* | ::1 | ::ffff:127.*) ;; *) return 1 ;; esac }

# find_address HOST HOSTS: a host's default address is its end of the ssh
# connection.  This machine's is based on its end of a connection to another host.
find_address() {
	_found=$(fact "$1" connection | cut -d ' ' -f 3)
	! is_loopback "$_found" || _found=''
	if [ -z "$_found" ] && [ "$(fact "$1" machine)" = "$(cat /etc/machine-id 2>/dev/null)" ]; then
		for _other in $2; do
			_found=$(fact "$_other" connection | cut -d ' ' -f 1)
			[ -z "$_found" ] || is_loopback "$_found" || break
			_found=''
		done
		[ -z "$_found" ] || { on "$1" named "$_found" "$(fact "$1" ssh)" && _found=$(fact "$1" named); }
	fi
	is_numeric "$_found" ||
	    die "$(name_of "$1"): the ssh connection shows no address that the other hosts can use: write $(fact "$1" ssh)=ADDRESS"
	note "$1" links "$_found"
}

# find_addresses HOSTS: gives each host the fact "links", and checks it.
find_addresses() {
	for _h in $1; do
		has "$_h" links || find_address "$_h" "$1"
		for _address in $(fact "$_h" links | tr , ' '); do
			is_numeric "$_address" && ! is_loopback "$_address" ||
			    die "$(name_of "$_h"): $_address is no numeric address that the other hosts can use: write $(fact "$_h" ssh)=ADDRESS"
		done
		on "$_h" lifetimes "$(fact "$_h" links)"
		! has "$_h" temporary ||
		    die "$(name_of "$_h"): $value is a temporary address, and the node would be cut off when it expires: write $(fact "$_h" ssh)=ADDRESS with a static one"
	done
	check_families "$1"
}

check_families() {
	for _h in $1; do
		note "$_h" families "$(fact "$_h" links | tr , '\n' | sed 's/^tipc:.*/TIPC/; s/.*:.*/IPv6/; s/^[0-9].*/IPv4/' | xargs)"
		note "$_h" networks "$(count_links "$_h")"
	done
	compare same "$1" networks "need one address each on every network: write HOST=ADDRESS,... for all hosts"
	compare same "$1" families "have an IPv4 and an IPv6 address on one network: write HOST=ADDRESS with addresses of one kind"
}

plan_addresses() {
	for _h in $1; do
		! has "$_h" leased ||
		    item "Warning: the address $value of $(name_of "$_h") is leased.  Make sure that it never changes, or write $(fact "$_h" ssh)=ADDRESS with a static one."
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

# plan_queue HOST ROLE PATH: each command of the remedy gets a line.
plan_queue() {
	! has "$1" "$2.login" ||
	    item "Warning: at a boot, $(name_of "$1") gives up the iSCSI login for $3 after $value s.  If the array returns later, as after a power failure, the volume waits until an operator logs in.  Raise node.session.initial_login_retry_max, as WHEN PATHS TO THE DISK FAIL in clusterd-admin(7) shows."
	! has "$1" "$2.login_unknown" ||
	    item "Warning: iscsiadm on $(name_of "$1") does not show the login timeouts for $3.  After a boot, the volume may wait until an operator logs in.  Check that \"iscsiadm -m node\" lists the target, and raise node.session.initial_login_retry_max, as WHEN PATHS TO THE DISK FAIL in clusterd-admin(7) shows."
	has "$1" "$2.limit" || return 0
	item "Warning FS_NO_QUEUE: $3 on $(name_of "$1"): $(fact "$1" "$2.limit").  An outage of the array can then end the mount, and the host needs a reboot.  On that host:"
	fact "$1" "$2.remedy" | sed 's/^first /# &/; s/^run: //; s/; \(run: \)\?/\n/g' | fold -s -w 74 | sed 's/ *$//; s/^/      /'
}

plan_watchdog() {
	item "For the watchdog, mask sleep.target, write RebootWatchdogSec=off to /etc/systemd/system.conf.d/clusterd.conf, and re-execute systemd."
}

# prompt TEXT: sets answer.
prompt() {
	printf %s "$1"
	read -r answer || answer=''
	[ -t 0 ] || say
}

refuse() {
	say "refused: $1" >&2
	exit 107
}

# consent WORD HOSTS: setup.1, setup.5
consent() {
	if [ -z "$yes" ]; then
		prompt "Type $1 to go on: "
		[ "$answer" = "$1" ] || refuse "the answer was not $1; a script needs --yes"
	fi
	run=$(cat /proc/sys/kernel/random/uuid) || exit 1
	for _h in $2; do
		on "$_h" claim "$(fact "$_h" data.identity)" "$(fact "$_h" quorum.identity)"
	done
}

finish() {
	status=$?
	[ -z "$at_exit" ] || "$at_exit"
	for _a in $(seq "$count"); do
		! has "$_a" called || call_ssh "$_a" '-O exit' </dev/null >/dev/null 2>&1
	done
	rm -rf "$tmp"
	[ -z "$sockets" ] || as_caller rm -rf "$sockets"
	case $status,$run in
	0,* | 64,*) ;;
	*,) say "Nothing was changed." >&2 ;;
	*) say "$unfinished" >&2 ;;
	esac
}

main() {
	verb=${1:-}
	case $verb in
	--version) say "clusterd-setup @VERSION@" && exit ;;
	--help | -h) say "$USAGE" && exit ;;
	--host) serve_step "${2-${SSH_CONNECTION:-}}" ;;
	esac
	[ "$(command -v -- "${verb}_main")" = "${verb}_main" ] || misuse "the command is missing"
	shift
	previous=''
	for word; do
		shift
		case $previous,$word in
		*[![:print:]]*) misuse "an argument has a character that is not printable ASCII" ;;
		--user,*) check_user "$word" && login=$word ;;
		*,--user) ;;
		*,--yes) yes=yes ;;
		*) set -- "$@" "$word" ;;
		esac
		previous=$word
	done
	[ "$previous" != --user ] || misuse "--user needs a value"
	tmp=$(mktemp -d /tmp/clusterd-setup.XXXXXX) || exit 1
	trap finish EXIT
	trap 'exit 1' HUP INT TERM PIPE
	! uses_caller any || sockets=$(as_caller mktemp -d /tmp/clusterd-setup.XXXXXX) || exit 1
	"${verb}_main" "$@"
}
