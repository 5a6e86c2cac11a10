# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Cheap hosts for `cluster create`, without systemd and sshd.  Each has its own
# network, processes, host name, /etc, /run, /srv and /var/lib, with its files in
# the current folder.  The caller needs a network namespace of its own.
#
# bin/ssh stands in for ssh: see ssh.sh for its logs, and for the files that make
# it fail.  The functions from needs on are for ATF.

W=$PWD
CS=$O/bin/clustershell

start_hosts() {
	mkdir bin
	# A copy of the script prefers the programs beside it, so tests can replace them.
	cp "$O/sbin/clusterd-setup" bin
	printf '#!/bin/sh\nW=%s O=%s PATH=%s\n. %s\n' "$W" "$O" "$W/bin:$O/sbin:$O/bin:$PATH" \
	    "$SRC/regress/rig/net/ssh.sh" >bin/ssh
	# The script runs a step on its own host through env.
	cat >bin/env <<-EOF
	#!/bin/sh
	[ "\$1 \$2" = '-u SSH_CONNECTION' ] && [ -e "$W/remote" ] || exec $(command -v env) "\$@"
	exec ssh -- "\$(uname -n)" "clusterd-setup --host ''"
	EOF
	chmod +x bin/ssh bin/env
	PATH=$W/bin:$O/sbin:$O/bin:$PATH
	ip link add switch type bridge && ip link set switch up
}

# new_host NAME NUMBER DEVICE: the host finds the device as /run/disk.
new_host() {
	mkdir -p "$1/etc" "$1/work" "$1/lib" "$1/srv" || return
	echo "10.0.0.$2" >"$1.address"
	echo "$1" >"10.0.0.$2.name"
	echo "$3" >"$1.disk"
	printf '%032d\n' "$2" >"$1/etc/machine-id"
	power_on "$1" && inside "$1" rm -rf /etc/cluster /etc/iscsi /etc/nvme
}

# Under cluster_on, the PID of a host's daemon must name no daemon of another test.
# So the host's PIDs lie above this machine's, where the kernel allows that.
power_on() {
	rm -f "$1.ready"
	# shellcheck disable=SC2016 # for the new shell
	unshare -m -n -p -u --fork --kill-child sh -ec '
	    . "$1/regress/lab/host.sh"
	    mount -t tmpfs run /run
	    mkdir /run/outer
	    mount --bind /proc /run/outer
	    mount -t proc proc /proc
	    { echo "$2" >/proc/sys/kernel/ns_last_pid; } 2>/dev/null || :
	    hide_resets
	    mount -t overlay etc -o "lowerdir=/etc,upperdir=$PWD/$0/etc,workdir=$PWD/$0/work" /etc
	    mount --bind "$0/lib" /var/lib
	    mount --bind "$0/srv" /srv
	    hostname "$0"
	    ln -s "$(cat "$0.disk")" /run/disk
	    # A SCSI disk has one path for each host, and a host sees only its own.
	    own=/sys/block/$(basename "$(cat "$0.disk")")/device/wwid
	    for wwid in /sys/block/sd*/device/wwid; do
		[ "$wwid" = "$own" ] || ! cmp -s "$wwid" "$own" || mount --bind /dev/null "$wwid"
	    done
	    read -r pid _ </run/outer/self/stat
	    echo "$pid" >"$0.pid"
	    : >"$0.ready"
	    while [ -e "$0.pid" ]; do sleep 2; done' "$1" "$SRC" "$(cat /proc/sys/kernel/pid_max)" \
	    </dev/null >"$1.log" 2>&1 &
	eventually 60 test -e "$1.ready" || { cat "$1.log"; return 1; }
	port=v$(cat "$1.pid")
	ip link add "$port" type veth peer name eth0 netns "$(cat "$1.pid")" &&
	    ip link set "$port" master switch up &&
	    inside "$1" "ip link set lo up && ip link set eth0 up &&
	    ip address add $(cat "$1.address")/24 dev eth0"
}

# power_off HOST...: no host outlives another long enough to notice.
power_off() {
	_pids=$(for _host; do cat "$_host.pid"; done)
	# shellcheck disable=SC2086 # a list
	kill -KILL $_pids
	for _host; do
		rm "$_host.pid"
	done
	for _pid in $_pids; do
		eventually 60 test ! -e "/proc/$_pid" || return
	done
}

# inside HOST WORD...: runs the words as a line of shell.
inside() {
	_pid=$(cat "$W/$1.pid")
	shift
	nsenter -t "$_pid" -m -n -p -u sh -c "$*"
}

# new_user HOST...: the user admin may use sudo without a password.
new_user() {
	for _host; do
		inside "$_host" "echo admin:x:4321:4321::/:/bin/sh >>/etc/passwd &&
		    echo admin:x:4321: >>/etc/group && echo 'admin:*:1::::::' >>/etc/shadow &&
		    echo 127.0.1.1 $_host.example.com $_host >>/etc/hosts &&
		    printf '%s\n' 'Defaults env_reset, !syslog, secure_path=\"$PATH\"' \
		    'admin ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers" || return
	done
}

# own_devices HOST PATH: the host has its own /dev, in which its disk is PATH.  The cp
# of uutils 0.0.17 would copy the contents of the devices.
own_devices() {
	inside "$1" "mkdir -p /run/dev/disk/by-id && tar -C / -cf - dev/null dev/zero dev/urandom dev/fuse \
	    dev/fd .$(cat "$1.disk") | tar -C /run -xf - && mount --bind /run/dev /dev && ln -s $(cat "$1.disk") $2"
}

