/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Local clients at the engine's two sockets.  A client's rights come from the
 * socket it came through and from who the kernel says it is, never from what
 * it says.  What it does is given on as the core's events; what it can make
 * us hold is bounded.
 */

#ifndef CONTROL_H
#define CONTROL_H

#include "core/common/event.h"
#include "ipc/holder.h"
#include "base/loop.h"

#define CONTROL_ROOT_KEPT	64	/* of CONTROL_CLIENTS_MAX, for root alone */
#define CONTROL_PER_USER_MAX	64	/* root has no such limit */
/* More, for administrators, who make room for each other, and mounts. */
#define CONTROL_KEPT		32
#define CONTROL_NONE_MAX	16	/* that are just told why they have no place */
#define CONTROL_LOOKS		4	/* requests of all who only look, in a turn */
#define CONTROL_QUEUE_MAX	(8 * 1024 * 1024) /* bytes not read by a client */
#define CONTROL_ALL_MAX		(64 * 1024 * 1024) /* and by all of them */
#define CONTROL_QUEUE_HIGH	(256 * 1024)	/* above: it is not read either */
/* Of a client that has to wait, bytes in a second are read nevertheless. */
#define CONTROL_PACE		(100 * 1000)
/* Above the first mark the core gives it nothing that can wait, until it comes
   under the second. */
#define CONTROL_ROOM_HIGH	(256 * 1024)
#define CONTROL_ROOM_LOW	(64 * 1024)

enum socket_kind { SOCKET_CONTROL, SOCKET_OBSERVE, SOCKET_JOBS, SOCKET_KINDS };

struct control;
struct msg_guard;

struct control_stats {
	unsigned clients;
	uint64_t accepted, refused;	/* refused: over a limit */
	uint64_t malformed, overflow;
};

/*
 * input receives EV_CLIENT_OPEN, _DATA, _ROOM, _CLOSE, EV_LET_GO with
 * time fields zero, never while control_send() or control_close() runs.
 * EV_FLUSH asks it to send what would wait for the end of the turn.
 */
struct control *control_new(struct loop *, void (*input)(void *arg,
	    struct event *), void *arg);
/*
 * Clients are numbered from here on, before the first one comes: no two lives of
 * the node give the same number.
 */
void	 control_number(struct control *, uint64_t incarnation);
/* For the connections that come from now on. */
void	 control_guard(struct control *, const struct msg_guard *);
/*
 * Owns the listening socket fd, which takes the place of an earlier one of its
 * kind.
 */
void	 control_listen(struct control *, int fd, enum socket_kind);
/* Ends a request with success, if the client is still there. */
void	 control_answer(struct control *, uint64_t client, uint32_t msgid,
	    const char *text);
/* For the keeper's callback. */
const struct holder_job *control_get_job(struct control *, uint64_t client);
/*
 * Members of the first group administer, ~0: only root does; those of the second one may
 * observe, ~0: everybody.  Clients that lose their right are closed.
 */
void	 control_groups(struct control *, uint32_t admin, uint32_t observer);
/* Unknown numbers are ignored: the client may just have gone. */
void	 control_send(struct control *, const struct action *);
/* Sends the completions and callbacks that control_send() has collected. */
void	 control_flush(struct control *);
/* The core closed it: no EV_CLIENT_CLOSE follows, but EV_LET_GO may. */
void	 control_close(struct control *, uint64_t client, const char *why);
/* We close it: EV_CLIENT_CLOSE follows at control_reap(). */
void	 control_drop(struct control *, uint64_t client, const char *why);
/*
 * Others cannot keep up with what it says to many: for so long its next message
 * of that kind has the rest of its messages wait a little.
 */
void	 control_wait(struct control *, uint64_t client, uint64_t us);
/*
 * Reports clients that were lost, or are full, since we sent to them.  To be
 * called when the core is not busy.
 */
void	 control_reap(struct control *);
/* A client is a mount: its process counts, not its connection. */
void	 control_mount(struct control *, uint64_t client);
/*
 * Programs with locks (holder.h): keep gives the parent a copy of fd, and its
 * answer goes to control_kept(): the place in the page, or NULL and why not.
 * Without keep nobody outlives us.
 */
void	 control_keeper(struct control *, void (*keep)(void *arg,
	    uint64_t client, int fd));
void	 control_kept(struct control *, uint64_t client, struct holder_slot *,
	    const char *why);
/* From now on no client is read, or all are again. */
void	 control_hold(struct control *, bool);
/* The end of a turn of the loop: those who only look have theirs. */
void	 control_turn(struct control *);
const struct control_stats *control_stats(const struct control *);

#endif /* CONTROL_H */
