# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For admin.sh: follows the advice of `status` until the cluster is healthy,
# then checks it.

# Following advice.

# ask NODE: sets $well, and $next to the advice of its status.  An edited file
# is unhealthy even before the daemon has noticed it.
ask() {
	well=false next=
	on "$1" clustershell --json -c "status; config diff; service" >"$work/answers" 2>/dev/null
	jq -rs --argjson n "$count" --arg stopped "$stopped" --arg held "$held" --arg shape "$shape" '
	    (.[1].data == []) as $same |
	    ([.[2].data[]? | .state == ({($stopped): "stopped", ($held): "held"}[.service] // "running") and
	    .failed_on == "" and (.no_failover == "" or $shape == "manual")] ==
	    [true, true, true]) as $served | .[0].data[0] |
	    "\($same and $served and .quorate and .nodes_up == $n and .fence_pending == 0 and
	    .mounts == 1) \(.next // "")"' "$work/answers" >"$work/asked" 2>/dev/null
	read -r well next <"$work/asked"
	[ -z "$next" ] || look_up_advice "status on $1" "$next"
}

# copy_file FROM TO: copies cluster.yaml, and keeps a backup of the old one.
copy_file() {
	[ "$1" = "$2" ] || on "$2" sh -c 'cp --backup=numbered /dev/stdin /etc/cluster/cluster.yaml' \
	    <"$(root "$1")/etc/cluster/cluster.yaml"
}

# reload NODE COMMAND: NODE's file must be in force at the end of the step.
reload() {
	on "$1" clusterd -nv >"$work/reloaded" 2>/dev/null
	must "$1" clustershell -c "$2"
}

# follow NODE SECONDS: runs the command that NODE has been advising for SECONDS.
# Fails if there is nothing to run yet.  All faults are repaired, so the cluster
# must need no other response than these.
follow() {
	[ -n "$next" ] && [ "$2" -ge 2 ] || return 1
	look_up_advice "status on $1" "$next"
	response=$(echo "$responses" | head -n 1)
	# shellcheck disable=SC2086
	case $2.$response in
	*.reload\ *) obey_$response ;;
	*".type config confirm") must "$1" clustershell config confirm ;;
	*".repair device") [ "$responses" = "$response" ] && obey_type fence test power ;;
	# The nodes may still find each other by themselves.
	?.*) return 1 ;;
	*.copy*)
		echo "$1 $response: status: $next" >"$work/chosen"
		obey_chosen ;;
	*) return 1 ;;
	esac
}

# settle: returns when all members are healthy and give no advice.  Each service
# then runs unless it is stopped or held, has a spare, and has failed nowhere.
settle() {
	count=$(echo "$members" | wc -w) deadline=$(($(date +%s) + 90)) before='' since=0
	: >"$work/followed"
	while :; do
		check_fences
		check_overlaps
		check_told
		unwell='' adviser='' advice=''
		for m in $members; do
			is_on "$m" || power_on "$m"
			ask "$m"
			[ "$well" = true ] && [ -z "$next" ] || unwell="$unwell $m"
			case $advice.$next in
			.*type*) adviser=$m advice=$next ;;
			esac
		done
		[ -n "$unwell" ] || return 0
		now=$(date +%s) next=$advice
		[ "$now" -lt "$deadline" ] || fail "not well after 90 s:$unwell"
		[ "$adviser $next" = "$before" ] || before="$adviser $next" since=$now
		if follow "$adviser" $((now - since)); then
			! grep -qxF "$next" "$work/followed" || fail "the advice did not help: $next"
			echo "$next" >>"$work/followed"
			before='' advised=$((advised + 1))
		fi
		sleep 0.5
	done
}

# Checks.

