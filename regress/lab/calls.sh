#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# calls.sh alone|shared matrix|hop|linear [OPTION...]: creates a small volume, for
# one node or for a lab, runs that program of regress/rig/net on it, unmounts, and
# runs fsck.gfs2.  The programs' sources list their options.  The images are in
# memory.  In place of the volume, linear also runs on tmpfs or ext4.
#   O        the build with the programs
#   PRODUCT  the build under test (O)
#   KNOWN    the list of known differences; /dev/null shows all
#   LAB      the lab's name
#   OPTIONS  mount options of the volume

set -u
here=$(cd "$(dirname "$0")" && pwd)
build=$(cd "${O:-$here/../../build}" && pwd) || exit 2
case ${1:-}.${2:-} in
alone.matrix | shared.matrix | alone.hop | shared.hop) ;;
alone.linear | shared.linear | tmpfs.linear | ext4.linear) ;;
*)
	echo "usage: calls.sh alone|shared matrix|hop|linear [OPTION...]" >&2
	echo "       calls.sh tmpfs|ext4 linear [OPTION...]" >&2
	exit 64
	;;
esac
volume=$1 program=$2
shift 2

# A private mount namespace removes our mounts however this process exits.
[ -n "${CALLS_INSIDE:-}" ] ||
    CALLS_INSIDE=yes exec unshare -m sh "$0" "$volume" "$program" "$@"

W=$(mktemp -d "${TMPDIR:-/tmp}/calls.XXXXXX") || exit 2
export O="${PRODUCT:-$build}" LAB="${LAB:-calls$$}" LABROOT="$W/lab"
D=$LABROOT/$LAB pauser=

lab() {
	"$here/lab" "$@"
}

die() {
	echo "calls.sh: $*" >&2
	exit 2
}

end() {
	[ -z "$pauser" ] || kill "$pauser" 2>/dev/null
	[ ! -e "$D" ] || lab down
	umount -l "$W"
	rmdir "$W"
}

make_local() {
	mkdir "$W/local" && truncate -s 64M "$W/local.img" &&
	    mkfs.ext4 -q -b 4096 -I 256 -m 0 -O ^has_journal "$W/local.img" &&
	    mount -o loop "$W/local.img" "$W/local"
}

# up_alone|up_shared NODES MIB: a volume with MIB of space beside its journals.
up_alone() {
	image=$W/volume.img dirs=$W/volume enter=
	mkdir "$dirs" && truncate -s $(($2 + 8))M "$image" &&
	    mkfs.gfs2 -O -q -p lock_nolock -J 8 -r 32 "$image" >/dev/null &&
	    "$O/sbin/mount.gfs" -o "${OPTIONS:-defaults}" "$image" "$dirs" || return
	grow="truncate -s +40M $image && $O/sbin/gfs grow $dirs >/dev/null"
}

down_alone() {
	"$O/sbin/umount.gfs" "$dirs"
}

up_tmpfs() {
	image='' dirs=$W
}

up_ext4() {
	image='' dirs=$W/local
	make_local
}

# The program runs in alpha's PID namespace, so that alpha's mount sees the
# caller.  It reaches the mounts of all nodes through /proc.
up_shared() {
	image=$D/volume.img dirs=
	lab up -n "$1" --detect wan --size $(($2 + 8 * $1)) >/dev/null &&
	    lab wait quorate 300 || return
	for node in $(lab nodes); do
		lab mount "$node" "${OPTIONS:-}" || return
		last=/proc/$(cat "$D/$node/pid")/root/srv/data
		dirs="$dirs $last"
	done
	enter="nsenter -t $(cat "$D/alpha/pid") -p"
	grow="truncate -s +64M $image && losetup -c $(cat "$D/loop") &&
	    $O/sbin/gfs grow $last >/dev/null"
}

# The program cannot signal beta from its namespace, so it asks for that through a pipe.
pause_on_request() {
	: >"$W/ask"
	lab sh beta -- pkill -STOP -x mount.gfs
	: >"$W/done"
	sleep 1
	lab sh beta -- pkill -CONT -x mount.gfs
	exec sleep 3600 # its pid stays its own until end() has used it
}

down_shared() {
	for node in $(lab nodes); do
		lab umount "$node" || { tail -n 30 "$D/$node/log"; return 1; }
	done
}

trap end EXIT
trap 'exit 2' INT TERM
mount -t tmpfs -o mode=755 calls "$W" || die "cannot mount a tmpfs: run this as root"
# Other tests' mounts must not stay busy through our copies, nor see our namespaces.
sh "$here/detach-mounts" || exit 2
mkdir -p /run/netns && mount -t tmpfs netns /run/netns || exit 2
if [ "$program" = matrix ]; then
	make_local || die "cannot mount an ext4 on a loop device"
	"up_$volume" 2 24 || die "cannot set the volume up"
	if [ "$volume" = shared ]; then
		mkfifo "$W/ask" "$W/done"
		pause_on_request &
		pauser=$!
		set -- -s "$W" "$@"
	fi
	set -- -k "${KNOWN:-$here/../rig/net/matrix.known}" -g "$grow" "$@" "$W/local"
else
	"up_$volume" 3 200 || die "cannot set the volume up"
fi
# linear puts each of its programs into the namespace of its own node.
[ "$program" != linear ] || enter=
# shellcheck disable=SC2086 # they are words
$enter "$build/regress/rig/net/$program" "$@" $dirs
status=$?
[ $status -lt 2 ] || [ ! -e "$D" ] || tail -n 5 "$D"/*/log
[ -n "$image" ] || exit $status
"down_$volume" || die "cannot unmount the volume"
fsck.gfs2 -n "$image" >"$W/fsck" 2>&1 || {
	cat "$W/fsck"
	echo "fsck.gfs2 finds the volume damaged"
	exit 1
}
exit $status
