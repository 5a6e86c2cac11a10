/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The show queries with long answers: lockspaces, locks, mounts, events and the
 * services' data.  They are produced in pieces, so concurrent changes may or
 * may not appear.
 */

#include <stdio.h>

#include "config/service_keys.h"
#include "core/lock/dlm_orphan.h"
#include "core/node/node_internal.h"
#include "ipc/shares.h"
#include "show_row.h"

/* Resources checked per call. */
#define MASTERED_TURN 500
/* A request that is in flight for this long is shown as waiting. */
#define QUEUED_US 1000000

/* Lockspaces and locks. */

const char *
show_stage(enum ls_stage stage)
{
	static const char *const names[] = { "stopped", "waits for fencing",
		"directory", "locks", "running" };

	return (unsigned)stage < NITEMS(names) ? names[stage] : "?";
}

bool
show_runs_early(const struct node *nd, const struct ls_info *ls)
{
	return ls->early && !lspace_frozen(nd->lspace) &&
	    show_twin(nd, ls->name) == TWIN_NONE;
}

/*
 * A mount reports the number of its blocked calls, except for blocking file
 * locks.  The engine has the requests of only some of those calls.
 */
static uint64_t
waiting_for_lost(const struct node *nd, const struct ls_info *ls)
{
	uint64_t locks = dlm_list_waiting_absent(nd->dlm, ls->lsid) +
	    plock_waiting_absent(nd->plock, ls->lsid, false);
	const struct client_mount *m;

	for (unsigned n = client_mounts(nd->client, &m); n > 0; n--, m++)
		if (!m->ended && strcmp(m->fs, ls->name) == 0)
			locks = MAX(locks, m->state.waiting);
	return locks + plock_waiting_absent(nd->plock, ls->lsid, true);
}

uint64_t
show_activity(const struct node *nd, const struct ls_info *ls, char *text,
    size_t size)
{
	char waiting[48] = "no request here waits yet";
	uint64_t n;

	if (!show_runs_early(nd, ls)) {
		strlcpy(text, show_stage(ls->stage), size);
		return 0;
	}
	n = waiting_for_lost(nd, ls);
	strlcpy(text, "keeps", size);
	for (unsigned i = 0; i < ls->nabsent; i++) {
		strlcat(text, i == 0 ? " " : " and ", size);
		strlcat(text, show_name(nd, ls->absent[i]), size);
		strlcat(text, "'s", size);
	}
	if (n > 0)
		snprintf(waiting, sizeof(waiting), "%llu %s",
		    (unsigned long long)n,
		    n == 1 ? "request here waits" : "requests here wait");
	strlcat(text, " locks until the fence; ", size);
	strlcat(text, waiting, size);
	return n;
}

static void
members_text(const struct node *nd, const struct ls_info *ls, char *text,
    size_t size)
{
	char one[64];
	unsigned i;

	text[0] = '\0';
	for (i = 0; i < ls->nmembers; i++) {
		snprintf(one, sizeof(one), "%s%s:%u", i == 0 ? "" : " ",
		    show_name(nd, ls->members[i].node), ls->members[i].slot);
		strlcat(text, one, size);
	}
}

static const char *
driver_name(bool kernel)
{
	return kernel ? "kernel" : "user";
}

static void
lockspace_row(struct show *s, char members[LIST])
{
	const struct node *nd = s->nd;
	const struct ls_info *ls = &s->ls;
	char activity[256];
	uint64_t lost = show_activity(nd, ls, activity, sizeof(activity));
	struct orphan_counts c;
	char rights[32] = "", storage_fenced[256], request_fenced[256];

	orphan_count(nd->dlm, ls->lsid, &c);
	if (ls->rights.set)
		snprintf(rights, sizeof(rights), "%u:%u %04o", ls->rights.uid,
		    ls->rights.gid, ls->rights.mode);
	members_text(nd, ls, members, LIST);
	show_list_fenced(nd, ls, FREES_VOLUMES, storage_fenced,
	    sizeof(storage_fenced));
	show_list_fenced(nd, ls, FREES_NOTHING, request_fenced,
	    sizeof(request_fenced));
	ROW(s,
	    {
		{ "lockspace", STR(show_space_name(nd, ls->name)) },
		{ "state", STR(show_stage(ls->stage)) },
		{ "since_us", NUM(ago(s, ls->since)) },
		{ "waits_for", STR(show_node_or(nd, ls->waits_for, "")) },
		{ "joined", TRUTH(ls->joined) },
		{ "generation", NUM(ls->generation) },
		{ "locks", NUM(dlm_list_locks(nd->dlm, ls->lsid)) },
		{ "resources", NUM(dlm_list_resources(nd->dlm, ls->lsid)) },
		{ "mastered", NUM(s->count) },
		{ "waiting", NUM(dlm_list_waiting(nd->dlm, ls->lsid)) },
		{ "members", STR(members) },
		{ "driver",
		    STR(driver_name(show_twin(nd, ls->name) == TWIN_MEMBERS)) },
		{ "early", TRUTH(show_runs_early(nd, ls)) },
		{ "waiting_for_lost", NUM(lost) },
		{ "activity", STR(activity) },
		{ "kept", NUM(ls->kept) },
		{ "persistent", NUM(c.persistent) },
		{ "orphans", NUM(c.orphans) },
		{ "rights", STR(rights) },
		{ "storage_fenced", STR(storage_fenced) },
		{ "request_fenced", STR(request_fenced) },
	    });
}

