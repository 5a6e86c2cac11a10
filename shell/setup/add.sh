# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster add`, on a member.  The new host has the number 1.  members.sh and
# main.sh have further invariants.
#
# add.1  The links and the disks are proven before the host gets a secret, and
#        before a reload.  Only a fresh copy of the quorum disk is found later,
#        before the vote.  No step writes to a raw disk.
# add.2  A new node has no vote until it has joined, has mounted its volumes, and
#        starts at boot.  An x- key of the configuration keeps its future votes.
# add.3  A daemon that this run has started, and that fails, is stopped again.
#        It could mount a copy of the disk while the other nodes are off.

PROOF=.clusterd-add

# is_listed NAME LIST: an empty list has all names.
is_listed() { case ,$2, in ,, | *,"$1",*) ;; *) false ;; esac; }

check_new_host() {
	! has 1 unfit || die "$new: $(fact 1 unfit)"
	if has 1 key || has 1 file || has 1 state || has 1 running; then
		# A clone of a member has the key too, and that member's state.
		decode "$(fact 1 text)" >"$tmp/theirs"
		[ "$(fact 1 key)" = "$(checksum "$keyfile")" ] && {
			! has 1 state || clustershell cluster facts "$tmp/theirs" | grep -qxF "nodes.$new="
		} || die "$new belongs to a cluster, or is a clone of a node: empty $ETC and /var/lib/clusterd there, if no cluster needs them"
	fi
}

step_incarnation() { read_state && say "incarnation=$(state "node.$1.incarnation")"; }

# Sets joined if the host is a member, or a lost node that tries to return.
check_name() {
	joined=''
	if is_member "$new"; then
		has 1 running && on 1 incarnation "$new" &&
		    [ "$(fact 1 incarnation)" = "$(state "node.$new.incarnation")" ] ||
		    die "the cluster has a member $new, which is another machine: give the new host another name"
		joined=yes
	elif state "node.$new.fence" | grep -qvx -e '' -e 'done'; then
		# The start of any machine with that id would count as the node's return.
		has 1 running ||
		    die "the fence of $new is not finished: if this host is that machine, start clusterd there; otherwise see \"Replace a dead node\" in clusterd-admin(7)"
		joined=yes
	elif state "node.$new.state" | grep -qx -e joining -e held && ! has 1 running; then
		die "another machine runs as $new: switch it off, or give the new host another name"
	fi
	lost=$(sed -n 's/^node\.\([^.]*\)\.state=lost$/\1/p' "$tmp/state" | grep -vxF -m 1 "$new")
	[ -z "$lost" ] || die "$lost is lost, and mounts wait for its fence: see \"clustershell why fence\""
}

# Prints a pattern for the edits that a node which was written by hand needs.
print_own_edits() {
	printf %s "nodes\\.$new|fencing\\.(levels|devices\\.[^.]*\\.targets)\\.$new"
	grep -E '^(filesystems|services)\.[^.]*\.nodes=' "$tmp/before" | while IFS='=' read -r key list; do
		[ "$(without "$new" "$(setting "$key" | tr , ' ')" | paste -sd ,)" != "$list" ] || printf %s "|$key"
	done
	[ -n "$counted" ] || printf %s '|quorum\.two_node'
	for device in $(setting "fencing.levels.$new" | tr , ' '); do
		grep -qxF "fencing.devices.$device=" "$tmp/before" || printf %s "|fencing\\.devices\\.$device"
	done
}

refuse_replacement() {
	die "$1.  A machine replaces a node only with that node's name and" \
	    "addresses.  Otherwise, if $2 is dead, first type" \
	    "\"clustershell cluster remove $2\", and then add the host."
}

# The host must have the addresses of its entry, and no reload can change them.
check_entry() {
	entry=$(setting "nodes.$new.links")
	former=$(look_up "$tmp/before" "nodes.$new.links")
	given=$(fact 1 links | grep . || say "$entry")
	[ -n "$former" ] || [ "$given" = "$entry" ] ||
	    die "$conf gives $new the address $entry, not $given: correct one"
	[ -n "$former" ] || return 0
	[ "$entry" = "$former" ] || refuse_replacement \
	    "$new has the address $former, not $entry: undo that edit" "$new"
	[ "$given" = "$former" ] ||
	    refuse_replacement "$new has the address $former, not $given" "$new"
	on 1 lifetimes "$former"
	! has 1 lacking ||
	    refuse_replacement "the host lacks the address $value of $new" "$new"
}

