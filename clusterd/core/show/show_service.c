/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The questions "services" and "service-nodes".  Both read the keys that the
 * service runners of the members have written (config/service_keys.h).
 */

#include <stdio.h>

#include "config/service_keys.h"
#include "core/common/names.h"
#include "core/node/node_internal.h"
#include "core/service/kv.h"
#include "advice.h"
#include "show_row.h"

#define NO_TPM "its version cannot run a guest with a TPM: upgrade it"

struct survey {
	const struct conf_service *entry;
	struct service_wish wish;
	unsigned n;
	struct service_member members[CONF_NODES_MAX];
	struct service_place place;
	const struct service_member *self;
	uint16_t lost; /* has used the lockspace, and is not fenced */
	bool quorate;
	bool cut; /* that node is only cut off from the disks */
};

static const void *
find_value(const struct show *s, const struct survey *v, uint16_t node,
    size_t *len)
{
	char key[SERVICE_KEY_LEN];

	service_name_key(key, v->entry->name, node);
	return kv_get_value(s->nd->svc[SVC_KV], key, len);
}

/* Fills v for the next service; false after the last one. */
static bool
survey_next(struct show *s, struct survey *v)
{
	const struct view *view = member_view(s->nd->member);
	const struct conf *c = s->nd->conf;
	struct quorum_info q;
	const void *data;
	char text[LONG];
	size_t len;

	while (s->at < c->nservices && s->arg[0] != '\0' &&
	    strcmp(c->services[s->at].name, s->arg) != 0)
		s->at++;
	if (s->at >= c->nservices)
		return false;
	memset(v, 0, sizeof(*v));
	v->entry = &c->services[s->at++];
	v->quorate = show_quorate(s->nd, &q, text, LONG);
	kv_get_wish(s->nd->svc[SVC_KV], v->entry->name, &v->wish);
	for (; view != NULL && v->n < view->n; v->n++) {
		struct service_member *m = &v->members[v->n];

		m->node = view->members[v->n].node;
		m->incarnation = view->members[v->n].inc;
		data = find_value(s, v, m->node, &len);
		service_decode_report(data, len, &m->report);
		if (!service_has_report(m))
			memset(&m->report, 0, sizeof(m->report));
		/* Versions 0.5.0 and 0.6.0 advise removing the TPM. */
		if (strstr(m->report.obstacle, "TPM would lose its") != NULL)
			(void)strlcpy(m->report.obstacle, NO_TPM, SERVICE_TEXT);
		if (m->node == s->nd->self)
			v->self = m;
	}
	service_find_place(c, v->entry, &v->wish, v->members, v->n, &v->place);
	for (unsigned i = 0; lspace_info(s->nd->lspace, i, &s->ls); i++)
		if (v->lost == 0 && service_needs_space(v->entry, s->ls.name)) {
			v->lost = s->ls.waits_for;
			v->cut = s->ls.cut;
		}
	return true;
}

static bool
has_failed(const struct service_member *m)
{
	return m->report.failed;
}

static bool
is_unsaved(const struct service_member *m)
{
	return m->report.unsaved;
}

static bool
is_unguarded(const struct service_member *m)
{
	return m->report.unguarded;
}

static bool
has_killed(const struct service_member *m)
{
	return m->report.outcome == STOP_KILLED;
}

/* After a crash, a node starts the service again if no other node does. */
static bool
will_retry(const struct service_member *m)
{
	return m->report.failed && m->report.retries &&
	    m->report.state <= SERVICE_LOCKING && m->report.obstacle[0] == '\0';
}

static const struct service_member *
find_member(const struct survey *v,
    bool (*matches)(const struct service_member *))
{
	for (unsigned i = 0; i < v->n; i++)
		if (matches(&v->members[i]))
			return &v->members[i];
	return NULL;
}

static void
list_members(const struct show *s, const struct survey *v,
    bool (*matches)(const struct service_member *), char text[SERVICE_TEXT])
{
	uint16_t ids[CONF_NODES_MAX];
	unsigned n = 0;

	for (unsigned i = 0; i < v->n; i++)
		if (matches(&v->members[i]))
			ids[n++] = v->members[i].node;
	names_list(s->nd->conf, ids, n, ", ", text, SERVICE_TEXT);
}

