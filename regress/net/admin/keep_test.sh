#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that `cluster create --keep-volume` refuses a volume that others may use,
# keeps its files, and continues after a failure; and that "Restore" of
# clusterd-admin(7) works as printed.  create_test:scsi_kept has reservations.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/common.sh"
require_host /dev/fuse /dev/loop-control
isolate_case "$@"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/hosts.sh"

keep() { create --keep-volume --others-off --no-reservations "$@"; }
tune() { atf_check -o ignore -e ignore gfs tune --alone "$@" "$(cat data.loop)"; }

# old_volume OPTION...: gfs2-utils makes it, with one journal and a file.
old_volume() {
	atf_check -o ignore mkfs.gfs2 -O -j 1 -J 8 -r 32 "$@" "$(cat data.loop)"
	must alpha 'mkdir -p /run/old && mount.gfs -o lockproto=lock_nolock /run/disk /run/old &&
	    echo kept >/run/old/file && umount.gfs /run/old'
}

# kept VOLUME: the set-up is finished, and has used no step that writes to the raw disk.
kept() {
	for host in alpha beta; do
		must $host "grep kept /srv/$1/file && echo $host >>/srv/$1/log && test ! -e /etc/cluster/unfinished.yaml &&
		    clustershell cluster facts /etc/cluster/cluster.yaml | grep -x filesystems.$1.auto=true &&
		    clustershell cluster facts --running | grep -x drift=false"
	done
	atf_check -s exit:1 grep -E ' (mark|clear|reserve|format|start)$' steps.log
}

atf_test_case moved cleanup
moved_head() { needs mkfs.gfs2 python3; }
moved_body() {
	hosts alpha beta gamma
	refused 'holds no GFS2 volume' keep alpha beta
	old_volume -p lock_dlm -t pcs:shared
	refused 'lock table "pcs:shared" .journal 0 by .*--keep-volume.*wipefs' create alpha beta
	refused 'has the lock table "pcs:shared".*gfs tune' keep alpha beta
	tune -o lockproto=lock_nolock,locktable=demo:shared
	refused 'protocol lock_nolock.*gfs tune' keep alpha beta
	tune -o lockproto=lock_dlm
	# This claim stands in for a mount of the kernel, which the hosts cannot see.
	python3 -c 'import os, sys, time; os.open(sys.argv[1], os.O_EXCL); open("claimed", "w"); time.sleep(600)' \
	    "$(cat data.loop)" &
	eventually 60 test -e claimed || atf_fail "no claim"
	refused 'the kernel has claimed /run/disk' keep alpha beta
	kill $! && wait $! || :
	must beta 'echo /run/disk /mnt gfs2 noauto >/etc/fstab'
	refused 'beta: /etc/fstab mounts the volume' keep alpha beta
	must beta ': >/etc/fstab && mkdir -p /srv/shared/folder /run/systemd/system'
	printf '#!/bin/sh\n[ "$*" = "-q is-enabled pacemaker" ]\n' >bin/systemctl && chmod +x bin/systemctl
	refused 'beta: pacemaker.service could mount' keep alpha beta
	rm bin/systemctl && must beta 'rm -r /run/systemd'
	refused 'beta: the volume would hide the files in /srv/shared' keep alpha beta
	must beta 'rm -r /srv/shared'
	refused 'Repair that; or add --no-reservations' create --keep-volume --others-off alpha beta

	# This disk has a foreign key, and later only logs the commands.
	printf '#!/bin/sh\necho "foreign key 0x1" >&2; exit 3\n' >bin/clusterd-reserve && chmod +x bin/clusterd-reserve
	refused 'foreign key' keep alpha beta
	printf '#!/bin/sh\necho "$1" >>%s/reserve.log\n' "$W" >bin/clusterd-reserve
	snapshot >before
	ends 107 'No write has tested the fence.*Add journals.*needs --others-off' create --keep-volume alpha beta
	snapshot | diff before - || atf_fail "--yes has confirmed that the other hosts are off"

	# A host writes between the plan and the clearing of the keys.
	echo "[ \$2 != rekey ] || nsenter -t $(cat beta.pid) -m -p sh -c 'mkdir /run/old &&
	    mount.gfs -o lockproto=lock_nolock /run/disk /run/old && : >/run/old/late && umount.gfs /run/old'" >hook
	ends 1 'written since the plan' keep alpha beta
	rm hook
	atf_check -s exit:1 grep clear reserve.log
	refused 'has the draft of a run with --keep-volume' create alpha beta

	# beta has a copy, which only a mount can tell from the disk.
	new_disk copy 128M
	atf_check dd if="$(cat data.loop)" of="$(cat copy.loop)" bs=1M conv=fsync,sparse status=none
	must beta "ln -sf $(cat copy.loop) /run/disk"
	ends 1 'not the one that the other nodes have mounted.*may have the copy' keep alpha beta
	must alpha '! findmnt -t fuse.gfs,fuseblk.gfs /srv/shared && grep "auto: false" /etc/cluster/cluster.yaml'
	atf_check -s exit:1 grep enable steps.log
	must beta "ln -sf $(cat data.loop) /run/disk"
	ends 1 'began with alpha: name that host too' keep beta gamma
	ends 1 'began a cluster with fewer nodes' keep alpha beta gamma
	# The kernel's gfs2 has used a journal meanwhile: it leaves no host's name.
	printf '#!/bin/sh\n%s/sbin/gfs "$@" | sed "s/state=.*/state=dirty/; s/host=.*/host=/"\n' "$O" >bin/gfs
	chmod +x bin/gfs
	ends 1 'a host outside this cluster has used it.*Nothing was changed' keep alpha beta
	rm bin/gfs
	echo 'alpha enable' >breaks
	ends 1 'run the same command again' keep beta alpha
	rm breaks
	ends 0 'quorum yes' keep beta alpha
	kept shared
	atf_check -o inline:'1\n' grep -c clear reserve.log
	: >steps.log
	ends 0 'quorum yes' create --keep-volume alpha beta
	atf_check -s exit:1 grep -E 'rekey|mount|draft' steps.log
}
moved_cleanup() { clear_away; }

