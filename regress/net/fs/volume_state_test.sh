#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that mounts, covers, health and the log follow the state of a volume.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"

# begin NAME: sets DATA, the entry of the lab's volume without its closing brace.
begin() {
	named "state-$1"
	DATA="data: {device: $D/volume, mount: /srv/data, options: 'noexec,quota=on'"
}

# start NODES ENTRY...
start() {
	print_conf "$@" >first
	# shellcheck disable=SC2086 # they are words
	up "$LAB" -n "$1" -f first --size 64 ${MORE:-}
}

works() {
	soon "$1" 'findmnt -no OPTIONS /srv/data | grep noexec && touch /srv/data/file'
}

stop_daemon() {
	must "$1" 'pkill -F /run/clusterd/clusterd.pid'
	soon "$1" '! pgrep -x clusterd'
}

atf_test_case killed cleanup
killed_head() { needs 400 mkfs.gfs2 findmnt; }
killed_body() {
	begin killed
	start 1 "$DATA, auto: true}"
	works alpha
	must alpha 'setsid -f sleep 999 </srv/data/file >/dev/null 2>&1'
	for _ in 1 2 3; do
		signal_mount alpha KILL
		works alpha
	done
	reports alpha 'FS_REMOUNTED.*ended unexpectedly'
	reports alpha 'FS_STALE.*/srv/data.*sleep \('
	must alpha 'pkill -xf "sleep 999"'
	reports_nothing alpha

	signal_mount alpha KILL
	reports alpha 'FS_DEAD.*three times in an hour; next: clustershell mount data$'
	must alpha 'clustershell mount data && touch /srv/data/file'
	reports_nothing alpha
	signal_mount alpha TERM
	reports alpha 'FS_DEAD.*told to stop; next: clustershell mount data$'
}
killed_cleanup() { cleanup; }

# fail_one_write ERRNO: ends the mount.
fail_one_write() {
	must alpha 'clustershell -c "wait quorum; mount data"'
	lab array alpha fail write "$1" times=1
	on alpha 'date >>/srv/data/file && sync /srv/data/file'
}

atf_test_case withdrawn cleanup
withdrawn_head() { needs 400 mkfs.gfs2 findmnt; }
withdrawn_body() {
	begin withdrawn
	MORE=--array
	start 1 "$DATA, auto: true}"
	fail_one_write EILSEQ
	reports alpha 'FS_REMOUNTED.*unsynced data: cannot'
	works alpha
	fail_one_write EBADE
	reports alpha 'FS_WITHDRAWN.*next: clustershell fence test, follow clustershell status'
	must alpha 'clustershell mount data && touch /srv/data/file'
}
withdrawn_cleanup() { cleanup; }

atf_test_case commands cleanup
commands_head() { needs 400 mkfs.gfs2 findmnt; }
commands_body() {
	begin commands
	start 2 "$DATA, auto: true}"
	must alpha 'clustershell -c "wait quorum; mount data" && : >/srv/data/file &&
	    setsid -f sleep 999 </srv/data/file >/dev/null 2>&1'
	soon alpha 'pgrep -xf "sleep 999"'
	must alpha 'clustershell mount nosuch 2>&1 | grep "no volume .nosuch."'
	must alpha 'clustershell umount data 2>&1 | grep "programs use data: sleep"'
	must beta 'clustershell cluster stop 2>&1 | grep "programs on alpha .*sleep"'
	must alpha 'echo kept >/srv/data/file && clustershell umount data --force &&
	    ! findmnt -t fuse.gfs /srv/data && ! touch /srv/data/lost'
	must alpha 'clustershell health | grep "FS_UNMOUNTED.*next: clustershell mount data"'
	reports beta 'FS_PEER_MISSING.*alpha has not mounted data'
	must beta 'clustershell wait fs data && grep kept /srv/data/file'

	# The operator's command outlasts standby.
	must alpha 'pkill -xf "sleep 999" && clustershell node alpha standby --force &&
	    clustershell mount data 2>&1 | grep standby && clustershell node alpha resume'
	reports alpha FS_UNMOUNTED

	must alpha "mount.gfs -o quota=on $D/volume /srv/data"
	reports alpha 'FS_OPTIONS.*options: noexec; next'
	must alpha "$(cs alpha health | sed -n 's/.*FS_OPTIONS.*next: //p')"
	works alpha
	reports_nothing alpha
	reports_nothing beta
	must alpha 'umount /srv/data'
	reports alpha FS_UNMOUNTED
}
commands_cleanup() { cleanup; }