/* A check may print a private path or a password. */
static void
append_error(const struct show *s, const struct service_report *r,
    char text[LONG])
{
	(void)strlcat(text, r->error, LONG);
	if (!s->admin || r->output[0] == '\0' ||
	    reason_find(TOPIC_SERVICE, r->error) != REASON_CHECK_FAILED)
		return;
	(void)strlcat(text, ": ", LONG);
	(void)strlcat(text, r->output, LONG);
}

/* Only a stuck node can explain that state; else a failed node is preferred. */
static void
find_error(const struct show *s, const struct survey *v, char text[LONG])
{
	const struct service_member *m, *found = NULL;

	for (m = v->members; m < v->members + v->n; m++)
		if (m->report.error[0] != '\0' &&
		    (v->place.stuck != NULL ?
			    m == v->place.stuck :
			    found == NULL || m->report.failed))
			found = m;
	text[0] = '\0';
	if (found == NULL)
		return;
	(void)snprintf(text, LONG, "%s: ", show_name(s->nd, found->node));
	append_error(s, &found->report, text);
}

/*
 * A runner of 0.3.0 does not renew its report.  A member without any report
 * would block the failover.
 */
static void
find_unproven(const struct show *s, const struct survey *v, char text[LONG])
{
	char key[SERVICE_KEY_LEN];
	bool aged;

	text[0] = '\0';
	for (const struct service_member *m = v->members;
	     v->quorate && m < v->members + v->n; m++) {
		service_name_key(key, v->entry->name, m->node);
		aged = s->nd->now >= SERVICE_PROOF_US +
			kv_get_change_time(s->nd->svc[SVC_KV], key);
		if (aged &&
		    (service_has_report(m) ? m->report.extended :
					     v->place.holder != NULL))
			(void)snprintf(text, LONG,
			    "%s has not reported on it for a minute; see the "
			    "log there",
			    show_name(s->nd, m->node));
		else if (m->report.stale)
			(void)snprintf(text, LONG,
			    "systemd on %s has not answered for a minute; see "
			    "systemctl status there",
			    show_name(s->nd, m->node));
	}
}

static bool
has_distrust(const struct service_member *m)
{
	return m->report.distrust[0] != '\0';
}

static bool
is_vacating(const struct service_member *m)
{
	return m->report.reason == REASON_VACATES;
}

static bool
refuses_tpm(const struct service_member *m)
{
	return strcmp(m->report.obstacle, NO_TPM) == 0;
}

/* service_keys.9; "" if the detail explains another finding. */
static const char *
get_doubt(const struct service_report *r)
{
	return (r->guest & (GUEST_IS_UNRECORDED | GUEST_IS_DOWN)) == 0 ?
	    r->detail :
	    "";
}

/* Standby is no fault, and a missing mount has conditions of its own. */
static void
find_unready(const struct show *s, const struct survey *v, char text[LONG])
{
	/* A stopped guest may have been started with virsh. */
	const bool matters = v->place.holder != NULL ||
	    (conf_service_is_guest(v->entry) && v->wish.verb == WISH_STOP);
	struct maint_info info;
	char old[SERVICE_TEXT];

	text[0] = '\0';
	for (const struct service_member *m = v->members;
	     matters && m < v->members + v->n; m++) {
		maint_info(s->nd->maint, m->node, &info);
		if (m->report.obstacle[0] != '\0' && !m->report.mounting &&
		    !is_vacating(m) && !info.standby && info.settled &&
		    conf_service_rank(s->nd->conf, v->entry, m->node) != 0)
			(void)snprintf(text, LONG, "%s is not ready: %s",
			    show_name(s->nd, m->node), m->report.obstacle);
		else if (text[0] == '\0' && v->place.holder != NULL &&
		    m->report.obstacle[0] == '\0' &&
		    get_doubt(&m->report)[0] != '\0')
			(void)snprintf(text, LONG, "%s%s: %s",
			    show_name(s->nd, m->node),
			    strstr(m->report.detail, "<transient/>") != NULL ?
				" reports" :
				" ranks last",
			    m->report.detail);
	}
	list_members(s, v, refuses_tpm, old);
	if (old[0] != '\0')
		(void)snprintf(text, LONG,
		    "a guest with a TPM cannot run on %s: upgrade clusterd there",
		    old);
}