# reinstall HOST...: after a power failure, each has a new machine id and no files.
reinstall() {
	power_off "$@" || return
	for _name; do
		rm -rf "${_name:?}" && new_host "$_name" "$(cut -d . -f 4 "$_name.address")" "$(cat "$_name.disk")" &&
		    inside "$_name" 'tr -d - </proc/sys/kernel/random/uuid >/etc/machine-id' || return
	done
}

# cluster_on HOST WORD...: runs `clustershell cluster` there, as sudo of the user
# $AS if that is set.  The command stays outside the host's processes, so that
# bin/ssh can enter the other hosts.
cluster_on() {
	_pid=$(cat "$W/$1.pid")
	shift
	# shellcheck disable=SC2016 # for the new shell
	nsenter -t "$_pid" -m -n -u unshare -m --propagation unchanged sh -c \
	    'mount --bind /run/outer /proc && exec "$@"' sh \
	    ${AS:+setpriv --reuid "$AS" --regid "$AS" --init-groups sudo -n} "$CS" cluster "$@"
}

add_on() {
	_member=$1
	shift
	cluster_on "$_member" add "$@"
}

needs() {
	atf_set require.user root
	atf_set require.progs "ip nsenter unshare losetup wipefs mkswap $*"
	atf_set timeout 600
}

new_disk() {
	truncate -s "$2" "$1.img"
	losetup --find --show "$W/$1.img" >"$1.loop" || atf_skip "no free loop device"
}

# hosts NAME...: they share the disk data.img, and count the runs of mkfs.gfs.
hosts() {
	new_disk data 128M
	start_hosts || atf_fail "no bridge"
	printf '#!/bin/sh\necho >>%s/formats\nexec %s/sbin/mkfs.gfs "$@"\n' "$W" "$O" >bin/mkfs.gfs
	chmod +x bin/mkfs.gfs
	: >formats
	number=0
	for name; do
		new_host "$name" $((number += 1)) "$(cat data.loop)" || atf_fail "$name does not start"
	done
}

clear_away() {
	rm -f ./*.pid # the hosts then end
	for image in *.img; do
		detach "$image" || return
	done
}

must() { inside "$@" || atf_fail "failed on $*"; }

# ends STATUS TEXT COMMAND...: the command exits with STATUS, and prints TEXT.
ends() {
	status=$1 text=$2
	shift 2
	"$@" >said 2>&1
	found=$?
	cat said
	[ $found = "$status" ] || atf_fail "status $found, not $status: $*: $(tail -n 4 said | paste -sd ' ')"
	said "$text"
}

said() { tr -s ' \n' ' ' <said | grep -qE -- "$1" || atf_fail "not printed: $1"; }
create() { "$CS" --yes cluster create demo /run/disk "$@"; }

# Running nodes write to the disks at any time, but not up to the superblock.  A test
# with such nodes sets DISKS_IN_USE.
describe_disks() {
	if [ -n "${DISKS_IN_USE:-}" ]; then
		head -c $((17 * 4096)) data.img | cksum
	else
		stat -c %y ./*.img
	fi
}

snapshot() {
	find ./*/etc/cluster -type f -exec cksum {} + 2>/dev/null
	describe_disks
}

# refused TEXT COMMAND...: it changes no file and no disk.
refused() {
	snapshot >before
	ends 1 "$@"
	said "Nothing was changed"
	snapshot | diff before - || atf_fail "something was changed"
}

# scribble BLOCK: writes other data to that block of 4 KiB.
scribble() { echo data | dd of="$(cat data.loop)" bs=4096 seek="$1" conv=fsync status=none; }
erase() { dd if=/dev/zero of="$(cat data.loop)" bs=1M count=1 conv=fsync status=none; }

formats() { atf_check -o inline:"$1\n" grep -c '' formats; }

boot() {
	for host; do
		power_on "$host" || atf_fail "$host does not start"
		must "$host" "clusterd ${WITNESS:-}"
	done
}

# board HOST NOWAYOUT: the host looks like a server with systemd and a watchdog.
board() {
	must "$1" "mount --bind /dev/null /proc/cpuinfo && mount -t tmpfs class /sys/class &&
	    { [ ! -d /sys/hypervisor ] || mount -t tmpfs none /sys/hypervisor; } &&
	    mkdir -p /run/systemd/system /sys/class/dmi/id /sys/class/watchdog/watchdog0 &&
	    cd /sys/class && echo Acme >dmi/id/sys_vendor && cd watchdog/watchdog0 &&
	    echo iTCO_wdt >identity && echo $2 >nowayout && rm -rf /etc/systemd/system.conf*"
}

# add_slices FUNCTION COUNT HEAD: divides a sweep into the cases FUNCTION_1 to
# FUNCTION_COUNT.  The function asks is_in_slice before each of its trials.
add_slices() {
	for _slice in $(seq "$2"); do
		atf_test_case "$1_$_slice" cleanup
		eval "$1_${_slice}_head() { $3; }
		    $1_${_slice}_body() { slice=$_slice slices=$2 trials=0; $1; }
		    $1_${_slice}_cleanup() { clear_away; }"
		atf_add_test_case "$1_$_slice"
	done
}

is_in_slice() {
	[ $(((trials += 1) % slices + 1)) = "$slice" ]
}
