/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Encodes the keys of services, and chooses a node; see service_keys.h. */

#include <sodium.h>
#include <stdio.h>

#include "service_keys.h"

#define PATIENCE_US UINT64_C(30000000)
#define RETRY_US    UINT64_C(1000000) /* each crash doubles it */
#define RANK_DOUBT  (1U << 25)	      /* above each rank of a node */

const char *
service_name_space(enum conf_failover failover)
{
	return failover == FAILOVER_POWER ? SERVICE_SPACE : GUEST_SPACE;
}

bool
service_is_space(const char *name)
{
	return strcmp(name, SERVICE_SPACE) == 0 ||
	    strcmp(name, GUEST_SPACE) == 0;
}

bool
service_needs_space(const struct conf_service *s, const char *name)
{
	if (strcmp(name, GUEST_SPACE) == 0)
		return conf_service_is_guest(s);
	if (s->failover == FAILOVER_POWER)
		return strcmp(name, SERVICE_SPACE) == 0;
	return conf_service_has_volume(s, name);
}

void
service_name_key(char key[SERVICE_KEY_LEN], const char *service, uint16_t node)
{
	(void)snprintf(key, SERVICE_KEY_LEN,
	    node == 0 ? SERVICE_PREFIX "%.32s" : SERVICE_PREFIX "%.32s/%u",
	    service, node);
}

bool
service_parse_key(const char *key, char service[CONF_NAME_MAX + 1],
    uint16_t *node)
{
	char again[SERVICE_KEY_LEN];
	const char *p = key;
	size_t len;

	if (strncmp(key, SERVICE_PREFIX, strlen(SERVICE_PREFIX)) != 0)
		return false;
	p += strlen(SERVICE_PREFIX);
	len = MIN(strcspn(p, "/"), (size_t)CONF_NAME_MAX);
	(void)strlcpy(service, p, len + 1);
	*node = 0;
	for (p += len + (p[len] == '/'); *p >= '0' && *p <= '9'; p++)
		*node = (uint16_t)(*node * 10 + (*p - '0'));
	service_name_key(again, service, *node);
	return conf_name_ok(service) && strcmp(again, key) == 0;
}

void
service_encode_wish(struct wbuf *w, const struct service_wish *wish)
{
	wbuf_init(w, SERVICE_VALUE_MAX);
	wbuf_u64(w, wish->serial);
	wbuf_u8(w, (uint8_t)wish->verb);
	wbuf_u16(w, wish->node);
	wbuf_u8(w, (uint8_t)wish->pause);
	wbuf_u16(w, wish->keeper);
	wbuf_u64(w, wish->command);
	wbuf_u16(w, wish->fenced);
	wbuf_u64(w, wish->fenced_inc);
	wbuf_u8(w, (uint8_t)wish->resume);
	wbuf_u16(w, wish->target);
	wbuf_u8(w, wish->prefers);
	wbuf_u16(w, wish->origin);
}

/* A later version may append fields to both values. */
void
service_decode_wish(const void *data, size_t len, struct service_wish *wish)
{
	struct rbuf r;

	memset(wish, 0, sizeof(*wish));
	rbuf_init(&r, data, len);
	wish->serial = rbuf_u64(&r);
	wish->verb = rbuf_u8(&r);
	wish->node = rbuf_u16(&r);
	if (r.err || wish->verb > WISH_MOVE) {
		memset(wish, 0, sizeof(*wish));
		return;
	}
	wish->pause = rbuf_u8(&r);
	wish->keeper = rbuf_u16(&r);
	wish->command = rbuf_u64(&r);
	wish->fenced = rbuf_u16(&r);
	wish->fenced_inc = rbuf_u64(&r);
	if (r.err)
		wish->command = wish->serial;
	if (r.err || wish->verb != WISH_STOP || wish->pause > PAUSE_HOLD)
		wish->pause = PAUSE_NONE;
	wish->resume = rbuf_u8(&r);
	if (wish->pause == PAUSE_NONE || wish->resume > RESUME_FAILED)
		wish->resume = RESUME_NONE;
	wish->target = rbuf_u16(&r);
	wish->prefers = rbuf_u8(&r) != 0;
	wish->origin = rbuf_u16(&r);
	if (wish->verb != WISH_START)
		wish->target = 0;
}

