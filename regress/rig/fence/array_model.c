/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See array_model.h.  A descriptor names a host, a session and a disk. */

#include <sys/ioctl.h>

#include <atf-c.h>
#include <endian.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdarg.h>
#include <stdio.h>

#include "array_model.h"
#include "base/clock.h"
#include "base/buf.h"

enum answer {
	GOOD,
	CONFLICT,
	BAD_COMMAND,
	BAD_FIELD,
	FULL,
	NOT_READY,
	ATTENTION,
	NO_ANSWER
};

/* The sender of a command. */
struct nexus {
	int host;
	unsigned index, disk;
	struct session *session;
	struct lun *lun;
};

struct array array;

int __wrap_ioctl(int, unsigned long, ...);
int __wrap_clock_nanosleep(clockid_t, int, const struct timespec *,
    struct timespec *);

static bool
behaves(enum behaviour b)
{
	return (array.behaviours & b) != 0;
}

static struct nexus
get_nexus(int host, unsigned index, unsigned disk)
{
	struct session *s = &array.hosts[host].sessions[index];

	return (
	    struct nexus){ host, index, disk, s, &array.luns[disk][s->server] };
}

static struct nexus
decode_fd(int fd)
{
	return get_nexus(fd / 100, (unsigned)fd / 10 % 10, (unsigned)fd % 10);
}

/* The keys. */

/* On NVMe all sessions of a host share one registration. */
static struct registration *
find_registration(const struct nexus *x, bool by_name)
{
	for (unsigned i = 0; i < ARRAY_KEYS; i++) {
		struct registration *r = &x->lun->keys[i];

		if (r->key != 0 && r->name == x->session->name &&
		    (by_name || array.nvme || r->number == x->session->number))
			return r;
	}
	return NULL;
}

static uint64_t
get_key(const struct nexus *x)
{
	const struct registration *r = find_registration(x, false);

	return r == NULL ? 0 : r->key;
}

static bool
accepts_write(const struct nexus *x)
{
	return x->lun->type == 0 ||
	    find_registration(x, behaves(GRANTS_BY_NAME)) != NULL;
}

static enum answer
set_key(const struct nexus *x, uint64_t key)
{
	struct registration *r = find_registration(x, false);

	for (unsigned i = 0; r == NULL && i < ARRAY_KEYS; i++)
		if (x->lun->keys[i].key == 0)
			r = &x->lun->keys[i];
	if (r == NULL)
		return FULL;
	*r = (struct registration){ x->session->name, x->session->number, key };
	return GOOD;
}

static enum answer
run_register(const struct nexus *x, uint64_t key, uint64_t other, bool persists)
{
	if (persists && behaves(FORGETS) && !array.nvme)
		return BAD_FIELD;
	if (get_key(x) != key)
		return CONFLICT;
	ATF_REQUIRE_MSG(other != 0 || key == 0, "a node unregisters");
	if (other == 0)
		return GOOD;
	array.seen.stopped_persisting |= x->lun->persists && !persists;
	x->lun->persists = persists && !behaves(FORGETS);
	return set_key(x, other);
}

static enum answer
run_reserve(const struct nexus *x, uint64_t key, uint8_t type)
{
	if (behaves(IS_LIO) && x->lun->type != 0 && get_key(x) == 0 &&
	    accepts_write(x))
		return NOT_READY;
	if (get_key(x) != key || (x->lun->type != 0 && x->lun->type != type))
		return CONFLICT;
	x->lun->type = type;
	return GOOD;
}

/* As the standard says, a preemption of the own key removes the sender too. */
static enum answer
run_preempt(const struct nexus *x, uint64_t key, uint64_t other, uint8_t type)
{
	unsigned removed = 0, left = 0;

	if (behaves(NO_ABORT) || type == 0)
		return BAD_FIELD;
	ATF_REQUIRE_MSG(other != 0 && other != key, "a node preempts %s",
	    other == 0 ? "all keys" : "itself");
	if (get_key(x) != key)
		return CONFLICT;
	if (behaves(IGNORES_PREEMPT))
		return GOOD;
	for (unsigned i = 0; i < ARRAY_KEYS; i++) {
		if (x->lun->keys[i].key == other) {
			x->lun->keys[i].key = 0;
			removed++;
		}
		left += x->lun->keys[i].key != 0;
	}
	if (removed == 0)
		return CONFLICT;
	for (int h = 0; h < ARRAY_HOSTS; h++)
		for (unsigned i = 0; i < ARRAY_SESSIONS; i++)
			array.hosts[h].sessions[i].attention = !array.nvme;
	array.seen.released |= left == 0;
	x->lun->type = left == 0 ? 0 : type;
	x->lun->aborting = true;
	array.seen.slept_ms = 0;
	return GOOD;
}

