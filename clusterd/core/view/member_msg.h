/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The messages of membership. */

#ifndef CORE_MEMBER_MSG_H
#define CORE_MEMBER_MSG_H

/* Messages of CHAN_MEMBER: u8 type, then as member_wire.c has it. */
enum member_msg {
	MM_STATUS = 1,	/* what I am and whom I hear */
	MM_PROPOSE,	/* coordinator: leave the old view, tell me your state */
	MM_NACK,	/* no, because */
	MM_FLUSH,	/* wedged; my state */
	MM_INSTALL,	/* coordinator: this will be the view */
	MM_READY,	/* I could install it */
	MM_COMMIT	/* coordinator: everybody could: install it */
};

enum nack_why {
	NACK_PROMISED = 1, /* a later epoch is promised */
	NACK_WAIT,	/* busy, or somebody else should coordinate */
	NACK_HEARS	/* I do not hear one of them */
};

#endif /* CORE_MEMBER_MSG_H */
