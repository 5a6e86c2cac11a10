#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# release.sh BUILD [PATTERN...]: runs the parts in release-parts.sh on a clone of the
# last commit, or those whose names match a pattern.  It omits the parts and cases that
# have passed on that product.  The pattern "none" only prints the state.
#
# The product is all tracked files except tests and documents; PRODUCT is their hash.
# BUILD/release/PRODUCT has:
#   tree/          the clone, with its own build
#   commits        the commits that were checked, the present one last
#   seed           TEST_SEED of all runs, so that a retry meets the same faults
#   runs/N-PART/   the commit, the output and the results of one attempt
#   passed/PART    the commit on which the part has passed, and the part's command
set -u

die() {
	echo "check-release: $*" >&2
	exit 1
}

hash_product() {
	git -c core.quotePath=false ls-tree -r HEAD |
	    grep -avE '	(regress/.*|man/.*|debian/changelog|.*\.md)$' | git hash-object --stdin | cut -c 1-12
}

# lock_folder BUILD PATTERN...
lock_folder() {
	commit=$(git rev-parse --short=8 HEAD) && changes=$(git status --porcelain) ||
	    die "the results belong to a commit: run this in a git checkout"
	[ -z "$changes" ] || die "commit or remove these changes first:
$changes"
	dir=$1/release/$(hash_product)
	mkdir -p "$dir" && dir=$(cd "$dir" && pwd) || exit 1
	shift
	# The daemons of an interrupted case must not inherit the lock.
	flock -n -o -E 75 "$dir" sh regress/release.sh -e "$dir" "$commit" "$@"
	status=$?
	[ $status != 75 ] || die "another run checks this product: wait for it, or end it"
	exit $status
}

# enter_clone PATTERN...: continues with the clone's copy of this script.
enter_clone() {
	if [ ! -d "$dir/tree" ]; then
		git clone -q -n . "$dir/new.$$" && git -C "$dir/new.$$" checkout -q --detach "$commit" &&
		    mv -T "$dir/new.$$" "$dir/tree" || die "$commit cannot be cloned"
	fi
	git -C "$dir/tree" diff --quiet HEAD -- ||
	    die "$dir/tree differs from its commit: remove that folder"
	git -C "$dir/tree" fetch -q "$PWD" HEAD && cd "$dir/tree" &&
	    git checkout -q --detach "$commit" || die "$dir/tree cannot get $commit"
	exec sh regress/release.sh -c "$dir" "$commit" "$@"
}

# print_sources PART: a pattern for the files that the part runs, if release-parts.sh
# has none.
print_sources() {
	echo .
}

# forget_passes OLD: of all that a change since that commit can affect, and of the
# quick cases, which have the lanes "computing" and "net".
forget_passes() {
	python3 regress/outdated.py "$1" >"$dir/outdated" || return 1
	for log in "$dir"/runs/*/kyua-*.log; do
		[ -e "$log" ] || continue
		awk -v lane="${log##*/}" 'FILENAME == ARGV[1] {
			if (sub(/^regress\//, "") && sub(/\.(c|sh)$/, ""))
				outdated[$0]
			next
		}
		{ program = $1; sub(/:.*/, "", program) }
		program in outdated || lane ~ /^kyua-(computing|net)\./ {
			sub(/  ->  (passed|expected_failure)/, "  ->  outdated")
		}
		{ print }' "$dir/outdated" "$log" >"$dir/log" && mv "$dir/log" "$log" || return 1
	done
	action=forget
	# shellcheck source=regress/release-parts.sh
	. regress/release-parts.sh
}

# list_faults RUN: prints its failures and its unexpected skips, after the part's name.
list_faults() (
	cd "$1" && run=${1##*/} || exit 1
	set -- kyua-*.log
	[ -e "$1" ] || set -- output
	# An attempt without a status was interrupted, and kyua with it.
	[ -e status ] && excuse='^$' || excuse='broken: kyua has failed$'
	grep -ahE -e '  ->  (failed|broken|skipped)' -e '^(failed|skipped):? ' "$@" |
	    sed "s/^/${run#*-}: /" | grep -avE -e "$excuse" -f "$dir/skips"
	[ ! -e error ] || cat error
)

# run_part NAME COMMAND...
run_part() {
	name=$1
	shift
	run=$dir/runs/$(printf %03d "$(find "$dir/runs" -maxdepth 1 | wc -l)")-$name
	mkdir "$run" && echo "$commit" >"$run/commit" || exit 1
	echo "=== $commit, $name: $*"
	began=$(date +%s)
	{
		RELEASE_RUN=$run "$@" 2>&1 </dev/null
		echo $? >"$run/status"
	} | tee "$run/output" && read -r status <"$run/status" ||
	    die "$name was killed, or $run cannot be written"
	echo $(($(date +%s) - began)) >"$run/seconds"
	if [ -n "$(list_faults "$run")" ]; then
		return
	elif [ "$status" = 0 ]; then
		echo "$commit $*" >"$dir/passed/$name"
	else
		echo "$name: $* has exited with $status" >"$run/error"
	fi
}

# matches NAME PATTERNS
matches() (
	set -f
	for pattern in $2; do
		# shellcheck disable=SC2254 # a pattern
		case $1 in $pattern) exit 0 ;; esac
	done
	exit 1
)

