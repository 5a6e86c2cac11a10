/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The program around the simulator: options, one run or many in several
 * processes, and the sums at the end.
 */

#include <sys/mman.h>
#include <sys/wait.h>

#include <err.h>
#include <sodium.h>
#include <stdatomic.h>
#include <unistd.h>

#include "core/common/version.h"
#include "sim.h"

struct sums {
	uint64_t runs, failed, steps, packets, views, grants, messages, kills;
	uint64_t basts, values, owners, victims, usec;
	uint64_t detect, settle, stale; /* the longest, us */
};

static void
add_up(struct sums *t, const struct sim *s)
{
	t->runs++;
	t->steps += s->steps;
	t->packets += s->packets;
	t->views += s->views;
	t->grants += s->grants;
	t->messages += s->messages;
	t->kills += s->kills;
	t->basts += s->basts;
	t->values += s->values;
	t->owners += s->owners;
	t->victims += s->victims;
	t->usec += s->now;
	t->detect = s->detect_us;
	t->settle = s->settle_us;
	t->stale = s->stale_max;
}

static void
sums_add(struct sums *t, const struct sums *one)
{
	t->runs += one->runs;
	t->failed += one->failed;
	t->steps += one->steps;
	t->packets += one->packets;
	t->views += one->views;
	t->grants += one->grants;
	t->messages += one->messages;
	t->kills += one->kills;
	t->basts += one->basts;
	t->values += one->values;
	t->owners += one->owners;
	t->victims += one->victims;
	t->usec += one->usec;
	t->detect = MAX(t->detect, one->detect);
	t->settle = MAX(t->settle, one->settle);
	t->stale = MAX(t->stale, one->stale);
}

static void
run_one(const struct sim *proto)
{
	struct sim *s = sim_new(proto, proto->seed);

	sim_run(s);
	printf(
	    "death noticed after %.1f ms, settled after %.1f ms; believed in "
	    "a view that was over for %.1f ms; most bytes queued: %zu in "
	    "order, %zu own, %zu for a peer; %llu steps in upgraded views\n",
	    (double)s->detect_us / 1e3, (double)s->settle_us / 1e3,
	    (double)s->stale_max / 1e3, s->load_max.order_log,
	    s->load_max.order_own, s->load_max.stream,
	    (unsigned long long)s->upgraded);
	printf("seed %llu nodes %u: ok, %.1f s, hash %016llx: %llu steps, "
	       "%llu datagrams, %llu views, %llu grants, %llu values, "
	       "%llu messages, %llu fences, %llu owners\n",
	    (unsigned long long)s->seed, s->n, (double)s->now / 1e6,
	    (unsigned long long)s->hash, (unsigned long long)s->steps,
	    (unsigned long long)s->packets, (unsigned long long)s->views,
	    (unsigned long long)s->grants, (unsigned long long)s->values,
	    (unsigned long long)s->messages, (unsigned long long)s->kills,
	    (unsigned long long)s->owners);
	sim_end(s);
}

/*
 * A process runs every jobs-th seed; each seed in a child of its own, so that a
 * failure ends only itself.  `enough` is shared: somebody has failed as is wanted,
 * and that is all that was asked.
 */
static void
worker(const struct sim *proto, uint64_t count, unsigned jobs, unsigned me,
    atomic_bool *enough, int out)
{
	struct sums t = { 0 };
	struct sim *s;
	uint64_t i;
	int fds[2], status;
	pid_t pid;

	for (i = me; i < count && !(enough != NULL && *enough); i += jobs) {
		if (pipe(fds) != 0)
			err(1, "pipe");
		pid = fork();
		if (pid == -1)
			err(1, "fork");
		if (pid == 0) {
			struct sums one = { 0 };

			s = sim_new(proto, proto->seed + i);
			sim_run(s);
			if (s->measure != ME_NONE)
				printf("seed %llu nodes %u: %.1f ms\n",
				    (unsigned long long)s->seed, s->n,
				    (double)s->detect_us / 1e3);
			fflush(stdout);
			add_up(&one, s);
			if (write(fds[1], &one, sizeof(one)) != sizeof(one))
				_exit(2);
			_exit(0);
		}
		close(fds[1]);
		struct sums one = { 0 };
		if (read(fds[0], &one, sizeof(one)) != sizeof(one))
			memset(&one, 0, sizeof(one));
		close(fds[0]);
		if (waitpid(pid, &status, 0) == -1)
			err(1, "waitpid");
		if (!WIFEXITED(status) || WEXITSTATUS(status) != 0) {
			t.failed++;
			if (WIFSIGNALED(status))
				printf("seed %llu: signal %d\n",
				    (unsigned long long)(proto->seed + i),
				    WTERMSIG(status));
			fflush(stdout);
			if (enough != NULL &&
			    (proto->want_oracle == NULL ||
				WEXITSTATUS(status) == SIM_WANTED))
				*enough = true;
			continue;
		}
		sums_add(&t, &one);
	}
	if (write(out, &t, sizeof(t)) != sizeof(t))
		_exit(2);
	_exit(0);
}

