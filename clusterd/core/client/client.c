/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Local clients.
 *
 * Invariants:
 *   C1  a request reaches a module only from a client that greeted and whose
 *       rights cover its type;
 *   C2  every malformed or forbidden request is answered or its sender is
 *       closed; none changes state;
 *   C3  a client's disappearance is told to the modules exactly once;
 *   C4  no table here grows with what a client sends.
 */

#include <errno.h>
#include <stdio.h>

#include "changes.h"
#include "client.h"
#include "config/service_keys.h"
#include "core/common/names.h"
#include "core/view/command.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "ipc/replies.h"

/* clusterd-kdlm repeats a refused fence request every second. */
#define UNFENCEABLE_US UINT64_C(3000000)

struct client {
	RB_ENTRY(client) node;
	uint64_t id;
	unsigned rights;
	uint32_t uid, pid;
	uint32_t command; /* the id of its last request, if that is a command */
	bool greeted;
	bool watches;
	bool gateway;
	bool kdlm;   /* it has asked for a lockspace of the kernel */
	bool uses;   /* it has done more than ask and command */
	bool shares; /* it has joined a group or a level, or owns a key */
	bool locks;  /* it has asked for a lockspace, and is no mount */
	size_t ngroups;
	uint32_t groups[];
};

RB_HEAD(client_tree, client);

struct client_layer {
	const struct conf *conf;
	uint16_t self;
	struct client_tree clients;
	unsigned nclients;
	struct view view;
	struct changes *changes;
	bool have_view;
	bool quorate; /* as watchers were told */
	bool untold;  /* they wait for the lease of this view */
	unsigned nmounts;
	struct client_mount mounts[MOUNTS_MAX];
	struct mount_fault_history past;
	char no_mounts[160];  /* why they are refused; "": they are not */
	const char *retired;  /* why no program is served; NULL: they are */
	uint16_t unfenceable; /* see client_get_unfenceable() */
	uint64_t unfenceable_until;
	struct job_failure failures[JOB_FAILURES_MAX];
};

