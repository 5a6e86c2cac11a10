/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * conf_prepare.1  A text from another node may name a program to run, or grant
 *     access, only if this machine's own files have the same (conf_trust.h), or
 *     another parent has signed it (signature.h).
 * conf_prepare.2  The parent waits for no disk and no agent: one helper process
 *     at a time validates or writes.  A request that arrives meanwhile is
 *     refused.
 * conf_prepare.3  A text becomes the active revision before it is written to
 *     the configuration file, and a start completes an interrupted write, so
 *     the two never diverge permanently.
 * conf_prepare.4  Edits of the file that were not reloaded are saved beside it.
 * conf_prepare.5  The parent signs only an edit of its own file: no text that
 *     the engine named, and none that the parent wrote there itself.
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "ipc/gateway_status.h"
#include "process/helper.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "host/procfs.h"
#include "conf_prepare.h"
#include "host/volume_id.h"
#include "config/conf_alerts.h"
#include "config/conf_host.h"
#include "config/conf_links.h"
#include "config/conf_listen.h"
#include "config/conf_confirm.h"
#include "config/conf_trust.h"
#include "fence_disks.h"
#include "signature.h"
#include "link_host.h"
#include "host/sockets.h"
#include "selffence/watchdog.h"
#include "services/service_reload.h"

#define DRAIN_MS 5000

struct conf_prepare {
	struct loop *loop;
	struct parent_setup *set;
	struct revisions *kept;
	const struct conf_prepare_ops *ops;
	void *arg;
	struct wbuf in; /* from the engine */
	char by[80];

	/* The helper process and its job. */
	pid_t pid; /* 0: none */
	struct ipc *ipc;
	struct wbuf helper_output;
	struct revision_msg job;
	bool dropped; /* its answer is no longer wanted */
	bool same;    /* the active text only gets a new name */

	struct reload_file next; /* validated and stored */
	uint8_t sig[SIG_LEN];	 /* of next */
	enum sig_verdict verdict;
	uint8_t wrote[TRIAL_ID]; /* conf_prepare.5 */
};

/* The helper process. */

static void NORETURN
answer_and_exit(struct loop *loop, int fd, const struct revision_msg *w)
{
	static const struct ipc_ops ops = { .message = NULL };
	struct ipc *ipc = ipc_new(loop, fd, WORDS_REVISE_MAX, &ops, NULL);

	if (ipc_conf_send(ipc, w) == 0)
		ipc_drain(ipc, DRAIN_MS);
	_exit(0);
}

static const struct conf_device *
find_same_device(const struct conf *old, const struct conf_device *d)
{
	unsigned i;

	for (i = 0; i < old->ndevices; i++)
		if (strcmp(old->devices[i].name, d->name) == 0 &&
		    conf_same_program(&old->devices[i], d))
			return &old->devices[i];
	return NULL;
}

/* Keeps the first finding that makes a device useless or a start impossible. */
static void
keep_fatal(void *arg, const struct conf_finding *f)
{
	static const char *const fatal_ones[] = { "W045", "W065", "W068",
		"W085", "W102", "W108", "W128" };
	struct revision_msg *w = arg;
	unsigned i;

	for (i = 0; i < NITEMS(fatal_ones); i++)
		if (w->ok && strcmp(f->code, fatal_ones[i]) == 0) {
			snprintf(w->why, sizeof(w->why), "%s: %s", f->path,
			    f->text);
			w->ok = false;
		}
}

/*
 * Checks only the devices, groups and programs that changed: old faults refuse
 * nothing.
 */
static void
check_host(const struct conf *old, const struct conf *now,
    struct revision_msg *w)
{
	struct conf *part = malloc(sizeof(*part));
	unsigned i;

	if (part == NULL)
		return;
	*part = *now;
	part->ndevices = part->nservices = 0;
	part->devices = calloc(now->ndevices + 1, sizeof(*part->devices));
	for (i = 0; part->devices != NULL && i < now->ndevices; i++)
		if (find_same_device(old, &now->devices[i]) == NULL)
			part->devices[part->ndevices++] = now->devices[i];
	if (strcmp(old->admin_group, now->admin_group) == 0)
		part->admin_group[0] = '\0';
	if (strcmp(old->observer_group, now->observer_group) == 0)
		part->observer_group[0] = '\0';
	if (conf_provider_eq(&old->provider, &now->provider))
		part->provider.kind = PROVIDER_NONE;
	if (conf_same_destination(&old->alerts, &now->alerts))
		part->alerts.nargs = 0;
	conf_host(part, keep_fatal, w);
	free(part->devices);
	free(part);
}

