/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * 	<resource-agent name="fence_x">
 * 	  <parameters>
 * 	    <parameter name="ip" required="1" obsoletes="ipaddr">
 * 	      <content type="string" default="..."> <option value="..."/>
 * 	  <actions> <action name="on" automatic="1" on_target="1"/>
 *
 * Other elements are ignored.  The text is untrusted: the caller limits its
 * length, entity declarations are refused, and nothing external is read.
 */

#include <stdio.h>

#include "base/compat_expat.h"
#include "metadata.h"

enum {
	PARAMS_MAX = 512,
	OPTIONS_MAX = 512
};

struct reader {
	XML_Parser xml;
	struct metadata *md;
	bool actions;		    /* inside <actions> */
	struct metadata_param *now; /* the open <parameter> */
	const char *error;
};

static void
stop_parser(struct reader *r, const char *why)
{
	if (r->error == NULL)
		r->error = why;
	XML_StopParser(r->xml, XML_FALSE);
}

static const char *
find_attr(const char **attr, const char *name)
{
	for (; attr[0] != NULL; attr += 2)
		if (strcmp(attr[0], name) == 0)
			return attr[1];
	return NULL;
}

static bool
is_set(const char **attr, const char *name)
{
	const char *value = find_attr(attr, name);

	return value != NULL &&
	    (strcmp(value, "1") == 0 || strcmp(value, "true") == 0);
}

/* strdup(3) that accepts NULL. */
static char *
copy_text(struct reader *r, const char *text)
{
	char *copy = text == NULL ? NULL : strdup(text);

	if (text != NULL && copy == NULL)
		stop_parser(r, "out of memory");
	return copy;
}

static void
on_action(struct reader *r, const char **attr)
{
	static const struct {
		const char *name;
		enum metadata_action action;
	} names[] = { { "off", ACTION_OFF }, { "on", ACTION_ON },
		{ "reboot", ACTION_REBOOT }, { "status", ACTION_STATUS },
		{ "monitor", ACTION_MONITOR }, { "list", ACTION_LIST } };
	const char *name = find_attr(attr, "name");

	for (size_t i = 0; name != NULL && i < NITEMS(names); i++)
		if (strcmp(name, names[i].name) == 0)
			r->md->actions |= names[i].action;
	if (name != NULL && strcmp(name, "on") == 0) {
		r->md->automatic |= is_set(attr, "automatic");
		r->md->on_target |= is_set(attr, "on_target");
	}
}

static void
on_parameter(struct reader *r, const char **attr)
{
	const char *name = find_attr(attr, "name");
	struct metadata *md = r->md;
	struct metadata_param *p;

	r->now = NULL;
	if (name == NULL)
		return;
	if (md->nparams == PARAMS_MAX) {
		stop_parser(r, "it has too many parameters");
		return;
	}
	p = reallocarray(md->params, md->nparams + 1, sizeof(*p));
	if (p == NULL) {
		stop_parser(r, "out of memory");
		return;
	}
	md->params = p;
	p += md->nparams++;
	memset(p, 0, sizeof(*p));
	p->name = copy_text(r, name);
	p->required = is_set(attr, "required");
	p->deprecated = is_set(attr, "deprecated");
	p->obsoletes = copy_text(r, find_attr(attr, "obsoletes"));
	r->now = p;
}

static void
on_content(struct reader *r, const char **attr)
{
	static const char *const names[] = { [PARAM_STRING] = "string",
		[PARAM_BOOLEAN] = "boolean",
		[PARAM_INTEGER] = "integer",
		[PARAM_SECOND] = "second",
		[PARAM_SELECT] = "select" };
	const char *type = find_attr(attr, "type");

	for (size_t i = 1; type != NULL && i < NITEMS(names); i++)
		if (strcmp(type, names[i]) == 0)
			r->now->type = (enum metadata_type)i;
	if (r->now->value == NULL)
		r->now->value = copy_text(r, find_attr(attr, "default"));
}

static void
on_option(struct reader *r, const char **attr)
{
	const char *value = find_attr(attr, "value");
	struct metadata_param *p = r->now;
	char **options;

	if (value == NULL)
		return;
	if (p->noptions == OPTIONS_MAX) {
		stop_parser(r, "a parameter has too many options");
		return;
	}
	options =
	    reallocarray(p->options, p->noptions + 1, sizeof(*p->options));
	if (options == NULL) {
		stop_parser(r, "out of memory");
		return;
	}
	p->options = options;
	p->options[p->noptions] = copy_text(r, value);
	if (p->options[p->noptions] != NULL)
		p->noptions++;
}

/* A simple script may print only <actions>. */
static void
on_root(struct reader *r, const char *name, const char **attr)
{
	const char *agent = find_attr(attr, "name");

	r->actions = strcmp(name, "actions") == 0;
	if (!r->actions && strcmp(name, "resource-agent") != 0)
		stop_parser(r, "the root element is not resource-agent");
	else
		r->md->name = copy_text(r, agent == NULL ? "" : agent);
}

