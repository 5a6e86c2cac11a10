/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Derives the faults of volumes from their state, for the engine. */

#include <sys/socket.h>

#include <stdarg.h>
#include <unistd.h>

#include "host/volume_id.h"
#include "ipc/proto.h"
#include "volume_unit.h"
#include "volumes_internal.h"

struct report {
	struct wbuf w;
	unsigned rows;
};

static void
add_row(struct report *r, const char *kind, const char *fs, const char *path,
    const char *cause, const char *next)
{
	char dir[CONF_PATH_LEN];

	if (r->rows++ >= VOLUME_FAULTS_MAX)
		return;
	(void)strlcpy(dir, path, sizeof(dir));
	wbuf_str(&r->w, kind);
	wbuf_str(&r->w, fs);
	wbuf_str(&r->w, dir);
	wbuf_str(&r->w, cause);
	wbuf_str(&r->w, next);
}

static void
report_failure(struct report *r, const struct volume *v)
{
	const char *cause = "it has failed more than three times in an hour";
	const char *first = "";
	char next[VOLUME_TEXT];

	if (v->end == HOLD_END_ASKED)
		cause = "it was told to stop";
	else if (v->end == HOLD_END_DAMAGE) {
		cause = "the volume is damaged";
		first = "unmount it on all nodes, run fsck.gfs, then: ";
	} else if (v->end == HOLD_END_FENCED) {
		cause = "this node was probably fenced, or has lost its key";
		first = "clustershell fence test, follow clustershell status, "
			"then: ";
	} else if (v->end == HOLD_END_FOREIGN) {
		cause = "another cluster writes to the volume";
		first = "stop that cluster, run fsck.gfs, then: ";
	}
	snprintf(next, sizeof(next), "%sclustershell mount %s", first, v->fs);
	add_row(r, "dead", v->fs, v->dir, cause, next);
}

/* Options with the same key override each other, as noexec and exec do. */
static void
make_key(const char *option, char key[CONF_PATH_LEN])
{
	static const char *const aliases[][2] = { { "ro", "rw" },
		{ "async", "sync" }, { "relatime", "atime" },
		{ "strictatime", "atime" } };

	if (strncmp(option, "no", 2) == 0)
		option += 2;
	snprintf(key, CONF_PATH_LEN, "%.*s", (int)strcspn(option, "=,"),
	    option);
	for (size_t i = 0; i < NITEMS(aliases); i++)
		if (strcmp(key, aliases[i][0]) == 0)
			(void)strlcpy(key, aliases[i][1], CONF_PATH_LEN);
}

/* Is the option in the list, and not overridden by a later one? */
static bool
is_in_force(const char *list, const char *option)
{
	char key[CONF_PATH_LEN], other[CONF_PATH_LEN];
	bool found = false;
	size_t len;

	make_key(option, key);
	for (const char *p = list; *p != '\0'; p += len + (p[len] == ',')) {
		len = strcspn(p, ",");
		make_key(p, other);
		if (strcmp(key, other) == 0)
			found = len == strlen(option) &&
			    strncmp(p, option, len) == 0;
	}
	return found;
}

static bool
asks_read_only(const char *list)
{
	return is_in_force(list, "ro") || is_in_force(list, "spectator") ||
	    is_in_force(list, "norecovery");
}

/*
 * Reports the entry's options that the mount lacks.  For ro and rw the mount
 * table decides, because a write-protected disk or a remount changes them.
 */
static void
report_options(struct report *r, const struct volume *v, bool read_only)
{
	char list[CONF_PATH_LEN] = "", *rest = list;
	char lacks[VOLUME_TEXT] = "", next[VOLUME_TEXT];

	if (!v->kernel && v->program[0] != '\0')
		(void)strlcpy(list, v->entry.options, sizeof(list));
	if (asks_read_only(v->entry.options))
		(void)strlcpy(lacks, read_only ? "" : "ro", sizeof(lacks));
	else if (read_only &&
	    (volume_is_automatic(v) || !asks_read_only(v->options)))
		(void)strlcpy(lacks,
		    "rw (it is read-only; the disk may have been write-protected)",
		    sizeof(lacks));
	for (const char *p; (p = strsep(&rest, ",")) != NULL;) {
		if (p[0] == '\0' || strcmp(p, "defaults") == 0 ||
		    strcmp(p, "ro") == 0 || strcmp(p, "rw") == 0 ||
		    is_in_force(v->options, p) ||
		    !is_in_force(v->entry.options, p))
			continue;
		if (lacks[0] != '\0')
			(void)strlcat(lacks, ",", sizeof(lacks));
		(void)strlcat(lacks, p, sizeof(lacks));
	}
	snprintf(next, sizeof(next), "clustershell -c 'umount %s; mount %s'",
	    v->entry.name, v->entry.name);
	if (lacks[0] != '\0')
		add_row(r, "options", v->fs, v->dir, lacks, next);
}

/* The lookup of a name outside /dev could block. */
static bool
is_one_path(const char *device)
{
	return strncmp(device, "/dev/", 5) == 0 && volume_is_one_path(device);
}

static bool
match_one_path(void *device, const struct procfs_file *f)
{
	memset(device, 0, VOLUME_TEXT);
	return readlink(f->link, device, VOLUME_TEXT - 1) > 0 &&
	    is_one_path(device);
}

