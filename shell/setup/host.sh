# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The steps that clusterd-setup runs on a host.  A step prints facts, or exits
# with a message.  main.sh has the invariants.

LOCK=/run/clusterd-setup.lock
# mkfs.gfs calls a disk blank if it has no signature, and its first 17 blocks of
# 4 KiB are zero.  The random block is one of these, so it destroys nothing.
BLOCKS=17 MARK=8
LOGIN_WAIT=3600 # seconds for an array that boots after its hosts
# Ubuntu has the programs of uutils.  Their dd does not align its buffer for direct
# I/O, so we prefer GNU's.  Their sync waits for all file systems, unless it gets -d.
DD=$(command -v gnudd || say dd)

checksum() { [ ! -e "$1" ] || sha256sum <"$1" | cut -c 1-32; }
is_zero() { [ "$(tr -d '\000' | wc -c)" = 0 ]; }
has_systemd() { [ -d /run/systemd/system ]; }

# is_running PIDFILE
is_running() {
	[ "$(cat "/proc/$(cat "/run/clusterd/$1.pid" 2>/dev/null)/comm" 2>/dev/null)" = clusterd ]
}

step_facts() {
	name=${hostname%%.*}
	case $name in
	'' | localhost | -* | *[!A-Za-z0-9_-]* | ?????????????????????????????????*)
		die "this host name cannot be a node's name: set another with hostnamectl" ;;
	esac
	id _clusterd >/dev/null && id _gfs >/dev/null ||
	    die "the users of clusterd are missing: run systemd-sysusers"
	say "name=$name"
	say "version=@VERSION@"
	say "connection=$connection"
	say "machine=$(cat /etc/machine-id 2>/dev/null)"
	say "initiator=$(sed -n 's/^InitiatorName=//p' /etc/iscsi/initiatorname.iscsi 2>/dev/null)"
	say "hostid=$(cat /etc/nvme/hostid 2>/dev/null)"
	say "hostnqn=$(cat /etc/nvme/hostnqn 2>/dev/null)"
	say "key=$(checksum $ETC/key)"
	say "secret=$(checksum $ETC/reload.secret)"
	for file in $DRAFT $CONF; do
		[ -e "$file" ] || continue
		say "file=$file"
		say "text=$(encode "$file")"
		read_conf "$file" 2>/dev/null
		say "cluster=$(setting cluster)"
		say "uuid=$(setting x-volume-uuid)"
		[ "$file" = $CONF ] || say "keeping=$(setting x-keep-volume)"
	done
	[ ! -e $CONF ] || say "finished=yes"
	[ ! -e /var/lib/clusterd/state ] && [ ! -e /var/lib/clusterd/witness ] || say "state=yes"
	! is_running clusterd && ! is_running witness || say "running=yes"
	[ ! -e /var/lib/clusterd/witness ] && ! is_running witness || say "witness=yes"
	has_systemd || say "direct=yes"
	[ -c /dev/fuse ] || say "unfit=/dev/fuse is missing: load the module fuse"
	[ -e $CONF ] || [ -z "$(ls -A /srv/data 2>/dev/null)" ] ||
	    say "hidden=/srv/data"
	for program in pveversion libvirtd virtqemud; do
		! command -v $program >/dev/null || say "hypervisor=$program"
	done
}

# list_interface ADDRESS [SELECTOR...]: prints the interface that has the address.
list_interface() { ip -o address show to "$@" 2>/dev/null | awk '{ print $2 }' | grep -m 1 .; }

# step_named SOURCE NAME: the source address of a connection may be any address of
# its interface.  An address of the host's name there is meant to last.
step_named() {
	for named in $(getent ahosts "$2" | cut -d ' ' -f 1 | uniq) "$1"; do
		case $1,$named in *:*,*:* | *.*,*.*) ;; *) continue ;; esac
		[ "$(list_interface "$named")" != "$(list_interface "$1" || say none)" ] || break
	done
	say "named=$named"
}

# step_lifetimes ADDRESS,...: for IPv4, the selector "temporary" means secondary.
step_lifetimes() {
	for own in $(say "$1" | tr , ' '); do
		case $own in *:*) ! list_interface "$own" temporary >/dev/null || say "temporary=$own" ;; esac
		! list_interface "$own" dynamic >/dev/null || say "leased=$own"
		! ip -o address show to "$own" >"$tmp/said" 2>&1 ||
		    [ -s "$tmp/said" ] || say "lacking=$own"
	done
}

# read_blocks FIRST COUNT: of those that read_disk has read.
read_blocks() { "$DD" if="$tmp/start" bs=4096 skip="$1" count="$2" status=none; }

