/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The configuration as a structure: its defaults, its life, look-ups, the
 * shape of its names, and its hash.
 *
 * C1.  nodes ascend by id; devices, options and filesystems ascend by name,
 *      targets by node id.  So two files that say the same in another order
 *      have one normal form and one hash.
 * C2.  The hash covers no password: a changed one changes nothing that members
 *      compare with each other.  Nor do votes and the section quorum, which
 *      change on one node after the other.
 */

#include <sodium.h>

#include "conf_field.h"
#include "ipc/watchdog_rules.h"

static const struct {
	uint64_t heartbeat_us;
	uint64_t failure_timeout_us;
	uint64_t stall_timeout_us;
} profiles[] = {
	[DETECT_FAST] = { 50000, 400000, 1500000 },
	[DETECT_NORMAL] = { 100000, 700000, 3000000 },
	[DETECT_WAN] = { 500000, 5000000, 15000000 },
};

/*
 * The timers go together, so that nobody has to know how they depend on
 * each other; explicit values in the file replace them afterwards.
 */
void
conf_profile(struct conf *c, enum conf_detect detect)
{
	ASSERT((size_t)detect < NITEMS(profiles));
	c->detect = detect;
	c->heartbeat_us = profiles[detect].heartbeat_us;
	c->failure_timeout_us = profiles[detect].failure_timeout_us;
	c->stall_timeout_us = profiles[detect].stall_timeout_us;
}

uint64_t
conf_profile_stall(enum conf_detect detect)
{
	ASSERT((size_t)detect < NITEMS(profiles));
	return profiles[detect].stall_timeout_us;
}

unsigned
conf_scores(const struct conf *c)
{
	unsigned i, sum = 0;

	for (i = 0; i < c->qdevice.nheuristics; i++)
		sum += c->qdevice.heuristics[i].score;
	return sum;
}

/*
 * Leaves what has no default (names, nodes, fencing) empty: conf_valid() says
 * so until it is filled in.
 */
struct conf *
conf_new(void)
{
	struct conf *c;

	c = calloc(1, sizeof(*c));
	if (c == NULL)
		return NULL;
	field_preset(conf_fields, c);
	c->quorum.known = true;
	strlcpy(c->keyfile, "/etc/cluster/key", sizeof(c->keyfile));
	conf_profile(c, DETECT_NORMAL);
	return c;
}

/* memset() alone would be optimized away in front of free(). */
static void
wipe(void *p, size_t len)
{
	volatile uint8_t *b = p;

	while (len-- > 0)
		*b++ = 0;
}

/* Option values may be passwords, so they do not stay in freed memory. */
void
conf_free(struct conf *c)
{
	unsigned i;

	if (c == NULL)
		return;
	for (i = 0; i < c->ndevices; i++) {
		struct conf_device *d = &c->devices[i];

		if (d->options != NULL)
			wipe(d->options, d->noptions * sizeof(*d->options));
		free(d->options);
	}
	free(c->devices);
	free(c->services);
	free(c);
}

/* At most 64 nodes: a linear search is as good as any. */
int
conf_node_index(const struct conf *c, uint16_t id)
{
	unsigned i;

	for (i = 0; i < c->nnodes; i++) {
		if (c->nodes[i].id == id)
			return (int)i;
	}
	return -1;
}

const struct conf_node *
conf_node(const struct conf *c, uint16_t id)
{
	int i = conf_node_index(c, id);

	return i == -1 ? NULL : &c->nodes[i];
}

const struct conf_node *
conf_node_byname(const struct conf *c, const char *name)
{
	unsigned i;

	for (i = 0; i < c->nnodes; i++) {
		if (strcmp(c->nodes[i].name, name) == 0)
			return &c->nodes[i];
	}
	for (i = 0; i < c->nnodes; i++) {
		if (strcmp(conf_full_name(&c->nodes[i]), name) == 0)
			return &c->nodes[i];
	}
	return NULL;
}

const struct conf_device *
conf_watchdog(const struct conf *c, uint16_t id)
{
	const struct conf_node *n = conf_node(c, id);
	const struct conf_device *d;
	unsigned i, j;

	for (i = 0; n != NULL && i < n->nlevels; i++) {
		for (j = 0; j < n->levels[i].ndevices; j++) {
			d = &c->devices[n->levels[i].devices[j]];
			if (d->driver == DRIVER_WATCHDOG)
				return d;
		}
	}
	return NULL;
}

uint64_t
conf_loss(const struct conf *c)
{
	uint64_t device =
	    c->quorum.device_votes > 0 ? c->qdevice.timeout_us : 0;
	uint64_t provider =
	    c->provider.kind != PROVIDER_NONE ? c->provider.timeout_us : 0;

	return c->failure_timeout_us + provider + 2 * device;
}

uint64_t
conf_watchdog_least(const struct conf *c)
{
	return wdrule_min_timeout(MAX(conf_loss(c), c->stall_timeout_us),
	    c->failure_timeout_us);
}

int
conf_device_target(const struct conf_device *d, uint16_t id)
{
	unsigned i;

	for (i = 0; i < d->ntargets; i++) {
		if (d->targets[i].node == id)
			return (int)i;
	}
	return -1;
}

