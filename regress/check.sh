#!/bin/sh
# check.sh BUILD [PART [COMMAND...]]: runs a part of the suite with kyua, shows its
# progress, tells why tests failed or were skipped, and ends with "N passed, N failed,
# N skipped".  BUILD/kyua.log has each case.  The summary has the times of the builds
# and lanes, and the slowest programs.  V=1 also prints the slowest cases.
#
#   check   the section "check" of regress/targets; the default
#   fast    its part in unit, conf and simulator
#   san     the tests in regress/sanitized, on the build in BUILD/san
#   rest    the sections "rest" and "heavy", and "san"; of the planted bugs and
#           models, only those that choose.sh selects
#   uutils  the tests in regress/uutils, with the programs of uutils
#   full    all sections, "san" and "uutils"
#   sum     runs nothing, and adds up the last "check" and the "rest" after it
#
# Only "full" may use the releases between the oldest and the newest (rig/net/old.sh).
# UUTILS_TESTS names other tests for "uutils".
# COMMAND builds BUILD/san.  The daemons' logs of a failed case stay in BUILD/logs.
#
# release.sh sets RELEASE_RUN to a new folder, which then gets all logs.  A case is
# not repeated if it has passed in a folder beside that one.
# shellcheck disable=SC2046,SC2086 # lists of words
set -u

