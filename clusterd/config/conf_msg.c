/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The configuration as bytes, from the parent to its children, in the order of
 * the table.  The decoder trusts nothing: the cursor bounds every read,
 * conf_valid() checks every member and conf_check() what lies between them.
 */

#include "conf_same.h"

enum {
	CONF_MSG_VERSION = 16,
	QUORUM_MAX = 65536 /* above any that is encoded */
};

static void
note_error(void *arg, const struct conf_finding *f)
{
	bool *bad = arg;

	if (f->code[0] == 'E')
		*bad = true;
}

/* By itself, and all of it together. */
static bool
sound(const struct conf *c)
{
	bool bad = !conf_valid(c);

	if (!bad)
		conf_check(c, false, note_error, &bad);
	return !bad;
}

/* Everything that is a secret, or says where one lies, may stay behind. */
static bool
sent(const struct field *f, const void *item, bool secrets)
{
	const struct conf_option *o = item;

	return secrets || f->form != FORM_OPTIONS ||
	    (!o->file && !conf_option_secret(o->name));
}

/* The length is that of the items sent, not of all. */
void
field_encode(const struct field *f, const void *obj, bool secrets,
    struct wbuf *w)
{
	const void *item;
	unsigned i, n;
	size_t at;

	for (; f->name != NULL; f++) {
		if (f->kind == F_NONE)
			continue;
		if (f->kind == F_MAP) {
			field_encode(f->sub, obj, secrets, w);
		} else if (f->shape != NULL) {
			wbuf_str(w, (const char *)obj + f->off);
		} else if (f->sub == NULL) {
			for (at = f->size; at-- > 0;)
				wbuf_u8(w,
				    (uint8_t)(field_get(f, obj) >> 8 * at));
		} else {
			at = w->len;
			wbuf_u32(w, 0);
			for (i = n = 0; i < field_count(f, obj); i++) {
				item = field_item(f, obj, i);
				if (!sent(f, item, secrets))
					continue;
				field_encode(f->sub, item, secrets, w);
				n++;
			}
			wbuf_set_u32(w, at, n);
		}
	}
}

/*
 * Lengths are bounded by the lists before they are used.  Stops at the first
 * error, so a short message that promises many devices costs no more than their
 * empty array.
 */
static void
decode(const struct field *f, void *obj, struct rbuf *r)
{
	uint64_t v;
	unsigned n;
	size_t at;

	for (; f->name != NULL && !r->err; f++) {
		if (f->kind == F_NONE)
			continue;
		if (f->kind == F_MAP) {
			decode(f->sub, obj, r);
		} else if (f->shape != NULL) {
			rbuf_str(r, (char *)obj + f->off, f->size);
		} else if (f->sub == NULL) {
			for (v = 0, at = f->size; at > 0; at--)
				v = v << 8 | rbuf_u8(r);
			/* No boolean is anything but 0 or 1. */
			if (f->kind == F_BOOL && v > 1)
				r->err = true;
			else
				field_set(f, obj, v);
		} else {
			n = rbuf_count(r, (uint32_t)f->max);
			if (!field_reserve(f, obj, n))
				r->err = true;
			for (; n > 0 && !r->err; n--)
				decode(f->sub, field_add(f, obj), r);
		}
	}
}

void
conf_encode_quorum(const struct conf *c, struct wbuf *w)
{
	unsigned i;

	field_encode(conf_quorum_fields, c, true, w);
	wbuf_u32(w, c->nnodes);
	for (i = 0; i < c->nnodes; i++)
		wbuf_u8(w, c->nodes[i].votes);
}

bool
conf_decode_quorum(const void *data, size_t len, struct conf *c)
{
	struct rbuf r;
	unsigned i;

	rbuf_init(&r, data, len);
	decode(conf_quorum_fields, c, &r);
	if (rbuf_u32(&r) != c->nnodes)
		r.err = true;
	for (i = 0; i < c->nnodes; i++)
		c->nodes[i].votes = rbuf_u8(&r);
	return rbuf_done(&r) && sound(c);
}

void
conf_take_quorum(struct conf *to, const struct conf *from)
{
	unsigned i;

	to->quorum = from->quorum;
	to->qdevice = from->qdevice;
	to->new_spelling = from->new_spelling;
	for (i = 0; i < to->nnodes && i < from->nnodes; i++)
		to->nodes[i].votes = from->nodes[i].votes;
}

/* By their bytes: no member can be forgotten here. */
bool
conf_quorum_eq(const struct conf *a, const struct conf *b)
{
	struct wbuf wa, wb;

	wbuf_init(&wa, QUORUM_MAX);
	wbuf_init(&wb, QUORUM_MAX);
	conf_encode_quorum(a, &wa);
	conf_encode_quorum(b, &wb);
	return same_bytes(&wa, &wb);
}

/* The rows are about the structure around it. */
static void
encode_qdevice(const struct qdevice_conf *q, struct wbuf *w)
{
	wbuf_init(w, QUORUM_MAX);
	field_encode(conf_qdevice_fields,
	    (const char *)q - offsetof(struct conf, qdevice), true, w);
}

bool
conf_qdevice_eq(const struct qdevice_conf *a, const struct qdevice_conf *b)
{
	struct wbuf wa, wb;

	encode_qdevice(a, &wa);
	encode_qdevice(b, &wb);
	return same_bytes(&wa, &wb);
}

/*
 * A version byte first: parent and child are one program, but a child of an
 * older one may still run while files are replaced.  The hash travels too: with
 * options left out it cannot be computed again.
 */
void
conf_encode(const struct conf *c, bool secrets, struct wbuf *w)
{
	wbuf_u8(w, CONF_MSG_VERSION);
	field_encode(conf_fields, c, secrets, w);
	wbuf_bytes(w, c->hash, sizeof(c->hash));
	wbuf_bytes(w, c->meaning, sizeof(c->meaning));
	if (c->new_spelling != 0)
		wbuf_u32(w, c->new_spelling);
}

/* One way out: the structure is either complete and valid, or not there. */
struct conf *
conf_decode(const void *data, size_t len)
{
	struct conf *c;
	struct rbuf r;

	c = conf_new();
	if (c == NULL)
		return NULL;
	rbuf_init(&r, data, len);
	if (rbuf_u8(&r) != CONF_MSG_VERSION)
		r.err = true;
	decode(conf_fields, c, &r);
	rbuf_bytes(&r, c->hash, sizeof(c->hash));
	rbuf_bytes(&r, c->meaning, sizeof(c->meaning));
	if (rbuf_left(&r) > 0 && (c->new_spelling = rbuf_u32(&r)) == 0)
		r.err = true;
	if (!rbuf_done(&r) || !sound(c)) {
		conf_free(c);
		return NULL;
	}
	return c;
}
