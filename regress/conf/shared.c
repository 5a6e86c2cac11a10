/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * shared [-a] [FILE...]: prints the text that nodes hash to compare their
 * configurations, for each FILE, then the hashes of 600 generated files.  -a
 * adds hashes of the whole normal form and of all messages.
 *
 * shared.txt is this program's output when built from 52bb8a3, whose nodes must
 * compute the same hash.  So shared.txt is never regenerated, and a generated
 * file never has a newer key.
 */

#include <err.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf.h"

#define MADE_UP 600

static uint32_t state;

/* This sequence must be the same on every machine and in every version. */
static unsigned
draw(unsigned n)
{
	state = state * 1664525 + 1013904223;
	return (state >> 8) % n;
}

static void put(struct wbuf *, const char *, ...) PRINTF_LIKE(2, 3);

static void
put(struct wbuf *w, const char *fmt, ...)
{
	char line[512];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	wbuf_bytes(w, line, strlen(line));
}

/* Sometimes writes the key, with one of the words as its value. */
static void
maybe(struct wbuf *w, const char *key, const char *const *words)
{
	unsigned n;

	for (n = 0; words[n] != NULL; n++)
		;
	if (draw(5) < 2)
		put(w, "%s: %s\n", key, words[draw(n)]);
}

#define MAYBE(w, key, ...)                                                     \
	maybe(w, key, (const char *const[]){ __VA_ARGS__, NULL })

/* Sometimes begins a section. */
static bool
section(struct wbuf *w, const char *name)
{
	if (draw(3) == 0)
		return false;
	put(w, "%s:\n", name);
	return true;
}

static void
put_nodes(struct wbuf *w, unsigned nodes, unsigned links)
{
	unsigned i, j, first = draw(20) == 0 ? 65530 : 1 + draw(200);

	put(w, "nodes:\n");
	for (i = nodes; i-- > 0;) {
		put(w, "  n%u:\n    id: %u\n    links: [", i, first + i);
		for (j = 0; j < links; j++)
			put(w, j % 2 == 0 ? "%s10.%u.0.%u" : "%sFD00:%u:0::%u",
			    j == 0 ? "" : ", ", j, i + 1);
		put(w, "]\n");
		MAYBE(w, "    votes", "0", "1", "3", "255");
	}
}

static void
put_transport(struct wbuf *w, unsigned links)
{
	unsigned i;

	if (!section(w, "transport"))
		return;
	put(w, "  relay: %s\n", draw(2) == 0 ? "true" : "false");
	MAYBE(w, "  port", "1", "5405", "65535");
	MAYBE(w, "  key", "{file: /etc/key}", "{file: \"/etc/a b: #\"}");
	MAYBE(w, "  mode", "passive", "active", "duplicate-on-loss");
	MAYBE(w, "  dscp", "cs6", "46", "ef", "11", "0", "63", "af41");
	MAYBE(w, "  mtu", "auto", "1280", "9000", "1500");
	if (draw(2) == 0)
		return;
	put(w, "  links:\n");
	for (i = 0; i < links; i++) {
		/* Compilers evaluate arguments in different orders. */
		unsigned priority = draw(256);

		put(w,
		    draw(3) == 0     ? "    - {priority: %u}\n" :
			draw(2) == 0 ? "    - {priority: %u, name: \"no\"}\n" :
				       "    - {priority: %u, name: a-1}\n",
		    priority);
	}
}

static void
put_timers(struct wbuf *w)
{
	if (!section(w, "membership"))
		return;
	MAYBE(w, "  detect", "fast", "normal", "wan");
	MAYBE(w, "  heartbeat", "10ms", "100ms", "50001us", "1s");
	MAYBE(w, "  failure_timeout", "200ms", "5s", "10m", "700001us");
	MAYBE(w, "  stall_timeout", "10m", "20s", "3s");
}

static void
put_quorum(struct wbuf *w)
{
	if (!section(w, "quorum"))
		return;
	put(w, "  wait_for_all: %s\n", draw(2) == 0 ? "true" : "false");
	MAYBE(w, "  two_node", "true", "false", "false");
	MAYBE(w, "  last_man_standing", "true", "false");
	MAYBE(w, "  downscale", "true", "false");
	MAYBE(w, "  tie_breaker", "none", "lowest", "highest", "[n0]",
	    "[n1, n0]");
	if (draw(2) == 0)
		return;
	put(w, "  device:\n    %s\n",
	    draw(2) == 0 ? "path: /dev/sdq" : "witness: 10.9.9.9");
	MAYBE(w, "    port", "5601", "77");
	MAYBE(w, "    votes", "1", "2");
	MAYBE(w, "    timeout", "100ms", "2m", "7s");
	if (draw(2) == 0)
		return;
	put(w, "    heuristics:\n      - run: [/bin/true, \"a b\", \"\"]\n");
	MAYBE(w, "        score", "1", "255");
	MAYBE(w, "        interval", "500ms", "60s");
	put(w, "      - {run: [/bin/ping]}\n");
	MAYBE(w, "    minimum", "1", "2");
}

