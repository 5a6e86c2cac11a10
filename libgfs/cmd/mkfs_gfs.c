/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mkfs.gfs(8).  Nothing is written before the volume is known to fit.  The old
 * signatures go first and the superblock comes last, each with a flush; so a
 * power failure leaves no volume, or a complete one.
 */

#include <err.h>
#include <errno.h>
#include <stdio.h>

#include "ipc/writes.h"
#include "libgfs/tools/sb_text.h"
#include "mkfs_opts.h"
#include "mkfs_probe.h"
#include "process/std_fds.h"

#define DISCARD_STEP ((uint64_t)1 << 30)
#define STRIPE_MAX   (1ul << 28)

static char why[GUARD_WHY];

static int
choose_block_size(struct mkfs *m, struct dev *dev, const struct probe *p)
{
	if (m->sb.bsize == 0)
		m->sb.bsize = OD_BSIZE_MAX;
	while (1u << m->sb.bshift < m->sb.bsize)
		m->sb.bshift++;
	if (m->sb.bsize < dev_sector(dev)) {
		snprintf(why, sizeof(why),
		    "its sectors of %u bytes are larger than blocks of %u",
		    dev_sector(dev), m->sb.bsize);
		return EINVAL;
	}
	if (m->sb.bsize < p->physical_sector)
		warnx("blocks of %u bytes are slow on a disk with physical "
		      "sectors of %lu",
		    m->sb.bsize, p->physical_sector);
	return 0;
}

static int
choose_stripe(struct mkfs_opts *o, const struct probe *p)
{
	uint32_t bsize = o->m.sb.bsize;

	if (!o->align)
		return 0;
	if (o->unit % bsize != 0) {
		snprintf(why, sizeof(why),
		    "sunit must be a multiple of the block size, %u", bsize);
		return EINVAL;
	}
	/* Some devices report nonsense. */
	if (o->unit == 0 && p->minimum_io > p->physical_sector &&
	    p->minimum_io % bsize == 0 && p->optimal_io != 0 &&
	    p->optimal_io % p->minimum_io == 0 && p->optimal_io <= STRIPE_MAX) {
		o->unit = p->minimum_io;
		o->width = p->optimal_io;
	}
	o->m.unit = o->unit / bsize;
	o->m.width = o->width / bsize;
	return 0;
}

static int
plan_volume(struct mkfs_opts *o, struct dev *dev, const struct probe *p)
{
	struct mkfs *m = &o->m;
	uint64_t blocks;
	int error = choose_block_size(m, dev, p);

	if (error != 0 || (error = choose_stripe(o, p)) != 0)
		return error;
	blocks = dev_size(dev) / m->sb.bsize;
	if (m->blocks > blocks) {
		snprintf(why, sizeof(why),
		    "it has only %llu blocks of %u bytes",
		    (unsigned long long)blocks, m->sb.bsize);
		return ENOSPC;
	}
	if (m->blocks == 0)
		m->blocks = blocks;
	if (m->journal_bytes == 0)
		m->journal_bytes = mkfs_journal_bytes(m);
	error = m->journals * m->journal_bytes > m->blocks / 2 * m->sb.bsize ?
	    ENOSPC :
	    mkfs_plan(m);
	if (error == ENOSPC)
		snprintf(why, sizeof(why),
		    "%llu MB are too small: %u journal%s of %llu MB may take half "
		    "of a volume, and each needs a file of %llu MB; use a larger "
		    "device, or a smaller -j, -J or -c",
		    (unsigned long long)(m->blocks * m->sb.bsize >> 20),
		    m->journals, m->journals == 1 ? "" : "s",
		    (unsigned long long)(m->journal_bytes >> 20),
		    (unsigned long long)(m->quota_bytes >> 20));
	else if (error != 0)
		strlcpy(why, strerror(error), sizeof(why));
	return error;
}

static int
confirm_overwrite(const char *device, const char *contents)
{
	char answer[16];

	fprintf(stderr, "%s holds %s.\nDestroy all data on it? [y/n] ", device,
	    contents);
	if (fgets(answer, sizeof(answer), stdin) == NULL) {
		fputc('\n', stderr);
		answer[0] = '\0';
	}
	answer[strcspn(answer, "\n")] = '\0';
	if (strcasecmp(answer, "y") == 0 || strcasecmp(answer, "yes") == 0)
		return 0;
	strlcpy(why, "nothing was changed; -O overwrites without asking",
	    sizeof(why));
	return ECANCELED;
}

/*
 * The start must stay zero.  A device may refuse, but a discard in doubt could
 * still erase the new volume.
 */
