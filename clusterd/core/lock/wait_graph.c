/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The preparation removes each vertex that has no incoming edge, until none is
 * left.  A search from a removed vertex costs nothing, so a graph without a
 * cycle costs linear time.  The searches are breadth-first.
 */

#include "wait_graph.h"

struct vertex {
	uint32_t edges;	   /* the first outgoing edge, or 0 */
	uint32_t incoming; /* edges from vertices that are not removed */
	uint32_t seen;	   /* number of the last search that reached it */
	uint32_t from;	   /* its predecessor in that search */
	bool blocked;
};

struct edge {
	uint32_t to, next;
};

struct wait_graph {
	struct vertex *v;
	struct edge *e; /* from 1 */
	uint32_t nvertices, nedges, room;
	uint32_t scanned; /* vertices that the preparation has looked at */
	uint32_t search;  /* 0 during the preparation */
	uint32_t *queue, head, tail;
	uint32_t at, edge; /* the vertex in hand, and its next edge */
};

struct wait_graph *
wait_graph_new(uint32_t vertices)
{
	struct wait_graph *g = calloc(1, sizeof(*g));

	ASSERT(g != NULL);
	g->nvertices = vertices;
	g->v = calloc(vertices + 1, sizeof(*g->v));
	g->queue = calloc(vertices + 1, sizeof(*g->queue));
	ASSERT(g->v != NULL && g->queue != NULL);
	return g;
}

void
wait_graph_free(struct wait_graph *g)
{
	if (g == NULL)
		return;
	free(g->v);
	free(g->e);
	free(g->queue);
	free(g);
}

bool
wait_graph_edge(struct wait_graph *g, uint32_t from, uint32_t to)
{
	ASSERT(from < g->nvertices && to < g->nvertices);
	if (g->nedges == WAIT_GRAPH_EDGES)
		return false;
	if (g->nedges == g->room) {
		g->room = MAX(2 * g->room, 64U);
		g->e = reallocarray(g->e, g->room + 1, sizeof(*g->e));
		ASSERT(g->e != NULL);
	}
	g->e[++g->nedges] = (struct edge){ to, g->v[from].edges };
	g->v[from].edges = g->nedges;
	g->v[to].incoming++;
	return true;
}

void
wait_graph_block(struct wait_graph *g, uint32_t vertex, bool blocked)
{
	g->v[vertex].blocked = blocked;
}

void
wait_graph_search(struct wait_graph *g, uint32_t vertex)
{
	g->search++;
	g->head = g->tail = g->edge = 0;
	if (g->v[vertex].incoming > 0)
		g->queue[g->tail++] = vertex;
}

/* True: the edge to this vertex closes the cycle. */
static bool
follow_edge(struct wait_graph *g, uint32_t to)
{
	struct vertex *v = &g->v[to];

	if (g->search == 0) {
		/* The scan will queue a vertex that it has not reached. */
		if (--v->incoming == 0 && to < g->scanned)
			g->queue[g->tail++] = to;
		return false;
	}
	if (to == g->queue[0])
		return true;
	if (!v->blocked && v->seen != g->search) {
		v->seen = g->search;
		v->from = g->at;
		g->queue[g->tail++] = to;
	}
	return false;
}

enum wait_graph_state
wait_graph_step(struct wait_graph *g, unsigned most)
{
	uint32_t to;

	for (; most > 0; most--) {
		if (g->edge != 0) {
			to = g->e[g->edge].to;
			g->edge = g->e[g->edge].next;
			if (follow_edge(g, to))
				return WG_CYCLE;
		} else if (g->head < g->tail) {
			g->at = g->queue[g->head++];
			g->edge = g->v[g->at].edges;
		} else if (g->scanned == g->nvertices) {
			return WG_DONE;
		} else if (g->v[g->scanned++].incoming == 0) {
			g->queue[g->tail++] = g->scanned - 1;
		}
	}
	return WG_BUSY;
}

/* The queue is not needed any more, and takes the result. */
const uint32_t *
wait_graph_cycle(struct wait_graph *g, uint32_t *n)
{
	uint32_t start = g->queue[0], first = g->tail;

	for (uint32_t at = g->at; at != start; at = g->v[at].from)
		g->queue[--first] = at;
	g->queue[--first] = start;
	*n = g->tail - first;
	return &g->queue[first];
}
