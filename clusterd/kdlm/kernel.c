/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Each file takes one value in one write(2).  File names and the order of
 * writes are those of Linux 6.1 to 6.19.
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/utsname.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <linux/netlink.h>

#include "base/log.h"
#include "base/small_file.h"
#include "kernel.h"

#define CLUSTER "/kernel/config/dlm/cluster"
#define SPACES	"/kernel/dlm"
#define VOLUME	"/fs/gfs2/%s:%s/"

static struct {
	char cluster[KD_NAME_MAX + 1];
	const char *root; /* the path of /sys; "" after the chroot */
	uint32_t self;
	const struct sockaddr_storage *(*addr)(uint32_t);
} kernel = { .root = "" };

/* The first entry of a directory, ignoring dot files. */
static bool
first_entry(const char *path, char *name, size_t size)
{
	DIR *dir = opendir(path);
	struct dirent *e;
	bool found = false;

	while (dir != NULL && !found && (e = readdir(dir)) != NULL) {
		found = e->d_name[0] != '.';
		if (found)
			(void)strlcpy(name, e->d_name, size);
	}
	if (dir != NULL)
		closedir(dir);
	return found;
}

/* The pid of another process with this name, or 0. */
static unsigned
find_process(const char *proc, const char *name)
{
	char path[300], comm[32];
	struct dirent *e;
	unsigned pid = 0;
	DIR *dir = opendir(proc);

	while (dir != NULL && pid == 0 && (e = readdir(dir)) != NULL) {
		if (e->d_name[0] < '0' || e->d_name[0] > '9' ||
		    strtol(e->d_name, NULL, 10) == getpid())
			continue;
		snprintf(path, sizeof(path), "%s/%s/comm", proc, e->d_name);
		if (small_file_text(path, comm, sizeof(comm)) <= 0)
			continue;
		comm[strcspn(comm, "\n")] = '\0';
		if (strcmp(comm, name) == 0)
			pid = (unsigned)strtoul(e->d_name, NULL, 10);
	}
	if (dir != NULL)
		closedir(dir);
	return pid;
}

bool
kernel_usable(const char *sys, const char *proc, char *why, size_t size)
{
	char path[300], name[KD_NAME_MAX + 1];
	unsigned pid;

	snprintf(path, sizeof(path), "%s" SPACES, sys);
	if (access(path, F_OK) == -1) {
		snprintf(why, size,
		    "the kernel's DLM is not loaded: modprobe dlm, and gfs2 "
		    "for volumes; Debian's kernel package has both");
		return false;
	}
	/* Lockspaces are no obstacle if a running clusterd-kdlm owns them. */
	if (find_process(proc, "clusterd-kdlm") == 0 &&
	    first_entry(path, name, sizeof(name))) {
		snprintf(why, size,
		    "the kernel has the lockspace %s, whose membership is "
		    "unknown: unmount its volume or stop its programs; if that "
		    "hangs, reboot this machine",
		    name);
		return false;
	}
	pid = find_process(proc, "dlm_controld");
	if (pid != 0) {
		snprintf(why, size,
		    "dlm_controld controls the kernel's DLM (process %u): run "
		    "systemctl disable --now dlm on all nodes",
		    pid);
		return false;
	}
	snprintf(path, sizeof(path), "%s/kernel/config/dlm", sys);
	if (access(path, F_OK) == -1) {
		snprintf(why, size,
		    "%s is missing: mount -t configfs none /sys/kernel/config",
		    path);
		return false;
	}
	return true;
}

/* dlm_controld would begin by removing the kernel's nodes and lockspaces. */
bool
kernel_exclude(const char *run, char *why, size_t size)
{
	struct flock lock = { .l_type = F_RDLCK, .l_whence = SEEK_SET };
	char path[300];
	int fd;

	snprintf(path, sizeof(path), "%s/dlm_controld", run);
	(void)mkdir(path, 0755);
	strlcat(path, "/dlm_controld.pid", sizeof(path));
	fd = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
	if (fd != -1 && fcntl(fd, F_OFD_SETLK, &lock) == 0)
		return true;
	if (errno == EAGAIN)
		snprintf(why, size,
		    "dlm_controld controls the kernel's DLM: run systemctl "
		    "disable --now dlm on all nodes");
	else
		snprintf(why, size, "cannot lock %s: %s", path,
		    strerror(errno));
	if (fd != -1)
		close(fd);
	return false;
}

