/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/wait.h>

#include <limits.h>
#include <sodium.h>
#include <stdio.h>

#include "facts.h"
#include "base/file.h"
#include "base/log.h"
#include "base/small_file.h"

enum {
	HASH_LEN = 16,
	FACTS_MAX = 8192 /* twice DEVICES_PAIRS_MAX */
};

static uint8_t facts[FACTS_MAX][HASH_LEN];
static size_t nfacts;
static char path[PATH_MAX];
static pid_t writer;
static bool unsaved; /* neither the file nor the writer has all changes */
static bool failing; /* the last write has failed */

void
facts_load(const char *statedir)
{
	ssize_t len;

	snprintf(path, sizeof(path), "%s/plugs", statedir);
	len = small_file_read(path, O_NONBLOCK, facts, sizeof(facts));
	if (len == -1 && errno != ENOENT)
		log_warn("%s: cannot read the known plugs; the device tests "
			 "will find them again",
		    path);
	nfacts = len > 0 ? (size_t)len / HASH_LEN : 0;
}

static void
note_failed_write(const char *cause)
{
	if (!failing)
		log_warnx("%s: cannot store the known plugs: %s; repair the "
			  "disk, then type: fence test",
		    path, cause);
	failing = unsaved = true;
}

static void
start_writer(void)
{
	if (!unsaved || writer != 0 || path[0] == '\0')
		return;
	unsaved = false;
	writer = fork();
	if (writer == 0) {
		/* A writer that hangs must not keep an agent's input open. */
		closefrom(0);
		if (file_replace(path, facts, nfacts * HASH_LEN) == -1)
			_exit(errno);
		_exit(0);
	}
	if (writer == -1) {
		writer = 0;
		note_failed_write(strerror(errno));
	}
}

pid_t
facts_get_writer(void)
{
	return writer;
}

void
facts_reap_writer(void)
{
	int status;

	if (writer == 0 || waitpid(writer, &status, WNOHANG) != writer)
		return;
	writer = 0;
	if (status != 0) {
		note_failed_write(WIFEXITED(status) ?
			strerror(WEXITSTATUS(status)) :
			"the writer was killed");
		return;
	}
	failing = false;
	start_writer();
}

/* Returns the fact's index, or nfacts. */
static size_t
find_fact(struct wbuf *w, uint8_t hash[HASH_LEN])
{
	size_t i = 0;

	if (w->err)
		fatalx("out of memory");
	(void)crypto_generichash(hash, HASH_LEN, w->data, w->len, NULL, 0);
	explicit_bzero(w->data, w->cap);
	wbuf_free(w);
	while (i < nfacts && memcmp(facts[i], hash, HASH_LEN) != 0)
		i++;
	return i;
}

bool
facts_has(struct wbuf *w)
{
	uint8_t hash[HASH_LEN];

	return find_fact(w, hash) < nfacts;
}

static void
remove_fact(size_t i)
{
	nfacts--;
	memmove(facts + i, facts + i + 1, (nfacts - i) * HASH_LEN);
}

void
facts_set(struct wbuf *w, bool holds)
{
	uint8_t hash[HASH_LEN];
	size_t i = find_fact(w, hash);

	unsaved |= holds != (i < nfacts);
	if (holds && i == nfacts) {
		if (nfacts == FACTS_MAX)
			remove_fact(0);
		memcpy(facts[nfacts++], hash, HASH_LEN);
	} else if (!holds && i < nfacts)
		remove_fact(i);
	start_writer();
}
