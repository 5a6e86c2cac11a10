/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One answer to M_SHOW: rows of cells, at most ROW_FIELDS_MAX.  A row is a table
 * in the function that shows it: of each column the name, the type, and where
 * the value comes from.  What people and programs see is made of that alone.
 */

#ifndef CORE_SHOW_ROW_H
#define CORE_SHOW_ROW_H

#include "config/conf_storage.h"
#include "core/common/cell.h"
#include "core/lock/dlm_list.h"
#include "core/lock/plock.h"
#include "core/common/fanout.h"
#include "core/view/quorum.h"

#define SHOW_ROWS_MAX 10000	/* of one answer */
#define SHOW_SINK_MAX (1024 * 1024) /* ... bytes, to another node */

enum {
	LONG = 1024,	/* of a sentence, before it is cut */
	LIST = CONF_NODES_MAX * (CONF_NAME_MAX + 8) /* all nodes, with more */
};

struct node;

/* One answer under way. */
struct show {
	struct fanout_answer answer;	/* the first member */
	const struct node *nd;
	struct bus	*bus;		/* of the running step */
	uint64_t	 client;	/* who asks */
	uint32_t	 msgid;
	char		 what[32];
	char		 arg[128];
	bool		 narrowed;	/* it must match something */
	bool		 admin;		/* the asker may see paths */
	struct wbuf	*sink;		/* takes the rows, as blobs; NULL: client */
	struct wbuf	 row;
	unsigned	 nfields;
	unsigned	 nrows;
	unsigned	 nleft;		/* rows that did not fit any more */

	void		 (*whole)(struct show *); /* or, of a list, the next item: */
	bool		 (*next)(struct show *);

	/* Of a list, which is given in pieces. */
	uint64_t	 at;		/* items so far */
	char		 after[160];	/* name of the last one */
	struct dlm_cursor place;
	struct plock_cursor plocks;
	struct ls_info	 ls;
	uint64_t	 count;
};

/* show.c: what is to be shown, by its name; false: nobody knows it. */
bool	 show_find(struct show *);
/* A part of the answer; false: that was all. */
bool	 show_more(struct show *);
/* What is said at the end; 0 or an errno. */
int	 show_end(const struct show *, char *text, size_t size);

void	 row_add(struct show *, const struct cell *, size_t n);
/* Sends what was added, or counts it when the answer has as many rows as it may. */
void	 row_end(struct show *);
/* ADD(s, { cells }): a part of a row; ROW(s, { cells }): a whole one, or its end. */
#define ADD(s, ...) do {						\
	const struct cell cells_[] = __VA_ARGS__;			\
	row_add(s, cells_, NITEMS(cells_));				\
} while (0)
#define ROW(s, ...) do {						\
	ADD(s, __VA_ARGS__);						\
	row_end(s);							\
} while (0)
/* show_kernel.c: is it one of the two that stand for a lockspace of the kernel? */
enum show_twin {
	TWIN_NONE = 0,
	TWIN_GUARD,	/* keeps mount.gfs away; nothing to see */
	TWIN_MEMBERS
};
enum show_twin show_twin(const struct node *, const char *lockspace);
/* As the kernel calls it, if it is one of its own. */
const char *show_space_name(const struct node *, const char *lockspace);
/* The i-th volume that the kernel has mounted here, as cluster.yaml says; or NULL. */
const struct conf_fs *show_kernel_mount(const struct node *, unsigned i,
	    uint64_t *since);
/* Microseconds since then; NONE when it never was. */
uint64_t ago(const struct show *, uint64_t then);

/* show_node.c */
const char *show_name(const struct node *, uint16_t id);
/* Of 0: nobody. */
const char *show_node_or(const struct node *, uint16_t id, const char *nobody);
void	 show_count_links(const struct node *, uint16_t peer, unsigned *up,
	    unsigned *total);
/* With the lease: a view whose quorum may be elsewhere is not quorate. */
/* Advice about a node that has another key or cluster.yaml.  Returns it, or 0. */
uint16_t show_refused(const struct node *, char *, size_t);
/* Nodes that call this one and get no answer; false: there are none. */
bool	 show_unreached(const struct node *, char *names, size_t size);
/* Advice about those. */
void	 show_firewall(const struct node *, const char *deaf, char *, size_t size);
/* What "fence confirm" takes for that node: its name, or else its number. */
const char *show_victim(const struct node *, uint16_t id, char number[8]);
bool	 show_quorate(const struct node *, struct quorum_info *, char *text,
	    size_t);
void	 show_links(struct show *);
void	 show_nodes(struct show *);
void	 show_fs_nodes(struct show *);
void	 show_quorum(struct show *);
void	 show_tolerance(struct show *);
void	 show_node_id(struct show *);
void	 show_known_nodes(struct show *);
void	 show_options(struct show *);
void	 show_keys(struct show *);
/* advice.c */
void	 show_advice(struct show *);
/* node_gateway.c */
void	 show_gateway(struct show *);
/* show_alerts.c */
void	 show_alerts(struct show *);
void	 show_accepted(struct show *);
/* node_provider.c */
void	 show_provider(struct show *);
/* show_fence.c */
void	 show_fence(struct show *);
void	 show_fence_tests(struct show *);
void	 show_fence_devices(struct show *);
void	 show_fence_history(struct show *);
void	 show_fence_plan(struct show *);
/* Why this node's volumes wait for a fence device, and its name; or NULL. */
const char *show_find_access_error(const struct node *, const char **device);
/* conf_fence_frees(), with the storage agent that this node has recognized. */
enum freed show_fence_frees(const struct node *, const struct conf_node *);
/* The members that have fence levels with this result. */
void	 show_list_fenced(const struct node *, const struct ls_info *,
	    enum freed, char *, size_t);
/* show_service.c: lists, like those below. */
bool	 show_services(struct show *);
bool	 show_service_nodes(struct show *);
/* show_load.c */
void	 show_fs_load(struct show *);
void	 show_fs_moves(struct show *);
void	 show_fs_counters(struct show *);
void	 show_fs_latency(struct show *);
/* show_status.c, show_timers.c */
void	 show_status(struct show *);
void	 show_trial(struct show *);
void	 show_limits(struct show *);
void	 show_timers(struct show *);

/*
 * show_list.c: lists of any length.  Each gives the next item, if it is wanted
 * a row; false: that was all.
 */
const char *show_stage(enum ls_stage);
/* Does it grant locks here before a fence?  The kernel's DLM does not. */
bool	 show_runs_early(const struct node *, const struct ls_info *);
/*
 * Writes whose locks it keeps if it does, else its stage.  Returns the number
 * of this node's requests that wait for a lost node.
 */
uint64_t show_activity(const struct node *, const struct ls_info *, char *,
	    size_t);
bool	 show_lockspaces(struct show *);
bool	 show_locks(struct show *);
bool	 show_locks_waiting(struct show *);
bool	 show_locks_on(struct show *);
void	 show_job_failures(struct show *);
bool	 show_plocks(struct show *);
bool	 show_plocks_wanted(struct show *);
bool	 show_fs(struct show *);
bool	 show_fs_files(struct show *);
bool	 show_fs_faults(struct show *);
bool	 show_events(struct show *);
bool	 show_groups(struct show *);
bool	 show_channels(struct show *);
bool	 show_levels(struct show *);
bool	 show_barriers(struct show *);
bool	 show_kv(struct show *);
bool	 show_persistent(struct show *);
bool	 show_ports(struct show *);

#endif /* CORE_SHOW_ROW_H */
