/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Admits clients and dispatches their requests.
 *
 * service.1  Only root, and the users and groups that root has named in the
 *            keys uidgid.*, are admitted.
 * service.2  Only root can change the cluster or stop a gateway.
 * service.3  A handler reads only the bytes of its request, and each of them
 *            once: the client can change them meanwhile.
 * service.4  A client waits for at most one reply.
 */

#include <errno.h>

#include "base/address.h"
#include "base/log.h"
#include "channel.h"
#include "query.h"
#include "service_internal.h"

#define LOG_PERIOD_US UINT64_C(10000000)
#define LOG_LINES     20 /* in a period */

struct gateway gateway;

static const struct service_ops *const services[NSERVICES] = {
	[SERVICE_CPG] = &cpg_service,
	[SERVICE_QUORUM] = &quorum_service,
	[SERVICE_VOTEQUORUM] = &votequorum_service,
	[SERVICE_CFG] = &cfg_service,
	[SERVICE_CMAP] = &cmap_service,
};

static unsigned nclients;

const char *
service_name(enum service service)
{
	return services[service]->name;
}

unsigned
service_clients(void)
{
	return nclients;
}

bool
service_may_log(void)
{
	static uint64_t period;
	static unsigned lines;
	uint64_t now = clock_boot_us() / LOG_PERIOD_US;

	lines = now == period ? lines + 1 : 1;
	period = now;
	return lines <= LOG_LINES;
}

int
service_admit(const struct ucred *cred)
{
	unsigned most =
	    cred->uid == 0 ? SERVICE_CLIENTS_MAX : SERVICE_CLIENTS_USERS;

	if (cred->uid != 0 && !cmap_admits(cred)) {
		if (service_may_log())
			log_warnx(
			    "gateway: process %d is refused, because "
			    "user %u is not admitted; root admits it "
			    "with: corosync-cmapctl -s uidgid.uid.%u u8 1",
			    (int)cred->pid, cred->uid, cred->uid);
		return EACCES;
	}
	if (nclients < most)
		return 0;
	if (service_may_log())
		log_warnx("gateway: process %d is refused, because %u "
			  "connections are open; \"ss -xp\" lists them",
		    (int)cred->pid, nclients);
	return EMFILE;
}

struct client *
service_open(struct channel *ch, enum service service, const struct ucred *cred)
{
	struct client *c = calloc(1, sizeof(*c));

	if (c == NULL)
		fatal("gateway");
	c->channel = ch;
	c->service = service;
	c->cred = *cred;
	LIST_INSERT_HEAD(&gateway.clients[service], c, entry);
	nclients++;
	return c;
}

void
service_close(struct client *c)
{
	LIST_REMOVE(c, entry);
	nclients--;
	query_cancel(c->query);
	if (services[c->service]->close != NULL)
		services[c->service]->close(c);
	for (unsigned i = 0; i < ITERATORS_MAX; i++)
		free(c->iterators[i]);
	free(c);
}

static void
set_header(void *head, int32_t id, size_t size, enum cs_error error)
{
	struct header *h = head;

	h->id = id;
	h->size = (int32_t)size;
	h->error = error;
}

enum cs_error
send_reply(struct client *c, void *head, size_t len, const void *tail,
    size_t tail_len)
{
	set_header(head, c->reply_id, len + tail_len, CS_OK);
	channel_reply(c->channel, head, len, tail, tail_len);
	return REPLY_NONE;
}

void
send_event(struct client *c, int32_t id, void *head, size_t len,
    const void *tail, size_t tail_len)
{
	set_header(head, id, len + tail_len, CS_OK);
	channel_event(c->channel, head, len, tail, tail_len);
}

void
send_result(struct client *c, enum cs_error error)
{
	struct header h;

	CLEAR(h);
	set_header(&h, c->reply_id, sizeof(h), error);
	channel_reply(c->channel, &h, sizeof(h), NULL, 0);
}

enum cs_error
send_reply_u32(struct client *c, uint32_t value)
{
	const uint32_t padded[2] = { value, 0 };
	struct header h;

	CLEAR(h);
	return send_reply(c, &h, sizeof(h), padded, sizeof(padded));
}

enum cs_error
send_reply_u64(struct client *c, uint64_t value)
{
	struct header h;

	CLEAR(h);
	return send_reply(c, &h, sizeof(h), &value, sizeof(value));
}

void
finish_command(struct client *c, const char *what, int error, const char *text)
{
	c->query = NULL;
	channel_retry();
	if (error != 0 && service_may_log())
		log_warnx("gateway: process %d cannot %s: %s", (int)c->cred.pid,
		    what, text);
	if (error == 0)
		send_result(c, CS_OK);
	else
		send_result(c,
		    error == ETIMEDOUT ? CS_ERR_TIMEOUT :
					 CS_ERR_FAILED_OPERATION);
}

enum cs_error
iterator_new(struct client *c, const void *state, size_t len)
{
	unsigned i = 0;

	while (i < ITERATORS_MAX && c->iterators[i] != NULL)
		i++;
	if (i == ITERATORS_MAX || (c->iterators[i] = malloc(len)) == NULL)
		return CS_ERR_NO_RESOURCES;
	memcpy(c->iterators[i], state, len);
	return send_reply_u64(c, i + 1);
}

