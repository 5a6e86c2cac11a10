#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The OCF resource agent ocf:clusterd:Volume; see clusterd-pacemaker(7).
#
# volume.1  The agent never runs a checker.  The mount replays the journals.
# volume.2  The resource is stopped only when the folder has no mount of the
#     volume and the mount's processes have exited.  These outlive an unmount
#     while a container has the volume, and another node may mount a local
#     volume as soon as the stop has returned.
# volume.3  Only a child with a time limit sends requests to the mount, because
#     a caller of a hung mount cannot be killed.
# volume.4  The agent leaves another volume on the folder alone.  A mount whose
#     device cannot be compared counts as ours, since a disk can vanish.
# volume.5  The agent recognizes a mount that it has started without reading the
#     disk, which may hang.  Only a child with a time limit reads it for others.

PATH=${PATH:-/usr/bin:/bin}:/usr/sbin/:/sbin
LC_ALL=C
export PATH LC_ALL

SUCCESS=0 FAILED=1 UNIMPLEMENTED=3 NOT_INSTALLED=5 MISCONFIGURED=6 STOPPED=7

device=${OCF_RESKEY_device:-}
dir=${OCF_RESKEY_directory:-}
options=${OCF_RESKEY_options:-}

print_metadata() {
	cat <<-EOF
	<?xml version="1.0"?>
	<!DOCTYPE resource-agent SYSTEM "ra-api-1.dtd">
	<resource-agent name="Volume" version="@VERSION@">
	<version>1.0</version>
	<longdesc lang="en">Mounts a GFS2 volume with mount.gfs, on one node at a time or as a clone. The agent never runs fsck: the mount replays the journal of a failed node. A stop terminates the programs that use the mount point. See clusterd-pacemaker(7).</longdesc>
	<shortdesc lang="en">Mounts a GFS2 volume with mount.gfs</shortdesc>
	<parameters>
	<parameter name="device" required="1"><longdesc lang="en">The volume's device, by a name that is the same on all nodes: a path, UUID=... or LABEL=...</longdesc><shortdesc lang="en">Device</shortdesc><content type="string"/></parameter>
	<parameter name="directory" required="1" unique="1"><longdesc lang="en">The absolute path of the mount point. The agent creates a missing directory.</longdesc><shortdesc lang="en">Mount point</shortdesc><content type="string"/></parameter>
	<parameter name="options"><longdesc lang="en">Options of mount.gfs(8), separated by commas.</longdesc><shortdesc lang="en">Mount options</shortdesc><content type="string" default=""/></parameter>
	</parameters>
	<actions>
	<action name="start" timeout="180s"/>
	<action name="stop" timeout="120s"/>
	<action name="monitor" timeout="60s" interval="10s" depth="0"/>
	<action name="validate-all" timeout="20s"/>
	<action name="meta-data" timeout="5s"/>
	</actions>
	</resource-agent>
	EOF
}

# fail STATUS TEXT: pacemaker shows the text with the failed action.
fail() {
	printf 'ocf-exit-reason:%s\n' "$2" >&2
	exit "$1"
}

# Sets now, in seconds since the boot.
read_clock() {
	read -r now _ </proc/uptime
	now=${now%.*}
}

# has_time PERCENT: true until that share of the action's timeout has passed.
# Sets left, in seconds.
has_time() {
	read_clock
	left=$((began + ${OCF_RESKEY_CRM_meta_timeout:-60000} * $1 / 100000 - now))
	[ "$left" -gt 0 ]
}

# run_until PERCENT COMMAND...: volume.3.  A pipe would outlast the limit.
run_until() {
	has_time "$1" || left=1
	shift
	timeout -s KILL "$left" "$@" >/dev/null
} 2>/dev/null