bool
kernel_since(long major, long minor)
{
	struct utsname u;
	char *end;
	long n;

	if (uname(&u) == -1)
		return false;
	n = strtol(u.release, &end, 10);
	return n > major ||
	    (n == major && *end == '.' && strtol(end + 1, NULL, 10) >= minor);
}

bool
kernel_no_corosync(const char *proc, char *why, size_t size)
{
	unsigned pid = find_process(proc, "corosync");

	if (pid == 0)
		return true;
	snprintf(why, size,
	    "corosync runs (process %u): make sure that nothing, such as "
	    "pacemaker's controld resource, starts dlm_controld; if corosync "
	    "is not needed: systemctl disable --now corosync",
	    pid);
	return false;
}

static int PRINTF_LIKE(2, 3) make_path(char path[512], const char *format, ...)
{
	size_t len = strlcpy(path, kernel.root, 512);
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(path + len, 512 - len, format, ap);
	va_end(ap);
	return n < 0 || (size_t)n >= 512 - len ? ENAMETOOLONG : 0;
}

static int
write_file(const char *path, const void *data, size_t len)
{
	int fd = open(path, O_WRONLY | O_CLOEXEC), error = 0;
	ssize_t n;

	if (fd == -1)
		return errno;
	n = write(fd, data, len);
	if (n == -1)
		error = errno;
	else if ((size_t)n != len)
		error = EIO;
	close(fd);
	return error;
}

/* Writes a lockspace's sysfs attribute. */
static int
set_attr(const char *name, const char *file, const char *value)
{
	char path[512];
	int error = make_path(path, SPACES "/%s/%s", name, file);

	if (error == 0)
		error = write_file(path, value, strlen(value));
	if (error != 0)
		log_warnx("lockspace %s: %s cannot be written to %s: %s", name,
		    value, path, strerror(error));
	else
		log_debug("lockspace %s: %s is %s", name, file, value);
	return error;
}

static int
set_attr_number(const char *name, const char *file, long value)
{
	char text[32];

	snprintf(text, sizeof(text), "%ld", value);
	return set_attr(name, file, text);
}

static int
make_dir(const char *path)
{
	if (mkdir(path, 0755) == 0)
		return 0;
	log_warn("%s cannot be made", path);
	return errno;
}

static int
remove_dir(const char *path)
{
	if (rmdir(path) == 0 || errno == ENOENT)
		return 0;
	log_warn("%s cannot be removed", path);
	return errno;
}

/* Removes all subdirectories; configfs removes their files. */
static int
drop_all(const char *path)
{
	char name[KD_NAME_MAX + 1], below[600];

	while (first_entry(path, name, sizeof(name))) {
		snprintf(below, sizeof(below), "%s/%s", path, name);
		if (remove_dir(below) != 0)
			return errno;
	}
	return 0;
}

static int
clear_configfs(const char **path)
{
	static char at[512];
	char name[KD_NAME_MAX + 1];
	int error = 0;

	*path = at;
	while (error == 0 && make_path(at, CLUSTER "/spaces") == 0 &&
	    first_entry(at, name, sizeof(name))) {
		(void)make_path(at, CLUSTER "/spaces/%s/nodes", name);
		error = drop_all(at);
		(void)make_path(at, CLUSTER "/spaces/%s", name);
		if (error == 0)
			error = remove_dir(at);
	}
	if (error == 0) {
		(void)make_path(at, CLUSTER "/comms");
		error = drop_all(at);
	}
	if (error == 0) {
		(void)make_path(at, CLUSTER);
		error = remove_dir(at);
	}
	return error;
}

