/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The show queries about the configured nodes: links, nodes, quorum and keys.
 */

#include <stdio.h>

#include "advice.h"
#include "base/transport.h"
#include "core/common/names.h"
#include "core/node/node_internal.h"
#include "core/link/seal.h"
#include "core/view/tolerance.h"
#include "show_row.h"
#include "core/common/version.h"

const char *
show_name(const struct node *nd, uint16_t id)
{
	const char *name = names_of(nd->conf, id);

	return name == NULL ? "-" : name;
}

const char *
show_victim(const struct node *nd, uint16_t id, char number[8])
{
	const char *name = names_of(nd->conf, id);

	snprintf(number, 8, "%u", id);
	return name != NULL && names_id(nd->conf, name) == id ? name : number;
}

const char *
show_node_or(const struct node *nd, uint16_t id, const char *fallback)
{
	return id == 0 ? fallback : show_name(nd, id);
}

/* Links. */

void
show_count_links(const struct node *nd, uint16_t peer, unsigned *up,
    unsigned *total)
{
	struct link_info info;
	unsigned l;

	for (l = 0; l < nd->conf->nlinks; l++) {
		link_get(nd->link, peer, l, &info);
		*total += 1;
		*up += info.up;
	}
}

/* Datagrams rejected from this peer or, with 0, from unconfigured senders. */
static uint64_t
count_rejects(const struct node *nd, uint16_t peer, enum link_reject why)
{
	uint64_t count = link_rejects(nd->link, peer, why);
	unsigned i;

	for (i = 0; peer == 0 && i < nd->conf->nnodes; i++)
		count -= link_rejects(nd->link, nd->conf->nodes[i].id, why);
	return count;
}

static void
rejects_text(const struct node *nd, uint16_t peer, char *text, size_t size)
{
	char one[64];
	uint64_t count;
	int r;

	text[0] = '\0';
	for (r = 0; r < LR_MAX; r++) {
		count = count_rejects(nd, peer, (enum link_reject)r);
		if (count == 0)
			continue;
		snprintf(one, sizeof(one), "%s%s %llu",
		    text[0] == '\0' ? "" : ", ",
		    link_reject_name((enum link_reject)r),
		    (unsigned long long)count);
		strlcat(text, one, size);
	}
}

static void
show_link(struct show *s, const struct conf_node *peer, unsigned l)
{
	const struct node *nd = s->nd;
	const struct conf_node *self = conf_node(nd->conf, nd->self);
	const char *name = nd->conf->links[l].name;
	struct link_info info;
	const char *state;
	char rejects[LONG];

	link_get(nd->link, peer->id, l, &info);
	state = info.narrow ? "narrow" : info.up ? "up" : "down";
	/* The counts are per node, so show them once. */
	rejects[0] = '\0';
	if (l == 0)
		rejects_text(nd, peer->id, rejects, sizeof(rejects));
	ROW(s,
	    {
		{ "peer", STR(peer->name) },
		{ "link", NUM(l) },
		{ "name", STR(name[0] == '\0' ? NULL : name) },
		{ "address", STR(peer->links[l]) },
		{ "state", STR(state) },
		{ "rtt_us", NUM(info.rtt_us == 0 ? NONE : info.rtt_us) },
		{ "loss_permille", NUM(info.loss_permille) },
		{ "heard_us", NUM(ago(s, info.last_heard)) },
		{ "flaps", NUM(info.flaps) },
		{ "carries", TRUTH(info.carries) },
		{ "mode", STR(conf_mode_name(nd->conf->mode)) },
		{ "datagram_max", NUM(info.datagram) },
		{ "transport", STR(transport_of(peer->links[l])->name) },
		{ "rejected", STR(rejects) },
		{ "quality", STR(info.quality) },
		{ "local", STR(self != NULL ? self->links[l] : NULL) },
	    });
}

/* An extra row for the path via a third node, used when no link works. */
static void
show_relay(struct show *s, const struct conf_node *peer)
{
	uint16_t by = link_relay(s->nd->link, peer->id);
	char text[CONF_NAME_MAX + 16];

	if (by == 0)
		return;
	snprintf(text, sizeof(text), "relay via %s", show_name(s->nd, by));
	ROW(s,
	    { { "peer", STR(peer->name) }, { "link", NOTHING },
		{ "name", NOTHING }, { "address", STR(text) },
		{ "state", STR("up") }, { "rtt_us", NOTHING },
		{ "loss_permille", NOTHING }, { "heard_us", NOTHING },
		{ "flaps", NOTHING }, { "carries", TRUTH(true) },
		{ "mode", NOTHING }, { "datagram_max", NOTHING },
		{ "transport", NOTHING }, { "rejected", STR("") },
		{ "quality", NOTHING }, { "local", NOTHING } });
}

