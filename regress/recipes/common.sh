# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For the cases beside this file, which regress/systems/recipes.sh runs.  A case
# takes the literal blocks of one recipe from clusterd-recipes(7), in order.
# It exits with 0, with 1, or with 77 if it is skipped; its last line says why.

set -u
SRC=$(cd "${0%/*}/../.." && pwd)
L=$SRC/regress/lab/lab
export O="${O:-$SRC/build}" LAB="${LAB:-recipes}"
D=${LABROOT:-/tmp/clusterd-lab}/$LAB
NODES="alpha beta"

fail() {
	[ ! -s "$D/root" ] || for _node in $NODES; do
		on "$_node" 'journalctl -n 20 --no-pager'
	done
	tail -n 20 "$D"/*/clusterd.log 2>/dev/null || :
	printf '%s\n' "$1" | tr -s ' \t\n' ' '
	echo
	exit 1
}

skip() {
	echo "$1"
	exit 77
}

needs() {
	for _program; do
		command -v "$_program" >/dev/null ||
		    skip "$_program is not installed"
	done
}

step() {
	echo "=== $(date +%T) $1"
}

on() {
	"$L" sh "$1" -- timeout 150 sh -c "exec 2>&1; $2" </dev/null
}

# must NODES COMMAND
must() {
	for _node in $1; do
		on "$_node" "$2" || fail "failed on $_node: $2"
	done
}

# refused NODE COMMAND PATTERN: the command fails with this message.
refused() {
	! on "$1" "$2" >"$D/said" || fail "succeeded on $1: $2"
	cat "$D/said"
	grep -qE -- "$3" "$D/said" || fail "no \"$3\" on $1: $2"
}

# soon NODES COMMAND: succeeds within PATIENCE seconds, tried every POLL seconds.
soon() {
	for _node in $1; do
		_deadline=$(($(date +%s) + ${PATIENCE:-120}))
		until on "$_node" "$2" >"$D/said" 2>&1; do
			[ "$(date +%s)" -le $_deadline ] || {
				cat "$D/said"
				fail "timeout on $_node: $2"
			}
			sleep "${POLL:-0.5}"
		done
	done
}

# blocks HEADING [PAGE]: writes that subsection's blocks to $D/todo/01, 02, ...
blocks() {
	mkdir -p "$D/todo"
	awk -v heading=".Ss $1" -v dir="$D/todo" '
	/^\.S[hs] / { inside = $0 == heading }
	/^\.Ed/ { file = "" }
	{ gsub(/\\e/, "\\") }
	file != "" && sub(/\\$/, "") { printf "%s", $0 >file; next }
	file != "" { print >file }
	inside && /^\.Bd/ { file = sprintf("%s/%02d", dir, ++n) }' \
	    "${PAGE:-$SRC/man/${2:-clusterd-recipes.7}}"
}

# take NAME: moves the next block to $D/NAME.
take() {
	set -- "$1" "$D"/todo/*
	mv "$2" "$D/$1" || fail "the recipe has no block for $1"
}

# type_in NAME: runs the commands of a block on the nodes that its prompts name.
type_in() {
	while read -r _prompt _line; do
		echo "$_prompt $_line"
		case $_prompt in
		each\#) must "$NODES" "$_line" ;;
		*\#) must "${_prompt%?}" "$_line" ;;
		*) fail "no prompt before: $_prompt $_line" ;;
		esac
	done <"$D/$1"
}

example() {
	take example
	type_in example
}

finish() {
	[ -z "$(ls "$D/todo")" ] || fail "some blocks were not run"
	echo "$1"
}

# Emulated guests and installations pause the nodes, so "wan" is the manual's choice.
lab_up() {
	"$L" down
	trap '[ -n "${KEEP:-}" ] || "$L" down' EXIT
	trap 'exit 1' INT TERM
	"$L" up -n 3 --links 1 --detect wan "$@" || fail "lab up failed"
}

# With this secret, a reload needs the new services only in one node's file.
share_secret() {
	head -c 32 /dev/urandom >"$D/secret"
	must "${1:-alpha beta gamma}" "install -m 600 $D/secret /etc/cluster/reload.secret"
}

# name_disk link|label|uuid: prints that form of "device".
name_disk() {
	case $1 in
	link) echo /dev/shared ;;
	label) echo LABEL=demo:data ;;
	uuid) echo "UUID=$(blkid -p -o value -s UUID "$D/volume.img")" ;;
	esac
}

# machines [FORM [--guests]]: nodes with systemd and the product; gamma keeps the
# quorum.  As on real machines, the disk has another name on each node, and a
# common link.  Guests pause for longer than other nodes.
machines() {
	needs /lib/systemd/systemd
	grep -qw cgroup2 /proc/filesystems || skip "systemd needs cgroup2"
	lab_up --root / --size 512 ${2:+"$2"}
	_link=eth0 _disk=$(cat "$D/loop") _membership='detect: wan'
	[ -z "${2:-}" ] || _link=vec0 _disk=/dev/ubdb _membership='failure_timeout: 20s'
	cp -r "$O/recipes/product" "$D/new" || fail "run make check-recipes"
	cat >"$D/cluster.yaml" <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.0.0.1]}
	  beta: {id: 2, links: [10.0.0.2]}
	  gamma: {id: 3, links: [10.0.0.3]}
	membership: {$_membership}
	fencing: manual
	filesystems:
	  data: {device: '$(name_disk "${1:-link}")', mount: /srv/data, auto: true}
	EOF
	cat >"$D/hosts" <<-EOF
	127.0.0.1 localhost
	10.0.0.1 alpha
	10.0.0.2 beta
	EOF
	_id=0
	for _name in $NODES gamma; do
		_id=$((_id + 1))
		soon "$_name" 'systemctl is-system-running |
		    grep -E "running|degraded"'
		must "$_name" "ip address add 10.0.0.$_id/24 dev $_link &&
		    cp -a $_disk /dev/disk$_id &&
		    { [ ${1:-link} = link ] || rm -f /dev/loop[0-9]*; } &&
		    ln -s disk$_id /dev/shared && cp $D/hosts /etc &&
		    cp -r $D/new/usr / && rm -rf /etc/cluster &&
		    mkdir /etc/cluster &&
		    cp -p $D/cluster.yaml $D/key /etc/cluster &&
		    systemd-sysusers && systemctl daemon-reload &&
		    systemctl start clusterd"
	done
	must "$NODES" 'clustershell wait fs data 120'
}
