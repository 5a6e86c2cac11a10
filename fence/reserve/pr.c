/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Persistent reservations by pass-through.  The kernel's IOC_PR calls cannot
 * list keys before Linux 6.19, their results differ between drivers and
 * versions, and on a multipath map they use paths that are down.
 */

#include <sys/ioctl.h>

#include <ctype.h>
#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdio.h>

#include "base/buf.h"
#include "reserve.h"

enum {
	TIMEOUT_MS = 20000,
	ATTENTIONS_MAX = 16,
	QEMU_DATA_MAX = 8192, /* qemu-pr-helper refuses longer answers */
	SCSI_INQUIRY = 0x12,
	SCSI_MODE_SENSE = 0x1a,
	SCSI_IN = 0x5e,
	SCSI_OUT = 0x5f,
	SCSI_MAINTENANCE_IN = 0xa3,
	SCSI_READ_KEYS = 0,
	SCSI_READ_RESERVATION = 1,
	SCSI_CAPABILITIES = 2,
	SCSI_FULL_STATUS = 3,
	SCSI_PREEMPT = 4,
	SCSI_PREEMPT_AND_ABORT = 5,
	SCSI_LIST_COMMANDS = 0x0c,
	SCSI_CACHING_PAGE = 8,
	SCSI_DESIGNATORS_PAGE = 0x83,
	SCSI_PROTOCOL_ISCSI = 5,
	SCSI_CONFLICT = 0x18,
	SENSE_NOT_READY = 2,
	SENSE_ILLEGAL_REQUEST = 5,
	SENSE_UNIT_ATTENTION = 6,
	SENSE_NO_UNIT = 0x25,
	SENSE_NO_RESOURCES = 0x55,
	NVME_IDENTIFY = 0x06,
	NVME_REGISTER = 0x0d,
	NVME_REPORT = 0x0e,
	NVME_ACQUIRE = 0x11,
	NVME_RELEASE = 0x15,
	NVME_BAD_OPCODE = 0x01,
	NVME_BAD_FIELD = 0x02,
	NVME_BAD_HOST_ID = 0x18,
	NVME_NOT_READY = 0x82,
	NVME_CONFLICT = 0x83
};

/* The codes of each enum pr_type. */
static const uint8_t scsi_types[] = { 0, 5, 7 }, nvme_types[] = { 0, 3, 5 };

static enum pr_result
judge_errno(struct path *p)
{
	const int error = errno;

	strlcpy(p->error, strerror(error), sizeof(p->error));
	return error == ENOTTY || error == EINVAL ? PR_UNSUPPORTED : PR_FAILED;
}

/* Sets attention if the disk has only reported an event. */
static enum pr_result
judge_scsi(struct path *p, const sg_io_hdr_t *h, bool *attention)
{
	const bool descriptors = (h->sbp[0] & 0x7f) >= 0x72;
	const uint8_t *at = h->sbp + (descriptors ? 2 : 12);
	const unsigned key = h->sbp[descriptors ? 1 : 2] & 0x0f;
	const unsigned code = (unsigned)at[0] << 8 | at[1];

	*attention = false;
	if (h->status == SCSI_CONFLICT) {
		strlcpy(p->error, "reservation conflict", sizeof(p->error));
		return PR_CONFLICT;
	}
	if (key == 0) {
		(void)snprintf(p->error, sizeof(p->error),
		    "%s (status 0x%x, host status 0x%x)",
		    h->host_status != 0 ? "no answer" : "the disk is busy",
		    h->status, h->host_status);
		return PR_FAILED;
	}
	sense_describe_scsi(p, key, code);
	*attention = key == SENSE_UNIT_ATTENTION;
	/* A hypervisor may invent other errors for its own timeout. */
	p->declined = h->host_status == 0 &&
	    (key == SENSE_NOT_READY || code >> 8 == SENSE_NO_RESOURCES);
	/* A missing logical unit or a lack of resources may pass. */
	if (key != SENSE_ILLEGAL_REQUEST || code >> 8 == SENSE_NO_UNIT ||
	    code >> 8 == SENSE_NO_RESOURCES)
		return PR_FAILED;
	return PR_UNSUPPORTED;
}

