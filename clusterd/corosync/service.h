/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * corosync's five services.  They decode requests, and turn the rings' changes
 * into events.  Their only I/O is through channel.h and query.h.
 */

#ifndef SERVICE_H
#define SERVICE_H

#include "base/loop.h"
#include "config/conf.h"
#include "rings.h"

#define SERVICE_CLIENTS_MAX	128
#define SERVICE_CLIENTS_USERS	96	/* the rest is reserved for root */

enum service {
	SERVICE_CPG,
	SERVICE_QUORUM,
	SERVICE_VOTEQUORUM,
	SERVICE_CFG,
	SERVICE_CMAP,
	NSERVICES
};

struct channel;
struct client;
struct ucred;

extern const struct rings_ops service_rings_ops;

/* Comes first, and again after each reload.  The caller keeps the structure. */
void	 service_configure(const struct conf *, uint32_t self);
/* For rings_new(). */
void	 service_rings_conf(struct rings_conf *);
/* stop() is called when a client has requested the gateway's exit. */
void	 service_start(struct loop *, struct rings *, void (*stop)(void));
/* For tests; all clients are closed. */
void	 service_free(void);
/* The engine has a new view, so the votes may have changed. */
void	 service_view(void);

const char *service_name(enum service);	/* also that of the socket */
/* 0, or the errno with which the connection is refused. */
int	 service_admit(const struct ucred *);
struct client *service_open(struct channel *, enum service,
	    const struct ucred *);
/* False: the request must wait until channel_retry() has been called. */
bool	 service_request(struct client *, const void *, size_t);
void	 service_close(struct client *);
unsigned service_clients(void);
/* Limits the lines that clients can cause in the log. */
bool	 service_may_log(void);

#endif /* SERVICE_H */