# example ANSWER...: runs the next block of $section.  The hosts have no systemd.
example() {
	printf '%s\n' "$@" >answers
	block=$((block + 1))
	awk -v n=$block -v name="${section:-Restore}" '
	    /^\.S[hs] / { here = $0 == ".Ss " name }
	    /^\.(Bd|Ed)/ { code = here && /Bd/ && ++seen == n; next }
	    code && sub(/\\e$/, "") { printf "%s", $0; next }
	    code' "$SRC/man/clusterd-admin.7" >block
	[ -s block ] || atf_fail "no example $block"
	! command -v gnudd >/dev/null || sed -i 's/ dd / gnudd /' block # the guide's note for Ubuntu
	while read -r prompt line <&3; do
		echo "$prompt $line"
		for host in $(echo "${prompt%#}" | sed "s/each/${NODES:-alpha beta gamma}/"); do
			# shellcheck disable=SC2086 # the command's words
			case $line in
			'clustershell cluster '*) cluster_on "$host" ${line#* * } <answers ;;
			*daemon-reload) ;;
			*'enable --now clusterd') inside "$host" clusterd ;;
			*'enable --now clusterd-witness') inside "$host" clusterd -w ;;
			*'disable --now clusterd') eventually 60 inside "$host" '! pgrep -x clusterd' ;;
			*) inside "$host" "$line" ;;
			esac || atf_fail "the example fails on $host: $line"
		done
	done 3<block
}

# equip HOST...: they find the guide's disk and archives.
equip() {
	for host; do
		own_devices "$host" /dev/disk/by-id/DISK || atf_fail "$host has no disk"
		must "$host" "mkdir -p $W/backups /var/backups && mount --bind $W/backups /var/backups"
	done
}

renew() {
	reinstall "$@" || atf_fail "no new hosts"
	equip "$@"
}

