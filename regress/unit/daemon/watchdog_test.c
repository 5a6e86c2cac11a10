/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that an unsuitable watchdog is refused, with a remedy.  The parent
 * feeds a suitable one only on the engine's keepalives, kills an engine that
 * sends none, and disarms the watchdog only when nothing can write.
 *
 * The machine is a directory and the device a file: no test opens a real
 * watchdog.  The time is virtual.
 */

#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <unistd.h>

#include <atf-c.h>

#include "ipc/watchdog_rules.h"
#include "ipc/proto.h"
#include "regress/rig/core/fake_loop.h"
#include "selffence/watchdog_feed.h"

#define PATH "/dev/watchdog"

static struct {
	struct watchdog_system system;
	struct watchdog_info info;
	int timeout, least; /* seconds; least is the hardware's minimum */
	unsigned opened, fed, ended;
	int error;
	struct writes_page page;
} t;

static int
fake_open(const char *path)
{
	char name[64];

	t.opened++;
	if (t.error != 0) {
		errno = t.error;
		return -1;
	}
	snprintf(name, sizeof(name), "machine%s", path);
	return open(name, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
}

static int
fake_ioctl(int fd, unsigned long what, void *arg)
{
	switch (what) {
	case WDIOC_GETSUPPORT:
		memcpy(arg, &t.info, sizeof(t.info));
		return 0;
	case WDIOC_SETTIMEOUT:
		t.timeout = MAX(*(int *)arg, t.least);
		return 0;
	case WDIOC_GETTIMEOUT:
		*(int *)arg = t.timeout;
		return 0;
	case WDIOC_KEEPALIVE:
		t.fed++;
		return 0;
	default:
		atf_tc_fail("ioctl %lx", what);
	}
}

static void
put(const char *name, const char *text)
{
	char path[256], *p;
	FILE *f;

	snprintf(path, sizeof(path), "machine%s", name);
	for (p = path; (p = strchr(p + 1, '/')) != NULL;) {
		*p = '\0';
		(void)mkdir(path, 0755);
		*p = '/';
	}
	f = fopen(path, "w");
	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE(fputs(text, f) >= 0);
	ATF_REQUIRE_EQ(0, fclose(f));
}

#define CLASS "/sys/class/watchdog/watchdog0/"

/* Creates a physical server with a suitable watchdog. */
static void
good_machine(void)
{
	memset(&t, 0, sizeof(t));
	t.system = (struct watchdog_system){ .root = "machine",
		.open = fake_open,
		.ioctl = fake_ioctl };
	t.info.options =
	    WDIOF_SETTIMEOUT | WDIOF_MAGICCLOSE | WDIOF_KEEPALIVEPING;
	strlcpy((char *)t.info.identity, "iTCO_wdt", sizeof(t.info.identity));
	put("/dev/null", "");
	put("/proc/cpuinfo", "flags\t: fpu vme sse2\n");
	put("/sys/class/dmi/id/sys_vendor", "Supermicro\n");
	put("/sys/power/state", "\n");
	put(CLASS "identity", "iTCO_wdt\n");
	put(CLASS "nowayout", "0\n");
	put(CLASS "options", "0x8180\n");
	(void)unlink("machine/sys/hypervisor/type");
	(void)unlink("machine/etc/systemd/system.conf");
	(void)rmdir("machine/run/systemd/system");
}

static void
refused(const char *text, const char *fix)
{
	struct watchdog_fault f = { .text = "" };
	uint64_t us = 10000000;

	ATF_CHECK(!watchdog_suitable(&t.system, PATH, &f));
	ATF_CHECK_MSG(strstr(f.text, text) != NULL, "%s", f.text);
	ATF_CHECK_MSG(strstr(f.fix, fix) != NULL, "%s", f.fix);
	/* The device must not be opened, because that arms it. */
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 0, &f));
	ATF_CHECK_EQ(0, t.opened);
	good_machine();
	ATF_CHECK_MSG(watchdog_suitable(&t.system, PATH, &f), "%s", f.text);
}

