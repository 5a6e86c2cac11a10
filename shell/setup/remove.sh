# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster remove`, on another member.  $leaver is the node's name, and $machine
# its host, or empty.  No run keeps a record: each finds the remaining work in
# the facts.  members.sh and main.sh have more invariants.
#
# remove.1  A machine is stopped or erased only if its own file and addresses
#           make it that node.  It must also run the member's incarnation or, if
#           the node is no member, have the cluster's key.
# remove.2  A node is stopped only when the daemon has quorum without it.
# remove.3  The entry goes only when no fence of the node is open, and the node
#           is stopped over ssh, proven off, or off by the operator's word.
# remove.4  The reservation keys go after the entry: a node that can still join
#           would register again.  No other id's key is removed.
# remove.5  The files that identify the machine are erased last.
# remove.6  No machine is erased while a service that it may run is down.

# Sets self_name, keyfile and identity.
read_identity() {
	clustershell cluster facts $CONF --here >"$tmp/conf" 2>/dev/null
	self_name=$(setting self) keyfile=$(setting secret | head -n 1)
	identity="$(setting cluster) $self_name $(setting "nodes.$self_name.id")"
}

step_identify() {
	read_identity
	say "is.node=$self_name"
	say "is.identity=$identity"
	say "is.key=$(checksum "$keyfile")"
	read_state 2>/dev/null
	say "is.incarnation=$(state "node.$(state self).incarnation")"
}

# need_identity IDENTITY KEY: remove.1
need_identity() {
	read_identity
	[ "$identity" = "$1" ] && [ "$(checksum "$keyfile")" = "$2" ] ||
	    die "this is not the machine of the plan any more, so it is left alone"
}

# Without systemd, a volume stays in the mount table after its processes have ended.
list_mounts() {
	for fs in $(list_names filesystems); do
		dir=$(setting "filesystems.$fs.mount")
		! findmnt -t fuse.gfs,fuseblk.gfs,gfs2 -M "$dir" >/dev/null || say "$dir"
	done
}

# Units that wait for a volume would start when its mount unit is removed.
cancel_units() {
	has_systemd || return 0
	(set +f && grep -lsx Type=clusterd /run/systemd/generator.late/*.mount) |
	    sed 's,.*/,,' | xargs -r -d '\n' systemctl stop --
}

# change_retire IDENTITY KEY: only a mount without processes fails at once.
change_retire() {
	need_identity "$@"
	change_stop && cancel_units && list_mounts >"$tmp/mounts" || exit 1
	while IFS= read -r dir; do
		timeout 30 stat -f "$dir" >/dev/null 2>&1
		[ $? = 1 ] || die "$dir is still mounted, although clusterd has ended: unmount it, or reboot"
	done <"$tmp/mounts"
}

# A password file outside $ETC may serve other programs, too.
list_own_secrets() {
	setting secret | grep -v /\\.\\./ | grep -e "^$ETC/" -e '/reload\.secret$' | grep -vxF "$keyfile"
}

# change_erase IDENTITY KEY: the machine may be another cluster's witness.
change_erase() {
	need_identity "$@"
	! is_running clusterd || die "clusterd has been started again, so nothing is erased"
	{ say $CONF && setting secret; } | xargs -d '\n' readlink -f -- >"$tmp/targets"
	list_mounts | xargs -r -d '\n' umount -l && mount.clusterd -u &&
	    mkdir -p /var/lib/clusterd &&
	    find /var/lib/clusterd/ -mindepth 1 -maxdepth 1 ! -name 'witness*' -exec rm -rf {} + &&
	    find $ETC/ ! -type d \( -name 'cluster.yaml.*' -o -name '*.part' \) -delete &&
	    list_own_secrets | xargs -d '\n' rm -f -- "$keyfile.new" $DRAFT "$UPGRADING" /run/clusterd/alerts &&
	    sync -f /var/lib/clusterd $ETC &&
	    rm "$keyfile" $CONF && sync -d $ETC || exit 1 # remove.5
	say "kept=$(while IFS= read -r file; do
		[ ! -e "$file" ] || say "$file"
	done <"$tmp/targets" | sort -u | paste -sd ' ')"
	! has_systemd || systemctl daemon-reload
}

# change_unregister CLUSTER ID DISK VICTIM
change_unregister() { timeout 120 clusterd-reserve remove "$@"; }

