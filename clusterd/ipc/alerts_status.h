/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The result of the last attempt to send alerts, as in M_ALERTS_STATUS. */

#ifndef ALERTS_STATUS_H
#define ALERTS_STATUS_H

#include "base/buf.h"

#define ALERTS_FILE	"alerts"	/* their state, in the run directory */

struct alerts_status {
	char	 fault[200];	/* "": none */
	char	 output[420];	/* as one line; for administrators */
	bool	 active;	/* the node watches the conditions now */
};

static inline void
alerts_put_status(struct wbuf *w, const struct alerts_status *s)
{
	wbuf_str(w, s->fault);
	wbuf_str(w, s->output);
	wbuf_u8(w, s->active);
}

/* Returns false, and changes nothing, if the bytes are malformed. */
static inline bool
alerts_get_status(const void *data, size_t len, struct alerts_status *to)
{
	struct alerts_status s = { .fault = "" };
	struct rbuf r;

	rbuf_init(&r, data, len);
	rbuf_str(&r, s.fault, sizeof(s.fault));
	rbuf_str(&r, s.output, sizeof(s.output));
	s.active = rbuf_u8(&r) != 0;
	if (!rbuf_done(&r))
		return false;
	*to = s;
	return true;
}

#endif /* ALERTS_STATUS_H */
