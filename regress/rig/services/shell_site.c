/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The shell beside a model of the runners; see shell_site.h. */

#include <errno.h>
#include <poll.h>
#include <time.h>

#include "shell_site.h"

struct model models[NODES];
struct site *site;
struct conf *conf;
struct msgchan chan;
struct shell sh;
static bool (*site_act)(void *, unsigned, unsigned, struct action *);
uint64_t client = SHELL;
bool overtake;
bool answered;
bool has_guest;
bool interrupts, interrupted;
bool passes_commands;
uint64_t lacks;
const char *frozen_fs;
uint32_t frozen_answers;
char *output;

/* The shell counts its pauses, so its timeouts pass at once. */
int
nanosleep(const struct timespec *pause, struct timespec *left)
{
	return 0;
}

/* These replace the interactive shell. */
bool
interrupt_seen(void)
{
	return interrupted;
}

bool
interrupt_or_line(char *line, size_t size)
{
	return false;
}

void
interrupt_catch(void)
{
}

void
interrupt_leave(void)
{
}

void
send_request(unsigned at, uint64_t from, const struct msg *m)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = from,
		.msgtype = m->type,
		.msgid = m->id,
		.data = m->data,
		.len = m->len };

	site_event(site, at, &ev);
}

static void
open_client(unsigned at, uint64_t id, unsigned rights)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = id,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | rights };
	struct wbuf w;

	site_event(site, at, &ev);
	hello_put(&w, "test", 1);
	send_request(at, id,
	    &(struct msg){ .type = M_HELLO, .data = w.data, .len = w.len });
	wbuf_free(&w);
}

void
put_key(unsigned at, uint16_t node, const struct wbuf *value)
{
	char key[SERVICE_KEY_LEN];
	struct wbuf w;

	service_name_key(key, "db", node);
	wbuf_init(&w, 2 * SERVICE_VALUE_MAX);
	wbuf_u8(&w, 0);
	wbuf_u64(&w, 0);
	wbuf_str(&w, key);
	wbuf_blob(&w, value->data, value->len);
	send_request(at, RUNNER,
	    &(struct msg){ .type = M_KV_PUT, .data = w.data, .len = w.len });
	wbuf_free(&w);
	site_run(site, 20 * MS);
}

struct service_wish
get_wish(void)
{
	struct service_wish wish;

	ASSERT(site->m[0].node != NULL);
	kv_get_wish(site->m[0].node->svc[SVC_KV], "db", &wish);
	return wish;
}

void
put_wish(struct service_wish wish)
{
	struct wbuf w;

	wish.command = wish.serial;
	service_encode_wish(&w, &wish);
	put_key(0, 0, &w);
	wbuf_free(&w);
}

static void
answer_resume(struct model *m, struct service_wish note)
{
	struct wbuf w;

	m->delay = 0;
	m->report.state = m->broken ? SERVICE_HALTED : SERVICE_RUNNING;
	(void)strlcpy(m->report.error, "the unit has failed", SERVICE_TEXT);
	note.serial++;
	if (m->broken)
		note.resume = RESUME_FAILED;
	else
		note.verb = WISH_START;
	service_encode_wish(&w, &note);
	put_key(0, 0, &w);
	wbuf_free(&w);
}

/* A broken target fails the copy. */
static void
step_migration(struct model *m, struct service_wish note)
{
	struct model *to = &models[note.target - 1];
	struct wbuf w;

	interrupted |= interrupts;
	m->report.move = (struct service_move){ .phase = MOVE_SENDING,
		.peer = note.target,
		.percent = 40 };
	to->report.move.phase = MOVE_RECEIVING;
	if (m->delay > 0) {
		m->delay--;
		return;
	}
	m->report.move.phase = to->broken ? MOVE_FAILED : MOVE_SENT;
	to->report.move.phase = to->broken ? MOVE_NONE : MOVE_DONE;
	(void)strlcpy(m->report.error, to->broken ? "no ssh" : "",
	    SERVICE_TEXT);
	if (!to->broken) {
		m->report.state = SERVICE_IDLE;
		to->report.state = SERVICE_RUNNING;
		note.node = note.prefers ? note.target : note.node;
	}
	note.serial++;
	note.target = 0;
	service_encode_wish(&w, &note);
	put_key(0, 0, &w);
	wbuf_free(&w);
}

