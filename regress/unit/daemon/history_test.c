/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the history files.  They return what was stored, keep the newest
 * entries when full, and skip torn, damaged and unknown entries.  The history
 * process serves the same entries after a restart.
 */

#include <atf-c.h>
#include <poll.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "state/history.h"
#include "ipc/msg.h"
#include "ipc/proto.h"
#include "core/common/event.h"

#define SLOTS 500 /* of the file "fences" */

struct seen {
	unsigned n;
	unsigned first, last;
	bool gap;
};

static void
on_entry(void *arg, const void *data, size_t len)
{
	struct seen *s = arg;
	unsigned x;

	ATF_REQUIRE_EQ(sizeof(x), len);
	memcpy(&x, data, sizeof(x));
	if (s->n++ == 0)
		s->first = x;
	else
		s->gap |= x != s->last + 1;
	s->last = x;
}

static void
fill(unsigned from, unsigned n)
{
	struct history_file a;
	struct seen s = { 0 };

	ATF_REQUIRE_EQ(0, history_file_open(&a, "state", PAST_FENCE));
	(void)history_file_read(&a, on_entry, &s);
	for (; n > 0; n--, from++)
		ATF_REQUIRE_EQ(0, history_file_add(&a, &from, sizeof(from)));
	history_file_close(&a);
}

static unsigned
read_all(struct seen *s)
{
	struct history_file a;
	unsigned damaged;

	memset(s, 0, sizeof(*s));
	ATF_REQUIRE_EQ(0, history_file_open(&a, "state", PAST_FENCE));
	damaged = history_file_read(&a, on_entry, s);
	history_file_close(&a);
	return damaged;
}

/* Overwrites bytes in a slot. */
static void
corrupt(unsigned slot, unsigned at, const char *bytes, size_t len)
{
	FILE *f = fopen("fences", "r+");

	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE_EQ(0,
	    fseek(f, (long)(slot * HISTORY_FILE_SLOT + at), SEEK_SET));
	ATF_REQUIRE_EQ(len, fwrite(bytes, 1, len, f));
	ATF_REQUIRE_EQ(0, fclose(f));
}

ATF_TC_WITHOUT_HEAD(newest);
ATF_TC_BODY(newest, tc)
{
	struct seen s;

	ATF_CHECK_EQ(0, read_all(&s));
	ATF_CHECK_EQ(0, s.n);
	fill(1, 3);
	fill(4, 2);
	ATF_CHECK_EQ(0, read_all(&s));
	ATF_CHECK(s.n == 5 && s.first == 1 && s.last == 5 && !s.gap);
	fill(6, SLOTS);
	ATF_CHECK_EQ(0, read_all(&s));
	ATF_CHECK_EQ(SLOTS, s.n);
	ATF_CHECK(s.first == 6 && s.last == SLOTS + 5 && !s.gap);
}

ATF_TC_WITHOUT_HEAD(damaged);
ATF_TC_BODY(damaged, tc)
{
	static const char zeros[HISTORY_FILE_SLOT / 2];
	struct seen s;

	fill(1, 9);
	corrupt(3, 22, "x", 1);		      /* a byte of the entry */
	corrupt(5, 10, zeros, sizeof(zeros)); /* torn */
	corrupt(7, 4, "\x02", 1);	      /* a later version */
	corrupt(400, 0, "nonsense", 8);
	ATF_CHECK_EQ(4, read_all(&s));
	ATF_CHECK(s.n == 6 && s.first == 1 && s.last == 9);
	/* New entries follow the newest one. */
	fill(10, 1);
	ATF_CHECK_EQ(4, read_all(&s));
	ATF_CHECK(s.n == 7 && s.last == 10);
	ATF_REQUIRE_EQ(0, truncate("fences", 1000));
	(void)read_all(&s);
	ATF_CHECK(s.n == 1 && s.first == 1);
}

