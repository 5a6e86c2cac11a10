#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves what `cluster create` and `cluster add` find out about the paths of a disk,
# with an imitation of sysfs and mocks of multipathd and iscsiadm.  Also proves that
# their steps work with the dd, install and sync of uutils.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"

UUTILS=${UUTILS:-/usr/lib/cargo/bin/coreutils}

# mock PROGRAM LINE
mock() { printf '#!/bin/sh\n%s\n' "$2" >"bin/$1" && chmod +x "bin/$1"; }

unsaid() { ! tr -s ' \n' ' ' <said | grep -qE -- "$1" || atf_fail "printed: $1"; }
plan() { "$CS" cluster create demo /run/disk alpha beta "$@" </dev/null; }

# new_device FOLDER: a block device of the imitation.
new_device() {
	mkdir -p "$1/holders" "$1/slaves" && echo 0 >"$1/ro" && echo 262144 >"$1/size" &&
	    ln -s "$1" sys/block
}

# new_path NAME SESSION WWID
new_path() {
	set -- "$W/sys/session$2/target/$2:0:0:0" "$1" "$3"
	mkdir -p sys/block "$1/scsi_disk" && echo "$3" >"$1/wwid" && new_device "$1/block/$2" &&
	    ln -s "$1" "$1/block/$2/device" || atf_fail "no path $2"
}

# new_map NAME UUID LOWER...
new_map() {
	map=$W/sys/$1
	new_device "$map" && mkdir "$map/dm" && echo "$2" >"$map/dm/uuid" || atf_fail "no map $1"
	shift 2
	for lower; do
		ln -s "$W/sys/block/$lower" "$map/slaves" || atf_fail "no path $lower"
	done
}

# imitate DEVICE HOST...: their disk is that device.
imitate() {
	number=$(cat "/sys/class/block/$(basename "$(cat data.loop)")/dev") device=$1
	shift
	for host; do
		must "$host" "mount --bind $W/sys/block /sys/block && mount -t tmpfs none /sys/dev/block &&
		    ln -s $W/sys/block/$device /sys/dev/block/$number"
	done
}

# mock_logins TRIES...: of the sessions 1, 2 and so on.
mock_logins() {
	mock iscsiadm "[ \"\$1 \$2 \$3\" = '-m session -r' ] || exit 7
	echo 'node.conn[0].timeo.login_timeout = 15'
	echo node.session.initial_login_retry_max = \$(echo $* | cut -d ' ' -f \$4)"
}

mock_maps() {
	mock multipathd "[ \"\$*\" = 'show maps raw format %d %Q' ] && printf '%s\n' 'dm-10 on' 'dm-1 $1'"
}

atf_test_case maps cleanup
maps_head() { needs; }
maps_body() {
	hosts alpha beta
	new_path sda 1 naa.1
	new_path sdb 2 naa.1
	new_map dm-1 mpath-1 sda sdb
	new_map dm-2 part1-mpath-1 dm-1
	imitate dm-1 alpha beta
	mock clusterd-reserve :
	mock_maps on
	mock_logins 1000000 1000000
	ends 107 'only cable is pulled.*needs a reboot.*loses all paths.*fence NODE.*disk_timeout' plan
	unsaid 'FS_NO_QUEUE|iSCSI login|login timeouts'

	mock_maps '12 chk'
	mock_logins 1000000 8
	ends 107 'FS_NO_QUEUE: /run/disk on beta: .* dm-1 as "12 chk".* # first turn off any array cache without a battery set "no_path_retry queue"' plan
	said 'beta gives up the iSCSI login for /run/disk after 120 s.*initial_login_retry_max'

	for answer in 'exit 1' : 'echo node.session.initial_login_retry_max = 1000000'; do
		mock iscsiadm "$answer"
		ends 107 'iscsiadm on beta does not show the login timeouts for /run/disk.*initial_login_retry_max' plan
		unsaid 'gives up the iSCSI login'
	done

	mock_logins 1000000 8
	imitate dm-2 alpha beta
	mock multipathd 'exit 1'
	ends 107 'beta gives up the iSCSI login.* dm-1 as "unknown"' plan --no-reservations
	unsaid 'only cable'
}
maps_cleanup() { clear_away; }

