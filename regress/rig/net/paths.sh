# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# For tests of who sees the paths on a volume.  Source it after labs.sh, and use
# a lab with an array.

# fail_read NODE: a read of a private file fails there.  Sets inode.
fail_read() {
	file="hr/a: block 7: smith-$1"
	must_at "$1" "mkdir -pm 700 hr &&
	    dd if=/dev/zero of='$file' bs=64k count=1 oflag=direct conv=fsync status=none"
	inode=$(at "$1" "stat -c %i '$file'")
	atf_check "$L" array "$1" fail read ENODATA
	! at "$1" "dd if='$file' of=/dev/null bs=64k iflag=direct" || atf_fail "the read works"
	atf_check "$L" array "$1" heal
	eventually 50 on "$1" "$CS health | grep 'FS_READ_ERROR.*smith-$1'" ||
	    atf_fail "root does not see the path: $(cs "$1" health)"
}

# hides NODE COMMAND: the user nobody gets the inode and the error, but no name.
hides() {
	on "$1" "install -m 755 $CS /run/shell &&
	    setpriv --reuid 65534 --regid 65534 --clear-groups /run/shell $2" >answer 2>&1
	atf_check -o match:"inode $inode.*medium error" -o not-match:'smith|/hr' cat answer
}