check_addresses_free() {
	for other in $(list_names nodes); do
		for link in $(fact 1 links | tr , ' '); do
			! is_listed "$link" ",$(setting "nodes.$other.links")" ||
			    refuse_replacement "$link is the address of $other" "$other"
		done
	done
}

# Writes $tmp/entered: this node's file with the new node.  Sets votes.
enter_node() {
	cp "$tmp/conf" "$tmp/before"
	if read_conf "$tmp/file" 2>/dev/null && is_set "nodes.$new"; then
		check_entry
		check_edits "$(print_own_edits)"
		note 1 links "$(setting "nodes.$new.links")"
		votes=$(setting "nodes.$new.votes")
		[ "$votes" != 0 ] ||
		    votes=$(setting "x-pending-votes-of-id-$(setting "nodes.$new.id")" | grep -x '[0-9]\+' || say 0)
		clustershell cluster edit "$tmp/file" pending "$new" 0 >"$tmp/entered" || exit 1
		return
	fi
	check_edits ''
	find_addresses 1
	check_addresses_free
	[ "$(count_links 1)" = "$(count_links "$me")" ] ||
	    die "$new needs one address on each of the cluster's networks: write HOST=ADDRESS,..."
	check_families "1 $me"
	votes=1
	clustershell cluster edit "$tmp/file" add "$new" "$(state next_id)" "$(fact 1 links)" \
	    votes "$new" 0 >"$tmp/entered" ||
	    die "$new cannot be added to $conf automatically: write the node and its fence devices there, without a reload, and run the command again"
}

# Writes $tmp/first, with which the node joins, and $tmp/last.  add.2
write_texts() {
	paired=$(setting quorum.two_node)
	counted=$(setting "nodes.$new.votes" | grep -vx 0)
	enter_node
	if [ -n "$counted" ] || [ "$votes" = 0 ]; then
		cp "$tmp/entered" "$tmp/first" && cp "$tmp/entered" "$tmp/last"
		return
	fi
	set -- votes "$new" "$(say "$votes" | sed 's/^1$/default/')"
	[ "$paired" = false ] || set -- "$@" two_node false
	clustershell cluster edit "$tmp/entered" "$@" >"$tmp/last" &&
	    clustershell cluster edit "$tmp/entered" votes "$new" 0 two_node "$paired" \
	    pending "$new" "$votes" >"$tmp/first" ||
	    die "$new cannot join without a vote first: leave the section quorum as it is until the node is added"
}

# compare_disk HOST PATH
compare_disk() {
	each "$1 1" disk added "$2" none
	check_same_disk "$1 1" added "$2"
	has 1 running || check_unused 1 added "$2"
}

# step_writable FOLDER: only mount.gfs tells where a file's blocks are.
step_writable() { say "writable=$(findmnt -nr -O rw -o FSTYPE -M "$1" | grep -m 1 ^fuse)"; }

# find_member VOLUME: sets member to one that may have it, and succeeds if that
# member can write to it.
find_member() {
	member=''
	for h in $nodes; do
		is_listed "$(fact "$h" node)" "$(setting "filesystems.$1.nodes")" || continue
		member=$h
		is_listed "$1" ",$(state "node.$(fact "$h" node).mounted")" || continue
		on "$h" writable "$(setting "filesystems.$1.mount")"
		! has "$h" writable || return 0
	done
	return 1
}

# needs_proof VOLUME: the node would mount a copy at once, as its first user.  A
# WWID is no proof, since a cloned guest's disk can keep it.
needs_proof() {
	[ -z "$joined" ] && [ "$(setting "filesystems.$1.auto")" = true ] &&
	    [ "$(setting "filesystems.$1.driver")" != kernel ] &&
	    [ "$(setting "filesystems.$1.nodes")" != "$new" ] &&
	    ! is_listed ro ",$(setting "filesystems.$1.options")"
}

# check_folder DISK FOLDER: pacemaker or a line in fstab is intended if a member
# has it too.
check_folder() {
	if ask "${member:-$me}" former "$1" "$2" 2>/dev/null; then
		on 1 former "$1" "$2"
	elif [ $? = 255 ]; then
		die "$(explain "${member:-$me}" former 255)"
	elif [ "$2" != /srv/data ]; then
		return 0
	fi
	! has 1 hidden || die "$new: the volume would hide the files in $2: move them away"
}

