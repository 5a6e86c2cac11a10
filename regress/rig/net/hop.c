/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A random exerciser that hops between nodes.  Each operation on one file goes
 * to a descriptor or mapping that some node keeps open, by that descriptor's
 * way (ways.c), and its answer is compared with a model in memory.
 *
 * hop [-flv] [-c count] [-j jobs] [-n operations] [-s seed] [-w ways] DIR...
 *
 * Each DIR is the same directory on another node.  A seed draws a new file's
 * greatest size, a few ways on random nodes, and the operations; with the same
 * options and kernel it draws the same again.
 *
 *	-c	so many seeds, from -s on; the default is 1
 *	-f	calls fstat(2) before each operation
 *	-j	so many seeds at a time
 *	-l	holds a lock of fcntl(2) around each operation
 *	-n	operations for each seed; the default is 200
 *	-v	prints each operation
 *	-w	only these ways, as a pattern of fnmatch(3) with FNM_EXTMATCH
 *
 * The operations stay within the two limits that gfs(5) states for the
 * kernel's cached size; see note_size().
 *
 * A mismatch prints the seed and the last operations; the exit status is 1.
 */

#include <sys/param.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ways.h"

#define NODES	  16
#define HANDLES	  16
#define HISTORY	  24
#define TIMEOUT_S 120

static struct node {
	const char *dir;
	char path[PATH_MAX];
	int spare;
	bool cut;	    /* truncated elsewhere since the last size query */
	size_t least, most; /* bounds of the sizes that it may have cached */
} nodes[NODES];
static struct open_file {
	struct handle handle;
	size_t node;
} files[HANDLES];
static const struct way *usable[WAYS_MAX];
static size_t nnodes, nfiles, nusable;
static bool with_fstat, with_lock, verbose;
static unsigned long long seed, state, nops = 200;

/* The model; its bytes from size on are zero. */
static uint8_t *model, *buf;
static size_t size, limit, grain;

static char history[HISTORY][128];
static unsigned steps;

/* splitmix64 */
static uint64_t
random64(void)
{
	uint64_t z = state += 0x9e3779b97f4a7c15U;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9U;
	z = (z ^ z >> 27) * 0x94d049bb133111ebU;
	return z ^ z >> 31;
}

static size_t
below(size_t n)
{
	return n > 0 ? random64() % n : 0;
}

static void __attribute__((format(printf, 2, 3)))
note(const struct open_file *f, const char *fmt, ...)
{
	char *line = history[steps % HISTORY];
	va_list ap;
	int n;

	n = snprintf(line, sizeof(*history), "%4u size %zu, node %zu: %s ",
	    steps++, size, f->node + 1, f->handle.way->name);
	va_start(ap, fmt);
	vsnprintf(line + n, sizeof(*history) - n, fmt, ap);
	va_end(ap);
	if (verbose)
		puts(line);
}

static void
print_history(void)
{
	printf("seed %llu; open:", seed);
	for (size_t i = 0; i < nfiles; i++)
		if (files[i].handle.way != NULL)
			printf(" %zu:%s", files[i].node + 1,
			    files[i].handle.way->name);
	putchar('\n');
	for (unsigned i = steps - MIN(steps, HISTORY); i < steps; i++)
		puts(history[i % HISTORY]);
}

static void __attribute__((format(printf, 1, 2), noreturn))
mismatch(const char *fmt, ...)
{
	va_list ap;

	print_history();
	printf("seed %llu: mismatch in the last operation: ", seed);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	putchar('\n');
	exit(1);
}

static void
expect(ssize_t want, ssize_t got)
{
	if (got != want)
		mismatch("expected %zd, got %zd (%s)", want, got,
		    got < 0 ? strerror((int)-got) : "no error");
}

/* Places near the end of the file, and at page boundaries, are favoured. */
static size_t
draw_offset(void)
{
	size_t off = below(limit);

	switch (below(5)) {
	case 0:
		return size;
	case 1:
		return size - below(MIN(size, 8192));
	case 2:
		return off - off % 4096;
	case 3:
		return below(size);
	default:
		return off;
	}
}

