#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves mount.gfs on this kernel's FUSE, one node: everyday programs work
# and what they leave is a clean GFS2 volume with the same contents after a
# remount, and to the kernel's own gfs2 (user-mode Linux); a mount that cannot
# be says why and exits as mount(8) expects; a killed mount loses nothing that
# was synced.

SRC=@SRC@
MOUNT=@O@/sbin/mount.gfs
# shellcheck source=regress/lab/loops.sh
. "$SRC/regress/lab/loops.sh"
# shellcheck source=regress/rig/case.sh
. "$SRC/regress/rig/case.sh"
require_host /dev/fuse /dev/loop-control
isolate_processes "$@"
isolate_case "$@"

case_head() {
	atf_set require.user root
	atf_set require.progs "mkfs.gfs2 fsck.gfs2 tar"
	atf_set timeout 120
}

# Every test works in its own folder, with one image and one mount point.
make_volume() {
	truncate -s "${2:-200M}" image
	atf_check -o ignore mkfs.gfs2 -O -q -b "$1" -p lock_nolock -j 1 -J 8 image
	mkdir -p mnt
	M=$PWD/mnt
}

do_mount() {
	atf_check "$MOUNT" image mnt "$@"
	atf_check -o match:"$M fuse.gfs" cat /proc/mounts
	atf_check -s exit:0 mountpoint -q mnt
}


# umount(2) returns before the journal is left; fsck must come after that.
do_umount() {
	atf_check umount -i mnt
	wait_unlocked
}

# The processes that have the image open.
holders() {
	find /proc/[0-9]*/fd -lname "$PWD/image" 2>/dev/null |
	    cut -d / -f 3 | sort -nu
}

wait_unlocked() {
	i=0
	while [ -n "$(holders)" ]; do
		i=$((i + 1))
		# Detaches the copies in namespaces that other tests have made.
		[ $i -ne 20 ] || { rmdir mnt 2>/dev/null && mkdir mnt; } || :
		[ $i -lt 600 ] || atf_fail "mount.gfs does not end"
		sleep 0.05
	done
}

check_clean() {
	fsck.gfs2 -n image >fsck.out 2>&1 || {
		cat fsck.out
		atf_fail "fsck.gfs2 finds errors"
	}
}

leave() {
	umount -l "$1/mnt" 2>/dev/null
	:
}

