/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Mounts tell the daemon about themselves. */

#include <errno.h>

#include "cl.h"

#define MOUNT_MS 5000

int
cl_mount_register(struct cl *cl, const char *fsname, int pid, const char *dir)
{
	uint32_t id = cl_new_id(cl);
	struct wbuf w;
	struct rbuf r;
	struct msg m;
	int error;

	wbuf_init(&w, 1024);
	wbuf_u32(&w, (uint32_t)pid);
	wbuf_str(&w, fsname);
	wbuf_str(&w, dir);
	error = cl_send(cl, M_MOUNT, id, &w);
	if (error == 0)
		error = cl_await(cl, id, cl_now_ms() + MOUNT_MS, &m);
	if (error != 0)
		return error;
	if (m.type != M_RESULT)
		return EPROTO;
	rbuf_init(&r, m.data, m.len);
	error = (int)rbuf_u32(&r);
	return r.err ? EPROTO : error;
}

static int
send_line(struct cl *cl, uint32_t type, const char *line)
{
	char text[200];
	struct wbuf w;

	strlcpy(text, line, sizeof(text));
	wbuf_init(&w, 256);
	wbuf_str(&w, text);
	return cl_send(cl, type, cl_new_id(cl), &w);
}

int
cl_mount_say(struct cl *cl, const char *line)
{
	return send_line(cl, M_MOUNT_SAYS, line);
}

int
cl_mount_stuck(struct cl *cl, const char *why)
{
	return send_line(cl, M_MOUNT_STUCK, why);
}

/* A daemon of before does not know it, which changes nothing. */
int
cl_mount_state(struct cl *cl, const struct cl_mount_state *st)
{
	unsigned i, n = MIN(st->nturns, (unsigned)NITEMS(st->turns));
	struct wbuf w;

	wbuf_init(&w, 1024);
	wbuf_str(&w, st->device);
	wbuf_u64(&w, st->size);
	wbuf_u64(&w, st->free);
	wbuf_u32(&w, st->journal);
	wbuf_u32(&w, st->waiting);
	wbuf_u64(&w, st->waits_us);
	wbuf_u64(&w, st->silent_us);
	wbuf_u8(&w, (uint8_t)n);
	for (i = 0; i < n; i++) {
		wbuf_u64(&w, st->turns[i].inode);
		wbuf_u32(&w, st->turns[i].rate);
	}
	return cl_send(cl, M_MOUNT_STATE, cl_new_id(cl), &w);
}

int
cl_mount_troubles(struct cl *cl, const struct cl_mount_trouble *list,
    unsigned n, bool again)
{
	char kind[16], cause[200];
	struct wbuf w;

	if (n > CL_TROUBLES_MAX)
		return EINVAL;
	wbuf_init(&w, 8192);
	wbuf_u8(&w, again);
	wbuf_u8(&w, (uint8_t)n);
	for (unsigned i = 0; i < n; i++) {
		strlcpy(kind, list[i].kind, sizeof(kind));
		strlcpy(cause, list[i].cause, sizeof(cause));
		wbuf_str(&w, kind);
		wbuf_u64(&w, list[i].inode);
		wbuf_u64(&w, list[i].age_us);
		wbuf_str(&w, cause);
	}
	return cl_send(cl, M_MOUNT_TROUBLES, cl_new_id(cl), &w);
}
