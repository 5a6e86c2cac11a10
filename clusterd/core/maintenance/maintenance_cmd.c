/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The operator's maintenance commands, and the checks that precede them.
 *
 * maintenance_cmd.1  An ordered standby request takes effect only if no view
 *     and no other such request has taken effect since its sender counted the
 *     votes.  All members decide that alike.  Otherwise the sender counts
 *     again.
 *
 * clusterd-protocol(7), section 10.3.
 */

#include <errno.h>
#include <stdio.h>

#include "config/service_keys.h"
#include "core/common/version.h"
#include "core/service/kv.h"
#include "maintenance_internal.h"

#define ANSWER_US UINT64_C(10000000) /* longer than a parent's search */

void
maint_answer(struct maint *u, struct maint_waiter *w, int error,
    const char *text)
{
	if (client_known(u->n->client, w->client))
		bus_client_result(&u->n->bus, w->client, w->msgid, error, "%s",
		    text);
	w->client = 0;
}

static struct maint_waiter *
free_waiter(struct maint *u)
{
	for (unsigned i = 0; i < MAINT_WAITERS; i++)
		if (u->waiters[i].client == 0 ||
		    !client_known(u->n->client, u->waiters[i].client))
			return &u->waiters[i];
	return NULL;
}

/* Programs that use a node's volumes. */

void
users_ask_parent(struct maint *u, uint16_t asker, uint64_t number, bool drain)
{
	const struct client_mount *m;
	const struct conf *c = u->n->conf;
	unsigned i, n = client_mounts(u->n->client, &m);
	struct wbuf w;

	wbuf_init(&w, 60000);
	wbuf_u8(&w, MAINT_USERS);
	wbuf_u16(&w, asker);
	wbuf_u64(&w, number);
	wbuf_u8(&w, drain);
	for (i = 0; i < n; i++)
		wbuf_str(&w, m[i].dir);
	for (i = 0; i < c->nfs; i++)
		if (c->fs[i].driver == SIDE_KERNEL)
			wbuf_str(&w, c->fs[i].mount);
	maint_to_parent(u, &w);
}

void
users_received(struct maint *u, uint16_t node, uint64_t number, struct rbuf *r)
{
	const char *name = maint_name(u, node);
	char programs[STANDBY_TEXT], text[STANDBY_TEXT + 160];
	unsigned result = rbuf_u8(r);
	struct maint_waiter *w;
	int error = EBUSY;

	rbuf_str(r, programs, sizeof(programs));
	if (r->err)
		return;
	if (result == USERS_UNKNOWN) {
		error = ETIME;
		(void)snprintf(text, sizeof(text),
		    "the programs on %s cannot be listed: the node may be "
		    "overloaded, or a volume may hang; see: @%s health",
		    name, name);
	} else if (result == USERS_DRAINING) {
		error = EINPROGRESS;
		(void)snprintf(text, sizeof(text),
		    "the movable jobs on %s are still ending; see: jobs", name);
	} else if (strncmp(programs, USERS_HELD, strlen(USERS_HELD)) == 0) {
		(void)snprintf(text, sizeof(text),
		    "%s has %s, which an unmount would lose: the array is full "
		    "or read-only",
		    name, programs);
	} else if (programs[0] == '\0') {
		error = 0;
		(void)snprintf(text, sizeof(text),
		    "no program on %s uses a volume", name);
	} else
		(void)snprintf(text, sizeof(text),
		    "programs on %s use its volumes: %s", name, programs);
	for (w = u->waiters; w < u->waiters + MAINT_WAITERS; w++)
		if (w->client != 0 && w->node == node && w->number == number)
			maint_answer(u, w, error, text);
}

void
users_expire(struct maint *u)
{
	struct maint_waiter *w;

	for (w = u->waiters; w < u->waiters + MAINT_WAITERS; w++)
		if (w->client != 0 && w->until <= u->n->now)
			maint_answer(u, w, ETIME,
			    w->ordered ?
				"the members have not answered, so the standby "
				"may still take effect; see: status, nodes" :
				"the node has not reported which programs use "
				"its volumes; see: nodes");
}

/* Commands: each returns 0 or an errno with a sentence, or WAITS. */

#define WAITS (-1)

static bool
is_old(const struct maint *u, uint16_t node)
{
	return node != u->n->self && member_session(u->n->member, node) != 0 &&
	    !maint_supported(u, node);
}

