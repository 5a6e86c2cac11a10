/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * While a configuration is unconfirmed, two links may share a local address
 * that changed only on other nodes; afterwards a link is renumbered.  In both
 * cases the engine gets a duplicate of the socket: the address cannot be bound
 * twice, and queued datagrams are kept.
 */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "base/transport.h"
#include "config/conf_confirm.h"
#include "host/sockets.h"
#include "link_sockets.h"

#define RETRY_US UINT64_C(5000000)
/* The heartbeat process holds the last engine's sockets a moment longer. */
#define BUSY_US	   UINT64_C(10000)
#define BUSY_TRIES 100

struct link_socket {
	int fd; /* -1: not open */
	uint16_t port;
	char address[CONF_ADDR_LEN];
};

struct link_sockets {
	const struct parent_setup *set;
	void (*opened)(void *, uint8_t, int);
	void *arg;
	struct loop_timer *again;
	unsigned tries; /* left for EADDRINUSE */
	bool busy;	/* retry after BUSY_US */
	struct link_socket at[CONF_LINKS_MAX];
};

static void
close_link(struct link_socket *p)
{
	if (p->fd != -1)
		close(p->fd);
	p->fd = -1;
}

/* Duplicates the socket in v that has this address; -1 if there is none. */
static int
dup_socket(const struct link_socket *v, const char *address, uint16_t port)
{
	unsigned i;

	for (i = 0; i < CONF_LINKS_MAX; i++)
		if (v[i].fd != -1 && v[i].port == port &&
		    strcmp(v[i].address, address) == 0)
			return fcntl(v[i].fd, F_DUPFD_CLOEXEC, 0);
	return -1;
}

static const char *
suggest_remedy(const char *address, int error)
{
	if (transport_of(address)->id != TRANSPORT_TIPC)
		return "";
	if (error == EADDRINUSE)
		return "; see  tipc nametable show  and give each cluster its "
		       "own transport.port";
	return "; see  clusterd -n";
}

/* was: sockets that may be reused under another link number. */
static bool
open_link(struct link_sockets *l, unsigned i, const struct link_socket *was)
{
	const struct conf *conf = l->set->conf;
	const char *address = conf_node(conf, l->set->self)->links[i];
	uint16_t port = conf_port(conf, i);
	struct link_socket *p = &l->at[i];
	int fd;

	p->fd = dup_socket(l->at, address, port);
	if (p->fd == -1)
		p->fd = dup_socket(was, address, port);
	if (p->fd == -1)
		p->fd = sock_link(address, port, conf->dscp);
	fd = p->fd == -1 ? -1 : fcntl(p->fd, F_DUPFD_CLOEXEC, 0);
	if (fd == -1) {
		if (errno == EADDRINUSE && l->tries > 0)
			l->busy = true;
		else if (i >= conf->nbefore) /* old links need no repair */
			log_warnx("link %u: %s port %u: %s%s", i, address, port,
			    strerror(errno), suggest_remedy(address, errno));
		close_link(p);
		return false;
	}
	strlcpy(p->address, address, sizeof(p->address));
	p->port = port;
	l->opened(l->arg, (uint8_t)i, fd);
	return true;
}

static void
open_missing_links(struct link_sockets *l, const struct link_socket *was)
{
	const struct conf *conf = l->set->conf;
	bool missing = false;
	unsigned i;

	l->busy = false;
	for (i = 0; i < conf_node(conf, l->set->self)->nlinks; i++)
		if (l->at[i].fd == -1)
			missing |= !open_link(l, i, was);
	l->tries = l->busy ? l->tries - 1 : 0;
	if (missing)
		loop_timer_set(l->again, l->busy ? BUSY_US : RETRY_US);
}

/* An address may appear late: no cable, or a slow network manager. */
static void
retry_links(void *arg)
{
	struct link_sockets *l = arg;

	open_missing_links(l, l->at);
}

struct link_sockets *
link_sockets_new(struct loop *loop, const struct parent_setup *set,
    void (*opened)(void *, uint8_t, int), void *arg)
{
	struct link_sockets *l = calloc(1, sizeof(*l));
	unsigned i;

	if (l == NULL)
		fatal("links");
	l->set = set;
	l->opened = opened;
	l->arg = arg;
	l->again = loop_timer_new(loop, retry_links, l);
	for (i = 0; i < CONF_LINKS_MAX; i++)
		l->at[i].fd = -1;
	return l;
}

static void
close_links(struct link_socket *v)
{
	unsigned i;

	for (i = 0; i < CONF_LINKS_MAX; i++)
		close_link(&v[i]);
}

void
link_sockets_free(struct link_sockets *l)
{
	if (l == NULL)
		return;
	close_links(l->at);
	loop_timer_free(l->again);
	free(l);
}

void
link_sockets_begin(struct link_sockets *l)
{
	close_links(l->at);
	l->tries = BUSY_TRIES;
	retry_links(l);
}

void
link_sockets_conf(struct link_sockets *l)
{
	const struct conf *conf = l->set->conf;
	const struct conf_node *self = conf_node(conf, l->set->self);
	struct link_socket was[CONF_LINKS_MAX];
	unsigned i;

	memcpy(was, l->at, sizeof(was));
	for (i = 0; i < CONF_LINKS_MAX; i++) {
		if (was[i].fd != -1)
			sock_dscp(was[i].fd, conf->dscp);
		if (i < self->nlinks && was[i].port == conf_port(conf, i) &&
		    strcmp(was[i].address, self->links[i]) == 0)
			was[i].fd = -1;
		else
			l->at[i].fd = -1;
	}
	open_missing_links(l, was);
	close_links(was);
}

void
link_sockets_end(struct link_sockets *l)
{
	loop_timer_stop(l->again);
	close_links(l->at);
}
