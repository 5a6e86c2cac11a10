/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * State shared by the sources of coherence_test: the run and its mounts.
 */

#ifndef COHERENCE_H
#define COHERENCE_H

#include "coh_model.h"
#include "habits.h"
#include "lock_sim.h"

enum {
	MOUNTS = 3,
	OPS_MAX = 16000,
	NODES_EVER = 16,
	HELD = M_DIRS * M_NAMES,
	GRACE_US = 2000000,	/* before a member creates a journal */
	LATENCY_US = 300	/* of the disk */
};

struct mount {
	struct gfs	*fs;
	unsigned	 id;		/* a new one for each incarnation */
	struct simlm_opts opts;
	struct path	*path;
	bool		 alive;
	bool		 quiet;		/* only background load */
	bool		 victim;	/* may withdraw */
	unsigned	 busy;		/* fibers inside */
	struct ginode	*held[HELD];	/* like a kernel's inode cache */
};

struct coherence {
	struct env	*env;
	struct simlm	*lm;
	unsigned	 habits;
	struct mount	 mounts[MOUNTS];
	struct path	 paths[NODES_EVER];
	struct op	 ops[OPS_MAX];
	unsigned	 nops;
	unsigned	 nextid;
	unsigned	 synced[NODES_EVER];	/* ops[] index after fsync */
	unsigned	 acked[NODES_EVER];	/* records of the noise file */
	bool		 died[NODES_EVER];
	bool		 stop_noise;
	bool		 kill_now;
	uint64_t	 mount_began;	/* 0: no mount is starting */
	bool		 joining;	/* a mount waits for its journal */
	struct mount	*alone;		/* does all operations, or NULL */
	uint64_t	 seed;
	bool		 done;
	unsigned	 noise;
	uint64_t	 slowest_us;	/* operation, in virtual time */
	unsigned	 unfenced;	/* lost nodes */
	uint64_t	 fences_us;	/* sum of the times until a fence */
	unsigned	 early_rounds;	/* of bystanders, before a fence */
};
extern struct coherence t;

uint64_t rnd(void);
/* Chooses a live mount for the next operation. */
struct mount *living(void);

/* coh_ends.c: draws one of the run's failure modes, or a power loss. */
enum habit end_draw(void);
const char *end_name(enum habit);
/* Injects the failure and waits for it, in a fiber.  The mount may survive. */
void	 end_mount(struct mount *, enum habit);
/* Called when the mount has reported that it withdrew. */
void	 end_withdrawn(struct mount *);

/* coh_fence.c: cuts the mount off, and starts the fiber that fences it. */
void	 fence_slowly(struct mount *, uint64_t at_least_us);
/* The oracle "replay": a mount was lost; a mount reads or writes the disk. */
void	 replay_reset(void);
void	 replay_note(const struct path *, enum io_op, uint64_t off, size_t len);
/* Starts the mount's work in a directory of its own; it counts as noise. */
void	 bystander_start(struct mount *);

/* coh_space.c: may an operation fail with ENOSPC in this run? */
bool	 space_varies(void);
/* Starts the fiber that fills and grows the volume; it counts as noise. */
void	 space_start(struct gfs *);

/* coh_direct.c: starts direct readers and writers; they count as noise. */
void	 direct_start(struct gfs *);

#endif /* COHERENCE_H */
