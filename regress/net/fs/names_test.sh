#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves the rules of libgfs/fuse/fuse_names.c, and the list of the kernel's
# decisions in libgfs(7).  A call on alpha stops between two of its requests,
# beta changes the names, and the call must end as on a local file system.

SRC=@SRC@
O=@O@
# shellcheck source=regress/rig/net/labs.sh
. "$SRC/regress/rig/net/labs.sh"

NAMES=$SRC/regress/rig/net/names.py

# start NAME [OPTION...]
start() {
	name=$1
	shift
	up "names-$name" -n 2 --detect wan --size 128 "$@"
	lab wait quorate 200 >/dev/null || atf_fail "no quorum"
	lab sh alpha -- env ASAN_OPTIONS="${ASAN_OPTIONS:-}:verify_asan_link_order=0" \
	    LD_PRELOAD="$O/regress/rig/net/stall.so" "$O/sbin/mount.gfs" "$(cat "$D/loop")" /srv/data \
	    -o socket=/run/clusterd/control.sock 2>>"$D/alpha/log" || atf_fail "alpha cannot mount"
	lab mount beta || atf_fail "beta cannot mount"
}

# play [PREFIX...]: runs all checks of names.py.
play() {
	"$@" python3 "$NAMES" \
	    4<"/proc/$(cat "$D/alpha/pid")/root/srv/data" 5<"/proc/$(cat "$D/beta/pid")/root/srv/data"
}

# overlayfs keeps its entries, and changes names without looking them up again.
use_overlay() {
	grep -qw overlay /proc/filesystems || return 0
	must_at alpha 'mkdir -p lower/d/e upper work merged && ln -s x lower/link && touch lower/d/e/file &&
	    mount -t overlay none merged -o lowerdir=lower,upperdir=upper,workdir=work &&
	    mkdir merged/d/new && chown -h 1 merged/link && rm -r merged/d && mkdir merged/d && umount merged'
	atf_check -o match:" 0'" "$L" sh alpha -- python3 -c 'import os; print(os.getxattr("/srv/data", "trusted.stall"))'
}

atf_test_case inside cleanup
inside_head() { needs 300 python3; }
inside_body() {
	start inside
	use_overlay
	play nsenter -t "$(cat "$D/alpha/pid")" -p || atf_fail "a call has a wrong result"
}
inside_cleanup() { cleanup; }

# The callers are outside the PID namespace of the mount.
atf_test_case hidden cleanup
hidden_head() { needs 300 python3; }
hidden_body() {
	start hidden
	play env HIDDEN=1 || atf_fail "a call has a wrong result"
}
hidden_cleanup() { cleanup; }

# export_volume NODE: starts the NFS server of a guest.
export_volume() {
	printf '%s\n' '/srv 10.99.0.0/24(ro,fsid=0,no_subtree_check)' \
	    '/srv/data 10.99.0.0/24(rw,fsid=1,no_root_squash,no_subtree_check)' >"$D/exports"
	printf '[nfsd]\nvers3=n\ngrace-time=10\nlease-time=10\n' >"$D/nfs.conf"
	on "$1" "set -e
	for dir in etc var; do
		mkdir /run/\$dir.upper /run/\$dir.work
		mount -t overlay none /\$dir -o lowerdir=/\$dir,upperdir=/run/\$dir.upper,workdir=/run/\$dir.work
	done
	mkdir -p /run/lib /run/peer
	ln -s /usr/lib/uml/modules /run/lib
	modprobe -d /run -a nfsd nfsv4
	cp $D/exports $D/nfs.conf /etc
	mount -t nfsd none /proc/fs/nfsd
	mount -t rpc_pipefs none /var/lib/nfs/rpc_pipefs --mkdir
	echo 0 >/proc/sys/fs/leases-enable
	nfsdcld; rpc.mountd; exportfs -r; rpc.nfsd" || atf_fail "no NFS server on $1"
}

stall() {
	on alpha "python3 -c 'import os; print(os.getxattr(\"/srv/data\", \"trusted.stall$1\").decode())'"
}

is_stalled() {
	stall '' | grep -q '^1'
}

# race_nfsd OPCODE LINE: beta runs the line as alpha's client, and replaces the directory N meanwhile.
race_nfsd() {
	must_at alpha "mkdir -p nfs$1/N nfs$1/new && touch nfs$1/N/file && cd nfs$1/N &&
	    setsid -f sleep 60$1 >/dev/null 2>&1"
	stall " $1 N" >/dev/null
	on beta "cd /run/peer/nfs$1 && $2" &
	client=$!
	eventually 120 is_stalled || atf_fail "nfsd does not send the request"
	must_at beta "cd nfs$1 && mv N old && mkdir N"
	stall ' go' >/dev/null
	wait $client || atf_fail "the client fails: $2"
	atf_check -o inline:'file\n' "$L" sh alpha -- ls "/srv/data/nfs$1/old"
	stall '' | grep -q ' 0$' || atf_fail "nfsd has got ESTALE"
}

# The guests' kernel is the oldest that we support.  alpha reaches the other node by NFS, which has no exchange.
atf_test_case guests cleanup
guests_head() { needs 900 python3 linux.uml socat exportfs rpc.nfsd nfsdcld mount.nfs4; }
guests_body() {
	start guests --guests --links 1
	export_volume alpha
	export_volume beta
	for pair in alpha:2 beta:1; do
		on "${pair%:*}" "mount -t nfs4 -o noac,lookupcache=none 10.99.0.${pair#*:}:/data /run/peer" ||
		    atf_fail "no NFS mount on ${pair%:*}"
	done
	race_nfsd 11 'rmdir N'
	race_nfsd 12 "python3 -c 'import os; os.rename(\"new\", \"N\")'"
	on alpha "python3 $NAMES exchange 4</srv/data 5</run/peer" || atf_fail "a call has a wrong result"
}
guests_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case inside
	atf_add_test_case hidden
	atf_add_test_case guests
}
