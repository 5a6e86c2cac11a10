/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a path is removed from each kind of text in which mounts report
 * one, whatever the names contain, and that other texts stay.
 */

#include <atf-c.h>

#include "core/client/mount_faults.h"

/* The longest path that a mount reports. */
#define LONGEST                                                                \
	"...456789012345678901234567890123456789012345678901234567: 0123"

static const struct {
	const char *kind, *text, *shown; /* shown NULL: unchanged */
} texts[] = {
	{ "unreadable", "/a/b: block 12: medium error",
	    "block 12: medium error" },
	{ "unreadable", ".../b: medium error", "medium error" },
	{ "unreadable", "/a: block 7: b: block 12: medium error",
	    "block 12: medium error" },
	{ "unreadable", "block 12: medium error", NULL },
	{ "refused", "/a: b: c: the array has no space",
	    "the array has no space" },
	{ "refused", "/a: block 7: b: no space", "block 7: no space" },
	{ "refused", "/a/damaged: /b: no space", "no space" },
	{ "refused", LONGEST ": no space", "no space" },
	{ "refused", "/cut short", "" },
	{ "damaged", "/a: block 12: dinode: bad magic", "block 12: bad magic" },
	{ "damaged", LONGEST ": block 12: dinode: bad magic",
	    "block 12: dinode: bad magic" },
	{ "damaged", "scrub: block 12: dinode: bad magic", NULL },
	{ "withdrawn", "block 12 is damaged: /a: b: bad (inode 9); unmount",
	    "block 12 is damaged: bad (inode 9); unmount" },
	{ "remounted", "block 12 is damaged: .../a: bad",
	    "block 12 is damaged: bad" },
	{ "missing", "/dev/sdb: No such file or directory", NULL },
	{ "fs", "fs data: inode 9: damaged: /a: block 12: bad; unmount",
	    "fs data: inode 9: damaged: block 12: bad; unmount" },
	{ "fs", "fs data: withdrawn: block 12 is damaged: /a: bad",
	    "fs data: withdrawn: block 12 is damaged: bad" },
	{ "fs",
	    "fs data: inode 9: the disk has failed a read: /damaged: a: EIO",
	    "fs data: inode 9: the disk has failed a read: EIO" },
	{ "fs", "fs data: inode 9: the disk has refused a write: /a: full",
	    "fs data: inode 9: the disk has refused a write: full" },
	{ "fs", "fs data: not mounted on /srv/data yet: /dev/sdb: busy", NULL },
};

ATF_TC_WITHOUT_HEAD(hide_path);
ATF_TC_BODY(hide_path, tc)
{
	char text[256];

	ATF_REQUIRE_EQ(63, strlen(LONGEST));
	for (unsigned i = 0; i < NITEMS(texts); i++) {
		strlcpy(text, texts[i].text, sizeof(text));
		mount_faults_hide_path(texts[i].kind, text);
		ATF_CHECK_STREQ(texts[i].shown != NULL ? texts[i].shown :
							 texts[i].text,
		    text);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, hide_path);
	return atf_no_error();
}
