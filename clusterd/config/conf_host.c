/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Checks the configuration against this machine's agents, secrets and disks.
 *
 * conf_host.1  Only programs named fence_* are run, and only for their
 *     metadata.  A check must not switch anything, whatever agent the file
 *     names.
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fnmatch.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <unistd.h>

#include "base/small_file.h"
#include "host/machine.h"
#include "process/metadata.h"
#include "process/proc.h"
#include "base/spelling.h"
#include "process/run.h"
#include "conf_alerts.h"
#include "conf_finding.h"
#include "conf_host.h"
#include "conf_program.h"

/* Timeout for all agents together: the daemon's start waits for this. */
#define METADATA_US UINT64_C(15000000)

enum {
	DISK_KIB = 2048
};

/* One agent's metadata, shared by the devices that use the agent. */
struct agent_info {
	struct metadata *md;
	char why[256]; /* why the agent cannot run, or "" */
	bool loaded;
};

static bool
user_exists(const struct conf_device *d)
{
	return d->user[0] == '\0' || getpwnam(d->user) != NULL;
}

/* Fetches the metadata, as the user that will run the agent. */
static void
load_metadata(const struct conf_device *d, uint64_t until, struct agent_info *t)
{
	const char *user = geteuid() == 0 && user_exists(d) ? d->user : "";
	uint64_t now = clock_boot_us();
	char path[PATH_MAX];

	t->loaded = true;
	if (run_find(d->agent, path, sizeof(path), t->why, sizeof(t->why)) &&
	    conf_agent_asked(d) && now < until)
		t->md = metadata_ask(path, user, until - now, t->why,
		    sizeof(t->why));
}

/* Options that the fence process sets itself. */
static bool
is_reserved(const char *name)
{
	static const char *const names[] = { "action", "option", "plug", "port",
		"nodename" };
	size_t i;

	for (i = 0; i < NITEMS(names); i++) {
		if (strcmp(name, names[i]) == 0)
			return true;
	}
	return false;
}

static bool
has_option(const struct conf_device *d, const struct metadata *md,
    const char *name)
{
	const char *known;
	unsigned i;

	for (i = 0; i < d->noptions; i++) {
		known = metadata_name(md, d->options[i].name);
		if (strcmp(known == NULL ? d->options[i].name : known, name) ==
		    0)
			return true;
	}
	return false;
}

/* The replacement of a deprecated option, or NULL. */
static const char *
find_replacement(const struct metadata *md, const char *name)
{
	const struct metadata_param *p;
	unsigned i;

	for (i = 0; i < md->nparams; i++) {
		p = &md->params[i];
		if (!p->deprecated && p->obsoletes != NULL &&
		    strcmp(p->obsoletes, name) == 0)
			return p->name;
	}
	return NULL;
}

static bool
is_number(const char *s)
{
	s += s[0] == '-' || s[0] == '+';
	return s[0] != '\0' && s[strspn(s, "0123456789")] == '\0';
}

static bool
is_one_of(const char *s, const char *const *words, size_t n)
{
	size_t i;

	for (i = 0; i < n; i++) {
		if (strcasecmp(s, words[i]) == 0)
			return true;
	}
	return false;
}

/* NULL if the value is valid, else a description of the expected type. */
static const char *
expected_type(const struct metadata_param *p, const char *value)
{
	static const char *const truths[] = { "1", "yes", "on", "true", "0",
		"no", "off", "false" };

	switch (p->type) {
	case PARAM_INTEGER:
		return is_number(value) ? NULL : "a number";
	case PARAM_SECOND:
		return is_number(value) ? NULL :
					  "a number of seconds, without a unit";
	case PARAM_BOOLEAN:
		return is_one_of(value, truths, NITEMS(truths)) ?
		    NULL :
		    "true or false";
	case PARAM_SELECT:
		return p->noptions == 0 ||
			is_one_of(value, (const char *const *)p->options,
			    p->noptions) ?
		    NULL :
		    "one of the words that its manual lists";
	default:
		return NULL;
	}
}

/* Suggests an option for a misspelled one, or returns NULL. */
static const char *
suggest_option(const struct metadata *md, const char *written)
{
	unsigned best = spelling_limit(written), i;
	const char *name = NULL, *newer;

	for (i = 0; i < md->nparams; i++)
		if (spelling_closer(written, md->params[i].name, &best))
			name = md->params[i].name;
	newer = name == NULL ? NULL : find_replacement(md, name);
	return newer == NULL ? name : newer;
}

