#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# release.sh BUILD [PATTERN...]: runs the parts in release-parts.sh on a clone of the
# last commit, or those whose names match a pattern.  It omits the parts and cases that
# have passed on that commit.  The pattern "none" only prints the state.
#
# BUILD/release/COMMIT has:
#   tree/          the clone, with its own build
#   seed           TEST_SEED of all runs, so that a retry meets the same faults
#   runs/N-PART/   the output and the results of one attempt
#   passed/PART    the part has passed
set -u

die() {
	echo "check-release: $*" >&2
	exit 1
}

# enter_clone BUILD PATTERN...: continues with the clone's copy of this script.
enter_clone() {
	commit=$(git rev-parse --short=8 HEAD) && changes=$(git status --porcelain) ||
	    die "the results belong to a commit: run this in a git checkout"
	[ -z "$changes" ] || die "commit or remove these changes first:
$changes"
	mkdir -p "$1/release/$commit" && dir=$(cd "$1/release/$commit" && pwd) || exit 1
	shift
	if [ ! -d "$dir/tree" ]; then
		git clone -q -n . "$dir/new.$$" && git -C "$dir/new.$$" checkout -q --detach "$commit" &&
		    mv -T "$dir/new.$$" "$dir/tree" || die "$commit cannot be cloned"
	fi
	cd "$dir/tree" && git diff --quiet "$commit" -- ||
	    die "$dir/tree differs from $commit: remove that folder"
	# The daemons of an interrupted case must not inherit the lock.
	flock -n -o -E 75 "$dir" sh regress/release.sh -c "$dir" "$@"
	status=$?
	[ $status != 75 ] || die "another run checks $commit: wait for it, or end it"
	exit $status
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
	mkdir "$run" || exit 1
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
		: >"$dir/passed/$name"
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
	if [ -n "$listing" ]; then
		echo "$1"
	elif matches "$1" "$patterns" && [ ! -e "$dir/passed/$1" ]; then
		(run_part "$@") || exit 1
	fi
}

check_pattern() {
	for name in none $parts; do
		! matches "$name" "$1" || return 0
	done
	die "no part matches $1; choose from: $(echo "$parts" | xargs)"
}

# The time and the last line of each finished attempt, and its accepted skips.
print_attempts() {
	count=0 sum=0
	for run in "$dir"/runs/*; do
		[ -e "$run/seconds" ] && read -r seconds <"$run/seconds" || continue
		count=$((count + 1)) sum=$((sum + seconds))
		printf '%-26s %5d s  %s\n' "${run##*/}" "$seconds" \
		    "$(grep -av '^make' "$run/output" | tail -n 1)"
		[ -n "$(list_faults "$run")" ] || grep -aE '^skipped|  ->  skipped' "$run/output"
	done
	echo "$count attempts have taken $((sum / 3600)).$((sum % 3600 / 360)) hours"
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

[ "${1:?usage: release.sh BUILD [PATTERN...]}" = -c ] || enter_clone "$@"
dir=$2 commit=${2##*/}
shift 2
patterns=${*:-*}
# These would change the build, or shorten a part.
unset MAKEFLAGS MFLAGS MAKELEVEL BUILD_VERSION O SAN COV PARTS CASES ONLY EVERY SHRINK \
    POINTS ROUNDS TARGETS FUZZ_SECONDS MINUTES CUTS
mkdir -p "$dir/runs" "$dir/passed" && sed '/^#/d; /^$/d' regress/release-skips >"$dir/skips" ||
    exit 1
[ -s "$dir/seed" ] || od -An -N3 -tu4 /dev/urandom >"$dir/seed"
read -r TEST_SEED <"$dir/seed" && export TEST_SEED || exit 1

listing=yes
# shellcheck source=regress/release-parts.sh
parts=$(. regress/release-parts.sh) || die "regress/release-parts.sh cannot list the parts"
set -f
for pattern in $patterns; do
	check_pattern "$pattern"
done
set +f
listing=''
# shellcheck source=regress/release-parts.sh
. regress/release-parts.sh
print_attempts
print_summary
