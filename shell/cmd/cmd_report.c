/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Collects the contents of a `report`.  A part that is unavailable is listed as
 * missing, and the others are still collected.  Anything that may hang runs in
 * a child with a timeout.
 */

#include <sys/stat.h>
#include <sys/utsname.h>
#include <sys/wait.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "base/usage.h"
#include "config/conf.h"
#include "report.h"

enum {
	TIMEOUT_S = 60, /* for each child */
	LOG_BYTES = 8 * 1024 * 1024,
	NOT_RUN = 127
};

/* The queries for each node. */
static const char *const questions[] = { "status", "health", "nodes", "links",
	"timers", "quorum", "quorum options", "provider", "key", "fence",
	"fence history", "fs", "lockspaces", "locks", "plocks", "groups",
	"channels", "levels", "barriers", "kv", "ports", "events", NULL };
static const char *const local_questions[] = { "version", "health", "why lock",
	"config history", NULL };

/*
 * Runs fn in a child, and collects its output.  Returns its exit status, or -1
 * after a timeout.
 */
static int
collect_output(int (*fn)(const void *), const void *arg, struct wbuf *w)
{
	struct pollfd in = { .events = POLLIN };
	time_t end = time(NULL) + TIMEOUT_S;
	int fd[2], status = 0;
	char piece[16384];
	ssize_t n = -1;
	pid_t pid;

	wbuf_init(w, REPORT_MEMBER_MAX);
	if (interrupt_seen() || pipe2(fd, O_CLOEXEC) == -1)
		return NOT_RUN;
	fflush(NULL);
	/* An inherited SIG_IGN would discard the status. */
	(void)signal(SIGCHLD, SIG_DFL);
	pid = fork();
	if (pid == 0) {
		signal(SIGINT, SIG_DFL);
		dup2(fd[1], STDOUT_FILENO);
		dup2(fd[1], STDERR_FILENO);
		status = fn(arg);
		fflush(stdout);
		_exit(status);
	}
	close(fd[1]);
	in.fd = fd[0];
	while (pid != -1 && n != 0 && time(NULL) < end && !interrupt_seen())
		if (poll(&in, 1, 1000) == 1 &&
		    (n = read(fd[0], piece, sizeof(piece))) > 0)
			wbuf_bytes(w, piece, (size_t)n);
	close(fd[0]);
	if (pid == -1)
		return NOT_RUN;
	if (n != 0)
		kill(pid, SIGKILL);
	while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
		continue;
	return WIFEXITED(status) ? WEXITSTATUS(status) : -1;
}

static int
run_program(const void *arg)
{
	char *const *argv = arg;

	execvp(argv[0], argv);
	return NOT_RUN;
}

struct queries {
	const char *socket, *node; /* node NULL: this one */
	const char *const *questions;
	bool json;
};

static int
run_questions(const void *arg)
{
	const struct queries *iv = arg;
	struct shell sh = { .socket = iv->socket,
		.json = iv->json,
		.in_place = true,
		.out = stdout };
	int ex, first = EX_DONE;
	char line[128];

	color_init();
	for (const char *const *q = iv->questions; *q != NULL; q++) {
		if (iv->node == NULL)
			strlcpy(line, *q, sizeof(line));
		else
			snprintf(line, sizeof(line), "@%s %s", iv->node, *q);
		if (!iv->json)
			printf("\n> %s\n", line);
		ex = shell_run(&sh, line);
		/* The exit status of health is its answer. */
		if (first == EX_DONE && strcmp(*q, "health") != 0)
			first = ex;
	}
	return first;
}

/* The daemon's answers. */

static void
put_answers(struct archive_out *a, const char *name, const struct queries *iv)
{
	struct wbuf w;
	int status = collect_output(run_questions, iv, &w);

	if (status != 0 && !iv->json)
		report_missing(a, name, "%s",
		    status == -1 ?
			"its end, because the answers took too long" :
			"some answers; the report gives the reason for each");
	report_put_scrubbed(a, name, &w);
}

