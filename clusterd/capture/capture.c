/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-capture decodes the traffic between the nodes of a cluster.
 *
 * It is a separate program, so the engine keeps its sandbox, the parent stays
 * off the network, and neither blocks on a terminal.  Like the engine it parses
 * untrusted input while holding the cluster key:
 * capture.1  Before reading a packet or a capture file, it drops root and
 *            enters a sandbox that allows writes only to its outputs.
 * capture.2  All output passes through row.c: no keys, no control characters.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <sodium.h>
#include <sysexits.h>
#include <unistd.h>

#include "ipc/keyfile.h"
#include "base/log.h"
#include "process/proc.h"
#include "process/sandbox.h"
#include "base/usage.h"
#include "process/std_fds.h"
#include "decode.h"
#include "source.h"

struct options {
	const char *conf, *key, *read, *write, *link, *node;
	enum row_kind kind;
	unsigned long long count; /* 0: no limit */
	bool json;
};

struct capture {
	const struct options *o;
	const struct conf *conf;
	struct source *source;
	struct decode *decode;
	struct rows rows;
	FILE *file; /* for -w, or NULL */
	pcap_dumper_t *dump;
	uint64_t packets, others; /* shown or written; unrelated */
};

#define CONF_ENCODED_MAX (16 * 1024 * 1024)

static volatile sig_atomic_t stopped;

static void
on_stop(int sig)
{
	(void)sig;
	stopped = 1;
}

static const char synopsis[] =
    "usage: capture [-c count] [-f cluster.yaml] [-k keyfile] "
    "[-r file] [-w file]\n"
    "\t[--json] [--kind kind] [--node node] [link]\n";

static NORETURN void
usage(void)
{
	fputs(synopsis, stderr);
	exit(EX_USAGE);
}

static enum row_kind
parse_kind(const char *name)
{
	enum row_kind kind = row_kind_named(name);
	char all[256] = "";
	unsigned i;

	if (kind != ROW_KINDS)
		return kind;
	for (i = 0; i < ROW_KINDS; i++) {
		strlcat(all, i == 0 ? "" : ", ", sizeof(all));
		strlcat(all, row_kind_name((enum row_kind)i), sizeof(all));
	}
	errx(EX_USAGE, "there is no kind \"%s\"; the kinds are: %s", name, all);
}

static void
parse_options(struct options *o, int argc, char *argv[])
{
	static const struct option longs[] = {
		{ "json", no_argument, NULL, 'j' },
		{ "kind", required_argument, NULL, 'K' },
		{ "node", required_argument, NULL, 'N' },
		{ NULL, 0, NULL, 0 },
	};
	const char *bad = NULL;
	int ch;

	while (
	    (ch = getopt_long(argc, argv, "c:f:k:r:w:", longs, NULL)) != -1) {
		switch (ch) {
		case 'c':
			o->count = (unsigned long long)strtonum(optarg, 1,
			    INT64_MAX, &bad);
			if (bad != NULL)
				errx(EX_USAGE, "-c %s: not a count", optarg);
			break;
		case 'f':
			o->conf = optarg;
			break;
		case 'k':
			o->key = optarg;
			break;
		case 'r':
			o->read = optarg;
			break;
		case 'w':
			o->write = optarg;
			break;
		case 'j':
			o->json = true;
			break;
		case 'K':
			o->kind = parse_kind(optarg);
			break;
		case 'N':
			o->node = optarg;
			break;
		default:
			usage();
		}
	}
	if (optind < argc)
		o->link = argv[optind++];
	if (optind != argc)
		usage();
}

/* Drops the passwords of fence devices from memory. */
static struct conf *
drop_secrets(struct conf *conf)
{
	struct conf *rest;
	struct wbuf w;

	wbuf_init(&w, CONF_ENCODED_MAX);
	conf_encode(conf, false, &w);
	conf_free(conf);
	rest = w.err ? NULL : conf_decode(w.data, w.len);
	wbuf_free(&w);
	if (rest == NULL)
		err(EX_OSERR, NULL);
	return rest;
}

static struct conf *
read_conf(const char *path)
{
	struct conf_errors *errs = calloc(1, sizeof(*errs));
	struct conf *conf;
	char *text = NULL;
	size_t len = 0;

	if (errs == NULL)
		err(EX_OSERR, NULL);
	conf = conf_load(path, errs, &text, &len);
	if (conf == NULL && text == NULL)
		errx(EX_NOINPUT, "%s: cannot be read; -f names another file",
		    path);
	if (conf == NULL)
		errx(EX_DATAERR,
		    "%s is invalid; run clusterd -n -f %s for details", path,
		    path);
	freezero(text, len);
	free(errs);
	return drop_secrets(conf);
}