everyday() {
	make_volume "$1"
	do_mount
	mkdir src
	for d in a b c/d; do
		mkdir -p "src/$d"
		for n in $(seq 1 40); do
			head -c $((n * 317)) /dev/urandom >"src/$d/file-$n"
		done
	done
	head -c 9000000 /dev/urandom >src/big
	: >src/empty
	truncate -s 3000000 src/sparse
	ln -s ../a/file-1 src/b/link
	ln src/a/file-2 src/a/hard
	mkfifo src/fifo
	chmod 751 src/c
	touch -d '2001-02-03 04:05:06.789' src/a/file-3
	atf_check -o ignore -e ignore sh -c "tar --format=posix -C src -cf - . | tar -C mnt -xpf -"
	atf_check diff -r --no-dereference -x fifo src mnt
	atf_check cp -a src mnt/copy
	atf_check diff -r --no-dereference -x fifo src mnt/copy
	atf_check sh -c "(cd src; find . | sort) >1; (cd mnt/copy; find . | sort) >2; cmp 1 2"
	# Names, links, times, modes.
	atf_check -o inline:'2\n' stat -c %h mnt/a/hard
	atf_check -o inline:'751\n' stat -c %a mnt/c
	atf_check -o match:'^2001-02-03 04:05:06.789' stat -c %y mnt/a/file-3
	atf_check -o inline:'fifo\n' stat -c %F mnt/fifo
	atf_check mv mnt/copy/a mnt/copy/moved
	atf_check mv mnt/copy/big mnt/big2
	atf_check cmp mnt/big2 src/big
	atf_check mv mnt/big2 mnt/empty
	atf_check cmp mnt/empty src/big
	atf_check -s not-exit:0 -e match:'not empty' rmdir mnt/copy
	atf_check -s not-exit:0 -e match:'File exists' mkdir mnt/copy
	# Holes, rewriting in the middle, shrinking and growing.
	atf_check dd if=src/a/file-40 of=mnt/big bs=1000 seek=4321 conv=notrunc status=none
	cp src/big big.model
	dd if=src/a/file-40 of=big.model bs=1000 seek=4321 conv=notrunc status=none
	atf_check cmp big.model mnt/big
	atf_check truncate -s 100001 mnt/big big.model
	atf_check truncate -s 200000 mnt/big big.model
	atf_check cmp big.model mnt/big
	atf_check sh -c "echo tail >>mnt/big; echo tail >>big.model; cmp mnt/big big.model"
	# Opening with O_TRUNC empties; set-id bits go with a foreign write.
	atf_check sh -c "echo a long line >mnt/trunc; echo short >mnt/trunc"
	atf_check -o inline:'short\n' cat mnt/trunc
	cp /bin/true mnt/suid
	chmod 6777 mnt/suid
	chmod 755 mnt .
	atf_check setpriv --reuid=65534 --regid=65534 --clear-groups dd if=/dev/null of="$M/suid" bs=1 count=1 conv=notrunc status=none
	atf_check setpriv --reuid=65534 --regid=65534 --clear-groups sh -c "echo x >>'$M/suid'"
	atf_check -o inline:'777\n' stat -c %a mnt/suid
	chmod 4755 mnt/suid
	chown 1:1 mnt/suid
	atf_check -o inline:'755\n' stat -c %a mnt/suid
	# A program runs from the volume; an open file outlives its name.
	atf_check cp /bin/cat mnt/cat
	atf_check -o inline:'x\n' sh -c "echo x | mnt/cat"
	atf_check -o inline:'kept\n' sh -c "echo kept >mnt/gone; exec 3<mnt/gone; rm mnt/gone; cat <&3"
	atf_check -o match:image df mnt
	for n in $(seq 1 300); do
		echo "$n" >"mnt/b/many-with-a-rather-long-name-$n"
	done
	atf_check -o inline:'341\n' sh -c "ls mnt/b | wc -l"
	rm mnt/b/many-*1
	atf_check sync mnt/big
	(cd mnt && find . -type f | sort | xargs sha256sum) >sums
	find mnt | sort >names
	do_umount
	check_clean
	do_mount -o ro
	(cd mnt && sha256sum --quiet -c ../sums) || atf_fail "contents differ"
	find mnt | sort | cmp - names || atf_fail "names differ"
	atf_check -s not-exit:0 -e match:'Read-only' touch mnt/x
	do_umount
	do_mount
	atf_check rm -rf mnt/copy mnt/a mnt/b
	do_umount
	check_clean
}

atf_test_case everyday_4096 cleanup
everyday_4096_head() { case_head; }
everyday_4096_body() { everyday 4096; }
everyday_4096_cleanup() { leave "$PWD"; }

atf_test_case everyday_1024 cleanup
everyday_1024_head() { case_head; }
everyday_1024_body() { everyday 1024; }
everyday_1024_cleanup() { leave "$PWD"; }

atf_test_case kernel_reads cleanup
kernel_reads_head() { case_head; }
kernel_reads_body() {
	uml=$SRC/regress/interop/kernel-gfs2
	[ -x "$uml" ] || atf_skip "regress/interop/kernel-gfs2 is missing"
	command -v linux.uml >/dev/null || atf_skip "linux.uml is not installed"
	make_volume 4096
	do_mount
	mkdir mnt/d
	for n in $(seq 1 200); do
		echo "content $n" >"mnt/d/name-$n"
	done
	head -c 2000000 /dev/urandom >mnt/big
	ln -s d/name-1 mnt/link
	(cd mnt && find . -type f | sort | xargs sha256sum) >sums
	do_umount
	atf_check -o save:kernel -e ignore "$uml" image \
	    "cd \$MNT && find . -type f | sort | xargs sha256sum"
	grep -E '^[0-9a-f]{64} ' kernel | tr -d '\r' | cmp - sums ||
	    atf_fail "the kernel's gfs2 reads something else"
	check_clean
}
kernel_reads_cleanup() { leave "$PWD"; }

