/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The farm's kernels: files, control groups and addresses; see farm.h.  The
 * functions of the C library below pass on each path that the model lacks.
 */

#undef _FORTIFY_SOURCE

#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "config/conf_program.h"
#include "farm.h"

/* As with device: UUID=, the entry does not name it. */
#define MOUNTED_DEVICE "/run/gfs/demo/data"

static bool
is_modelled(const char *path)
{
	static const char *const folders[] = { "/run/", "/proc/", CGROUPS,
		"/dev/sdb", "/etc/cluster/", STATE_DIR };

	for (size_t i = 0; farm.here != NULL && i < NITEMS(folders); i++)
		if (strncmp(path, folders[i], strlen(folders[i])) == 0)
			return true;
	return false;
}

static struct file *
find_file(struct machine *m, const char *path)
{
	for (struct file *f = m->files; f < m->files + FILES; f++)
		if (strcmp(f->path, path) == 0)
			return f;
	errno = ENOENT;
	return NULL;
}

/* The format has one %s. */
struct file *
files_find(struct machine *m, const char *format, const char *name)
{
	const int at = (int)strcspn(format, "%");
	char path[256];

	(void)snprintf(path, sizeof(path), "%.*s%s%s", at, format, name,
	    format + at + 2);
	return find_file(m, path);
}

void
files_write(struct machine *m, const char *path, const char *text)
{
	struct file *f = find_file(m, path);

	REQUIRE(f != NULL || (f = find_file(m, "")) != NULL);
	REQUIRE(strlcpy(f->path, path, sizeof(f->path)) < sizeof(f->path));
	REQUIRE((f->len = strlcpy(f->data, text, sizeof(f->data))) <
	    sizeof(f->data));
}

int
file_replace(const char *path, const void *data, size_t len)
{
	char text[2048];

	errno = ENOSPC;
	if (farm.here->disk_full && strstr(path, STATE_DIR) != NULL)
		return -1;
	if (farm.here->etc_full && strstr(path, "/etc/") != NULL)
		return -1;
	farm_step(path);
	(void)snprintf(text, sizeof(text), "%.*s", (int)len,
	    (const char *)data);
	files_write(farm.here, path, text);
	return 0;
}

static int
open_text(const char *text)
{
	const int fd = memfd_create("farm", 0);

	REQUIRE(pwrite(fd, text, strlen(text), 0) == (ssize_t)strlen(text));
	return fd;
}

static int
open_scope(unsigned service, const char *path, int flags)
{
	struct qemu *q = &farm.here->qemus[service];
	const int fd = open_text(
	    q->is_frozen && strstr(path, "freeze") != NULL ? "1" : "0");

	if ((flags & O_WRONLY) == 0)
		return fd;
	if (strstr(path, "cgroup.kill") != NULL)
		systemd_kill_slice(farm.here, service);
	else if (q->freeze_fd == 0)
		q->freeze_fd = dup(fd);
	return fd;
}

static int
open_group(const char *path, int flags)
{
	char slice[SERVICE_NAME_LEN];

	for (unsigned i = 0; i < farm.conf->nservices; i++) {
		units_name_slice(farm.conf->services[i].name, slice);
		if (strstr(path, slice) == NULL)
			continue;
		if (strstr(path, ".scope") != NULL)
			return farm.here->qemus[i].state == QEMU_NONE ?
			    -1 :
			    open_scope(i, path, flags);
		if (strstr(path, "cgroup.kill") != NULL)
			systemd_kill_slice(farm.here, i);
		return open_text(systemd_is_populated(farm.here, i) ?
			"populated 1\n" :
			"populated 0\n");
	}
	errno = ENOENT;
	return -1;
}

/* The main process of a unit has the number 2 + its index. */
static int
open_process(const char *path)
{
	const unsigned long pid = strtoul(path + strlen("/proc/"), NULL, 10);
	char slice[SERVICE_NAME_LEN];
	const struct unit *u;

	if (strstr(path, "mountinfo") != NULL)
		return open_text(
		    "9 1 0:9 / /srv/data rw - fuse.gfs " MOUNTED_DEVICE
		    " rw,user_id=0,group_id=0\n");
	if (pid < 2)
		return open_text("0::/init.scope\n");
	u = &farm.here->units[pid - 2];
	units_name_slice(farm.conf->services[u->service].name, slice);
	return open_text(
	    (u->habits & ESCAPES) != 0 ? "0::/machine.slice\n" : slice);
}

