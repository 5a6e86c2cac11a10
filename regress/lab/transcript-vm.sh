#!/bin/sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# transcript-vm.sh BUILD: three nodes run two qemu guests each, and each guest
# has a directory of its own.  alpha loses power, and its fence is held back for
# FENCE_SECONDS (60, at most 600).  Meanwhile beta starts another guest.  Exits
# with 1 if that has to wait for the fence, if a request of a surviving guest
# takes LONGEST_MS (1500), if a write is lost, or if fsck.gfs2 finds an error.

set -u

O=$1
here=$(cd "$(dirname "$0")" && pwd)
LAB=${LAB:-transcript-vm}
FENCE_SECONDS=${FENCE_SECONDS:-60}
LONGEST_MS=${LONGEST_MS:-1500}
seed=none
[ "$(id -u)" -eq 0 ] || { echo "this needs root: namespaces, a loop device, FUSE" >&2; exit 1; }
# shellcheck source=regress/lab/work.sh
. "$here/work.sh"

# A guest's name is its first node and the format of its image.
lost="alpha.raw alpha.qcow2"
others="beta.raw beta.qcow2 gamma.raw gamma.qcow2"
new=new.qcow2

image_of() {
	echo "/srv/data/$1/disk.${1#*.}"
}

# types NODE COMMAND: shows and runs a command of clustershell.
types() {
	printf "\n%s:~# clustershell -c '%s'\n" "$1" "$2"
	on "$1" "$O/bin/clustershell" --yes -c "$2"
	status=$?
	echo
	return $status
}

# start NODE GUEST: creates the image and runs the guest, in the background.
start() {
	# shellcheck disable=SC2016 # for the node
	("$lab" sh "$1" -- sh -c 'python3 "$0" create "$1" && python3 "$0" run "$1" "$2" &&
	    : >"$2.stopped"' "$here/vm.py" "$(image_of "$2")" "$work/$2" \
	    2>>"$work/errors.$1" </dev/null &)
}

# record GUEST: sets $writes and $longest.
record() {
	{ read -r writes longest <"$work/$1"; } 2>/dev/null || writes=0 longest=0
}

# has_written COUNT GUEST
has_written() {
	record "$2"
	[ "$writes" -ge "$1" ]
}

# within SECONDS COMMAND...: polls until the command succeeds.
within() {
	limit=$(($(date +%s) + $1))
	shift
	until "$@"; do
		[ "$(date +%s)" -lt $limit ] || return 1
		sleep 0.2
	done
}

# writes_on GUEST...: each guest gets ten more writes acknowledged.
writes_on() {
	for guest; do
		record "$guest"
		within 120 has_written $((writes + 10)) "$guest" ||
		    fail "guest $guest does not write: $(cat "$work"/errors.*)"
	done
}

has_noticed() {
	[ "$(on beta "$O/bin/clustershell" --json -c quorum | jq '.data[0].votes')" = 2 ]
}

[ "$FENCE_SECONDS" -le 600 ] || fail "FENCE_SECONDS is at most 600: the guests' disks would fill"
if ! "$lab" up -n 3 --size 4096 --fencing manual || ! "$lab" wait quorate 60; then
	fail "the lab does not come up"
fi
for n in $nodes; do
	"$lab" mount "$n" || fail "$n cannot mount"
done
for guest in $lost $others; do
	on "${guest%.*}" mkdir "/srv/data/$guest" || fail "no directory for $guest"
done
# The new guest's directory needs a change of the root, which alpha will read.
on gamma mkdir /srv/data/$new || fail "no directory for $new"
for guest in $lost $others; do
	start "${guest%.*}" "$guest"
done
# shellcheck disable=SC2086
writes_on $lost $others
say "six guests write, with cache=none and a flush after each write"
types beta status || fail "the cluster is not healthy"

say "alpha loses power"
"$lab" kill alpha
fence_at=$(($(date +%s) + FENCE_SECONDS))
within 30 has_noticed || fail "beta does not notice the loss"
say "beta creates an image and starts a new guest"
start beta $new
waited=
if within $((fence_at - $(date +%s))) has_written 10 $new; then
	say "the new guest writes"
else
	waited=yes
fi
sleep $((fence_at > $(date +%s) ? fence_at - $(date +%s) : 0))
# The exit status reports the pending fence.
types beta status || :

say "the administrator confirms that alpha is off"
types beta "fence confirm alpha" || fail "the fence is not confirmed"
# Listing alpha's files needs the replay of its journal.
on gamma ls -lR /srv/data >/dev/null || fail "the volume does not recover"
# shellcheck disable=SC2086
writes_on $others $new
worst=0
printf '%-14s %8s %16s\n' guest writes "longest request"
for guest in $others $new; do
	: >"$work/$guest.stop"
	within 60 test -e "$work/$guest.stopped" || fail "guest $guest does not stop"
	record "$guest"
	printf '%-14s %8d %13d ms\n' "$guest" "$writes" "$longest"
	worst=$((longest > worst ? longest : worst))
done
echo
for guest in $lost $others $new; do
	on gamma python3 "$here/vm.py" verify "$(image_of "$guest")" "$work/$guest" ||
	    fail "the image of $guest is wrong"
done
nodes="beta gamma"
check_volume
[ -z "$waited" ] || fail "the new guest has waited for the fence"
[ $worst -lt "$LONGEST_MS" ] || fail "the longest request took $worst ms; the aim is under $LONGEST_MS ms"
say "nothing is lost, and the longest request took $worst ms"
