/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The states of a fence request at its sender:
 *   FREE -> DRAWN         a request is made
 *   DRAWN -> PUT          a majority of the disks returned our slot with it
 *   PUT -> DRAWN          a disk has lost it; it is written again
 *   DRAWN, PUT -> DONE    the victim's slot acknowledges the nonce
 *   DRAWN, PUT -> FAILED  the victim refuses, or the timeout expires
 *   DRAWN -> FAILED       too many disks fail, or no incarnation is known
 *   any -> FREE           the result is taken, or the request is cancelled;
 *                         our next slot omits it
 */

#include <stdio.h>

#include "diskfence.h"

#define FORMAT 1

void
diskfence_put_slot(const struct diskfence_slot *b, struct wbuf *w)
{
	unsigned i;

	ASSERT(b->norders <= DISKFENCE_REQUESTS &&
	    b->nanswers <= DISKFENCE_ANSWERS);
	wbuf_u16(w, FORMAT);
	wbuf_u64(w, b->inc);
	wbuf_u64(w, b->over);
	wbuf_u8(w, b->verdict);
	wbuf_u32(w, b->norders);
	for (i = 0; i < b->norders; i++) {
		wbuf_u16(w, b->order[i].node);
		wbuf_u64(w, b->order[i].inc);
		wbuf_u8(w, b->order[i].newest);
		wbuf_u64(w, b->order[i].nonce);
		wbuf_u64(w, b->order[i].epoch);
	}
	wbuf_u32(w, b->nanswers);
	for (i = 0; i < b->nanswers; i++) {
		wbuf_u64(w, b->answer[i].nonce);
		wbuf_u8(w, b->answer[i].verdict);
	}
}

bool
diskfence_get_slot(struct diskfence_slot *b, const void *data, size_t len)
{
	struct diskfence_request *o;
	struct rbuf r;
	uint8_t flag;
	bool sane;
	unsigned i;

	memset(b, 0, sizeof(*b));
	rbuf_init(&r, data, len);
	sane = rbuf_u16(&r) == FORMAT;
	b->inc = rbuf_u64(&r);
	b->over = rbuf_u64(&r);
	b->verdict = rbuf_u8(&r);
	b->norders = rbuf_count(&r, DISKFENCE_REQUESTS);
	for (i = 0; i < b->norders; i++) {
		o = &b->order[i];
		o->node = rbuf_u16(&r);
		o->inc = rbuf_u64(&r);
		flag = rbuf_u8(&r);
		o->newest = flag != 0;
		o->nonce = rbuf_u64(&r);
		o->epoch = rbuf_u64(&r);
		sane &= o->node >= 1 && o->node <= DISKFENCE_NODES &&
		    o->inc != 0 && o->nonce != 0 && flag <= 1;
	}
	b->nanswers = rbuf_count(&r, DISKFENCE_ANSWERS);
	for (i = 0; i < b->nanswers; i++) {
		b->answer[i].nonce = rbuf_u64(&r);
		b->answer[i].verdict = rbuf_u8(&r);
		sane &= b->answer[i].nonce != 0;
	}
	if (sane && rbuf_done(&r))
		return true;
	memset(b, 0, sizeof(*b));
	return false;
}

static const struct diskfence_answer *
find_answer(const struct diskfence_answer *answers, unsigned n, uint64_t nonce)
{
	unsigned i;

	for (i = 0; i < n; i++)
		if (answers[i].nonce == nonce)
			return &answers[i];
	return NULL;
}

/* The qdevice process's side. */

void
diskfence_init(struct diskfence *p, uint16_t self, unsigned ndisks, bool watch,
    uint64_t now)
{
	ASSERT(ndisks <= DISKFENCE_DISKS);
	memset(p, 0, sizeof(*p));
	p->self = self;
	p->ndisks = ndisks;
	p->watch = watch;
	p->hears = now + DISKFENCE_NEW_US;
}

