/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The libcpg client of bench-cluster.sh and bench-pacemaker.sh.  Times of day
 * are in microseconds, so that a script can compare them with its own.
 *
 * cpgbench watch: prints each change of the quorum and of a group, with its
 *	time.  It waits for the daemon, and exits when the daemon does.
 * cpgbench rtt -s SIZE -n COUNT [-g GAP_US]: prints percentiles of the time
 *	from a send to its delivery on the same node.
 * cpgbench flood -s SIZE -t START -d SECONDS -N MEMBERS [-x]: prints the rate
 *	of deliveries, and a hash of their order.  With -x it also sends.
 */

#include <err.h>
#include <inttypes.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include <corosync/cpg.h>
#include <corosync/quorum.h>

enum {
	BURST = 64,	     /* sends between two dispatches */
	WARM_UP_US = 200000, /* a flood begins so long before it counts */
	DRAINED_US = 500000, /* so much silence ends a flood */
	CONNECT_US = 20000000
};

static cpg_handle_t cpg;
static int cpg_fd;
static bool watching;
static struct iovec message = { .iov_len = 64 };
static size_t members;
static int64_t start_us, end_us; /* deliveries count between these */
static int64_t delivered_us;
static uint64_t sent, delivered, counted;
static uint64_t order_hash = UINT64_C(14695981039346656037); /* FNV-1a */

static int64_t
clock_ns(clockid_t id)
{
	struct timespec ts;

	clock_gettime(id, &ts);
	return (int64_t)ts.tv_sec * 1000000000 + ts.tv_nsec;
}

static int64_t
now_us(void)
{
	return clock_ns(CLOCK_REALTIME) / 1000;
}

/* Returns false if the call must be repeated; exits on other errors. */
static bool
accepted(cs_error_t error, const char *call)
{
	if (error != CS_OK && error != CS_ERR_TRY_AGAIN)
		errx(2, "%s: error %d", call, error);
	return error == CS_OK;
}

static void
on_message(cpg_handle_t h, const struct cpg_name *group, uint32_t node,
    uint32_t pid, void *data, size_t len)
{
	uint64_t number;

	if (len < sizeof(number))
		return;
	memcpy(&number, data, sizeof(number));
	order_hash ^= (uint64_t)node << 40 ^ number;
	order_hash *= UINT64_C(1099511628211);
	delivered++;
	delivered_us = now_us();
	counted += delivered_us >= start_us && delivered_us < end_us;
}

static void
on_members(cpg_handle_t h, const struct cpg_name *group,
    const struct cpg_address *all, size_t n, const struct cpg_address *left,
    size_t nleft, const struct cpg_address *joined, size_t njoined)
{
	members = n;
	if (watching)
		printf("%" PRId64 " cpg n=%zu\n", now_us(), n);
}

static void
on_quorum(quorum_handle_t h, uint32_t quorate, uint64_t ring, uint32_t n,
    uint32_t *nodes)
{
	printf("%" PRId64 " quorum q=%u n=%u\n", now_us(), quorate, n);
}

static void
pause_before_retry(const char *call)
{
	static int64_t deadline;

	if (deadline == 0)
		deadline = now_us() + CONNECT_US;
	if (now_us() > deadline)
		errx(2, "%s: timeout; check that the daemon runs", call);
	usleep(2000);
}

static void
join(const char *name)
{
	cpg_callbacks_t callbacks = { on_message, on_members };
	struct cpg_name group = { .length = strlen(name) };

	memcpy(group.value, name, group.length);
	while (cpg_initialize(&cpg, &callbacks) != CS_OK)
		pause_before_retry("cpg_initialize");
	while (!accepted(cpg_join(cpg, &group), "cpg_join"))
		pause_before_retry("cpg_join");
	(void)accepted(cpg_fd_get(cpg, &cpg_fd), "cpg_fd_get");
}

static void
dispatch(int wait_ms)
{
	struct pollfd pfd = { .fd = cpg_fd, .events = POLLIN };

	if (wait_ms > 0)
		(void)poll(&pfd, 1, wait_ms);
	(void)accepted(cpg_dispatch(cpg, CS_DISPATCH_ALL), "cpg_dispatch");
}

static bool
send_one(void)
{
	memcpy(message.iov_base, &sent, sizeof(sent));
	if (!accepted(cpg_mcast_joined(cpg, CPG_TYPE_AGREED, &message, 1),
		"cpg_mcast_joined"))
		return false;
	sent++;
	return true;
}