static bool
skip_row(void *arg, const struct cl_field *f, unsigned n)
{
	(void)arg;
	(void)f;
	(void)n;
	return true;
}

static void
put_node(struct shell *sh, struct archive_out *a, const char *node)
{
	struct queries iv = { sh->socket, node, questions, false };
	char name[64];
	int error;

	snprintf(name, sizeof(name), "nodes/%s.txt", node);
	strlcpy(sh->at, node, sizeof(sh->at));
	error = shell_show(sh, "status", "", skip_row, NULL);
	sh->at[0] = '\0';
	/* The first version rejects "@NODE", even with its own name. */
	if (error == ENOENT && strcmp(node, sh->node) == 0) {
		iv.node = NULL;
	} else if (error != 0) {
		report_missing(a, name, "%s",
		    sh->cl != NULL && cl_show_end(sh->cl)[0] != '\0' ?
			cl_show_end(sh->cl) :
			strerror(error));
		return;
	}
	put_answers(a, name, &iv);
	iv.json = true;
	snprintf(name, sizeof(name), "nodes/%s.json", node);
	put_answers(a, name, &iv);
}

/* Returns false if the daemon does not answer. */
static bool
put_cluster(struct shell *sh, struct archive_out *a)
{
	const struct queries iv = { sh->socket, NULL, local_questions, false };
	struct table *nodes = table_new();
	const struct cl_field *f;
	int error = ENOMEM;
	unsigned n;

	if (shell_connect(sh) != EX_DONE)
		error = sh->error;
	else if (nodes != NULL)
		error = shell_show(sh, "nodes", "", table_row, nodes);
	if (error != 0) {
		report_missing(a, "the answers of all nodes",
		    "cannot reach clusterd: %s", shell_no_daemon(sh, error));
		table_free(nodes);
		return false;
	}
	shell_refresh(sh);
	put_answers(a, "overview.txt", &iv);
	for (unsigned i = 0; i < table_rows(nodes) && !interrupt_seen(); i++) {
		f = table_get(nodes, i, &n);
		if (conf_name_ok(field_str(f, n, "node")))
			put_node(sh, a, field_str(f, n, "node"));
	}
	table_free(nodes);
	return true;
}

/* Local files. */

/* Reads a file as a string; false on failure. */
static bool
read_text(const char *path, char *text, size_t size)
{
	struct wbuf w;
	bool ok;

	memset(text, 0, size);
	wbuf_init(&w, size);
	ok = report_read(path, size - 2, &w) == 0 && w.len > 0;
	if (ok)
		memcpy(text, w.data, w.len);
	wbuf_free(&w);
	return ok;
}

static void
take_path(char path[PATH_MAX], long long pid, const char *arg)
{
	if (arg[0] == '/')
		strlcpy(path, arg, PATH_MAX);
	else
		snprintf(path, PATH_MAX, "/proc/%lld/cwd/%s", pid, arg);
}

/*
 * Takes the paths from the running daemon's command line, and the log file from
 * the child that writes it.
 */
void
find_places(const struct shell *sh, struct places *p)
{
	char path[PATH_MAX], text[4096], *s, *rest = text;
	const char *socket = sh->socket == NULL ? CL_SOCKET : sh->socket;
	const char *slash = strrchr(socket, '/');
	struct stat st;
	long long pid;

	*p = (struct places){ .conf = "/etc/cluster/cluster.yaml",
		.state = "/var/lib/clusterd" };
	snprintf(path, sizeof(path), "%.*sclusterd.pid",
	    slash == NULL ? 0 : (int)(slash + 1 - socket), socket);
	(void)read_text(path, text, sizeof(text));
	pid = strtoll(text, NULL, 10);
	snprintf(path, sizeof(path), "/proc/%lld/comm", pid);
	if (!read_text(path, text, sizeof(text)) ||
	    strcmp(text, "clusterd\n") != 0)
		return;
	snprintf(path, sizeof(path), "/proc/%lld/cmdline", pid);
	(void)read_text(path, text, sizeof(text));
	for (s = text; *s != '\0'; s += strlen(s) + 1)
		if (s[0] == '-' && s[strlen(s) - 1] == 'f')
			take_path(p->conf, pid, s + strlen(s) + 1);
		else if (s[0] == '-' && s[strlen(s) - 1] == 'S')
			take_path(p->state, pid, s + strlen(s) + 1);
	snprintf(path, sizeof(path), "/proc/%lld/task/%lld/children", pid, pid);
	(void)read_text(path, text, sizeof(text));
	while (p->log[0] == '\0' && (pid = strtoll(rest, &rest, 10)) > 0) {
		snprintf(path, sizeof(path), "/proc/%lld/fd/2", pid);
		if (stat(path, &st) == 0 && S_ISREG(st.st_mode))
			strlcpy(p->log, path, sizeof(p->log));
	}
}

