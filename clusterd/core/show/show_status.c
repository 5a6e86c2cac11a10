/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The "status" query: one row, whose cost does not depend on the number of
 * locks or clients.
 */

#include <stdio.h>

#include "advice.h"
#include "core/common/names.h"
#include "core/fencing/plan.h"
#include "core/lock/dlm_list.h"
#include "core/node/node_internal.h"
#include "core/service/kv.h"
#include "show_row.h"

static void
status_members(struct show *s)
{
	const struct node *nd = s->nd;
	const struct view *v = member_view(nd->member);
	char text[LIST], one[48];
	unsigned i;

	text[0] = '\0';
	for (i = 0; v != NULL && i < v->n; i++) {
		snprintf(one, sizeof(one), "%s%s%s", i == 0 ? "" : " ",
		    show_name(nd, v->members[i].node),
		    v->members[i].node == nd->self ? "*" : "");
		strlcat(text, one, sizeof(text));
	}
	ADD(s,
	    {
		{ "nodes_up", NUM(v == NULL ? 0 : v->n) },
		{ "nodes_total", NUM(nd->conf->nnodes) },
		{ "members", STR(text) },
	    });
}

static void
status_links(struct show *s)
{
	const struct conf *conf = s->nd->conf;
	unsigned i, up = 0, total = 0;

	for (i = 0; i < conf->nnodes; i++) {
		if (conf->nodes[i].id != s->nd->self)
			show_count_links(s->nd, conf->nodes[i].id, &up, &total);
	}
	ADD(s, { { "links_up", NUM(up) }, { "links_total", NUM(total) } });
}

/* The most urgent thing for the operator to do next. */
struct advice {
	char next[LONG];
};

/* All members wait for a stalled one, which may also explain a lost quorum. */
static void
status_stalled(const struct node *nd, const struct view *v, struct advice *a)
{
	const struct conf *c = nd->conf;
	uint64_t since;
	unsigned i;

	for (i = 0; v != NULL && i < v->n; i++) {
		since = link_stalled(nd->link, v->members[i].node);
		if (since == 0)
			continue;
		snprintf(a->next, sizeof(a->next),
		    "%s waits for its disk, or hangs, for %.1f s: check the "
		    "disk that holds its state; after %.1f s (%s) the others "
		    "continue without it",
		    show_name(nd, v->members[i].node),
		    (double)(nd->now - since) / 1e6,
		    (double)link_stall_limit(c) / 1e6,
		    c->stall_timeout_us < c->failure_timeout_us ?
			"failure_timeout" :
			"stall_timeout");
		return;
	}
}

/* A hung disk blocks the volume's users, and nothing else shows that. */
static void
status_disk(const struct node *nd, struct advice *a)
{
	const struct client_mount *m;
	unsigned i, n = client_mounts(nd->client, &m);
	struct mount_fault_row t;

	for (i = 0;
	     a->next[0] == '\0' && client_fault(nd->client, i, nd->now, &t);
	     i++)
		if (strcmp(t.trouble.kind, "unmounted") == 0)
			snprintf(a->next, sizeof(a->next),
			    "volume %s was unmounted; type: mount %s", t.fs,
			    t.fs);
		else if (strcmp(t.trouble.kind, "hidden") != 0 &&
		    strcmp(t.trouble.kind, "unqueued") != 0 &&
		    strcmp(t.trouble.kind, "missing") != 0)
			snprintf(a->next, sizeof(a->next),
			    strcmp(t.trouble.kind, "frozen") == 0 ?
				"volume %s is frozen; see: health" :
				"the mount of %s has a fault; see: health",
			    t.fs);
	for (i = 0; i < n; i++)
		if (m[i].state.silent != 0)
			snprintf(a->next, sizeof(a->next),
			    "disk %s of %s has not answered for %.0f s: check "
			    "its cables, its path and the kernel's log; see: health",
			    m[i].state.device, m[i].dir,
			    (double)m[i].state.silent / 1e6);
}

