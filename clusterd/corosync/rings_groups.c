/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The members of all CPG groups, in one sorted table.  Only delivered records
 * and new rings change it, so all nodes of a ring have the same table.  No node
 * has more than RING_LOCAL_MAX entries.
 */

#include "rings_internal.h"

int
ring_name_cmp(const struct ring_name *a, const struct ring_name *b)
{
	int order = memcmp(a->bytes, b->bytes, MIN(a->len, b->len));

	if (order != 0)
		return order;
	return a->len < b->len ? -1 : a->len > b->len;
}

static int
member_cmp(const void *pa, const void *pb)
{
	const struct ring_member *a = pa, *b = pb;
	int order = ring_name_cmp(&a->group, &b->group);

	if (order != 0)
		return order;
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	return a->pid < b->pid ? -1 : a->pid > b->pid;
}

void
ring_member_put(struct wbuf *w, const struct ring_name *group, uint32_t pid)
{
	ASSERT(group->len <= RING_NAME_MAX);
	wbuf_u32(w, pid);
	wbuf_blob(w, group->bytes, group->len);
}

/* Leaves m->node as it is. */
void
ring_member_get(struct rbuf *in, struct ring_member *m)
{
	m->pid = rbuf_u32(in);
	memset(&m->group, 0, sizeof(m->group));
	m->group.len = rbuf_count(in, RING_NAME_MAX);
	rbuf_bytes(in, m->group.bytes, m->group.len);
}

/* The index of the first member that does not sort before m. */
static unsigned
find_position(const struct rings *r, const struct ring_member *m)
{
	unsigned low = 0, high = r->nmembers, middle;

	while (low < high) {
		middle = (low + high) / 2;
		if (member_cmp(&r->members[middle], m) < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static unsigned
count_node_members(const struct rings *r, uint32_t node)
{
	unsigned i, n = 0;

	for (i = 0; i < r->nmembers; i++)
		n += r->members[i].node == node;
	return n;
}

static struct ring_member *
append_member(struct rings *r)
{
	if (r->nmembers == r->capacity) {
		r->capacity = MAX(2 * r->capacity, 16U);
		r->members =
		    reallocarray(r->members, r->capacity, sizeof(*r->members));
		ASSERT(r->members != NULL);
	}
	return &r->members[r->nmembers++];
}

void
rings_member_joined(struct rings *r, const struct ring_member *m)
{
	unsigned i = find_position(r, m), behind = r->nmembers - i;

	if ((behind > 0 && member_cmp(&r->members[i], m) == 0) ||
	    count_node_members(r, m->node) >= RING_LOCAL_MAX) {
		rings_invalid(r, m->node, "a repeated or surplus join");
		return;
	}
	(void)append_member(r);
	memmove(&r->members[i + 1], &r->members[i], behind * sizeof(*m));
	r->members[i] = *m;
	r->ops->changed(r->ops_arg, m, 1, RING_JOINED);
}

void
rings_member_left(struct rings *r, const struct ring_member *m,
    enum ring_reason reason)
{
	unsigned i = find_position(r, m);

	if (i == r->nmembers || member_cmp(&r->members[i], m) != 0) {
		rings_invalid(r, m->node, "a leave without a join");
		return;
	}
	r->nmembers--;
	memmove(&r->members[i], &r->members[i + 1],
	    (r->nmembers - i) * sizeof(*m));
	r->ops->changed(r->ops_arg, m, 1, reason);
}

void
rings_members_put(const struct rings *r, struct wbuf *w)
{
	unsigned i;

	wbuf_u32(w, count_node_members(r, r->conf.self));
	for (i = 0; i < r->nmembers; i++)
		if (r->members[i].node == r->conf.self)
			ring_member_put(w, &r->members[i].group,
			    r->members[i].pid);
}

/* The list must be ascending, which also excludes duplicates. */
void
rings_members_skip(struct rbuf *in)
{
	struct ring_member last = { .node = 0 }, m = { .node = 0 };
	unsigned i, n = rbuf_count(in, RING_LOCAL_MAX);

	for (i = 0; i < n && !in->err; i++) {
		ring_member_get(in, &m);
		in->err |= i > 0 && member_cmp(&last, &m) >= 0;
		last = m;
	}
}

/* Returns a copy of the members on these nodes, which the caller frees. */
static struct ring_member *
copy_members(const struct rings *r, const struct ring_nodes *nodes, unsigned *n)
{
	struct ring_member *list = calloc(r->nmembers + 1, sizeof(*list));
	unsigned i;

	ASSERT(list != NULL);
	for (i = *n = 0; i < r->nmembers; i++)
		if (ring_has(nodes, r->members[i].node))
			list[(*n)++] = r->members[i];
	return list;
}

/* Reports one change for each group, and frees the list. */
static void
report_changes(struct rings *r, struct ring_member *list, unsigned n,
    enum ring_reason reason)
{
	unsigned i, k;

	for (i = 0; i < n; i = k) {
		for (k = i + 1; k < n; k++)
			if (ring_name_cmp(&list[k].group, &list[i].group) != 0)
				break;
		r->ops->changed(r->ops_arg, &list[i], k - i, reason);
	}
	free(list);
}

void
rings_nodes_down(struct rings *r, const struct ring_nodes *nodes)
{
	unsigned i, n, kept = 0;
	struct ring_member *gone = copy_members(r, nodes, &n);

	for (i = 0; i < r->nmembers; i++)
		if (!ring_has(nodes, r->members[i].node))
			r->members[kept++] = r->members[i];
	r->nmembers = kept;
	report_changes(r, gone, n, RING_NODE_DOWN);
}

void
rings_nodes_up(struct rings *r, const struct ring_nodes *nodes)
{
	const struct rings_peer *p;
	struct ring_member *m;
	struct rbuf in;
	unsigned n;

	for (p = r->peers; p < r->peers + r->nodes.n; p++) {
		if (!ring_has(nodes, p->id.node))
			continue;
		rbuf_init(&in, p->members.data, p->members.len);
		for (n = rbuf_u32(&in); n > 0; n--) {
			m = append_member(r);
			m->node = p->id.node;
			ring_member_get(&in, m);
		}
	}
	if (r->nmembers > 0)
		qsort(r->members, r->nmembers, sizeof(*m), member_cmp);
	m = copy_members(r, nodes, &n);
	report_changes(r, m, n, RING_NODE_UP);
}

unsigned
rings_members(const struct rings *r, const struct ring_name *group,
    const struct ring_member **list)
{
	struct ring_member first = { .node = 0 };
	unsigned from, to;

	*list = r->members;
	if (group == NULL || r->nmembers == 0)
		return r->nmembers;
	first.group = *group;
	from = find_position(r, &first);
	for (to = from; to < r->nmembers; to++)
		if (ring_name_cmp(&r->members[to].group, group) != 0)
			break;
	*list += from;
	return to - from;
}