build=$(cd "$1" && pwd) || exit 1
part=${2:-check}
shift $(($# < 2 ? $# : 2))
here=$(dirname "$0")
logs=${RELEASE_RUN:-$build} resumes=${RELEASE_RUN:+yes}
log=$logs/kyua.log
. "$here/suite.sh"
export TEST_SEED="${TEST_SEED:-$(draw_seed)}"
TIMES_FILE=$logs/times
unset CHOSEN_MUTANTS CHOSEN_MODELS RELEASE_RUN SHORT_SUITE
[ "$part" = full ] || export SHORT_SUITE=yes

# omit_passed LANE TEST...: prints the cases that must still run, and copies the results
# of the others.  The lane counts, because some cases run again with sanitizers.
omit_passed() (
	file=kyua-$1
	shift
	cases=$(list_cases "$@") || exit 1
	{ list_passes "$logs"/../*/"$file.log"; echo "$cases"; } | awk -v to="$logs/$file.earlier" '
	NF > 1 { result[$1] = $0; next }
	$1 in result { print result[$1] >to; next }
	{ print }'
)

# lane NAME WIDTH TEST...: runs these, WIDTH cases at a time.
lane() {
	name=$1 width=$2
	shift 2
	if [ -n "$resumes" ] && [ $# -gt 0 ] && cases=$(omit_passed "$name" "$@"); then
		set -- $cases
	fi
	[ $# -eq 0 ] || run_cases "$logs/kyua-$name" "$logs/logs" "$width" "$@"
}

# choose mutants|models: prints the names that must run, and notes the others.
choose() {
	sh "$here/choose.sh" "$build" "$1" | awk -v kind="$1" -v to="$logs/kyua-rest.omitted" '
	{ count[$2]++ }
	$2 == "omitted" { omitted = omitted " " $1 }
	$2 != "omitted" { printf "%s ", $1 }
	END {
		if (omitted != "")
			printf "%s: %d have changed and %d others were drawn; %d are left to " \
			    "make check-full:%s\n", kind, count["changed"], count["share"],
			    count["omitted"], omitted >>to
	}'
}

# show_progress PROGRAMS: prints each failure at once, and the count every 30 s.
show_progress() {
	seconds=0
	: >"$logs/kyua.shown"
	while sleep 1 >/dev/null 2>&1 && kill -0 $$ 2>/dev/null; do
		list_failures "$logs"/kyua-$lanes.log | grep -vxFf "$logs/kyua.shown" |
		    tee -a "$logs/kyua.shown"
		[ $(((seconds += 1) % ${PROGRESS_SECONDS:-30})) -ne 0 ] ||
		    grep -sH -e '  ->  [a-z]' "$logs"/kyua-$lanes.log |
		    awk -F : -v s=$(($(date +%s) - started)) -v total="$1" '
			{ programs += !seen[$1, $2]++ }
			END { printf "%5d s  %d cases, from %d of %d programs\n",
			    s, NR, programs, total }'
	done
}

# list_section SECTION...
list_section() {
	for section; do
		sh "$here/targets.sh" "$build" $section || return 1
	done
}

# lane_pair PREFIX LABS WIDTH TEST...: clusters mostly wait, and the other tests use
# the processors meanwhile.
lane_pair() {
	prefix=$1 labs=$2 others=$3
	shift 3
	lane "${prefix}computing" "$others" $(printf '%s\n' "$@" | grep -v ^net/) &
	lane "${prefix}net" "$labs" $(printf '%s\n' "$@" | grep ^net/)
	wait $! || : # its log has the results
}

# build_san [COMMAND...]: a failure counts as a broken case.
build_san() {
	[ $# -eq 0 ] || sh "$here/timed.sh" "$TIMES_FILE" 'build with sanitizers' "$@" \
	    >"$logs/san.out" 2>&1 || {
		tail -n 40 "$logs/san.out" >"$logs/kyua-rest-san.report"
		echo "san  ->  broken: the build with sanitizers has failed" >"$logs/kyua-rest-san.log"
		return 1
	}
}

# lane_uutils TEST...: as on Ubuntu 26.04, the programs of uutils have the usual
# names, and GNU's dd is gnudd.  A missing package counts as a broken case.
lane_uutils() (
	folder=${UUTILS:-/usr/lib/cargo/bin/coreutils} path=$build/path-uutils
	rm -rf "$path"
	[ -x "$folder/dd" ] && mkdir "$path" && ln -s "$folder"/* "$path" &&
	    ln -s "$(command -v gnudd || command -v dd)" "$path/gnudd" || {
		echo "uutils  ->  broken: $folder/dd is missing: install rust-coreutils," \
		    "or set UUTILS to the folder of its programs" >"$logs/kyua-uutils.log"
		exit 1
	}
	sed -n 's/^omit \([^ ]*\) .*/\1/p' "$here/uutils" | (cd "$path" && xargs -r rm -f)
	PATH=$path:$PATH
	lane uutils "${LABS:-4}" "$@"
)

# run_lanes [COMMAND...]
run_lanes() {
	lane_pair '' "${LABS:-$(nproc)}" "$(nproc)" $first
	[ -z "$rest$heavy" ] || sh "$here/timed.sh" "$TIMES_FILE" 'build of the releases' \
	    sh "$here/releases.sh" "$build" >/dev/null
	# The models use the time in which the other lanes leave a processor idle.
	(export LOW_PRIORITY=yes && lane rest-models 1 $(printf '%s\n' $rest | grep ^model/)) &
	models=$!
	lane_pair rest- "${LABS:-8}" 3 \
	    $(printf '%s\n' $rest | grep -vE '^(model|mutants|simulator)/')
	lane rest-compat "${LABS:-8}" $(printf '%s\n' $heavy | grep ^net/compat/)
	# The heavy cases often wait, and these three steps never do.
	(
		lane rest-simulator 1 $(printf '%s\n' $rest | grep ^simulator/)
		lane rest-mutants 1 $(printf '%s\n' $rest | grep ^mutants/)
		build_san "$@" || exit 1
	) &
	computing=$!
	lane rest-heavy "${LABS:-4}" $(printf '%s\n' $heavy | grep -v ^net/compat/)
	if wait $computing; then
		(build=$build/san && lane rest-san 4 $san)
	fi
	wait $models || :
	[ -z "$uutils" ] || lane_uutils $uutils
	lane rest-guests "${GUEST_JOBS:-2}" $guests
}

# Moves the cases of regress/guests from rest and heavy to guests.
separate_guests() {
	pattern=$(grep '^[^#]' "$here/guests") && rest=$(list_cases $rest) &&
	    heavy=$(list_cases $heavy) || return 1
	guests=$(printf '%s\n' $rest $heavy | grep -E "$pattern")
	rest=$(echo "$rest" | grep -vE "$pattern")
	heavy=$(echo "$heavy" | grep -vE "$pattern") || :
}

# The cases of a program run beside others, so these seconds include waiting.
list_slowest_programs() {
	list_durations "$log" | sed 's/:.*//' | awk '
	$2 != "model/model_test" { seconds[$2] += $1; cases[$2]++ }
	END {
		for (name in seconds)
			printf "%7.0f s  %s (%d)\n", seconds[name], name, cases[name]
	}' | sort -rn | head -n "$1"
}

# One line for each reason, with its number of cases and the first of them.
summarize_skips() {
	sed -n 's/^\([^ ]*\)  ->  skipped: \(.*\)  \[[0-9.]*s\]$/\1 \2/p' "$log" | awk '
	{ why = substr($0, length($1) + 2); if (!count[why]++) first[why] = $1 }
	END {
		for (why in count)
			print "skipped " first[why] (count[why] > 1 ? \
			    " and " count[why] - 1 " more" : "") ": " why
	}' | sort
}

first='' rest='' heavy='' guests='' san='' uutils='' lanes='*'
case $part in
check) first=$(list_section check) ;;
fast) first=$(list_section check | grep -E '^(unit|conf|simulator)/') ;;
rest) lanes='rest*' && rest=$(list_section rest) && heavy=$(list_section heavy) ;;
full)
	first=$(list_section check) && rest=$(list_section rest) &&
	    heavy=$(list_section heavy full) && separate_guests ;;
