/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `config new`: asks a few questions and writes cluster.yaml, the key and the
 * secrets of fence devices.  Without a terminal it reads one answer per line
 * from standard input; missing answers count as empty.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <readpassphrase.h>
#include <unistd.h>

#include "config/conf_signature.h"
#include "import.h"
#include "ipc/watchdog_rules.h"
#include "shell/ui/shell.h"

enum {
	KEY_LEN = 32
};

/* As `cluster create` writes it; the default suits only an unloaded machine. */
#define FAILURE_TIMEOUT_US UINT64_C(5000000)

struct wizard {
	struct shell *sh;
	struct conf *c;
	const char *folder;
	bool terminal;
	bool hidden;	/* do not echo the input */
	bool ended;	/* end of input */
	bool cancelled; /* ^C or ^D */
	unsigned line;
	char fences[1024]; /* one word per fence level */
	/* The agent being configured. */
	const char *agent;
	char user[64];
	unsigned node;
	struct secret {
		char name[CONF_NAME_MAX + 1];
		char value[256];
	} secrets[CONF_LEVELS_MAX];
	unsigned nsecrets, nwritten;
};

const char *
new_file(const char *path, const void *data, size_t len)
{
	char folder[PATH_MAX];
	char *slash;
	bool ok;
	int fd;

	(void)strlcpy(folder, path, sizeof(folder));
	slash = strrchr(folder, '/');
	if (slash != NULL && slash != folder) {
		*slash = '\0';
		if (mkdir(folder, 0700) == -1 && errno != EEXIST)
			return strerror(errno);
	}
	fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd == -1)
		return errno == EEXIST ?
		    "it already exists, and was not changed" :
		    strerror(errno);
	ok = write(fd, data, len) == (ssize_t)len && fsync(fd) == 0;
	if (close(fd) == 0 && ok)
		return NULL;
	(void)unlink(path);
	return "it could not be written";
}

/*
 * Reads a line.  The rest of an overlong line is discarded, so that it is not
 * taken for the next answer.
 */
static const char *
next_line(struct wizard *m, char *line, size_t size)
{
	size_t len;
	int ch;

	m->line++;
	if (m->ended || fgets(line, (int)size, stdin) == NULL) {
		m->ended = true;
		line[0] = '\0';
		return NULL;
	}
	len = strlen(line);
	if (len + 1 < size || line[len - 1] == '\n')
		return NULL;
	while ((ch = getchar()) != '\n' && ch != EOF)
		;
	return "it is too long";
}

/* Prompts for one answer; returns an error message, or NULL. */
static const char *
read_answer(struct wizard *m, const char *question, char *line, size_t size)
{
	const char *why = NULL;
	size_t len;

	line[0] = '\0';
	if (!m->terminal)
		why = next_line(m, line, size);
	else if (m->hidden)
		m->cancelled = readpassphrase(question, line, size,
				   RPP_REQUIRE_TTY) == NULL;
	else {
		fputs(question, stdout);
		fflush(stdout);
		if (m->sh->interactive)
			m->cancelled = !interrupt_or_line(line, size);
		else {
			why = next_line(m, line, size);
			m->cancelled = m->ended;
		}
	}
	len = strcspn(line, "\r\n");
	while (!m->hidden && len > 0 && strchr(" \t", line[len - 1]) != NULL)
		len--;
	line[len] = '\0';
	return why;
}

/* Repeats the question until take() returns no error.  A script has one try. */
static bool
ask_question(struct wizard *m, const char *question,
    const char *(*take)(struct wizard *, char *))
{
	const char *why;
	char line[1024];

	for (;;) {
		why = read_answer(m, question, line, sizeof(line));
		if (why == NULL && !m->cancelled)
			why = take(m, line);
		explicit_bzero(line, sizeof(line));
		if (why == NULL || m->cancelled)
			return !m->cancelled;
		if (!m->terminal) {
			(void)shell_error(m->sh, EX_BAD_FILE, "E_ANSWER",
			    "answer %u: %s", m->line, why);
			return false;
		}
		text_line(stdout, "%s", why);
	}
}

