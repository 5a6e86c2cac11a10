#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests that a mount's memory and locks stay within its cache limit, however
# many files the kernel caches; that these files still work and are never stale;
# that the kernel is asked to evict them; and that removing files releases
# memory.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

not_sanitized() {
	! grep -q __asan_init "$O/sbin/mount.gfs" || atf_skip "the sanitizer has memory of its own"
}

# The resident size of the process that serves the volume, in MB.
resident() {
	echo $(($(status_of "$(holders | tail -n 1)" RssAnon) / 1024))
}

below() {
	[ "$(resident)" -lt "$1" ]
}

atf_test_case limited cleanup
limited_head() { needs prlimit; }
limited_body() {
	not_sanitized
	truncate -s 700M image
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_nolock -j 1 -J 128 image
	mkdir mnt
	atf_check prlimit --as=100000000 "$O/sbin/mount.gfs" image mnt
	atf_check sh -c 'cd mnt && seq 40000 | xargs touch'
	atf_check -e ignore dd if=/dev/zero of=mnt/large bs=1M count=200
	atf_check -o inline:'40001\n' sh -c 'find mnt -type f -size -999M | wc -l'
	stop
}
limited_cleanup() { leave "$PWD"; }

atf_test_case released cleanup
released_head() { needs; }
released_body() {
	not_sanitized
	start 400M
	atf_check sh -c 'mkdir mnt/d && cd mnt/d && seq 30000 | xargs touch'
	full=$(resident)
	rm -r mnt/d
	eventually 30 below $((full / 4)) || atf_fail "$(resident) of $full MB are left"
	stop
}
released_cleanup() { leave "$PWD"; }

# The cache holds 1638 inodes; the kernel may keep about five times as many.
atf_test_case pruned cleanup
pruned_head() { needs python3; }
pruned_body() {
	printf '6.18\n%s\n' "$(uname -r)" | sort -C -V ||
	    atf_skip "kernels before Linux 6.18 cannot be asked to forget"
	start 200M cache=4
	cat >known.py <<-'EOF'
	import ctypes
	import os
	import struct
	import sys

	AT_FDCWD: int = -100
	OPENAT2: int = 437
	RESOLVE_CACHED: int = 0x20
	libc: ctypes.CDLL = ctypes.CDLL(None)
	how: bytes = struct.pack("QQQ", os.O_PATH, 0, RESOLVE_CACHED)

	def known(name: str) -> bool:
	    fd: int = libc.syscall(OPENAT2, AT_FDCWD, name.encode(), how, ctypes.c_size_t(len(how)))
	    if fd != -1:
	        os.close(fd)
	    return fd != -1

	os.chdir(sys.argv[1])
	count: int = sum(known(str(i)) for i in range(1, 16001))
	print(count, known("held"))
	sys.exit(count > 9000 or not known("held"))
	EOF
	mkdir mnt/d
	echo text >mnt/d/held
	exec 3<mnt/d/held
	atf_check sh -c 'cd mnt/d && seq 16000 | xargs touch'
	eventually 10 python3 known.py mnt/d || atf_fail "known: $(python3 known.py mnt/d 2>&1)"
	atf_check -o inline:'text\n' cat <&3
	exec 3<&-
	atf_check -o inline:'16000\n' sh -c 'find mnt/d -type f -empty | wc -l'
	stop
}
pruned_cleanup() { leave "$PWD"; }

# mount_limited NAME MB: mounts a new volume where the cgroup's limit seems to be MB.
mount_limited() {
	for file in memory.max memory/memory.limit_in_bytes; do
		echo $(($2 << 20)) >/sys/fs/cgroup/$file
	done
	mkdir "$1" && cd "$1" && start 200M
	atf_check fallocate -l 140M mnt/file
	cd ..
}