static int
discard_volume(struct dev *dev, uint64_t end)
{
	int error = 0;

	for (uint64_t at = 1 << 20; error == 0 && at < end; at += DISCARD_STEP)
		error =
		    dev_discard(dev, at, (size_t)MIN(end - at, DISCARD_STEP));
	if (write_is_over(error))
		return 0;
	warnx("a discard failed, and may still reach the disk: check the paths "
	      "to the disk, and reboot before you try again; -K sends no "
	      "discards");
	return error;
}

static int
write_volume(struct tool *t, struct mkfs_opts *o, struct guard *g)
{
	uint64_t end = o->m.blocks * o->m.sb.bsize;
	struct dev *dev = guard_dev(g);
	int error = guard_begin(g, why, sizeof(why));

	if (error != 0)
		return error;
	error = probe_wipe(o->guard.device, dev);
	if (error == 0 && o->discard)
		error = discard_volume(dev, end);
	if (error == 0)
		error = mkfs_write(&o->m, t->env, dev);
	if (error == 0)
		return guard_end(g, &o->m.sb, why, sizeof(why));
	snprintf(why, sizeof(why),
	    "cannot write the volume, which is unusable: %s",
	    guard_strerror(g, error));
	return error;
}

static void
print_size(const char *label, uint64_t blocks, uint32_t bsize)
{
	printf("%-27s%.2f GB (%llu blocks)\n", label,
	    (double)blocks * bsize / (1 << 30), (unsigned long long)blocks);
}

/* Scripts read these lines of mkfs.gfs2. */
static void
print_result(const struct mkfs_opts *o, uint64_t device_bytes)
{
	const struct mkfs *m = &o->m;
	const struct rindex *last = &m->groups[m->ngroups - 1];

	printf("%-27s%s\n", "Device:", o->guard.device);
	printf("%-27s%u\n", "Block size:", m->sb.bsize);
	print_size("Device size:", device_bytes / m->sb.bsize, m->sb.bsize);
	print_size("Filesystem size:", last->data0 + last->data, m->sb.bsize);
	printf("%-27s%u\n", "Journals:", m->journals);
	printf("%-27s%lluMB\n",
	    "Journal size:", (unsigned long long)(m->journal_bytes >> 20));
	printf("%-27s%zu\n", "Resource groups:", m->ngroups);
	printf("%-27s\"%s\"\n", "Locking protocol:", m->sb.lockproto);
	printf("%-27s\"%s\"\n", "Lock table:", sb_safe_text(m->sb.locktable).s);
	printf("%-27s%s\n", "UUID:", sb_uuid_text(&m->sb).s);
}

static void
print_layout(const struct mkfs *m)
{
	printf("stripe: unit %llu, width %llu blocks\n",
	    (unsigned long long)m->unit, (unsigned long long)m->width);
	for (size_t i = 0; i < m->ngroups; i++)
		printf("group %zu: at %llu, %u bitmap and %u data blocks\n", i,
		    (unsigned long long)m->groups[i].addr, m->groups[i].length,
		    m->groups[i].data);
}

static int
run_mkfs(struct tool *t, void *arg)
{
	struct mkfs_opts *o = arg;
	const char *device = o->guard.device;
	struct probe p;
	struct guard *g;
	int error = guard_open(t, &o->guard, &g, why, sizeof(why));

	if (error == 0 && (error = probe_device(device, guard_dev(g), &p)) != 0)
		snprintf(why, sizeof(why), "cannot read it: %s",
		    strerror(error));
	if (error == 0)
		error = plan_volume(o, guard_dev(g), &p);
	if (error == 0 && o->debug)
		print_layout(&o->m);
	/* The guard would stop all mounts for as long as nobody answers. */
	if (error == 0 && o->confirm && p.contents[0] != '\0') {
		guard_close(g);
		g = NULL;
		error = confirm_overwrite(device, p.contents);
		if (error == 0)
			error = guard_open(t, &o->guard, &g, why, sizeof(why));
	}
	if (error == 0) {
		o->discard &= !p.is_file;
		error = write_volume(t, o, g);
	}
	if (error != 0)
		warnx("%s: %s", device, why);
	else if (!o->quiet)
		print_result(o, dev_size(guard_dev(g)));
	guard_close(g);
	free(o->m.groups);
	return error == 0 ? 0 : MKFS_FAILED;
}

int
main(int argc, char **argv)
{
	struct mkfs_opts o;

	std_fds();
	mkfs_opts_parse(&o, argc, argv);
	return tool_run(run_mkfs, &o, MKFS_FAILED);
}