static const char *
take_name(struct wizard *m, char *line)
{
	const char *name = line[0] == '\0' ? "demo" : line;

	if (!conf_cluster_ok(name))
		return "it needs 1 to 32 of a-z, 0-9, _ and -, and begins with "
		       "a letter";
	(void)strlcpy(m->c->cluster, name, sizeof(m->c->cluster));
	return NULL;
}

static bool
has_address(const struct conf *c, const char *address)
{
	const struct conf_node *n;
	unsigned i;

	for (n = c->nodes; n < c->nodes + c->nnodes; n++)
		for (i = 0; i < n->nlinks; i++)
			if (strcmp(n->links[i], address) == 0)
				return true;
	return false;
}

/* Parses a node's name and addresses; a name alone is resolved. */
static const char *
take_node(struct wizard *m, char *line)
{
	struct conf_node *n = &m->c->nodes[m->c->nnodes];
	char *words[WORDS_MAX];
	unsigned i, nwords = grammar_split(line, words, WORDS_MAX);

	if (nwords == 0)
		return m->c->nnodes == 0 ? "a cluster needs at least one node" :
					   NULL;
	if (!conf_name_ok(words[0]))
		return "a name has letters, digits, _ and -, 32 at most";
	if (conf_node_byname(m->c, words[0]) != NULL)
		return "there is a node with this name already";
	n->nlinks = nwords == 1 ? 1 : nwords - 1;
	if (n->nlinks > CONF_LINKS_MAX)
		return "a node has 8 addresses at most";
	if (m->c->nnodes > 0 && n->nlinks != m->c->nodes[0].nlinks)
		return "each node needs as many addresses as the first, on the "
		       "same networks in the same order";
	for (i = 0; i < n->nlinks; i++)
		if (!import_address(words[nwords == 1 ? 0 : i + 1],
			n->links[i]))
			return "write its name and its addresses, such as: "
			       "alpha 10.0.0.1 10.1.0.1";
		else if (has_address(m->c, n->links[i]))
			return "another node has this address";
	(void)strlcpy(n->name, words[0], sizeof(n->name));
	n->id = (uint16_t)++m->c->nnodes;
	n->votes = 1;
	return NULL;
}

static bool
ask_nodes(struct wizard *m)
{
	char question[128];
	unsigned before;

	do {
		before = m->c->nnodes;
		(void)snprintf(question, sizeof(question),
		    before == 0 ?
			"Node 1: its name, and its address on each network: " :
			"Node %u (Enter: there are no more): ",
		    before + 1);
		if (!ask_question(m, question, take_node))
			return false;
	} while (m->c->nnodes > before && m->c->nnodes < CONF_NODES_MAX);
	return true;
}

static const char *
take_quorum_disk(struct wizard *m, char *line)
{
	if (line[0] == '\0')
		return NULL;
	if (!import_path(line, m->c->qdevice.path))
		return "write a path, such as /dev/disk/by-id/DISK-part1";
	m->c->qdevice.kind = QDEVICE_DISK;
	m->c->quorum.device_votes = 1;
	return NULL;
}

static struct conf_device *
add_device(struct wizard *m, const char *name)
{
	struct conf_device *d = &m->c->devices[m->c->ndevices];

	if (m->c->ndevices == CONF_DEVICES_MAX)
		return NULL;
	d->options = calloc(4, sizeof(*d->options));
	if (d->options == NULL)
		return NULL;
	(void)strlcpy(d->name, name, sizeof(d->name));
	m->c->ndevices++;
	return d;
}

static void
add_target(struct wizard *m, struct conf_device *d, struct conf_node *n,
    const char *plug)
{
	struct conf_level *l = &n->levels[n->nlevels++];
	struct conf_target *t = &d->targets[d->ntargets++];

	t->node = n->id;
	(void)strlcpy(t->port, plug, sizeof(t->port));
	l->devices[l->ndevices++] = (uint16_t)(d - m->c->devices);
}

