/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writes a cluster.yaml for people to edit.  The normal form of conf_print() is
 * meant for comparison, and spells out every default.
 */

#include "config/conf_field.h"
#include "import.h"

static void
put_text(FILE *out, const char *s)
{
	struct wbuf w;

	wbuf_init(&w, 4096);
	conf_print_text(&w, s);
	fwrite(w.data, 1, w.len, out);
	wbuf_free(&w);
}

/* Prints a section's heading once, before its first key. */
static void
put_head(FILE *out, const char **head)
{
	fputs(*head, out);
	*head = "";
}

static void
put_time(FILE *out, uint64_t us)
{
	bool whole = us % 1000000 == 0;

	fprintf(out, "%llu%s",
	    (unsigned long long)(us / (whole ? 1000000 : 1000)),
	    whole ? "s" : "ms");
}

static void
write_nodes(FILE *out, const struct conf *c)
{
	const struct conf_node *n;
	unsigned i;

	fputs("nodes:\n", out);
	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		fputs("  ", out);
		put_text(out, n->name);
		fprintf(out, ": {id: %u, links: [", n->id);
		for (i = 0; i < n->nlinks; i++) {
			fputs(i == 0 ? "" : ", ", out);
			put_text(out, n->links[i]);
		}
		fputs("]", out);
		if (n->votes != 1)
			fprintf(out, ", votes: %u", n->votes);
		if (n->full_name[0] != '\0') {
			fputs(", full_name: ", out);
			put_text(out, n->full_name);
		}
		if (n->position != 0)
			fprintf(out, ", position: %u", n->position);
		fputs("}\n", out);
	}
}

static void
write_transport(FILE *out, const struct conf *c)
{
	const char *head = "transport:\n";
	unsigned i;

	if (c->mode != MODE_DUPLICATE) {
		put_head(out, &head);
		fprintf(out, "  mode: %s\n", conf_mode_name(c->mode));
	}
	for (i = 0; i < c->nlinkinfo; i++) {
		put_head(out, &head);
		fprintf(out, "%s{priority: %u}%s", i == 0 ? "  links: [" : ", ",
		    c->links[i].priority, i + 1 == c->nlinkinfo ? "]\n" : "");
	}
}

static void
write_device(FILE *out, const struct conf *c)
{
	const struct qdevice_conf *q = &c->qdevice;

	fputs(q->kind == QDEVICE_DISK ? "  device: {path: " :
					"  device: {witness: ",
	    out);
	put_text(out, q->kind == QDEVICE_DISK ? q->path : q->address);
	if (c->quorum.device_votes > 1)
		fprintf(out, ", votes: %u", c->quorum.device_votes);
	fputs("}\n", out);
}

static void
write_quorum(FILE *out, const struct conf *c)
{
	const struct vote_options *q = &c->quorum;
	const struct {
		const char *name;
		bool is, preset;
	} flags[] = { { "wait_for_all", q->wait_for_all, true },
		{ "two_node", q->two_node, false },
		{ "last_man_standing", q->last_man_standing, false },
		{ "downscale", q->downscale, false } };
	const char *head = "quorum:\n";
	unsigned i;

	for (i = 0; i < NITEMS(flags); i++) {
		if (flags[i].is == flags[i].preset)
			continue;
		put_head(out, &head);
		fprintf(out, "  %s: %s\n", flags[i].name,
		    flags[i].is ? "true" : "false");
	}
	if (q->tie != TIE_NONE) {
		put_head(out, &head);
		fprintf(out, "  tie_breaker: %s",
		    q->tie == TIE_LIST ? "[" : conf_tie_name(q->tie));
		for (i = 0; i < q->ntie; i++) {
			fputs(i == 0 ? "" : ", ", out);
			put_text(out, conf_node(c, q->tie_nodes[i])->name);
		}
		fputs(q->tie == TIE_LIST ? "]\n" : "\n", out);
	}
	if (c->qdevice.kind != QDEVICE_NONE) {
		put_head(out, &head);
		write_device(out, c);
	}
}