static void
read_keys(const char *path, struct keyring *keys)
{
	static const int status[] = { [KEYFILE_MISSING] = EX_NOINPUT,
		[KEYFILE_OPEN_TO_OTHERS] = EX_NOPERM,
		[KEYFILE_BAD] = EX_DATAERR };
	enum keyfile_error error;
	char why[1024];

	error = keyfile_read(path, keys, why, sizeof(why));
	if (error != KEYFILE_OK)
		errx(status[error], "%s", why);
}

/* By name or number, as in `clustershell -c links`. */
static int
find_link(const struct conf *conf, const char *name)
{
	const char *bad;
	unsigned i;

	for (i = 0; i < conf->nlinkinfo; i++)
		if (strcmp(conf->links[i].name, name) == 0)
			return (int)i;
	i = (unsigned)strtonum(name, 0, conf->nlinks - 1, &bad);
	if (bad != NULL)
		errx(EX_USAGE, "there is no link \"%s\" in cluster.yaml", name);
	return (int)i;
}

static uint16_t
find_node(const struct conf *conf, const char *name)
{
	const struct conf_node *n = conf_node_byname(conf, name);
	const char *bad;
	uint16_t id;

	if (n != NULL)
		return n->id;
	/* A node that was removed from the file may still send. */
	id = (uint16_t)strtonum(name, 1, UINT16_MAX, &bad);
	if (bad != NULL)
		errx(EX_USAGE, "there is no node \"%s\" in cluster.yaml", name);
	return id;
}

static FILE *
open_file(const char *path, const char *mode)
{
	FILE *f = strcmp(path, "-") == 0 ? (mode[0] == 'r' ? stdin : stdout) :
					   fopen(path, mode);

	if (f == NULL)
		err(mode[0] == 'r' ? EX_NOINPUT : EX_CANTCREAT, "%s", path);
	return f;
}

static void
refuse_same_file(const struct options *o, FILE *in)
{
	struct stat a, b;

	if (fstat(fileno(in), &a) == 0 && stat(o->write, &b) == 0 &&
	    S_ISREG(a.st_mode) && a.st_dev == b.st_dev && a.st_ino == b.st_ino)
		errx(EX_USAGE, "%s: -w would overwrite what -r reads",
		    o->write);
}

/* capture.1.  Afterwards nothing can be opened. */
static void
drop_privileges(FILE *file)
{
	const int out[] = { STDOUT_FILENO, STDERR_FILENO,
		file == NULL ? STDOUT_FILENO : fileno(file) };

	if (geteuid() == 0)
		proc_drop(PROC_USER, "/");
	else
		proc_no_new_privs();
	if (sandbox_capture(out, NITEMS(out)) == -1)
		err(EX_OSERR, "cannot enter the sandbox");
}

static void
start_capture(struct capture *c)
{
	const struct options *o = c->o;
	int link = o->link == NULL ? -1 : find_link(c->conf, o->link);
	uint16_t node = o->node == NULL ? 0 : find_node(c->conf, o->node);
	struct keyring keys;
	FILE *in = NULL;
	char why[512];

	if (o->read == NULL && geteuid() != 0)
		errx(EX_NOPERM, "only root can capture packets");
	if (sodium_init() == -1)
		errx(EX_OSERR, "libsodium cannot be used here");
	read_keys(o->key != NULL ? o->key : c->conf->keyfile, &keys);
	c->decode = decode_new(c->conf, &keys, &c->rows);
	keyring_forget(&keys);
	if (c->decode == NULL)
		err(EX_OSERR, NULL);
	c->decode->link = link;
	c->decode->node = node;
	if (o->read != NULL) {
		in = open_file(o->read, "re");
		if (o->write != NULL)
			refuse_same_file(o, in);
	} else {
		c->source = source_live(c->conf, link, why, sizeof(why));
		if (c->source == NULL)
			errx(EX_UNAVAILABLE, "%s", why);
	}
	if (o->write != NULL)
		c->file = open_file(o->write, "we");
	drop_privileges(c->file);
	if (in != NULL)
		c->source = source_file(in, why, sizeof(why));
	if (c->source == NULL)
		errx(EX_DATAERR, "%s: %s", o->read, why);
	if (!source_known(c->source, why, sizeof(why)))
		errx(EX_DATAERR, "%s", why);
}

static void
start_file(struct capture *c)
{
	pcap_t *pcap = source_pcap(c->source);

	if (pcap == NULL)
		errx(EX_USAGE,
		    "the links have different device types, and a file holds "
		    "only one: capture each link to its own file");
	c->dump = pcap_dump_fopen(pcap, c->file);
	if (c->dump == NULL)
		errx(EX_IOERR, "%s: %s", c->o->write, pcap_geterr(pcap));
}

