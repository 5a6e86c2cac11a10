/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Each text is parsed by a new process.  It answers with a struct conf_errors
 * and, if the text is valid, its conf_encode().  The caller trusts neither.
 */

#include <sys/wait.h>

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "conf_parser.h"
#include "config/conf_load.h"
#include "config/conf_pipe.h"
#include "process/proc.h"
#include "process/sandbox.h"

#define SILENT_MS 10000

struct text {
	const char *data;
	size_t len;
};

static struct {
	uid_t uid;
	gid_t gid;
} parser;

static void
run_parser(const void *arg, int fd)
{
	static struct conf_errors errs;
	const struct text *t = arg;
	struct conf *c;
	struct wbuf w;
	ssize_t n;

	if (proc_keep(fd, -1, -1) == -1)
		_exit(1);
	for (int i = 0; i < PROC_FD; i++)
		close(i);
	setproctitle("parser");
	proc_become(parser.uid, parser.gid);
	proc_die_with_parent();
	if (sandbox_pipe(PROC_FD) == -1)
		_exit(1);
	conf_parse_by(NULL);
	c = conf_parse(t->data, t->len, &errs);
	wbuf_init(&w, sizeof(errs) + CONF_PIPE_MAX);
	wbuf_bytes(&w, &errs, sizeof(errs));
	if (c != NULL)
		conf_encode(c, true, &w);
	for (size_t at = 0; !w.err && at < w.len; at += (size_t)n) {
		n = write(PROC_FD, w.data + at,
		    MIN(w.len - at, (size_t)CONF_CHUNK));
		if (n == -1)
			_exit(1);
	}
	_exit(w.err);
}

/* Reads until end of file; false on a timeout or too much data. */
static bool
read_answer(int fd, struct wbuf *all)
{
	struct pollfd pfd = { .fd = fd, .events = POLLIN };
	uint8_t piece[CONF_CHUNK];
	ssize_t n;

	do {
		n = poll(&pfd, 1, SILENT_MS);
		if (n == 0)
			return false;
		if (n > 0)
			n = read(fd, piece, sizeof(piece));
		if (n > 0)
			wbuf_bytes(all, piece, (size_t)n);
	} while (!all->err && (n > 0 || (n == -1 && errno == EINTR)));
	explicit_bzero(piece, sizeof(piece));
	return n == 0;
}

/* Normalises a bool that may hold any byte. */
static void
take_flag(bool *flag)
{
	*flag = *(const uint8_t *)flag != 0;
}

static bool
take_answer(const struct wbuf *all, struct conf_errors *errs, struct conf **c)
{
	if (all->len < sizeof(*errs))
		return false;
	memcpy(errs, all->data, sizeof(*errs));
	if (errs->n > CONF_ERRORS_MAX)
		return false;
	for (struct conf_error *e = errs->e; e < errs->e + CONF_ERRORS_MAX;
	     e++) {
		e->code[sizeof(e->code) - 1] = '\0';
		e->text[sizeof(e->text) - 1] = '\0';
		e->fix[sizeof(e->fix) - 1] = '\0';
		take_flag(&e->hint);
		take_flag(&e->secret);
	}
	if (all->len == sizeof(*errs))
		return errs->nerrors > 0;
	*c = conf_decode(all->data + sizeof(*errs), all->len - sizeof(*errs));
	return *c != NULL;
}

static struct conf *
parse_in_child(const char *data, size_t len, struct conf_errors *errs)
{
	const struct text t = { data, len };
	char why[128] = "it gave no usable answer";
	struct conf *c = NULL;
	bool ok = false;
	struct wbuf all;
	int fd, status = 0;
	pid_t pid = proc_fork(&fd, run_parser, &t);

	wbuf_init(&all, sizeof(*errs) + CONF_PIPE_MAX);
	if (pid == -1)
		strlcpy(why, strerror(errno), sizeof(why));
	else {
		ok = read_answer(fd, &all) && take_answer(&all, errs, &c);
		close(fd);
		(void)kill(pid, SIGKILL);
		while (waitpid(pid, &status, 0) == -1 && errno == EINTR)
			;
	}
	if (all.data != NULL)
		explicit_bzero(all.data, all.cap);
	wbuf_free(&all);
	if (ok)
		return c;
	if (status != 0)
		proc_ended(status, why, sizeof(why));
	memset(errs, 0, sizeof(*errs));
	errs->n = errs->nerrors = 1;
	strlcpy(errs->e[0].code, "E010", sizeof(errs->e[0].code));
	(void)snprintf(errs->e[0].text, sizeof(errs->e[0].text),
	    "the process that parses the file has failed: %s", why);
	return NULL;
}

void
conf_parser_confine(const char *user)
{
	if (geteuid() == 0 && proc_user(user, &parser.uid, &parser.gid) == 0)
		conf_parse_by(parse_in_child);
}