static void
report_mount(struct report *r, const struct volume *v)
{
	struct procfs_volume m;
	char device[VOLUME_TEXT];

	if (!procfs_find_volume(v->dir, v->kernel ? VOLUME_KERNEL : VOLUME_GFS,
		&m))
		return;
	if (v->entry.name[0] != '\0')
		report_options(r, v, m.read_only);
	/* The open device counts, because a link may have moved to the map. */
	(void)strlcpy(device, m.source, sizeof(device));
	if (v->worker != 0 ?
		procfs_uses(v->worker, USES_FDS, match_one_path, device) :
		is_one_path(device))
		add_row(r, "onepath", v->fs, v->dir, device, "");
}

/* The first lines of a mount job may name a disk for which it waits. */
static void
read_disk_notices(struct volume *v)
{
	char text[VOLUME_TEXT];
	ssize_t n;

	while (v->job.pid != 0 && v->job.kind == JOB_MOUNT &&
	    (n = recv(v->job.out, text, sizeof(text) - 1,
		 MSG_PEEK | MSG_DONTWAIT)) > 0) {
		text[n] = '\0';
		text[strcspn(text, "\n")] = '\0';
		if (strstr(text, VOLUME_ANSWERED) == text)
			text[0] = '\0';
		else if (strstr(text, VOLUME_WAITS) != text)
			return;
		(void)strlcpy(v->why, text, sizeof(v->why));
		(void)recv(v->job.out, text, 1, MSG_DONTWAIT);
	}
}

static void
report_state(struct report *r, struct volume *v)
{
	static const char fenced[] =
	    "the other nodes have probably fenced this node, or it "
	    "has lost its key; see: status";
	char next[VOLUME_TEXT];

	switch (v->state) {
	case VOL_WANTED:
		read_disk_notices(v);
		add_row(r, "missing", v->fs, v->dir,
		    v->why[0] == '\0' && v->end == HOLD_END_FENCED ? fenced :
								     v->why,
		    "");
		break;
	case VOL_FAILED:
		report_failure(r, v);
		break;
	case VOL_UNMOUNTED:
	case VOL_STOPPED:
		snprintf(next, sizeof(next), "clustershell mount %s", v->fs);
		if (volume_is_automatic(v))
			add_row(r, "unmounted", v->fs, v->dir, "", next);
		break;
	case VOL_MOUNTED:
		report_mount(r, v);
		if (v->stale[0] != '\0')
			add_row(r, "stale", v->fs, v->dir, v->stale, "");
		break;
	}
}

void
volumes_report(struct volumes *vs)
{
	struct report r = { .rows = 0 };
	const struct dead_mount *d;
	char units[VOLUME_TEXT];
	struct volume *v;

	if (!vs->serving)
		return;
	wbuf_init(&r.w, MSG_MAX);
	TAILQ_FOREACH(v, &vs->list, link)
		if (vs->suspended == NULL)
			report_state(&r, v);
	for (d = vs->dead; d < vs->dead + vs->ndead; d++)
		add_row(&r, "dead", d->fs, d->dir, "", d->next);
	TAILQ_FOREACH(v, &vs->list, link) {
		v->hides = v->hides && v->entry.name[0] != '\0' &&
		    (v->state != VOL_UNMOUNTED ||
			cover_top(v->dir) != TOP_OTHER) &&
		    cover_hides(v->dir);
		if (v->hides)
			add_row(&r, "hidden", v->fs, v->dir, "", "");
		if (v->replaced != 0 && v->state != VOL_FAILED &&
		    clock_boot_us() - v->replaced < VOLUME_HOUR_US)
			add_row(&r, "remounted", v->fs, v->dir,
			    v->withdrew ?
				"it has withdrawn, as it does when clusterd ends it; see: events" :
				"its mount.gfs has ended unexpectedly",
			    "");
		if (vs->units &&
		    unit_list_refused(v->dir, units, sizeof(units)))
			add_row(&r, "units", v->fs, v->dir, units, "");
	}
	if (!wbuf_equal(&r.w, &vs->reported))
		supervise_send(vs->engine, M_VOLUME_FAULTS, r.w.data, r.w.len,
		    -1);
	wbuf_free(&vs->reported);
	vs->reported = r.w;
}

void
volumes_list_missing(const struct volumes *vs, char *text, size_t size)
{
	const struct volume *v;
	size_t len = 0;

	text[0] = '\0';
	TAILQ_FOREACH(v, &vs->list, link)
		if (vs->suspended == NULL && volume_is_automatic(v) &&
		    v->state != VOL_MOUNTED &&
		    (v->state != VOL_WANTED || v->why[0] != '\0') &&
		    len + strlen(v->fs) + 1 < size)
			len += (size_t)snprintf(text + len, size - len, "%s%s",
			    len == 0 ? "" : ",", v->fs);
}

void
volume_answer(struct volumes *vs, struct volume *v, int error, const char *fmt,
    ...)
{
	char text[2 * STANDBY_TEXT];
	struct wbuf w;
	va_list ap;

	if (v->command == 0)
		return;
	/* The operator's next command sees the new state. */
	volumes_report(vs);
	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	wbuf_init(&w, 2 * sizeof(text));
	wbuf_u8(&w, MAINT_VOLUME);
	wbuf_u64(&w, v->command);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_str(&w, text);
	supervise_send_buf(vs->engine, M_MAINT, &w, -1);
	v->command = 0;
}
