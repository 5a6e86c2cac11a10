/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The farm's daemons: views, keys, locks and questions; see farm.h. */

#include <errno.h>
#include <stdio.h>

#include "farm.h"
#include "ipc/ipc.h"
#include "ipc/kernel_spaces.h"
#include "ipc/proto.h"

#define HERE (&farm.here->connection)

static void
wake_all(void)
{
	EACH_MACHINE(m)
	farm_wake(m);
}

void
cluster_change_view(void)
{
	farm.epoch++;
	wake_all();
}

static bool
is_blocked(enum conf_failover space)
{
	EACH_MACHINE(m)
	if (m->lost &&
	    (farm.here->isolated ||
		(space == FAILOVER_POWER ? !m->has_only_guests : !m->is_cut)))
		return true;
	return false;
}

static enum conf_failover
find_space(const char *name)
{
	return strcmp(name, GUEST_SPACE) == 0 ? FAILOVER_RESERVATION :
						FAILOVER_POWER;
}

void
cluster_disconnect(struct machine *m)
{
	m->connection = (struct connection){ .keys = NULL };
	for (struct lock *l = m->locks; l < m->locks + SERVICES; l++)
		*l = (struct lock){ .granted = l->persistent,
			.persistent = l->persistent,
			.orphan = l->persistent,
			.space = l->space,
			.mode = l->mode };
	wake_all();
}

void
cluster_free_locks(struct machine *m)
{
	memset(m->locks, 0, sizeof(m->locks));
	m->lost = false;
	wake_all();
}

/* --- keys -------------------------------------------------------------- */

static void
store_key(struct key *k, const void *data, size_t len)
{
	memcpy(k->data, data, k->len = len);
	k->version = ++farm.version;
	wake_all();
}

void
cluster_put_wish(unsigned service, const struct service_wish *wish)
{
	struct wbuf w;

	service_encode_wish(&w, wish);
	store_key(&farm.keys[service][0], w.data, w.len);
	wbuf_free(&w);
}

struct service_wish
cluster_get_wish(unsigned service)
{
	const struct key *k = &farm.keys[service][0];
	struct service_wish wish;

	service_decode_wish(k->data, k->len, &wish);
	return wish;
}

struct service_report
cluster_get_report(unsigned service, unsigned machine)
{
	const struct key *k = &farm.keys[service][machine + 1];
	struct service_report report;

	service_decode_report(k->data, k->len, &report);
	return report;
}

/* A new beat alone is no step. */
static bool
is_news(const struct key *k, const void *data, size_t len)
{
	unsigned changed = 0;
	struct service_report was, now;

	for (size_t i = 0; i < len; i++)
		changed += k->data[i] != ((const uint8_t *)data)[i];
	service_decode_report(k->data, k->len, &was);
	service_decode_report(data, len, &now);
	return changed > (was.beat != now.beat);
}

int
cl_kv_put(struct cl *cl, const char *key, const void *data, size_t len,
    unsigned flags, uint64_t version, cl_kv_fn fn, void *arg)
{
	char name[CONF_NAME_MAX + 1];
	uint16_t node;
	struct key *k;
	int error = 0;

	REQUIRE(
	    service_parse_key(key, name, &node) && HERE->nanswers < ANSWERS);
	k = &farm.keys[conf_service_byname(farm.conf, name) -
	    farm.conf->services][node];
	if (farm.here->isolated)
		error = EAGAIN;
	else if ((flags & CL_KV_IF) != 0 && version != k->version)
		error = ESTALE;
	else {
		if (is_news(k, data, len))
			farm_step(key);
		store_key(k, data, len);
	}
	HERE->answers[HERE->nanswers++] = (struct answer){ fn, arg, error };
	farm_wake(farm.here);
	return 0;
}

int
cl_kv_delete(struct cl *cl, const char *key, unsigned flags, uint64_t version,
    cl_kv_fn fn, void *arg)
{
	farm_fail("a runner deletes %s", key);
}

int
cl_kv_watch(struct cl *cl, const char *prefix, unsigned flags,
    const struct cl_kv_ops *ops, void *arg, struct cl_watch **watch)
{
	HERE->keys = ops;
	return 0;
}

static void
deliver_keys(struct connection *c)
{
	const bool is_old = farm.here == &farm.machines[GAMMA];
	char key[SERVICE_KEY_LEN];

	for (unsigned i = 0; i < farm.conf->nservices; i++)
		for (unsigned node = 0; node <= MACHINES; node++) {
			const struct key *k = &farm.keys[i][node];
			const bool is_cut =
			    farm.has_old_member && node == GAMMA + 1 && !is_old;

			if (k->version <= c->version)
				continue;
			service_name_key(key, farm.conf->services[i].name,
			    (uint16_t)node);
			c->keys->is(NULL,
			    &(struct cl_kv_entry){ .version = k->version,
				.key = key,
				.data = k->data,
				.len = k->len - is_cut });
		}
	(void)snprintf(key, sizeof(key), SERVICE_VACATE_KEY, runner.args.self);
	if (farm.here->vacates != runner.vacates)
		(farm.here->vacates ? c->keys->is : c->keys->was)(NULL,
		    &(struct cl_kv_entry){ .key = key });
	c->version = farm.version;
	if (!c->ready)
		c->keys->ready(NULL);
	c->ready = true;
}