static void
add_option(struct conf_device *d, const char *name, const char *value,
    bool file)
{
	struct conf_option *o = &d->options[d->noptions];

	if (value[0] == '\0')
		return;
	(void)strlcpy(o->name, name, sizeof(o->name));
	(void)strlcpy(o->value, value, sizeof(o->value));
	o->file = file;
	d->noptions++;
}

static const char *
take_user(struct wizard *m, char *line)
{
	return conf_text_ok(line) &&
		strlcpy(m->user, line, sizeof(m->user)) < sizeof(m->user) ?
	    NULL :
	    "a user name has 63 characters at most, and no control characters";
}

static const char *
take_password(struct wizard *m, char *line)
{
	struct secret *s = &m->secrets[m->nsecrets];

	return strlcpy(s->value, line, sizeof(s->value)) < sizeof(s->value) ?
	    NULL :
	    "a password has 255 characters at most";
}

static struct conf_device *
new_agent(struct wizard *m, const char *address)
{
	const struct secret *s = &m->secrets[m->nsecrets];
	char name[CONF_NAME_MAX + 1], path[CONF_PATH_LEN];
	struct conf_device *d;

	/* The devices of fence_ipmilan are ipmilan-1, ipmilan-2, ... */
	(void)snprintf(name, sizeof(name), "%.20s-%u",
	    strncmp(m->agent, "fence_", 6) == 0 ? m->agent + 6 : m->agent,
	    m->node + 1);
	d = add_device(m, name);
	if (d == NULL)
		return NULL;
	(void)strlcpy(d->agent, m->agent, sizeof(d->agent));
	add_option(d, "ip", address, false);
	add_option(d, "username", m->user, false);
	(void)snprintf(path, sizeof(path), SECRETS "/%s", s->name);
	if (s->value[0] != '\0')
		add_option(d,
		    strstr(m->agent, "snmp") != NULL ? "community" : "password",
		    path, true);
	return d;
}

/* Parses a device's address and optional plug. */
static const char *
take_device(struct wizard *m, char *line)
{
	struct conf *c = m->c;
	char *words[2];
	unsigned i, n = grammar_split(line, words, 2);
	struct conf_device *d = NULL;

	if (n == 0 || n > 2 || !conf_text_ok(words[0]) ||
	    strlen(words[0]) >= CONF_PATH_LEN ||
	    (n == 2 &&
		(!conf_text_ok(words[1]) || strlen(words[1]) > CONF_NAME_MAX)))
		return "write its address, and the plug of the node if it has "
		       "several, such as: 10.9.0.21 1";
	for (i = 0; i < c->ndevices && d == NULL; i++)
		if (strcmp(c->devices[i].agent, m->agent) == 0 &&
		    strcmp(c->devices[i].options[0].value, words[0]) == 0)
			d = &c->devices[i];
	/* Without plugs, a typo could switch off the wrong node. */
	if (d != NULL && n == 1)
		return "another node uses this device too: write this node's "
		       "plug after the address";
	if (d == NULL)
		d = new_agent(m, words[0]);
	if (d == NULL)
		return "there are too many devices";
	add_target(m, d, &c->nodes[m->node], n == 2 ? words[1] : "");
	return NULL;
}

static bool
ask_agent(struct wizard *m, const char *agent)
{
	struct secret *s = &m->secrets[m->nsecrets];
	char question[160];

	m->agent = agent;
	(void)strlcpy(s->name, agent, sizeof(s->name));
	(void)snprintf(question, sizeof(question),
	    "%.60s: the user for its devices (Enter: none): ", agent);
	if (!ask_question(m, question, take_user))
		return false;
	(void)snprintf(question, sizeof(question),
	    "%.60s: the password, which is not shown (Enter: none): ", agent);
	m->hidden = true;
	if (!ask_question(m, question, take_password))
		return false;
	m->hidden = false;
	for (m->node = 0; m->node < m->c->nnodes; m->node++) {
		(void)snprintf(question, sizeof(question),
		    "%.60s: the device that switches %s off, and its plug: ",
		    agent, m->c->nodes[m->node].name);
		if (!ask_question(m, question, take_device))
			return false;
	}
	m->nsecrets += s->value[0] != '\0';
	return true;
}