static void
write_fence(FILE *out, const struct conf *c, const struct conf_device *d)
{
	const struct conf_target *t;
	unsigned i;

	fputs("    ", out);
	put_text(out, d->name);
	if (d->driver == DRIVER_AGENT) {
		fputs(":\n      agent: ", out);
		put_text(out, d->agent);
	} else
		fprintf(out, ":\n      driver: %s",
		    d->driver == DRIVER_DISK ? "disk" : "watchdog");
	fputs(d->noptions > 0 ? "\n      options:\n" : "\n", out);
	for (i = 0; i < d->noptions; i++) {
		fprintf(out, "        %s: %s", d->options[i].name,
		    d->options[i].file ? "{file: " : "");
		put_text(out, d->options[i].value);
		fputs(d->options[i].file ? "}\n" : "\n", out);
	}
	fputs("      targets: {", out);
	for (i = 0; i < d->ntargets; i++) {
		t = &d->targets[i];
		fputs(i == 0 ? "" : ", ", out);
		put_text(out, conf_node(c, t->node)->name);
		fputs(t->port[0] == '\0' ? ": {" : ": {port: ", out);
		if (t->port[0] != '\0')
			put_text(out, t->port);
		fputs("}", out);
	}
	fputs("}\n", out);
}

static void
write_levels(FILE *out, const struct conf *c, const struct conf_node *n)
{
	unsigned i, j;

	fputs("    ", out);
	put_text(out, n->name);
	for (i = 0; i < n->nlevels; i++) {
		fputs(i == 0 ? ": [" : ", ", out);
		for (j = 0; j < n->levels[i].ndevices; j++) {
			fputs(j == 0 ? "[" : ", ", out);
			put_text(out, c->devices[n->levels[i].devices[j]].name);
		}
		fputs("]", out);
	}
	fputs("]\n", out);
}

static void
write_fencing(FILE *out, const struct conf *c)
{
	unsigned i;

	if (c->fence_manual) {
		fputs("fencing: manual\n", out);
		return;
	}
	fputs("fencing:\n", out);
	if (c->fence_on_join_delay_us != 5000000) {
		fputs("  on_join_delay: ", out);
		put_time(out, c->fence_on_join_delay_us);
		fputs("\n", out);
	}
	if (c->fence_power_on)
		fputs("  power_on: true\n", out);
	fputs("  devices:\n", out);
	for (i = 0; i < c->ndevices; i++)
		write_fence(out, c, &c->devices[i]);
	fputs("  levels:\n", out);
	for (i = 0; i < c->nnodes; i++)
		if (c->nodes[i].nlevels > 0)
			write_levels(out, c, &c->nodes[i]);
}

static void
write_filesystems(FILE *out, const struct conf *c)
{
	const struct conf_fs *f;

	for (f = c->fs; f < c->fs + c->nfs; f++) {
		fputs(f == c->fs ? "filesystems:\n  " : "  ", out);
		put_text(out, f->name);
		fputs(": {device: ", out);
		put_text(out, f->device);
		fputs(", mount: ", out);
		put_text(out, f->mount);
		fputs(f->automatic ? ", auto: true}\n" : "}\n", out);
	}
}

void
conf_write(FILE *out, const struct conf *c)
{
	fputs("cluster: ", out);
	put_text(out, c->cluster);
	fputs("\n", out);
	if (c->serve_name[0] != '\0') {
		fputs("serve_name: ", out);
		put_text(out, c->serve_name);
		fputs("\n", out);
	}
	write_nodes(out, c);
	write_transport(out, c);
	if (c->detect == DETECT_NORMAL && c->failure_timeout_us != 700000) {
		fputs("membership: {failure_timeout: ", out);
		put_time(out, c->failure_timeout_us);
		fputs("}\n", out);
	}
	write_quorum(out, c);
	write_fencing(out, c);
	write_filesystems(out, c);
	if (c->log_level == CONF_LOG_DEBUG)
		fputs("log: {level: debug}\n", out);
}
