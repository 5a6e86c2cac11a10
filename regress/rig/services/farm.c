/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The processes of the farm, its faults and its oracles; see farm.h. */

#include <sys/wait.h>

#include <atf-c.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <ucontext.h>
#include <unistd.h>

#include "base/log.h"
#include "farm.h"
#include "ipc/ipc.h"
#include "process/child.h"
#include "process/run.h"

enum {
	PROCESSES = 72,
	STACK = 512 * 1024,
	NO_SUCH_FAULT = 99, /* the exit status of a copy */
	OUTPUT = 2048
};

enum fault {
	KILL_RUNNER,
	KILL_ENGINE,
	POWER_LOSS,
	OWN_FAULTS /* the test's follow */
};

static struct process {
	struct machine *machine; /* NULL: free */
	void (*main)(void);
	uint64_t wake_at;
	ucontext_t context;
	void *stack;
	struct task *task;
	const struct conf_service *entry;
	struct run_what what;
	void (*done)(void *, const struct run_result *);
	void *arg;
} processes[PROCESSES], *current;

struct farm farm;

static ucontext_t scheduler;
static struct machine *loaded; /* its state is in the variable runner */
static bool explores, abandons;
static char fault_text[128] = "no fault";

void
farm_fail(const char *format, ...)
{
	char text[512];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	farm.here = NULL;
	if (!farm.disturbed)
		atf_tc_fail("at %llu ms: %s",
		    (unsigned long long)(farm.now / MS), text);
	fprintf(stderr, "at %llu ms: %s\n", (unsigned long long)(farm.now / MS),
	    text);
	_exit(1);
}

/* --- processes --------------------------------------------------------- */

static void
load_runner(struct machine *m)
{
	if (loaded == m)
		return;
	if (loaded != NULL)
		loaded->runner = runner;
	runner = m->runner;
	loaded = m;
}

static void
enter_process(void)
{
	current->main();
	current->machine = NULL;
}

static struct process *
start_process(struct machine *m, void (*main)(void))
{
	struct process *p = processes;

	/* A process that has just been killed may still use its stack. */
	while (p->machine != NULL || p == current)
		REQUIRE(++p < processes + PROCESSES);
	if (p->stack == NULL)
		REQUIRE((p->stack = malloc(STACK)) != NULL);
	*p = (struct process){ .machine = m,
		.main = main,
		.wake_at = farm.now + MS,
		.stack = p->stack };
	return p;
}

static void
prepare_context(struct process *p)
{
	REQUIRE(getcontext(&p->context) == 0);
	p->context.uc_stack = (stack_t){ .ss_sp = p->stack, .ss_size = STACK };
	p->context.uc_link = &scheduler;
	makecontext(&p->context, enter_process, 0);
}

static void
resume_process(struct process *p)
{
	load_runner(p->machine);
	farm.here = p->machine;
	current = p;
	if (p->context.uc_link == NULL)
		prepare_context(p);
	REQUIRE(swapcontext(&scheduler, &p->context) == 0);
	farm.here = NULL;
	current = NULL;
}

void
farm_sleep(uint64_t us)
{
	current->wake_at = farm.now + us;
	REQUIRE(swapcontext(&current->context, &scheduler) == 0);
}

static void
run_runner(void)
{
	const struct runner_args args = { farm.conf,
		(uint16_t)(farm.here - farm.machines + 1), RUN_DIR, STATE_DIR,
		farm.here->orders };

	memset(&runner, 0, sizeof(runner));
	runner_main(&args, -1);
}

void
farm_wake(const struct machine *m)
{
	for (struct process *p = processes; p < processes + PROCESSES; p++)
		if (p->machine == m && p->main == run_runner)
			p->wake_at = MIN(p->wake_at, farm.now + MS);
}

static void
note_progress(const char *service, const char *remains,
    enum stop_outcome outcome)
{
	if (current->task == NULL)
		return;
	current->task->result = (struct task_result){ .outcome = outcome };
	(void)strlcpy(current->task->result.text, remains, SERVICE_TEXT);
}

static void
run_task(void)
{
	struct task_result r = { .final = true, .ok = true };
	struct task *t = current->task;

	task_work(t->kind, current->entry, note_progress, &r);
	t->result = r;
	t->pid = 0;
	t->ended = true;
	farm_wake(farm.here);
}

/* The parent's part after the engine's exit. */
static void
run_release(void)
{
	REQUIRE(service_release_all(note_progress));
	cluster_free_locks(farm.here);
	farm_sleep(SECOND);
	farm_boot(farm.here);
}

