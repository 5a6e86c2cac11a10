/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, on an imitation of sysfs, which timeouts of iSCSI and NVMe are
 * reported, and that the commands of each remedy end the report.
 */

#include <sys/sysmacros.h>

#include <atf-c.h>
#include <fcntl.h>

#include "host/disk_queue.h"
#include "regress/rig/sh.h"

#define RECOVERY    "class/iscsi_session/session3/recovery_tmo"
#define DISK	    "class/scsi_disk/2:0:0:1"
#define CACHE_FIRST "^first turn off any array cache without a battery; "

static char cause[QUEUE_CAUSE];

static void
run_shell(const char *line)
{
	ATF_REQUIRE_MSG(sh_status(NULL, 0, "set -e; %s", line) == 0, "%s",
	    line);
}

/* The volume is on the device 8:0; "" expects no report. */
static void
expect_after(const char *line, const char *text)
{
	run_shell(line);
	ATF_CHECK_EQ(text[0] != '\0',
	    disk_queue_find_limit(".", makedev(8, 0), cause));
	ATF_CHECK_MSG(strstr(cause, text) != NULL, "%s: %s", line, cause);
}

static void
follow_remedy(void)
{
	char remedy[QUEUE_REMEDY];

	disk_queue_advise(cause, remedy);
	atf_utils_create_file("remedy", "%s\n", remedy);
	ATF_CHECK_MATCH(CACHE_FIRST, remedy);
	expect_after("{ echo 'systemctl() { :; }'; "
		     "sed 's/.*; run: //; s|/sys/||g' remedy; } | sh -e",
	    "");
}

static void
make_iscsi(void)
{
	run_shell("d=$PWD/session3/target/2:0:0:1; "
		  "mkdir -p dev/block class $d/scsi_disk/2:0:0:1 "
		  "$d/block/sda/slaves session3/iscsi_session/session3; "
		  "ln -s $d/scsi_disk ../session3/iscsi_session class; "
		  "ln -s $d/block/sda .; ln -s $d sda/device; "
		  "ln -s ../../sda dev/block/8:0");
	run_shell("echo 30 >sda/device/timeout; echo 5 >" DISK "/max_retries");
	expect_after("echo 120 >" RECOVERY,
	    "iSCSI session3 of disk 2:0:0:1 gives up after 120 s");
}

ATF_TC_WITHOUT_HEAD(iscsi);
ATF_TC_BODY(iscsi, tc)
{
	make_iscsi();
	follow_remedy();
	expect_after("echo 0 >" RECOVERY, "0 s (recovery_tmo)");
	expect_after("echo 3599 >" RECOVERY, "3599 s");
	expect_after("echo 3600 >" RECOVERY, "");
	expect_after("echo off >" RECOVERY "; echo 5 >" DISK "/max_retries",
	    "180 s (max_retries)");
	follow_remedy();
	expect_after("rm " DISK "/max_retries", "");
	/* Other SCSI disks have no session. */
	expect_after("echo 5 >" DISK "/max_retries; rm " RECOVERY, "");
}

ATF_TC_WITHOUT_HEAD(layers);
ATF_TC_BODY(layers, tc)
{
	make_iscsi();
	expect_after("mkdir sda/1; : >sda/1/partition; "
		     "ln -sfn ../../sda/1 dev/block/8:0",
	    "120 s");
	expect_after("mkdir -p dm/dm dm/slaves; ln -s ../../sda dm/slaves; "
		     "echo LVM-x >dm/dm/uuid; ln -sfn ../../dm dev/block/8:0",
	    "120 s");
	expect_after("echo mpath-x >dm/dm/uuid", "");
}

ATF_TC_WITHOUT_HEAD(nvme);
ATF_TC_BODY(nvme, tc)
{
	expect_after("mkdir -p dev/block/8:0/slaves class/nvme/nvme0; "
		     "ln -s $PWD/class/nvme/nvme0 dev/block/8:0/device",
	    "");
	expect_after("cd class/nvme/nvme0; echo 600 >ctrl_loss_tmo; "
		     "echo off >fast_io_fail_tmo",
	    "NVMe controller nvme0 gives up after 600 s");
	follow_remedy();
	/* Native multipath. */
	expect_after("ln -sfn $PWD/class/nvme dev/block/8:0/device; "
		     "cd class/nvme; cp -r nvme0 nvme1; "
		     "echo 5 >nvme1/fast_io_fail_tmo",
	    "nvme1 gives up after 5 s");
	follow_remedy();
}

/* The mount that words a cause has no privileges, but root types the remedy. */
ATF_TC_WITHOUT_HEAD(texts);
ATF_TC_BODY(texts, tc)
{
	char remedy[QUEUE_REMEDY];

	disk_queue_advise("map dm-0 lacks queue_if_no_path", remedy);
	ATF_CHECK(strstr(remedy, "no_path_retry queue") != NULL);
	ATF_CHECK_MATCH(CACHE_FIRST, remedy);
	disk_queue_advise("iSCSI session123456 of disk 123456:0:0:16383$(id)",
	    remedy);
	ATF_CHECK(strchr(remedy, '$') == NULL);
	ATF_CHECK(strstr(remedy, "clusterd-admin(7)") != NULL);
}

ATF_TC(debian_unit);
ATF_TC_HEAD(debian_unit, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(debian_unit, tc)
{
	static const char longest[] =
	    "iSCSI session123456 of disk 123456:0:0:16383";
	char with[QUEUE_REMEDY], without[QUEUE_REMEDY];
	const int root = open("/", O_RDONLY | O_CLOEXEC);

	run_shell(
	    "mkdir -p lib/systemd/system; : >lib/systemd/system/open-iscsi.service");
	ATF_REQUIRE(root != -1 && chroot(".") == 0);
	disk_queue_advise(longest, with);
	ATF_REQUIRE(chroot("lib") == 0);
	disk_queue_advise(longest, without);
	ATF_REQUIRE(fchdir(root) == 0 && chroot(".") == 0);
	ATF_CHECK_MATCH("; systemctl start open-iscsi; # .*admin.7.$", with);
	ATF_CHECK_MATCH("max_retries; # .*admin.7.$", without);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, debian_unit);
	ATF_TP_ADD_TC(tp, iscsi);
	ATF_TP_ADD_TC(tp, layers);
	ATF_TP_ADD_TC(tp, nvme);
	ATF_TP_ADD_TC(tp, texts);
	return atf_no_error();
}
