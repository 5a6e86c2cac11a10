/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules of fence/reserve/keys.c, and the commands of pr.c, against a
 * model of SCSI and NVMe disks behind ioctl(2).  regress/interop/reserve_disk
 * has real disks, and the partitions and logical volumes.
 */

#include <sys/ioctl.h>

#include <atf-c.h>
#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdarg.h>

#include "fence/reserve/reserve.h"

#define A 0x80010001
#define B 0x80010002
#define C 0x80010003

enum {
	PORTS = 8, /* a descriptor is PORTS * disk + port */
	REGISTRANTS_ONLY = 5,
	ALL_REGISTRANTS = 7,
	DONE = 0,
	CONFLICT,
	ILLEGAL
};

static struct lun {
	uint64_t keys[PORTS]; /* by initiator; 0: none */
	uint8_t type;	      /* as SCSI has it */
	bool attention[PORTS], down[PORTS];
	bool persists;
	bool no_reservations, no_persistence, short_host_ids, cuts_list;
	bool ignores_preempt;
	unsigned registrations, aborts, timeouts;
	unsigned refusals; /* of the next registrations */
	void (*before_preempt)(void);
} luns[2];
static void (*while_asleep)(void);
static unsigned sleeps;

int __wrap_ioctl(int, unsigned long, ...);
unsigned __wrap_sleep(unsigned);

unsigned
__wrap_sleep(unsigned seconds)
{
	sleeps++;
	if (while_asleep != NULL)
		while_asleep();
	return 0;
}

/* The model. */

static int
set_key(struct lun *l, int port, uint64_t key, uint64_t other, bool persists)
{
	if (l->refusals > 0) {
		l->refusals--;
		return ILLEGAL;
	}
	if (persists && l->no_persistence)
		return ILLEGAL;
	if (l->keys[port] != key)
		return CONFLICT;
	ATF_CHECK_MSG(other != 0 || key == 0, "a node unregisters");
	l->keys[port] = other;
	l->persists = persists;
	l->registrations++;
	return DONE;
}

static int
reserve(struct lun *l, int port, uint64_t key, uint8_t type)
{
	if (l->keys[port] != key || l->type != 0)
		return CONFLICT;
	l->type = type;
	return DONE;
}

static int
abort_key(struct lun *l, int port, uint64_t key, uint64_t other, uint8_t type)
{
	void (*hook)(void) = l->before_preempt;
	int result = CONFLICT;

	l->before_preempt = NULL;
	if (hook != NULL)
		hook();
	if (l->keys[port] != key)
		return CONFLICT;
	if (l->ignores_preempt)
		return DONE;
	for (int i = 0; i < PORTS; i++) {
		l->attention[i] = true;
		if (l->keys[i] == other) {
			l->keys[i] = 0;
			result = DONE;
		}
	}
	l->type = type;
	l->aborts++;
	return result;
}

static int
list_scsi(const struct lun *l, sg_io_hdr_t *h)
{
	uint64_t *list = h->dxferp;
	unsigned n = 0;

	memset(list, 0, h->dxfer_len);
	for (int i = 0; h->cmdp[1] == 0 && i < PORTS; i++)
		if (l->keys[i] != 0)
			list[++n] = htobe64(l->keys[i]);
	if (h->cmdp[1] == 1 && l->type != 0) {
		((uint8_t *)list)[21] = l->type;
		n = 2;
	}
	list[0] = htobe64(8 * (uint64_t)n);
	h->resid = (int)(h->dxfer_len - 8 - 8 * (n - (l->cuts_list && n > 0)));
	return DONE;
}

static int
answer_scsi(struct lun *l, int port, sg_io_hdr_t *h)
{
	const uint64_t *data = h->dxferp;
	int result = ILLEGAL;

	h->info = SG_INFO_CHECK;
	h->sbp[0] = 0x70;
	if (l->attention[port]) {
		l->attention[port] = false;
		h->sbp[2] = 6;
		return 0;
	}
	if (l->no_reservations)
		result = ILLEGAL;
	else if (h->cmdp[0] == 0x5e)
		result = list_scsi(l, h);
	else if (h->cmdp[1] == 0)
		result = set_key(l, port, be64toh(data[0]), be64toh(data[1]),
		    ((const uint8_t *)data)[20] == 1);
	else if (h->cmdp[1] == 1)
		result = reserve(l, port, be64toh(data[0]), h->cmdp[2]);
	else if (h->cmdp[1] == 5)
		result = abort_key(l, port, be64toh(data[0]), be64toh(data[1]),
		    h->cmdp[2]);
	h->info = result == DONE ? SG_INFO_OK : SG_INFO_CHECK;
	h->status = result == CONFLICT ? 0x18 : 0;
	h->sbp[2] = result == ILLEGAL ? 5 : 0;
	return 0;
}