/* An unsuitable watchdog would make the daemon's next start fail. */
static void
check_new_watchdog(const struct conf *old, const struct conf *now,
    uint16_t self, struct revision_msg *w)
{
	const struct conf_device *d = conf_watchdog(now, self);
	const struct conf_device *was = conf_watchdog(old, self);
	struct watchdog_fault f;

	if (d == NULL || (was != NULL && strcmp(was->path, d->path) == 0) ||
	    watchdog_suitable(watchdog_system(), watchdog_path(d), &f))
		return;
	snprintf(w->why, sizeof(w->why),
	    "fencing.devices.%s: %.160s; see: clusterd -n", d->name, f.text);
	w->ok = false;
}

/* A mounted volume must keep its disk, driver, mount point and this node. */
static void
check_mounts(const struct conf *old, const struct conf *now, uint16_t self,
    struct revision_msg *w)
{
	const struct conf_fs *fs, *n;
	struct procfs_volume m;

	for (fs = old->fs; w->ok && fs < old->fs + old->nfs; fs++) {
		n = conf_fs_byname(now, fs->name);
		if (!conf_fs_on_node(fs, self) ||
		    !procfs_find_volume(fs->mount,
			fs->driver == SIDE_KERNEL ? VOLUME_KERNEL : VOLUME_GFS,
			&m))
			continue;
		if (n != NULL && conf_fs_on_node(n, self) &&
		    n->driver == fs->driver &&
		    strcmp(n->mount, fs->mount) == 0 &&
		    (strcmp(n->device, fs->device) == 0 ||
			volume_names_device(n->device, m.source)))
			continue;
		snprintf(w->why, sizeof(w->why),
		    "filesystems.%.64s is mounted: first type  umount %.256s",
		    fs->name, fs->mount);
		w->ok = false;
	}
}

/* A new metrics port must be free now. */
static void
check_metrics(const struct conf *old, const struct conf *now,
    struct revision_msg *w)
{
	char addr[CONF_ADDR_LEN];
	uint16_t port = 0, had = 0;
	int fd;

	(void)conf_listen(old->metrics_listen, addr, &had);
	if (!w->ok || !conf_listen(now->metrics_listen, addr, &port) ||
	    port == had)
		return;
	fd = sock_serve(addr, port);
	if (fd != -1) {
		close(fd);
		return;
	}
	snprintf(w->why, sizeof(w->why),
	    "metrics.listen: %s cannot be used: %s: see  ss -ltnp  or choose "
	    "another port",
	    now->metrics_listen, strerror(errno));
	w->ok = false;
}

/* Without the gateway pacemaker would exit, and leave its resources running. */
static void
check_gateway(const struct parent_setup *s, const struct conf *now,
    struct revision_msg *w)
{
	char program[PATH_MAX];

	if (!w->ok || s->conf->serve == now->serve)
		return;
	if (now->serve == SERVE_NONE && s->gateway_members > 0)
		strlcpy(w->why,
		    "serve: programs use the gateway (see corosync-cpgtool): "
		    "first stop pacemaker, dlm_controld and sbd",
		    sizeof(w->why));
	else if (now->serve != SERVE_NONE &&
	    !proc_beside(GATEWAY_PROGRAM, program))
		snprintf(w->why, sizeof(w->why),
		    "serve: there is no program %.80s: " GATEWAY_INSTALL,
		    program);
	else
		return;
	w->ok = false;
}

/* A rollback could not know whether the services are stopped by then. */
static void
check_services(const struct parent_setup *s, const struct conf *now, bool trial,
    struct revision_msg *w)
{
	if (!trial)
		w->ok = services_may_change(s->conf, now, s->self, s->rundir,
		    s->statedir, w->why, sizeof(w->why));
	else if (!services_are_same(s->conf, now)) {
		strlcpy(w->why,
		    "services cannot change on trial: reload that change "
		    "without --confirm",
		    sizeof(w->why));
		w->ok = false;
	}
}

