/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Remembers where the kernel last found each FUSE node.  fuse_names.c decides
 * renames and removals by these places, and `top` shows them as paths.  GFS2
 * stores no way from a file to its directory, and a search would take glocks
 * from other nodes.  The kernel keeps the ancestors of an open file.
 * A path proves no name: another machine may have renamed the file since.
 */

#include "libgfs/common/fs.h"
#include "fuse_names.h"

struct fnode_link {
	uint64_t parent; /* a node id */
	uint64_t since;	 /* us */
	char name[];
};

static bool
is_at(const struct fnode *n, uint64_t parent, const char *name)
{
	return n != NULL && n->link != NULL && n->link->parent == parent &&
	    (name == NULL || strcmp(n->link->name, name) == 0);
}

void
fuse_path_set(struct fuse_host *h, struct fnode *n, uint64_t parent,
    const char *name)
{
	struct fuse_nodes *ns = &h->nodes;
	size_t size;

	if (h->alone || n == NULL || parent == 0 || name[0] == FUSE_NAMELESS[0])
		return;
	ns->found[ns->nfound++ % NITEMS(ns->found)] = n->key;
	if (is_at(n, parent, name))
		return;
	size = strlen(name) + 1;
	free(n->link);
	n->link = malloc(sizeof(*n->link) + size);
	if (n->link == NULL)
		return;
	n->link->parent = parent;
	n->link->since = env_meter(h->env)->clocks.now;
	memcpy(n->link->name, name, size);
}

bool
fuse_path_has(struct fuse_host *h, const struct ginode *ip, uint64_t parent,
    const char *name)
{
	struct fnode *n = NULL;

	while ((n = fnode_next_twin(h, fnode_key(ip), n)) != NULL)
		if (n->gen == gfs_gen(ip) && is_at(n, parent, name))
			return true;
	return false;
}

uint64_t
fuse_path_last(struct fuse_host *h, const struct ginode *ip, char *name,
    size_t size)
{
	const struct fnode *n = fnode_next_twin(h, fnode_key(ip), NULL);
	bool known = n != NULL && n->link != NULL;

	strlcpy(name, known ? n->link->name : "", size);
	return known ? n->link->parent : 0;
}

/* A RENAME has no node id, but the kernel has just looked up its names. */
struct fnode *
fuse_path_find(struct fuse_host *h, uint64_t parent, const char *name)
{
	const struct fuse_nodes *ns = &h->nodes;
	struct fnode *n;

	for (unsigned i = 1; i <= NITEMS(ns->found) && !h->alone; i++) {
		n = fnode_of(h,
		    ns->found[(ns->nfound - i) % NITEMS(ns->found)]);
		if (is_at(n, parent, name))
			return n;
	}
	return NULL;
}

void
fuse_path_renamed(struct fuse_host *h, uint64_t from, const char *name,
    uint64_t to, const char *newname, bool exchange)
{
	struct fnode *back = exchange ? fuse_path_find(h, to, newname) : NULL;

	fuse_path_set(h, fuse_path_find(h, from, name), to, newname);
	fuse_path_set(h, back, from, name);
}

/* Writes text before *at; false if only its end has room above limit. */
static bool
prepend_text(char **at, const char *limit, const char *text)
{
	size_t len = strlen(text);

	while (len > 0 && *at > limit)
		*--*at = text[--len];
	return len == 0;
}

void
fuse_path_get(struct fuse_host *h, const char *dir, struct load_file *f)
{
	const struct glock *gl = glock_find(h->fs, GL_INODE, f->inode);
	char path[LOAD_PATH_SIZE] = "", *at = path + sizeof(path) - 1;
	const char *limit = path + strlen("...");
	const struct fnode *n;
	uint64_t since = 0;

	if (gl == NULL || gl->object == NULL)
		return;
	n = fnode_next_twin(h, fnode_key(gl->object), NULL);
	/* The room also ends a cycle of outdated links. */
	for (; n != NULL && n != h->nodes.root && n->link != NULL;
	     n = fnode_of(h, n->link->parent)) {
		since = MAX(since, n->link->since);
		if (!prepend_text(&at, limit, n->link->name) ||
		    !prepend_text(&at, limit, "/"))
			break;
	}
	if ((n != h->nodes.root || !prepend_text(&at, limit, dir)) &&
	    *at != '\0') {
		while (((unsigned char)*at & 0xc0) == 0x80)
			at++;
		(void)prepend_text(&at, path, "...");
	}
	strlcpy(f->path, at, sizeof(f->path));
	f->path_age_us = env_now(h->env) - since;
}
