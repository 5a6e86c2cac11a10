/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a reload lets nobody in whom the file does not name, also while the
 * service that knows the groups does not answer.
 */

#include <atf-c.h>
#include <stdio.h>

#include "conf_file.h"
#include "reload.h"
#include "remount.h"

#define FILE_NAME "cluster.yaml"
#define GROUP	  4711

static struct parent_setup set;

bool
remount_mounted(const char *dir, bool kernel)
{
	return false;
}

static struct ipc *
engine(void)
{
	return NULL;
}

static void
take(struct conf *now)
{
	conf_free(set.conf);
	set.conf = now;
}

ATF_TC_WITHOUT_HEAD(groups_stay);
ATF_TC_BODY(groups_stay, tc)
{
	static const char text[] =
	    "cluster: demo\nnodes: {alpha: {id: 1, links: [10.0.0.1]}}\n"
	    "fencing: manual\n"
	    "control: {admin_group: no_such_1, observer_group: no_such_2}\n";
	static const struct conf_file_ops ops = { .engine = engine,
		.take = take };
	struct reload_file f = { .text = NULL };
	struct conf_file *file;
	struct store store;
	FILE *out = fopen(FILE_NAME, "w");
	char why[512];

	ATF_REQUIRE(out != NULL && fputs(text, out) >= 0 && fclose(out) == 0);
	ATF_REQUIRE_MSG(reload_load(FILE_NAME, &f, why, sizeof(why)), "%s",
	    why);
	memset(&store, 0, sizeof(store));
	strlcpy(store.path, "./state", sizeof(store.path));
	set.conf = f.conf;
	set.conftext = f.text;
	set.conflen = f.len;
	set.conffile = strdup(FILE_NAME);
	set.self = 1;
	set.admin = set.observer = GROUP;
	set.store = &store;
	file = conf_file_new(loop_new(), &set, &ops);
	out = fopen(FILE_NAME, "a");
	ATF_REQUIRE(
	    out != NULL && fputs("# new\n", out) >= 0 && fclose(out) == 0);
	conf_file_reload(file);
	ATF_CHECK(set.conf != f.conf);
	ATF_CHECK_EQ(GROUP, set.admin);
	ATF_CHECK_EQ(GROUP, set.observer);
	conf_file_free(file);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, groups_stay);
	return atf_no_error();
}
