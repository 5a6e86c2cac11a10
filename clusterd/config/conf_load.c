/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * From a file to a configuration: read, tree, walk, checks.  Every step adds
 * to one report; a configuration comes out only if no error is in it.
 *
 * What the file names runs as root.  So it, and the folders that lead to it and
 * to the agents, are for root alone to change.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/small_file.h"
#include "conf_load.h"
#include "conf_path.h"
#include "conf_yaml.h"

/* A finding may name a valid value that an alias has also made a password. */
static void
withhold_secret(const struct conf *c, const struct ynode *y, char *text)
{
	const struct conf_option *o;

	if (y->kind != Y_SCALAR || y->text[0] == '\0' || !ynode_is_shared(y))
		return;
	for (unsigned i = 0; i < c->ndevices; i++)
		for (unsigned k = 0; k < c->devices[i].noptions; k++) {
			o = &c->devices[i].options[k];
			if (!conf_option_secret(o->name) ||
			    strcmp(o->value, y->text) != 0)
				continue;
			for (char *p = text; (p = strstr(p, y->text)) != NULL;
			     p += strlen(y->text))
				memset(p, '.', strlen(y->text));
		}
}

/* A finding of conf_check() knows a path; here it gets a place. */
static void
place_finding(void *arg, const struct conf_finding *f)
{
	struct walk *w = arg;
	struct ynode *y, *other = NULL;
	struct conf_error *e;
	bool exact, other_exact = false;

	y = ynode_find(w->root, f->path, &exact);
	if (f->other[0] != '\0')
		other = ynode_find(w->root, f->other, &other_exact);
	if (!exact && other_exact) {
		/* A default clashes with what is written. */
		y = other;
		other_exact = false;
	}
	if (other_exact)
		e = report_add(w->r, f->code, ynode_place(y), "%s (line %u)",
		    f->text,
		    MAX(ynode_place(other).line, ynode_place(other).used));
	else
		e = report_add(w->r, f->code, ynode_place(y), "%s", f->text);
	e->secret = strcmp(f->code, "W084") == 0;
	if (f->fix[0] != '\0')
		report_fix(e, "%s", f->fix);
	if (!e->secret)
		withhold_secret(w->c, y, e->text);
}

/*
 * With errors so far, conf_check() still compares what is there, but leaves
 * out what needs the whole.
 */
static void
walk_tree(struct ytree *t, struct conf *c, struct report *r)
{
	static const struct yplace top = { 1, 1, 2, 0 };
	struct walk w = { c, r, t->root };
	struct conf_error *e;

	if (t->root == NULL) {
		e = report_add(r, "E009", top, "the file has no keys");
		report_fix(e,
		    "cluster, nodes and fencing are required; see "
		    "cluster.yaml(5)");
		return;
	}
	schema_walk(&w);
	/* The checks below would only repeat this one in other words. */
	if (t->root->kind != Y_MAP)
		return;
	addr_check(&w);
	conf_check(c, r->nerrors > 0, place_finding, &w);
}

static struct conf *(*elsewhere)(const char *, size_t, struct conf_errors *);

void
conf_parse_by(
    struct conf *(*parser)(const char *, size_t, struct conf_errors *))
{
	elsewhere = parser;
}

/* The report is large and lives on the heap for this call only. */
struct conf *
conf_parse(const char *text, size_t len, struct conf_errors *errs)
{
	struct report *r;
	struct ytree t;
	struct conf *c;
	bool bad;

	if (elsewhere != NULL)
		return elsewhere(text, len, errs);
	memset(errs, 0, sizeof(*errs));
	r = calloc(1, sizeof(*r));
	c = conf_new();
	if (r == NULL || c == NULL) {
		free(r);
		conf_free(c);
		errs->n = errs->nerrors = 1;
		strlcpy(errs->e[0].code, "E010", sizeof(errs->e[0].code));
		strlcpy(errs->e[0].text, "out of memory",
		    sizeof(errs->e[0].text));
		return NULL;
	}
	if (ytree_load(&t, text, len, r))
		walk_tree(&t, c, r);
	ytree_free(&t);
	bad = r->nerrors > 0;
	c->new_spelling = r->new_spelling;
	report_finish(r, errs);
	free(r);
	if (bad) {
		conf_free(c);
		return NULL;
	}
	/* What the decoder refuses must never come from a file. */
	ASSERT(conf_valid(c));
	conf_hash(c);
	return c;
}

/* The whole file, or one byte more than the limit; NULL with errno. */
static char *
read_file(const char *path, size_t *len)
{
	char *buf = malloc(CONF_BYTES_MAX + 1);
	ssize_t n = buf == NULL ?
	    -1 :
	    small_file_read(path, O_NOCTTY, buf, CONF_BYTES_MAX + 1);
	int saved = errno;

	*len = n == -1 ? 0 : (size_t)n;
	if (n != -1)
		return buf;
	free(buf);
	errno = saved;
	return NULL;
}

