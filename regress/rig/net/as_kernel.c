/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * as_kernel SOCKET CANCELS: requests plocks as the kernel does, over a socket
 * pair in place of its device; with CANCELS 1 as Linux 6.6 and later.  Reads
 * one request per line, and prints one reply per line:
 *
 *   lock|wait|unlock|get|cancel|close FILE START END OWNER
 *   lock|wait|unlock|get|cancel OWNER RESULT [NODE START END]
 *
 * "delegated FILE 0 0 0" is answered with "delegated FILE 1" if clusterd has
 * delegated that file to us, else with "delegated FILE 0".
 */

#include <sys/socket.h>

#include <err.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include <linux/dlm_plock.h>

#include "ipc/deleg.h"
#include "kdlm/plock.h"
#include "libclusterd/cl.h"

static struct cl_lockspace *ls;
static struct deleg *lend;
static bool joined;

static struct cl_lockspace *
space(uint32_t number, uint32_t *lsid)
{
	*lsid = ls->lsid;
	return number == 1 ? ls : NULL;
}

static void
done(void *arg, uint32_t slot, uint32_t generation, const struct cl_slot *slots,
    unsigned n)
{
	if (!joined)
		puts("joined");
	joined = true;
}

static const char *const words[] = { "lock", "wait", "unlock", "get", "cancel",
	"close" };
static const uint8_t types[] = { 1, 1, 2, 3, 4, 2 };

static void
print_delegated(uint64_t file)
{
	const struct deleg_key key = { .client = cl_client(ls->cl),
		.space = ls->lsid,
		.file = file };
	const struct deleg_range want = { .owner = UINT64_MAX };

	printf("delegated %llu %d\n", (unsigned long long)file,
	    deleg_apply(&lend->table[DELEG_KERNEL], &key, DELEG_TEST, &want,
		NULL) != DELEG_ASK);
}

static void
ask(int kernel)
{
	struct dlm_plock_info i = { .version = { 1, 2, 0 },
		.ex = 1,
		.fsid = 1 };
	unsigned long long file, start, end, owner;
	char line[200], word[20];
	unsigned w;

	size_t n = 0;

	/* Read only one line: poll(2) does not see buffered input. */
	do {
		if (read(STDIN_FILENO, line + n, 1) != 1)
			exit(0);
	} while (line[n++] != '\n' && n < sizeof(line) - 1);
	line[n] = '\0';
	if (sscanf(line, "%19s %llu %llu %llu %llu", word, &file, &start, &end,
		&owner) != 5)
		errx(1, "what is %s", line);
	if (strcmp(word, "delegated") == 0) {
		print_delegated(file);
		return;
	}
	for (w = 0; strcmp(word, words[w]) != 0; w++)
		if (w == NITEMS(words) - 1)
			errx(1, "what is %s", word);
	i.optype = types[w];
	i.wait = w == 1;
	i.flags = w == 5 ? DLM_PLOCK_FL_CLOSE : 0;
	i.pid = (uint32_t)getpid();
	i.number = file;
	i.start = start;
	i.end = end;
	i.owner = owner;
	if (write(kernel, &i, sizeof(i)) != (ssize_t)sizeof(i))
		err(1, "kernel");
}

static void
hear(int kernel)
{
	struct dlm_plock_info i;

	while (read(kernel, &i, sizeof(i)) == (ssize_t)sizeof(i)) {
		printf("%s %llu %d",
		    words[i.wait != 0	  ? 1 :
			    i.optype == 1 ? 0 :
					    i.optype],
		    (unsigned long long)i.owner, i.rv);
		if (i.rv > 0)
			printf(" %d %llu %llu", i.nodeid,
			    (unsigned long long)i.start,
			    (unsigned long long)i.end);
		puts("");
	}
}

int
main(int argc, char *argv[])
{
	static const struct cl_lockspace_ops ops = { .done = done };
	struct pollfd p[4] = { { .events = POLLIN }, { .events = POLLIN },
		{ .events = POLLIN }, { .events = POLLIN } };
	struct cl *cl;
	int fds[2];

	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	if (argc != 3 || cl_open(argv[1], &cl) != 0 ||
	    cl_lockspace_join(cl, "data", 0, &ops, NULL, &ls) != 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0, fds) == -1)
		errx(1, "no clusterd");
	lend = page_open(argv[1], DELEG_FILE, sizeof(*lend));
	if (lend == NULL)
		err(1, "%s", DELEG_FILE);
	plock_begin(fds[1], argv[2][0] == '1', space);
	plock_use_deleg(lend, cl_client(cl), cl_node(cl));
	for (;;) {
		p[0].fd = cl_fd(cl);
		p[1].fd = joined ? STDIN_FILENO : -1;
		p[2].fd = fds[0];
		p[3].fd = plock_fd();
		(void)poll(p, NITEMS(p), 1000);
		if (p[0].revents != 0 && cl_dispatch(cl) != 0)
			errx(1, "clusterd has ended");
		if (p[1].revents != 0)
			ask(fds[0]);
		plock_dispatch();
		hear(fds[0]);
	}
}