static void
on_start_tag(void *arg, const char *name, const char **attr)
{
	struct reader *r = arg;

	/* expat may still call handlers after XML_StopParser(). */
	if (r->error != NULL)
		return;
	if (r->md->name == NULL) {
		on_root(r, name, attr);
	} else if (strcmp(name, "actions") == 0)
		r->actions = true;
	else if (strcmp(name, "action") == 0 && r->actions)
		on_action(r, attr);
	else if (strcmp(name, "parameter") == 0)
		on_parameter(r, attr);
	else if (strcmp(name, "content") == 0 && r->now != NULL)
		on_content(r, attr);
	else if (strcmp(name, "option") == 0 && r->now != NULL)
		on_option(r, attr);
}

static void
on_end_tag(void *arg, const char *name)
{
	struct reader *r = arg;

	if (strcmp(name, "actions") == 0)
		r->actions = false;
	else if (strcmp(name, "parameter") == 0)
		r->now = NULL;
}

static void
refuse_entity(void *arg, const char *name, int is_parameter, const char *value,
    int len, const char *base, const char *system, const char *public,
    const char *notation)
{
	stop_parser(arg, "it declares entities");
}

static void
parse_xml(struct reader *r, const char *text, size_t len, char *why,
    size_t whysize)
{
	XML_SetUserData(r->xml, r);
	XML_SetElementHandler(r->xml, on_start_tag, on_end_tag);
	XML_SetEntityDeclHandler(r->xml, refuse_entity);
	if (XML_Parse(r->xml, text, (int)len, XML_TRUE) == XML_STATUS_OK &&
	    r->error == NULL)
		return;
	if (r->error == NULL)
		r->error = XML_ErrorString(XML_GetErrorCode(r->xml));
	snprintf(why, whysize, "its metadata cannot be used: line %lu: %s",
	    xml_line(r->xml), r->error);
	metadata_free(r->md);
	r->md = NULL;
}

struct metadata *
metadata_parse(const char *text, size_t len, char *why, size_t whysize)
{
	static const char *const begin[] = { "<?xml", "<resource-agent",
		"<actions" };
	struct reader r = { .error = NULL };
	const char *from = NULL;

	for (size_t i = 0; from == NULL && i < NITEMS(begin); i++)
		from = memmem(text, len, begin[i], strlen(begin[i]));
	if (from == NULL || len > METADATA_MAX) {
		snprintf(why, whysize, "%s",
		    from == NULL ? "it prints no metadata" :
				   "its metadata is too long");
		return NULL;
	}
	r.md = calloc(1, sizeof(*r.md));
	r.xml = XML_ParserCreate(NULL);
	if (r.md != NULL && r.xml != NULL)
		parse_xml(&r, from, len - (size_t)(from - text), why, whysize);
	else {
		snprintf(why, whysize, "out of memory");
		free(r.md);
		r.md = NULL;
	}
	if (r.xml != NULL)
		XML_ParserFree(r.xml);
	return r.md;
}

void
metadata_free(struct metadata *md)
{
	struct metadata_param *p;

	if (md == NULL)
		return;
	for (unsigned i = 0; i < md->nparams; i++) {
		p = &md->params[i];
		for (unsigned j = 0; j < p->noptions; j++)
			free(p->options[j]);
		free(p->options);
		free(p->name);
		free(p->obsoletes);
		free(p->value);
	}
	free(md->params);
	free(md->name);
	free(md);
}

static bool
is_same_name(const char *a, const char *b)
{
	for (; *a != '\0' || *b != '\0'; a++, b++)
		if ((*a == '_' ? '-' : *a) != (*b == '_' ? '-' : *b))
			return false;
	return true;
}

const struct metadata_param *
metadata_param(const struct metadata *md, const char *name)
{
	const struct metadata_param *found = NULL;

	for (unsigned i = 0; i < md->nparams; i++) {
		if (strcmp(md->params[i].name, name) == 0)
			return &md->params[i];
		if (found == NULL && is_same_name(md->params[i].name, name))
			found = &md->params[i];
	}
	return found;
}

/* Old and new option names; old agents do not declare these aliases. */
static const char *const pairs[][2] = { { "ipaddr", "ip" },
	{ "login", "username" }, { "passwd", "password" },
	{ "passwd_script", "password_script" }, { "port", "plug" },
	{ "secure", "ssh" }, { "cmd_prompt", "command_prompt" },
	{ "debug", "debug_file" }, { "sudo", "use_sudo" },
	{ "option", "action" } };

const char *
metadata_current_name(const char *written)
{
	for (size_t i = 0; i < NITEMS(pairs); i++)
		if (is_same_name(pairs[i][0], written))
			return pairs[i][1];
	return written;
}

const char *
metadata_name(const struct metadata *md, const char *written)
{
	const struct metadata_param *p = metadata_param(md, written);

	for (unsigned i = 0; p == NULL && i < md->nparams; i++)
		if (md->params[i].obsoletes != NULL &&
		    is_same_name(md->params[i].obsoletes, written))
			p = &md->params[i];
	for (size_t i = 0; p == NULL && i < NITEMS(pairs); i++)
		for (int old = 0; p == NULL && old < 2; old++)
			if (is_same_name(pairs[i][old], written))
				p = metadata_param(md, pairs[i][!old]);
	return p == NULL ? NULL : p->name;
}

bool
metadata_fabric(const struct metadata *md)
{
	if ((md->actions & ACTION_OFF) == 0)
		return false;
	/* If the victim must run "on" itself, "off" did not cut its power. */
	return md->on_target ||
	    (md->automatic && (md->actions & ACTION_REBOOT) == 0);
}