# name_node WORD: sets leaver and ids.  A removed name may have had several ids.
name_node() {
	for leaver in $(list_names nodes); do
		ids=$(setting "nodes.$leaver.id")
		case ,$leaver,$(setting "nodes.$leaver.full_name"),$(setting "nodes.$leaver.links"), in
		*,"$1",*) return ;;
		esac
	done
	leaver=$1 ids=$(state former | awk -v name="$1" '$1 == name { print $2 }')
	[ -n "$ids" ]
}

is_configured() { is_set "nodes.$leaver.id"; }
leaver_state() { state "node.$leaver.$1"; }

is_silent() {
	case $(leaver_state state) in held | joining) return 1 ;; esac
	! is_member "$leaver" && [ "$(leaver_state links_up)" = 0 ]
}

has_ended() { read_state && is_silent; }

ask_identity() {
	ask "$1" facts 2>"$tmp/unreached.$1" && same_version "$(fact "$1" version)" @VERSION@ &&
	    on "$1" identify
}

# judge_machine HOST: remove.1.  Sets machine, or adds the reason to doubt.
judge_machine() {
	if ! has "$1" version; then
		why="does not answer over ssh$(tail -n 1 "$tmp/unreached.$1" | tr -d '\r' | sed 's/..*/ (&)/')"
	elif ! has "$1" is.identity; then
		why="has clusterd $(fact "$1" version), not @VERSION@"
	elif ! has "$1" is.node; then
		why="is no node by its $CONF and its addresses"
	elif ! say "$ids" | sed "s/^/$cluster $leaver /" | grep -qxF "$(fact "$1" is.identity)"; then
		why="is another node (cluster, name and id: $(fact "$1" is.identity))"
	elif is_member "$leaver"; then
		why="does not run the daemon that is the member $leaver"
		[ "$(fact "$1" is.incarnation)" != "$(leaver_state incarnation)" ] || machine=$1
	else
		why="has another key"
		[ "$(fact "$1" is.key)" != "$(checksum "$keyfile")" ] || machine=$1
	fi
	doubt="${doubt:+$doubt, and }$(fact "$1" ssh) $why"
	[ -n "$machine" ]
}

# A name that a machine gives itself counts only for that machine: the node of that
# name may be a successor, or belong to another cluster.
find_leaver() {
	machine='' doubt='' cluster=$(setting cluster) first=''
	ask_identity 1
	if name_node "$(fact 1 ssh)"; then
		judge_machine 1 || first=$(setting "nodes.$leaver.links" | cut -d , -f 1)
	elif has 1 is.node && name_node "$value"; then
		judge_machine 1 ||
		    die "$doubt, so it is not this cluster's $leaver: to erase that machine, see \"Take a cluster apart\" in clusterd-admin(7)"
	else
		die "the cluster has no node $(fact 1 ssh): name one of $(list_names nodes | xargs)"
	fi
	[ "$leaver" != "$own" ] || die "$leaver is this node: run the command on another member"
	case $first in '' | tipc:* | "$(fact 1 ssh)") return ;; esac
	list_host "$first"
	ask_identity $count
	judge_machine $count
}

# remove.3.  The cluster lock may wait for a fence, too.
check_fences() {
	node=$(grep -v '=done$' "$tmp/state" | sed -n 's/^node\.\([^.]*\)\.fence=..*/\1/p' | head -n 1)
	[ -z "$node" ] && [ "$(state status.fence_pending)" = 0 ] ||
	    die "the fence of ${node:=NODE} is not finished, and this command never confirms one: let that node rejoin, or switch it off and type \"clustershell --yes fence confirm $node\""
}

# remove.3.  Sets proof for a node without a machine.  The state "fenced" implies
# that the node has not joined since that fence.
check_leaver() {
	# The attempts to log in may have taken long.
	read_state || exit 1
	check_fences
	[ -z "$machine" ] || return 0
	is_silent ||
	    die "$leaver runs, but $doubt: name its [USER@]HOST; or type \"clustershell --yes node $leaver leave\", switch the machine off, and add --switched-off"
	case $(leaver_state state),$(leaver_state evidence),$(setting fencing.power_on) in
	fenced,power, | fenced,power,false) proof="a fence device has switched it off" && return ;;
	fenced,manual,*) proof="an operator has confirmed that it is off" && return ;;
	fenced,fabric,*) why="it is only cut off from the disks" ;;
	fenced,power,* | fenced,watchdog,*) why="its fence restarts a machine" ;;
	*) why="no fence has proven that it is off" ;;
	esac
	proof="you have said that it is off"
	[ -n "$switched_off" ] ||
	    die "$leaver may still run: $why; $doubt.  Name its [USER@]HOST; or switch the machine off, and add --switched-off"
}

