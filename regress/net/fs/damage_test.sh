#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that a damaged dinode affects only its own file: all mounts continue,
# and `health' names the file and the remedy until fsck.gfs2 has repaired the
# volume.

SRC=@SRC@
O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/labs.sh"

DIR=/srv/data/a/b/c

has() {
	cs "$1" health --json | jq -en "inputs | [.data[] | select(.code | startswith(\"FS_\"))] | $2"
}

# each COMMAND: runs that lab command for every node.
each() {
	for n in $(lab nodes); do
		lab "$1" "$n" || atf_fail "$n cannot $1"
	done
}

atf_test_case dinode cleanup
dinode_head() { needs 300 mkfs.gfs2 fsck.gfs2 losetup; }
dinode_body() {
	up damage-dinode -n 3 --detect wan
	quorate
	lab mount alpha || atf_fail "alpha cannot mount"
	on alpha "mkdir -p $DIR && echo good >$DIR/good && echo bad >$DIR/bad" ||
	    atf_fail "no files"
	inode=$(on alpha "stat -c %i $DIR/bad")
	lab umount alpha || atf_fail "alpha cannot unmount"
	disk=$(cat "$D/loop")
	atf_check dd if=/dev/zero of="$disk" bs=4096 seek="$inode" count=1 \
	    conv=notrunc,fsync status=none

	each mount
	for n in $(lab nodes); do
		atf_check -s exit:1 -o match:' good$' -e match:'bad.*Structure needs cleaning' \
		    "$L" sh "$n" -- ls -l $DIR
		atf_check -s exit:1 -e match:'Structure needs cleaning' \
		    "$L" sh "$n" -- rm $DIR/bad
		on "$n" "echo $n >>$DIR/good" || atf_fail "$n cannot write"
	done
	for n in $(lab nodes); do
		eventually 60 has "$n" 'length == 1 and (.[0] | .code == "FS_DAMAGED" and
		    (.text | test("/a/b/c/bad: block '"$inode"': ")) and
		    (.next | test("fsck.gfs")))' || atf_fail "$n: $(cs "$n" health)"
	done

	each umount
	atf_check -s exit:1 -o ignore -e ignore fsck.gfs2 -y "$disk"
	lab mount beta || atf_fail "beta cannot mount"
	atf_check -o inline:'good\nalpha\nbeta\ngamma\n' "$L" sh beta -- sh -c "cat $DIR/*"
	has beta '. == []' || atf_fail "$(cs beta health)"
}
dinode_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case dinode
}
