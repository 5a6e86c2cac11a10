/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests which texts the parent signs and which signatures it accepts.  An
 * engine cannot get an arbitrary text signed, or reuse a signature for another
 * text, revision or purpose.  Changed ports and addresses also need a signature
 * or a local copy of the file.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "process/proc.h"
#include "reload/conf_prepare.h"
#include "config/conf_confirm.h"
#include "reload/signature.h"

#define NODES(a)                                                               \
	"cluster: demo\nfencing: manual\nnodes:\n  alpha: {id: 1, links: [" a  \
	"]}\n"
#define ONE    NODES("10.0.0.1")
#define TWO    ONE "filesystems: {data: {device: /dev/a, mount: /srv/a}}\n"
#define THREE  ONE "filesystems: {data: {device: /dev/b, mount: /srv/b}}\n"
#define SECRET "0123456789abcdef0123456789abcdef"

static struct {
	struct loop *loop;
	struct parent_setup set;
	struct store store;
	struct revisions kept;
	struct conf_prepare *prepare;
	struct ipc *engine;
	struct revision_msg reply;
	unsigned taken;
} t;

static void
put(const char *path, const char *text)
{
	ATF_REQUIRE_EQ(0, file_replace(path, text, strlen(text)));
}

static void
set_current(const char *text)
{
	struct conf_errors errs;

	conf_free(t.set.conf);
	free(t.set.conftext);
	t.set.conftext = strdup(text);
	t.set.conflen = strlen(text);
	t.set.conf = conf_parse(text, strlen(text), &errs);
	ATF_REQUIRE(t.set.conf != NULL);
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
	char *text = strndup(f->text, f->len);

	set_current(text);
	free(text);
	t.taken++;
}

static void
written(void *arg)
{
}

static void
to_prepare(void *arg, const struct msg *m)
{
	conf_prepare_message(t.prepare, m);
}

static void
begin(void)
{
	static const struct conf_prepare_ops ops = { .send_engine = on_reply,
		.take = take,
		.written = written };
	static const struct ipc_ops engine = { .message = to_prepare };
	static const uint8_t key[KEYRING_KEY_LEN] = { 1, 2, 3 };
	int pair[2];

	put("cluster.yaml", ONE);
	put(SIG_SECRET, SECRET);
	set_current(ONE);
	keyring_plain(&t.set.keys, key);
	t.set.conffile = strdup("cluster.yaml");
	t.set.secretfile = sig_secret_path("key");
	t.set.self = 1;
	strlcpy(t.store.path, "./state", sizeof(t.store.path));
	t.set.store = &t.store;
	ATF_REQUIRE_EQ(0, revisions_open(&t.kept, t.store.path));
	t.loop = loop_new();
	t.prepare = conf_prepare_new(t.loop, &t.set, &t.kept, &ops, NULL);
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	t.engine = ipc_new(t.loop, pair[0], PARENT_QUEUE, &engine, NULL);
	(void)ipc_new(t.loop, pair[1], PARENT_QUEUE, &engine, NULL);
}

/* Signs a text as another node would. */
static void
sign(const char *text, bool check, uint8_t sig[SIG_LEN])
{
	sig_make(&t.set, t.kept.dir, text, strlen(text), check, sig);
	ATF_REQUIRE(sig[0] != 0);
}

static enum sig_verdict
verdict(const char *text, bool joins, const uint8_t sig[SIG_LEN])
{
	return sig_verify(&t.set, t.kept.dir, text, strlen(text), joins, sig);
}

/* Sends a message as the engine, and returns whether it succeeded. */
static bool
send_parent(enum revision_what what, const char *text, const uint8_t *sig)
{
	struct revision_msg w = { .what = what,
		.number = 1,
		.id = 1,
		.text = (const uint8_t *)text,
		.textlen = strlen(text) };

	if (sig != NULL)
		memcpy(w.sig, sig, SIG_LEN);
	ATF_REQUIRE_EQ(0, ipc_conf_send(t.engine, &w));
	loop_run(t.loop, NULL, NULL);
	return t.reply.ok;
}