/* Counts the resources mastered here, over several calls, before each row. */
bool
show_lockspaces(struct show *s)
{
	const struct node *nd = s->nd;
	char members[LIST];

	if (s->place.lsid == 0) {
		if (!lspace_info(nd->lspace, (unsigned)s->at, &s->ls))
			return false;
		if (show_twin(nd, s->ls.name) == TWIN_GUARD) {
			s->at++;
			return true;
		}
		memset(&s->place, 0, sizeof(s->place));
		s->place.lsid = s->ls.lsid;
		s->count = 0;
	}
	bus_work(s->bus, MASTERED_TURN / 10);
	if (dlm_list_mastered(nd->dlm, s->ls.lsid, &s->place, MASTERED_TURN,
		&s->count))
		return true;
	lockspace_row(s, members);
	s->place.lsid = 0;
	s->at++;
	return true;
}

/* The lockspaces that bind this machine; cheap enough for `status`. */
bool
show_persistent(struct show *s)
{
	struct orphan_counts c;

	if (!lspace_info(s->nd->lspace, (unsigned)s->at++, &s->ls))
		return false;
	orphan_count(s->nd->dlm, s->ls.lsid, &c);
	if (c.binding > 0 && !service_is_space(s->ls.name))
		ROW(s,
		    {
			{ "lockspace", STR(s->ls.name) },
			{ "persistent", NUM(c.persistent) },
			{ "orphans", NUM(c.orphans) },
		    });
	return true;
}

static const char *
mode_name(int mode)
{
	static const char *const names[] = { "NL", "CR", "CW", "PR", "PW",
		"EX" };

	return mode < 0 || (unsigned)mode >= NITEMS(names) ? "-" : names[mode];
}

static const char *
lockspace_name(struct show *s, uint32_t lsid)
{
	unsigned i;

	if (s->ls.lsid == lsid)
		return s->ls.name;
	for (i = 0; lspace_info(s->nd->lspace, i, &s->ls); i++) {
		if (s->ls.lsid == lsid)
			return s->ls.name;
	}
	memset(&s->ls, 0, sizeof(s->ls));
	return "-";
}

/* Unlike dlm_list_name(), keeps every byte; a NUL becomes \0. */
static void
copy_exact_name(const struct dlm_lock_info *l, char text[2 * DLM_NAME_MAX + 1])
{
	for (unsigned i = 0; i < l->namelen; i++) {
		if (l->name[i] == '\0')
			*text++ = '\\';
		*text++ = (char)(l->name[i] == '\0' ? '0' : l->name[i]);
	}
	*text = '\0';
}

static void
lock_row(struct show *s, const struct dlm_lock_info *l)
{
	const char *name = lockspace_name(s, l->lsid); /* sets s->ls */
	uint16_t lost = l->deferred ? s->ls.waits_for : 0;
	char resource[256], exact[2 * DLM_NAME_MAX + 1], persistent[32] = "";

	if (l->orphan)
		snprintf(persistent, sizeof(persistent), "orphan of %u",
		    l->left_by);
	else if (l->persistent)
		strlcpy(persistent, "yes", sizeof(persistent));
	dlm_list_name(l->name, l->namelen, resource, sizeof(resource));
	copy_exact_name(l, exact);
	ROW(s,
	    {
		{ "lockspace", STR(name) },
		{ "resource", STR(resource) },
		{ "granted", STR(mode_name(l->granted)) },
		{ "requested", STR(mode_name(l->requested)) },
		{ "since_us", NUM(ago(s, l->since)) },
		{ "master", STR(show_name(s->nd, l->master)) },
		{ "client", NUM(l->client) },
		{ "lkid", NUM(l->lkid) },
		{ "waits_for", STR(show_node_or(s->nd, lost, "")) },
		{ "persistent", STR(persistent) },
		{ "name", STR(exact) },
	    });
}

