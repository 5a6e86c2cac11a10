#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a conflict on any node expires the NFS client that holds the lock
# and has lost its lease, and no other client.  nfs_client.py imitates the server
# on alpha; regress/recipes/nfs.sh has the real one.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/volumes.sh"

CLIENTS=/proc/fs/nfsd/clients

# client NAME STATUS [returns]: it locks the file NAME, and has "live" open.
client() {
	must alpha "cd /srv/data && touch $1 && setsid -f $python \
	    $SRC/regress/rig/net/nfs_client.py $CLIENTS/$1 $2 $1 live ${3:-} >$PWD/$1.log 2>&1"
	soon alpha "test -s $CLIENTS/$1/info"
}

# gives PATTERN NODE ARGUMENT...: of plocks.py.
gives() {
	pattern=$1 node=$2
	shift 2
	atf_check -o match:"$pattern" "$L" sh "$node" -- \
	    env -C /srv/data "$python" "$SRC/regress/rig/net/plocks.py" "$@"
}

# expired NAME...: exactly these clients have lost their state.
expired() {
	soon alpha "cd $CLIENTS && [ \"\$(grep -L . */states | xargs -r dirname | xargs)\" = '$*' ]"
}

atf_test_case conflicts cleanup
conflicts_head() { needs 400 losetup python3; }
conflicts_body() {
	[ "$(cat /proc/sys/fs/leases-enable)" = 1 ] || atf_skip "file leases are off"
	python="$(python3 -c 'import sys; print(sys.executable)')"
	up nfs-clients -n 2 --detect wan --size 64 --own-mkfs --no-start
	must alpha 'mount -t tmpfs nfsd /proc/fs'
	for node in alpha beta; do
		atf_check "$L" boot $node
	done
	quorate
	for node in alpha beta; do
		atf_check "$L" mount $node
	done
	client live confirmed
	client idle courtesy
	client back courtesy returns
	client waited confirmed
	for name in far near tested; do
		client $name courtesy
	done

	gives '^EAGAIN$' beta live try 0 1
	gives '^write 0 10 [0-9]{1,7}$' alpha live test 0 1
	gives '^held$' beta idle try 10 1
	soon alpha "$python $SRC/regress/rig/net/plocks.py /srv/data/back try 0 1 |
	    grep -x EAGAIN && grep 'status: confirmed' $CLIENTS/back/info"
	expired

	# An overloaded machine can exceed the mount's patience, so this counts
	# the requests that succeed at the first attempt.
	first=0
	for request in 'beta far try' 'alpha near try' 'beta tested test'; do
		line="cd /srv/data && $python $SRC/regress/rig/net/plocks.py ${request#* } 0 1"
		! on "${request%% *}" "$line | grep -xE 'held|free'" || first=$((first + 1))
		soon "${request%% *}" "$line | grep -xE 'held|free'"
	done
	[ $first -ge 1 ] || atf_fail "no first attempt succeeds"
	expired far near tested

	# The client dies while a program waits.
	at beta "exec $python $SRC/regress/rig/net/plocks.py waited hold 0 1" >waiter 2>&1 &
	soon beta "clustershell why lock | grep 'NFS client (pid [0-9]\{1,7\}) on alpha holds /srv/data/waited'"
	must alpha "sed -i s/confirmed/courtesy/ $CLIENTS/waited/info"
	eventually 60 grep -qx held waiter || atf_fail "the waiter says: $(cat waiter)"
	expired far near tested waited
	gives '^EAGAIN$' beta live try 0 1
	soon alpha "grep -x expire $CLIENTS/*/ctl"
	must alpha "! grep . $CLIENTS/back/ctl"

	# A user's program does not become an NFS client by its name.
	must beta "cd /srv/data && install -m 666 /dev/null user && setsid -f $python -c '
import fcntl, os, signal
open(\"/proc/self/comm\", \"w\").write(\"nfsd\")
os.setuid(1000)
fcntl.lockf(os.open(\"user\", os.O_RDWR), fcntl.LOCK_EX, 1, 77)
signal.pause()' >/dev/null 2>&1"
	soon beta "clustershell --json plocks | jq -en 'inputs | .data[] | select(.start == 77) | .holder == \"\"'"
}
conflicts_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case conflicts
}
