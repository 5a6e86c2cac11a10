/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "base/log.h"
#include "ipc/proto.h"
#include "watchdog_link.h"

#define STEP_US UINT64_C(50000) /* the least advance worth sending */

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
watchdog_link_send(struct ipc *parent, const struct node *n)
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
	if (ipc_send(parent, M_FEED, 0, out.data, out.len, -1) == -1)
		fatal("parent");
	wbuf_free(&out);
}