static enum answer
run_clear(const struct nexus *x, uint64_t key)
{
	if (get_key(x) != key)
		return CONFLICT;
	memset(x->lun, 0, sizeof(*x->lun));
	return GOOD;
}

static void
note_listed(const struct nexus *x, uint64_t key)
{
	if (key == KEY(B) && x->disk == 0 && array.seen.removals > 0)
		array.seen.showed_victim[x->session->server] = true;
}

/* SCSI. */

static void
put_zeros(struct wbuf *w, unsigned n)
{
	while (n-- > 0)
		wbuf_u8(w, 0);
}

static void
format_name(char text[32], unsigned name)
{
	(void)snprintf(text, 32, "iqn.2026-01.example:n%u", name);
}

/* The descriptor of READ FULL STATUS, with an iSCSI TransportID. */
static void
put_status(struct wbuf *w, const struct registration *r)
{
	char name[32], id[64] = "";

	format_name(name, r->name);
	(void)snprintf(id, sizeof(id), "%s,i,0x00023d%06x", name, r->number);
	put_zeros(w, 12);
	wbuf_u32(w, 4 + sizeof(id));
	wbuf_u16(w, 0x4500);
	wbuf_u16(w, sizeof(id));
	wbuf_bytes(w, id, sizeof(id));
}

/* Each session lists the keys in its own order. */
static enum answer
list_scsi(const struct nexus *x, uint8_t action, struct wbuf *w)
{
	uint32_t size;

	if (action == 2 && behaves(NO_CAPABILITIES))
		return BAD_FIELD;
	if (action == 2) {
		wbuf_u16(w, 8);
		wbuf_u8(w, !behaves(FORGETS));
		wbuf_u8(w, x->lun->persists);
		put_zeros(w, 4);
		return GOOD;
	}
	if (action == 3 && behaves(NO_NAMES))
		return BAD_FIELD;
	wbuf_u64(w, 0);
	for (unsigned i = 0; action != 1 && i < ARRAY_KEYS; i++) {
		const struct registration *r =
		    &x->lun->keys[x->index == 0 ? i : ARRAY_KEYS - 1 - i];

		if (r->key == 0)
			continue;
		wbuf_u64(w, r->key);
		if (action == 3)
			put_status(w, r);
		else
			note_listed(x, r->key);
	}
	if (action == 1 && x->lun->type != 0) {
		put_zeros(w, 13);
		wbuf_u8(w, x->lun->type);
		put_zeros(w, 2);
	}
	size = htobe32((uint32_t)w->len - 8);
	memcpy(w->data + 4, &size, sizeof(size));
	if (behaves(CUTS_LIST) && w->len > 8)
		w->len -= 8;
	return GOOD;
}

static enum answer
list_commands(struct wbuf *w)
{
	if (behaves(NO_COMMAND_LIST))
		return BAD_COMMAND;
	wbuf_u32(w, behaves(NO_ABORT) ? 7 * 8 : 8 * 8);
	for (uint16_t action = 0; action < 8; action++) {
		if (action == 5 && behaves(NO_ABORT))
			continue;
		wbuf_u16(w, 0x5f00);
		wbuf_u16(w, action);
		wbuf_u32(w, 0x0001000a);
	}
	return GOOD;
}

static bool
shows(enum sign s)
{
	return behaves(IS_LIO) && (array.hidden & s) == 0;
}

/* Other arrays differ from LIO as little as they can. */
static enum answer
inquire(const uint8_t *cdb, struct wbuf *w)
{
	if (cdb[1] == 0) {
		put_zeros(w, 8);
		wbuf_bytes(w, shows(SIGN_STANDARD) ? "LIO-ORG " : "LIO-ORB ",
		    8);
		put_zeros(w, 20);
		return GOOD;
	}
	if (cdb[2] != 0x83 || array.lacks_page)
		return BAD_FIELD;
	wbuf_u32(w, 0x00830030);
	wbuf_u32(w, 0x01030010);
	wbuf_u32(w, shows(SIGN_COMPANY) ? 0x6001405a : 0x6001406a);
	put_zeros(w, 12);
	wbuf_u32(w, 0x02010010);
	wbuf_bytes(w, shows(SIGN_VENDOR) ? "LIO-ORG " : "LIO-ORB ", 8);
	wbuf_bytes(w, shows(SIGN_FORM) ? "disk:12" : "disk:1\0", 8);
	wbuf_u32(w, 0x51940004);
	wbuf_u32(w, 1);
	w->len -= MIN(w->len, array.page_cut);
	return GOOD;
}