static void
check_option(struct check *k, const struct conf_device *d,
    const struct metadata *md, const struct conf_option *o)
{
	const char *agent = conf_agent_name(d), *name, *needs;
	const struct metadata_param *p;

	if (is_reserved(o->name))
		return;
	begin(k, "W066", "fencing.devices.%s.options.%s", d->name, o->name);
	name = metadata_name(md, o->name);
	p = name == NULL ? NULL : metadata_param(md, name);
	if (p == NULL) {
		text(k, "%s has no option \"%s\" and may ignore it", agent,
		    o->name);
		name = suggest_option(md, o->name);
		if (name != NULL)
			fix(k,
			    "did you mean \"%s\"?  %s -o metadata  lists its "
			    "options",
			    name, agent);
		else
			fix(k, "%s -o metadata  lists its options", agent);
		end(k);
		return;
	}
	needs = o->file || o->hidden ? NULL : expected_type(p, o->value);
	if (needs != NULL) {
		text(k, "%s does not take this value of \"%s\"", agent,
		    o->name);
		fix(k, "it needs %s", needs);
		end(k);
	}
	if (!p->deprecated || strcmp(p->name, o->name) != 0)
		return;
	begin(k, "W067", "fencing.devices.%s.options.%s", d->name, o->name);
	text(k, "the option \"%s\" of %s is deprecated", o->name, agent);
	name = find_replacement(md, o->name);
	if (name != NULL)
		fix(k, "write %s", name);
	end(k);
}

/* As in the agents' library, some options make "ip" unnecessary. */
static bool
is_missing(const struct conf_device *d, const struct metadata *md,
    const struct metadata_param *p)
{
	return p->required && !p->deprecated && p->value == NULL &&
	    !is_reserved(p->name) && !has_option(d, md, p->name) &&
	    (strcmp(p->name, "ip") != 0 ||
		(!has_option(d, md, "port_as_ip") &&
		    !has_option(d, md, "managed") &&
		    !has_option(d, md, "target")));
}

static void
check_metadata(struct check *k, const struct conf_device *d,
    const struct metadata *md)
{
	const char *agent = conf_agent_name(d);
	unsigned i;

	for (i = 0; i < d->noptions; i++)
		check_option(k, d, md, &d->options[i]);
	for (i = 0; i < md->nparams; i++) {
		if (!is_missing(d, md, &md->params[i]))
			continue;
		begin(k, "W068", "fencing.devices.%s", d->name);
		text(k, "%s needs the option \"%s\": the device cannot work",
		    agent, md->params[i].name);
		fix(k, "add  %s: VALUE  to fencing.devices.%s.options",
		    md->params[i].name, d->name);
		end(k);
	}
	if (d->trusted || conf_agent_permits(d) ||
	    ((md->actions & ACTION_STATUS) != 0 &&
		strcmp(md->name, "fence_sbd") != 0))
		return;
	begin(k, "W069", "fencing.devices.%s.agent", d->name);
	text(k,
	    "%s cannot verify that a node is off, so it never counts as a "
	    "fence",
	    agent);
	fix(k,
	    "use another device; or write  trusted: true  if its reports of "
	    "success are reliable");
	end(k);
}

/* Does an earlier device use this secret file? */
static bool
file_seen(const struct conf *c, const struct conf_device *end, const char *path)
{
	const struct conf_device *d;
	unsigned i;

	for (d = c->devices; d < end; d++) {
		for (i = 0; i < d->noptions; i++) {
			if (d->options[i].file &&
			    strcmp(d->options[i].value, path) == 0)
				return true;
		}
	}
	return false;
}

/* Applies the same checks as the fence process. */
static void
check_file(struct check *k, const struct conf_device *d,
    const struct conf_option *o)
{
	struct stat st;

	if (!o->file || file_seen(k->c, d, o->value))
		return;
	begin(k, "W085", "fencing.devices.%s.options.%s", d->name, o->name);
	if (stat(o->value, &st) == -1) {
		/* Unprivileged users need no access. */
		if (errno == EACCES && geteuid() != 0)
			return;
		text(k, "cannot read the secret %s: %s", o->value,
		    strerror(errno));
		fix(k, "write the secret to it, and let only root read it");
	} else if ((st.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
		text(k,
		    "others can read or write the secret %s (mode %04o), so it "
		    "is not used",
		    o->value, (unsigned)(st.st_mode & 07777));
		fix(k, "chmod 600 %s", o->value);
	} else if (!S_ISREG(st.st_mode) || st.st_size == 0) {
		text(k, "there is no secret in %s", o->value);
		fix(k, "write the secret to its first line");
	} else {
		return;
	}
	end(k);
}

static void
check_device(struct check *k, const struct conf_device *d,
    const struct agent_info *t)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++)
		check_file(k, d, &d->options[i]);
	if (!user_exists(d)) {
		begin(k, "W065", "fencing.devices.%s.user", d->name);
		text(k,
		    "this machine cannot fence with %s: there is no user %s",
		    d->name, d->user);
		fix(k, "useradd --system %s", d->user);
		end(k);
		return;
	}
	if (t->md != NULL) {
		check_metadata(k, d, t->md);
		return;
	}
	if (t->why[0] == '\0')
		return;
	begin(k, "W065", "fencing.devices.%s.agent", d->name);
	text(k, "this machine cannot fence with %s: %s", d->name, t->why);
	fix(k,
	    "it must be an executable owned by root, as in the package "
	    "fence-agents; until then other nodes have to fence");
	end(k);
}