static void
put_device(struct wbuf *w, const char *name, unsigned nodes)
{
	unsigned i;

	put(w, "    %s:\n", name);
	put(w, "      agent: %s\n",
	    draw(2) == 0 ? "fence_ipmilan" : "\"/opt/my agent\"");
	MAYBE(w, "      timeout", "1s", "1h", "1500ms");
	if (draw(3) > 0) {
		put(w, "      options:\n        ip: 10.0.0.%u\n", draw(9));
		MAYBE(w, "        password", "hush", "{file: /etc/p}",
		    "{hidden: true}");
		MAYBE(w, "        action", "\"off\"", "off", "\"\"", "-x",
		    "'a\"b\\c'", "1.5", "\"Gr\303\274n\"", "ON", "a+b");
		MAYBE(w, "        community", "public");
		MAYBE(w, "        Zone", "{file: /z}", "/a/b.c");
	}
	put(w, "      targets:\n");
	for (i = nodes; i-- > 0;)
		put(w,
		    draw(2) == 0     ? "        n%u: {}\n" :
			draw(2) == 0 ? "        n%u: {port: 7}\n" :
				       "        n%u: {port: \"plug 7\"}\n",
		    i);
}

static void
put_fencing(struct wbuf *w, unsigned nodes)
{
	static const char *const levels[] = { "[[pdu]]", "[[ipmi]]",
		"[[ipmi], [pdu]]", "[[pdu, ipmi]]" };
	unsigned i;

	if (draw(4) == 0) {
		put(w, "fencing: manual\n");
		return;
	}
	put(w, "fencing:\n");
	MAYBE(w, "  timeout", "1s", "60000001us", "1h");
	MAYBE(w, "  tries", "1", "10");
	MAYBE(w, "  on_join_delay", "0s", "1h", "30s");
	put(w, "  devices:\n");
	put_device(w, "pdu", nodes);
	put_device(w, "ipmi", nodes);
	put(w, "  levels:\n");
	for (i = 0; i < nodes; i++)
		put(w, "    n%u: %s\n", i, levels[draw(4)]);
}

static void
put_rest(struct wbuf *w)
{
	if (section(w, "filesystems")) {
		put(w, "  data:\n    device: /dev/sdb\n    mount: /srv/data\n");
		if (draw(2) == 0)
			put(w, "  Alpha: {device: \"/dev/a b\", mount: /a}\n");
	}
	if (section(w, "log"))
		put(w, "  level: %s\n", draw(2) == 0 ? "info" : "debug");
	if (section(w, "control")) {
		put(w, "  admin_group: %s\n", draw(2) == 0 ? "adm" : "\"no\"");
		MAYBE(w, "  observer_group", "users", "W-1");
	}
}

/* Generates a file; most are valid. */
static void
make_up(unsigned seed, struct wbuf *w)
{
	unsigned nodes, links;

	state = seed;
	nodes = 1 + draw(6);
	links = 1 + draw(3);
	put(w, "cluster: %s\n", draw(9) == 0 ? "\"no\"" : "demo-1_x");
	put_nodes(w, nodes, links);
	put_transport(w, links);
	put_timers(w);
	put_quorum(w);
	put_fencing(w, nodes);
	put_rest(w);
}

static void
put_hash(struct wbuf *w)
{
	uint8_t hash[32];
	unsigned i;

	if (w->err)
		errx(1, "a text is too long");
	crypto_generichash(hash, sizeof(hash), w->data, w->len, NULL, 0);
	for (i = 0; i < 8; i++)
		printf("%02x", hash[i]);
	wbuf_reset(w);
}

static void
made_up(unsigned seed, bool all)
{
	struct conf_errors errs;
	struct conf *c;
	struct wbuf text, w;
	unsigned i;

	wbuf_init(&text, 1 << 20);
	wbuf_init(&w, 1 << 20);
	make_up(seed, &text);
	c = conf_parse((const char *)text.data, text.len, &errs);
	if (c != NULL || all)
		printf("%u ", seed);
	for (i = 0; c != NULL && i < 8; i++)
		printf("%02x", c->hash[i]);
	if (all) {
		printf(" ");
		conf_errors_print(&errs, "f", (const char *)text.data, text.len,
		    &w);
		put_hash(&w);
		printf(" ");
		if (c != NULL)
			conf_print(c, &w);
		put_hash(&w);
	}
	if (c != NULL || all)
		printf("\n");
	conf_free(c);
	wbuf_free(&text);
	wbuf_free(&w);
}

static void
of_file(const char *path)
{
	static char text[1 << 20];
	const char *name = strrchr(path, '/');
	struct conf_errors errs;
	struct conf *c;
	struct wbuf w;
	size_t len;
	FILE *f;

	f = fopen(path, "r");
	if (f == NULL)
		err(1, "%s", path);
	len = fread(text, 1, sizeof(text), f);
	fclose(f);
	c = conf_parse(text, len, &errs);
	if (c == NULL)
		return;
	wbuf_init(&w, 1 << 24);
	conf_print_shared(c, &w);
	if (w.err)
		errx(1, "%s: out of memory", path);
	printf("== %s\n%.*s", name == NULL ? path : name + 1, (int)w.len,
	    (const char *)w.data);
	wbuf_free(&w);
	conf_free(c);
}

int
main(int argc, char *argv[])
{
	bool all = false;
	unsigned i;
	int ch;

	while ((ch = getopt(argc, argv, "a")) != -1) {
		if (ch != 'a')
			errx(2, "usage: shared [-a] [FILE...]");
		all = true;
	}
	for (; optind < argc; optind++)
		of_file(argv[optind]);
	for (i = 1; i <= MADE_UP; i++)
		made_up(i, all);
	return 0;
}