/* An argument selects one lockspace. */
bool
show_locks(struct show *s)
{
	struct dlm_lock_info l;

	if (!dlm_list_next(s->nd->dlm, &s->place, &l))
		return false;
	if (s->arg[0] == '\0' || strcmp(s->arg, lockspace_name(s, l.lsid)) == 0)
		lock_row(s, &l);
	else
		s->place.id = UINT64_MAX - 1; /* skip this lockspace */
	return true;
}

/* Only waiting locks: the full list may exceed an answer's row limit. */
bool
show_locks_waiting(struct show *s)
{
	struct dlm_lock_info l;

	if (!dlm_list_next(s->nd->dlm, &s->place, &l))
		return false;
	if (mode_name(l.requested)[0] != '-')
		lock_row(s, &l);
	return true;
}

/* The argument is "LOCKSPACE RESOURCE", possibly truncated. */
bool
show_locks_on(struct show *s)
{
	char resource[256], both[sizeof(s->arg)];
	struct dlm_lock_info l;
	size_t len;

	if (!dlm_list_next(s->nd->dlm, &s->place, &l))
		return false;
	strlcpy(both, lockspace_name(s, l.lsid), sizeof(both));
	len = strlcat(both, " ", sizeof(both));
	if (strncmp(s->arg, both, len) != 0) {
		s->place.id = UINT64_MAX - 1;
		return true;
	}
	dlm_list_name(l.name, l.namelen, resource, sizeof(resource));
	strlcat(both, resource, sizeof(both));
	if (strcmp(s->arg, both) == 0)
		lock_row(s, &l);
	return true;
}

/* Does the job run or wait on this node? */
static bool
has_job_lock(struct show *s, const char *name)
{
	struct dlm_cursor place = { .lsid = 0 };
	struct dlm_lock_info l;

	while (dlm_list_next(s->nd->dlm, &place, &l))
		if (strcmp(lockspace_name(s, l.lsid), JOB_SPACE) != 0)
			place.id = UINT64_MAX - 1; /* skip this lockspace */
		else if (l.namelen == strlen(name) &&
		    memcmp(l.name, name, l.namelen) == 0)
			return true;
	return false;
}

/* A job that has not asked for its lock again was stopped, and is left out. */
void
show_job_failures(struct show *s)
{
	const struct job_failure *f = client_get_job_failures(s->nd->client);

	for (unsigned i = 0; i < JOB_FAILURES_MAX; i++, f++)
		if (s->nd->now < f->until &&
		    (s->nd->now < f->last + JOB_RESTART_US ||
			has_job_lock(s, f->name)))
			ROW(s,
			    {
				{ "job", STR(f->name) },
				{ "failures", NUM(f->count) },
				{ "status", NUM(f->status) },
				{ "since_us", NUM(ago(s, f->first)) },
			    });
}

/* Lists file locks.  Files that another node owns are known only there. */
static bool
next_plock(struct show *s, bool only_wanted)
{
	struct plock_info l;
	const char *name;

	if (!plock_next(s->nd->plock, &s->plocks, &l))
		return false;
	name = lockspace_name(s, l.lsid);
	if ((s->arg[0] != '\0' && strcmp(s->arg, name) != 0) ||
	    (only_wanted && !l.wanted) ||
	    (l.queued && l.since + QUEUED_US > s->nd->now))
		return true;
	ROW(s,
	    {
		{ "lockspace", STR(name) },
		{ "inode", NUM(l.file) },
		{ "call", STR(l.whole ? "flock" : "fcntl") },
		{ "mode", STR(l.exclusive ? "write" : "read") },
		{ "start", NUM(l.start) },
		{ "end", NUM(l.end) },
		{ "waits", TRUTH(l.waits) },
		{ "node", STR(show_name(s->nd, l.node)) },
		{ "pid", NUM(l.pid & ~PID_NFS_CLIENT) },
		{ "since_us", NUM(ago(s, l.since)) },
		{ "waits_for", STR(show_node_or(s->nd, l.absent, "")) },
		{ "holder", STR(l.pid & PID_NFS_CLIENT ? "NFS client" : "") },
	    });
	return true;
}

bool
show_plocks(struct show *s)
{
	return next_plock(s, false);
}

bool
show_plocks_wanted(struct show *s)
{
	return next_plock(s, true);
}