# Sets obstacle if a pair cannot have two_node.
offer_two_node() {
	clustershell cluster facts "$tmp/last" | print_values warning >"$tmp/warned"
	grep -q '^W052 ' "$tmp/warned" || return 0 # an even split stops the cluster
	if clustershell cluster edit "$tmp/last" two_node true >"$tmp/pair" 2>/dev/null; then
		obstacle=$(clustershell cluster facts "$tmp/pair" | print_values warning | grep -vxFf "$tmp/warned")
		[ -n "$obstacle" ] || mv "$tmp/pair" "$tmp/last"
	else
		obstacle="it needs a fence device for both nodes, and no watchdog"
	fi
}

# Writes the texts of the two reloads to $tmp/voteless and $tmp/last.
prepare_texts() {
	set -- votes "$leaver" 0
	[ "$(setting "nodes.$leaver.votes")" = 0 ] || set -- "$@" two_node false
	clustershell cluster edit "$tmp/file" "$@" pending "$leaver" 0 >"$tmp/voteless" &&
	    clustershell cluster edit "$tmp/voteless" remove "$leaver" >"$tmp/last" || exit 1
	offer_two_node
	why=$(clustershell cluster facts --changes "$tmp/old" "$tmp/last" | print_values refused)
	[ -z "$why" ] || die "$leaver cannot be removed while the cluster runs: $why"
}

# Sets voters and absent.  Needs the facts of $tmp/last.
check_remaining_votes() {
	[ "$(state quorum.set_by_operator)" != true ] ||
	    die "commands have overridden the file's votes or options, so the plan would not hold: see \"clustershell quorum options\", write them into $conf, and type \"clustershell quorum reset\""
	total=$(setting quorum.device.votes | grep . || say 0) present=0 voters=0
	[ "$(state quorum.device_voting)" != true ] || present=$total
	for node in $(list_names nodes); do
		votes=$(setting "nodes.$node.votes")
		total=$((total + votes)) voters=$((voters + (votes > 0)))
		is_member "$node" || absent="${absent:+$absent }$node"
		! is_member "$node" || [ -n "$(state "node.$node.standby")" ] || present=$((present + votes))
	done
	[ $((2 * present)) -gt "$total" ] ||
	    die "without $leaver, only $present of $total votes would be in service, which is no quorum: first start or resume the other nodes, or remove those that are dead"
	is_member "$leaver" || [ -z "$had_device" ] || is_set quorum.device.votes ||
	    die "$own has quorum only by the quorum device, which a single node cannot keep: first start $leaver, or add another node"
}

# Lists a host, its id and a volume in each line of $tmp/reserved.
find_reserved_disks() {
	: >"$tmp/reserved"
	reservation=$(sed -n 's/^fencing\.devices\.\(.*\)\.driver=reservation$/\1/p' "$tmp/conf")
	[ -n "$reservation" ] || return 0
	for fs in $(list_names filesystems); do
		node=$own h=$me
		case ,$(setting "filesystems.$fs.nodes"), in
		,, | *,"$own",*) ;;
		*)
			for node in $(setting "filesystems.$fs.nodes" | tr , ' ') ''; do
				is_member "$node" && list_member "$node" && break
			done
			[ -n "$node" ] ||
			    die "no member that has the volume $fs answers over ssh, so the key of $leaver would stay there: start one, or run the command on one"
			h=$count
			;;
		esac
		say "$h $(setting "nodes.$node.id") $fs" >>"$tmp/reserved"
	done
}

# remove.6 also holds after an interrupted run.  Sets allowed.
check_work() {
	survey "$machine" "$leaver"
	[ -z "$obstacles" ] || die "refused: $obstacles"
	allowed=$(for name in $(list_names services); do
		! may_run "$name" "$leaver" || say "$name"
	done)
	stay_up "$allowed" "$(leaver_state standby | sed "s/..*/$WATCH/")" ||
	    die "service $down is down, and may need $leaver: start or resume" \
	    "that node, repair the service, or type" \
	    "\"clustershell service $down stop\""
}

