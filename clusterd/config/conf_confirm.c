/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sodium.h>
#include <stdio.h>

#include "conf_same.h"
#include "conf_confirm.h"
#include "conf_links.h"

/* The trailer is a newline and two comment lines; the first is for people. */
#define NOTICE "# on trial for "
#define MARK   "# trial "
#define LINE   160 /* longest line, without addresses */

void
trial_id(uint8_t id[TRIAL_ID], const void *text, size_t len)
{
	crypto_generichash(id, TRIAL_ID, text, len, NULL, 0);
}

/* Consumes the string if the input starts with it. */
static bool
take_prefix(const char **p, const char *end, const char *what)
{
	size_t n = strlen(what);

	if ((size_t)(end - *p) < n || memcmp(*p, what, n) != 0)
		return false;
	*p += n;
	return true;
}

static bool
take_number(const char **p, const char *end, uint64_t max, uint64_t *v)
{
	const char *begin = *p;

	for (*v = 0; *p < end && **p >= '0' && **p <= '9' && *v <= max; (*p)++)
		*v = *v * 10 + (uint64_t)(**p - '0');
	return *p > begin && *v <= max;
}

static bool
take_id(const char **p, const char *end, uint8_t id[TRIAL_ID])
{
	static const char digits[] = "0123456789abcdef";
	const char *d;
	unsigned i;

	memset(id, 0, TRIAL_ID);
	for (i = 0; i < 2 * TRIAL_ID; i++, (*p)++) {
		d = *p == end ? NULL : memchr(digits, **p, sizeof(digits) - 1);
		if (d == NULL)
			return false;
		id[i / 2] = (uint8_t)(id[i / 2] << 4 | (d - digits));
	}
	return true;
}

/* The start of the line that ends at end; NULL for the first line. */
static const char *
find_line_start(const char *text, const char *end)
{
	while (end > text && end[-1] != '\n')
		end--;
	return end == text ? NULL : end;
}

bool
trial_find(const void *data, size_t len, struct trial *t)
{
	const char *text = data, *end = text + len, *mark, *notice, *p;
	uint64_t seconds, when, port;

	if (len == 0 || end[-1] != '\n')
		return false;
	end--;
	mark = find_line_start(text, end);
	notice = mark == NULL ? NULL : find_line_start(text, mark - 1);
	if (notice == NULL || (p = notice, !take_prefix(&p, mark, NOTICE)))
		return false;
	/* The trailer is unsigned, and YAML also ends a comment at CR. */
	for (p = notice; p < end; p++)
		if ((*p < ' ' || *p > '~') && *p != '\n')
			return false;
	p = mark;
	if (!take_prefix(&p, end, MARK) ||
	    !take_number(&p, end, TRIAL_SECONDS_MAX, &seconds) ||
	    seconds < TRIAL_SECONDS_MIN || !take_prefix(&p, end, " ") ||
	    !take_number(&p, end, UINT32_MAX, &when) ||
	    !take_prefix(&p, end, " ") || !take_id(&p, end, t->before) ||
	    !take_prefix(&p, end, " ") ||
	    !take_number(&p, end, UINT16_MAX, &port))
		return false;
	t->len = (size_t)(notice - 1 - text);
	t->seconds = (unsigned)seconds;
	t->port = (uint16_t)port;
	t->links = p;
	t->end = end;
	return true;
}

size_t
trial_len(const void *text, size_t len)
{
	struct trial t;

	return trial_find(text, len, &t) ? t.len : len;
}

uint16_t
conf_port(const struct conf *c, unsigned link)
{
	return link < c->nbefore ? c->port_before : c->port;
}

/* Compares the port, and the addresses of the nodes that both have. */
static bool
same_link(const struct conf *a, unsigned i, const struct conf *b, unsigned k)
{
	const struct conf_node *n, *o;

	if (conf_port(a, i) != conf_port(b, k))
		return false;
	for (n = a->nodes; n < a->nodes + a->nnodes; n++) {
		o = conf_node(b, n->id);
		if (o != NULL && strcmp(o->links[k], n->links[i]) != 0)
			return false;
	}
	return true;
}

int
conf_link_in(const struct conf *c, const struct conf *from, unsigned link)
{
	unsigned i;

	if (link < c->nlinks && same_link(from, link, c, link))
		return (int)link;
	for (i = 0; i < c->nlinks; i++)
		if (same_link(from, link, c, i))
			return (int)i;
	return -1;
}

static void
put_text(struct wbuf *w, const char *text)
{
	wbuf_bytes(w, text, strlen(text));
}

static bool
same_links(const struct conf *a, const struct conf *b)
{
	unsigned i;

	for (i = 0; i < a->nlinks; i++)
		if (i >= b->nlinks || !same_link(a, i, b, i))
			return false;
	return a->nlinks == b->nlinks;
}

static void
put_id(struct wbuf *w, const uint8_t id[TRIAL_ID])
{
	char hex[3];
	unsigned i;

	for (i = 0; i < TRIAL_ID; i++) {
		(void)snprintf(hex, sizeof(hex), "%02x", id[i]);
		put_text(w, hex);
	}
}

