# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# `cluster create --keep-volume`: the parts that differ from create.sh.
#
# keep.1  Only a mount of the new cluster writes to the volume's disk.
# keep.2  The disk does not show an idle mount of the kernel, or a cluster that is
#         about to mount.  So each run needs the operator's word that the other
#         hosts are off, and --yes does not give it.
# keep.3  The keys are cleared only while no host has CONF, and the journals are
#         as the plan has found them.
# keep.4  The volume is not automatic, and no unit is enabled, until all nodes have
#         had it mounted at once.  A joining mount refuses a copy of the disk.
# keep.5  DRAFT has x-keep-volume, and stays beside CONF until the last step.

# step_former DISK FOLDER: finds what would mount the volume under another lock
# manager, also after the next boot.
step_former() {
	for unit in pacemaker dlm; do
		! has_systemd || ! { systemctl -q is-active $unit || systemctl -q is-enabled $unit; } 2>/dev/null ||
		    die "$unit.service could mount the volume with the kernel's gfs2: type systemctl disable --now $unit"
	done
	! (set +f && grep -qsxE 'dlm_controld|pacemakerd' /proc/[0-9]*/comm) ||
	    die "dlm_controld or pacemakerd runs, and could mount the volume with the kernel's gfs2: stop and disable it"
	for source in $(findmnt --fstab --evaluate -nro SOURCE -t gfs2 2>/dev/null); do
		[ "$(readlink -e "$source")" != "$(readlink -e "$1")" ] ||
		    die "/etc/fstab mounts the volume with the kernel's gfs2: remove that line"
	done
	say "hidden=$([ -e $CONF ] || ls -A "$2" 2>/dev/null | head -n 1)"
}

# change_unchanged DISK CONTENT HEADS: keep.3
change_unchanged() {
	need_planned "$1" "$2"
	[ "$(print_heads)" = "$3" ] && [ "$(volume_fact busy)" = false ] ||
	    die "the volume has been mounted or written since the plan: find that host, and switch it off"
}

# change_rekey DISK CONTENT HEADS CLUSTER UNRESERVED: the new reservation refuses
# the queued writes of former hosts, as the old one did.
change_rekey() {
	change_unchanged "$@"
	clear_keys "$4" "$1" "$5" || return
	[ -n "$5" ] || for action in register reserve; do
		timeout 60 clusterd-reserve $action "$4" 1 "$1" || return
	done
}

# keep.5
change_adopt() { [ -e $CONF ] || { text=$(encode $DRAFT) && change_put $CONF 644 "$text"; }; }
change_conclude() { rm -f $DRAFT && sync -d $ETC; }

change_mount() { clustershell wait quorum 120 >/dev/null && clustershell mount "$1" >/dev/null; }
change_unmount() { clustershell umount "$1" >/dev/null 2>&1; }

# change_automate VOLUME: reloads no other edit.
change_automate() {
	clustershell cluster facts --running >"$tmp/conf" || return
	[ "$(setting drift)" = false ] || [ "$(setting change | cut -d : -f 1)" = "filesystems.$1.auto" ] ||
	    die "$CONF has an edit that is not in force: reload or undo it"
	clustershell cluster edit $CONF auto "$1" true >"$tmp/edited" &&
	    change_put $CONF 644 "$(encode "$tmp/edited")" replace && clustershell reload >/dev/null
}

# Sets volume to the name in the lock table.
name_volume() {
	table=$(fact 1 data.locktable)
	volume=${table#*:}
}

# The lock table comes before the keys: under a wrong name, all keys look foreign.
check_kept_volume() {
	has 1 data.uuid || die "$(name_of 1): $disk holds no GFS2 volume: name the volume's disk, or leave out --keep-volume"
	[ -z "$recorded" ] || [ "$(fact 1 data.uuid)" = "$uuid" ] ||
	    die "an earlier run began with the volume $uuid: name its disk, or empty $ETC on all hosts"
	uuid=$(fact 1 data.uuid)
	check_same_disk "$nodes" data "$disk"
	name_volume
	first="Do that only when no host uses the volume, and after clearing a reservation; see \"Restore\" in clusterd-admin(7)."
	case $(fact 1 data.lockproto),$(fact 1 data.unclean) in
	fsck_* | *,) die "the volume on $disk is damaged, or its check was interrupted: run fsck.gfs --alone $disk
$first" ;;
	esac
	[ "$(fact 1 data.lockproto)" = lock_dlm ] && say "$table" | grep -qxE "$cluster:[A-Za-z0-9_][A-Za-z0-9_-]{0,29}" ||
	    die "the volume on $disk has the lock table \"$table\" and the protocol $(fact 1 data.lockproto), and the cluster needs $cluster:NAME and lock_dlm.
Give the cluster the name in that table, or type: gfs tune --alone -o lockproto=lock_dlm,locktable=$cluster:data $disk
$first"
	each "$nodes" former "$disk" "/srv/$volume"
}

check_journals() {
	for h in $nodes; do
		[ "$(fact "$h" data.unclean)" = 0 ] ||
		    die "the volume on $disk is in use, or awaits a replay ($(list_writers "$h" data "$UNCLEAN")).
If its cluster runs, type \"cluster add\" on one of its nodes.  If its hosts have failed, replay the journals: fsck.gfs -y --alone $disk
$first"
		[ "$(fact "$h" data.busy)" = false ] ||
		    die "$(name_of "$h"): the kernel has claimed $disk, perhaps for a mount in another namespace: unmount it, or reboot"
	done
	compare same "$nodes" data.heads "find different journals on $disk, so one has a copy of the disk, or another host writes to it: give all hosts the same disk, and switch the former hosts off"
}

