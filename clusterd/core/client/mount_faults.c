/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "mount_faults.h"

#define UNRESPONSIVE_US UINT64_C(10000000)
#define FAULT_PATH_SIZE 64 /* PATH_SIZE of libgfs/inode/damage.c */

bool
mount_faults_read(struct mount_fault_list *l, struct rbuf *r, uint64_t now)
{
	struct mount_fault list[MOUNT_FAULTS_MAX];
	bool again = rbuf_u8(r) != 0;
	unsigned i, n = rbuf_u8(r);
	uint64_t age;

	if (n > MOUNT_FAULTS_MAX)
		return false;
	for (i = 0; i < n; i++) {
		rbuf_str(r, list[i].kind, sizeof(list[i].kind));
		list[i].inode = rbuf_u64(r);
		age = rbuf_u64(r);
		list[i].since = now - MIN(age, now);
		rbuf_str(r, list[i].cause, sizeof(list[i].cause));
	}
	if (!rbuf_done(r))
		return false;
	memcpy(l->list, list, n * sizeof(*list));
	l->n = n;
	l->heard = again ? MAX(now, 1) : 0;
	return true;
}

void
mount_faults_parse_log(struct mount_fault_list *l, const char *line,
    uint64_t now)
{
	static const char prefix[] = "withdrawn: ";
	struct mount_fault *t = &l->withdrawn;

	if (strncmp(line, prefix, sizeof(prefix) - 1) != 0)
		return;
	*t = (struct mount_fault){ .kind = "withdrawn", .since = now };
	strlcpy(t->cause, line + sizeof(prefix) - 1, sizeof(t->cause));
}

void
mount_faults_note_close(struct mount_fault_list *l, const char *why,
    uint64_t now)
{
	struct mount_fault *t = &l->withdrawn;

	if (!l->served || t->kind[0] != '\0')
		return;
	*t = (struct mount_fault){ .kind = "withdrawn", .since = now };
	strlcpy(t->cause, "clusterd has ended the mount: ", sizeof(t->cause));
	strlcat(t->cause, why, sizeof(t->cause));
}

bool
mount_faults_at(const struct mount_fault_list *l, size_t *i, uint64_t now,
    struct mount_fault *t)
{
	if (*i < l->n) {
		*t = l->list[*i];
		return true;
	}
	*i -= l->n;
	if (l->withdrawn.kind[0] != '\0')
		*t = l->withdrawn;
	else if (l->heard != 0 && now >= l->heard + UNRESPONSIVE_US)
		*t = (struct mount_fault){ .kind = "unresponsive",
			.since = l->heard };
	else
		return false;
	return (*i)-- == 0;
}

/*
 * Mounts of all versions write "PATH: " at the start of some causes, and after
 * these facts in their log.  PATH begins with "/" or "...".
 */
static char *
find_path(const char *kind, char *text)
{
	static const char *const facts[] = { "damaged: ", "failed a read: ",
		"refused a write: " };
	char *path = NULL, *fact;

	if (strcmp(kind, "damaged") == 0 || strcmp(kind, "unreadable") == 0 ||
	    strcmp(kind, "refused") == 0)
		path = text;
	for (unsigned i = 0; i < NITEMS(facts); i++) {
		fact = strstr(text, facts[i]);
		if (fact != NULL && (path == NULL || fact < path))
			path = fact + strlen(facts[i]);
	}
	return path != NULL && (*path == '/' || strncmp(path, "...", 3) == 0) ?
	    path :
	    NULL;
}

/* The length of "block NUMBER: " at the start of text, or 0. */
static size_t
measure_block_number(const char *text)
{
	size_t len = strlen("block ");

	if (strncmp(text, "block ", len) != 0)
		return 0;
	while (text[len] >= '0' && text[len] <= '9')
		len++;
	return strncmp(text + len, ": ", 2) == 0 ? len + 2 : 0;
}

/*
 * A name may contain ": ", so the text is removed up to the last ": " that can
 * end the path.  Only a block's number is kept of that part.
 */
void
mount_faults_hide_path(const char *kind, char *text)
{
	char *path = find_path(kind, text);
	const char *rest = "", *block = "";
	size_t len;

	if (path == NULL)
		return;
	for (size_t i = 0; i < FAULT_PATH_SIZE && path[i] != '\0'; i++) {
		if (path[i] != ':' || path[i + 1] != ' ')
			continue;
		rest = path + i + 2;
		if (measure_block_number(rest) > 0)
			block = rest;
	}
	len = block == rest ? 0 : measure_block_number(block);
	memmove(path, block, len);
	memmove(path + len, rest, strlen(rest) + 1);
}

/* The index of dir's row, or n. */
static unsigned
find_dir_index(const struct mount_fault_row *rows, unsigned n, const char *dir)
{
	unsigned i = 0;

	while (i < n && strcmp(rows[i].dir, dir) != 0)
		i++;
	return i;
}