void
show_links(struct show *s)
{
	const struct conf *conf = s->nd->conf;
	char rejects[LONG];
	unsigned i, l;

	for (i = 0; i < conf->nnodes; i++) {
		if (conf->nodes[i].id == s->nd->self)
			continue;
		for (l = 0; l < conf->nlinks; l++)
			show_link(s, &conf->nodes[i], l);
		show_relay(s, &conf->nodes[i]);
	}
	rejects_text(s->nd, 0, rejects, sizeof(rejects));
	if (rejects[0] == '\0')
		return;
	ROW(s,
	    { { "peer", STR("(unknown)") }, { "link", NOTHING },
		{ "name", NOTHING }, { "address", NOTHING },
		{ "state", NOTHING }, { "rtt_us", NOTHING },
		{ "loss_permille", NOTHING }, { "heard_us", NOTHING },
		{ "flaps", NOTHING }, { "carries", NOTHING },
		{ "mode", NOTHING }, { "datagram_max", NOTHING },
		{ "transport", NOTHING }, { "rejected", STR(rejects) },
		{ "quality", NOTHING }, { "local", NOTHING } });
}

/* Nodes and quorum. */

/* The newest entry about the node in the fence table. */
static bool
fence_of(const struct node *nd, uint16_t id, struct fencing_info *out)
{
	struct fencing_info info;
	bool found = false;
	unsigned i;

	for (i = 0; fencing_info(nd->fencing, i, &info); i++) {
		if (info.node == id) {
			*out = info;
			found = true;
		}
	}
	return found;
}

static const char *
node_state(const struct node *nd, uint16_t id)
{
	const struct view *v = member_view(nd->member);
	struct fencing_info info;
	char why[LONG];
	uint64_t inc;

	if (id == nd->self && removal_why(nd->removal, why, sizeof(why)))
		return "removed";
	if (v != NULL && view_find(v, id) != NULL) {
		if (nd->state == NODE_LEAVING && id == nd->self)
			return "leaving";
		return link_stalled(nd->link, id) ? "stalled" : "up";
	}
	if (fence_of(nd, id, &info) && info.blocks)
		return "lost";
	if (member_held_until(nd->member, id) != 0)
		return "held";
	if (link_session(nd->link, id, &inc))
		return "joining";
	if (fence_of(nd, id, &info) && !info.harmless && !info.rejoined)
		return "fenced";
	return "absent";
}

static bool
is_unreached(const struct node *nd, uint16_t id)
{
	struct link_info info;

	link_get(nd->link, id, 0, &info);
	return info.deaf;
}

/* Standby hides no fault: a lost node may write, a stalled one delays all. */
static const char *
planned_state(const char *state, const struct maint_info *ui)
{
	bool fault =
	    strcmp(state, "lost") == 0 || strcmp(state, "stalled") == 0;

	return ui->standby && !fault ? "standby" : state;
}

static const char *
standby_step(const struct maint_info *ui, bool member)
{
	if (!ui->settled)
		return ui->standby ? "entering" : "leaving";
	return !ui->standby ? NULL : member ? "member" : "away";
}

