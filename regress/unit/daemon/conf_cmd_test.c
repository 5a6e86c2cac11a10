/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a reload admits no group that the file does not name, even if the
 * name service does not answer, and that a rollback without quorum leaves no
 * file that would be signed as an edit.
 */

#include <atf-c.h>
#include <stdio.h>

#include "base/file.h"
#include "ipc/proto.h"
#include "reload/conf_cmd.h"
#include "reload/reload.h"

#define FILE_NAME "cluster.yaml"
#define GROUP	  4711

static struct parent_setup set;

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
	static const struct conf_cmd_ops ops = { .engine = engine,
		.take = take };
	struct reload_file f = { .text = NULL };
	struct conf_cmd *file;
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
	file = conf_cmd_new(loop_new(), &set, &ops);
	out = fopen(FILE_NAME, "a");
	ATF_REQUIRE(
	    out != NULL && fputs("# new\n", out) >= 0 && fclose(out) == 0);
	conf_cmd_reload(file);
	ATF_CHECK(set.conf != f.conf);
	ATF_CHECK_EQ(GROUP, set.admin);
	ATF_CHECK_EQ(GROUP, set.observer);
	conf_cmd_free(file);
}

/* Requests a rollback as the engine of a node without quorum does. */
static void
roll_back(struct conf_cmd *file)
{
	struct msg m = { .type = M_RELOAD, .fd = -1 };
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u64(&w, 0);
	wbuf_u32(&w, 0);
	wbuf_u8(&w, 0);
	wbuf_str(&w, "config-rollback");
	wbuf_str(&w, "1");
	wbuf_str(&w, "root");
	m.data = w.data;
	m.len = w.len;
	conf_cmd_message(file, &m);
	wbuf_free(&w);
}

/* Without quorum the engine keeps its text, so the parent must keep it, too. */
ATF_TC_WITHOUT_HEAD(rollback_is_pending);
ATF_TC_BODY(rollback_is_pending, tc)
{
	static const char old[] =
	    "cluster: demo\nnodes: {alpha: {id: 1, links: [10.0.0.1]}}\n"
	    "fencing: manual\nquorum: {downscale: true}\n";
	static const struct conf_cmd_ops ops = { .engine = engine,
		.take = take };
	static struct store store = { .path = "./state" };
	struct reload_file f = { .text = NULL };
	struct conf_cmd *file = NULL;
	char why[512];

	set.conffile = strdup(FILE_NAME);
	set.self = 1;
	set.store = &store;
	/* Two starts make two revisions; the second lacks the last line. */
	for (size_t less = 0; less <= 26; less += 26) {
		ATF_REQUIRE_EQ(0,
		    file_replace(FILE_NAME, old, strlen(old) - less));
		f.text = NULL;
		ATF_REQUIRE(reload_load(FILE_NAME, &f, why, sizeof(why)));
		set.conf = f.conf;
		set.conftext = f.text;
		set.conflen = f.len;
		file = conf_cmd_new(loop_new(), &set, &ops);
	}
	roll_back(file);
	f.text = NULL;
	ATF_REQUIRE(reload_load(FILE_NAME, &f, why, sizeof(why)));
	ATF_CHECK_EQ(strlen(old), f.len);
	ATF_CHECK_EQ(strlen(old) - 26, set.conflen);
	ATF_CHECK(set.conf->quorum.downscale);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, groups_stay);
	ATF_TP_ADD_TC(tp, rollback_is_pending);
	return atf_no_error();
}
