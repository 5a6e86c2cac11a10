#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Three nodes use an iSCSI disk with reservations, through two paths each.  qemu's
# guest on alpha and writers on alpha and beta lose nothing and see no error,
# while paths fail, the LUN grows, and gamma is fenced with writes queued.
# gamma mounts the volume again, after a reboot unless its mount has seen the
# array refuse its writes.
#
# All machines are user-mode-linux guests; delta is the array.  Link 0 connects
# the nodes, and links 1 and 2 are the paths.

# shellcheck source=/dev/null
. "${0%/*}/common.sh"
export UML_MEM=1536M
NODES="alpha beta gamma"
WRITERS="alpha beta"
DISK=/dev/mapper/data
IMAGE=/srv/data/guest/disk
GUEST=$D/lun_guest.sh
INITIATOR="iscsi_tcp sd_mod dm-multipath dm-service-time"
# GFS2 does not use the first 64 KiB of a disk.
RAW_WRITE="dd if=/dev/urandom of=$DISK bs=4096 seek=1 count=1 oflag=direct"

guests() {
	lab_up -n 4 --links 3 --size 768 --guests --no-start
	fallocate -p -l 768M "$D/volume.img" || fail "the disk cannot be erased"
	cp "$SRC/regress/recipes/lun_guest.sh" "$SRC/conf/clusterd.service" \
	    /lib/systemd/system/iscsid.service \
	    /lib/systemd/system/multipathd.service "$D"
	must "$NODES" "$GUEST boot $INITIATOR && rm -rf /etc/cluster \
	    /var/lib/clusterd /etc/multipath /etc/iscsi/nodes /var/lib/iscsi/nodes"
	must delta "$GUEST boot dm-mod target_core_iblock iscsi_target_mod &&
	    mount -t configfs none /sys/kernel/config &&
	    mkdir /run/dbus && dbus-daemon --system --fork &&
	    dmsetup create lun --table '0 $((512 * 2048)) linear /dev/ubdb 0'"
}

# links cut|heal NODE LINK...
links() {
	_how=$1 _of=$2
	shift 2
	for _link; do
		"$L" "$_how" "$_of" "$_link" || fail "lab $_how $_of failed"
	done
}

# paths NODES COUNT: waits until the kernel uses that many paths.
paths() {
	soon "$1" "dmsetup status data >/run/status &&
	    [ \$(grep -oE ':[0-9]+ A ' /run/status | wc -l) = $2 ]"
}

# keys NODE COUNT: the array has that many registrations of the node.
keys() {
	must delta "cat /sys/kernel/config/target/core/*/data/pr/res_pr_registered_i_pts \
	    >/run/keys && [ \$(grep -c example:$1 /run/keys) = $2 ]"
}

# raw_write: gamma starts a write; /run/raw gets its messages when it has ended.
raw_write() {
	must gamma "rm -f /run/raw && setsid -f sh -c \
	    '$RAW_WRITE; mv /run/dd /run/raw' >/run/dd 2>&1"
}

# The guest is a boot sector.  Twice a second it writes the next sector, which
# starts with the sector's number.  It halts for good at the first error.
make_image() {
	{
		printf '\61\300\216\330'		# ds = 0
		printf '\377\6\110\174'			# again: incw 0x7c48
		printf '\276\100\174\270\0\103'		# a write, as 0x7c40 says
		printf '\262\200\315\23\162\11'		# int 0x13; jc dead
		printf '\271\11\0\373\364\342\375'	# sti; 9 times hlt
		printf '\353\347\372\364'		# jmp again; dead: cli; hlt
		head -c 33 /dev/zero
		printf '\20\0\1\0\110\174'		# one sector from 0x7c48
		head -c 440 /dev/zero
		printf '\125\252'
	} >"$D/guest.img"
	truncate -s 4M "$D/guest.img"
}

