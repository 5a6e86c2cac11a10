/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <errno.h>
#include <grp.h>
#include <stdio.h>

#include "base/log.h"
#include "ipc/proto.h"
#include "config/conf_diff.h"
#include "config/conf_confirm.h"
#include "config/conf_withhold.h"
#include "core/common/cell.h"
#include "core/common/event.h"
#include "reload.h"
#include "conf_prepare.h"
#include "conf_cmd.h"
#include "revisions.h"
#include "conf_rollback.h"
#include "privsep/words.h"

#define ROWS_MAX 10000 /* of one answer */
#define POLL_US	 UINT64_C(2000000)

struct conf_cmd {
	struct parent_setup *set;
	const struct conf_cmd_ops *ops;
	struct revisions kept;
	bool keeps; /* revisions can be stored */
	struct conf_prepare *prepare;
	struct conf_rollback *trials;
	struct loop_timer *timer;
	struct stat seen; /* of the file at its last read */
	enum pending pending;
	uint8_t meaning[REVISION_ID]; /* zeros if it has errors */
	bool alone; /* the engine does not have the active text */
};

/* The active configuration. */

static bool
same_text(const struct parent_setup *s, const char *text, size_t len)
{
	return text != NULL && len == s->conflen &&
	    memcmp(text, s->conftext, len) == 0;
}

static void
name_requester(const struct conf_cmd *r, const char *who, char *by, size_t size)
{
	snprintf(by, size, "%s on %s", who[0] == '\0' ? "SIGHUP" : who,
	    conf_node(r->set->conf, r->set->self)->name);
}

/* Stores the active text.  On failure it is only missing from the history. */
static void
store_revision(struct conf_cmd *r, const char *by)
{
	const struct parent_setup *s = r->set;

	if (revisions_has(&r->kept, revisions_last(&r->kept), s->conftext,
		s->conflen))
		return;
	if (revisions_pend(&r->kept, by, s->conftext, s->conflen) == -1 ||
	    revisions_take(&r->kept, 0, 0) == -1)
		log_warn("%s: this revision of the configuration is not kept",
		    r->kept.dir);
	revisions_written(&r->kept);
}

static void
send_engine(const struct conf_cmd *r, uint32_t type, const void *data,
    size_t len)
{
	struct ipc *engine = r->ops->engine();

	if (engine != NULL && ipc_send(engine, type, 0, data, len, -1) == -1 &&
	    errno != EPIPE)
		log_warn("engine: message %u", type);
}

static void
send_file_state(const struct conf_cmd *r)
{
	struct conf_commit_file f;

	memset(&f, 0, sizeof(f));
	f.pending = (uint8_t)r->pending;
	conf_start_report(r->set, r->meaning, &f);
	send_engine(r, M_CONF_EDITED, &f, sizeof(f));
}

static enum pending
judge_file(const struct conf *running, const struct conf *file)
{
	enum reload_cost cost;

	if (file == NULL)
		return PENDING_ERRORS;
	if (conf_same_meaning(running, file))
		return PENDING_NO;
	cost = reload_needs(running, file);
	if (cost == COST_REFUSED)
		return PENDING_REFUSED;
	if (cost == COST_TRIAL || cost == COST_APART)
		return PENDING_TRIAL;
	return cost == COST_STOP ? PENDING_STOP : PENDING_RELOAD;
}

/* Polls the file for edits that have not been reloaded. */
static void
poll_file(void *arg)
{
	struct conf_cmd *r = arg;
	const char *path = r->set->conffile;
	struct reload_file f = { .text = NULL };
	struct stat st;
	char why[512];
	enum pending was = r->pending;

	loop_timer_set(r->timer, POLL_US);
	if (conf_prepare_writes(r->prepare))
		return;
	if (stat(path, &st) == -1)
		memset(&st, 0, sizeof(st));
	if (st.st_ino == r->seen.st_ino && st.st_size == r->seen.st_size &&
	    memcmp(&st.st_mtim, &r->seen.st_mtim, sizeof(st.st_mtim)) == 0)
		return;
	r->seen = st;
	(void)reload_load(path, &f, why, sizeof(why));
	r->pending = judge_file(r->set->conf, f.conf);
	memset(r->meaning, 0, sizeof(r->meaning));
	if (f.conf != NULL)
		memcpy(r->meaning, f.conf->meaning, sizeof(r->meaning));
	reload_forget(&f);
	if (r->pending != PENDING_NO && was == PENDING_NO)
		log_info("%s: edited, and not in force: see  reload --check",
		    path);
	send_file_state(r);
}