void
mount_faults_ended(struct mount_fault_history *p, const char *dir,
    const struct mount_fault_list *l)
{
	unsigned i = find_dir_index(p->withdrawn, MOUNT_FAULTS_DEAD, dir);

	/* An attempt that never served leaves the last mount's reason. */
	if (!l->served && l->withdrawn.kind[0] == '\0')
		return;
	if (i == MOUNT_FAULTS_DEAD)
		i = p->nwithdrawn++ % MOUNT_FAULTS_DEAD;
	strlcpy(p->withdrawn[i].dir, dir, sizeof(p->withdrawn[i].dir));
	p->withdrawn[i].trouble = l->withdrawn;
}

static bool
has_kind(const struct mount_fault_row *row, const char *kind)
{
	return strcmp(row->trouble.kind, kind) == 0;
}

static const struct mount_fault_row *
find_row(const struct mount_fault_history *p, const char *kind, const char *dir)
{
	for (unsigned i = 0; i < p->nrows; i++)
		if (has_kind(&p->rows[i], kind) &&
		    strcmp(p->rows[i].dir, dir) == 0)
			return &p->rows[i];
	return NULL;
}

static void
log_fault(const struct mount_fault_row *row, struct bus *bus)
{
	const char *cause = row->trouble.cause;

	if (has_kind(row, "missing") && cause[0] == '\0')
		bus_event(bus, EVK_FS, EVL_INFO, "fs %s: mounting it on %s",
		    row->fs, row->dir);
	else if (has_kind(row, "missing"))
		bus_event(bus, EVK_FS, EVL_WARN,
		    "fs %s: not mounted on %s yet, and tried again until "
		    "it is, or is unmounted: %s",
		    row->fs, row->dir, cause);
	else if (has_kind(row, "dead") && cause[0] != '\0')
		bus_event(bus, EVK_FS, EVL_WARN,
		    "fs %s: not mounted again, because %s; next: %s", row->fs,
		    cause, row->next);
	else if (has_kind(row, "remounted"))
		bus_event(bus, EVK_FS, EVL_WARN,
		    "fs %s: the mount on %s has failed, and is replaced; its "
		    "unsynced data is lost",
		    row->fs, row->dir);
	else if (has_kind(row, "hidden"))
		bus_event(bus, EVK_FS, EVL_WARN,
		    "fs %s: the volume hides files in the directory %s of this "
		    "node; see FS_HIDDEN in clusterd-health(7)",
		    row->fs, row->dir);
}

static bool
read_row(struct rbuf *r, struct mount_fault_row *row)
{
	memset(row, 0, sizeof(*row));
	rbuf_str(r, row->trouble.kind, sizeof(row->trouble.kind));
	rbuf_str(r, row->fs, sizeof(row->fs));
	rbuf_str(r, row->dir, sizeof(row->dir));
	rbuf_str(r, row->trouble.cause, sizeof(row->trouble.cause));
	rbuf_str(r, row->next, sizeof(row->next));
	return !r->err;
}

void
mount_faults_replace(struct mount_fault_history *p, struct rbuf *r,
    struct bus *bus)
{
	const struct mount_fault_row *old;
	uint64_t since[VOLUME_FAULTS_MAX];
	struct mount_fault_row row;
	struct rbuf again = *r;
	unsigned n;

	for (n = 0; n < VOLUME_FAULTS_MAX && read_row(r, &row); n++) {
		old = find_row(p, row.trouble.kind, row.dir);
		since[n] = old != NULL ? old->trouble.since : bus->now;
		if (old == NULL ||
		    strcmp(old->trouble.cause, row.trouble.cause) != 0)
			log_fault(&row, bus);
	}
	for (unsigned i = 0; i < n && read_row(&again, &p->rows[i]); i++)
		p->rows[i].trouble.since = since[i];
	p->nrows = n;
}

void
mount_faults_get_row(const struct mount_fault_history *p, unsigned i,
    struct mount_fault_row *row)
{
	unsigned k =
	    find_dir_index(p->withdrawn, MOUNT_FAULTS_DEAD, p->rows[i].dir);

	*row = p->rows[i];
	if (k == MOUNT_FAULTS_DEAD || p->withdrawn[k].trouble.kind[0] == '\0')
		return;
	if (has_kind(row, "remounted"))
		strlcpy(row->trouble.cause, p->withdrawn[k].trouble.cause,
		    sizeof(row->trouble.cause));
	else if (has_kind(row, "dead")) {
		/* Without a cause, the parent's remedy may ignore damage. */
		if (row->trouble.cause[0] == '\0')
			row->next[0] = '\0';
		row->trouble = p->withdrawn[k].trouble;
	}
}

bool
mount_faults_is_missing(const struct mount_fault_history *p, const char *dir)
{
	return find_row(p, "missing", dir) != NULL;
}
