#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that mkfs.gfs, gfs tune and fsck.gfs refuse a volume that any node has
# mounted, and name the node; that they accept a copy of it; and that no mount
# starts while a tool runs.  gfs/mounted/mkfs_test.sh has the users on one machine.
# A mount with lock_nolock or another lock table follows the same rules, or writes nothing.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/old.sh"

SOCKET=/run/clusterd/control.sock
UUID=01234567-89ab-cdef-0123-456789abcdef

# start LAB OPTION...: sets V to the volume.
start() {
	up "$@" --size 64 --links 1
	quorate
	V=$(cat "$D/loop")
}

# tunes NODE DEVICE OPTION...
tunes() {
	node=$1
	shift
	atf_check "$L" sh "$node" -- "$O/sbin/gfs" tune -U $UUID "$@"
}

# refuses NODE TEXT DEVICE OPTION...
refuses() {
	node=$1 text=$2
	shift 2
	atf_check -s exit:1 -e "match:$text" \
	    "$L" sh "$node" -- "$O/sbin/gfs" tune -L demo:wrong "$@"
	atf_check -o match:'^Lock protocol: lock_dlm' -o not-match:wrong \
	    "$O/sbin/gfs" tune -l "$1"
}

# mount_fails NODE TEXT [BUILD]
mount_fails() {
	atf_check -s exit:32 -e "match:$2" "$L" sh "$1" -- \
	    "${3:-$O}/sbin/mount.gfs" "$V" /srv/data -o socket=$SOCKET
}

# tool NODE: starts guarded.c there, and waits until it has the volume.
tool() {
	rm -f begin write tool.out
	on "$1" env -C "$PWD" "$O/regress/gfs/mounted/guarded" "$V" $SOCKET \
	    >tool.out 2>&1 &
	job=$!
	eventually 60 grep -x open tool.out || atf_fail "$(cat tool.out)"
}

tool_begins() {
	touch begin
	eventually 60 grep -x begun tool.out || atf_fail "$(cat tool.out)"
}

lab_and_copies() {
	cleanup
	found=$?
	detach copy.img || found=1
	return "$found"
}

atf_test_case mounted cleanup
mounted_head() { needs 240 mkfs.gfs2 fsck.gfs2 losetup; }
mounted_body() {
	start guard-mounted -n 2 --fencing manual
	atf_check -o match:'"demo:data"' "$L" sh beta -- \
	    "$O/sbin/mkfs.gfs" -O --config "$D/cluster.yaml" data
	atf_check -o ignore -e ignore "$L" mount alpha
	atf_check "$L" sh alpha -- sh -c 'echo kept >/srv/data/f; sync /srv/data/f'
	refuses beta 'demo:data is in use on alpha: unmount it there$' "$V" --alone
	atf_check -s exit:8 -o ignore -e match:'in use on alpha' "$L" sh beta -- \
	    "$O/sbin/fsck.gfs" -y "$V"
	atf_check -s exit:255 -e match:'in use on alpha' "$L" sh beta -- \
	    "$O/sbin/mkfs.gfs" -O -p lock_nolock "$V"
	# A copy is accepted, beside the mount and on another node.
	cp --sparse=always "$D/volume.img" copy.img
	tunes alpha "$PWD/copy.img"
	tunes beta "$PWD/copy.img"
	atf_check -o inline:'kept\n' "$L" sh alpha -- cat /srv/data/f
	atf_check "$L" umount alpha
	# Mounts and other tools fail while a tool runs, also before it writes.
	tool beta
	mount_fails alpha 'is working on the volume'
	tool_begins
	mount_fails alpha 'is running on the volume'
	touch write
	wait "$job" || atf_fail "$(cat tool.out)"
	tunes alpha "$V"
	atf_check -o ignore -e ignore fsck.gfs2 -n "$V"
}
mounted_cleanup() { lab_and_copies; }

