/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A watchdog proves a reset only if it fires when everything else hangs.  These
 * do not:
 * - a virtual machine, which may be paused with its watchdog and resume later;
 * - a machine that can be suspended;
 * - a software timer, which hangs with the kernel;
 * - a driver with neither MAGICCLOSE nor nowayout, which is disarmed when the
 *   parent is killed;
 * - a watchdog that systemd feeds during shutdown.
 */

#include <sys/ioctl.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "ipc/watchdog_rules.h"
#include "base/log.h"
#include "host/machine.h"
#include "config/conf_finding.h"
#include "watchdog.h"

#define DEFAULT_PATH "/dev/watchdog"
#define CLASS	     "/sys/class/watchdog/"

static int
real_open(const char *path)
{
	return open(path, O_WRONLY | O_CLOEXEC);
}

static int
real_ioctl(int fd, unsigned long what, void *arg)
{
	return ioctl(fd, what, arg);
}

const char *
watchdog_path(const struct conf_device *d)
{
	return d->path[0] != '\0' ? d->path : DEFAULT_PATH;
}

static bool PRINTF_LIKE(3, 4)
    set_fault(struct watchdog_fault *f, const char *fix, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(f->text, sizeof(f->text), fmt, ap);
	va_end(ap);
	strlcpy(f->fix, fix, sizeof(f->fix));
	return false;
}

/* Checks of the machine. */

/* Reads a file as a string; false if it does not exist. */
static bool
read_text(const struct watchdog_system *s, const char *name, char *text,
    size_t size)
{
	char path[PATH_MAX];
	size_t len;
	FILE *f;

	snprintf(path, sizeof(path), "%s%s", s->root, name);
	text[0] = '\0';
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	len = fread(text, 1, size - 1, f);
	(void)fclose(f);
	text[len] = '\0';
	return true;
}

static bool
has_text(const struct watchdog_system *s, const char *file, const char *verdict)
{
	char text[8192];

	return read_text(s, file, text, sizeof(text)) &&
	    strstr(text, verdict) != NULL;
}

/* A machine without a DMI vendor may be virtual too. */
static bool
is_virtual(const struct watchdog_system *s)
{
	char text[256];

	return machine_is_virtual(s->root) ||
	    !read_text(s, "/sys/class/dmi/id/sys_vendor", text, sizeof(text));
}

/* Whether the machine can suspend: it supports that, and it is not masked. */
static bool
can_suspend(const struct watchdog_system *s)
{
	char text[256], path[PATH_MAX];
	ssize_t n;

	if (!read_text(s, "/sys/power/state", text, sizeof(text)) ||
	    text[strspn(text, " \n")] == '\0')
		return false;
	snprintf(path, sizeof(path), "%s/etc/systemd/system/sleep.target",
	    s->root);
	n = readlink(path, text, sizeof(text) - 1);
	return n != 9 || memcmp(text, "/dev/null", 9) != 0;
}

/* 1 if the file's last setting is off, 0 if on, -1 if it has none. */
static int
read_reboot_off(const char *path)
{
	static const char key[] = "RebootWatchdogSec=";
	char line[512];
	FILE *f = fopen(path, "re");
	int off = -1;

	if (f == NULL)
		return -1;
	while (fgets(line, sizeof(line), f) != NULL) {
		line[strcspn(line, " \t\r\n")] = '\0';
		if (strncmp(line, key, sizeof(key) - 1) == 0)
			off = strcmp(line + sizeof(key) - 1, "0") == 0 ||
			    strcmp(line + sizeof(key) - 1, "off") == 0;
	}
	(void)fclose(f);
	return off;
}

/* All files must agree, since their precedence depends on their names. */
static bool
systemd_feeds(const struct watchdog_system *s)
{
	static const char *const files[] = { "/etc/systemd/system.conf",
		"/*/systemd/system.conf.d/*.conf",
		"/usr/lib/systemd/system.conf.d/*.conf" };
	char path[PATH_MAX];
	bool off = false;
	size_t i, k;
	glob_t g;
	int one;

	snprintf(path, sizeof(path), "%s/run/systemd/system", s->root);
	if (access(path, F_OK) == -1)
		return false;
	for (i = 0; i < NITEMS(files); i++) {
		snprintf(path, sizeof(path), "%s%s", s->root, files[i]);
		if (glob(path, 0, NULL, &g) != 0)
			continue;
		for (k = 0; k < g.gl_pathc; k++) {
			one = read_reboot_off(g.gl_pathv[k]);
			off |= one == 1;
			if (one == 0)
				break;
		}
		one = k < g.gl_pathc;
		globfree(&g);
		if (one != 0)
			return true;
	}
	return !off;
}