/*
 * R3 of reload.c, which an older proposer does not check.  Only this machine
 * knows whether a new name with new addresses means another machine.  Both ends
 * of a trial must stay possible, and a node that joins may have missed the
 * steps between two files.
 */
static bool
changes_identity(const struct parent_setup *s, const struct conf *now,
    bool joins, char *why, size_t size)
{
	const struct conf_node *was = conf_node(s->conf, s->self);
	const struct conf_node *n = conf_node(now, s->self);
	struct trial trial;

	if (!joins && trial_find(s->conftext, s->conflen, &trial))
		return false;
	if (!joins && reload_renumbers(s->conf, now, why, size))
		return true;
	if (n == NULL || strcmp(n->name, was->name) == 0 ||
	    !link_host_has_address(was) || link_host_has_address(n))
		return false;
	snprintf(why, size,
	    "the file gives this machine's id to %s, whose addresses it "
	    "lacks, so a fence could hit the wrong machine: give %s another id",
	    n->name, n->name);
	return true;
}

/*
 * conf_prepare.1.  Earlier revisions count too.  vouched: a signed text, or
 * NULL.
 */
static bool
is_trusted(const struct conf_prepare *a, const struct conf *now,
    const struct conf *vouched, char *path, size_t size)
{
	const struct conf *own[REVISIONS_KEPT + 3] = { a->set->conf, vouched };
	struct reload_file f = { .text = NULL };
	const struct revision_file *v;
	char why[512];
	unsigned n = 2;

	(void)reload_load(a->set->conffile, &f, why, sizeof(why));
	own[n++] = f.conf;
	if (conf_trusted(now, own, n, path, size))
		return true;
	for (v = a->kept->v; v < a->kept->v + a->kept->n; v++) {
		memset(&f, 0, sizeof(f));
		f.text = revisions_text(a->kept, v, &f.len);
		if (f.text != NULL)
			(void)reload_load("a revision", &f, why, sizeof(why));
		own[n++] = f.conf;
	}
	return conf_trusted(now, own, n, path, size);
}

/* Quotes the path for sh(1); "" if it is too long. */
static void
shell_word(const char *path, char word[REVISE_FILE])
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyz"
				    "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./+-";
	size_t n = 0;

	for (; *path != '\0' && n + 2 < REVISE_FILE; path++) {
		if (strchr(plain, *path) == NULL && (uint8_t)*path < 0x80)
			word[n++] = '\\';
		word[n++] = *path;
	}
	word[*path == '\0' ? n : 0] = '\0';
}

/*
 * A proposer of this version replaces the command; an older one shows 199
 * bytes.
 */
static void
refuse_untrusted(const struct parent_setup *s, const char *key,
    enum sig_verdict v, struct revision_msg *w)
{
	char cause[80] = "", file[REVISE_FILE];
	const char *fault = v == SIG_NO_SECRET ? sig_secret_fault(s) : NULL;

	if (fault != NULL || v == SIG_WRONG)
		snprintf(cause, sizeof(cause), ", whose " SIG_SECRET " %s",
		    fault != NULL ? fault : "differs");
	else if (v == SIG_OLD)
		strlcpy(cause, ", and was signed for another revision",
		    sizeof(cause));
	shell_word(s->conffile, file);
	if (snprintf(w->why, sizeof(w->why),
		"%s" SIG_UNTRUSTED "%s: first type  scp %s %s:%s", key, cause,
		file, conf_node(s->conf, s->self)->name, file) >= 200 ||
	    file[0] == '\0')
		snprintf(w->why, sizeof(w->why),
		    "%s" SIG_UNTRUSTED "%s: first copy the file to it", key,
		    cause);
	w->ok = false;
}