ATF_TC_WITHOUT_HEAD(unsuitable);
ATF_TC_BODY(unsuitable, tc)
{
	good_machine();
	put("/proc/cpuinfo", "flags\t: fpu hypervisor sse2\n");
	refused("virtual machine", "driver: disk");
	put("/proc/cpuinfo", "vendor_id\t: User Mode Linux\n");
	refused("virtual machine", "driver: disk");
	put("/sys/class/dmi/id/sys_vendor", "QEMU\n");
	refused("virtual machine", "fence_virsh");
	ATF_REQUIRE_EQ(0, unlink("machine/sys/class/dmi/id/sys_vendor"));
	refused("may be a virtual machine", "driver: disk");
	put("/sys/hypervisor/type", "xen\n");
	refused("virtual machine", "driver: disk");
	ATF_REQUIRE_EQ(0, unlink("machine" CLASS "identity"));
	refused("no watchdog", "driver: disk");
	put(CLASS "identity", "Software Watchdog\n");
	refused("timer of the kernel", "driver: disk");
	put(CLASS "options", "0x8080\n");
	refused("disarmed when clusterd is killed", "nowayout=1");
	put("/sys/power/state", "freeze mem disk\n");
	refused("suspended", "systemctl mask sleep.target");
	ATF_REQUIRE_EQ(0, mkdir("machine/run", 0755));
	put("/run/systemd/system/x", "");
	ATF_REQUIRE_EQ(0, unlink("machine/run/systemd/system/x"));
	refused("systemd feeds", "RebootWatchdogSec=off");
}

/* No remedy recommends ipmi_watchdog, and its own refusal names it. */
ATF_TC_WITHOUT_HEAD(ipmi);
ATF_TC_BODY(ipmi, tc)
{
	struct watchdog_fault f;
	uint64_t us = 10000000;

	good_machine();
	put(CLASS "identity", "Software Watchdog\n");
	ATF_CHECK(!watchdog_suitable(&t.system, PATH, &f));
	ATF_CHECK_MSG(strstr(f.fix, "ipmi") == NULL, "%s", f.fix);
	ATF_REQUIRE_EQ(0, unlink("machine" CLASS "identity"));
	ATF_CHECK(!watchdog_suitable(&t.system, PATH, &f));
	ATF_CHECK_MSG(strstr(f.fix, "ipmi") == NULL, "%s", f.fix);
	ATF_CHECK_MATCH("ExecCondition=-modprobe DRIVER.*driver: disk$", f.fix);
	put("/sys/module/ipmi_watchdog/parameters/timeout", "10\n");
	refused("IPMI controller", "unload ipmi_watchdog");
	/* sysfs describes the board's watchdog, but the device is IPMI's. */
	put(CLASS "nowayout", "1\n");
	t.info = (struct watchdog_info){ .identity = "IPMI" };
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 0, &f));
	ATF_CHECK_MSG(strstr(f.text, "IPMI controller") != NULL, "%s", f.text);
}

ATF_TC_WITHOUT_HEAD(made_suitable);
ATF_TC_BODY(made_suitable, tc)
{
	struct watchdog_fault f;

	good_machine();
	put("/run/systemd/system/x", "");
	put("/etc/systemd/system.conf", "[Manager]\nRebootWatchdogSec=off\n");
	ATF_CHECK(watchdog_suitable(&t.system, PATH, &f));
	put("/etc/systemd/system.conf.d/a.conf", "RebootWatchdogSec=5min\n");
	ATF_CHECK(!watchdog_suitable(&t.system, PATH, &f));
	put("/etc/systemd/system.conf.d/a.conf", "RebootWatchdogSec=0\n");
	ATF_CHECK(watchdog_suitable(&t.system, PATH, &f));
	put("/sys/power/state", "mem\n");
	put("/etc/systemd/system/x", "");
	ATF_REQUIRE_EQ(0,
	    symlink("/dev/null", "machine/etc/systemd/system/sleep.target"));
	ATF_CHECK(watchdog_suitable(&t.system, PATH, &f));
	/* With nowayout, killing the parent cannot disarm the watchdog. */
	put(CLASS "options", "0x8080\n");
	put(CLASS "nowayout", "1\n");
	ATF_CHECK(watchdog_suitable(&t.system, PATH, &f));
	ATF_CHECK(watchdog_nowayout(&t.system, PATH));
}

/* Faults that only the open device reveals; it is disarmed again. */
ATF_TC_WITHOUT_HEAD(refused_when_open);
ATF_TC_BODY(refused_when_open, tc)
{
	struct watchdog_fault f;
	uint64_t us = 10000000;
	char last[2] = "";
	int fd;

	good_machine();
	t.least = 5;
	fd = watchdog_arm(&t.system, PATH, &us, 7000000, &f);
	ATF_REQUIRE(fd != -1);
	ATF_CHECK_EQ(10, t.timeout);
	(void)close(fd);
	t.least = 700;
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 7000000, &f));
	ATF_CHECK_MSG(strstr(f.text, "after 700 s") != NULL, "%s", f.text);
	t.least = 0;
	us = 10000000;
	t.info.options |= WDIOF_ALARMONLY;
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 7000000, &f));
	ATF_CHECK_MSG(strstr(f.text, "resets nothing") != NULL, "%s", f.text);
	t.info.options = WDIOF_SETTIMEOUT;
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 7000000, &f));
	fd = open("machine" PATH, O_RDONLY);
	ATF_CHECK_EQ(1, pread(fd, last, 1, 2));
	ATF_CHECK_STREQ("V", last);
	t.error = EBUSY;
	ATF_CHECK_EQ(-1, watchdog_arm(&t.system, PATH, &us, 7000000, &f));
	ATF_CHECK_MSG(strstr(f.fix, "RuntimeWatchdogSec") != NULL, "%s", f.fix);
}