# volume_fact KEY: of the GFS2 volume that read_disk has found.
volume_fact() { print_values "$1" <"$tmp/volume"; }

# print_heads: any commit to a journal changes this checksum.
print_heads() { grep -E '^(uuid|lock[a-z]*|journal\.[0-9]+\.(state|sequence))=' "$tmp/volume" | cksum; }

# print_user: names a kernel device, a mount or a program that uses the disk.
print_user() {
	for holder in $(ls "$sys/holders") $(losetup -n -O NAME -j "$device"); do
		say "$holder" && return
	done
	for part in $(set +f && ls "$sys"/*/partition 2>/dev/null); do
		say "the partition $(basename "${part%/*}")" && return
	done
	# A mount stays after wipefs --force.  One of mount.gfs counts only while its
	# process has the disk open: a stopped clusterd leaves dead mounts.
	findmnt -nro TARGET -t nofuse.gfs --source "$device" | head -n 1 | grep . && return
	# udev opens a disk for a moment after each write.
	for fd in $(set +f && find /proc/[0-9]*/fd -lname "$device" 2>/dev/null); do
		program=$(cat "${fd%/fd/*}/comm" 2>/dev/null)
		case $program in '' | *udev* | scsi_id) ;; *) say "$program ($fd)" && return ;; esac
	done
}

# read_disk PATH UUID: sets device, sys, whole, wwid, identity and content.  The
# random block of the run with this UUID counts as blank.
read_disk() {
	case $1 in
	UUID=* | LABEL=*) device=$(findfs "$1") ;;
	*) device=$(readlink -e "$1") ;;
	esac
	[ -b "$device" ] || die "$1 is not a block device here: connect the disk, or correct its name"
	number=$(stat -c 0x%t:0x%T "$device")
	sys=$(readlink -e "/sys/dev/block/$((${number%:*})):$((${number#*:}))") &&
	    timeout 60 "$DD" if="$device" of="$tmp/start" bs=4096 count=$BLOCKS iflag=direct status=none &&
	    [ "$(wc -c <"$tmp/start")" = $((BLOCKS * 4096)) ] &&
	    "$DD" if="$device" iflag=nocache count=0 status=none &&
	    signatures=$(timeout 60 wipefs --no-act --noheadings --output TYPE "$device") ||
	    die "$1 cannot be read: check the disk and its paths"
	whole=$sys
	[ ! -e "$sys/partition" ] || whole=${sys%/*}
	path=$whole
	! grep -qs ^mpath- "$whole/dm/uuid" || path=$whole/slaves/$(ls "$whole/slaves" | head -n 1)
	wwid=$(cat "$path/wwid" "$path/device/wwid" 2>/dev/null | head -n 1)
	identity="$1 $(cat "$sys/size") $wwid"
	content=blank
	timeout 120 gfs info --facts "$device" >"$tmp/volume" 2>/dev/null
	[ $? -le 1 ] || die "gfs info cannot read $1: check the disk and its paths"
	if [ -n "$(volume_fact uuid)" ]; then
		content="the GFS2 volume $(volume_fact uuid)"
	elif [ -n "$signatures" ]; then
		content="a signature ($(say "$signatures" | sort -u | xargs))"
	elif ! { read_blocks 0 $MARK && read_blocks $((MARK + 1)) $BLOCKS; } | is_zero || {
		! read_blocks $MARK 1 | is_zero &&
		    [ "$(read_blocks $MARK 1 | head -c 36 | tr '\000' 0)" != "$2" ]
	}; then
		content="data of an unknown kind (checksum $(head -c 512 "$tmp/start" | cksum | cut -d ' ' -f 1))"
	fi
}

# list_layers FOLDER: this device in sysfs, and all devices beneath it.
list_layers() (
	[ ! -e "$1/partition" ] || set -- "${1%/*}"
	say "$1"
	for lower in $(set +f && readlink -e "$1"/slaves/*); do
		list_layers "$lower"
	done
)

# print_map_limit FOLDER: a number in no_path_retry also gives the kernel's table
# queue_if_no_path, so only multipathd knows whether the map queues for ever.
print_map_limit() {
	grep -qs ^mpath- "$1/dm/uuid" || return 0
	queueing=$(timeout 60 multipathd show maps raw format '%d %Q' 2>/dev/null | sed -n "s/ *\$//; s/^${1##*/}  *//p")
	[ "$queueing" != on ] || return 0
	say "limit=multipathd reports the queueing of ${1##*/} as \"${queueing:-unknown}\", not \"on\""
	say 'remedy=first turn off any array cache without a battery; set "no_path_retry queue" in the section overrides of multipath.conf; then run: multipathd reconfigure'
}

