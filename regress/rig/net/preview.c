/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * "preview keys" prints each key of cluster.yaml, with "*" for a name or an
 * index.  "preview check" prints the daemon's answer to reload --check: a line
 * "KEY: COST" for each row, and then the summary or the refusal.
 */

#include <stdio.h>

#include "config/conf_field.h"
#include "libclusterd/clusterd.h"

/* Returns the number of keys. */
static unsigned
print_keys(const struct field *f, const char *above)
{
	unsigned n = 0;

	for (; f != NULL && f->name != NULL; f++) {
		const bool has_items = f->kind == F_LIST || f->kind == F_NAMED;
		char path[256];
		unsigned below;

		(void)snprintf(path, sizeof(path), "%s%s%s", above, f->name,
		    f->name[0] == '\0' ? "" :
			has_items      ? ".*." :
					 ".");
		below = print_keys(f->sub, path);
		n += below;
		if (below == 0 && f->name[0] != '\0') {
			(void)printf("%s%s\n", above, f->name);
			n++;
		}
	}
	return n;
}

static bool
print_row(void *arg, const struct cl_field *f, unsigned n)
{
	(void)printf("%s: %s\n", f[0].str, f[n - 1].str);
	return true;
}

int
main(int argc, char **argv)
{
	struct cl *cl;
	int error;

	if (argc == 2 && strcmp(argv[1], "keys") == 0)
		return print_keys(conf_fields, "") == 0;
	if (cl_open(NULL, &cl) != 0)
		return 2;
	error = cl_show(cl, "config-check", "", print_row, NULL);
	(void)printf("%s %s\n", error == 0 ? "summary" : "refusal",
	    cl_show_end(cl));
	cl_close(cl);
	return 0;
}
