/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * thinfuse DEVICE FOLDER: a minimal FUSE server, which shows the best rate of
 * direct I/O that FUSE allows.  It has one thread, and no copy, cache, lock or
 * journal.  Requests go to the device through io_uring.  Like mount.gfs, it
 * polls for a while before it sleeps.
 *
 * The file "vm" in FOLDER is the whole device, and "image0" to "image9" are its
 * tenths.  The server exits when FOLDER is unmounted.
 */

#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <liburing.h>
#include <linux/fuse.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	PAGE = 4096,
	MAX_TRANSFER = 1 << 20,
	SLOTS = 128,
	IMAGES = 10,
	IDLE_POLLS = 500,
	CACHE_SECONDS = 999,
	PROTOCOL_MINOR = 38,
	PARALLEL_DIRECT_WRITES = 1 << 6, /* not in the headers of Linux 6.1 */
	NODE_VM = FUSE_ROOT_ID + 1,
	NODE_IMAGE0,
	HEADERS = sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in)
};

/* A request is read to data - HEADERS, so the bytes of a write are aligned. */
struct slot {
	char *data;
	uint64_t unique;
	uint32_t opcode;
	struct slot *next;
};

static struct io_uring ring;
static struct slot slots[SLOTS], *spare;
static int channel, device;
static uint64_t device_size, image_size;

static void
reply(uint64_t unique, int error, void *body, size_t size)
{
	struct fuse_out_header h = { (uint32_t)(sizeof(h) + size), -error,
		unique };
	struct iovec v[2] = { { &h, sizeof(h) }, { body, size } };

	if (writev(channel, v, size > 0 ? 2 : 1) == -1 && errno != ENOENT)
		err(1, "reply");
}

static struct fuse_attr
attributes(uint64_t node)
{
	struct fuse_attr a = { .ino = node, .nlink = 1, .blksize = PAGE };

	a.mode = node == FUSE_ROOT_ID ? S_IFDIR | 0755 : S_IFREG | 0644;
	if (node != FUSE_ROOT_ID)
		a.size = node == NODE_VM ? device_size : image_size;
	return a;
}

static void
lookup(uint64_t unique, const char *name)
{
	struct fuse_entry_out e = { .entry_valid = CACHE_SECONDS,
		.attr_valid = CACHE_SECONDS };
	const char *digit = name + strlen("image");

	if (strcmp(name, "vm") == 0)
		e.nodeid = NODE_VM;
	else if (strncmp(name, "image", strlen("image")) == 0 &&
	    digit[0] >= '0' && digit[0] <= '9' && digit[1] == '\0')
		e.nodeid = NODE_IMAGE0 + (uint64_t)(digit[0] - '0');
	/* The kernel takes node 0 for a name that does not exist. */
	e.attr = attributes(e.nodeid);
	reply(unique, 0, &e, sizeof(e));
}

static void
submit(struct slot *s, const struct fuse_in_header *h)
{
	struct io_uring_sqe *e = io_uring_get_sqe(&ring);
	const struct fuse_read_in *r = (const void *)(h + 1);
	const struct fuse_write_in *w = (const void *)(h + 1);
	const struct fuse_fallocate_in *f = (const void *)(h + 1);
	uint64_t base = 0;

	if (h->nodeid >= NODE_IMAGE0)
		base = (h->nodeid - NODE_IMAGE0) * image_size;
	switch (h->opcode) {
	case FUSE_READ:
		io_uring_prep_read(e, device, s->data, r->size,
		    base + r->offset);
		break;
	case FUSE_WRITE:
		io_uring_prep_write(e, device, s->data, w->size,
		    base + w->offset);
		e->rw_flags = (w->flags & O_DSYNC) != 0 ? RWF_DSYNC : 0;
		break;
	case FUSE_FALLOCATE:
		io_uring_prep_fallocate(e, device, FALLOC_FL_ZERO_RANGE,
		    (off_t)(base + f->offset), (off_t)f->length);
		break;
	default:
		io_uring_prep_fsync(e, device, IORING_FSYNC_DATASYNC);
	}
	io_uring_sqe_set_data(e, s);
	s->unique = h->unique;
	s->opcode = h->opcode;
	spare = s->next;
}