# A mount judges the journals of mount.gfs (mmp.1), but not those of the kernel.
check_unmarked_journals() {
	for journal in $(seq 0 $(($(fact 1 data.journals) - 1))); do
		! fact 1 "data.journal.$journal.state" | grep -qxE "$UNCLEAN" || has 1 "data.journal.$journal.host" ||
		    die "journal $journal on $disk is damaged, or a host outside this cluster has used it: switch that host off, stop clusterd on all nodes, and run fsck.gfs --alone $disk"
	done
}

# A probe that fails has not read the keys, and a reservation may remain.
check_old_keys() {
	[ -z "$unreserved" ] || [ "$unreserved" = "$WAIVED" ] || die "$unreserved
Repair that; or add --no-reservations, if the disk is not reserved and needs no such fence."
}

# Two runs with different hosts would make two clusters on one volume.
check_all_named() {
	for h in $hosts; do
		has "$h" text || continue
		read_text "$h"
		for member in $(list_names nodes); do
			for other in $nodes ''; do
				[ "$(name_of "$other")" != "$member" ] || break
			done
			[ -n "$other" ] || die "an earlier run began with $member: name that host too, or stop clusterd and empty $ETC and /var/lib/clusterd on all hosts of that run"
		done
		[ -z "$finished" ] || [ "$(list_names nodes | wc -l)" = "$size" ] ||
		    die "$(name_of "$h") began a cluster with fewer nodes: name only $(list_names nodes | xargs), and use \"cluster add\" afterwards"
		[ -z "$finished" ] || [ -n "$witness" ] || ! is_set quorum.device.witness ||
		    die "an earlier run began with a witness: add --witness $(setting quorum.device.witness)"
		! is_set "filesystems.$volume.auto" || proven=yes
	done
}

plan_keeping() {
	item "Keep the volume \"$volume\" on $(describe_disk).  Last used: $(list_writers 1 data 'clean|replayed' | grep . || say never)."
	if has 1 unreserved; then
		item "The disk's reservation keys cannot be read, so they may remain."
	else
		item "Clear all old reservation keys from the disk."
	fi
	[ -n "$unreserved" ] || item "Reserve the disk.  No write has tested the fence: try it as clusterd-fencing(7) says."
	[ "$(fact 1 data.journals)" -ge "$size" ] ||
	    item "Add journals to the volume's $(fact 1 data.journals), until each node has one.  That takes free space."
	item "Mount the volume on one node after the other, and then set auto: true."
	item "Warning: the new configuration has no services, so a unit that is" \
	    "enabled, or that retries its start, would use the data on all nodes" \
	    "at once.  First mask such units.  If you have the former $ETC," \
	    "follow \"Restore\" in clusterd-admin(7) instead."
}

# keep.2
confirm_others_off() {
	say "Every other host that has used this volume must be off, and must never start"
	say "again with its old cluster or its mounts.  It would corrupt the volume."
	[ -z "$alone" ] || return 0
	answer=''
	[ -n "$yes" ] || prompt 'Type off if that is so: '
	[ "$answer" = off ] || refuse "the other hosts are not confirmed off; a script needs --others-off"
}

replace_keys() {
	prove_disks
	make_quorum_disk
	set -- "$disk" "$(fact 1 data.content)" "$(fact 1 data.heads)"
	progress "Replacing the old reservation keys, if any"
	each "$(without 1 "$nodes")" unchanged "$@"
	on 1 rekey "$@" "$cluster" "$unreserved"
}

# keep.4.  The lowest id is sure to have a journal, and adds those of the others.
mount_in_turn() {
	on 1 facts && read_text 1
	order=$(for h in $nodes; do say "$(setting "nodes.$(name_of "$h").id") $h"; done | sort -n | cut -d ' ' -f 2)
	for h in $order; do
		progress "Mounting the volume on $(name_of "$h")"
		(on "$h" mount "$volume") || undo_mounts
	done
	(each "$nodes" wait fs "$volume") || undo_mounts
}

undo_mounts() {
	for h in $nodes; do
		ask "$h" unmount "$volume" 2>/dev/null
	done
	die "If the nodes have different disks, the first one may have the copy, so the volume was unmounted wherever possible.
To start over with other options, stop clusterd and empty $ETC and /var/lib/clusterd on all hosts."
}

keep_volume() {
	proven=''
	check_kept_volume
	check_all_named
	if [ -z "$finished" ]; then
		check_disk data "$disk"
		check_journals
		plan_cluster
	else
		check_recorded_hosts
		check_unmarked_journals
		on 1 probe "$cluster" 1 "$disk"
		plan_rest
	fi
	confirm_others_off
	consent "$cluster" "$hosts"
	if [ -z "$finished" ]; then
		write_drafts
		replace_keys
	fi
	each "$hosts" adopt
	start_hosts launch
	[ -n "$proven" ] || mount_in_turn
	progress "Making the volume automatic, and enabling clusterd at boot"
	on 1 wait quorum
	on 1 automate "$volume"
	each "$nodes" wait fs "$volume"
	each "$witness" enable -w
	each "$nodes" enable
	each "$hosts" conclude
	try 1 status
}