/* An unknown group admits only root, since "no group" would let all observe. */
static void
take_group(gid_t *gid, const char *old, const char *now)
{
	const struct group *gr;

	if (strcmp(old, now) == 0)
		return;
	*gid = (gid_t)-1;
	if (now[0] == '\0')
		return;
	gr = getgrnam(now);
	*gid = gr == NULL ? 0 : gr->gr_gid;
	if (gr == NULL)
		log_warnx("control: the group %s cannot be found, so only root "
			  "has access until clusterd starts again: see  getent "
			  "group %s",
		    now, now);
}

/* Activates f, which may mean the same as the previous text. */
static void
activate_conf(void *arg, struct reload_file *f)
{
	struct conf_cmd *r = arg;
	struct parent_setup *s = r->set;

	freezero(s->conftext, s->conflen);
	s->conftext = f->text;
	s->conflen = f->len;
	f->text = NULL;
	r->alone = false;
	take_group(&s->admin, s->conf->admin_group, f->conf->admin_group);
	take_group(&s->observer, s->conf->observer_group,
	    f->conf->observer_group);
	s->opts.verbose = s->verbose || f->conf->log_level == CONF_LOG_DEBUG;
	r->ops->take(f->conf);
	f->conf = NULL;
	conf_rollback_arm(r->trials);
}

static void
on_file_written(void *arg)
{
	struct conf_cmd *r = arg;

	memset(&r->seen, 0, sizeof(r->seen));
	poll_file(r);
}

static void
switch_conf(void *arg, bool probe)
{
	struct conf_cmd *r = arg;
	struct reload_file f;

	if (!conf_start_switch(r->set, probe, &f))
		return;
	activate_conf(r, &f);
	on_file_written(r);
}

static void
send_revision(void *arg, const struct revision_msg *w)
{
	const struct conf_cmd *r = arg;
	struct ipc *engine = r->ops->engine();

	if (engine != NULL && ipc_conf_send(engine, w) == -1)
		log_warn("engine: cannot send a message about cluster.yaml");
}

static const struct conf_prepare_ops prepare_ops = { .send_engine =
							 send_revision,
	.take = activate_conf,
	.exchange = switch_conf,
	.written = on_file_written };

/*
 * Proposes f to all members, for real or as a dry run; the core answers the
 * client.  after: only as the successor of this node's active text.
 */
static void
propose_conf(const struct conf_cmd *r, const struct word_reload *w,
    const struct reload_file *f, bool real, bool after)
{
	struct revision_msg p = { .what = RW_PROPOSE,
		.id = w->client,
		.number = w->msgid,
		.ok = real };
	uint8_t id[TRIAL_ID] = { 0 };
	struct wbuf text;

	if (after)
		trial_id(id, r->set->conftext, r->set->conflen);
	wbuf_init(&text, CONF_PIPE_MAX);
	wbuf_bytes(&text, id, sizeof(id));
	wbuf_bytes(&text, f->text, f->len);
	conf_prepare_sig(r->prepare, f->text, f->len, &p);
	if (f->conf != NULL)
		memcpy(p.meaning, f->conf->meaning, sizeof(p.meaning));
	p.text = text.data;
	p.textlen = text.len;
	if (text.err)
		log_warnx("no memory to propose cluster.yaml");
	else
		send_revision((void *)(uintptr_t)r, &p);
	if (text.data != NULL)
		explicit_bzero(text.data, text.cap);
	wbuf_free(&text);
}

/* Proposes the rollback of an unconfirmed configuration. */
static void
propose_rollback(void *arg, const struct reload_file *f)
{
	static const struct word_reload no_client = { .client = 0 };
	struct conf_cmd *r = arg;

	conf_prepare_by(r->prepare, "an unconfirmed trial");
	propose_conf(r, &no_client, f, true, true);
}

