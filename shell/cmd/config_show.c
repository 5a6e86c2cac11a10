/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `config show` prints the normal form, which the daemon's parent sends in
 * pieces and without secrets.
 */

#include <errno.h>

#include "config/conf_yaml.h"
#include "shell/ui/shell.h"

#define NO_BACKUP                                                              \
	"The output is no backup: it lacks secrets, arguments of programs and comments."

static bool
append_piece(void *arg, const struct cl_field *f, unsigned n)
{
	const char *text = field_str(f, n, "text");

	wbuf_bytes(arg, text, strlen(text));
	return true;
}

static const struct field *
find_field(const struct field *f, const char *key)
{
	while (f != NULL && f->name != NULL && strcmp(f->name, key) != 0)
		f++;
	return f != NULL && f->name != NULL ? f : NULL;
}

/* The key's type decides, so that a name of digits stays a string. */
static void
print_json_scalar(FILE *out, const struct ynode *y, const struct field *f)
{
	bool hidden = y->key != NULL && strcmp(y->key->text, "hidden") == 0;

	if ((hidden || (f != NULL && f->kind <= F_WORD)) && y->plain &&
	    (y->text[strspn(y->text, "0123456789")] == '\0' ||
		strcmp(y->text, "true") == 0 || strcmp(y->text, "false") == 0))
		fputs(y->text, out);
	else
		json_string(out, y->text);
}

/* f is the row of the value, or NULL. */
static void
print_json(FILE *out, const struct ynode *y, const struct field *f)
{
	const struct field entry = { .kind = F_MAP,
		.sub = f == NULL ? NULL : f->sub };
	const struct ynode *item;

	if (y->kind == Y_SCALAR) {
		print_json_scalar(out, y, f);
		return;
	}
	fputc(y->kind == Y_MAP ? '{' : '[', out);
	STAILQ_FOREACH(item, &y->items, entry) {
		if (item->index > 0)
			fputc(',', out);
		if (y->kind == Y_MAP) {
			json_string(out, item->key->text);
			fputc(':', out);
		}
		print_json(out, item,
		    y->kind == Y_SEQ || (f != NULL && f->kind > F_MAP) ?
			&entry :
			find_field(entry.sub, item->key->text));
	}
	fputc(y->kind == Y_MAP ? '}' : ']', out);
}

static int
print_as_json(struct shell *sh, const struct command *cmd, const struct wbuf *w)
{
	const struct field top = { .kind = F_MAP, .sub = conf_fields };
	struct report *r = calloc(1, sizeof(*r));
	struct ytree t;
	bool ok;

	if (r == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	ok = ytree_load(&t, (const char *)w->data, w->len, r) && t.root != NULL;
	if (ok) {
		json_begin(sh->out, sh, cmd->what);
		fputc('[', sh->out);
		print_json(sh->out, t.root, &top);
		fputs("],\"note\":\"" NO_BACKUP "\"}\n", sh->out);
	}
	ytree_free(&t);
	free(r);
	return ok ?
	    EX_DONE :
	    shell_error(sh, EX_FAILED, "E_FAILED",
		"the configuration is too large for JSON: leave out --json");
}

/* A line stays whole, however narrow the terminal is. */
static void
print_as_text(const struct shell *sh, const struct wbuf *w)
{
	const char *text = (const char *)w->data;
	unsigned len;

	text_line(sh->out, "# This is %s, with all defaults.",
	    cl_show_end(sh->cl));
	text_line(sh->out, "# " NO_BACKUP);
	for (; *text != '\0'; text += MAX(len, 1U)) {
		len = text_rune(text);
		if (len > 0)
			fwrite(text, 1, len, sh->out);
		else
			fputc(*text == '\n' ? '\n' : '?', sh->out);
	}
}

int
cmd_config_show(struct shell *sh, const struct command *cmd)
{
	struct wbuf w;
	int error, ex = EX_DONE;

	wbuf_init(&w, CONF_PRINT_MAX);
	error = cl_show(sh->cl, cmd->what, cmd->arg, append_piece, &w);
	if (!sh->json)
		wbuf_u8(&w, 0);
	if (error == ENOENT)
		ex = shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "this clusterd is an earlier version, which has no config "
		    "show; see: cluster upgrade");
	else if (error != 0 || w.err)
		ex = shell_cl_error(sh, error != 0 ? error : ENOMEM,
		    error != 0 ? cl_show_end(sh->cl) : "");
	else if (sh->json)
		ex = print_as_json(sh, cmd, &w);
	else
		print_as_text(sh, &w);
	wbuf_free(&w);
	return ex;
}
