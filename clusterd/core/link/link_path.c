/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One link to one peer: when it was heard, how far away it is, how much gets
 * lost, and whether data should go that way.
 *
 *	down -> up	an authentic datagram came over it
 *	up -> down	four beats were missed
 *
 * clusterd-protocol(7), sections 4.2 and 4.5.
 */

#include "link_int.h"

/* Of what somebody keeps some may come early. */
#define LATE_BEATS 8
/* What happened last night is still seen in the morning. */
#define SILENCE_PERIOD_US (UINT64_C(12) * 3600 * 1000000)

uint64_t
path_patience(const struct link_layer *l)
{
	uint64_t t = LINK_MISSED_BEATS * l->conf->heartbeat_us +
	    l->conf->heartbeat_us / 10;

	return MIN(t, l->conf->failure_timeout_us);
}

/* Whoever speaks: the engine or the beat process, on a link or over a third. */
static void
tell_machine(struct link_layer *l, struct peer *p, struct bus *bus)
{
	bool heard = p->paths[LINK_RELAY].up;
	struct note *n;
	unsigned i;

	for (i = 0; i < l->conf->nlinks; i++)
		heard |= p->paths[i].up;
	if (heard == p->machine)
		return;
	p->machine = heard;
	if (heard && p->away)
		due_back(l, p);
	n = bus_note(bus, NOTE_PEER_HEARD, NULL, 0);
	n->node = p->id;
	n->peer_heard.from = HEARD_PEER;
	n->peer_heard.heard = heard;
}

/*
 * How near a node came to be lost: what its machine did not say anything in, while
 * a session stood.  Time in which we did not run is left out, as where it counts.
 */
static void
note_silence(struct link_layer *l, struct peer *p)
{
	uint64_t last = link_counts(l, p->came);
	unsigned i;

	if (l->last_step - l->silence_since > SILENCE_PERIOD_US) {
		l->silence_since = l->last_step;
		for (i = 0; i < l->npeers; i++) {
			l->peers[i].silence_before = l->peers[i].silence;
			l->peers[i].silence = 0;
		}
	}
	if (p->up && p->came != 0 && l->at > last)
		p->silence = MAX(p->silence, l->at - last);
	p->came = MAX(p->came, l->at);
}

uint64_t
link_silence(const struct link_layer *l, uint16_t node)
{
	const struct peer *p = link_peer(l, node);

	return p == NULL ? 0 : MAX(p->silence, p->silence_before);
}

void
path_heard(struct link_layer *l, struct peer *p, unsigned link, struct bus *bus)
{
	struct path *path = &p->paths[link];

	note_silence(l, p);

	if (link == LINK_RELAY)
		relay_heard(l, p, bus);
	if (!path->up)
		quality_end_outage(l, path);
	path->last_heard = MAX(path->last_heard, l->at);
	path->down_at =
	    MAX(path->down_at, link_counts(l, l->at) + path_patience(l));
	if (path->up)
		return;
	path->up = true;
	tell_machine(l, p, bus);
	if (link == LINK_RELAY)
		return; /* relay_watch tells */
	/* It learns from our beat that the link works that way. */
	p->beat_at = MIN(p->beat_at, l->last_step);
	if (path->lost_since != 0)
		bus_event(bus, EVK_LINK, EVL_INFO,
		    "%s: link %u up again, because it is heard after %llu ms",
		    bus_name(bus, p->id), link,
		    (unsigned long long)(bus->now - path->lost_since) / 1000);
	else
		bus_event(bus, EVK_LINK, EVL_INFO,
		    "%s: link %u up, because it is heard", bus_name(bus, p->id),
		    link);
	path->lost_since = 0;
}

void
path_expire(struct link_layer *l, struct peer *p, struct bus *bus)
{
	struct path *path;
	unsigned i;

	path = &p->paths[LINK_RELAY];
	if (path->up && path->down_at <= bus->now) {
		path->up = false;
		path->rtt = 0;
	}
	for (i = 0; i < l->conf->nlinks; i++) {
		path = &p->paths[i];
		if (!path->up || path->down_at > bus->now)
			continue;
		path->up = false;
		path->heard_there = false;
		path->lost_since = MAX(bus->now, UINT64_C(1));
		path->flaps++;
		path->rtt = 0;
		mtu_forget(p, i);
		bus_event(bus, EVK_LINK, EVL_WARN,
		    "%s: link %u down, because nothing came over it for %llu "
		    "ms",
		    bus_name(bus, p->id), i,
		    (unsigned long long)(bus->now - path->last_heard) / 1000);
	}
	tell_machine(l, p, bus);
}

/* Gaps in the numbers of the peer's beats are beats that were lost. */
static unsigned
count_loss(struct path *path, uint32_t seq)
{
	uint32_t gap, i;

	if (path->seen_seq == 0 || (int32_t)(seq - path->seen_seq) <= 0) {
		if (path->seen_seq == 0)
			path->seen_seq = seq;
		return 0;
	}
	gap = MIN(seq - path->seen_seq, UINT32_C(64));
	for (i = 1; i < gap; i++)
		path->loss += (65536 - path->loss) / 32;
	path->loss -= path->loss / 32;
	path->seen_seq = seq;
	return gap - 1;
}

/*
 * What the beat says for our lease.  What counts is when our beat was sent,
 * not when the answer came: that may have waited for us.
 */
