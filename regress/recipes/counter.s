# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# A guest in one boot sector, with four counters in the second sector of its disk.
# Before each write it compares "ticks" there with its own copy in %esi.  So a second
# running qemu, or memory that is older than the disk, shows in "stale".
# It shuts down at the power button, or when the third sector changes.

	.code16
	ticks = 0x8000; boots = 0x8004; shutdowns = 0x8008; stale = 0x800c
	request = 0x8200
	PM_STATUS = 0x600; PM_ENABLE = 0x602; PM_CONTROL = 0x604
	POWER_BUTTON = 0x100; POWER_OFF = 0x2000

	xor	%ax, %ax
	mov	%ax, %ds
	mov	%ax, %es
	mov	$PM_ENABLE, %dx
	mov	$POWER_BUTTON, %ax
	out	%ax, %dx
	call	read
	incl	boots
	mov	request, %di
again:	incl	ticks
	mov	ticks, %esi
	call	write
	mov	$5, %cx		# timer interrupts, of 55 ms each
	sti
1:	hlt
	loop	1b
	call	read
	cmp	ticks, %esi
	je	2f
	incl	stale
2:	cmp	request, %di
	jne	off
	mov	$PM_STATUS, %dx
	in	%dx, %ax
	test	$POWER_BUTTON, %ax
	jz	again
off:	incl	shutdowns
	call	write
	mov	$PM_CONTROL, %dx
	mov	$POWER_OFF, %ax
	out	%ax, %dx
halt:	hlt
	jmp	halt

read:	mov	$0x0202, %ax
	jmp	3f
write:	mov	$0x0301, %ax
3:	mov	$ticks, %bx
	mov	$2, %cx
	mov	$0x80, %dx
	int	$0x13
	jc	halt
	ret

	.org	510
	.word	0xaa55
