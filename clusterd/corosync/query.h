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
#include "libclusterd/cl_row.h"

struct query;

struct query_row {
	unsigned	 index;
	unsigned	 n;	/* 0: the row is malformed */
	struct cl_field	 f[CL_FIELDS_MAX];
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

#endif /* QUERY_H */