void *
iterator_take(struct client *c, struct rbuf *r)
{
	uint64_t handle;

	if (!TAKE(r, handle) || handle == 0 || handle > ITERATORS_MAX)
		return NULL;
	return c->iterators[handle - 1];
}

enum cs_error
iterator_finalize(struct client *c, struct rbuf *r)
{
	void *state = iterator_take(c, r);

	if (state == NULL)
		return CS_ERR_BAD_HANDLE;
	for (unsigned i = 0; i < ITERATORS_MAX; i++)
		if (c->iterators[i] == state)
			c->iterators[i] = NULL;
	free(state);
	return CS_OK;
}

static enum cs_error
dispatch_request(struct client *c, struct rbuf *r)
{
	const struct service_ops *s = services[c->service];
	const struct handler *h;
	struct request_header request;

	if (!TAKE(r, request))
		return REPLY_SHORT;
	c->reply_id = 0;
	if ((uint32_t)request.id >= s->nhandlers ||
	    s->handlers[request.id].run == NULL) {
		if (service_may_log())
			log_warnx("gateway: process %d has sent request %d to "
				  "%s, which is not supported; see "
				  "clusterd-corosync(8)",
			    (int)c->cred.pid, request.id, s->name);
		return CS_ERR_NOT_SUPPORTED;
	}
	h = &s->handlers[request.id];
	c->reply_id = h->reply_id;
	if (h->root_only && c->cred.uid != 0) /* service.2 */
		return CS_ERR_ACCESS;
	return h->run(c, r);
}

bool
service_request(struct client *c, const void *data, size_t len)
{
	enum cs_error result;
	struct rbuf r;

	if (c->query != NULL || c->vote == VOTE_REQUESTER) /* service.4 */
		return false;
	rbuf_init(&r, data, len);
	result = dispatch_request(c, &r);
	/* A send has no reply that could carry an error. */
	if (result == REPLY_SHORT)
		channel_fail(c->channel, "it has sent a malformed request");
	else if (result != REPLY_NONE && result != REPLY_HOLD)
		send_result(c, result);
	return result != REPLY_HOLD;
}

const char *
node_address(const struct conf_node *node, unsigned n,
    struct sockaddr_storage *ss)
{
	socklen_t len;

	for (unsigned i = 0; i < node->nlinks; i++)
		if (net_address(node->links[i], 0, ss, &len) &&
		    (ss->ss_family == AF_INET || ss->ss_family == AF_INET6) &&
		    n-- == 0)
			return node->links[i];
	return NULL;
}

static void
on_nodes(void *arg, const struct ring_nodes *joined,
    const struct ring_nodes *left)
{
	quorum_send_nodes(joined, left);
	votequorum_send_nodes();
}

static void
on_quorum(void *arg)
{
	quorum_send_state();
	votequorum_send_state();
}

static void
on_ring(void *arg)
{
	cpg_ring();
	cmap_publish();
}

static void
on_backpressure(void *arg, bool on)
{
	channel_congest(on);
}

static void
on_kill(void *arg, uint32_t node, const char *reason)
{
	log_warnx("gateway: exits, because a client on node %u has requested "
		  "it: %s",
	    node, reason);
	gateway.stop();
}

const struct rings_ops service_rings_ops = { .nodes = on_nodes,
	.quorum = on_quorum,
	.changed = cpg_changed,
	.ring = on_ring,
	.message = cpg_message,
	.backpressure = on_backpressure,
	.kill = on_kill };

void
service_rings_conf(struct rings_conf *rc)
{
	const struct conf *conf = gateway.conf;

	memset(rc, 0, sizeof(*rc));
	rc->self = gateway.self;
	rc->timeout = conf_serve_timeout(conf);
	rc->device = gateway.votes.device_casts ? gateway.votes.device : 0;
	rc->nnodes = conf->nnodes;
	for (unsigned i = 0; i < conf->nnodes; i++) {
		rc->nodes[i].id = conf->nodes[i].id;
		rc->nodes[i].votes = votes_of(&conf->nodes[i]);
	}
}

void
service_configure(const struct conf *conf, uint32_t self)
{
	struct rings_conf rc;

	if (gateway.conf == NULL || !conf_same_meaning(conf, gateway.conf))
		gateway.conf_version++;
	gateway.conf = conf;
	gateway.self = self;
	if (gateway.rings == NULL) {
		votes_from_conf();
		return;
	}
	service_rings_conf(&rc);
	rings_configure(gateway.rings, &rc);
	cmap_publish();
	votes_refresh(NULL);
}

void
service_view(void)
{
	votes_refresh(NULL);
}

void
service_start(struct loop *loop, struct rings *rings, void (*stop)(void))
{
	gateway.rings = rings;
	gateway.stop = stop;
	gateway.shutdown_timer =
	    loop_timer_new(loop, cfg_shutdown_timeout, NULL);
	cmap_publish();
}

void
service_free(void)
{
	ASSERT(nclients == 0);
	cpg_free();
	cmap_free();
	loop_timer_free(gateway.shutdown_timer);
	CLEAR(gateway);
}