/* The size in KiB, or 0 if unknown.  Avoids open(), which may hang. */
static unsigned long long
disk_size(const char *path)
{
	char name[64], text[32];
	struct stat st;

	if (stat(path, &st) == -1)
		return 0;
	if (S_ISREG(st.st_mode))
		return (unsigned long long)st.st_size / 1024;
	snprintf(name, sizeof(name), "/sys/dev/block/%u:%u/size",
	    major(st.st_rdev), minor(st.st_rdev));
	if (!S_ISBLK(st.st_mode) ||
	    small_file_text(name, text, sizeof(text)) == -1)
		return 0;
	return strtoull(text, NULL, 10) / 2;
}

/*
 * Fence requests are stored after the vote area, even on a disk without votes.
 */
static void
check_disk(struct check *k, const struct conf_device *d, const char *path)
{
	unsigned long long size = disk_size(path);

	if (size == 0 || size >= DISK_KIB)
		return;
	begin(k, "W077", "fencing.devices.%s.driver", d->name);
	text(k,
	    "driver: disk needs disks of %d KiB, and %s has %llu: no node can "
	    "be fenced through it",
	    DISK_KIB, path, size);
	fix(k,
	    "use a larger disk or partition, and prepare it: clusterd -q "
	    "replace %s",
	    path);
	end(k);
}

static void
check_disks(struct check *k, const struct conf_device *d)
{
	const char *paths[CONF_FENCE_DISKS];
	unsigned i, n = conf_fence_disks(k->c, paths);

	for (i = 0; i < n; i++)
		check_disk(k, d, paths[i]);
}

/* The daemon does not start if a configured group is missing. */
static void
check_group(struct check *k, const char *key, const char *name)
{
	if (name[0] == '\0' || getgrnam(name) != NULL)
		return;
	begin(k, "W102", "control.%s", key);
	text(k, "clusterd cannot start here: there is no group %s", name);
	fix(k, "groupadd --system %s", name);
	end(k);
}

/* The kernel assigns these names in the order in which it finds the disks. */
static void
check_volume(struct check *k, const struct conf_fs *fs)
{
	static const char *const unstable[] = { "/dev/sd[a-z]*",
		"/dev/vd[a-z]*", "/dev/xvd[a-z]*", "/dev/nvme[0-9]*",
		"/dev/dm-[0-9]*" };

	for (size_t i = 0; i < NITEMS(unstable); i++) {
		if (fnmatch(unstable[i], fs->device, FNM_PATHNAME) != 0)
			continue;
		begin(k, "W107", "filesystems.%s.device", fs->name);
		text(k,
		    "%s can be another disk after a boot, or on another node",
		    fs->device);
		fix(k,
		    "write a link of /dev/disk/by-id, or UUID= with the value "
		    "that  gfs info %s  shows",
		    fs->device);
		end(k);
	}
}

bool
conf_host_provider(const struct conf_provider *p, char path[PATH_MAX],
    char *why, size_t size)
{
	char program[64];

	if (p->kind == PROVIDER_RUN)
		return run_find(p->args[0], path, PATH_MAX, why, size);
	(void)snprintf(program, sizeof(program), "clusterd-provider-%s",
	    conf_provider_name(p));
	if (proc_beside(program, path))
		return true;
	(void)snprintf(why, size, "%.200s is not installed", path);
	return false;
}

static void
check_provider(struct check *k)
{
	const struct conf_provider *p = &k->c->provider;
	char path[PATH_MAX], why[256];

	if (p->kind == PROVIDER_NONE ||
	    conf_host_provider(p, path, why, sizeof(why)))
		return;
	begin(k, "W045", "membership.provider");
	text(k, "this machine cannot run the provider: %s", why);
	if (p->kind == PROVIDER_RUN)
		fix(k, "it must be an executable that only root can write");
	else if (p->kind == PROVIDER_COROSYNC)
		fix(k,
		    "install libcmap-dev and libquorum-dev (with dnf, corosynclib-devel), then build and install clusterd again");
	else
		fix(k,
		    "build clusterd on a machine that has the headers of %s: "
		    "see clusterd-interfaces(7)",
		    conf_provider_name(p));
	end(k);
}

