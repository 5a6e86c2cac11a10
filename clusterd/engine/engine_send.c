/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "base/log.h"
#include "engine_send.h"
#include "ipc/proto.h"

#define STEP_US UINT64_C(50000) /* the least advance of a keepalive to send */

void
engine_send_bytes(struct ipc *parent, uint32_t type, const void *data,
    size_t len)
{
	if (ipc_send(parent, type, 0, data, len, -1) == -1)
		fatal("parent");
}

/* A message with one string, as M_LEAVE has. */
void
engine_send_text(struct ipc *parent, uint32_t type, const char *text,
    size_t len)
{
	char copy[1024];
	struct wbuf w;

	(void)snprintf(copy, sizeof(copy), "%.*s", (int)MIN(len, sizeof(copy)),
	    text);
	wbuf_init(&w, 2048);
	wbuf_str(&w, copy);
	engine_send_bytes(parent, type, w.data, w.len);
	wbuf_free(&w);
}

void
engine_send_stopped(struct ipc *parent, const struct action *act)
{
	struct wbuf w;

	wbuf_init(&w, 128);
	wbuf_str(&w,
	    act->code == 0 ? "left the cluster" :
			     "it starts over, to register its key again");
	wbuf_u8(&w, (uint8_t)act->code);
	engine_send_bytes(parent, M_STOPPED, w.data, w.len);
	wbuf_free(&w);
}

void
engine_send_dying(struct ipc *parent, const struct action *act)
{
	char why[1024];
	struct wbuf w;

	(void)snprintf(why, sizeof(why), "%.*s",
	    (int)MIN(act->len, sizeof(why)), (const char *)act->data);
	wbuf_init(&w, 2048);
	wbuf_str(&w, why);
	wbuf_u64(&w, act->life);
	engine_send_bytes(parent, M_DYING, w.data, w.len);
	wbuf_free(&w);
}

void
engine_send_event(const struct action *act)
{
	void (*const log_at[])(const char *, ...) = { log_debug, log_info,
		log_warnx };
	int len = (int)strnlen((const char *)act->data, act->len);

	ASSERT((unsigned)act->code < NITEMS(log_at));
	log_at[act->code]("%.*s", len, (const char *)act->data);
}

/* The next NUL-terminated string inside data; "" when there is none. */
static const char *
next_text(const struct action *act, size_t *off)
{
	const char *s = (const char *)act->data + *off;
	size_t left = act->len - *off, len = strnlen(s, left);

	if (len == left)
		return "";
	*off += len + 1;
	return s;
}

void
engine_send_mount(struct ipc *parent, const struct action *act)
{
	struct wbuf w;
	size_t off = 0;

	wbuf_init(&w, 4096);
	wbuf_u32(&w, act->pid);
	wbuf_u64(&w, act->client);
	wbuf_str(&w, next_text(act, &off));
	wbuf_str(&w, next_text(act, &off));
	engine_send_bytes(parent, M_MOUNT_PID, w.data, w.len);
	wbuf_free(&w);
}

/*
 * Converts from the engine's private clock to the boot clock.  A delay between
 * the two readings only shortens the keepalive.
 */
static uint64_t
to_boot_clock(uint64_t until, uint64_t boot, uint64_t steady)
{
	return until > steady ? boot + (until - steady) : 0;
}

void
engine_send_keepalives(struct ipc *parent, const struct node *n)
{
	static struct keepalives sent;
	uint64_t boot, steady;
	struct keepalives w;
	struct wbuf out;

	if (!node_keepalives(n, &w))
		return;
	boot = clock_boot_us();
	steady = clock_steady_us();
	w.lease = to_boot_clock(w.lease, boot, steady);
	w.clean = to_boot_clock(w.clean, boot, steady);
	if (w.lease < sent.lease + STEP_US && w.clean < sent.clean + STEP_US)
		return;
	sent = w;
	wbuf_init(&out, 16);
	wbuf_u64(&out, w.lease);
	wbuf_u64(&out, w.clean);
	engine_send_bytes(parent, M_FEED, out.data, out.len);
	wbuf_free(&out);
}

void
engine_send_guest_lease(struct ipc *parent, const struct node *n)
{
	static struct guest_lease sent;
	struct guest_lease l;
	uint64_t boot, steady;
	struct wbuf out;

	if (!node_get_guest_lease(n, &l) ||
	    (l.is_lost == sent.is_lost && l.run_until >= sent.run_until &&
		l.run_until < sent.run_until + GUEST_GRACE_US / 20))
		return;
	sent = l;
	boot = clock_boot_us();
	steady = clock_steady_us();
	wbuf_init(&out, 32);
	wbuf_u64(&out, to_boot_clock(l.resume_until, boot, steady));
	wbuf_u64(&out, to_boot_clock(l.run_until, boot, steady));
	wbuf_u8(&out, l.is_lost);
	engine_send_bytes(parent, M_GUEST_LEASE, out.data, out.len);
	wbuf_free(&out);
}