/* Returns the number of bytes transferred in len. */
static enum pr_result
send_scsi(struct path *p, uint8_t cdb[12], void *data, unsigned *len)
{
	/* The operation code tells the length of a command. */
	const uint8_t size = cdb[0] < 0x20 ? 6 : cdb[0] < 0x80 ? 10 : 12;
	const unsigned len_at = size == 6 ? 4 : size == 10 ? 8 : 9;
	enum pr_result result = PR_FAILED;
	bool attention = true;

	cdb[len_at - 1] = (uint8_t)(*len >> 8);
	cdb[len_at] = (uint8_t)*len;
	/* A disk reports a change of its keys by refusing the next command. */
	for (unsigned i = 0; i < ATTENTIONS_MAX && attention; i++) {
		uint8_t sense[32] = { 0 };
		sg_io_hdr_t h = { .interface_id = 'S',
			.dxfer_direction = cdb[0] == SCSI_OUT ?
			    SG_DXFER_TO_DEV :
			    SG_DXFER_FROM_DEV,
			.cmd_len = size,
			.cmdp = cdb,
			.dxferp = data,
			.dxfer_len = *len,
			.sbp = sense,
			.mx_sb_len = sizeof(sense),
			.timeout = TIMEOUT_MS };

		if (ioctl(p->fd, SG_IO, &h) == -1)
			return judge_errno(p);
		if ((h.info & SG_INFO_OK_MASK) == SG_INFO_OK) {
			*len -= MIN((unsigned)h.resid, *len);
			return PR_DONE;
		}
		result = judge_scsi(p, &h, &attention);
	}
	return result;
}

static enum pr_result
send_nvme(struct path *p, struct nvme_passthru_cmd *c)
{
	int status;

	c->nsid = p->nsid;
	c->timeout_ms = TIMEOUT_MS;
	status = ioctl(p->fd,
	    c->opcode == NVME_IDENTIFY ? NVME_IOCTL_ADMIN_CMD :
					 NVME_IOCTL_IO_CMD,
	    c);
	if (status <= 0)
		return status == 0 ? PR_DONE : judge_errno(p);
	sense_describe_nvme(p, status & 0x7ff);
	p->declined = (status & 0x7ff) == NVME_NOT_READY;
	switch (status & 0x7ff) {
	case NVME_CONFLICT:
		return PR_CONFLICT;
	case NVME_BAD_OPCODE:
	case NVME_BAD_FIELD:
	case NVME_BAD_HOST_ID:
		return PR_UNSUPPORTED;
	default:
		return PR_FAILED;
	}
}

static enum pr_type
decode_type(const uint8_t *codes, uint8_t code)
{
	enum pr_type type = PR_NONE;

	while (type < PR_OTHER && codes[type] != code)
		type++;
	return type;
}

static enum pr_result
refuse_partial_list(struct path *p)
{
	strlcpy(p->error, "the list is incomplete", sizeof(p->error));
	return PR_FAILED;
}

/* Returns the length of the list in size.  A part of a list proves nothing. */
static enum pr_result
ask_scsi(struct path *p, uint8_t action, uint64_t list[1 + DISK_KEYS_MAX],
    uint32_t *size)
{
	uint8_t cdb[12] = { SCSI_IN, action };
	unsigned len = 8 * (1 + DISK_KEYS_MAX);
	enum pr_result result;

	memset(list, 0xff, len);
	result = send_scsi(p, cdb, list, &len);
	*size = (uint32_t)be64toh(list[0]);
	return result == PR_DONE && (len < 8 || *size > len - 8) ?
	    refuse_partial_list(p) :
	    result;
}

static enum pr_result
read_scsi(struct path *p)
{
	uint64_t list[1 + DISK_KEYS_MAX];
	uint32_t size;
	enum pr_result result = ask_scsi(p, SCSI_READ_KEYS, list, &size);

	if (result != PR_DONE)
		return result;
	for (; p->nkeys < size / 8; p->nkeys++)
		p->keys[p->nkeys] = be64toh(list[1 + p->nkeys]);
	result = ask_scsi(p, SCSI_READ_RESERVATION, list, &size);
	p->type = size < 16 ? PR_NONE :
			      decode_type(scsi_types, ((uint8_t *)list)[21]);
	return result;
}

/* The report has one format for host ids of 128 bits, and one for 64 bits. */
static enum pr_result
read_nvme(struct path *p, bool wide)
{
	_Alignas(4096) uint64_t report[4096];
	const uint8_t *head = (const uint8_t *)report;
	const unsigned words = wide ? 8 : 3, key_at = wide ? 1 : 2;
	struct nvme_passthru_cmd c = { .opcode = NVME_REPORT,
		.addr = (uintptr_t)report,
		.data_len = sizeof(report),
		.cdw10 = sizeof(report) / 4 - 1,
		.cdw11 = wide };
	enum pr_result result;
	unsigned n;

	memset(report, 0xff, sizeof(report));
	result = send_nvme(p, &c);
	if (result != PR_DONE)
		return result;
	n = head[5] | (unsigned)head[6] << 8;
	if (n > DISK_KEYS_MAX || n >= NITEMS(report) / words)
		return refuse_partial_list(p);
	p->type = decode_type(nvme_types, head[4]);
	for (; p->nkeys < n; p->nkeys++)
		p->keys[p->nkeys] =
		    le64toh(report[(p->nkeys + 1) * words + key_at]);
	return PR_DONE;
}