static bool
is_waiting(const struct diskfence_job *j)
{
	return j->step == DISKFENCE_QUEUED || j->step == DISKFENCE_SENT;
}

static bool
has_waiting_job(const struct diskfence *p)
{
	unsigned i;

	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		if (is_waiting(&p->job[i]))
			return true;
	return false;
}

/* Builds the current contents of our slot. */
static void
fill_slot(const struct diskfence *p, struct diskfence_slot *b)
{
	unsigned i;

	memset(b, 0, sizeof(*b));
	b->inc = p->inc;
	b->over = p->over;
	b->verdict = p->verdict;
	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		if (is_waiting(&p->job[i]) && p->job[i].order.inc != 0)
			b->order[b->norders++] = p->job[i].order;
	b->nanswers = p->nanswers;
	memcpy(b->answer, p->answer, p->nanswers * sizeof(p->answer[0]));
}

static bool
same_request(const struct diskfence_request *a,
    const struct diskfence_request *b)
{
	return a->node == b->node && a->inc == b->inc &&
	    a->newest == b->newest && a->nonce == b->nonce &&
	    a->epoch == b->epoch;
}

static bool
same_slot(const struct diskfence_slot *a, const struct diskfence_slot *b)
{
	unsigned i;

	if (a->inc != b->inc || a->over != b->over ||
	    a->verdict != b->verdict || a->norders != b->norders ||
	    a->nanswers != b->nanswers)
		return false;
	for (i = 0; i < a->norders; i++)
		if (!same_request(&a->order[i], &b->order[i]))
			return false;
	for (i = 0; i < a->nanswers; i++)
		if (a->answer[i].nonce != b->answer[i].nonce ||
		    a->answer[i].verdict != b->answer[i].verdict)
			return false;
	return true;
}

/* diskfence.3 */
static bool
is_slot_stale(const struct diskfence *p, const struct diskfence_disk *k)
{
	struct diskfence_slot b;

	fill_slot(p, &b);
	return !same_slot(&b, &k->slot);
}

/* Schedules a poll of all disks for now. */
static void
poll_now(struct diskfence *p, uint64_t now)
{
	unsigned d;

	for (d = 0; d < p->ndisks; d++)
		p->disk[d].due = MIN(p->disk[d].due, now);
}

bool
diskfence_request(struct diskfence *p, uint32_t req,
    const struct diskfence_request *o, uint64_t now, uint64_t timeout_us)
{
	struct diskfence_job *j;
	unsigned i;

	ASSERT(o->nonce != 0 && o->node >= 1 && o->node <= DISKFENCE_NODES);
	for (i = 0; i < DISKFENCE_REQUESTS; i++) {
		j = &p->job[i];
		if (j->step != DISKFENCE_FREE)
			continue;
		memset(j, 0, sizeof(*j));
		j->step = DISKFENCE_QUEUED;
		j->req = req;
		j->order = *o;
		j->until = now + timeout_us;
		poll_now(p, now);
		return true;
	}
	return false;
}

void
diskfence_cancel(struct diskfence *p, uint32_t req)
{
	unsigned i;

	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		if (p->job[i].req == req)
			p->job[i].step = DISKFENCE_FREE;
}

void
diskfence_engine_lost(struct diskfence *p)
{
	unsigned i;

	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		p->job[i].step = DISKFENCE_FREE;
}

void
diskfence_epoch(struct diskfence *p, uint64_t epoch)
{
	p->epoch = MAX(p->epoch, epoch);
	p->hears = 0;
}

void
diskfence_begin(struct diskfence *p, uint64_t inc, uint64_t now)
{
	p->inc = inc;
	poll_now(p, now);
}

void
diskfence_over(struct diskfence *p, uint64_t inc, uint8_t verdict, uint64_t now)
{
	p->over = inc;
	p->verdict = verdict;
	poll_now(p, now);
}

