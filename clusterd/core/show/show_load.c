/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Answers about the load of this node's mounts (ipc/fs_load.h). */

#include "core/node/node_internal.h"
#include "show_row.h"

#define STALE_US UINT64_C(5000000) /* a mount reports every second */

static const char *
load_state(const struct show *s, const struct client_mount *m)
{
	if (m->troubles.withdrawn.kind[0] != '\0')
		return "withdrawn";
	if (m->state.told != 0 && s->nd->now - m->state.told >= STALE_US)
		return "unresponsive";
	if (m->has_load)
		return "ok";
	return m->state.told == 0 ? "unreported" : "earlier";
}

static bool
is_current(const struct show *s, const struct client_mount *m)
{
	return strcmp(load_state(s, m), "ok") == 0;
}

/* Rounds up, so that only an idle mount has a rate of 0. */
static uint64_t
per_second(const uint64_t *recent, unsigned counter)
{
	uint64_t ms = MAX(recent[LOAD_CLOCK_US] / 1000, UINT64_C(1));

	return (recent[counter] * 1000 + ms - 1) / ms;
}

static void
add_figures(struct show *s, const struct client_mount *m)
{
	const uint64_t *r = m->load.recent;
	uint64_t calls = MAX(r[LOAD_CALLS] + m->load.unfinished, UINT64_C(1));
	uint64_t requests = MAX(r[LOAD_REQUESTS], UINT64_C(1));
	uint64_t waits = per_second(r, PART_DISK) + per_second(r, PART_LOCK);

	ADD(s,
	    {
		{ "device", STR(m->state.device) },
		{ "size_bytes", NUM(m->state.size) },
		{ "free_bytes", NUM(m->state.free) },
		{ "calls_per_s", NUM(per_second(r, LOAD_CALLS)) },
		{ "read_bytes_per_s", NUM(per_second(r, LOAD_READ)) },
		{ "written_bytes_per_s", NUM(per_second(r, LOAD_WRITTEN)) },
		{ "latency_us", NUM(r[PART_CALL] / calls) },
		{ "disk_us", NUM(r[PART_DISK] / calls) },
		{ "lock_us", NUM(r[PART_LOCK] / calls) },
		{ "request_us", NUM(r[LOAD_REQUEST_US] / requests) },
		{ "wait_permille", NUM(waits / 1000) },
		{ "waiting", NUM(m->state.waiting) },
		{ "waits_us", NUM(m->state.waits) },
	    });
}

void
show_fs_load(struct show *s)
{
	const struct client_mount *m;
	const struct conf_fs *fs;
	uint64_t since;

	for (unsigned n = client_mounts(s->nd->client, &m); n > 0; n--, m++) {
		ADD(s,
		    { { "fs", STR(m->fs) },
			{ "state", STR(load_state(s, m)) } });
		if (is_current(s, m))
			add_figures(s, m);
		row_end(s);
	}
	for (unsigned i = 0; (fs = show_kernel_mount(s->nd, i, &since)) != NULL;
	     i++)
		ROW(s, { { "fs", STR(fs->name) }, { "state", STR("kernel") } });
}

void
show_fs_moves(struct show *s)
{
	const struct client_mount *m;
	const struct load_file *f;

	for (unsigned n = client_mounts(s->nd->client, &m); n > 0; n--, m++)
		for (f = m->load.files; f < m->load.files + LOAD_FILES; f++) {
			bool named = s->admin && f->path[0] != '\0';

			if (f->inode == 0 || !is_current(s, m))
				break;
			ROW(s,
			    {
				{ "fs", STR(m->fs) },
				{ "inode", NUM(f->inode) },
				{ "moves_per_s", NUM(f->rate) },
				{ "path", STR(named ? f->path : NULL) },
				{ "path_age_us",
				    NUM(named ? f->path_age_us : NONE) },
			    });
		}
}

void
show_fs_counters(struct show *s)
{
	const struct client_mount *m;

	for (unsigned n = client_mounts(s->nd->client, &m); n > 0; n--, m++) {
		const uint64_t *total = m->load.total;

		if (m->has_load)
			ROW(s,
			    {
				{ "fs", STR(m->fs) },
				{ "read_bytes", NUM(total[LOAD_READ]) },
				{ "written_bytes", NUM(total[LOAD_WRITTEN]) },
				{ "requests", NUM(total[LOAD_REQUESTS]) },
				{ "request_us", NUM(total[LOAD_REQUEST_US]) },
				{ "moves", NUM(total[LOAD_MOVES]) },
			    });
	}
}

/* Each cumulative bucket is a field after sum_us, named by its bound. */
static void
add_histogram(struct show *s, const struct client_mount *m, unsigned part)
{
	static const char *const parts[LOAD_PARTS] = { "call", "disk", "lock" };
	const struct load_histogram *h = &m->load.histograms[part];
	uint64_t calls = 0;

	ADD(s,
	    {
		{ "fs", STR(m->fs) },
		{ "part", STR(parts[part]) },
		{ "sum_us", NUM(h->sum_us) },
	    });
	for (unsigned i = 0; i < LOAD_BUCKETS; i++) {
		calls += h->calls[i];
		ADD(s, { { load_bounds[i].seconds, NUM(calls) } });
	}
	row_end(s);
}

void
show_fs_latency(struct show *s)
{
	const struct client_mount *m;

	for (unsigned n = client_mounts(s->nd->client, &m); n > 0; n--, m++)
		for (unsigned part = 0; m->has_load && part < LOAD_PARTS;
		     part++)
			add_histogram(s, m, part);
}