struct conf_cmd *
conf_cmd_new(struct loop *loop, struct parent_setup *set,
    const struct conf_cmd_ops *ops)
{
	struct conf_cmd *r = calloc(1, sizeof(*r));
	char by[100];

	if (r == NULL)
		fatal("the configuration");
	r->set = set;
	r->ops = ops;
	r->keeps = revisions_open(&r->kept, set->store->path) == 0;
	if (!r->keeps)
		log_warn("%s: revisions of the configuration are not kept, so "
			 "a reload is for this node alone",
		    r->kept.dir);
	r->prepare = conf_prepare_new(loop, set, &r->kept, &prepare_ops, r);
	r->timer = loop_timer_new(loop, poll_file, r);
	r->trials = conf_rollback_new(loop, set, &r->kept, propose_rollback, r);
	if (r->trials == NULL)
		fatal("the configuration");
	name_requester(r, "a start", by, sizeof(by));
	if (!set->start.tentative)
		store_revision(r, by);
	conf_rollback_arm(r->trials);
	poll_file(r);
	return r;
}

void
conf_cmd_free(struct conf_cmd *r)
{
	conf_prepare_free(r->prepare);
	conf_rollback_free(r->trials);
	loop_timer_free(r->timer);
	free(r);
}

/* A node that cannot store revisions takes no part in cluster-wide reloads. */
void
conf_cmd_start(struct conf_cmd *r)
{
	struct revision_msg w = { .what = RW_TEXT,
		.text = (const uint8_t *)r->set->conftext,
		.textlen = r->set->conflen };

	send_file_state(r);
	r->set->start.probes = false;
	r->alone = false;
	if (!r->keeps)
		return;
	conf_prepare_name(r->prepare, &w);
	conf_prepare_sig(r->prepare, r->set->conftext, r->set->conflen, &w);
	send_revision(r, &w);
}

void
conf_cmd_end(struct conf_cmd *r)
{
	conf_prepare_end(r->prepare);
}

void
conf_cmd_reap(struct conf_cmd *r)
{
	conf_prepare_reap(r->prepare);
}

/* Answers to clients. */

struct answer {
	const struct conf_cmd *r;
	const struct word_reload *w;
	unsigned rows;
	unsigned costs;		      /* a bit for each enum reload_cost */
	const struct conf *from, *to; /* of the changes */
};

static void
send_row(struct answer *a, const struct cell *cells, size_t n)
{
	struct wbuf w;

	if (a->rows++ >= ROWS_MAX)
		return;
	wbuf_init(&w, 4096);
	cell_put_reload_row(&w, a->w->client, a->w->msgid, cells, n);
	send_engine(a->r, M_RELOAD_ROW, w.data, w.len);
	wbuf_free(&w);
}

static void
send_result(const struct conf_cmd *r, const struct word_reload *w, bool ok,
    const char *text)
{
	struct wbuf out;

	if (w->client == 0)
		return;
	wbuf_init(&out, 1024);
	wbuf_u64(&out, w->client);
	wbuf_u32(&out, w->msgid);
	wbuf_u8(&out, ok);
	wbuf_str(&out, text);
	send_engine(r, M_RELOADED, out.data, out.len);
	wbuf_free(&out);
}

/* Differences. */

static void
change_row(void *arg, const struct conf_change *c)
{
	struct answer *a = arg;
	enum reload_cost cost = reload_cost(a->from, a->to, a->w->how, c);
	const struct cell row[] = { { "key", STR_OR_NULL(c->path) },
		{ "from", STR_OR_NULL(c->from) }, { "to", STR_OR_NULL(c->to) },
		{ "cost", STR_OR_NULL(reload_cost_text(cost)) } };

	send_row(a, row, NITEMS(row));
	a->costs |= 1U << cost;
}

static void
propose_for(const struct conf_cmd *r, const struct word_reload *w,
    const struct reload_file *f, bool real, bool after)
{
	char by[100];

	name_requester(r, w->who, by, sizeof(by));
	conf_prepare_by(r->prepare, by);
	propose_conf(r, w, f, real, after);
}

static bool
is_on_trial(const struct conf_cmd *r)
{
	struct trial t;

	return trial_find(r->set->conftext, r->set->conflen, &t);
}

/* Monitoring checks often, and only on this node. */
static bool
is_monitoring(const struct word_reload *w)
{
	return strcmp(w->arg, "here") == 0;
}