# is_cached NAME: does a third pass over its file read nothing from the disk?
is_cached() (
	cd "$1" || exit
	for _ in 1 2; do
		cat mnt/file >/dev/null
		dd if=mnt/file iflag=nocache count=0 status=none # the kernel's copy
	done
	for pid in $(holders); do set -- "$@" "/proc/$pid/io"; done
	shift
	before=$(awk '/^rchar/ { n += $2 } END { print int(n / 2 ^ 20) }' "$@")
	cat mnt/file >/dev/null
	awk -v mb="$before" '/^rchar/ { n += $2 } END { exit n / 2 ^ 20 > mb + 20 }' "$@"
)

# A file of 140 MB needs a cache of 268 MB, which is a sixteenth of 4288 MB.
atf_test_case shares cleanup
shares_head() { needs fallocate; }
shares_body() {
	awk '/^MemTotal/ { exit $2 < 4800 * 1024 }' /proc/meminfo ||
	    atf_skip "the machine has less than 4800 MB"
	mkdir -p /run/mount.gfs
	atf_check mount -t tmpfs own /run/mount.gfs
	atf_check mount -t tmpfs own /sys/fs/cgroup
	mkdir /sys/fs/cgroup/memory
	mount_limited small 4000
	! is_cached small || atf_fail "the cache ignores the limit"
	mount_limited first 4800
	is_cached first || atf_fail "the cache does not grow"
	mount_limited second 4800
	! is_cached second || atf_fail "two mounts have the same share"
	cd first && stop && cd ..
	mount_limited third 4800
	is_cached third || atf_fail "an unmount does not free the share"
}
shares_cleanup() { for d in small first second third; do leave "$PWD/$d"; done; }

locks_of() {
	cs "$1" lockspaces --json | jq '.data[0].locks'
}

few_locks() {
	[ "$(locks_of "$1")" -le 4200 ]
}

# A program on beta uses descriptors of files that it looked up long before.
atf_test_case asleep cleanup
asleep_head() { needs python3 ip nsenter unshare jq; }
asleep_body() {
	up memory -n 2
	quorate
	lab mount alpha || atf_fail "alpha cannot mount"
	atf_check "$L" sh beta -- "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data \
	    -o socket=/run/clusterd/control.sock,cache=4
	cat >holds.py <<-'EOF'
	import os
	import sys

	os.chdir("/srv/data/home")
	fds: list[int] = [os.open(name, os.O_PATH) for name in ("changed", "removed")]
	for fd in 2 * fds:
	    os.fstat(fd)
	os.mkdir("../many")
	for i in range(8000):
	    os.mknod(f"../many/{i}")
	open(sys.argv[1] + "/made", "w").close()
	open(sys.argv[1] + "/go").read()
	print(oct(os.fstat(fds[0]).st_mode), os.listdir("."))
	os.link(f"/proc/self/fd/{fds[0]}", "../many/link", follow_symlinks=True, src_dir_fd=fds[0])
	os.rename("../many/0", "0")
	try:
	    os.fstat(fds[1])
	except OSError as e:
	    print(e.strerror)
	EOF
	lab sh alpha -- sh -c 'mkdir /srv/data/home && cd /srv/data/home && touch changed removed'
	mkfifo go
	lab sh beta -- python3 "$PWD/holds.py" "$PWD" >said 2>&1 &
	eventually 120 test -e made || atf_fail "beta: $(cat said)"
	eventually 20 few_locks beta || atf_fail "beta has $(locks_of beta) locks"
	lab sh alpha -- sh -c 'cd /srv/data/home && chmod 604 changed && rm removed'
	: >go
	wait
	atf_check -o inline:"0o100604 ['changed']\nStale file handle\n" cat said
	atf_check -o inline:'8000\n' "$L" sh alpha -- sh -c 'find /srv/data/many -type f | wc -l'
}
asleep_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case limited
	atf_add_test_case released
	atf_add_test_case pruned
	atf_add_test_case shares
	atf_add_test_case asleep
}