static void
check_read(struct handle *h, size_t len, size_t off)
{
	size_t end = h->map != NULL ? roundup(size, getpagesize()) : size;
	size_t want = off < end ? MIN(len, end - off) : 0, first = 0, last;
	ssize_t got;

	memset(buf, 0xee, len);
	got = way_call(h, buf, len, (off_t)off);
	if (got > (ssize_t)want)
		mismatch("expected %zu, got %zd; the last byte is %#x", want,
		    got, buf[got - 1]);
	expect(want == 0 && h->map != NULL ? -EFAULT : (ssize_t)want, got);
	if (memcmp(buf, model + off, want) == 0)
		return;
	while (buf[first] == model[off + first])
		first++;
	for (last = want - 1; buf[last] == model[off + last];)
		last--;
	mismatch("bytes %zu to %zu differ; the first is %#x, expected %#x",
	    off + first, off + last, buf[first], model[off + first]);
}

static void
check_write(struct handle *h, size_t len, size_t off)
{
	size_t at = h->way->kind == WAY_APPENDS ? size : off;

	for (size_t i = 0; i < len; i += sizeof(uint64_t)) {
		uint64_t word = random64() | 0x0101010101010101U;

		memcpy(buf + i, &word, sizeof(word));
	}
	expect((ssize_t)len, way_call(h, buf, len, (off_t)off));
	memcpy(model + at, buf, len);
	size = MAX(size, at + len);
}

/* Zeroes may count as data or as a hole; no other byte may be skipped. */
static void
check_seek(struct handle *h, size_t off)
{
	ssize_t got = way_call(h, buf, 0, (off_t)off);
	bool data = strcmp(h->way->name, "seek-data") == 0;
	size_t next = off;

	if (off >= size) {
		expect(-ENXIO, got);
		return;
	}
	while (next < size && model[next] == 0)
		next++;
	if (data && got == -ENXIO && next == size)
		return;
	if (got < (ssize_t)off || (size_t)got > (data ? next : size) ||
	    (!data && model[got] != 0))
		mismatch("got %zd; the next data is at %zu", got, next);
}

static void
check(struct handle *h, size_t len, size_t off)
{
	switch (h->way->kind) {
	case WAY_READS:
		check_read(h, len, off);
		break;
	case WAY_WRITES:
	case WAY_APPENDS:
		check_write(h, len, off);
		break;
	case WAY_TRUNCATES:
		expect(0, way_call(h, buf, 0, (off_t)off));
		memset(model + off, 0, size - MIN(size, off));
		size = off;
		break;
	case WAY_ALLOCATES:
		expect(0, way_call(h, buf, len, (off_t)off));
		size = MAX(size, off + len);
		break;
	case WAY_PUNCHES:
		expect(0, way_call(h, buf, len, (off_t)off));
		memset(model + off, 0, len);
		break;
	case WAY_MEASURES:
		expect((ssize_t)size, way_call(h, buf, 0, 0));
		break;
	default:
		check_seek(h, off);
	}
}

static void
lock(const struct handle *h, short type)
{
	struct flock fl = { .l_type = type };

	if (with_lock && fcntl(h->fd, F_SETLKW, &fl) == -1)
		mismatch("F_SETLKW: %s", strerror(errno));
}

/*
 * After another node has truncated the file, the cached size is too large until
 * a call queries the size.  RWF_NOAPPEND may append if its offset may have been
 * the cached size; only a truncation, or a write beyond all such sizes, on the
 * same node rules the earlier ones out.
 */
static void
note_size(struct node *actor, const struct way *w, size_t before)
{
	if (w->kind == WAY_TRUNCATES ||
	    (size > actor->most && w->kind != WAY_ALLOCATES))
		actor->least = size;
	for (struct node *n = nodes; n < nodes + nnodes; n++) {
		n->cut |= n != actor && size < before;
		n->least = MIN(n->least, size);
		n->most = MAX(n->most, size);
	}
}