/* Sets the text if a node could boot a disk that the guest has left. */
static void
find_old_disk(const struct show *s, const struct survey *v, char text[LONG])
{
	for (const struct service_member *m = v->members; m < v->members + v->n;
	     m++)
		if ((m->report.guest & GUEST_IS_UNRECORDED) != 0 &&
		    (m->report.guest & GUEST_IS_DOWN) != 0)
			(void)snprintf(text, LONG,
			    "it could boot from an old disk or TPM state, because the volume does not take the record of %s",
			    show_name(s->nd, m->node));
		else if ((m->report.guest & GUEST_IS_UNRECORDED) != 0)
			(void)snprintf(text, LONG,
			    strstr(m->report.detail, "the TPM") ==
				    m->report.detail ?
				"it could boot with an old TPM state, because on %s %s" :
				"it could boot from an old disk, because %s has not written the record of its disks: %s",
			    show_name(s->nd, m->node), m->report.detail);
		else if ((m->report.guest & GUEST_IS_OUTDATED) != 0 &&
		    v->place.unaware != NULL)
			(void)snprintf(text, LONG,
			    "it could boot from an old disk, because %s runs 0.5.0, which ignores the record of its disks; correct the guest's XML",
			    show_name(s->nd, v->place.unaware->node));
}

/* Adds the faults that do not change the state of the service. */
static void
add_faults(struct show *s, const struct survey *v)
{
	const struct service_member *m = find_member(v, has_distrust);
	char killed[SERVICE_TEXT], unguarded[SERVICE_TEXT];
	char unproven[LONG], unready[LONG], untrusted[LONG] = "";

	list_members(s, v, has_killed, killed);
	list_members(s, v, is_unguarded, unguarded);
	find_unproven(s, v, unproven);
	find_unready(s, v, unready);
	find_old_disk(s, v, unproven);
	if (m != NULL)
		(void)snprintf(untrusted, LONG, "on %s, %s",
		    show_name(s->nd, m->node), m->report.distrust);
	ADD(s,
	    {
		{ "killed_on", STR(killed) },
		{ "unguarded_on", STR(unguarded) },
		{ "unproven", STR(unproven) },
		{ "untrusted", STR(untrusted) },
		{ "outside",
		    TRUTH(v->place.holder != NULL &&
			v->place.holder->report.outside) },
		{ "unready", STR(unready) },
		{ "migrates",
		    TRUTH(conf_service_migrates(s->nd->conf, v->entry)) },
	    });
}

/*
 * Names a member that may run the service, but is not ready.  A fault is more
 * useful than standby or a missing mount.
 */
static void
find_obstacle(const struct show *s, const struct survey *v, char text[LONG])
{
	struct maint_info info;

	text[0] = '\0';
	for (const struct service_member *m = v->members; m < v->members + v->n;
	     m++) {
		if (m == v->place.holder || m->report.obstacle[0] == '\0' ||
		    conf_service_rank(s->nd->conf, v->entry, m->node) == 0)
			continue;
		(void)snprintf(text, LONG, "%s is not ready: %s",
		    show_name(s->nd, m->node), m->report.obstacle);
		maint_info(s->nd->maint, m->node, &info);
		if (!info.standby && !m->report.mounting)
			return;
	}
}