/* The names of revisions begin with their number (revisions.h). */
static int
is_revision(const struct dirent *e)
{
	return strtoll(e->d_name, NULL, 10) > 0;
}

int
walk_revisions(const char *state, void (*visit)(void *, const char *),
    void *arg, char *path, size_t size)
{
	struct dirent **list;
	int n;

	snprintf(path, size, "%s/config", state);
	n = scandir(path, &list, is_revision, versionsort);
	for (int i = 0; i < n; i++) {
		snprintf(path, size, "%s/config/%s", state, list[i]->d_name);
		if (visit != NULL)
			visit(arg, path);
		free(list[i]);
	}
	if (n != -1)
		free(list);
	return n;
}

static void
put_revision(struct archive_out *a, const char *state)
{
	static const char name[] = "last-revision.yaml";
	char path[2 * PATH_MAX];
	int n = walk_revisions(state, NULL, NULL, path, sizeof(path));

	if (n == -1)
		report_missing(a, name, "%s: %s", path, strerror(errno));
	else if (n > 0)
		report_conf(a, name, path);
}

/* Appends the lines that have, or lack, one of the words; frees from. */
static void
filter_lines(struct wbuf *from, const char *const *words, bool with,
    struct wbuf *to)
{
	const uint8_t *line, *nl;
	size_t at, len;
	bool has;

	for (at = 0; at < from->len; at += len) {
		line = from->data + at;
		nl = memchr(line, '\n', from->len - at);
		len = nl == NULL ? from->len - at : (size_t)(nl + 1 - line);
		has = false;
		for (const char *const *w = words; *w != NULL; w++)
			has |= memmem(line, len, *w, strlen(*w)) != NULL;
		if (has == with)
			wbuf_bytes(to, line, len);
	}
	wbuf_free(from);
}

/*
 * The length of a line without what conf_errors_print() may have quoted in it.
 */
static size_t
unquoted_length(const uint8_t *line, size_t len)
{
	static const char *const marks[] = { " | ", " fix: " };
	const uint8_t *p;

	for (unsigned i = 0; i < NITEMS(marks); i++)
		if ((p = memmem(line, len, marks[i], strlen(marks[i]))) != NULL)
			len = (size_t)(p - line) + strlen(marks[i]);
	p = memmem(line, len, ": error E", strlen(": error E"));
	if (p != NULL)
		len = MIN(len, (size_t)(p - line) + strlen(": error E000: "));
	return len;
}

/* Adds a log by report.4, and frees it. */
static void
put_log(struct archive_out *a, const char *name, struct wbuf *log)
{
	const uint8_t *line, *nl;
	size_t at, len, kept;
	struct wbuf w;

	wbuf_init(&w, REPORT_MEMBER_MAX);
	for (at = 0; at < log->len; at += len + 1) {
		line = log->data + at;
		nl = memchr(line, '\n', log->len - at);
		len = nl == NULL ? log->len - at : (size_t)(nl - line);
		kept = unquoted_length(line, len);
		wbuf_bytes(&w, line, kept);
		report_printf(&w, "%s\n", kept < len ? "(withheld)" : "");
	}
	w.err |= log->err;
	wbuf_free(log);
	report_put_scrubbed(a, name, &w);
}

