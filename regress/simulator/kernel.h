/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Between kernel.c, a machine's own DLM, and kdlm.c, the helper that drives it. */

#ifndef SIM_KERNEL_H
#define SIM_KERNEL_H

#include "kdlm/space.h"
#include "sim.h"

#define SIM_SPACES	2
#define SIM_JOINS	16384	/* of a run */

/* A member of a lockspace, as a kernel has it. */
struct known {
	uint64_t	 join;		/* 0: it is none */
	uint64_t	 comm;		/* how it was reached then */
	bool		 added;		/* since the last start */
	bool		 recover;	/* release_recover */
};

struct kernel_space {
	uint64_t	 join;		/* 0: the kernel has no such lockspace */
	bool		 asks, in, runs, bound, withdraws;
	uint32_t	 generation;	/* of which it was said to be stopped */
	struct known	 config[SIM_NODES_MAX], members[SIM_NODES_MAX];
};

/* It is there until its machine is reset, whatever process ends. */
struct kernel {
	struct kernel_space spaces[SIM_SPACES];
	uint64_t	 comm[SIM_NODES_MAX];	/* a number for each; 0: none */
	uint64_t	 comm_inc[SIM_NODES_MAX];
	uint64_t	 inc;		/* the life of its node that drove it */
};

struct letter;

struct helper {
	struct sim	*sim;
	unsigned	 node;
	uint64_t	 client;	/* 0: there is none */
	struct kd	*kd;		/* NULL: it is not in the group yet */
	STAILQ_HEAD(letters, letter) in, out;
	struct {
		uint64_t inc;		/* 0: nobody */
		uint64_t again;		/* it is ordered then */
		uint32_t order;
	}		 fences[SIM_NODES_MAX];
	uint32_t	 orders;
	bool		 stops;		/* the daemon waits for it to let go */
	bool		 lost;		/* ... or has ended: the kernel goes on */
	uint64_t	 next_at;
};

enum fate { FATE_LIVES = 0, FATE_SAID, FATE_CLEAN, FATE_FAILED };

struct sim_kernels {
	struct kernel	 k[SIM_NODES_MAX];
	struct helper	 h[SIM_NODES_MAX];
	uint8_t		 fates[SIM_JOINS];	/* enum fate, of each join */
	uint64_t	 joins, comms;
};

bool	 kernel_bound(const struct sim *, unsigned node);
/* Somebody there wants a lockspace, or gives it up: it asks the helper. */
void	 kernel_use(struct sim *, unsigned node, unsigned space, bool withdraws);
/* What the helper does to it, or says of it. */
/* 0, or an errno. */
int	 kernel_do(struct sim *, unsigned node, const struct kd_act *);
/* Its helper is gone, and nothing was on record. */
void	 kernel_forget(struct sim *, unsigned node);
void	 kernel_reset(struct sim *, unsigned node);
bool	 kernel_done(struct sim *, unsigned node, bool over);

static inline unsigned
space_number(const char *name)
{
	return (unsigned)(name[0] - 'a');
}

static inline const char *
space_name(unsigned space)
{
	return space == 0 ? "a" : "b";
}

#endif /* SIM_KERNEL_H */