atf_test_case manual cleanup
manual_head() { needs 400 mkfs.gfs2 findmnt; }
manual_body() {
	begin manual
	start 1 "$DATA}"
	reports_nothing alpha
	# A resource manager must see the failure, and the remedy keeps the options.
	signal_mount alpha KILL
	reports alpha FS_DEAD
	must alpha "$(cs alpha health | sed -n 's/.*FS_DEAD.*next: //p')"
	works alpha
	must alpha 'clustershell umount data && ! findmnt /srv/data'
	reports_nothing alpha
}
manual_cleanup() { cleanup; }

atf_test_case event_text cleanup
event_text_head() { needs 400 mkfs.gfs2; }
event_text_body() {
	begin text
	start 1 "data: {device: $D/volume, mount: '/srv/backup node 1', auto: true}"
	soon alpha 'clustershell events | grep "mounted on /srv/backup node 1 by"'
	must alpha 'clustershell events | grep "view 1: alpha, leader alpha"'
}
event_text_cleanup() { cleanup; }

atf_test_case missing cleanup
missing_head() { needs 400 mkfs.gfs2 findmnt; }
missing_body() {
	begin missing
	MORE=--no-start
	start 2 "$DATA, auto: true}" \
	    'one: {device: /dev/one, mount: /srv/one, auto: true, nodes: [alpha]}' \
	    'two: {device: /dev/two, mount: /srv/two, auto: true, nodes: [alpha]}'
	lab boot alpha
	soon alpha 'clustershell fs | grep /srv/data'
	must alpha '! clustershell log | grep "fs data: mounted"'
	lab boot beta
	says alpha 'fs data: mounted on /srv/data'
	for name in one two; do
		reports alpha "FS_MISSING.*/srv/$name yet: .*No such file"
		reports beta "FS_PEER_MISSING.*alpha has not mounted $name"
	done
	must alpha 'clustershell mount one 2>&1 | grep "No such file"'
	must beta 'test ! -e /srv/one'
}
missing_cleanup() { cleanup; }

atf_test_case removed cleanup
removed_head() { needs 400 mkfs.gfs2 findmnt; }
removed_body() {
	begin removed
	start 1 "$DATA, auto: true}"
	works alpha
	stop_daemon alpha
	print_conf 1 >"$D/alpha/cluster.yaml"
	lab boot alpha
	soon alpha '! findmnt /srv/data'
	reports_nothing alpha
}
removed_cleanup() { cleanup; }

has_waited_past_limit() {
	[ "$(grep -c 'waiting for the disk of /srv/data' "$D/alpha/log")" -ge 4 ]
}

# stop_in_stall KINDS: the stop begins with unwritten data.
stop_in_stall() {
	begin "stall-$1"
	MORE=--array
	# A sync(2) of another test would wait for this disk.
	start 1 "${DATA%\'},syncfs=off,commit=3600', auto: true}"
	works alpha
	must alpha 'echo kept >/srv/data/file'
	lab array alpha stall "$1"
	must alpha 'pkill -F /run/clusterd/clusterd.pid'
	eventually 90 has_waited_past_limit || atf_fail "$(tail -n 1 "$D/alpha/log")"
	lab array alpha heal
	soon alpha '! pgrep -x clusterd'
	atf_check -s exit:1 grep 'killing the mount' "$D/alpha/log"
	lab boot alpha
	soon alpha 'grep kept /srv/data/file'
}

atf_test_case stalled_write cleanup
stalled_write_head() { needs 400 mkfs.gfs2 findmnt; }
stalled_write_body() { stop_in_stall write; }
stalled_write_cleanup() { cleanup; }

atf_test_case stalled_flush cleanup
stalled_flush_head() { needs 400 mkfs.gfs2 findmnt; }
stalled_flush_body() { stop_in_stall flush; }
stalled_flush_cleanup() { cleanup; }

atf_init_test_cases() {
	for name in killed withdrawn commands manual missing event_text removed stalled_write stalled_flush; do
		atf_add_test_case $name
	done
}
