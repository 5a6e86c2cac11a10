/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state that engine.c and engine_parent.c share. */

#ifndef ENGINE_INTERNAL_H
#define ENGINE_INTERNAL_H

#include "core/node/node.h"
#include "ipc/ipc.h"
#include "ipc/keyring.h"

struct engine {
	struct loop *loop;
	struct ipc *parent;
	struct ipc *state_writer;
	struct fence_link *fence;
	struct qdevice_link *qdevice;
	struct net *net;
	struct loop_io *links[CONF_LINKS_MAX];
	struct loop_timer *timer;
	uint64_t armed; /* the timer's expiry; UINT64_MAX: not set */
	struct control *control;
	struct pidwatch *mounts;
	struct writes_page *writes; /* the mounts' writes in flight */
	struct holders_page *holders;
	uint32_t machine; /* machine_number() */
	uint16_t self;
	struct node *node; /* NULL until M_START */

	struct wbuf conf_bytes;
	struct conf *conf;
	struct keyring keys;
	bool have_key;
	struct beat_page *page; /* NULL: no heartbeat process */

	struct actions out;
	bool storing;	 /* actions wait for M_STORED */
	uint64_t asked;	 /* us: when M_STORE was sent */
	uint64_t behind; /* us: since when actions wait; 0: none do */
	bool busy;	 /* inside a step */
	bool settling;	 /* feeding results of actions to the core */
	bool draining;
	bool flush_due; /* EV_FLUSH is owed */
	uint64_t now, drained;
	uint8_t scarce;	    /* as last reported to the core */
	uint64_t rested;    /* when the loop was last idle */
	uint64_t turned;    /* the end of the last iteration */
	uint64_t last_read; /* when the links were last read */
	uint64_t heard_at;  /* when the last datagram was read */
	uint64_t stop;	    /* longest unreported gap between reads */
	uint64_t arrived[CONF_LINKS_MAX]; /* us: arrival of the last datagram */
};

extern struct engine engine;
extern const struct ipc_ops engine_parent_ops;

void	 engine_input(struct event *);
void	 engine_link_ready(void *arg, unsigned what);

#endif /* ENGINE_INTERNAL_H */