# True if the uppermost mount on the folder is a volume; sets number and source.
find_mount() {
	found=$(DIR=$dir awk '
	    function decode(s) {
		gsub(/\\040/, " ", s)
		gsub(/\\011/, "\t", s)
		return s
	    }
	    decode($5) == ENVIRON["DIR"] {
		for (i = 7; $i != "-"; i++)
			continue
		top = $(i + 1) ~ /^fuse(blk)?\.gfs$/ ? $3 " " decode($(i + 2)) : ""
	    }
	    END { print top }' /proc/self/mountinfo) ||
	    fail $FAILED "cannot read /proc/self/mountinfo"
	number=${found%% *} source=${found#* }
	[ -n "$found" ]
}

# identify PATH: prints the same text for all names of a device or an image.
identify() {
	if [ -b "$1" ]; then
		stat -Lc %t:%T "$1"
	elif [ -e "$1" ]; then
		stat -Lc %d-%i "$1"
	fi
}

# Prints the argument UUID=... or LABEL=... of the mount's server, if it has the
# same kind of name as device.  The server's lock file has its pid, and number.
print_server_tag() {
	minor=${number#*:}
	for pid in $(list_servers); do
		! grep -qsE "^. . $pid +$((minor % 256 | minor / 256 << 20)) " /run/mount.gfs/* ||
		    tr '\0' '\n' <"/proc/$pid/cmdline" | grep -m 1 "^${device%%=*}="
	done 2>/dev/null
}

# normalize NAME: prints a UUID in lower case, as blkid does.
normalize() {
	case $1 in
	UUID=*) printf 'UUID=%s\n' "$(printf %s "${1#*=}" | tr A-F a-f)" ;;
	*) printf '%s\n' "$1" ;;
	esac
}

# True if the superblock has another UUID or label than ours.
disk_has_other_tag() {
	# shellcheck disable=SC2016 # the child expands it
	run_until 10 sh -c 'tag=$(blkid -p -o value -s "${1%%=*}" "$2") &&
	    [ -n "$tag" ] && [ "$tag" != "${1#*=}" ]' sh "$ours" "$source"
}

# volume.4, volume.5
has_other_volume() {
	find_mount && [ "$source" != "$device" ] || return 1
	case $device in
	/*)
		ours=$(identify "$device") theirs=$(identify "$source")
		;;
	*)
		ours=$(normalize "$device") theirs=$(normalize "$(print_server_tag)")
		[ -n "$theirs" ] || ! disk_has_other_tag || return 0
		;;
	esac
	[ -n "$ours" ] && [ -n "$theirs" ] && [ "$ours" != "$theirs" ]
}

# Prints the processes of the folder's mount.  Only root can open their lock file.
list_servers() {
	grep -lsxE 'mount\.(fuse\.)?gfs2?' /proc/[0-9]*/comm | cut -d / -f 3 |
	    while read -r pid; do
		grep -qszxF -- "$dir" "/proc/$pid/cmdline" &&
		    find "/proc/$pid/fd" -lname '/run/mount.gfs/*' 2>/dev/null |
		    grep -q . && echo "$pid"
	done
}

# Prints the processes that use the folder; fuser(1) would ask the mount.  A
# container may have another file system under the same path.
list_users() {
	pattern=$(printf '%s\n' "$dir" | sed 's/[][*?]/\\&/g')
	mapped=$(printf '%02x:%02x' "${number%:*}" "${number#*:}")
	{
		find /proc/[0-9]*/cwd /proc/[0-9]*/root /proc/[0-9]*/fd \
		    -lname "$pattern" -o -lname "$pattern/*"
		grep -lE "^([^ ]+ ){3}$mapped " /proc/[0-9]*/maps
	} 2>/dev/null | cut -d / -f 3 | sort -u | while read -r pid; do
		[ "$pid" != 1 ] && [ "$pid" != $$ ] &&
		    grep -qsE "^[0-9]+ [0-9]+ $number " "/proc/$pid/mountinfo" &&
		    echo "$pid"
	done
}

# await_exit LIST PERCENT [SIGNAL]: true when the function LIST prints nothing.
await_exit() {
	while pids=$($1); [ -n "$pids" ]; do
		# shellcheck disable=SC2086 # a list
		[ $# -eq 2 ] || kill -s "$3" $pids 2>/dev/null
		has_time "$2" || return 1
		sleep 0.1
	done
}

# terminate LIST: a stopped process must continue to handle the signal.
terminate() {
	for pid in $($1); do
		echo "$dir: terminating process $pid ($(cat "/proc/$pid/comm"))"
		kill -s TERM "$pid"
		kill -s CONT "$pid"
	done 2>/dev/null
}

# The server's parent is spared: it frees the programs that wait for the server.
kill_server() {
	pids=$(list_servers)
	parents=$(for pid in $pids; do grep -s ^PPid: "/proc/$pid/status"; done)
	for pid in $pids; do
		! echo "$parents" | grep -qw "$pid" || continue
		echo "$dir: killing process $pid; the next mount replays its journal"
		kill -s KILL "$pid"
	done 2>/dev/null
}

# Sets why if the result is FAILED.
check_state() {
	! has_other_volume || return $STOPPED
	if ! find_mount; then
		[ -n "$(list_servers)" ] || return $STOPPED
		why="$dir is not mounted, but its mount.gfs still runs"
		return $FAILED
	fi
	# The server answers statfs(2) itself, also while it waits for a fence.
	run_until 75 stat -f "$dir"
	case $? in
	0) return $SUCCESS ;;
	1) why="the mount on $dir is dead or withdrawn; the system log has the cause" ;;
	*) why="the mount on $dir does not answer; see clustershell -c health" ;;
	esac
	return $FAILED
}

stop_volume() {
	! has_other_volume || return $SUCCESS
	if find_mount; then
		terminate list_users
		await_exit list_users 15 || await_exit list_users 25 KILL
	fi
	# -l also detaches the mounts below the folder.
	! find_mount || run_until 60 umount.gfs -l "$dir"
	terminate list_servers
	await_exit list_servers 75 || kill_server
	# clusterd may have restored a dead mount meanwhile.
	! find_mount || run_until 85 umount.gfs -l "$dir"
	await_exit list_servers 90 ||
	    fail $FAILED "mount.gfs of $dir cannot be killed, and may still write to $device"
	! find_mount || fail $FAILED "cannot unmount $dir; umount $dir prints the cause"
}

start_volume() {
	! has_other_volume ||
	    fail $FAILED "$dir has $source mounted, not $device; unmount it"
	check_state
	case $? in
	"$SUCCESS") return $SUCCESS ;;
	"$FAILED") stop_volume ;;
	esac
	case $device in
	/*) [ -e "$device" ] || fail $NOT_INSTALLED "$device does not exist on this node" ;;
	esac
	mkdir -p "$dir" 2>/dev/null
	# With this option, no clone ever writes without the cluster's locks.
	! is_clone || options=$options,lockproto=lock_dlm
	said=$(mount.gfs -o "$options" "$device" "$dir" 2>&1) ||
	    fail $FAILED "$(printf '%s\n' "$said" | tail -n 1)"
	[ -z "$said" ] || printf '%s\n' "$said"
}

is_clone() {
	[ -n "${OCF_RESKEY_CRM_meta_clone_max:-}" ]
}

validate() {
	case $device in
	/* | UUID=?* | LABEL=?*) ;;
	*) fail $MISCONFIGURED "device must be an absolute path, UUID=... or LABEL=..." ;;
	esac
	[ -n "$dir" ] || fail $MISCONFIGURED \
	    "directory must be an absolute path other than /, without backslashes"
	case ,$options, in
	*,foreground,* | *,remount,*)
		fail $MISCONFIGURED "options cannot have foreground or remount"
		;;
	*,lockproto=lock_nolock,*)
		! is_clone || fail $MISCONFIGURED \
		    "a clone needs the cluster's locks; remove lockproto=lock_nolock"
		;;
	esac
	command -v mount.gfs >/dev/null ||
	    fail $NOT_INSTALLED "mount.gfs is missing; install clusterd"
}

# Sets dir to its name in the mount table, or to nothing if it is invalid.
resolve_directory() {
	case $dir in
	*\\* | [!/]* | '') dir= ;;
	*) dir=$(realpath -ms "$dir") ;;
	esac
	[ -z "$dir" ] || find_mount || dir=$(realpath -m "$dir")
	[ "$dir" != / ] || dir=
}

case ${1:-} in
meta-data)
	print_metadata
	exit
	;;
start | stop | monitor | status | validate-all) ;;
*)
	echo "usage: Volume start | stop | monitor | validate-all | meta-data"
	case ${1:-} in
	usage | help | --help) exit $SUCCESS ;;
	*) exit $UNIMPLEMENTED ;;
	esac
	;;
esac

cd / || exit $FAILED
read_clock
began=$now
resolve_directory
case $1 in
start)
	validate
	start_volume
	;;
stop)
	# A failed stop gets the node fenced, so a typing error must not fail it.
	[ -z "$dir" ] || stop_volume
	;;
validate-all)
	validate
	;;
*)
	[ -n "$dir" ] || validate
	check_state
	state=$?
	[ $state -ne $FAILED ] || fail $FAILED "$why"
	exit $state
	;;
esac
