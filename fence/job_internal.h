/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that job.c and job_judge.c share. */

#ifndef FENCE_JOB_INTERNAL_H
#define FENCE_JOB_INTERNAL_H

#include "agent_output.h"
#include "agent_scan.h"
#include "agents.h"
#include "job.h"
#include "process/run.h"

enum phase {
	PHASE_WAITS = 0,
	PHASE_OFF,
	PHASE_LEARN, /* off is done; awaits the metadata */
	PHASE_ON,
	PHASE_MONITOR,
	PHASE_STATUS,
	PHASE_LIST,
	PHASE_OWN, /* status of this node's own key */
	PHASE_DISK, /* reservation of one disk */
	PHASE_ENDS
};

struct job {
	TAILQ_ENTRY(job) entry;
	struct loop *loop;
	struct job_request r;
	const struct agent *agent;
	unsigned version; /* of the agent, whose queries count */
	enum phase phase;
	bool hurries;	   /* no longer waits for metadata */
	unsigned asked;	   /* status queries so far */
	bool on;	   /* the last valid status */
	const char *disks; /* whose reservation is still to be read */
	uint64_t since;	   /* us */
	uint64_t deadline; /* of the current run */
	struct off_scan off;
	struct list_scan list;
	struct secrets secrets;
	bool runs; /* its agent is running */
	struct run *run;
	struct run *ahead;	  /* prestarted for the status */
	struct loop_timer *timer; /* for the queue, or the next query */
	char text[512];		  /* of the answer */
};

enum unfence_result {
	UNFENCE_NOT_NEEDED, /* the device revokes no write access */
	UNFENCE_DONE,
	UNFENCE_RETRY /* it failed, and the node must not mount yet */
};

/* job.c.  The first six answer the request, and free the job. */
void	 job_fail(struct job *);
void	 job_finish_fence(struct job *, enum fence_proof);
void	 job_finish_test(struct job *, enum fence_plug);
void	 job_fail_test(struct job *, enum fence_plug);
void	 job_fail_keyless(struct job *);
void	 job_finish_on(struct job *);
void	 job_finish_unfence(struct job *, enum unfence_result);
void	 job_free(struct job *);
void	 jobs_serve(void);

/* job_judge.c */
bool	 job_has(const struct job *, enum metadata_action);
void	 job_no_metadata(struct job *);
void	 job_prepare_status(struct job *);
bool	 job_run(struct job *, enum phase);
void	 job_next(struct job *, enum phase);

/* job_reserve.c.  On false, text has the reason. */
bool	 job_reserve_input(struct job *, const char *action, struct wbuf *);
/* Answers the request; code is the program's exit status, or -1. */
void	 job_reserve_done(struct job *, int code);

#endif /* FENCE_JOB_INTERNAL_H */
