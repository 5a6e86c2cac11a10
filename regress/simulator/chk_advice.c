/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads the next steps of status and health on each running node, once the
 * views have been stable for a while.  Reading changes no run.
 *
 * INV_ADVICE  No step switches off a member of the side that serves, no two
 *     nodes order each other off, and no step registers the key of an
 *     incarnation that was fenced.
 */

#include "core/node/node_internal.h"
#include "core/show/show_row.h"
#include "storage.h"

static bool
is_awake(const struct sim *s, unsigned i)
{
	return node_on(s, i) && !s->nodes[i].paused && !s->nodes[i].busy;
}

static bool
are_views_stable(struct sim *s)
{
	uint64_t sum = 0;

	for (unsigned i = 0; i < s->n; i++)
		sum = sum * 1000003 +
		    (is_awake(s, i) ? s->nodes[i].view.epoch + s->nodes[i].inc :
				      0);
	if (sum != s->views_sum)
		s->views_since = s->now;
	s->views_sum = sum;
	return s->now - s->views_since >= 2 * s->conf->failure_timeout_us;
}

/* Where both sides have quorum, only the winner of the fence serves. */
static bool
is_serving(const struct sim *s, unsigned i)
{
	const struct node *n = s->nodes[i].core;
	struct fencing_info f;

	if (!is_awake(s, i) || node_lease(n) <= node_local(s, i))
		return false;
	if (!view_forks(member_view(n->member)))
		return true;
	for (unsigned k = 0; fencing_info(n->fencing, k, &f); k++)
		if (f.state != FS_DONE && !f.cut)
			return false;
	return !reserve_is_ousted(s, i);
}

/* "Unless it has fenced its peer": a node without votes is no peer. */
static bool
has_fenced_peer(const struct sim *s, unsigned i)
{
	struct fencing_info f;
	bool won = false;

	if (!is_awake(s, i) || reserve_is_ousted(s, i))
		return false;
	for (unsigned k = 0; fencing_info(s->nodes[i].core->fencing, k, &f);
	     k++) {
		const int peer = node_index(s, f.node);

		won |= f.cut && peer != -1 && s->conf->nodes[peer].votes > 0 &&
		    reserve_is_ousted(s, (unsigned)peer);
	}
	return won;
}

/* The nodes whose names stand between the two texts. */
static uint64_t
list_named(const struct sim *s, const struct wbuf *rows, const char *before,
    const char *after)
{
	char text[CONF_NAME_MAX + 64];
	uint64_t set = 0;

	if (memmem(rows->data, rows->len, after, strlen(after)) == NULL)
		return 0;
	for (unsigned i = 0; i < s->n; i++) {
		(void)snprintf(text, sizeof(text), "%s%s%s", before,
		    s->conf->nodes[i].name, after);
		if (memmem(rows->data, rows->len, text, strlen(text)) != NULL)
			set |= UINT64_C(1) << i;
	}
	return set;
}

/* "If N has quorum, ...; otherwise, for M": returns each M that is spared. */
static uint64_t
list_spared(const struct sim *s, const struct wbuf *rows)
{
	const uint64_t voters =
	    list_named(s, rows, "if ", " has quorum, follow");

	for (unsigned k = 0; k < s->n; k++)
		if ((voters >> k & 1) != 0 && node_on(s, k) &&
		    s->nodes[k].view.primary)
			return list_named(s, rows, "otherwise, for ", ": ");
	return 0;
}

/* Returns the nodes that it orders off.  "Only" spares a winner by its text. */
static uint64_t
check_node(struct sim *s, unsigned i)
{
	uint64_t off, only, keys;
	struct wbuf rows;

	wbuf_init(&rows, SHOW_SINK_MAX);
	operator_ask(&s->nodes[i], show_status, &rows);
	operator_ask(&s->nodes[i], show_fence, &rows);
	if (s->reserve != NULL)
		operator_ask(&s->nodes[i], show_fence_devices, &rows);
	off = list_named(s, &rows, "switch ", " off") & ~list_spared(s, &rows);
	only = list_named(s, &rows, "switch only ", " off");
	keys = list_named(s, &rows, "on ", ", while it is up");
	wbuf_free(&rows);
	for (unsigned k = 0; k < s->n; k++) {
		if (is_serving(s, k) || has_fenced_peer(s, k))
			only &= ~(UINT64_C(1) << k);
		if ((off >> k & 1) != 0 && is_serving(s, k))
			sim_fail(s, INV_ADVICE,
			    "n%u orders n%u off, which serves", s->nodes[i].id,
			    s->nodes[k].id);
		if ((keys >> k & 1) != 0 && is_awake(s, k) &&
		    reserve_is_ousted(s, k) && !is_serving(s, k))
			sim_fail(s, INV_ADVICE,
			    "n%u offers a key to n%u, which is fenced",
			    s->nodes[i].id, s->nodes[k].id);
	}
	return off | only;
}

void
chk_advice(struct sim *s)
{
	uint64_t off[SIM_NODES_MAX];

	if (!are_views_stable(s) || reserve_is_undone(s))
		return;
	for (unsigned i = 0; i < s->n; i++) {
		off[i] = is_awake(s, i) ? check_node(s, i) : 0;
		for (unsigned k = 0; k < i; k++)
			if ((off[i] >> k & off[k] >> i & 1) != 0)
				sim_fail(s, INV_ADVICE,
				    "n%u and n%u order each other off",
				    s->nodes[k].id, s->nodes[i].id);
	}
}