static void
show_node(struct show *s, const struct conf_node *cn)
{
	const struct node *nd = s->nd;
	const struct view *v = member_view(nd->member);
	const struct view_member *m = v == NULL ? NULL : view_find(v, cn->id);
	unsigned up = 0, total = 0, version = WIRE_VERSION;
	uint64_t features =
	    WIRE_FEATURES | (seal_aes_works() ? FEATURE_AES : 0);
	struct fencing_info info = { 0 };
	bool fence = fence_of(nd, cn->id, &info), speaks = true;
	uint64_t silence = link_silence(nd->link, cn->id);
	struct maint_info ui;
	char admission[LONG];
	const char *cipher;
	bool waits = member_explain_admission(nd->member, cn->id, admission,
	    sizeof(admission));

	maint_info(nd->maint, cn->id, &ui);
	/* The session's version and features; for this node, the build's. */
	if (cn->id != nd->self) {
		show_count_links(nd, cn->id, &up, &total);
		speaks = link_speaks(nd->link, cn->id, &version, &features);
	}
	cipher =
	    (features & FEATURE_AES) != 0 ? "aes-256-gcm" : "chacha20-poly1305";
	ROW(s,
	    {
		{ "node", STR(cn->name) },
		{ "id", NUM(cn->id) },
		{ "self", TRUTH(cn->id == nd->self) },
		{ "state", STR(planned_state(node_state(nd, cn->id), &ui)) },
		{ "votes", NUM(cn->votes) },
		{ "links_up", NUM(up) },
		{ "links", NUM(total) },
		{ "incarnation", ID(m == NULL ? NONE : m->inc) },
		{ "fence", STR(fence ? info.state_name : NULL) },
		{ "protocol", NUM(speaks ? version : NONE) },
		{ "features", NUM(speaks ? features & WIRE_FEATURES : NONE) },
		{ "cipher", STR(speaks ? cipher : NULL) },
		{ "silence_us", NUM(silence == 0 ? NONE : silence) },
		{ "version", STR(ui.version) },
		{ "restart", STR(ui.restart) },
		{ "standby", STR(standby_step(&ui, m != NULL)) },
		{ "port", NUM(nd->conf->port) },
		{ "unreached", TRUTH(is_unreached(nd, cn->id)) },
		{ "machine",
		    ID(m == NULL || ui.machine == 0 ? NONE : ui.machine) },
		{ "missing_fs", STR(ui.missing) },
		{ "standby_error", STR(ui.unsaved) },
		{ "admission", STR(waits ? admission : NULL) },
		{ "below_fenced",
		    TRUTH(m != NULL && !m->fresh &&
			m->inc <= lspace_fenced_inc(nd->lspace, cn->id)) },
		{ "unwritten_fs", STR(ui.unwritten) },
	    });
}

/* For `wait fs': whether this node may mount the named volume. */
void
show_fs_nodes(struct show *s)
{
	const struct conf *c = s->nd->conf;

	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (s->arg[0] == '\0' || strcmp(s->arg, fs->name) == 0)
			ROW(s,
			    {
				{ "self",
				    TRUTH(conf_fs_on_node(fs, s->nd->self)) },
				{ "fs", STR(fs->name) },
			    });
}

void
show_nodes(struct show *s)
{
	const struct conf *conf = s->nd->conf;
	unsigned i;

	for (i = 0; i < conf->nnodes; i++) {
		if (s->arg[0] == '\0' ||
		    strcmp(s->arg, conf->nodes[i].name) == 0)
			show_node(s, &conf->nodes[i]);
	}
}

/*
 * A view counts as quorate only with a valid lease: otherwise the quorum may be
 * elsewhere by now.  The text has node names instead of numbers.
 */
bool
show_quorate(const struct node *nd, struct quorum_info *q, char *text,
    size_t size)
{
	quorum_get(nd->quorum, q);
	q->outvoted = member_is_outvoted(nd->member);
	if (removal_why(nd->removal, text, size))
		return false;
	if (q->quorate && !lease_held(nd->lease)) {
		snprintf(text, size,
		    "lease expired: too few members of view %llu answer",
		    (unsigned long long)q->epoch);
		return false;
	}
	quorum_why(nd->conf, q, text, size);
	return q->quorate;
}

bool
show_unreached(const struct node *nd, char *names, size_t size)
{
	const struct conf_node *cn;
	uint16_t ids[CONF_NODES_MAX];
	unsigned n = 0;

	for (cn = nd->conf->nodes; cn < nd->conf->nodes + nd->conf->nnodes;
	     cn++)
		if (is_unreached(nd, cn->id))
			ids[n++] = cn->id;
	names_list(nd->conf, ids, n, ", ", names, size);
	return n > 0;
}