/* Returns the state of a service that no member holds, and explains it. */
static const char *
explain_absence(const struct show *s, const struct survey *v, char why[LONG])
{
	const struct service_place *p = &v->place;

	if (p->receiver != NULL) {
		(void)snprintf(why, LONG, "its copy on %s is paused until %s%s",
		    show_name(s->nd, p->receiver->node),
		    show_node_or(s->nd, v->lost, "that node has the lock"),
		    v->lost != 0 ? " is known to be off; see: fence" : "");
		return "waiting";
	}
	/* After a stop, the lost node may still follow an earlier entry. */
	if (v->lost != 0 &&
	    (v->wish.verb == WISH_STOP ||
		conf_service_rank(s->nd->conf, v->entry, v->lost) != 0))
		(void)snprintf(why, LONG, "it may still run on %s, which is %s",
		    show_name(s->nd, v->lost),
		    v->cut ? "only cut off from the disks; see: why fence" :
			     "lost and not fenced; see: fence");
	else if (v->wish.pause == PAUSE_HALT) {
		(void)snprintf(why, LONG,
		    "another program has stopped its unit on %s; type: service "
		    "%s start",
		    show_name(s->nd, v->wish.keeper), v->entry->name);
		return "halted";
	} else if (v->wish.verb == WISH_STOP) {
		(void)snprintf(why, LONG,
		    "an operator has stopped it; type: service %s start",
		    v->entry->name);
		return "stopped";
	} else if (p->silent != NULL)
		(void)snprintf(why, LONG,
		    "%s has not reported on it yet; see the log there",
		    show_name(s->nd, p->silent->node));
	else if (p->unsettled != NULL)
		(void)strlcpy(why, SERVICE_UNSETTLED, LONG);
	else if (p->best != NULL && v->lost != 0)
		(void)snprintf(why, LONG,
		    "no service starts until %s is known to be off; see: fence",
		    show_name(s->nd, v->lost));
	else if (p->mounting != NULL)
		(void)snprintf(why, LONG, "%s is not ready yet: %s",
		    show_name(s->nd, p->mounting->node),
		    p->mounting->report.obstacle);
	else if (p->best != NULL)
		(void)snprintf(why, LONG, "%s waits for its lock",
		    show_name(s->nd, p->best->node));
	else if (find_member(v, has_failed) != NULL) {
		(void)snprintf(why, LONG,
		    "no other node is ready, and the next attempt %s; repair "
		    "the service, and type: service %s start",
		    find_member(v, will_retry) != NULL ?
			"follows a pause that doubles from 2 seconds" :
			"is within 15 minutes",
		    v->entry->name);
		return "failed";
	} else {
		(void)strlcpy(why, "no node is ready for it", LONG);
		return "down";
	}
	return "waiting";
}

/* Returns the service whose record forbids a fence of m, or NULL: runner.9. */
static const char *
find_fence_record(const struct show *s, const struct service_member *m,
    struct service_wish *wish)
{
	const struct conf *c = s->nd->conf;

	for (unsigned i = 0; i < c->nservices; i++) {
		kv_get_wish(s->nd->svc[SVC_KV], c->services[i].name, wish);
		if (wish->fenced != 0 &&
		    (wish->fenced != m->node ||
			wish->fenced_inc != m->incarnation))
			return c->services[i].name;
	}
	return NULL;
}

static void
explain_holder(const struct show *s, const struct survey *v,
    const struct service_member *m, char why[LONG])
{
	const char *node = show_name(s->nd, m->node), *recorded = NULL;
	struct service_wish record = { .fenced = 0 };

	if (m->report.state == SERVICE_STUCK &&
	    v->entry->on_stuck == ON_STUCK_FENCE)
		recorded = find_fence_record(s, m, &record);
	why[0] = '\0';
	if (m->report.unchecked)
		(void)snprintf(why, LONG,
		    "its check has not succeeded yet on %s; see the log there",
		    node);
	else if (m->report.state == SERVICE_HALTED)
		(void)snprintf(why, LONG,
		    "another program has stopped its unit on %s, which keeps "
		    "the lock; type: service %s start",
		    node, v->entry->name);
	else if (recorded != NULL)
		(void)snprintf(why, LONG,
		    "a process or an address of it remains on %s; remove that, "
		    "since on_stuck waits after its fence of %s for service %s",
		    node, show_name(s->nd, record.fenced), recorded);
	else if (m->report.state == SERVICE_STUCK &&
	    advice_get_standing(s->nd) != STANDING_WHOLE)
		(void)snprintf(why, LONG,
		    "a process or an address of it remains on %s; remove that, "
		    "since a fence could end quorum now",
		    node);
	else if (m->report.state == SERVICE_STUCK)
		(void)snprintf(why, LONG,
		    "a process or an address of it remains on %s; remove that, "
		    "or type: fence %s",
		    node, node);
}