ATF_TC_WITHOUT_HEAD(too_long);
ATF_TC_BODY(too_long, tc)
{
	static const char entry[HISTORY_FILE_ENTRY + 1];
	struct history_file a;

	ATF_REQUIRE_EQ(0, history_file_open(&a, "state", PAST_FENCE));
	ATF_CHECK_EQ(0, history_file_add(&a, entry, HISTORY_FILE_ENTRY));
	ATF_CHECK_EQ(-1, history_file_add(&a, entry, HISTORY_FILE_ENTRY + 1));
	history_file_close(&a);
}

static void
receive(struct msgchan *chan, struct msg *m)
{
	struct pollfd pfd = { .fd = chan->fd, .events = POLLIN };

	for (;;) {
		int rc = msg_recv(chan, m);

		ATF_REQUIRE(rc == 1 || poll(&pfd, 1, 30000) == 1);
		if (rc == 1)
			return;
	}
}

/* Returns the number of entries that the process sends. */
static unsigned
count_entries(struct msgchan *chan, unsigned of)
{
	unsigned n = 0;
	struct msg m;

	ATF_REQUIRE_EQ(0, msg_send(chan, M_PAST, of, NULL, 0, -1));
	for (;; n++) {
		receive(chan, &m);
		ATF_REQUIRE_EQ(M_PAST, m.type);
		ATF_REQUIRE_EQ(of, m.id);
		if (m.len == 0)
			return n;
	}
}

static int
start(void)
{
	static const struct proc_opts opts = { .user = "nobody", .empty = "." };
	pid_t pid;

	return history_file_start("state", &opts, &pid);
}

ATF_TC_WITHOUT_HEAD(process);
ATF_TC_BODY(process, tc)
{
	struct msgchan chan;
	unsigned i;

	msgchan_init(&chan, start(), 65536);
	ATF_REQUIRE(chan.fd != -1);
	ATF_CHECK_EQ(0, count_entries(&chan, PAST_FENCE));
	for (i = 0; i < 5; i++)
		ATF_REQUIRE_EQ(0,
		    msg_send(&chan, M_PAST, i < 3 ? PAST_FENCE : PAST_EVENT, &i,
			sizeof(i), -1));
	ATF_CHECK_EQ(3, count_entries(&chan, PAST_FENCE));
	ATF_CHECK_EQ(2, count_entries(&chan, PAST_EVENT));
	msgchan_close(&chan);
	msgchan_init(&chan, start(), 65536);
	ATF_CHECK_EQ(2, count_entries(&chan, PAST_EVENT));
	ATF_CHECK_EQ(3, count_entries(&chan, PAST_FENCE));
	msgchan_close(&chan);
}

/* If one file cannot be created, the other one still works. */
ATF_TC_WITHOUT_HEAD(one_fails);
ATF_TC_BODY(one_fails, tc)
{
	struct msgchan chan;
	unsigned i = 1;

	ATF_REQUIRE_EQ(0, mkdir("events", 0700));
	msgchan_init(&chan, start(), 65536);
	ATF_REQUIRE(chan.fd != -1);
	ATF_CHECK_EQ(0, count_entries(&chan, PAST_EVENT));
	ATF_REQUIRE_EQ(0,
	    msg_send(&chan, M_PAST, PAST_EVENT, &i, sizeof(i), -1));
	ATF_REQUIRE_EQ(0,
	    msg_send(&chan, M_PAST, PAST_FENCE, &i, sizeof(i), -1));
	ATF_CHECK_EQ(0, count_entries(&chan, PAST_EVENT));
	ATF_CHECK_EQ(1, count_entries(&chan, PAST_FENCE));
	msgchan_close(&chan);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, newest);
	ATF_TP_ADD_TC(tp, damaged);
	ATF_TP_ADD_TC(tp, too_long);
	ATF_TP_ADD_TC(tp, process);
	ATF_TP_ADD_TC(tp, one_fails);
	return atf_no_error();
}
