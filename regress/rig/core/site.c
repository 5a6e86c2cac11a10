/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "config/conf_reservation.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "site.h"

static bool act(void *, unsigned, unsigned, struct action *);

static void
stepped(void *arg, unsigned i)
{
	struct site *s = arg;

	if (s->oracle != NULL)
		s->oracle(s, i);
}

static void
restart(void *arg, unsigned i)
{
	site_boot(arg, BIT(i));
}

struct site *
site_new(uint64_t seed)
{
	struct site *s = calloc(1, sizeof(*s));
	const uint64_t words[4] = { seed, 1, 2, 3 };
	unsigned i;

	ATF_REQUIRE(s != NULL);
	s->seed = seed;
	s->now = SECOND;
	rng_seed(&s->rng, words);
	for (i = 0; i < 64; i++)
		(void)rng_u64(&s->rng);
	s->runner = (struct runner){ .now = &s->now,
		.wall = true,
		.n = SITE_MACHINES,
		.arg = s,
		.act = act,
		.stepped = stepped,
		.boot = restart };
	TAILQ_INIT(&s->runner.queue);
	for (i = 0; i < SITE_MACHINES; i++) {
		s->m[i].id = (uint16_t)(i + 1);
		s->runner.m[i].node = &s->m[i].node;
	}
	return s;
}

void
site_free(struct site *s)
{
	unsigned i;

	site_off(s, UINT32_MAX);
	site_wipe(s, UINT32_MAX);
	for (i = 0; i < SITE_MACHINES; i++) {
		free(s->m[i].block);
		free(s->m[i].fence);
	}
	runner_clear(&s->runner);
	for (i = 0; i < s->nconfs; i++)
		conf_free(s->confs[i]);
	free(s);
}

uint64_t
site_draw(struct site *s, uint64_t below)
{
	return rng_below(&s->rng, below);
}

static void
add_node(struct conf *c, unsigned machine, uint16_t id)
{
	struct conf_device *d = &c->devices[c->ndevices];
	struct conf_node *cn = &c->nodes[c->nnodes++];

	ATF_REQUIRE(cn == c->nodes || cn[-1].id < id);
	cn->id = id;
	cn->votes = 1;
	cn->nlinks = 1;
	snprintf(cn->name, sizeof(cn->name), "m%u", machine);
	snprintf(cn->links[0], sizeof(cn->links[0]), "%u", machine);
	snprintf(d->name, sizeof(d->name), "power%u", machine);
	strlcpy(d->agent, "fence_site", sizeof(d->agent));
	d->at_once = 1;
	d->timeout_us = 2 * SECOND;
	d->ntargets = 1;
	d->targets[0].node = id;
	cn->nlevels = cn->levels[0].ndevices = 1;
	cn->levels[0].devices[0] = (uint16_t)c->ndevices++;
}

struct conf *
site_conf(struct site *s, unsigned mask)
{
	struct conf *c = conf_new();
	unsigned i;

	ATF_REQUIRE(c != NULL && s->nconfs < NITEMS(s->confs));
	s->confs[s->nconfs++] = c;
	strlcpy(c->cluster, "site", sizeof(c->cluster));
	c->nlinks = 1;
	conf_profile(c, DETECT_NORMAL);
	c->quorum.wait_for_all = false;
	c->fence_power_on = false;
	c->devices = calloc(SITE_MACHINES, sizeof(*c->devices));
	ATF_REQUIRE(c->devices != NULL);
	EACH(i, mask)
	{
		add_node(c, i, s->m[i].id);
		s->m[i].conf = c;
	}
	conf_hash(c);
	return c;
}

/* Queues the result of an action for the node's current incarnation. */
static struct delivery *
post(struct site *s, unsigned to, uint64_t delay, enum event_type type,
    const void *data, size_t len)
{
	struct delivery *p =
	    runner_post(&s->runner, to, delay, type, data, len);

	p->inc = s->m[to].node->inc;
	return p;
}

