/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of this node's membership provider. */

#include "health_check.h"

void
provider_wait(struct health *h)
{
	struct row p;

	if (only_row(h, A_PROVIDER, &p) && str(&p, "waits_for")[0] != '\0')
		health_report(h, "", 0, "links",
		    "the provider still lists %s, which is silent; the cluster "
		    "waits for at most %llu s",
		    str(&p, "waits_for"),
		    (unsigned long long)num(&p, "timeout_us") / 1000000);
}

void
provider_silent(struct health *h)
{
	struct row p;

	if (only_row(h, A_PROVIDER, &p) && is(&p, "state", "silent"))
		health_report(h, "", num(&p, "since_us"), "why provider",
		    "no report from the provider: %s", str(&p, "why"));
}

void
provider_unknown(struct health *h)
{
	struct row p;

	if (only_row(h, A_PROVIDER, &p) && is(&p, "state", "reporting") &&
	    str(&p, "why")[0] != '\0')
		health_report(h, "", num(&p, "since_us"),
		    "add that node to cluster.yaml, or set a node's full_name",
		    "the provider's verdict is ignored: %s", str(&p, "why"));
}

/* The two memberships may differ for as long as the cluster would wait. */
void
provider_differs(struct health *h)
{
	struct row p, s;

	if (only_row(h, A_PROVIDER, &p) && only_row(h, A_STATUS, &s) &&
	    num(&p, "differs_us") > num(&p, "timeout_us"))
		health_report(h, "", num(&p, "differs_us"), "@all provider",
		    "the provider reports \"%s %s\", but the view has %s, %s "
		    "quorum",
		    str(&p, "verdict"), str(&p, "members"), str(&s, "members"),
		    num(&s, "quorate") != 0 ? "with" : "without");
}