/* Adds one device that has all nodes as targets. */
static bool
add_driver(struct wizard *m, enum conf_driver driver, const char *name)
{
	struct conf_device *d = add_device(m, name);
	unsigned i;

	if (d == NULL)
		return false;
	d->driver = driver;
	for (i = 0; i < m->c->nnodes; i++)
		add_target(m, d, &m->c->nodes[i], "");
	return true;
}

/* These agents need only the shared disk, which take_volume() adds. */
static bool
add_storage_agent(struct wizard *m, const char *agent)
{
	struct conf_device *d = &m->c->devices[m->c->ndevices];

	if (!add_driver(m, DRIVER_AGENT, agent + strlen("fence_")))
		return false;
	(void)strlcpy(d->agent, agent, sizeof(d->agent));
	return true;
}

/* The name must also be valid for devices and for the password file. */
static bool
is_agent(const char *word)
{
	return strncmp(word, "fence_", 6) == 0 && conf_name_ok(word) &&
	    conf_name_ok(word + 6);
}

static const char *
take_fences(struct wizard *m, char *line)
{
	char *words[CONF_LEVELS_MAX], copy[sizeof(m->fences)];
	unsigned i, j, n;

	(void)strlcpy(m->fences, line, sizeof(m->fences));
	(void)strlcpy(copy, line, sizeof(copy));
	n = grammar_split(copy, words, CONF_LEVELS_MAX);
	if (n > CONF_LEVELS_MAX)
		return "a node has 9 levels at most";
	for (i = 0; i < n; i++) {
		if (strcmp(words[i], "disk") == 0 &&
		    m->c->qdevice.kind != QDEVICE_DISK)
			return "disk needs a quorum disk, and you named none";
		if (strcmp(words[i], "manual") == 0 && n > 1)
			return "manual cannot be combined: an operator is "
			       "always the last resort";
		if (!is_agent(words[i]) && strcmp(words[i], "disk") != 0 &&
		    strcmp(words[i], "watchdog") != 0 &&
		    strcmp(words[i], "reservation") != 0 &&
		    strcmp(words[i], "manual") != 0)
			return "write agents such as fence_ipmilan, disk, "
			       "reservation, watchdog, or manual";
		for (j = 0; j < i; j++)
			if (strcmp(words[i], words[j]) == 0)
				return "name each of them only once";
	}
	m->c->fence_manual = n == 0 || strcmp(words[0], "manual") == 0;
	return NULL;
}

static bool
ask_fencing(struct wizard *m)
{
	char *words[CONF_LEVELS_MAX];
	unsigned i, n;
	bool ok = true;

	if (m->terminal)
		fputs(
		    "How is a lost node switched off?  An agent "
		    "(fence_ipmilan, fence_apc_snmp, ...),\n"
		    "disk (a fence request on the quorum disk), watchdog (not "
		    "in virtual machines),\nor manual (by you).\n"
		    "Recommended for a shared SCSI or NVMe disk: reservation.\n"
		    "Name several to fall back on the next when one fails.\n",
		    stdout);
	if (!ask_question(m, "Fence (Enter: manual): ", take_fences))
		return false;
	if (m->c->fence_manual)
		return true;
	n = grammar_split(m->fences, words, CONF_LEVELS_MAX);
	for (i = 0; ok && i < n; i++) {
		if (strcmp(words[i], "disk") == 0)
			ok = add_driver(m, DRIVER_DISK, "request");
		else if (strcmp(words[i], "reservation") == 0)
			ok = add_driver(m, DRIVER_RESERVATION, "reservation");
		else if (strcmp(words[i], "watchdog") == 0)
			ok = add_driver(m, DRIVER_WATCHDOG, "watchdog");
		else if (strcmp(words[i], "fence_scsi") == 0 ||
		    strcmp(words[i], "fence_mpath") == 0)
			ok = add_storage_agent(m, words[i]);
		else
			ok = ask_agent(m, words[i]);
	}
	return ok;
}