# part NAME COMMAND...: a line of release-parts.sh.
part() {
	case $action in
	list) echo "$1" ;;
	forget)
		[ -e "$dir/passed/$1" ] || return 0
		[ "$1 $(cut -d ' ' -f 2- "$dir/passed/$1")" = "$*" ] &&
		    ! grep -qE "$(print_sources "$1")" "$dir/outdated" || rm "$dir/passed/$1" || exit 1
		;;
	run) ! matches "$1" "$patterns" || [ -e "$dir/passed/$1" ] || (run_part "$@") || exit 1 ;;
	esac
}

check_pattern() {
	for name in none $parts; do
		! matches "$name" "$1" || return 0
	done
	die "no part matches $1; choose from: $(echo "$parts" | xargs)"
}

# The commit, the time and the last line of each finished attempt, and its accepted skips.
print_attempts() {
	count=0 sum=0
	for run in "$dir"/runs/*; do
		[ -e "$run/seconds" ] && read -r seconds <"$run/seconds" || continue
		count=$((count + 1)) sum=$((sum + seconds))
		printf '%-26s %s %5d s  %s\n' "${run##*/}" "$(cat "$run/commit")" "$seconds" \
		    "$(grep -av '^make' "$run/output" | tail -n 1)"
		[ -n "$(list_faults "$run")" ] || grep -aE '^skipped|  ->  skipped' "$run/output"
	done
	echo "$count attempts have taken $((sum / 3600)).$((sum % 3600 / 360)) hours"
}

# The time of all attempts of each part, and the commit on which it has passed.
print_parts() {
	for name in $parts; do
		seconds=$(cat "$dir"/runs/[0-9][0-9][0-9]-"$name"/seconds 2>/dev/null |
		    awk '{ sum += $1 } END { print sum }')
		[ -z "$seconds" ] || printf '%-26s %5d s  %s\n' "$name" "$seconds" \
		    "$(sed 's/ .*//; s/^/passed on /' "$dir/passed/$name" 2>/dev/null || echo not passed)"
	done
	echo "product ${dir##*/}, seed $TEST_SEED, commits $(xargs <"$dir/commits")" | fmt -t
}

# Fails unless each chosen part has passed.
print_summary() {
	passed=0 failed='' left='' status=0 faults=0
	for run in "$dir"/runs/*; do
		[ -d "$run" ] && lines=$(list_faults "$run" | uniq) && [ -n "$lines" ] || continue
		faults=$((faults + 1))
		echo "failures and unexpected skips in $run:"
		printf '%s\n' "$lines" | sed 's/^/  /'
		name=${run##*/}
		failed="$failed ${name#*-}"
	done
	set --
	for name in $parts; do
		[ ! -e "$dir/passed/$name" ] || { passed=$((passed + 1)) && continue; }
		! matches "$name" "$patterns" || status=1
		if matches "$name" "$failed"; then set -- "$@" "$name"; else left="$left $name"; fi
	done
	[ $# = 0 ] || echo "failed: $*" | fmt -t
	[ -z "$left" ] || echo "left:$left" | fmt -t
	echo "$commit: $passed parts passed, $# failed, $(echo "$left" | wc -w) left;" \
	    "failed attempts: $faults"
	return $status
}

case ${1:?usage: release.sh BUILD [PATTERN...]} in
-e | -c) stage=$1 dir=$2 commit=$3 ;;
*) lock_folder "$@" ;;
esac
shift 3
[ "$stage" = -c ] || enter_clone "$@"
patterns=${*:-*}
# These would change the build, or shorten a part.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD_VERSION O SAN COV PARTS CASES ONLY EVERY SHRINK \
    POINTS ROUNDS TARGETS FUZZ_SECONDS MINUTES CUTS
mkdir -p "$dir/runs" "$dir/passed" && sed '/^#/d; /^$/d' regress/release-skips >"$dir/skips" ||
    exit 1
[ -s "$dir/seed" ] || od -An -N3 -tu4 /dev/urandom >"$dir/seed"
read -r TEST_SEED <"$dir/seed" && export TEST_SEED || exit 1

action=list
# shellcheck source=regress/release-parts.sh
parts=$(. regress/release-parts.sh) || die "regress/release-parts.sh cannot list the parts"
set -f
for pattern in $patterns; do
	check_pattern "$pattern"
done
set +f
last=$(tail -n 1 "$dir/commits" 2>/dev/null)
if [ "$last" != "$commit" ]; then
	[ -z "$last" ] || forget_passes "$last" ||
	    die "cannot compare $commit with $last: remove $dir, and start anew"
	echo "$commit" >>"$dir/commits" || exit 1
fi
action=run
# shellcheck source=regress/release-parts.sh
. regress/release-parts.sh
print_attempts
print_parts
print_summary