static void
serve(struct slot *s)
{
	const struct fuse_in_header *h = (const void *)(s->data - HEADERS);
	struct fuse_init_out init = { .major = FUSE_KERNEL_VERSION,
		.minor = PROTOCOL_MINOR,
		.max_write = MAX_TRANSFER,
		.max_pages = MAX_TRANSFER / PAGE,
		.max_background = SLOTS,
		.congestion_threshold = SLOTS,
		.flags = FUSE_ASYNC_READ | FUSE_ASYNC_DIO | FUSE_BIG_WRITES |
		    FUSE_MAX_PAGES | FUSE_HANDLE_KILLPRIV_V2 };
	struct fuse_attr_out attr = { .attr_valid = CACHE_SECONDS,
		.attr = attributes(h->nodeid) };
	struct fuse_open_out opened = { .open_flags = FOPEN_DIRECT_IO |
		    PARALLEL_DIRECT_WRITES };

	switch (h->opcode) {
	case FUSE_INIT:
		reply(h->unique, 0, &init, sizeof(init));
		break;
	case FUSE_LOOKUP:
		lookup(h->unique, (const char *)(h + 1));
		break;
	case FUSE_GETATTR:
		reply(h->unique, 0, &attr, sizeof(attr));
		break;
	case FUSE_OPEN:
		reply(h->unique, 0, &opened, sizeof(opened));
		break;
	case FUSE_READ:
	case FUSE_WRITE:
	case FUSE_FALLOCATE:
	case FUSE_FSYNC:
		submit(s, h);
		break;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_INTERRUPT:
		break;
	default:
		reply(h->unique, ENOSYS, NULL, 0);
	}
}

static void
complete(struct slot *s, int result)
{
	struct fuse_write_out w = { .size = (uint32_t)result };

	if (result < 0)
		reply(s->unique, -result, NULL, 0);
	else if (s->opcode == FUSE_READ)
		reply(s->unique, 0, s->data, (size_t)result);
	else if (s->opcode == FUSE_WRITE)
		reply(s->unique, 0, &w, sizeof(w));
	else
		reply(s->unique, 0, NULL, 0);
	s->next = spare;
	spare = s;
}

/* Returns false if there was nothing to do. */
static bool
step(void)
{
	struct io_uring_cqe *c;
	bool busy = false;

	while (spare != NULL) {
		if (read(channel, spare->data - HEADERS, MAX_TRANSFER + PAGE) ==
		    -1) {
			if (errno == ENODEV)
				exit(0);
			break;
		}
		serve(spare);
		busy = true;
	}
	(void)io_uring_submit(&ring);
	while (io_uring_peek_cqe(&ring, &c) == 0) {
		complete(io_uring_cqe_get_data(c), c->res);
		io_uring_cqe_seen(&ring, c);
		busy = true;
	}
	return busy;
}

int
main(int argc, char **argv)
{
	char options[80];

	if (argc != 3) {
		fprintf(stderr, "usage: thinfuse DEVICE FOLDER\n");
		return 64;
	}
	if ((device = open(argv[1], O_RDWR | O_DIRECT | O_CLOEXEC)) == -1)
		err(1, "%s", argv[1]);
	if ((channel = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC)) ==
	    -1)
		err(1, "/dev/fuse");
	device_size = (uint64_t)lseek(device, 0, SEEK_END);
	image_size = device_size / IMAGES / MAX_TRANSFER * MAX_TRANSFER;
	if ((errno = -io_uring_queue_init(SLOTS, &ring, 0)) != 0)
		err(1, "io_uring (see the sysctl kernel.io_uring_disabled)");
	for (struct slot *s = slots; s < slots + SLOTS; s++) {
		s->data = aligned_alloc(PAGE, MAX_TRANSFER + 2 * PAGE);
		if (s->data == NULL)
			err(1, "buffers");
		s->data += PAGE;
		s->next = spare;
		spare = s;
	}
	(void)snprintf(options, sizeof(options),
	    "fd=%d,rootmode=40000,user_id=0,group_id=0", channel);
	if (mount("thinfuse", argv[2], "fuse", 0, options) == -1 ||
	    daemon(0, 1) == -1)
		err(1, "%s", argv[2]);
	for (unsigned idle = 0;;) {
		struct pollfd p[2] = { { .fd = ring.ring_fd, .events = POLLIN },
			{ .fd = channel, .events = POLLIN } };

		idle = step() ? 0 : idle + 1;
		if (idle > IDLE_POLLS)
			(void)poll(p, spare != NULL ? 2 : 1, -1);
	}
}