/* Reads a sysfs attribute of the device; /dev/watchdog is watchdog0. */
static bool
read_attr(const struct watchdog_system *s, const char *path, const char *name,
    char *text, size_t size)
{
	char file[PATH_MAX], real[PATH_MAX];
	const char *base;
	int n;

	snprintf(file, sizeof(file), "%s%s", s->root, path);
	if (realpath(file, real) == NULL)
		strlcpy(real, path, sizeof(real));
	base = strrchr(real, '/');
	base = base == NULL ? real : base + 1;
	n = snprintf(file, sizeof(file), CLASS "%s%s/%s", base,
	    strcmp(base, "watchdog") == 0 ? "0" : "", name);
	return n > 0 && (size_t)n < sizeof(file) &&
	    read_text(s, file, text, size);
}

static bool
is_software(const char *identity)
{
	return strstr(identity, "Software") != NULL ||
	    strstr(identity, "softdog") != NULL;
}

bool
watchdog_nowayout(const struct watchdog_system *s, const char *path)
{
	char text[64];

	return read_attr(s, path, "nowayout", text, sizeof(text)) &&
	    text[0] == '1';
}

const struct watchdog_system *
watchdog_system(void)
{
	static struct watchdog_system s = { .root = "",
		.open = real_open,
		.ioctl = real_ioctl };

	/* The variable has no effect outside user-mode Linux. */
	s.guest = getenv("CLUSTERD_TEST_WATCHDOG") != NULL &&
	    has_text(&s, "/proc/cpuinfo", "User Mode Linux");
	return &s;
}

static const char use_disk[] = "use driver: disk";
static const char load_driver[] =
    "load the driver of the board's watchdog (iTCO_wdt, sp5100_tco, wdat_wdt), "
    "at boot by  ExecCondition=-modprobe DRIVER  in a drop-in of "
    "clusterd.service; without one use driver: disk";

/*
 * The controller forgets the timer when it restarts, and the driver extends the
 * timeout at a panic and stops the timer at a halt.
 */
static bool
refuse_ipmi(struct watchdog_fault *f, const char *path)
{
	return set_fault(f,
	    "unload ipmi_watchdog and load the driver of the board's watchdog, "
	    "such as iTCO_wdt, sp5100_tco or wdat_wdt; or use the controller "
	    "through fence_ipmilan",
	    "%s is the timer of the IPMI controller, which stops when that "
	    "controller restarts",
	    path);
}

static bool
refuse_software(struct watchdog_fault *f, const char *path)
{
	return set_fault(f, load_driver,
	    "%s is a timer of the kernel, and hangs with the kernel", path);
}

static bool
may_disarm(struct watchdog_fault *f, const char *path)
{
	return set_fault(f,
	    "load its driver with nowayout=1; or use driver: disk",
	    "%s is disarmed when clusterd is killed", path);
}

bool
watchdog_suitable(const struct watchdog_system *s, const char *path,
    struct watchdog_fault *f)
{
	char text[256];

	if (s->guest)
		return true;
	if (is_virtual(s))
		return set_fault(f,
		    "use the agent of its host, such as fence_virsh, and "
		    "driver: disk",
		    "this may be a virtual machine, whose watchdog does not "
		    "run while the machine is paused");
	if (!read_attr(s, path, "identity", text, sizeof(text))) {
		/* The IPMI driver has no entry in the watchdog class. */
		if (strcmp(path, DEFAULT_PATH) == 0 &&
		    read_text(s, "/sys/module/ipmi_watchdog/parameters/timeout",
			text, sizeof(text)))
			return refuse_ipmi(f, path);
		return set_fault(f, load_driver,
		    "this machine has no watchdog %s", path);
	}
	if (is_software(text))
		return refuse_software(f, path);
	if (!watchdog_nowayout(s, path) &&
	    read_attr(s, path, "options", text, sizeof(text)) &&
	    (strtoul(text, NULL, 16) & WDIOF_MAGICCLOSE) == 0)
		return may_disarm(f, path);
	if (can_suspend(s))
		return set_fault(f, "systemctl mask sleep.target",
		    "this machine may be suspended, and its watchdog with it");
	if (systemd_feeds(s))
		return set_fault(f,
		    "write  RebootWatchdogSec=off  below [Manager] in "
		    "/etc/systemd/system.conf.d/clusterd.conf, then: "
		    "systemctl daemon-reexec",
		    "systemd feeds the watchdog while this machine shuts down, "
		    "also if that hangs");
	return true;
}

