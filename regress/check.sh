#!/bin/sh
# check.sh BUILD [PART]: runs a part of the suite with kyua, tells why tests
# failed or were skipped, and ends with "N passed, N failed, N skipped".
#
#   check   all but the tests in regress/full-only; the default
#   rest    only those, without the last section of that file
#   full    all tests
#   fast    unit, conf and simulator
#   sum     runs nothing, and adds up the last "check" and the "rest" after it
set -u

build=$(cd "$1" && pwd) || exit 1
part=${2:-check}
here=$(dirname "$0")
log=$build/kyua.log

# libatf-c leaks one allocation of its own at exit.
LSAN_OPTIONS="suppressions=$(cd "$here" && pwd)/lsan.supp:print_suppressions=0"
export LSAN_OPTIONS

# The python3 of a version manager is a script that needs 0.2 s for each start.
python=$(python3 -c 'import sys; print(sys.executable)' 2>/dev/null) &&
    mkdir -p "$build/path" && ln -sf "$python" "$build/path/python3" &&
    PATH=$build/path:$PATH

# lane NAME WIDTH TEST...: runs these, WIDTH cases at a time.
lane() {
	name=$1 width=$2 results=$build/kyua-$1 began=$(date +%s)
	shift 2
	rm -f "$results.db" "$results.failed"
	{
		kyua -v parallelism="$width" test -k "$here/Kyuafile" \
		    --build-root="$build/regress" -r "$results.db" "$@" ||
		    : >"$results.failed"
	} | tee "$results.log"
	# For example, a name that matches no test.
	[ ! -e "$results.failed" ] ||
	    grep -q -e '->  failed' -e '->  broken' "$results.log" ||
	    echo "$name  ->  broken: kyua has failed" >>"$results.log"
	echo "lane $name: $(($(date +%s) - began)) s" >>"$results.log"
}

full_only() {
	grep '^[a-z]' "$here/full-only"
}

# All test programs, without the programs and cases of full-only.
quick() {
	divided=$(full_only | sed -n 's/:.*//p' | sort -u)
	{
		(cd "$here" && find . -name '*_test.c' -o -name '*_test.sh') |
		    sed 's|^\./||; s/\.[a-z]*$//' | grep -vxF "$divided"
		# shellcheck disable=SC2086 # a list of words
		kyua list -k "$here/Kyuafile" --build-root="$build/regress" \
		    $divided
	} | grep -vxF "$(full_only)"
}

# shellcheck disable=SC2046 # lists of words
check() {
	tests=$(quick)
	# Clusters mostly wait, and the other tests use the processors meanwhile.
	lane computing 3 $(echo "$tests" | grep -v ^net/) &
	lane net "${LABS:-8}" $(echo "$tests" | grep ^net/)
	wait
}

# shellcheck disable=SC2046
rest() {
	sh "$here/releases.sh" "$build" >/dev/null
	# It loads the machine itself, and pauses nodes for short times.
	alone=net/quorum/rough_test
	if [ "$part" = rest ]; then
		lane rest 4 $(sed '/^# CI omits/,$d' "$here/full-only" | grep '^[a-z]')
		return
	fi
	lane rest 4 $(full_only | grep -vx $alone)
	lane rest-alone 1 $alone
}

# report_failures RESULTS: the output of each failed case.  kyua would also print
# the environment, which may have secrets, and people paste this into reports.
report_failures() {
	kyua report --verbose --results-filter=failed,broken -r "$1" |
	    awk -v again="kyua debug -k $here/Kyuafile --build-root=$build/regress" '
		/^===> / { shown = /^===> [^ ]*_test:[^ ]*$/ }
		/^(Metadata:|Start time:)/ { skip = 1 }
		/^(===> |Standard (output|error):)/ { skip = 0 }
		shown && !skip
		shown && /^===> / { print "To repeat: " again " " $2 }'
}

lanes='*'
case $part in
check | full | fast) rm -f "$build"/kyua*.db "$build"/kyua*.log ;;
esac
case $part in
check) check ;;
rest) rest; lanes='rest*' ;;
full) check; rest ;;
fast) lane fast 2 unit conf simulator ;;
sum) ;;
*) echo "usage: check.sh BUILD [check|rest|full|fast|sum]" >&2; exit 64 ;;
esac
cat "$build"/kyua-$lanes.log >"$log"

count() {
	grep -c -- "->  $1" "$log"
}
passed=$(($(count passed) + $(count expected_failure)))
failed=$(($(count failed) + $(count broken)))
skipped=$(count skipped)

if [ "$part" != sum ]; then
	echo "slowest:"
	sed -n 's/^\([^ ]*\)  ->  .*\[\([0-9.]*\)s\]$/\2 \1/p' "$log" | sort -rn |
	    awk 'NR <= 20 { printf "  %4d s  %s\n", $1, $2 }'
	if [ "$skipped" -gt 0 ]; then
		echo "skipped:"
		grep -- '->  skipped' "$log" | sed 's/^/  /'
	fi
	[ "$failed" -eq 0 ] || for results in "$build"/kyua-$lanes.db; do
		report_failures "$results"
	done
fi
grep '^lane ' "$log"
if [ "$failed" -gt 0 ]; then
	# Their names come last, too: of a long log people keep the end.
	echo "failed:"
	grep -e '->  failed' -e '->  broken' "$log" | sed 's/^/  /'
fi
if [ $((passed + failed)) -eq 0 ]; then
	echo "check: no test ran" >&2
	failed=1
fi
echo "$passed passed, $failed failed, $skipped skipped"
[ "$failed" -eq 0 ]
