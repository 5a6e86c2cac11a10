/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs clusterd-guest(8); see service_guest.h. */

#include <sys/stat.h>

#include <limits.h>
#include <stdio.h>

#include "base/file.h"
#include "base/small_file.h"
#include "config/conf_links.h"
#include "process/proc.h"
#include "process/run_wait.h"
#include "service_files.h"
#include "service_guest.h"
#include "service_unit.h"

#define SCRIPT "clusterd-guest"

enum {
	WORDS_MAX = CONF_FS_MAX + 5,
	SERIAL_LEN = 24
};

static enum guest_status
run_timed(const char *const *words, uint64_t timeout_us,
    char text[SERVICE_TEXT])
{
	char path[PATH_MAX];
	const char *argv[WORDS_MAX + 1] = { path };
	const struct run_what what = { .argv = argv, .timeout_us = timeout_us };
	struct run_result r;

	if (!proc_beside(SCRIPT, path)) {
		SAY(text, "%.100s is missing: install clusterd again", path);
		return GUEST_ERROR;
	}
	for (size_t i = 0; words[i] != NULL; i++)
		argv[i + 1] = words[i];
	(void)run_and_wait(&what, &r, NULL);
	if (r.timeout || r.signaled || (r.last[0] == '\0' && r.code != 0))
		SAY(text, SCRIPT " %s has not answered; check libvirt",
		    words[0]);
	else
		(void)strlcpy(text, r.last, SERVICE_TEXT);
	return r.timeout || r.signaled ? GUEST_UNKNOWN : r.code;
}

static enum guest_status
run_script(const char *const *words, char text[SERVICE_TEXT])
{
	return run_timed(words, GUEST_SCRIPT_US, text);
}

/* The path of the XML, and the mount points. */
static void
list_paths(const struct conf *c, const struct conf_service *s,
    const char **paths)
{
	*paths++ = s->guest;
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (conf_service_has_volume(s, fs->name))
			*paths++ = fs->mount;
	*paths = NULL;
}

bool
guest_is_ready(enum guest_status status)
{
	return status == GUEST_OK || status == GUEST_NO_MEDIUM ||
	    status == GUEST_NO_BASE;
}

enum guest_status
guest_examine(const struct conf *c, const struct conf_service *s,
    enum guest_role role, uint64_t timeout_us, char text[SERVICE_TEXT],
    uint64_t *mib)
{
	static const char *const roles[] = { "stopped", "spare", "holder" };
	const char *words[WORDS_MAX] = { s->failover == FAILOVER_POWER ?
		    "test" :
		    "test-failover",
		s->name, roles[role] };
	enum guest_status status;
	char *doubt;

	list_paths(c, s, words + 3);
	/* A downgrade installs the script of 0.5.0 before the guests leave. */
	if ((status = run_timed(words, timeout_us, text)) == GUEST_USAGE) {
		words[0] = "ready";
		list_paths(c, s, words + 2);
		status = run_timed(words, timeout_us, text);
	}
	if (!guest_is_ready(status))
		return status;
	*mib = strtoull(text, &doubt, 10);
	doubt += *doubt == ' ';
	memmove(text, doubt, strlen(doubt) + 1);
	return status;
}

enum guest_status
guest_watch(const struct conf_service *s, const char *volumes,
    char text[SERVICE_TEXT])
{
	return run_script((const char *[]){ "watch", s->name, volumes, NULL },
	    text);
}

enum guest_status
guest_resume(const struct conf_service *s, char text[SERVICE_TEXT])
{
	return run_script((const char *[]){ "resume", s->name, NULL }, text);
}

static void
name_file(enum guest_file file, const struct conf_service *s,
    char path[PATH_MAX])
{
	static const char *const ends[] = { ".xml", "/disks", "/unwritten",
		"/error", "/uncopied" };

	(void)snprintf(path, PATH_MAX, "/run/%s/%s%s",
	    file == GUEST_STATUS ? "libvirt/qemu" : "clusterd/guests", s->name,
	    ends[file]);
}

uint64_t
guest_stamp_file(enum guest_file file, const struct conf_service *s)
{
	char path[PATH_MAX];
	struct stat st;

	name_file(file, s, path);
	if (stat(path, &st) == -1)
		return 0;
	return (uint64_t)st.st_mtim.tv_sec * 1000000000 +
	    (uint64_t)st.st_mtim.tv_nsec + st.st_ino +
	    ((uint64_t)st.st_size << 40);
}

bool
guest_read_file(enum guest_file file, const struct conf_service *s,
    char text[SERVICE_TEXT])
{
	char path[PATH_MAX], line[SERVICE_TEXT];

	name_file(file, s, path);
	if (small_file_text(path, line, sizeof(line)) <= 0)
		return false;
	(void)strlcpy(text, line, strcspn(line, "\n") + 1);
	return true;
}

bool
guest_write_entry(const struct conf *c, const struct conf_service *s)
{
	char file[PATH_MAX], text[WORDS_MAX * CONF_PATH_LEN] = "";
	const char *paths[WORDS_MAX];

	list_paths(c, s, paths);
	for (size_t i = 0; paths[i] != NULL; i++) {
		(void)strlcat(text, paths[i], sizeof(text));
		(void)strlcat(text, "\n", sizeof(text));
	}
	(void)snprintf(file, sizeof(file), SERVICE_DIR "/%s.guest", s->name);
	return file_replace(file, text, strlen(text)) == 0;
}

enum guest_status
guest_send(const struct conf *c, const struct conf_service *s,
    const struct service_move *m, char text[SERVICE_TEXT])
{
	const struct conf_node *n = conf_node(c, m->peer);
	const int link = conf_ip_link(c);
	char serial[SERIAL_LEN];

	if (n == NULL) {
		SAY(text, "its target has been removed");
		return GUEST_ERROR;
	}
	(void)snprintf(serial, SERIAL_LEN, "%llu",
	    (unsigned long long)m->serial);
	return run_script((const char *[]){ "send", s->name, serial, n->name,
			      link == -1 ? n->name : n->links[link], NULL },
	    text);
}

enum guest_status
guest_abort(const struct conf_service *s, const struct service_move *m,
    char text[SERVICE_TEXT])
{
	char serial[SERIAL_LEN];

	(void)snprintf(serial, SERIAL_LEN, "%llu",
	    (unsigned long long)m->serial);
	return run_script((const char *[]){ "abort", s->name, serial, NULL },
	    text);
}
