/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A job is a request of the engine: one action on one device for one node.
 *
 * job.1  At most at_once jobs run on a device; the others wait.  FENCE_CHECK
 *        only reads, so it has its own limit, and no fence cancels it.
 * job.2  An "off" goes first, and cancels tests on its device.  An unfence also
 *        goes first, but cancels nothing.  FENCE_REGISTER is not cancelled,
 *        since its outcome would then be unknown.
 * job.3  A job's timeout counts from its start, but ends at most twice that
 *        time after the request.
 * job.4  A cancelled job keeps its place until all processes of its agent have
 *        exited.
 * job.5  A waiting "off" starts only if the engine never stalled meanwhile.
 *        The other nodes drop a stalled engine and fence the victim themselves,
 *        which may be back by now.
 */

#ifndef FENCE_JOB_H
#define FENCE_JOB_H

#include "config/conf.h"
#include "ipc/proto.h"

struct loop;

struct job_request {
	uint32_t req;
	enum fence_action action;
	const struct conf_node *victim;
	const struct conf_device *device;
	const char *cluster;	/* its name */
	uint64_t timeout_us;	/* 0: the device's */
	uint64_t fail_time;	/* s since 1970, or 0 */
	uint64_t inc;		/* of the victim; 0: any or none */
	/*
	 * The victim cannot have quorum too.  So it has either unfenced itself
	 * already, for the last time, or can mount nothing (unfence.2 and 3).
	 */
	bool	 outvoted;
	/* For driver: reservation. */
	const struct conf *conf;
	enum fence_action task;	/* of a test: FENCE_CHECK or later, or 0 */
	uint32_t unkeyed;	/* the volumes that do not have our key yet */
};

/* verdict: enum fence_proof or, after FENCE_TEST, enum fence_plug. */
struct job_answer {
	uint32_t req;
	bool	 ok;
	uint8_t	 verdict;
	const char *text;	/* the cause or output, without secrets */
};

void	 jobs_init(struct loop *, void (*answer)(const struct job_answer *));
/* Names this node and its state directory, for driver: reservation. */
void	 jobs_set_node(const char *statedir, uint16_t node);
void	 jobs_new(const struct job_request *);
void	 jobs_cancel(uint32_t req);
/* The engine has sent a message, as it does every second while it has jobs. */
void	 jobs_engine(void);
/* Cancels all jobs without answering. */
void	 jobs_cancel_all(void);
/* Cancels all jobs, and answers with why; the engine may retry. */
void	 jobs_refuse_all(const char *why);
/* Refuses a request that has no job; only req and action are used. */
void	 job_refuse(const struct job_request *, const char *why);
/* Frees all jobs at once, without waiting for their agents. */
void	 jobs_drop(void);
bool	 jobs_idle(void);
/* Whether this process belongs to a job. */
bool	 jobs_runs(pid_t);

#endif /* FENCE_JOB_H */