static int
run_many(const struct sim *proto, uint64_t count, unsigned jobs,
    bool keep_going)
{
	struct sums t = { 0 }, one;
	atomic_bool *enough = NULL;
	unsigned i;
	int fds[2];
	pid_t pid;

	if (!keep_going)
		enough = mmap(NULL, sizeof(*enough), PROT_READ | PROT_WRITE,
		    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (enough == MAP_FAILED)
		err(1, "mmap");
	if (pipe(fds) != 0)
		err(1, "pipe");
	fflush(stdout);
	for (i = 0; i < jobs; i++) {
		pid = fork();
		if (pid == -1)
			err(1, "fork");
		if (pid == 0)
			worker(proto, count, jobs, i, enough, fds[1]);
	}
	close(fds[1]);
	while (read(fds[0], &one, sizeof(one)) == (ssize_t)sizeof(one)) {
		sums_add(&t, &one);
	}
	while (wait(NULL) > 0)
		;
	printf("longest: death noticed after %.1f ms, settled after %.1f ms, "
	       "believed in a view that was over for %.1f ms\n",
	    (double)t.detect / 1e3, (double)t.settle / 1e3,
	    (double)t.stale / 1e3);
	printf("%llu seeds passed, %llu failed: %.0f simulated s, %llu steps, "
	       "%llu datagrams, %llu views, %llu grants, %llu values, "
	       "%llu messages, %llu fences, %llu owners, %llu victims\n",
	    (unsigned long long)t.runs, (unsigned long long)t.failed,
	    (double)t.usec / 1e6, (unsigned long long)t.steps,
	    (unsigned long long)t.packets, (unsigned long long)t.views,
	    (unsigned long long)t.grants, (unsigned long long)t.values,
	    (unsigned long long)t.messages, (unsigned long long)t.kills,
	    (unsigned long long)t.owners, (unsigned long long)t.victims);
	return t.failed == 0 && t.runs == count ? 0 : 1;
}

static void NORETURN
usage(void)
{
	fprintf(stderr,
	    "usage: sim [-dEGgkLMRrSvw] [-c count] [-j jobs] [-m kill|cut] "
	    "[-n nodes] [-o oracle] [-p profile] "
	    "[-s seed] [-T seconds] [-W worlds] [-x numbers]\n"
	    "-W any: worlds drawn by the seed, or by name, with commas, of");
	worlds_print(true);
	fprintf(stderr, "and those that are never drawn:");
	worlds_print(false);
	exit(2);
}

static uint64_t
number(const char *arg, uint64_t lo, uint64_t hi)
{
	const char *why;
	long long v = strtonum(arg, (long long)lo, (long long)hi, &why);

	if (why != NULL)
		errx(2, "%s: %s", arg, why);
	return (uint64_t)v;
}

int
main(int argc, char **argv)
{
	struct sim *proto = calloc(1, sizeof(*proto));
	uint64_t count = 0;
	unsigned jobs = 1;
	bool keep_going = false, smaller = false;
	int ch, status = 0;

	if (proto == NULL || sodium_init() == -1)
		errx(1, "cannot start");
	proto->seed = 1;
	proto->until = 8 * SEC;
	while ((ch = getopt(argc, argv, "c:dEGgj:kLMm:n:o:p:RrSs:T:vW:wx:")) !=
	    -1) {
		switch (ch) {
		case 'c':
			count = number(optarg, 1, 100000000);
			break;
		case 'd':
			proto->two_disks = true;
			break;
		case 'E':
			proto->lacks = FEATURE_EARLY;
			break;
		case 'G':
			proto->with_gateways = true;
			break;
		case 'g':
			proto->generated = true;
			break;
		case 'j':
			jobs = (unsigned)number(optarg, 1, 64);
			break;
		case 'k':
			keep_going = true;
			break;
		case 'L':
			proto->strict = true;
			break;
		case 'M':
			proto->with_mounts = true;
			break;
		case 'm':
			proto->measure =
			    strcmp(optarg, "cut") == 0 ? ME_CUT : ME_KILL;
			break;
		case 'n':
			proto->n = (unsigned)number(optarg, 2, SIM_NODES_MAX);
			break;
		case 'o':
			proto->want_oracle = optarg;
			break;
		case 'p':
			proto->want_profile = optarg;
			break;
		case 'R':
			proto->reloads = proto->two_disks = true;
			break;
		case 'r':
			proto->race = proto->off[ST_OPTIONS] = true;
			break;
		case 'S':
			smaller = true;
			break;
		case 's':
			proto->seed = number(optarg, 0, INT64_MAX);
			break;
		case 'T':
			proto->until = number(optarg, 1, 100000) * SEC;
			break;
		case 'v':
			proto->verbose = true;
			break;
		case 'W':
			if (!worlds_named(optarg))
				errx(2, "%s: names no world", optarg);
			proto->want_worlds = optarg;
			break;
		case 'w':
			proto->mixed = true;
			break;
		case 'x':
			if (!shrink_parse(proto, optarg))
				errx(2, "%s: no list of numbers", optarg);
			break;
		default:
			usage();
		}
	}
	if (argc != optind)
		usage();
	if (smaller)
		status = shrink(proto);
	else if (count > 0)
		status = run_many(proto, count, jobs, keep_going);
	else
		run_one(proto);
	free(proto);
	return status;
}
