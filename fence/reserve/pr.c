/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Persistent reservations by pass-through.  The kernel's IOC_PR calls cannot
 * list keys before Linux 6.19, their results differ between drivers and
 * versions, and on a multipath map they use paths that are down.
 */

#include <sys/ioctl.h>

#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>
#include <stdarg.h>
#include <stdio.h>

#include "reserve.h"

enum {
	TIMEOUT_MS = 20000,
	ATTENTIONS_MAX = 16,
	SCSI_IN = 0x5e,
	SCSI_OUT = 0x5f,
	SCSI_READ_KEYS = 0,
	SCSI_READ_RESERVATION = 1,
	SCSI_CONFLICT = 0x18,
	SENSE_ILLEGAL_REQUEST = 5,
	SENSE_UNIT_ATTENTION = 6,
	NVME_REGISTER = 0x0d,
	NVME_REPORT = 0x0e,
	NVME_ACQUIRE = 0x11,
	NVME_RELEASE = 0x15,
	NVME_BAD_OPCODE = 0x01,
	NVME_BAD_FIELD = 0x02,
	NVME_BAD_HOST_ID = 0x18,
	NVME_CONFLICT = 0x83
};

/* The codes of each enum pr_type. */
static const uint8_t scsi_types[] = { 0, 5, 7 }, nvme_types[] = { 0, 3, 5 };

bool
disk_fail(const struct disk *d, const char *fmt, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	(void)fprintf(stderr, "%s: %s\n", d->name, text);
	return false;
}

static enum pr_result
judge_errno(void)
{
	return errno == ENOTTY || errno == EINVAL ? PR_UNSUPPORTED : PR_FAILED;
}

/* Returns the number of bytes transferred in len. */
static enum pr_result
send_scsi(int fd, uint8_t cdb[10], void *data, unsigned *len)
{
	/* A disk reports a change of its keys by refusing the next command. */
	for (unsigned i = 0; i < ATTENTIONS_MAX; i++) {
		uint8_t sense[32] = { 0 }, key;
		sg_io_hdr_t h = { .interface_id = 'S',
			.dxfer_direction = cdb[0] == SCSI_IN ?
			    SG_DXFER_FROM_DEV :
			    SG_DXFER_TO_DEV,
			.cmd_len = 10,
			.cmdp = cdb,
			.dxferp = data,
			.dxfer_len = *len,
			.sbp = sense,
			.mx_sb_len = sizeof(sense),
			.timeout = TIMEOUT_MS };

		cdb[7] = (uint8_t)(*len >> 8);
		cdb[8] = (uint8_t)*len;
		if (ioctl(fd, SG_IO, &h) == -1)
			return judge_errno();
		if ((h.info & SG_INFO_OK_MASK) == SG_INFO_OK) {
			*len -= MIN((unsigned)h.resid, *len);
			return PR_DONE;
		}
		if (h.status == SCSI_CONFLICT)
			return PR_CONFLICT;
		key = sense[(sense[0] & 0x7f) >= 0x72 ? 1 : 2] & 0x0f;
		if (key != SENSE_UNIT_ATTENTION)
			return key == SENSE_ILLEGAL_REQUEST ? PR_UNSUPPORTED :
							      PR_FAILED;
	}
	return PR_FAILED;
}