static int
list_nvme(const struct lun *l, const struct nvme_passthru_cmd *c, void *data)
{
	const size_t size = l->short_host_ids ? 24 : 64;
	uint8_t *report = data;

	if (c->cdw11 == l->short_host_ids)
		return 0x4018;
	memset(report, 0, c->data_len);
	report[4] = l->type == 0 ? 0 : l->type - 2;
	for (int i = 0; i < PORTS; i++) {
		uint64_t key = htole64(l->keys[i]);

		if (key != 0)
			memcpy(report + size * ++report[5] +
				(l->short_host_ids ? 16 : 8),
			    &key, 8);
	}
	report[6] = l->cuts_list ? 0x10 : 0;
	return 0;
}

static int
answer_nvme(struct lun *l, int port, const struct nvme_passthru_cmd *c)
{
	static const int statuses[] = { 0, 0x4083, 0x4002 };
	const uint8_t type = (uint8_t)((c->cdw10 >> 8) + 2);
	uint64_t *data;
	uint64_t key, other;

	memcpy(&data, &c->addr, sizeof(data));
	if (l->no_reservations)
		return 0x4001;
	if (c->opcode == 0x0e)
		return list_nvme(l, c, data);
	key = le64toh(data[0]);
	other = le64toh(data[1]);
	/* It is no error to register the same key again. */
	if (c->opcode == 0x0d)
		return statuses[set_key(l, port,
		    (c->cdw10 & 7) == 0 && l->keys[port] == other ? other : key,
		    other, c->cdw10 >> 30 == 3)];
	ATF_REQUIRE(c->opcode == 0x11 && (c->cdw10 & 7) != 1);
	return statuses[(c->cdw10 & 7) == 0 ?
		reserve(l, port, key, type) :
		abort_key(l, port, key, other, type)];
}

int
__wrap_ioctl(int fd, unsigned long request, ...)
{
	struct lun *l = &luns[fd / PORTS];
	va_list ap;
	void *arg;

	va_start(ap, request);
	arg = va_arg(ap, void *);
	va_end(ap);
	if (l->down[fd % PORTS]) {
		l->timeouts++;
		errno = ENODEV;
		return -1;
	}
	return request == SG_IO ? answer_scsi(l, fd % PORTS, arg) :
				  answer_nvme(l, fd % PORTS, arg);
}

static bool multipathd_stores_keys = true;

bool
multipath_check(const struct disk *d)
{
	return multipathd_stores_keys;
}

bool
multipath_register(const struct disk *d, uint64_t key)
{
	for (unsigned i = 0; i < d->npaths; i++)
		if (!luns[0].down[d->paths[i]])
			luns[0].keys[d->paths[i]] = key;
	return true;
}

/* The hosts.  Each has both disks, through the port of its number. */

static struct disk a[2], b[2], c[2];

static void
attach(struct disk *host, int port, bool nvme)
{
	for (int i = 0; i < 2; i++)
		host[i] = (struct disk){ .name = "disk",
			.nsid = nvme,
			.npaths = 1,
			.paths = { PORTS * i + port } };
}

static void
reset(bool nvme)
{
	memset(luns, 0, sizeof(luns));
	attach(a, 0, nvme);
	attach(b, 1, nvme);
	attach(c, 2, nvme);
	sleeps = 0;
}

static void
start_all(bool nvme)
{
	reset(nvme);
	ATF_REQUIRE(keys_unfence(a, 2, A) && keys_unfence(b, 2, B) &&
	    keys_unfence(c, 2, C));
}

/* Gives host a a map of the first disk, with the ports 0 and 4. */
static void
add_path(void)
{
	a->map = true;
	a->paths[a->npaths++] = 4;
}