# The worker: neither the command nor the keeper keeps the volume open.
worker() {
	holders | tail -n 1
}

atf_test_case killed cleanup
killed_head() { case_head; }
killed_body() {
	make_volume 4096
	do_mount
	mkdir mnt/d
	for n in $(seq 1 50); do
		echo "synced $n" >mnt/d/$n
		sync mnt/d/$n
	done
	pid=$(worker)
	[ -n "$pid" ] || atf_fail "no process has the image open"
	kill -KILL "$pid"
	wait_unlocked
	# The dead mount refuses, so nothing is written to the folder below.  The kernel
	# closes the descriptors of a process after /proc has stopped to show them.
	atf_check -s not-exit:0 -e match:'not connected|connection abort' ls mnt
	# The next mount clears it away and replays the journal.
	do_mount
	for n in $(seq 1 50); do
		atf_check -o inline:"synced $n\n" cat mnt/d/$n
	done
	do_umount
	check_clean
}
killed_cleanup() { leave "$PWD"; }

atf_test_case signals cleanup
signals_head() { case_head; }
signals_body() {
	make_volume 4096
	do_mount
	echo one >mnt/one
	kill -TERM "$(worker)"
	wait_unlocked
	# Whoever goes on writing must not do so in the folder below.
	atf_check -s not-exit:0 -e match:'not connected|connection abort' touch mnt/two
	check_clean
	do_mount
	atf_check -o inline:'one\n' cat mnt/one
	# Not root, and no way back to it.
	atf_check -o match:'NoNewPrivs:.*1' cat "/proc/$(worker)/status"
	atf_check -o match:'Seccomp:.2' grep Seccomp: "/proc/$(worker)/status"
	# A user of its own, who can signal nobody else's process.
	if getent passwd _gfs >/dev/null; then
		atf_check -o match:"Uid:.$(id -u _gfs).$(id -u _gfs)" \
		    grep Uid "/proc/$(worker)/status"
	fi
	do_umount
	# The keeper passes it on, also while a file is open.
	do_mount
	sleep 60 <mnt/one &
	pid=$!
	kill -TERM "$(ps -o ppid= "$(worker)")"
	wait_unlocked
	kill $pid
	wait $pid || :
	atf_check -s not-exit:0 -e match:'not connected|connection abort' touch mnt/two
	atf_check umount -i mnt
	atf_check -o empty ls -A mnt
	check_clean
}
signals_cleanup() { leave "$PWD"; }

atf_test_case covered cleanup
covered_head() {
	case_head
	atf_set descr "the folder below is not seen until umount(8), whatever ends or fails"
}
covered_body() {
	make_volume 4096
	do_mount
	sh -c 'i=0; while [ ! -e stop ]; do i=$((i + 1)); echo $i >mnt/$i; done' 2>/dev/null &
	for how in KILL TERM KILL TERM KILL; do
		kill -$how "$(worker)"
		wait_unlocked
		"$MOUNT" nowhere mnt 2>/dev/null && atf_fail "it mounts nothing"
		"$MOUNT" image mnt -o socket=none 2>/dev/null && atf_fail "it mounts without a cluster"
		do_mount
		# One at a time, nothing dead among them.
		atf_check -o inline:'1\n' grep -c "$M fuse" /proc/mounts
	done
	: >stop
	wait
	atf_check -o not-empty ls mnt
	do_umount
	atf_check -o empty ls -A mnt
	check_clean
}
covered_cleanup() {
	: >stop
	leave "$PWD"
}

