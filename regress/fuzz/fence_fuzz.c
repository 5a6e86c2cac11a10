/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What a fence agent prints, in pieces of any size.
 *
 * Input: u16 length of a secret, the secret, then the output in pieces: u8
 * length, bytes.  What is kept is one printable line, free of the secret, and
 * the same whatever the pieces were.
 */

#include "fence/agent_output.h"
#include "process/run.h"
#include "process/tail.h"
#include "fuzz.h"

static void
printable(const char *s)
{
	for (; *s != '\0'; s++)
		ASSERT(*s >= ' ' && *s <= '~');
}

/* With the output in one piece there is one answer; cut, it is the same. */
static void
compare(const struct wbuf *all, const char *line)
{
	struct tail whole;
	char again[sizeof(((struct run_result *)0)->last)];

	ASSERT(tail_init(&whole, RUN_TAIL));
	if (all->len > 0)
		tail_add(&whole, (const char *)all->data, all->len);
	tail_line(&whole, again, sizeof(again));
	ASSERT(strcmp(line, again) == 0);
	tail_free(&whole);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	static struct secrets secrets;
	struct tail tail;
	struct run_result res;
	struct wbuf all;
	struct rbuf in;
	size_t n;

	ASSERT(tail_init(&tail, RUN_TAIL));
	memset(&secrets, 0, sizeof(secrets));
	wbuf_init(&all, len);
	rbuf_init(&in, data, len);
	rbuf_str(&in, secrets.value[0], sizeof(secrets.value[0]));
	secrets.n = !in.err;
	while (rbuf_left(&in) > 0) {
		n = rbuf_u8(&in);
		n = MIN(n, rbuf_left(&in));
		wbuf_bytes(&all, in.data + in.off, n);
		tail_add(&tail, (const char *)rbuf_take(&in, n), n);
		ASSERT(tail.len <= RUN_TAIL);
	}
	tail_line(&tail, res.last, sizeof(res.last));
	printable(res.last);
	compare(&all, res.last);
	agent_output_hide(&secrets, res.last, strlen(res.last), false);
	/* One with asterisks of its own can come about by hiding it. */
	if (secrets.n > 0 && secrets.value[0][0] != '\0' &&
	    strchr(secrets.value[0], '*') == NULL)
		ASSERT(strstr(res.last, secrets.value[0]) == NULL);
	tail_free(&tail);
	wbuf_free(&all);
	return 0;
}
