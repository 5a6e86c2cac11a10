/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `config edit` edits a private copy of cluster.yaml, shows its differences,
 * and applies it by replacing the file and reloading.
 *
 * config_edit.1  The shell reads, compares and writes the files itself.  No
 *     text or path passes through the engine (conf_prepare.5).
 * config_edit.2  The file is replaced only while it has the text with which
 *     the edit began, and reloaded only after the revision that was compared.
 * config_edit.3  After a refusal the earlier text returns, unless the file has
 *     changed again.  Signals wait until then.
 * config_edit.4  A changed copy is removed only if it is in force for good, or
 *     the user discards it.  Otherwise a message names it.
 */

#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <unistd.h>

#include "base/file.h"
#include "core/common/event.h"
#include "facts.h"
#include "process/command.h"
#include "reload/reload.h"
#include "report.h"

#define COPY_MARK  ".edit-"
#define COPY_END   ".yaml" /* editors choose their mode by it */
#define RELOAD_MS  120000
#define TRIAL_TIME "60s"

enum step {
	STEP_EDIT,
	STEP_REVIEW,
	STEP_ASK,
	STEP_KEEP,  /* the end, with a copy that stays */
	STEP_REMOVE /* the end, without a copy */
};

struct edit {
	struct shell *sh;
	struct places places;
	char copy[PATH_MAX + 32];
	struct facts_file old;	  /* the file at the start */
	struct facts_file now;	  /* the copy at its last review */
	struct facts_file active; /* the configuration in force ... */
	unsigned revision;	  /* ... and its number */
	bool may_apply, may_try;  /* by the differences that were shown */
	unsigned line;		  /* of the first error, or 0 */
	int ex;
};

/* Global, for the signal handler. */
static char saved_notice[PATH_MAX + 80];

static void
exit_on_signal(int sig)
{
	(void)!write(STDERR_FILENO, saved_notice, strlen(saved_notice));
	(void)signal(sig, SIG_DFL);
	(void)raise(sig);
}

static void
load_file(struct facts_file *f, const char *path)
{
	facts_close_file(f);
	f->conf = conf_load(path, &f->errs, &f->text, &f->len);
}

static bool
has_same_text(const struct facts_file *a, const struct facts_file *b)
{
	return a->text != NULL && b->text != NULL && a->len == b->len &&
	    memcmp(a->text, b->text, a->len) == 0;
}

static bool
note_revision(void *arg, const struct cl_field *f, unsigned n)
{
	*(unsigned *)arg = (unsigned)field_num(f, n, "revision");
	return true;
}

/* Only administrators get an answer.  The daemon may have restarted. */
static int
ask_revision(struct shell *sh, unsigned *revision)
{
	int error;

	shell_check_connection(sh);
	if (shell_connect(sh) != EX_DONE)
		return shell_unreachable(sh);
	*revision = 0;
	error = cl_show(sh->cl, "config-history", "", note_revision, revision);
	return error == 0 ? EX_DONE :
			    shell_cl_error(sh, error, cl_show_end(sh->cl));
}

static bool
note_difference(void *arg, const struct cl_field *f, unsigned n)
{
	*(bool *)arg = true;
	return true;
}

/* The file itself is in force, unless it has edits that were not reloaded. */
static int
load_active(struct edit *e)
{
	char path[2 * PATH_MAX];
	bool pending = false;
	int ex = ask_revision(e->sh, &e->revision);

	if (ex != EX_DONE)
		return ex;
	strlcpy(path, e->places.conf, sizeof(path));
	if (cl_show(e->sh->cl, "config-check", "here", note_difference,
		&pending) != 0 ||
	    pending)
		(void)walk_revisions(e->places.state, NULL, NULL, path,
		    sizeof(path));
	load_file(&e->active, path);
	if (e->active.conf != NULL)
		return EX_DONE;
	return shell_error(e->sh, EX_FAILED, "E_FAILED",
	    "the configuration in force cannot be compared, because of %s: %s; "
	    "see: reload --check",
	    path, e->active.errs.e[0].text);
}

/* Names the copies of earlier edits, and removes those that the file has. */
static void
list_old_copies(const struct edit *e)
{
	struct facts_file f = { .conf = NULL };
	char pattern[PATH_MAX + 32];
	struct stat copy, file;
	glob_t found;

	snprintf(pattern, sizeof(pattern), "%s" COPY_MARK "??????" COPY_END,
	    e->places.conf);
	if (stat(e->places.conf, &file) == -1 ||
	    glob(pattern, 0, NULL, &found) != 0)
		return;
	for (char **path = found.gl_pathv; *path != NULL; path++) {
		load_file(&f, *path);
		if (!has_same_text(&f, &e->old))
			text_line(stdout, "another edit is saved in %s", *path);
		else if (stat(*path, &copy) == 0 &&
		    copy.st_mtime < file.st_mtime) /* else it is being edited */
			(void)unlink(*path);
	}
	facts_close_file(&f);
	globfree(&found);
}