step_space() {
	space=$(timeout 60 stat -f -c '%f * %S' "$1") || return
	# shellcheck disable=SC2004 # an expression
	say "free=$((($space) >> 20))"
}

# check_space VOLUME: each node needs a journal, with a quota file of 1 MB.
check_space() {
	users=$(setting "filesystems.$1.nodes" | tr , ' ' | grep . ||
	    list_names nodes)
	has "$member" added.journals && [ "$value" -lt "$(say "$users" | wc -w)" ] &&
	    needs_proof "$1" || return 0
	need=$(($(fact "$member" added.journal_mb) + 1))
	on "$member" space "$(setting "filesystems.$1.mount")"
	[ "$(fact "$member" free)" -ge $need ] ||
	    die "the volume $1 needs $need MB for the journal of $new, and has" \
	    "$(fact "$member" free) MB free: remove files, or grow the volume"
}

# compare_journals PATH: a difference proves nothing while the volume is written.
compare_journals() {
	heads=$(fact "$member" added.heads)
	[ -n "$member" ] && [ "$heads" != "$(fact 1 added.heads)" ] || return 0
	on "$member" disk added "$1" none
	[ "$heads" != "$(fact "$member" added.heads)" ] ||
	    die "$new and $(name_of "$member") find different journals on $1, so" \
	    "one has a copy of the disk: give all hosts the same disk"
}

# Sets volumes to those that the node mounts, proofs to HOST:VOLUME, and unproven.
check_volumes() {
	volumes='' proofs='' unproven=''
	for fs in $(list_names filesystems); do
		is_listed "$new" "$(setting "filesystems.$fs.nodes")" || continue
		path=$(setting "filesystems.$fs.device")
		[ "$(setting "filesystems.$fs.auto")" != true ] || volumes="$volumes $fs"
		progress "Comparing the disk of the volume $fs"
		if [ -z "$joined" ] && state health | grep -E "^[a-z]* FS_(FROZEN|WRITES_HELD|STUCK|UNRESPONSIVE) $fs:" >&2; then
			die "the volume $fs takes no writes now, so the disk of $new cannot be proven"
		elif find_member "$fs"; then
			proofs="$proofs $member:$fs"
		elif needs_proof "$fs"; then
			die "$new may have a copy of $path: mount the volume $fs on a member, so that a write can prove the disk"
		else
			unproven="$unproven $fs"
		fi
		compare_disk "$member" "$path"
		plan_queue 1 added "$path" >>"$tmp/limits"
		case $unproven in
		*" $fs") compare_journals "$path" ;;
		*) check_space "$fs" ;;
		esac
		[ -n "$joined" ] || check_folder "$path" "$(setting "filesystems.$fs.mount")"
		grep -q '\.driver=reservation$' "$tmp/conf" || continue
		on 1 probe "$(setting cluster)" "$(setting "nodes.$new.id")" "$(fact 1 added.device)"
		! has 1 unreserved || die "$new cannot be fenced: $(fact 1 unreserved)"
		[ -n "$joined" ] || check_one_path 1 added "$path"
	done
}

# step_peek PATH OFFSET LENGTH
step_peek() {
	read_disk "$1" none
	timeout 60 "$DD" if="$device" of="$tmp/block" iflag=direct,skip_bytes skip="$2" bs="$3" count=1 status=none ||
	    die "$1 cannot be read: check the disk and its paths"
	say "block=$(checksum "$tmp/block")"
}

# change_scribble FOLDER ROUND: makes the file PROOF, and later overwrites it.
change_scribble() {
	if [ "$2" = 1 ]; then
		change_unscribble "$1" && timeout 60 "$DD" if=/dev/null of="$1/$PROOF" conv=excl status=none || return
		# With journaled data, fsync would write only to the journal.
		chattr -j "$1/$PROOF" 2>/dev/null
	fi
	head -c 16384 /dev/urandom >"$tmp/random" &&
	    timeout 60 "$DD" if="$tmp/random" of="$1/$PROOF" bs=16384 oflag=nofollow,nonblock conv=notrunc,fsync status=none &&
	    gfs map "$1/$PROOF" >"$tmp/map" && length=$(stat -f -c %S "$1") ||
	    die "$1/$PROOF cannot be written: see \"clustershell why fs\", and df"
	truncate -s "$length" "$tmp/random"
	say "block=$(checksum "$tmp/random")"
	say "length=$length"
	say "offset=$(awk 'NR == 2 { print $3 }' "$tmp/map")"
}

