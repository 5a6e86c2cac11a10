#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves that the direct writer of the soak tests notices a lost write.

O=@O@
DISKLOAD=$O/regress/rig/net/diskload

# loses KIND: one sector of the image returns to its state before the last
# batch.  Both the verifier and the next writer must report that sector.
loses() {
	dd if=/dev/zero of=probe bs=512 count=1 oflag=direct status=none ||
	    atf_skip "the work directory has no direct I/O of 512 bytes"
	atf_check $DISKLOAD "$1" image 0 diary 0 5
	atf_check truncate -s 8M image
	atf_check cp image before
	while cmp -s before image; do
		atf_check $DISKLOAD "$1" image 0 diary 0 1
	done
	atf_check -o match:'^[0-9]+ writes$' $DISKLOAD verify image 0 diary
	sector=$(cmp -l before image | awk '{ print int(($1 - 1) / 512); exit }')
	atf_check dd if=before of=image skip="$sector" seek="$sector" count=1 \
	    conv=notrunc status=none
	lost="^image: byte $((sector * 512)) must have generation"
	atf_check -s exit:2 -o match:"$lost" $DISKLOAD verify image 0 diary
	atf_check -s exit:2 -o match:"$lost" $DISKLOAD "$1" image 0 diary 0 1
}

atf_test_case full
full_body() { loses full; }

atf_test_case thin
thin_body() { loses thin; }

atf_init_test_cases() {
	atf_add_test_case full
	atf_add_test_case thin
}
