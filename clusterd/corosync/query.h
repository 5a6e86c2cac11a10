/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The gateway's second connection to the engine, for queries and commands.
 * Unlike libclusterd it never blocks: the gateway must go on serving its
 * clients while the engine hangs.
 */

#ifndef QUERY_H
#define QUERY_H

#include "base/loop.h"
#include "ipc/proto.h"

struct query;

struct query_row {
	unsigned	 index;
	const uint8_t	*data;	/* of M_ROW */
	size_t		 len;
};

/*
 * connect() must be answered with query_adopt().  view() is called for each
 * view of the engine.
 */
void	 query_init(struct loop *, void (*connect)(void), void (*view)(void));
/* Takes a connection to the control socket.  With -1 it retries later. */
void	 query_adopt(int fd);

/*
 * Both never return NULL.  done, which may be NULL, is called once from the
 * loop, with 0, the engine's errno, ENOTCONN or ETIMEDOUT.  That call frees
 * the query.
 */
struct query *query_show(const char *what,
	    void (*row)(void *arg, const struct query_row *),
	    void (*done)(void *arg, int error, const char *text), void *arg);
struct query *query_command(const char *command, const char *argument,
	    void (*done)(void *arg, int error, const char *text), void *arg);
void	 query_cancel(struct query *);	/* NULL is fine */

/* A field that is missing or null reads as 0 or "". */
bool	 query_has(const struct query_row *, const char *field);
uint64_t query_number(const struct query_row *, const char *field);
void	 query_text(const struct query_row *, const char *field,
	    char text[ROW_TEXT_MAX + 1]);

#endif /* QUERY_H */
