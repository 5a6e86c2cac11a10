# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests of membership providers in a lab.  Source it after labs.sh.

# on_request: skips a case that only `make check-providers` runs.
on_request() {
	[ -n "${PROVIDERS:-}" ] || atf_skip "make check-providers runs this case"
}

# provided LAB NODES MEMBERSHIP [OPTION...]: a lab whose daemons are not started.
# MEMBERSHIP is the contents of that section; @ stands for the scripted provider,
# which runs the command that reports() has set, four times a second.
provided() {
	name=$1 count=$2 section=$3
	shift 3
	up "$name" -n "$count" --no-start "$@"
	cat >"$D/provider" <<-'END'
	#!/bin/sh
	while :; do
		[ ! -e /run/clusterd/report ] || . /run/clusterd/report
		sleep 0.25
	done
	END
	chmod 755 "$D/provider"
	membership "$section"
}

# membership TEXT: replaces that section of the lab's cluster.yaml.
membership() {
	text=$(echo "$1" | sed "s|@|{run: [$D/provider]}|")
	atf_check sed -i "s|^membership:.*|membership: {$text}|" "$D/cluster.yaml"
}

boot_all() {
	for node in $(lab nodes); do
		atf_check "$L" boot "$node"
	done
	quorate
}

# reports "NODE..." LINE: the scripted providers of these nodes print this line.
reports() {
	for node in $1; do
		echo "echo $2" >"$D/$node/run/report.new"
		atf_check mv "$D/$node/run/report.new" "$D/$node/run/report"
	done
}

has_report() {
	cs "$1" provider --json | jq -en --arg line "$2" \
	    'inputs | .data[0] | "\(.verdict) \(.members)" == $line'
}

# has "NODE..." LINE: waits until this is the valid report on these nodes.
has() {
	for node in $1; do
		eventually 90 has_report "$node" "$2" || {
			cs "$node" provider
			tail -n 30 "$D/$node/log"
			atf_fail "$node does not have the report: $2"
		}
	done
}

has_code() {
	cs "$1" health >health
	grep -E "^[a-z]+ +$2 .*$3" health
}

# unwell NODE CODE [TEXT]: waits until `health` there has this condition.
unwell() {
	eventually 60 has_code "$1" "$2" "${3:-}" || {
		cat health
		tail -n 30 "$D/$1/log"
		atf_fail "no $2 on $1"
	}
}

addresses() {
	for node in $1; do
		id=$(grep -nx "$node" "$D/nodes" | cut -d: -f1)
		echo "10.99.0.$id, 10.99.1.$id"
	done | paste -sd,
}

drop_from() {
	for target in $1; do
		lab sh "$target" -- nft "table inet split { chain in {
		    type filter hook input priority 0;
		    ip saddr { $(addresses "$2") } drop; }; }" ||
		    atf_fail "no filter on $target"
	done
}

# split "NODE..." "NODE...": cuts the traffic between these two groups only.
split() {
	drop_from "$1" "$2"
	drop_from "$2" "$1"
}

join() {
	for node in $1; do
		atf_check "$L" sh "$node" -- nft delete table inet split
	done
}

powers() {
	for node in $(lab nodes); do
		cat "$D/power/$node"
	done | paste -sd' '
}

has_powers() {
	[ "$(powers)" = "$1" ]
}

# powered "on off ...": waits until the nodes have these states.
powered() {
	eventually 90 has_powers "$1" || {
		tail -n 30 "$D"/*/log
		atf_fail "the nodes are $(powers), not $1"
	}
}

# no_loss: no node has ever been lost, or switched off.
no_loss() {
	atf_check -s exit:1 grep ': lost, because' "$D"/*/log
	atf_check -s exit:1 grep -x off "$D"/power/*
}

# mount_all: mounts the volume everywhere, and syncs a line to a file.
mount_all() {
	for node in $(lab nodes); do
		atf_check "$L" mount "$node"
	done
	atf_check "$L" sh alpha -- sh -c \
	    'echo synced >/srv/data/file && sync /srv/data/file'
}

# appends NODE: the node can write, and still has the synced line.
appends() {
	atf_check -o match:'^synced$' -o match:"^$1\$" "$L" sh "$1" -- \
	    timeout -s KILL 90 sh -c \
	    "echo $1 >>/srv/data/file && cat /srv/data/file"
}
