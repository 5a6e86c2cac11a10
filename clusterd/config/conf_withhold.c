/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Hides secrets for `report` and `config show`; see conf_withhold.h. */

#include "conf_field.h"
#include "conf_withhold.h"

/* An agent's secret can have any name, so this is an allow list. */
static bool
is_harmless(const struct conf_option *o)
{
	static const char *const names[] = { "ip", "ipaddr", "ipport",
		"username", "login", "plug", "port", "action", "method",
		"delay", "devices", "auth", "cipher", "privlvl", "lanplus",
		"ssl", "ssl_secure", "ssl_insecure", "ssh", "secure",
		"snmp_version", "power_wait", "power_timeout", "login_timeout",
		"shell_timeout", "retry_on", "aptpl", "identity_file" };

	/* An address may be written as user:password@host. */
	if (strchr(o->value, '@') != NULL)
		return false;
	for (unsigned i = 0; i < NITEMS(names); i++)
		if (strcmp(o->name, names[i]) == 0)
			return true;
	return strcmp(o->value, "true") == 0 || strcmp(o->value, "false") == 0;
}

/* The first one is the program's path. */
static void
withhold_arguments(char args[][CONF_ARG_LEN], unsigned n,
    conf_withheld_fn *note, void *arg)
{
	for (unsigned i = 1; i < n; i++) {
		/* Numbers and addresses also occur in harmless text. */
		if (note != NULL &&
		    args[i][strspn(args[i], "0123456789.:")] != '\0')
			note(arg, args[i], false);
		strlcpy(args[i], "hidden", CONF_ARG_LEN);
	}
}

/* Walks the schema, so that no list of arguments can be forgotten. */
static void
withhold_programs(const struct field *f, void *obj, conf_withheld_fn *note,
    void *arg)
{
	for (; f->name != NULL; f++)
		if (f->form == FORM_RUN)
			withhold_arguments(field_first(f, obj),
			    field_count(f, obj), note, arg);
		else if (f->kind == F_MAP)
			withhold_programs(f->sub, obj, note, arg);
		else if (f->kind == F_LIST || f->kind == F_NAMED)
			for (unsigned i = 0; i < field_count(f, obj); i++)
				withhold_programs(f->sub,
				    (char *)field_first(f, obj) + i * f->size,
				    note, arg);
}

void
conf_withhold(struct conf *c, conf_withheld_fn *note, void *arg)
{
	struct conf_option *o;

	for (unsigned i = 0; i < c->ndevices; i++)
		for (unsigned j = 0; j < c->devices[i].noptions; j++) {
			o = &c->devices[i].options[j];
			if (!o->file && is_harmless(o))
				continue;
			if (note != NULL)
				note(arg, o->value, o->file);
			o->hidden = !o->file;
		}
	withhold_programs(conf_fields, c, note, arg);
}