static const char *
take_volume(struct wizard *m, char *line)
{
	struct conf_fs *fs = &m->c->fs[0];

	for (unsigned i = 0; line[0] == '\0' && i < m->c->ndevices; i++)
		if (m->c->devices[i].driver == DRIVER_RESERVATION)
			return "the fence reservation needs a shared disk: "
			       "write its path";
	if (line[0] == '\0')
		return NULL;
	if (strcmp(line, m->c->qdevice.path) == 0 ||
	    !import_path(line, fs->device))
		return "write the path of a disk that has no other use, such "
		       "as /dev/disk/by-id/DISK";
	(void)strlcpy(fs->name, "data", sizeof(fs->name));
	(void)strlcpy(fs->mount, "/srv/data", sizeof(fs->mount));
	fs->automatic = true;
	m->c->nfs = 1;
	for (unsigned i = 0; i < m->c->ndevices; i++)
		if (m->c->devices[i].driver == DRIVER_AGENT &&
		    conf_agent_reserves(&m->c->devices[i]))
			add_option(&m->c->devices[i], "devices", fs->device,
			    false);
	return NULL;
}

static bool
ask_all_questions(struct wizard *m)
{
	return ask_question(m,
		   "Name of the cluster (Enter: demo): ", take_name) &&
	    ask_nodes(m) &&
	    ask_question(m,
		"Quorum disk: 2 MiB that all nodes reach, for nothing else "
		"(Enter: none): ",
		take_quorum_disk) &&
	    ask_fencing(m) &&
	    ask_question(m,
		"Shared disk for a volume (Enter: none): ", take_volume);
}

/* The least timeout depends on defaults that only the parser fills in. */
static void
fit_watchdog(struct conf *c, struct conf_device *d)
{
	struct conf_errors errs;
	struct conf *parsed;
	struct wbuf text;

	d->timeout_us = WDRULE_MAX_TIMEOUT;
	wbuf_init(&text, CONF_PRINT_MAX);
	conf_print_brief(c, &text);
	parsed = conf_parse((const char *)text.data, text.len, &errs);
	d->timeout_us = MAX(conf_watchdog_least(parsed != NULL ? parsed : c),
	    CONF_WATCHDOG_US);
	conf_free(parsed);
	wbuf_free(&text);
}

static void
secret_path(const struct wizard *m, unsigned i, char *path, size_t size)
{
	(void)snprintf(path, size, "%s/secrets/%s", m->folder,
	    m->secrets[i].name);
}

/* Removes the secrets just written, which would make a retry fail. */
static void
remove_secrets(const struct wizard *m)
{
	char path[PATH_MAX];
	unsigned i;

	for (i = 0; i < m->nwritten; i++) {
		secret_path(m, i, path, sizeof(path));
		(void)unlink(path);
	}
}

/* A file that exists is kept. */
static const char *
new_key(const struct wizard *m, const char *name, char *path, size_t size)
{
	uint8_t key[KEY_LEN];
	const char *why;

	(void)snprintf(path, size, "%s/%s", m->folder, name);
	if (access(path, F_OK) == 0)
		return NULL;
	arc4random_buf(key, sizeof(key));
	why = new_file(path, key, sizeof(key));
	explicit_bzero(key, sizeof(key));
	return why;
}