/* Feeding. */

static void
end(const char *why)
{
	t.ended++;
}

static struct conf *
make_conf(unsigned seconds)
{
	struct conf *c = conf_new();

	c->nnodes = 1;
	c->nodes[0].id = 1;
	c->nodes[0].nlevels = c->nodes[0].levels[0].ndevices = 1;
	c->ndevices = 1;
	c->devices = calloc(1, sizeof(*c->devices));
	ATF_REQUIRE(c->devices != NULL);
	c->devices[0].driver = DRIVER_WATCHDOG;
	c->devices[0].timeout_us = seconds * UINT64_C(1000000);
	c->failure_timeout_us = c->stall_timeout_us = 1000;
	return c;
}

static struct watchdog_feed *
begin(unsigned seconds)
{
	struct conf *c = make_conf(seconds);
	struct watchdog_feed *f;

	f = watchdog_feed_new(NULL, &t.system, c, 1, end);
	conf_free(c);
	return f;
}

/* A run longer than 6 s / 16 includes a check of the feeder. */
static void
run_for(uint64_t us)
{
	uint64_t until = clock_boot_us() + us;
	unsigned ended = t.ended;

	while (t.ended == ended && fake_loop_fire(until))
		;
	if (t.ended == ended)
		fake_loop_skip(until - clock_boot_us());
}

static void
keepalive(struct watchdog_feed *f, uint64_t lease, uint64_t clean)
{
	struct msg m = { .type = M_FEED, .fd = -1 };
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u64(&w, lease);
	wbuf_u64(&w, clean);
	m.data = w.data;
	m.len = w.len;
	ATF_CHECK(watchdog_feed_message(f, &m));
	wbuf_free(&w);
}

static off_t
written(void)
{
	struct stat st;

	return stat("machine" PATH, &st) == 0 ? st.st_size : -1;
}

/* This replaces ipc.c: the feeder only polls the engine's channel. */
struct ipc {
	int fd;
};

int
ipc_fd(const struct ipc *ipc)
{
	return ipc->fd;
}

ATF_TC_WITHOUT_HEAD(fed_on_keepalives);
ATF_TC_BODY(fed_on_keepalives, tc)
{
	uint64_t long_ago = 1, far = clock_boot_us() + UINT64_C(3600000000);
	struct msg ready = { .type = M_READY, .fd = -1 };
	struct watchdog_feed *f;
	struct ipc channel, *ipc = &channel;
	unsigned fed;
	int pair[2];

	good_machine();
	f = begin(6);
	ATF_REQUIRE(watchdog_feed_ready(f, &t.page, true));
	ATF_CHECK_EQ(6000000, watchdog_feed_timeout(f));
	ATF_CHECK_EQ(1, atomic_load(&t.page.armed));
	ATF_CHECK_EQ(1, t.fed);
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	channel.fd = pair[0];
	watchdog_feed_begin(f, &ipc);
	/* An engine that has sent nothing uses no resources yet. */
	run_for(400000);
	ATF_CHECK(t.fed > 1);
	/* An unread first message may mean that the engine has started. */
	ATF_REQUIRE_EQ(1, send(pair[1], "", 1, 0));
	fed = t.fed;
	run_for(500000);
	ATF_CHECK_EQ(fed, t.fed);
	ATF_CHECK(!watchdog_feed_message(f, &ready));
	keepalive(f, far, 0);
	run_for(500000);
	ATF_CHECK(t.fed > fed);
	keepalive(f, long_ago, 0);
	fed = t.fed;
	run_for(10000000);
	ATF_CHECK_EQ(fed, t.fed);
	ATF_CHECK_EQ(1, t.ended);
	/* Feeding resumes only when all has stopped, with no write pending. */
	watchdog_feed_ended(f);
	run_for(500000);
	ATF_CHECK_EQ(fed, t.fed);
	watchdog_feed_over(f, true);
	run_for(500000);
	ATF_CHECK(t.fed > fed);
	watchdog_feed_free(f, &t.page);
	ATF_CHECK_EQ(1, written());
	ATF_CHECK_EQ(0, atomic_load(&t.page.armed));
}