static void
validate_conf(struct loop *loop, int fd, const void *arg)
{
	const struct conf_prepare *a = arg;
	const struct parent_setup *s = a->set;
	struct revision_msg w = { .what = RW_CHECKED, .number = a->job.number };
	struct reload_file f = { .text = (char *)(uintptr_t)a->job.text,
		.len = a->job.textlen };
	char path[128], why[512];
	struct conf *vouched = NULL;
	struct trial trial;
	struct wbuf conf;

	w.ok = reload_load("cluster.yaml", &f, why, sizeof(why)) &&
	    !changes_identity(s, f.conf, a->job.ok, why, sizeof(why));
	/*
	 * Copy it before the old links are added: a trial's lines are not
	 * signed.
	 */
	if (w.ok && a->verdict >= SIG_CHECK &&
	    (vouched = malloc(sizeof(*vouched))) != NULL)
		*vouched = *f.conf;
	if (w.ok && trial_find(f.text, f.len, &trial) &&
	    !trial_links(&trial, f.conf)) {
		strlcpy(why, "its last line was changed", sizeof(why));
		w.ok = false;
	}
	if (!w.ok) {
		strlcpy(w.why, why, sizeof(w.why));
		answer_and_exit(loop, fd, &w);
	}
	if (conf_node(f.conf, s->self) == NULL) {
		snprintf(w.why, sizeof(w.why),
		    "it is not in the new file: first type  node %s leave",
		    conf_node(s->conf, s->self)->name);
		w.ok = false;
		answer_and_exit(loop, fd, &w);
	}
	if (!is_trusted(a, f.conf, vouched, path, sizeof(path)))
		refuse_untrusted(s, path, a->verdict, &w);
	check_mounts(s->conf, f.conf, s->self, &w);
	check_metrics(s->conf, f.conf, &w);
	if (w.ok && conf_tipc_link(s->conf) == -1)
		w.ok = link_host_usable(f.conf, w.why, sizeof(w.why));
	if (!a->job.ok) /* a node that joins has no choice */
		check_gateway(s, f.conf, &w);
	if (w.ok && !a->job.ok)
		conf_host_options(f.conf, s->conf, keep_fatal, &w);
	if (w.ok && !a->job.ok)
		w.ok = !fence_disks_refuse(s->conf, f.conf, s->self, w.why,
		    sizeof(w.why));
	if (w.ok && !a->job.ok)
		check_services(s, f.conf, trial_find(f.text, f.len, &trial),
		    &w);
	if (w.ok)
		check_new_watchdog(s->conf, f.conf, s->self, &w);
	if (w.ok)
		check_host(s->conf, f.conf, &w);
	free(vouched);
	if (w.ok && a->verdict != SIG_CHECK &&
	    revisions_pend(a->kept, a->by, f.text, f.len) == -1) {
		snprintf(w.why, sizeof(w.why), "cannot write %.250s: %s",
		    a->kept->dir, strerror(errno));
		w.ok = false;
	}
	wbuf_init(&conf, CONF_PIPE_MAX);
	if (w.ok)
		conf_encode(f.conf, true, &conf);
	w.conf = conf.data;
	w.conflen = conf.len;
	answer_and_exit(loop, fd, &w);
}

/*
 * A pending file becomes a revision; any other text is the newest one already.
 */
static int
write_name(const struct conf_prepare *a)
{
	const struct parent_setup *s = a->set;
	char by[80];

	if (revisions_has(a->kept, revisions_last(a->kept), s->conftext,
		s->conflen))
		return revisions_name(a->kept, a->job.id, a->job.number);
	(void)snprintf(by, sizeof(by), "a start on %s",
	    conf_node(s->conf, s->self)->name);
	if (revisions_pend(a->kept, by, s->conftext, s->conflen) == -1 ||
	    revisions_take(a->kept, a->job.id, a->job.number) == -1)
		return -1;
	revisions_written(a->kept);
	return 0;
}

/*
 * conf_prepare.4.  Whether the new revision replaces one of ours instead of
 * following it, as after a split with two_node.
 */
static bool
is_overruling(const struct conf_prepare *a)
{
	const struct revisions *k = a->kept;

	return k->n > 1 && a->job.number > 0 &&
	    k->v[k->n - 2].agreed >= a->job.number;
}