change_unscribble() { timeout 60 rm -f "$1/$PROOF"; }

# prove_volume HOST VOLUME: the second round finds a cache that keeps old blocks.
prove_volume() {
	progress "Proving that $new has the disk of the volume $2"
	path=$(setting "filesystems.$2.device") folder=$(setting "filesystems.$2.mount") writer=$1
	for round in 1 2; do
		on "$1" scribble "$folder" $round
		on 1 peek "$path" "$(fact "$1" offset)" "$(fact "$1" length)"
		[ "$(fact 1 block)" = "$(fact "$1" block)" ] ||
		    die "$new: $path lacks the block that $(name_of "$1") has written: it is a copy of the disk, or a cache hides writes; give all hosts the same disk, without a cache"
	done
	on "$1" unscribble "$folder"
	writer=''
}

# The members write their records at each change of the view, so a copy differs
# at the latest when the new node has joined.  Such a change can also come
# between our two reads.
compare_quorum_disk() {
	path=$(setting quorum.device.path)
	[ -n "$path" ] || return 0
	progress "Comparing the records on the quorum disk"
	for _ in 1 2 3; do
		each "$me 1" peek "$path" 0 1048576
		[ "$(fact 1 block)" != "$(fact "$me" block)" ] || return 0
	done
	die "$new: $path lacks the members' records: it is a copy of the quorum disk, or a cache hides writes; give all hosts the same disk, without a cache"
}

check_new_links() {
	port=$(setting transport.port) mode=both
	! has 1 running || mode=beside
	for link in $(seq "$(count_links 1)"); do
		theirs=$(address 1 "$link")
		case $theirs in tipc:*) continue ;; esac
		progress "Testing UDP port $port between $theirs and the members"
		on 1 links $mode "$port" "$theirs" $(addresses "$nodes" "$link") &
		pids=$!
		for h in $nodes; do
			on "$h" links beside "$port" "$(address "$h" "$link")" "$theirs" &
			pids="$pids $!"
		done
		await_steps "Open UDP port $port between $new and all nodes, in both directions, or choose the address with HOST=ADDRESS."
	done
	[ -z "$witness" ] || ! has "$witness" running ||
	    on 1 links connect "$(setting quorum.device.port)" "$(setting quorum.device.witness)" "$new"
}

check_watchdog() {
	reset=''
	for device in $(list_names fencing.devices); do
		[ -n "$joined" ] || [ "$(setting "fencing.devices.$device.driver")" != watchdog ] ||
		    ! is_set "fencing.devices.$device.targets.$new" || reset=yes
	done
	# A daemon that runs there may feed the watchdog.
	[ -z "$reset" ] || has 1 running || on 1 watchdog "$(encode "$tmp/last")"
	! has 1 unwatched || die "$new cannot use the cluster's watchdog: $(fact 1 unwatched)"
}

# step_warnings TEXT: prints the warnings of clusterd -n about this machine.  W085
# is about a password file, which the host gets later.
step_warnings() {
	decode "$1" >"$tmp/cluster.yaml" || return
	clusterd -M -f "$tmp/cluster.yaml" 2>/dev/null | grep -v '^finding=W085 ' || :
}

plan_add() {
	on 1 warnings "$(encode "$tmp/last")"
	say "The plan, for the cluster $(setting cluster):"
	if [ -z "$joined" ]; then
		[ -z "$proofs" ] || item "Write a random file to each mounted volume, and read it from the disk on $new."
		[ -z "$unproven" ] ||
		    item "Warning: no member writes to these volumes through mount.gfs, so an equal copy would pass: only the size, the WWID, the UUID and the journals of their disks were compared:$unproven."
		! has 1 running || item "Stop clusterd on $new, where it runs outside the cluster."
		[ -z "$counted" ] || has 1 state ||
		    item "Warning: this host replaces the node $new.  The former machine must be off, and must never start with its old files."
		item "Copy the configuration and the secrets to $new."
		[ -z "$reset" ] || plan_watchdog
		plan_addresses 1
	fi
	plan_change "$tmp/last"
	answers 1 finding | while IFS= read -r finding; do
		item "Warning on $new: $finding"
	done
	[ ! -e "$tmp/limits" ] || cat "$tmp/limits"
	[ "$votes" != 0 ] || item "Warning: $new has votes: 0 in the file, and stays without a vote."
	item "Start clusterd on $new, and enable it at boot."
	! has 1 direct || item "$new has no systemd: make it run clusterd at boot yourself."
	cmp -s "$tmp/first" "$tmp/last" ||
	    item "$new gets its vote in a second reload, after it has joined and mounted."
}

