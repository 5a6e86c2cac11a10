/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Encodes and decodes the engine's replies that have several writers or
 * readers.  A put function initialises its wbuf.  After a get function, the
 * caller checks the rbuf.
 */

#ifndef REPLIES_H
#define REPLIES_H

#include "base/buf.h"

enum { RESULT_TEXT_MAX = 1024, AST_LVB_LEN = 32, VIEW_MSG_MEMBERS = 64 };

/* M_RESULT.  result_get() returns the error number. */
void	 result_put(struct wbuf *, int error, const char *text);
int	 result_get(struct rbuf *, char text[RESULT_TEXT_MAX]);

struct ast_msg {
	uint32_t	 lsid, lkid;
	int		 error;
	uint8_t		 mode, sbflags;
	uint8_t		 over;	/* 0, AST_OVER or AST_NONE */
	const uint8_t	*lvb;	/* AST_LVB_LEN bytes, or NULL */
};
void	 ast_put(struct wbuf *, const struct ast_msg *);
void	 ast_get(struct rbuf *, struct ast_msg *);

/* Times are in microseconds, and count from the program's request. */
struct lease_msg {
	uint64_t	 left;	/* 0: the lease is not extended */
	uint64_t	 most;	/* the length of a full lease */
	bool		 over;	/* the last lease has ended early */
};
void	 lease_msg_put(struct wbuf *, const struct lease_msg *);
void	 lease_msg_get(struct rbuf *, struct lease_msg *);

struct view_msg {
	uint64_t	 epoch;
	uint16_t	 leader, n;
	bool		 quorate;
	struct {
		uint16_t node;
		uint64_t inc;
		char	 name[33];
	}		 members[VIEW_MSG_MEMBERS];
};
void	 view_msg_put(struct wbuf *, const struct view_msg *);
void	 view_msg_get(struct rbuf *, struct view_msg *);

#endif /* REPLIES_H */
