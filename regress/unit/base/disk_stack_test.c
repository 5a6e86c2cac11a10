/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, on an imitation of sysfs, that partitions, device-mapper tables, md
 * arrays and multipath maps are resolved to their disks.
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <atf-c.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "host/disk_stack.h"

enum {
	SDA = 1,
	SDA1,
	SDB,
	SDC,
	SDD,
	VDA,
	VDB,
	MAP,
	MAP1,
	EMPTY,
	LV,
	MD,
	GONE
};

static void
make_folder(const char *dir, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	ATF_REQUIRE(mkdir(path, 0755) == 0);
}

/* Makes block/NAME with one attribute, which may be in a folder. */
static void
make_device(unsigned number, const char *name, const char *folder,
    const char *attribute, const char *value)
{
	char dir[64], path[128];

	make_folder("block", name);
	snprintf(dir, sizeof(dir), "block/%s", name);
	if (strchr(name, '/') == NULL)
		make_folder(dir, "slaves");
	if (folder[0] != '\0')
		make_folder(dir, folder);
	snprintf(path, sizeof(path), "%s/%s/%s", dir, folder, attribute);
	atf_utils_create_file(path, "%s\n", value);
	snprintf(dir, sizeof(dir), "../../block/%s", name);
	snprintf(path, sizeof(path), "dev/block/8:%u", number);
	ATF_REQUIRE(symlink(dir, path) == 0);
}

static void
add_slave(const char *name, unsigned number)
{
	char target[64], path[64];

	snprintf(target, sizeof(target), "../../../dev/block/8:%u", number);
	snprintf(path, sizeof(path), "block/%s/slaves/%u", name, number);
	ATF_REQUIRE(symlink(target, path) == 0);
}

static void
make_sysfs(void)
{
	make_folder(".", "block");
	make_folder(".", "dev");
	make_folder("dev", "block");
	make_device(SDA, "sda", "device", "wwid", "naa.1");
	make_device(SDA1, "sda/sda1", "", "partition", "1");
	make_device(SDB, "sdb", "device", "wwid", "naa.2");
	make_device(SDC, "sdc", "device", "wwid", "naa.2");
	make_device(SDD, "sdd", "device", "wwid", "naa.3");
	make_device(VDA, "vda", "", "size", "1");
	make_device(VDB, "vdb", "", "size", "1");
	make_device(MAP, "dm-0", "dm", "uuid", "mpath-4");
	add_slave("dm-0", VDA);
	add_slave("dm-0", VDB);
	make_device(MAP1, "dm-1", "dm", "uuid", "part1-mpath-4");
	add_slave("dm-1", MAP);
	make_device(EMPTY, "dm-2", "dm", "uuid", "mpath-5");
	make_device(LV, "dm-3", "dm", "uuid", "LVM-x");
	add_slave("dm-3", SDA1);
	add_slave("dm-3", MAP1);
	make_device(MD, "md0", "md", "level", "raid1");
	add_slave("md0", SDB);
	add_slave("md0", SDD);
}

/* Expects the volume's disk that a and b both lack; "" for none. */
static void
expect_extra(const char *name, unsigned volume, unsigned a, unsigned b)
{
	struct disk_stack s[3] = { 0 };
	const struct disk_stack *const others[] = { &s[1], &s[2] };
	const unsigned numbers[] = { volume, a, b };
	const struct stack_disk *d;

	for (size_t i = 0; i < NITEMS(s); i++) {
		s[i].sysfs = ".";
		ATF_CHECK(disk_stack_add(&s[i], makedev(8, numbers[i])));
	}
	d = disk_stack_find_extra(&s[0], others, NITEMS(others));
	ATF_CHECK_STREQ(name, d == NULL ? "" : d->name);
	for (size_t i = 0; i < NITEMS(s); i++)
		disk_stack_free(&s[i]);
}

ATF_TC_WITHOUT_HEAD(layers);
ATF_TC_BODY(layers, tc)
{
	make_sysfs();
	expect_extra("", SDA1, SDA, SDA);
	expect_extra("", SDA, SDA1, SDA1);
	expect_extra("sda", SDA1, SDB, MAP);
	expect_extra("", SDB, SDC, SDC);
	expect_extra("vda", VDA, VDB, VDB);
	expect_extra("", MAP1, VDA, VDA);
	expect_extra("", MAP1, VDB, VDB);
	expect_extra("", VDB, MAP, MAP);
	expect_extra("", LV, SDA, MAP);
	expect_extra("sda", LV, MAP, MAP);
	expect_extra("sdd", MD, SDC, SDA);
	expect_extra("", MD, SDC, SDD);
}

ATF_TC_WITHOUT_HEAD(unknown);
ATF_TC_BODY(unknown, tc)
{
	const dev_t devices[] = { 0, makedev(8, EMPTY), makedev(8, GONE) };

	make_sysfs();
	for (size_t i = 0; i < NITEMS(devices); i++) {
		struct disk_stack s = { .sysfs = "." };

		ATF_CHECK(!disk_stack_add(&s, devices[i]));
		ATF_CHECK(s.partial && s.n == 0);
		disk_stack_free(&s);
	}
	ATF_CHECK_EQ(0, disk_stack_device("block/sda/device/wwid"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, layers);
	ATF_TP_ADD_TC(tp, unknown);
	return atf_no_error();
}
