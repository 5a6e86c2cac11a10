#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the daemon mounts the configured volumes once there is quorum, and
# again after an engine failure and after a restart.

SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/daemons.sh

mounted() {
	grep -q " $PWD/m " /proc/self/mountinfo && timeout 5 touch m/"$1"
}

works() {
	eventually 60 mounted "$1" || { cat log*; atf_fail "$1: not mounted"; }
}

atf_test_case auto cleanup
auto_head() {
	atf_set descr "a volume with auto: true is mounted automatically"
	head
}
auto_body() {
	truncate -s 200M v
	atf_check -o ignore mkfs.gfs2 -q -O -p lock_dlm -t daemontest:data -j 2 -J 8 v
	mkdir m s2 r2
	conf 2 >c.yaml
	echo "filesystems: {data: {device: $PWD/v, mount: $PWD/m, auto: true}}" >>c.yaml
	(umask 077; command head -c 32 /dev/urandom >key)
	start 1
	seen 1 "fs data: mounting it"
	seen 1 "quorum: absent"
	! mounted early || atf_fail "mounted without a quorum"
	# Node 2 gets its own mount namespace and /run.
	unshare -m --propagation private sh -c 'umount -i -l -a -t fuse.gfs;
	    mount -t tmpfs none /run && exec "$@"' sh \
	    $C -d -f c.yaml -k key -N n2 -S s2 -R r2 >>log2 2>&1 &
	echo $! >pid2
	works first
	kill -9 $(engine 1)
	works again
	kill $(cat pid1)
	gone $(cat pid1)
	atf_check -s not-exit:0 -e match:"not connected" ls m
	start 1
	works restarted
}
auto_cleanup() {
	stop_all
	found=$?
	umount -l m 2>/dev/null
	return $found
}

atf_init_test_cases() {
	atf_add_test_case auto
}