# The switch logs only requests for machines that are on.  A machine that has lost its
# power may be fenced once while it boots, and so may one that is cut off.
check_fences() {
	tail -n +$((fences + 1)) "$dir/power.log" >"$work/fenced"
	while IFS=: read -r victim _; do
		fences=$((fences + 1))
		has "$crashed" "$victim" || fail "$victim was healthy, and is fenced"
		note "$victim is fenced"
		crashed=$(without "$crashed" "$victim")
	done <"$work/fenced"
}

# Each program of each member makes progress.
check_progress() {
	: >"$work/mark"
	deadline=$(($(date +%s) + 60))
	for m in $members; do
		# systemd stops this service with the volume, and does not
		# restart it.
		on "$m" systemctl start --no-block ordered guest
	done
	for m in $members; do
		for record in $m.early.synced $m.ordered.synced $m.locker.turns $m.guest.served \
		    client.served; do
			until is_newer "$dir/records/$record" "$work/mark"; do
				check_fences
				check_told
				[ "$(date +%s)" -lt "$deadline" ] || fail "${record%.*} gets nothing done"
				sleep 0.3
			done
		done
	done
}

# A step disturbs no program on the nodes that it leaves alone.
check_bystanders() {
	for m in $nodes; do
		cat "$dir/records/$m".*.failed >"$work/failed" 2>/dev/null
		rm -f "$dir/records/$m".*.failed
		[ ! -s "$work/failed" ] || has "$touched" "$m" || ! has "$members" "$m" ||
		    fail "$m was left alone, and $(wc -l <"$work/failed") writes have failed there"
	done
}

# After settle, each node's file equals the configuration in force.
check_revision() {
	for m in $members; do
		on "$m" clusterd -nv >"$work/meaning.$m" 2>/dev/null || fail "$m: its file has errors"
		diff "$work/meaning.${members%% *}" "$work/meaning.$m" >"$work/diff" ||
		    fail "two configurations, on ${members%% *} and $m: $(cat "$work/diff")"
	done
	[ ! -e "$work/reloaded" ] || diff "$work/reloaded" "$work/meaning.$m" >"$work/diff" ||
	    fail "the reloaded file is not in force: $(cat "$work/diff")"
	rm -f "$work/reloaded"
}

# The node where an edit was made has it in the file, in a copy or in its history.
check_edits() {
	while read -r m text; do
		grep -rqF -- "$text" "$(root "$m")"/etc/cluster/cluster.yaml* \
		    "$(root "$m")/var/lib/clusterd/config" || fail "$m has lost the edit \"$text\""
	done <"$work/edits"
	: >"$work/edits"
}

check_data() {
	for m in $nodes; do
		beside=$(ls -A "$(root "$m")/srv/data" 2>/dev/null)
		[ -z "$beside" ] || fail "$m has files beside the volume: $(echo "$beside" | xargs)"
	done
	sort "$dir"/records/*.synced >"$work/synced"
	for m in $members; do
		on "$m" sh -c 'cat /srv/data/*.early /srv/data/*.ordered /srv/data/*.db' >"$work/read" ||
		    fail "$m cannot read the volume"
		# A write that failed may have left a part of its line before the next one.
		tr -d '\0' <"$work/read" | sed -E 's/(alpha|beta|gamma|delta)\.(early|ordered|db) /\n&/g' |
		    sort | comm -23 "$work/synced" - >"$work/lost"
		[ ! -s "$work/lost" ] ||
		    fail "$m lacks $(wc -l <"$work/lost") synced lines, such as $(head -n 1 "$work/lost")"
	done
}

# The lines of one turn follow each other in the diary.
check_lock() {
	on "${members%% *}" cat /srv/data/diary >"$work/diary" || fail "the diary cannot be read"
	twice=$(tr -d '\0' <"$work/diary" | uniq | sort | uniq -d)
	[ -z "$twice" ] || fail "two holders of one lock: another node wrote during the turn $twice"
}

check() {
	settle
	check_progress
	check_fences
	check_services
	check_bystanders
	check_revision
	check_edits
	check_data
	check_lock
	check_numbers
	touched='' crashed=''
}