/* Beside the file, the copy survives a reboot and is safe from other users. */
static int
make_copy(struct edit *e)
{
	int fd = -1, error;

	load_file(&e->old, e->places.conf);
	if (faccessat(AT_FDCWD, e->places.conf, R_OK | W_OK, AT_EACCESS) == 0 &&
	    e->old.text != NULL) {
		list_old_copies(e);
		snprintf(e->copy, sizeof(e->copy),
		    "%s" COPY_MARK "XXXXXX" COPY_END, e->places.conf);
		fd = mkostemps(e->copy, strlen(COPY_END), O_CLOEXEC);
	}
	if (fd != -1 && file_write_all(fd, e->old.text, e->old.len, 0) == 0) {
		close(fd);
		return EX_DONE;
	}
	error = errno;
	if (fd != -1) {
		close(fd);
		(void)unlink(e->copy);
	}
	return shell_error(e->sh, error == EACCES ? EX_DENIED : EX_FAILED,
	    "E_FAILED", "%s cannot be edited: %s%s", e->places.conf,
	    strerror(error),
	    error == EACCES ? "; you must be able to write it and its "
			      "directory: run the command as root" :
			      "");
}

/* The variables are lines of sh(1), as for git; the path is an argument. */
static enum step
run_editor(struct edit *e)
{
	char script[] = "trap : INT QUIT; umask 077; "
			"eval \"${VISUAL:-${EDITOR:-$(command -v editor || "
			"echo vi)}}\" '\"$@\"'";
	char line[16];
	char *argv[] = { (char[]){ "sh" }, (char[]){ "-c" }, script,
		(char[]){ "clustershell" }, e->line != 0 ? line : e->copy,
		e->line != 0 ? e->copy : NULL, NULL };
	int error, status = 0;
	sigset_t mask;

	snprintf(line, sizeof(line), "+%u", e->line);
	fflush(stdout);
	error = command_run("/bin/sh", argv, &status, &mask);
	(void)chmod(e->copy, 0600);
	if (WIFSIGNALED(status) &&
	    (WTERMSIG(status) == SIGHUP || WTERMSIG(status) == SIGTERM))
		(void)raise(WTERMSIG(status));
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	/* vi also fails after a mistyped command, so the text still counts. */
	e->ex = error == 0 && status == 0 ?
	    EX_DONE :
	    shell_error(e->sh, EX_FAILED, "E_FAILED",
		"the editor has failed; VISUAL or EDITOR selects it");
	return STEP_REVIEW;
}

static bool
has_text(const char *path, const struct facts_file *expected)
{
	struct facts_file f = { .conf = NULL };
	bool same;

	load_file(&f, path);
	same = has_same_text(&f, expected);
	facts_close_file(&f);
	return same;
}

/* config_edit.2 */
static bool
is_file_unchanged(struct edit *e)
{
	if (has_text(e->places.conf, &e->old))
		return true;
	e->ex = shell_error(e->sh, EX_TRY_AGAIN, "E_TRY_AGAIN",
	    "nothing was applied, because another edit or a reload has changed "
	    "%s meanwhile: repeat your changes in a new  config edit",
	    e->places.conf);
	return false;
}

struct preview {
	const struct edit *e;
	unsigned how;
	struct table *rows;
};

static void
add_change(void *arg, const struct conf_change *c)
{
	const struct preview *p = arg;
	const struct cl_field row[] = { text_field("key", c->path),
		text_field("from", c->from), text_field("to", c->to),
		text_field("cost",
		    reload_cost_text(reload_cost(p->e->active.conf,
			p->e->now.conf, p->how, c))) };

	(void)table_row(p->rows, row, NITEMS(row));
}

