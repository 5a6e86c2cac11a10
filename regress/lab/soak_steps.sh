# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For soak.sh: the steps, apart from disk faults.  step_KIND NODE runs in a
# subshell, beside other steps, so NODE may be off and any command may be refused.
# A fault ends by itself; settle of soak_judge.sh then starts machines and daemons.

# try NODE COMMAND...: logs a command and its outcome, and returns its status.
try() {
	at=$1
	shift
	said=$(on "$at" env PATH="$O/bin:$O/sbin:$PATH" "$@" 2>&1 </dev/null)
	status=$?
	say "$at# $* ($status) $(echo "$said" | tail -n 1 | cut -c 1-100)"
	return $status
}

# insist NODE COMMAND...: repeats it until it succeeds; settle has the timeout.
insist() {
	until try "$@"; do sleep 3; done
}

# other_than NODE: sets $chosen.
other_than() {
	one_of $(echo "$nodes" | sed "s/$1//")
}

# with_power_lock COMMAND...: no other step switches a machine meanwhile.
with_power_lock() {
	{ flock 9 && "$@"; } 9<"$dir/power"
}

# Machines and processes.

# pick NODE NAME...: sets $name to a random NAME, and $p to its pid or nothing.
pick() {
	at=$1
	shift
	one_of "$@"
	name=$chosen
	case $name in
	daemon) p=$(on "$at" cat /run/clusterd/clusterd.pid) ;;
	/srv/*) p=$(ask "$at" --json fs "${name##*/}" | jq '.data[0].pid // empty') ;;
	*)	p=$(on "$at" pgrep -of "^clusterd: $name") ;;
	esac 2>/dev/null
	[ -n "$p" ] || say "$at: $name does not run"
	[ -n "$p" ]
}

DAEMON_PARTS="daemon engine beat fence log qdevice"

step_power() {
	say "$1: power lost"
	power kill "$1"
	one_of 0 1 4
	sleep "$chosen"
	power start "$1" 2>/dev/null
}

step_kill() {
	# shellcheck disable=SC2086
	pick "$1" $DAEMON_PARTS /srv/data /srv/more || return
	say "$1: $name is killed"
	on "$1" kill -KILL "$p" 2>/dev/null
}

step_pause() {
	one_of 0.1 0.4 1 4
	seconds=$chosen
	draw 4
	if [ "$drawn" = 0 ]; then
		say "$1: the machine is paused for $seconds s"
		"$lab" stop "$1"
		sleep "$seconds"
		"$lab" cont "$1"
		return
	fi
	# shellcheck disable=SC2086
	pick "$1" $DAEMON_PARTS /srv/data /srv/more || return
	say "$1: $name is paused for $seconds s"
	on "$1" sh -c "kill -STOP $p; sleep $seconds; kill -CONT $p" 2>/dev/null
}

# limit PID RESOURCE VALUE: lowers the limit for 2 s.  A child that starts in that
# time inherits it.  Processes of other users need CAP_SYS_RESOURCE.
cat >"$work/limit" <<'EOF'
get() { prlimit --pid "$1" "--$2" --noheadings --raw -o SOFT; }
had=$(get "$1" "$2") && [ "$had" != "$3" ] || exit
prlimit --pid "$1" "--$2=$3:"
sleep 2
for p in "$1" $(pgrep .); do
	[ "$(get "$p" "$2")" != "$3" ] || prlimit --pid "$p" "--$2=$had:"
done
EOF

step_exhaust() {
	draw 3
	# shellcheck disable=SC2086
	case $drawn in
	0) say "$1: no room for the state"
	   head -c 5M /dev/zero >"$dir/$1/state/fill" 2>/dev/null
	   sleep 2
	   rm -f "$dir/$1/state/fill"
	   return ;;
	1) pick "$1" $DAEMON_PARTS /srv/data /srv/more && set -- "$1" nofile 8 ;;
	# It cannot grow.  With less than its static data, execve(2) would end each new
	# child with SIGSEGV.
	2) pick "$1" $DAEMON_PARTS &&
	       bytes=$(on "$1" awk '/^VmData:/ { print $2 * 1024 }' "/proc/$p/status") &&
	       [ -n "$bytes" ] && set -- "$1" data "$bytes" ;;
	esac || return
	say "$1: $name has no more than $3 of $2"
	on "$1" sh "$work/limit" "$p" "$2" "$3" 2>/dev/null
}

