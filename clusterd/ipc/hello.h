/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Encodes and decodes a client's first message, M_HELLO. */

#ifndef HELLO_H
#define HELLO_H

#include "base/buf.h"

/* An option: the client reads M_AST_BATCH, and wants to send M_LOCK_BATCH. */
#define HELLO_BATCHES	0x01u

struct hello {
	uint32_t version;	/* of the client protocol */
	char	 program[33];
	uint32_t pid;		/* as claimed by the client */
	uint32_t options;	/* 0 unless the client has appended them */
};

/* Initialises w with a greeting of our protocol version. */
void	 hello_put(struct wbuf *w, const char *program, uint32_t pid);
/* Returns false if malformed.  A later version may append fields. */
bool	 hello_get(const void *data, size_t len, struct hello *);

#endif /* HELLO_H */