/* A try to end a pause counts only while its node has the service. */
static enum wish_resume
get_resume(const struct survey *v)
{
	const struct service_member *m = v->place.holder;

	return m != NULL && m->node == v->wish.keeper &&
		v->place.stuck == NULL && m->report.state < SERVICE_STOPPING ?
	    v->wish.resume :
	    RESUME_NONE;
}

/* The reason why the holder serves no client; "" if none is known. */
static void
find_holder_obstacle(const struct show *s, const struct survey *v,
    char text[LONG])
{
	const struct service_report *r = &v->place.holder->report;

	if (get_resume(v) == RESUME_FAILED)
		append_error(s, r, text);
	else if (r->reason == REASON_ABORT_HANGS)
		(void)snprintf(text, LONG,
		    "on %s, %s; start libvirt, or repair the first link; or kill the guest with: service %s stop",
		    show_name(s->nd, v->place.holder->node), r->obstacle,
		    v->entry->name);
	else if (r->state == SERVICE_RUNNING && v->wish.pause == PAUSE_NONE &&
	    r->reason == REASON_READY_FAILED)
		(void)snprintf(text, LONG, "on %s, %s",
		    show_name(s->nd, v->place.holder->node), r->obstacle);
	else if ((r->guest & GUEST_IS_DOWN) != 0 && v->wish.pause == PAUSE_NONE)
		(void)snprintf(text, LONG, "on %s, %s",
		    show_name(s->nd, v->place.holder->node), r->detail);
}

/* From the switch on, a guest is stopping and starting like any service. */
static bool
explain_migration(const struct show *s, const struct survey *v,
    const struct service_member *m, char why[LONG])
{
	const struct service_report *r = &m->report;
	const bool sends = service_is_moving(r) && !service_is_receiving(r);
	const char *target =
	    show_node_or(s->nd, sends ? r->move.peer : v->wish.target, "");

	if (r->state != SERVICE_RUNNING || target[0] == '\0')
		return false;
	if (r->move.phase == MOVE_SENDING)
		(void)snprintf(why, LONG, "%u%% of its memory is copied to %s",
		    r->move.percent, target);
	else if (r->move.phase == MOVE_ABORTING)
		(void)snprintf(why, LONG, "the copy to %s is being aborted: %s",
		    target, r->error);
	else
		(void)snprintf(why, LONG, "its target is %s", target);
	return true;
}

static const char *
explain_state(const struct show *s, const struct survey *v,
    const struct service_member *m, char why[LONG])
{
	/* No runner can renew its report. */
	if (!v->quorate) {
		(void)strlcpy(why, "this node has no quorum; see: why quorum",
		    LONG);
		return "unknown";
	}
	if (m != NULL && explain_migration(s, v, m, why))
		return "migrating";
	if (get_resume(v) == RESUME_ASKED) {
		why[0] = '\0';
		return "starting";
	}
	if (get_resume(v) == RESUME_FAILED) {
		(void)snprintf(why, LONG,
		    "its start has failed on %s, which keeps the lock; end any "
		    "copy that was started by hand, or repair the service, "
		    "and type: service %s %s",
		    show_name(s->nd, v->wish.keeper), v->entry->name,
		    v->wish.pause == PAUSE_HOLD ? "resume" : "start");
		return v->wish.pause == PAUSE_HOLD ? "held" : "halted";
	}
	if (v->wish.pause == PAUSE_HOLD &&
	    (m == NULL || m->report.state < SERVICE_STOPPING)) {
		(void)snprintf(why, LONG,
		    "an operator holds it%s%s; type: service %s resume",
		    m != NULL	     ? " on " :
			v->lost != 0 ? ", and it may still run on " :
				       ", and it runs nowhere",
		    show_node_or(s->nd, m != NULL ? m->node : v->lost, ""),
		    v->entry->name);
		return "held";
	}
	if (m == NULL)
		return explain_absence(s, v, why);
	explain_holder(s, v, m, why);
	return service_name_state(service_get_shown_state(&m->report));
}