/* Returns the machine that has this id in the node's configuration. */
static unsigned
address(const struct machine *m, uint16_t id)
{
	return (
	    unsigned)strtoul(conf_node(m->node->conf, id)->links[0], NULL, 10);
}

static void
send_datagram(struct site *s, unsigned i, unsigned source,
    const struct action *a)
{
	uint64_t delay, resolved;
	struct delivery *p;
	unsigned to;

	if (a->code != 0)
		to = source;
	else if (conf_node(s->m[i].node->conf, a->node) != NULL)
		to = address(&s->m[i], a->node);
	else
		return;
	if (s->m[i].unplugged || s->m[to].unplugged ||
	    s->m[i].side != s->m[to].side || site_draw(s, 1000) < s->loss)
		return;
	if (s->m[to].loss > 0 && (s->m[to].spared & BIT(i)) == 0 &&
	    site_draw(s, 1000) < s->m[to].loss)
		return;
	delay = MS + site_draw(s, MS);
	resolved = MAX(s->m[i].holds_output, s->m[to].holds_input);
	if (resolved > s->now) /* the queue keeps its order */
		delay = MS + (resolved - s->now) * 1999 / 2000;
	p = runner_post(&s->runner, to, delay, EV_PACKET, a->data, a->len);
	p->from = i;
}

static bool
uses_keys(const struct machine *m, const struct action *a)
{
	return conf_agent_reserves(&m->node->conf->devices[a->device]);
}

void
site_finish_fence(struct site *s, unsigned i)
{
	const struct action *a = s->m[i].fence;
	struct delivery *p;

	p = post(s, i, MS, EV_FENCE_DONE, NULL, 0);
	p->ev.req = a->req;
	if (strcmp(s->m[i].node->conf->devices[a->device].agent,
		"fence_port") == 0) {
		s->port_fences++;
		p->ev.ok = !s->ports_fail;
		p->ev.proof = FENCE_FABRIC;
		return;
	}
	if (uses_keys(&s->m[i], a)) {
		p->ev.ok = !s->m[i].keyless;
		p->ev.proof =
		    !p->ev.ok && conf_reservation(s->m[i].conf) != NULL ?
		    FENCE_NO_KEY :
		    FENCE_FABRIC;
		s->m[address(&s->m[i], a->node)].keyless |= p->ev.ok;
		return;
	}
	p->ev.ok = !s->fences_fail;
	p->ev.proof = FENCE_PROVEN;
	if (p->ev.ok)
		site_off(s, BIT(address(&s->m[i], a->node)));
}

static void
unfence(struct site *s, unsigned i, const struct action *a)
{
	struct delivery *p = post(s, i, MS, EV_UNFENCED, NULL, 0);

	p->ev.req = a->req;
	p->ev.ok = !s->unfences_fail;
	s->m[i].registrations++;
	s->m[i].unkeyed = a->unkeyed;
	s->m[i].keyless &= !uses_keys(&s->m[i], a);
	if (!s->m[i].incurable)
		s->m[i].finding = PLUG_UNKNOWN;
}

static void
check_key(struct site *s, unsigned i, const struct action *a)
{
	const char *text =
	    s->unreserved ? RESERVE_MISSING : "volume b: path sdx";
	struct machine *m = &s->m[i];
	const bool finds = m->finding != PLUG_UNKNOWN &&
	    (conf_volumes_of(m->node->conf, m->id) & ~a->unkeyed & ~m->sound) !=
		0;
	struct delivery *p = post(s, i, MS, EV_FENCE_TESTED, text,
	    finds || s->unreserved ? strlen(text) : 0);

	p->ev.req = a->req;
	p->ev.ok = !s->key_checks_fail && m->failing_job != FENCE_TEST;
	p->ev.plug = finds ? m->finding : PLUG_ON;
	if (s->unreserved)
		p->ev.plug = PLUG_UNSAFE;
	if (s->m[address(m, a->node)].keyless &&
	    (~a->unkeyed & ~s->m[address(m, a->node)].kept) != 0)
		p->ev.plug = PLUG_CUT;
}