# print_login_limit FOLDER: open-iscsi never repeats a login that has failed at boot.
print_login_limit() {
	session=$(say "$1" | sed -n 's|.*/session\([0-9]*\)/.*|\1|p')
	[ -z "$session" ] || timeout 60 iscsiadm -m session -r "$session" 2>/dev/null | awk -v least=$LOGIN_WAIT '
	    $1 == "node.session.initial_login_retry_max" { tries = $3 }
	    $1 == "node.conn[0].timeo.login_timeout" { each = $3 }
	    END {
		if (tries == "" || each == "") print "login_unknown=yes"
		else if (tries * each < least) print "login=" tries * each
	    }'
}

# print_limits: the settings with which the disk of read_disk gives up on its array.
print_limits() {
	printf 'limit=\nremedy=\nlogin=\nlogin_unknown=\n'
	for layer in $(list_layers "$sys"); do
		print_map_limit "$layer"
		print_login_limit "$layer"
	done
	clustershell cluster facts --queue "$device"
}

# find_twin: another SCSI disk with the WWID of read_disk, unless that is a map.
find_twin() {
	[ -n "$wwid" ] && [ -d "$whole/device/scsi_disk" ] || return 0
	(set +f && grep -lsxF -- "$wwid" /sys/block/*/device/wwid) | cut -d / -f 4 |
	    grep -vxF -m 1 "${whole##*/}" | sed 's|^|/dev/|'
}

# step_disk ROLE PATH UUID
step_disk() {
	read_disk "$2" "$3"
	say "$1.wwid=$wwid"
	say "$1.identity=$identity"
	say "$1.device=$device"
	say "$1.whole=$whole"
	say "$1.size=$(cat "$sys/size")"
	say "$1.content=$content"
	say "$1.user=$(print_user)"
	say "$1.heads=$(print_heads)"
	sed "s/^/$1./" "$tmp/volume"
	print_limits | sed "s/^/$1./"
	say "$1.twin=$(find_twin)"
	[ "$path" = "$whole" ] || [ ! -d "$path/device/scsi_disk" ] || say "$1.scsi_map=yes"
	[ "$(cat "$sys/ro")" = 0 ] || die "$2 is read-only: let this host write to it"
	case $2 in
	/dev/[sv]d[a-z]* | /dev/xvd[a-z]* | /dev/nvme[0-9]* | /dev/dm-*)
		say "$1.unstable=yes"
		say "$1.stable=$(find -L /dev/disk/by-id -samefile "$device" 2>/dev/null | sort | tail -n 1)" ;;
	esac
	# A draft names a quorum disk only if that disk was blank.
	[ "$1" != quorum ] || [ ! -e $DRAFT ] || ! read_conf $DRAFT || [ "$(setting quorum.device.path)" != "$2" ] ||
	    ! clusterd -q show -f $DRAFT "$2" >/dev/null 2>&1 || say "quorum.initialized=yes"
}

step_locate() { say "located=$(findfs "$1" 2>/dev/null)"; }

# step_probe CLUSTER ID PATH: a blank disk with foreign keys is another cluster's.
step_probe() {
	why=$(timeout 60 clusterd-reserve probe "$@" 2>&1 >/dev/null)
	case $? in
	0) say "$why" | sed 's/^on LIO, /assumption=On LIO, /; t; s/^/warning=/' ;;
	1) say "unreserved=${why:-clusterd-reserve has failed}" ;;
	127) say "unreserved=clusterd-reserve is not installed" ;;
	*) die "${why:-$3 does not answer: check its paths}" ;;
	esac
}

step_links() { clustershell cluster check-links "$@"; }

