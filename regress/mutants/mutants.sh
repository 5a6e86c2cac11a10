#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# mutants.sh BUILD [NUMBER...]: builds the simulator, or a model, with each
# planted bug and runs it until it is caught.  Fails if one is not.
# Also shrinks the first failing run of the first of them, unless SHRINK is "none".
# Run it by `make mutants`, which has built BUILD and set CC_CORE, the command
# that compiles a source of the core, LD_SIM, the one that links, what is
# linked: SIM_OBJS, and a file MODEL.link for each model; and JOBS, how many bugs are
# tried at a time.  With REMEMBER=1 the seeds or cases that caught them are written
# into MUTANTS, to be the first that are tried.  Without numbers, those that real mounts
# catch are left out, or with MOUNTED=1 all others.
#
# mutants.sh -1 BUILD LINE: the bug of that line of MUTANTS.
set -u

here=$(dirname "$0")

# A bug may make its catcher run for ever; that is no catch.
limit='timeout -s KILL 200'

# simulate ARGUMENT...: prints "invariant seed" if a run fails.
simulate() {
	$limit "$dir/sim-$number" $options "$@" >"$dir/$number.log" 2>&1
	sed -n 's/^seed \([0-9]*\) nodes.*invariant [0-9]* (\([a-z-]*\)) broken.*/\2 \1/p' \
	    "$dir/$number.log" | grep "^$oracle " | head -n 1
}

# by_simulator SEEDS[@FIRST][=ORACLE]: the same.  What other oracles find on the way
# to the one that is asked for does not count.
by_simulator() {
	count=${1%%[@=]*} first=1 oracle='.*' until=
	case $1 in *=*) oracle=${1#*=} until="-o $oracle" ;; esac
	case $1 in *@*) first=${1#*@} first=${first%=*} ;; esac
	$LD_SIM -Wl,-s -o "$dir/sim-$number" $objects $SIM_OBJS || exit 1
	# shellcheck disable=SC2086
	by=$(simulate -s "$first" -c 1 $until)
	# Some rare executions are known only for nodes that wait for every fence.
	[ -n "$by" ] || by=$(simulate -E -s "$first" -c 1)
	# shellcheck disable=SC2086
	[ -n "$by" ] || by=$(simulate -s 1 -c "$count" $until)
	echo "$by"
}

# by_model NAME[@FIRST]: prints "NAME case" if a case fails; a crash is no catch.
by_model() {
	first=
	case $1 in *@*) first=${1#*@} ;; esac
	set -- "${1%@*}"
	read -r objs <"$dir/$1.link" || exit 1
	$LD_SIM -Wl,-s -o "$dir/$1-$number" $objects $objs || exit 1
	mkdir -p "$dir/$number.run" || exit 1
	cases=$("$dir/$1-$number" -l | sed -n 's/^ident: //p')
	for tc in $(echo "$cases" | grep -xF "$first") $(echo "$cases" | grep -vxF "$first"); do
		(cd "$dir/$number.run" && $limit "../$1-$number" \
		    -r "$PWD/../$number.result" "$tc") >"$dir/$number.log" 2>&1
		grep -q '^failed: ' "$dir/$number.result" &&
		    echo "$1 $tc" && break
	done
	rm -rf "$dir/$1-$number" "$dir/$number.result" "$dir/$number.run"
}

# in_build FOLDER/NAME:CASE: runs that case with the programs of $shadow.
in_build() {
	rm -f "$shadow/db"
	sed -e "s|@SRC@|$PWD|g" -e "s|@O@|$shadow|g" "regress/${1%:*}_test.sh" >"$shadow/test"
	chmod +x "$shadow/test"
	printf '%s\n' 'syntax(2)' 'test_suite("clusterd")' \
	    'atf_test_program{name="test"}' >"$shadow/Kyuafile"
	kyua test -k "$shadow/Kyuafile" -r "$shadow/db" "test:${1#*:}" >"$shadow/said" 2>&1
	kyua report --verbose -r "$shadow/db" |
	    sed -n '/^===> test:/,$p' >"$dir/$number.log"
}