bool
diskfence_idle(const struct diskfence *p)
{
	const struct diskfence_disk *k;

	for (k = p->disk; k < p->disk + p->ndisks; k++)
		if (k->trouble[0] == '\0' &&
		    (!k->known || k->busy || is_slot_stale(p, k)))
			return false;
	return true;
}

/* Appends an answer; drops the oldest if the list is full. */
static void
add_answer(struct diskfence *p, const struct diskfence_answer *a)
{
	if (find_answer(p->answer, p->nanswers, a->nonce) != NULL)
		return;
	if (p->nanswers == DISKFENCE_ANSWERS)
		memmove(&p->answer[0], &p->answer[1],
		    --p->nanswers * sizeof(p->answer[0]));
	p->answer[p->nanswers++] = *a;
}

void
diskfence_answer(struct diskfence *p, const struct diskfence_answer *a,
    uint64_t now)
{
	add_answer(p, a);
	poll_now(p, now);
}

static bool
needs_poll(const struct diskfence *p, const struct diskfence_disk *k)
{
	return !k->busy &&
	    (p->watch || has_waiting_job(p) || is_slot_stale(p, k));
}

uint64_t
diskfence_due(const struct diskfence *p)
{
	uint64_t due = UINT64_MAX;
	unsigned i;

	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		if (is_waiting(&p->job[i]))
			due = MIN(due, p->job[i].until);
	for (i = 0; i < p->ndisks; i++)
		if (needs_poll(p, &p->disk[i]))
			due = MIN(due, p->disk[i].due);
	return due;
}

bool
diskfence_poll(struct diskfence *p, unsigned disk, uint64_t now,
    struct diskfence_slot *b, bool *writes)
{
	struct diskfence_disk *k = &p->disk[disk];

	if (now < k->due || !needs_poll(p, k))
		return false;
	k->busy = true;
	k->began = now;
	/* Read first, to keep the answers of an earlier process. */
	k->wrote = *writes = k->known && is_slot_stale(p, k);
	fill_slot(p, &k->put);
	*b = k->put;
	return true;
}

/* Merges the answers of an earlier process in before ours. */
static void
take_own_slot(struct diskfence *p, struct diskfence_disk *k,
    const struct diskfence_slot *b)
{
	struct diskfence_answer ours[DISKFENCE_ANSWERS];
	unsigned i, n = p->nanswers;

	k->slot = *b;
	if (k->known)
		return;
	k->known = true;
	if (p->over < b->over) { /* diskfence.7 */
		p->over = b->over;
		p->verdict = b->verdict;
	}
	memcpy(ours, p->answer, sizeof(ours));
	p->nanswers = 0;
	for (i = 0; i < b->nanswers; i++)
		add_answer(p, &b->answer[i]);
	for (i = 0; i < n; i++)
		add_answer(p, &ours[i]);
}

static bool
has_heard(const struct diskfence *p, uint64_t nonce)
{
	unsigned i;

	for (i = 0; i < p->nheard; i++)
		if (p->heard[i].nonce == nonce)
			return true;
	return false;
}

/* diskfence.4.  With equal epochs the lower node's request wins. */
static bool
is_outdated(const struct diskfence *p, uint16_t from,
    const struct diskfence_request *o)
{
	if (o->epoch != p->epoch)
		return o->epoch < p->epoch;
	return o->newest || from > p->self;
}

static void
hear_request(struct diskfence *p, uint16_t from,
    const struct diskfence_request *o)
{
	if (o->node != p->self || is_outdated(p, from, o) ||
	    find_answer(p->answer, p->nanswers, o->nonce) != NULL ||
	    has_heard(p, o->nonce))
		return;
	if (p->nheard == DISKFENCE_REQUESTS) {
		if (p->untold == DISKFENCE_REQUESTS)
			return; /* a later poll finds it again */
		memmove(&p->heard[0], &p->heard[1],
		    --p->nheard * sizeof(p->heard[0]));
	}
	p->heard[p->nheard] = *o;
	p->heard[p->nheard++].from = from;
	p->untold++;
}

