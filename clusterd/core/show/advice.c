/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides each dangerous next step from this node's standing.  An operator may
 * read the step on any node, and on several nodes at once.
 *
 * advice.1  Without quorum, every step is the one that restores quorum: a lost
 *           node may belong to the side that serves.
 * advice.2  A loser names the winner, and offers no command.  Only `why' has
 *           the way out, for a winner that is verified off.
 * advice.3  Two sides that both have quorum name the same survivor: the side of
 *           the node with the longest head start, and then the lowest id.  The
 *           step's text excepts a side that has fenced the other.  Such a side
 *           orders a node without votes off only if no other side has quorum:
 *           the fenced voter can boot, and join that node.  The same holds for
 *           a voter that is cut off, while that node can still win for it.
 * advice.4  No key is registered while a lost node may still write, or while
 *           this node does not know why its own key is gone (node_key.2).
 * advice.5  No node is restarted while a voter is missing: it might not regain
 *           quorum, or take that of the others.
 * advice.6  Events, mails and refusals outlive their state, so they name only
 *           a command that shows the current step.
 */

#include <stdio.h>

#include "advice.h"
#include "config/conf_key.h"
#include "core/common/names.h"
#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "show_row.h"

#define NAMES 64 /* of a list, so that each step fits into a field */

static bool
is_member(const struct node *nd, uint16_t node)
{
	const struct view *v = member_view(nd->member);

	return v != NULL && view_find(v, node) != NULL;
}

static bool
has_votes(const struct node *nd, uint16_t node)
{
	const struct conf_node *cn = conf_node(nd->conf, node);

	return cn != NULL && cn->votes > 0;
}

/* Names the voters inside or outside the view, and returns their number. */
static unsigned
list_voters(const struct node *nd, bool members, char names[NAMES])
{
	uint16_t ids[CONF_NODES_MAX];
	unsigned n = 0;

	for (unsigned i = 0; i < nd->conf->nnodes; i++) {
		ids[n] = nd->conf->nodes[i].id;
		n += has_votes(nd, ids[n]) && is_member(nd, ids[n]) == members;
	}
	names_list(nd->conf, ids, n, ", ", names, NAMES);
	return n;
}

/* The first unfinished fence of that node; for 0, of any that may write. */
static bool
find_fence(const struct node *nd, uint16_t node, struct fencing_info *f)
{
	for (unsigned i = 0; fencing_info(nd->fencing, i, f); i++)
		if (f->state != FS_DONE &&
		    (node == 0 ? !f->cut : f->node == node))
			return true;
	return false;
}

/* After an override, an operator has vouched that the other side is off. */
static bool
can_split(const struct node *nd)
{
	const struct view *v = member_view(nd->member);

	return view_forks(v) && v->tally.rule != VOTE_OVERRIDE;
}

/* Only keys decide a race: a node whose port is off can switch off ours. */
static bool
has_rival(const struct node *nd)
{
	struct fencing_info f;

	if (!can_split(nd))
		return false;
	for (unsigned i = 0; fencing_info(nd->fencing, i, &f); i++)
		if (f.state != FS_DONE &&
		    (!f.cut || !fencing_uses_keys(nd->fencing)) &&
		    has_votes(nd, f.node) && !is_member(nd, f.node))
			return true;
	return false;
}

enum node_standing
advice_get_standing(const struct node *nd)
{
	struct fencing_info f;
	struct quorum_info q;
	char text[LONG];
	const bool missing = list_voters(nd, false, text) > 0;

	if (maint_fence_text(nd->maint, text, sizeof(text)) ||
	    (missing &&
		(nd->key.lost || nd->key.beaten ||
		    member_is_outvoted(nd->member))))
		return STANDING_LOSER;
	if (!show_quorate(nd, &q, text, sizeof(text)))
		return STANDING_NO_QUORUM;
	if (has_rival(nd))
		return STANDING_RIVAL;
	if (find_fence(nd, 0, &f))
		return STANDING_FENCING;
	return missing || q.device == QUORUM_DEVICE_AWAY ?
	    STANDING_VOTER_MISSING :
	    STANDING_WHOLE;
}

bool
advice_pauses_guests(const struct node *nd)
{
	for (unsigned i = 0; i < nd->conf->nservices; i++)
		if (nd->conf->services[i].failover == FAILOVER_RESERVATION)
			return true;
	return false;
}

/* advice.2.  Without the winner's key, the array may have forgotten all. */
static void
name_winner(const struct node *nd, char *text, size_t size)
{
	const char *deed = "won the vote of the quorum device";
	char names[NAMES];
	const bool one = list_voters(nd, false, names) == 1;

	if (nd->key.lost && nd->key.beaten)
		deed = "fenced this node";
	else if (nd->key.lost || nd->key.beaten)
		deed = "probably fenced this node";
	if (!maint_fence_text(nd->maint, text, size))
		(void)snprintf(text, size,
		    "%s has %s, and may be using the volumes: repair the "
		    "network, or start %s; this node then rejoins",
		    one ? names : "another node", deed, names);
	(void)strlcat(text, "; if that is impossible, see: why quorum", size);
}

static const char *
choose_force(const struct node *nd, const struct quorum_info *q)
{
	return conf_commit_is_waiting(nd->conf_commit) ||
		(q->missing.n > 0 &&
		    (q->waits_for_all || q->advice == ADVICE_VETO)) ?
	    "quorum unblock" :
	    "quorum override";
}

static void
describe_way_out(const struct node *nd, char *text, size_t size)
{
	char names[NAMES], number[8];
	struct fencing_info f;
	struct quorum_info q;
	const bool one = list_voters(nd, false, names) == 1;

	quorum_get(nd->quorum, &q);
	if (!q.quorate)
		(void)snprintf(text, size,
		    "only if you have verified that %s %s off, type: %s", names,
		    one ? "is" : "are", choose_force(nd, &q));
	else if (find_fence(nd, 0, &f))
		(void)snprintf(text, size,
		    "only if you have verified that %s is off, type: fence "
		    "confirm %s",
		    show_name(nd, f.node), show_victim(nd, f.node, number));
}

/* Has none of these nodes been heard since we started? */
static bool
never_heard(const struct node *nd, const struct vote_nodes *nodes)
{
	struct link_info info;

	for (unsigned i = 0; i < nodes->n; i++) {
		for (unsigned l = 0; l < nd->conf->nlinks; l++) {
			link_get(nd->link, nodes->v[i], l, &info);
			if (info.last_heard != 0)
				return false;
		}
	}
	return nodes->n > 0;
}

/* Would the quorum device, which does not work, give the missing votes? */
static bool
lacks_device(const struct node *nd, const struct quorum_info *q)
{
	struct device_info d;

	member_device(nd->member, &d);
	return q->device == QUORUM_DEVICE_AWAY && d.answered && !d.works &&
	    !q->waits_for_all &&
	    q->votes + nd->conf->quorum.device_votes >= q->needed;
}

/* advice.1 and advice.2.  An expired lease has no step: a view follows. */
static void
describe_return(const struct node *nd, bool loser, char *text, size_t size)
{
	struct quorum_info q;
	char raw[LIST];
	size_t len = 0;

	quorum_get(nd->quorum, &q);
	if (removal_why(nd->removal, raw, sizeof(raw))) {
		removal_next(nd->removal, text, size);
		return;
	}
	if (!q.quorate && show_unreached(nd, raw, sizeof(raw))) {
		show_firewall(nd, raw, text, size);
		return;
	}
	if ((!q.quorate || loser) && show_refused(nd, raw, sizeof(raw)) != 0)
		len = (size_t)snprintf(text, size, "%.160s; ", raw);
	else if (!q.quorate && !loser && lacks_device(nd, &q))
		len = (size_t)snprintf(text, size, "%s; otherwise ",
		    nd->conf->qdevice.kind == QDEVICE_WITNESS ?
			"start the witness, or restore access to it" :
			"restore access to the quorum disk");
	else if (!q.quorate && !loser && never_heard(nd, &q.missing))
		len = (size_t)snprintf(text, size,
		    "check that no firewall drops UDP port %u; ", q.port);
	if (loser && q.quorate && q.rule == VOTE_OVERRIDE)
		describe_way_out(nd, text, size);
	else if (loser)
		name_winner(nd, text + len, size - len);
	else if (conf_commit_is_waiting(nd->conf_commit))
		(void)snprintf(text, size,
		    "this node started with an edited cluster.yaml, which "
		    "waits for all of its nodes: start them with the same "
		    "file; if the others are off, and stay off, type: %s",
		    choose_force(nd, &q));
	else if (q.epoch != 0 && !q.quorate) {
		quorum_restore(nd->conf, &q, raw, sizeof(raw));
		(void)snprintf(text + len, size - len,
		    "%s; or, if %s nodes are surely off: %s", raw,
		    q.missing.n == 0 ? "all other" : "these",
		    choose_force(nd, &q));
	}
}

/* advice.3.  A side without its disks may not know that it has lost. */
static void
describe_race(const struct node *nd, const char *victim, char *text,
    size_t size)
{
	const struct conf *c = nd->conf;
	const struct conf_node *best = NULL;
	char names[NAMES];

	for (const struct conf_node *cn = c->nodes; cn < c->nodes + c->nnodes;
	     cn++)
		if (cn->votes > 0 &&
		    (best == NULL ||
			conf_head_start(c, cn) > conf_head_start(c, best)))
			best = cn;
	ASSERT(best != NULL);
	(void)list_voters(nd, !is_member(nd, best->id), names);
	(void)snprintf(text, size,
	    "if both run, repair the network, or switch only %s off, unless it "
	    "has fenced its peer or alone has quorum or clients; once %s is "
	    "surely off, type: fence confirm %s",
	    names, victim, victim);
}

/* A member is working, and its fence ends by itself. */
static void
describe_fence(const struct node *nd, uint16_t node, bool rival, char *text,
    size_t size)
{
	const char *first = "repair its fence device, or ";
	struct fencing_info f;
	char number[8], voters[NAMES];
	const char *name = show_victim(nd, node, number);

	if (!find_fence(nd, node, &f) || is_member(nd, node) ||
	    (f.state == FS_PENDING && f.attempt == 0 && !f.cut))
		return;
	if (f.cut)
		first = "let it rejoin, or ";
	else if (f.state == FS_MANUAL)
		first = "";
	if (rival)
		describe_race(nd, name, text, size);
	else if (can_split(nd) &&
	    (!has_votes(nd, node) || find_fence(nd, 0, &f)) &&
	    list_voters(nd, false, voters) > 0) /* advice.3 */
		(void)snprintf(text, size,
		    "if %s has quorum, follow its status; otherwise, for %s: "
		    "%sswitch %s off, verify that, and type: fence confirm %s",
		    voters, name, first, name, name);
	else
		(void)snprintf(text, size,
		    "%sswitch %s off by hand, make sure that it is off, then "
		    "type: fence confirm %s",
		    first, name, name);
}

/* A step says DISK if the fault may be on any of several volumes. */
static const char *
describe_disks(const struct next_step *s)
{
	return s->device->driver == DRIVER_RESERVATION &&
		strcmp(s->disk, "DISK") == 0 ?
	    ", for the disk of each volume" :
	    "";
}

static void
describe_registration(const struct node *nd, const struct next_step *s,
    char *text, size_t size)
{
	const bool driver = s->device->driver == DRIVER_RESERVATION;
	char command[CONF_PATH_LEN + 128], reserve[96] = "";

	conf_key_command(nd->conf, s->device, s->node, s->disk, command,
	    sizeof(command));
	if (s->reserves)
		(void)snprintf(reserve, sizeof(reserve),
		    "when all members have keys, the same with %s; ",
		    driver ? "reserve" : "-R -T 5 -K in place of -I -S");
	(void)snprintf(text, size,
	    "on %s, while it is up%s: %s; %sthen: fence test %s",
	    show_name(nd, s->node), describe_disks(s), command, reserve,
	    s->device->name);
}

void
advice_decide_step(const struct node *nd, struct next_step s, char *text,
    size_t size)
{
	const enum node_standing standing = advice_get_standing(nd);
	char names[NAMES];

	text[0] = '\0';
	if (s.kind == STEP_WAY_OUT) {
		if (standing == STANDING_LOSER)
			describe_way_out(nd, text, size);
	} else if (standing >= STANDING_NO_QUORUM) {
		describe_return(nd, standing == STANDING_LOSER, text, size);
		if (text[0] == '\0' && s.kind != STEP_QUORUM)
			(void)strlcpy(text, "why quorum", size);
	} else if (s.kind == STEP_QUORUM) {
		return;
	} else if (s.kind == STEP_FENCE) {
		describe_fence(nd, s.node, standing == STANDING_RIVAL, text,
		    size);
	} else if (standing >= STANDING_FENCING || nd->key.seen_at != 0) {
		(void)strlcpy(text, "why fence", size); /* advice.4 */
	} else if (s.kind == STEP_REGISTER) {
		describe_registration(nd, &s, text, size);
	} else if (s.kind == STEP_RESERVE) {
		(void)snprintf(text, size,
		    "only when clusterd-reserve register has succeeded on each "
		    "member, with all paths up%s, on %s: clusterd-reserve reserve "
		    "%s %u %s; then: fence test %s",
		    describe_disks(&s), show_name(nd, s.node),
		    nd->conf->cluster, s.node, s.disk, s.device->name);
	} else if (standing == STANDING_VOTER_MISSING) { /* advice.5 */
		(void)snprintf(text, size, "first bring %s back; then: health",
		    list_voters(nd, false, names) > 0 ? names :
							"the quorum device");
	} else if (s.kind == STEP_REBOOT) {
		const char *name = show_name(nd, s.node);

		if ((member_view(nd->member)->features & FEATURE_0_6) == 0)
			(void)strlcpy(text,
			    "install this version on all nodes; then: cluster upgrade",
			    size);
		else
			(void)snprintf(text, size,
			    "if this lasts for a minute with all disks back, type: "
			    "node %s standby; reboot its machine; then: node %s resume",
			    name, name);
	}
}

void
show_advice(struct show *s)
{
	static const char *const standings[] = { "whole", "voter missing",
		"fencing", "rival", "no quorum", "loser" };
	char restart[LONG], way_out[LONG];

	advice_decide_step(s->nd, (struct next_step){ .kind = STEP_RESTART },
	    restart, sizeof(restart));
	advice_decide_step(s->nd, (struct next_step){ .kind = STEP_WAY_OUT },
	    way_out, sizeof(way_out));
	ROW(s,
	    {
		{ "standing", STR(standings[advice_get_standing(s->nd)]) },
		{ "before_restart", STR(restart) },
		{ "way_out", STR(way_out) },
	    });
}