int
kernel_begin(const char *sys, const char *cluster, const char **path)
{
	static const char *const files[] = { "cluster_name",
		"recover_callbacks", "protocol" };
	const char *const values[] = { cluster, "1", "0" };
	static char at[512];
	char folder[512];
	unsigned i;
	int error;

	kernel.root = sys;
	error = clear_configfs(path);
	if (error != 0)
		return error;
	(void)strlcpy(kernel.cluster, cluster, sizeof(kernel.cluster));
	*path = at;
	(void)make_path(at, CLUSTER);
	error = make_dir(at);
	for (i = 0; error == 0 && i < NITEMS(files); i++) {
		(void)make_path(at, CLUSTER "/%s", files[i]);
		error = write_file(at, values[i], strlen(values[i]));
	}
	if (error != 0 && i > 0 && make_path(folder, CLUSTER) == 0)
		(void)remove_dir(folder);
	return error;
}

/* The minor number of a misc device, or -1. */
static int
minor_of(const char *name)
{
	FILE *f = fopen("/proc/misc", "re");
	char line[128], *end;
	int found = -1;
	long n;

	while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
		line[strcspn(line, "\n")] = '\0';
		n = strtol(line, &end, 10);
		while (*end == ' ')
			end++;
		if (strcmp(end, name) == 0)
			found = (int)n;
	}
	if (f != NULL)
		(void)fclose(f);
	return found;
}

/* udev may have put the device in /dev/misc. */
int
kernel_device(const char *name, int flags)
{
	static const char *const places[] = { "/dev/%s", "/dev/misc/%s" };
	int number = minor_of(name), fd;
	char path[128];
	struct stat st;
	unsigned i;

	for (i = 0; number != -1 && i < NITEMS(places); i++) {
		snprintf(path, sizeof(path),
		    i == 0 ? "/dev/%s" : "/dev/misc/%s", name);
		fd = open(path, flags | O_CLOEXEC);
		if (fd == -1)
			continue;
		if (fstat(fd, &st) == 0 && S_ISCHR(st.st_mode) &&
		    major(st.st_rdev) == 10 && (int)minor(st.st_rdev) == number)
			return fd;
		close(fd);
	}
	errno = ENODEV;
	return -1;
}

void
kernel_enter(uint32_t self, const struct sockaddr_storage *(*addr)(uint32_t))
{
	kernel.self = self;
	kernel.addr = addr;
	if (chroot("/sys") == -1 || chdir("/") == -1)
		fatal("cannot chroot to /sys");
	kernel.root = "";
}

/* Parses a line like "Journal Checked:   1". */
static bool
is_set(const char *status, const char *name)
{
	const char *at = strstr(status, name);

	return at != NULL && strtol(at + strlen(name), NULL, 10) != 0;
}

/*
 * gfs2 gets a journal id when it is its turn to mount, and checks the journal
 * after reading the journal index.
 */
enum kd_mount
kernel_mount(const char *lockspace)
{
	char path[512], status[4096], block[16];
	bool waits;

	if (make_path(path, VOLUME "status", kernel.cluster, lockspace) != 0 ||
	    small_file_text(path, status, sizeof(status)) <= 0)
		return KD_NO_MOUNT;
	(void)make_path(path, VOLUME "lock_module/block", kernel.cluster,
	    lockspace);
	if (small_file_text(path, block, sizeof(block)) <= 0)
		return KD_NO_MOUNT;
	waits = block[0] != '0';
	if (is_set(status, "\nWithdrawn:"))
		return KD_ENTERS;
	if (is_set(status, "Journal Checked:"))
		return waits ? KD_REPLAYS : KD_MOUNTED;
	if (!waits)
		return KD_NO_MOUNT;
	return is_set(status, "\nNo Journal ID:") ? KD_ENTERS : KD_READS;
}