static const char *
name_wish(const struct show *s, const struct service_wish *wish)
{
	if (wish->verb != WISH_STOP || wish->pause == PAUSE_HALT)
		return show_node_or(s->nd, wish->node, "");
	return wish->pause == PAUSE_HOLD ? "held" : "stopped";
}

/* The reason why the service would not survive its holder; "" if none. */
static void
explain_risk(const struct show *s, const struct survey *v, char text[LONG])
{
	const struct conf *c = s->nd->conf;
	const struct conf_node *n;
	unsigned allowed = 0;

	text[0] = '\0';
	for (n = c->nodes; n < c->nodes + c->nnodes; n++)
		allowed += conf_service_rank(c, v->entry, n->id) != 0;
	if (!v->quorate || v->place.holder == NULL || allowed < 2 ||
	    v->wish.pause != PAUSE_NONE ||
	    v->place.holder->report.state == SERVICE_STOPPING ||
	    (n = conf_node(c, v->place.holder->node)) == NULL)
		return;
	if ((v->place.holder->report.guest & GUEST_IS_FLAWED) != 0)
		(void)strlcpy(text, v->place.holder->report.obstacle, LONG);
	else if (v->place.unsettled != NULL)
		(void)strlcpy(text, SERVICE_UNSETTLED, LONG);
	else if (v->place.best == NULL && find_member(v, will_retry) == NULL &&
	    find_member(v, is_vacating) == NULL) {
		find_obstacle(s, v, text);
		if (text[0] == '\0')
			(void)strlcpy(text,
			    "its other nodes are absent, or have failed", LONG);
	} else if (n->nlevels == 0)
		(void)snprintf(text, LONG,
		    "only an operator can fence %s; add a fence device: see "
		    "clusterd-fencing(7)",
		    n->name);
	else if (!conf_service_fails_over(c, v->entry,
		     show_fence_frees(s->nd, n)))
		(void)snprintf(text, LONG, "the fence of %s %s; %s", n->name,
		    show_fence_frees(s->nd, n) == FREES_NOTHING ?
			"fails if that node is dead" :
			"stops no process and no address",
		    conf_service_advise_failover(c, v->entry,
			show_fence_frees(s->nd, n)));
}

bool
show_services(struct show *s)
{
	char spares[SERVICE_TEXT], failed[SERVICE_TEXT], unsaved[SERVICE_TEXT];
	char why[LONG], error[LONG], risk[LONG], obstacle[LONG] = "";
	const struct service_member *m;
	const char *state;
	struct survey v;

	if (!survey_next(s, &v))
		return false;
	list_members(s, &v, service_is_spare, spares);
	list_members(s, &v, has_failed, failed);
	list_members(s, &v, is_unsaved, unsaved);
	find_error(s, &v, error);
	explain_risk(s, &v, risk);
	m = v.place.stuck != NULL ? v.place.stuck : v.place.holder;
	state = explain_state(s, &v, m, why);
	if (strcmp(state, "down") == 0)
		find_obstacle(s, &v, obstacle);
	else if (v.quorate && v.place.holder != NULL)
		find_holder_obstacle(s, &v, obstacle);
	ADD(s,
	    {
		{ "service", STR(v.entry->name) },
		{ "state", STR(state) },
		{ "node",
		    STR(show_node_or(s->nd, m != NULL ? m->node : 0, "")) },
		{ "wish", STR(name_wish(s, &v.wish)) },
		{ "wanted",
		    TRUTH(v.wish.verb != WISH_STOP ||
			v.wish.pause == PAUSE_HALT ||
			get_resume(&v) != RESUME_NONE) },
		{ "spares", STR(spares) },
		{ "failed_on", STR(failed) },
		{ "error", STR(error) },
		{ "why", STR(why) },
		{ "obstacle", STR(obstacle) },
		{ "no_failover", STR(risk) },
		{ "waits_for", STR(show_node_or(s->nd, v.lost, "")) },
		{ "runs_here",
		    TRUTH(v.self != NULL &&
			service_get_shown_state(&v.self->report) ==
			    SERVICE_RUNNING) },
		{ "starts", NUM(v.self != NULL ? v.self->report.starts : 0) },
		{ "serial", ID(v.wish.command) },
		{ "silent",
		    STR(show_node_or(s->nd,
			v.place.silent != NULL ? v.place.silent->node : 0,
			"")) },
		{ "unsaved_on", STR(unsaved) },
	    });
	add_faults(s, &v);
	row_end(s);
	return true;
}

