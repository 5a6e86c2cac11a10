/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <stdatomic.h>

#include "base/log.h"
#include "kernel_spaces.h"
#include "writes.h"

/* In the place of a client, so that an earlier clusterd is bound, too. */
#define PERSISTENT UINT64_MAX

struct space {
	_Atomic uint64_t client; /* 0: free; written last */
	char name[72];
};

struct page {
	char boot[BOOT_LEN];
	struct space space[KSPACES_MAX];
};

static struct page *page; /* NULL until it is opened */

bool
kspaces_open(const char *path)
{
	page_close(page, sizeof(*page));
	page = page_open(path, KSPACES_FILE, sizeof(*page));
	return page != NULL;
}

static bool
is_used(const struct space *s, bool persistent)
{
	uint64_t client = atomic_load(&s->client);

	return client != 0 && (client == PERSISTENT) == persistent;
}

static unsigned
list_spaces(bool persistent, bool (*is_exempt)(const char *), char *names,
    size_t size)
{
	unsigned i, n = 0;

	if (size > 0)
		names[0] = '\0';
	for (i = 0; page != NULL && i < KSPACES_MAX; i++) {
		if (!is_used(&page->space[i], persistent) ||
		    (is_exempt != NULL && is_exempt(page->space[i].name)))
			continue;
		if (n++ > 0 && size > 0)
			(void)strlcat(names, ", ", size);
		if (size > 0)
			(void)strlcat(names, page->space[i].name, size);
	}
	return n;
}

unsigned
kspaces_names(char *names, size_t size)
{
	return list_spaces(false, NULL, names, size);
}

unsigned
kspaces_persistent(char *names, size_t size)
{
	return list_spaces(true, NULL, names, size);
}

unsigned
kspaces_other_persistent(bool (*is_exempt)(const char *), char *names,
    size_t size)
{
	return list_spaces(true, is_exempt, names, size);
}

bool
kspaces_has_persistent(const char *name)
{
	for (unsigned i = 0; page != NULL && i < KSPACES_MAX; i++)
		if (is_used(&page->space[i], true) &&
		    strcmp(page->space[i].name, name) == 0)
			return true;
	return false;
}

unsigned
kspaces_count(void)
{
	return list_spaces(false, NULL, NULL, 0);
}

int
kspaces_add(const char *name, uint64_t client)
{
	struct space *s;

	for (s = page->space; s < page->space + KSPACES_MAX; s++) {
		if (atomic_load(&s->client) != 0)
			continue;
		(void)strlcpy(s->name, name, sizeof(s->name));
		atomic_store(&s->client, client);
		return 0;
	}
	return ENOSPC;
}

static void
drop_space(const char *name, bool persistent)
{
	struct space *s;

	for (s = page->space; s < page->space + KSPACES_MAX; s++)
		if (is_used(s, persistent) && strcmp(s->name, name) == 0)
			atomic_store(&s->client, 0);
}

void
kspaces_drop(const char *name)
{
	drop_space(name, false);
}

/*
 * The engine fills the page from its end, and clusterd-kdlm from its start.
 * They do not meet: a cluster has at most KSPACES_MAX lockspaces, and each of
 * the kernel's takes two.
 */
void
kspaces_set_persistent(const char *name, bool persistent)
{
	struct space *s = page->space + KSPACES_MAX - 1;

	if (!persistent) {
		drop_space(name, true);
		return;
	}
	while (atomic_load(&s->client) != 0)
		if (s-- == page->space)
			fatalx("lockspace %s: no room in the record", name);
	(void)strlcpy(s->name, name, sizeof(s->name));
	atomic_store(&s->client, PERSISTENT);
}

void
kspaces_closed(uint64_t client)
{
	char names[256];
	unsigned i;

	for (i = 0; page != NULL && i < KSPACES_MAX; i++) {
		if (atomic_load(&page->space[i].client) != client)
			continue;
		(void)kspaces_names(names, sizeof(names));
		fatalx("clusterd-kdlm has ended while the kernel of this "
		       "machine uses the lockspaces %s: the node is lost",
		    names);
	}
}