static void
refused(const char *text, const uint8_t *sig, const char *why)
{
	ATF_CHECK(!send_parent(RW_CHECK, text, sig));
	ATF_CHECK_MSG(strstr(t.reply.why, why) != NULL, "%s", t.reply.why);
}

static struct revision_msg
proposal(const char *text)
{
	struct revision_msg w = { .what = RW_PROPOSE, .ok = true };

	conf_prepare_sig(t.prepare, text, strlen(text), &w);
	return w;
}

ATF_TC_WITHOUT_HEAD(signs_only_edits);
ATF_TC_BODY(signs_only_edits, tc)
{
	uint8_t sig[SIG_LEN];

	begin();
	ATF_CHECK_EQ(0, proposal(TWO).sig[0]);
	ATF_CHECK_EQ(0, proposal(ONE).sig[0]);
	put("cluster.yaml", TWO);
	ATF_CHECK_EQ(0, proposal(THREE).sig[0]);
	ATF_CHECK_EQ(SIG_GOOD, verdict(TWO, false, proposal(TWO).sig));
	/* A file that the daemon wrote is not an edit. */
	conf_prepare_wrote(t.prepare, TWO, strlen(TWO));
	ATF_CHECK_EQ(0, proposal(TWO).sig[0]);
	ATF_REQUIRE(send_parent(RW_CHECK, "# other\n" TWO, NULL) &&
	    send_parent(RW_TAKE, "", NULL));
	ATF_CHECK_EQ(0, proposal("# other\n" TWO).sig[0]);
	/* A rollback carries the original signature, which is outdated. */
	sign(THREE, false, sig);
	ATF_REQUIRE(send_parent(RW_CHECK, THREE, sig) &&
	    send_parent(RW_TAKE, "", NULL));
	ATF_REQUIRE(
	    send_parent(RW_CHECK, ONE, NULL) && send_parent(RW_TAKE, "", NULL));
	ATF_CHECK(memcmp(sig, proposal(THREE).sig, SIG_LEN) == 0);
	ATF_CHECK_EQ(SIG_OLD, verdict(THREE, false, sig));
}

ATF_TC_WITHOUT_HEAD(no_reuse);
ATF_TC_BODY(no_reuse, tc)
{
	uint8_t sig[SIG_LEN];

	begin();
	sign(TWO, false, sig);
	refused(TWO, NULL,
	    "filesystems.data is not in the file of this machine: first");
	refused(THREE, sig, "whose reload.secret differs");
	for (unsigned i = 0; i < SIG_LEN; i++) {
		sig[i] ^= 3;
		ATF_CHECK_EQ(SIG_WRONG, verdict(TWO, true, sig));
		sig[i] ^= 3;
	}
	t.set.conf->cluster[0] = 'm';
	ATF_CHECK_EQ(SIG_WRONG, verdict(TWO, true, sig));
	set_current(ONE);
	/* A signature for reload --check does not allow a commit. */
	sign(TWO, true, sig);
	ATF_CHECK(send_parent(RW_CHECK, TWO, sig));
	(void)send_parent(RW_TAKE, "", NULL);
	ATF_CHECK_EQ(0, t.taken);
}

ATF_TC_WITHOUT_HEAD(no_replay);
ATF_TC_BODY(no_replay, tc)
{
	uint8_t two[SIG_LEN], three[SIG_LEN];

	begin();
	sign(TWO, false, two);
	ATF_REQUIRE_EQ(0, mkdir("signer", 0700));
	ATF_REQUIRE_EQ(0, sig_keep(&t.set, "signer", TWO, strlen(TWO), two));
	set_current(TWO);
	sig_make(&t.set, "signer", THREE, strlen(THREE), false, three);
	/* This node has missed the second text. */
	set_current(ONE);
	refused(THREE, three, "was signed for another revision");
	ATF_CHECK_EQ(SIG_GOOD, verdict(THREE, true, three));
	ATF_REQUIRE_EQ(0,
	    sig_keep(&t.set, t.kept.dir, THREE, strlen(THREE), three));
	set_current(THREE);
	ATF_CHECK_EQ(SIG_OLD, verdict(TWO, false, two));
	ATF_CHECK_EQ(SIG_OLD, verdict(TWO, true, two));
}