# sectors: sets the number of sectors that the guest has written, as beta reads
# them.  None may be missing.
sectors() {
	must beta "cat $IMAGE >$D/image"
	sectors=$(od -An -v -tu2 -w512 -j512 "$D/image" |
	    awk '$1 != 0 && ($1 != NR || $1 != ++n) { exit 1 } END { print n + 0 }') ||
	    fail "the guest's image has a gap near sector $sectors"
}

# all_write: the writers and the guest make progress, and have had no error.
all_write() {
	for node in $WRITERS; do
		soon "$node" "[ -s $D/$node/errors ] ||
		    grep -x $(($(wc -l <"$D/$node/synced") + 2)) $D/$node/synced"
		[ ! -s "$D/$node/errors" ] || fail "$node: $(cat "$D/$node/errors")"
	done
	sectors
	soon beta "od -An -tu2 -N2 -j$(((sectors + 3) * 512)) $IMAGE | grep '[1-9]'"
}

storage() {
	sed -i 's/^array#/delta#/' "$D"/todo/*
	example
	example
	take target
	must delta "HOME=/root targetcli <$D/target"
	example
	soon alpha 'test -b /dev/disk/by-path/ip-10.1.0.4:*-lun-0'
	wwid=$(example | tail -n 1 | grep -xE '[0-9a-f]+') || fail "no WWID"
	sed -i "s/WWID/$wwid/; s|guest.img|$D/&|" "$D"/todo/*
	take multipath.conf
	must "$NODES" "cp $D/multipath.conf /etc"
	example
	paths "$NODES" 2
	soon "$NODES" "test -b $DISK"
}

without_queueing() {
	must gamma 'multipathd disablequeueing map data'
	links cut gamma 1 2
	refused gamma "$RAW_WRITE" "Input/output error"
	links heal gamma 1 2
	paths gamma 2
	must gamma 'multipathd restorequeueing map data'
	must "$NODES" 'multipath -ll data | grep queue_if_no_path'
	# The manual says that multipathd overrides replacement_timeout.
	must gamma 'sort -u /sys/class/iscsi_session/*/recovery_tmo | grep -x 5'
}

# The guests have no sshd, so the command runs here, and the lab carries its steps.
create() {
	mkdir "$D/bin"
	cat >"$D/bin/ssh" <<-EOF
	#!/bin/sh
	while [ "\$1" != -- ]; do shift; done
	cat >"$D/\$2/request"
	exec "$L" sh "\$2" -- sh -c "$O/sbin/clusterd-setup --host <$D/\$2/request"
	EOF
	chmod +x "$D/bin/ssh"
	take create
	PATH=$D/bin:$O/sbin:$O/bin:$PATH \
	    sh -c "$(sed 's/^alpha# //; s/cluster create/& --yes/' "$D/create")" ||
	    fail "cluster create has failed"
	must "$NODES" 'grep "driver: reservation" /etc/cluster/cluster.yaml'
}

cluster() {
	create
	for node in $NODES; do
		keys "$node" 2
	done
	make_image
	example
	for node in $WRITERS; do
		: >"$D/$node/synced"
		must "$node" "setsid -f $GUEST append >/dev/null 2>&1"
	done
	all_write
}

one_path() {
	for link in 1 2; do
		links cut delta $link
		paths "$NODES" 1
		all_write
		links heal delta $link
		paths "$NODES" 2
	done
}

all_paths() {
	links cut delta 1 2
	paths "$NODES" 0
	before=$(cat "$D"/*/synced | wc -l)
	# Longer than the minute for which multipathd queues for this array by default.
	sleep 75
	[ "$(cat "$D"/*/synced | wc -l)" = "$before" ] || fail "fsync needs no disk"
	links heal delta 1 2
	paths "$NODES" 2
	all_write
}

grow() {
	must delta "dmsetup load lun --table '0 $((768 * 2048)) linear /dev/ubdb 0' &&
	    dmsetup resume lun"
	example
	soon "$NODES" "[ \$(df -m --output=size /srv/data | tail -n 1) -gt 700 ]"
	all_write
}

