# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For soak.sh: the recovery after a round, and the checks.  soak_planted.sh proves
# that each check can fail.

advised=0
patience=$((120 + 3 * FENCE_SECONDS))

# These conditions outlast their cause, or come from other load on this machine.
HARMLESS='FENCE_UNTESTED FS_REMOUNTED FS_READ_ERROR FS_WRITE_ERROR ENGINE_LATE'

# The growth that is allowed for all processes of one name on a node.
MORE_DESCRIPTORS=2
MORE_KB=16384
MORE_KB_OF_MOUNTS=131072

# Recovery.

start_daemon() {
	on "$1" pgrep -x clusterd >/dev/null 2>&1 || "$lab" boot "$1" 2>/dev/null
}

# read_health NODE: writes a line "CODE: TEXT; next: COMMAND" for each problem.
read_health() {
	on "$1" sh -c '"$0" --json health; "$0" --json status' "$O/bin/clustershell" 2>/dev/null |
	    jq -rs --arg harmless "$HARMLESS" '
		(.[0].data[]? | select(.code | IN(($harmless / " ")[]) | not) |
		    "\(.code): \(.text); next: \(.next)"),
		(.[1].data[0]? // {} |
		    select(.quorate and .nodes_up == 3 and .fence_pending == 0 and .mounts == 2 | not) |
		    "status: \(.nodes_up // 0) nodes, \(.mounts // 0) mounts")' >"$work/health.$1" 2>&1
}

# find_advice NODE: sets $advice to the first command of its health that changes
# something, and $delay to the seconds in which the cluster may still do without.
find_advice() {
	while read -r line; do
		case $line in *"; next: "?*) ;; *) continue ;; esac
		look_up_advice "health on $1" "${line##*; next: }"
		advice="clustershell ${responses#type }" delay=15
		# That fence test can only pass after the remedy in the text.
		case $line in *"used by $1: "*"a fence request until its reboot"*) responses=reboot ;; esac
		case $responses in
		reboot)
			advice=reboot
			[ -z "$(find "$dir/$1/state" -name rebooted -mmin -60)" ] || delay=1 ;;
		"type mount "*)
			case $line in *"three times in an hour"* | FS_UNMOUNTED*) delay=1 ;; esac ;;
		"type "*) delay=2 ;;
		# The faults have ended, so the cluster must do without the other responses.
		*) continue ;;
		esac
		return 0
	done <"$work/health.$1"
	return 1
}

# follow_advice NODE: runs the command that NODE has been naming for long enough.
# A command that succeeds is not repeated in a round: it must have helped.
follow_advice() {
	find_advice "$1" || advice=
	now=$(date +%s) since='' before=''
	{ read -r since before <"$work/advice.$1"; } 2>/dev/null
	[ "$before" = "$advice" ] || { since=$now && echo "$now $advice" >"$work/advice.$1"; }
	[ -n "$advice" ] && [ $((now - since)) -ge "$delay" ] || return 0
	! grep -qxF "$1 $advice" "$work/followed" || return 0
	say "$1: $line"
	if [ "$advice" = reboot ]; then
		power kill "$1"
		power start "$1"
	else
		# shellcheck disable=SC2086
		try "$1" timeout 10 $advice || return 0
	fi
	echo "$1 $advice" >>"$work/followed"
	advised=$((advised + 1))
}

# repair NODE: starts its machine or daemon, or follows its advice.
repair() {
	if ! has_power "$1"; then
		say "$1: is switched on"
		power start "$1" 2>/dev/null
	elif grep -q '^DAEMON_DOWN' "$work/health.$1" && ! grep -q 'next: reboot$' "$work/health.$1"; then
		start_daemon "$1"
	else
		follow_advice "$1"
	fi
}

# drain_switch: a slow power switch may still have requests.  It logs an unknown
# word after it has carried out those.
drain_switch() {
	word=drained-$round-$(wc -l <"$dir/power.log")
	echo "$word alpha" >"$dir/power.fifo"
	until grep -q ": $word\$" "$dir/power.log"; do
		[ "$(date +%s)" -le $((deadline + 10)) ] || fail "the power switch hangs"
		sleep 0.1
	done
}