# step_check [TEXT]: checks that configuration, or the draft.
step_check() {
	file=$DRAFT
	[ $# = 0 ] || { file=$tmp/cluster.yaml && decode "$1" >"$file"; }
	clusterd -n -f "$file" >"$tmp/said" 2>&1 || die "clusterd -n refuses the configuration:
$(cat "$tmp/said")"
}

# set_up_systemd FOLDER: the settings that a watchdog needs.
set_up_systemd() (
	umask 022
	mkdir -p "$1/system" "$1/system.conf.d" && ln -sfn /dev/null "$1/system/sleep.target" || exit
	file=$1/system.conf.d/clusterd.conf
	grep -qsx RebootWatchdogSec=off "$file" ||
	    printf '\n[Manager]\nRebootWatchdogSec=off\n' >>"$file"
)

# copy_systemd: the copy has no link where set_up_systemd writes.
copy_systemd() {
	cp -a /etc/systemd/. "$tmp/systemd" || return
	for folder in system system.conf.d; do
		rm -rf "$tmp/systemd/${folder:?}"
	done
	[ ! -d /etc/systemd/system ] || cp -a /etc/systemd/system/. "$tmp/systemd/system" || return
	[ ! -d /etc/systemd/system.conf.d ] || {
		mkdir "$tmp/systemd/system.conf.d" &&
		    find /etc/systemd/system.conf.d/ -maxdepth 1 -name '*.conf' \( -xtype f \
		    -exec cp -Lt "$tmp/systemd/system.conf.d" {} + -o ! -name clusterd.conf \
		    -exec cp -at "$tmp/systemd/system.conf.d" {} + \)
	}
}

# step_watchdog TEXT: asks the parser, in a private copy of systemd's settings.
step_watchdog() {
	decode "$1" >"$tmp/cluster.yaml"
	mkdir "$tmp/systemd"
	# shellcheck disable=SC2016 # for the new shell
	{
		{ [ ! -d /etc/systemd ] || copy_systemd; } &&
		    set_up_systemd "$tmp/systemd" &&
		    unshare --mount sh -c '{ [ ! -d /etc/systemd ] || mount --bind "$0/systemd" /etc/systemd; } &&
		    exec clustershell cluster facts "$0/cluster.yaml" --here' "$tmp"
	} >"$tmp/conf" 2>"$tmp/said" && why='' || why=$(setting error | cat - "$tmp/said" | grep . || say "the check has failed")
	why=${why:-$(setting watchdog.unfit)}
	! grep -qsx active /sys/class/watchdog/watchdog0/state ||
	    why=${why:-"another program feeds /dev/watchdog"}
	say "unwatched=$why" | head -n 1
}

# step_claim IDENTITY...: of the disks in the plan.
step_claim() { printf '%s\n' "$run" "$@" >$LOCK; }

# change_put PATH MODE DATA [replace]: other content stays, unless "replace".
change_put() {
	decode "$3" >"$tmp/new" || exit 1
	if [ -e "$1" ]; then
		[ "$(checksum "$1")" != "$(checksum "$tmp/new")" ] || return 0
		[ -n "${4:-}" ] || die "$1 exists with other content: remove it, if no cluster needs it"
	fi
	(umask 022 && mkdir -p $ETC) && mkdir -p "${1%/*}" &&
	    install -m "$2" "$tmp/new" "$1.part" && sync -d "$1.part" &&
	    mv "$1.part" "$1" && sync -d "${1%/*}" || die "$1 cannot be written"
}

# change_draft TEXT: a run that began earlier may have finished meanwhile.
change_draft() {
	[ ! -e $CONF ] || die "$CONF has appeared: another run has finished here"
	change_put $DRAFT 644 "$1" replace
}

# change_share FILE: prints that secret, and first makes it if it is missing.
change_share() {
	[ -e "$ETC/$1" ] || change_put "$ETC/$1" 600 "$(head -c 32 /dev/urandom | encode)"
	say "secret=$(encode "$ETC/$1")"
}

change_systemd() {
	! has_systemd || { set_up_systemd /etc/systemd && systemctl daemon-reexec; }
}

# need_planned PATH CONTENT: setup.4
need_planned() {
	[ -e $DRAFT ] && [ ! -e $CONF ] && ! is_running clusterd ||
	    die "this host has joined a cluster meanwhile, so $1 is not written"
	read_conf $DRAFT && uuid=$(setting x-volume-uuid) && [ -n "$uuid" ] || die "$DRAFT is damaged: remove it"
	read_disk "$1" "$uuid"
	grep -qxF -- "$identity" $LOCK || die "$1 is not the disk of the plan any more, so it is not written"
	[ "$content" = "$2" ] || die "$1 now holds $content, so it is not written"
	user=$(print_user)
	[ -z "$user" ] || die "$1 is now in use by $user, so it is not written"
}

need_blank() { need_planned "$1" blank; }

# change_mark PATH [RANDOM]: writes the random block, or zeroes it again.
change_mark() {
	need_blank "$1"
	: >"$tmp/block"
	[ $# = 1 ] || printf %s "$uuid$2" >"$tmp/block"
	truncate -s 4096 "$tmp/block" &&
	    timeout 60 "$DD" if="$tmp/block" of="$device" bs=4096 seek=$MARK oflag=direct \
	    conv=notrunc,nocreat,fsync status=none || die "$1 cannot be written: check the disk's access rights and reservations"
}

# change_find PATH RANDOM
change_find() {
	need_blank "$1"
	[ "$(read_blocks $MARK 1 | tr -d '\000')" = "$uuid$2" ] ||
	    die "$1 lacks the block that the first host has written: it is another disk, or a cache hides writes; give all hosts the same disk, without a cache"
}

# change_reserve STATUS VERB CLUSTER ID PATH [VICTIM]
change_reserve() {
	expected=$1
	shift
	need_blank "$4"
	timeout 60 clusterd-reserve "$@" >/dev/null 2>"$tmp/said"
	case $?,$expected in
	0,0 | 2,2) return 0 ;;
	0,2) why="$4 accepts a write from this host without its key" ;;
	*) why="clusterd-reserve $1 has failed: $(cat "$tmp/said")" ;;
	esac
	die "$why