/* These replace runner_task.c. */
void
task_start(struct task *t, enum task_kind kind, const struct conf_service *s)
{
	struct process *p = start_process(farm.here, run_task);

	REQUIRE(t->pid == 0);
	*t = (struct task){ .kind = kind, .pid = (pid_t)(p - processes + 1) };
	p->task = t;
	p->entry = s;
}

void
task_cancel(struct task *t)
{
	if (t->pid != 0)
		processes[t->pid - 1].machine = NULL;
	t->pid = 0;
	t->ended = false;
}

bool
task_take(struct task *t)
{
	const bool ended = t->ended;

	t->ended = false;
	return ended;
}

/* These replace the loop, the clock, and the start of programs. */
uint64_t
clock_boot_us(void)
{
	return farm.now;
}

int
clock_gettime(clockid_t id, struct timespec *now)
{
	now->tv_sec = (time_t)(farm.now / SECOND);
	now->tv_nsec = (long)(farm.now % SECOND * 1000);
	return 0;
}

int
usleep(useconds_t us)
{
	farm_sleep(us);
	return 0;
}

struct loop *
loop_new(void)
{
	return (struct loop *)&farm;
}

struct loop *
child_forked(const char *title, int fd, int more)
{
	return loop_new();
}

void
loop_free(struct loop *loop)
{
}

void
loop_stop(struct loop *loop)
{
}

struct loop_io *
loop_io_new(struct loop *loop, int fd, unsigned want,
    void (*fn)(void *, unsigned), void *arg)
{
	return NULL;
}

struct loop_timer *
loop_timer_new(struct loop *loop, void (*fn)(void *), void *arg)
{
	return NULL;
}

void
loop_timer_set(struct loop_timer *timer, uint64_t us)
{
	current->wake_at = MIN(current->wake_at, farm.now + MAX(us, MS / 10));
}

struct run *
run_start(struct loop *loop, const struct run_what *what,
    void (*done)(void *, const struct run_result *), void *arg)
{
	current->what = *what;
	current->done = done;
	current->arg = arg;
	return (struct run *)current;
}

void
run_free(struct run *run)
{
}

static void
run_program(const struct run_what *what)
{
	char out[OUTPUT] = "";
	struct run_result r = { .out = out };
	int code = farm.here->check_fails;

	farm_sleep(MS);
	if (strstr(what->argv[0], "systemctl") != NULL)
		code = systemd_control(what->argv + 1, what->timeout_us, out,
		    sizeof(out));
	else if (strcmp(what->argv[0], "clusterd-guest") == 0)
		code = libvirt_control(what->argv + 1, r.last, sizeof(r.last));
	else if (farm.disk_silent || farm.here->disk_silent ||
	    farm.trouble != NULL || farm.here->check_hangs) {
		farm_sleep(what->timeout_us);
		code = -1;
	} else {
		farm_sleep(farm.here->check_us);
		farm.here->failed_checks += farm.here->check_fails;
	}
	r.timeout = code == -1;
	r.code = code;
	r.outlen = strlen(out);
	current->done(current->arg, &r);
}

static void
check_services(void)
{
	const char *broken;

	for (const struct service *s = runner.services;
	     s < runner.services + runner.n; s++)
		if ((broken = service_check(s)) != NULL)
			farm_fail("%s (%s, lock %d, phase \"%s\", shares %d)",
			    broken, service_name_state(s->state), (int)s->lock,
			    service_name_phase(s->report.move.phase),
			    s->shares);
}

void
loop_run(struct loop *loop, void (*after)(void *), void *arg)
{
	if (after == NULL) {
		run_program(&current->what);
		return;
	}
	for (;;) {
		current->wake_at = UINT64_MAX;
		after(arg);
		check_services();
		farm_sleep(current->wake_at - farm.now);
	}
}

/* --- faults ------------------------------------------------------------ */

void
farm_kill_runner(struct machine *m)
{
	for (struct process *p = processes; p < processes + PROCESSES; p++)
		if (p->machine == m)
			p->machine = NULL;
	cluster_disconnect(m);
	m->spawn_at = m->member ? farm.now + 200 * MS : 0;
}

static void
lose_member(struct machine *m)
{
	m->member = false;
	m->lost = true;
	farm_kill_runner(m);
	cluster_change_view();
}

void
farm_kill_engine(struct machine *m)
{
	lose_member(m);
	(void)start_process(m, run_release);
}