static int
ask_users(struct maint *u, struct maint_waiter *w, bool drain, char *text,
    size_t size)
{
	const char *name = maint_name(u, w->node);
	struct wbuf out;

	if (is_old(u, w->node)) {
		(void)snprintf(text, size,
		    "%s runs an earlier clusterd, which cannot list the "
		    "programs that use its volumes",
		    name);
		return EOPNOTSUPP;
	}
	if (w->node != u->n->self && !maint_supported(u, w->node)) {
		(void)snprintf(text, size,
		    "%s is not heard, so no program there can use a volume",
		    name);
		return 0;
	}
	w->number = ++u->numbers;
	w->until = u->n->now + ANSWER_US;
	maint_begin(&out, UM_USERS, w->number);
	if (w->node == u->n->self || maint_peer(u, w->node)->has_0_3)
		wbuf_u8(&out, drain);
	maint_send(u, w->node, &out);
	return WAITS;
}

/* The parent answers when the volume has its new state. */
static int
pass_volume_command(struct maint *u, const struct command *c,
    struct maint_waiter *w)
{
	struct wbuf out;

	w->node = u->n->self;
	w->number = ++u->numbers;
	wbuf_init(&out, 2 * sizeof(c->name));
	wbuf_u8(&out, MAINT_VOLUME);
	wbuf_u64(&out, w->number);
	wbuf_u8(&out, (uint8_t)(c->type - CMD_MOUNT));
	wbuf_str(&out, c->name);
	maint_to_parent(u, &out);
	return WAITS;
}

void
maint_take_volume_result(struct maint *u, struct rbuf *r)
{
	uint64_t number = rbuf_u64(r);
	int error = (int)rbuf_u32(r);
	char text[2 * STANDBY_TEXT];
	struct maint_waiter *w;

	rbuf_str(r, text, sizeof(text));
	for (w = u->waiters; w < u->waiters + MAINT_WAITERS; w++)
		if (w->client != 0 && w->number == number && !r->err)
			maint_answer(u, w, error, text);
}

/*
 * Any of these nodes may coordinate the next view, and must reach the device
 * then.  For a node that does not report on the device, our own result counts.
 */
bool
maint_device_will_vote(struct maint *u, const struct vote_nodes *nodes)
{
	const struct maint_peer *p;

	for (unsigned i = 0; i < nodes->n; i++) {
		p = maint_peer(u, nodes->v[i]);
		if (p == NULL || p->device == MD_UNKNOWN)
			p = maint_peer(u, u->n->self);
		if (p->device != MD_WORKS)
			return false;
	}
	return nodes->n > 0;
}

/*
 * Counts the votes of the next view.  Other nodes in standby may go down at any
 * time, too.
 */
static int
quorum_without(struct maint *u, uint16_t node, char *text, size_t size)
{
	const struct view *v = member_view(u->n->member);
	struct vote_nodes stay = { .n = 0 }, gone = { .n = 0 };
	const struct view_member *m;
	const char *device = "";
	bool others = false, wins;
	struct tally t;

	for (m = v->members; m < v->members + v->n; m++) {
		if (m->node == node)
			continue;
		if (standby_find(&u->table, m->node).on)
			others = true;
		else if (m->node == u->n->self ||
		    member_session(u->n->member, m->node) == m->inc)
			vote_add(&stay, m->node);
	}
	if (v->device && maint_device_will_vote(u, &stay))
		vote_add(&stay, VOTER_DEVICE);
	else if (electorate_voter(&v->elect, VOTER_DEVICE) != NULL)
		device = "; the quorum device would not vote";
	wins = electorate_wins(&v->elect, &stay, &gone, &t);
	if (wins)
		t.needed = MIN(t.needed, t.votes);
	(void)snprintf(text, size,
	    "quorum %s if %s %s down: %u of %u votes stay, %u %s needed%s",
	    wins ? "survives" : "is lost", maint_name(u, node),
	    others ? "and the other nodes in standby go" : "goes", t.votes,
	    t.expected, t.needed, t.needed == 1 ? "is" : "are", device);
	return wins ? 0 : EBUSY;
}

bool
maint_keeps_quorum_without(struct maint *u, uint16_t node)
{
	char text[256];

	return quorum_without(u, node, text, sizeof(text)) == 0;
}

