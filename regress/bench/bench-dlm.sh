#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# bench-dlm.sh BUILD: measures the lock manager beside its rivals, in three parts:
#   lab       lock and unlock, beside the release "second" with its own library
#   recovery  from the fence of one of three nodes until all run, likewise
#   guests    one libdlm client, on our libdlm and on the kernel's DLM
# The systems take turns, because a shared host's speed drifts.  The table has
# medians, and goes to stdout and BUILD/bench/dlm.txt; each sample goes to
# dlm.samples there.
#   PARTS         (lab recovery guests)
#   REPS          samples of each rate (9); a recovery has at most 3
#   SECONDS_EACH  duration of a sample (1)
#   LOCKS         locks of all nodes in a recovery (500000)
#   DETECT        membership.detect (normal); a busy host needs wan
#   BASE          a build directory to compare with; by default, "second" of
#                 regress/release-list is built from git
#   PEERS         the folder with dlmbench.c (regress/bench/peers)

set -u

build=$(cd "$1" && pwd) || exit 1
top=$(cd "$(dirname "$0")/../.." && pwd)
out=$build/bench
export REPS="${REPS:-9}" SECONDS_EACH="${SECONDS_EACH:-1}"
PARTS=${PARTS:-lab recovery guests} LOCKS=${LOCKS:-500000} BASE=${BASE:-}
PEERS=${PEERS:-$top/regress/bench/peers}
# shellcheck source=regress/bench/common.sh
. "$top/regress/bench/common.sh"
takes 0 "$PARTS" "lab=5 + 8 * $REPS * $SECONDS_EACH" \
    "recovery=($REPS < 3 ? $REPS : 3) * (10 + $LOCKS / 30000)" \
    "guests=20 + 7 * $REPS * $SECONDS_EACH"
name=${LAB:-dlm$$}
case $BASE in '' | second | "$(base_commit)") rival=$(base_commit) ;; *) rival=BASE ;; esac

fail() {
	echo "bench-dlm: $*" >&2
	exit 1
}

# lab SYSTEM ARGUMENT...
lab() (
	O=$build
	[ "$1" = ours ] || O=$BASE
	export O LAB="$name$1" LD_LIBRARY_PATH="$O/lib"
	shift
	exec "$top/regress/lab/lab" "$@"
)

cleanup() {
	trap - EXIT
	trap '' INT TERM
	lab ours down
	lab rival down
	rm -rf "$W"
}

# up SYSTEM
up() {
	{ lab "$1" up --no-fs --detect "${DETECT:-normal}" &&
	    lab "$1" wait quorate; } >"$W/up" 2>&1 || fail "$(cat "$W/up")"
}

# await WORD FILE...
await() {
	word=$1 deadline=$(($(date +%s) + 120))
	shift
	for file; do
		until grep -qs "^$word" "$file"; do
			! grep -s '^lockload:' "$file" >&2 || fail "a client failed"
			[ "$(date +%s)" -lt "$deadline" ] ||
			    fail "a client has not printed \"$word\" in 120 s"
			sleep 0.2
		done
	done
}

# hold SYSTEM NODE PREFIX COUNT: the first holder of a name is its master.
hold() {
	rm -f "$W/$1.$2.$3"
	lab "$1" sh "$2" -- "$build/regress/bench/lockload" hold "$3" "$4" \
	    >"$W/$1.$2.$3" 2>&1 &
}

# cycle ROW NODE DEPTH: on names that alpha masters.
cycle() {
	for system in $order; do
		rate=$(lab "$system" sh "$2" -- "$build/regress/bench/lockload" \
		    cycle alpha "$3" "$SECONDS_EACH") || fail "$system: no sample"
		echo "$1 $system $rate" | measured "$out/dlm.samples"
	done
}

part_lab() {
	for system in $order; do
		up "$system"
		hold "$system" alpha alpha 16
		hold "$system" beta beta 1 # so that no sample causes a recovery
		await held "$W/$system.alpha.alpha" "$W/$system.beta.beta"
	done
	for _ in $(seq "$REPS"); do
		cycle local16 alpha 16
		cycle remote16 beta 16
		cycle local1 alpha 1
		cycle remote1 beta 1
		order="${order#* } ${order% *}"
	done
	lab ours down
	lab rival down
}