static enum pr_result
send_nvme(int fd, struct nvme_passthru_cmd *c)
{
	int status;

	c->timeout_ms = TIMEOUT_MS;
	status = ioctl(fd, NVME_IOCTL_IO_CMD, c);
	if (status <= 0)
		return status == 0 ? PR_DONE : judge_errno();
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

/* Returns the length of the list in size.  A part of a list proves nothing. */
static enum pr_result
ask_scsi(int fd, uint8_t action, uint64_t list[1 + DISK_KEYS_MAX],
    uint32_t *size)
{
	uint8_t cdb[10] = { SCSI_IN, action };
	unsigned len = 8 * (1 + DISK_KEYS_MAX);
	enum pr_result result;

	memset(list, 0xff, len);
	result = send_scsi(fd, cdb, list, &len);
	*size = (uint32_t)be64toh(list[0]);
	return result == PR_DONE && (len < 8 || *size > len - 8) ? PR_FAILED :
								   result;
}

static enum pr_result
read_scsi(struct disk *d, int fd)
{
	uint64_t list[1 + DISK_KEYS_MAX];
	uint32_t size;
	enum pr_result result = ask_scsi(fd, SCSI_READ_KEYS, list, &size);

	if (result != PR_DONE)
		return result;
	for (d->nkeys = 0; d->nkeys < size / 8; d->nkeys++)
		d->keys[d->nkeys] = be64toh(list[1 + d->nkeys]);
	result = ask_scsi(fd, SCSI_READ_RESERVATION, list, &size);
	d->type = size < 16 ? PR_NONE :
			      decode_type(scsi_types, ((uint8_t *)list)[21]);
	return result;
}

/* The report has one format for host ids of 128 bits, and one for 64 bits. */
static enum pr_result
read_nvme(struct disk *d, int fd, bool wide)
{
	_Alignas(4096) uint64_t report[4096];
	const uint8_t *head = (const uint8_t *)report;
	const unsigned words = wide ? 8 : 3, key_at = wide ? 1 : 2;
	struct nvme_passthru_cmd c = { .opcode = NVME_REPORT,
		.nsid = d->nsid,
		.addr = (uintptr_t)report,
		.data_len = sizeof(report),
		.cdw10 = sizeof(report) / 4 - 1,
		.cdw11 = wide };
	enum pr_result result;
	unsigned n;

	memset(report, 0xff, sizeof(report));
	result = send_nvme(fd, &c);
	if (result != PR_DONE)
		return result;
	n = head[5] | (unsigned)head[6] << 8;
	if (n > DISK_KEYS_MAX || n >= NITEMS(report) / words)
		return PR_FAILED;
	d->type = decode_type(nvme_types, head[4]);
	for (d->nkeys = 0; d->nkeys < n; d->nkeys++)
		d->keys[d->nkeys] =
		    le64toh(report[(d->nkeys + 1) * words + key_at]);
	return PR_DONE;
}

/* The path that answers becomes the first: a silent one costs a timeout. */
bool
pr_read(struct disk *d)
{
	enum pr_result result = PR_FAILED;

	for (unsigned i = 0; i < d->npaths && result != PR_DONE; i++) {
		const int fd = d->paths[i];

		d->paths[i] = d->paths[0];
		d->paths[0] = fd;
		result =
		    d->nsid == 0 ? read_scsi(d, fd) : read_nvme(d, fd, true);
		if (d->nsid != 0 && result == PR_UNSUPPORTED)
			result = read_nvme(d, fd, false);
	}
	if (result == PR_UNSUPPORTED)
		return disk_fail(d,
		    "the disk has no persistent reservations: enable them on "
		    "the array, or use another fence device");
	return result == PR_DONE ||
	    disk_fail(d,
		"the disk does not list its keys: check its paths and dmesg");
}

static enum pr_result
send_action(const struct disk *d, int fd, enum pr_action action, uint64_t key,
    uint64_t other)
{
	/* A preemption also aborts the victim's commands. */
	static const struct {
		uint8_t scsi, nvme_opcode, nvme_action;
	} codes[] = { [PR_REGISTER] = { 0, NVME_REGISTER, 0 },
		[PR_RESERVE] = { 1, NVME_ACQUIRE, 0 },
		[PR_PREEMPT] = { 5, NVME_ACQUIRE, 2 },
		[PR_CLEAR] = { 3, NVME_RELEASE, 1 } };
	const enum pr_type type = action == PR_RESERVE ? PR_ALL_REGISTRANTS :
	    action == PR_PREEMPT		       ? d->type :
							 PR_NONE;
	const bool persist = action == PR_REGISTER && !d->forgets;
	uint64_t scsi[3] = { htobe64(key), htobe64(other) };
	uint64_t nvme[2] = { htole64(key), htole64(other) };
	uint8_t cdb[10] = { SCSI_OUT, codes[action].scsi };
	unsigned len = sizeof(scsi);
	struct nvme_passthru_cmd c = { .opcode = codes[action].nvme_opcode,
		.nsid = d->nsid,
		.addr = (uintptr_t)nvme,
		.data_len = action == PR_CLEAR ? 8 : 16,
		.cdw10 = codes[action].nvme_action };

	if (type == PR_OTHER)
		return PR_FAILED;
	if (d->nsid == 0) {
		cdb[2] = scsi_types[type];
		((uint8_t *)scsi)[20] = persist;
		return send_scsi(fd, cdb, scsi, &len);
	}
	if (action == PR_REGISTER && key != 0)
		c.cdw10 = 2; /* replace */
	c.cdw10 |= (uint32_t)nvme_types[type] << 8 | (persist ? 3U << 30 : 0);
	return send_nvme(fd, &c);
}

enum pr_result
pr_send(struct disk *d, unsigned path, enum pr_action action, uint64_t key,
    uint64_t other)
{
	enum pr_result result =
	    send_action(d, d->paths[path], action, key, other);

	if (result != PR_UNSUPPORTED || action != PR_REGISTER || d->forgets)
		return result;
	/* Some disks cannot keep keys through a power failure. */
	d->forgets = true;
	result = send_action(d, d->paths[path], action, key, other);
	d->forgets = result == PR_DONE || result == PR_CONFLICT;
	return result;
}