ATF_TC_WITHOUT_HEAD(bad_secrets);
ATF_TC_BODY(bad_secrets, tc)
{
	uint8_t sig[SIG_LEN];

	begin();
	sign(TWO, false, sig);
	ATF_REQUIRE_EQ(0, chmod(SIG_SECRET, 0640));
	refused(TWO, sig, "with mode 600");
	put(SIG_SECRET, "short");
	refused(TWO, sig, "must have 32");
	ATF_REQUIRE_EQ(0,
	    file_replace(SIG_SECRET, t.set.keys.k[0].key, KEYRING_KEY_LEN));
	refused(TWO, sig, "must not be a copy of the key");
	ATF_REQUIRE_EQ(0, unlink(SIG_SECRET));
	refused(TWO, sig, "is missing: first type  scp cluster.yaml alpha:");
	put("cluster.yaml", TWO);
	ATF_CHECK_EQ(0, proposal(TWO).sig[0]);
	ATF_CHECK(
	    strstr(proposal(TWO).why, "/dev/urandom >reload.secret)") != NULL);
}

/* Appends the line of an unconfirmed change from this previous port. */
static char *
unconfirmed(const char *text, uint16_t port)
{
	static const uint8_t id[TRIAL_ID];
	static struct conf old, now;
	struct wbuf w;

	old = now = *t.set.conf;
	old.port = port;
	now.port = 1;
	wbuf_init(&w, 4096);
	wbuf_bytes(&w, text, strlen(text));
	trial_put(&w, 60, 1, id, &old, &now);
	wbuf_u8(&w, 0);
	return (char *)w.data;
}

ATF_TC_WITHOUT_HEAD(addresses);
ATF_TC_BODY(addresses, tc)
{
	static const char port[] = ONE "transport: {port: 5700}\n";
	char *good, *bad;
	uint8_t sig[SIG_LEN];

	begin();
	refused(port, NULL, "transport.port is not in");
	refused(NODES("127.0.0.1"), NULL,
	    "an address of nodes.alpha is not in");
	refused(ONE
	    "  beta: {id: 2, links: [10.0.0.2]}\nquorum: {device: {witness: 10.0.0.9}}\n",
	    NULL, "quorum.device.witness is not in");
	ATF_CHECK(send_parent(RW_CHECK,
	    ONE "  beta: {id: 2, links: [10.0.0.2]}\n", NULL));
	/* No signature covers the lines of an unconfirmed change. */
	sign(port, false, sig);
	good = unconfirmed(port, 5600);
	bad = unconfirmed(port, 53);
	ATF_CHECK_MSG(send_parent(RW_CHECK, good, sig), "%s", t.reply.why);
	refused(bad, sig, "transport.port is not in");
	free(good);
	free(bad);
}

ATF_TC_WITHOUT_HEAD(kill_stale);
ATF_TC_BODY(kill_stale, tc)
{
	static const char kills[] = ONE
	    "filesystems: {data: {device: /dev/a, mount: /srv/a, kill_stale: true}}\n";

	begin();
	put("cluster.yaml", TWO);
	set_current(TWO);
	refused(kills, NULL, "filesystems.data is not in the file");
	put("cluster.yaml", kills);
	ATF_CHECK_MSG(send_parent(RW_CHECK, kills, NULL), "%s", t.reply.why);
	set_current(kills);
	ATF_CHECK_MSG(send_parent(RW_CHECK, TWO, NULL), "%s", t.reply.why);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, signs_only_edits);
	ATF_TP_ADD_TC(tp, no_reuse);
	ATF_TP_ADD_TC(tp, no_replay);
	ATF_TP_ADD_TC(tp, bad_secrets);
	ATF_TP_ADD_TC(tp, addresses);
	ATF_TP_ADD_TC(tp, kill_stale);
	return atf_no_error();
}