atf_test_case repair cleanup
repair_head() { needs 240 mkfs.gfs2 fsck.gfs2 losetup; }
repair_body() {
	start guard-repair -n 2 --fencing manual
	atf_check -o ignore -e ignore "$L" mount alpha
	atf_check "$L" sh alpha -- sh -c 'cd /srv/data && echo kept >kept && : >lost'
	inode=$(on alpha stat -c %i /srv/data/lost) || atf_fail "no inode"
	atf_check -e ignore "$L" umount alpha
	atf_check dd if=/dev/zero of="$V" bs=4096 seek="$inode" count=1 \
	    oflag=direct status=none
	# The cluster vouches for the volume, so the repair needs no --alone.
	for step in '1 -y --lose' '0 --undo' '4 -n' '1 -y --lose'; do
		# shellcheck disable=SC2086
		atf_check -s "exit:${step%% *}" -o ignore "$L" sh beta -- \
		    "$O/sbin/fsck.gfs" --undo-file "$PWD/undo" ${step#* } "$V"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$V"
	for node in alpha beta; do
		atf_check -o ignore -e ignore "$L" mount $node
		atf_check -o inline:'kept\n' "$L" sh $node -- sh -c 'cat /srv/data/*'
	done
	atf_check -s exit:8 -o ignore -e match:'in use on alpha|mounted on this machine' \
	    "$L" sh beta -- "$O/sbin/fsck.gfs" --undo-file "$PWD/undo" --undo "$V"
}
repair_cleanup() { cleanup; }

# The image file is a second path to the disk, as another machine would have.
atf_test_case nolock cleanup
nolock_head() { needs 240 mkfs.gfs2 fsck.gfs2 losetup; }
nolock_body() {
	start guard-nolock -n 3 --fencing manual
	mount="$O/sbin/mount.gfs -o lockproto=lock_nolock" disk=$D/volume.img
	atf_check "$L" sh beta -- sh -c "$mount $disk /srv/data"
	mount_fails alpha 'has the volume mounted with lock_nolock'
	atf_check "$L" umount beta
	for node in alpha gamma; do
		atf_check "$L" sh $node -- unshare -u sh -c "hostname $node && $O/sbin/mount.gfs $V /srv/data"
		atf_check "$L" sh $node -- sh -c "echo $node >>/srv/data/f && sync /srv/data/f"
	done
	for node in alpha beta; do
		atf_check -s exit:32 -e match:'lock_nolock is refused.*in use on alpha, gamma' \
		    "$L" sh $node -- sh -c "$mount,locktable=demo:other $disk /mnt"
	done
	# A frozen volume has open journals, and no writer.
	atf_check -o ignore "$L" sh alpha -- "$O/sbin/gfs" freeze /srv/data
	cp --sparse=always "$disk" copy.img
	atf_check -o ignore "$L" sh alpha -- "$O/sbin/gfs" thaw /srv/data
	atf_check -s exit:8 -o ignore -e match:'2 journals are open, by alpha, gamma.*--alone' \
	    "$O/sbin/fsck.gfs" -y --socket "$PWD/none" copy.img
	atf_check "$L" sh beta -- sh -c "$mount $PWD/copy.img /srv/data && rm /srv/data/f"
	atf_check "$L" umount beta
	# This mount is refused for as long as the members write.
	eventually 60 "$L" sh beta -- sh -c "$mount,ro,socket=$PWD/none $disk /srv/data" ||
	    atf_fail "no read-only mount"
	atf_check -s exit:32 -e match:'ro of the first mount' "$L" sh beta -- \
	    "$O/sbin/mount.gfs" -o remount,rw "$disk" /srv/data
	atf_check "$L" umount beta
	for node in alpha gamma; do
		atf_check "$L" sh $node -- sh -c "echo $node >>/srv/data/f && sync /srv/data/f"
		atf_check "$L" umount $node
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$V"
}
nolock_cleanup() { lab_and_copies; }

atf_test_case locktable cleanup
locktable_head() { needs 240 mkfs.gfs2 fsck.gfs2 losetup; }
locktable_body() {
	start guard-table -n 3 --fencing manual
	mount="$O/sbin/mount.gfs -o locktable=demo:snap" disk=$D/volume.img
	for node in alpha gamma; do
		atf_check "$L" sh $node -- "$O/sbin/mount.gfs" -o locktable=demo:data "$V" /srv/data
		at $node "echo $node >>f && sync f" || atf_fail "$node cannot write"
	done
	for node in beta alpha; do
		for mode in rw ro; do
			atf_check -s exit:32 -e match:'is in use.*this is the live disk' \
			    -e not-match:'[Uu]nmount' "$L" sh $node -- sh -c "$mount,$mode $disk /mnt"
		done
	done
	# A node without quorum learns of the members only while its mount waits.
	lab kill beta && lab cut beta && lab start beta || atf_fail "beta does not restart"
	await_text beta status quorum
	on beta "$mount $disk /mnt" >said 2>&1 &
	job=$!
	await_text beta fs snap
	lab heal beta || atf_fail "beta stays cut off"
	! wait $job || atf_fail "the live disk is mounted"
	atf_check -o match:'is in use on alpha, gamma' cat said
	# A copy of the volume in use mounts, also on a second node.
	atf_check cp --sparse=always "$disk" copy.img
	atf_check cp --sparse=always copy.img unproven.img
	for node in beta alpha; do
		atf_check "$L" sh $node -- sh -c "$mount $PWD/copy.img /mnt && echo >>/mnt/f"
	done
	atf_check -s exit:32 -e match:'demo:snap is in use on.*live disk' \
	    "$L" sh gamma -- sh -c "$mount,locktable=demo:third $PWD/copy.img /mnt"
	for node in beta alpha; do
		atf_check "$L" sh $node -- "$O/sbin/umount.gfs" /mnt
	done
	# Frozen members prove nothing, so the copy mounts only without a write.
	atf_check -o ignore "$L" sh alpha -- "$O/sbin/gfs" freeze /srv/data
	atf_check -o save:sum cksum unproven.img
	atf_check -s exit:32 -e match:'add the option ro' \
	    "$L" sh alpha -- sh -c "$mount $PWD/unproven.img /mnt"
	atf_check -e ignore "$L" sh alpha -- \
	    sh -c "$mount,ro $PWD/unproven.img /mnt && grep -q gamma /mnt/f && umount /mnt"
	atf_check -o file:sum cksum unproven.img
	atf_check -o ignore "$L" sh alpha -- "$O/sbin/gfs" thaw /srv/data
	for node in alpha gamma; do
		at $node "echo $node >>f && sync f" || atf_fail "$node has lost its mount"
		atf_check "$L" umount $node
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$V"
}
locktable_cleanup() { lab_and_copies; }

atf_test_case hidden cleanup
hidden_head() { needs 400 mkfs.gfs2 losetup; }
hidden_body() {
	start guard-hidden -n 3 --fencing manual
	# A reader leaves no mark, and cannot prove that a device is a copy.
	atf_check "$L" sh alpha -- "$O/sbin/mount.gfs" "$V" /srv/data -o socket=$SOCKET,ro
	refuses beta 'in use on alpha' "$V" --alone
	atf_check -o ignore -e ignore "$L" mount gamma
	refuses beta 'in use on alpha, gamma' "$V"
	# A second path on a member: only the mount can tell that it is its disk.
	atf_check "$L" sh gamma -- mount -t tmpfs none /sys/block
	refuses gamma 'in use on alpha, gamma: unmount it there$' "$D/volume.img"
	# A copy that is mounted under another name.
	cp --sparse=always "$D/volume.img" copy.img
	copy=$(losetup --find --show copy.img) || atf_skip "no loop device"
	atf_check "$L" sh beta -- \
	    "$O/sbin/mount.gfs" "$copy" /srv/data -o socket=$SOCKET,locktable=demo:snap
	refuses gamma 'demo:snap is in use on beta' "$copy" --alone
	atf_check "$L" umount beta
	# A damaged superblock may still name its lock table.
	dd if="$V" bs=4096 skip=16 count=1 iflag=direct status=none >sb
	for damage in 88 0; do
		dd if=/dev/zero of=sb bs=1 seek=$damage count=8 conv=notrunc status=none
		dd if=sb of="$V" bs=4096 seek=16 oflag=direct status=none
		atf_check -s exit:255 -e match:'in use on alpha, gamma' "$L" sh beta -- \
		    "$O/sbin/mkfs.gfs" -O -p lock_nolock "$V"
		atf_check -s exit:8 -o ignore -e match:'in use on alpha, gamma' \
		    "$L" sh beta -- "$O/sbin/fsck.gfs" -y "$V"
	done
	# Without a superblock, the name that mkfs.gfs is given counts.
	dd if=/dev/zero of="$V" bs=4096 seek=16 count=1 oflag=direct status=none
	atf_check -s exit:255 -e match:'in use on alpha, gamma' "$L" sh beta -- \
	    "$O/sbin/mkfs.gfs" -O -t demo:data "$V"
	# Another machine would not see the claim of the loop device.
	atf_check "$L" sh beta -- mount -t tmpfs none /sys/block
	for table in none demo:typo; do
		atf_check -s exit:8 -o ignore -e match:'add --alone' \
		    "$L" sh beta -- "$O/sbin/fsck.gfs" -y --table $table "$D/volume.img"
	done
}
hidden_cleanup() { lab_and_copies; }

atf_test_case lost cleanup
lost_head() { needs 400 mkfs.gfs2 losetup; }
lost_body() {
	start guard-lost -n 3 --fencing manual
	atf_check -o ignore -e ignore "$L" mount gamma
	atf_check -o ignore "$L" kill gamma
	says alpha 'gamma: lost'
	refuses alpha 'node gamma is lost and not fenced' "$V" --alone
	atf_check -o ignore -e ignore "$L" sh alpha -- "$CS" --yes -c "fence confirm gamma"
	# The cluster knows the group of the dirty journal.
	eventually 60 on alpha "$O/sbin/gfs" tune -U $UUID "$V" ||
	    atf_fail "the volume stays refused"
	# A mount by another path takes the lock space from a tool.
	tool beta
	refuses alpha 'in use on beta.*let its' "$V"
	on beta "$O/sbin/mount.gfs" "$V" /srv/data -o socket=$SOCKET 2>mount.err &&
	    atf_fail "it has mounted"
	cp --sparse=always "$D/volume.img" copy.img
	on beta "$O/sbin/mount.gfs" "$PWD/copy.img" /srv/data -o socket=$SOCKET &
	says beta 'waits to mount the volume'
	touch begin
	wait "$job" && atf_fail "the tool went on"
	atf_check -o match:'lock on the volume is lost' cat tool.out
	wait $! || atf_fail "the copy was not mounted"
	atf_check "$L" umount beta
	# The daemon ends while the tool writes.
	tool beta
	tool_begins
	atf_check "$L" sh beta -- pkill -KILL -x clusterd
	eventually 60 sh -c "! $L sh beta -- pgrep -x clusterd" ||
	    atf_fail "clusterd does not end"
	says alpha 'beta: lost'
	touch write
	wait "$job" && atf_fail "the tool went on"
	atf_check -o match:'lock on the volume is lost' cat tool.out
	atf_check -o match:fsck_dlm "$O/sbin/gfs" tune -l "$V"
	# Neither node can ask its cluster now.
	atf_check -s exit:255 -e match:'cannot be asked.*--alone' "$L" sh beta -- \
	    "$O/sbin/mkfs.gfs" -O -t demo:data "$V"
	eventually 60 sh -c "$L sh alpha -- $CS --json -c status | grep '\"quorate\": *false'" ||
	    atf_fail "alpha keeps its quorum"
	atf_check -s exit:255 -e match:'quorum' "$L" sh alpha -- \
	    "$O/sbin/mkfs.gfs" -O -t demo:data "$V"
}
lost_cleanup() { lab_and_copies; }

# on_two COMMAND: runs it on the node of the second cluster, which has another machine id.
on_two() {
	LAB=guard-beside "$L" sh alpha -- sh -c "$1"
}

# reads_only IMAGE: that node shows the synced file, and leaves the image as it was.
reads_only() {
	atf_check -o save:sum cksum "$1"
	on_two "$mount,ro $PWD/$1 /mnt && cat /mnt/f && umount /mnt" >said 2>&1 ||
	    atf_fail "$1: $(cat said)"
	atf_check -o file:sum cksum "$1"
	atf_check -o match:'in memory' -o match:'^synced$' cat said
}

# To another cluster, an image of the idle volume looks like the live disk.
atf_test_case outsider cleanup
outsider_head() { needs 240 mkfs.gfs2 losetup; }
outsider_body() {
	start guard-outsider -n 1 --fencing manual
	atf_check -o ignore -e ignore env LAB=guard-beside "$L" up -n 1 --fencing manual --size 64
	atf_check -o ignore env LAB=guard-beside "$L" wait quorate 30
	mount="$O/sbin/mount.gfs -o locktable=demo:snap"
	lab mount alpha && at alpha 'echo synced >f && sync f' || atf_fail "no file"
	atf_check dd if="$V" of=idle.img bs=1M iflag=direct conv=sparse status=none
	reads_only idle.img

	# The other cluster's own demo:data proves only that the image is not its disk.
	atf_check -o ignore -e ignore env LAB=guard-beside "$L" mount alpha
	reads_only idle.img

	# A writable mount is the override.
	atf_check cp --sparse=always idle.img other.img
	on_two "$mount $PWD/other.img /mnt && echo >>/mnt/f && umount /mnt" 2>said ||
	    atf_fail "$(cat said)"
	atf_check -o match:'lose synced data' cat said

	# The writer's own cluster proves the copy, and replays it on its device.
	atf_check "$L" sh alpha -- sh -c "$mount,ro $PWD/idle.img /mnt && umount /mnt"
	atf_check -o not-file:sum cksum idle.img
}
outsider_cleanup() {
	LAB=guard-beside "$L" down
	lab_and_copies
}

# A cluster from a copy of the configuration has the volume, or had it.
atf_test_case stranger cleanup
stranger_head() { needs 240 mkfs.gfs2 losetup; }
stranger_body() {
	start guard-one -n 1 --fencing manual
	atf_check -o ignore -e ignore env LAB=guard-two "$L" up -n 1 --fencing manual --no-fs
	atf_check -o ignore env LAB=guard-two "$L" wait quorate 30
	# Its own loop device hides the mount, as another machine would.
	cp --sparse=always "$D/volume.img" copy.img
	atf_check env LAB=guard-two "$L" sh alpha -- \
	    "$O/sbin/mount.gfs" "$PWD/copy.img" /srv/data -o socket=$SOCKET
	atf_check dd if=copy.img of="$V" bs=1M count=20 oflag=direct status=none
	refuses alpha 'another cluster.*last writer was machine .*--alone' "$V"
	# Beside its own volume, that cluster takes ours for a copy.
	atf_check "$L" sh alpha -- "$O/sbin/mount.gfs" "$V" /srv/data -o lockproto=lock_nolock
	atf_check "$L" umount alpha
	for table in data snap; do
		atf_check "$L" sh alpha -- "$O/sbin/mount.gfs" "$V" /srv/data \
		    -o socket=$SOCKET,locktable=demo:$table
		dd if="$V" of=$table.img bs=1M iflag=direct conv=sparse status=none
		atf_check "$L" umount alpha
		atf_check -s exit:1 -e match:'another .*--alone' env LAB=guard-two \
		    "$L" sh alpha -- "$O/sbin/gfs" tune -U $UUID "$PWD/$table.img"
	done
	atf_check "$L" sh alpha -- "$O/sbin/mount.gfs" "$V" /srv/data -o lockproto=lock_nolock
	atf_check "$L" sh alpha -- touch /srv/data/f
	atf_check "$L" umount alpha
	refuses alpha "journal 0 was last written by the kernel's.*--alone" "$V"
	tunes alpha "$V" --alone
	atf_check -o ignore -e ignore "$L" mount alpha
	atf_check "$L" umount alpha
	tunes alpha "$V" -L other:data
	refuses alpha 'belongs to cluster "other".*--alone' "$V"
}
stranger_cleanup() {
	LAB=guard-two "$L" down
	lab_and_copies
}

# earlier RELEASE: its mounts are seen, and cannot start beside a tool; and the
# tools work with its daemon.
earlier() {
	old "$1"
	up "guard-$1" -n 2 --size 64 --links 1 --fencing manual --no-start
	version alpha "$1"
	for n in alpha beta; do
		atf_check -o ignore -e ignore "$L" boot $n
	done
	quorate beta
	V=$(cat "$D/loop")
	tool beta
	mount_fails alpha 'mounting is disabled' "$OLD"
	touch begin write
	wait "$job" || atf_fail "$(cat tool.out)"
	atf_check -o ignore -e ignore "$L" mount alpha
	refuses beta 'in use on alpha' "$V" --alone
	refuses alpha 'mounted on this machine' "$V" --alone
	atf_check "$L" umount alpha
	atf_check -o ignore -e ignore "$L" mount beta
	refuses alpha 'in use on beta' "$V" --alone
	atf_check "$L" umount beta
	tunes alpha "$V"
}

atf_test_case first cleanup
first_head() { needs 900 mkfs.gfs2 losetup; }
first_body() { earlier first; }
first_cleanup() { cleanup; }

atf_test_case second cleanup
second_head() { needs 900 mkfs.gfs2 losetup; }
second_body() { earlier second; }
second_cleanup() { cleanup; }

atf_init_test_cases() {
	for name in mounted repair nolock locktable hidden lost outsider stranger first second; do
		atf_add_test_case $name
	done
}