The disk has failed the fence trial: repair it, or add --no-reservations."
}

# change_clear CLUSTER PATH [OPTIONAL]: removes the keys of an earlier run.
change_clear() { need_blank "$2" && clear_keys "$@"; }

# This host may have had another id, and the disk then accepts only that id's key.
clear_keys() {
	keys=$(timeout 60 clusterd-reserve probe "$1" 1 "$2" 2>/dev/null)
	for id in $(for key in $(say "${keys##*keys=}" | tr , ' '); do say $((0x$key & 65535)); done) $(seq 64); do
		timeout 60 clusterd-reserve clear "$1" "$id" "$2" 2>>"$tmp/said"
		case $? in 0) return 0 ;; 1) ;; *) break ;; esac
	done
	[ -n "${3:-}" ] || die "the keys cannot be cleared: $(head -n 1 "$tmp/said")
Repair the disk, or add --no-reservations."
}

change_quorum() {
	need_blank "$1"
	clusterd -q init -f $DRAFT >&2
}

# Without -O, mkfs.gfs also refuses a disk that is not blank.
change_format() {
	need_blank "$1"
	mkfs.gfs -q -U "$uuid" -t "$2:data" -j "$3" "$device"
}

change_commit() {
	[ -e $CONF ] || { mv $DRAFT $CONF && sync -d $ETC; }
}

# change_enable [-w]
change_enable() {
	! has_systemd || { systemctl daemon-reload && systemctl -q enable "clusterd${1:+-witness}"; }
}

change_start() { change_enable "$@" && change_launch "$@"; }

# change_launch [-w]: a witness restarts, since it reads the file only then.
change_launch() {
	if has_systemd; then
		unit=clusterd${1:+-witness}
		systemctl "${1:+re}start" "$unit" && return
		journalctl -n 10 -o cat --no-pager -u "$unit" >&2
		exit 1
	fi
	if [ $# = 1 ] && is_running witness; then
		pid=$(cat /run/clusterd/witness.pid)
		kill "$pid" && timeout 60 tail --pid="$pid" -s 0.1 -f /dev/null
	fi
	is_running clusterd || (umask 022 && clusterd "$@" >"$tmp/said" 2>&1 9>&-) ||
	    die "clusterd does not start: $(cat "$tmp/said")"
}

# A wait changes nothing, so it must not delay a later run.
step_wait() { flock -u 9 && clustershell wait "$@" 120 >/dev/null; }

step_status() { clustershell status; }

# serve_step CONNECTION: reads the run's id, the step and its arguments.
serve_step() {
	who="$hostname: " connection=$1
	printf %s "$GREETING"
	set --
	while IFS= read -r line; do
		set -- "$@" "$line"
	done
	[ $# -ge 3 ] || die "the request is incomplete"
	run=$1 step=$2 left=$(($# - 3))
	shift 2
	while [ $((left -= 1)) -ge 0 ]; do
		set -- "$@" "$1"
		shift
	done
	[ "$1" = end ] || die "the request is incomplete"
	shift
	tmp=$(mktemp -d /run/clusterd-setup.XXXXXX) || die "this command needs root, and space in /run"
	trap 'rm -rf "$tmp"' EXIT
	trap 'exit 1' HUP INT TERM PIPE
	# setup.5
	exec 9>>$LOCK
	flock -n 9 || say "${who}waiting for a step of an earlier run to end..." >&2
	flock -w 600 9 || die "a step of an earlier run has not ended: see ps -ef"
	if command -v "step_$step" >/dev/null; then
		"step_$step" "$@"
	else
		[ -n "$run" ] && [ "$run" = "$(head -n 1 $LOCK)" ] ||
		    die "another run has taken over, or this host has rebooted"
		"change_$step" "$@"
	fi || exit 1
	exit 0
}