step_restart() {
	pick "$1" daemon || return
	say "$1: the daemon is restarted"
	on "$1" sh -c "kill $p; while kill -0 $p; do sleep 0.1; done" 2>/dev/null &&
	    start_daemon "$1"
}

step_umount() {
	# shellcheck disable=SC2086
	one_of $volumes
	try "$1" clustershell -c "umount $chosen --force" || :
	try "$1" clustershell mount "$chosen"
}

# Links.

step_unplug() {
	one_of 0.3 1 2 4
	seconds=$chosen
	one_of 0 1 '' ''
	say "$1: ${chosen:+link }${chosen:-each link} is cut for $seconds s"
	"$lab" cut "$1" "$chosen"
	sleep "$seconds"
	"$lab" heal "$1" "$chosen"
}

step_loss() {
	one_of 30 60 85 90 99 100
	percent=$chosen
	one_of 3 6 10
	seconds=$chosen
	one_of in out
	say "$1: loses $percent % of its packets ($chosen) for $seconds s"
	"$lab" loss "$1" "$percent" "$chosen" || fail "the lab cannot drop packets"
	sleep "$seconds"
	"$lab" loss "$1" 0
}

# Slow fences.

count_fences() {
	cat "$dir"/*/log | grep -c "$1 is fenced after"
}

# isolate NODE: cuts its links until it is fenced.  Other faults may prevent that.
isolate() {
	before=$(count_fences "$1") limit=$(($(date +%s) + 15 + FENCE_SECONDS))
	"$lab" cut "$1"
	while [ "$(count_fences "$1")" = "$before" ] && [ "$(date +%s)" -lt "$limit" ]; do
		sleep 0.5
	done
	"$lab" heal "$1"
}

step_slow_switch() {
	say "$1: is cut off, and the power switch takes 4 s"
	echo 4 >"$dir/power.slow"
	isolate "$1"
	: >"$dir/power.slow"
}

step_disk_fence() {
	say "$1: is cut off, and the agent fails"
	: >"$dir/broken.$seed"
	isolate "$1"
	rm "$dir/broken.$seed"
}

# confirm_if_off NODE ADVISER
confirm_if_off() {
	has_power "$1" || try "$2" timeout 10 clustershell --yes fence confirm "$1"
}

step_manual_fence() {
	say "$1: power lost, and no device can fence it"
	other_than "$1"
	: >"$dir/broken.$seed"
	power kill "$1"
	limit=$(($(date +%s) + 20 + FENCE_SECONDS))
	while ! has_power "$1" && [ "$(date +%s)" -lt "$limit" ]; do
		sleep 1
		ask "$chosen" status 2>&1 | grep -q "fence confirm $1" || continue
		! with_power_lock confirm_if_off "$1" "$chosen" || break
	done
	rm "$dir/broken.$seed"
	power start "$1" 2>/dev/null
}

# Commands.

step_reload() {
	draw 3600
	sed -i "s/test_interval: .*/test_interval: $((3601 + drawn))s/" "$dir/$1/cluster.yaml"
	try "$1" clustershell reload
}

# If a command is refused, health names the rest.
step_key() {
	try "$1" clustershell key add && sleep 1 && try "$1" clustershell key use &&
	    sleep 2 && try "$1" clustershell key drop
}

# A command whose answer was lost may have taken effect.
step_standby() {
	other_than "$1"
	try "$chosen" clustershell -c "node $1 standby --force" || :
	sleep 2
	insist "$chosen" clustershell node "$1" resume
}

step_stop() {
	try "$1" clustershell --yes cluster stop
}

step_grow() {
	truncate -s +16M "$dir/more.img"
	losetup -c "$dir/more" || fail "the loop device does not grow"
	try "$1" gfs grow /srv/more
}

step_scrub() {
	# shellcheck disable=SC2086
	one_of $volumes
	try "$1" gfs scrub -p 50 "/srv/$chosen"
	[ $? != 4 ] || fail "$1: the scrub has found damage: $said"
}

# If the thaw succeeds, a copy of the frozen volume must be clean.
step_freeze() {
	one_of data more more
	if [ "$chosen" = data ]; then
		try "$1" gfs freeze -t 10 /srv/data -- sleep 2
		return
	fi
	copy=$dir/copy.$seed
	! try "$1" gfs freeze -t 10 /srv/more -- sh -c "sleep 1; cp $dir/more.img $copy" ||
	    check_image "$copy"
	rm -f "$copy"
}

step_trim() {
	# shellcheck disable=SC2086
	one_of $volumes
	try "$1" fstrim -v "/srv/$chosen"
}
