/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* `cluster facts` about files; see facts.h. */

#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <unistd.h>

#include "config/conf_diff.h"
#include "config/conf_same.h"
#include "config/conf_signature.h"
#include "config/conf_storage.h"
#include "core/view/tolerance.h"
#include "facts.h"
#include "host/disk_queue.h"
#include "host/disk_stack.h"
#include "ipc/watchdog_rules.h"
#include "reload/link_host.h"
#include "selffence/watchdog.h"
#include "yaml_edit.h"

#define FACT_MAX  (2 * PATH_MAX) /* bytes of a line, or of a list's entry */
#define SECOND_US UINT64_C(1000000)

static void
print_clean(FILE *out, const char *s)
{
	char clean[FACT_MAX];

	text_clean(clean, sizeof(clean), s);
	fputs(clean, out);
}

void
facts_print(FILE *out, const char *fmt, ...)
{
	char line[FACT_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	print_clean(out, line);
	fputc('\n', out);
}

void
facts_print_change(FILE *out, const char *path, const char *from,
    const char *to)
{
	facts_print(out, "change=%s: %s -> %s", path,
	    from[0] != '\0' ? from : "(none)", to[0] != '\0' ? to : "(none)");
}

int
facts_flush(struct shell *sh, int ex)
{
	if (fflush(sh->out) == 0 && !ferror(sh->out))
		return ex;
	return shell_error(sh, EX_FAILED, "E_FAILED",
	    "the output cannot be written: %s", strerror(errno));
}

void
facts_print_errors(const struct conf_errors *errs, const char *path,
    const char *text, size_t len)
{
	struct wbuf w;

	wbuf_init(&w, CONF_BYTES_MAX);
	conf_errors_print(errs, path, text, len, &w);
	if (w.len > 0)
		fwrite(w.data, 1, w.len, stderr);
	wbuf_free(&w);
}

int
facts_load_file(struct facts_file *f, const char *path)
{
	f->conf = conf_load(path, &f->errs, &f->text, &f->len);
	if (f->conf != NULL)
		return EX_DONE;
	facts_print_errors(&f->errs, path, f->text, f->len);
	return f->text == NULL ? EX_NO_FILE : EX_BAD_FILE;
}

void
facts_close_file(struct facts_file *f)
{
	conf_free(f->conf);
	freezero(f->text, f->len);
}

/* The normal form. */

/* Commas join scalars, and blanks join lists. */
static void
print_value(FILE *out, const struct ynode *y)
{
	const struct ynode *item;

	if (y->kind == Y_SCALAR)
		print_clean(out, y->text);
	STAILQ_FOREACH(item, &y->items, entry) {
		if (item->index > 0)
			fputc(item->kind == Y_SEQ ? ' ' : ',', out);
		print_value(out, item);
	}
}

static void
print_setting(FILE *out, const struct ynode *y)
{
	const struct ynode *item = STAILQ_FIRST(&y->items);
	const struct ynode *file = ynode_get(y, "file");
	const struct ynode *hidden = ynode_get(y, "hidden");
	char path[YPATH_LEN];

	fprintf(out, "%s=", ynode_path(y, path, sizeof(path)));
	/* Options and nodes may have these names too, but not in flow style. */
	if (y->flow && file != NULL) {
		facts_print(out, "file:%s", file->text);
	} else if (y->flow && hidden != NULL) {
		fputs("hidden:\n", out);
	} else if (y->kind == Y_MAP || (item != NULL && item->kind == Y_MAP)) {
		fputc('\n', out);
		STAILQ_FOREACH(item, &y->items, entry)
			print_setting(out, item);
	} else {
		print_value(out, y);
		fputc('\n', out);
	}
}

static int
print_settings(struct shell *sh, const struct conf *c)
{
	struct yaml_edit normal;
	const struct ynode *y;
	struct wbuf w;
	bool failed;

	wbuf_init(&w, CONF_PRINT_MAX);
	conf_print(c, &w);
	yaml_edit_open(&normal, (const char *)w.data, w.len);
	failed = w.err || normal.failed;
	if (!failed)
		STAILQ_FOREACH(y, &normal.tree.root->items, entry)
			print_setting(sh->out, y);
	yaml_edit_close(&normal);
	wbuf_free(&w);
	return !failed ? EX_DONE :
			 shell_error(sh, EX_FAILED, "E_MEMORY",
			     "the configuration is too large to be listed");
}

/* The text. */

static void
print_extensions(FILE *out, const struct ytree *t)
{
	const struct ynode *y;
	const char *key;

	STAILQ_FOREACH(y, &t->root->items, entry) {
		key = y->key->text;
		if (strncmp(key, "x-", 2) == 0 && conf_name_ok(key) &&
		    y->kind == Y_SCALAR)
			facts_print(out, "%s=%s", key,
			    conf_sounds_secret(key, strlen(key)) ||
				    ynode_is_shared(y) ?
				"hidden:" :
				y->text);
	}
}

static bool
is_at(struct yplace at, const struct conf_error *e)
{
	return at.line == e->line && at.col == e->col && at.used == e->used;
}

static void
print_finding(FILE *out, const struct ytree *t, const struct conf_error *e)
{
	char path[YPATH_LEN] = "the file";
	const struct ynode *y;

	/* The last match is the innermost value. */
	STAILQ_FOREACH(y, &t->all, all)
		if (y->key != NULL ?
			is_at(y->key->at, e) || is_at(ynode_place(y), e) :
			y->parent != NULL && y->parent->kind == Y_SEQ &&
			    is_at(y->at, e))
			ynode_path(y, path, sizeof(path));
	facts_print(out, "%s=%s %s: %s%s%s",
	    e->code[0] == 'W' ? "warning" : "error", e->code, path, e->text,
	    e->fix[0] != '\0' ? "; fix: " : "", e->fix);
}

/* Derived facts. */

/* Is the option the first one that names its file? */
static bool
is_first_use(const struct conf *c, const struct conf_option *o)
{
	for (const struct conf_device *d = c->devices;; d++)
		for (unsigned i = 0; i < d->noptions; i++)
			if (d->options[i].file &&
			    strcmp(d->options[i].value, o->value) == 0)
				return &d->options[i] == o;
}

static void
print_secret_files(FILE *out, const struct conf *c)
{
	const struct conf_option *o;
	char path[PATH_MAX];

	facts_print(out, "secret=%s", c->keyfile);
	snprintf(path, sizeof(path), "%.*s/" SIG_SECRET,
	    (int)(strrchr(c->keyfile, '/') - c->keyfile), c->keyfile);
	if (access(path, F_OK) == 0)
		facts_print(out, "secret=%s", path);
	for (unsigned i = 0; i < c->ndevices; i++)
		for (unsigned k = 0; k < c->devices[i].noptions; k++) {
			o = &c->devices[i].options[k];
			if (o->file && is_first_use(c, o))
				facts_print(out, "secret=%s", o->value);
		}
}

static void
print_unfit(void *out, const struct conf_finding *f)
{
	facts_print(out, "watchdog.unfit=%s; fix: %s", f->text, f->fix);
}

static void
print_watchdog(FILE *out, const struct conf *c, bool here)
{
	uint64_t least = MAX(conf_watchdog_least(c), CONF_WATCHDOG_US), us = 0;

	for (unsigned i = 0; i < c->ndevices; i++) {
		if (c->devices[i].driver != DRIVER_WATCHDOG)
			continue;
		us = MAX(us, c->devices[i].timeout_us);
		if (here)
			watchdog_report(watchdog_system(), c, &c->devices[i],
			    print_unfit, out);
	}
	if (least > WDRULE_MAX_TIMEOUT)
		return;
	us = wdrule_dead_after(us != 0 ? us : least, c->failure_timeout_us);
	fprintf(out, "watchdog.least=%us\nwatchdog.wait=%u s\n",
	    (unsigned)(least / SECOND_US), (unsigned)(us / SECOND_US));
}

/* As for the daemon, the host name counts only if no IP address matches. */
static void
print_self(FILE *out, const struct conf *c)
{
	const struct conf_node *self = link_host_named(c);
	unsigned found = 0;

	for (unsigned i = 0; i < c->nnodes; i++)
		if (link_host_has_address(&c->nodes[i])) {
			self = &c->nodes[i];
			found++;
		}
	if (self != NULL && found <= 1)
		fprintf(out, "self=%s\n", self->name);
}

static void
print_derived(FILE *out, const struct conf *c, bool here)
{
	static const char *const words[] = { "nothing", "volumes", "all" };

	fprintf(out, "survives=%u\n", tolerance_count_file(c));
	for (unsigned i = 0; i < c->nnodes; i++)
		fprintf(out, "frees.%s=%s\n", c->nodes[i].name,
		    words[conf_fence_frees(c, &c->nodes[i], NULL)]);
	fprintf(out, "seconds.silence=%u\nseconds.loss=%u\n",
	    (unsigned)((c->failure_timeout_us + SECOND_US - 1) / SECOND_US),
	    (unsigned)((conf_loss(c) + SECOND_US - 1) / SECOND_US));
	print_watchdog(out, c, here);
	print_secret_files(out, c);
	if (here)
		print_self(out, c);
}

/* The command. */

static int
print_file(struct shell *sh, const char *path, bool here)
{
	struct yaml_edit written;
	struct facts_file f;
	int ex = facts_load_file(&f, path);

	yaml_edit_open(&written, f.text != NULL ? f.text : "", f.len);
	if (ex == EX_DONE)
		ex = print_settings(sh, f.conf);
	if (ex == EX_DONE && !written.failed) {
		print_extensions(sh->out, &written.tree);
		print_derived(sh->out, f.conf, here);
	}
	for (unsigned i = 0; i < f.errs.n; i++)
		print_finding(sh->out, &written.tree, &f.errs.e[i]);
	yaml_edit_close(&written);
	facts_close_file(&f);
	return ex;
}

static void
print_difference(void *out, const struct conf_change *c)
{
	facts_print_change(out, c->path, c->from, c->to);
}

/* Of the nodes that only the first file has. */
static void
print_refusals(FILE *out, const struct conf *c, const struct conf *other)
{
	const struct conf_node *n;
	const char *why;

	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		why = conf_node_needs_stop(c, other, n->id);
		if (why != NULL && conf_node(other, n->id) == NULL)
			facts_print(out,
			    "refused=no reload can add or remove %s, because %s: stop the cluster, and change cluster.yaml on all nodes",
			    n->name, why);
	}
}