/* Appends all costs, the highest first.  A stop covers the lower ones. */
static void
append_costs(unsigned costs, char *text, size_t size)
{
	const char *between = "";

	for (enum reload_cost c = COST_REFUSED; c > COST_OPTIONS; c--) {
		if ((costs >> c & 1) == 0)
			continue;
		(void)strlcat(text, between, size);
		(void)strlcat(text, reload_cost_text(c), size);
		if (c >= COST_STOP)
			return;
		between = "; also: ";
	}
	if (between[0] == '\0')
		(void)strlcat(text, reload_cost_text(COST_NONE), size);
}

/*
 * Sends the differences; name is that of to.  Returns false, without a result,
 * if the members should be asked next.
 */
static bool
send_changes(const struct conf_cmd *r, const struct word_reload *w,
    const struct conf *from, const struct conf *to, const char *name)
{
	const bool is_check = name == r->set->conffile && !is_monitoring(w);
	/* An older member refuses a new spelling alone. */
	const bool respelled = is_check && (w->how & RELOAD_TOGETHER) != 0 &&
	    to->new_spelling != 0 && from->new_spelling == 0 && !is_on_trial(r);
	struct answer a = { .r = r, .w = w };
	char text[512];
	bool ok;

	a.from = from;
	a.to = to;
	ok = conf_diff(from, to, change_row, &a);
	if (!ok)
		strlcpy(text, "no memory to compare the files", sizeof(text));
	else if (a.rows == 0 && !respelled)
		snprintf(text, sizeof(text), "%s: nothing in it has changed",
		    name);
	else if (is_check && a.costs >= 1U << COST_REFUSED)
		ok = reload_judge(name, from, to, w->how, text, sizeof(text)) !=
		    RELOAD_REFUSED;
	else if (!is_monitoring(w) && (w->how & RELOAD_TOGETHER) != 0 &&
	    a.costs < 1U << COST_TRIAL && !(is_check && is_on_trial(r)))
		return false;
	else {
		snprintf(text, sizeof(text), "%s: %u change%s; cost: ", name,
		    a.rows, a.rows == 1 ? "" : "s");
		append_costs(a.costs, text, sizeof(text));
		if (is_check && is_on_trial(r))
			(void)strlcat(text, "; the trial must end first",
			    sizeof(text));
		(void)strlcat(text, "; nothing was changed yet", sizeof(text));
	}
	send_result(r, w, ok, text);
	return true;
}

/*
 * Compares the file with the active text; with "here" no other node is asked.
 */
static void
check_file(const struct conf_cmd *r, const struct word_reload *w)
{
	struct reload_file now = { .text = NULL };
	const char *path = r->set->conffile;
	struct conf *old = conf_rollback_plain(r->set);
	char text[512];

	if (!reload_load(path, &now, text, sizeof(text)))
		send_result(r, w, false, text);
	else if (old == NULL)
		send_result(r, w, false, "no memory to compare the files");
	else if (!send_changes(r, w, old, now.conf, path))
		propose_for(r, w, &now, false, false);
	reload_forget(&now);
	conf_free(old);
}

static bool
load_revision(const struct conf_cmd *r, unsigned number, struct reload_file *f,
    char *name, size_t size, char *why, size_t whysize)
{
	const struct revision_file *v = revisions_find(&r->kept, number);

	snprintf(name, size, "revision %u", number);
	if (v != NULL)
		f->text = revisions_text(&r->kept, v, &f->len);
	if (f->text != NULL) {
		f->len = trial_len(f->text, f->len);
		return reload_load(name, f, why, whysize);
	}
	if (v == NULL)
		snprintf(why, whysize, "there is no %s; see: config history",
		    name);
	else
		snprintf(why, whysize, "%s: %s", name, strerror(errno));
	return false;
}

/*
 * The argument is "", "REV" or "REV REV"; a missing REV or 0 is the active
 * text.
 */
