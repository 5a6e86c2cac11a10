/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * watchdog_feed.1  Opening the device feeds it.  So it is opened only if no
 *     earlier incarnation can write, or none had it armed.  The page of
 *     writes.h records that, and outlives this process.
 * watchdog_feed.2  An engine that has sent nothing yet, not even an unread
 *     message, uses nothing, so the parent issues the clean keepalive for it.
 * watchdog_feed.3  Once the machine must reboot, the watchdog is never fed or
 *     disarmed, whatever the engine sends.
 * watchdog_feed.4  A reload resets no machine.  A watchdog that cannot be
 *     disarmed is still fed, and one that cannot be armed is not used.  Other
 *     nodes rely only on a watchdog that the engine has reported as armed.
 */

#include <poll.h>
#include <stdlib.h>

#include "ipc/watchdog_rules.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "watchdog_feed.h"

struct watchdog_feed {
	const struct watchdog_system *system;
	void (*end)(const char *why);
	bool wanted;
	char name[CONF_NAME_MAX + 1], path[CONF_PATH_LEN];
	uint64_t failure_timeout, least;
	uint64_t timeout; /* as configured, then the actual one */
	int fd;		  /* -1: not armed */
	struct loop_timer *timer;
	struct wdrule feed;
	struct ipc *const *engine; /* while it has sent nothing */
	bool starves;		   /* watchdog_feed.3 */
	bool changed;		   /* watchdog_feed.4 */
	bool told;		   /* "not fed" was logged */
};

static void on_feed_timer(void *);

static void
apply_conf(struct watchdog_feed *f, const struct conf *c, uint16_t self)
{
	const struct conf_device *d = conf_watchdog(c, self);

	f->wanted = d != NULL;
	if (f->wanted) {
		strlcpy(f->name, d->name, sizeof(f->name));
		strlcpy(f->path, watchdog_path(d), sizeof(f->path));
		f->timeout = d->timeout_us;
	}
	f->failure_timeout = c->failure_timeout_us;
	f->least = conf_watchdog_least(c);
}

struct watchdog_feed *
watchdog_feed_new(struct loop *loop, const struct watchdog_system *system,
    const struct conf *c, uint16_t self, void (*end)(const char *why))
{
	struct watchdog_feed *f = calloc(1, sizeof(*f));

	if (f == NULL)
		fatal("watchdog");
	f->system = system;
	f->end = end;
	f->fd = -1;
	f->timer = loop_timer_new(loop, on_feed_timer, f);
	apply_conf(f, c, self);
	return f;
}

static bool
is_clean(const struct watchdog_feed *f)
{
	return f->feed.clean && !f->feed.lives && !f->feed.ends && !f->starves;
}

static void
disarm_watchdog(struct watchdog_feed *f, struct writes_page *page)
{
	bool clean = is_clean(f);

	if (f->fd == -1)
		return;
	if (clean)
		atomic_store(&page->armed, 0);
	else
		log_warnx("watchdog: it resets this machine in %u s, since a "
			  "write to a shared disk may still arrive",
		    (unsigned)(f->timeout / 1000000));
	watchdog_close(f->fd, clean);
	f->fd = -1;
	loop_timer_stop(f->timer);
}

bool
watchdog_feed_differs(const struct conf *a, const struct conf *b, uint16_t self)
{
	const struct conf_device *x = conf_watchdog(a, self);
	const struct conf_device *y = conf_watchdog(b, self);

	if (x == NULL || y == NULL)
		return x != y;
	return x->timeout_us != y->timeout_us || strcmp(x->path, y->path) != 0;
}

void
watchdog_feed_conf(struct watchdog_feed *f, struct writes_page *page,
    const struct conf *c, uint16_t self)
{
	if (f->starves || /* watchdog_feed.3 */
	    (f->fd != -1 &&
		(!is_clean(f) || watchdog_nowayout(f->system, f->path))))
		return;
	f->changed = true;
	disarm_watchdog(f, page);
	apply_conf(f, c, self);
}

void
watchdog_feed_free(struct watchdog_feed *f, struct writes_page *page)
{
	disarm_watchdog(f, page);
	loop_timer_free(f->timer);
	free(f);
}

