/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Rates the paths to a peer, for the choice of a link and for member_sick.c.
 *
 * Each path has two scores.  A lost or late heartbeat raises the first, so that
 * it grows above a third of loss.  An unanswered test datagram, or stuck data,
 * raises the second, which finds paths that lose only large datagrams.  All
 * nodes send such tests while the data of any node waits for a running peer.  A
 * path is poor from when a score reaches its limit until it has recovered.
 * Heartbeats tell the peer, so both ends rate both directions.
 *
 * link_quality.1  Misses count only while both engines run, so a busy or paused
 *     node makes no path poor.
 * link_quality.2  One outage in both directions makes no path poor.
 * link_quality.3  A peer is poor only if no path to it works well.
 * link_quality.4  A path that is new, or was poor, lossy or slow, is not clean
 *     until all paths that were poor at that time can have recovered.
 * link_quality.5  A clean link counts as working for a failure timeout after it
 *     has fallen silent: the rating of another link may lag behind its repair.
 *
 * clusterd-protocol(7), section 4.2.
 */

#include "link_int.h"

#define MISS	   2	       /* added to a score */
#define LOSS_CLEAN (65536 / 8) /* the most that a clean path loses */
#define LOSS_BAD   (65536 / 5) /* link_quality.4 */
#define IMPAIRED   (65536 / 8) /* of the heartbeats are lost or slow */
#define TEST_PROBE 0	       /* link_mtu.c counts its probes from 1 */
#define ARP_RETRY  1000000     /* us; Linux's default, also for IPv6 */

static unsigned
count_timeout_beats(const struct link_layer *l)
{
	return (unsigned)(l->conf->failure_timeout_us / l->conf->heartbeat_us);
}

static unsigned
get_limit(const struct link_layer *l)
{
	return MISS * (count_timeout_beats(l) + 1);
}

/* The path may have been repaired; the next misses will show if not. */
static void
suspend_score(struct score *s, unsigned level)
{
	s->level = MIN(s->level, level);
	s->poor = false;
}

static void
add_score(const struct link_layer *l, struct score *s, unsigned misses,
    unsigned credit)
{
	unsigned limit = get_limit(l);

	s->level = MIN(s->level + MISS * misses, limit + limit / 2);
	s->level -= MIN(s->level, credit);
	s->poor = s->level >= limit || (s->poor && s->level > 0);
	s->streak = misses > 0 ? 0 : s->streak + (credit > 0);
	if (s->streak >= count_timeout_beats(l))
		suspend_score(s, limit - 2 * MISS);
}

void
quality_restart(const struct link_layer *l, struct path *path)
{
	suspend_score(&path->quality.beats, get_limit(l) - 1);
	suspend_score(&path->quality.tests, get_limit(l) - 1);
	path->quality.test_at = 0;
	path->quality.rated = 0;
}

static bool
is_poor_here(const struct path *path)
{
	return path->quality.beats.poor || path->quality.tests.poor;
}

static bool
is_clean_here(const struct link_layer *l, const struct path *path)
{
	return path->loss < LOSS_CLEAN && path->quality.clean_from != 0 &&
	    path->quality.clean_from <= l->last_step &&
	    path->quality.tests.level == 0 &&
	    path->rtt < l->conf->failure_timeout_us / 4;
}

/* Data can keep a path up, but only a heartbeat shows its losses. */
static bool
has_recent_beat(const struct link_layer *l, const struct path *path)
{
	return path->echo_came + path_patience(l) > l->last_step;
}

bool
quality_is_poor(const struct path *path)
{
	return is_poor_here(path) ||
	    (path->quality.rated & WIRE_BEAT_POOR) != 0;
}

/* An earlier release sends no ratings. */
static bool
is_clean(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	return is_clean_here(l, path) &&
	    ((path->quality.rated & WIRE_BEAT_CLEAN) != 0 ||
		(p->cur.features & FEATURE_SICK) == 0);
}

