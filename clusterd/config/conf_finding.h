/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Helpers with which the configuration checks report errors and warnings. */

#ifndef CONF_FINDING_H
#define CONF_FINDING_H

#include <stdarg.h>
#include <stdio.h>

#include "conf.h"

struct check {
	const struct conf *c;
	bool partial;
	void (*report)(void *, const struct conf_finding *);
	void *arg;
	struct conf_finding f;
};

static inline void begin(struct check *, const char *, const char *, ...)
	    PRINTF_LIKE(3, 4);
static inline void other(struct check *, const char *, ...) PRINTF_LIKE(2, 3);
static inline void text(struct check *, const char *, ...) PRINTF_LIKE(2, 3);
static inline void fix(struct check *, const char *, ...) PRINTF_LIKE(2, 3);

#define FORMAT(dst, fmt)                                                       \
	do {                                                                   \
		va_list ap;                                                    \
                                                                               \
		va_start(ap, fmt);                                             \
		(void)vsnprintf(dst, sizeof(dst), fmt, ap);                    \
		va_end(ap);                                                    \
	} while (0)

/* Starts a finding at the key path fmt; end() reports it. */
static inline void
begin(struct check *k, const char *code, const char *fmt, ...)
{
	memset(&k->f, 0, sizeof(k->f));
	strlcpy(k->f.code, code, sizeof(k->f.code));
	FORMAT(k->f.path, fmt);
}

/* The earlier key of a conflicting pair; the parser adds its line number. */
static inline void
other(struct check *k, const char *fmt, ...)
{
	FORMAT(k->f.other, fmt);
}

static inline void
text(struct check *k, const char *fmt, ...)
{
	FORMAT(k->f.text, fmt);
}

static inline void
fix(struct check *k, const char *fmt, ...)
{
	FORMAT(k->f.fix, fmt);
}

static inline void
end(struct check *k)
{
	k->report(k->arg, &k->f);
}

static inline unsigned
ms(uint64_t us)
{
	return (unsigned)(us / 1000);
}

/* conf_check_fence.c: the section fencing. */
void	 conf_check_fencing(struct check *);
/* conf_reservation.c: driver: reservation. */
void	 conf_check_reservation(struct check *);
/* conf_provider.c: membership.provider. */
void	 conf_check_provider(struct check *);
/* conf_listen.c: the section metrics. */
void	 conf_check_metrics(struct check *);
/* conf_alerts.c: the section alerts. */
void	 conf_check_alerts(struct check *);
/* conf_service.c: the section services. */
void	 conf_check_services(struct check *);
/* conf_corosync.c: compares with the corosync.conf at path. */
void	 conf_corosync(struct check *, const char *path);

#endif /* CONF_FINDING_H */
