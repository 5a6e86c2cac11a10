/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "advised.h"
#include "ipc/hello.h"
#include "ipc/proto.h"

enum {
	CLIENT = 1,
	LSID = 1,
	MODE_EX = 5
};

static struct provider_report reports[SITE_MACHINES];
static uint64_t repeat_at;
static unsigned all;
static uint32_t timeout_ms;

struct site *
advised_new(unsigned n, struct conf **conf)
{
	struct site *s = site_new(1);
	struct conf *c;

	s->unfences = true;
	all = BIT(n) - 1;
	repeat_at = timeout_ms = 0;
	advised_hang(all);
	c = site_conf(s, all);
	c->provider.kind = PROVIDER_COROSYNC;
	c->provider.timeout_us = ADVISED_TIMEOUT;
	c->fence_on_join_delay_us = 0;
	if (conf != NULL)
		*conf = c;
	return s;
}

void
advised_boot(struct site *s)
{
	site_boot(s, all);
	advised_report(s, all, VERDICT_YES, all);
	advised_settle(s, all, 10 * SECOND);
	/* A node that has just started delays any view that loses another. */
	advised_run(s, SECOND);
}

struct site *
advised_up(unsigned n)
{
	struct site *s = advised_new(n, NULL);

	advised_boot(s);
	return s;
}

static void
deliver(struct site *s, unsigned i)
{
	struct event ev = { .type = EV_PROVIDER,
		.data = (const uint8_t *)&reports[i],
		.len = sizeof(reports[i]) };

	if (s->m[i].node != NULL)
		site_event(s, i, &ev);
}

void
advised_report(struct site *s, unsigned mask, enum provider_verdict verdict,
    unsigned listed)
{
	struct provider_report r = { .verdict = verdict,
		.timeout_ms = timeout_ms };
	unsigned i;

	EACH(i, listed)
	r.members[r.n++] = s->m[i].id;
	EACH(i, mask)
	{
		reports[i] = r;
		deliver(s, i);
	}
}

void
advised_timeout(uint32_t ms)
{
	timeout_ms = ms;
}

void
advised_hang(unsigned mask)
{
	unsigned i;

	EACH(i, mask)
	reports[i].verdict = VERDICT_NONE;
}

void
advised_split(struct site *s, unsigned mask)
{
	for (unsigned i = 0; i < SITE_MACHINES; i++)
		s->m[i].side = mask >> i & 1;
}

void
advised_run(struct site *s, uint64_t us)
{
	uint64_t until = s->now + us;

	while (s->now < until) {
		if (s->now >= repeat_at) {
			repeat_at = s->now + PROVIDER_REPEAT_US;
			for (unsigned i = 0; i < SITE_MACHINES; i++)
				if (reports[i].verdict != VERDICT_NONE)
					deliver(s, i);
		}
		site_run(s, MIN(until, repeat_at) - s->now);
	}
}

void
advised_settle(struct site *s, unsigned mask, uint64_t us)
{
	uint64_t until = s->now + us;

	while (!site_settle(s, mask, 0) && s->now < until)
		advised_run(s, 10 * MS);
	ATF_REQUIRE_MSG(site_settle(s, mask, 0),
	    "machines %#x have no primary view at %.3f", mask,
	    (double)s->now / 1e6);
}

const struct view *
advised_view(const struct site *s, unsigned machine)
{
	ATF_REQUIRE(s->m[machine].node != NULL);
	return member_view(s->m[machine].node->member);
}

void
advised_refused(const struct site *s, unsigned mask, enum view_advice advice)
{
	const struct view *v;
	unsigned i;

	EACH(i, mask)
	{
		v = advised_view(s, i);
		ATF_REQUIRE_MSG(v != NULL && !v->primary &&
			v->n == (unsigned)__builtin_popcount(mask) &&
			v->advice == advice,
		    "machine %u at %.3f: not refused with advice %d", i,
		    (double)s->now / 1e6, (int)advice);
	}
}

unsigned
advised_damage(const struct site *s)
{
	unsigned n = 0;

	for (unsigned i = 0; i < SITE_MACHINES; i++)
		n += s->m[i].fences + s->m[i].deaths;
	return n;
}

static void
request(struct site *s, unsigned machine, uint32_t type, struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = CLIENT,
		.msgtype = type,
		.data = w->data,
		.len = w->len };

	site_event(s, machine, &ev);
	wbuf_free(w);
}

void
advised_join(struct site *s, unsigned mask)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = CLIENT,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE };
	struct wbuf w;
	unsigned i;

	EACH(i, mask)
	{
		site_event(s, i, &ev);
		hello_put(&w, "program", 1);
		request(s, i, M_HELLO, &w);
		wbuf_init(&w, 64);
		wbuf_u32(&w, LSID);
		wbuf_u8(&w, 32);
		wbuf_str(&w, "space");
		request(s, i, M_LS_JOIN, &w);
		advised_run(s, 200 * MS);
	}
}

void
advised_lock(struct site *s, unsigned machine, const char *name)
{
	static uint32_t lkid;
	struct wbuf w;

	wbuf_init(&w, 128);
	wbuf_u32(&w, LSID);
	wbuf_u32(&w, ++lkid);
	wbuf_u8(&w, MODE_EX);
	wbuf_u32(&w, 0);
	wbuf_blob(&w, name, strlen(name));
	request(s, machine, M_LOCK, &w);
}
