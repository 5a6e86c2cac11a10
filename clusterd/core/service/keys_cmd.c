/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The operator's orders about the key: what they mean, when they are refused,
 * and the way out.  Each is judged twice: when it is given, and by all members
 * alike when it has come back in the order.
 *
 * clusterd-protocol(7), section 8.10.
 */

#include <errno.h>
#include <stdio.h>

#include "keys_internal.h"
#include "core/common/names.h"
#include "core/view/command.h"

#define COPY_TO_WITNESS                                                        \
	"copy the key file to the witness, send the witness SIGHUP"

static bool
is_member(const struct keys *k, uint16_t node)
{
	return view_find(&k->svc.view, node) != NULL;
}

/* Members that have not confirmed, or are not done with the old key. */
static void
late(const struct keys *k, bool quiet, char *text, size_t size)
{
	struct keys *w = (struct keys *)(uintptr_t)k;
	const struct view_member *m = k->svc.view.members;
	uint16_t ids[CONF_NODES_MAX];
	unsigned i, n = 0;

	for (i = 0; i < k->svc.view.n; i++, m++) {
		if (!keys_holds(k, m->node, m->inc) ||
		    (quiet && keys_holder(w, m->node)->quiet != k->round))
			ids[n++] = m->node;
	}
	names_list(k->conf, ids, n, ", ", text, size);
}

/* Configured nodes that are away, all or those that have never confirmed. */
static void
away(const struct keys *k, bool all, char *text, size_t size)
{
	struct keys *w = (struct keys *)(uintptr_t)k;
	uint16_t ids[CONF_NODES_MAX];
	unsigned i, n = 0;

	for (i = 0; i < k->conf->nnodes; i++)
		if (!is_member(k, k->conf->nodes[i].id) &&
		    (all || keys_holder(w, k->conf->nodes[i].id) == NULL))
			ids[n++] = k->conf->nodes[i].id;
	names_list(k->conf, ids, n, ", ", text, size);
}

static bool
may_add(const struct keys *k, uint8_t gen, char *why, size_t size)
{
	if (keys_step(k) == KEYS_STEADY && keyring_later(gen, k->now.last) &&
	    keyring_later(gen, k->now.k[0].gen))
		return true;
	if (keys_step(k) == KEYS_ADDED)
		snprintf(why, size,
		    "generation %u is added already: continue with key use, or "
		    "cancel with key abort",
		    k->now.k[1].gen);
	else if (keys_step(k) == KEYS_USED)
		snprintf(why, size,
		    "generation %u is not dropped yet: key drop comes first",
		    k->now.k[0].gen);
	else
		snprintf(why, size,
		    "another key was added and dropped meanwhile: retry");
	return false;
}

static bool
may_use(const struct keys *k, uint8_t gen, int *error, char *why, size_t size)
{
	char names[128];

	if (keys_step(k) != KEYS_ADDED || gen != k->now.k[1].gen) {
		snprintf(why, size, "%s",
		    keys_step(k) == KEYS_USED ?
			"the new key is used already: continue with key drop" :
			"there is no new key: key add comes first");
		return false;
	}
	late(k, false, names, sizeof(names));
	if (names[0] == '\0') /* K2 */
		return true;
	*error = EAGAIN;
	snprintf(why, size,
	    "%s: has not confirmed yet that generation %u is in its key file: "
	    "retry; if that does not help, see the log there",
	    names, gen);
	return false;
}

static bool
may_drop(const struct keys *k, uint8_t gen, bool absent, int *error, char *why,
    size_t size)
{
	char names[128];

	if (keys_step(k) != KEYS_USED || gen != k->now.k[0].gen) {
		snprintf(why, size, "%s",
		    keys_step(k) == KEYS_ADDED ?
			"the new key is not used yet: key use comes first" :
			"there is one key only: nothing to drop");
		return false;
	}
	late(k, true, names, sizeof(names));
	if (names[0] != '\0') { /* K4 */
		*error = EAGAIN;
		snprintf(why, size,
		    "%s: used generation %u until just now: retry", names, gen);
		return false;
	}
	away(k, false, names, sizeof(names));
	if (names[0] == '\0' || absent)
		return true;
	snprintf(why, size,
	    "%s: absent, and without the new key: start clusterd there first; or "
	    "key drop absent, and copy the key file there before the start",
	    names);
	return false;
}

/*
 * Whoever is away, or cannot write its file, may have nothing but the new key:
 * others went on without us, and dropped the old one.
 */