uint16_t
show_refused(const struct node *nd, char *text, size_t size)
{
	uint16_t other = link_find_other_key(nd->link, nd->now);
	const char *advice = "has sent with another key: compare the key files";
	struct link_info info;

	/*
	 * The first release cannot fetch the cluster's file, or supply it.  A
	 * node that is refused for its file shares a key with this one.
	 */
	for (unsigned i = 0; i < nd->conf->nnodes; i++) {
		link_get(nd->link, nd->conf->nodes[i].id, 0, &info);
		if (!info.other_conf)
			continue;
		other = nd->conf->nodes[i].id;
		advice =
		    "has another cluster.yaml: copy one file to all nodes, "
		    "and restart clusterd where it changed";
		break;
	}
	if (other != 0)
		snprintf(text, size, "%s %s", show_name(nd, other), advice);
	return other;
}

void
show_firewall(const struct node *nd, const char *deaf, char *text, size_t size)
{
	snprintf(text, size,
	    "wait for the failure timeout, and if this lasts, open UDP port %u in "
	    "the firewall of %s: clusterd runs there, but does not hear this "
	    "node; or see health there",
	    nd->conf->port, deaf);
}

/* Adds the quorum device's fields, if there is one. */
static void
add_device(struct show *s, const struct quorum_info *q)
{
	const struct voter *v = electorate_voter(&q->elect, VOTER_DEVICE);
	const struct conf *c = s->nd->conf;
	struct device_info d;
	char text[LONG], why[LONG];

	if (c->quorum.device_votes == 0)
		return;
	member_device(s->nd->member, &d);
	if (c->qdevice.kind == QDEVICE_WITNESS)
		snprintf(text, sizeof(text), "witness %s port %u",
		    c->qdevice.address, c->qdevice.port);
	else
		strlcpy(text, c->qdevice.path, sizeof(text));
	quorum_device_why(q, &d, why, sizeof(why));
	ADD(s,
	    {
		{ "device", STR(text) },
		{ "device_votes",
		    NUM(v == NULL ? c->quorum.device_votes : v->votes) },
		{ "device_voting", TRUTH(q->device == QUORUM_DEVICE_VOTES) },
		{ "device_why", STR(why) },
		{ "device_answered_us", NUM(ago(s, d.answered_at)) },
	    });
}

/* The lease is unlimited if our own votes suffice. */
static uint64_t
lease_left(const struct node *nd)
{
	uint64_t until = lease_until(nd->lease);

	return until == 0 || until == UINT64_MAX ? NONE :
						   until - MIN(until, nd->now);
}

void
show_quorum(struct show *s)
{
	const struct node *nd = s->nd;
	struct quorum_info q;
	char why[LONG], missing[LIST] = "", restore[LONG];
	char options[LIST], differs[LIST];
	bool quorate = show_quorate(nd, &q, why, sizeof(why));
	uint64_t lapse = q.quorate ? lease_get_lapse(nd->lease) : 0;
	unsigned i;

	for (i = 0; i < q.missing.n; i++) {
		strlcat(missing, i > 0 ? " " : "", sizeof(missing));
		strlcat(missing, show_name(nd, q.missing.v[i]),
		    sizeof(missing));
	}
	if (!quorate && advice_pauses_guests(nd))
		(void)strlcat(why, "; " ADVICE_PAUSED, sizeof(why));
	advice_decide_step(nd, (struct next_step){ .kind = STEP_QUORUM },
	    restore, sizeof(restore));
	quorum_options(nd->quorum, options, sizeof(options));
	quorum_differs(nd->quorum, differs, sizeof(differs));
	ADD(s,
	    {
		{ "quorate", TRUTH(quorate) },
		{ "votes", NUM(q.votes) },
		{ "expected", NUM(q.expected) },
		{ "needed", NUM(q.needed) },
		{ "two_node", TRUTH(q.two_node) },
		{ "waits_for_all", TRUTH(q.waits_for_all) },
		{ "epoch", NUM(q.epoch) },
		{ "why", STR(why) },
		{ "rule", STR(q.quorate ? vote_rule_name(q.rule) : "") },
		{ "tie_breaker", STR(show_node_or(nd, q.tie, "")) },
		{ "set_by_operator",
		    TRUTH(q.elect.set || q.elect.opt.given != 0) },
		{ "since_us", NUM(ago(s, MAX(q.since, lapse))) },
		{ "lease", STR(lease_until(nd->lease) == 0 ? "out" : "held") },
		{ "lease_left_us", NUM(lease_left(nd)) },
		{ "missing", STR(missing) },
		{ "restore", STR(restore) },
	    });
	add_device(s, &q);
	ROW(s, { { "options", STR(options) }, { "differs", STR(differs) } });
}