/* Returns the number of differences, or -1 without memory. */
static int
print_changes(struct edit *e)
{
	struct preview p = { e, 0, table_new() };
	char why[512];
	int n = -1;

	shell_refresh(e->sh);
	p.how = e->sh->quorate ? RELOAD_TOGETHER : 0;
	if (p.rows != NULL &&
	    conf_diff(e->active.conf, e->now.conf, add_change, &p))
		n = (int)table_rows(p.rows);
	if (n > 0)
		text_table(stdout, p.rows, shell_columns());
	table_free(p.rows);
	if (n == -1)
		return n;
	e->may_apply = reload_judge("cluster.yaml", e->active.conf, e->now.conf,
			   p.how, why, sizeof(why)) != RELOAD_REFUSED;
	e->may_try = e->sh->quorate &&
	    reload_needs(e->active.conf, e->now.conf) <= COST_TRIAL;
	if (!e->may_apply)
		text_colored(stdout, COLOR_WARNING, "%s", why);
	return n;
}

/* Warnings are short, and wait until no error is left: a screen is small. */
static void
print_findings(struct edit *e)
{
	struct conf_errors *errs = &e->now.errs;
	struct table *warnings;
	unsigned n = 0;

	e->line = 0;
	if (e->now.conf != NULL) {
		warnings = facts_list_warnings(&e->now);
		config_print_warnings(stdout, warnings);
		table_free(warnings);
		return;
	}
	for (unsigned i = 0; i < errs->n; i++)
		if (errs->e[i].code[0] == 'E')
			errs->e[n++] = errs->e[i];
	errs->n = n;
	e->line = errs->e[0].line;
	facts_print_errors(errs, "cluster.yaml", e->now.text, e->now.len);
}

static enum step
review_copy(struct edit *e)
{
	bool untouched;
	int ex, changes;

	load_file(&e->now, e->copy);
	untouched = has_same_text(&e->now, &e->old);
	e->may_apply = e->may_try = false;
	if (untouched && e->ex != EX_DONE)
		return STEP_REMOVE;
	print_findings(e);
	if (!is_file_unchanged(e))
		return untouched ? STEP_REMOVE : STEP_KEEP;
	ex = e->now.conf == NULL ? EX_BAD_FILE : load_active(e);
	changes = ex == EX_DONE ? print_changes(e) : -1;
	if (changes == 0)
		puts(untouched ? "nothing was changed" :
				 "only comments or the spelling have changed");
	if (changes == 0 && untouched)
		return STEP_REMOVE;
	e->ex = ex == EX_DONE ? EX_UNCONFIRMED : ex;
	return STEP_ASK;
}

/* config_edit.3 */
static enum step
restore_file(struct edit *e)
{
	if (file_replace_unchanged(e->places.conf, e->now.text, e->now.len,
		e->old.text, e->old.len) == 0)
		text_line(stdout, "%s has its earlier text again",
		    e->places.conf);
	else if (errno != ESTALE && has_text(e->places.conf, &e->now)) {
		e->ex = shell_error(e->sh, EX_FAILED, "E_FAILED",
		    "%s keeps your text, which is not in force: %s; see: config diff",
		    e->places.conf, strerror(errno));
		return STEP_KEEP;
	}
	if (!is_file_unchanged(e))
		return STEP_KEEP;
	text_line(stdout, "your text is saved in %s", e->copy);
	return STEP_ASK;
}

/* After any other error, such as a lost quorum, the text may yet commit. */
static bool
is_refusal(int error, const char *text)
{
	return error == EINVAL || strstr(text, "nothing was changed") != NULL;
}

/* time is that of a trial, or "". */
static enum step
replace_and_reload(struct edit *e, const char *time)
{
	char text[1024], arg[64];
	int error;

	if (file_replace_unchanged(e->places.conf, e->old.text, e->old.len,
		e->now.text, e->now.len) == -1) {
		if (errno == ESTALE)
			return is_file_unchanged(e) ? STEP_ASK : STEP_KEEP;
		e->ex = shell_error(e->sh, EX_FAILED, "E_FAILED",
		    "nothing was applied, because %s cannot be replaced: %s",
		    e->places.conf, strerror(errno));
		return restore_file(e); /* the rename may have succeeded */
	}
	snprintf(arg, sizeof(arg), "%u %u %s", e->revision,
	    reload_sum(e->now.text, e->now.len), time);
	error = cl_command(e->sh->cl, "reload-edited", arg, text, sizeof(text),
	    RELOAD_MS);
	if (error == 0) {
		e->ex = EX_DONE;
		text_line(stdout, "%s", text);
		/* A rollback would replace the file. */
		return time[0] == '\0' && has_text(e->copy, &e->now) ?
		    STEP_REMOVE :
		    STEP_KEEP;
	}
	e->ex = shell_cl_error(e->sh, error, text);
	if (is_refusal(error, text))
		return restore_file(e);
	text_line(stdout,
	    "%s has your text, which may be in force; see: config diff",
	    e->places.conf);
	return STEP_KEEP;
}

