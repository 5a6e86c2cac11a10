/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The farm's guests, with libvirt and clusterd-guest(8); see farm.h.  The model
 * lets no lock on the image stop a boot, so only the runners protect the disk.
 */

#include <stdio.h>

#include "farm.h"
#include "process/proc.h"

#define SWITCH_US (200 * MS)

bool
proc_beside(const char *program, char path[PATH_MAX])
{
	(void)strlcpy(path, program, PATH_MAX);
	return true;
}

/* farm.5 */
static void
run_qemu(struct machine *m, unsigned service)
{
	struct qemu *q = &m->qemus[service];

	if (q->is_frozen)
		return;
	if (array_has_freed(m, service))
		farm_fail("guest %u runs after its node's fence", service);
	EACH_MACHINE(other)
	if (other != m && other->qemus[service].state == QEMU_RUNS &&
	    !((other->qemus[service].is_frozen ||
		  farm.now <= other->wakes_at) &&
		array_has_freed(other, service)))
		farm_fail("two qemus run guest %u", service);
	if (q->memory != farm.guests[service].disk)
		farm_fail("guest %u runs with memory older than its disk",
		    service);
	REQUIRE(m->locks[service].persistent);
	q->state = QEMU_RUNS;
	q->pause = GUEST_OK;
	q->memory = ++farm.guests[service].disk;
}

static bool
is_copying(const struct qemu *q)
{
	return q->copy == COPY_RUNS || q->copy == COPY_SWITCHES;
}

/* guest_move.2 */
static void
resume_source(struct machine *m, unsigned service)
{
	struct qemu *q = &m->qemus[service];

	q->recovers = m->libvirt_is_down ||
	    (q->target != NULL && q->target->locks_image &&
		q->target->qemus[service].state == QEMU_PAUSED);
	if (!q->recovers)
		run_qemu(m, service);
}

/* A whole copy stays on the target.  libvirt resumes the source by itself. */
static void
fail_copy(struct machine *m, unsigned service)
{
	struct qemu *q = &m->qemus[service];

	q->copy = COPY_FAILED;
	if (q->target->qemus[service].state == QEMU_INCOMING)
		q->target->qemus[service].state = QEMU_NONE;
	if (q->state == QEMU_PAUSED && !m->libvirt_is_down)
		resume_source(m, service);
}

void
libvirt_kill(struct machine *m, unsigned service)
{
	m->qemus[service].state = QEMU_NONE;
	m->qemus[service].is_frozen = false;
	if (is_copying(&m->qemus[service]))
		fail_copy(m, service);
}

bool
libvirt_start(struct machine *m, unsigned service)
{
	const struct file *held = files_find(m, SERVICE_DIR "/%s.held",
	    farm.conf->services[service].name);
	const bool resumes =
	    held != NULL && strstr(held->data, " move=arrived,") != NULL;
	struct qemu *q = &m->qemus[service];

	if (m->libvirt_is_down || m->is_cut ||
	    q->state != (resumes ? QEMU_PAUSED : QEMU_NONE))
		return false;
	if (!resumes) {
		q->memory = farm.guests[service].disk;
		farm.guests[service].boots++;
	}
	run_qemu(m, service);
	return true;
}

static void
advance_copy(struct machine *m, unsigned service)
{
	struct qemu *q = &m->qemus[service], *copy = &q->target->qemus[service];
	const bool is_due = farm.now >= q->due;

	if (m->libvirt_is_down || q->target->libvirt_is_down ||
	    copy->state == QEMU_NONE || q->is_frozen || copy->is_frozen ||
	    (is_due && q->copy == COPY_SWITCHES && q->target->loses_answer))
		fail_copy(m, service);
	else if (is_due && q->copy == COPY_RUNS) {
		q->state = copy->state = QEMU_PAUSED;
		copy->memory = q->memory;
		q->copy = COPY_SWITCHES;
		q->due = farm.now + SWITCH_US;
	} else if (is_due) {
		q->copy = COPY_OK;
		q->state = QEMU_NONE;
		if (m->units[service].state == ACTIVE)
			systemd_crash(m, &m->units[service]);
	}
}

uint64_t
libvirt_advance(struct machine *m)
{
	uint64_t next = UINT64_MAX;

	for (unsigned i = 0; i < farm.conf->nservices; i++) {
		struct qemu *q = &m->qemus[i];

		/* farm.5 */
		if (m->locks[i].granted && m->locks[i].mode != CL_EX)
			REQUIRE(files_find(m, SERVICE_PERMIT,
				    farm.conf->services[i].name) == NULL);
		q->is_frozen &= q->state != QEMU_NONE;
		q->recovers &= q->state == QEMU_PAUSED;
		if (q->recovers)
			resume_source(m, i);
		if (q->state == QEMU_RUNS)
			run_qemu(m, i);
		if (is_copying(q))
			advance_copy(m, i);
		if (is_copying(q))
			next = MIN(next, q->due);
	}
	return next;
}