static int
client_cmp(const struct client *a, const struct client *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE_INTERNAL(client_tree, client, node, client_cmp, UNUSED static)

/* What each request needs; a type that is not here is unknown. */
static const struct {
	uint32_t type;
	unsigned right;
} rights_table[] = {
	{ M_SHOW, RIGHT_OBSERVE },
	{ M_WATCH_VIEWS, RIGHT_OBSERVE },
	{ M_COMMAND, RIGHT_ADMIN },
	{ M_GROUP_JOIN, RIGHT_USE },
	{ M_GROUP_SEND, RIGHT_USE },
	{ M_GROUP_LEAVE, RIGHT_USE },
	{ M_GROUP_GIVE, RIGHT_USE },
	{ M_EVENT_SUBSCRIBE, RIGHT_USE },
	{ M_EVENT_UNSUBSCRIBE, RIGHT_USE },
	{ M_EVENT_PUBLISH, RIGHT_USE },
	{ M_LEVEL_REGISTER, RIGHT_USE },
	{ M_LEVEL_UNREGISTER, RIGHT_USE },
	{ M_LEVEL_DONE, RIGHT_USE },
	{ M_BARRIER_ENTER, RIGHT_USE },
	{ M_BARRIER_LEAVE, RIGHT_USE },
	{ M_KV_PUT, RIGHT_USE },
	{ M_KV_DELETE, RIGHT_USE },
	{ M_KV_GET, RIGHT_USE },
	{ M_KV_WATCH, RIGHT_USE },
	{ M_KV_UNWATCH, RIGHT_USE },
	{ M_DGRAM_OPEN, RIGHT_USE },
	{ M_DGRAM_CLOSE, RIGHT_USE },
	{ M_DGRAM_SEND, RIGHT_USE },
	{ M_LEASE_ASK, RIGHT_USE },
	{ M_LS_JOIN, RIGHT_USE | RIGHT_JOBS },
	{ M_LS_LEAVE, RIGHT_USE | RIGHT_JOBS },
	{ M_LS_OPTIONS, RIGHT_USE },
	{ M_LS_RELEASE, RIGHT_ADMIN },
	{ M_LS_PURGE, RIGHT_ADMIN },
	{ M_LS_OWNER, RIGHT_USE },
	{ M_LOCK, RIGHT_USE | RIGHT_JOBS },
	{ M_CONVERT, RIGHT_USE },
	{ M_UNLOCK, RIGHT_USE | RIGHT_JOBS },
	{ M_CANCEL, RIGHT_USE },
	{ M_JOB_FAILED, RIGHT_USE | RIGHT_JOBS },
	{ M_PLOCK, RIGHT_USE },
	{ M_PLOCK_CANCEL, RIGHT_USE },
	{ M_MOUNT, RIGHT_ROOT },
	{ M_MOUNT_SAYS, RIGHT_ROOT },
	{ M_MOUNT_STATE, RIGHT_ROOT },
	{ M_MOUNT_STUCK, RIGHT_ROOT },
	{ M_MOUNT_TROUBLES, RIGHT_ROOT },
	{ M_MOUNT_LOAD, RIGHT_ROOT },
};

struct client_layer *
client_new(const struct conf *conf, uint16_t self)
{
	struct client_layer *cl = calloc(1, sizeof(*cl));

	if (cl == NULL)
		return NULL;
	cl->conf = conf;
	cl->self = self;
	RB_INIT(&cl->clients);
	cl->changes = changes_new(conf);
	if (cl->changes == NULL) {
		free(cl);
		return NULL;
	}
	return cl;
}

void
client_free(struct client_layer *cl)
{
	struct client *c;

	if (cl == NULL)
		return;
	while ((c = RB_ROOT(&cl->clients)) != NULL) {
		RB_REMOVE(client_tree, &cl->clients, c);
		free(c);
	}
	changes_free(cl->changes);
	free(cl);
}

static struct client *
find(struct client_layer *cl, uint64_t id)
{
	struct client key = { .id = id };

	return RB_FIND(client_tree, &cl->clients, &key);
}

static void
close_client(struct bus *bus, uint64_t id, const char *why)
{
	struct action *act;

	act = actions_add(bus->out, ACT_CLIENT_CLOSE, why, strlen(why) + 1);
	act->client = id;
}

/* The mount that this client has registered last, or NULL. */
static struct client_mount *
mount_of(struct client_layer *cl, uint64_t id)
{
	unsigned i;

	for (i = cl->nmounts; i > 0; i--)
		if (cl->mounts[i - 1].client == id)
			return &cl->mounts[i - 1];
	return NULL;
}

static void
forget_mounts(struct client_layer *cl, uint64_t id, struct bus *bus)
{
	unsigned i = 0;

	while (i < cl->nmounts) {
		if (cl->mounts[i].client != id) {
			i++;
			continue;
		}
		bus_event(bus, EVK_FS, EVL_INFO,
		    "fs %s: unmounted from %s, because process %u has exited",
		    cl->mounts[i].fs, cl->mounts[i].dir, cl->mounts[i].pid);
		mount_faults_ended(&cl->past, cl->mounts[i].dir,
		    &cl->mounts[i].troubles);
		cl->mounts[i] = cl->mounts[--cl->nmounts];
	}
}

/* held: it may still act on its locks, if it has any; unaware: we have closed it. */
static void
drop(struct client_layer *cl, struct client *c, bool held, bool unaware,
    struct bus *bus)
{
	struct note *n;

	n = bus_note(bus, NOTE_CLIENT_GONE, NULL, 0);
	n->client = c->id;
	n->client_gone.may_use_locks = held && c->locks;
	n->client_gone.keep_locks =
	    n->client_gone.may_use_locks || mount_of(cl, c->id) != NULL;
	n->client_gone.unaware = held || unaware;
	forget_mounts(cl, c->id, bus);
	RB_REMOVE(client_tree, &cl->clients, c);
	cl->nclients--;
	free(c);
}

static void
opened(struct client_layer *cl, const struct event *ev, struct bus *bus)
{
	struct client *c;

	if (cl->nclients >= CLIENTS_MAX || find(cl, ev->client) != NULL ||
	    (c = calloc(1, sizeof(*c) + ev->len)) == NULL) {
		close_client(bus, ev->client, "too many clients");
		return;
	}
	c->id = ev->client;
	c->rights = ev->rights;
	c->uid = ev->uid;
	c->pid = ev->pid;
	c->ngroups = ev->len / sizeof(c->groups[0]);
	if (ev->len > 0)
		memcpy(c->groups, ev->data, ev->len);
	RB_INSERT(client_tree, &cl->clients, c);
	cl->nclients++;
}

static void
greet(struct client_layer *cl, struct client *c, const struct event *ev,
    struct bus *bus)
{
	struct hello h;
	struct wbuf w;

	if (!hello_get(ev->data, ev->len, &h) || c->greeted) {
		close_client(bus, c->id, "malformed greeting");
		drop(cl, c, true, true, bus);
		return;
	}
	if (h.version != PROTO_VERSION) {
		bus_client_result(bus, c->id, ev->msgid, EPROTONOSUPPORT,
		    "this clusterd speaks version %d of the local protocol, "
		    "the program %u",
		    PROTO_VERSION, h.version);
		return;
	}
	c->greeted = true;
	wbuf_init(&w, 256);
	wbuf_u32(&w, PROTO_VERSION);
	wbuf_u16(&w, cl->self);
	wbuf_str(&w, cl->conf->cluster);
	wbuf_u8(&w, (uint8_t)c->rights);
	wbuf_u64(&w, c->id);
	bus_client_send(bus, c->id, M_WELCOME, ev->msgid, &w);
	wbuf_free(&w);
}

/* A member of that group can forge messages of pacemaker on any node. */
static bool
joins_gateways(const struct event *ev)
{
	char name[sizeof(GATEWAY_GROUP)];
	struct rbuf r;

	if (ev->msgtype != M_GROUP_JOIN)
		return false;
	rbuf_init(&r, ev->data, ev->len);
	(void)rbuf_u32(&r);
	rbuf_str(&r, name, sizeof(name));
	return !r.err && strcmp(name, GATEWAY_GROUP) == 0;
}

/* The keys of the service runner are only reports. */
static bool
takes_part(const struct event *ev)
{
	return ev->msgtype == M_GROUP_JOIN || ev->msgtype == M_LEVEL_REGISTER ||
	    (ev->msgtype == M_KV_PUT && ev->len > 0 &&
		(ev->data[0] & KV_EPHEMERAL) != 0 &&
		memmem(ev->data, ev->len, SERVICE_PREFIX,
		    strlen(SERVICE_PREFIX)) == NULL);
}

/*
 * An orphan of that lockspace protects a running service.  Only the service
 * runner may purge it, which asks for the lockspace first.
 */
static bool
disturbs_services(const struct client *c, const struct event *ev)
{
	const bool joins = ev->msgtype == M_LS_JOIN;
	char name[sizeof(SERVICE_SPACE)];
	struct rbuf r;

	if ((!joins && ev->msgtype != M_LS_PURGE &&
		ev->msgtype != M_LS_RELEASE) ||
	    ((c->rights & RIGHT_ROOT) != 0 && (joins || c->locks)))
		return false;
	rbuf_init(&r, ev->data, ev->len);
	(void)rbuf_take(&r, 4 + joins);
	rbuf_str(&r, name, sizeof(name));
	return !r.err && service_is_space(name);
}

/* RIGHT_JOBS covers only a plain join of the jobs' lockspace. */
static unsigned
get_rights(const struct client *c, const struct event *ev)
{
	char name[sizeof(JOB_SPACE)];
	struct rbuf r;
	unsigned lvblen;

	if (ev->msgtype != M_LS_JOIN)
		return c->rights;
	rbuf_init(&r, ev->data, ev->len);
	(void)rbuf_u32(&r);
	lvblen = rbuf_u8(&r);
	rbuf_str(&r, name, sizeof(name));
	if (rbuf_done(&r) && lvblen == 0 && strcmp(name, JOB_SPACE) == 0)
		return c->rights;
	return c->rights & ~(unsigned)RIGHT_JOBS;
}

/* Recognizes clusterd-kdlm, and notes a fence that it requests in vain. */
static void
watch_kdlm(struct client_layer *cl, struct client *c, const struct event *ev,
    uint64_t now)
{
	const struct conf_node *cn;
	char text[128];
	struct command cmd;
	struct rbuf r;

	if (ev->msgtype == M_LS_JOIN) {
		rbuf_init(&r, ev->data, ev->len);
		(void)rbuf_take(&r, 4 + 1);
		rbuf_str(&r, text, sizeof(text));
		c->kdlm |= !r.err &&
		    strncmp(text, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0;
	}
	if (!c->kdlm || ev->msgtype != M_COMMAND ||
	    !command_get(cl->conf, ev->data, ev->len, &cmd, text,
		sizeof(text)) ||
	    cmd.type != CMD_FENCE)
		return;
	cn = conf_node(cl->conf, cmd.node);
	if (cn != NULL && cn->nlevels == 0) {
		cl->unfenceable = cn->id;
		cl->unfenceable_until = now + UNFENCEABLE_US;
	}
}

/* Passes the request on to the module that owns its type (C1). */
static void
request(struct client_layer *cl, struct client *c, const struct event *ev,
    struct bus *bus)
{
	const struct client_mount *mt;
	const struct refused q = { c->id, ev->msgtype, ev->msgid, ev->data,
		ev->len };
	char why[64];
	struct note *n;
	unsigned i;

	for (i = 0; i < NITEMS(rights_table); i++) {
		if (rights_table[i].type == ev->msgtype)
			break;
	}
	if (i == NITEMS(rights_table)) {
		bus_client_result(bus, c->id, ev->msgid, EPROTONOSUPPORT,
		    "unknown request %u: this clusterd is older than the "
		    "program",
		    ev->msgtype);
		return;
	}
	if ((get_rights(c, ev) & rights_table[i].right) == 0) {
		snprintf(why, sizeof(why),
		    "not permitted on this socket for user %u", c->uid);
		bus_client_refuse(bus, &q, EPERM, why);
		return;
	}
	if ((c->rights & RIGHT_ROOT) == 0 && joins_gateways(ev)) {
		bus_client_refuse(bus, &q, EPERM,
		    "the group " GATEWAY_GROUP " is reserved for root: "
		    "choose another name");
		return;
	}
	if (disturbs_services(c, ev)) {
		bus_client_refuse(bus, &q, EPERM,
		    "this lockspace is reserved for the "
		    "services of cluster.yaml; see: service");
		return;
	}
	c->gateway |= joins_gateways(ev);
	c->shares |= takes_part(ev);
	c->command = ev->msgtype == M_COMMAND ? ev->msgid : 0;
	c->uses |= (rights_table[i].right & (RIGHT_USE | RIGHT_ROOT)) != 0;
	if (c->uses && cl->retired != NULL) {
		client_close(cl, c->id, cl->retired, bus);
		return;
	}
	watch_kdlm(cl, c, ev, bus->now);
	n = bus_note(bus, NOTE_REQUEST, ev->data, ev->len);
	n->client = c->id;
	n->msgtype = ev->msgtype;
	n->msgid = ev->msgid;
	n->request.admin = (c->rights & RIGHT_ADMIN) != 0;
	n->uid = c->uid;
	n->pid = c->pid;
	if (ev->msgtype != M_LS_JOIN && ev->msgtype != M_LS_OPTIONS)
		return;
	n->request.groups = c->groups;
	n->request.ngroups = c->ngroups;
	mt = mount_of(cl, c->id);
	/* One whose process has ended will write nothing. */
	n->request.mount_pid = mt == NULL || mt->ended ? 0 : mt->pid;
	c->locks |= n->request.mount_pid == 0 && ev->msgtype == M_LS_JOIN;
}

/*
 * Whoever replayed its journal now could find old blocks over new ones later.
 * So this node is lost with all it held, until its machine is fenced.
 */
static void
never_back(const void *text, size_t len, struct bus *bus)
{
	char why[400];

	snprintf(why, sizeof(why),
	    "%.*s: this machine must be restarted before its node comes back",
	    (int)len, (const char *)text);
	bus_note(bus, NOTE_DIE, why, strlen(why) + 1);
}

static void
mount_ended(struct client_layer *cl, const struct event *ev, struct bus *bus)
{
	struct note *n;
	unsigned i;

	for (i = 0; i < cl->nmounts; i++)
		if (cl->mounts[i].client == ev->client &&
		    cl->mounts[i].pid == ev->pid)
			cl->mounts[i].ended = true;
	if (ev->len > 0) {
		never_back(ev->data, ev->len, bus);
		return;
	}
	n = bus_note(bus, NOTE_MOUNT_ENDED, NULL, 0);
	n->client = ev->client;
	n->mount_ended.pid = ev->pid;
}

void
client_event(struct client_layer *cl, const struct event *ev, struct bus *bus)
{
	struct client *c = find(cl, ev->client);
	struct rbuf r;

	switch (ev->type) {
	case EV_CLIENT_OPEN:
		opened(cl, ev, bus);
		break;
	case EV_CLIENT_CLOSE:
		if (c != NULL)
			drop(cl, c, ev->closed.held, ev->closed.unaware, bus);
		break;
	case EV_CLIENT_DATA:
		if (c == NULL)
			break;
		if (ev->msgtype == M_HELLO)
			greet(cl, c, ev, bus);
		else if (!c->greeted) {
			close_client(bus, c->id, "no greeting");
			drop(cl, c, true, true, bus);
		} else
			request(cl, c, ev, bus);
		break;
	case EV_MOUNT_ENDED:
		mount_ended(cl, ev, bus);
		break;
	case EV_VOLUME_FAULTS:
		rbuf_init(&r, ev->data, ev->len);
		mount_faults_replace(&cl->past, &r, bus);
		break;
	case EV_LET_GO:
		bus_note(bus, NOTE_MOUNT_ENDED, NULL, 0)->client = ev->client;
		break;
	default:
		break;
	}
}

void
client_close(struct client_layer *cl, uint64_t client, const char *why,
    struct bus *bus)
{
	struct client *c = find(cl, client);
	struct client_mount *m = mount_of(cl, client);

	if (c == NULL)
		return;
	if (m != NULL)
		mount_faults_note_close(&m->troubles, why, bus->now);
	close_client(bus, client, why);
	drop(cl, c, true, true, bus);
}

bool
client_known(const struct client_layer *cl, uint64_t client)
{
	return find((struct client_layer *)(uintptr_t)cl, client) != NULL;
}

bool
client_user(const struct client_layer *cl, uint64_t client, uint32_t *uid)
{
	const struct client *c =
	    find((struct client_layer *)(uintptr_t)cl, client);

	*uid = c == NULL ? 0 : c->uid;
	return c != NULL;
}

uint32_t
client_pid(const struct client_layer *cl, uint64_t client)
{
	const struct client *c =
	    find((struct client_layer *)(uintptr_t)cl, client);

	return c == NULL ? 0 : c->pid;
}

void
client_close_all(struct client_layer *cl, const char *why, struct bus *bus)
{
	struct client *c;

	while ((c = RB_MIN(client_tree, &cl->clients)) != NULL) {
		close_client(bus, c->id, why);
		drop(cl, c, true, true, bus);
	}
}

void
client_defer_commands(struct client_layer *cl, const char *why, struct bus *bus)
{
	struct client *c;

	RB_FOREACH(c, client_tree, &cl->clients)
		if (c->command != 0)
			bus_client_result(bus, c->id, c->command, EAGAIN, "%s",
			    why);
}

void
client_retire(struct client_layer *cl, const char *why, struct bus *bus)
{
	struct client *c, *next;

	cl->retired = why;
	RB_FOREACH_SAFE(c, client_tree, &cl->clients, next)
		if (c->uses)
			client_close(cl, c->id, why, bus);
}

bool
client_any_shares(struct client_layer *cl)
{
	struct client *c;

	RB_FOREACH(c, client_tree, &cl->clients)
		if (c->shares)
			return true;
	return false;
}

/* A gateway that loses its connection gives its quorum up at once. */
void
client_close_gateways(struct client_layer *cl, struct bus *bus)
{
	struct client *c, *next;

	RB_FOREACH_SAFE(c, client_tree, &cl->clients, next)
		if (c->gateway)
			client_close(cl, c->id,
			    "the quorum device has chosen other nodes", bus);
}

void
client_no_mounts(struct client_layer *cl, const char *why)
{
	strlcpy(cl->no_mounts, why, sizeof(cl->no_mounts));
}

static void
tell_view(struct client_layer *cl, uint64_t client, struct bus *bus)
{
	struct view_msg m = { .epoch = cl->view.epoch,
		.leader = cl->view.leader,
		.n = (uint16_t)cl->view.n,
		.quorate = cl->quorate };
	const struct conf_node *cn;
	struct wbuf w;

	_Static_assert(CONF_NODES_MAX <= VIEW_MSG_MEMBERS, "a view must fit");
	if (!cl->have_view)
		return;
	for (unsigned i = 0; i < m.n; i++) {
		m.members[i].node = cl->view.members[i].node;
		m.members[i].inc = cl->view.members[i].inc;
		cn = conf_node(cl->conf, m.members[i].node);
		strlcpy(m.members[i].name, cn == NULL ? "?" : cn->name,
		    sizeof(m.members[i].name));
	}
	view_msg_put(&w, &m);
	bus_client_send(bus, client, M_VIEW, 0, &w);
	wbuf_free(&w);
}

static void
tell_watchers(struct client_layer *cl, struct bus *bus)
{
	struct client *c;

	RB_FOREACH(c, client_tree, &cl->clients) {
		if (c->watches)
			tell_view(cl, c->id, bus);
	}
}

/* A new view; what changed is said just before the view itself. */
static void
new_view(struct client_layer *cl, const struct view *v, struct bus *bus)
{
	struct client *c;
	struct wbuf w;

	wbuf_init(&w, 32768);
	if (changes_view(cl->changes, v, &w)) {
		ASSERT(!w.err);
		RB_FOREACH(c, client_tree, &cl->clients) {
			if (c->watches)
				bus_client_send(bus, c->id, M_VIEW_CHANGE, 0,
				    &w);
		}
	}
	wbuf_free(&w);
	cl->view = *v;
	cl->have_view = true;
	cl->unfenceable = 0; /* it may have restarted */
	/* A view that may be over already is no news for them. */
	cl->untold = v->primary;
	if (cl->untold)
		return;
	/* That the one before was quorate says nothing about this one. */
	cl->quorate = false;
	tell_watchers(cl, bus);
}

/* The view came to nothing: they are told of it in its place. */
static void
view_ends(struct client_layer *cl, struct bus *bus)
{
	if (!cl->untold)
		return;
	cl->untold = cl->quorate = false;
	tell_watchers(cl, bus);
}

static void
quorum(struct client_layer *cl, bool quorate, struct bus *bus)
{
	bool told = !cl->untold && cl->quorate == quorate;

	cl->untold = false;
	cl->quorate = quorate;
	if (!told)
		tell_watchers(cl, bus);
}

static void
mounted(struct client_layer *cl, const struct note *note, struct bus *bus)
{
	struct client_mount *mt;
	struct action *act;
	struct rbuf r;
	struct wbuf w;
	const struct conf_fs *fs;

	if (cl->no_mounts[0] != '\0') {
		bus_client_result(bus, note->client, note->msgid, ESHUTDOWN,
		    "%s", cl->no_mounts);
		client_close(cl, note->client, cl->no_mounts, bus);
		return;
	}
	if (cl->nmounts >= MOUNTS_MAX) {
		bus_client_result(bus, note->client, note->msgid, ENOSPC,
		    "%d file systems are mounted, which is the limit",
		    MOUNTS_MAX);
		return;
	}
	mt = &cl->mounts[cl->nmounts];
	memset(mt, 0, sizeof(*mt));
	rbuf_init(&r, note->data, note->len);
	mt->pid = rbuf_u32(&r);
	rbuf_str(&r, mt->fs, sizeof(mt->fs));
	rbuf_str(&r, mt->dir, sizeof(mt->dir));
	if (!rbuf_done(&r) || mt->pid == 0) {
		bus_client_result(bus, note->client, note->msgid, EINVAL,
		    "malformed request");
		return;
	}
	fs = conf_fs_byname(cl->conf, mt->fs);
	if (fs != NULL && !conf_fs_on_node(fs, cl->self)) {
		bus_client_result(bus, note->client, note->msgid, EACCES,
		    "this node is not in filesystems.%s.nodes", fs->name);
		return;
	}
	mt->client = note->client;
	mt->since = bus->now;
	cl->nmounts++;
	wbuf_init(&w, 512);
	wbuf_bytes(&w, mt->fs, strlen(mt->fs) + 1);
	wbuf_bytes(&w, mt->dir, strlen(mt->dir) + 1);
	act = actions_add(bus->out, ACT_MOUNT_PID, w.data, w.len);
	act->pid = mt->pid;
	act->client = note->client;
	wbuf_free(&w);
	bus_event(bus, EVK_FS, EVL_INFO, "fs %s: process %u starts to mount %s",
	    mt->fs, mt->pid, mt->dir);
	bus_client_result(bus, note->client, note->msgid, 0, "registered");
}

/* That of the asker; NULL: the request is refused. */
static struct client_mount *
own_mount(struct client_layer *cl, const struct note *note, bool well_formed,
    struct bus *bus)
{
	unsigned i;

	for (i = 0; i < cl->nmounts && well_formed; i++)
		if (cl->mounts[i].client == note->client)
			return &cl->mounts[i];
	bus_client_result(bus, note->client, note->msgid, EINVAL,
	    "malformed request, or no mount is registered");
	return NULL;
}

/* A mount's own word, for the events of this node, or as its last one. */
static void
mount_says(struct client_layer *cl, const struct note *note, struct bus *bus)
{
	struct client_mount *mt;
	char text[200];
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	rbuf_str(&r, text, sizeof(text));
	mt = own_mount(cl, note, rbuf_done(&r), bus);
	if (mt != NULL && note->msgtype == M_MOUNT_STUCK)
		never_back(text, strlen(text), bus);
	else if (mt != NULL) {
		mount_faults_parse_log(&mt->troubles, text, bus->now);
		bus_event(bus, EVK_FS, EVL_INFO, "fs %s: %s", mt->fs, text);
	}
}

static void
mount_troubles(struct client_layer *cl, const struct note *note,
    struct bus *bus)
{
	struct client_mount *mt = own_mount(cl, note, true, bus);
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	if (mt != NULL && !mount_faults_read(&mt->troubles, &r, bus->now))
		bus_client_result(bus, note->client, note->msgid, EINVAL,
		    "malformed request");
}

static void
mount_load(struct client_layer *cl, const struct note *note, struct bus *bus)
{
	struct client_mount *mt;
	struct fs_load load;
	struct rbuf r;

	rbuf_init(&r, note->data, note->len);
	mt = own_mount(cl, note, fs_load_get(&r, &load), bus);
	if (mt == NULL)
		return;
	mt->load = load;
	mt->has_load = true;
}

static void
mount_state(struct client_layer *cl, const struct note *note, struct bus *bus)
{
	struct client_mount_state st = { .told = bus->now };
	struct client_mount *mt;
	struct rbuf r;
	unsigned i, n;

	rbuf_init(&r, note->data, note->len);
	rbuf_str(&r, st.device, sizeof(st.device));
	st.size = rbuf_u64(&r);
	st.free = rbuf_u64(&r);
	st.journal = rbuf_u32(&r);
	st.waiting = rbuf_u32(&r);
	st.waits = rbuf_u64(&r);
	st.silent = rbuf_u64(&r);
	n = rbuf_u8(&r);
	for (i = 0; i < n && i < NITEMS(st.turns); i++) {
		st.turns[i].inode = rbuf_u64(&r);
		st.turns[i].rate = rbuf_u32(&r);
	}
	st.nturns = i;
	mt = own_mount(cl, note, rbuf_done(&r), bus);
	if (mt == NULL)
		return;
	if (!mt->troubles.served)
		bus_event(bus, EVK_FS, EVL_INFO,
		    "fs %s: mounted on %s by process %u", mt->fs, mt->dir,
		    mt->pid);
	mt->troubles.served = true;
	mt->state = st;
}

void
client_note(struct client_layer *cl, const struct note *note, struct bus *bus)
{
	struct client *c;

	switch (note->type) {
	case NOTE_VIEW:
		view_ends(cl, bus);
		new_view(cl, note->view, bus);
		break;
	case NOTE_PEER_UP:
	case NOTE_PEER_DOWN:
	case NOTE_PEER_GONE:
		changes_peer(cl->changes, note);
		break;
	case NOTE_QUORUM:
		if (!note->quorum.primary)
			quorum(cl, false, bus);
		break;
	case NOTE_LEASE:
		/* Without it nothing changes for them, until a view says so. */
		if (note->lease.held)
			quorum(cl, true, bus);
		break;
	case NOTE_REQUEST:
		c = find(cl, note->client);
		if (note->msgtype == M_MOUNT)
			mounted(cl, note, bus);
		else if (note->msgtype == M_MOUNT_SAYS ||
		    note->msgtype == M_MOUNT_STUCK)
			mount_says(cl, note, bus);
		else if (note->msgtype == M_MOUNT_STATE)
			mount_state(cl, note, bus);
		else if (note->msgtype == M_MOUNT_TROUBLES)
			mount_troubles(cl, note, bus);
		else if (note->msgtype == M_MOUNT_LOAD)
			mount_load(cl, note, bus);
		else if (note->msgtype == M_JOB_FAILED)
			job_failures_add(cl->failures, note, bus);
		else if (note->msgtype == M_WATCH_VIEWS && c != NULL) {
			c->watches = true;
			/* It waits like the others for what becomes of it. */
			if (!cl->untold)
				tell_view(cl, c->id, bus);
		}
		break;
	default:
		break;
	}
}

void
client_move(struct client_layer *cl, const struct node_remap *p)
{
	changes_move(cl->changes, p);
}

void
client_check(const struct client_layer *cl)
{
	changes_check(cl->changes);
	ASSERT(cl->nclients <= CLIENTS_MAX); /* C4 */
	ASSERT(cl->nmounts <= MOUNTS_MAX);   /* C4 */
}

unsigned
client_mounts(const struct client_layer *cl, const struct client_mount **out)
{
	*out = cl->mounts;
	return cl->nmounts;
}

bool
client_is_missing(const struct client_layer *cl, const char *dir)
{
	const struct client_mount *m;

	/* The parent learns of a mount's success after the engine. */
	for (m = cl->mounts; m < cl->mounts + cl->nmounts; m++)
		if (m->troubles.served && !m->ended && strcmp(m->dir, dir) == 0)
			return false;
	return mount_faults_is_missing(&cl->past, dir);
}

bool
client_fault(const struct client_layer *cl, size_t i, uint64_t now,
    struct mount_fault_row *row)
{
	const struct client_mount *m;

	for (m = cl->mounts; m < cl->mounts + cl->nmounts; m++) {
		if (!mount_faults_at(&m->troubles, &i, now, &row->trouble))
			continue;
		strlcpy(row->fs, m->fs, sizeof(row->fs));
		strlcpy(row->dir, m->dir, sizeof(row->dir));
		row->next[0] = '\0';
		return true;
	}
	for (unsigned k = 0; k < cl->past.nrows; k++) {
		mount_faults_get_row(&cl->past, k, row);
		if ((strcmp(row->trouble.kind, "missing") != 0 ||
			client_is_missing(cl, row->dir)) &&
		    i-- == 0)
			return true;
	}
	return false;
}

uint16_t
client_get_unfenceable(const struct client_layer *cl, uint64_t now)
{
	return now < cl->unfenceable_until ? cl->unfenceable : 0;
}

const struct job_failure *
client_get_job_failures(const struct client_layer *cl)
{
	return cl->failures;
}

unsigned
client_count(const struct client_layer *cl)
{
	return cl->nclients;
}