/* Would this member end a pause, now or when it has its lock again? */
static bool
would_resume(const struct survey *v, const struct service_member *m)
{
	if (v->place.holder != NULL)
		return m == v->place.holder && m->report.resumes &&
		    (m->report.state != SERVICE_STOPPING ||
			v->wish.pause == PAUSE_HOLD);
	return v->wish.pause == PAUSE_HOLD && v->wish.keeper == m->node &&
	    (!service_has_report(m) ||
		(m->report.resumes &&
		    (service_is_spare(m) || m->report.mounting)));
}

/* The first in the order of preference, whether it is ready or not. */
static uint16_t
find_home(const struct conf *c, const struct survey *v)
{
	unsigned best = UINT32_MAX, rank;
	uint16_t home = 0;

	for (const struct conf_node *n = c->nodes; n < c->nodes + c->nnodes;
	     n++) {
		if (conf_service_rank(c, v->entry, n->id) == 0)
			continue;
		if ((rank = service_rank_node(c, v->entry, &v->wish, n->id)) <
		    best) {
			best = rank;
			home = n->id;
		}
	}
	return home;
}

/* The member is NULL for a node outside the view. */
static void
show_report(struct show *s, const struct survey *v, const struct conf_node *n,
    const struct service_member *m)
{
	static const struct service_report none;
	const bool known = m != NULL && service_has_report(m);
	const struct service_report *r = known ? &m->report : &none;
	char error[LONG] = "", volumes[LONG] = "";

	for (unsigned i = 0; i < v->entry->nvolumes; i++) {
		(void)strlcat(volumes, i > 0 ? "," : "", LONG);
		(void)strlcat(volumes, v->entry->volumes[i], LONG);
	}
	append_error(s, r, error);
	ROW(s,
	    {
		{ "service", STR(v->entry->name) },
		{ "node", STR(n->name) },
		{ "id", NUM(n->id) },
		{ "state",
		    STR(known ? service_name_state(service_get_shown_state(r)) :
				"unknown") },
		{ "ready", TRUTH(known && r->obstacle[0] == '\0') },
		{ "failed", TRUTH(r->failed) },
		{ "starts", NUM(r->starts) },
		{ "obstacle",
		    STR(known	      ? r->obstacle :
			    m != NULL ? "it has not reported yet" :
					"it is not a member; see: nodes") },
		{ "error", STR(error) },
		{ "interruptions", NUM(r->interruptions) },
		{ "resumes", TRUTH(m != NULL && would_resume(v, m)) },
		{ "next", TRUTH(m != NULL && m == v->place.best) },
		{ "home",
		    TRUTH(v->wish.origin == n->id ||
			find_home(s->nd->conf, v) == n->id) },
		{ "migration", STR(service_name_phase(r->move.phase)) },
		{ "volumes", STR(volumes) },
		{ "doubt", STR(get_doubt(r)) },
	    });
}

bool
show_service_nodes(struct show *s)
{
	const struct conf *c = s->nd->conf;
	struct survey v;
	unsigned i;

	if (!survey_next(s, &v))
		return false;
	for (const struct conf_node *n = c->nodes; n < c->nodes + c->nnodes;
	     n++) {
		for (i = 0; i < v.n && v.members[i].node != n->id; i++)
			continue;
		show_report(s, &v, n, i < v.n ? &v.members[i] : NULL);
	}
	return true;
}