/* A table with the node's next entry. */
static void
make_entry(const struct maint *u, uint16_t node, bool on,
    struct standby_table *t)
{
	t->n = 1;
	t->v[0] = standby_find(&u->table, node);
	/* The time outranks entries that only absent nodes still have. */
	t->v[0].serial = MAX(t->v[0].serial + 1, u->n->bus.wall);
	t->v[0].on = on;
	t->v[0].name = maint_name_hash(u, node);
}

static void
describe_change(const char *name, bool on, char *text, size_t size)
{
	if (on)
		(void)snprintf(text, size,
		    "%s is in standby, also after a reboot, until: node %s "
		    "resume",
		    name, name);
	else
		(void)snprintf(text, size,
		    "%s has left standby, and mounts its volumes again", name);
}

static int
set_standby(struct maint *u, uint16_t node, bool on, char *text, size_t size)
{
	const char *name = maint_name(u, node);
	struct standby_table t;

	if (on && is_old(u, node)) {
		(void)snprintf(text, size,
		    "%s runs an earlier clusterd, which has no standby; type: "
		    "node %s leave",
		    name, name);
		return EOPNOTSUPP;
	}
	if (standby_find(&u->table, node).on == on) {
		(void)snprintf(text, size, "%s is %s", name,
		    on ? "in standby already" :
			 "not in standby: nothing has changed");
		return 0;
	}
	make_entry(u, node, on, &t);
	maint_merge(u, &t);
	describe_change(name, on, text, size);
	return 0;
}

static struct maint_decided *
get_decided(struct maint *u)
{
	uint64_t epoch = member_get_stored(u->n->member)->prim_epoch;

	if (u->decided.epoch != epoch)
		u->decided = (struct maint_decided){ .epoch = epoch };
	return &u->decided;
}

/* Puts the node in standby if quorum survives without it. */
static int
order_standby(struct maint *u, struct maint_waiter *w, char *text, size_t size)
{
	const struct maint_decided *d = get_decided(u);
	struct standby_table t;
	struct wbuf out;

	if (quorum_without(u, w->node, text, size) != 0)
		return EBUSY;
	if ((member_view(u->n->member)->features & FEATURE_COMMANDS) == 0 ||
	    is_old(u, w->node) || standby_find(&u->table, w->node).on)
		return set_standby(u, w->node, true, text, size);
	w->ordered = true;
	w->number = ++u->numbers;
	w->until = MIN(w->until, u->n->now + ANSWER_US);
	make_entry(u, w->node, true, &t);
	wbuf_init(&out, 64);
	wbuf_u8(&out, MAINT_ORDERED_STANDBY);
	wbuf_u64(&out, w->number);
	/* A node that has just joined may not have the others' tables yet. */
	wbuf_u64(&out, member_synced(u->n->member) ? d->epoch : 0);
	wbuf_u32(&out, d->count);
	standby_put(&out, &t);
	ASSERT(!out.err);
	bus_note(&u->n->bus, NOTE_ORDER, out.data, out.len)->service =
	    SVC_QUORUM;
	wbuf_free(&out);
	return WAITS;
}

/* Would the standby of this member reboot that service's guest? */
static bool
has_guest(const struct maint *u, const struct view_member *m,
    const struct conf_service *s)
{
	char key[SERVICE_KEY_LEN];
	struct service_report r;
	struct service_wish wish;
	const void *data;
	size_t len;

	kv_get_wish(u->n->svc[SVC_KV], s->name, &wish);
	service_name_key(key, s->name, m->node);
	data = kv_get_value(u->n->svc[SVC_KV], key, &len);
	service_decode_report(data, len, &r);
	return conf_service_migrates(u->n->conf, s) &&
	    r.incarnation == m->inc && wish.verb != WISH_STOP &&
	    (r.state == SERVICE_STARTING || r.state == SERVICE_RUNNING ||
		service_is_receiving(&r));
}

static int
check_guests(const struct maint *u, uint16_t node, char *text, size_t size)
{
	const struct view_member *m =
	    view_find(member_view(u->n->member), node);
	const struct conf *c = u->n->conf;

	for (unsigned i = 0; m != NULL && i < c->nservices; i++) {
		if (standby_find(&u->table, node).on ||
		    !has_guest(u, m, &c->services[i]))
			continue;
		(void)snprintf(text, size,
		    "refused: %s has or receives the guest %s; repeat the "
		    "command, which migrates it",
		    maint_name(u, node), c->services[i].name);
		return EEXIST;
	}
	return 0;
}