/* Our lockspaces run meanwhile, so nothing else shows that the kernel waits. */
static void
status_kernel(const struct node *nd, struct advice *a)
{
	uint16_t node = client_get_unfenceable(nd->client, nd->now);

	if (node != 0)
		snprintf(a->next, sizeof(a->next),
		    "the kernel of %s may still hold locks, and no device can "
		    "fence it: reboot %s by hand",
		    show_name(nd, node), show_name(nd, node));
}

/* Nothing can be mounted here before unfencing, and a proof of access. */
static void
status_unfence(const struct node *nd, struct advice *a)
{
	const char *device, *why = show_find_access_error(nd, &device);

	if (why != NULL)
		snprintf(a->next, sizeof(a->next),
		    "%s cannot mount volumes: device %s does not let it write "
		    "to the shared disks: %s; see: health",
		    show_name(nd, nd->self), device, why);
}

/* Report a broken device before a fence needs it. */
static void
status_devices(const struct node *nd, struct advice *a)
{
	struct device_test t;
	const char *device;

	if (a->next[0] != '\0' || !devices_broken(nd->devices, nd->now, &t))
		return;
	device = nd->conf->devices[t.device].name;
	if (t.plug == PLUG_CUT)
		snprintf(a->next, sizeof(a->next),
		    "%s has lost its key on the disks of device %s; see: "
		    "health",
		    show_name(nd, t.by), device);
	else
		snprintf(a->next, sizeof(a->next),
		    "repair fence device %s, which %s cannot use: %s; then "
		    "type: fence test %s",
		    device, show_name(nd, t.by),
		    t.text[0] == '\0' ? "it gives no reason" : t.text, device);
}

/* A node outside the view refuses a reload, so that advice waits. */
static enum pending
find_advised_edit(const struct node *nd, uint16_t node)
{
	const struct view *v = member_view(nd->member);
	const enum pending p = conf_commit_pending(nd->conf_commit, node);

	if (p != PENDING_RELOAD && p != PENDING_TRIAL)
		return p;
	return v != NULL && view_find(v, node) != NULL ? p : PENDING_NO;
}

/* An administrator may believe that an edited file is in force. */
static void
status_edited(const struct node *nd, struct advice *a)
{
	static const char *const advice[PENDING_END] = {
		[PENDING_RELOAD] =
		    "is not in force: see  reload --check  there, "
		    "then type: reload",
		[PENDING_TRIAL] =
		    "is not in force: see  reload --check  there, "
		    "then type: reload --confirm 60s",
		[PENDING_STOP] =
		    "needs a stop: copy it to all nodes, and type: "
		    "cluster stop; then start all nodes again",
		[PENDING_ERRORS] = "has errors, so clusterd would not start "
				   "again: type there: clusterd -n",
		[PENDING_REFUSED] =
		    "cannot be reloaded, because a node would get another id: "
		    "correct it; see there: reload --check",
	};
	enum pending first = PENDING_NO, p;
	const struct conf_node *n;
	char list[sizeof(a->next) / 2] = ""; /* the advice must fit, too */
	char before[sizeof(a->next) / 4] = "";

	if (a->next[0] != '\0')
		return;
	for (n = nd->conf->nodes; n < nd->conf->nodes + nd->conf->nnodes; n++) {
		p = find_advised_edit(nd, n->id);
		if (p == PENDING_NO || (first != PENDING_NO && p != first))
			continue;
		first = p;
		strlcat(list, list[0] == '\0' ? "" : ", ", sizeof(list));
		strlcat(list, n->name, sizeof(list));
	}
	if (first == PENDING_STOP)
		advice_decide_step(nd,
		    (struct next_step){ .kind = STEP_RESTART }, before,
		    sizeof(before));
	if (first != PENDING_NO)
		snprintf(a->next, sizeof(a->next),
		    "cluster.yaml was edited on %s, and %s%s", list,
		    before[0] != '\0' ? "cannot be reloaded; " : advice[first],
		    before);
}