void
trial_put(struct wbuf *w, unsigned seconds, uint64_t when,
    const uint8_t before[TRIAL_ID], const struct conf *old,
    const struct conf *now)
{
	bool moved = !same_links(old, now);
	const struct conf_node *n;
	char line[LINE];
	unsigned i;

	(void)snprintf(line, sizeof(line),
	    "\n" NOTICE "%u s: type  config confirm  to keep this file, or the "
	    "one before comes back\n" MARK "%u %llu ",
	    seconds, seconds, (unsigned long long)when);
	put_text(w, line);
	put_id(w, before);
	(void)snprintf(line, sizeof(line), " %u", moved ? old->port : 0);
	put_text(w, line);
	for (n = old->nodes; moved && n < old->nodes + old->nnodes; n++) {
		(void)snprintf(line, sizeof(line), " %u", n->id);
		put_text(w, line);
		for (i = 0; i < old->nlinks; i++) {
			put_text(w, i == 0 ? "=" : ",");
			put_text(w, n->links[i]);
		}
	}
	put_text(w, "\n");
}

static bool
take_address(const char **p, const char *end, char out[CONF_ADDR_LEN])
{
	size_t n = 0;

	while (*p < end && **p != ',' && **p != ' ' && n < CONF_ADDR_LEN - 1)
		out[n++] = *(*p)++;
	out[n] = '\0';
	return conf_link_ok(out) && transport_address_ok(out);
}

/* The trailer lists the same nodes as the file, in the same order. */
static bool
read_node(const char **p, const char *end, struct conf_node *n, uint16_t id)
{
	uint64_t v;

	n->id = id;
	if (!take_prefix(p, end, " ") || !take_number(p, end, UINT16_MAX, &v) ||
	    v != id || !take_prefix(p, end, "="))
		return false;
	do
		if (n->nlinks == CONF_LINKS_MAX ||
		    !take_address(p, end, n->links[n->nlinks++]))
			return false;
	while (take_prefix(p, end, ","));
	return true;
}

/* Reads the previous port and addresses into c; other fields stay unset. */
static bool
read_before(const struct trial *t, const struct conf *now, struct conf *c)
{
	const char *p = t->links;
	unsigned i;

	c->port = t->port;
	c->nnodes = now->nnodes;
	for (i = 0; i < c->nnodes; i++)
		if (!read_node(&p, t->end, &c->nodes[i], now->nodes[i].id) ||
		    c->nodes[i].nlinks != c->nodes[0].nlinks)
			return false;
	c->nlinks = c->nodes[0].nlinks;
	return p == t->end;
}

/* Prefers the new file's links, so that they are tested before the confirm. */
static void
put_first(struct conf *c, const struct conf *before)
{
	struct conf_link info[CONF_LINKS_MAX];
	unsigned i;
	int now;

	memset(info, 0, sizeof(info));
	for (i = 0; i < before->nlinks; i++) {
		now = conf_link_in(c, before, i);
		if (now == -1)
			strlcpy(info[i].name, "before", sizeof(info[i].name));
		else {
			info[i] = c->links[now];
			info[i].priority += info[i].priority < UINT8_MAX;
		}
	}
	memcpy(c->links, info, sizeof(info));
}

/* Appends the links that are new in now; false if there are too many. */
static bool
add_new(struct conf *c, const struct conf *before, const struct conf *now)
{
	unsigned i, k;

	for (i = 0; i < now->nlinks; i++) {
		if (conf_link_in(before, now, i) != -1)
			continue;
		if (c->nlinks == CONF_LINKS_MAX)
			return false;
		for (k = 0; k < c->nnodes; k++)
			strlcpy(c->nodes[k].links[c->nlinks],
			    now->nodes[k].links[i], CONF_ADDR_LEN);
		c->links[c->nlinks] = now->links[i];
		c->links[c->nlinks++].priority +=
		    now->links[i].priority < UINT8_MAX;
	}
	return true;
}

static bool
merge_links(struct conf *c, const struct conf *before)
{
	struct conf *now = malloc(sizeof(*now));
	unsigned k;
	bool ok;

	if (now == NULL)
		return false;
	*now = *c; /* shallow copy */
	put_first(c, before);
	c->nlinks = c->nbefore = before->nlinks;
	c->port_before = before->port;
	for (k = 0; k < c->nnodes; k++)
		memcpy(c->nodes[k].links, before->nodes[k].links,
		    sizeof(c->nodes[k].links));
	ok = add_new(c, before, now);
	for (k = 0; k < c->nnodes; k++)
		c->nodes[k].nlinks = c->nlinks;
	c->nlinkinfo = c->nlinks;
	free(now);
	return ok;
}

bool
trial_links(const struct trial *t, struct conf *c)
{
	struct conf *before;
	bool ok;

	if (t->port == 0)
		return true;
	before = calloc(1, sizeof(*before));
	ok = before != NULL && read_before(t, c, before) &&
	    merge_links(c, before);
	free(before);
	return ok;
}

static bool
same_section(const char *name, const struct conf *a, const struct conf *b)
{
	const struct field *f;

	for (f = conf_fields; strcmp(f->name, name) != 0; f++)
		ASSERT(f->name != NULL);
	return same_field(f, a, b);
}

/*
 * A rollback needs quorum, so changes to quorum cannot be rolled back safely.
 * A timeout also cannot remove a node that has joined or a volume in use.
 */
bool
trial_reversible(const struct conf *old, const struct conf *now, char *path,
    size_t size)
{
	bool nodes = old->nnodes == now->nnodes;
	unsigned i;

	for (i = 0; nodes && i < old->nnodes; i++)
		nodes = old->nodes[i].id == now->nodes[i].id;
	if (!nodes)
		strlcpy(path, "nodes that are added or removed", size);
	else if (!conf_quorum_eq(old, now))
		strlcpy(path, "votes and the section quorum", size);
	else if (!same_section("filesystems", old, now))
		strlcpy(path, "filesystems", size);
	else
		return true;
	return false;
}