/* One outage counts for too few heartbeats to reach IMPAIRED. */
static void
count_trouble(const struct link_layer *l, struct path *path,
    const struct wire_beat *b, unsigned lost)
{
	bool slow = b->life == l->inc && b->echo != 0 &&
	    b->echo + b->echo_age + l->conf->failure_timeout_us / 8 < l->at;

	path->quality.trouble -= path->quality.trouble / 32;
	for (unsigned i = MIN(lost + slow, 3U); i > 0; i--)
		path->quality.trouble += (65536 - path->quality.trouble) / 32;
}

const char *
quality_get_name(const struct path *path)
{
	if (quality_is_poor(path))
		return "poor";
	return path->quality.trouble > IMPAIRED ? "impaired" : "good";
}

/*
 * link_quality.2 applies only if the path worked well until the outage.  At the
 * loss of a clean path, a stall's score falls to 0 within four timeouts.
 */
void
quality_end_outage(const struct link_layer *l, struct path *path)
{
	uint64_t quiet = 4 * l->conf->failure_timeout_us;

	if (path->loss < LOSS_CLEAN &&
	    path->quality.late_at + quiet <= path->last_heard)
		path->quality.outage_end = l->at;
}

/*
 * link_quality.2: after an outage, each end's kernel queues the beats until its
 * next ARP request, which can take a second.  Until then all echoes are old.
 */
static bool
echoes_outage(const struct link_layer *l, const struct path *path,
    const struct wire_beat *b)
{
	uint64_t end = path->quality.outage_end;

	return b->echo < end && l->at < end + ARP_RETRY;
}

void
quality_take_beat(struct link_layer *l, struct peer *p, struct path *path,
    const struct wire_beat *b, unsigned lost)
{
	/* Our own beats since the echoed one were delayed or lost. */
	bool late = b->life == l->inc && b->echo != 0 &&
	    b->echo + l->conf->failure_timeout_us / 2 < l->at;
	bool unanswered =
	    path->quality.test_at != 0 && b->echo > path->quality.test_at;
	bool recovers = path->quality.clean_from > l->last_step;
	unsigned misses = lost + (late && !echoes_outage(l, path, b));

	path->quality.rated = b->flags;
	if ((b->flags & WIRE_BEAT_TEST) != 0)
		l->test_until = l->last_step + l->conf->failure_timeout_us;
	if (unanswered)
		path->quality.test_at = 0;
	if (l->mute != 0 || l->at < p->runs_since + 2 * l->conf->heartbeat_us)
		return; /* link_quality.1 */
	if (late)
		path->quality.late_at = l->at;
	/* link_quality.2 */
	add_score(l, &path->quality.beats,
	    MIN(misses, get_limit(l) / MISS * 2 / 3), !late);
	add_score(l, &path->quality.tests, unanswered, 0);
	count_trouble(l, path, b, lost);
	/* link_quality.4 */
	if (is_poor_here(path) || path->quality.clean_from == 0 ||
	    path->loss >= (recovers ? LOSS_CLEAN : LOSS_BAD) ||
	    path->rtt >= l->conf->failure_timeout_us / 4)
		path->quality.clean_from =
		    l->last_step + get_limit(l) * l->conf->heartbeat_us;
}

uint8_t
quality_get_flags(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	if ((p->cur.features & FEATURE_SICK) == 0)
		return 0;
	return (is_poor_here(path) ? WIRE_BEAT_POOR : 0) |
	    (has_recent_beat(l, path) && is_clean_here(l, path) ?
		    WIRE_BEAT_CLEAN :
		    0) |
	    (l->last_step < l->stuck_until ? WIRE_BEAT_TEST : 0);
}

void
quality_send_test(struct link_layer *l, struct peer *p, unsigned link,
    struct bus *bus)
{
	struct path *path = &p->paths[link];