# As a system that has mount.gfs and umount.gfs where mount(8) and umount(8)
# look for them, and a table of mounts of its own.
installed() {
	cat >inside <<-EOF
	mount -t tmpfs run /run || exit 77
	mount -t overlay sbin -o lowerdir=$(dirname "$MOUNT"):/usr/sbin /usr/sbin || exit 77
	M=$M
	holders() {
		find /proc/[0-9]*/fd -lname "$PWD/image" 2>/dev/null | cut -d / -f 3
	}
	free() {
		[ -z "\$(holders)" ] || { echo "the volume is in use after umount"; exit 1; }
		fsck.gfs2 -n image >fsck.out 2>&1 || { cat fsck.out; exit 1; }
	}
	EOF
	cat >>inside
	unshare -m --propagation private sh -eu inside >out 2>&1
	rc=$?
	[ $rc -ne 77 ] || atf_skip "there is no overlay file system"
	[ $rc -eq 0 ] || atf_fail "$(cat out)"
}

atf_test_case umounted cleanup
umounted_head() {
	case_head
	atf_set descr "when umount(8) returns all is on the disk, and the volume is free"
}
umounted_body() {
	make_volume 4096
	installed <<-'EOF'
	fill() { for n in $(seq 1 300); do echo $n >mnt/$1-$n; done; }
	mount.gfs image mnt
	grep -q "TARGET=$M .*helper=gfs" /run/mount/utab
	fill a; umount mnt; free
	# Its process does not come to it: umount(8) waits, and says for what.
	mount.gfs image mnt
	fill f
	worker=$(holders | sort -u)
	kill -STOP $worker
	umount -c $M 2>waits & command=$!
	while grep -q "$M fuse" /proc/mounts; do sleep 0.01; done
	until grep -q "waiting for process $worker" waits; do
		kill -0 $command || { echo "umount has not waited"; exit 1; }
		sleep 0.01
	done
	kill -CONT $worker
	wait $command
	free
	mount.gfs image mnt
	fill b; umount image; free
	mount.gfs image mnt
	fill c; umount -l mnt; free
	# Its process ends with the last of its places.
	mount.gfs image mnt
	mount --bind mnt /mnt
	fill d; umount mnt; echo last >/mnt/last; umount /mnt; free
	if grep "$M" /run/mount/utab; then exit 1; fi
	mount.gfs image mnt
	fill e; umount -a -t fuse.gfs; free
	# Who uses it is not disturbed, and need not be waited for.
	mount.gfs image mnt
	sleep 300 <mnt/last & user=$!
	until [ "$(readlink /proc/$user/fd/0)" = "$M/last" ]; do sleep 0.01; done
	if umount mnt 2>busy; then echo "it was in use"; exit 1; fi
	grep -q 'target is busy' busy
	umount -l mnt
	kill $user
	wait $user || :
	mount.gfs image mnt
	[ "$(ls mnt | wc -l)" -eq 1801 ]
	umount mnt; free
	EOF
}
umounted_cleanup() { leave "$PWD"; }

refused() {
	want=$1
	shift
	"$MOUNT" "$@" >out 2>&1
	rc=$?
	[ $rc -eq 32 ] || atf_fail "exit code $rc: $(cat out)"
	atf_check -o match:"$want" cat out
	grep -q "$M fuse" /proc/mounts && atf_fail "it is mounted all the same"
	:
}

