/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Questions and commands: synchronous, for shells and tools. */

#include <errno.h>

#include "cl.h"
#include "cl_row.h"
#include "ipc/replies.h"

#define SHOW_MS 10000

int
cl_result(const struct msg *m, char *text, size_t textlen)
{
	char whole[RESULT_TEXT_MAX];
	struct rbuf r;
	int error;

	if (text != NULL && textlen > 0)
		text[0] = '\0';
	rbuf_init(&r, m->data, m->len);
	error = result_get(&r, whole);
	if (!rbuf_done(&r))
		return EPROTO;
	if (text != NULL)
		strlcpy(text, whole, textlen);
	return error;
}

int
cl_show(struct cl *cl, const char *what, const char *arg,
    bool (*row)(void *, const struct cl_field *, unsigned), void *rowarg)
{
	return cl_show_within(cl, SHOW_MS, what, arg, row, rowarg);
}

int
cl_show_within(struct cl *cl, int timeout_ms, const char *what, const char *arg,
    bool (*row)(void *, const struct cl_field *, unsigned), void *rowarg)
{
	struct cl_field fields[CL_FIELDS_MAX];
	uint32_t id = cl_new_id(cl);
	bool more = true;
	struct wbuf w;
	struct msg m;
	unsigned n;
	int error;

	/* Without an answer nothing was said. */
	cl->said[0] = '\0';
	wbuf_init(&w, 1024);
	wbuf_str(&w, what);
	wbuf_str(&w, arg);
	error = cl_send(cl, M_SHOW, id, &w);
	while (error == 0) {
		error = cl_await(cl, id, cl_now_ms() + timeout_ms, &m);
		if (error != 0)
			break;
		if (m.type == M_RESULT)
			return cl_result(&m, cl->said, sizeof(cl->said));
		n = m.type == M_ROW ? cl_row_decode(m.data, m.len, fields) : 0;
		if (n == 0)
			return EPROTO;
		/* The rest is still read, so that later answers line up. */
		if (more)
			more = row(rowarg, fields, n);
	}
	return error;
}

const char *
cl_show_end(const struct cl *cl)
{
	return cl->said;
}

int
cl_command(struct cl *cl, const char *cmd, const char *arg, char *text,
    size_t textlen, int timeout_ms)
{
	uint32_t id = cl_new_id(cl);
	struct wbuf w;
	struct msg m;
	int error;

	if (textlen > 0)
		text[0] = '\0';
	wbuf_init(&w, 1024);
	wbuf_str(&w, cmd);
	wbuf_str(&w, arg);
	error = cl_send(cl, M_COMMAND, id, &w);
	if (error == 0)
		error = cl_await(cl, id, cl_now_ms() + timeout_ms, &m);
	if (error != 0)
		return error;
	return m.type == M_RESULT ? cl_result(&m, text, textlen) : EPROTO;
}
