# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# The guest of counter.s, which also counts in the NV index 0x01000001 of a TPM 2.0
# of the model tpm-tis.  The second sector of its disk has six more counters:
#   stored  the last value that the TPM has confirmed
#   keys    boots at which the TPM lacked the index; more than 1 means new keys
#   lost    the sum of the writes that the TPM has lacked at a boot
#   errors  failed commands, and reads of another value than the last one
#   found   the TPM's value at the last boot
#   code    the last error code of the TPM, in the TPM's order of bytes
# The guest only reads its TPM while the third byte of the third sector is not 0.
# SeaBIOS disables the TPM for a boot if one of its own commands fails or times out.
# Its small build, bios.bin, leaves the TPM alone.
# The guest needs <domain type='qemu'>, which checks no segment limits.

	.code16
	ticks = 0x8000; boots = 0x8004; shutdowns = 0x8008; stale = 0x800c
	stored = 0x8010; keys = 0x8014; lost = 0x8018; errors = 0x801c
	found = 0x8020; code = 0x8024
	request = 0x8200; idle = 0x8202
	reply = 0x8400; result = reply + 6; value = reply + 16
	PM_STATUS = 0x600; PM_ENABLE = 0x602; PM_CONTROL = 0x604
	POWER_BUTTON = 0x100; POWER_OFF = 0x2000
	TIS = 0xfed40000; ACCESS = 0; STATUS = 0x18; FIFO = 0x24
	REQUEST_USE = 2; READY = 0x40; GO = 0x20; HAS_DATA = 0x10
	ORIGIN = 0x7c00

start:	xor	%ax, %ax
	mov	%ax, %ds
	mov	%ax, %es
	sti
	mov	$PM_ENABLE, %dx
	mov	$POWER_BUTTON, %ax
	out	%ax, %dx
	call	read
	incl	boots
	mov	request, %di
	mov	$ORIGIN + startup - start, %bx
	call	send			# fails if the firmware has sent it
	call	fetch
	mov	value, %ebp
	jz	1f
	incl	keys
	mov	$ORIGIN + nv_define - start, %bx
	call	send
	xor	%ebp, %ebp
1:	mov	%ebp, found
	mov	stored, %eax
	sub	%ebp, %eax
	jbe	again
	add	%eax, lost
again:	cmpb	$0, idle
	jne	1f
	inc	%ebp
	mov	%ebp, ORIGIN + data - start
	mov	$ORIGIN + nv_write - start, %bx
	call	send
	jnz	2f
1:	call	fetch
	jnz	2f
	cmp	value, %ebp
	je	3f
2:	incl	errors
3:	mov	%ebp, stored
	incl	ticks
	mov	ticks, %esi
	call	write
	mov	$5, %cx		# timer interrupts, of 55 ms each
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

# send runs the command at %bx, and sets the zero flag after a success.
fetch:	mov	$ORIGIN + nv_read - start, %bx
send:	mov	$TIS, %edx
	movb	$REQUEST_USE, ACCESS(%edx)
	movb	$READY, STATUS(%edx)
	movzbw	5(%bx), %cx
1:	mov	(%bx), %al
	mov	%al, FIFO(%edx)
	inc	%bx
	loop	1b
	movb	$GO, STATUS(%edx)
1:	hlt
	testb	$HAS_DATA, STATUS(%edx)
	jz	1b
	mov	$reply, %bx
1:	mov	FIFO(%edx), %al
	mov	%al, (%bx)
	inc	%bx
	testb	$HAS_DATA, STATUS(%edx)
	jnz	1b
	mov	result, %eax
	test	%eax, %eax
	jz	1f
	mov	%eax, code
1:	ret

	.macro	header size, command
	.byte	0x80, 2, 0, 0, 0, \size, 0, 0, 1, \command
	.byte	0x40, 0, 0, 1		# the owner
	.endm
	.macro	index
	.byte	1, 0, 0, 1
	.endm
	.macro	empty_password
	.byte	0, 0, 0, 9, 0x40, 0, 0, 9, 0, 0, 0, 0, 0
	.endm

startup:
	.byte	0x80, 1, 0, 0, 0, 12, 0, 0, 1, 0x44, 0, 0
nv_read:
	header	35, 0x4e
	index
	empty_password
	.byte	0, 4, 0, 0		# size, offset
nv_write:
	header	39, 0x37
	index
	empty_password
	.byte	0, 4
data:	.byte	0, 0, 0, 0, 0, 0	# value, offset
nv_define:
	header	45, 0x2a
	empty_password
	.byte	0, 0, 0, 14
	index
	.byte	0, 0xb, 2, 2, 0, 2	# SHA-256; the owner reads and writes
	.byte	0, 0, 0, 4		# no policy; size

	.org	510
	.word	0xaa55