# A mount can fail for reasons of the machine: the case must pass without the bug.
sound() {
	! grep -qxF "$1" "$dir/sound" || return 0
	in_build "$1"
	if ! grep -q -- '->  passed' "$shadow/said"; then
		echo "$number: without the bug: $(head -n 1 "$shadow/said")" >&2
		return 1
	fi
	echo "$1" >>"$dir/sound"
}

# by_mount FOLDER/NAME:CASE: the same, in a build of links with another mount.gfs.
by_mount() {
	real=$(cd "$build" && pwd)
	shadow=$real/regress/mutants/$number.build
	rm -rf "$shadow"
	mkdir "$shadow" && cp -Rs "$real/sbin" "$shadow" &&
	    ln -s "$real/bin" "$real/lib" "$real/regress" "$shadow" || exit 1
	if sound "$1"; then
		rm "$shadow/sbin/mount.gfs"
		$LD_SIM -Wl,-s -o "$shadow/sbin/mount.gfs" $objects $MOUNT_OBJS || exit 1
		in_build "$1"
		! grep -q -- '->  failed' "$shadow/said" || echo "$1"
	fi
	rm -rf "$shadow"
}

# Copies of the sources, with the bug in them.  One object replaces its namesake
# in libcore.a, or in the libraries of the test.  Most runs are so short that the
# optimizer would cost more than it saves.
compile() {
	awk -f "$here/plant.awk" -v only="$number" -v to="$dir" \
	    "$here/MUTANTS" >"$dir/$number.copies" || exit 1
	objects=
	while read -r source copy; do
		o=${copy%.c}.o
		$CC_CORE -O0 -U_FORTIFY_SOURCE -g0 ${mixed:+-DWIRE_NEXT} -c \
		    -iquote "$(dirname "$source")" -o "$o" "$copy" || exit 1
		[ -z "$mixed" ] || objcopy \
		    --redefine-syms="$build/regress/next/names" "$o" || exit 1
		objects="$objects $o"
	done <"$dir/$number.copies"
}

# The shrinker proves itself on one that was caught, and so does the status of
# many runs of which some fail.
shrink() {
	# The seed may fail only with -E (by_simulator).
	! $limit "$dir/sim-$number" $options -s "$1" >/dev/null 2>&1 || options="$options -E"
	$limit "$dir/sim-$number" $options -s "$1" -S >"$dir/shrunk" || exit 1
	sed 's/^/	/' "$dir/shrunk"
	small=$(sed -n 's/^sim //p' "$dir/shrunk")
	if $limit "$dir/sim-$number" $small >/dev/null 2>&1; then
		echo "sim $small: does not fail" >&2
		exit 1
	fi
	for keep in '' -k; do
		$limit "$dir/sim-$number" $options -s "$1" -c 2 -j 2 $keep >/dev/null 2>&1 || continue
		echo "sim -c 2 $keep: seed $1 fails, its status does not tell" >&2
		exit 1
	done
}

