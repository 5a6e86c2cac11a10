/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "fs_load.h"

const struct load_bound load_bounds[LOAD_BUCKETS] = { { 100, "0.0001" },
	{ 300, "0.0003" }, { 1000, "0.001" }, { 3000, "0.003" },
	{ 10000, "0.01" }, { 30000, "0.03" }, { 100000, "0.1" },
	{ 300000, "0.3" }, { 1000000, "1.0" }, { 3000000, "3.0" },
	{ 10000000, "10.0" }, { UINT64_MAX, "+Inf" } };

void
fs_load_put(struct wbuf *w, const struct fs_load *l)
{
	for (unsigned i = 0; i < LOAD_COUNTERS; i++) {
		wbuf_u64(w, l->total[i]);
		wbuf_u64(w, l->recent[i]);
	}
	wbuf_u64(w, l->unfinished);
	for (unsigned i = 0; i < LOAD_PARTS; i++) {
		for (unsigned k = 0; k < LOAD_BUCKETS; k++)
			wbuf_u64(w, l->histograms[i].calls[k]);
		wbuf_u64(w, l->histograms[i].sum_us);
	}
	for (unsigned i = 0; i < LOAD_FILES; i++) {
		wbuf_u64(w, l->files[i].inode);
		wbuf_u64(w, l->files[i].rate);
		wbuf_u64(w, l->files[i].path_age_us);
		wbuf_str(w, l->files[i].path);
	}
}

bool
fs_load_get(struct rbuf *r, struct fs_load *l)
{
	for (unsigned i = 0; i < LOAD_COUNTERS; i++) {
		l->total[i] = rbuf_u64(r);
		l->recent[i] = rbuf_u64(r);
	}
	l->unfinished = rbuf_u64(r);
	for (unsigned i = 0; i < LOAD_PARTS; i++) {
		for (unsigned k = 0; k < LOAD_BUCKETS; k++)
			l->histograms[i].calls[k] = rbuf_u64(r);
		l->histograms[i].sum_us = rbuf_u64(r);
	}
	for (unsigned i = 0; i < LOAD_FILES; i++) {
		l->files[i].inode = rbuf_u64(r);
		l->files[i].rate = rbuf_u64(r);
		l->files[i].path_age_us = rbuf_u64(r);
		rbuf_str(r, l->files[i].path, sizeof(l->files[i].path));
	}
	return !r->err;
}