/* --- locks ------------------------------------------------------------- */

static void
answer_lock(struct lock *l, int status, bool unlocked)
{
	l->answers = true;
	l->answer = (struct cl_ast){ .status = status,
		.mode = l->mode,
		.unlocked = unlocked };
	wake_all();
}

int
cl_lock(struct cl_lockspace *space, const void *name, size_t len,
    enum cl_mode mode, unsigned flags,
    void (*ast)(void *, const struct cl_ast *),
    void (*bast)(void *, enum cl_mode), void *arg, struct cl_lock **handle)
{
	struct lock *l =
	    &farm.here->locks[conf_service_byname(farm.conf, name) -
		farm.conf->services];

	farm_step("lock");
	REQUIRE(
	    !l->granted || &HERE->spaces[l->space] == (struct space *)space);
	l->space = (enum conf_failover)((struct space *)space - HERE->spaces);
	l->ast = ast;
	l->arg = arg;
	*handle = (struct cl_lock *)l;
	l->asked = mode;
	if ((flags & CL_LKF_ORPHAN) != 0 && l->orphan && l->mode != mode)
		answer_lock(l, EAGAIN, true);
	else if ((flags & CL_LKF_ORPHAN) != 0) {
		answer_lock(l, l->orphan ? 0 : ENOENT, !l->orphan);
		l->orphan = false;
	} else
		l->wanted = true;
	farm_wake(farm.here);
	return 0;
}

int
cl_convert(struct cl_lock *handle, enum cl_mode mode, unsigned flags,
    const uint8_t *lvb)
{
	struct lock *l = (struct lock *)handle;

	farm_step("convert");
	/* runner.1 */
	REQUIRE(
	    service_is_held(farm.conf->services[l - farm.here->locks].name));
	l->persistent = (flags & CL_LKF_PERSISTENT) != 0;
	REQUIRE(flags == CL_LKF_PERSISTENT && !l->converts);
	l->asked = mode;
	l->converts = mode > l->mode;
	l->mode = MIN(l->mode, mode);
	if (!l->converts)
		answer_lock(l, 0, false);
	farm_wake(farm.here);
	return 0;
}

int
cl_unlock(struct cl_lock *handle, unsigned flags, const uint8_t *lvb)
{
	struct lock *l = (struct lock *)handle;

	farm_step("unlock");
	l->wanted = l->converts = false;
	if (!l->orphan)
		l->granted = l->persistent = false;
	answer_lock(l, 0, true);
	return 0;
}

bool
cluster_is_free(unsigned service)
{
	EACH_MACHINE(m)
	if (m->locks[service].granted && !array_has_freed(m, service))
		return false;
	return true;
}

static void
deliver_lock(unsigned service)
{
	struct lock *l = &farm.here->locks[service];
	bool is_free = !is_blocked(l->space);

	EACH_MACHINE(m)
	is_free &= !m->locks[service].granted ||
	    m->locks[service].space != l->space ||
	    array_has_freed(m, service) || (m == farm.here && l->converts) ||
	    (l->asked == CL_PR && m->locks[service].mode == CL_PR &&
		!m->locks[service].converts);
	EACH_MACHINE(m)
	is_free &= l->converts || !m->locks[service].queues;
	if ((l->wanted || l->converts) && is_free) {
		l->wanted = l->converts = false;
		l->mode = l->asked;
		l->granted = true;
		answer_lock(l, 0, false);
	}
	if (!l->answers)
		return;
	l->answers = false;
	l->ast(l->arg, &l->answer);
}

int
cl_lockspace_join(struct cl *cl, const char *name, unsigned lvblen,
    const struct cl_lockspace_ops *ops, void *arg, struct cl_lockspace **handle)
{
	struct space *space = &HERE->spaces[find_space(name)];

	*space = (struct space){ ops, arg, .joins = true };
	*handle = (struct cl_lockspace *)space;
	farm_wake(farm.here);
	return 0;
}

int
cl_lockspace_leave(struct cl_lockspace *space)
{
	((struct space *)space)->leaves = true;
	farm_wake(farm.here);
	return 0;
}

int
cl_lockspace_options(struct cl_lockspace *space, unsigned options)
{
	return 0;
}

int
cl_lockspace_purge(struct cl *cl, const char *name, uint32_t pid, cl_done_fn fn,
    void *arg)
{
	for (struct lock *l = farm.here->locks; l < farm.here->locks + SERVICES;
	     l++)
		if (l->orphan && l->space == find_space(name))
			l->orphan = l->granted = l->persistent = false;
	HERE->spaces[find_space(name)].purged = fn;
	wake_all();
	return 0;
}

bool
kspaces_has_persistent(const char *name)
{
	for (unsigned i = 0; i < SERVICES; i++)
		if (farm.here->locks[i].persistent &&
		    farm.here->locks[i].space == find_space(name))
			return true;
	return false;
}

