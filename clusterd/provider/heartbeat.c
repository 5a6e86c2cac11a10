/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-provider-heartbeat reports the membership and quorum of the ccm, the
 * consensus membership service of Linux-HA's heartbeat.
 *
 * heartbeat.1  While the ccm forms a membership, the report keeps the previous
 *     members and has no verdict.
 * heartbeat.2  A report is repeated only after heartbeat has answered a call.
 *     The ccm itself takes no calls; it exits together with heartbeat.
 */

#include <sys/types.h>

#include <err.h>
#include <hb_api.h>
#include <ocf/oc_event.h>

#include "base/usage.h"
#include "output.h"

/* The library exports this function, but no header declares it. */
void oc_ev_special(const oc_ev_t *, oc_ev_class_t, int);

static struct output report;
static enum provider_verdict last_verdict = VERDICT_UNDECIDED;

static void
on_membership(oc_ed_t event, void *cookie, size_t size, const void *data)
{
	const oc_ev_membership_t *m = data;

	if (event == OC_EV_MS_EVICTED)
		errx(1, "the ccm has evicted this node: see heartbeat's log");
	/* PRIMARY_RESTORED also restores a membership that had no quorum. */
	if (event == OC_EV_MS_NEW_MEMBERSHIP)
		last_verdict = VERDICT_YES;
	else if (event == OC_EV_MS_INVALID)
		last_verdict = VERDICT_NO;
	output_begin(&report,
	    event == OC_EV_MS_NOT_PRIMARY ? VERDICT_UNDECIDED : last_verdict);
	for (unsigned i = 0; m != NULL && i < m->m_n_member; i++)
		output_member(&report,
		    m->m_array[m->m_memb_idx + i].node_uname);
	(void)oc_ev_callback_done(cookie);
}

/* heartbeat.2.  Messages for this client are discarded, or they would queue. */
static void
probe_heartbeat(ll_cluster_t *hb)
{
	const struct llc_ops *ops = hb->llc_ops;

	if (ops->node_status(hb, ops->get_mynodeid(hb)) == NULL)
		errx(1, "heartbeat has exited: systemctl start heartbeat");
	while (ops->msgready(hb) && ops->rcvmsg(hb, 0))
		continue;
}

int
main(int argc, char *argv[])
{
	ll_cluster_t *hb = ll_cluster_new("heartbeat");
	oc_ev_t *ccm;
	int fd;

	handle_version("clusterd-provider-heartbeat", argc, argv);
	handle_help(OUTPUT_USAGE, "clusterd-interfaces", argc, argv);
	if (hb == NULL || hb->llc_ops->signon(hb, NULL) != HA_OK)
		errx(1, "heartbeat is not running: systemctl start heartbeat");
	if (oc_ev_register(&ccm) != 0 ||
	    oc_ev_set_callback(ccm, OC_EV_MEMB_CLASS, on_membership, NULL) != 0)
		errx(1,
		    "heartbeat's ccm is not running: add  respawn hacluster "
		    "/usr/libexec/heartbeat/ccm  to ha.cf");
	/* Without this call, the library hides memberships without quorum. */
	oc_ev_special(ccm, OC_EV_MEMB_CLASS, 0);
	if (oc_ev_activate(ccm, &fd) != 0)
		errx(1, "heartbeat's ccm refuses this client: see its log");
	for (;;) {
		if (!output_wait(fd))
			probe_heartbeat(hb);
		else if (oc_ev_handle_event(ccm) != 0)
			errx(1, "heartbeat's ccm has exited: see its log");
		output_print(&report);
	}
}
