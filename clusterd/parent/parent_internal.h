/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that the files parent*.c share. */

#ifndef PARENT_INTERNAL_H
#define PARENT_INTERNAL_H

#include "fence_child.h"
#include "qdevice_child.h"
#include "volumes/volumes.h"

enum child_state {
	CHILD_OFF = 0,
	CHILD_STARTING,
	CHILD_UP,
	CHILD_DOWN
};

/* The step that a stop is waiting for. */
enum stopping {
	STOP_NO = 0,
	STOP_MOUNTS,
	STOP_ENGINE,
	STOP_FENCE
};

struct parent {
	struct parent_setup *set;
	struct loop *loop;
	struct mounts *mounts;
	struct lock_holders *programs;
	struct writes_page *writes; /* the mounts' writes in flight */
	struct volumes *volumes;
	struct parent_maint *maint;
	struct supervised engine;
	enum child_state state; /* of the engine */
	struct fence_child fence;
	struct beat_child *beat;
	struct qdevice_child qdevice;
	struct kdlm_child *kdlm;
	struct service_child *services;
	struct metrics_child *metrics;
	struct alerts_child *alerts;
	struct gateway_child *gateway;
	struct provider_child *provider;
	struct diskfence_ack *diskfence;
	struct conf_cmd *file;
	struct watchdog_feed *watchdog;
	struct state_writer *writer;
	struct link_sockets *links;
	struct listeners *sockets;
	struct loop_timer *stop_limit, *drained, *coverage;
	uint64_t engine_wait; /* us before the next start */
	bool evicted, left;
	uint8_t start_overs; /* in a row; node_proof.3 */
	char why[512]; /* the engine's reason to exit */
	bool was_ready;
	bool renew; /* apply changed settings before the next engine starts */
	enum stopping stopping;
	bool draining; /* STOP_MOUNTS waits for jobs, services or the gateway */
	bool asked; /* a signal requested the stop */
	bool hurried; /* a second signal has followed */
	bool votes; /* the engine waits for the mounts of other nodes */
	int status;
};

extern struct parent parent;

/* parent.c */
uint64_t parent_release_us(void);

/* parent_stop.c */
void	 parent_stop(void);
void	 parent_advance(void *);
void	 parent_stop_timeout(void *);
void	 parent_on_term(void *);
void	 engine_waits(void);

/* parent_reboot.c.  True if a reboot follows, and no engine may start. */
bool	 parent_reboot_begin(void);
void	 parent_reboot_end(void);

/* parent_coverage.c: now, and from then on at intervals. */
void	 parent_report_coverage(void *);

/* parent_engine.c */
void	 engine_mount(const struct msg *);
void	 engine_program(const struct msg *);
/* Ends a client's request with success. */
void	 engine_answer(uint64_t client, uint32_t msgid, const char *text);
void	 engine_keys(const struct msg *);

#endif /* PARENT_INTERNAL_H */