static int
compare_keys(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;

	return (*x > *y) - (*x < *y);
}

void
pr_read_keys(struct path *p)
{
	p->nkeys = 0;
	p->read = p->nsid == 0 ? read_scsi(p) : read_nvme(p, true);
	if (p->nsid != 0 && p->read == PR_UNSUPPORTED)
		p->read = read_nvme(p, false);
	qsort(p->keys, p->nkeys, sizeof(*p->keys), compare_keys);
}

/* Sends a SCSI command that a disk need not have.  An error leaves r empty. */
static enum pr_result
query_scsi(struct path *p, uint8_t cdb[12], unsigned len, struct rbuf *r)
{
	static _Alignas(4096) uint8_t data[32768];
	enum pr_result result;

	len = MIN(len, sizeof(data));
	memset(data, 0, len);
	result = p->nsid == 0 ? send_scsi(p, cdb, data, &len) : PR_UNSUPPORTED;
	rbuf_init(r, data, result == PR_DONE ? len : 0);
	return result;
}

/* Reads the length of a list, and limits r to it.  False: a part is missing. */
static bool
enter_list(struct rbuf *r)
{
	const size_t size = rbuf_u32(r), len = MIN(size, rbuf_left(r));

	rbuf_init(r, rbuf_take(r, len), len);
	return len == size;
}

/* FNV-1a of an iSCSI name, without the session's number; 0 if it is empty. */
uint64_t
pr_hash_name(const char *name, size_t len)
{
	uint64_t hash = UINT64_C(0xcbf29ce484222325);
	size_t i;

	for (i = 0; i < len && strchr(",\n", name[i]) == NULL; i++)
		hash = (hash ^ (uint8_t)tolower((uint8_t)name[i])) *
		    UINT64_C(0x100000001b3);
	return i == 0 ? 0 : hash;
}

/* Only iSCSI sessions share a name.  Virtual disks may invent other names. */
void
pr_read_names(struct path *p)
{
	uint8_t cdb[12] = { SCSI_IN, SCSI_FULL_STATUS };
	struct rbuf r;

	if (query_scsi(p, cdb, UINT_MAX, &r) != PR_DONE)
		(void)query_scsi(p, cdb, QEMU_DATA_MAX, &r);
	(void)rbuf_u32(&r);
	(void)enter_list(&r);
	for (p->nnames = 0; p->nnames < DISK_KEYS_MAX;) {
		const uint64_t key = rbuf_u64(&r);
		const uint8_t *id;
		uint32_t len;

		(void)rbuf_take(&r, 12);
		len = rbuf_u32(&r);
		id = rbuf_take(&r, len);
		if (r.err)
			return;
		if (len < 4 || (id[0] & 0x0f) != SCSI_PROTOCOL_ISCSI)
			continue;
		p->names[p->nnames].key = key;
		p->names[p->nnames].initiator =
		    pr_hash_name((const char *)id + 4, len - 4);
		p->nnames += p->names[p->nnames].initiator != 0;
	}
}

/* tgt claims every service action if it is asked for a single one. */
static enum pr_result
read_commands(struct path *p)
{
	uint8_t cdb[12] = { SCSI_MAINTENANCE_IN, SCSI_LIST_COMMANDS };
	bool has_actions = false, has_abort = false;
	const uint8_t *c;
	struct rbuf r;
	const enum pr_result result = query_scsi(p, cdb, 8192, &r);

	if (!enter_list(&r))
		return result;
	while ((c = rbuf_take(&r, 8)) != NULL && !r.err) {
		if (c[0] != SCSI_OUT || (c[5] & 1) == 0)
			continue;
		has_abort |= c[3] == SCSI_PREEMPT_AND_ABORT;
		has_actions = true;
	}
	p->cannot_abort |= has_actions && !has_abort;
	return result;
}

/* keys.10.  A disk may lack an answer, but an error decides nothing. */
static enum pr_removal
choose_removal(struct path *p)
{
	uint8_t page[12] = { SCSI_INQUIRY, 1, SCSI_DESIGNATORS_PAGE };
	uint8_t standard[12] = { SCSI_INQUIRY };
	struct rbuf r;

	/* An old disk reads only the low byte of the length. */
	if (query_scsi(p, page, 0x3fc, &r) == PR_FAILED)
		return REMOVAL_UNKNOWN;
	if (lio_matches_designators(&r))
		return REMOVAL_PLAIN;
	if (query_scsi(p, standard, 36, &r) == PR_FAILED)
		return REMOVAL_UNKNOWN;
	if (lio_matches_vendor(&r))
		return REMOVAL_PLAIN;
	if (!p->declared_lio)
		return REMOVAL_ABORTS;
	/* LIO offers PREEMPT AND ABORT, so a disk that lacks it is no LIO. */
	if (read_commands(p) == PR_FAILED)
		return REMOVAL_UNKNOWN;
	return p->cannot_abort ? REMOVAL_ABORTS : REMOVAL_PLAIN;
}

