/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A report of the membership provider (clusterd-interfaces(7)).  The provider
 * prints it as a line, the parent parses the line, and the core receives the
 * result as EV_PROVIDER.
 *
 * provider_report.1  The members ascend, and each is a node of the
 *     configuration with which the line was parsed.
 * provider_report.2  A line that names an unknown node has no verdict, because
 *     its verdict is about a membership that no view can have.
 */

#ifndef PROVIDER_REPORT_H
#define PROVIDER_REPORT_H

#include "conf.h"

/* A provider repeats its report at this interval. */
#define PROVIDER_REPEAT_US	UINT64_C(500000)
/* A report expires this long after its arrival. */
#define PROVIDER_EXPIRY_US	UINT64_C(2000000)
/* The default of membership.provider_timeout. */
#define CONF_PROVIDER_US	UINT64_C(45000000)
/* The optional word of a report that sets timeout_ms. */
#define PROVIDER_TIMEOUT_WORD	"timeout="
/* Bytes of a line: enough for the longest names of all nodes. */
#define PROVIDER_LINE_MAX	16384

enum provider_verdict {
	VERDICT_NONE = 0,	/* no report: the previous one is withdrawn */
	VERDICT_UNDECIDED,	/* "-": members, but no statement on quorum */
	VERDICT_NO,
	VERDICT_YES
};

struct provider_report {
	enum provider_verdict verdict;
	uint32_t	 timeout_ms;	/* it decides in this time; 0: none */
	unsigned	 n;
	uint16_t	 members[CONF_NODES_MAX];	/* node ids */
	/* For display only: why there is no report, or an unknown name. */
	char		 fault[200];
};

/*
 * Parses a line of any bytes, without its newline.  An invalid line yields
 * VERDICT_NONE and a fault.
 */
void	 provider_report_parse(const struct conf *, const char *line,
	    size_t len, struct provider_report *);
/* provider_timeout in us, given the timeout_ms of the last report. */
uint64_t conf_provider_timeout(const struct conf *, uint32_t reported_ms);
/* The payload of M_PROVIDER.  False: the bytes are malformed. */
void	 provider_report_put(struct wbuf *, const struct provider_report *);
bool	 provider_report_get(struct rbuf *, struct provider_report *);

#endif /* PROVIDER_REPORT_H */