/* For mappings see the last entry of matrix.known. */
static bool
uses_cached_size(const struct way *w, size_t end)
{
	return (w->rwf & RWF_APPEND) || strcmp(w->name, "fionread") == 0 ||
	    (w->map != 0 && end > roundup(size, getpagesize()));
}

/* Draws a range that the way can take; there may be none. */
static void
operate(struct open_file *f)
{
	struct handle *h = &f->handle;
	const struct way *w = h->way;
	size_t unit = w->oflags & O_DIRECT ? WAY_SECTOR : grain;
	size_t off = draw_offset(), len, end = limit, before = size;
	struct node *n = &nodes[f->node];
	bool asks;
	struct stat st;

	len = below(below(4) == 0 ? limit : MIN(limit / 4, 20000)) + unit;
	off -= off % unit;
	/* A store beyond the end of a file has no defined result. */
	if (w->kind == WAY_WRITES && w->map != 0)
		end = size;
	len = MIN(len, end - MIN(end, w->kind == WAY_APPENDS ? size : off));
	len -= len % unit;
	if (len == 0 || (w->kind == WAY_APPENDS && size % unit != 0))
		return;
	if ((w->rwf & RWF_NOAPPEND) && nnodes > 1 && off != size &&
	    off >= n->least)
		return;
	asks = with_fstat || (n->cut && uses_cached_size(w, off + len));
	note(f, "%zu bytes at %zu%s", len, off, asks ? ", after fstat" : "");
	lock(h, (w->oflags & O_ACCMODE) == O_RDONLY ? F_RDLCK : F_WRLCK);
	if (asks && fstat(h->fd, &st) == -1)
		mismatch("fstat: %s", strerror(errno));
	check(h, len, off);
	lock(h, F_UNLCK);
	if (asks || w->kind == WAY_MEASURES)
		n->cut = false;
	note_size(n, w, before);
}

static void
open_as(struct open_file *f, size_t node, const struct way *w)
{
	f->node = node;
	f->handle.way = w;
	note(f, "open");
	way_open(&f->handle, w, nodes[node].path, nodes[node].spare);
}

/*
 * The first file reads, the second writes, the third truncates, if -w allows.
 */
static void
open_any(struct open_file *f)
{
	static const enum way_kind kinds[] = { WAY_READS, WAY_WRITES,
		WAY_TRUNCATES };
	const struct way *w = usable[below(nusable)];
	size_t i = f - files;

	for (int n = 0; n < 1000 && i < 3 && w->kind != kinds[i]; n++)
		w = usable[below(nusable)];
	/*
	 * Favour mappings: they are few among the ways, and the most fragile.
	 */
	if (i >= 3 && below(4) == 0)
		for (int n = 0; n < 100 && w->map == 0; n++)
			w = usable[below(nusable)];
	open_as(f, below(nnodes), w);
}

static void
close_file(struct open_file *f)
{
	note(f, "close");
	expect(0, way_close(&f->handle));
}

static void
begin_seed(void)
{
	/* Stuffed; a few pages; with an indirect block; several requests. */
	static const size_t limits[] = { 3584, 6144, 40960, 40960, 40960, 40960,
		307200, 307200, 307200, 3 << 20 };
	int fd;

	state = seed;
	limit = limits[below(sizeof(limits) / sizeof(*limits))];
	grain = below(2) == 0 ? 1 : WAY_SECTOR;
	nfiles = 4 + below(HANDLES - 3);
	model = way_buffer(WAY_SPAN);
	buf = way_buffer(WAY_SPAN);
	for (size_t n = 0; n < nnodes; n++) {
		snprintf(nodes[n].path, sizeof(nodes[n].path), "%s/hop.%llu",
		    nodes[n].dir, seed);
		nodes[n].spare = way_spare(nodes[n].dir, 0);
	}
	fd = open(nodes[0].path, O_WRONLY | O_CREAT | O_TRUNC, 0644);
	if (fd == -1 || close(fd) == -1)
		err(2, "%s", nodes[0].path);
}