void
farm_power_off(struct machine *m)
{
	m->on = m->isolated = false;
	if (!farm.reserves)
		m->fence_at = farm.now + 2 * SECOND;
	else if (m->preempt_at == 0)
		m->preempt_at = farm.now;
	lose_member(m);
	systemd_boot(m);
	for (unsigned i = 0; i < SERVICES; i++)
		libvirt_kill(m, i);
	memset(m->strays, 0, sizeof(m->strays));
	memset(m->addresses, 0, sizeof(m->addresses));
	for (struct file *f = m->files; f < m->files + FILES; f++)
		if (strncmp(f->path, "/run/", 5) == 0)
			f->path[0] = '\0';
}

void
farm_boot(struct machine *m)
{
	m->on = m->member = true;
	m->isolated &= !farm.reserves;
	m->is_cut = false;
	m->preempt_at = 0;
	m->freezer = (struct freezer){ .is_paused = false };
	m->incarnation++;
	m->spawn_at = farm.now;
	cluster_change_view();
}

static void
suffer_fault(unsigned fault)
{
	struct machine *m = farm.here;

	farm.disturbed = true;
	explores = false;
	abandons = fault != KILL_RUNNER;
	/* A stop of a unit is safe from these faults once it is stored. */
	for (unsigned i = 0; abandons && i < SERVICES; i++)
		farm.rests[i] &= cluster_get_wish(i).verb == WISH_STOP;
	if (fault == KILL_RUNNER)
		farm_kill_runner(m);
	else if (fault == POWER_LOSS)
		farm_power_off(m);
	else if (fault == KILL_ENGINE)
		farm_kill_engine(m);
	else if (farm.disturb == NULL || !farm.disturb(fault - OWN_FAULTS))
		_exit(NO_SUCH_FAULT);
	if (current->machine == NULL)
		(void)setcontext(&scheduler);
	if (farm.now < m->wakes_at)
		farm_sleep(m->wakes_at - farm.now);
}

void
farm_step(const char *what)
{
	static const char *const names[] = { "a kill of the runner",
		"a kill of the engine", "a power loss", "the test's fault" };
	int status;
	pid_t pid;

	for (unsigned f = 0; explores && current != NULL &&
	     (f < OWN_FAULTS || farm.disturb != NULL);
	     f++) {
		(void)snprintf(fault_text, sizeof(fault_text),
		    "%s (%d) on node %d at %llu ms, before: %s",
		    names[MIN(f, (unsigned)OWN_FAULTS)], (int)f - OWN_FAULTS,
		    (int)(farm.here - farm.machines + 1),
		    (unsigned long long)(farm.now / MS), what);
		REQUIRE((pid = fork()) != -1);
		if (pid == 0) {
			suffer_fault(f);
			return;
		}
		REQUIRE(waitpid(pid, &status, 0) == pid);
		if (WIFEXITED(status) && WEXITSTATUS(status) == NO_SUCH_FAULT)
			return;
		if (status != 0)
			farm_fail("status %#x after %s", status, fault_text);
	}
}

void
farm_explore(bool on)
{
	if (farm.disturbed && !on)
		farm_end();
	explores = on && !farm.disturbed;
}

/* --- oracles ----------------------------------------------------------- */

bool
farm_has_work(const struct machine *m, unsigned service)
{
	for (unsigned i = 0; i < farm.nunits; i++)
		if (m->units[i].service == service && m->units[i].works)
			return true;
	return false;
}

/* farm.1 */
void
farm_check_copies(void)
{
	for (unsigned i = 0; i < farm.conf->nservices; i++) {
		unsigned copies = 0;

		EACH_MACHINE(m)
		{
			if (!farm_has_work(m, i) && !m->addresses[i])
				continue;
			if (array_has_freed(m, i))
				continue;
			if (++copies > 1 || !m->locks[i].persistent)
				farm_fail("service %u is on node %d %s", i,
				    (int)(m - farm.machines + 1),
				    copies > 1 ? "and on another" :
						 "without its lock");
		}
	}
}

/* farm.3 */
static bool
is_explained(unsigned service)
{
	bool has_spare = false;

	if (cluster_get_wish(service).verb == WISH_STOP)
		return true;
	for (unsigned i = 0; i < MACHINES; i++) {
		const struct machine *m = &farm.machines[i];
		const struct service_report r = cluster_get_report(service, i);

		if (m->lost && m->on) /* it waits for a fence, or its release */
			return true;
		if (!m->member)
			continue;
		if (r.incarnation != m->incarnation)
			return false;
		if (r.state == SERVICE_RUNNING)
			return r.stale ||
			    (farm.conf->services[service].nunits > 0 ?
				    farm_has_work(m, service) :
				    m->addresses[service]);
		if (r.state >= SERVICE_STARTING)
			return r.state == SERVICE_STUCK ||
			    (r.state == SERVICE_HALTED && farm.has_old_member);
		has_spare |= r.obstacle[0] == '\0' && (!r.failed || r.retries);
	}
	return !has_spare;
}

