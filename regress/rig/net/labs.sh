# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests whose nodes are machines of a lab (regress/lab/lab): set SRC and O,
# the source tree and the build folder, then read this.  D is the lab's folder.

. $SRC/regress/rig/net/common.sh
. $SRC/regress/lab/logs.sh
. $SRC/regress/lab/on.sh
. $SRC/regress/rig/net/await.sh
require_host /dev/fuse /dev/loop-control
keep_case_logs "$@"

export O
L=$SRC/regress/lab/lab
CS=$O/bin/clustershell

lab() {
	$L "$@"
}

# must_at NODE LINE: runs the line in the volume; the test fails if the line does.
must_at() {
	"$L" sh "$1" -- sh -c "cd /srv/data && $2" || atf_fail "$1 cannot: $2"
}

# needs SECONDS PROGRAM...: what all have in common need not be named.
needs() {
	atf_set require.user root
	atf_set timeout $1
	shift
	atf_set require.progs "ip nsenter unshare jq $*"
}

# Shared mappings of shared volumes.
needs_mappings() {
	printf '6.6\n%s\n' "$(uname -r)" | sort -C -V || atf_skip "needs Linux 6.6"
}

# named LAB: the lab of this test.
named() {
	LAB=$1
	export LAB
	echo $LAB >lab
	D=${LABROOT:-/tmp/clusterd-lab}/$LAB
}

# What cleans up knows it from the file.
[ ! -f lab ] || named $(cat lab)

# up LAB [OPTION...]: one that a killed run left behind makes room.
up() {
	named $1
	shift
	[ ! -e "$D" ] || $L down
	atf_check -o ignore -e ignore $L up "$@"
}

# quorate [NODE...]: they are, or all of them, soon.
quorate() {
	for n in ${*:-$(lab nodes)}; do
		atf_check -o ignore $L sh $n -- $CS -c "wait quorum 30"
	done
}

# A cleanup that fails makes the test fail, also where a process that a
# sanitizer ended was just started again.
cleanup() {
	[ -f lab ] || return 0
	sane $D/*/log
	found=$?
	$L down
	return $found
}

# cs NODE COMMANDS [OPTION...]
cs() {
	n=$1 c=$2
	shift 2
	lab sh $n -- $CS "$@" -c "$c"
}

# all_links_up NODE: what was refused from strangers has a row without a link.
all_links_up() {
	cs $1 links --json | jq -en 'inputs | all(.data[] | select(.link != null); .state == "up")'
}

# demo NODES OPTIONS: cluster.yaml of the first nodes, with these of quorum.
demo() {
	i=0
	{
		echo "cluster: demo"
		echo "nodes:"
		for n in alpha beta gamma; do
			i=$((i + 1))
			[ $i -gt $1 ] ||
			    echo "  $n: {id: $i, links: [10.99.0.$i, 10.99.1.$i]}"
		done
		echo "membership: {detect: fast}"
		echo "quorum: {$2}"
		echo "fencing: manual"
	} >cluster.yaml
}

# row NODE: of quorum there.
row() {
	$L sh $1 -- $CS --json -c quorum 2>/dev/null
}

# is NODE FILTER: true of the row of quorum there, soon.
is() {
	end=$(($(date +%s) + 30)) polls=0
	until row $1 >row && jq -en "inputs | .data[0] | $2" row >/dev/null; do
		if [ $(date +%s) -gt $end ]; then
			cat row
			tail -n 30 $D/*/log
			atf_fail "not on $1: $2"
		fi
		backoff $((polls += 1))
	done
}

# lines NODE: how many its log has.
lines() {
	wc -l <$D/$1/log
}

# says NODE TEXT [LINES]: it is in its log, behind so many lines, soon.
says() {
	end=$(($(date +%s) + 30)) polls=0
	until tail -n +$((${3:-0} + 1)) $D/$1/log | grep -qE -- "$2"; do
		if [ $(date +%s) -gt $end ]; then
			tail -n 30 $D/$1/log
			atf_fail "$1 does not say: $2"
		fi
		backoff $((polls += 1))
	done
}

# none_says TEXT: no node's log has it.  The failure quotes the first such line.
none_says() {
	_line=$(grep -HE -m 1 -- "$1" $D/*/log 2>&1)
	[ $? = 1 ] || atf_fail "$(echo "${_line#"$D/"}" | head -n 1)"
}

# worker NODE: starts a load there; each life of a node has its own names.
worker() {
	life=$(($(cat life.$1 2>/dev/null || echo 0) + 1))
	echo $life >life.$1
	lab sh $1 -- "$O/regress/rig/net/fsload" run /srv/data "$1-$life" \
	    "$(echo "${TEST_SEED:-1} $1 $life" | cksum | cut -d ' ' -f 1)" "$PWD/diary.$1-$life" \
	    2>>worker.$1 &
	# From here on it can be found, and ended.
	eventually 30 test -e "diary.$1-$life" || atf_fail "no load on $1"
}

# durable NODE: how many changes its present load has had acknowledged.
durable() {
	cat diary.$1-$(cat life.$1) 2>/dev/null | grep -c '^[CGL]'
}

# more NODE COUNT: waits until that many changes more are durable.
more() {
	want=$(($(durable $1) + $2))
	end=$(($(date +%s) + 60)) polls=0
	until [ "$(durable $1)" -ge $want ]; do
		if [ $(date +%s) -gt $end ]; then
			tail -n 30 $D/*/log
			cat worker.$1
			atf_fail "$1 made no $2 changes within 60 s"
		fi
		backoff $((polls += 1))
	done
}

# idle [NODE...]: the loads there have ended, or all of them; until then the
# volume is busy.
idle() {
	for n in ${*:-$(lab nodes)}; do
		lab sh $n -- pkill -KILL -x fsload
		eventually 30 sh -c "! $L sh $n -- pgrep -x fsload" ||
		    atf_fail "the load on $n does not end"
	done
}

# kept NODE: it sees all that any load was told is durable.
kept() {
	atf_check -o match:' 0 wrong' $L sh $1 -- \
	    "$O/regress/rig/net/fsload" verify /srv/data $PWD/diary.*
}

# one_side: of alpha and beta exactly one is quorate, without the other, and
# stays it; sets winner, loser.
one_side() {
	end=$(($(date +%s) + 30))
	same=0
	winner=
	while [ $same -lt 8 ]; do
		now=$({ row alpha; row beta; } |
		    jq -rs 'map(.data[0] | "\(.quorate) \(.missing)") | join("/")')
		case $now in
		"true beta/false alpha") side=alpha loser=beta ;;
		"false beta/true alpha") side=beta loser=alpha ;;
		*) side= loser= ;;
		esac
		if [ -n "$side" ] && [ "$side" = "$winner" ]; then
			same=$((same + 1))
		else
			[ $(date +%s) -le $end ] || atf_fail "not one side: $now"
			same=0
			winner=$side
		fi
		sleep 0.2
	done
}