/* Adds the lines with one of the words (NULL: all); false if there are none. */
static bool
put_file(struct archive_out *a, const char *name, const char *path,
    const char *const *words)
{
	static const char *const none[] = { NULL };
	struct wbuf all, some;

	wbuf_init(&all, REPORT_MEMBER_MAX);
	wbuf_init(&some, REPORT_MEMBER_MAX);
	(void)report_read(path, LOG_BYTES, &all);
	filter_lines(&all, words == NULL ? none : words, words != NULL, &some);
	if (some.len == 0)
		return false;
	if (strncmp(name, "logs/", strlen("logs/")) == 0)
		put_log(a, name, &some);
	else
		report_put_scrubbed(a, name, &some);
	return true;
}

/* Returns false if there is no journal, or the user sees no such entry. */
static bool
put_journal(struct archive_out *a, const char *name, const char *const *argv)
{
	/*
	 * The kernel's command line may have the password of an iSCSI root
	 * disk.
	 */
	static const char *const unwanted[] = { "ommand line", NULL };
	struct wbuf all, some;

	if (collect_output(run_program, argv, &all) != 0 || all.len == 0) {
		wbuf_free(&all);
		return false;
	}
	wbuf_init(&some, REPORT_MEMBER_MAX);
	filter_lines(&all, unwanted, false, &some);
	put_log(a, name, &some);
	return true;
}

static void
put_logs(struct archive_out *a, const struct places *p)
{
	static const char *const journal[] = { "journalctl", "-q", "--no-pager",
		"-o", "short-iso-precise", "-n", "20000",
		"_SYSTEMD_UNIT=clusterd.service", "+", "UNIT=clusterd.service",
		"+", "SYSLOG_IDENTIFIER=clusterd",
		"SYSLOG_IDENTIFIER=clusterd-kdlm",
		"SYSLOG_IDENTIFIER=mount.gfs", NULL };
	/* Include earlier boots, since a fenced node has rebooted. */
	static const char *const kernel[] = { "journalctl", "-q", "--no-pager",
		"-o", "short-iso-precise", "-n", "5000", "_TRANSPORT=kernel",
		NULL };
	static const char *const ours[] = { " clusterd[", " clusterd-kdlm[",
		" mount.gfs[", NULL };
	bool some = put_journal(a, "logs/journal", journal);

	some |= put_file(a, "logs/syslog", "/var/log/syslog", ours);
	some |= put_file(a, "logs/messages", "/var/log/messages", ours);
	some |= put_file(a, "logs/clusterd", p->log, NULL);
	if (!some)
		report_missing(a, "the log of clusterd",
		    "this user finds none in the journal, /var/log/syslog or "
		    "/var/log/messages");
	if (!put_journal(a, "logs/kernel", kernel))
		report_missing(a, "logs/kernel",
		    "journalctl shows this user no such entries");
}

/* Only the daemon decodes these files, but strings(1) shows their text. */
static void
put_history(struct archive_out *a, const char *state)
{
	static const char *const files[] = { "events", "fences" };
	char path[PATH_MAX + 8], name[32];

	for (unsigned i = 0; i < NITEMS(files); i++) {
		snprintf(path, sizeof(path), "%s/%s", state, files[i]);
		snprintf(name, sizeof(name), "state/%s", files[i]);
		if (!put_file(a, name, path, NULL))
			report_missing(a, name,
			    "%s is empty, or cannot be read", path);
	}
}

