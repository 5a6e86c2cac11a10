/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads and writes the files of services; see service_files.h. */

#include <sys/file.h>
#include <sys/stat.h>

#include <glob.h>
#include <limits.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/small_file.h"
#include "service_files.h"

#define HELD	 SERVICE_DIR "/%s.held"
#define SINCE	 SERVICE_DIR "/%s.since"
#define STARTED	 SERVICE_DIR "/%s.started"
#define WISH	 "%s/service.%s"
#define MOVE	 " move=%s,"
#define PAUSE_US 10000

enum {
	LOCK_TRIES = 500,
	WISH_MAX = 128,
	RECORD_MAX = CONF_SERVICES_MAX * sizeof(struct conf_service)
};

int
service_lock_files(void)
{
	int fd;

	(void)mkdir(SERVICE_DIR, 0755);
	fd = open(SERVICE_DIR "/lock", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (fd == -1)
		return -1;
	/* The children of a killed runner exit a moment after it. */
	for (unsigned i = 0; i < LOCK_TRIES; i++, usleep(PAUSE_US))
		if (flock(fd, LOCK_EX | LOCK_NB) == 0)
			return fd;
	close(fd);
	errno = EBUSY;
	return -1;
}

static void
put_word(struct wbuf *w, const char *prefix, const char *word)
{
	wbuf_bytes(w, prefix, strlen(prefix));
	wbuf_bytes(w, word, strlen(word));
}

static void
put_lines(struct wbuf *w, const struct conf_service *v, unsigned n,
    const char *tail)
{
	char number[24];

	wbuf_init(w, RECORD_MAX);
	for (const struct conf_service *s = v; s < v + n; s++) {
		(void)snprintf(number, sizeof(number), "%llu",
		    (unsigned long long)s->stop_us);
		put_word(w, "1 ", s->name);
		put_word(w, " ", number);
		for (unsigned i = 0; i < s->nunits; i++)
			put_word(w, " unit=", s->units[i]);
		for (unsigned i = 0; i < s->nvolumes; i++)
			put_word(w, " volume=", s->volumes[i]);
		for (unsigned i = 0; i < s->naddresses; i++)
			put_word(w, " address=", s->addresses[i]);
		if (s->interface[0] != '\0')
			put_word(w, " interface=", s->interface);
		if (s->ordered)
			put_word(w, " ordered=", "yes");
		if (s->failover != FAILOVER_POWER)
			put_word(w, " failover=", "reservation");
		put_word(w, tail, "\n");
	}
}

static bool
write_lines(const char *path, const struct conf_service *v, unsigned n,
    const char *tail)
{
	struct wbuf w;
	bool ok;

	put_lines(&w, v, n, tail);
	errno = ENOMEM;
	ok = !w.err && file_replace(path, w.data, w.len) == 0;
	wbuf_free(&w);
	return ok;
}

static bool
parse_word(char *word, struct conf_service *s)
{
	const char *key = strsep(&word, "=");
	struct service_address a;

	if (word == NULL)
		return false;
	if (strcmp(key, "unit") == 0 && conf_unit_ok(word) &&
	    s->nunits < CONF_UNITS_MAX)
		(void)strlcpy(s->units[s->nunits++], word, CONF_UNIT_LEN);
	else if (strcmp(key, "volume") == 0 && conf_fsname_ok(word) &&
	    s->nvolumes < CONF_FS_MAX)
		(void)strlcpy(s->volumes[s->nvolumes++], word,
		    sizeof(s->volumes[0]));
	else if (strcmp(key, "address") == 0 && conf_parse_address(word, &a) &&
	    s->naddresses < CONF_ADDRESSES_MAX)
		(void)strlcpy(s->addresses[s->naddresses++], word,
		    CONF_ADDR_LEN);
	else if (strcmp(key, "interface") == 0)
		(void)strlcpy(s->interface, word, sizeof(s->interface));
	else if (strcmp(key, "ordered") == 0)
		s->ordered = true;
	else if (strcmp(key, "failover") == 0)
		s->failover = FAILOVER_RESERVATION;
	else
		return strcmp(key, "move") == 0;
	return true;
}

static bool
parse_line(char *line, struct conf_service *s)
{
	const char *format = strsep(&line, " "), *name = strsep(&line, " ");
	const char *timeout = strsep(&line, " ");

	memset(s, 0, sizeof(*s));
	if (line == NULL || strcmp(format, "1") != 0 || !conf_name_ok(name))
		return false;
	(void)strlcpy(s->name, name, sizeof(s->name));
	s->stop_us = strtoull(timeout, NULL, 10);
	while (line != NULL)
		if (!parse_word(strsep(&line, " "), s))
			return false;
	return s->nunits > 0 || s->naddresses > 0;
}

static bool
read_lines(const char *path, struct service_list *l)
{
	FILE *f = fopen(path, "re");
	char *line = NULL;
	size_t size = 0;
	bool ok = true;

	if (f == NULL)
		return errno == ENOENT;
	while (getline(&line, &size, f) > 0) {
		line[strcspn(line, "\n")] = '\0';
		if (l->n < CONF_SERVICES_MAX && parse_line(line, &l->v[l->n]))
			l->n++;
		else
			ok = false;
	}
	ok = ok && !ferror(f);
	free(line);
	(void)fclose(f);
	errno = EBADMSG;
	return ok;
}

static bool
remove_file(const char *path)
{
	return unlink(path) == 0 || errno == ENOENT;
}

bool
service_write_move(const struct conf_service *s, const struct service_move *m)
{
	char path[PATH_MAX], word[WISH_MAX] = "";

	if (m->phase != MOVE_NONE)
		(void)snprintf(word, sizeof(word), MOVE "%u,%llu,%llu",
		    service_name_phase(m->phase), m->peer,
		    (unsigned long long)m->serial,
		    (unsigned long long)m->deadline);
	(void)snprintf(path, sizeof(path), HELD, s->name);
	(void)mkdir(SERVICE_DIR, 0755);
	return write_lines(path, s, 1, word);
}

bool
service_write_held(const struct conf_service *s)
{
	return service_write_move(s,
	    &(struct service_move){ .phase = MOVE_NONE });
}

void
service_read_move(const char *name, struct service_move *m)
{
	char path[PATH_MAX], text[sizeof(struct conf_service)] = "", *p;
	char word[WISH_MAX];

	(void)snprintf(path, sizeof(path), HELD, name);
	(void)small_file_text(path, text, sizeof(text));
	*m = (struct service_move){ .phase = MOVE_NONE };
	for (enum move_phase i = MOVE_QUEUED; i <= MOVE_DONE; i++) {
		(void)snprintf(word, sizeof(word), MOVE, service_name_phase(i));
		if ((p = strstr(text, word)) == NULL)
			continue;
		m->peer = (uint16_t)strtoul(p + strlen(word), &p, 10);
		m->serial = strtoull(p + (*p == ','), &p, 10);
		m->deadline = strtoull(p + (*p == ','), &p, 10);
		m->phase = *p == '\n' ? i : MOVE_NONE;
	}
}

bool
service_remove_held(const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), HELD, name);
	return remove_file(path);
}

