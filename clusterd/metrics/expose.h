/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Formats the tables as Prometheus text 0.0.4, or OpenMetrics 1.0. */

#ifndef METRICS_EXPOSE_H
#define METRICS_EXPOSE_H

#include "answers.h"
#include "base/buf.h"

void	 expose_metrics(const struct answers *, bool open, struct count *,
	    struct wbuf *);

#endif /* METRICS_EXPOSE_H */