static int
run_command(struct maint *u, const struct command *c, struct maint_waiter *w,
    char *text, size_t size)
{
	const bool volume = c->type >= CMD_MOUNT && c->type <= CMD_UMOUNT_FORCE;
	struct quorum_info q;
	int error;

	if (c->type == CMD_JOBS_STOP || c->type == CMD_JOBS_START)
		return pass_volume_command(u, c, w);
	if (c->type != CMD_STOP && !volume &&
	    conf_node(u->n->conf, c->node) == NULL) {
		(void)snprintf(text, size, "no node \"%s\" is configured",
		    c->name);
		return ENOENT;
	}
	if (c->type == CMD_USERS || c->type == CMD_DRAIN)
		return ask_users(u, w, c->type == CMD_DRAIN, text, size);
	if (u->stop != US_NO) {
		(void)strlcpy(text,
		    "the cluster stops: repeat the command after its start",
		    size);
		return c->type == CMD_STOP ? WAITS : EAGAIN;
	}
	quorum_get(u->n->quorum, &q);
	if (!q.quorate || !lease_held(u->n->lease)) {
		(void)snprintf(text, size,
		    "nothing has changed, because this node has no quorum%s; "
		    "see: quorum",
		    c->type == CMD_RESUME ?
			"" :
			", which mounts need to write their "
			"data");
		return ENONET;
	}
	if (volume)
		return pass_volume_command(u, c, w);
	if (c->type == CMD_WITHOUT)
		return quorum_without(u, c->node, text, size);
	if ((c->type == CMD_STANDBY_CHECKED || c->type == CMD_STANDBY_VACANT) &&
	    (error = check_guests(u, c->node, text, size)) != 0)
		return error;
	if (c->type == CMD_STANDBY_CHECKED || c->type == CMD_STANDBY_COLD)
		return order_standby(u, w, text, size);
	if (c->type != CMD_STOP)
		return set_standby(u, c->node, c->type != CMD_RESUME, text,
		    size);
	error = stop_order(u, text, size);
	return error == 0 ? WAITS : error;
}

void
maint_command(struct maint *u, const struct note *note, const struct command *c)
{
	struct maint_waiter *slot = free_waiter(u);
	struct maint_waiter w = { .client = note->client,
		.msgid = note->msgid,
		.node = c->node,
		.type = c->type,
		.until = UINT64_MAX };
	char text[512] = "too many commands are under way";
	int error =
	    slot == NULL ? EAGAIN : run_command(u, c, &w, text, sizeof(text));

	if (error == WAITS && slot != NULL)
		*slot = w;
	else
		maint_answer(u, &w, error, text);
}

bool
maint_ordered(struct maint *u, const struct note *note)
{
	struct command c = { .node = 0 };
	struct maint_decided seen, *d;
	struct maint_waiter *w;
	struct standby_table t;
	uint64_t number;
	char text[512];
	struct rbuf r;
	bool current;
	int error = 0;

	rbuf_init(&r, note->data, note->len);
	if (rbuf_u8(&r) != MAINT_ORDERED_STANDBY)
		return false;
	number = rbuf_u64(&r);
	seen.epoch = rbuf_u64(&r);
	seen.count = rbuf_u32(&r);
	standby_get(&r, &t);
	d = get_decided(u);
	/* maintenance_cmd.1 */
	current =
	    rbuf_done(&r) && seen.epoch == d->epoch && seen.count == d->count;
	if (current) {
		d->count++;
		maint_merge(u, &t);
	}
	for (w = u->waiters; w < u->waiters + MAINT_WAITERS; w++) {
		if (note->node != u->n->self || w->client == 0 ||
		    w->number != number)
			continue;
		c.node = w->node;
		c.type = w->type;
		(void)strlcpy(c.name, maint_name(u, c.node), sizeof(c.name));
		if (current)
			describe_change(c.name, true, text, sizeof(text));
		else
			error = run_command(u, &c, w, text, sizeof(text));
		if (error != WAITS)
			maint_answer(u, w, error, text);
	}
	return true;
}