static enum step
apply_copy(struct edit *e, const char *time)
{
	sigset_t all, mask;
	unsigned revision = 0;
	enum step next;

	if ((e->ex = ask_revision(e->sh, &revision)) != EX_DONE)
		return STEP_ASK;
	if (revision != e->revision) {
		puts(
		    "another reload came first, so the copy is compared again");
		return STEP_REVIEW;
	}
	if (!has_text(e->copy, &e->now)) {
		puts("the copy has changed, so it is compared again");
		return STEP_REVIEW;
	}
	sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, &mask);
	next = replace_and_reload(e, time);
	fflush(stdout);
	(void)sigprocmask(SIG_SETMASK, &mask, NULL);
	return next;
}

static bool
is_choice(const char *answer, const char *word)
{
	return answer[0] != '\0' &&
	    strncasecmp(answer, word, strlen(answer)) == 0;
}

static enum step
ask_choice(struct edit *e)
{
	char answer[24];

	printf("%s%s[e]dit again, [d]iscard, or [q]uit and keep the copy? ",
	    e->may_apply ? "[a]pply, " : "", e->may_try ? "[t]ry, " : "");
	if (!interrupt_or_line(answer, sizeof(answer)) ||
	    is_choice(answer, "quit"))
		return STEP_KEEP;
	if (is_choice(answer, "edit"))
		return STEP_EDIT;
	if (is_choice(answer, "discard")) {
		e->ex = EX_DONE;
		puts("nothing was changed");
		return STEP_REMOVE;
	}
	if (e->may_apply && is_choice(answer, "apply"))
		return apply_copy(e, "");
	if (!e->may_try || !is_choice(answer, "try"))
		return STEP_ASK;
	printf("Roll back without \"config confirm\" after [" TRIAL_TIME "]: ");
	if (!interrupt_or_line(answer, sizeof(answer)))
		return STEP_KEEP;
	return apply_copy(e, answer[0] == '\0' ? TRIAL_TIME : answer);
}

/* config_edit.4 */
static void
run_steps(struct edit *e)
{
	void (*on_hangup)(int), (*on_term)(int);
	enum step step = STEP_EDIT;

	snprintf(saved_notice, sizeof(saved_notice),
	    "\nclustershell: your text is saved in %s\n", e->copy);
	on_hangup = signal(SIGHUP, exit_on_signal);
	on_term = signal(SIGTERM, exit_on_signal);
	interrupt_catch();
	while (step < STEP_KEEP)
		step = step == STEP_EDIT ? run_editor(e) :
		    step == STEP_REVIEW	 ? review_copy(e) :
					   ask_choice(e);
	if (step == STEP_REMOVE)
		(void)unlink(e->copy);
	else
		text_line(stderr, "your text is saved in %s", e->copy);
	interrupt_leave();
	(void)signal(SIGHUP, on_hangup);
	(void)signal(SIGTERM, on_term);
}

/* A path through /proc would not survive a restart of the daemon. */
static void
resolve_path(char path[PATH_MAX])
{
	char real[PATH_MAX];

	if (realpath(path, real) != NULL)
		strlcpy(path, real, PATH_MAX);
}

/* A refusal comes before the user has typed anything. */
static int
check_daemon(struct shell *sh)
{
	struct table *trial;
	int ex = cmd_ask(sh, "trial", "", &trial);

	if (ex == EX_DONE && table_rows(trial) > 0)
		ex = shell_error(sh, EX_TRY_AGAIN, "E_TRY_AGAIN",
		    "cluster.yaml is on trial: first confirm it, or wait for "
		    "its rollback; see: status");
	table_free(trial);
	return ex;
}

int
cmd_config_edit(struct shell *sh, const struct command *cmd)
{
	static struct edit e;

	if (sh->json || !isatty(STDIN_FILENO) || !isatty(STDOUT_FILENO))
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "config edit needs a terminal, and has no JSON: in a "
		    "script, change cluster.yaml, and run  reload");
	if (shell_connect(sh) != EX_DONE)
		return shell_unreachable(sh);
	e = (struct edit){ .sh = sh };
	find_places(sh, &e.places);
	resolve_path(e.places.conf);
	resolve_path(e.places.state);
	if ((e.ex = check_daemon(sh)) == EX_DONE &&
	    (e.ex = ask_revision(sh, &e.revision)) == EX_DONE &&
	    (e.ex = make_copy(&e)) == EX_DONE)
		run_steps(&e);
	facts_close_file(&e.old);
	facts_close_file(&e.now);
	facts_close_file(&e.active);
	return e.ex;
}