bool
service_is_listed(const struct service_list *l, const char *name)
{
	for (unsigned i = 0; i < l->n; i++)
		if (strcmp(l->v[i].name, name) == 0)
			return true;
	return false;
}

static int
stop_unless_missing(const char *path, int error)
{
	return error != ENOENT;
}

/* Without a list, it fails if a held file exists. */
static bool
visit_held(struct service_list *l)
{
	glob_t g = { .gl_pathc = 0 };
	int rc = glob(SERVICE_DIR "/*.held", 0, stop_unless_missing, &g);
	bool ok = rc == 0 || rc == GLOB_NOMATCH;

	for (size_t i = 0; i < g.gl_pathc; i++)
		ok = l != NULL && read_lines(g.gl_pathv[i], l) && ok;
	globfree(&g);
	return ok;
}

bool
service_read_held(struct service_list *l)
{
	return visit_held(l);
}

bool
service_is_held(const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), HELD, name);
	return access(path, F_OK) == 0 || errno != ENOENT;
}

bool
service_read_mended(struct service_list *l, const struct conf_service *v,
    unsigned n)
{
	l->n = 0;
	(void)visit_held(l);
	for (const struct conf_service *s = v; s < v + n; s++)
		if (service_is_held(s->name) &&
		    !service_is_listed(l, s->name) && !service_write_held(s))
			return false;
	l->n = 0;
	return visit_held(l);
}

bool
service_has_held(void)
{
	return !visit_held(NULL);
}

bool
service_set_permit(const char *name, enum permit_state state)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), SERVICE_PERMIT, name);
	return state == PERMIT_NONE ?
	    remove_file(path) :
	    file_replace(path, "\n", state == PERMIT_USED) == 0;
}

enum permit_state
service_get_permit(const char *name)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), SERVICE_PERMIT, name);
	if (stat(path, &st) == -1)
		return PERMIT_NONE;
	return st.st_size > 0 ? PERMIT_USED : PERMIT_GIVEN;
}