static void
fail_job(struct diskfence_job *j, const char *why)
{
	j->step = DISKFENCE_FAILED;
	(void)strlcpy(j->why, why, sizeof(j->why));
}

/* Keep these short: every node logs them.  The victim's log has details. */
static const char *
explain_refusal(uint8_t verdict)
{
	switch (verdict) {
	case DISKFENCE_UNKNOWN:
		return "the node has no record of that incarnation";
	case DISKFENCE_LATER:
		return "the node has restarted since";
	case DISKFENCE_WRITES:
		return "a write of it may still arrive: restart that machine";
	case DISKFENCE_CACHED:
		return "it wrote through its page cache: restart that machine";
	case DISKFENCE_UNTRACKED:
		return "its kernel or a mount may write: restart that machine";
	default:
		return "unknown reason from a later clusterd";
	}
}

static void
take_verdict(struct diskfence_job *j, uint8_t verdict)
{
	char why[sizeof(j->why)];

	if (verdict == DISKFENCE_SAFE) { /* diskfence.1 */
		j->step = DISKFENCE_DONE;
		return;
	}
	snprintf(why, sizeof(why), "it may still write: %s",
	    explain_refusal(verdict));
	fail_job(j, why);
}

void
diskfence_seen(struct diskfence *p, unsigned disk, uint16_t node,
    const struct diskfence_slot *b)
{
	struct diskfence_disk *k = &p->disk[disk];
	const struct diskfence_answer *a;
	struct diskfence_job *j;
	unsigned i;

	ASSERT(k->busy);
	k->inc[node] = b->inc;
	k->there[node] = b->inc != 0 && b->inc != b->over;
	if (node == p->self) {
		take_own_slot(p, k, b);
		return;
	}
	for (i = 0; i < DISKFENCE_REQUESTS; i++) {
		j = &p->job[i];
		if (!is_waiting(j) || j->order.node != node ||
		    j->order.inc == 0)
			continue;
		a = find_answer(b->answer, b->nanswers, j->order.nonce);
		if (a != NULL)
			take_verdict(j, a->verdict);
		else if (j->order.inc == b->over && !j->order.newest)
			take_verdict(j, b->verdict); /* diskfence.7 */
	}
	if (!p->watch || !k->known || k->began < p->hears)
		return;
	for (i = 0; i < b->norders; i++)
		hear_request(p, node, &b->order[i]);
}

static bool
is_on_disk(const struct diskfence_disk *k, uint64_t nonce)
{
	unsigned i;

	for (i = 0; i < k->slot.norders; i++)
		if (k->slot.order[i].nonce == nonce)
			return true;
	return false;
}

static unsigned
count_disks(unsigned disks)
{
	unsigned n = 0;

	for (; disks != 0; disks &= disks - 1)
		n++;
	return n;
}

/* diskfence.8 */
static bool
is_majority(const struct diskfence *p, unsigned n)
{
	return 2 * n > p->ndisks;
}

bool
diskfence_hangs(const struct diskfence *p, unsigned disk, uint64_t now)
{
	const struct diskfence_disk *k = &p->disk[disk];

	return k->busy && now >= k->began + DISKFENCE_HANGS_US;
}

static bool
is_failing(const struct diskfence *p, unsigned disk, uint64_t now)
{
	return p->disk[disk].trouble[0] != '\0' ||
	    diskfence_hangs(p, disk, now);
}

bool
diskfence_works(const struct diskfence *p, uint64_t now, char *why, size_t size)
{
	const char *text = "the disk does not answer";
	unsigned d, n = 0;

	for (d = 0; d < p->ndisks; d++) {
		if (!is_failing(p, d, now))
			continue;
		n++;
		if (p->disk[d].trouble[0] != '\0')
			text = p->disk[d].trouble;
	}
	if (is_majority(p, p->ndisks - n))
		return true;
	if (p->ndisks == 1)
		snprintf(why, size, "%s", text);
	else
		snprintf(why, size, "%u of %u disks fail: %s", n, p->ndisks,
		    text);
	return false;
}