/* The device counts only if the next view would count it, too. */
void
show_tolerance(struct show *s)
{
	const struct node *nd = s->nd;
	const struct view *v = member_view(nd->member);
	struct vote_nodes present = { .n = 0 };
	const char *version = NULL;
	struct quorum_info q;
	struct device_info d;
	char why[LONG];
	bool quorate = show_quorate(nd, &q, why, sizeof(why));
	bool degraded = !quorate || q.missing.n > 0;

	member_device(nd->member, &d);
	for (unsigned i = 0; quorate && v != NULL && i < v->n; i++)
		vote_add(&present, v->members[i].node);
	if (q.device == QUORUM_DEVICE_VOTES && d.works && !d.blank)
		vote_add(&present, VOTER_DEVICE);
	else if (nd->conf->quorum.device_votes > 0)
		degraded = true;
	if (d.witness.known)
		version = d.witness.outdated ? "older" : "current";
	ROW(s,
	    {
		{ "survives",
		    NUM(tolerance_count(nd->conf, &q.elect, &present)) },
		{ "witness_version", STR(version) },
		{ "degraded", TRUTH(degraded) },
	    });
}

/* Each node that this machine's configuration has had, also a removed one. */
void
show_known_nodes(struct show *s)
{
	const struct conf_known *known = s->nd->conf->known;

	for (unsigned i = 0; known != NULL && i < known->n; i++)
		ROW(s,
		    { { "node", STR(known->v[i].name) },
			{ "id", NUM(known->v[i].id) } });
}

/* Resolves a name as the commands do; the id is 0 for an unknown name. */
void
show_node_id(struct show *s)
{
	ROW(s, { { "id", NUM(names_id(s->nd->conf, s->arg)) } });
}

/* The quorum options that an operator can change, one per row. */
void
show_options(struct show *s)
{
	struct quorum_value v;
	unsigned i;

	for (i = 0; quorum_value(s->nd->quorum, i, &v); i++) {
		ROW(s,
		    {
			{ "option", STR(v.name) },
			{ "value", STR(v.text) },
			{ "file", STR(v.file) },
			{ "set_by_operator", TRUTH(v.given) },
			{ "back", STR(v.given ? "quorum reset" : "") },
		    });
	}
}

/* Keys. */

/* The witness gets its keys by hand, and never sends with an older one. */
static void
show_witness_key(struct show *s)
{
	struct device_info d;
	struct keys_info ki;
	bool holds;

	member_device(s->nd->member, &d);
	keys_get(s->nd->keys, s->nd->self, &ki);
	holds = d.witness.known &&
	    d.witness.gen == (ki.step == KEYS_ADDED ? ki.other : ki.use);
	ROW(s,
	    {
		{ "node", STR("(witness)") },
		{ "member", TRUTH(d.works) },
		{ "step", STR(keys_step_name(ki.step)) },
		{ "generation", NUM(d.witness.known ? d.witness.gen : NONE) },
		{ "other", NOTHING },
		{ "holds", TRUTH(ki.step != KEYS_STEADY ? holds : NONE) },
		{ "done",
		    TRUTH(ki.step != KEYS_STEADY ?
			    holds && ki.step == KEYS_USED :
			    NONE) },
		{ "failed", STR("") },
	    });
}

void
show_keys(struct show *s)
{
	const struct conf *conf = s->nd->conf;
	struct keys_info ki;
	unsigned i;
	bool change;

	for (i = 0; i < conf->nnodes; i++) {
		keys_get(s->nd->keys, conf->nodes[i].id, &ki);
		change = ki.step != KEYS_STEADY;
		ROW(s,
		    {
			{ "node", STR(conf->nodes[i].name) },
			{ "member", TRUTH(ki.member) },
			{ "step", STR(keys_step_name(ki.step)) },
			{ "generation", NUM(ki.use) },
			{ "other", NUM(change ? ki.other : NONE) },
			{ "holds", TRUTH(change ? ki.holds : NONE) },
			{ "done", TRUTH(change ? ki.done : NONE) },
			{ "failed", STR(ki.failed) },
		    });
	}
	if (conf->qdevice.kind == QDEVICE_WITNESS)
		show_witness_key(s);
}
