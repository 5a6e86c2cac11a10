/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A simulator for clusters whose machines list different nodes in their
 * configurations, which regress/simulator cannot model.  It runs the whole core
 * in virtual time, from one seed.  Machine i has address i and one switch port;
 * fence devices act at once; a quorum disk is optional.  SITE_TRACE=1 prints
 * the events.
 */

#ifndef SITE_H
#define SITE_H

#include <atf-c.h>

#include "ipc/proto.h"
#include "runner.h"

#define SITE_MACHINES	RUNNER_MACHINES
#define SITE_ENTRIES	128
#define MS		UINT64_C(1000)
#define SECOND		UINT64_C(1000000)
#define BIT(i)		(1U << (i))
#define EACH(i, mask)	for ((i) = 0; (i) < SITE_MACHINES; (i)++) \
			    if (((mask) & BIT(i)) != 0)

struct machine {
	uint16_t	 id;		/* i + 1, unless the test changes it */
	bool		 unplugged;
	bool		 no_disk;	/* cannot reach the quorum disk */
	const struct conf *conf;	/* used at the next start */
	uint64_t	 lacks;		/* missing features; likewise */
	uint64_t	 watchdog_us;	/* watchdog timeout; likewise */
	struct node	*node;		/* NULL: not running */
	unsigned	 loss;		/* of what it receives, permille */
	unsigned	 spared;	/* senders that this loss spares */
	unsigned	 side;		/* it reaches only this side */
	/* Until these times, datagrams from and to it wait for ARP; us. */
	uint64_t	 holds_output, holds_input;
	struct action	*state;		/* its last ACT_STORE */
	struct action	*entries[SITE_ENTRIES];	/* PAST_REMOVED */
	unsigned	 nentries;
	struct action	*block;		/* on the quorum disk */
	uint64_t	 read_at;	/* of that disk, if it is slow */
	uint32_t	 read_req;
	unsigned	 deaths;
	unsigned	 fences;	/* number started */
	struct action	*fence;		/* the last of them */
	uint32_t	 kept;		/* volumes that are not keyless */
	bool		 keyless;	/* for devices with the agent "fence_scsi" */
	enum fence_plug	 finding;	/* of its tests, unless PLUG_UNKNOWN */
	uint32_t	 sound;		/* volumes without that finding */
	int		 job;		/* the last from FENCE_CHECK on */
	uint32_t	 job_req;
	int		 failing_job, hanging_job;
	bool		 incurable;	/* a registration keeps the finding */
	bool		 unanswered;	/* for FENCE_SETTLE */
	uint8_t		 start_overs;	/* the last code of ACT_STOPPED */
	unsigned	 registrations;	/* ACT_UNFENCE */
	uint32_t	 unkeyed;	/* of the last one */
	unsigned	 cancels;	/* fences cancelled */
	unsigned	 answers;	/* M_AST sent to its clients */
	uint32_t	 error;		/* of the last command */
	char		 answer[512];
};

struct site {
	uint64_t	 seed, now;
	struct rng	 rng;
	unsigned	 loss;		/* of datagrams, permille */
	bool		 fences_fail;
	bool		 fences_hang;
	bool		 disk_read_only; /* the quorum disk refuses writes */
	uint64_t	 disk_us;	/* from a write to the next read */
	/* Devices with the agent "fence_port" only cut off the disks. */
	bool		 ports_fail;
	unsigned	 port_fences;	/* number started */
	bool		 unfences;	/* lockspaces need this to start */
	bool		 unfences_fail;
	bool		 key_checks_fail;
	bool		 unreserved;	/* for tests and jobs of the driver */
	uint64_t	 slow_read;	/* delay of PAST_REMOVED, us */
	/* Called after each step of a machine. */
	void		(*oracle)(struct site *, unsigned machine);
	struct machine	 m[SITE_MACHINES];
	struct runner	 runner;
	unsigned	 nconfs;
	struct conf	*confs[4];
};

struct site *site_new(uint64_t seed);
void	 site_free(struct site *);
uint64_t site_draw(struct site *, uint64_t below);
/* Gives these machines a configuration that lists them.  The site owns it. */
struct conf *site_conf(struct site *, unsigned mask);
void	 site_boot(struct site *, unsigned mask);
void	 site_off(struct site *, unsigned mask);
void	 site_wipe(struct site *, unsigned mask);	/* local disks */
void	 site_plug(struct site *, unsigned mask, bool plugged);
/* Loses the datagrams that are on their way to the machine. */
void	 site_drop(struct site *, unsigned machine);
/* Switches these machines to their conf together, as a reload does. */
void	 site_reload(struct site *, unsigned mask);
/* Gives an event to a running machine. */
void	 site_event(struct site *, unsigned machine, struct event *);
/* With fences_hang: the machine's last fence acts and answers now. */
void	 site_finish_fence(struct site *, unsigned machine);
/* The same for its hanging_job. */
void	 site_finish_job(struct site *, unsigned machine);
void	 site_run(struct site *, uint64_t us);
/* Waits up to us for a synced primary view of exactly these machines. */
bool	 site_settle(struct site *, unsigned mask, uint64_t us);
bool	 site_primary(const struct site *, unsigned machine);
/* Starts a command; the machine's error is UINT32_MAX until the result. */
void	 site_send_command(struct site *, unsigned machine, const char *cmd,
	    const char *arg);
/* A new client, a mount or a program, joins the lockspace. */
void	 site_join(struct site *, unsigned machine, const char *name,
	    bool mount);
/* Runs an operator's command and returns its error number. */
uint32_t site_command(struct site *, unsigned machine, const char *cmd,
	    const char *arg);

#define SITE_REQUIRE(s, cond)	ATF_REQUIRE_MSG(cond, "seed %llu at %.3f: %s", \
	    (unsigned long long)(s)->seed, (double)(s)->now / 1e6, #cond)

#endif /* SITE_H */
