/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests how a node handles a cluster.yaml that another node proposes.  It
 * refuses, with a reason, anything that could run a program or grant access.
 * An agreed text reaches both the file and the revision history, whenever the
 * daemon crashes.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "process/proc.h"
#include "ipc/proto.h"
#include "host/procfs.h"
#include "reload/conf_prepare.h"

#define FILE_NAME "cluster.yaml"
#define HEAD                                                                   \
	"cluster: demo\n"                                                      \
	"nodes:\n"                                                             \
	"  alpha: {id: 1, links: [10.0.0.1]}\n"                                \
	"  beta: {id: 2, links: [10.0.0.2]}\n"                                 \
	"fencing: {devices: {pdu: {agent: "
#define TAIL                                                                   \
	", targets: {alpha: {}, beta: {}}}}, levels: {alpha: [[pdu]], "        \
	"beta: [[pdu]]}}\n"
#define TEXT HEAD "fence_dummy" TAIL
#define DATA "filesystems: {data: {device: /dev/a, mount: /srv/data}}\n"

static struct {
	struct loop *loop;
	struct parent_setup set;
	struct store store;
	struct revisions kept;
	struct conf_prepare *prepare;
	struct ipc *engine;
	struct revision_msg reply;
	bool taken, written, mounted;
} t;

bool __wrap_procfs_find_volume(const char *, unsigned, struct procfs_volume *);

bool
__wrap_procfs_find_volume(const char *dir, unsigned kinds,
    struct procfs_volume *v)
{
	return t.mounted && strcmp(dir, "/srv/data") == 0;
}

static void
on_reply(void *arg, const struct revision_msg *w)
{
	t.reply = *w;
	loop_stop(t.loop);
}

static void
take(void *arg, struct reload_file *f)
{
	free(t.set.conftext);
	conf_free(t.set.conf);
	t.set.conftext = f->text;
	t.set.conflen = f->len;
	t.set.conf = f->conf;
	f->text = NULL;
	f->conf = NULL;
	t.taken = true;
}

static void
written(void *arg)
{
	t.written = true;
}

static const struct conf_prepare_ops ops = { .send_engine = on_reply,
	.take = take,
	.written = written };

static void
to_prepare(void *arg, const struct msg *m)
{
	conf_prepare_message(t.prepare, m);
	if (arg != NULL)
		loop_stop(t.loop);
}

static void
put(const char *text)
{
	FILE *f = fopen(FILE_NAME, "w");

	ATF_REQUIRE(f != NULL && fputs(text, f) >= 0 && fclose(f) == 0);
	ATF_REQUIRE_EQ(0, chmod(FILE_NAME, 0640));
}

static void
has(const char *path, const char *text, mode_t mode)
{
	struct reload_file f = { .text = NULL };
	struct stat st;
	char why[512];

	ATF_REQUIRE(reload_load(path, &f, why, sizeof(why)));
	ATF_CHECK_EQ(strlen(text), f.len);
	ATF_CHECK(memcmp(text, f.text, f.len) == 0);
	ATF_REQUIRE_EQ(0, stat(path, &st));
	ATF_CHECK_EQ(mode, st.st_mode & 07777);
	reload_forget(&f);
}

static void
is(const char *text)
{
	has(FILE_NAME, text, 0640);
}

static void
begin(const char *text)
{
	static const struct ipc_ops engine = { .message = to_prepare };
	struct reload_file f = { .text = NULL };
	char why[512];
	int pair[2];

	put(text);
	ATF_REQUIRE_MSG(reload_load(FILE_NAME, &f, why, sizeof(why)), "%s",
	    why);
	t.set.conf = f.conf;
	t.set.conftext = f.text;
	t.set.conflen = f.len;
	t.set.conffile = strdup(FILE_NAME);
	t.set.self = 2;
	strlcpy(t.store.path, "./state", sizeof(t.store.path));
	t.set.store = &t.store;
	ATF_REQUIRE_EQ(0, revisions_open(&t.kept, t.store.path));
	ATF_REQUIRE_EQ(0, revisions_pend(&t.kept, "a start", f.text, f.len));
	ATF_REQUIRE_EQ(0, revisions_take(&t.kept, 0, 0));
	revisions_written(&t.kept);
	t.loop = loop_new();
	t.prepare = conf_prepare_new(t.loop, &t.set, &t.kept, &ops, NULL);
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	t.engine = ipc_new(t.loop, pair[0], PARENT_QUEUE, &engine, NULL);
	(void)ipc_new(t.loop, pair[1], PARENT_QUEUE, &engine, NULL);
}