atf_test_case refusals cleanup
refusals_head() { case_head; }
refusals_body() {
	make_volume 4096
	refused 'No such file' nowhere mnt
	refused 'No such file' image nowhere
	refused 'Not a directory' image image
	truncate -s 20M zero
	refused 'GFS2' zero mnt
	if command -v mkfs.ext4 >/dev/null; then
		mkfs.ext4 -q zero
		refused 'holds ext4, not GFS2' zero mnt
	fi
	truncate -s 60K short
	refused 'GFS2' short mnt
	# A clustered volume without a cluster.
	truncate -s 64M shared
	mkfs.gfs2 -O -q -p lock_dlm -t one:fs -j 1 -J 8 shared >/dev/null
	refused 'cannot reach clusterd at' shared mnt -o "socket=$PWD/none"
	refused 'is a local volume' image mnt -o "socket=$PWD/none"
	# ... which one node may use alone if its owner says so.
	atf_check "$MOUNT" shared mnt -o lockproto=lock_nolock
	atf_check umount -i mnt
	for o in nonsense lockproto=x commit=0 locktable=; do
		"$MOUNT" image mnt -o "$o" >out 2>&1
		rc=$?
		[ $rc -eq 1 ] || atf_fail "-o $o: exit code $rc"
		atf_check -o match:"${o%%=*}" cat out
	done
	# Those of the kernel's gfs2: refused with their reason, or without effect.
	for o in quota=yes errors=panic suiddir meta; do
		"$MOUNT" image mnt -o "$o" >out 2>&1
		rc=$?
		[ $rc -eq 1 ] || atf_fail "-o $o: exit code $rc"
		atf_check -o match:"option $o: [a-z]" cat out
	done
	do_mount -o data=writeback,quota=off,rgrplvb,hostdata=jid=0,statfs_quantum=3,localflocks
	do_umount
	do_mount -o spectator
	atf_check -s not-exit:0 -e match:'Read-only' touch mnt/x
	do_umount
	# Options that mount(8) and fstab(5) pass.
	do_mount -o rw,noatime,_netdev,nofail,nosuid,nodev,x-systemd.automount
	atf_check -o match:'nosuid.*nodev' grep "$M fuse" /proc/mounts
	# ... with what it finds in the table, for mount -o remount,ro.
	again="rw,nosuid,nodev,noatime,user_id=0,max_read=1048576,remount"
	atf_check "$MOUNT" image mnt -o "$again,ro"
	atf_check -s not-exit:0 -e match:'Read-only' touch mnt/x
	atf_check "$MOUNT" image mnt -o "$again"
	atf_check touch mnt/x
	exec 3>mnt/x
	atf_check -s exit:32 -e match:'open for writing' "$MOUNT" image mnt -o "$again,ro"
	exec 3>&-
	atf_check -s exit:32 -e match:'no volume is mounted' "$MOUNT" image . -o remount,ro
	do_umount
	check_clean
}
refusals_cleanup() { leave "$PWD"; }

# Two mounts of one volume would be two writers with one journal.
atf_test_case once cleanup
once_head() { case_head; }
once_body() {
	make_volume 4096
	mkdir other
	do_mount
	refused2() {
		"$MOUNT" "$1" other >out 2>&1 && atf_fail "it is mounted twice"
		atf_check -o match:"$2" cat out
	}
	refused2 image "is mounted on $M already"
	atf_check -s exit:32 -e match:'already' "$MOUNT" image mnt
	# One that is ending is waited for, however busy it is.
	sleep 1 <mnt &
	atf_check umount -i -l mnt
	atf_check -e ignore "$MOUNT" image mnt
	atf_check umount -i mnt
	wait_unlocked
	# Whoever else has it is named, as far as that is known.
	mkfifo locked
	flock -F image sh -c ': >locked; exec sleep 60' &
	pid=$!
	cat locked
	refused2 image 'cannot be claimed.*a tool is working'
	kill $pid
	# The tools of the volume and the kernel know of it, too.
	dev=$(losetup -f --show image) || atf_skip "there is no loop device"
	atf_check "$MOUNT" "$dev" mnt
	atf_check -s not-exit:0 -o ignore -e match:busy \
	    mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 8 "$dev"
	refused2 "$dev" "is mounted on $M already"
	do_umount
	check_clean
}
once_cleanup() {
	leave "$PWD"
	detach image
}