/*
 * A node that runs, and that only its file keeps out, must not be switched off.
 */
static void
status_other_file(const struct node *nd, struct advice *a)
{
	char text[LONG];

	if (removal_why(nd->removal, text, sizeof(text)))
		return;
	if (conf_commit_trouble(nd->conf_commit, text, sizeof(text)))
		names_fit(text, a->next, sizeof(a->next));
}

/* Without a confirmation, the old file is restored. */
static void
status_trial(const struct node *nd, struct advice *a)
{
	if (conf_commit_trial(nd->conf_commit) > 0 && a->next[0] == '\0')
		strlcpy(a->next,
		    "cluster.yaml is not confirmed, and will be rolled back: "
		    "to keep it, type: config confirm",
		    sizeof(a->next));
}

/* The stop may wait for a fence or for quorum, so it comes after those. */
static void
status_planned(const struct node *nd, struct advice *a)
{
	struct maint_info ui;

	if (a->next[0] != '\0' ||
	    maint_stop_text(nd->maint, a->next, sizeof(a->next)))
		return;
	maint_info(nd->maint, nd->self, &ui);
	if (ui.unsaved != NULL)
		snprintf(a->next, sizeof(a->next),
		    "free space in the state directory, or repair its disk: "
		    "this node cannot record standby: %s",
		    ui.unsaved);
	else if (ui.standby)
		snprintf(a->next, sizeof(a->next),
		    "this node is in standby; after the maintenance, type: "
		    "node %s resume",
		    show_name(nd, nd->self));
}

/* Nothing else can be fixed without quorum. */
static void
status_quorum(const struct node *nd, struct advice *a)
{
	char text[LONG / 2], why[LONG / 4];

	advice_decide_step(nd, (struct next_step){ .kind = STEP_QUORUM }, text,
	    sizeof(text));
	if (removal_why(nd->removal, why, sizeof(why)))
		snprintf(a->next, sizeof(a->next), "this node was removed; %s",
		    text);
	else if (text[0] != '\0')
		strlcpy(a->next, text, sizeof(a->next));
	else if (a->next[0] == '\0' && show_unreached(nd, text, sizeof(text)))
		show_firewall(nd, text, a->next, sizeof(a->next));
}

/* The note is left out if the field would cut the step. */
static void
status_guests(const struct node *nd, struct advice *a)
{
	char text[256]; /* of a field */

	if (advice_pauses_guests(nd) &&
	    (size_t)snprintf(text, sizeof(text), ADVICE_PAUSED "; %s",
		a->next) < sizeof(text))
		(void)strlcpy(a->next, text, sizeof(a->next));
}

/* The fence of a member has no step, so it must not hide a lost node's. */
static unsigned
rank_fence(const struct node *nd, const struct fencing_info *f)
{
	const struct view *v = member_view(nd->member);

	if (!f->blocks)
		return 0;
	return v != NULL && view_find(v, f->node) != NULL ? 1 : 2;
}