static void
put_readme(struct archive_out *a)
{
	const struct cl_field *f;
	struct utsname u = { 0 };
	struct wbuf w;
	char now[64];
	unsigned n;

	(void)uname(&u);
	text_time(now, sizeof(now), (uint64_t)time(NULL) * 1000000);
	wbuf_init(&w, REPORT_MEMBER_MAX);
	report_printf(&w,
	    "Report of clustershell %s, made on %s at %s\n%s %s %s\n",
	    build_version, u.nodename, now, u.sysname, u.release, u.machine);
	for (unsigned i = 0; i < table_rows(a->missing); i++) {
		f = table_get(a->missing, i, &n);
		report_printf(&w, "missing: %s: %s\n", field_str(f, n, "what"),
		    field_str(f, n, "why"));
	}
	report_put(a, "README", &w);
}

static void
collect_report(struct shell *sh, struct archive_out *a, const char *conf)
{
	static const char *const volumes[] = { " fuse.gfs ", " fuseblk.gfs ",
		" gfs2 ", NULL };
	struct places p;

	find_places(sh, &p);
	report_conf(a, "cluster.yaml", conf != NULL ? conf : p.conf);
	put_revision(a, p.state);
	if (!put_cluster(sh, a))
		put_history(a, p.state);
	put_logs(a, &p);
	(void)put_file(a, "mountinfo", "/proc/self/mountinfo", volumes);
	put_readme(a);
}

static void
print_written(struct shell *sh, const char *path, const struct table *missing)
{
	struct cl_field file = { .type = CL_F_STR, .name = "file" };
	const struct cl_field *f;
	struct table *t;
	unsigned n;

	if (sh->json) {
		strlcpy(file.str, path, sizeof(file.str));
		t = table_new();
		if (t != NULL && table_row(t, &file, 1))
			json_tables(sh->out, sh, "report", t, "missing",
			    missing);
		table_free(t);
		return;
	}
	for (unsigned i = 0; i < table_rows(missing); i++) {
		f = table_get(missing, i, &n);
		text_colored(sh->out, COLOR_WARNING, "missing: %s: %s",
		    field_str(f, n, "what"), field_str(f, n, "why"));
	}
	text_line(sh->out, "the report is in %s", path);
}

static void
name_archive(struct archive_out *a, const char *given, char path[PATH_MAX])
{
	time_t now = time(NULL);
	struct stat st;
	struct tm tm;

	strftime(a->folder, sizeof(a->folder), "clusterd-report-%Y%m%dT%H%M%SZ",
	    gmtime_r(&now, &tm));
	if (given == NULL)
		snprintf(path, PATH_MAX, "%s.tar", a->folder);
	else if (stat(given, &st) == 0 && S_ISDIR(st.st_mode))
		snprintf(path, PATH_MAX, "%s/%s.tar", given, a->folder);
	else
		strlcpy(path, given, PATH_MAX);
}

int
cmd_report(struct shell *sh, const struct command *cmd)
{
	char *const *words = cmd->words;
	const char *conf = NULL, *given = NULL;
	struct archive_out a = { 0 };
	char path[PATH_MAX];
	int error;

	for (unsigned i = 0; i < cmd->nwords; i++)
		if (strcmp(words[i], "-f") == 0 && i + 1 < cmd->nwords)
			conf = words[++i];
		else if (words[i][0] != '-' && given == NULL)
			given = words[i];
		else
			return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
			    "usage: report [-f cluster.yaml] [archive]");
	name_archive(&a, given, path);
	a.missing = table_new();
	if (a.missing == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	a.fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	error = a.fd == -1 ? errno : 0;
	if (error == 0) {
		wbuf_init(&a.secrets, REPORT_MEMBER_MAX);
		interrupt_catch();
		collect_report(sh, &a, conf);
		error = report_close(&a);
		if (interrupt_seen())
			error = EINTR;
		interrupt_leave();
		wbuf_free(&a.secrets);
		if (error != 0)
			(void)unlink(path);
	}
	if (error == 0)
		print_written(sh, path, a.missing);
	table_free(a.missing);
	if (error == EINTR)
		return shell_error(sh, EX_FAILED, "E_INTERRUPTED",
		    "interrupted: no report was written");
	if (error != 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "cannot write %s: %s; for another place, type: report FILE",
		    path, strerror(error));
	return EX_DONE;
}
