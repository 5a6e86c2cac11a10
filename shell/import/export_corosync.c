/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `config export` prints a corosync.conf.  pcs and crmsh read the names of the
 * cluster and its nodes there.  It has no quorum device, or they would start
 * corosync-qdevice.
 */

#include <sodium.h>

#include "base/address.h"
#include "config/conf_serve.h"
#include "shell/ui/shell.h"

static void
print_node(FILE *out, const struct conf_node *n)
{
	struct sockaddr_storage ss;
	unsigned ring = 0;
	socklen_t len;

	fprintf(out,
	    "\tnode {\n\t\tname: %s\n\t\tnodeid: %u\n\t\tquorum_votes: %u\n",
	    conf_full_name(n), n->id, n->votes);
	for (unsigned i = 0; i < n->nlinks; i++)
		if (net_address(n->links[i], 0, &ss, &len) &&
		    (ss.ss_family == AF_INET || ss.ss_family == AF_INET6))
			fprintf(out, "\t\tring%u_addr: %s\n", ring++,
			    n->links[i]);
	fputs("\t}\n", out);
}

/* The order of the nodes decides the keys of fence_scsi. */
static void
print_nodes(FILE *out, const struct conf *c)
{
	const struct conf_node *n;

	for (unsigned position = 1, left = c->nnodes; left > 0; position++)
		for (n = c->nodes; n < c->nodes + c->nnodes; n++)
			if (conf_position(c, n) == position) {
				print_node(out, n);
				left--;
			}
}

int
cmd_export_corosync(struct shell *sh, const struct command *cmd)
{
	static struct conf_errors errors;
	const char *file =
	    cmd->arg[0] != '\0' ? cmd->arg : "/etc/cluster/cluster.yaml";
	struct conf *c = NULL;
	char *text = NULL;
	size_t len = 0;

	if (sodium_init() != -1)
		c = conf_load(file, &errors, &text, &len);
	freezero(text, len);
	if (c == NULL)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "%s is unreadable or invalid; for the cause, type: "
		    "clusterd -n -f %s",
		    file, file);
	fprintf(sh->out,
	    "# From \"clustershell config export\".  Edit cluster.yaml instead.\n"
	    "totem {\n\tversion: 2\n\tcluster_name: %s\n\ttransport: knet\n"
	    "\tcrypto_cipher: aes256\n\tcrypto_hash: sha256\n}\n"
	    "quorum {\n\tprovider: corosync_votequorum\n%s}\nnodelist {\n",
	    conf_serve_name(c), c->quorum.two_node ? "\ttwo_node: 1\n" : "");
	print_nodes(sh->out, c);
	fputs("}\n", sh->out);
	conf_free(c);
	return EX_DONE;
}
