/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What is in force next to what the file says: options of quorum, and votes of
 * nodes.  An operator's word holds until he takes it back, and a file may have
 * changed since the last view, so people are shown both.
 *
 * clusterd-protocol(7), section 8.9.
 */

#include <stdio.h>

#include "core/common/names.h"
#include "quorum_internal.h"

/*
 * A state file has no options where none is given: then the rules tell what is
 * in force.
 */
static void
in_force(const struct quorum *q, struct vote_options *o)
{
	const struct electorate *e = &q->info.elect;

	*o = q->conf->quorum;
	if (e->opt.known)
		*o = e->opt;
	else if (e->n > 0) {
		o->last_man_standing = e->last_man_standing;
		o->downscale |= e->downscale && !e->last_man_standing;
	}
}

static void
option_value(const struct quorum *q, enum vote_option which,
    struct quorum_value *v)
{
	struct vote_options o, file;

	in_force(q, &o);
	file = q->conf->quorum;
	strlcpy(v->name, option_name(which), sizeof(v->name));
	option_text(q->conf, &o, which, v->text, sizeof(v->text));
	option_text(q->conf, &file, which, v->file, sizeof(v->file));
	v->given = (o.given >> which & 1) != 0;
	v->differs = !option_same(&o, &file, which);
}

static void
votes_value(const struct quorum *q, const struct conf_node *cn,
    struct quorum_value *v)
{
	const struct electorate *e = &q->info.elect;
	const struct voter *voter = electorate_voter(e, cn->id);
	unsigned votes = voter == NULL ? cn->votes : voter->votes;

	snprintf(v->name, sizeof(v->name), "votes of %s", cn->name);
	snprintf(v->text, sizeof(v->text), "%u", votes);
	snprintf(v->file, sizeof(v->file), "%u", cn->votes);
	v->differs = votes != cn->votes;
	v->given = e->set && v->differs;
}

static unsigned
noptions(const struct quorum *q)
{
	return q->conf->quorum.device_votes > 0 ? OPT_MAX : OPT_DEVICE;
}

bool
quorum_value(const struct quorum *q, unsigned i, struct quorum_value *v)
{
	unsigned options = noptions(q);

	memset(v, 0, sizeof(*v));
	if (i < options)
		option_value(q, (enum vote_option)i, v);
	else if (i - options < q->conf->nnodes)
		votes_value(q, &q->conf->nodes[i - options], v);
	else
		return false;
	return true;
}

void
quorum_options(const struct quorum *q, char *text, size_t size)
{
	struct quorum_value v;
	char one[600];
	unsigned i;

	text[0] = '\0';
	for (i = 0; i < noptions(q) && quorum_value(q, i, &v); i++) {
		snprintf(one, sizeof(one), "%s%s: %s", i > 0 ? ", " : "",
		    v.name, v.text);
		strlcat(text, one, size);
	}
}

void
quorum_differs(const struct quorum *q, char *text, size_t size)
{
	const struct electorate *e = &q->info.elect;
	bool given = e->set || e->opt.given != 0;
	struct quorum_value v;
	char one[1200];
	unsigned i, n = 0;

	text[0] = '\0';
	for (i = 0; quorum_value(q, i, &v); i++) {
		if (!v.differs)
			continue;
		snprintf(one, sizeof(one), "%s%s: %s, in the file %s",
		    n++ > 0    ? "; " :
			!given ? "the file has changed: " :
				 "set by an operator, undo with quorum reset: ",
		    v.name, v.text, v.file);
		strlcat(text, one, size);
	}
	/* It was reloaded on the leader, and not here. */
	if (q->conf->quorum.device_votes == 0 &&
	    electorate_voter(e, VOTER_DEVICE) != NULL) {
		strlcat(text, text[0] == '\0' ? "" : "; ", size);
		strlcat(text,
		    "a quorum device has votes in this view, and cluster.yaml "
		    "of this node has no quorum device: copy the file here, "
		    "and reload",
		    size);
	}
}