/* Linux after 6.18 has no such file. */
void
kernel_withdraw(const char *table)
{
	char path[512];
	int error;

	error = make_path(path, "/fs/gfs2/%s/lock_module/withdraw", table);
	if (error == 0)
		error = write_file(path, "1", 1);
	if (error != 0 && error != ENOENT)
		log_warnx("volume %s: cannot acknowledge the withdraw: %s",
		    table, strerror(error));
}

static int
unblock_mount(const struct kd_act *a)
{
	char path[512];
	int error;

	error = make_path(path, VOLUME "lock_module/block", kernel.cluster,
	    a->name);
	if (error == 0)
		error = write_file(path, "0", 1);
	log_info(
	    "lockspace %s: a node was lost during this mount, and its journal "
	    "is replayed; unblocking the mount: %s",
	    a->name, error == 0 ? "done" : strerror(error));
	return error;
}

/* Must be equal on all nodes: CRC-32, including the name's NUL. */
uint32_t
kernel_global_id(const char *name)
{
	char text[KD_NAME_MAX + 16];
	uint32_t crc = ~0u;
	size_t i, len;
	int bit;

	len = (size_t)snprintf(text, sizeof(text), "dlm:ls:%s", name) + 1;
	for (i = 0; i < len; i++) {
		crc ^= (uint8_t)text[i];
		for (bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (0xedb88320u & -(crc & 1));
	}
	return ~crc;
}

static int
create_space(const struct kd_act *a)
{
	char path[512];
	int error;

	error = set_attr_number(a->name, "id", (long)kernel_global_id(a->name));
	if (error == 0)
		error = make_path(path, CLUSTER "/spaces/%s", a->name);
	return error != 0 ? error : make_dir(path);
}

static int
put_number(const char *path, const char *file, uint32_t value)
{
	char at[600], text[16];
	int error;

	snprintf(at, sizeof(at), "%s/%s", path, file);
	snprintf(text, sizeof(text), "%u", value);
	error = write_file(at, text, strlen(text));
	if (error != 0)
		log_warnx("%s cannot be written to %s: %s", text, at,
		    strerror(error));
	return error;
}

static int
create_comm(const struct kd_act *a)
{
	const struct sockaddr_storage *addr = kernel.addr(a->node);
	char path[512], at[600];
	int error;

	if (addr == NULL) {
		log_warnx("node %u: the configuration has no address for it",
		    a->node);
		return EADDRNOTAVAIL;
	}
	(void)make_path(path, CLUSTER "/comms/%u", a->node);
	error = make_dir(path);
	if (error == 0)
		error = put_number(path, "nodeid", a->node);
	snprintf(at, sizeof(at), "%s/addr", path);
	if (error == 0)
		error = write_file(at, addr, sizeof(*addr));
	if (error == 0 && a->node == kernel.self)
		error = put_number(path, "local", 1);
	return error;
}

static int
add_member(const struct kd_act *a)
{
	char path[512];
	int error;

	error =
	    make_path(path, CLUSTER "/spaces/%s/nodes/%u", a->name, a->node);
	if (error == 0)
		error = make_dir(path);
	if (error == 0)
		error = put_number(path, "nodeid", a->node);
	if (error == 0)
		error = put_number(path, "weight", 1);
	return error;
}

static int
remove_member(const struct kd_act *a)
{
	char path[512];
	int error;

	error =
	    make_path(path, CLUSTER "/spaces/%s/nodes/%u", a->name, a->node);
	return error != 0 ? error : remove_dir(path);
}

/* Linux has this file since 6.18. */
static int
mark_withdrawn(const struct kd_act *a)
{
	char path[512];
	int error;

	error = make_path(path, CLUSTER "/spaces/%s/nodes/%u/release_recover",
	    a->name, a->node);
	if (error == 0)
		error = write_file(path, "1", 1);
	if (error == 0)
		log_info("lockspace %s: node %u has withdrawn; its journal is "
			 "replayed without a fence",
		    a->name, a->node);
	else
		log_warnx(
		    "lockspace %s: node %u has withdrawn, and this kernel "
		    "replays its journal only after a fence (%s: %s); "
		    "Linux 6.18 and later need none",
		    a->name, a->node, path, strerror(error));
	return error;
}

int
kernel_do(const struct kd_act *a)
{
	char path[512];

	switch (a->type) {
	case KD_DO_STOP:
		return set_attr(a->name, "control", "0");
	case KD_DO_START:
		return set_attr(a->name, "control", "1");
	case KD_DO_SPACE:
		return create_space(a);
	case KD_DO_COMM:
		return create_comm(a);
	case KD_DO_UNCOMM:
		(void)make_path(path, CLUSTER "/comms/%u", a->node);
		return remove_dir(path);
	case KD_DO_ADD:
		return add_member(a);
	case KD_DO_DEL:
		return remove_member(a);
	case KD_DO_RECOVER:
		return mark_withdrawn(a);
	case KD_DO_UNSPACE:
		(void)make_path(path, CLUSTER "/spaces/%s", a->name);
		return remove_dir(path);
	case KD_DO_ANSWER:
		ASSERT(a->value <= 0); /* a positive one crashes kernels */
		return set_attr_number(a->name, "event_done", a->value);
	case KD_DO_UNBLOCK:
		return unblock_mount(a);
	default:
		return EINVAL;
	}
}

/* The buffer is large because a lost uevent hangs a mount. */
int
uevent_open(void)
{
	struct sockaddr_nl nl = { .nl_family = AF_NETLINK, .nl_groups = 1 };
	int fd, on = 1, size = 4 * 1024 * 1024;

	fd = socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK,
	    NETLINK_KOBJECT_UEVENT);
	if (fd == -1)
		return -1;
	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &size, sizeof(size)) ==
		-1 ||
	    setsockopt(fd, SOL_NETLINK, NETLINK_NO_ENOBUFS, &on, sizeof(on)) ==
		-1 ||
	    bind(fd, (struct sockaddr *)&nl, sizeof(nl)) == -1) {
		close(fd);
		return -1;
	}
	return fd;
}

