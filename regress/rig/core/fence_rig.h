/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A test rig that runs the fence process and acts as its parent and engine. */

#ifndef FENCE_RIG_H
#define FENCE_RIG_H

#include "ipc/msg.h"
#include "ipc/proto.h"

#define SECOND	UINT64_C(1000000)

/* Shell text that prints an agent's metadata, with these extra actions. */
#define ACTIONS(status)                                                        \
	"[ $action = metadata ] && echo '<resource-agent><longdesc>status</"   \
	"longdesc><actions><action name=\"off\" />" status                     \
	"<action name=\"metadata\" /></actions></resource-agent>' && exit 0\n"

/* The metadata of a fabric agent, which cuts off the storage. */
#define STORAGE                                                                \
	ACTIONS("<action name=\"on\" automatic=\"1\"/>"                        \
		"<action name=\"status\"/>")

/* The same, with a monitor action. */
#define KEYS                                                                   \
	ACTIONS("<action name=\"on\" automatic=\"1\"/>"                        \
		"<action name=\"status\"/><action name=\"monitor\"/>")

extern struct msgchan parent, engine;
extern pid_t fence;

struct answer {
	uint32_t req;
	bool ok;
	unsigned verified; /* enum fence_proof */
	char text[512];
};

/*
 * Writes an agent into the current directory.  The script has the variables
 * action, plug, key and heard (the value of fail_time).
 */
void	 script(const char *name, const char *text);
/*
 * Starts the fence process with one device per script; each device has all
 * three nodes as targets.  "script key: value" also sets a key of the device.
 */
void	 setup(const char *const *agents, unsigned n);
/* The victim's incarnation in subsequent requests; initially 1. */
extern uint64_t incarnation;
/* As in struct job_request; initially false. */
extern bool outvoted;
/* The configuration revision in requests; initially 0, which matches any. */
extern uint64_t revision;
/*
 * make() builds another configuration and returns its revision; deliver() sends
 * it to the process.
 */
uint64_t make(const char *const *agents, unsigned n);
void	 deliver(void);
/* Extra options of the last device in the next setup(): ", name: value". */
extern const char *more_options;
/* The state directory in the next setup(); initially NULL, for none. */
extern const char *statedir;
/* Replaces the engine's connection with a new one. */
void	 connect_engine(void);
void	 request(enum fence_action, uint32_t req, uint16_t node,
	    uint16_t device, uint64_t timeout_us);
void	 ask(uint32_t req, uint16_t node, uint16_t device,
	    uint64_t timeout_us);	/* FENCE_OFF */
void	 cancel(uint32_t req);
/* Announces that a node is silent and may soon be fenced. */
void	 soon(uint16_t node, uint16_t device);
/* Waits for the next answer, and sends keepalives meanwhile. */
struct answer answer(void);
/* Stops the process and checks that it exits with status 0. */
void	 finish(void);

/* Returns the pid that an agent has written to a file; 0: not yet. */
pid_t	 pid_in(const char *name);
pid_t	 wait_pid(const char *name);
/* Waits until the process has exited and has been reaped. */
bool	 goes_away(pid_t);

#endif /* FENCE_RIG_H */