void
site_finish_job(struct site *s, unsigned i)
{
	struct machine *m = &s->m[i];
	struct delivery *p = post(s, i, MS, EV_FENCE_TESTED, NULL, 0);

	p->ev.req = m->job_req;
	p->ev.ok = m->job != m->failing_job && !s->key_checks_fail;
	p->ev.plug = m->job == FENCE_CHECK && m->keyless ? PLUG_CUT : PLUG_ON;
	if ((m->job == FENCE_CHECK && s->unreserved) ||
	    (m->job == FENCE_SETTLE && m->unanswered))
		p->ev.plug = PLUG_UNSAFE;
	if (p->ev.ok && m->job == FENCE_REGISTER && s->unreserved)
		m->keyless = false;
	if (p->ev.ok && m->job == FENCE_RESERVE)
		s->unreserved = false;
}

static void
start_job(struct site *s, unsigned i, const struct action *a)
{
	struct machine *m = &s->m[i];

	m->job = a->code;
	m->job_req = a->req;
	if (m->job != m->hanging_job)
		site_finish_job(s, i);
}

static void
read_disk(struct site *s, unsigned i, uint32_t req, bool ok)
{
	static const uint8_t uuid[16] = { 1 };
	const struct machine *m;
	struct delivery *p;
	uint32_t used = 0;
	struct wbuf w;

	wbuf_init(&w, 65536);
	wbuf_bytes(&w, uuid, sizeof(uuid));
	for (m = s->m; m < s->m + SITE_MACHINES; m++)
		used += m->block != NULL;
	wbuf_u32(&w, used);
	for (m = s->m; m < s->m + SITE_MACHINES; m++) {
		if (m->block == NULL)
			continue;
		wbuf_u16(&w, m->id);
		wbuf_u8(&w, 0);
		wbuf_blob(&w, m->block->data + sizeof(uuid),
		    m->block->len - sizeof(uuid));
	}
	p = post(s, i, MS, EV_QDEVICE, w.data, ok ? w.len : 0);
	p->ev.req = req;
	p->ev.ok = ok;
	wbuf_free(&w);
}

static void
read_entries(struct site *s, unsigned i, int of)
{
	const struct machine *m = &s->m[i];
	unsigned k, n = of == PAST_FENCE || of == PAST_EVENT ? 0 : m->nentries;
	uint64_t delay = MS + s->slow_read;
	struct delivery *p;

	for (k = 0; k <= n; k++) {
		p = k < n ? post(s, i, delay + k, EV_PAST, m->entries[k]->data,
				m->entries[k]->len) :
			    post(s, i, delay + k, EV_PAST, NULL, 0);
		p->ev.past = (enum past_of)of;
	}
}

static void
take_result(struct machine *m, const struct action *a)
{
	struct rbuf r;

	rbuf_init(&r, a->data, a->len);
	m->error = rbuf_u32(&r);
	rbuf_str(&r, m->answer, sizeof(m->answer));
}

static void
replace(struct action **kept, struct action *a)
{
	free(*kept);
	*kept = a;
}

