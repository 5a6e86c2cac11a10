/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A thread passes the shell's requests to a simulated cluster of three nodes.
 * A model of the runners of the service db takes one step before each request.
 */

#ifndef SHELL_SITE_H
#define SHELL_SITE_H

#include "config/service_keys.h"
#include "core/common/version.h"
#include "core/service/kv.h"
#include "ipc/hello.h"
#include "regress/rig/core/fake_daemon.h"
#include "regress/rig/core/site.h"
#include "shell/health/health.h"

enum {
	NODES = 3,
	RUNNER = 1,
	SHELL = 2,
	OBSERVER = 3
};

extern struct model {
	struct service_report report;
	struct wbuf sent;
	bool mute;	/* reports nothing */
	bool broken;	/* each start fails */
	bool immortal;	/* a stop gets stuck */
	bool slow;	/* a stop ends with a kill */
	unsigned delay; /* steps of its next start */
} models[NODES];

extern struct site *site;
extern struct conf *conf;
extern struct msgchan chan;
extern struct shell sh;
extern uint64_t client;
extern bool overtake;	/* another command follows the shell's */
extern bool answered;	/* the last request of the shell */
extern bool has_guest;	/* db is one */
extern bool interrupts, interrupted;	/* during a migration */
extern bool passes_commands;	/* to the daemon */
extern uint64_t lacks;	/* features of m2 */
extern const char *frozen_fs;
extern uint32_t frozen_answers;	/* until its thaw */
extern char *output;

void	 send_request(unsigned at, uint64_t from, const struct msg *m);
void	 put_key(unsigned at, uint16_t node, const struct wbuf *value);
struct service_wish get_wish(void);
void	 put_wish(struct service_wish wish);
void	 step_runners(void);
/* Publishes the report as it is, and stops that runner. */
void	 freeze_report(unsigned i);
void	 set_obstacle(unsigned i, const char *text);
void	 serve_shell(struct msgchan *c, void *arg);
/* Runs the command on m0; output gets its answer, or its error. */
int	 run(const char *text);
void	 expect(const char *command, int ex, const char *text);
/* NULL: health must have no condition of services. */
void	 expect_health(const char *code, const char *text);
void	 settle(void);
/* Afterwards db runs on m0. */
void	 begin(void);

#endif /* SHELL_SITE_H */