prepare_host() {
	read_conf "$tmp/last" || exit 1
	for proof in $proofs; do
		prove_volume "${proof%%:*}" "${proof#*:}"
	done
	progress "Copying the configuration and the secrets to $new"
	copied=yes
	! has 1 running || on 1 stop
	setting secret >"$tmp/secrets"
	while IFS= read -r file; do
		secret=$(encode "$file") || exit 1
		on 1 put "$file" 600 "$secret" "$(fact 1 finished)"
	done <"$tmp/secrets"
	[ -z "$reset" ] || on 1 systemd
	on 1 check "$(encode "$tmp/last")"
	on 1 put $CONF "$(stat -c %a "$conf")" "$(encode "$tmp/first")" replace
}

# await_node WORD...: waits on the new host, and shows its health if that fails.
await_node() {
	ask 1 wait "$@" && return
	try 1 health >&2
	die "$new has not joined, or lacks a volume"
}

step_health() { clustershell health || :; }

join_node() {
	progress "Starting clusterd on $new, and waiting until it has joined and mounted"
	[ -n "$joined" ] || launched=yes
	on 1 launch
	await_node quorum
	read_state || exit 1
	for fs in $volumes; do
		[ -n "$(state "node.$new.standby")" ] || await_node fs "$fs"
	done
	compare_quorum_disk
	launched=''
	on 1 enable
}

# A test can also fail on only one node, so a failure is left to the operator.
test_fence() {
	grep -q '^fencing\.devices\.[^.]*\.agent=' "$tmp/conf" || return 0
	progress "Testing the fence devices of $new"
	clustershell fence test "$new" >"$tmp/said" 2>&1 || say "$(cat "$tmp/said")
Warning: a fence test has failed.  If no node can fence $new, its failure blocks the volumes." >&2
}

# Undoes what must not stay, and tells what remains.
end_add() {
	if [ "$status" != 0 ] && [ -n "$run" ]; then
		[ -z "$writer" ] || ask "$writer" unscribble "$folder" || say "The file $folder/$PROOF may remain."
		[ -z "$launched" ] || ask 1 stop || say "clusterd may still run on $new." # add.3
		if ! read_state; then
			say "See \"clustershell nodes\" on a member for the state of $new."
		elif [ -z "$(state "node.$new.id")" ]; then
			say "The cluster is as it was.${copied:+  $new may have its secrets in $ETC${witness:+, and the witness may have the new file}.}"
		elif [ "$(state "node.$new.votes")" = 0 ]; then
			say "$new is a node without a vote, so quorum is as it was.  To undo that, type \"clustershell cluster remove $new\"."
		else
			say "$new is a node with a vote, and is $(state "node.$new.state")."
		fi
	fi >&2
	unlock_nodes
}

add_main() {
	[ $# = 1 ] || misuse "name one host"
	list_host "$1"
	begin_change
	progress "Checking the hosts"
	on 1 facts
	new=$(name_of 1) writer='' launched='' copied=''
	[ "$new" != "$own" ] || die "$new is the name of this node: run the command on another member"
	list_members "$new"
	check_machines "1 $nodes $witness"
	check_new_host
	check_name
	write_texts
	why=$(clustershell cluster facts --changes "$tmp/old" "$tmp/last" | print_values refused)
	[ -z "$why" ] || die "$new cannot be added while the cluster runs: $why"
	read_conf "$tmp/last" || exit 1
	check_volumes
	! is_set quorum.device.path || compare_disk "$me" "$(setting quorum.device.path)"
	compare_quorum_disk
	[ -n "$joined" ] || check_new_links
	check_watchdog
	plan_add

	at_exit=end_add unfinished="Remove the cause, and run the same command again: it continues."
	consent "$new" "1 $nodes $witness"
	[ -n "$joined" ] || prepare_host
	update_witness "$tmp/last"
	progress "Reloading the configuration with $new"
	reload_text "$tmp/first"
	join_node
	if ! cmp -s "$tmp/first" "$tmp/last"; then
		progress "Giving $new its vote"
		read_state && is_member "$new" || die "$new has left again: see \"clustershell why node $new\""
		reload_text "$tmp/last"
	fi
	test_fence
	clustershell status
}