/* A uevent is ACTION@PATH, then KEY=VALUE pairs, each ending in NUL. */
static bool
has_pair(const char *text, size_t len, const char *pair)
{
	size_t at = strnlen(text, len);

	while (++at < len && strnlen(text + at, len - at) < len - at) {
		if (strcmp(text + at, pair) == 0)
			return true;
		at += strlen(text + at);
	}
	return false;
}

bool
uevent_parse(const char *text, size_t len, struct uevent *u)
{
	static const char *const begins[] = { "online@" SPACES "/",
		"offline@" SPACES "/", "offline@/fs/gfs2/" };
	const char *name;
	unsigned i;

	memset(u, 0, sizeof(*u));
	if (strnlen(text, len) == len)
		return false;
	for (i = 0; i < NITEMS(begins); i++)
		if (strncmp(text, begins[i], strlen(begins[i])) == 0)
			break;
	if (i == NITEMS(begins))
		return false;
	u->online = i == 0;
	u->volume = i == 2;
	name = text + strlen(begins[i]);
	if (name[0] == '\0' || strchr(name, '/') != NULL ||
	    strlcpy(u->name, name, sizeof(u->name)) >= sizeof(u->name))
		return false;
	u->withdraws = has_pair(text, len, "RELEASE_RECOVER=1");
	return !u->volume || has_pair(text, len, "LOCKPROTO=lock_dlm");
}

/* Accepts only messages from the kernel (port 0). */
bool
uevent_next(int fd, struct uevent *u)
{
	struct sockaddr_nl from = { 0 };
	socklen_t fromlen;
	char text[8192];
	ssize_t n;

	for (;;) {
		fromlen = sizeof(from);
		n = recvfrom(fd, text, sizeof(text), 0,
		    (struct sockaddr *)&from, &fromlen);
		if (n <= 0)
			return false;
		if (fromlen == sizeof(from) && from.nl_pid == 0 &&
		    uevent_parse(text, (size_t)n, u))
			return true;
	}
}