/* conf_prepare.3 */
static void
write_both(struct loop *loop, int fd, const void *arg)
{
	const struct conf_prepare *a = arg;
	const struct parent_setup *s = a->set;
	struct revision_msg w = { .what = RW_TAKEN, .number = a->job.number };

	if (sig_keep(s, a->kept->dir, s->conftext,
		trial_len(s->conftext, s->conflen), a->sig) == -1)
		log_warn("%s: cannot store the signature of cluster.yaml",
		    a->kept->dir);
	if ((a->same ? write_name(a) :
		       revisions_take(a->kept, a->job.id, a->job.number)) == -1)
		snprintf(w.why, sizeof(w.why), "cannot write %.250s: %s",
		    a->kept->dir, strerror(errno));
	else if (!a->same &&
	    revisions_to_file(a->kept, s->conffile, s->conftext, s->conflen,
		is_overruling(a)) == -1) {
		snprintf(w.why, sizeof(w.why),
		    "cannot write %.250s: %s: fix that, and copy the file from "
		    "another node",
		    s->conffile, strerror(errno));
		log_warnx("%s", w.why);
	} else {
		if (!a->same)
			revisions_written(a->kept);
		w.ok = true;
	}
	answer_and_exit(loop, fd, &w);
}

/* The parent. */

static void
send_refusal(struct conf_prepare *a, enum revision_what what, uint32_t number,
    const char *why)
{
	struct revision_msg w = { .what = what, .number = number };

	strlcpy(w.why, why, sizeof(w.why));
	a->ops->send_engine(a->arg, &w);
}

/* Also frees the job's text, unless that has been taken over. */
static void
forget_job(struct conf_prepare *a)
{
	if (a->job.text != NULL)
		freezero((void *)(uintptr_t)a->job.text, a->job.textlen);
	memset(&a->job, 0, sizeof(a->job));
	wbuf_free(&a->helper_output);
	wbuf_init(&a->helper_output, WORDS_REVISE_MAX);
}

static void
on_validated(struct conf_prepare *a, const struct revision_msg *w)
{
	struct revision_msg out = *w;
	struct wbuf conf;

	if (a->dropped) {
		revisions_drop(a->kept);
		return;
	}
	wbuf_init(&conf, CONF_PIPE_MAX);
	if (w->ok) {
		a->next.conf = conf_decode(w->conf, w->conflen);
		a->next.text = (char *)(uintptr_t)a->job.text;
		a->next.len = a->job.textlen;
		a->job.text = NULL;
		out.ok = a->next.conf != NULL;
		if (out.ok)
			conf_encode(a->next.conf, false, &conf);
		else
			strlcpy(out.why, "out of memory", sizeof(out.why));
	}
	out.conf = conf.data;
	out.conflen = conf.len;
	a->ops->send_engine(a->arg, &out);
	wbuf_free(&conf);
	if (a->verdict == SIG_CHECK) /* the signature is for a check only */
		reload_forget(&a->next);
}

static void
helper_output(void *arg, const struct msg *m)
{
	struct conf_prepare *a = arg;
	struct revision_msg w;
	bool bad;

	if (m->fd != -1)
		close(m->fd);
	if (!words_revise(&a->helper_output, m, &w, &bad))
		return;
	/* The helper has finished its job. */
	a->job.what = RW_NONE;
	if (w.what == RW_CHECKED)
		on_validated(a, &w);
	else {
		(void)revisions_open(a->kept, a->set->store->path);
		a->ops->written(a->arg);
		a->ops->send_engine(a->arg, &w);
	}
}

static void
on_helper_lost(void *arg, int error)
{
	struct conf_prepare *a = arg;

	ipc_free(a->ipc);
	a->ipc = NULL;
	if (a->job.what == RW_TAKE) {
		(void)revisions_open(a->kept, a->set->store->path);
		send_refusal(a, RW_TAKEN, a->job.number,
		    "the process that writes it has exited: copy the file from "
		    "another node");
	} else if (a->job.what == RW_CHECK && !a->dropped)
		send_refusal(a, RW_CHECKED, a->job.number,
		    "the process that validates it has exited: try again");
	forget_job(a);
}

