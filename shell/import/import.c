/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `config import FILE`: prints a cluster.yaml.  Comments at its top list the
 * remaining steps and each key that has no equivalent.  They quote no values,
 * which may be secrets.
 */

#include <errno.h>
#include <iconv.h>
#include <stdarg.h>

#include "import.h"
#include "shell/ui/shell.h"

enum {
	BYTES_MAX = 1024 * 1024
};

void
import_note(struct import *im, enum note kind, unsigned line, const char *fmt,
    ...)
{
	struct note_of *more =
	    reallocarray(im->notes, im->nnotes + 1, sizeof(*more));
	va_list ap;

	if (more == NULL)
		return;
	im->notes = more;
	more += im->nnotes;
	more->kind = kind;
	more->line = line;
	va_start(ap, fmt);
	if (vasprintf(&more->text, fmt, ap) != -1)
		im->nnotes++;
	va_end(ap);
}

/* Converts to UTF-8, and frees text. */
static char *
from_utf16(char *text, size_t *len)
{
	size_t inleft = *len, outleft = 2 * *len, size = outleft;
	char *out = malloc(size + 1), *in = text, *to = out;
	iconv_t cd = iconv_open("UTF-8", "UTF-16");
	bool ok = out != NULL && cd != (iconv_t)-1 &&
	    iconv(cd, &in, &inleft, &to, &outleft) != (size_t)-1;

	if (cd != (iconv_t)-1)
		(void)iconv_close(cd);
	freezero(text, *len);
	if (!ok) {
		free(out);
		return NULL;
	}
	*len = size - outleft;
	out[*len] = '\0';
	return out;
}

/* Returns the file's NUL-terminated contents, or NULL with errno set. */
static char *
read_file(const char *path, size_t *len)
{
	FILE *f = fopen(path, "re");
	char *text;
	int error;

	if (f == NULL)
		return NULL;
	text = malloc(BYTES_MAX + 1);
	*len = text == NULL ? 0 : fread(text, 1, BYTES_MAX + 1, f);
	error = text == NULL || ferror(f) ? errno : 0;
	(void)fclose(f);
	if (text != NULL && error == 0 && *len <= BYTES_MAX) {
		text[*len] = '\0';
		return text;
	}
	if (text != NULL)
		freezero(text, *len);
	errno = error == 0 ? EFBIG : error;
	return NULL;
}

/* Normalizes line ends and skips a byte order mark. */
static char *
normalize_lines(char *text)
{
	char *from, *to = text;

	for (from = text; *from != '\0'; from++)
		if (*from != '\r')
			*to++ = *from;
		else if (from[1] != '\n')
			*to++ = '\n';
	*to = '\0';
	return strncmp(text, "\xef\xbb\xbf", 3) == 0 ? text + 3 : text;
}

static struct foreign *
read_tree(char *text, size_t len, const char *code, bool *xml, char *why,
    size_t size)
{
	struct foreign *tree;
	const char *s = strncmp(text, "\xef\xbb\xbf", 3) == 0 ? text + 3 : text;

	s += strspn(s, " \t\r\n");
	*xml = *s == '<';
	if (*xml)
		return import_xml(text, len, code, why, size);
	if (memchr(text, '\0', len) != NULL) {
		(void)snprintf(why, size, "it is not a text file");
		return NULL;
	}
	tree = foreign_corosync(normalize_lines(text), why, size);
	if (tree == NULL || foreign_section(tree, "totem", NULL) != NULL ||
	    foreign_section(tree, "nodelist", NULL) != NULL)
		return tree;
	(void)snprintf(why, size, "%s",
	    foreign_key(tree, "nodes") != NULL ?
		"it is a cluster.yaml already" :
		"it has no section totem { }");
	foreign_free(tree);
	return NULL;
}

/* Builds a path like "totem.interface.ttl", without the root and <cluster>. */
static void
format_path(const struct foreign *f, char *path, size_t size)
{
	char name[64];

	if (f->up->up != NULL &&
	    (f->up->up->up != NULL || strcmp(f->up->name, "cluster") != 0)) {
		format_path(f->up, path, size);
		(void)strlcat(path, ".", size);
	} else
		path[0] = '\0';
	text_clean(name, sizeof(name), f->name);
	(void)strlcat(path, name, size);
}

/*
 * Lists the items that are unneeded for this reason; returns n plus their
 * count.
 */
static unsigned
write_unneeded(FILE *out, struct foreign *f, const char *why, unsigned n)
{
	const struct foreign_word *w;
	struct foreign *item;
	char path[256];

	STAILQ_FOREACH(item, &f->items, entry) {
		w = item->taken ? NULL : foreign_word(item->name);
		if (w != NULL && strcmp(w->here, why) == 0) {
			format_path(item, path, sizeof(path));
			fprintf(out, "%s%s (%u)", n++ == 0 ? "" : ", ", path,
			    item->line);
			foreign_take(item);
		} else if (item->taken)
			n = write_unneeded(out, item, why, n);
	}
	return n;
}

/* Adds a note for each unconsumed item that is unknown or needs action. */
static void
note_unconsumed(struct import *im, struct foreign *f)
{
	const struct foreign_word *w;
	struct foreign *item;
	char path[256];

	STAILQ_FOREACH(item, &f->items, entry) {
		w = foreign_word(item->name);
		if (item->taken) {
			note_unconsumed(im, item);
		} else if (w == NULL || !w->idle) {
			format_path(item, path, sizeof(path));
			import_note(im, w == NULL ? NOTE_INFO : NOTE_TODO,
			    item->line, "%s: %s", path,
			    w == NULL ? "clusterd has no equivalent" : w->here);
		}
	}
}