static void
begin_copy(unsigned service, struct machine *target)
{
	struct qemu *q = &farm.here->qemus[service];

	if (q->state != QEMU_RUNS || !target->on || target->is_unreachable ||
	    target->lacks_medium || target->qemus[service].state != QEMU_NONE)
		return;
	/* runner_move.6 */
	EACH_MACHINE(m)
	for (const struct qemu *o = m->qemus; o < m->qemus + SERVICES; o++)
		REQUIRE(
		    !is_copying(o) || (m != farm.here && o->target != target));
	/* runner_move.1; after a fault the target may just have left. */
	REQUIRE(farm.disturbed || target->locks[service].persistent);
	target->qemus[service].state = QEMU_INCOMING;
	q->target = target;
	q->copy = COPY_RUNS;
	q->due = farm.now + farm.copy_us;
	farm.guests[service].copies++;
}

static int
await_copy(const struct qemu *q, char *out, size_t size)
{
	const enum copy_state was = q->copy;

	for (int i = 0; i < 20 && is_copying(q) && q->copy == was; i++)
		farm_sleep(50 * MS);
	if (farm.here->drops_virsh)
		return GUEST_ERROR;
	(void)strlcpy(out, is_copying(q) ? "50" : "virsh has failed", size);
	if (is_copying(q))
		return GUEST_COPYING;
	return q->copy == COPY_OK ? GUEST_OK : GUEST_REFUSED;
}

/*
 * The switch cannot be aborted, nor the job of a libvirt that has dropped
 * virsh.  COPY_OK stands for the lines in libvirt's log: guest_move.1.
 */
static int
abort_copy(unsigned service)
{
	struct qemu *q = &farm.here->qemus[service];

	if (farm.here->drops_virsh && is_copying(q))
		return GUEST_ERROR;
	if (q->copy == COPY_RUNS)
		fail_copy(farm.here, service);
	while (is_copying(q))
		farm_sleep(50 * MS);
	if (q->copy == COPY_OK)
		return GUEST_OK;
	if (q->state != QEMU_NONE && farm.here->libvirt_is_down)
		return GUEST_ERROR;
	if (q->state == QEMU_PAUSED && q->pause == GUEST_OK)
		resume_source(farm.here, service);
	return GUEST_ABORTED;
}

/* The guest needs 1 GiB. */
static int
test_node(unsigned service, const char *role, char *out, size_t size)
{
	const enum guest_status flaw = farm.guests[service].flaw;
	const bool is_spare = strcmp(role, "spare") == 0;

	/* guest_ready.1 */
	EACH_MACHINE(m)
	REQUIRE(is_spare || m == farm.here || farm.disturbed || m->is_cut ||
	    farm.here->is_cut || m->qemus[service].state != QEMU_RUNS);
	if (farm.here->libvirt_is_down)
		return GUEST_ERROR;
	/* A slow libvirt does not answer while it prepares a guest. */
	for (unsigned i = 0; i < SERVICES; i++)
		if (farm.here->qemus[i].state == QEMU_INCOMING)
			return GUEST_ERROR;
	if (flaw != GUEST_OK && is_spare == (flaw == GUEST_NO_BASE)) {
		(void)strlcpy(out, "a flaw", size);
		return flaw;
	}
	(void)strlcpy(out, farm.here->lacks_medium ? "1024 no medium" : "1024",
	    size);
	return farm.here->lacks_medium ? GUEST_NO_MEDIUM : GUEST_OK;
}

int
libvirt_control(const char *const *words, char *out, size_t size)
{
	const unsigned service =
	    (unsigned)(conf_service_byname(farm.conf, words[1]) -
		farm.conf->services);
	const bool sends = strcmp(words[0], "send") == 0;
	uint64_t serial;
	struct qemu *q = &farm.here->qemus[service];

	(void)strlcpy(out, "libvirt does not answer", size);
	if (strcmp(words[0], "watch") == 0) {
		farm.here->looks++;
		return farm.here->libvirt_is_down ? GUEST_ERROR : q->pause;
	}
	farm.here->scripts++;
	if (strncmp(words[0], "test", 4) == 0)
		return test_node(service, words[2], out, size);
	farm_step(words[0]);
	if (strcmp(words[0], "resume") == 0) {
		REQUIRE(farm.here->locks[service].mode == CL_EX);
		if (q->state == QEMU_PAUSED)
			run_qemu(farm.here, service);
		return GUEST_OK;
	}
	serial = strtoull(words[2], NULL, 10);
	if (q->serial != serial) {
		REQUIRE(!is_copying(q));
		q->serial = serial;
		q->copy = COPY_FAILED;
		if (sends)
			begin_copy(service,
			    &farm.machines[conf_node_byname(farm.conf, words[3])
					       ->id -
				1]);
	}
	return sends ? await_copy(q, out, size) : abort_copy(service);
}