#define BOTH_PROTOCOLS(name)                                                   \
	static void check_##name(bool);                                        \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		check_##name(false);                                           \
		check_##name(true);                                            \
	}                                                                      \
	static void check_##name(bool nvme)

BOTH_PROTOCOLS(fence)
{
	start_all(nvme);
	ATF_CHECK(luns[0].type == ALL_REGISTRANTS && luns[0].persists);
	ATF_CHECK_EQ(KEY_PRESENT, keys_find(a, 2, A, B));
	luns[0].registrations = 0;
	ATF_CHECK(keys_fence(a, 2, A, B));
	ATF_CHECK(luns[0].keys[1] == 0 && luns[1].keys[1] == 0);
	ATF_CHECK(luns[0].aborts == 1 && luns[0].keys[2] == C && sleeps == 0);
	ATF_CHECK_EQ(KEY_MISSING, keys_find(b, 2, B, B));
	/* The fenced node can neither strike back nor register by a fence. */
	ATF_CHECK(!keys_fence(b, 2, B, A));
	ATF_CHECK(luns[0].keys[0] == A && luns[0].registrations == 0);
	ATF_CHECK(keys_fence(c, 2, C, B));
	ATF_CHECK_EQ(1, sleeps);
}

BOTH_PROTOCOLS(disks_of_all_kinds)
{
	reset(nvme);
	luns[0].no_persistence = luns[1].short_host_ids = true;
	ATF_CHECK(keys_unfence(a, 2, A) && keys_unfence(b, 2, B));
	ATF_CHECK(keys_unfence(b, 2, B));
	ATF_CHECK(keys_fence(a, 2, A, B));
	reset(nvme);
	luns[1].no_reservations = true;
	ATF_CHECK(!keys_probe(&a[1], A) && !keys_unfence(a, 2, A));
	ATF_CHECK_EQ(0, luns[0].registrations);
}

/* The disks of fence_scsi keep their keys and their type. */
BOTH_PROTOCOLS(present_type)
{
	reset(nvme);
	luns[0] = (struct lun){ .keys = { A, B }, .type = REGISTRANTS_ONLY };
	ATF_CHECK(keys_unfence(a, 1, A) && keys_fence(a, 1, A, B));
	ATF_CHECK_EQ(REGISTRANTS_ONLY, luns[0].type);
	/* The holder has unregistered by hand. */
	luns[0].type = 0;
	ATF_CHECK(!keys_fence(a, 1, A, B));
	ATF_CHECK_EQ(KEY_UNKNOWN, keys_find(a, 1, A, A));
	luns[0].type = 3;
	ATF_CHECK(!keys_fence(a, 1, A, B) && !keys_probe(a, A));
}

BOTH_PROTOCOLS(shared_initiator)
{
	start_all(nvme);
	attach(b, 0, nvme);
	ATF_CHECK(!keys_unfence(b, 2, B) && b->shared);
	ATF_CHECK_EQ(A, luns[0].keys[0]);
}

/* The disk lists B, but under an initiator that the host no longer has. */
BOTH_PROTOCOLS(refused_registration)
{
	start_all(nvme);
	attach(b, 0, nvme);
	luns[0].refusals = 2;
	ATF_CHECK(!keys_register(b, B) && !b->shared);
	attach(b, 1, nvme);
	luns[0].refusals = 2;
	ATF_CHECK(keys_register(b, B) && luns[0].persists);
}

BOTH_PROTOCOLS(foreign_key)
{
	start_all(nvme);
	luns[1].keys[1] = 0x1234;
	ATF_CHECK(!keys_probe(&a[1], A) && !keys_fence(a, 2, A, B));
	ATF_CHECK(a[1].foreign && !a[0].foreign);
	ATF_CHECK_EQ(KEY_UNKNOWN, keys_find(a, 2, A, C));
}

BOTH_PROTOCOLS(only_the_list_is_proof)
{
	start_all(nvme);
	luns[1].ignores_preempt = true;
	ATF_CHECK(!keys_fence(a, 2, A, B));
	start_all(nvme);
	luns[1].cuts_list = true;
	ATF_CHECK(!keys_fence(a, 2, A, C));
	start_all(nvme);
	luns[1].down[0] = true;
	ATF_CHECK(!keys_fence(a, 2, A, B));
	ATF_CHECK_EQ(KEY_UNKNOWN, keys_find(a, 2, A, B));
}