int
open(const char *path, int flags, ...)
{
	const struct file *f;
	unsigned mode;
	va_list ap;

	va_start(ap, flags);
	mode = (flags & O_CREAT) != 0 ? va_arg(ap, unsigned) : 0;
	va_end(ap);
	if (farm.here != NULL && strcmp(path, MOUNTED_DEVICE) == 0) {
		while (farm.here->disk_stalls)
			farm_sleep(SECOND);
		return open_text("");
	}
	if (!is_modelled(path))
		return openat(AT_FDCWD, path, flags, mode);
	if (strstr(path, CGROUPS) != NULL)
		return open_group(path, flags);
	if (strstr(path, "/proc/") != NULL && strstr(path, "meminfo") == NULL)
		return open_process(path);
	if ((flags & O_CREAT) != 0)
		return open_text("");
	return (f = find_file(farm.here, path)) == NULL ? -1 :
							  open_text(f->data);
}

/* With _FORTIFY_SOURCE, glibc calls these if the flags are a variable. */
int open_checked(const char *, int) __asm__("__open_2");
int open_checked64(const char *, int) __asm__("__open64_2");

int
open_checked(const char *path, int flags)
{
	return open(path, flags);
}

int
open_checked64(const char *path, int flags)
{
	return open(path, flags);
}

FILE *
fopen(const char *path, const char *mode)
{
	const int flags = mode[0] == 'w' ? O_RDWR | O_CREAT | O_TRUNC :
	    mode[1] == '+'		 ? O_RDWR :
					   O_RDONLY;
	const int fd = open(path, flags, 0666);

	return fd == -1 ? NULL : fdopen(fd, mode);
}

int
stat(const char *path, struct stat *st)
{
	const struct file *f;

	if (!is_modelled(path))
		return fstatat(AT_FDCWD, path, st, 0);
	if ((f = find_file(farm.here, path)) == NULL)
		return -1;
	*st = (struct stat){ .st_size = (off_t)f->len };
	return 0;
}

int
access(const char *path, int mode)
{
	if (!is_modelled(path))
		return faccessat(AT_FDCWD, path, mode, 0);
	return strstr(path, "/run/systemd/") != NULL ||
		strstr(path, CGROUPS) != NULL ||
		find_file(farm.here, path) != NULL ?
	    0 :
	    -1;
}

int
unlink(const char *path)
{
	struct file *f;

	if (!is_modelled(path))
		return unlinkat(AT_FDCWD, path, 0);
	if ((f = find_file(farm.here, path)) == NULL)
		return -1;
	farm_step(path);
	f->path[0] = '\0';
	return 0;
}

int
mkdir(const char *path, mode_t mode)
{
	return is_modelled(path) ? 0 : mkdirat(AT_FDCWD, path, mode);
}

int
glob(const char *pattern, int flags, int (*on_error)(const char *, int),
    glob_t *g)
{
	static char *paths[FILES];

	*g = (glob_t){ .gl_pathv = paths };
	if (strstr(pattern, ".scope") != NULL)
		paths[g->gl_pathc++] = (char *)(uintptr_t)pattern;
	for (struct file *f = farm.here->files; f < farm.here->files + FILES;
	     f++)
		if (fnmatch(pattern, f->path, 0) == 0)
			paths[g->gl_pathc++] = f->path;
	return g->gl_pathc > 0 ? 0 : GLOB_NOMATCH;
}

void
globfree(glob_t *g)
{
}

enum program_verdict
conf_judge_program(const char *path, const char *user, char *why, size_t size)
{
	return PROGRAM_TRUSTED;
}

/* These replace service_net.c. */
static bool *
find_address(const struct conf_service *s)
{
	return &farm.here->addresses[conf_service_byname(farm.conf, s->name) -
	    farm.conf->services];
}

static bool
set_address(const struct conf_service *s, bool present)
{
	if (s->naddresses > 0 && *find_address(s) != present) {
		farm_step("address");
		*find_address(s) = present;
		farm_check_copies();
	}
	return true;
}

void
net_survey(const struct conf *c, const struct conf_service *s,
    struct net_survey *v)
{
	*v = (struct net_survey){ .known = true };
	if (*find_address(s))
		(void)strlcpy(v->present, s->addresses[0], sizeof(v->present));
	if (s->naddresses > 0 && farm.here->unplugged)
		(void)strlcpy(v->unplugged, "no carrier", sizeof(v->unplugged));
}

bool
net_add_addresses(const struct conf *c, const struct conf_service *s,
    char why[SERVICE_TEXT])
{
	return set_address(s, true);
}

bool
net_remove_addresses(const struct conf_service *s)
{
	return set_address(s, false);
}

void
net_announce_addresses(const struct conf_service *s)
{
	farm.here->announcements++;
}