bool
diskfence_present(const struct diskfence *p, uint16_t node)
{
	unsigned d;

	for (d = 0; d < p->ndisks; d++)
		if (p->disk[d].there[node])
			return true;
	return false;
}

/* diskfence.6.  Waits until every working disk has been read. */
static void
choose_inc(const struct diskfence *p, struct diskfence_job *j, uint64_t now)
{
	uint64_t inc = 0;
	unsigned d;

	for (d = 0; d < p->ndisks; d++) {
		if (!p->disk[d].known && !is_failing(p, d, now))
			return;
		inc = MAX(inc, p->disk[d].inc[j->order.node]);
	}
	j->order.inc = inc;
	j->order.newest = true;
	if (inc == 0)
		fail_job(j, "the node has never used this quorum disk");
}

static void
advance_job(const struct diskfence *p, unsigned disk, struct diskfence_job *j,
    uint64_t now)
{
	const struct diskfence_disk *k = &p->disk[disk];
	char why[sizeof(j->why)];

	if (k->trouble[0] == '\0') {
		j->disks &= ~(1u << disk);
		if (is_on_disk(k, j->order.nonce))
			j->disks |= 1u << disk;
	}
	j->step = is_majority(p, count_disks(j->disks)) ? DISKFENCE_SENT :
							  DISKFENCE_QUEUED;
	if (j->step == DISKFENCE_QUEUED && k->trouble[0] != '\0' &&
	    !diskfence_works(p, now, why, sizeof(why)))
		fail_job(j, why);
	else if (j->order.inc == 0)
		choose_inc(p, j, now);
}

void
diskfence_polled(struct diskfence *p, unsigned disk, uint64_t now,
    const char *trouble)
{
	struct diskfence_disk *k = &p->disk[disk];
	unsigned i;

	ASSERT(k->busy);
	k->busy = false;
	if (trouble == NULL && k->wrote && !same_slot(&k->put, &k->slot))
		trouble = "this node's slot on the disk differs from what was "
			  "written";
	(void)strlcpy(k->trouble, trouble == NULL ? "" : trouble,
	    sizeof(k->trouble));
	for (i = 0; i < DISKFENCE_REQUESTS; i++)
		if (is_waiting(&p->job[i]))
			advance_job(p, disk, &p->job[i], now);
	if (trouble != NULL)
		k->due = now + DISKFENCE_WATCH_US;
	else if (is_slot_stale(p, k))
		k->due = now;
	else
		k->due = now +
		    (has_waiting_job(p) ? DISKFENCE_POLL_US :
					  DISKFENCE_WATCH_US);
}

static void
expire_job(const struct diskfence *p, struct diskfence_job *j, uint64_t now)
{
	char why[sizeof(j->why)];

	if (diskfence_works(p, now, why, sizeof(why)))
		(void)strlcpy(why,
		    j->step == DISKFENCE_QUEUED ?
			"the disk did not answer in time" :
			"no acknowledgement on the disk: the node may be off "
			"or hung; see its log",
		    sizeof(why));
	fail_job(j, why);
}

bool
diskfence_result(struct diskfence *p, uint64_t now, struct diskfence_job *job)
{
	struct diskfence_job *j;
	unsigned i;

	for (i = 0; i < DISKFENCE_REQUESTS; i++) {
		j = &p->job[i];
		if (is_waiting(j) && now >= j->until)
			expire_job(p, j, now);
		if (j->step != DISKFENCE_DONE && j->step != DISKFENCE_FAILED)
			continue;
		*job = *j;
		j->step = DISKFENCE_FREE;
		poll_now(p, now); /* our slot changes */
		return true;
	}
	return false;
}

bool
diskfence_incoming(struct diskfence *p, struct diskfence_request *o)
{
	if (p->untold == 0)
		return false;
	*o = p->heard[p->nheard - p->untold--];
	return true;
}

