/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "tail.h"

bool
tail_init(struct tail *t, size_t size)
{
	t->data = malloc(size);
	t->len = 0;
	t->size = size;
	t->cut = false;
	return t->data != NULL;
}

void
tail_free(struct tail *t)
{
	free(t->data);
	t->data = NULL;
	t->len = 0;
}

void
tail_add(struct tail *t, const char *data, size_t len)
{
	size_t drop;

	if (len > t->size) {
		t->cut = true;
		data += len - t->size;
		len = t->size;
	}
	if (t->len + len > t->size) {
		t->cut = true;
		drop = t->len + len - t->size;
		memmove(t->data, t->data + drop, t->len - drop);
		t->len -= drop;
	}
	memcpy(t->data + t->len, data, len);
	t->len += len;
}

void
tail_line(const struct tail *t, char *dst, size_t size)
{
	size_t end = t->len, begin, i, n = 0;

	while (end > 0 && (unsigned char)t->data[end - 1] <= ' ')
		end--;
	begin = end;
	while (begin > 0 && t->data[begin - 1] != '\n' &&
	    t->data[begin - 1] != '\r')
		begin--;
	for (i = begin; i < end && n < size - 1; i++)
		dst[n++] =
		    t->data[i] >= ' ' && t->data[i] <= '~' ? t->data[i] : '?';
	dst[n] = '\0';
}