static void
step_runner(struct model *m, uint16_t id, const struct service_wish *wish,
    const struct service_place *p)
{
	struct service_report *r = &m->report;
	const bool moves = wish->verb == WISH_MOVE && wish->node != id &&
	    p->best != NULL && p->best->node == wish->node;

	if (get_wish().target != 0 && r->state == SERVICE_RUNNING)
		step_migration(m, *wish);
	if (wish->resume == RESUME_ASKED && wish->keeper == id &&
	    r->serial == wish->serial && m->delay-- == 0)
		answer_resume(m, *wish);
	if (r->serial != wish->serial &&
	    (wish->verb == WISH_START || wish->node == id))
		r->failed = false;
	r->serial = wish->serial;
	if (r->state == SERVICE_IDLE && p->open && p->silent == NULL &&
	    p->best != NULL && p->best->node == id) {
		r->state = SERVICE_STARTING;
		r->starts++;
	} else if (r->state == SERVICE_STARTING && m->delay > 0)
		m->delay--;
	else if (r->state == SERVICE_STARTING) {
		r->failed = m->broken;
		r->state = m->broken ? SERVICE_STOPPING : SERVICE_RUNNING;
		(void)strlcpy(r->error, m->broken ? "the unit has failed" : "",
		    SERVICE_TEXT);
	} else if (r->state == SERVICE_RUNNING &&
	    ((wish->verb == WISH_STOP && wish->pause == PAUSE_NONE) || moves ||
		r->obstacle[0] != '\0'))
		r->state = SERVICE_STOPPING;
	else if (r->state == SERVICE_STOPPING) {
		r->state = m->immortal ? SERVICE_STUCK : SERVICE_IDLE;
		r->outcome = m->slow ? STOP_KILLED : STOP_CLEAN;
	}
}

void
step_runners(void)
{
	const struct service_wish wish = get_wish();
	struct service_member members[NODES];
	struct service_place place;
	unsigned n = 0;
	struct wbuf w;

	for (unsigned i = 0; i < NODES; i++)
		if (site->m[i].node != NULL)
			members[n++] =
			    (struct service_member){ (uint16_t)(i + 1),
				    models[i].report.incarnation,
				    models[i].report };
	service_find_place(conf, conf->services, &wish, members, n, &place);
	for (unsigned i = 0; i < NODES; i++) {
		struct model *m = &models[i];

		if (site->m[i].node == NULL || m->mute)
			continue;
		step_runner(m, (uint16_t)(i + 1), &wish, &place);
		service_encode_report(&w, &m->report);
		if (w.len != m->sent.len ||
		    memcmp(w.data, m->sent.data, w.len) != 0)
			put_key(i, (uint16_t)(i + 1), &w);
		wbuf_free(&m->sent);
		m->sent = w;
	}
}

void
freeze_report(unsigned i)
{
	struct wbuf w;

	service_encode_report(&w, &models[i].report);
	put_key(i, (uint16_t)(i + 1), &w);
	wbuf_free(&w);
	models[i].mute = true;
}

void
set_obstacle(unsigned i, const char *text)
{
	(void)strlcpy(models[i].report.obstacle, text, SERVICE_TEXT);
}

/* The simulator has no parent, so this carries out a standby of node mN. */
static void
answer_command(const struct msg *m)
{
	char name[64], arg[64];
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	rbuf_str(&r, name, sizeof(name));
	rbuf_str(&r, arg, sizeof(arg));
	if (strncmp(name, "node-standby", strlen("node-standby")) == 0)
		set_obstacle((unsigned)(arg[1] - '0'), "it is in standby");
	fake_result(&chan, m->id, 0, "done");
}

/* The simulator has no mounts. */
static void
answer_frozen(const struct msg *m)
{
	const char *const row[][2] = { { "fs", frozen_fs },
		{ "kind", "frozen" } };
	struct wbuf w;

	frozen_answers--;
	wbuf_init(&w, SERVICE_VALUE_MAX);
	wbuf_u8(&w, NITEMS(row));
	for (size_t i = 0; i < NITEMS(row); i++) {
		wbuf_str(&w, row[i][0]);
		wbuf_u8(&w, CL_F_STR);
		wbuf_str(&w, row[i][1]);
	}
	fake_send(&chan, M_ROW, m->id, &w);
	fake_result(&chan, m->id, 0, "");
}

static bool
pass_answer(void *arg, unsigned at, unsigned from, struct action *a)
{
	if (a->type == ACT_CLIENT_SEND && a->client == client && at == 0) {
		answered |= a->msgtype == M_RESULT || a->msgtype == M_KV_DONE;
		ATF_REQUIRE_EQ(0,
		    msg_send(&chan, a->msgtype, a->msgid, a->data, a->len, -1));
	}
	return site_act(arg, at, from, a);
}