static void
handle_packet(struct capture *c, const struct taken *t)
{
	uint64_t time = (uint64_t)t->head->ts.tv_sec * 1000000 +
	    (uint64_t)t->head->ts.tv_usec;
	struct packet p;
	bool wanted;

	if (!packet_read(&p, t->layer, c->conf->port, t->data,
		t->head->caplen)) {
		c->others++;
		return;
	}
	/* Writing unfiltered packets needs no decryption. */
	if (c->dump != NULL && c->o->kind == ROW_KINDS)
		wanted = decode_wants(c->decode, &p);
	else
		wanted = decode_packet(c->decode, time, &p);
	if (!wanted)
		return;
	c->packets++;
	if (c->dump != NULL)
		pcap_dump((u_char *)c->dump, t->head, t->data);
}

static bool
flush_output(const struct capture *c)
{
	if (c->dump != NULL &&
	    (pcap_dump_flush(c->dump) == -1 || ferror(c->file)))
		warn("%s", c->o->write);
	else if (fflush(stdout) == EOF)
		warn("standard output");
	else
		return true;
	return false;
}

/* Returns the exit status. */
static int
capture_packets(struct capture *c)
{
	struct taken taken;
	int status = EX_OK;
	char why[512];

	while (!stopped && (c->o->count == 0 || c->packets < c->o->count)) {
		switch (source_next(c->source, &taken, why, sizeof(why))) {
		case SOURCE_PACKET:
			handle_packet(c, &taken);
			break;
		case SOURCE_NONE:
			if (!flush_output(c))
				return EX_IOERR;
			source_wait(c->source);
			break;
		case SOURCE_END:
			return status;
		case SOURCE_FAILED:
			status = c->o->read != NULL ? EX_DATAERR : EX_OSERR;
			warnx("%s%s%s", c->o->read != NULL ? c->o->read : "",
			    c->o->read != NULL ? ": " : "", why);
			break;
		}
	}
	return EX_OK;
}

static void
print_summary_json(const struct capture *c, uint64_t dropped,
    uint64_t unreadable)
{
	printf("{\"packets\":%llu,\"unreadable\":%llu,\"others\":%llu,"
	       "\"dropped\":%llu}\n",
	    (unsigned long long)c->packets, (unsigned long long)unreadable,
	    (unsigned long long)c->others, (unsigned long long)dropped);
}

/* Reports the counts, including packets that were not shown. */
static void
print_summary(const struct capture *c)
{
	uint64_t dropped = source_dropped(c->source), unreadable = 0;
	const uint64_t *n = c->decode->unreadable;
	const char *before = ": ";
	unsigned i;

	for (i = 0; i < UNSEAL_MAX; i++)
		unreadable += n[i];
	if (c->o->json && c->dump == NULL) {
		print_summary_json(c, dropped, unreadable);
		return;
	}
	fprintf(stderr, "%llu packets %s\n", (unsigned long long)c->packets,
	    c->dump != NULL ? "written" : "shown");
	if (unreadable > 0) {
		fprintf(stderr, "%llu datagrams could not be read",
		    (unsigned long long)unreadable);
		for (i = 0; i < UNSEAL_MAX; i++) {
			if (n[i] == 0)
				continue;
			fprintf(stderr, "%s%llu %s", before,
			    (unsigned long long)n[i],
			    unseal_why((enum unsealed)i));
			before = ", ";
		}
		fputc('\n', stderr);
	}
	if (c->others > 0)
		fprintf(stderr, "%llu packets left out: not UDP port %u\n",
		    (unsigned long long)c->others, c->conf->port);
	if (dropped > 0)
		fprintf(stderr,
		    "%llu packets dropped: the capture could not keep up; -w "
		    "is faster\n",
		    (unsigned long long)dropped);
}

int
main(int argc, char *argv[])
{
	static struct capture c;
	struct options o = { .conf = "/etc/cluster/cluster.yaml",
		.kind = ROW_KINDS };
	struct sigaction sa = { .sa_handler = on_stop };
	struct conf *conf;
	int status;

	std_fds();
	handle_version("clusterd-capture", argc, argv);
	handle_help(synopsis, "clusterd-capture", argc, argv);
	log_init("clusterd-capture", true, false);
	parse_options(&o, argc, argv);
	conf = read_conf(o.conf);
	c.o = &o;
	c.conf = conf;
	rows_init(&c.rows, o.write == NULL ? stdout : NULL, o.json, o.kind);
	start_capture(&c);
	if (c.file != NULL)
		start_file(&c);
	sigaction(SIGINT, &sa, NULL);
	sigaction(SIGTERM, &sa, NULL);
	status = capture_packets(&c);
	if (status != EX_IOERR) {
		print_summary(&c);
		if (!flush_output(&c))
			status = EX_IOERR;
	}
	decode_free(c.decode);
	source_free(c.source);
	rows_free(&c.rows);
	conf_free(conf);
	return status;
}