static bool
hides_cache(const struct nexus *x)
{
	return behaves(HIDES_CACHE) && !array.nvme && !accepts_write(x);
}

/* The caching page follows a block descriptor. */
static enum answer
sense_mode(const struct nexus *x, struct wbuf *w)
{
	if (hides_cache(x))
		return CONFLICT;
	wbuf_u32(w, 0x1f001008);
	put_zeros(w, 8);
	wbuf_u16(w, 0x0812);
	wbuf_u8(w, behaves(NO_CACHE) ? 0x10 : 0x14);
	put_zeros(w, 17);
	return GOOD;
}

static enum answer
change_scsi(const struct nexus *x, const sg_io_hdr_t *h)
{
	const uint64_t *data = h->dxferp;
	const uint64_t key = be64toh(data[0]), other = be64toh(data[1]);

	switch (h->cmdp[1]) {
	case 0:
		if (behaves(BEHIND_QEMU) && key == 0 && other == 0)
			return NOT_READY;
		/* libmpathpersist undoes a registration after one conflict. */
		if (behaves(BEHIND_QEMU) && key != 0 && get_key(x) == key) {
			(void)set_key(x, 0);
			return CONFLICT;
		}
		return run_register(x, key, other,
		    ((const uint8_t *)data)[20] == 1);
	case 1:
		return run_reserve(x, key, h->cmdp[2]);
	case 3:
		return run_clear(x, key);
	case 4:
	case 5:
		ATF_REQUIRE_MSG(behaves(IS_LIO) == (h->cmdp[1] == 4),
		    "this array must not get the action %u", h->cmdp[1]);
		return run_preempt(x, key, other, h->cmdp[2]);
	default:
		atf_tc_fail("service action %u", h->cmdp[1]);
	}
}

static enum answer
run_scsi(const struct nexus *x, sg_io_hdr_t *h)
{
	const uint8_t *cdb = h->cmdp;
	const unsigned len = cdb[0] < 0x20 ?
	    (cdb[0] == 0x12) * cdb[3] * 256U + cdb[4] :
	    cdb[0] == 0xa3 ? cdb[8] * 256U + cdb[9] :
			     cdb[7] * 256U + cdb[8];
	enum answer answer = BAD_COMMAND;
	struct wbuf w;

	ATF_REQUIRE(len == h->dxfer_len &&
	    h->cmd_len ==
		(cdb[0] < 0x20	       ? 6 :
			cdb[0] == 0xa3 ? 12 :
					 10));
	if (behaves(NO_RESERVATIONS))
		return BAD_COMMAND;
	if (cdb[0] == 0x5f)
		return change_scsi(x, h);
	if (behaves(BEHIND_QEMU) && len > 8192)
		return NOT_READY;
	wbuf_init(&w, 4096);
	if (cdb[0] == 0x12)
		answer = inquire(cdb, &w);
	else if (cdb[0] == 0x5e)
		answer = list_scsi(x, cdb[1], &w);
	else if (cdb[0] == 0xa3 && cdb[1] == 0x0c && cdb[2] == 0)
		answer = list_commands(&w);
	else if (cdb[0] == 0x1a && cdb[2] == 8)
		answer = sense_mode(x, &w);
	if (w.len > 0)
		memcpy(h->dxferp, w.data, MIN(w.len, len));
	h->resid = (int)(len - MIN(w.len, len));
	wbuf_free(&w);
	return answer;
}

/* The second session has sense data in the format of descriptors. */
static int
reply_scsi(const struct nexus *x, sg_io_hdr_t *h, enum answer answer)
{
	static const uint8_t senses[NO_ANSWER + 1][3] = { [BAD_COMMAND] = { 5,
							      0x20, 0 },
		[BAD_FIELD] = { 5, 0x24, 0 },
		[FULL] = { 5, 0x55, 4 },
		[NOT_READY] = { 2, 0x04, 0x0a },
		[ATTENTION] = { 6, 0x2a, 5 } };
	const bool descriptors = x->index == 1;

	h->info = answer == GOOD ? SG_INFO_OK : SG_INFO_CHECK;
	h->status = answer == CONFLICT ? 0x18 : senses[answer][0] != 0 ? 2 : 0;
	h->host_status = answer == NO_ANSWER ? 3 : 0;
	h->sbp[0] = descriptors ? 0x72 : 0x70;
	h->sbp[descriptors ? 1 : 2] = senses[answer][0];
	memcpy(h->sbp + (descriptors ? 2 : 12), senses[answer] + 1, 2);
	return 0;
}

