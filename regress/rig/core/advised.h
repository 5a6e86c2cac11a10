/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A site (site.h) whose machines have a membership provider.  The test decides
 * what each provider reports.  One such site exists at a time.
 */

#ifndef ADVISED_H
#define ADVISED_H

#include "site.h"

#define ADVISED_TIMEOUT	(20 * SECOND)	/* membership.provider_timeout */

/* Machines 0 to n - 1, not booted; the test may still change *conf. */
struct site *advised_new(unsigned n, struct conf **conf);
/* Boots all machines and waits for their view; each report is a yes for all. */
void	 advised_boot(struct site *);
struct site *advised_up(unsigned n);
/* The providers of these machines report this now, and repeat it. */
void	 advised_report(struct site *, unsigned mask, enum provider_verdict,
	    unsigned listed);
/* Later calls of advised_report() report this timeout. */
void	 advised_timeout(uint32_t ms);
/* The providers of these machines hang. */
void	 advised_hang(unsigned mask);
/* Separates these machines from the others; 0 repairs the network. */
void	 advised_split(struct site *, unsigned mask);
/* site_run() and site_settle() with reports; the latter fails the test. */
void	 advised_run(struct site *, uint64_t us);
void	 advised_settle(struct site *, unsigned mask, uint64_t us);
const struct view *advised_view(const struct site *, unsigned machine);
/* These machines have a view of their own without quorum, for this reason. */
void	 advised_refused(const struct site *, unsigned mask, enum view_advice);
/* Fences started, and engines that exited, on all machines. */
unsigned advised_damage(const struct site *);
/* Each machine gets a client in one lockspace. */
void	 advised_join(struct site *, unsigned mask);
/* The machine's client asks for an exclusive lock. */
void	 advised_lock(struct site *, unsigned machine, const char *name);

#endif /* ADVISED_H */