static void
watch(void)
{
	struct pollfd fds[] = { { .events = POLLIN }, { .events = POLLIN } };
	quorum_callbacks_t callbacks = { on_quorum };
	quorum_handle_t quorum;
	uint32_t type;

	watching = true;
	setlinebuf(stdout);
	while (quorum_initialize(&quorum, &callbacks, &type) != CS_OK)
		pause_before_retry("quorum_initialize");
	while (quorum_trackstart(quorum, CS_TRACK_CHANGES | CS_TRACK_CURRENT) !=
	    CS_OK)
		pause_before_retry("quorum_trackstart");
	join("watch");
	fds[0].fd = cpg_fd;
	(void)accepted(quorum_fd_get(quorum, &fds[1].fd), "quorum_fd_get");
	while (poll(fds, 2, -1) > 0 &&
	    quorum_dispatch(quorum, CS_DISPATCH_ALL) == CS_OK)
		dispatch(0);
}

static int
compare(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return x < y ? -1 : x > y;
}

static void
round_trips(size_t count, unsigned gap_us)
{
	double *us = calloc(count, sizeof(*us));
	int64_t began;

	if (us == NULL)
		err(1, "calloc");
	join("bench");
	while (members == 0)
		dispatch(5);
	for (size_t i = 0; i < count; i++) {
		began = clock_ns(CLOCK_MONOTONIC);
		while (!send_one())
			dispatch(0);
		/* CS_DISPATCH_ALL would add a poll to the measured time. */
		while (delivered < sent)
			(void)accepted(cpg_dispatch(cpg, CS_DISPATCH_ONE),
			    "cpg_dispatch");
		us[i] = (double)(clock_ns(CLOCK_MONOTONIC) - began) / 1000;
		if (gap_us > 0)
			usleep(gap_us);
	}
	qsort(us, count, sizeof(*us), compare);
	printf("rtt p50=%.1f p99=%.1f us size=%zu gap_us=%u max=%.1f\n",
	    us[count / 2], us[count * 99 / 100], message.iov_len, gap_us,
	    us[count - 1]);
	free(us);
}

static void
flood(double seconds, size_t all, bool sends)
{
	double rate;
	int n;

	end_us = start_us + (int64_t)(seconds * 1e6);
	join("bench");
	while (now_us() < (members < all ? start_us : start_us - WARM_UP_US))
		dispatch(5);
	while (sends && now_us() < end_us) {
		for (n = 0; n < BURST && send_one(); n++)
			continue;
		dispatch(n < BURST ? 1 : 0);
	}
	while (now_us() < end_us + DRAINED_US ||
	    now_us() < delivered_us + DRAINED_US)
		dispatch(5);
	rate = (double)counted / seconds;
	printf("flood msgs_s=%.0f MB_s=%.2f hash=%016" PRIx64 "\n", rate,
	    rate * (double)message.iov_len / 1e6, order_hash);
}

static _Noreturn void
usage(void)
{
	errx(64,
	    "usage: cpgbench watch|rtt|flood [-x] [-d seconds] [-g gap] "
	    "[-N members] [-n count] [-s size] [-t start]");
}

int
main(int argc, char *argv[])
{
	size_t count = 1000, all = 1;
	unsigned gap_us = 0;
	double seconds = 3;
	bool sends = false;
	int ch;

	if (argc < 2)
		usage();
	while ((ch = getopt(argc - 1, argv + 1, "d:g:N:n:s:t:x")) != -1) {
		switch (ch) {
		case 'd':
			seconds = strtod(optarg, NULL);
			break;
		case 'g':
			gap_us = strtoul(optarg, NULL, 10);
			break;
		case 'N':
			all = strtoul(optarg, NULL, 10);
			break;
		case 'n':
			count = strtoul(optarg, NULL, 10);
			break;
		case 's':
			message.iov_len = strtoul(optarg, NULL, 10);
			break;
		case 't':
			start_us = strtoll(optarg, NULL, 10);
			break;
		case 'x':
			sends = true;
			break;
		default:
			usage();
		}
	}
	if (count == 0 || seconds <= 0 || message.iov_len < sizeof(sent))
		usage();
	if ((message.iov_base = calloc(1, message.iov_len)) == NULL)
		err(1, "calloc");
	if (strcmp(argv[1], "watch") == 0)
		watch();
	else if (strcmp(argv[1], "rtt") == 0)
		round_trips(count, gap_us);
	else if (strcmp(argv[1], "flood") == 0)
		flood(seconds, all, sends);
	else
		usage();
	return 0;
}