/* The device. */

static bool
set_open_fault(struct watchdog_fault *f, const char *path)
{
	if (errno == EBUSY)
		return set_fault(f,
		    "write  RuntimeWatchdogSec=off  to "
		    "/etc/systemd/system.conf, or remove the package watchdog",
		    "%s: another program feeds it already", path);
	return set_fault(f, use_disk, "%s: %s", path, strerror(errno));
}

/* Checks the open device and sets its timeout; *us returns the actual one. */
static bool
set_up_device(const struct watchdog_system *s, int fd, const char *path,
    uint64_t *us, uint64_t least, struct watchdog_fault *f)
{
	int seconds = (int)((*us + 999999) / 1000000), real = 0;
	struct watchdog_info info = { 0 };

	if (s->ioctl(fd, WDIOC_GETSUPPORT, &info) == -1)
		return set_fault(f, use_disk, "%s is not a watchdog: %s", path,
		    strerror(errno));
	if (!s->guest && is_software((const char *)info.identity))
		return refuse_software(f, path);
	/*
	 * IPMI may have taken /dev/watchdog before watchdog0's driver loaded.
	 */
	if (strcmp((const char *)info.identity, "IPMI") == 0)
		return refuse_ipmi(f, path);
	if ((info.options & WDIOF_ALARMONLY) != 0)
		return set_fault(f, use_disk,
		    "%s raises an alarm, and resets nothing", path);
	if ((info.options & WDIOF_MAGICCLOSE) == 0 &&
	    !watchdog_nowayout(s, path))
		return may_disarm(f, path);
	if (s->ioctl(fd, WDIOC_SETTIMEOUT, &seconds) == -1 ||
	    s->ioctl(fd, WDIOC_GETTIMEOUT, &real) == -1)
		return set_fault(f,
		    "write another timeout, or use driver: disk",
		    "%s does not take a timeout of %llu s: %s", path,
		    (unsigned long long)*us / 1000000, strerror(errno));
	*us = (uint64_t)MAX(real, 0) * 1000000;
	if (*us < least || *us > WDRULE_MAX_TIMEOUT)
		return set_fault(f,
		    "write another timeout, or use driver: disk",
		    "%s resets the machine after %d s, and must do so after %u "
		    "to %u s",
		    path, real, (unsigned)(least / 1000000),
		    (unsigned)(WDRULE_MAX_TIMEOUT / 1000000));
	return true;
}

int
watchdog_arm(const struct watchdog_system *s, const char *path, uint64_t *us,
    uint64_t least, struct watchdog_fault *f)
{
	int fd;

	if (!watchdog_suitable(s, path, f))
		return -1;
	fd = s->open(path);
	if (fd == -1) {
		(void)set_open_fault(f, path);
		return -1;
	}
	if (!set_up_device(s, fd, path, us, least, f)) {
		watchdog_close(fd, true);
		return -1;
	}
	return fd;
}

void
watchdog_feed(const struct watchdog_system *s, int fd)
{
	int unused = 0;

	if (s->ioctl(fd, WDIOC_KEEPALIVE, &unused) == -1)
		log_warn("watchdog");
}

void
watchdog_close(int fd, bool clean)
{
	/* The magic close character. */
	if (clean && write(fd, "V", 1) != 1)
		log_warn(
		    "watchdog: it is not disarmed, and resets this machine");
	(void)close(fd);
}

void
watchdog_report(const struct watchdog_system *s, const struct conf *c,
    const struct conf_device *d,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	const char *path = watchdog_path(d);
	struct watchdog_fault f;

	begin(&k, "E058", "fencing.devices.%s.driver", d->name);
	if (watchdog_suitable(s, path, &f)) {
		if (!watchdog_nowayout(s, path))
			return;
		begin(&k, "W083", "fencing.devices.%s.driver", d->name);
		set_fault(&f, "load its driver with nowayout=0",
		    "%s cannot be disarmed: this machine is reset %u s after "
		    "clusterd was stopped",
		    path, ms(d->timeout_us) / 1000);
	}
	text(&k, "%s", f.text);
	fix(&k, "%s", f.fix);
	end(&k);
}