static bool
may_abort(const struct keys *k, uint8_t gen, int *error, char *why, size_t size)
{
	char names[128];

	if (keys_step(k) != KEYS_ADDED || gen != k->now.k[1].gen) {
		snprintf(why, size, "%s",
		    keys_step(k) == KEYS_USED ?
			"the new key is used already: continue with key drop; "
			"then another one can be added" :
			"there is no new key");
		return false;
	}
	late(k, false, names, sizeof(names));
	if (names[0] != '\0') { /* K5 */
		*error = EAGAIN;
		snprintf(why, size,
		    "%s: has not confirmed yet that both keys are in its key "
		    "file: retry; if that does not help, see the log there",
		    names);
		return false;
	}
	away(k, true, names, sizeof(names));
	if (names[0] == '\0')
		return true;
	snprintf(why, size,
	    "%s: absent, and may have generation %u only: start clusterd there "
	    "first; or continue with key use",
	    names, gen);
	return false;
}

bool
keys_may(const struct keys *k, enum keys_msg type, uint8_t gen, bool absent,
    int *error, char *why, size_t size)
{
	*error = EBUSY;
	switch (type) {
	case KM_ADD:
		return may_add(k, gen, why, size);
	case KM_USE:
		return may_use(k, gen, error, why, size);
	case KM_DROP:
		return may_drop(k, gen, absent, error, why, size);
	case KM_ABORT:
		return may_abort(k, gen, error, why, size);
	default:
		return false;
	}
}

void
keys_done_text(const struct keys *k, enum keys_msg type, char *text,
    size_t size)
{
	char names[128];

	away(k, false, names, sizeof(names));
	switch (type) {
	case KM_ADD:
		snprintf(text, size,
		    "generation %u is added; next: key use, once key shows it "
		    "on every node%s%s",
		    k->now.k[1].gen, names[0] == '\0' ? "" : "; away: ", names);
		break;
	case KM_USE:
		snprintf(text, size,
		    "generation %u is used; next: %skey drop, once key shows "
		    "every node done%s%s",
		    k->now.use,
		    k->conf->qdevice.kind == QDEVICE_WITNESS ? COPY_TO_WITNESS
			"; then " :
							       "",
		    names[0] == '\0' ? "" : "; away without it: ", names);
		break;
	default:
		snprintf(text, size, "generation %u is the only key",
		    k->now.use);
		break;
	}
}

/* The generation that the order is about. */
static uint8_t
about(const struct keys *k, enum keys_msg type)
{
	if (type == KM_ADD)
		return (uint8_t)(k->now.last + 1);
	return k->now.k[type == KM_DROP || k->now.n == 1 ? 0 : 1].gen;
}

static void
give_order(struct keys *k, const struct note *note, enum keys_msg type,
    uint8_t gen, bool absent, struct bus *bus)
{
	uint8_t key[KEYRING_KEY_LEN];
	struct wbuf w;

	svc_put(&w, type, note->client, note->msgid);
	wbuf_u8(&w, gen);
	if (type == KM_ADD) {
		keys_make(k, key);
		wbuf_bytes(&w, key, sizeof(key));
		explicit_bzero(key, sizeof(key));
	}
	if (type == KM_DROP)
		wbuf_u8(&w, absent);
	svc_order(&k->svc, note, &w, bus);
}

/* Only this node knows that, so the order is not judged by it again. */
static bool
strands_witness(const struct keys *k, const struct witness_info *w)
{
	return k->conf->qdevice.kind == QDEVICE_WITNESS &&
	    (!w->known || w->gen != k->now.use);
}

void
keys_request(struct keys *k, const struct note *note,
    const struct witness_info *witness, struct bus *bus)
{
	static const enum keys_msg types[] = {
		[CMD_KEY_ADD] = KM_ADD,
		[CMD_KEY_USE] = KM_USE,
		[CMD_KEY_DROP] = KM_DROP,
		[CMD_KEY_ABORT] = KM_ABORT,
	};
	const struct command *c = note->request.command;
	enum keys_msg type = types[c->type];
	uint8_t gen;
	char why[256];
	int error;

	if (!k->svc.primary || !k->svc.has_state) {
		svc_refuse(note, bus, EAGAIN,
		    "this node is not in a quorate view: the key cannot be "
		    "changed now; see: quorum");
		return;
	}
	gen = about(k, type);
	if (!keys_may(k, type, gen, c->absent, &error, why, sizeof(why)))
		svc_refuse(note, bus, error, why);
	else if (type == KM_DROP && !c->absent && strands_witness(k, witness))
		svc_refuse(note, bus, EBUSY,
		    "the witness has not shown the new key, and would lose its "
		    "vote: " COPY_TO_WITNESS ", and retry; or key drop absent");
	else
		give_order(k, note, type, gen, c->absent, bus);
}
