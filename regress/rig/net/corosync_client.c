/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A client of corosync's real libraries.  Its output has no ring numbers and no
 * process ids, so that a run on corosync can be compared with one on clusterd.
 *
 *   watch		prints the callbacks of cpg, quorum and votequorum
 *   send SIZE...	joins, sends these messages, receives them, and leaves
 *   stay		joins, and waits to be killed
 *   calls		prints the results of valid and invalid calls
 *   veto [silent]	refuses each shutdown, or does not answer
 */

#include <sys/uio.h>

#include <corosync/cfg.h>
#include <corosync/cmap.h>
#include <corosync/cpg.h>
#include <corosync/quorum.h>
#include <corosync/votequorum.h>
#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat.h"

#define MUST(call)                                                             \
	do {                                                                   \
		cs_error_t error_;                                             \
		while ((error_ = (call)) == CS_ERR_TRY_AGAIN)                  \
			usleep(10000);                                         \
		if (error_ != CS_OK)                                           \
			errx(1, "%s: %d", #call, error_);                      \
	} while (0)
#define SHOW(call) printf("%s: %d\n", #call, (int)(call))

static const struct cpg_name group = { 4, "test" };
static unsigned changes, messages;
static bool silent;

static void
print_nodes(const char *what, const uint32_t *ids, uint32_t n)
{
	printf(" %s", what);
	for (uint32_t i = 0; i < n; i++)
		printf(" %u", ids[i]);
}

static void
print_members(const char *what, const struct cpg_address *m, size_t n)
{
	printf(" %s", what);
	for (size_t i = 0; i < n; i++)
		printf(" %u/%u", m[i].nodeid, m[i].reason);
}

static void
on_message(cpg_handle_t h, const struct cpg_name *g, uint32_t node,
    uint32_t pid, void *data, size_t len)
{
	uint32_t hash = 0;

	for (size_t i = 0; i < len; i++)
		hash = hash * 31 + ((uint8_t *)data)[i];
	printf("cpg %.*s message from %u of %zu bytes, hash %x\n",
	    (int)g->length, g->value, node, len, hash);
	messages++;
}

static void
on_change(cpg_handle_t h, const struct cpg_name *g,
    const struct cpg_address *members, size_t n, const struct cpg_address *left,
    size_t nleft, const struct cpg_address *joined, size_t njoined)
{
	printf("cpg %.*s", (int)g->length, g->value);
	print_members("members", members, n);
	print_members("left", left, nleft);
	print_members("joined", joined, njoined);
	printf("\n");
	changes++;
}

static void
on_ring(cpg_handle_t h, struct cpg_ring_id id, uint32_t n, const uint32_t *ids)
{
	printf("cpg ring %u", id.nodeid);
	print_nodes("nodes", ids, n);
	printf("\n");
}

static cpg_handle_t
open_cpg(void)
{
	cpg_model_v1_data_t ops = { CPG_MODEL_V1, on_message, on_change,
		on_ring, CPG_MODEL_V1_DELIVER_INITIAL_TOTEM_CONF };
	cpg_handle_t h;

	MUST(cpg_model_initialize(&h, CPG_MODEL_V1, (void *)&ops, NULL));
	return h;
}

static void
await(cpg_handle_t h, const unsigned *count, unsigned wanted)
{
	while (*count < wanted)
		MUST(cpg_dispatch(h, CS_DISPATCH_ONE));
}

static cpg_handle_t
join(void)
{
	cpg_handle_t h = open_cpg();

	MUST(cpg_join(h, &group));
	await(h, &changes, 1);
	return h;
}

static void
on_quorum_v0(quorum_handle_t h, uint32_t quorate, uint64_t seq, uint32_t n,
    uint32_t *ids)
{
	printf("quorum0 quorate %u", quorate);
	print_nodes("nodes", ids, n);
	printf("\n");
}

static void
on_quorum(quorum_handle_t h, uint32_t quorate, struct quorum_ring_id id,
    uint32_t n, const uint32_t *ids)
{
	printf("quorum1 quorate %u ring %u", quorate, id.nodeid);
	print_nodes("nodes", ids, n);
	printf("\n");
}

static void
on_nodes(quorum_handle_t h, struct quorum_ring_id id, uint32_t n,
    const uint32_t *ids, uint32_t njoined, const uint32_t *joined,
    uint32_t nleft, const uint32_t *left)
{
	printf("quorum1 ring %u", id.nodeid);
	print_nodes("nodes", ids, n);
	print_nodes("joined", joined, njoined);
	print_nodes("left", left, nleft);
	printf("\n");
}

static void
on_votes_nodes(votequorum_handle_t h, uint64_t context, votequorum_ring_id_t id,
    uint32_t n, uint32_t ids[])
{
	printf("votes context %u ring %u", (unsigned)context, id.nodeid);
	print_nodes("nodes", ids, n);
	printf("\n");
}

static void
on_votes_expected(votequorum_handle_t h, uint64_t context, uint32_t votes)
{
	printf("votes context %u expected %u\n", (unsigned)context, votes);
}

static void
watch(void)
{
	quorum_callbacks_t v0 = { on_quorum_v0 };
	quorum_model_v1_data_t v1 = { QUORUM_MODEL_V1, on_quorum, on_nodes };
	votequorum_callbacks_t ops = { .votequorum_nodelist_notify_fn =
					   on_votes_nodes,
		.votequorum_expectedvotes_notify_fn = on_votes_expected };
	struct pollfd p[4] = { { .events = POLLIN }, { .events = POLLIN },
		{ .events = POLLIN }, { .events = POLLIN } };
	quorum_handle_t q0, q1;
	votequorum_handle_t v;
	cpg_handle_t c;
	uint32_t type;

	MUST(quorum_initialize(&q0, &v0, &type));
	MUST(quorum_trackstart(q0, CS_TRACK_CHANGES));
	MUST(quorum_model_initialize(&q1, QUORUM_MODEL_V1, (void *)&v1, &type,
	    NULL));
	MUST(quorum_trackstart(q1, CS_TRACK_CHANGES));
	MUST(votequorum_initialize(&v, &ops));
	MUST(votequorum_trackstart(v, 77, CS_TRACK_CHANGES));
	c = join();
	MUST(cpg_fd_get(c, &p[0].fd));
	MUST(quorum_fd_get(q0, &p[1].fd));
	MUST(quorum_fd_get(q1, &p[2].fd));
	MUST(votequorum_fd_get(v, &p[3].fd));
	while (poll(p, NITEMS(p), -1) > 0) {
		MUST(cpg_dispatch(c, CS_DISPATCH_ALL));
		MUST(quorum_dispatch(q0, CS_DISPATCH_ALL));
		MUST(quorum_dispatch(q1, CS_DISPATCH_ALL));
		MUST(votequorum_dispatch(v, CS_DISPATCH_ALL));
	}
}

static void
send_all(char **sizes)
{
	static uint8_t data[4 << 20];
	cpg_handle_t h = join();
	struct iovec iov = { .iov_base = data };

	for (size_t i = 0; i < sizeof(data); i++)
		data[i] = (uint8_t)(i % 251);
	for (; *sizes != NULL; sizes++) {
		iov.iov_len = (size_t)strtonum(*sizes, 0, sizeof(data), NULL);
		MUST(cpg_mcast_joined(h, CPG_TYPE_AGREED, &iov, 1));
		await(h, &messages, messages + 1);
	}
	MUST(cpg_leave(h, &group));
	await(h, &changes, changes + 1);
}

static void
iterate(cpg_handle_t h, cpg_iteration_type_t type, const struct cpg_name *g)
{
	struct cpg_iteration_description_t d;
	cpg_iteration_handle_t it;
	cs_error_t error;

	MUST(cpg_iteration_initialize(h, type, g, &it));
	while ((error = cpg_iteration_next(it, &d)) == CS_OK)
		printf("%.*s %u, ", (int)d.group.length, d.group.value,
		    d.nodeid);
	SHOW(error);
	SHOW(cpg_iteration_finalize(it));
}

static void
cpg_calls(void)
{
	struct cpg_name other = { 5, "other" }, name = group;
	struct cpg_address members[CPG_MEMBERS_MAX];
	cpg_handle_t h = open_cpg(), second = open_cpg();
	unsigned node;
	int n = CPG_MEMBERS_MAX;

	SHOW(cpg_local_get(h, &node));
	SHOW(node);
	SHOW(cpg_leave(h, &group));
	SHOW(cpg_join(h, &group));
	await(h, &changes, 1);
	SHOW(cpg_join(h, &other));
	SHOW(cpg_join(second, &group));
	SHOW(cpg_join(second, &other));
	await(second, &changes, 2);
	SHOW(cpg_membership_get(h, &name, members, &n));
	SHOW(n);
	iterate(h, CPG_ITERATION_ONE_GROUP, &other);
	SHOW(cpg_leave(second, &other));
	await(second, &changes, 3);
	iterate(h, CPG_ITERATION_NAME_ONLY, NULL);
	iterate(h, CPG_ITERATION_ALL, NULL);
	SHOW(cpg_finalize(h));
}

static void
on_key(cmap_handle_t h, cmap_track_handle_t t, int32_t event, const char *key,
    struct cmap_notify_value new, struct cmap_notify_value old, void *arg)
{
	printf("event %d, %s: type %d, %zu bytes, first %d", event, key,
	    new.type, new.len, new.len == 0 ? 0 : *(const char *)new.data);
	printf("; was type %d, %zu bytes\n", old.type, old.len);
}

static void
cmap_calls(void)
{
	char name[CMAP_KEYNAME_MAXLEN + 1], value[8];
	cmap_value_types_t type;
	cmap_track_handle_t track;
	cmap_iter_handle_t it;
	cmap_handle_t h;
	size_t len = 2;
	uint16_t u16;

	MUST(cmap_initialize(&h));
	SHOW(cmap_track_add(h, "test.", 15, on_key, NULL, &track));
	SHOW(cmap_set_string(h, "test.b", "hello"));
	SHOW(cmap_set_string(h, "test.b", "hello"));
	SHOW(cmap_set_uint16(h, "test.a", 65535));
	SHOW(cmap_set(h, "test.c", "\1\0\2", 3, CMAP_VALUETYPE_BINARY));
	SHOW(cmap_set(h, "test.d", "abc", 3, CMAP_VALUETYPE_UINT32));
	SHOW(cmap_set_uint8(h, "test e", 1));
	SHOW(cmap_inc(h, "test.a"));
	SHOW(cmap_dec(h, "test.b"));
	SHOW(cmap_get_uint16(h, "test.a", &u16));
	SHOW(u16);
	SHOW(cmap_get_uint16(h, "test.b", &u16));
	SHOW(cmap_get_uint16(h, "test.none", &u16));
	SHOW(cmap_get(h, "test.b", value, &len, &type));
	SHOW(cmap_iter_init(h, "test.", &it));
	while (cmap_iter_next(h, it, name, &len, &type) == CS_OK) {
		printf("%s: type %d, %zu bytes\n", name, type, len);
		SHOW(cmap_delete(h, name));
	}
	SHOW(cmap_iter_finalize(h, it));
	SHOW(cmap_delete(h, "test.a"));
	SHOW(cmap_dispatch(h, CS_DISPATCH_ALL));
	SHOW(cmap_track_delete(h, track));
}

static void
other_calls(void)
{
	corosync_cfg_node_address_t address;
	struct votequorum_info info;
	corosync_cfg_handle_t c;
	votequorum_handle_t v;
	quorum_handle_t q;
	uint32_t type;
	int n;

	SHOW(quorum_initialize(&q, NULL, &type));
	SHOW(type);
	SHOW(quorum_getquorate(q, &n));
	SHOW(n);
	SHOW(quorum_trackstart(q, CS_TRACK_CHANGES_ONLY));
	SHOW(quorum_trackstart(q, CS_TRACK_CHANGES_ONLY));
	SHOW(quorum_trackstop(q));
	SHOW(votequorum_initialize(&v, NULL));
	SHOW(votequorum_getinfo(v, 99, &info));
	SHOW(votequorum_getinfo(v, 2, &info));
	printf("node %u, state %u, votes %u of %u, %u expected, %u needed\n",
	    info.node_id, info.node_state, info.node_votes, info.total_votes,
	    info.highest_expected, info.quorum);
	SHOW(votequorum_trackstop(v));
	SHOW(corosync_cfg_initialize(&c, NULL));
	SHOW(corosync_cfg_get_node_addrs(c, 99, 1, &n, &address));
	SHOW(corosync_cfg_get_node_addrs(c, 2, 1, &n, &address));
	SHOW(address.address_length);
	SHOW(address.address[7]);
	SHOW(corosync_cfg_kill_node(c, 99, "test"));
	SHOW(corosync_cfg_replyto_shutdown(c, COROSYNC_CFG_SHUTDOWN_FLAG_YES));
}

static void
on_shutdown(corosync_cfg_handle_t h, corosync_cfg_shutdown_flags_t flags)
{
	printf("asked with flags %d\n", flags);
	if (!silent)
		corosync_cfg_replyto_shutdown(h, COROSYNC_CFG_SHUTDOWN_FLAG_NO);
}

static void
veto(void)
{
	corosync_cfg_callbacks_t ops = { on_shutdown };
	corosync_cfg_handle_t h;

	MUST(corosync_cfg_initialize(&h, &ops));
	MUST(corosync_cfg_trackstart(h, 0));
	printf("ready\n");
	corosync_cfg_dispatch(h, CS_DISPATCH_BLOCKING);
}

int
main(int argc, char **argv)
{
	const char *mode = argc > 1 ? argv[1] : "";

	setvbuf(stdout, NULL, _IOLBF, 0);
	silent = argc > 2;
	if (strcmp(mode, "watch") == 0)
		watch();
	else if (strcmp(mode, "send") == 0)
		send_all(argv + 2);
	else if (strcmp(mode, "stay") == 0)
		cpg_dispatch(join(), CS_DISPATCH_BLOCKING);
	else if (strcmp(mode, "veto") == 0)
		veto();
	else if (strcmp(mode, "calls") == 0) {
		cpg_calls();
		cmap_calls();
		other_calls();
	} else
		errx(64, "usage: watch | send SIZE... | stay | calls | veto");
	return 0;
}
