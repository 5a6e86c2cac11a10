#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Tests that lsattr(1) shows the flags that chattr(1) set, that every call
# honours them, and that files survive when data journaling is turned on or off.

SRC=@SRC@
O=@O@
# shellcheck source=regress/gfs/mounted/alone.sh
. "$SRC/regress/gfs/mounted/alone.sh"

# flags FILE LETTERS: the file has exactly these flags.
flags() {
	got=$(lsattr -d "$1" | cut -d ' ' -f 1 | tr -d -)
	[ "$got" = "$2" ] || atf_fail "$1: $got, not $2"
}

refused() {
	atf_check -s not-exit:0 -o ignore -e match:'not permitted' "$@"
}

atf_test_case guards cleanup
guards_head() { needs chattr lsattr setfattr setpriv; }
guards_body() {
	start
	chmod 777 mnt
	mkdir mnt/d
	for f in f g d/f d/g; do
		echo text >mnt/$f
	done
	atf_check chattr +i mnt/f
	flags mnt/f i
	refused sh -c 'echo more >>mnt/f'
	refused truncate -s 1 mnt/f
	refused chmod 600 mnt/f
	refused touch mnt/f
	refused ln mnt/f mnt/h
	refused rm -f mnt/f
	refused mv mnt/f mnt/h
	refused mv mnt/g mnt/f
	refused setfattr -n user.a -v b mnt/f
	refused fallocate -l 100000 mnt/f
	atf_check -o inline:'text\n' cat mnt/f
	atf_check chattr -i mnt/f
	atf_check sh -c 'echo more >>mnt/f'

	atf_check chattr +a mnt/f
	flags mnt/f a
	atf_check sh -c 'echo end >>mnt/f'
	refused sh -c 'echo begin >mnt/f'
	refused sh -c 'echo begin 1<>mnt/f'
	refused truncate -s 1 mnt/f
	refused chmod 600 mnt/f
	refused touch -d yesterday mnt/f
	atf_check touch mnt/f
	refused rm -f mnt/f
	atf_check -o inline:'text\nmore\nend\n' cat mnt/f
	# The other flags of an append-only file can change.
	atf_check chattr +SA mnt/f
	atf_check chattr +i mnt/f
	flags mnt/f SiaA
	refused sh -c 'echo more >>mnt/f'
	refused chattr -A mnt/f
	atf_check chattr -i mnt/f
	refused truncate -s 1 mnt/f
	atf_check chattr -SA mnt/f
	flags mnt/f a
	atf_check chattr -a mnt/f

	atf_check chattr +a mnt/d
	atf_check sh -c 'echo new >mnt/d/new'
	refused rm -f mnt/d/f
	refused mv mnt/d/f mnt/h
	refused mv mnt/g mnt/d/f
	atf_check chattr -a +i mnt/d
	refused touch mnt/d/more
	refused rm -f mnt/d/f
	atf_check sh -c 'echo more >>mnt/d/f'
	atf_check chattr -i mnt/d

	# Only the owner sets flags, and +i and +a need a capability.
	chown 1234 mnt/g
	printf '#!/bin/sh\nexec setpriv --reuid=1234 --regid=1234 --clear-groups "$@"\n' >user
	chmod +x user
	atf_check ./user chattr +A mnt/g
	flags mnt/g A
	refused ./user chattr +i mnt/g
	refused ./user chattr +A mnt/f
	atf_check -s not-exit:0 -e match:'not supported' chattr +c mnt/g
	stop
}
guards_cleanup() { leave "$PWD"; }

atf_test_case journaled cleanup
journaled_head() { needs chattr lsattr; }
journaled_body() {
	start
	: >sums
	for i in 1 2 3; do
		head -c $((i * 700000)) /dev/urandom >data$i
		cp data$i mnt/f$i
	done
	for how in +j -j +j; do
		for i in 1 2 3; do
			atf_check chattr $how mnt/f$i
			# Write in the middle, append, and compare the whole
			# file.
			for f in data$i mnt/f$i; do
				echo "$how $i" | dd of=$f bs=1 seek=${i}0000 conv=notrunc status=none
				echo "$how $i end" >>$f
			done
			atf_check cmp data$i mnt/f$i
		done
		cat data1 >>data3
		cat data1 >>mnt/f3
	done
	flags mnt/f1 j
	mkdir mnt/d
	atf_check chattr +jS mnt/d
	flags mnt/d Sj
	echo x >mnt/d/f
	flags mnt/d/f j
	stop
	atf_check "$O/sbin/mount.gfs" image mnt
	for i in 1 2 3; do
		atf_check cmp data$i mnt/f$i
		flags mnt/f$i j
	done
	rm mnt/f?
	stop
}
journaled_cleanup() { leave "$PWD"; }

atf_test_case with_the_kernel cleanup
with_the_kernel_head() { needs chattr lsattr; }
with_the_kernel_body() {
	uml=$SRC/regress/interop/kernel-gfs2
	command -v linux.uml >/dev/null || atf_skip "linux.uml is not installed"
	start
	echo text >mnt/ours
	chattr +aSAj mnt/ours
	stop
	atf_check -o save:kernel -e ignore "$uml" image \
	    "cd \$MNT && lsattr ours && echo text >theirs && chattr +iAj theirs"
	[ "$(grep ours kernel | cut -d ' ' -f 1 | tr -d -)" = SaAj ] || atf_fail "the kernel sees $(cat kernel)"
	atf_check "$O/sbin/mount.gfs" image mnt
	flags mnt/theirs iAj
	refused rm -f mnt/theirs
	stop
}
with_the_kernel_cleanup() { leave "$PWD"; }

atf_init_test_cases() {
	atf_add_test_case guards
	atf_add_test_case journaled
	atf_add_test_case with_the_kernel
}
