/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The messages of the membership protocol. */

#ifndef CORE_MEMBER_MSG_H
#define CORE_MEMBER_MSG_H

/* Messages of CHAN_MEMBER: u8 type, then as member_wire.c has it. */
enum member_msg {
	MM_STATUS = 1,	/* the sender's state and whom it hears */
	MM_PROPOSE,	/* coordinator: leave the view, send your state */
	MM_NACK,	/* refusal, with enum nack_why */
	MM_FLUSH,	/* the sender is wedged; its state */
	MM_INSTALL,	/* coordinator: the next view */
	MM_READY,	/* the sender can install it */
	MM_COMMIT,	/* coordinator: all are ready, install it */
	MM_FORCE,	/* to the coordinator: quorum unblock, or override */
	MM_FORCED	/* coordinator: the result of that command */
};

#define MM_FORCED_TEXT 256 /* bytes, with the NUL */

enum nack_why {
	NACK_PROMISED = 1, /* a later epoch is promised */
	NACK_WAIT,	/* busy, or another node should coordinate */
	NACK_HEARS,	/* the sender does not hear a proposed member */
	NACK_OMITS	/* the sender still hears a member that is omitted */
};

#endif /* CORE_MEMBER_MSG_H */