/* Completes a row; m is a mount that reports its state, or NULL. */
static void
fs_state(struct show *s, const char *device, const struct client_mount *m)
{
	const struct client_mount_state *st = m != NULL ? &m->state : NULL;
	const char *frozen = "";

	for (unsigned i = 0; m != NULL && i < m->troubles.n; i++)
		if (strcmp(m->troubles.list[i].kind, "frozen") == 0)
			frozen = m->troubles.list[i].cause;
	ADD(s, { { "device", STR(device) } });
	if (st != NULL && st->told != 0)
		ROW(s,
		    {
			{ "size_bytes", NUM(st->size) },
			{ "free_bytes", NUM(st->free) },
			{ "journal", NUM(st->journal) },
			{ "waiting", NUM(st->waiting) },
			{ "waits_us", NUM(st->waits) },
			{ "disk_silent_us", NUM(st->silent) },
			{ "frozen", STR(frozen) },
		    });
	else
		ROW(s,
		    {
			{ "size_bytes", NOTHING },
			{ "free_bytes", NOTHING },
			{ "journal", NOTHING },
			{ "waiting", NOTHING },
			{ "waits_us", NOTHING },
			{ "disk_silent_us", NOTHING },
			{ "frozen", NOTHING },
		    });
}

bool
show_fs(struct show *s)
{
	const struct client_mount *m;
	const struct conf_fs *fs;
	unsigned n = client_mounts(s->nd->client, &m);
	uint64_t since;

	if (s->at < n) {
		m += s->at++;
		if (s->arg[0] != '\0' && strcmp(s->arg, m->fs) != 0)
			return true;
		ADD(s,
		    {
			{ "fs", STR(m->fs) },
			{ "mount", STR(m->dir) },
			{ "pid", NUM(m->pid) },
			{ "since_us", NUM(ago(s, m->since)) },
			{ "driver", STR(driver_name(false)) },
		    });
		fs_state(s, m->state.device, m);
		return true;
	}
	fs = show_kernel_mount(s->nd, (unsigned)s->at++ - n, &since);
	if (fs != NULL &&
	    (s->arg[0] == '\0' || strcmp(s->arg, fs->name) == 0)) {
		ADD(s,
		    {
			{ "fs", STR(fs->name) },
			{ "mount", STR(fs->mount) },
			{ "pid", NOTHING },
			{ "since_us", NUM(ago(s, since)) },
			{ "driver", STR(driver_name(true)) },
		    });
		fs_state(s, fs->device, NULL);
	}
	return fs != NULL;
}

/* The contended files of all mounts. */
bool
show_fs_files(struct show *s)
{
	const struct client_mount *m;
	unsigned n = client_mounts(s->nd->client, &m);
	size_t at = s->at;

	for (; n > 0; n--, m++) {
		if (at >= m->state.nturns) {
			at -= m->state.nturns;
			continue;
		}
		s->at++;
		if (s->arg[0] == '\0' || strcmp(s->arg, m->fs) == 0)
			ROW(s,
			    {
				{ "fs", STR(m->fs) },
				{ "mount", STR(m->dir) },
				{ "inode", NUM(m->state.turns[at].inode) },
				{ "turns", NUM(m->state.turns[at].rate) },
			    });
		return true;
	}
	return false;
}

/* Volumes that the fences may not cover come before the faults of mounts. */
static bool
get_fault(const struct node *nd, size_t i, struct mount_fault_row *t)
{
	const struct ls_cover *c = lspace_get_uncovered(nd->lspace, i);
	size_t n = 0;

	if (c == NULL) {
		while (lspace_get_uncovered(nd->lspace, n) != NULL)
			n++;
		return client_fault(nd->client, i - n, nd->now, t);
	}
	*t = (struct mount_fault_row){ .trouble.since = c->since };
	strlcpy(t->fs, c->is.fs, sizeof(t->fs));
	strlcpy(t->trouble.kind,
	    c->is.verdict == COVERAGE_UNKNOWN ? "cover-unknown" : "uncovered",
	    sizeof(t->trouble.kind));
	strlcpy(t->trouble.cause, c->is.cause, sizeof(t->trouble.cause));
	return true;
}

bool
show_fs_faults(struct show *s)
{
	struct mount_fault_row t;

	if (!get_fault(s->nd, s->at++, &t))
		return false;
	if (!s->admin)
		mount_faults_hide_path(t.trouble.kind, t.trouble.cause);
	if (s->arg[0] == '\0' || strcmp(s->arg, t.fs) == 0)
		ROW(s,
		    {
			{ "fs", STR(t.fs) },
			{ "mount", STR(t.dir) },
			{ "kind", STR(t.trouble.kind) },
			{ "inode", NUM(t.trouble.inode) },
			{ "since_us", NUM(ago(s, t.trouble.since)) },
			{ "cause", STR(t.trouble.cause) },
			{ "next", STR(t.next) },
		    });
	return true;
}