const char *
conf_full_name(const struct conf_node *node)
{
	return node->full_name[0] != '\0' ? node->full_name : node->name;
}

const char *
conf_device_plug(const struct conf_device *d, const struct conf_node *node)
{
	int t = conf_device_target(d, node->id);

	if (t == -1)
		return NULL;
	return d->targets[t].port[0] != '\0' ? d->targets[t].port :
					       conf_full_name(node);
}

unsigned
conf_fence_disks(const struct conf *c, const char *paths[CONF_FENCE_DISKS])
{
	const struct conf_device *d;
	unsigned i;

	for (d = c->devices; d < c->devices + c->ndevices; d++) {
		if (d->driver != DRIVER_DISK)
			continue;
		for (i = 0; i < d->npaths; i++)
			paths[i] = d->paths[i];
		if (i == 0)
			paths[i++] = c->qdevice.path;
		return i;
	}
	return 0;
}

uint64_t
conf_serve_timeout(const struct conf *c)
{
	return c->serve_timeout_us != 0 ?
	    c->serve_timeout_us :
	    MAX(c->stall_timeout_us, conf_loss(c));
}

const struct conf_fs *
conf_fs_byname(const struct conf *c, const char *name)
{
	for (unsigned i = 0; i < c->nfs; i++)
		if (strcmp(c->fs[i].name, name) == 0)
			return &c->fs[i];
	return NULL;
}

bool
conf_fs_on_node(const struct conf_fs *fs, uint32_t node_id)
{
	for (unsigned i = 0; i < fs->nnodes; i++)
		if (fs->nodes[i] == node_id)
			return true;
	return fs->nnodes == 0;
}

bool
conf_needs_kernel(const struct conf *c)
{
	unsigned i;

	for (i = 0; i < c->nfs; i++)
		if (c->fs[i].driver == SIDE_KERNEL)
			return true;
	return c->lockspaces == SIDE_KERNEL;
}

/*
 * Out of memory leaves the hash of nothing, which equals no other node's: the
 * node stays out of the cluster, which is the safe side.
 */
static void
hash_and_free(uint8_t hash[32], struct wbuf *w)
{
	memset(hash, 0, 32);
	if (!w->err)
		crypto_generichash(hash, 32, w->data, w->len, NULL, 0);
	if (w->data != NULL)
		explicit_bzero(w->data, w->len);
	wbuf_free(w);
}

void
conf_hash(struct conf *c)
{
	struct wbuf w;
	unsigned i, k;

	wbuf_init(&w, CONF_PRINT_MAX);
	conf_print_shared(c, &w);
	hash_and_free(c->hash, &w);

	/* The normal form is the same in all versions, but hides secrets. */
	wbuf_init(&w, (size_t)2 * CONF_PRINT_MAX);
	conf_print(c, &w);
	for (i = 0; i < c->ndevices; i++)
		for (k = 0; k < c->devices[i].noptions; k++)
			wbuf_str(&w, c->devices[i].options[k].value);
	hash_and_free(c->meaning, &w);
}

bool
conf_same_meaning(const struct conf *a, const struct conf *b)
{
	return memcmp(a->meaning, b->meaning, sizeof(a->meaning)) == 0;
}

static bool
is_lower(char ch)
{
	return ch >= 'a' && ch <= 'z';
}

/* Not isalnum(): a name must not depend on the locale of a node. */
static bool
is_alnum(char ch)
{
	return is_lower(ch) || (ch >= 'A' && ch <= 'Z') ||
	    (ch >= '0' && ch <= '9');
}

/* Every character is a letter, a digit, or one of also. */
static bool
made_of(const char *s, size_t max, const char *also)
{
	size_t i, len = strlen(s);

	if (len == 0 || len > max)
		return false;
	for (i = 0; i < len; i++) {
		if (!is_alnum(s[i]) && strchr(also, s[i]) == NULL)
			return false;
	}
	return true;
}

/*
 * No dot: names are parts of key paths such as nodes.alpha.id.  No leading
 * dash: names become arguments of programs.
 */
bool
conf_name_ok(const char *s)
{
	return made_of(s, CONF_NAME_MAX, "_-") && s[0] != '-';
}

bool
conf_full_name_ok(const char *s)
{
	return made_of(s, CONF_FULL_NAME_MAX, "_-.") && s[0] != '-' &&
	    s[0] != '.';
}

/* Narrower than other names, because it is half of every lock table on disk. */
bool
conf_cluster_ok(const char *s)
{
	size_t i;

	if (!conf_name_ok(s) || !is_lower(s[0]))
		return false;
	for (i = 0; s[i] != '\0'; i++) {
		if (s[i] >= 'A' && s[i] <= 'Z')
			return false;
	}
	return true;
}

/* The other half of the lock table; mkfs.gfs2 has the same limit. */
bool
conf_fsname_ok(const char *s)
{
	return made_of(s, CONF_FSNAME_MAX, "_-") && s[0] != '-';
}

