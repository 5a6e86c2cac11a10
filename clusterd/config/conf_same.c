/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Compares the encoded bytes, so that no structure member can be overlooked. */

#include <sodium.h>

#include "conf_reservation.h"
#include "conf_same.h"

#define BYTES_MAX ((size_t)16 * 1024 * 1024) /* above any configuration */

/* The buffer may hold device passwords. */
static void
wipe_buffer(struct wbuf *w)
{
	if (w->data != NULL)
		explicit_bzero(w->data, w->cap);
	wbuf_free(w);
}

bool
same_bytes(struct wbuf *a, struct wbuf *b)
{
	bool same = !a->err && !b->err && a->len == b->len &&
	    memcmp(a->data, b->data, a->len) == 0;

	wipe_buffer(a);
	wipe_buffer(b);
	return same;
}

static void
encode_row(const struct field *f, const void *obj, bool secrets, struct wbuf *w)
{
	const struct field row[] = { *f, { .name = NULL } };

	field_encode(row, obj, secrets, w);
}

bool
same_field(const struct field *f, const void *a, const void *b)
{
	struct wbuf wa, wb;

	wbuf_init(&wa, BYTES_MAX);
	wbuf_init(&wb, BYTES_MAX);
	encode_row(f, a, true, &wa);
	encode_row(f, b, true, &wb);
	return same_bytes(&wa, &wb);
}

bool
same_device(const struct conf_device *a, const struct conf_device *b)
{
	struct wbuf wa, wb;

	wbuf_init(&wa, BYTES_MAX);
	wbuf_init(&wb, BYTES_MAX);
	field_encode(conf_device_fields, a, true, &wa);
	field_encode(conf_device_fields, b, true, &wb);
	return same_bytes(&wa, &wb);
}

static void
encode_volumes(const struct conf *c, struct wbuf *w)
{
	for (unsigned i = 0; i < c->nfs; i++) {
		wbuf_str(w, c->fs[i].name);
		wbuf_str(w, c->fs[i].device);
	}
	for (unsigned i = 0; i < c->nnodes; i++)
		wbuf_u32(w, conf_volumes_of(c, c->nodes[i].id));
}

static void
encode_fencing(const struct conf *c, bool secrets, struct wbuf *w)
{
	const struct conf_node *n;
	const struct field *f;
	unsigned i;

	wbuf_init(w, BYTES_MAX);
	wbuf_str(w, c->cluster);
	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		wbuf_u16(w, n->id);
		wbuf_str(w, n->name);
		if (n->full_name[0] != '\0')
			wbuf_str(w, n->full_name);
		wbuf_u32(w, n->nlevels);
		for (i = 0; i < n->nlevels; i++)
			field_encode(conf_level_fields, &n->levels[i], secrets,
			    w);
	}
	for (f = conf_fields; f->name != NULL; f++)
		if (f->form == FORM_FENCING)
			encode_row(f, c, secrets, w);
	if (conf_reservation(c) != NULL)
		encode_volumes(c, w);
	ASSERT(!w->err);
}

bool
same_fencing(const struct conf *a, const struct conf *b)
{
	struct wbuf wa, wb;

	encode_fencing(a, true, &wa);
	encode_fencing(b, true, &wb);
	return same_bytes(&wa, &wb);
}

uint64_t
fencing_revision(const struct conf *c)
{
	uint8_t hash[crypto_generichash_BYTES_MIN];
	struct wbuf w;
	struct rbuf r;

	encode_fencing(c, false, &w);
	crypto_generichash(hash, sizeof(hash), w.data, w.len, NULL, 0);
	wbuf_free(&w);
	rbuf_init(&r, hash, sizeof(hash));
	return rbuf_u64(&r);
}

bool
same_fence_disks(const struct conf *a, const struct conf *b)
{
	const char *x[CONF_FENCE_DISKS], *y[CONF_FENCE_DISKS];
	unsigned i, n = conf_fence_disks(a, x);

	if (conf_fence_disks(b, y) != n)
		return false;
	for (i = 0; i < n; i++)
		if (strcmp(x[i], y[i]) != 0)
			return false;
	return true;
}

const char *
conf_node_needs_stop(const struct conf *old, const struct conf *now,
    uint16_t id)
{
	if (conf_needs_kernel(old) || conf_needs_kernel(now))
		return "the kernel's lock manager learns of nodes only at its start";
	if (id > CONF_OWN_PLACE_MAX &&
	    (old->qdevice.kind == QDEVICE_DISK ||
		now->qdevice.kind == QDEVICE_DISK))
		return "its block on the quorum disk may be another node's spare";
	return NULL;
}