/* NVMe. */

static enum answer
list_nvme(const struct nexus *x, const struct nvme_passthru_cmd *c,
    uint8_t *report)
{
	const bool narrow = behaves(SHORT_HOST_IDS);
	const size_t size = narrow ? 24 : 64;

	if (c->cdw11 == narrow)
		return BAD_FIELD;
	memset(report, 0, size * (ARRAY_KEYS + 1));
	report[4] = x->lun->type == 0 ? 0 : x->lun->type - 2;
	for (unsigned i = 0; i < ARRAY_KEYS; i++) {
		const uint64_t key = htole64(x->lun->keys[i].key);

		if (key == 0)
			continue;
		memcpy(report + size * ++report[5] + (narrow ? 16 : 8), &key,
		    8);
		note_listed(x, x->lun->keys[i].key);
	}
	report[6] = behaves(CUTS_LIST) ? 0x10 : 0;
	return GOOD;
}

static enum answer
run_nvme(const struct nexus *x, const struct nvme_passthru_cmd *c, bool admin)
{
	const uint8_t type = (uint8_t)(c->cdw10 >> 8);
	const unsigned action = c->cdw10 & 7;
	uint64_t *data, key, other;

	memcpy(&data, &c->addr, sizeof(data));
	ATF_REQUIRE(c->nsid == 1 && admin == (c->opcode == 0x06));
	if (behaves(NO_RESERVATIONS))
		return BAD_COMMAND;
	if (admin) {
		((uint8_t *)data)[31] = behaves(FORGETS) ? 0xfe : 0xff;
		return GOOD;
	}
	if (c->opcode == 0x0e)
		return list_nvme(x, c, (uint8_t *)data);
	key = le64toh(data[0]);
	if (c->opcode == 0x15)
		return run_clear(x, key);
	other = le64toh(data[1]);
	/* It is no error to register the same key again. */
	if (c->opcode == 0x0d)
		return run_register(x,
		    action == 0 && get_key(x) == other ? other : key, other,
		    c->cdw10 >> 30 == 3);
	ATF_REQUIRE(c->opcode == 0x11 && action != 1);
	return action == 0 ?
	    run_reserve(x, key, type + 2) :
	    run_preempt(x, key, other, type == 0 ? 0 : type + 2);
}

/* The way of a command. */

/* Decides the fate of the next command. */
static enum fault
take_fault(const struct nexus *x, bool reads_names)
{
	const enum fault fault = array.fault;
	const unsigned number = array.seen.commands++;

	if (fault == FAULT_NONE || number < array.fault_at ||
	    (number > array.fault_at && fault != FAULT_CRASH))
		return FAULT_NONE;
	if (fault == FAULT_INTERRUPT) {
		array.fault = FAULT_NONE;
		array.interrupt();
		return FAULT_NONE;
	}
	x->session->attention |= fault == FAULT_ATTENTION && !array.nvme;
	x->session->dead |= fault == FAULT_PATH_DIES;
	if (fault != FAULT_ATTENTION) {
		array.seen.hit[x->host][x->index] = true;
		array.seen.lost_names |= reads_names;
	}
	return fault;
}

static enum answer
run_command(const struct nexus *x, unsigned long request, void *arg)
{
	const uint8_t *cdb =
	    request == SG_IO ? ((sg_io_hdr_t *)arg)->cmdp : NULL;
	const enum fault fault =
	    take_fault(x, cdb != NULL && cdb[0] == 0x5e && cdb[1] == 3);
	const bool was_aborting = x->lun->aborting;
	const struct observed before = array.seen;
	enum answer answer;

	if (x->session->dead || fault == FAULT_CRASH) {
		array.seen.timeouts++;
		return NO_ANSWER;
	}
	if (fault == FAULT_ERROR)
		return NOT_READY;
	if (x->session->attention) {
		x->session->attention = false;
		if (fault == FAULT_LOST_REPLY)
			return NO_ANSWER;
		return ATTENTION;
	}
	answer = cdb != NULL ?
	    run_scsi(x, arg) :
	    run_nvme(x, arg, request == NVME_IOCTL_ADMIN_CMD);
	if (fault == FAULT_LOST_REPLY) {
		/* The sender has not seen this list. */
		memcpy(array.seen.showed_victim, before.showed_victim,
		    sizeof(before.showed_victim));
		return NO_ANSWER;
	}
	/* Except on LIO, the reply follows the end of the aborted writes. */
	if (x->lun->aborting && !was_aborting) {
		x->lun->aborting = behaves(IS_LIO);
		array.seen.removals++;
	}
	return answer;
}