static void
start_job(struct conf_prepare *a, const char *title,
    void (*run)(struct loop *, int, const void *))
{
	static const struct ipc_ops ops = { .message = helper_output,
		.lost = on_helper_lost };
	int fd = helper_start(title, run, a, &a->pid);

	a->dropped = false;
	if (fd != -1)
		a->ipc = ipc_new(a->loop, fd, PARENT_QUEUE, &ops, a);
	else {
		log_warn("%s", title);
		a->pid = 0;
		on_helper_lost(a, 0);
	}
}

/* Reaps a helper that has answered, since it is about to exit. */
static bool
is_busy(struct conf_prepare *a)
{
	if (a->job.what != RW_NONE)
		return true;
	ipc_free(a->ipc);
	a->ipc = NULL;
	if (a->pid != 0)
		(void)waitpid(a->pid, NULL, 0);
	a->pid = 0;
	forget_job(a);
	return false;
}

static void
start_check(struct conf_prepare *a, const struct revision_msg *w)
{
	char *text;

	if (is_busy(a)) { /* conf_prepare.2 */
		send_refusal(a, RW_CHECKED, w->number,
		    "the last change is still blocked by its disk or an agent: "
		    "try again later");
		return;
	}
	reload_forget(&a->next);
	text = malloc(w->textlen + 1);
	if (text == NULL) {
		send_refusal(a, RW_CHECKED, w->number, "out of memory");
		return;
	}
	memcpy(text, w->text, w->textlen);
	if (w->id != a->set->self || a->by[0] == '\0')
		snprintf(a->by, sizeof(a->by), "a reload on %s",
		    conf_node(a->set->conf, (uint16_t)w->id) == NULL ?
			"another node" :
			conf_node(a->set->conf, (uint16_t)w->id)->name);
	a->job = *w;
	a->job.text = (uint8_t *)text;
	a->job.conf = NULL;
	memcpy(a->sig, w->sig, SIG_LEN);
	a->verdict = sig_verify(a->set, a->kept->dir, text,
	    trial_len(text, w->textlen), w->ok, w->sig);
	start_job(a, "look at cluster.yaml", validate_conf);
}

static void
commit_revision(struct conf_prepare *a, const struct revision_msg *w)
{
	struct parent_setup *s = a->set;

	if (is_busy(a)) {
		send_refusal(a, RW_TAKEN, w->number,
		    "the last change is still blocked by its disk or an agent");
		return;
	}
	a->same = w->ok || a->next.conf == NULL;
	if (a->same)
		memset(a->sig, 0, SIG_LEN);
	if (a->same && s->start.tentative)
		sig_make(s, a->kept->dir, s->conftext, s->conflen, false,
		    a->sig);
	if (!a->same || s->start.tentative)
		conf_start_end(s);
	if (!a->same)
		a->ops->take(a->arg, &a->next);
	reload_forget(&a->next);
	a->by[0] = '\0';
	a->job = *w;
	a->job.text = a->job.conf = NULL;
	start_job(a, "write cluster.yaml", write_both);
}

static void
drop_revision(struct conf_prepare *a)
{
	a->by[0] = '\0';
	a->dropped = a->job.what == RW_CHECK;
	if (a->next.conf != NULL)
		revisions_drop(a->kept);
	reload_forget(&a->next);
}

struct conf_prepare *
conf_prepare_new(struct loop *loop, struct parent_setup *set,
    struct revisions *kept, const struct conf_prepare_ops *ops, void *arg)
{
	struct conf_prepare *a = calloc(1, sizeof(*a));

	if (a == NULL)
		fatal("the configuration");
	a->loop = loop;
	a->set = set;
	a->kept = kept;
	a->ops = ops;
	a->arg = arg;
	wbuf_init(&a->in, WORDS_REVISE_MAX);
	wbuf_init(&a->helper_output, WORDS_REVISE_MAX);
	return a;
}

void
conf_prepare_free(struct conf_prepare *a)
{
	ipc_free(a->ipc);
	forget_job(a);
	wbuf_free(&a->in);
	reload_forget(&a->next);
	free(a);
}

void
conf_prepare_by(struct conf_prepare *a, const char *who)
{
	strlcpy(a->by, who, sizeof(a->by));
}

void
conf_prepare_wrote(struct conf_prepare *a, const char *text, size_t len)
{
	trial_id(a->wrote, text, len);
}