# A guest keeps no files, and has no init that starts its services.
reboot_gamma() {
	must gamma "tar -C / -cf $D/gamma.tar etc/iscsi etc/multipath etc/multipath.conf \
	    etc/cluster var/lib/clusterd --ignore-failed-read var/lib/iscsi"
	{ "$L" kill gamma && "$L" on gamma; } || fail "gamma does not boot"
	must gamma "$GUEST boot $INITIATOR && tar -C / -xf $D/gamma.tar &&
	    systemctl start iscsid && iscsiadm -m node --loginall=automatic &&
	    systemctl start multipathd"
	paths gamma 2
	soon gamma "test -b $DISK"
	must gamma 'systemctl start clusterd'
}

# gamma overwrites a block in place, so a late write would replace beta's.
fence() {
	overwrite="dd of=/srv/data/block bs=4096 conv=notrunc,sync oflag=direct"
	must gamma "echo old | $overwrite && sync /srv/data/block"
	# Without its disk, gamma could not hand the folder over, or open the file.
	must beta 'ls -f /srv/data'
	must gamma "mkfifo /run/word && setsid -f sh -c 'cat /run/word | $overwrite' >/run/late 2>&1"
	soon gamma 'ls -l /proc/$(pgrep -x dd)/fd | grep /srv/data/block'
	links cut gamma 1 2
	must gamma 'echo gamma >/run/word'
	raw_write
	paths gamma 0
	must gamma "clustershell why fs | grep FS_SILENT && [ \$(pgrep -cx dd) = 2 ]"
	example
	keys gamma 0
	must beta "grep -a old /srv/data/block && echo beta | $overwrite"
	all_write

	links heal gamma 1 2
	paths gamma 2
	soon gamma 'tail /run/raw /run/late; ps -eLo stat,wchan,comm | grep "^[DZ]"
	    grep "Invalid exchange" /run/raw && grep error /run/late'
	grep "not authorised for registration" "$D/gamma/multipathd.log" ||
	    fail "multipathd has not missed gamma's key"
	soon gamma 'clustershell wait quorum 1 ||
	    { ! pgrep -x clusterd && clustershell health 2>&1 | grep "needs a reboot"; }'
	if grep "needs a reboot" "$D/said"; then
		keys gamma 0
		reboot_gamma
	fi
	for _ in 1 2 3; do
		! on gamma 'clustershell wait fs data 140' || break
	done
	must gamma 'grep -a beta /srv/data/block'
	keys gamma 2
	cmp -n 65536 /dev/zero "$D/volume.img" || fail "gamma's write has landed"
	must alpha 'grep -a beta /srv/data/block'
}

nothing_lost() {
	all_write
	must alpha 'pkill -F /run/guest.pid'
	must "$WRITERS" 'touch /run/stop'
	soon "$WRITERS" '[ ! -e /run/stop ] && [ ! -e /run/guest.pid ]'
	sectors
	for node in $WRITERS; do
		must gamma "cd /srv/data && cmp $node/lines $D/$node/synced &&
		    sed -n 's/^$node //p' lines | cmp - $D/$node/synced"
	done
	must gamma 'grep -a beta /srv/data/block'
	must alpha 'clustershell --yes cluster stop'
	soon "$NODES" '! pgrep -x clusterd'
	must alpha "fsck.gfs -n $DISK"
	fsck.gfs2 -n "$D/volume.img" || fail "fsck.gfs2 finds damage"
}

needs linux.uml socat targetcli iscsiadm multipathd fsck.gfs2 \
    qemu-img qemu-system-x86_64
guests
blocks "From a LUN to a running guest"
step "the array, iSCSI and multipath"
storage
step "control: without queueing"
without_queueing
step "the cluster and the guest"
cluster
step "each path fails in turn"
one_path
step "all paths fail"
all_paths
step "the LUN grows"
grow
step "gamma is fenced with writes queued, and its paths return"
fence
step "nothing is lost"
nothing_lost
finish "$(multipath -h 2>&1 | grep -o '^multipath-tools v[0-9.]*'): $sectors sectors \
of the guest, $(cat "$D"/*/synced | wc -l) synced lines"