static bool
is_on_volume(const struct conf *c, const char *path)
{
	for (unsigned i = 0; i < c->nfs; i++) {
		const size_t len = strlen(c->fs[i].mount);

		if (strncmp(path, c->fs[i].mount, len) == 0 && path[len] == '/')
			return true;
	}
	return false;
}

/* The daemon's start runs this, so it must not wait for a volume. */
static void
check_program(struct check *k, const struct conf_service *s, const char *key,
    const char *path)
{
	char why[200];

	if (path[0] == '\0' || is_on_volume(k->c, path) ||
	    conf_judge_program(path, s->check_user, why, sizeof(why)) !=
		PROGRAM_UNTRUSTED)
		return;
	begin(k, "W125", "services.%s.%s", s->name, key);
	text(k, "this machine does not run %s: %s", path, why);
	fix(k,
	    "let only root change that file, or name its owner in check_user");
	end(k);
}

static void
check_service_user(struct check *k, const struct conf_service *s)
{
	if (s->check_user[0] == '\0' || getpwnam(s->check_user) != NULL)
		return;
	begin(k, "W133", "services.%s.check_user", s->name);
	text(k, "this machine has no user %s, so it cannot run check or ready",
	    s->check_user);
	fix(k, "correct the name, or create that user on each node");
	end(k);
}

static void
check_mailer(struct check *k)
{
	const char *path = conf_find_mailer(&k->c->alerts);
	const bool mail = k->c->alerts.nmail > 0;
	char why[200];

	if (path == NULL ||
	    conf_judge_program(path, "", why, sizeof(why)) == PROGRAM_TRUSTED)
		return;
	begin(k, mail ? "W127" : "W128", "alerts.%s", mail ? "mail" : "run");
	text(k, "this machine cannot send alerts with %s: %s", path, why);
	fix(k, "%s",
	    mail ? "install a mail server, such as postfix, exim or msmtp-mta" :
		   "install the program, and let only root change it");
	end(k);
}

/* until is the deadline for running agents. */
static void
check_host(const struct conf *c, uint64_t until,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	struct agent_info *agent_info =
	    calloc(c->ndevices + 1, sizeof(*agent_info));
	const struct conf_device *d;
	unsigned i, j;

	for (i = 0; agent_info != NULL && i < c->ndevices; i++) {
		d = &c->devices[i];
		if (d->driver == DRIVER_DISK) {
			check_disks(&k, d);
			continue;
		}
		if (d->driver != DRIVER_AGENT)
			continue;
		for (j = 0; strcmp(c->devices[j].agent, d->agent) != 0; j++)
			;
		if (!agent_info[j].loaded)
			load_metadata(d, until, &agent_info[j]);
		check_device(&k, d, &agent_info[j]);
	}
	for (i = 0; agent_info != NULL && i < c->ndevices; i++)
		metadata_free(agent_info[i].md);
	free(agent_info);
	check_group(&k, "admin_group", c->admin_group);
	check_group(&k, "observer_group", c->observer_group);
	check_provider(&k);
	check_mailer(&k);
	for (i = 0; i < c->nfs; i++)
		check_volume(&k, &c->fs[i]);
	for (i = 0; i < c->nservices; i++) {
		check_service_user(&k, &c->services[i]);
		check_program(&k, &c->services[i], "check",
		    c->services[i].args[0]);
		check_program(&k, &c->services[i], "ready",
		    c->services[i].ready[0]);
	}
	conf_corosync(&k, "/etc/corosync/corosync.conf");
}

void
conf_host(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	check_host(c, clock_boot_us() + METADATA_US, report, arg);
}

void
conf_host_files(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	check_host(c, 0, report, arg);
}

/*
 * A live migration or snapshot pauses the whole machine, which peers cannot
 * distinguish from a crash.  There is no warning if failure_timeout is at least
 * that of the wan profile.
 */
void
conf_host_node(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	struct conf wan = { .nnodes = 0 };

	conf_profile(&wan, DETECT_WAN);
	if (c->failure_timeout_us >= wan.failure_timeout_us ||
	    !machine_is_virtual(""))
		return;
	begin(&k, "W103", "membership.failure_timeout");
	text(&k,
	    "this machine is virtual: if it is paused for %u ms, as a live "
	    "migration or a snapshot may do, the other nodes declare it lost%s",
	    ms(c->failure_timeout_us),
	    c->fence_manual ? ", and wait for an operator" : " and fence it");
	fix(&k,
	    "write  membership: {detect: wan}, which tolerates up to %u ms, or "
	    "avoid both while clusterd runs",
	    ms(wan.failure_timeout_us - wan.heartbeat_us));
	end(&k);
}