static void
diff_revisions(const struct conf_cmd *r, const struct word_reload *w)
{
	struct reload_file a = { .text = NULL }, b = { .text = NULL };
	char text[512] = "no memory to compare the files", name[32];
	unsigned from, to = 0;
	bool ok;

	if (sscanf(w->arg, "%u %u", &from, &to) < 1) {
		check_file(r, w);
		return;
	}
	ok = from == 0 ||
	    load_revision(r, from, &a, name, sizeof(name), text, sizeof(text));
	strlcpy(name, "what is in force", sizeof(name));
	if (ok && to != 0)
		ok = load_revision(r, to, &b, name, sizeof(name), text,
		    sizeof(text));
	if (ok && from == 0)
		ok = (a.conf = conf_rollback_plain(r->set)) != NULL;
	if (ok && to == 0)
		ok = (b.conf = conf_rollback_plain(r->set)) != NULL;
	if (!ok)
		send_result(r, w, false, text);
	else if (!send_changes(r, w, a.conf, b.conf, name))
		send_result(r, w, true, "nothing was changed yet");
	reload_forget(&a);
	reload_forget(&b);
}

static void
send_history(const struct conf_cmd *r, const struct word_reload *w)
{
	struct answer a = { .r = r, .w = w };
	const struct revision_file *v;
	char text[64];

	for (v = r->kept.v; v < r->kept.v + r->kept.n; v++) {
		const struct cell row[] = { { "revision", NUM(v->number) },
			{ "time_us", NUM(v->when * 1000000) },
			{ "by", STR_OR_NULL(v->who) } };

		send_row(&a, row, NITEMS(row));
	}
	snprintf(text, sizeof(text), "the last one is in force%s",
	    r->pending != PENDING_NO ? ", and the file was edited since" : "");
	send_result(r, w, true, text);
}

static bool
send_normal_form(struct answer *a, struct conf *c)
{
	char piece[ROW_TEXT_MAX + 1];
	const struct cell row[] = { { "text", STR(piece) } };
	struct wbuf w;
	bool ok;

	wbuf_init(&w, (size_t)ROWS_MAX * ROW_TEXT_MAX);
	conf_withhold(c, NULL, NULL);
	conf_print(c, &w);
	ok = !w.err;
	for (size_t at = 0; ok && at < w.len; at += ROW_TEXT_MAX) {
		snprintf(piece, sizeof(piece), "%.*s",
		    (int)MIN(w.len - at, (size_t)ROW_TEXT_MAX), w.data + at);
		send_row(a, row, NITEMS(row));
	}
	wbuf_free(&w);
	return ok;
}

/* The argument is a revision, or "" for the active text. */
static void
show_conf(const struct conf_cmd *r, const struct word_reload *w)
{
	const unsigned number = (unsigned)strtonum(w->arg, 1, INT32_MAX, NULL);
	char why[512] = "no memory to print the configuration", name[80];
	struct reload_file f = { .text = NULL };
	struct answer a = { .r = r, .w = w };
	bool ok;

	if (number != 0)
		(void)load_revision(r, number, &f, name, sizeof(name), why,
		    sizeof(why));
	else {
		/* A reload without quorum leaves the text as it was. */
		if ((f.conf = conf_rollback_plain(r->set)) != NULL)
			conf_take_quorum(f.conf, r->set->conf);
		snprintf(name, sizeof(name), "the configuration in force%s",
		    is_on_trial(r) ? " on trial" : "");
	}
	ok = f.conf != NULL && send_normal_form(&a, f.conf);
	send_result(r, w, ok, ok ? name : why);
	reload_forget(&f);
}

/* Changes. */

/* A node that was absent may lack the revision before the trial. */
static void
refuse_on_trial(const struct conf_cmd *r, const struct word_reload *w)
{
	const unsigned before = conf_rollback_find(r->trials);
	char text[256], back[64] = "wait for the end of the trial";

	if (before != 0)
		snprintf(back, sizeof(back), "type  config rollback %u",
		    before);
	snprintf(text, sizeof(text),
	    "nothing was changed, because cluster.yaml is on trial: %sto keep "
	    "it, type  config confirm; to restore the previous one, %s",
	    (w->how & RELOAD_TOGETHER) == 0 ? "first regain quorum; then, " :
					      "",
	    back);
	send_result(r, w, false, text);
}