static const struct foreign_word *
first_unneeded(struct foreign *f)
{
	const struct foreign_word *w;
	struct foreign *item;

	STAILQ_FOREACH(item, &f->items, entry) {
		w = item->taken ? first_unneeded(item) :
				  foreign_word(item->name);
		if (w != NULL && w->idle)
			return w;
	}
	return NULL;
}

static int
compare_note_lines(const void *pa, const void *pb)
{
	const struct note_of *a = pa, *b = pb;

	return a->line < b->line ? -1 : a->line > b->line;
}

static unsigned
write_notes(FILE *out, const struct import *im, bool todo, const char *head)
{
	unsigned i, n = 0;

	for (i = 0; i < im->nnotes; i++) {
		if ((im->notes[i].kind != NOTE_INFO) != todo)
			continue;
		fputs(n++ == 0 ? head : "", out);
		text_line(out, "#   line %u: %s", im->notes[i].line,
		    im->notes[i].text);
	}
	return n;
}

static unsigned
write_head(FILE *out, struct import *im, struct foreign *tree)
{
	const struct foreign_word *w;
	const char *head = "# Not needed (with source line numbers):\n";
	unsigned todo;

	note_unconsumed(im, tree);
	if (im->nnotes > 0)
		qsort(im->notes, im->nnotes, sizeof(*im->notes),
		    compare_note_lines);
	todo = write_notes(out, im, true, "# To do:\n");
	(void)write_notes(out, im, false, "# Notes:\n");
	while ((w = first_unneeded(tree)) != NULL) {
		fprintf(out, "%s#   %s: ", head, w->here);
		(void)write_unneeded(out, tree, w->here, 0);
		fputs("\n", out);
		head = "";
	}
	return todo;
}

static bool
is_incomplete(const struct import *im)
{
	unsigned i;

	for (i = 0; i < im->nnotes; i++)
		if (im->notes[i].kind == NOTE_REQUIRED)
			return true;
	return false;
}

/* Parses the result as clusterd would; each error becomes a note. */
static void
check_result(struct import *im, const struct wbuf *text)
{
	struct conf_errors *errs = calloc(1, sizeof(*errs));
	const struct conf_error *e;

	if (errs == NULL) {
		import_note(im, NOTE_TODO, im->line,
		    "no memory to check the result: run clusterd -n");
		return;
	}
	conf_free(conf_parse((const char *)text->data, text->len, errs));
	for (e = errs->e; e < errs->e + errs->n; e++)
		if (e->code[0] == 'E')
			import_note(im, NOTE_REQUIRED, im->line, "%s%s%s",
			    e->text, e->fix[0] == '\0' ? "" : "; ", e->fix);
	free(errs);
}

static void
free_import(struct import *im, struct foreign *tree)
{
	while (im->nnotes > 0)
		free(im->notes[--im->nnotes].text);
	free(im->notes);
	conf_free(im->c);
	free(im);
	foreign_free(tree);
}

static int
convert_tree(struct shell *sh, const char *path, struct foreign *tree, bool xml,
    bool secrets)
{
	struct import *im = calloc(1, sizeof(*im));
	struct wbuf text;
	unsigned todo;
	int ex = EX_DONE;

	if (im == NULL || (im->c = conf_new()) == NULL) {
		free(im);
		foreign_free(tree);
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	}
	im->secrets = secrets;
	(xml ? import_cman : import_corosync)(im, tree);
	if (im->c->nnodes == 0) {
		free_import(im, tree);
		return shell_error(sh, EX_BAD_FILE, "E_FILE",
		    "%s: it names no nodes, as they find each other by "
		    "multicast; try: config new",
		    path);
	}
	wbuf_init(&text, CONF_PRINT_MAX);
	conf_print_brief(im->c, &text);
	if (text.err) {
		wbuf_free(&text);
		free_import(im, tree);
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	}
	if (!is_incomplete(im))
		check_result(im, &text);
	todo = write_head(sh->out, im, tree);
	fwrite(text.data, 1, text.len, sh->out);
	wbuf_free(&text);
	fflush(sh->out);
	if (todo > 0)
		text_line(stderr,
		    "clustershell: %u thing%s left to do: see the comments at "
		    "the top of the output%s",
		    todo, todo == 1 ? " is" : "s are",
		    is_incomplete(im) ? "; until then clusterd refuses it" :
					"");
	if (is_incomplete(im))
		ex = EX_FAILED;
	free_import(im, tree);
	return ex;
}

int
cmd_import(struct shell *sh, const struct command *cmd)
{
	struct foreign *tree = NULL;
	char why[256] = "it is not a text file";
	size_t len = 0;
	char *text = read_file(cmd->arg, &len);
	const char *code = NULL;
	bool xml = false;

	if (text == NULL)
		return shell_error(sh, EX_NO_FILE, "E_FILE", "%s: %s", cmd->arg,
		    strerror(errno));
	if (len > 1 &&
	    (memcmp(text, "\xff\xfe", 2) == 0 ||
		memcmp(text, "\xfe\xff", 2) == 0)) {
		code = "UTF-8";
		text = from_utf16(text, &len);
	}
	if (text != NULL) {
		tree = read_tree(text, len, code, &xml, why, sizeof(why));
		freezero(text, len);
	}
	if (tree == NULL)
		return shell_error(sh, EX_BAD_FILE, "E_FILE",
		    "%s is neither a corosync.conf nor a cluster.conf: %s",
		    cmd->arg, why);
	return convert_tree(sh, cmd->arg, tree, xml, cmd->option);
}