BOTH_PROTOCOLS(lost_keys)
{
	start_all(nvme);
	memset(&luns[1], 0, sizeof(luns[1]));
	ATF_CHECK_EQ(KEY_MISSING, keys_find(a, 2, A, A));
	ATF_CHECK(!keys_fence(a, 2, A, B));
	ATF_CHECK(luns[1].type == 0 && luns[0].keys[1] == B);
	/* A new incarnation registers, and can fence a node that is dead. */
	ATF_CHECK(keys_unfence(a, 2, A) && keys_fence(a, 2, A, B));
}

BOTH_PROTOCOLS(added_disk)
{
	reset(nvme);
	ATF_CHECK(keys_unfence(a, 1, A) && keys_unfence(b, 1, B));
	a->registered = b->registered = true;
	luns[0].registrations = 0;
	ATF_CHECK(keys_unfence(a, 2, A) && keys_fence(a, 2, A, B));
	ATF_CHECK(!keys_unfence(b, 2, B));
	ATF_CHECK(luns[0].registrations == 0 && luns[1].keys[1] == 0);
}

static void
let_a_win(void)
{
	ATF_CHECK(keys_fence(a, 2, A, B));
}

static void
let_a_take_first_disk(void)
{
	ATF_CHECK(keys_fence(a, 1, A, B));
}

/* Both nodes have seen their keys before the first preemption. */
BOTH_PROTOCOLS(race)
{
	start_all(nvme);
	luns[0].before_preempt = let_a_win;
	ATF_CHECK(!keys_fence(b, 2, B, A));
	start_all(nvme);
	luns[0].before_preempt = let_a_take_first_disk;
	ATF_CHECK(!keys_fence(b, 2, B, A));
	ATF_CHECK(keys_fence(a, 2, A, B));
}

ATF_TC_WITHOUT_HEAD(path_is_down);
ATF_TC_BODY(path_is_down, tc)
{
	start_all(false);
	add_path();
	luns[0].down[0] = true;
	ATF_CHECK(keys_unfence(a, 1, A));
	ATF_CHECK(luns[0].keys[0] == A && luns[0].keys[4] == A);
	a->paths[0] = 0;
	a->paths[1] = 4;
	luns[0].timeouts = 0;
	ATF_CHECK(keys_fence(a, 1, A, B));
	ATF_CHECK_EQ(1, luns[0].timeouts);
	/* No path has shown that the initiator is free. */
	luns[0].keys[4] = C;
	luns[0].refusals = UINT_MAX;
	ATF_CHECK(!keys_register(a, A) && luns[0].keys[4] == C);
	multipathd_stores_keys = false;
	ATF_CHECK(!keys_probe(a, A));
}

static void
register_returned_path(void)
{
	luns[0].keys[5] = C;
}

ATF_TC_WITHOUT_HEAD(path_returns);
ATF_TC_BODY(path_returns, tc)
{
	start_all(false);
	add_path();
	ATF_CHECK(keys_unfence(a, 1, A));
	luns[0].keys[0] = 0;
	ATF_CHECK(keys_fence(a, 1, A, B));
	ATF_CHECK_EQ(0, luns[0].keys[0]);
	while_asleep = register_returned_path;
	ATF_CHECK(!keys_fence(a, 1, A, C));
	while_asleep = NULL;
	ATF_CHECK(keys_fence(a, 1, A, C));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, fence);
	ATF_TP_ADD_TC(tp, disks_of_all_kinds);
	ATF_TP_ADD_TC(tp, present_type);
	ATF_TP_ADD_TC(tp, shared_initiator);
	ATF_TP_ADD_TC(tp, refused_registration);
	ATF_TP_ADD_TC(tp, foreign_key);
	ATF_TP_ADD_TC(tp, only_the_list_is_proof);
	ATF_TP_ADD_TC(tp, lost_keys);
	ATF_TP_ADD_TC(tp, added_disk);
	ATF_TP_ADD_TC(tp, race);
	ATF_TP_ADD_TC(tp, path_is_down);
	ATF_TP_ADD_TC(tp, path_returns);
	return atf_no_error();
}