/* Simulates a daemon start; returns true if the file is pending. */
static bool
restart(void)
{
	struct parent_setup s = { .conffile = t.set.conffile };
	struct reload_file f = { .text = NULL };
	char why[512];
	bool tentative;

	ATF_REQUIRE(reload_load(FILE_NAME, &f, why, sizeof(why)));
	s.conf = f.conf;
	s.conftext = f.text;
	s.conflen = f.len;
	conf_start_choose(&s, ".");
	tentative = s.start.tentative;
	conf_start_end(&s);
	conf_free(s.conf);
	free(s.conftext);
	return tentative;
}

/* Sends a message to the parent and waits for the answer. */
static void
send_parent(enum revision_what what, uint32_t number, uint64_t id,
    const char *text)
{
	const struct revision_msg w = { .what = what,
		.number = number,
		.id = id,
		.text = (const uint8_t *)text,
		.textlen = strlen(text) };

	memset(&t.reply, 0, sizeof(t.reply));
	ATF_REQUIRE_EQ(0, ipc_conf_send(t.engine, &w));
	loop_run(t.loop, NULL, NULL);
}

static void
refused(const char *text, const char *why)
{
	send_parent(RW_CHECK, 7, 1, text);
	ATF_CHECK_EQ(RW_CHECKED, t.reply.what);
	ATF_CHECK_EQ(7, t.reply.number);
	ATF_CHECK(!t.reply.ok);
	ATF_CHECK_MSG(strstr(t.reply.why, why) != NULL, "%s", t.reply.why);
}

ATF_TC_WITHOUT_HEAD(agreed);
ATF_TC_BODY(agreed, tc)
{
	const struct revision_file *last;

	begin(TEXT);
	send_parent(RW_CHECK, 1, 1, "# new\n" TEXT "log: {level: debug}\n");
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	ATF_CHECK_EQ(RW_CHECKED, t.reply.what);
	is(TEXT);
	ATF_CHECK_EQ(1, revisions_last(&t.kept)->number);
	send_parent(RW_TAKE, 3, 4711, "");
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	ATF_CHECK_EQ(RW_TAKEN, t.reply.what);
	ATF_CHECK(t.taken && t.written);
	ATF_CHECK_EQ(CONF_LOG_DEBUG, t.set.conf->log_level);
	is("# new\n" TEXT "log: {level: debug}\n");
	last = revisions_last(&t.kept);
	ATF_CHECK_EQ(2, last->number);
	ATF_CHECK_EQ(4711, last->epoch);
	ATF_CHECK_EQ(3, last->agreed);
	ATF_CHECK(!last->begun);
	ATF_CHECK_STREQ("a reload on alpha", last->who);
	ATF_CHECK_EQ(-1, access(FILE_NAME ".edited", F_OK));
}

/* A node that already has the cluster's text still learns its revision id. */
ATF_TC_WITHOUT_HEAD(revision_id_only);
ATF_TC_BODY(revision_id_only, tc)
{
	struct revision_msg w = { .what = RW_TEXT };

	begin(TEXT);
	put("# mine\n" TEXT);
	send_parent(RW_TAKE, 3, 4711, "");
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	ATF_CHECK(!t.taken);
	is("# mine\n" TEXT);
	conf_prepare_name(t.prepare, &w);
	ATF_CHECK_EQ(4711, w.id);
	ATF_CHECK_EQ(3, w.number);
	ATF_REQUIRE_EQ(0, revisions_open(&t.kept, t.store.path));
	ATF_CHECK_EQ(3, revisions_last(&t.kept)->agreed);
	ATF_CHECK_EQ(1, revisions_last(&t.kept)->number);
}

ATF_TC_WITHOUT_HEAD(edited_meanwhile);
ATF_TC_BODY(edited_meanwhile, tc)
{
	begin(TEXT);
	send_parent(RW_CHECK, 1, 1, "# new\n" TEXT);
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	put("# mine\n" TEXT);
	send_parent(RW_TAKE, 3, 4711, "");
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	is("# new\n" TEXT);
	has(FILE_NAME ".edited", "# mine\n" TEXT, 0600);
	/* A second edit does not overwrite the saved first one. */
	send_parent(RW_CHECK, 2, 1, "# newer\n" TEXT);
	put("# again\n" TEXT);
	send_parent(RW_TAKE, 4, 4711, "");
	has(FILE_NAME ".edited", "# again\n" TEXT, 0600);
	has(FILE_NAME ".edited.1", "# mine\n" TEXT, 0600);
	/* The other side of a split has made a revision 4, too. */
	send_parent(RW_CHECK, 3, 1, "# theirs\n" TEXT);
	send_parent(RW_TAKE, 4, 4712, "");
	has(FILE_NAME ".edited", "# newer\n" TEXT, 0600);
}