warn_of_losses() {
	sed "/^job\\.$leaver=/d; s/^[^=]*=//" "$tmp/jobs" >"$tmp/others"
	{ list_jobs "$leaver"; found "$machine" job; } | grep -vxFf "$tmp/others" |
	    plan_list "Warning: no other node waits for these jobs; enable them on one"
	found "$machine" scrub |
	    plan_list "Warning: these scrubs end; enable them on another node"
}

plan_entry() {
	[ -n "$machine" ] || item "Do not stop $leaver, since $proof."
	[ -z "$machine" ] || item "Put $leaver in standby: its services move, and its volumes are unmounted."
	if [ -n "$machine" ]; then
		found "$machine" moving | plan_list "These services move"
		found "$machine" guest | plan_list "These of them migrate"
		found "$machine" unit | plan_list "These units stop for good"
		list_jobs "$leaver" | plan_list "These jobs end there"
		warn_of_losses | tee "$tmp/losses"
	fi
	item "Take its vote, by a first reload."
	[ -z "$machine" ] || item "Stop and disable clusterd on $(fact "$machine" ssh)."
	plan_change "$tmp/last"
	clustershell cluster facts "$tmp/last" >"$tmp/planned"
	if [ "$voters" = 2 ] && [ "$survives" = 0 ]; then
		item "The failure of one of the two remaining nodes then stops the cluster.  A pair needs a witness, a quorum disk or two_node; see \"Keep quorum with two nodes\" in clusterd-admin(7).${obstacle:+  This command does not set two_node: $obstacle}"
	elif [ "$(look_up "$tmp/planned" quorum.two_node)" = true ]; then
		item "With two_node, the fence decides which node of the pair continues.  A witness or a quorum disk is safer."
	fi
	[ -z "$had_device" ] || [ -n "$(look_up "$tmp/planned" quorum.device.votes)" ] ||
	    item "A single node has no quorum device.  Release $had_device as in \"Take a cluster apart\" in clusterd-admin(7)."
}

plan_removal() {
	say "The plan, for the removal of $leaver from the cluster $cluster:"
	if is_configured; then
		plan_entry
	else
		item "Keep $conf, which has no node $leaver any more."
		[ -z "$witness" ] || item "Copy that file and the key to the witness, and restart the witness."
		[ -z "$machine" ] || item "Stop and disable clusterd on $(fact "$machine" ssh)."
	fi
	[ ! -s "$tmp/reserved" ] || item "Remove its reservation key from the disks of: $(cut -d ' ' -f 3 "$tmp/reserved" | xargs)."
	! grep -qE '^fencing\.devices\.[^.]*\.agent=(.*/)?fence_(scsi|mpath)$' "$tmp/conf" ||
	    item "Warning: the fence agent's key of $leaver stays on the disks: remove it as clusterd-reserve(8) says."
	[ -n "$machine" ] || return 0
	item "ERASE its configuration, secrets and state on $(fact "$machine" ssh)."
	item "Release its mount points.  Disable the units that use them or belong to a service: they could start there, and write to the local disk."
	! grep -q '\.driver=watchdog$' "$tmp/conf" || item "Leave the watchdog's settings of systemd there: sleep.target stays masked."
}

on_machine() { on "$machine" "$1" "$(fact "$machine" is.identity)" "$(fact "$machine" is.key)"; }

# remove.2.  The new votes count from the next view on.
is_spare() { clustershell node "$leaver" standby >/dev/null 2>"$tmp/said"; }

stop_leaver() {
	[ -n "$machine" ] || return 0
	! is_member "$leaver" || await is_spare || die "$leaver is not stopped: $(cat "$tmp/said")"
	progress "Stopping clusterd on $leaver"
	on_machine retire
}