atf_test_case restore cleanup
restore_head() { needs tar; }
restore_body() {
	hosts alpha beta gamma delta epsilon
	equip alpha beta gamma
	: >remote
	block=0
	ends 0 'quorum yes' "$CS" --yes cluster create demo /dev/disk/by-id/DISK alpha beta gamma
	must alpha 'echo saved >/srv/data/file && echo "log: {level: debug}" >>/etc/cluster/cluster.yaml &&
	    clustershell reload && truncate -s 300M /srv/data/thin'
	example
	atf_check find backups -type f '(' -size +1024k -o -perm /077 ')'
	must beta 'echo synced >/srv/data/later && sync -d /srv/data/later'

	# Further hosts are given the disk of this cluster.
	ends 1 'lock table "demo:data", which is in use.*by machine beta.*cluster add.*Nothing was changed' \
	    create delta epsilon
	atf_check -s exit:1 grep -E 'wipefs|erase' said
	ends 1 'is in use, or awaits a replay.*by machine alpha.*Nothing was changed' keep delta epsilon

	renew alpha beta gamma
	refused 'awaits a replay.*fsck.gfs -y --alone' keep alpha beta gamma
	example
	block=6
	ends 0 'First mask such units' example off demo
	must gamma 'grep saved /srv/data/file && grep synced /srv/data/later'
	formats 1

	renew alpha beta gamma
	erase
	for block in 5 2 4; do
		example
	done
	must gamma 'grep saved /srv/data/file && test ! -e /srv/data/later -a -s /srv/data/thin &&
	    grep debug /etc/cluster/cluster.yaml'
}
restore_cleanup() { clear_away; }

# A pair with a witness is restored, has a node reinstalled, and changes its array.
atf_test_case tasks cleanup
tasks_head() { needs tar; }
tasks_body() {
	NODES='alpha beta' block=0
	hosts alpha beta delta
	equip alpha beta delta
	ends 0 'quorum yes' "$CS" --yes cluster create demo /dev/disk/by-id/DISK alpha beta --witness delta
	example
	must beta 'echo synced >/srv/data/file && sync -d /srv/data/file'
	renew alpha beta delta
	for block in 1 2 3 4; do
		example
	done
	must beta 'grep synced /srv/data/file'
	eventually 120 inside alpha 'clustershell cluster facts --running | grep -x quorum.votes=3' ||
	    atf_fail "the witness does not vote"

	section='Reinstall a node' block=0
	example
	must alpha 'clustershell --yes node beta leave'
	eventually 60 inside beta '! pgrep -x clusterd' || atf_fail "beta does not stop"
	renew beta
	example beta
	must beta 'clustershell wait fs data 120 && echo last >/srv/data/file'

	section='Move a volume to a new array' block=0
	new_disk new 160M
	for host in $NODES; do
		must "$host" "cd /dev/disk/by-id && ln -s DISK OLD &&
		    mknod $(cat new.loop) b $(lsblk -ndo MAJ:MIN "$(cat new.loop)" | tr : ' ') && ln -s $(cat new.loop) NEW"
	done
	must alpha 'sed -i s/DISK/OLD/ /etc/cluster/cluster.yaml && clustershell reload'
	example
	erase
	example
	must alpha 'grep last /srv/data/file'
}
tasks_cleanup() { clear_away; }

interrupted_head() {
	atf_set require.user root
	atf_set require.progs "ip nsenter unshare losetup wipefs mkfs.gfs2"
	atf_set timeout 3000
}

# The connection fails after each step that follows the consent.
interrupted() {
	hosts alpha beta
	old_volume -p lock_dlm -t demo:data
	ends 0 'quorum yes' keep alpha beta
	first=$(grep -n -m 1 claim steps.log | cut -d : -f 1) last=$(wc -l <steps.log)
	for step in $(seq "$first" $((last - 1))); do
		is_in_slice || continue
		# The hosts keep their dead mounts.
		must alpha 'clustershell --yes cluster stop'
		for host in alpha beta; do
			eventually 60 inside $host '! pgrep -x clusterd' || atf_fail "$host does not stop"
			must $host 'rm -r /etc/cluster/* /var/lib/clusterd'
		done
		: >steps.log
		echo "$step after" >breaks
		ends 1 'run the same command again' keep alpha beta
		rm breaks
		# No unit is enabled while a node may have a copy of the disk.
		! grep -q enable steps.log || must beta 'grep kept /srv/data/file'
		ends 0 'quorum yes' keep beta alpha
		sed -i '/ start$/d' steps.log # a run after the last step only starts the nodes
		kept data
	done
}

atf_init_test_cases() {
	atf_add_test_case moved
	atf_add_test_case restore
	atf_add_test_case tasks
	add_slices interrupted 3 interrupted_head
}