/* Returns true if the machine keeps the action, which must not be freed. */
static bool
act(void *arg, unsigned i, unsigned source, struct action *a)
{
	struct site *s = arg;
	struct machine *m = &s->m[i];

	switch (a->type) {
	case ACT_SEND:
		send_datagram(s, i, source, a);
		return false;
	case ACT_STORE:
		replace(&m->state, a);
		return true;
	case ACT_PAST:
		if (a->len == 0)
			read_entries(s, i, a->code);
		if (a->len == 0 || a->code == PAST_FENCE ||
		    a->code == PAST_EVENT)
			return false;
		SITE_REQUIRE(s, m->nentries < SITE_ENTRIES);
		m->entries[m->nentries++] = a;
		return true;
	case ACT_QDEVICE:
		if (a->len > 0 && !m->no_disk && !s->disk_read_only)
			replace(&m->block, a);
		m->read_at = s->disk_us == 0 ? 0 : s->now + s->disk_us;
		m->read_req = a->req;
		if (m->read_at == 0)
			read_disk(s, i, a->req,
			    !m->no_disk && (a->len == 0 || !s->disk_read_only));
		return m->block == a;
	case ACT_FENCE_START:
		m->fences++;
		replace(&m->fence, a);
		if (!s->fences_hang)
			site_finish_fence(s, i);
		return true;
	case ACT_FENCE_TEST:
		if (a->code >= FENCE_CHECK)
			start_job(s, i, a);
		else if (uses_keys(m, a))
			check_key(s, i, a);
		return false;
	case ACT_FENCE_CANCEL:
		m->cancels++;
		return false;
	case ACT_UNFENCE:
		if (s->unfences)
			unfence(s, i, a);
		return false;
	case ACT_CLIENT_SEND:
		m->answers += a->msgtype == M_AST;
		if (a->msgtype == M_RESULT && a->msgid == 2)
			take_result(m, a);
		return false;
	case ACT_EVENT:
		if (getenv("SITE_TRACE") != NULL)
			printf("%8.3f m%u %s\n", (double)s->now / 1e6, i,
			    (const char *)a->data);
		return false;
	case ACT_STOPPED:
		if (a->code != 0) {
			m->start_overs = (uint8_t)a->code;
			s->runner.m[i].restart_at = s->now + 20 * MS;
		}
		return false;
	case ACT_DIE:
		m->deaths++;
		s->runner.m[i].restart_at = s->now + 20 * MS;
		return false;
	default:
		return false;
	}
}

void
site_event(struct site *s, unsigned machine, struct event *ev)
{
	runner_step(&s->runner, machine, machine, ev);
}

void
site_boot(struct site *s, unsigned mask)
{
	static const uint8_t key[KEYRING_KEY_LEN] = { 7 };
	struct event ev = { .type = EV_START };
	struct node_config nc;
	struct machine *m;
	unsigned i;

	site_off(s, mask);
	EACH(i, mask)
	{
		m = &s->m[i];
		nc = (struct node_config){ .conf = m->conf,
			.self = m->id,
			.incarnation = ++s->now,
			.seed = { rng_u64(&s->rng), rng_u64(&s->rng), 1, 2 },
			.stored = m->state == NULL ? NULL : m->state->data,
			.storedlen = m->state == NULL ? 0 : m->state->len,
			.has_past = true,
			.watchdog_us = m->watchdog_us,
			.start_overs = m->start_overs,
			.lacks = m->lacks };
		keyring_plain(&nc.keys, key);
		m->node = node_new(&nc);
		ATF_REQUIRE(m->node != NULL);
		site_event(s, i, &ev);
	}
}

void
site_off(struct site *s, unsigned mask)
{
	unsigned i;

	EACH(i, mask)
	{
		node_free(s->m[i].node);
		s->m[i].node = NULL;
		s->runner.m[i].restart_at = 0;
	}
}

void
site_wipe(struct site *s, unsigned mask)
{
	unsigned i;

	EACH(i, mask)
	{
		replace(&s->m[i].state, NULL);
		while (s->m[i].nentries > 0)
			free(s->m[i].entries[--s->m[i].nentries]);
	}
}

void
site_plug(struct site *s, unsigned mask, bool plugged)
{
	unsigned i;

	EACH(i, mask)
	s->m[i].unplugged = !plugged;
}

void
site_drop(struct site *s, unsigned machine)
{
	runner_drop(&s->runner, BIT(machine), EV_PACKET);
}

