/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Fuzzes the parser of fence agent metadata.  Accepted metadata must be
 * complete, with each parameter found by its name; a rejection must have a
 * reason.
 */

#include "fuzz.h"
#include "process/metadata.h"

static void
whole(const struct metadata_param *p)
{
	ASSERT(p->name != NULL);
	for (unsigned i = 0; i < p->noptions; i++)
		ASSERT(p->options[i] != NULL);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	char why[256] = "";
	struct metadata *md;
	const char *name;

	md = metadata_parse((const char *)data, len, why, sizeof(why));
	ASSERT((md == NULL) == (why[0] != '\0'));
	if (md == NULL)
		return 0;
	ASSERT(md->name != NULL);
	for (unsigned i = 0; i < md->nparams; i++) {
		whole(&md->params[i]);
		name = md->params[i].name;
		ASSERT(strcmp(metadata_param(md, name)->name, name) == 0);
		ASSERT(strcmp(metadata_name(md, name), name) == 0);
	}
	metadata_free(md);
	return 0;
}