void
farm_end(void)
{
	explores = abandons = false;
	farm_run(5 * SECOND);
	for (unsigned i = 0; i < farm.conf->nservices; i++)
		AWAIT(5 * MINUTE, is_explained(i));
	if (farm.judge != NULL)
		farm.judge();
	if (farm.disturbed)
		_exit(0);
}

/* --- time -------------------------------------------------------------- */

/* Returns the time of the machine's next event. */
static uint64_t
advance_machine(struct machine *m)
{
	const uint64_t array = array_advance(m);
	uint64_t copy, next;

	if (farm.now < m->wakes_at)
		return MIN(array, m->wakes_at);
	copy = libvirt_advance(m);
	next = systemd_advance(m);
	next = MIN(next, MIN(copy, array));
	if (m->spawn_at != 0 && m->spawn_at <= farm.now) {
		m->spawn_at = 0;
		(void)start_process(m, run_runner);
	}
	if (m->fence_at != 0 && m->fence_at <= farm.now) {
		m->fence_at = 0;
		cluster_free_locks(m);
	}
	if (m->spawn_at != 0)
		next = MIN(next, m->spawn_at);
	return m->fence_at != 0 ? MIN(next, m->fence_at) : next;
}

static bool
take_turn(uint64_t end)
{
	struct process *first = NULL;
	uint64_t next = end, at;

	EACH_MACHINE(m)
	{
		at = advance_machine(m);
		next = MIN(next, at);
	}
	farm_check_copies();
	for (struct process *p = processes; p < processes + PROCESSES; p++)
		if (p->machine != NULL && p->wake_at < next &&
		    farm.now >= p->machine->wakes_at) {
			next = p->wake_at;
			first = p;
		}
	farm.now = MAX(farm.now, next);
	if (first != NULL)
		resume_process(first);
	return next < end;
}

void
farm_run(uint64_t us)
{
	const uint64_t end = farm.now + us;

	while (!abandons && take_turn(end))
		continue;
	if (abandons)
		farm_end();
}

void
farm_call(struct machine *m, void (*function)(void))
{
	const struct process *p = start_process(m, function);

	while (p->machine != NULL && p->main == function)
		farm_run(MS);
}

struct conf *
farm_parse(const char *services)
{
	static struct conf_errors errors;
	struct conf *conf;
	char text[4096];

	(void)snprintf(text, sizeof(text),
	    "cluster: demo\nnodes:\n"
	    "  alpha: {id: 1, links: [10.0.0.1]}\n"
	    "  beta: {id: 2, links: [10.0.0.2]}\n"
	    "  gamma: {id: 3, links: [10.0.0.3]}\n"
	    "fencing:\n  devices: {pdu: {%s}}\n"
	    "  levels: {alpha: [[pdu]], beta: [[pdu]], gamma: [[pdu]]}\n"
	    "filesystems: {data: {device: /dev/sdb, mount: /srv/data, auto: true},\n"
	    "  logs: {device: /dev/sdc, mount: /srv/logs, auto: true}}\n"
	    "services: {%s}\n",
	    farm.reserves ?
		"driver: reservation, targets: {alpha: {}, beta: {}, gamma: {}}" :
		"agent: fence_apc, targets: {alpha: {port: 1}, beta: {port: 2}, gamma: {port: 3}}",
	    services);
	conf = conf_parse(text, strlen(text), &errors);
	ATF_REQUIRE_MSG(conf != NULL, "%s", errors.e[0].text);
	return conf;
}

void
farm_reload(const char *services)
{
	farm.conf = farm_parse(services);
	EACH_MACHINE(m)
	if (m->member && !m->isolated)
		farm_kill_runner(m);
}

void
farm_begin(const char *services)
{
	farm.conf = farm_parse(services);
	ATF_REQUIRE_EQ(0, setenv("NOTIFY_SOCKET", "model", 1));
	log_init("farm", true, false);
	farm.now = 60 * MINUTE;
	EACH_MACHINE(m)
	{
		m->orders.mounted = UINT64_MAX;
		systemd_boot(m);
		farm_boot(m);
	}
}