bool
show_events(struct show *s)
{
	static const char *const levels[] = { "debug", "info", "warning" };
	const struct node_event *e = events_after(s->nd->events, s->at);
	char text[sizeof(e->text)];

	if (e == NULL)
		return false;
	s->at = e->seq;
	if (s->arg[0] != '\0' && strcmp(s->arg, ev_kind_name(e->kind)) != 0)
		return true;
	strlcpy(text, e->text, sizeof(text));
	if (!s->admin)
		mount_faults_hide_path(ev_kind_name(e->kind), text);
	ROW(s,
	    {
		{ "seq", NUM(e->seq) },
		{ "epoch", NUM(e->epoch) },
		{ "time_us", NUM(e->wall) },
		{ "level",
		    STR((unsigned)e->level < NITEMS(levels) ? levels[e->level] :
							      "?") },
		{ "kind", STR(ev_kind_name(e->kind)) },
		{ "text", STR(text) },
		{ "kind_seq", NUM(e->kind_seq) },
		{ "life", ID(e->inc) },
	    });
	return true;
}

bool
show_groups(struct show *s)
{
	struct group_info g;

	if (!group_info(s->nd->svc[SVC_GROUP], s->after, &g))
		return false;
	strlcpy(s->after, g.name, sizeof(s->after));
	ROW(s,
	    {
		{ "group", STR(g.name) },
		{ "members", NUM(g.nmembers) },
		{ "local", NUM(g.nlocal) },
		{ "with_state", NUM(g.nstate) },
		{ "wait_for_state", NUM(g.nwaiting) },
		{ "messages", NUM(g.messages) },
	    });
	return true;
}

bool
show_channels(struct show *s)
{
	struct evchan_info e;

	if (!evchan_info(s->nd->svc[SVC_EVENT], s->after, &e))
		return false;
	strlcpy(s->after, e.name, sizeof(s->after));
	ROW(s,
	    {
		{ "channel", STR(e.name) },
		{ "retained", NUM(e.topics) },
		{ "bytes", NUM(e.bytes) },
		{ "subscribers", NUM(e.subscribers) },
		{ "events", NUM(e.events) },
	    });
	return true;
}

bool
show_levels(struct show *s)
{
	struct levels_info l;

	if (!levels_info(s->nd->svc[SVC_LEVEL], (unsigned)s->at++, &l))
		return false;
	ROW(s,
	    {
		{ "level", NUM(l.level) },
		{ "name", STR(l.name) },
		{ "node", STR(show_name(s->nd, l.who.node)) },
		{ "client", NUM(l.who.client) },
		{ "state", STR(l.state) },
		{ "round", NUM(l.round) },
	    });
	return true;
}

bool
show_barriers(struct show *s)
{
	struct barrier_info bi;

	if (!barrier_info(s->nd->svc[SVC_BARRIER], (unsigned)s->at++, &bi))
		return false;
	ROW(s,
	    {
		{ "barrier", STR(bi.name) },
		{ "parties", NUM(bi.parties) },
		{ "waiting", NUM(bi.waiting) },
		{ "local", NUM(bi.local) },
	    });
	return true;
}

/* An argument selects the keys with that prefix. */
bool
show_kv(struct show *s)
{
	struct kv_info k;

	if (!kv_info_after(s->nd->svc[SVC_KV], s->after, &k))
		return false;
	strlcpy(s->after, k.key, sizeof(s->after));
	if (strncmp(k.key, s->arg, strlen(s->arg)) != 0)
		return true;
	ROW(s,
	    {
		{ "key", STR(k.key) },
		{ "bytes", NUM(k.bytes) },
		{ "version", NUM(k.version) },
		{ "owner", STR(show_node_or(s->nd, k.owner.node, NULL)) },
	    });
	return true;
}

bool
show_ports(struct show *s)
{
	struct dgram_info d;

	if (!dgram_info_after(s->nd->dgrams, (int)s->at - 1, &d))
		return false;
	s->at = (uint64_t)d.port + 1;
	ROW(s,
	    {
		{ "port", NUM((uint64_t)d.port) },
		{ "client", NUM(d.client) },
		{ "taken", NUM(d.taken) },
	    });
	return true;
}