/* The parent's side. */

static void
add_inc(struct diskfence_record *l, uint64_t inc, uint8_t verdict)
{
	if (l->n == DISKFENCE_INCS)
		memmove(&l->inc[0], &l->inc[1], --l->n * sizeof(l->inc[0]));
	l->inc[l->n++] =
	    (struct diskfence_inc){ .inc = inc, .verdict = verdict };
}

void
diskfence_former(struct diskfence_record *l, uint64_t inc, bool booted,
    enum diskfence_verdict now)
{
	ASSERT(!l->begun);
	add_inc(l, inc,
	    booted ? DISKFENCE_SAFE : (uint8_t)now); /* diskfence.5 */
	l->over = true;
}

void
diskfence_inc(struct diskfence_record *l, uint64_t inc)
{
	add_inc(l, inc, DISKFENCE_SAFE);
	l->begun = true;
	l->over = false;
}

void
diskfence_inc_ended(struct diskfence_record *l, enum diskfence_verdict verdict)
{
	/* An earlier doubt still applies. */
	if (l->before == DISKFENCE_SAFE)
		l->before = (uint8_t)verdict;
	if (l->n > 0 && !l->over)
		l->inc[l->n - 1].verdict = l->before;
	l->over = true;
}

static const struct diskfence_inc *
find_inc(const struct diskfence_record *l, uint64_t inc)
{
	unsigned i;

	for (i = 0; i < l->n; i++)
		if (l->inc[i].inc == inc)
			return &l->inc[i];
	return NULL;
}

static bool
is_newest(const struct diskfence_record *l, const struct diskfence_inc *inc)
{
	return inc == &l->inc[l->n - 1];
}

/* Evicts the oldest answered request if needed; NULL if all are pending. */
static struct diskfence_wait *
new_wait(struct diskfence_record *l)
{
	unsigned i;

	for (i = 0; l->nwaits == DISKFENCE_REQUESTS && i < l->nwaits; i++)
		if (l->wait[i].told)
			memmove(&l->wait[i], &l->wait[i + 1],
			    (--l->nwaits - i) * sizeof(l->wait[0]));
	return l->nwaits == DISKFENCE_REQUESTS ? NULL : &l->wait[l->nwaits++];
}

bool
diskfence_requested(struct diskfence_record *l,
    const struct diskfence_request *o)
{
	const struct diskfence_inc *inc = find_inc(l, o->inc);
	struct diskfence_wait *w = NULL;
	unsigned i;

	/* A restarted qdevice process repeats the request. */
	for (i = 0; i < l->nwaits; i++)
		if (l->wait[i].order.nonce == o->nonce)
			w = &l->wait[i];
	if (w == NULL)
		w = new_wait(l);
	if (w == NULL)
		return false; /* the request times out */
	w->order = *o;
	w->told = false;
	return inc != NULL && is_newest(l, inc) && !l->over;
}

/* Returns false if the answer is not known yet. */
static bool
find_verdict(const struct diskfence_record *l,
    const struct diskfence_request *o, uint8_t *verdict)
{
	const struct diskfence_inc *inc = find_inc(l, o->inc);

	if (!l->begun) /* diskfence.5 */
		return false;
	if (inc == NULL) {
		*verdict = DISKFENCE_UNKNOWN;
		return true;
	}
	if (is_newest(l, inc) && !l->over)
		return false;
	*verdict = o->newest && !is_newest(l, inc) ? (uint8_t)DISKFENCE_LATER :
						     inc->verdict;
	return true;
}

bool
diskfence_ended(struct diskfence_record *l, struct diskfence_answer *a)
{
	struct diskfence_wait *w;
	unsigned i;

	for (i = 0; i < l->nwaits; i++) {
		w = &l->wait[i];
		if (w->told || !find_verdict(l, &w->order, &a->verdict))
			continue;
		w->told = true;
		a->nonce = w->order.nonce;
		return true;
	}
	return false;
}