# settle: waits until all steps have ended, and all nodes are healthy.
settle() {
	deadline=$(($(date +%s) + patience))
	: >"$work/followed"
	rm -f "$work"/advice.*
	drain_switch
	while :; do
		unwell=
		! any_runs "$step_pids" || unwell=" a step has not ended"
		for node in $nodes; do
			read_health "$node"
			[ -s "$work/health.$node" ] || continue
			unwell="$unwell $node: $(head -n 1 "$work/health.$node")"
			repair "$node"
		done
		[ -n "$unwell" ] || break
		[ "$(date +%s)" -lt "$deadline" ] || fail "not healthy after $patience s:$unwell"
		[ ! -e "$work/cluster" ] || tend_nodes
		sleep 1
	done
	for pid in $step_pids; do
		wait "$pid" || fail "a step has failed"
	done
	step_pids=
}

# Checks.

# check_progress TIMES: each program on each node writes its diary so often.  Of
# two lines in a diary, one was written after fsync returned.
check_progress() {
	deadline=$(($(date +%s) + patience))
	for node in $nodes; do list_diaries "$node"; done | sort >"$work/diaries"
	for _ in $(seq "$1"); do
		: >"$work/mark"
		until
			tend_nodes
			sleep 0.5
			[ ! -s "$work/wrong" ] || fail "$(cat "$work/wrong")"
			idle=$(find "$work" -maxdepth 1 -newer "$work/mark" -size +0 -printf '%f\n' |
			    sed 's/-[0-9]*$//' | sort -u | comm -23 "$work/diaries" - | xargs)
			[ -z "$idle" ]
		do
			[ "$(date +%s)" -lt "$deadline" ] || fail "no progress for $patience s in: $idle"
		done
	done
}

check_crashes() {
	! grep -E 'assertion failed|by signal (4|6|7|8|11) |Sanitizer|: runtime error: ' \
	    "$dir"/*/log >"$work/said" || fail "a process has crashed: $(head -n 3 "$work/said")"
}

# check_files NODE FOLDER: the volumes agree with the diaries of fsload in FOLDER.
check_files() {
	for volume in $volumes; do
		timeout 600 "$lab" sh "$1" -- "$rig/fsload" verify "/srv/$volume" \
		    "$2/diary.$volume".* >"$work/verdict" 2>&1 ||
		    fail "$1: $volume: $(head -n 5 "$work/verdict")"
		say "$1: $volume: $(cat "$work/verdict")"
	done
}

# check_counter NAME VALUE
check_counter() {
	sort -n "$work/count.$1".* >"$work/numbers"
	twice=$(uniq -d "$work/numbers" | head -n 1) last=$(tail -n 1 "$work/numbers")
	[ -z "$twice" ] ||
	    fail "counter $1: two programs wrote $twice: the lock had two holders, or a write was lost"
	[ "$2" -ge "$last" ] 2>/dev/null || fail "counter $1 is \"$2\", but $last was acknowledged"
	say "counter $1: $last turns, each with one holder"
}

# check_counters NODE
check_counters() {
	check_counter cluster "$(tr -d ' ' <"$work/cluster")"
	for volume in $volumes; do
		for counter in $counters; do
			file=/srv/$volume/$counter
			if [ "$counter" = sqlite ]; then
				said=$(on "$1" sh "$work/sql" "$file" \
				    'pragma integrity_check; select count(*) from turns' 2>&1 | xargs -0)
				[ "${said%%[!a-z]*}" = ok ] || fail "$1: $file is damaged: $said"
				value=$(echo "$said" | tail -n 1)
			else
				value=$(on "$1" cat "$file" | tr -d ' ')
			fi
			check_counter "$volume.$counter" "$value"
		done
	done
}

# check_histories NODE FOLDER [COUNT]: see check_files and check_saved.
check_histories() {
	[ ! -s "$work/wrong" ] || fail "$(cat "$work/wrong")"
	check_files "$1" "$2"
	check_saved "$1" "${3:-}"
	check_direct "$1"
	check_counters "$1"
}

# Prints the name, descriptors and private kilobytes of each of our processes.
cat >"$work/measure" <<'EOF'
ps -eo pid=,comm=,args= | while read -r pid name title part _; do
	case $name:$title in
	*:clusterd:) name=${part%:} ;;
	clusterd:* | mount.gfs:* | gfs-*) ;;
	*) continue ;;
	esac
	set -- "/proc/$pid/fd"/*
	echo "$name $# $(sed -n 's/^RssAnon:\(.*\)kB/\1/p' "/proc/$pid/status")"
done | awk '{ fds[$1] += $2; kb[$1] += $3 } END { for (n in fds) print n, fds[n], kb[n] }'
EOF

# check_resources NODE: compares the idle node with its first measurement.  A
# process needs a moment to notice that its clients have gone.
check_resources() {
	deadline=$(($(date +%s) + patience / 4))
	until
		on "$1" sh "$work/measure" >"$work/use" 2>/dev/null
		grep -q '^engine ' "$work/use" || fail "$1: the processes cannot be measured"
		[ -e "$work/first.$1" ] || cp "$work/use" "$work/first.$1"
		grown=$(awk -v fds=$MORE_DESCRIPTORS -v kb=$MORE_KB -v mounts=$MORE_KB_OF_MOUNTS '
		    NR == FNR { had[$1] = $2; used[$1] = $3; next }
		    $2 > had[$1] + fds { print $1 " has " $2 " descriptors, and had " had[$1] + 0 }
		    $3 > used[$1] + ($1 == "mount.gfs" ? mounts : kb) {
			print $1 " uses " $3 " kB, and used " used[$1] + 0
		    }' "$work/first.$1" "$work/use")
		[ -z "$grown" ]
	do
		[ "$(date +%s)" -lt "$deadline" ] || fail "$1: a leak: $grown"
		sleep 1
	done
	sed "s/^/$round $1 /" "$work/use" >>"$work/resources"
}

# check_image FILE
check_image() {
	"$O/sbin/fsck.gfs" -n --alone --socket "$dir/no-daemon" "$1" >"$work/fsck.${1##*/}" 2>&1 ||
	    fail "fsck.gfs $1: $(head -n 20 "$work/fsck.${1##*/}")"
}

