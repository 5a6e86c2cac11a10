/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "conf_alerts.h"
#include "conf_finding.h"

#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_"
#define WORD	 CAPITALS "abcdefghijklmnopqrstuvwxyz"

bool
conf_recipient_ok(const char *s)
{
	const char *at = s + strspn(s, WORD ".-+='");

	if (strspn(s, WORD "+") == 0)
		return false;
	return *at == '\0' ||
	    (*at == '@' && strspn(at + 1, WORD) > 0 &&
		at[1 + strspn(at + 1, WORD ".-")] == '\0');
}

bool
conf_code_ok(const char *s)
{
	return s[0] >= 'A' && s[0] <= 'Z' && s[strspn(s, CAPITALS)] == '\0';
}

const char *
conf_find_mailer(const struct conf_alerts *a)
{
	return a->nmail > 0 ? SENDMAIL : a->nargs > 0 ? a->args[0] : NULL;
}

bool
conf_same_destination(const struct conf_alerts *a, const struct conf_alerts *b)
{
	bool same = a->nmail == b->nmail && a->nargs == b->nargs;

	for (unsigned i = 0; same && i < a->nmail; i++)
		same = strcmp(a->mail[i], b->mail[i]) == 0;
	for (unsigned i = 0; same && i < a->nargs; i++)
		same = strcmp(a->args[i], b->args[i]) == 0;
	return same;
}

static void
check_program(struct check *k, const char *path)
{
	for (const struct conf_fs *fs = k->c->fs; fs < k->c->fs + k->c->nfs;
	     fs++) {
		const size_t len = strlen(fs->mount);

		if (len == 0 || strncmp(path, fs->mount, len) != 0 ||
		    path[len] != '/')
			continue;
		begin(k, "E129", "alerts.run");
		text(k,
		    "the program of alerts is on volume %s, which a fault can block",
		    fs->name);
		fix(k, "copy it to each node, for example to /usr/local/sbin");
		end(k);
	}
}

static void
check_recipient(struct check *k, const char *to)
{
	static const char *const words[] = { "off", "false", "null", "no",
		"none" };

	for (size_t i = 0; i < NITEMS(words); i++) {
		if (strcmp(to, words[i]) != 0)
			continue;
		begin(k, "W132", "alerts.mail");
		text(k, "the alerts go to the local user \"%s\"", to);
		fix(k, "to send no mail, remove the key mail");
		end(k);
	}
}

void
conf_check_alerts(struct check *k)
{
	const struct conf_alerts *a = &k->c->alerts;

	for (unsigned i = 0; i < a->nmail; i++)
		check_recipient(k, a->mail[i]);
	if (a->nmail > 0 && a->nargs > 0) {
		begin(k, "E126", "alerts.run");
		text(k, "alerts has both mail and run");
		fix(k, "remove one of them; the program can send a mail, too");
		end(k);
	} else if (!k->partial && a->nargs > 0 && !conf_path_ok(a->args[0])) {
		begin(k, "E008", "alerts.run");
		text(k,
		    "alerts.run needs the absolute path of a program first");
		end(k);
	} else if (a->nargs > 0)
		check_program(k, a->args[0]);
}
