/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keeps one record for each task that sends requests.  All tasks outside our
 * PID namespace share the record of task 0.  A record stays while its task has
 * a request or a keeper, and for at least TASK_FORGET_US after its last use.
 */

#include "fuse_caller.h"
#include "fuse_task.h"

enum {
	HIDDEN_ANSWERS = 256, /* of task 0; others have two */
	KNOWN_US = 1000000    /* a task's id may be reused later */
};

/* Hashed by id.  Global, since a process serves one mount. */
static LIST_HEAD(, fuse_task) tasks[256];

bool
task_has_request(const struct fuse_host *h, uint32_t id, uint64_t node)
{
	const struct fuse_waiting *w;

	TAILQ_FOREACH(w, &h->waits.all, entry)
		if (w->caller->task == id &&
		    (node == 0 || w->caller->node == node))
			return true;
	return false;
}

struct fuse_task *
task_find(uint32_t id)
{
	struct fuse_task *t;

	LIST_FOREACH(t, &tasks[id % NITEMS(tasks)], entry)
		if (t->id == id)
			break;
	return t;
}

static struct fuse_task *
add_task(const struct fuse_host *h, uint32_t id)
{
	unsigned size = id == 0 ? HIDDEN_ANSWERS : 2;
	uint64_t now = env_now(h->env);
	struct fuse_task *t, *next;

	for (t = LIST_FIRST(&tasks[id % NITEMS(tasks)]); t != NULL; t = next) {
		next = LIST_NEXT(t, entry);
		if (now < MAX(t->used, t->active) + TASK_FORGET_US ||
		    t->keeper != NULL || task_has_request(h, t->id, 0))
			continue;
		LIST_REMOVE(t, entry);
		free(t);
	}
	t = calloc(1, sizeof(*t) + size * sizeof(t->ring[0]));
	if (t == NULL)
		return NULL;
	t->id = id;
	t->size = size;
	LIST_INSERT_HEAD(&tasks[id % NITEMS(tasks)], t, entry);
	return t;
}

struct fuse_task *
task_get(struct fuse_host *h, uint32_t id)
{
	struct fuse_task *t = task_find(id);

	if (t != NULL || (t = add_task(h, id)) != NULL)
		t->used = env_now(h->env);
	return t;
}

const struct fuse_task *
task_identify(struct fuse_host *h, uint32_t id)
{
	static const struct fuse_task unknown;
	struct fuse_task *t = task_get(h, id);

	if (t != NULL && t->used >= t->known_until) {
		t->process = fuse_task_process(h->proc, id);
		t->is_nfsd = fuse_task_is_nfsd(h->proc, id);
		t->known_until = t->used + KNOWN_US;
	}
	return t != NULL ? t : &unknown;
}

enum task_state
task_read_proc(void *arg, uint32_t task, uint64_t *ran)
{
	const struct fuse_host *h = arg;
	char state = fuse_task_state(h->proc, task);

	if (state != 'R' && state != 'D')
		return state == '\0' ? TASK_UNSEEN : TASK_ASLEEP;
	*ran = fuse_task_cpu_us(h->proc, task);
	return state == 'R' ? TASK_RUNNABLE : TASK_BUSY;
}
