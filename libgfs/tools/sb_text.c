/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See sb_text.h. */

#include <ctype.h>
#include <stdio.h>
#include <time.h>

#include "base/sanitize.h"
#include "sb_text.h"

#define NAME_CHARS                                                             \
	"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"

enum {
	CLUSTER_MAX = 32,
	VOLUME_MAX = 30
};

const char *
sb_set_proto(struct sb *sb, const char *text)
{
	if (strcmp(text, "lock_dlm") != 0 && strcmp(text, "lock_nolock") != 0)
		return "the lock protocol must be lock_dlm or lock_nolock";
	strlcpy(sb->lockproto, text, sizeof(sb->lockproto));
	return NULL;
}

static bool
is_table(const char *text)
{
	size_t cluster = strspn(text, NAME_CHARS), volume;

	if (cluster == 0 || cluster > CLUSTER_MAX || text[cluster] != ':')
		return false;
	volume = strspn(text + cluster + 1, NAME_CHARS);
	return volume > 0 && volume <= VOLUME_MAX &&
	    text[cluster + 1 + volume] == '\0';
}

const char *
sb_set_table(struct sb *sb, const char *text)
{
	if (strcmp(sb->lockproto, "lock_dlm") == 0 && !is_table(text))
		return "lock_dlm needs a lock table CLUSTER:NAME, with at most "
		       "32 and 30 letters, digits, hyphens and underscores";
	if (strlen(text) >= sizeof(sb->locktable))
		return "the lock table is longer than 63 bytes";
	memmove(sb->locktable, text, strlen(text) + 1);
	return NULL;
}

/* Does a hyphen come before this byte of a UUID? */
static bool
has_hyphen_before(size_t i)
{
	return i == 4 || i == 6 || i == 8 || i == 10;
}

const char *
sb_set_uuid(struct sb *sb, const char *p)
{
	char byte[3] = "";
	size_t i;

	for (i = 0; i < sizeof(sb->uuid); i++, p += 2) {
		if (has_hyphen_before(i) && *p++ != '-')
			break;
		if (!isxdigit((unsigned char)p[0]) ||
		    !isxdigit((unsigned char)p[1]))
			break;
		memcpy(byte, p, 2);
		sb->uuid[i] = (uint8_t)strtoul(byte, NULL, 16);
	}
	if (i == sizeof(sb->uuid) && *p == '\0')
		return NULL;
	return "a UUID has the form 01234567-89ab-cdef-0123-456789abcdef";
}

const char *
sb_set_format(struct sb *sb, const char *text)
{
	const char *wrong;

	sb->fs_format = (uint32_t)strtonum(text, 1801, 1802, &wrong);
	return wrong != NULL ? "the format must be 1801 or 1802" : NULL;
}

struct sb_text
sb_uuid_text(const struct sb *sb)
{
	struct sb_text t;
	size_t n = 0;

	for (size_t i = 0; i < sizeof(sb->uuid); i++)
		n += (size_t)snprintf(t.s + n, sizeof(t.s) - n, "%s%02x",
		    has_hyphen_before(i) ? "-" : "", sb->uuid[i]);
	return t;
}

struct sb_text
sb_safe_text(const char *text)
{
	struct sb_text t;

	strlcpy(t.s, text, sizeof(t.s));
	sanitize_text(t.s);
	return t;
}

struct sb_text
sb_writer_text(const struct log_header *h)
{
	time_t sec = (time_t)h->sec;
	struct sb_text t;
	char when[40];
	struct tm tm;

	if (sec == 0 || localtime_r(&sec, &tm) == NULL ||
	    strftime(when, sizeof(when), ", at %Y-%m-%d %H:%M:%S", &tm) == 0)
		when[0] = '\0';
	snprintf(t.s, sizeof(t.s), "%s%s%s",
	    h->mark.session != 0 ? "machine " : "an unknown machine",
	    h->mark.host, when);
	sanitize_text(t.s);
	return t;
}