void
service_encode_report(struct wbuf *w, const struct service_report *p)
{
	static const uint8_t zeros[SERVICE_REPORT_LEN];
	char detail[SERVICE_TEXT];

	wbuf_init(w, SERVICE_VALUE_MAX);
	wbuf_u64(w, p->incarnation);
	wbuf_u64(w, p->revision);
	wbuf_u64(w, p->serial);
	wbuf_u32(w, p->round);
	wbuf_u32(w, p->starts);
	wbuf_u8(w, (uint8_t)p->state);
	wbuf_u8(w, p->failed);
	wbuf_u8(w, p->mounting);
	wbuf_u8(w, p->unsaved);
	wbuf_str(w, p->obstacle);
	wbuf_str(w, p->error);
	wbuf_u8(w, p->beat);
	wbuf_u8(w, (uint8_t)p->outcome);
	wbuf_u8(w, p->crashes);
	wbuf_u8(w, p->retries);
	wbuf_u8(w, p->stale);
	wbuf_u8(w, p->outside);
	wbuf_u8(w, p->fenceable);
	wbuf_u8(w, p->unguarded);
	wbuf_str(w, p->distrust);
	wbuf_str(w, p->output);
	wbuf_u32(w, p->interruptions);
	wbuf_u8(w, p->resumes);
	wbuf_u8(w, p->unchecked);
	wbuf_u8(w, (uint8_t)p->move.phase);
	wbuf_u16(w, p->move.peer);
	wbuf_u64(w, p->move.serial);
	wbuf_u8(w, p->move.percent);
	wbuf_u8(w, (uint8_t)p->reason);
	wbuf_u8(w, p->guest);
	(void)strlcpy(detail, p->detail,
	    MIN(sizeof(detail), sizeof(zeros) - w->len - 1));
	wbuf_str(w, detail);
	wbuf_bytes(w, zeros, sizeof(zeros) - MIN(w->len, sizeof(zeros)));
}

void
service_decode_report(const void *data, size_t len, struct service_report *p)
{
	struct rbuf r;

	memset(p, 0, sizeof(*p));
	rbuf_init(&r, data, len);
	p->incarnation = rbuf_u64(&r);
	p->revision = rbuf_u64(&r);
	p->serial = rbuf_u64(&r);
	p->round = rbuf_u32(&r);
	p->starts = rbuf_u32(&r);
	p->state = rbuf_u8(&r);
	p->failed = rbuf_u8(&r) != 0;
	p->mounting = rbuf_u8(&r) != 0;
	p->unsaved = rbuf_u8(&r) != 0;
	rbuf_str(&r, p->obstacle, sizeof(p->obstacle));
	rbuf_str(&r, p->error, sizeof(p->error));
	if (!r.err && len >= SERVICE_REPORT_LEN) {
		p->extended = true;
		p->beat = rbuf_u8(&r);
		p->outcome = rbuf_u8(&r);
		p->crashes = rbuf_u8(&r);
		p->retries = rbuf_u8(&r) != 0;
		p->stale = rbuf_u8(&r) != 0;
		p->outside = rbuf_u8(&r) != 0;
		p->fenceable = rbuf_u8(&r) != 0;
		p->unguarded = rbuf_u8(&r) != 0;
		rbuf_str(&r, p->distrust, sizeof(p->distrust));
		rbuf_str(&r, p->output, sizeof(p->output));
		p->interruptions = rbuf_u32(&r);
		p->resumes = rbuf_u8(&r) != 0;
		p->unchecked = rbuf_u8(&r) != 0;
		p->move.phase = rbuf_u8(&r);
		p->move.peer = rbuf_u16(&r);
		p->move.serial = rbuf_u64(&r);
		p->move.percent = rbuf_u8(&r);
		p->reason = rbuf_u8(&r);
		p->guest = rbuf_u8(&r);
		rbuf_str(&r, p->detail, sizeof(p->detail));
	}
	/* Versions before 0.6.0 send only the text. */
	if (p->reason == REASON_OTHER)
		p->reason = reason_find(TOPIC_SERVICE, p->obstacle);
	if (p->move.phase > MOVE_DONE)
		p->move.phase = MOVE_NONE;
	if (r.err || p->state > SERVICE_STUCK)
		memset(p, 0, sizeof(*p));
}

bool
service_is_newer(const struct service_wish *a, const struct service_wish *b)
{
	if (a->serial != b->serial)
		return a->serial > b->serial;
	/* Version 0.3.0 offers its copy of a halt or hold as a plain stop. */
	return a->verb == WISH_STOP &&
	    (b->verb != WISH_STOP || a->pause > b->pause);
}

const char *
service_name_state(enum service_state state)
{
	static const char *const names[] = { "idle", "waiting", "starting",
		"running", "halted", "stopping", "stuck" };

	return names[state];
}

const char *
service_name_phase(enum move_phase phase)
{
	static const char *const names[] = { "", "queued", "offered", "sending",
		"aborting", "copied", "asking", "receiving", "arrived", "sent",
		"failed", "done" };

	return names[phase];
}

bool
service_is_moving(const struct service_report *r)
{
	return !IS_IN(r->move.phase, PHASES_AT_REST);
}

bool
service_is_receiving(const struct service_report *r)
{
	return IS_IN(r->move.phase, PHASES_TARGET);
}

enum service_state
service_get_shown_state(const struct service_report *r)
{
	return r->state == SERVICE_RUNNING && r->unchecked ? SERVICE_STARTING :
							     r->state;
}

bool
service_has_report(const struct service_member *m)
{
	return m->report.incarnation != 0 &&
	    m->report.incarnation == m->incarnation;
}

bool
service_is_spare(const struct service_member *m)
{
	return service_has_report(m) && m->report.state <= SERVICE_LOCKING &&
	    m->report.obstacle[0] == '\0' && !m->report.failed;
}

