/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster edit`, for clusterd-setup(8): prints a cluster.yaml in which nodes
 * or votes are changed.  Only the file and the result of the last edit must be
 * valid, so the edits look up nodes and devices in the file as it was.
 */

#include <strings.h>

#include "config/conf_links.h"
#include "config/conf_serve.h"
#include "facts.h"
#include "yaml_edit.h"

#define VALUE_MAX 2000 /* bytes of a node's links, or of its levels */

struct edit {
	struct shell *sh;
	const char *path;
	const struct conf *conf;
	struct yaml_edit yaml;
};

/* Appends a name or an address, in quotes if a parser could misread it. */
static void
append_word(char *text, size_t size, const char *word)
{
	bool plain = word[strspn(word, "0123456789.")] == '\0' ?
	    strchr(word, '.') != NULL :
	    word[0] >= 'A' && strchr(word, ':') == NULL &&
		!conf_word_special(word) && strcasecmp(word, "true") != 0 &&
		strcasecmp(word, "false") != 0;

	strlcat(text, plain ? "" : "\"", size);
	strlcat(text, word, size);
	strlcat(text, plain ? "" : "\"", size);
}

static void
set_key(struct edit *e, const char *path, const char *name, const char *value)
{
	char key[CONF_NAME_MAX + 3] = "";

	append_word(key, sizeof(key), name);
	yaml_edit_set(&e->yaml, yaml_edit_find(&e->yaml, "%s", path), NULL, key,
	    value);
}

static bool
has_node(const struct edit *e, const char *name)
{
	return conf_name_ok(name) &&
	    yaml_edit_find(&e->yaml, "nodes.%s", name) != NULL;
}

static int
refuse_name(const struct edit *e, const char *name)
{
	return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
	    "%s has no node \"%s\"; see: nodes", e->path, name);
}

/* Adding. */

/*
 * True if the device finds every node by its name alone.  An agent with a
 * single target may be that machine's own controller.
 */
static bool
serves_any_node(const struct conf *c, const struct conf_device *d)
{
	for (unsigned i = 0; i < d->ntargets; i++)
		if (d->targets[i].port[0] != '\0')
			return false;
	return d->ntargets == c->nnodes &&
	    (c->nnodes > 1 || d->driver != DRIVER_AGENT ||
		conf_agent_reserves(d));
}

/* Writes the node's levels; returns a device that prevents a copy, or NULL. */
static const struct conf_device *
copy_levels(const struct conf *c, const struct conf_node *n, char *text)
{
	const struct conf_device *d;

	text[0] = '\0';
	for (unsigned i = 0; i < n->nlevels; i++) {
		strlcat(text, i == 0 ? "[[" : "], [", VALUE_MAX);
		for (unsigned k = 0; k < n->levels[i].ndevices; k++) {
			d = &c->devices[n->levels[i].devices[k]];
			if (!serves_any_node(c, d))
				return d;
			strlcat(text, k == 0 ? "" : ", ", VALUE_MAX);
			append_word(text, VALUE_MAX, d->name);
		}
	}
	strlcat(text, "]]", VALUE_MAX);
	return NULL;
}

/* The levels are those of the newest node that has no device of its own. */
static int
add_fence(struct edit *e, const char *name)
{
	const struct conf *c = e->conf;
	char levels[VALUE_MAX], path[YPATH_LEN];
	const struct conf_device *d;
	unsigned i = c->nnodes - 1;

	d = copy_levels(c, &c->nodes[i], levels);
	while (d != NULL && i > 0)
		if (copy_levels(c, &c->nodes[--i], levels) == NULL)
			d = NULL;
	if (d != NULL)
		return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "the fence of %s cannot be derived, because device %s %s: "
		    "write %s into nodes, fencing.devices and fencing.levels "
		    "of cluster.yaml, and run the command again",
		    name, d->name,
		    d->targets[0].port[0] != '\0' ?
			"needs a port for each node" :
			"serves only certain nodes",
		    name);
	for (d = c->devices; d < c->devices + c->ndevices; d++) {
		snprintf(path, sizeof(path), "fencing.devices.%s.targets",
		    d->name);
		if (serves_any_node(c, d))
			set_key(e, path, name, "{}");
	}
	set_key(e, "fencing.levels", name, levels);
	return EX_DONE;
}

static int
add_node(struct edit *e, char *const *words)
{
	char value[VALUE_MAX], links[VALUE_MAX / 2], *rest = links, *link;
	const char *name = words[0];
	long long id = strtonum(words[1], 1, UINT16_MAX, NULL);
	bool valid = id != 0 && conf_name_ok(name) &&
	    strlcpy(links, words[2], sizeof(links)) < sizeof(links);

	snprintf(value, sizeof(value), "{id: %lld, links: [", id);
	while (valid && (link = strsep(&rest, ",")) != NULL) {
		valid = conf_link_ok(link);
		append_word(value, sizeof(value), link);
		strlcat(value, rest != NULL ? ", " : "]}", sizeof(value));
	}
	if (!valid)
		return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
		    "add needs a node's name, an id from 1 to 65535, and "
		    "numeric addresses with commas between them");
	if (has_node(e, name))
		return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "%s has a node %s already: choose another name", e->path,
		    name);
	set_key(e, "nodes", name, value);
	return e->conf->fence_manual ? EX_DONE : add_fence(e, name);
}

/* Removing. */

/* A list may call a node by its full name. */
static bool
names_node(const struct edit *e, const struct ynode *y, const char *name)
{
	const struct conf_node *n = conf_node_byname(e->conf, y->text);

	return n != NULL && strcmp(n->name, name) == 0;
}

static int
drop_from_list(struct edit *e, const char *name, const char *path)
{
	struct ynode *list = yaml_edit_find(&e->yaml, "%s", path), *y;

	if (list == NULL)
		return EX_DONE;
	STAILQ_FOREACH(y, &list->items, entry)
		if (names_node(e, y, name))
			break;
	if (list->kind == Y_SCALAR ? names_node(e, list, name) :
				     y != NULL && list->nitems == 1)
		return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "%s would become empty, because it names only %s: name "
		    "another node there in cluster.yaml, reload, and run the "
		    "command again",
		    path, name);
	yaml_edit_drop(&e->yaml, y);
	return EX_DONE;
}

/* A node may have the name of one of the key's words. */
static int
drop_from_tie(struct edit *e, const char *name)
{
	return e->conf->quorum.tie != TIE_LIST ?
	    EX_DONE :
	    drop_from_list(e, name, "quorum.tie_breaker");
}

static int
drop_from_lists(struct edit *e, const char *name)
{
	const struct conf *c = e->conf;
	int ex = drop_from_tie(e, name);
	char path[YPATH_LEN];

	for (unsigned i = 0; ex == EX_DONE && i < c->nfs; i++) {
		snprintf(path, sizeof(path), "filesystems.%s.nodes",
		    c->fs[i].name);
		ex = drop_from_list(e, name, path);
	}
	for (unsigned i = 0; ex == EX_DONE && i < c->nservices; i++) {
		snprintf(path, sizeof(path), "services.%s.nodes",
		    c->services[i].name);
		ex = drop_from_list(e, name, path);
	}
	return ex;
}

static int
remove_node(struct edit *e, char *const *words)
{
	const char *name = words[0];
	struct yaml_edit *yaml = &e->yaml;
	struct ynode *y;

	if (!has_node(e, name))
		return refuse_name(e, name);
	y = yaml_edit_find(yaml, "nodes.%s", name);
	if (y->parent->nitems == 1)
		return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "%s is the only node, and a cluster needs one: stop "
		    "clusterd instead",
		    name);
	yaml_edit_drop(yaml, y);
	yaml_edit_drop(yaml, yaml_edit_find(yaml, "fencing.levels.%s", name));
	for (unsigned i = 0; i < e->conf->ndevices; i++) {
		y = yaml_edit_find(yaml, "fencing.devices.%s.targets.%s",
		    e->conf->devices[i].name, name);
		/* The device goes with its last target. */
		if (y != NULL && y->parent->nitems == 1)
			y = y->parent->parent;
		yaml_edit_drop(yaml, y);
	}
	return drop_from_lists(e, name);
}

/* Votes. */

static int
set_votes(struct edit *e, char *const *words)
{
	const char *name = words[0], *wrong;
	long long votes = strtonum(words[1], 0, UINT8_MAX, &wrong);
	char path[YPATH_LEN], value[24];

	if (!has_node(e, name))
		return refuse_name(e, name);
	snprintf(path, sizeof(path), "nodes.%s", name);
	if (strcmp(words[1], "default") == 0) {
		yaml_edit_drop(&e->yaml,
		    yaml_edit_find(&e->yaml, "%s.votes", path));
		return EX_DONE;
	}
	if (wrong != NULL)
		return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
		    "votes needs a node's name, and 0 to 255 or default");
	snprintf(value, sizeof(value), "%lld", votes);
	set_key(e, path, "votes", value);
	return votes > 0 ? EX_DONE : drop_from_tie(e, name);
}

/* Keeps the votes that `cluster add` has not given yet; 0 drops the record. */
static int
set_pending(struct edit *e, char *const *words)
{
	const struct conf_node *n = conf_node_byname(e->conf, words[0]);
	struct yaml_edit *yaml = &e->yaml;
	const char *wrong;
	long long votes = strtonum(words[1], 0, UINT8_MAX, &wrong);
	char key[CONF_NAME_MAX + 1];

	if (n == NULL)
		return refuse_name(e, words[0]);
	if (wrong != NULL)
		return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
		    "pending needs a node's name, and 0 to 255");
	snprintf(key, sizeof(key), "x-pending-votes-of-id-%u", n->id);
	if (votes == 0)
		yaml_edit_drop(yaml, yaml_edit_find(yaml, "%s", key));
	else
		yaml_edit_set(yaml, yaml->tree.root,
		    yaml_edit_find(yaml, "nodes"), key, words[1]);
	return EX_DONE;
}

static int
set_two_node(struct edit *e, char *const *words)
{
	struct yaml_edit *yaml = &e->yaml;

	if (strcmp(words[0], "false") == 0)
		yaml_edit_drop(yaml, yaml_edit_find(yaml, "quorum.two_node"));
	else if (strcmp(words[0], "true") != 0)
		return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
		    "two_node needs true or false");
	else if (yaml_edit_find(yaml, "quorum") != NULL)
		set_key(e, "quorum", "two_node", "true");
	else
		yaml_edit_set(yaml, yaml->tree.root,
		    yaml_edit_find(yaml, "nodes"), "quorum",
		    "{two_node: true}");
	return EX_DONE;
}

/* A value that the file lacks has the default, 1. */
static long long
get_votes(const struct ynode *map)
{
	const struct ynode *y = ynode_get(map, "votes");

	return y == NULL ? 1 : strtoll(y->text, NULL, 10);
}

/* The quorum device must have fewer votes than the nodes (E093). */
static void
limit_device_votes(struct edit *e)
{
	struct ynode *device = yaml_edit_find(&e->yaml, "quorum.device");
	const struct ynode *y, *nodes = yaml_edit_find(&e->yaml, "nodes");
	long long votes = 0;
	char value[24];

	if (device == NULL || nodes == NULL)
		return;
	STAILQ_FOREACH(y, &nodes->items, entry)
		votes += get_votes(y);
	snprintf(value, sizeof(value), "%lld", votes - 1);
	if (votes == 1)
		yaml_edit_drop(&e->yaml, device);
	else if (votes > 1 && get_votes(device) >= votes)
		set_key(e, "quorum.device", "votes", value);
}

/* Volumes. */

static int
set_auto(struct edit *e, char *const *words)
{
	if (conf_fs_byname(e->conf, words[0]) == NULL)
		return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "%s has no volume \"%s\"; see: fs", e->path, words[0]);
	if (strcmp(words[1], "true") != 0 && strcmp(words[1], "false") != 0)
		return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
		    "auto needs a volume's name, and true or false");
	yaml_edit_set(&e->yaml,
	    yaml_edit_find(&e->yaml, "filesystems.%s", words[0]), NULL, "auto",
	    words[1]);
	return EX_DONE;
}

/* The command. */

static int
apply_edits(struct edit *e, char *const *words, unsigned n)
{
	static const struct {
		const char *verb;
		unsigned nwords;
		int (*apply)(struct edit *, char *const *);
	} edits[] = { { "add", 3, add_node }, { "remove", 1, remove_node },
		{ "votes", 2, set_votes }, { "two_node", 1, set_two_node },
		{ "pending", 2, set_pending }, { "auto", 2, set_auto } };
	int ex = EX_DONE;
	size_t i;

	while (n > 0 && ex == EX_DONE && !e->yaml.failed) {
		for (i = 0; i < NITEMS(edits); i++)
			if (strcmp(words[0], edits[i].verb) == 0)
				break;
		if (i == NITEMS(edits) || n <= edits[i].nwords)
			return shell_error(e->sh, EX_BAD_USAGE, "E_USAGE",
			    "an edit is: add NAME ID ADDRESSES, remove NAME, "
			    "votes NAME VOTES, pending NAME VOTES, "
			    "two_node true|false, or auto VOLUME true|false");
		ex = edits[i].apply(e, words + 1);
		words += edits[i].nwords + 1;
		n -= edits[i].nwords + 1;
	}
	limit_device_votes(e);
	if (ex != EX_DONE || !e->yaml.failed)
		return ex;
	return shell_error(e->sh, EX_BAD_FILE, "E_FILE",
	    "cluster.yaml cannot be edited, because another value would change "
	    "too: write out what an alias or a merge key shares, or make the "
	    "change yourself, and run the command again");
}

static int
print_result(struct edit *e)
{
	const char *text = (const char *)e->yaml.text.data;
	size_t len = e->yaml.text.len;
	struct conf_errors errs;
	struct conf *c = conf_parse(text, len, &errs);
	int ex = EX_DONE;
	char why[512];

	if (c == NULL) {
		facts_print_errors(&errs, "the new cluster.yaml", text, len);
		ex = shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "the edit is refused, because its result has these errors: "
		    "prepare cluster.yaml, reload, and run the command again");
	} else if (conf_moves_keys(e->conf, c, why, sizeof(why))) {
		ex = shell_error(e->sh, EX_BAD_FILE, "E_FILE",
		    "the edit is refused: %s", why);
	} else {
		fwrite(text, 1, len, e->sh->out);
	}
	conf_free(c);
	return ex;
}

int
cmd_edit(struct shell *sh, const struct command *cmd)
{
	struct edit e = { .sh = sh, .path = cmd->words[0] };
	struct facts_file f;
	int ex = facts_load_file(&f, e.path);

	if (ex == EX_DONE) {
		e.conf = f.conf;
		yaml_edit_open(&e.yaml, f.text, f.len);
		ex = apply_edits(&e, cmd->words + 1, cmd->nwords - 1);
		if (ex == EX_DONE)
			ex = print_result(&e);
		yaml_edit_close(&e.yaml);
	}
	facts_close_file(&f);
	return facts_flush(sh, ex);
}