bool
service_set_permit_time(const char *name)
{
	char path[PATH_MAX], text[24];

	(void)snprintf(path, sizeof(path), SINCE, name);
	(void)snprintf(text, sizeof(text), "%llu\n",
	    (unsigned long long)clock_read_us(CLOCK_MONOTONIC));
	return file_replace(path, text, strlen(text)) == 0;
}

uint64_t
service_get_permit_time(const char *name)
{
	char path[PATH_MAX], text[24];

	(void)snprintf(path, sizeof(path), SINCE, name);
	return small_file_text(path, text, sizeof(text)) > 0 ?
	    strtoull(text, NULL, 10) :
	    0;
}

bool
service_set_started(const char *name, uint32_t units)
{
	char path[PATH_MAX], text[24];

	(void)snprintf(path, sizeof(path), STARTED, name);
	(void)snprintf(text, sizeof(text), "%u\n", units);
	return units == 0 ? remove_file(path) :
			    file_replace(path, text, strlen(text)) == 0;
}

uint32_t
service_get_started(const char *name)
{
	char path[PATH_MAX], text[24];

	(void)snprintf(path, sizeof(path), STARTED, name);
	return small_file_text(path, text, sizeof(text)) > 0 ?
	    (uint32_t)strtoul(text, NULL, 10) :
	    0;
}

bool
service_set_new(const char *name, bool is_new)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), SERVICE_NEW, name);
	return is_new ? file_replace(path, "", 0) == 0 : remove_file(path);
}

bool
service_is_new(const char *name)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), SERVICE_NEW, name);
	return access(path, F_OK) == 0;
}

bool
service_read_record(struct service_list *l)
{
	return read_lines(SERVICE_RECORD, l);
}

bool
service_is_recorded(const struct conf *c)
{
	static char text[RECORD_MAX];
	ssize_t n = small_file_read(SERVICE_RECORD, 0, text, sizeof(text));
	struct wbuf w;
	bool same;

	if (c->nservices == 0)
		return n == -1;
	put_lines(&w, c->services, c->nservices, "");
	same =
	    !w.err && n == (ssize_t)w.len && memcmp(text, w.data, w.len) == 0;
	wbuf_free(&w);
	return same;
}

bool
service_has_record(const struct conf_service *s)
{
	static struct service_list l;

	l.n = 0;
	(void)service_read_record(&l);
	for (unsigned i = 0; i < l.n; i++)
		if (strcmp(l.v[i].name, s->name) == 0)
			return conf_service_same_parts(&l.v[i], s);
	return false;
}

bool
service_write_record(const struct conf *c)
{
	return c->nservices == 0 ?
	    remove_file(SERVICE_RECORD) :
	    write_lines(SERVICE_RECORD, c->services, c->nservices, "");
}

static bool
parse_numbers(char **p, unsigned long long *field, size_t n)
{
	for (size_t i = 0; i < n; i++)
		field[i] = strtoull(*p, p, 10);
	return *(*p)++ == '\n';
}

bool
service_read_wish(const char *statedir, const char *name,
    struct service_wish *wish)
{
	char path[PATH_MAX], text[WISH_MAX], *p = text;
	unsigned long long head[4], tail[5] = { 0 };

	(void)snprintf(path, sizeof(path), WISH, statedir, name);
	memset(wish, 0, sizeof(*wish));
	if (small_file_text(path, text, sizeof(text)) == -1)
		return errno == ENOENT;
	errno = EBADMSG;
	if (!parse_numbers(&p, head, NITEMS(head)) || head[0] != 1 ||
	    head[2] > WISH_MOVE)
		return false;
	tail[2] = head[1];
	if ((*p != '\0' && !parse_numbers(&p, tail, NITEMS(tail))) ||
	    tail[0] > (head[2] == WISH_STOP ? PAUSE_HOLD : PAUSE_NONE))
		return false;
	*wish = (struct service_wish){ head[1], (enum wish_verb)head[2],
		(uint16_t)head[3], (enum wish_pause)tail[0], (uint16_t)tail[1],
		tail[2], (uint16_t)tail[3], tail[4], .resume = RESUME_NONE };
	return true;
}

bool
service_write_wish(const char *statedir, const char *name,
    const struct service_wish *w)
{
	char path[PATH_MAX], text[WISH_MAX];

	(void)snprintf(path, sizeof(path), WISH, statedir, name);
	(void)snprintf(text, sizeof(text), "1 %llu %u %u\n%u %u %llu %u %llu\n",
	    (unsigned long long)w->serial, (unsigned)w->verb, w->node,
	    (unsigned)w->pause, w->keeper, (unsigned long long)w->command,
	    w->fenced, (unsigned long long)w->fenced_inc);
	return file_replace(path, text, strlen(text)) == 0;
}