static int
print_changes(struct shell *sh, char *const *paths)
{
	struct facts_file from, to = { .conf = NULL };
	int ex = facts_load_file(&from, paths[0]);

	if (ex == EX_DONE)
		ex = facts_load_file(&to, paths[1]);
	if (ex == EX_DONE &&
	    !conf_diff(from.conf, to.conf, print_difference, sh->out))
		ex = shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	if (ex == EX_DONE) {
		print_refusals(sh->out, from.conf, to.conf);
		print_refusals(sh->out, to.conf, from.conf);
	}
	facts_close_file(&from);
	facts_close_file(&to);
	return ex;
}

static int
print_queue_limit(FILE *out, const char *path)
{
	char cause[QUEUE_CAUSE], remedy[QUEUE_REMEDY];

	if (disk_queue_find_limit(NULL, disk_stack_device(path), cause)) {
		disk_queue_advise(cause, remedy);
		facts_print(out, "limit=%s", cause);
		facts_print(out, "remedy=%s", remedy);
	}
	return EX_DONE;
}

int
cmd_facts(struct shell *sh, const struct command *cmd)
{
	char *const *words = cmd->words;
	unsigned n = cmd->nwords;
	int ex;

	if (n == 1 && strcmp(words[0], "--running") == 0)
		ex = facts_print_running(sh);
	else if (n > 1 && strcmp(words[0], "--work") == 0)
		ex = facts_print_work(sh, words + 1, n - 1);
	else if (n > 3 && strstr(words[0], "--guest") == words[0])
		ex = facts_print_guest(sh, words, n);
	else if (n == 3 && strcmp(words[0], "--changes") == 0)
		ex = print_changes(sh, words + 1);
	else if (n == 2 && strcmp(words[0], "--queue") == 0)
		ex = print_queue_limit(sh->out, words[1]);
	else if (n == 1 || (n == 2 && strcmp(words[1], "--here") == 0))
		ex = print_file(sh, words[0], n == 2);
	else
		ex = shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "cluster facts needs FILE [--here], --changes OLD NEW, or "
		    "--running");
	return facts_flush(sh, ex);
}
