/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * confcheck [-v] FILE: checks one cluster.yaml as `clusterd -n` does, without
 * the daemon around it.
 * confcheck -m FILE...: prints for each file its meaning, its hash, and the first
 * line that 0.6.0 cannot read; or its first error.
 */

#include <err.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf.h"

/* The numbers are those that the engine gets. */
static void
print_meaning(const char *path)
{
	char meaning[65], hash[65], *text;
	struct conf_errors errs;
	struct conf *c;
	struct wbuf w;
	size_t len;

	c = conf_load(path, &errs, &text, &len);
	free(text);
	if (c == NULL) {
		const struct conf_error *e = errs.e;

		while (e->code[0] == 'W')
			e++;
		printf("error %s at line %u: %s\n", e->code, e->line, e->text);
		return;
	}
	wbuf_init(&w, CONF_PRINT_MAX);
	conf_encode(c, false, &w);
	conf_free(c);
	if ((c = conf_decode(w.data, w.len)) == NULL)
		errx(1, "%s cannot be decoded", path);
	printf("%s %s %u\n",
	    sodium_bin2hex(meaning, sizeof(meaning), c->meaning, 32),
	    sodium_bin2hex(hash, sizeof(hash), c->hash, 32), c->new_spelling);
	wbuf_free(&w);
	conf_free(c);
}

int
main(int argc, char *argv[])
{
	bool print = false;
	int ch;

	if (argc > 1 && strcmp(argv[1], "-m") == 0) {
		for (int i = 2; i < argc; i++)
			print_meaning(argv[i]);
		return 0;
	}
	while ((ch = getopt(argc, argv, "v")) != -1) {
		if (ch != 'v')
			errx(2, "usage: confcheck [-v] FILE");
		print = true;
	}
	if (argc - optind != 1)
		errx(2, "usage: confcheck [-v] FILE");
	return conf_check_main(argv[optind], print, NULL);
}
