#! /usr/bin/env atf-sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves on two nodes that each sees the other's changes at its next call:
# extended attributes, access control lists, flags, and allocated ranges.

# Names have no spaces here, and labs.sh uses O.
# shellcheck disable=SC1091,SC2034,SC2086
SRC=@SRC@
O=@O@
. $SRC/regress/rig/net/labs.sh

both() {
	up "$1" -n 2
	quorate
	for n in alpha beta; do
		lab mount $n || atf_fail "$n cannot mount"
	done
}

leave_both() {
	for n in alpha beta; do
		lab umount $n || atf_fail "$n cannot unmount"
	done
	atf_check -o ignore -e ignore fsck.gfs2 -n $D/volume.img
}

# sees NODE COMMAND TEXT
sees() {
	got=$(at "$1" "$2" 2>&1)
	[ "$got" = "$3" ] || atf_fail "$1: $2: $got, not $3"
}

atf_test_case attributes cleanup
attributes_head() { needs 240 mkfs.gfs2 fsck.gfs2 setfattr getfattr setfacl getfacl setpriv; }
attributes_body() {
	both at-attrs
	at alpha 'echo text >f && chmod 640 f && mkdir d' || atf_fail "alpha cannot write"
	get='getfattr --only-values -n user.who f'
	acl='getfacl -cn f | grep user:1234'
	as='setpriv --reuid=1234 --regid=1234 --clear-groups'
	a=alpha b=beta
	for round in 1 2 3 4; do
		at $a "setfattr -n user.who -v $a.$round f" || atf_fail "$a sets nothing"
		sees $b "$get" $a.$round
		at $b "setfattr -n user.who -v $(printf %05000d $round) f" || atf_fail "$b sets nothing"
		sees $a "$get" "$(printf %05000d $round)"
		at $a 'setfattr -x user.who f' || atf_fail "$a removes nothing"
		sees $b 'getfattr -d f' ''
		# This includes a user who has just been refused, or allowed.
		at $a "$as cat f" 2>/dev/null && atf_fail "$a lets everybody read"
		at $b "$as cat f" 2>/dev/null && atf_fail "$b lets everybody read"
		at $a 'setfacl -m u:1234:r f' || atf_fail "$a sets no list"
		sees $b "$acl" user:1234:r--
		sees $b "$as cat f" text
		at $b 'setfacl -b f' || atf_fail "$b removes no list"
		at $a "$as cat f" 2>/dev/null && atf_fail "$a applies the old ACL"
		# Default ACLs.
		at $b "setfacl -m d:u:1234:rwx d" || atf_fail "$b sets no default list"
		sees $a "echo x >d/$round && getfacl -cn d/$round | grep -c user:1234" 1
		at $a 'setfacl -k d' || atf_fail "$a removes no default list"
		sees $b "echo x >d/$round.b && getfacl -cn d/$round.b | grep -c user:1234" 0
		c=$a a=$b b=$c
	done
	leave_both
}
attributes_cleanup() { cleanup; }

atf_test_case allocation cleanup
allocation_head() { needs 240 mkfs.gfs2 fsck.gfs2 fallocate; }
allocation_body() {
	both at-room
	at alpha 'head -c 3000000 /dev/zero | tr "\0" x >f' || atf_fail "alpha cannot write"
	a=alpha b=beta
	for round in 1 2 3 4; do
		at $a "fallocate -p -o ${round}00000 -l 50000 f" || atf_fail "$a punches no hole"
		sees $b "tr -d x <f | wc -c" $((round * 50000))
		at $b "fallocate -o 3000000 -l ${round}000000 g" || atf_fail "$b reserves nothing"
		sees $a 'stat -c %s g' $((3000000 + round * 1000000))
		at $a "printf $round | dd of=g bs=1 seek=3${round}00000 conv=notrunc status=none" ||
		    atf_fail "$a cannot write to it"
		sees $b 'tr -d "\0" <g' "$(seq -s '' $round)"
		c=$a a=$b b=$c
	done
	leave_both
}
allocation_cleanup() { cleanup; }

atf_test_case flags cleanup
flags_head() { needs 240 mkfs.gfs2 fsck.gfs2 chattr lsattr; }
flags_body() {
	both at-flags
	at alpha 'echo text >f' || atf_fail "alpha cannot write"
	a=alpha b=beta
	for round in 1 2 3; do
		at $a "chattr +i f" || atf_fail "$a sets no flag"
		sees $b "lsattr f | tr -d -" "i f"
		at $b "echo x >>f" 2>/dev/null && atf_fail "$b writes to it"
		at $b "mv f g" 2>/dev/null && atf_fail "$b moves it"
		at $b "chattr -i +a f && exec 3>>f && exec 3>&-" || atf_fail "$b changes no flag"
		at $a "echo x >f" 2>/dev/null && atf_fail "$a cuts it"
		at $a "echo $round >>f && chattr -a f" || atf_fail "$a appends nothing"
		c=$a a=$b b=$c
	done
	sees beta 'tr -d "\n" <f' text123
	leave_both
}
flags_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case attributes
	atf_add_test_case flags
	atf_add_test_case allocation
}