/* Writes cluster.yaml last, so that a failed run can be repeated. */
static const char *
write_all(struct wizard *m, char *path, size_t size)
{
	const char *why;
	struct wbuf text;

	(void)strlcpy(path, m->folder, size);
	if (mkdir(path, 0755) == -1 && errno != EEXIST)
		return strerror(errno);
	for (; m->nwritten < m->nsecrets; m->nwritten++) {
		secret_path(m, m->nwritten, path, size);
		why = new_file(path, m->secrets[m->nwritten].value,
		    strlen(m->secrets[m->nwritten].value));
		if (why != NULL)
			return why;
	}
	why = new_key(m, "key", path, size);
	if (why == NULL)
		why = new_key(m, SIG_SECRET, path, size);
	if (why != NULL)
		return why;
	(void)snprintf(path, size, "%s/cluster.yaml", m->folder);
	wbuf_init(&text, CONF_PRINT_MAX);
	conf_print_brief(m->c, &text);
	why = text.err ? strerror(ENOMEM) : new_file(path, text.data, text.len);
	wbuf_free(&text);
	return why;
}

static void
print_next_steps(const struct wizard *m)
{
	const struct conf *c = m->c;
	FILE *out = m->sh->out;

	text_line(out, "cluster.yaml, key and " SIG_SECRET " are in %s.  Next:",
	    m->folder);
	text_line(out, "  clusterd -n -f %s/cluster.yaml", m->folder);
	if (c->qdevice.kind == QDEVICE_DISK)
		text_line(out, "  clusterd -q init -f %s/cluster.yaml",
		    m->folder);
	if (c->nfs > 0 && strcmp(m->folder, "/etc/cluster") == 0)
		text_line(out, "  mkfs.gfs data");
	else if (c->nfs > 0)
		text_line(out, "  mkfs.gfs --config %s/cluster.yaml data",
		    m->folder);
	text_line(out,
	    "  copy all that is in %s to /etc/cluster on each node, with scp "
	    "-rp",
	    m->folder);
	fputs("  systemctl enable --now clusterd, on each node\n", out);
}

static int
run_wizard(struct wizard *m)
{
	char path[PATH_MAX];
	const char *why;

	(void)snprintf(path, sizeof(path), "%s/cluster.yaml", m->folder);
	if (access(path, F_OK) == 0)
		return shell_error(m->sh, EX_FAILED, "E_EXISTS",
		    "%s already exists, and was not changed; to write "
		    "elsewhere: config new FOLDER",
		    path);
	if (!ask_all_questions(m)) {
		if (m->terminal)
			text_line(stdout, "nothing was written");
		return m->terminal ? EX_FAILED : EX_BAD_FILE;
	}
	for (unsigned i = 0; i < m->c->ndevices; i++)
		if (m->c->devices[i].driver == DRIVER_WATCHDOG)
			fit_watchdog(m->c, &m->c->devices[i]);
	why = write_all(m, path, sizeof(path));
	if (why != NULL) {
		remove_secrets(m);
		return shell_error(m->sh, EX_FAILED, "E_FILE", "%s: %s", path,
		    why);
	}
	print_next_steps(m);
	return EX_DONE;
}

int
cmd_new(struct shell *sh, const struct command *cmd)
{
	struct wizard *m = calloc(1, sizeof(*m));
	int ex = EX_FAILED;

	if (m != NULL)
		m->c = conf_new();
	if (m != NULL && m->c != NULL)
		m->c->devices =
		    calloc(CONF_DEVICES_MAX, sizeof(*m->c->devices));
	if (m == NULL || m->c == NULL || m->c->devices == NULL) {
		(void)shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	} else {
		m->sh = sh;
		m->c->failure_timeout_us = FAILURE_TIMEOUT_US;
		m->folder = cmd->arg[0] == '\0' ? "/etc/cluster" : cmd->arg;
		m->terminal = isatty(STDIN_FILENO);
		ex = run_wizard(m);
	}
	if (m != NULL) {
		conf_free(m->c);
		freezero(m, sizeof(*m));
	}
	return ex;
}