void
serve_shell(struct msgchan *c, void *arg)
{
	struct pollfd pfd = { .fd = c->fd, .events = POLLIN };
	struct msg m;
	int n;

	while ((n = msg_recv(c, &m)) == 1 || (n == -1 && errno == EAGAIN)) {
		if (n != 1) {
			(void)msg_flush(c);
			pfd.events = POLLIN | (msg_pending(c) ? POLLOUT : 0);
			(void)poll(&pfd, 1, -1);
			continue;
		}
		step_runners();
		if (m.type == M_COMMAND && !passes_commands)
			answer_command(&m);
		else if (frozen_answers > 0 &&
		    memmem(m.data, m.len, "fs-troubles", 11) != NULL)
			answer_frozen(&m);
		else if (memmem(m.data, m.len, "config-", 7) != NULL)
			fake_result(&chan, m.id, ENOENT, "there is no parent");
		else {
			answered = false;
			send_request(0, client, &m);
			for (int i = 0; !answered; i++) {
				SITE_REQUIRE(site, i < 5000);
				site_run(site, MS);
			}
		}
		if (overtake && get_wish().verb == WISH_STOP)
			put_wish((struct service_wish){
			    .serial = get_wish().serial + 1 });
	}
}

int
run(const char *text)
{
	char line[128], why[512], *words[WORDS_MAX];
	struct fake_part *part;
	struct command cmd;
	size_t len;
	int ex;

	(void)strlcpy(line, text, sizeof(line));
	ATF_REQUIRE_MSG(grammar_parse(words,
			    grammar_split(line, words, WORDS_MAX), false, &cmd,
			    why, sizeof(why)),
	    "%s", why);
	free(output);
	ATF_REQUIRE((sh.out = open_memstream(&output, &len)) != NULL);
	sh.cl = fake_connect(&chan);
	part = fake_run(&chan, serve_shell, NULL);
	ex = cmd.form->run(&sh, &cmd);
	shell_disconnect(&sh);
	fake_join(part);
	fake_close(NULL, &chan);
	ATF_REQUIRE_EQ(0, fclose(sh.out));
	printf("> %s\n%s", text, output);
	return ex;
}

void
expect(const char *command, int ex, const char *text)
{
	const int got = run(command);

	ATF_REQUIRE_MSG(got == ex && strstr(output, text) != NULL,
	    "%s: status %d, not %d with \"%s\": %s", command, got, ex, text,
	    output);
}

void
expect_health(const char *code, const char *text)
{
	const char *line;

	ATF_REQUIRE(run("health") != SEV_UNKNOWN);
	line = strstr(output, "SERVICE_");
	ATF_REQUIRE_MSG(code == NULL ?
		line == NULL :
		line != NULL && strncmp(line, code, strlen(code)) == 0 &&
		    strstr(line, text) != NULL,
	    "%s", output);
}

void
settle(void)
{
	for (int i = 0; i < 15; i++)
		step_runners();
}

void
begin(void)
{
	site = site_new(1);
	conf = site_conf(site, 07);
	conf->services = calloc(1, sizeof(*conf->services));
	ATF_REQUIRE(conf->services != NULL);
	conf->nservices = 1;
	(void)strlcpy(conf->services->name, "db", CONF_NAME_MAX);
	conf->services->nvolumes = 1;
	(void)strlcpy(conf->services->volumes[0], "data", CONF_FSNAME_MAX);
	if (has_guest) {
		*conf->services = (struct conf_service){ .name = "db",
			.guest = "/db.xml",
			.nnodes = NODES,
			.nodes = { 1, 2, 3 } };
		conf_service_add_guest_unit(conf->services);
	}
	site->m[2].lacks = lacks;
	site->unfences = true;
	site_boot(site, 07);
	SITE_REQUIRE(site, site_settle(site, 07, 10 * SECOND));
	site_run(site, SECOND);
	for (unsigned i = 0; i < NODES; i++) {
		open_client(i, RUNNER, RIGHT_ADMIN);
		models[i].report.incarnation =
		    member_view(site->m[0].node->member)->members[i].inc;
		models[i].report.revision =
		    conf_service_revision(conf, conf->services);
	}
	open_client(0, SHELL, RIGHT_ADMIN);
	open_client(0, OBSERVER, 0);
	site_act = site->runner.act;
	site->runner.act = pass_answer;
	sh.in_place = true;
	settle();
}