/* During a trial only a confirmation or a rollback is accepted. */
static void
end_trial(const struct conf_cmd *r, const struct word_reload *w,
    const struct reload_file *f)
{
	if (conf_rollback_same(r->set, f))
		send_result(r, w, true,
		    "nothing in it has changed; it is on trial: to keep it, "
		    "type  config confirm");
	else if ((w->how & RELOAD_TOGETHER) != 0 &&
	    conf_rollback_restores(r->set, f))
		propose_for(r, w, f, true, true);
	else
		refuse_on_trial(r, w);
}

/*
 * If the members cannot switch together, this node applies the quorum settings
 * alone.  Without quorum that makes no revision, and the file stays pending.
 */
static void
change_alone(struct conf_cmd *r, const struct word_reload *w,
    struct reload_file *f, char *text, size_t size)
{
	struct parent_setup *s = r->set;
	char by[100];

	if (r->keeps && (w->how & RELOAD_QUORATE) == 0) {
		if (!conf_same_meaning(s->conf, f->conf))
			strlcat(text, "; with quorum, reload once more", size);
		memcpy(f->conf->meaning, s->conf->meaning, REVISION_ID);
		r->ops->take(f->conf);
		f->conf = NULL;
		return;
	}
	name_requester(r, w->who, by, sizeof(by));
	conf_start_end(s);
	activate_conf(r, f);
	store_revision(r, by);
	r->alone = true;
}

/* write: the text is not in the file yet. */
static void
change_conf(struct conf_cmd *r, const struct word_reload *w,
    struct reload_file *f, const char *name, bool write)
{
	struct parent_setup *s = r->set;
	bool same = same_text(s, f->text, f->len);
	char text[512];
	enum reload how;

	if (is_on_trial(r)) {
		end_trial(r, w, f);
		return;
	}
	how = reload_judge(name, s->conf, f->conf, w->how, text, sizeof(text));
	if (how != RELOAD_REFUSED && (w->how & RELOAD_TOGETHER) != 0 &&
	    (!same || r->alone)) {
		propose_for(r, w, f, true,
		    !r->alone && strcmp(w->what, "reload-edited") == 0);
		return;
	}
	if (how != RELOAD_REFUSED && write &&
	    revisions_to_file(&r->kept, s->conffile, f->text, f->len, false) ==
		-1) {
		snprintf(text, sizeof(text), "%s: %s; nothing was changed",
		    s->conffile, strerror(errno));
		how = RELOAD_REFUSED;
	}
	if (how == RELOAD_REFUSED)
		log_warnx("reload: %s", text);
	else {
		if (write)
			conf_prepare_wrote(r->prepare, f->text, f->len);
		if (!same || how == RELOAD_OTHER)
			change_alone(r, w, f, text, sizeof(text));
		log_info("reload: %s", text);
		on_file_written(r);
	}
	send_result(r, w, how != RELOAD_REFUSED, text);
}

static void
reload_conf(struct conf_cmd *r, const struct word_reload *w)
{
	struct reload_file f = { .text = NULL };
	const struct conf *started = r->set->start.spare.conf;
	const char *path = r->set->conffile;
	char text[512];

	if (reload_load(path, &f, text, sizeof(text))) {
		f.len = trial_len(f.text, f.len);
		/* The file may have been edited again since the start. */
		if (strcmp(w->what, RELOAD_STARTED) != 0 ||
		    (started != NULL && conf_same_meaning(started, f.conf)))
			change_conf(r, w, &f, path, false);
	} else {
		log_warnx("reload: %s", text);
		send_result(r, w, false, text);
	}
	reload_forget(&f);
}

/* Applies the file until the confirmation times out. */
static void
begin_trial(struct conf_cmd *r, const struct word_reload *w)
{
	struct reload_file f = { .text = NULL };
	const char *path = r->set->conffile;
	enum reload how = RELOAD_REFUSED;
	char text[512];

	if (is_on_trial(r)) {
		end_trial(r, w, &f);
		return;
	}
	if ((w->how & RELOAD_TOGETHER) == 0)
		strlcpy(text,
		    "nothing was changed: --confirm needs quorum, and members "
		    "that all have this version of clusterd",
		    sizeof(text));
	else if (reload_load(path, &f, text, sizeof(text))) {
		f.len = trial_len(f.text, f.len);
		if (same_text(r->set, f.text, f.len))
			snprintf(text, sizeof(text),
			    "%s: nothing in it has changed", path);
		/* The old links of a trial would hide a move of addresses. */
		else if (reload_needs(r->set->conf, f.conf) == COST_REFUSED ||
		    conf_rollback_begin(r->set, w->arg, &f, text, sizeof(text)))
			how = reload_judge(path, r->set->conf, f.conf, w->how,
			    text, sizeof(text));
	}
	if (how == RELOAD_REFUSED)
		send_result(r, w, false, text);
	else
		propose_for(r, w, &f, true, true);
	reload_forget(&f);
}

