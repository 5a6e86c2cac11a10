/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * At the timeout a node does not roll back by itself: it proposes the rollback
 * to all, as an operator could (conf_commit.c).  If timers decided, three of
 * five nodes could roll back while two had seen a confirmation, and no side
 * would have quorum.
 *
 * The node with the lowest id proposes first.  A node without quorum, or whose
 * proposal is refused, retries.
 */

#include <stdio.h>
#include <time.h>

#include "base/duration.h"
#include "config/conf_pipe.h"
#include "config/conf_confirm.h"
#include "conf_rollback.h"

#define STEP_US	  UINT64_C(300000) /* between nodes */
#define AGAIN_US  UINT64_C(5000000)
#define SELDOM_US UINT64_C(60000000)

struct conf_rollback {
	const struct parent_setup *set;
	const struct revisions *kept;
	void (*back)(void *, const struct reload_file *);
	void *arg;
	struct loop_timer *timer;
	uint64_t pause; /* until the next retry */
};

static uint64_t
node_delay(const struct conf_rollback *t)
{
	int i = conf_node_index(t->set->conf, t->set->self);

	return (uint64_t)MAX(i, 0) * STEP_US;
}

/*
 * Finds the previous text, and returns its number.  A node that was absent gets
 * 0, and leaves the rollback to others.
 */
static unsigned
find_before(const struct conf_rollback *t, struct reload_file *f)
{
	for (unsigned i = t->kept->n; i-- > 0;) {
		f->text = revisions_text(t->kept, &t->kept->v[i], &f->len);
		if (f->text != NULL && conf_rollback_restores(t->set, f))
			return t->kept->v[i].number;
		reload_forget(f);
	}
	return 0;
}

unsigned
conf_rollback_find(const struct conf_rollback *t)
{
	struct reload_file f = { .text = NULL };
	const unsigned number = find_before(t, &f);

	reload_forget(&f);
	return number;
}

static void
is_over(void *arg)
{
	struct conf_rollback *t = arg;
	struct reload_file f = { .text = NULL };
	struct trial trial;

	if (!trial_find(t->set->conftext, t->set->conflen, &trial))
		return;
	if (find_before(t, &f) != 0)
		t->back(t->arg, &f);
	reload_forget(&f);
	loop_timer_set(t->timer, t->pause + node_delay(t));
	t->pause = MIN(2 * t->pause, SELDOM_US);
}

struct conf_rollback *
conf_rollback_new(struct loop *loop, const struct parent_setup *set,
    const struct revisions *kept,
    void (*back)(void *, const struct reload_file *), void *arg)
{
	struct conf_rollback *t = calloc(1, sizeof(*t));

	if (t == NULL)
		return NULL;
	t->set = set;
	t->kept = kept;
	t->back = back;
	t->arg = arg;
	t->timer = loop_timer_new(loop, is_over, t);
	return t;
}

void
conf_rollback_free(struct conf_rollback *t)
{
	loop_timer_free(t->timer);
	free(t);
}

void
conf_rollback_arm(struct conf_rollback *t)
{
	struct trial trial;

	loop_timer_stop(t->timer);
	if (!trial_find(t->set->conftext, t->set->conflen, &trial))
		return;
	t->pause = AGAIN_US;
	loop_timer_set(t->timer,
	    (uint64_t)trial.seconds * 1000000 + node_delay(t));
}

bool
conf_rollback_restores(const struct parent_setup *s,
    const struct reload_file *f)
{
	uint8_t id[TRIAL_ID];
	struct trial trial;

	if (!trial_find(s->conftext, s->conflen, &trial))
		return false;
	trial_id(id, f->text, f->len);
	return memcmp(id, trial.before, TRIAL_ID) == 0;
}

bool
conf_rollback_begin(const struct parent_setup *s, const char *how_long,
    struct reload_file *f, char *why, size_t size)
{
	uint8_t id[TRIAL_ID];
	struct trial trial;
	char path[64];
	struct wbuf w;
	unsigned seconds = duration_parse_seconds(how_long, TRIAL_SECONDS_MAX);

	if (seconds < TRIAL_SECONDS_MIN) {
		snprintf(why, size,
		    "--confirm needs a time from %us to 24h, such as 60s; "
		    "nothing was changed",
		    TRIAL_SECONDS_MIN);
		return false;
	}
	if (!trial_reversible(s->conf, f->conf, path, sizeof(path))) {
		snprintf(why, size,
		    "%s cannot be rolled back automatically: reload without "
		    "--confirm; nothing was changed",
		    path);
		return false;
	}
	trial_id(id, s->conftext, s->conflen);
	wbuf_init(&w, CONF_PIPE_MAX);
	wbuf_bytes(&w, f->text, f->len);
	trial_put(&w, seconds, (uint64_t)time(NULL), id, s->conf, f->conf);
	if (!w.err && trial_find(w.data, w.len, &trial) &&
	    trial_links(&trial, f->conf)) {
		freezero(f->text, f->len);
		f->text = (char *)w.data;
		f->len = w.len;
		return true;
	}
	wbuf_free(&w);
	snprintf(why, size,
	    "there are more than %u old and new links together: change fewer "
	    "at once; nothing was changed",
	    CONF_LINKS_MAX);
	return false;
}

struct conf *
conf_rollback_plain(const struct parent_setup *s)
{
	struct reload_file f = { .len = trial_len(s->conftext, s->conflen) };
	struct conf *conf;
	char why[512];

	f.text = malloc(f.len + 1);
	if (f.text == NULL)
		return NULL;
	memcpy(f.text, s->conftext, f.len);
	(void)reload_load("cluster.yaml", &f, why, sizeof(why));
	conf = f.conf;
	f.conf = NULL;
	reload_forget(&f);
	return conf;
}

bool
conf_rollback_same(const struct parent_setup *s, const struct reload_file *f)
{
	size_t len = trial_len(s->conftext, s->conflen);

	return f->text != NULL && trial_len(f->text, f->len) == len &&
	    memcmp(f->text, s->conftext, len) == 0;
}
