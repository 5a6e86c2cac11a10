# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests in which alpha is lost and its fence is held back.  Source it after
# labs.sh.  Commands run in the root of the volume.

at() {
	timeout -s KILL 60 "$L" sh "$1" -- sh -c "cd /srv/data && $2" ||
	    atf_fail "on $1, this fails or waits: $2"
}

# behind NODE NAME COMMAND: starts it; the file NAME gets its exit status.
behind() {
	"$L" sh "$1" -- sh -c "cd /srv/data && $3; echo \$? >$PWD/$2" >"$2.out" 2>&1 &
}

still_waits() {
	for name; do
		[ ! -e "$name" ] || atf_fail "$name has not waited: $(cat "$name" "$name.out")"
	done
}

succeeds() {
	for name; do
		eventually 60 test -s "$name" || atf_fail "$name still waits"
		[ "$(cat "$name")" = 0 ] || atf_fail "$name fails: $(cat "$name.out")"
	done
}

# blocked NODE COUNT: so many calls have waited there for a second.
blocked() {
	cs "$1" fs --json | jq -en "inputs | .data[0].waiting >= $2" >/dev/null
}

# groups: makes the volume anew, with resource groups of 32 MiB.
groups() {
	atf_check -o ignore mkfs.gfs2 -O -q -p lock_dlm -t demo:data -j 3 -J 8 -r 32 \
	    "$(cat "$D/loop")"
}

mounts() {
	for n; do
		lab mount "$n" || atf_fail "$n cannot mount"
	done
}

# directories: each node makes one with a file, and all have read the root.
directories() {
	for n in alpha beta gamma; do
		at $n "mkdir $n && echo $n >$n/file && sync $n/file"
	done
	for n in alpha beta gamma; do
		at $n "df . >/dev/null && test -d $n"
	done
}

lose_alpha() {
	lab kill alpha
	for n in beta gamma; do
		is $n '.quorate and .missing == "alpha"'
	done
}

# works NODE DIRECTORY: every kind of operation finishes in a new directory.
# A wrapper of python3 may search the parents of its working directory.
works() {
	at "$1" "cd / && python3 $SRC/regress/rig/net/early.py run /srv/data/$2"
}

intact() {
	at "$1" "cd / && python3 $SRC/regress/rig/net/early.py check /srv/data/$2"
}

confirm() {
	atf_check -o ignore "$L" sh "${1:-beta}" -- "$CS" --yes -c "fence confirm alpha"
}

# clean NODE...: they unmount, and fsck.gfs2 finds nothing.
clean() {
	for n; do
		lab umount "$n" || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n "$D/volume.img"
}