one() {
	# A bug of the version after this one shows in mixed clusters.
	mixed='' options=''
	case $catcher in
	next/*)		mixed=1 options=-w ;;
	disks/*)	options='-d -n 2 -T 20 -p disk' ;;
	reload/*)	options='-R -n 2 -T 20' ;;
	pair/*)		options='-n 2 -T 20' ;;
	late/*)		options='-n 2 -T 20 -p disk -W latewrite' ;;
	race/*)		options='-r -T 20' ;;
	mounts/*)	options=-M ;;
	programs/*)	options='-W programs' ;;
	fence/*)	options='-W diskfence -p split -n 3 -T 20' ;;
	duel/*)		options='-W diskfence -r -T 20' ;;
	ports/*)	options='-W fabric -r -T 20' ;;
	reserve/*)	options='-W reserve -p split -n 3 -T 20' ;;
	storage/*)	options='-W storage -n 3 -T 10' ;;
	keys/*)		options='-W storage -r -T 10' ;;
	register/*)	options='-W driver,storage,register -r -T 20' ;;
	minority/*)	options='-W driver,storage,register -n 3 -T 20' ;;
	logins/*)	options='-W driver,storage,reserve -n 3 -T 20' ;;
	kernel/*)	options='-W kernel' ;;
	orphans/*)	options='-W orphans -n 3 -T 3' ;;
	early/*)	options='-W early -n 3 -p split -T 5' ;;
	interrupt/*)	options='-W interrupt -n 3' ;;
	sick/*)		options='-W sick' ;;
	owners/*)	options='-W owners -n 3 -T 2' ;;
	files/*)	options='-W files' ;;
	ranges/*)	options='-W files,early -n 3 -T 1' ;;
	ties/*)		options='-r -T 12 -W provider' ;;
	rings/*)	options='-G -n 3 -p split' ;;
	halves/*)	options='-G -n 4 -p split' ;;
	revise/*)	options='-W revise' ;;
	dog/*)		options='-W watchdog,long -p split -n 3 -T 40' ;;
	stop/*)		options='-p stop -W programs' ;;
	ups/*)		options='-W shutdown' ;;
	stagger/*)	options='-W stagger' ;;
	any/*)		options=-gw ;;
	esac
	compile
	case ${catcher#*/} in
	[0-9]*) caught=$(by_simulator "${catcher#*/}") || exit 1 ;;
	*:*)	caught=$(by_mount "$catcher") || exit 1 ;;
	*)	caught=$(by_model "$catcher") || exit 1 ;;
	esac
	printf '%-6s %-20s %s\n' "$number" "${caught:-NOT-CAUGHT}" "$what"
	echo "$number ${caught#* }" >>"$dir/caught"
	[ -z "$caught" ] || [ "$number" != "${SHRINK:-}" ] ||
	    shrink "${caught#* }"
	rm -f $objects "$dir/sim-$number"
	[ -n "$caught" ]
}

if [ "$1" = -1 ]; then
	build=$2
	dir=$build/regress/mutants
	read -r number catcher what <<-END
	$3
	END
	one
	exit
fi

build=$1
shift
mkdir -p "$build/regress/mutants" || exit 1
list=$build/regress/mutants/list
grep '^[0-9]' "$here/MUTANTS" | while read -r number rest; do
	case ${rest%% *} in *:*) mounted=1 ;; *) mounted= ;; esac
	[ $# -gt 0 ] || [ "$mounted" = "${MOUNTED:-}" ] || continue
	case " $* " in '  ' | *" $number "*) echo "$number $rest" ;; esac
done >"$list"
[ -n "${SHRINK:-}" ] || SHRINK=$(awk '$2 ~ /^([a-z]+\/)?[0-9]/ { print $1; exit }' "$list")
export SHRINK
# gold needs half the time of the default linker.
! $LD_SIM -fuse-ld=gold -Wl,--version >/dev/null 2>&1 || LD_SIM="$LD_SIM -fuse-ld=gold"
: >"$build/regress/mutants/caught"
: >"$build/regress/mutants/sound"
# Two runs of a test would want the same lab.
! grep -q '^[0-9]* [^ ]*:' "$list" || JOBS=1
printf '%-6s %s\n' number 'caught by, and seed or case'
status=0
xargs -d '\n' -P "${JOBS:-2}" -I '{}' sh "$0" -1 "$build" '{}' <"$list" ||
    { echo "some planted bugs were not caught" >&2; status=1; }
if [ -n "${REMEMBER:-}" ]; then
	awk 'FNR == NR { seed[$1] = $2; next }
	    /^[0-9]/ && seed[$1] ~ /^[0-9]+$/ && $2 ~ /^([a-z]+\/)?[0-9]/ {
		hint = seed[$1] > 1 ? "@" seed[$1] : ""
		match($2, /^([a-z]+\/)?[0-9]+/)
		rest = substr($2, RLENGTH + 1)
		sub(/^@[0-9]+/, "", rest)
		$2 = substr($2, 1, RLENGTH) hint rest
	    }
	    /^[0-9]/ && seed[$1] != "" && $2 ~ /^[a-z_]+(@|$)/ {
		sub(/(@.*)?$/, "@" seed[$1], $2)
	    }
	    { print }' "$build/regress/mutants/caught" "$here/MUTANTS" >"$list.new" &&
	    cat "$list.new" >"$here/MUTANTS"
fi
exit $status