atf_test_case twins cleanup
twins_head() { needs; }
twins_body() {
	hosts alpha beta
	new_path sda 1 naa.1
	new_path sdb 2 naa.1
	imitate sda alpha beta
	mock clusterd-reserve :
	mock_logins 8 8
	refused 'alpha: /run/disk is also /dev/sdb.*set up multipath, or log out of one address' \
	    create alpha beta
	ends 107 'alpha gives up the iSCSI login' plan --no-reservations
	echo naa.10 >sys/block/sdb/device/wwid
	ends 107 'driver: reservation' plan
	echo | tee sys/block/sda/device/wwid >sys/block/sdb/device/wwid
	ends 107 'driver: reservation' plan
}
twins_cleanup() { clear_away; }

# The daemons run the mock too, because they look for their driver beside themselves.
atf_test_case added_twins cleanup
added_twins_head() { needs; }
added_twins_body() {
	hosts alpha beta
	mock clusterd-reserve '[ $# != 0 ] || cat >/dev/null'
	cp "$O/sbin/clusterd" bin && ln -s "$O/sbin/mount.gfs" bin || atf_fail "no daemon"
	mkdir conf
	(umask 077 && head -c 32 /dev/urandom | tee conf/key >conf/reload.secret)
	cat >conf/cluster.yaml <<-EOF
	cluster: demo
	nodes:
	  alpha: {id: 1, links: [10.0.0.1]}
	fencing:
	  devices: {disk: {driver: reservation, targets: {alpha: {}}}}
	  levels: {alpha: [[disk]]}
	filesystems:
	  data: {device: /run/disk, mount: /srv/data, auto: true}
	EOF
	must alpha "cp -a $W/conf /etc/cluster && mkfs.gfs -q data && clusterd && clustershell wait fs data 120"
	new_path sda 1 naa.1
	new_path sdb 2 naa.1
	imitate sda alpha beta
	mock_logins 1000000 1000000
	ends 1 'beta: /run/disk is also /dev/sdb.*set up multipath.*Nothing was changed' add_on alpha --yes beta
	echo naa.10 >sys/block/sdb/device/wwid
	ends 107 'The plan' add_on alpha beta </dev/null
}
added_twins_cleanup() { clear_away; }

# run_step NAME ARGUMENT...
run_step() {
	printf '%s\n' run "$@" end |
	    inside alpha "strace -fqq -A -o $W/calls -e trace=sync,fdatasync -e inject=sync:retval=0 clusterd-setup --host"
}

atf_test_case uutils cleanup
uutils_head() { needs strace "$UUTILS/dd"; }
uutils_body() {
	hosts alpha
	ln -s "$(command -v gnudd || command -v dd)" bin/gnudd
	ln -s "$UUTILS/dd" "$UUTILS/install" "$UUTILS/sync" bin
	ends 0 'data.content=blank' run_step disk data /run/disk none
	ends 0 'block=[0-9a-f]' run_step peek /run/disk 4096 4096
	ends 0 answer run_step claim
	ends 0 answer run_step draft eAo=
	ends 0 answer run_step commit
	atf_check -o inline:'3\n' grep -c ' fdatasync(' calls
	atf_check -s exit:1 grep -F ' sync(' calls
	# No other step may call sync(2) either.
	atf_check -s exit:1 grep -E '^[^#]*\<sync [^-]' bin/clusterd-setup
}
uutils_cleanup() { clear_away; }

atf_init_test_cases() {
	atf_add_test_case maps
	atf_add_test_case twins
	atf_add_test_case added_twins
	atf_add_test_case uutils
}