/* All versions must compute the same hash, or they choose different nodes. */
unsigned
service_rank_node(const struct conf *c, const struct conf_service *s,
    const struct service_wish *wish, uint16_t node)
{
	const uint8_t key[crypto_shorthash_KEYBYTES] = { (uint8_t)node,
		(uint8_t)(node >> 8) };
	uint8_t hash[crypto_shorthash_BYTES];

	if (node == wish->node)
		return 0;
	if (s->nnodes > 0 || !conf_service_is_guest(s))
		return conf_service_rank(c, s, node);
	(void)crypto_shorthash(hash, (const uint8_t *)s->name, strlen(s->name),
	    key);
	return 1U + (unsigned)(hash[0] << 16 | hash[1] << 8 | hash[2]);
}

/* service_keys.9.  The node id orders nodes of equal rank. */
static unsigned
get_rank(const struct conf *c, const struct conf_service *s,
    const struct service_wish *wish, const struct service_place *p,
    const struct service_member *m)
{
	unsigned rank;

	if (m == NULL)
		return UINT32_MAX;
	rank = service_rank_node(c, s, wish, m->node);
	if (p->unaware != NULL ||
	    (wish->verb == WISH_MOVE && wish->node == m->node))
		return rank;
	if ((m->report.guest & GUEST_LACKS_MEMORY) != 0)
		rank += RANK_DOUBT;
	return (m->report.guest & GUEST_HAS_DOUBT) != 0 ? rank + RANK_DOUBT :
							  rank;
}

void
service_find_place(const struct conf *c, const struct conf_service *s,
    const struct service_wish *wish, const struct service_member *members,
    unsigned n, struct service_place *p)
{
	const uint64_t revision = conf_service_revision(c, s);
	unsigned rank;

	memset(p, 0, sizeof(*p));
	p->open = wish->verb != WISH_STOP;
	for (const struct service_member *m = members; m < members + n; m++)
		if (service_has_report(m) && m->report.guest == 0 &&
		    conf_service_rank(c, s, m->node) != 0)
			p->unaware = m;
	for (const struct service_member *m = members; m < members + n; m++) {
		const struct service_report *r = &m->report;

		if (!service_has_report(m) || r->revision != revision ||
		    r->serial > wish->serial) {
			p->silent = m;
			p->open = false;
		} else if (r->serial != wish->serial && p->silent == NULL)
			p->silent = m;
		if (!service_has_report(m))
			continue;
		p->round = MAX(p->round, r->round);
		if (!r->extended)
			p->old = m;
		if (service_is_receiving(r))
			p->receiver = m;
		if (r->reason == REASON_UNSETTLED)
			p->unsettled = m;
		rank = get_rank(c, s, wish, p, m);
		/* A node also stops a unit that has run without the lock. */
		if (r->state == SERVICE_STUCK)
			p->stuck = m;
		else if (r->state >= SERVICE_STARTING &&
		    (p->holder == NULL || r->state != SERVICE_STOPPING))
			p->holder = m;
		if (service_is_spare(m) &&
		    rank < get_rank(c, s, wish, p, p->best))
			p->best = m;
		if (r->mounting && !r->failed &&
		    rank < get_rank(c, s, wish, p, p->mounting))
			p->mounting = m;
	}
	if (get_rank(c, s, wish, p, p->mounting) >=
	    get_rank(c, s, wish, p, p->best))
		p->mounting = NULL;
	p->open &= p->holder == NULL && p->stuck == NULL;
	p->open &= p->receiver == NULL;
	p->open &= p->unsettled == NULL;
}

/* service_keys.4 */
bool
service_is_chosen(const struct service_member *self,
    const struct service_place *p, struct service_timers *t, uint64_t now,
    uint64_t age)
{
	if (!p->open || !service_is_spare(self)) {
		t->open_since = 0;
		return false;
	}
	if (t->open_since == 0)
		t->open_since = now;
	if (p->best != self && p->best->report.state == SERVICE_LOCKING) {
		t->open_since = now;
		return false;
	}
	/* After a full stop, a preferred member may still be mounting. */
	return now - t->open_since >= PATIENCE_US ||
	    (p->best == self && p->silent == NULL &&
		(p->mounting == NULL || age >= PATIENCE_US));
}

/* service_keys.5 */
void
service_expire_failure(struct service_report *own,
    const struct service_place *p, struct service_timers *t, uint64_t now)
{
	const bool runs =
	    p->holder != NULL && p->holder->report.state == SERVICE_RUNNING;
	const uint64_t pause = RETRY_US << MIN(own->crashes, 10);

	if ((!own->failed && own->crashes == 0) || runs != t->runs ||
	    t->steady_since == 0 ||
	    (!runs && (p->holder != NULL || p->best != NULL)))
		t->steady_since = now;
	t->runs = runs;
	if (runs && now - t->steady_since >= SERVICE_ROUND_US)
		own->crashes = 0;
	if ((own->failed && now - t->steady_since >= SERVICE_ROUND_US) ||
	    p->round > own->round) {
		own->round = MAX(p->round, own->round + 1);
		own->failed = false;
	}
	/* No round begins, so a node whose start has failed goes on waiting. */
	if (own->retries && !runs && now - t->steady_since >= pause)
		own->failed = false;
}