/* A write fails, as on a full or read-only disk; the next start retries. */
ATF_TC_WITHOUT_HEAD(cannot_write);
ATF_TC_BODY(cannot_write, tc)
{
	begin(TEXT);
	ATF_REQUIRE_EQ(0, mkdir(FILE_NAME ".new", 0700));
	send_parent(RW_CHECK, 1, 1, "# new\n" TEXT);
	ATF_REQUIRE_MSG(t.reply.ok, "%s", t.reply.why);
	send_parent(RW_TAKE, 3, 4711, "");
	ATF_CHECK(t.taken && !t.reply.ok);
	ATF_CHECK_MSG(strstr(t.reply.why, "copy the file from another node") !=
		NULL,
	    "%s", t.reply.why);
	is(TEXT);
	restart();
	is(TEXT);
	ATF_REQUIRE_EQ(0, rmdir(FILE_NAME ".new"));
	restart();
	is("# new\n" TEXT);
}

ATF_TC_WITHOUT_HEAD(refusals);
ATF_TC_BODY(refusals, tc)
{
	begin(TEXT DATA);
	refused("cluster: [", "error E");
	refused(HEAD "/sbin/poweroff" TAIL DATA,
	    "fencing.devices.pdu is not in the file of this machine: first "
	    "type  scp cluster.yaml beta:cluster.yaml");
	refused(HEAD
	    "fence_dummy, targets: {alpha: {port: \"7\"}, beta: {}}}}, "
	    "levels: {alpha: [[pdu]], beta: [[pdu]]}}\n",
	    "fencing.devices.pdu is not in the file of this machine");
	refused(TEXT "filesystems: {data: {device: /dev/a, mount: /etc}}\n",
	    "filesystems.data is not in the file of this machine");
	refused(TEXT DATA "lockspaces: kernel\n", "lockspaces is not in");
	refused(TEXT DATA "control: {admin_group: users}\n",
	    "control.admin_group is not in");
	refused("cluster: demo\nnodes: {alpha: {id: 1, links: [10.0.0.1]}}\n"
		"fencing: manual\n",
	    "first type  node beta leave");
	/* The administrator has copied the file, but the agent is missing. */
	put(HEAD "fence_nothing" TAIL DATA);
	refused(HEAD "fence_nothing" TAIL DATA, "cannot fence with pdu");
	t.mounted = true;
	refused(TEXT, "first type  umount /srv/data");
	ATF_CHECK(!t.taken);
	ATF_CHECK_EQ(1, revisions_last(&t.kept)->number);
}

/* The daemon crashes after the decision, before it writes the file. */
ATF_TC_WITHOUT_HEAD(finished_later);
ATF_TC_BODY(finished_later, tc)
{
	static const char next[] = "# next\n" TEXT;

	begin(TEXT);
	ATF_REQUIRE_EQ(0, revisions_pend(&t.kept, "x", next, strlen(next)));
	restart();
	is(TEXT);
	ATF_REQUIRE_EQ(0, revisions_take(&t.kept, 4711, 3));
	restart();
	is(next);
	/* A file that has been edited since is pending. */
	ATF_REQUIRE_EQ(0, revisions_pend(&t.kept, "x", TEXT, strlen(TEXT)));
	ATF_REQUIRE_EQ(0, revisions_take(&t.kept, 4711, 4));
	put(TEXT DATA);
	ATF_CHECK(restart());
	is(TEXT DATA);
}

/*
 * A file that could not be replaced is outdated, not pending, even with a new
 * comment.
 */
ATF_TC_WITHOUT_HEAD(outdated_file);
ATF_TC_BODY(outdated_file, tc)
{
	static const char two[] = TEXT "log: {level: debug}\n",
			  three[] = TEXT DATA;

	begin(TEXT);
	put("# rack 4\n" TEXT);
	ATF_CHECK(!restart());
	is("# rack 4\n" TEXT);
	ATF_REQUIRE_EQ(0, revisions_pend(&t.kept, "x", two, strlen(two)));
	ATF_REQUIRE_EQ(0, revisions_take(&t.kept, 4711, 1));
	ATF_REQUIRE_EQ(0, revisions_pend(&t.kept, "x", three, strlen(three)));
	ATF_REQUIRE_EQ(0, revisions_take(&t.kept, 4711, 2));
	ATF_CHECK(!restart());
	is(three);
	has(FILE_NAME ".edited", "# rack 4\n" TEXT, 0600);
	/* Once the file has been written, restoring the old text is an edit. */
	put(TEXT);
	ATF_CHECK(restart());
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, agreed);
	ATF_TP_ADD_TC(tp, revision_id_only);
	ATF_TP_ADD_TC(tp, edited_meanwhile);
	ATF_TP_ADD_TC(tp, cannot_write);
	ATF_TP_ADD_TC(tp, refusals);
	ATF_TP_ADD_TC(tp, finished_later);
	ATF_TP_ADD_TC(tp, outdated_file);
	return atf_no_error();
}