/* Linux's NVMe target accepts the request to store keys, and ignores it. */
void
pr_read_features(struct path *p)
{
	_Alignas(4096) uint8_t id[4096] = { 0 };
	struct nvme_passthru_cmd c = { .opcode = NVME_IDENTIFY,
		.addr = (uintptr_t)id,
		.data_len = sizeof(id) };
	uint8_t cdb[12] = { SCSI_IN, SCSI_CAPABILITIES };
	struct rbuf r;

	if (p->nsid != 0) {
		p->forgets = send_nvme(p, &c) == PR_DONE && (id[31] & 1) == 0;
		return;
	}
	(void)query_scsi(p, cdb, 8, &r);
	p->has_capabilities = rbuf_u16(&r) == 8 && rbuf_left(&r) >= 2;
	p->forgets = p->has_capabilities && (rbuf_u8(&r) & 1) == 0;
	p->stores_keys = p->has_capabilities && (rbuf_u8(&r) & 1) != 0;
	(void)read_commands(p);
	p->removal = choose_removal(p);
}

/* No reservation hides the cache of an NVMe disk from the kernel. */
enum pr_result
pr_read_cache(struct path *p)
{
	uint8_t cdb[12] = { SCSI_MODE_SENSE, 0, SCSI_CACHING_PAGE };
	const uint8_t *page;
	enum pr_result result;
	struct rbuf r;

	result = query_scsi(p, cdb, 192, &r);
	(void)rbuf_take(&r, 3);
	(void)rbuf_take(&r, rbuf_u8(&r));
	page = rbuf_take(&r, 3);
	p->caches = !r.err && (page[0] & 0x3f) == SCSI_CACHING_PAGE &&
	    (page[2] & 4) != 0;
	return result;
}

static enum pr_result
send_action(struct path *p, enum pr_action action, uint64_t key, uint64_t other)
{
	/* A preemption also aborts the victim's commands, except on LIO. */
	static const struct {
		uint8_t scsi, nvme_opcode, nvme_action;
	} codes[] = { [PR_REGISTER] = { 0, NVME_REGISTER, 0 },
		[PR_RESERVE] = { 1, NVME_ACQUIRE, 0 },
		[PR_PREEMPT] = { SCSI_PREEMPT_AND_ABORT, NVME_ACQUIRE, 2 },
		[PR_CLEAR] = { 3, NVME_RELEASE, 1 } };
	const enum pr_type type = action == PR_RESERVE ? PR_ALL_REGISTRANTS :
	    action == PR_PREEMPT		       ? p->type :
							 PR_NONE;
	/* The last registration decides that for all keys of the disk. */
	const bool persist = action == PR_REGISTER && !p->no_persistence;
	uint64_t scsi[3] = { htobe64(key), htobe64(other) };
	uint64_t nvme[2] = { htole64(key), htole64(other) };
	uint8_t cdb[12] = { SCSI_OUT, codes[action].scsi };
	unsigned len = sizeof(scsi);
	struct nvme_passthru_cmd c = { .opcode = codes[action].nvme_opcode,
		.addr = (uintptr_t)nvme,
		.data_len = action == PR_CLEAR ? 8 : 16,
		.cdw10 = codes[action].nvme_action };

	p->declined = false;
	if (type == PR_OTHER) {
		strlcpy(p->error, "a foreign type of reservation",
		    sizeof(p->error));
		return PR_FAILED;
	}
	if (p->nsid == 0 && action == PR_PREEMPT) {
		if (p->removal == REMOVAL_UNKNOWN)
			p->removal = choose_removal(p);
		if (p->removal == REMOVAL_UNKNOWN)
			return PR_FAILED;
		if (p->removal == REMOVAL_PLAIN)
			cdb[1] = SCSI_PREEMPT;
	}
	if (p->nsid == 0) {
		cdb[2] = scsi_types[type];
		((uint8_t *)scsi)[20] = persist;
		return send_scsi(p, cdb, scsi, &len);
	}
	if (action == PR_REGISTER && key != 0)
		c.cdw10 = 2; /* replace */
	c.cdw10 |= (uint32_t)nvme_types[type] << 8 | (persist ? 3U << 30 : 0);
	return send_nvme(p, &c);
}

enum pr_result
pr_send(struct path *p, enum pr_action action, uint64_t key, uint64_t other)
{
	enum pr_result result = send_action(p, action, key, other);

	if (result != PR_UNSUPPORTED || action != PR_REGISTER ||
	    p->no_persistence)
		return result;
	/* Some disks cannot keep keys through a power failure. */
	p->no_persistence = true;
	result = send_action(p, action, key, other);
	p->no_persistence = result == PR_DONE || result == PR_CONFLICT;
	return result;
}