# recover SYSTEM: each node masters a third of the names, and also holds those
# of the next node.
recover() {
	up "$1"
	for node in alpha beta gamma; do
		hold "$1" $node first 1
	done
	await held "$W/$1".alpha.first "$W/$1".beta.first "$W/$1".gamma.first
	for pair in alpha.a beta.b gamma.c alpha.b beta.c gamma.a; do
		hold "$1" "${pair%.*}" "${pair#*.}" $((LOCKS / 6 + 1))
		await held "$W/$1.$pair"
	done
	lab "$1" kill gamma
	sleep 1 # the polling would compete with the engines
	await runs "$W/$1.alpha.first" "$W/$1.beta.first"
	{
		lab "$1" log alpha | grep 'gamma is fenced'
		grep -h ^runs "$W/$1.alpha.first" "$W/$1.beta.first"
	} | awk -F '[: ]' -v day=86400000 -v name="$1" '
		NR == 1 { fenced = (($1 * 60 + $2) * 60 + $3) * 1000 }
		$1 == "runs" && (t = ($2 - fenced + day) % day) > last { last = t }
		END { printf "recovery %s %.0f\n", name, last; exit !fenced }
	' >>"$out/dlm.samples" || fail "$1: the log of alpha has no fence"
	tail -n 1 "$out/dlm.samples" | measured
	lab "$1" down
}

part_recovery() {
	for _ in $(seq $((REPS < 3 ? REPS : 3))); do
		for each in $order; do
			recover "$each"
		done
		order="${order#* } ${order% *}"
	done
}

# The exit status 77 means that a tool is missing.
part_guests() {
	if ! "${CC:-cc}" -O2 -w -o "$W/dlmbench" "$PEERS/dlmbench.c" -ldlm_lt; then
		echo "bench-dlm: guests are skipped: they need" \
		    "$PEERS/dlmbench.c and libdlm-dev" >&2
		return
	fi
	sh "$top/regress/bench/bench-dlm-guests.sh" "$build" "$W/dlmbench" \
	    >>"$out/dlm.samples" || [ $? -eq 77 ] || fail "the guests have failed"
}

# row ROW AIM TEXT: the aim is a limit of the ratio of ours to the rival.
row() {
	awk -v ours="$(median_in "$out/dlm.samples" "$1 ours")" \
	    -v rival="$(median_in "$out/dlm.samples" "$1 rival")" \
	    -v aim="$2" -v text="$3" 'BEGIN {
		if (!ours || !rival) {
			printf "%-44s skipped\n", text
			exit
		}
		ratio = ours / rival
		limit = substr(aim, 3) + 0
		met = aim ~ /^>/ ? ratio >= limit : ratio <= limit
		printf "%-44s %8d %8d %6.2f %6s %s\n", text, ours, rival, ratio,
		    aim, met ? "met" : "missed"
	}'
}

heading() {
	printf '%-44s %8s %8s %6s %6s\n' "$1" ours "$2" ratio aim
}

[ "$(id -u)" -eq 0 ] || fail "needs root (namespaces)"
for number in "$REPS" "$SECONDS_EACH" "$LOCKS"; do
	case $number in 0* | *[!0-9]*)
		fail "REPS, SECONDS_EACH and LOCKS are whole numbers above 0, not $number" ;;
	esac
done
mkdir -p "$out"
for part in $PARTS; do
	case $part in
	lab | recovery)
		[ "$rival" = BASE ] || BASE=$(build_base) || exit 1
		[ -e "$BASE/lib/libclusterd.so.0" ] ||
		    fail "BASE: $BASE has no lib/libclusterd.so.0; name a build directory"
		BASE=$(cd "$BASE" && pwd) ;;
	guests) ;;
	*) fail "PARTS: $part is not known; the parts are: lab recovery guests" ;;
	esac
done

W=$(mktemp -d) || exit 1
trap cleanup EXIT
trap 'exit 130' INT TERM
: >"$out/dlm.samples"
order="ours rival"
for part in $PARTS; do
	echo "bench-dlm: $part" >&2
	"part_$part"
done

{
	heading "In the lab" "$rival"
	row local16 '>=2' "pairs/s, 16 outstanding, local master"
	row remote16 '>=2' "pairs/s, 16 outstanding, remote master"
	row local1 '>=1' "pairs/s, one outstanding, local master"
	row remote1 '>=1' "pairs/s, one outstanding, remote master"
	row recovery '<=0.5' "ms from the fence until all run, $LOCKS locks"
	echo
	heading "In guests, with one libdlm client" kernel
	row guest-local '>=1' "pairs/s, 16 outstanding, local master"
	row guest-remote '>=1' "pairs/s, 16 outstanding, remote master"
	row guest-handover '>=1' "hand-overs/s of EX between two nodes"
} | tee "$out/dlm.txt"