# check_round: the nodes take turns to read what was written in the round.
check_round() {
	settle
	check_crashes
	check_progress 2
	stop_programs
	reader=$(echo "$nodes" | cut -d ' ' -f $((round % 3 + 1)))
	check_histories "$reader" "$work" 100 >"$work/verdicts"
	mv "$work"/diary.* "$work/checked"
	[ -s "$work/inodes" ] ||
	    on alpha sh -c 'cd /srv/data && stat -c "%i %n" shared vm.*/*' >"$work/inodes"
	for node in $nodes; do
		check_resources "$node"
	done
}

# check_calls SECONDS: concurrent calls get the answers of a local file system.
check_calls() {
	[ "$1" -gt 0 ] || return 0
	set -- -e -s "$TEST_SEED" -T "$1"
	for node in $nodes; do
		set -- "$@" "/proc/$(cat "$dir/$node/pid")/root/srv/more"
	done
	"$rig/linear" "$@" >"$work/calls" 2>&1 || fail "concurrent calls: $(cat "$work/calls")"
	say "concurrent calls: $(sed -n '$s/^# //p' "$work/calls")"
}

print_statistics() {
	say "fences: $(ask alpha --json fence history 500 | jq -r '
	    [.data[] | .evidence // .result] | group_by(.) | map("\(length) \(.[0])") | join(", ")')"
	say "nodes rebooted themselves $(grep -c reset "$dir/power.log") times"
	awk '$4 > fds[$3] { fds[$3] = $4 } $5 > kb[$3] { kb[$3] = $5 }
	    END { for (n in fds) print n ": at most " fds[n] " descriptors and " kb[n] " kB" }' \
	    "$work/resources" | sort | while read -r line; do say "$line"; done
}

# check_run: every node has everything of all rounds, and both checkers agree.
check_run() {
	print_statistics
	check_histories alpha "$work/checked"
	for node in beta gamma; do
		check_histories "$node" "$work/checked" >"$work/verdicts"
	done
	for node in $nodes; do
		ask "$node" umount more >"$work/said" 2>&1 || fail "$node: $(cat "$work/said")"
	done
	check_volume
	fsck.gfs2 -n "$dir/more" >"$work/fsck" 2>&1 ||
	    fail "fsck.gfs2 of more: $(grep -v passed "$work/fsck" | head -n 20)"
	check_image "$dir/volume"
	check_image "$dir/more"
	say "fsck.gfs -n: clean"
	check_crashes
}