bool
watchdog_feed_wanted(const struct watchdog_feed *f)
{
	return f->wanted;
}

uint64_t
watchdog_feed_timeout(const struct watchdog_feed *f)
{
	return f->fd == -1 ? 0 : f->timeout;
}

bool
watchdog_feed_ready(struct watchdog_feed *f, struct writes_page *page,
    bool clean)
{
	struct watchdog_fault fault;

	if (!f->wanted || f->fd != -1)
		return true;
	if (!clean && atomic_load(&page->armed) != 0) { /* watchdog_feed.1 */
		log_warnx("watchdog: it resets this machine in a moment, since "
			  "a write of an earlier clusterd to a shared disk may "
			  "still arrive");
		return false;
	}
	f->fd = watchdog_arm(f->system, f->path, &f->timeout, f->least, &fault);
	if (f->fd == -1) {
		log_warnx("fencing.devices.%s: %s; %s", f->name, fault.text,
		    fault.fix);
		return f->changed; /* watchdog_feed.4 */
	}
	atomic_store(&page->armed, 1);
	wdrule_init(&f->feed, f->timeout, clean);
	log_info("watchdog: %s is armed: without quorum for %u s this node "
		 "stops its mounts, and a machine that hangs is reset after %u "
		 "s",
	    f->path, (unsigned)(wdrule_grace(f->timeout) / 1000000),
	    (unsigned)(f->timeout / 1000000));
	on_feed_timer(f);
	return true;
}

void
watchdog_feed_begin(struct watchdog_feed *f, struct ipc *const *engine)
{
	f->engine = engine;
	wdrule_begin(&f->feed);
}

/* watchdog_feed.2 */
static void
keepalive_for_new(struct watchdog_feed *f)
{
	struct pollfd p = { .events = POLLIN };
	struct keepalives w = { 0 };

	if (f->engine == NULL || *f->engine == NULL)
		return;
	p.fd = ipc_fd(*f->engine);
	w.clean = clock_boot_us() + f->failure_timeout;
	if (poll(&p, 1, 0) == 0)
		wdrule_keepalive(&f->feed, &w);
}

static void
log_change(struct watchdog_feed *f, bool fed)
{
	if (fed == !f->told)
		return;
	f->told = !fed;
	if (fed)
		log_info("watchdog: fed again");
	else if (f->starves)
		log_warnx("watchdog: not fed: this machine is to be restarted");
	else
		log_warnx("watchdog: not fed: %s",
		    f->feed.lives ? "this node has no quorum" :
				    "its mounts have not ended, or a write may "
				    "still arrive");
}

static void
on_feed_timer(void *arg)
{
	struct watchdog_feed *f = arg;
	enum wdrule_action what;

	keepalive_for_new(f);
	what = wdrule_check(&f->feed, clock_boot_us());
	if (what == FEED_NOW && f->starves)
		what = FEED_NOT;
	if (what == FEED_NOW)
		watchdog_feed(f->system, f->fd);
	log_change(f, what == FEED_NOW);
	loop_timer_set(f->timer, wdrule_interval(f->timeout));
	if (what == FEED_KILL_ENGINE)
		f->end("it had no quorum for half the time of its watchdog, "
		       "or did not run: its mounts end before the machine is "
		       "reset");
}

bool
watchdog_feed_message(struct watchdog_feed *f, const struct msg *m)
{
	struct keepalives w;
	struct rbuf r;

	f->engine = NULL;
	if (m->type != M_FEED)
		return false;
	rbuf_init(&r, m->data, m->len);
	w.lease = rbuf_u64(&r);
	w.clean = rbuf_u64(&r);
	if (rbuf_done(&r))
		wdrule_keepalive(&f->feed, &w);
	else
		log_warnx("engine: malformed watchdog keepalive");
	return true;
}

void
watchdog_feed_ended(struct watchdog_feed *f)
{
	f->engine = NULL;
	wdrule_ended(&f->feed);
}

void
watchdog_feed_over(struct watchdog_feed *f, bool clean)
{
	wdrule_over(&f->feed, clean);
}

void
watchdog_feed_starve(struct watchdog_feed *f)
{
	f->starves = true;
}