	if (path->quality.test_at != 0 || !path->up ||
	    (bus->now >= l->test_until && path->quality.tests.level == 0))
		return;
	/* The peer answers it before it echoes a later heartbeat. */
	path->quality.test_at = bus->now - 1;
	link_begin(l, p, p->cur.nonce);
	wire_put_probe(&l->plain, TEST_PROBE,
	    link == LINK_RELAY ?
		WIRE_RELAY_PLAIN_MAX :
		WIRE_DATAGRAM_SAFE - WIRE_HEADER_LEN - WIRE_TAG_LEN);
	link_send(l, p, link, bus);
}

void
quality_take_answer(struct link_layer *l, struct path *path,
    const struct wire_probed *a)
{
	if (a->probe != TEST_PROBE)
		return;
	/* An answer that a heartbeat has overtaken takes its miss back. */
	add_score(l, &path->quality.tests, 0, MISS);
	path->quality.test_at = 0;
}

/* Did the path deliver until the peer was last heard, as before a pause? */
static bool
is_alive(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	return path->last_heard + path_patience(l) > p->came;
}

/* Misses are counted when the next heartbeat comes, which may take long. */
static bool
has_failed_near_limit(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	return path->seen_seq != 0 && !is_alive(l, p, path) &&
	    path->quality.beats.level + 2 * MISS > get_limit(l);
}

/* Some data may pass a path that loses nearly all heartbeats. */
static bool
lacks_beats(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	uint64_t since = MAX(path->echo_came, p->runs_since);

	return since + 2 * l->conf->failure_timeout_us < p->last_heard;
}

/* link_quality.5 */
static bool
has_short_outage(const struct link_layer *l, const struct peer *p,
    const struct path *path)
{
	return is_clean_here(l, path) && !lacks_beats(l, p, path) &&
	    path->last_heard + l->conf->failure_timeout_us > p->came;
}

/* link_quality.3.  A new relay has no scores, so only a clean one counts. */
static enum peer_quality
rate_peer(const struct link_layer *l, const struct peer *p)
{
	const struct path *path = &p->paths[LINK_RELAY];
	bool poor = quality_is_poor(path);
	bool usable = is_alive(l, p, path) && is_clean(l, p, path);

	for (path = p->paths; path < p->paths + l->conf->nlinks; path++) {
		if (has_recent_beat(l, path) && is_clean(l, p, path))
			return QUALITY_CLEAN;
		if (quality_is_poor(path) || has_failed_near_limit(l, p, path))
			poor = true;
		else if (has_short_outage(l, p, path) ||
		    (is_alive(l, p, path) && !lacks_beats(l, p, path)))
			usable = true;
	}
	if (poor && !usable)
		return QUALITY_POOR;
	return p->machine ? QUALITY_FAIR : QUALITY_SILENT;
}

/* Data has waited for two heartbeats in which the peer's engine ran. */
static bool
is_stuck(const struct link_layer *l, const struct peer *p, uint64_t now)
{
	uint64_t since = MAX(stream_waits_since(p->stream), p->runs_since);

	return l->mute == 0 && since < p->last_heard &&
	    p->last_heard - since > 2 * l->conf->heartbeat_us &&
	    p->last_heard + path_patience(l) > now;
}

void
quality_update(struct link_layer *l, struct peer *p, struct bus *bus)
{
	enum peer_quality quality = rate_peer(l, p);
	struct note *n;

	if (p->beat_at <= bus->now && is_stuck(l, p, bus->now)) {
		add_score(l, &p->paths[path_best(l, p)].quality.tests, 1, 0);
		l->stuck_until = l->test_until =
		    bus->now + l->conf->failure_timeout_us;
	}
	/* link_quality.4: a link that passes nothing counts no losses. */
	for (unsigned i = 0; quality == QUALITY_POOR && i < l->conf->nlinks;
	     i++)
		p->paths[i].quality.clean_from = 0;
	if (quality == p->quality)
		return;
	p->quality = quality;
	n = bus_note(bus, NOTE_PEER_QUALITY, NULL, 0);
	n->node = p->id;
	n->peer_quality = quality;
}
