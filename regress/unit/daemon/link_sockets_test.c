/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the parent opens a socket for each new address in cluster.yaml,
 * retries until it succeeds, and leaves the other links alone.
 */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include <atf-c.h>

#include "host/sockets.h"
#include "parent/link_sockets.h"

static char
    opened[256]; /* "10.0.0.1:0 :1 ": address, if newly bound, and link */
static const char *absent = "";
static void (*again)(void *);
static char timer;
static bool waits;
static uint64_t waits_us;

struct loop_timer *
loop_timer_new(struct loop *loop, void (*fn)(void *), void *arg)
{
	again = fn;
	return (struct loop_timer *)&timer;
}

void
loop_timer_set(struct loop_timer *t, uint64_t us)
{
	waits = true;
	waits_us = us;
}

void
loop_timer_stop(struct loop_timer *t)
{
	waits = false;
}

void
loop_timer_free(struct loop_timer *t)
{
}

int
sock_link(const char *address, uint16_t port, uint8_t dscp)
{
	errno = EADDRINUSE;
	if (strcmp(address, absent) == 0)
		return -1;
	strlcat(opened, address, sizeof(opened));
	return open("/dev/null", O_RDONLY);
}

void
sock_dscp(int fd, uint8_t dscp)
{
}

static void
on_open(void *arg, uint8_t link, int fd)
{
	char number[] = { ':', (char)('0' + link), ' ', '\0' };

	strlcat(opened, number, sizeof(opened));
	close(fd);
}

static struct conf *
with(const char *first, const char *second)
{
	struct conf *c = conf_new();

	ATF_REQUIRE(c != NULL);
	c->nnodes = 1;
	c->nodes[0].id = 3;
	c->nodes[0].nlinks = c->nlinks = second == NULL ? 1 : 2;
	strlcpy(c->nodes[0].links[0], first, CONF_ADDR_LEN);
	if (second != NULL)
		strlcpy(c->nodes[0].links[1], second, CONF_ADDR_LEN);
	return c;
}

static void
change(struct link_sockets *l, struct parent_setup *set, struct conf *now,
    const char *want)
{
	struct conf *old = set->conf;

	opened[0] = '\0';
	set->conf = now;
	link_sockets_conf(l);
	ATF_CHECK_STREQ(want, opened);
	conf_free(old);
}

ATF_TC_WITHOUT_HEAD(new_addresses);
ATF_TC_BODY(new_addresses, tc)
{
	struct parent_setup set = { .self = 3 };
	struct link_sockets *l;

	set.conf = with("10.0.0.1", "10.0.1.1");
	l = link_sockets_new(NULL, &set, on_open, NULL);
	link_sockets_begin(l);
	ATF_CHECK_STREQ("10.0.0.1:0 10.0.1.1:1 ", opened);
	change(l, &set, with("10.0.0.1", "10.0.1.1"), "");
	change(l, &set, with("10.0.0.1", "10.0.1.9"), "10.0.1.9:1 ");
	change(l, &set, with("10.0.0.1", NULL), "");
	change(l, &set, with("10.0.0.1", "10.0.1.9"), "10.0.1.9:1 ");
	absent = "10.0.2.2";
	change(l, &set, with("10.0.2.2", "10.0.1.9"), "");
	ATF_CHECK(waits);
	absent = "";
	again(l);
	ATF_CHECK_STREQ("10.0.2.2:0 ", opened);
	link_sockets_free(l);
	conf_free(set.conf);
}

/* A new engine must be heard within a failure timeout, or it is fenced. */
ATF_TC_WITHOUT_HEAD(port_still_in_use);
ATF_TC_BODY(port_still_in_use, tc)
{
	struct parent_setup set = { .self = 3 };
	struct link_sockets *l;
	unsigned i;

	set.conf = with("10.0.0.1", NULL);
	l = link_sockets_new(NULL, &set, on_open, NULL);
	absent = "10.0.0.1";
	link_sockets_begin(l);
	ATF_CHECK(waits && waits_us <= 10000);
	for (i = 0; i < 100; i++)
		again(l);
	ATF_CHECK(waits_us >= 1000000);
	absent = "";
	again(l);
	ATF_CHECK_STREQ("10.0.0.1:0 ", opened);
	link_sockets_free(l);
	conf_free(set.conf);
}

static struct conf *
unconfirmed(const char *first, const char *second, uint16_t port_before)
{
	struct conf *c = with(first, second);

	c->nbefore = 1;
	c->port_before = port_before;
	return c;
}

/*
 * Until a change is confirmed, the previous link stays open.  Links with the
 * same address and port share one socket.
 */
ATF_TC_WITHOUT_HEAD(unconfirmed_changes);
ATF_TC_BODY(unconfirmed_changes, tc)
{
	struct parent_setup set = { .self = 3 };
	struct link_sockets *l;

	set.conf = with("10.0.0.1", NULL);
	l = link_sockets_new(NULL, &set, on_open, NULL);
	link_sockets_begin(l);
	change(l, &set, unconfirmed("10.0.0.1", "10.0.0.9", 5600),
	    "10.0.0.9:1 ");
	/* Confirmed: the socket gets another link number. */
	change(l, &set, with("10.0.0.9", NULL), ":0 ");
	/* Another node's address changes, and ours does not. */
	change(l, &set, unconfirmed("10.0.0.9", "10.0.0.9", 5600), ":1 ");
	change(l, &set, with("10.0.0.9", NULL), "");
	/* The port changes. */
	change(l, &set, unconfirmed("10.0.0.9", "10.0.0.9", 5601),
	    "10.0.0.9:0 :1 ");
	link_sockets_free(l);
	conf_free(set.conf);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, unconfirmed_changes);
	ATF_TP_ADD_TC(tp, port_still_in_use);
	ATF_TP_ADD_TC(tp, new_addresses);
	return atf_no_error();
}