/* conf_prepare.5 */
static bool
is_edit(const struct conf_prepare *a, const char *text, size_t len)
{
	const struct parent_setup *s = a->set;
	const struct revision_file *last = revisions_last(a->kept);
	struct reload_file f = { .text = NULL };
	char why[512];
	uint8_t id[TRIAL_ID];
	bool edit;

	trial_id(id, text, len);
	if (conf_prepare_writes(a) || memcmp(id, a->wrote, TRIAL_ID) == 0 ||
	    (len == trial_len(s->conftext, s->conflen) &&
		memcmp(text, s->conftext, len) == 0))
		return false;
	edit = reload_load(s->conffile, &f, why, sizeof(why)) &&
	    (last == NULL || !last->begun ||
		!revisions_has(a->kept,
		    revisions_find(a->kept, last->number - 1), f.text,
		    f.len)) &&
	    trial_len(f.text, f.len) == len && memcmp(f.text, text, len) == 0;
	reload_forget(&f);
	return edit;
}

void
conf_prepare_sig(const struct conf_prepare *a, const char *text, size_t len,
    struct revision_msg *w)
{
	const struct parent_setup *s = a->set;
	const char *fault = sig_secret_fault(s);
	char secret[REVISE_FILE];

	len = trial_len(text, len);
	if (w->what == RW_TEXT && s->start.tentative) {
		sig_make(s, a->kept->dir, text, len, false, w->sig);
		return;
	}
	if (!is_edit(a, text, len)) {
		sig_find(a->kept->dir, text, len, w->sig);
		strlcpy(w->why,
		    "only an edit is signed: make this change in cluster.yaml, "
		    "then reload",
		    sizeof(w->why));
		return;
	}
	sig_make(s, a->kept->dir, text, len, !w->ok, w->sig);
	shell_word(s->conffile, w->file);
	shell_word(s->secretfile == NULL ? "" : s->secretfile, secret);
	if (w->file[0] == '\0' || secret[0] == '\0' || strlen(secret) > 70)
		strlcpy(w->why,
		    "(they need a copy of cluster.yaml, or all nodes the "
		    "same " SIG_SECRET ": see cluster.yaml(5))",
		    sizeof(w->why));
	else if (fault == NULL)
		snprintf(w->why, sizeof(w->why),
		    "(or copy %s in the same way, once: a node that has it "
		    "needs no copy of the file)",
		    secret);
	else
		snprintf(w->why, sizeof(w->why),
		    "(no copy is needed if all nodes have the same " SIG_SECRET
		    ", which %s here: copy it from a node, or make it with  "
		    "(umask 077; head -c 32 /dev/urandom >%s)  and copy it to "
		    "all)",
		    fault, secret);
}

void
conf_prepare_message(struct conf_prepare *a, const struct msg *m)
{
	struct revision_msg w;
	bool bad, all = words_revise(&a->in, m, &w, &bad);

	if (!all && !bad)
		return;
	if (all && w.what == RW_CHECK)
		start_check(a, &w);
	else if (all && w.what == RW_TAKE)
		commit_revision(a, &w);
	else if (all && w.what == RW_DROP)
		drop_revision(a);
	else if (all && w.what == RW_SWITCH)
		a->ops->exchange(a->arg, w.ok);
	else
		log_warnx("engine: malformed message about cluster.yaml");
	wbuf_free(&a->in);
	wbuf_init(&a->in, WORDS_REVISE_MAX);
}

void
conf_prepare_end(struct conf_prepare *a)
{
	wbuf_reset(&a->in);
	drop_revision(a);
}

bool
conf_prepare_writes(const struct conf_prepare *a)
{
	return a->job.what == RW_TAKE;
}

void
conf_prepare_name(const struct conf_prepare *a, struct revision_msg *w)
{
	const struct revision_file *last = revisions_last(a->kept);

	if (conf_prepare_writes(a)) {
		w->id = a->job.id;
		w->number = a->job.number;
	} else if (last != NULL && !a->set->start.tentative) {
		w->id = last->epoch;
		w->number = last->agreed;
	}
}

void
conf_prepare_reap(struct conf_prepare *a)
{
	if (a->pid != 0 && waitpid(a->pid, NULL, WNOHANG) == a->pid)
		a->pid = 0;
}