remove_entry() {
	unfinished="$leaver is still a node, perhaps in standby.  $again; or, to keep the node, type: clustershell node $leaver resume"
	check_leaver
	if [ -n "$machine" ]; then
		progress "Moving the services of $leaver, and unmounting its volumes"
		check_work
		vacate "$machine" "$leaver" --ignore-quorum || exit 1
	fi
	unfinished="$leaver is still a node, but may be in standby, stopped, and without its vote.  Failures of nodes that the cluster survives without that vote: $(clustershell cluster facts "$tmp/voteless" | print_values survives).  $again; or keep the node, as \"Removing a node\" in clusterd-setup(8) says."
	progress "Taking the vote of $leaver"
	reload_text "$tmp/voteless"
	need_services "$allowed"
	stopped=yes
	stop_leaver
	[ -z "$machine" ] || await has_ended ||
	    die "$leaver is still heard: another machine may have its files and addresses"
	check_leaver
	need_services "$allowed"
	vacated=''
	progress "Removing $leaver from $conf"
	reload_text "$tmp/last"
}

# remove.4
remove_keys() {
	[ -s "$tmp/reserved" ] || return 0
	need_lock
	lio=$(setting "fencing.devices.$reservation.lio" | sed -n 's/^true$/lio/p')
	for id in $ids; do
		! grep -qx "nodes\\.[^.]*\\.id=$id" "$tmp/conf" || continue
		while read -r h executor fs <&3; do
			progress "Removing the key of $leaver from the disk of $fs"
			on "$h" unregister "$cluster" "$executor" "$(setting "filesystems.$fs.device")" "$id" ${lio:+"$lio"}
		done 3<"$tmp/reserved"
	done
	clustershell fence test "$reservation" >/dev/null ||
	    say "Warning: the test of the reservations has failed; see: clustershell health"
}

erase_leaver() {
	if [ -z "$machine" ]; then
		say "No machine is erased, since $doubt."
		say "Unless it was erased before, the machine of $leaver keeps its secrets: $secrets.  Never start it with them, and change them: see \"Remove a dead node\" in clusterd-admin(7)."
		return
	fi
	progress "Erasing the configuration, the secrets and the state of $leaver"
	on_machine erase
	! has "$machine" kept || say "Other programs may use these files, so they stay there with their secrets: $value"
}

# None of these steps needs another, so a failure does not end the run.
remove_remains() {
	unfinished="$leaver is no node any more.  $again."
	left=''
	(remove_keys) || left="its reservation keys"
	(update_witness "$tmp/old") || left="${left:+$left; }its entry on the witness"
	(erase_leaver) || left="${left:+$left; }its secrets and state"
	[ -z "$left" ] || die "These parts of $leaver may remain: $left."
}

has_returned() { read_state && is_member "$leaver"; }

end_removal() {
	[ -z "$stopped" ] || ! owes_service ||
	    { ask "$machine" start && await has_returned; }
	give_back >&2
	unlock_nodes
}

remove_main() {
	switched_off='' obstacle='' allowed='' stopped=''
	for word; do
		case $word in --switched-off) switched_off=yes ;; *) list_host "$word" ;; esac
	done
	[ $count = 1 ] || misuse "name one host"
	! read_state 2>/dev/null || [ "$(state quorum.quorate)" != true ] || check_fences
	begin_change
	find_leaver
	secrets=$(setting secret | paste -sd ' ')
	had_device=$(setting quorum.device.witness)$(setting quorum.device.path)
	if is_configured; then
		check_edits
		check_leaver
		prepare_texts
		read_conf "$tmp/last" || exit 1
		check_remaining_votes
	elif clustershell cluster facts "$tmp/file" | grep -q "^nodes\\.$leaver\\.id="; then
		die "$leaver is only in an edit of $conf that is not in force: undo that edit"
	fi
	list_witness
	compare unique "$machine $witness" machine "are one machine, so the witness would lose its key: first move the witness"
	find_reserved_disks
	read_conf "$tmp/old" || exit 1
	[ -z "$machine" ] || ! is_configured || check_work
	plan_removal
	at_exit=end_removal
	consent "$leaver" "$me $machine $witness $(cut -d ' ' -f 1 "$tmp/reserved" | grep -vx "$me")"

	# Once the entry is gone, an address leads only to a machine, and not to a node.
	again=$(fact "${machine:-none}" ssh | grep . || say "$leaver")
	again="Remove the cause, and type \"clustershell cluster remove ${login:+$login@}$again\""
	if is_configured; then remove_entry; else stop_leaver; fi
	remove_remains
	say "$leaver is removed."
	[ ! -e "$tmp/losses" ] || cat "$tmp/losses"
	clustershell status
}