int
__wrap_ioctl(int fd, unsigned long request, ...)
{
	static const int statuses[] = { [CONFLICT] = 0x4083,
		[BAD_COMMAND] = 0x4001,
		[BAD_FIELD] = 0x4002,
		[FULL] = 0x4006,
		[NOT_READY] = 0x82,
		[NO_ANSWER] = 0x370 };
	const struct nexus x = decode_fd(fd);
	enum answer answer;
	va_list ap;
	void *arg;

	ATF_REQUIRE(fd >= 0 && array.nvme == (request != SG_IO));
	va_start(ap, request);
	arg = va_arg(ap, void *);
	va_end(ap);
	answer = run_command(&x, request, arg);
	return array.nvme ? statuses[answer] : reply_scsi(&x, arg, answer);
}

int
__wrap_clock_nanosleep(clockid_t id, int flags, const struct timespec *end,
    struct timespec *left)
{
	const uint64_t now = clock_read_us(id) / 1000;
	const uint64_t until =
	    (uint64_t)end->tv_sec * 1000 + (uint64_t)end->tv_nsec / 1000000;

	ATF_REQUIRE(flags == TIMER_ABSTIME);
	array.seen.sleeps++;
	array.seen.slept_ms += until - MIN(now, until);
	for (unsigned i = 0; i < ARRAY_DISKS * ARRAY_SERVERS; i++)
		array.luns[i / ARRAY_SERVERS][i % ARRAY_SERVERS].aborting =
		    false;
	if (array.while_asleep != NULL)
		array.while_asleep();
	return 0;
}

/* The hosts. */

/* As paths.c, a path that dies loses its whole answer, and becomes silent. */
void
paths_ask(struct disk *disks, unsigned n, enum pr_question question,
    uint64_t key)
{
	bool reached[ARRAY_SERVERS] = { false };

	for (struct disk *d = disks; d < disks + n; d++)
		for (struct path *p = d->paths; p < d->paths + d->npaths; p++) {
			struct observed before = array.seen;
			struct nexus x;

			if (p->silent)
				continue;
			x = decode_fd(p->fd);
			path_ask(p, question, key);
			if (x.session->dead) {
				memcpy(array.seen.showed_victim,
				    before.showed_victim,
				    sizeof(before.showed_victim));
				p->silent = true;
				p->read = p->proof = p->trial = PR_FAILED;
				p->nkeys = 0;
			}
			reached[x.session->server] |= p->read == PR_DONE;
		}
	memcpy(array.seen.reached, reached, sizeof(reached));
	array.seen.showed_split |= reached[0] && reached[1] &&
	    array.luns[0][0].type != array.luns[0][1].type;
}

/* The name of a path is "sd", the host and the session; that of a map "dm". */
bool
disk_omits_flushes(const char *name)
{
	const struct host *h = &array.hosts[name[2] - 'A'];

	return name[0] == 'd' ? h->map_write_through :
				h->sessions[name[3] - '0'].write_through;
}

static void
read_cache_mode(const struct nexus *x)
{
	x->session->write_through = behaves(NO_CACHE) || hides_cache(x) ||
	    array.hosts[x->host].trusts_cache;
}

bool
disk_rescan(const char *name)
{
	const struct nexus x =
	    get_nexus(name[2] - 'A', (unsigned)(name[3] - '0'), 0);

	if (array.hosts[x.host].cannot_rescan || x.session->dead)
		return false;
	read_cache_mode(&x);
	return true;
}

static void
load_map(struct host *h)
{
	h->map_write_through = true;
	for (unsigned i = 0; i < h->nsessions; i++)
		h->map_write_through &= h->sessions[i].write_through;
}

void
multipath_reload(const struct disk *d)
{
	struct host *h = &array.hosts[d->kernel_name[2] - 'A'];

	if (!h->cannot_reload)
		load_map(h);
}