/*
 * config_edit.2: reloads only the text that the shell has written, and only
 * after the revision that it has compared.  The argument is "REVISION SUM TIME";
 * without a time there is no trial.
 */
static void
reload_edited(struct conf_cmd *r, const struct word_reload *w)
{
	const struct revision_file *last = revisions_last(&r->kept);
	struct reload_file f = { .text = NULL };
	struct word_reload rest = *w;
	char expected[32], text[512];
	size_t len;

	(void)reload_load(r->set->conffile, &f, text, sizeof(text));
	len = (size_t)snprintf(expected, sizeof(expected), "%u %u ",
	    last == NULL ? 0 : last->number, reload_sum(f.text, f.len));
	reload_forget(&f);
	if (conf_prepare_writes(r->prepare) ||
	    strncmp(w->arg, expected, len) != 0) {
		snprintf(text, sizeof(text),
		    "nothing was changed, because another change came first, or "
		    "the edit was not of %s",
		    r->set->conffile);
		send_result(r, w, false, text);
		return;
	}
	strlcpy(rest.arg, w->arg + len, sizeof(rest.arg));
	if (rest.arg[0] != '\0')
		begin_trial(r, &rest);
	else
		reload_conf(r, &rest);
}

static void
confirm_trial(struct conf_cmd *r, const struct word_reload *w)
{
	const struct parent_setup *s = r->set;
	const struct reload_file f = { .text = s->conftext,
		.len = trial_len(s->conftext, s->conflen) };

	if (!is_on_trial(r))
		send_result(r, w, false,
		    "nothing is on trial; see: config history");
	else if ((w->how & RELOAD_TOGETHER) == 0)
		send_result(r, w, false,
		    "nothing was changed: this needs quorum; see status");
	else
		propose_for(r, w, &f, true, true);
}

static void
restore_revision(struct conf_cmd *r, const struct word_reload *w)
{
	struct reload_file f = { .text = NULL };
	char text[512], name[32];
	unsigned number = 0;

	(void)sscanf(w->arg, "%u", &number);
	if (load_revision(r, number, &f, name, sizeof(name), text,
		sizeof(text)))
		change_conf(r, w, &f, name, true);
	else
		send_result(r, w, false, text);
	reload_forget(&f);
}

void
conf_cmd_reload(struct conf_cmd *r)
{
	static const struct word_reload signal = { .client = 0 };

	reload_conf(r, &signal);
}

void
conf_cmd_message(struct conf_cmd *r, const struct msg *m)
{
	static const struct {
		const char *what;
		void (*answer)(const struct conf_cmd *,
		    const struct word_reload *);
	} questions[] = {
		{ "config-check", check_file },
		{ "config-diff", diff_revisions },
		{ "config-history", send_history },
		{ "config-show", show_conf },
	};
	struct word_reload w;
	unsigned i;

	if (m->type == M_REVISE) {
		conf_prepare_message(r->prepare, m);
		return;
	}
	if (!words_reload(m, &w)) {
		log_warnx("engine: malformed reload request");
		return;
	}
	for (i = 0; i < NITEMS(questions); i++) {
		if (strcmp(w.what, questions[i].what) == 0) {
			questions[i].answer(r, &w);
			return;
		}
	}
	if (strcmp(w.what, "config-rollback") == 0)
		restore_revision(r, &w);
	else if (strcmp(w.what, "reload-confirm") == 0)
		begin_trial(r, &w);
	else if (strcmp(w.what, "reload-edited") == 0)
		reload_edited(r, &w);
	else if (strcmp(w.what, "config-confirm") == 0)
		confirm_trial(r, &w);
	else
		reload_conf(r, &w);
}