/* --- the connection ---------------------------------------------------- */

int
cl_open(const char *path, struct cl **cl)
{
	return 0;
}

int
cl_fd(const struct cl *cl)
{
	return -1;
}

int
cl_watch_views(struct cl *cl, void (*fn)(void *, const struct cl_view *),
    void *arg)
{
	HERE->on_view = fn;
	return 0;
}

static void
deliver_view(struct connection *c)
{
	struct cl_view v = { .epoch = farm.epoch,
		.quorate = !farm.here->isolated };

	EACH_MACHINE(m)
	if (m->member && m->isolated == farm.here->isolated)
		v.members[v.nmembers++] =
		    (struct cl_member){ .node =
					    (uint32_t)(m - farm.machines + 1),
			    .incarnation = m->incarnation };
	c->epoch = farm.epoch;
	c->on_view(NULL, &v);
}

int
cl_dispatch(struct cl *cl)
{
	struct connection *c = HERE;

	c->parent->message(NULL,
	    &(struct msg){ .type = M_SERVICES,
		.data = (const void *)&farm.here->orders,
		.len = sizeof(farm.here->orders) });
	if (c->epoch != farm.epoch)
		deliver_view(c);
	if (!farm.here->isolated)
		deliver_keys(c);
	for (unsigned i = 0; i < c->nanswers; i++)
		c->answers[i].fn(c->answers[i].arg, c->answers[i].error, "",
		    NULL);
	c->nanswers = 0;
	for (struct space *s = c->spaces; s < c->spaces + NITEMS(c->spaces);
	     s++) {
		const bool waits =
		    is_blocked((enum conf_failover)(s - c->spaces));

		if (s->leaves)
			s->ops->left(s->arg);
		if (s->joins && !waits)
			s->ops->done(s->arg, 1, 1, NULL, 0);
		s->joins &= waits;
		s->leaves = false;
	}
	for (unsigned i = 0; i < SERVICES; i++)
		deliver_lock(i);
	for (struct space *s = c->spaces; s < c->spaces + NITEMS(c->spaces);
	     s++) {
		if (s->purged != NULL)
			s->purged(s->arg, 0, "");
		s->purged = NULL;
	}
	return 0;
}

static void
show_space(const char *name, enum conf_failover freed_by,
    bool (*row)(void *, const struct cl_field *, unsigned), void *arg)
{
	struct cl_field space[] = { { "lockspace", CL_F_STR, 0, "" },
		is_blocked(freed_by) ?
		    (struct cl_field){ "waits_for", CL_F_STR, 0, "a node" } :
		    (struct cl_field){ "state", CL_F_STR, 0, "running" } };

	if (name == NULL)
		return;
	(void)strlcpy(space[0].str, name, sizeof(space[0].str));
	(void)row(arg, space, NITEMS(space));
}

int
cl_show(struct cl *cl, const char *what, const char *filter,
    bool (*row)(void *, const struct cl_field *, unsigned), void *arg)
{
	const struct cl_field fs[] = { { "fs", CL_F_STR, 0, "data" },
		{ "disk_silent_us", CL_F_U64,
		    farm.disk_silent || farm.here->disk_silent, "" } };
	struct cl_field fence[] = { { "evidence", CL_F_STR, 0, "power" },
		{ "state", CL_F_STR, 0, "done" } };

	if (farm.fence_is_pending)
		fence[0] = (struct cl_field){ .name = "evidence" };
	if (is_blocked(FAILOVER_POWER))
		fence[1] = (struct cl_field){ "state", CL_F_STR, 0, "manual" };
	if (strcmp(what, "fs") == 0)
		(void)row(arg, fs, NITEMS(fs));
	else if (strcmp(what, "lockspaces") == 0) {
		show_space(SERVICE_SPACE, FAILOVER_POWER, row, arg);
		show_space(GUEST_SPACE, FAILOVER_RESERVATION, row, arg);
		show_space(farm.missed, FAILOVER_POWER, row, arg);
	} else if (strcmp(what, "fence") == 0)
		(void)row(arg, fence, NITEMS(fence));
	else if (farm.trouble != NULL)
		(void)row(arg, farm.trouble, 3);
	return 0;
}

int
cl_command(struct cl *cl, const char *command, const char *arg, char *text,
    size_t size, int timeout_ms)
{
	struct machine *victim =
	    &farm.machines[conf_node_byname(farm.conf, arg)->id - 1];
	unsigned others = 0;

	EACH_MACHINE(m)
	others += m != victim && m->member;
	if (strcmp(command, "node-without") == 0)
		return others >= 2 && !farm.needs_all_votes ? 0 : EBUSY;
	farm_step(command);
	farm.fences++;
	farm_power_off(victim);
	return 0;
}

struct ipc *
ipc_new(struct loop *loop, int fd, size_t max, const struct ipc_ops *ops,
    void *arg)
{
	HERE->parent = ops;
	return NULL;
}

int
ipc_send(struct ipc *ipc, uint32_t type, uint32_t id, const void *data,
    size_t len, int fd)
{
	return 0;
}