static void
run_seed(void)
{
	begin_seed();
	ways_watch(TIMEOUT_S, print_history);
	for (size_t i = 0; i < nfiles; i++)
		open_any(&files[i]);
	for (unsigned long long op = 0; op < nops; op++) {
		struct open_file *f = &files[below(nfiles)];
		size_t choice = below(50);

		if (choice == 0) {
			close_file(f);
			open_any(f);
		} else if (choice == 1) {
			note(f, "fsync");
			expect(0, fsync(f->handle.fd) == -1 ? -errno : 0);
		} else {
			operate(f);
		}
	}
	for (size_t i = 0; i < nfiles; i++)
		close_file(&files[i]);
	for (size_t n = 0; n < nnodes; n++) {
		open_as(files, n, way_named("pread+direct"));
		note(files, "of the whole file");
		check_read(&files->handle, limit + WAY_SECTOR, 0);
		close_file(files);
	}
	/* The open spares have no name, so their blocks would be freed late. */
	for (size_t n = 0; n < nnodes; n++)
		if (ftruncate(nodes[n].spare, 0) == -1)
			err(2, "ftruncate");
	if (unlink(nodes[0].path) == -1)
		err(2, "%s", nodes[0].path);
}

static void
choose_ways(const char *only)
{
	for (const struct way *w = ways; w < ways + nways; w++) {
		const char *why;

		if (w->kind == WAY_SCRIBBLES ||
		    (w->kind == WAY_ASKS && strncmp(w->name, "seek", 4) != 0) ||
		    fnmatch(only, w->name, FNM_EXTMATCH) != 0)
			continue;
		why = way_lacking(w, nodes[0].dir);
		if (why != NULL)
			printf("skipped: %s: %s\n", w->name, why);
		else
			usable[nusable++] = w;
	}
	if (nusable == 0)
		errx(64, "no way matches %s; matrix -l lists the names", only);
}

/* Each seed has a process, whose report is written in one piece. */
static int
run_seeds(unsigned long long count, unsigned long long jobs)
{
	unsigned long long started = 0, ended = 0, failed = 0;
	int status;
	pid_t pid;

	while (ended < count) {
		if (started == count || started - ended == jobs) {
			if (wait(&status) == -1)
				err(2, "wait");
			failed += status != 0;
			ended++;
			continue;
		}
		fflush(stdout);
		if ((pid = fork()) == -1)
			err(2, "fork");
		if (pid == 0) {
			seed += started;
			run_seed();
			exit(0);
		}
		started++;
	}
	printf("%llu seeds from %llu on, %zu ways, %zu nodes: %llu failed\n",
	    count, seed, nusable, nnodes, failed);
	return failed > 0;
}

static unsigned long long
number(const char *s)
{
	const char *bad;
	long long n = strtonum(s, 1, LLONG_MAX / 2, &bad);

	if (bad != NULL)
		errx(64, "the number %s is %s", s, bad);
	return (unsigned long long)n;
}

int
main(int argc, char **argv)
{
	unsigned long long count = 1, jobs = 1;
	const char *only = "*";
	int ch;

	seed = 1 + arc4random_uniform(1000000000);
	while ((ch = getopt(argc, argv, "c:fj:ln:s:vw:")) != -1) {
		switch (ch) {
		case 'c':
			count = number(optarg);
			break;
		case 'f':
			with_fstat = true;
			break;
		case 'j':
			jobs = number(optarg);
			break;
		case 'l':
			with_lock = true;
			break;
		case 'n':
			nops = number(optarg);
			break;
		case 's':
			seed = number(optarg);
			break;
		case 'v':
			verbose = true;
			break;
		case 'w':
			only = optarg;
			break;
		default:
			return 64;
		}
	}
	if (optind == argc || argc - optind > NODES)
		errx(64,
		    "usage: hop [-flv] [-c count] [-j jobs] [-n operations] "
		    "[-s seed] [-w ways] DIR...");
	while (optind < argc)
		nodes[nnodes++].dir = argv[optind++];
	ways_init();
	choose_ways(only);
	return run_seeds(count, jobs);
}