static void
vouched(struct link_layer *l, struct peer *p, const struct wire_beat *b)
{
	uint64_t since = b->echo;

	if ((b->flags & WIRE_BEAT_ASK) != 0 && p->answer_at <= l->last_step) {
		p->answer_at = l->last_step + l->conf->heartbeat_us / 4;
		p->beat_at = MIN(p->beat_at, l->last_step);
	}
	/* What it said before its newest beat is over, for our clock may stand still. */
	if (b->sent < p->said)
		return;
	p->said = b->sent;
	if (b->vouch == 0 || b->vouch < p->vouch || b->life != l->inc ||
	    since > l->last_step)
		return;
	if (since < l->stood) /* L11 */
		return;
	if (b->vouch > p->vouch)
		p->vouched = 0;
	p->vouch = b->vouch;
	p->vouched = MAX(p->vouched, since);
}

/* How long the way there and back is, and whether that is too long. */
static void
measure(const struct link_layer *l, struct path *path,
    const struct wire_beat *b)
{
	uint64_t away = l->at - b->echo;
	bool known = b->echo != 0 && b->echo <= l->at && b->life == l->inc &&
	    away <= 60 * UINT64_C(1000000);

	/* An echo from the future or of another life is no measurement. */
	if (!known) {
		path->beat_at = MAX(path->beat_at, l->at);
		return;
	}
	/* By a clock faster than ours it was there longer than it was away. */
	away -= MIN((uint64_t)b->echo_age, away - (away > 0));
	if (away > l->conf->failure_timeout_us / 2) {
		path->late = LATE_BEATS;
	} else {
		path->late -= path->late > 0;
		path->beat_at = MAX(path->beat_at, l->at);
	}
	path->rtt = path->rtt == 0 ? away : (7 * path->rtt + away) / 8;
}

void
path_beat(struct link_layer *l, struct peer *p, unsigned link,
    const struct wire_beat *b, struct bus *bus)
{
	struct path *path = &p->paths[link];
	bool before = relay_passes_on(l, p, l->last_step);
	unsigned i, lost = count_loss(path, b->seq);

	for (i = 0; i < l->conf->nlinks; i++)
		p->paths[i].heard_there = b->heard >> i & 1;
	path->echo = b->sent;
	path->echo_came = l->at;
	path->echo_read = l->last_step;
	clock_compare(l, p, b, bus);
	vouched(l, p, b);
	measure(l, path, b);
	quality_take_beat(l, p, path, b, lost);
	if (!before && relay_passes_on(l, p, l->last_step))
		relay_found(l, p);
}

/* Only a running member of our view gets a grant (L8 of lease.c). */
static bool
may_grant(const struct link_layer *l, const struct peer *p)
{
	for (unsigned i = 0; i < l->view.n; i++)
		if (l->view.members[i].node == p->id)
			return l->view.members[i].inc == p->cur.inc &&
			    p->gone < p->cur.inc;
	return false;
}

void
path_put_beat(struct link_layer *l, struct peer *p, unsigned link, uint64_t now)
{
	struct path *path = &p->paths[link];
	struct wire_beat b = { .seq = ++path->sent_seq,
		.sent = MAX(now, l->stood),
		.life = p->up ? p->cur.inc : MAX(p->cur.inc, p->recorded),
		.flags = quality_get_flags(l, p, path) };
	bool doubt = relay_wanted(l, p, now);
	unsigned i;

	/* Who may need a relay tells early what it misses. */
	for (i = 0; i < l->conf->nlinks; i++)
		if (p->paths[i].up && (!doubt || relay_recent(l, p, i, now)))
			b.heard |= (uint8_t)(1U << i);
	/* An echo that is older than a minute says nothing any more. */
	if (path->echo != 0 && now - path->echo_came < 60000000) {
		b.echo = path->echo;
		b.echo_age = (uint32_t)(now - path->echo_came);
		b.vouch = may_grant(l, p) ? l->vouch : 0;
	}
	if (l->ask)
		b.flags |= WIRE_BEAT_ASK;
	/* When it came is others' word; when we read it, our own. */
	if (b.vouch != 0)
		p->promised = MAX(p->promised, path->echo_read);
	wire_put_beat(&l->plain, &b);
}

/* The best link that works both ways, narrow or not, a poor one last; or -1. */
static int
best_of(const struct link_layer *l, const struct peer *p, bool narrow)
{
	const struct path *path;
	int poor = -1;
	unsigned i;

	for (i = 0; i < l->conf->nlinks; i++) {
		path = &p->paths[l->order[i]];
		if (!path->up || !path->heard_there ||
		    path->mtu.narrow != narrow)
			continue;
		if (!quality_is_poor(path))
			return l->order[i];
		if (poor < 0)
			poor = l->order[i];
	}
	return poor;
}

unsigned
path_best(const struct link_layer *l, const struct peer *p)
{
	int link = best_of(l, p, false);
	unsigned i;

	if (link >= 0)
		return (unsigned)link;
	if (p->paths[LINK_RELAY].up && p->relay != 0)
		return LINK_RELAY;
	link = best_of(l, p, true);
	if (link >= 0)
		return (unsigned)link;
	/* No path works both ways: the one we hear is the better guess. */
	for (i = 0; i < l->conf->nlinks; i++)
		if (p->paths[l->order[i]].up)
			return l->order[i];
	return l->order[0];
}

bool
path_doubtful(const struct link_layer *l, const struct peer *p, uint64_t now,
    uint64_t silence)
{
	const struct path *path = &p->paths[path_best(l, p)];

	/* Silence as down_at counts it: without that of our own making. */
	return path->loss > LINK_LOSSY ||
	    now + path_patience(l) > path->down_at + silence;
}

int
path_second(const struct link_layer *l, const struct peer *p)
{
	unsigned i, best = path_best(l, p);

	for (i = 0; i < l->conf->nlinks; i++)
		if (l->order[i] != best && p->paths[l->order[i]].up)
			return l->order[i];
	return -1;
}