static void
status_fencing(struct show *s, struct advice *a)
{
	struct fencing_info f, first = { .node = 0 };
	unsigned i, at = 0, pending = 0;
	char text[LONG], now[LONG - 128], number[8];
	const char *name;
	size_t len = 0;

	text[0] = '\0';
	for (i = 0; fencing_info(s->nd->fencing, i, &f); i++) {
		if (f.state == FS_DONE)
			continue;
		if (first.node == 0 ||
		    rank_fence(s->nd, &f) > rank_fence(s->nd, &first)) {
			first = f;
			at = i;
		}
		pending += f.blocks;
	}
	name = show_victim(s->nd, first.node, number);
	if (first.node != 0)
		plan_now(s->nd->fencing, at, s->nd->now, now, sizeof(now));
	if (first.cut)
		snprintf(text, sizeof(text),
		    "%s is cut off from the disks, but not known to be off: %s",
		    name, now);
	else if (pending > 0 && first.state == FS_MANUAL)
		snprintf(text, sizeof(text), "%s waits for an operator: %s",
		    name, now);
	else if (pending > 0)
		snprintf(text, sizeof(text), "%s is being fenced (%s): %s",
		    name, first.state_name, now);
	/* A victim that its key or file keeps out ends its fence by joining. */
	if (first.node != 0 &&
	    first.node == show_refused(s->nd, now, sizeof(now)))
		len = strlcpy(a->next, now, sizeof(a->next));
	/* The step stays, because an old datagram may have been replayed. */
	now[0] = '\0';
	if (pending > 0)
		advice_decide_step(s->nd,
		    (struct next_step){ .kind = STEP_FENCE,
			.node = first.node },
		    now, sizeof(now));
	if (now[0] != '\0')
		snprintf(a->next + len, sizeof(a->next) - len, "%s%s",
		    len > 0 ? "; otherwise " : "", now);
	ADD(s,
	    { { "fence_pending", NUM(pending) }, { "fence_text", STR(text) } });
}

static void
blocked_text(const struct node *nd, const struct ls_info *ls, char *text,
    size_t size)
{
	const char *name = show_space_name(nd, ls->name);
	char activity[160];

	if (ls->gap != NULL) {
		snprintf(text, size,
		    "%s waits until %s is back, or off, because %s", name,
		    show_name(nd, ls->waits_for), ls->gap);
	} else if (show_runs_early(nd, ls)) {
		(void)show_activity(nd, ls, activity, sizeof(activity));
		snprintf(text, size, "%s %s", name, activity);
	} else if (ls->waits_for != 0) {
		snprintf(text, size,
		    ls->cut ? "%s waits until %s is back, or off" :
			      "%s waits until %s is fenced",
		    name, show_name(nd, ls->waits_for));
	} else {
		snprintf(text, size, "%s recovers (%s)", name,
		    show_stage(ls->stage));
	}
}

/* The text prefers a lockspace that grants nothing. */
static void
status_lockspaces(struct show *s)
{
	unsigned i, joined = 0, stopped = 0, early = 0;
	uint64_t locks = 0;
	struct ls_info ls;
	char text[256];
	bool first;

	text[0] = '\0';
	for (i = 0; lspace_info(s->nd->lspace, i, &ls); i++) {
		if (show_twin(s->nd, ls.name) == TWIN_GUARD)
			continue;
		joined += ls.joined;
		locks += dlm_list_locks(s->nd->dlm, ls.lsid);
		if (!ls.joined || ls.stage == LSS_RUN)
			continue;
		if (show_runs_early(s->nd, &ls))
			first = early++ == 0 && stopped == 0;
		else
			first = stopped++ == 0;
		if (first)
			blocked_text(s->nd, &ls, text, sizeof(text));
	}
	ADD(s,
	    {
		{ "lockspaces", NUM(joined) },
		{ "lockspaces_blocked", NUM(stopped + early) },
		{ "blocked_text", STR(text) },
		{ "locks", NUM(locks) },
	    });
}

/*
 * A mount registers before it waits for quorum; the oldest ones report no
 * state.
 */
static bool
is_serving(const struct node *nd, const struct client_mount *m)
{
	struct ls_info ls;
	unsigned i;

	if (m->ended || m->state.told != 0)
		return !m->ended;
	if (client_is_missing(nd->client, m->dir))
		return false;
	for (i = 0; lspace_info(nd->lspace, i, &ls); i++)
		if (strcmp(ls.name, m->fs) == 0)
			return ls.joined && (ls.stage == LSS_RUN || ls.early);
	return false;
}