/*
 * The shape only.  The reader of the file has parsed the address and written
 * it in its one canonical spelling; a decoder needs no more than this to be
 * safe, since sockets parse it again.
 */
bool
conf_addr_ok(const char *s)
{
	size_t i, len = strlen(s);

	if (len < 2 || len >= CONF_ADDR_LEN)
		return false;
	for (i = 0; i < len; i++) {
		if (strchr("0123456789abcdef:.", s[i]) == NULL)
			return false;
	}
	return true;
}

/*
 * Decodes one UTF-8 sequence; returns its length, or 0 if it is none (also
 * for the overlong, the surrogates, and anything above U+10FFFF).
 */
static size_t
utf8_get(const uint8_t *p, uint32_t *cp)
{
	static const uint32_t least[] = { 0, 0, 0x80, 0x800, 0x10000 };
	size_t i, n;

	if (p[0] < 0x80) {
		*cp = p[0];
		return 1;
	}
	if (p[0] < 0xc2 || p[0] > 0xf4)
		return 0;
	n = p[0] < 0xe0 ? 2 : p[0] < 0xf0 ? 3 : 4;
	*cp = p[0] & (0x7f >> n);
	for (i = 1; i < n; i++) {
		if ((p[i] & 0xc0) != 0x80)
			return 0;
		*cp = *cp << 6 | (p[i] & 0x3f);
	}
	if (*cp < least[n] || *cp > 0x10ffff ||
	    (*cp >= 0xd800 && *cp <= 0xdfff))
		return 0;
	return n;
}

/*
 * What passes here can be printed in double quotes and read back unchanged,
 * and handed to a fence agent as one line.
 */
bool
conf_text_ok(const char *s)
{
	const uint8_t *p = (const uint8_t *)s;
	uint32_t cp;
	size_t n;

	for (; *p != '\0'; p += n) {
		n = utf8_get(p, &cp);
		if (n == 0 || cp < 0x20 || (cp >= 0x7f && cp < 0xa0))
			return false;
		/* The other line breaks of YAML, and what it cannot hold. */
		if (cp == 0x2028 || cp == 0x2029 || cp == 0xfeff ||
		    cp == 0xfffe || cp == 0xffff)
			return false;
	}
	return true;
}

bool
conf_path_ok(const char *s)
{
	return s[0] == '/' && conf_text_ok(s);
}

/*
 * A bare name is looked up among the installed agents, so it must not leave
 * their folder.
 */
bool
conf_agent_ok(const char *s)
{
	if (s[0] == '/')
		return conf_text_ok(s);
	return made_of(s, CONF_PATH_LEN - 1, "_-.") && s[0] != '-' &&
	    s[0] != '.';
}

static bool
ends_with(const char *s, const char *tail)
{
	size_t n = strlen(s), m = strlen(tail);

	return n >= m && strcmp(s + n - m, tail) == 0;
}

const char *
conf_agent_name(const struct conf_device *d)
{
	const char *slash = strrchr(d->agent, '/');

	return slash == NULL ? d->agent : slash + 1;
}

bool
conf_agent_asked(const struct conf_device *d)
{
	return strncmp(conf_agent_name(d), "fence_", 6) == 0;
}

bool
conf_agent_permits(const struct conf_device *d)
{
	return strncmp(conf_agent_name(d), "fence_heuristics_", 17) == 0;
}

bool
conf_agent_reserves(const struct conf_device *d)
{
	return d->driver == DRIVER_RESERVATION ||
	    strcmp(conf_agent_name(d), "fence_scsi") == 0 ||
	    strcmp(conf_agent_name(d), "fence_mpath") == 0;
}

bool
conf_device_runs(const struct conf_device *d)
{
	return d->driver == DRIVER_AGENT || d->driver == DRIVER_RESERVATION;
}

/* Does the word begin with these small letters, whatever its case? */
static bool
begins(const char *word, const char *small)
{
	for (; *small != '\0'; word++, small++) {
		if (*word != *small &&
		    (!is_lower(*small) || *word != *small - 32))
			return false;
	}
	return true;
}

bool
conf_sounds_secret(const char *word, size_t n)
{
	static const char *const parts[] = { "passw", "passphrase", "secret",
		"token", "apikey", "api_key", "api-key", "private_key",
		"credential", "community", "session", "hexadecimal_kg" };
	size_t i, k, m;

	for (i = 0; i < NITEMS(parts); i++) {
		m = strlen(parts[i]);
		for (k = 0; k + m <= n; k++)
			if (begins(word + k, parts[i]))
				return true;
	}
	return false;
}

/* password_script, token_file and session_url say where something is. */
bool
conf_option_secret(const char *name)
{
	static const char *const places[] = { "script", "file", "path", "url",
		"uri", "timeout" };
	size_t i;

	for (i = 0; i < NITEMS(places); i++) {
		if (ends_with(name, places[i]))
			return false;
	}
	return conf_sounds_secret(name, strlen(name));
}

bool
conf_option_unhashed(const char *name)
{
	return ends_with(name, "password") || ends_with(name, "passwd") ||
	    ends_with(name, "secret") || ends_with(name, "token") ||
	    strcmp(name, "community") == 0;
}