/* Before all others, of which the last may have to go. */
static void
add_first(struct conf_errors *errs, const char *code, const char *text,
    const char *fix)
{
	struct conf_error *e = errs->e;

	if (errs->n == CONF_ERRORS_MAX)
		errs->dropped++;
	else
		errs->n++;
	memmove(e + 1, e, (errs->n - 1) * sizeof(*e));
	memset(e, 0, sizeof(*e));
	strlcpy(e->code, code, sizeof(e->code));
	strlcpy(e->text, text, sizeof(e->text));
	strlcpy(e->fix, fix, sizeof(e->fix));
	errs->nerrors += code[0] == 'E';
}

/*
 * Returns the name of the flaw in a message, or NULL if the flaw does not count.
 * what names the directories of an agent; it is "" for the configuration.
 */
static const char *
name_flaw(const struct path_flaw *flaw, const char *what)
{
	if (S_ISDIR(flaw->st.st_mode))
		return what[0] == '\0' ? flaw->path : what;
	return S_ISREG(flaw->st.st_mode) && what[0] == '\0' ? "the file" : NULL;
}

/* Judges the real path of a file; false: it was refused. */
static bool
guard_way(const char *path, const char *what, struct conf_errors *errs)
{
	char real[PATH_MAX], text[PATH_MAX + 100], fix[PATH_MAX + 20];
	struct path_flaws f;
	const char *name;

	if (realpath(path, real) == NULL)
		return true;
	(void)path_find_flaws(real, geteuid(), &f);
	if ((name = name_flaw(&f.writable, what)) != NULL) {
		snprintf(text, sizeof(text),
		    "users other than root can write %s (mode %04o), and so "
		    "decide what runs as root",
		    name, (unsigned)(f.writable.st.st_mode & 07777));
		snprintf(fix, sizeof(fix), "chmod go-w %s", f.writable.path);
		add_first(errs, "E081", text, fix);
		return false;
	}
	/* One is enough: a user's files lie in his folder. */
	if ((name = name_flaw(&f.foreign, what)) != NULL &&
	    strcmp(errs->e[0].code, "W082") != 0) {
		snprintf(text, sizeof(text),
		    "user %u owns %s, and so decides what runs as root",
		    (unsigned)f.foreign.st.st_uid, name);
		snprintf(fix, sizeof(fix), "chown root %s", f.foreign.path);
		add_first(errs, "W082", text, fix);
	}
	return true;
}

/* A link can be replaced where it stands, too. */
static bool
guard_link(const char *path, struct conf_errors *errs)
{
	const char *slash = strrchr(path, '/');
	char dir[PATH_MAX] = ".";
	struct stat st;

	if (lstat(path, &st) == -1 || !S_ISLNK(st.st_mode))
		return true;
	if (slash != NULL)
		snprintf(dir, sizeof(dir), "%.*s", (int)(slash - path) + 1,
		    path);
	return guard_way(dir, "", errs);
}

/* Finds an agent or a provider, as run_find() does. */
static bool
find_program(const char *name, char path[PATH_MAX])
{
	static const char *const folders[] = { "/usr/sbin", "/usr/local/sbin",
		"/usr/libexec/clusterd" };

	strlcpy(path, name, PATH_MAX);
	for (size_t i = 0; path[0] != '/' && i < NITEMS(folders); i++) {
		snprintf(path, PATH_MAX, "%s/%s", folders[i], name);
		if (access(path, F_OK) == -1)
			strlcpy(path, name, PATH_MAX);
	}
	return path[0] == '/';
}

/* Only a warning: the cluster cannot do without its agents and its provider. */
static void
warn_program(const char *name, struct conf_errors *errs)
{
	char path[PATH_MAX], why[200], text[PATH_MAX];
	struct path_flaws f;

	if (name[0] == '\0' || strcmp(errs->e[0].code, "W082") == 0 ||
	    !find_program(name, path) ||
	    !path_find_flaws(path, geteuid(), &f) ||
	    !path_describe_flaw(&f, why, sizeof(why)))
		return;
	/* run_find() refuses such a file, and W045 or W065 says so. */
	if (S_ISREG(f.foreign.st.st_mode) || S_ISREG(f.writable.st.st_mode))
		return;
	snprintf(text, sizeof(text),
	    "another user can replace the program %s: %s",
	    strrchr(path, '/') + 1, why);
	add_first(errs, "W082", text,
	    "let only root change the program, and each directory and link on its path");
}

