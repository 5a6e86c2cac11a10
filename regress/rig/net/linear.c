/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Checks that programs on several nodes get the answers of one local file
 * system.  In each round they make concurrent calls on a few names and files.
 * The checker then searches for an order in which the model (linear_model.h)
 * gives the same results.
 *
 * linear [-eklov] [-b states] [-c count] [-s seed] [-T seconds] [-t theme]
 *     DIR...
 * linear [-ev] [-b states] -r FILE
 *
 * Each DIR is the same directory on another node.  If it has the form
 * /proc/PID/root/..., its programs run in the PID namespace of that process.
 *
 *	-b	the search of a round gives up after so many states
 *	-c	so many rounds, with the seeds from -s on; the default is 1
 *	-e	excuses the differences that gfs(5) states; see linear_known.c
 *	-k	keeps going after a rejected round
 *	-l	for a local file system: calls start in pairs, without pauses;
 *		each round is judged again with longer calls
 *	-o	the programs stay outside the nodes' PID namespaces
 *	-r	judges the history in FILE; "-" is the standard input
 *	-T	starts no round after so many seconds
 *	-t	all rounds have this theme of linear_draw.c
 *	-v	prints every history in full
 *
 * The exit status is 1 if a round is rejected or hangs, or if the search gives
 * up in more than one round of twenty.
 */

#include <err.h>
#include <limits.h>
#include <time.h>
#include <unistd.h>

#include "linear.h"

static struct history history;
static size_t max_states = 1000000;
static size_t excused;
static bool excuses, verbose, keeps_going, is_local;

static NORETURN void
usage(void)
{
	fprintf(stderr,
	    "usage: linear [-eklov] [-b states] [-c count] [-s seed] [-T seconds] [-t theme] DIR...\n"
	    "       linear [-ev] [-b states] -r FILE\n");
	exit(64);
}

static unsigned
parse_number(const char *text)
{
	const char *fault;
	unsigned n = strtonum(text, 0, UINT_MAX, &fault);

	if (fault != NULL)
		errx(64, "the number %s is %s", text, fault);
	return n;
}

static void
print_history(size_t marked, const char *remark)
{
	for (size_t i = 0; i < history.count; i++)
		print_call(&history.calls[i], i == marked ? remark : NULL);
}

static enum verdict
judge_history(const char *title)
{
	struct outcome outcome = search_order(&history, max_states);
	size_t all = history.count;

	if (verbose) {
		printf("# %s: %zu states\n", title, outcome.states);
		print_history(0, NULL);
	}
	if (outcome.verdict == REJECTED && excuses &&
	    drop_excused_calls(&history) > 0) {
		outcome = search_order(&history, max_states);
		excused += outcome.verdict == ACCEPTED;
	}
	if (outcome.verdict == UNDECIDED)
		printf("# %s: undecided after %zu states\n", title, max_states);
	if (outcome.verdict != REJECTED)
		return outcome.verdict;
	shrink_history(&history, MAX(outcome.states * 2, max_states / 10));
	outcome = search_order(&history, SIZE_MAX);
	printf("# %s: rejected; no order explains these %zu of its %zu calls\n",
	    title, history.count, all);
	print_history(outcome.stuck, "the best order ends here");
	return REJECTED;
}

static int
judge_file(const char *path)
{
	FILE *in = strcmp(path, "-") == 0 ? stdin : fopen(path, "r");

	if (in == NULL)
		err(2, "%s", path);
	read_history(&history, in);
	fclose(in);
	return judge_history(path) != ACCEPTED;
}

static NORETURN void
report_hang(const char *title)
{
	printf("# %s: a program hangs\n", title);
	for (struct call *c = history.calls; c < history.calls + history.count;
	     c++)
		if (c->start != 0)
			print_call(c, c->end == 0 ? "has not returned" : NULL);
	exit(1);
}

static size_t
count_overlapping(void)
{
	uint64_t busy_until = 0;
	size_t count = 0;

	for (size_t i = 0; i < history.count; i++) {
		count += history.calls[i].start < busy_until;
		busy_until = MAX(busy_until, history.calls[i].end);
	}
	return count;
}

/* Longer calls allow more orders, so a rejection is a fault of the search. */
static void
stretch_calls(void)
{
	const struct call *end = history.calls + history.count;

	for (struct call *c = history.calls; c < end; c++)
		for (const struct call *o = history.calls; o < end; o++)
			if (o->wave == c->wave)
				c->end = MAX(c->end, o->end);
}

static int
run_rounds(unsigned seed, unsigned count, unsigned seconds, const char *theme)
{
	size_t verdicts[UNDECIDED + 1] = { 0 }, calls = 0, overlapping = 0;
	time_t began = time(NULL);
	unsigned rounds = 0;
	char title[64];

	while (rounds < count && (keeps_going || verdicts[REJECTED] == 0) &&
	    (seconds == 0 || time(NULL) - began < (time_t)seconds)) {
		unsigned own = seed + rounds++;
		enum verdict verdict;

		snprintf(title, sizeof(title), "seed %u, theme %s", own,
		    draw_round(&history, own, theme));
		if (!play_round(&history, own, is_local))
			report_hang(title);
		calls += history.count;
		verdict = judge_history(title);
		overlapping += count_overlapping();
		if (is_local && verdict == ACCEPTED) {
			stretch_calls();
			verdict = judge_history(title);
		}
		verdicts[verdict]++;
		if (verdict != REJECTED)
			remove_round(own);
	}
	stop_programs();
	printf(
	    "# %u rounds from seed %u: %zu rejected, %zu excused, %zu undecided; %zu calls, %zu began during another\n",
	    rounds, seed, verdicts[REJECTED], excused, verdicts[UNDECIDED],
	    calls, overlapping);
	return verdicts[REJECTED] > 0 || verdicts[UNDECIDED] * 20 > rounds;
}

int
main(int argc, char **argv)
{
	const char *file = NULL, *theme = NULL;
	unsigned seed = 1, count = 0, seconds = 0;
	bool outside = false;
	int option;

	setvbuf(stdout, NULL, _IOLBF, 0);
	while ((option = getopt(argc, argv, "b:c:eklor:s:T:t:v")) != -1)
		switch (option) {
		case 'b':
			max_states = parse_number(optarg);
			break;
		case 'c':
			count = parse_number(optarg);
			break;
		case 'e':
			excuses = true;
			break;
		case 'k':
			keeps_going = true;
			break;
		case 'l':
			is_local = true;
			break;
		case 'o':
			outside = true;
			break;
		case 'r':
			file = optarg;
			break;
		case 's':
			seed = parse_number(optarg);
			break;
		case 'T':
			seconds = parse_number(optarg);
			break;
		case 't':
			theme = optarg;
			break;
		case 'v':
			verbose = true;
			break;
		default:
			usage();
		}
	argc -= optind;
	if ((file != NULL) == (argc > 0) || argc > NODES)
		usage();
	if (file != NULL)
		return judge_file(file);
	if (count == 0)
		count = seconds > 0 ? UINT_MAX : 1;
	start_programs(argv + optind, argc, outside);
	return run_rounds(seed, count, seconds, theme);
}