/*
 * The watchdog stays armed after the parent exits; the next parent does not
 * feed it.
 */
ATF_TC_WITHOUT_HEAD(not_disarmed);
ATF_TC_BODY(not_disarmed, tc)
{
	struct watchdog_feed *f;

	good_machine();
	f = begin(6);
	ATF_REQUIRE(watchdog_feed_ready(f, &t.page, true));
	watchdog_feed_begin(f, NULL);
	watchdog_feed_ended(f);
	watchdog_feed_over(f, false);
	watchdog_feed_free(f, &t.page);
	ATF_CHECK_EQ(0, written());
	ATF_CHECK_EQ(1, atomic_load(&t.page.armed));
	t.opened = 0;
	f = begin(6);
	ATF_CHECK(!watchdog_feed_ready(f, &t.page, false));
	ATF_CHECK_EQ(0, t.opened);
	ATF_CHECK(watchdog_feed_ready(f, &t.page, true));
	ATF_CHECK_EQ(1, t.opened);
	watchdog_feed_free(f, &t.page);
}

/* watchdog_feed.4: a node starts with a pending file, then reverts it. */
ATF_TC_WITHOUT_HEAD(other_configuration);
ATF_TC_BODY(other_configuration, tc)
{
	struct conf *none = conf_new(), *longer = make_conf(8);
	struct watchdog_feed *f;
	unsigned nowayout;

	for (nowayout = 0; nowayout < 2; nowayout++) {
		good_machine();
		put(CLASS "nowayout", nowayout ? "1\n" : "0\n");
		f = begin(6);
		ATF_REQUIRE(watchdog_feed_ready(f, &t.page, true));
		watchdog_feed_conf(f, &t.page, none, 1);
		ATF_CHECK_EQ(nowayout ? 6000000 : 0, watchdog_feed_timeout(f));
		t.error = EBUSY;
		watchdog_feed_conf(f, &t.page, longer, 1);
		ATF_CHECK(watchdog_feed_ready(f, &t.page, true));
		ATF_CHECK_EQ(nowayout ? 6000000 : 0, watchdog_feed_timeout(f));
		watchdog_feed_free(f, &t.page);
	}
	conf_free(none);
	conf_free(longer);
}

/* watchdog_feed.3 */
ATF_TC_WITHOUT_HEAD(starved);
ATF_TC_BODY(starved, tc)
{
	uint64_t far = clock_boot_us() + UINT64_C(3600000000);
	struct watchdog_feed *f;

	good_machine();
	f = begin(6);
	ATF_REQUIRE(watchdog_feed_ready(f, &t.page, true));
	ATF_CHECK_EQ(1, t.fed);
	watchdog_feed_begin(f, NULL);
	watchdog_feed_starve(f);
	keepalive(f, far, far);
	run_for(500000);
	ATF_CHECK_EQ(1, t.fed);
	watchdog_feed_ended(f);
	watchdog_feed_over(f, true);
	run_for(500000);
	ATF_CHECK_EQ(1, t.fed);
	watchdog_feed_free(f, &t.page);
	ATF_CHECK_EQ(0, written());
	ATF_CHECK_EQ(1, atomic_load(&t.page.armed));
}

/* watchdog_feed.2: an engine whose channel has closed gets no keepalive. */
ATF_TC_WITHOUT_HEAD(channel_closed);
ATF_TC_BODY(channel_closed, tc)
{
	struct ipc *closed = NULL;
	struct watchdog_feed *f;

	good_machine();
	f = begin(6);
	ATF_REQUIRE(watchdog_feed_ready(f, &t.page, true));
	watchdog_feed_begin(f, &closed);
	run_for(500000);
	ATF_CHECK_EQ(1, t.fed);
	watchdog_feed_free(f, &t.page);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, unsuitable);
	ATF_TP_ADD_TC(tp, ipmi);
	ATF_TP_ADD_TC(tp, made_suitable);
	ATF_TP_ADD_TC(tp, refused_when_open);
	ATF_TP_ADD_TC(tp, fed_on_keepalives);
	ATF_TP_ADD_TC(tp, not_disarmed);
	ATF_TP_ADD_TC(tp, starved);
	ATF_TP_ADD_TC(tp, channel_closed);
	ATF_TP_ADD_TC(tp, other_configuration);
	return atf_no_error();
}