/* The file of an agent is looked at whenever it runs. */
static bool
guard_agent(const struct conf_device *d, struct conf_errors *errs)
{
	char path[PATH_MAX], what[CONF_NAME_MAX + 40];

	snprintf(what, sizeof(what), "the directory of the agent of %s",
	    d->name);
	if (find_program(d->agent, path) && !guard_way(path, what, errs))
		return false;
	warn_program(d->agent, errs);
	return true;
}

static bool
guard_all(const char *path, const struct conf *c, struct conf_errors *errs)
{
	bool ok = guard_way(path, "", errs) && guard_link(path, errs);

	for (unsigned i = 0; c != NULL && ok && i < c->ndevices; i++)
		ok = guard_agent(&c->devices[i], errs);
	if (c != NULL && ok && c->provider.kind == PROVIDER_RUN)
		warn_program(c->provider.args[0], errs);
	return ok;
}

/* At the start the key is looked at when it is read; -n does not read it. */
static bool
guard_key(const char *path, struct conf_errors *errs)
{
	char text[sizeof(errs->e[0].text)], fix[sizeof(errs->e[0].fix)];
	struct stat st;

	if (stat(path, &st) == -1 || (st.st_mode & (S_IRWXG | S_IRWXO)) == 0)
		return true;
	snprintf(text, sizeof(text),
	    "others can read or write the cluster key %s (mode %04o)", path,
	    (unsigned)(st.st_mode & 07777));
	snprintf(fix, sizeof(fix), "chmod 600 %s", path);
	add_first(errs, "E081", text, fix);
	return false;
}

/* The text stays with the caller, for conf_errors_print(). */
struct conf *
conf_load(const char *path, struct conf_errors *errs, char **text, size_t *len)
{
	struct conf_error *e;
	struct conf *c;

	*text = read_file(path, len);
	if (*text != NULL) {
		c = conf_parse(*text, *len, errs);
		if (guard_all(path, c, errs))
			return c;
		conf_free(c);
		return NULL;
	}
	memset(errs, 0, sizeof(*errs));
	errs->n = errs->nerrors = 1;
	e = &errs->e[0];
	strlcpy(e->code, "E080", sizeof(e->code));
	(void)snprintf(e->text, sizeof(e->text), "cannot read the file: %s",
	    strerror(errno));
	*len = 0;
	return NULL;
}

/* Standard error may be closed or full; there is nobody left to tell. */
static void
flush(int fd, struct wbuf *w)
{
	size_t off = 0;
	ssize_t n;

	while (off < w->len) {
		n = write(fd, w->data + off, w->len - off);
		if (n == -1 && errno != EINTR)
			break;
		if (n > 0)
			off += (size_t)n;
	}
	wbuf_reset(w);
}

/* Puts more findings among those that are there, each at its place. */
static void
add_more(struct conf *c, const char *text, size_t len, struct conf_errors *errs,
    void (*more)(const struct conf *,
	void (*)(void *, const struct conf_finding *), void *))
{
	struct report *r = calloc(1, sizeof(*r));
	struct walk w = { .c = c, .r = r };
	struct ytree t;
	unsigned i, dropped = errs->dropped;

	if (r == NULL)
		return;
	if (ytree_load(&t, text, len, r)) {
		w.root = t.root;
		more(c, place_finding, &w);
	}
	ytree_free(&t);
	for (i = 0; i < errs->n && r->n < CONF_FOUND_MAX; i++) {
		r->e[r->n++] = errs->e[i];
		r->nwarnings++;
	}
	report_finish(r, errs);
	errs->dropped += dropped;
	free(r);
}

/* Messages first, also when the normal form follows: they are short. */
int
conf_check_main(const char *path, bool print,
    void (*more)(const struct conf *,
	void (*)(void *, const struct conf_finding *), void *))
{
	struct conf_errors *errs;
	struct conf *c;
	struct wbuf w;
	char *text = NULL;
	size_t len = 0;
	int status = EX_OK;

	errs = calloc(1, sizeof(*errs));
	if (errs == NULL)
		return EX_OSERR;
	wbuf_init(&w, 16 * CONF_BYTES_MAX);
	c = conf_load(path, errs, &text, &len);
	if (c != NULL && !guard_key(c->keyfile, errs)) {
		conf_free(c);
		c = NULL;
	}
	if (c != NULL && more != NULL)
		add_more(c, text, len, errs, more);
	conf_errors_print(errs, path, text, len, &w);
	flush(STDERR_FILENO, &w);
	if (text == NULL)
		status = EX_NOINPUT;
	else if (c == NULL || errs->nerrors > 0)
		status = EX_DATAERR;
	if (c != NULL && print) {
		conf_print(c, &w);
		flush(STDOUT_FILENO, &w);
	}
	if (text != NULL)
		freezero(text, len);
	conf_free(c);
	wbuf_free(&w);
	free(errs);
	return status;
}
