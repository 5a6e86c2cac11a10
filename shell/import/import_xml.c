/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Parses cluster.conf(5) into a tree: elements are sections, attributes are
 * keys.  Entity and attribute declarations are refused, because expat would
 * expand them without limit, and no external file is read.  Limits on the
 * tree's size bound the time of searches.
 */

#include <stdio.h>

#include "base/compat_expat.h"
#include "import.h"

enum {
	DEPTH = 16,
	ITEMS_MAX = 20000, /* elements and attributes */
	ATTRS_MAX = 2 * CONF_OPTIONS_MAX
};

struct reader {
	XML_Parser xml;
	struct foreign *file, *in;
	unsigned depth, items;
	const char *error;
};

static void
stop_parser(struct reader *r, const char *why)
{
	if (r->error == NULL)
		r->error = why;
	XML_StopParser(r->xml, XML_FALSE);
}

static void
element_start(void *arg, const char *name, const char **attr)
{
	struct reader *r = arg;
	unsigned line = (unsigned)xml_line(r->xml);
	unsigned attrs = (unsigned)XML_GetSpecifiedAttributeCount(r->xml) / 2;
	struct foreign *f;

	/* expat may call handlers after XML_StopParser(). */
	if (r->error != NULL)
		return;
	if (r->depth == 0 && strcmp(name, "cluster") != 0) {
		stop_parser(r,
		    strcmp(name, "cib") == 0 ?
			"this is a pacemaker CIB: import its corosync.conf" :
			"the first element is not <cluster>");
		return;
	}
	r->items += 1 + attrs;
	if (attrs > ATTRS_MAX || r->items > ITEMS_MAX) {
		stop_parser(r,
		    attrs > ATTRS_MAX ?
			"this element has too many attributes" :
			"it has too many elements and attributes; remove <rm> "
			"and unused fence devices from a copy");
		return;
	}
	f = ++r->depth > DEPTH ? NULL : foreign_add(r->in, name, NULL, line);
	if (f == NULL) {
		stop_parser(r,
		    r->depth > DEPTH ? "elements are nested too deeply" :
				       "out of memory");
		return;
	}
	r->in = f;
	for (; attr[0] != NULL; attr += 2)
		if (foreign_add(f, attr[0], attr[1], line) == NULL)
			stop_parser(r, "out of memory");
}

static void
element_end(void *arg, const char *name)
{
	struct reader *r = arg;

	(void)name;
	if (r->error != NULL)
		return;
	r->in = r->in->up;
	r->depth--;
}

static void
refuse_entity(void *arg, const char *name, int is_parameter, const char *value,
    int len, const char *base, const char *system, const char *public,
    const char *notation)
{
	stop_parser(arg, "it declares entities");
}

static void
refuse_attlist(void *arg, const char *element, const char *name,
    const char *type, const char *preset, int required)
{
	stop_parser(arg,
	    "it declares attributes; remove <!DOCTYPE> from a copy");
}

struct foreign *
import_xml(const char *text, size_t len, const char *code, char *why,
    size_t size)
{
	struct reader r = { .file = foreign_add(NULL, "", NULL, 0) };

	r.in = r.file;
	r.xml = XML_ParserCreate(code);
	if (r.xml == NULL || r.file == NULL) {
		(void)snprintf(why, size, "out of memory");
		foreign_free(r.file);
		r.file = NULL;
	} else {
		XML_SetUserData(r.xml, &r);
		XML_SetElementHandler(r.xml, element_start, element_end);
		XML_SetEntityDeclHandler(r.xml, refuse_entity);
		XML_SetAttlistDeclHandler(r.xml, refuse_attlist);
		if (XML_Parse(r.xml, text, (int)len, XML_TRUE) !=
			XML_STATUS_OK &&
		    r.error == NULL)
			r.error = XML_ErrorString(XML_GetErrorCode(r.xml));
	}
	if (r.error != NULL) {
		(void)snprintf(why, size, "line %lu: %s", xml_line(r.xml),
		    r.error);
		foreign_free(r.file);
		r.file = NULL;
	}
	if (r.xml != NULL)
		XML_ParserFree(r.xml);
	return r.file;
}
