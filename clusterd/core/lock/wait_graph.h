/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A directed graph, and searches for its cycles that work in bounded steps. */

#ifndef CORE_WAIT_GRAPH_H
#define CORE_WAIT_GRAPH_H

#include "base/compat.h"

#define WAIT_GRAPH_EDGES (1u << 19)

enum wait_graph_state { WG_BUSY, WG_DONE, WG_CYCLE };

struct wait_graph;

/* The vertices are numbered from 0. */
struct wait_graph *wait_graph_new(uint32_t vertices);
void	 wait_graph_free(struct wait_graph *);
/* False: the graph has WAIT_GRAPH_EDGES edges already. */
bool	 wait_graph_edge(struct wait_graph *, uint32_t from, uint32_t to);
/* No search passes through a blocked vertex. */
void	 wait_graph_block(struct wait_graph *, uint32_t vertex, bool blocked);
/*
 * Follows at most `most` edges.  After the last edge is added, the calls up to
 * the first WG_DONE prepare the graph; later calls continue a search.
 */
enum wait_graph_state wait_graph_step(struct wait_graph *, unsigned most);
/* Begins to search a shortest cycle through a vertex, even a blocked one. */
void	 wait_graph_search(struct wait_graph *, uint32_t vertex);
/* After WG_CYCLE: its vertices in order, from the one that was searched. */
const uint32_t *wait_graph_cycle(struct wait_graph *, uint32_t *n);

#endif /* CORE_WAIT_GRAPH_H */