void
site_reload(struct site *s, unsigned mask)
{
	struct event ev = { .type = EV_FLUSH };
	struct actions out;
	unsigned i;

	EACH(i, mask)
	{
		actions_init(&out);
		s->m[i].node->bus.out = &out;
		node_conf(s->m[i].node, s->m[i].conf);
		runner_act(&s->runner, i, i, &out);
		site_event(s, i, &ev);
	}
}

void
site_run(struct site *s, uint64_t us)
{
	const uint64_t end = s->now + us;

	while (s->disk_us != 0 && s->now + MS <= end) {
		runner_run(&s->runner, MS, UINT64_MAX);
		for (unsigned i = 0; i < SITE_MACHINES; i++) {
			struct machine *m = &s->m[i];

			if (m->read_at == 0 || m->read_at > s->now)
				continue;
			m->read_at = 0;
			if (m->node != NULL)
				read_disk(s, i, m->read_req, !m->no_disk);
		}
	}
	runner_run(&s->runner, end - s->now, UINT64_MAX);
}

bool
site_primary(const struct site *s, unsigned machine)
{
	const struct node *n = s->m[machine].node;
	const struct view *v = n == NULL ? NULL : member_view(n->member);

	return v != NULL && v->primary && !node_over(n);
}

static bool
settled(const struct site *s, unsigned mask)
{
	struct node_view v;
	unsigned i;

	EACH(i, mask)
	{
		if (!site_primary(s, i))
			return false;
		node_get_view(s->m[i].node, &v);
		if (!v.synced || v.unsettled || v.lease <= s->now ||
		    v.n != (unsigned)__builtin_popcount(mask))
			return false;
	}
	return true;
}

bool
site_settle(struct site *s, unsigned mask, uint64_t us)
{
	uint64_t until = s->now + us;

	while (!settled(s, mask) && s->now < until)
		site_run(s, 10 * MS);
	return settled(s, mask);
}

void
site_send_command(struct site *s, unsigned machine, const char *cmd,
    const char *arg)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = ++s->now,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN };
	struct wbuf w[2];
	unsigned k;

	s->m[machine].error = UINT32_MAX;
	site_event(s, machine, &ev);
	hello_put(&w[0], "operator", 1);
	wbuf_init(&w[1], 256);
	wbuf_str(&w[1], cmd);
	wbuf_str(&w[1], arg);
	ev.type = EV_CLIENT_DATA;
	for (k = 0; k < 2; k++) {
		ev.msgtype = k == 0 ? M_HELLO : M_COMMAND;
		ev.msgid = k + 1;
		ev.data = w[k].data;
		ev.len = w[k].len;
		site_event(s, machine, &ev);
		wbuf_free(&w[k]);
	}
}

uint32_t
site_command(struct site *s, unsigned machine, const char *cmd, const char *arg)
{
	site_send_command(s, machine, cmd, arg);
	site_run(s, 100 * MS);
	return s->m[machine].error;
}

static void
send_request(struct site *s, unsigned at, uint64_t client, uint32_t type,
    struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = client,
		.msgtype = type,
		.data = w->data,
		.len = w->len };

	site_event(s, at, &ev);
	wbuf_free(w);
}

void
site_join(struct site *s, unsigned at, const char *name, bool mount)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = ++s->now,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ROOT };
	struct wbuf w;

	site_event(s, at, &ev);
	hello_put(&w, "test", 1);
	send_request(s, at, ev.client, M_HELLO, &w);
	if (mount) {
		wbuf_init(&w, 256);
		wbuf_u32(&w, 100);
		wbuf_str(&w, name);
		wbuf_str(&w, "/mnt");
		send_request(s, at, ev.client, M_MOUNT, &w);
	}
	wbuf_init(&w, 256);
	wbuf_u32(&w, 1);
	wbuf_u8(&w, 32);
	wbuf_str(&w, name);
	send_request(s, at, ev.client, M_LS_JOIN, &w);
	site_run(s, 100 * MS);
}