/* Counts the mounts, and explains the first missing one. */
static void
status_mounts(struct show *s)
{
	struct mount_fault_row t;
	const struct client_mount *mounts;
	unsigned n = client_mounts(s->nd->client, &mounts), kernel = 0,
		 user = 0;
	char text[LONG] = "";
	uint64_t since;

	while (show_kernel_mount(s->nd, kernel, &since) != NULL)
		kernel++;
	for (unsigned i = 0; i < n; i++)
		user += is_serving(s->nd, &mounts[i]);
	for (size_t i = 0;
	     text[0] == '\0' && client_fault(s->nd->client, i, s->nd->now, &t);
	     i++)
		if (strcmp(t.trouble.kind, "missing") == 0)
			snprintf(text, sizeof(text),
			    "%s is not mounted on %s yet%s%s", t.fs, t.dir,
			    t.trouble.cause[0] != '\0' ? ": " : "",
			    t.trouble.cause);
	ADD(s,
	    {
		{ "mounts", NUM(user + kernel) },
		{ "mounts_text", STR(text) },
	    });
}

void
show_status(struct show *s)
{
	const struct node *nd = s->nd;
	const struct view *v = member_view(nd->member);
	struct advice a = { .next = "" };
	struct quorum_info q;
	char why[LONG];
	bool quorate = show_quorate(nd, &q, why, sizeof(why));

	ADD(s,
	    {
		{ "cluster", STR(nd->conf->cluster) },
		{ "node", STR(show_name(nd, nd->self)) },
		{ "epoch", NUM(v == NULL ? 0 : v->epoch) },
		{ "leader", STR(v == NULL ? "" : show_name(nd, v->leader)) },
	    });
	status_members(s);
	ADD(s,
	    {
		{ "features", NUM(v == NULL ? 0 : v->features) },
		{ "quorate", TRUTH(quorate) },
		{ "votes", NUM(q.votes) },
		{ "votes_total", NUM(q.expected) },
		{ "votes_needed", NUM(q.needed) },
	    });
	status_links(s);
	/* Later advice overrides earlier advice, unless it checks for that. */
	if (quorate) {
		status_unfence(nd, &a);
		status_disk(nd, &a);
		status_kernel(nd, &a);
		if (a.next[0] == '\0')
			(void)show_refused(nd, a.next, sizeof(a.next));
		status_devices(nd, &a);
	} else
		strlcpy(a.next, why, sizeof(a.next));
	status_fencing(s, &a);
	status_quorum(nd, &a);
	status_other_file(nd, &a);
	status_stalled(nd, v, &a);
	status_trial(nd, &a);
	status_planned(nd, &a);
	status_edited(nd, &a);
	if (!quorate)
		status_guests(nd, &a);
	status_lockspaces(s);
	status_mounts(s);
	ROW(s,
	    { { "stop_us", NUM(MAX(nd->stop, nd->stop_before)) },
		{ "next", STR(a.next) } });
}

/* This node's timer; the first member whose timer expires rolls back. */
void
show_trial(struct show *s)
{
	const struct node *nd = s->nd;
	uint64_t total = conf_commit_trial(nd->conf_commit) * UINT64_C(1000000);

	if (total > 0)
		ROW(s,
		    { { "left_us",
			NUM(total - MIN(total, nd->now - nd->conf_since)) } });
}

void
show_limits(struct show *s)
{
	unsigned entries;
	size_t bytes;

	ROW(s,
	    {
		{ "resource", STR("lockspaces") },
		{ "used", NUM(lspace_count_needed(s->nd->lspace)) },
		{ "limit", NUM(LS_MAX) },
	    });
	ROW(s,
	    {
		{ "resource", STR("connections") },
		{ "used", NUM(client_count(s->nd->client)) },
		{ "limit", NUM(CONTROL_CLIENTS_MAX) },
	    });
	kv_get_usage(s->nd->svc[SVC_KV], &entries, &bytes);
	ROW(s,
	    {
		{ "resource", STR("key-value entries") },
		{ "used", NUM(entries) },
		{ "limit", NUM(KV_ENTRIES_MAX) },
	    });
	ROW(s,
	    {
		{ "resource", STR("key-value bytes") },
		{ "used", NUM(bytes) },
		{ "limit", NUM(KV_BYTES_MAX) },
	    });
}
