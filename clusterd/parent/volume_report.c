/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Derives the faults of volumes from their state, for the engine. */

#include <stdarg.h>

#include "ipc/proto.h"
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
		cause = "the disk has fenced this node";
		first = "restart clusterd, which unfences; or register the "
			"node's key, then: ";
	} else if (v->end == HOLD_END_FOREIGN) {
		cause = "another cluster writes to the volume";
		first = "stop that cluster, run fsck.gfs, then: ";
	}
	snprintf(next, sizeof(next), "%sclustershell mount %s", first, v->fs);
	add_row(r, "dead", v->fs, v->dir, cause, next);
}

/* Reports the entry's options that the mount's command line lacks. */
static void
report_options(struct report *r, const struct volume *v)
{
	char list[CONF_PATH_LEN], *rest = list, word[CONF_PATH_LEN + 2];
	char has[sizeof(v->options) + 16], lacks[VOLUME_TEXT] = "";
	char next[VOLUME_TEXT];

	(void)strlcpy(list, v->entry.options, sizeof(list));
	snprintf(has, sizeof(has), ",,defaults,%s,", v->options);
	for (const char *p; (p = strsep(&rest, ",")) != NULL;) {
		snprintf(word, sizeof(word), ",%s,", p);
		if (strstr(has, word) != NULL)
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

static void
report_state(struct report *r, const struct volume *v)
{
	char next[VOLUME_TEXT];

	switch (v->state) {
	case VOL_WANTED:
		add_row(r, "missing", v->fs, v->dir, v->why, "");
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
		if (!v->kernel && v->program[0] != '\0')
			report_options(r, v);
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
	const struct volume *v;

	if (!vs->serving)
		return;
	wbuf_init(&r.w, MSG_MAX);
	TAILQ_FOREACH(v, &vs->list, link)
		if (vs->suspended == NULL)
			report_state(&r, v);
	for (d = vs->dead; d < vs->dead + vs->ndead; d++)
		add_row(&r, "dead", d->fs, d->dir, "", d->next);
	TAILQ_FOREACH(v, &vs->list, link) {
		if (v->hides)
			add_row(&r, "hidden", v->fs, v->dir, "", "");
		if (v->disk_failed != 0 && v->state != VOL_FAILED &&
		    clock_boot_us() - v->disk_failed < VOLUME_HOUR_US)
			add_row(&r, "remounted", v->fs, v->dir, "", "");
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