atf_test_case read_only_dirty cleanup
read_only_dirty_head() { case_head; }
read_only_dirty_body() {
	make_volume 4096
	do_mount
	echo x >mnt/x
	sync mnt/x
	kill -KILL "$(worker)"
	wait_unlocked
	umount -l mnt
	do_mount -o spectator
	atf_check -o inline:'x\n' cat mnt/x
	do_umount
	do_mount
	atf_check -o inline:'x\n' cat mnt/x
	do_umount
	check_clean
}
read_only_dirty_cleanup() { leave "$PWD"; }

atf_test_case unsupported cleanup
unsupported_head() { case_head; }
unsupported_body() {
	make_volume 4096
	do_mount
	echo x >mnt/x
	atf_check -s not-exit:0 -e match:'not supported' fallocate -c -l 4096 mnt/x
	# One node alone: its own locks are the whole truth.
	atf_check -o inline:'locked\n' flock mnt/x echo locked
	do_umount
	check_clean
}
unsupported_cleanup() { leave "$PWD"; }

atf_test_case full cleanup
full_head() { case_head; }
full_body() {
	make_volume 4096 40M
	do_mount
	atf_check -s not-exit:0 -e match:'No space' dd if=/dev/zero of=mnt/fill bs=1M status=none
	atf_check -s not-exit:0 -e match:'No space' cp /bin/sh mnt/more
	atf_check rm -f mnt/fill mnt/more
	i=0
	# Freed blocks come back with the next log flush.
	until cp /bin/sh mnt/again 2>/dev/null; do
		i=$((i + 1))
		[ $i -lt 100 ] || atf_fail "the space does not come back"
		sleep 0.1
	done
	atf_check cmp /bin/sh mnt/again
	do_umount
	check_clean
}
full_cleanup() { leave "$PWD"; }

atf_test_case corrupt cleanup
corrupt_head() { case_head; }
corrupt_body() {
	make_volume 4096
	do_mount
	mkdir mnt/d
	echo x >mnt/d/x
	echo y >mnt/y
	# The number of a file is the block of its dinode.
	ino=$(stat -c %i mnt/d)
	do_umount
	cp image good
	@O@/regress/rig/net/noise 4096 | dd of=image bs=4096 seek="$ino" count=1 conv=notrunc status=none
	do_mount
	atf_check -s not-exit:0 -e match:'Structure needs cleaning' ls mnt/d
	atf_check -s not-exit:0 -e match:'Structure needs cleaning' rmdir mnt/d
	atf_check touch mnt/z
	do_umount
	# Nothing but the damaged block is wrong.
	dd if=good of=image bs=4096 skip="$ino" seek="$ino" count=1 conv=notrunc status=none
	do_mount
	atf_check -o inline:'x\n' cat mnt/d/x
	atf_check -o inline:'y\n' cat mnt/y
	do_umount
	check_clean
}
corrupt_cleanup() { leave "$PWD"; }

# The same calls below a folder of this machine's own file system.
atf_test_case differ cleanup
differ_head() { case_head; }
differ_body() {
	mkdir ref
	for b in 4096 512; do
		make_volume $b
		do_mount
		rm -rf ref/*
		atf_check @O@/regress/gfs/mounted/differ ref mnt $b 12000
		do_umount
		check_clean
		rm image
	done
}
differ_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case everyday_4096
	atf_add_test_case everyday_1024
	atf_add_test_case kernel_reads
	atf_add_test_case killed
	atf_add_test_case signals
	atf_add_test_case covered
	atf_add_test_case umounted
	atf_add_test_case refusals
	atf_add_test_case once
	atf_add_test_case read_only_dirty
	atf_add_test_case unsupported
	atf_add_test_case full
	atf_add_test_case corrupt
	atf_add_test_case differ
}