san) lanes='rest-san' ;;
uutils) lanes=uutils ;;
sum) ;;
*) echo "usage: check.sh BUILD [check|rest|full|san|uutils|fast|sum]" >&2; exit 64 ;;
esac || { echo "check: cannot list the tests; build them with make" >&2; exit 1; }
case $part in
rest | full | san) san=$(grep '^[a-z]' "$here/sanitized") ;;
esac
case $part in
full | uutils) uutils=${UUTILS_TESTS:-$(grep -s '^[a-z]*/' "$here/uutils")} ;;
esac

if [ "$part" != sum ]; then
	rm -f "$logs"/kyua-$lanes.*
	if [ "$part" = rest ]; then
		CHOSEN_MUTANTS=$(choose mutants) CHOSEN_MODELS=$(choose models)
		export CHOSEN_MUTANTS CHOSEN_MODELS
	fi
	started=$(date +%s)
	total=$(for tests in "$first" "$rest" "$heavy" "$guests" "$san" "$uutils"; do
		[ -z "$tests" ] || echo "$tests" | cut -d : -f 1 | sort -u
	done | wc -l)
	echo "$total test programs with TEST_SEED=$TEST_SEED; each result goes to $logs/kyua*.log"
	show_progress "$total" &
	progress=$!
	run_lanes "$@"
	kill $progress
fi
cat "$logs"/kyua-$lanes.earlier "$logs"/kyua-$lanes.log >"$log" 2>/dev/null

if [ "$part" != sum ]; then
	cat "$logs"/kyua-$lanes.report 2>/dev/null
	[ -z "${V:-}" ] || list_durations "$log" | sort -rn |
	    awk 'NR == 1 { print "slowest:" } NR <= 20 { printf "  %4d s  %s\n", $1, $2 }'
	summarize_skips
	[ "$part" != rest ] || [ ! -e "$logs/kyua-rest.omitted" ] ||
	    fmt -t -w 100 "$logs/kyua-rest.omitted"
	[ -z "$uutils" ] || sed -n 's/^omit \([^ ]*\) /the run with uutils keeps the usual \1: /p' "$here/uutils"
	sh "$here/releases.sh" -n
fi
echo "slowest programs, with the number of their cases:"
if [ "$part" = sum ]; then
	list_slowest_programs 20
	sh "$here/timed.sh" "$TIMES_FILE.sum"
else
	list_slowest_programs 5
	sh "$here/timed.sh" "$TIMES_FILE"
	[ ! -e "$TIMES_FILE" ] || cat "$TIMES_FILE" >>"$TIMES_FILE.sum"
	rm -f "$TIMES_FILE"
fi
print_totals "$log"