bool
multipath_check(const struct disk *d)
{
	return !array.hosts[d->kernel_name[2] - 'A'].stores_no_keys ||
	    disk_fail(d, "multipathd cannot store keys");
}

/* mpathpersist ignores the present key of each path. */
bool
multipath_register(const struct disk *d, uint64_t key, bool persist)
{
	if ((array.fault == FAULT_CRASH &&
		array.seen.commands > array.fault_at) ||
	    (persist && behaves(FORGETS)))
		return disk_fail(d, "mpathpersist has failed");
	for (const struct path *p = d->paths; p < d->paths + d->npaths; p++) {
		struct nexus x;

		if (p->fd == -1)
			continue;
		x = decode_fd(p->fd);
		if (!x.session->dead)
			(void)run_register(&x, get_key(&x), key, persist);
	}
	return true;
}

void
array_login(int host, unsigned session)
{
	const struct nexus x = get_nexus(host, session, 0);
	struct host *h = &array.hosts[host];

	h->nsessions = MAX(h->nsessions, session + 1);
	h->map = h->nsessions > 1;
	x.session->number = ++array.logins;
	read_cache_mode(&x);
	load_map(h);
}

/* Host B's first session leads to the other server. */
void
array_reset(bool nvme, unsigned behaviours, unsigned sessions, unsigned servers)
{
	array = (struct array){ .nvme = nvme, .behaviours = behaviours };
	for (int h = 0; h < ARRAY_HOSTS; h++)
		for (unsigned i = 0; i < ARRAY_SESSIONS; i++) {
			struct session *s = &array.hosts[h].sessions[i];

			s->name = (unsigned)h + 1;
			s->server = (i + (h == B)) % servers;
			if (i < sessions)
				array_login(h, i);
		}
}

static void
open_path(struct disk *d, const struct nexus *x)
{
	struct path *p = &d->paths[d->npaths++];
	char name[32];

	memset(p, 0, sizeof(*p));
	(void)snprintf(p->name, sizeof(p->name), "sd%c%u", 'A' + x->host,
	    x->index);
	p->silent = x->session->down;
	p->fd = p->silent ? -1 : x->host * 100 + (int)(x->index * 10 + x->disk);
	p->nsid = array.nvme && !p->silent;
	format_name(name, x->session->name);
	if (!array.nvme && !array.hosts[x->host].hides_name)
		p->initiator = pr_hash_name(name, strlen(name));
}

static void
open_paths(struct disk *d, int host, unsigned disk, bool down)
{
	for (unsigned i = 0; i < array.hosts[host].nsessions; i++) {
		const struct nexus x = get_nexus(host, i, disk);

		if (x.session->down == down)
			open_path(d, &x);
	}
}

struct disk *
array_open(int host)
{
	static struct disk disks[ARRAY_HOSTS][ARRAY_DISKS];
	const struct host *h = &array.hosts[host];

	for (unsigned k = 0; k < ARRAY_DISKS; k++) {
		struct disk *d = &disks[host][k];

		memset(d, 0, offsetof(struct disk, paths));
		strlcpy(d->name, "disk", sizeof(d->name));
		(void)snprintf(d->kernel_name, sizeof(d->kernel_name), "%s%c0",
		    h->map ? "dm" : "sd", 'A' + host);
		d->map = h->map;
		open_paths(d, host, k, false);
		open_paths(d, host, k, true);
	}
	disk_error[0] = '\0';
	return disks[host];
}

void
array_register(int host, unsigned session, unsigned disk, uint64_t key)
{
	const struct nexus x = get_nexus(host, session, disk);

	ATF_REQUIRE(set_key(&x, key) == GOOD);
}

uint64_t
array_get_key(int host, unsigned session, unsigned disk)
{
	const struct nexus x = get_nexus(host, session, disk);

	return get_key(&x);
}

unsigned
array_count_key(unsigned disk, uint64_t key)
{
	unsigned n = 0;

	for (unsigned i = 0; i < ARRAY_SERVERS * ARRAY_KEYS; i++)
		n +=
		    array.luns[disk][i / ARRAY_KEYS].keys[i % ARRAY_KEYS].key ==
		    key;
	return n;
}

bool
array_accepts_write(int host, unsigned session, unsigned disk)
{
	const struct nexus x = get_nexus(host, session, disk);

	return accepts_write(&x);
}

bool
array_gets_flush(int host, unsigned session)
{
	const struct host *h = &array.hosts[host];

	return behaves(NO_CACHE) ||
	    !(h->sessions[session].write_through ||
		(h->map && h->map_write_through));
}
