/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-reserve(8).  Without arguments it is the agent of driver:
 * reservation, and reads the request of fence/job_reserve.c.
 */

#include <sys/file.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/usage.h"
#include "config/conf_key.h"
#include "config/conf_reservation.h"
#include "host/volume_id.h"
#include "reserve.h"

enum {
	BLOCK = 4096,
	WRITE_REFUSED = 2,
	PROBE_FOREIGN = 3
};

#define RUN_DIR "/run" /* a reboot empties it */

static struct disk disks[CONF_FS_MAX];

static const char synopsis[] =
    "usage: clusterd-reserve probe | register | reserve | write | clear "
    "cluster id disk\n"
    "       clusterd-reserve remove cluster id disk victim [lio]\n";

static NORETURN void
usage(void)
{
	(void)fputs(synopsis, stderr);
	exit(EX_USAGE);
}

/* Prints the cause of any other status than 0, and returns the status. */
static int
report(int status)
{
	if (status != 0 && disk_error[0] != '\0')
		(void)fprintf(stderr, "%s\n", disk_error);
	return status;
}

static uint64_t
parse_key(const char *cluster, const char *id)
{
	uint16_t node = (uint16_t)strtonum(id, 1, UINT16_MAX, NULL);

	if (node == 0 || cluster[0] == '\0')
		usage();
	return conf_key_generate(cluster, node);
}

static void
print_assumption(unsigned ndisks)
{
	const unsigned wait = preempt_get_lio_wait(disks, ndisks);

	if (wait > 0)
		(void)fprintf(stderr, RESERVE_ASSUMPTION "\n", wait);
}

static void
track_registrations(uint64_t key)
{
	if (outcome_track(RUN_DIR, key))
		return;
	(void)fprintf(stderr,
	    "no key is registered, because no file can be created in " RUN_DIR
	    ": %s: be root, and check df " RUN_DIR "\n",
	    strerror(errno));
	exit(1);
}

/* The agent. */

struct request {
	char action[16], cluster[CONF_NAME_MAX + 1], statedir[PATH_MAX];
	uint64_t key, target, deadline;
	unsigned ndisks, delay, wait;
	bool nodes[UINT16_MAX + 1]; /* by id */
	bool has_nodes, lio, complete;
};

/*
 * A check is frequent, so it reads no block, and skips a bad disk.  The search
 * for a tag does read, and can hang despite a kill, so checks take turns in it.
 */
static void
open_for_check(struct disk *d, const char *device)
{
	const int fd = volume_is_tag(device) ?
	    open(RUN_DIR "/clusterd.check", O_RDONLY | O_CREAT | O_NOFOLLOW,
		0600) :
	    -1;

	if (fd != -1)
		(void)flock(fd, LOCK_EX);
	/* Each command would leave a process until the array returns. */
	if (!disk_open(d, device, NULL) || disk_is_down(d->kernel_name))
		d->npaths = 0;
	if (fd != -1)
		close(fd);
}

/* The value is "NAME DEVICE". */
static void
add_disk(struct request *r, char *value, bool registered)
{
	struct disk *d = &disks[r->ndisks];
	const char *name = strsep(&value, " ");
	char table[128];

	if (value == NULL || r->ndisks++ == NITEMS(disks))
		usage();
	(void)snprintf(d->name, sizeof(d->name), "volume %s", name);
	(void)snprintf(table, sizeof(table), "%s:%s", r->cluster, name);
	d->registered = registered;
	if (d == disks && strcmp(r->action, "register") == 0)
		track_registrations(r->key);
	if (strcmp(r->action, "check") == 0)
		open_for_check(d, value);
	else if (!disk_open(d, value, table))
		exit(report(1));
}

/* The value is "ID,ID...". */
static void
add_nodes(struct request *r, char *value)
{
	const char *id;

	while ((id = strsep(&value, ",")) != NULL)
		r->nodes[KEY_NODE(parse_key(r->cluster, id))] = true;
	r->has_nodes = true;
}

static void
add_user(const struct request *r, const char *id)
{
	struct disk *d = &disks[MAX(r->ndisks, 1) - 1];

	if (d->nusers == NITEMS(d->users))
		usage();
	d->users[d->nusers++] = parse_key(r->cluster, id);
}

static unsigned
parse_number(const char *value, unsigned most)
{
	const char *error;
	const unsigned number = (unsigned)strtonum(value, 0, most, &error);

	if (error != NULL)
		usage();
	return number;
}

/* The value is the deadline.  A daemon before 0.7.0 sends none. */
static void
end_request(struct request *r, const char *value)
{
	const char *error = NULL;

	if (value[0] != '\0')
		r->deadline = (uint64_t)strtonum(value, 0, LLONG_MAX, &error);
	r->complete = error == NULL;
}

static void
read_request(struct request *r)
{
	char line[PATH_MAX + 16];

	while (fgets(line, sizeof(line), stdin) != NULL) {
		char *value = line;
		const char *name;

		line[strcspn(line, "\n")] = '\0';
		name = strsep(&value, "=");
		if (value == NULL)
			usage();
		if (strcmp(name, "action") == 0)
			strlcpy(r->action, value, sizeof(r->action));
		else if (strcmp(name, "cluster") == 0)
			strlcpy(r->cluster, value, sizeof(r->cluster));
		else if (strcmp(name, "statedir") == 0)
			strlcpy(r->statedir, value, sizeof(r->statedir));
		else if (strcmp(name, "self") == 0)
			r->key = parse_key(r->cluster, value);
		else if (strcmp(name, "target") == 0)
			r->target = parse_key(r->cluster, value);
		else if (strcmp(name, "delay") == 0)
			r->delay = parse_number(value, 3600);
		else if (strcmp(name, "wait") == 0)
			r->wait = parse_number(value, 3600);
		else if (strcmp(name, "lio") == 0)
			r->lio = parse_number(value, 1) == 1;
		else if (strcmp(name, "nodes") == 0)
			add_nodes(r, value);
		else if (strcmp(name, "disk") == 0)
			add_disk(r, value, false);
		else if (strcmp(name, "registered") == 0)
			add_disk(r, value, true);
		else if (strcmp(name, "user") == 0)
			add_user(r, value);
		else if (strcmp(name, "end") == 0)
			end_request(r, value);
		else
			usage();
	}
}

/*
 * A command of a run that was killed may still reach the disk, and must not
 * follow a later run.  The lock lasts until that run and its tools have exited.
 * Returns the state directory.
 */
static int
exclude_earlier_runs(const struct request *r)
{
	int dir = open(r->statedir, O_RDONLY | O_DIRECTORY);
	int fd = dir == -1 ?
	    -1 :
	    openat(dir, "reserve.lock", O_RDONLY | O_CREAT | O_NOFOLLOW, 0600);

	if (fd == -1 || flock(fd, LOCK_EX | LOCK_NB) == -1) {
		(void)fprintf(stderr, "%s: %s\n", r->statedir,
		    errno == EWOULDBLOCK ?
			"an earlier run still waits for a disk: restore its paths" :
			strerror(errno));
		exit(1);
	}
	return dir;
}

/*
 * A host that shares its initiator must not retry: after the other node's
 * fence, its registration would succeed, and let that node write again.
 */
static bool
run_exclusively(const struct request *r,
    bool (*run)(struct disk *, unsigned, uint64_t))
{
	static const char marker[] = "shared-initiator";
	int dir = exclude_earlier_runs(r);

	if (faccessat(dir, marker, F_OK, 0) == 0) {
		(void)fprintf(stderr,
		    "another node has this host's initiator name or host id: "
		    "change it, then remove %s/%s\n",
		    r->statedir, marker);
		return false;
	}
	if (run(disks, r->ndisks, r->key))
		return true;
	for (unsigned i = 0; i < r->ndisks; i++)
		if (disks[i].shared)
			(void)mknodat(dir, marker, S_IFREG | 0600, 0);
	return false;
}

static int
serve_request(void)
{
	struct request r = { .ndisks = 0 };
	enum proof_result result;

	read_request(&r);
	/* A request that was cut short may lack a disk. */
	if (!r.complete || r.key == 0 || r.target == 0)
		usage();
	for (unsigned i = 0; i < r.ndisks; i++) {
		preempt_configure(&disks[i], r.wait, r.lio);
		disks[i].deadline = r.deadline;
	}
	if (strcmp(r.action, "on") == 0) {
		/* Only now: a read that hangs above must delay no mount. */
		track_registrations(r.key);
		return !run_exclusively(&r, keys_unfence);
	}
	if (strcmp(r.action, "check") == 0)
		return (int)repair_check(disks, r.ndisks, r.key);
	if (strcmp(r.action, "prepare") == 0)
		return !run_exclusively(&r, repair_prepare);
	if (strcmp(r.action, "register") == 0)
		return !run_exclusively(&r, repair_register);
	if (strcmp(r.action, "reserve") == 0)
		return !run_exclusively(&r, repair_reserve);
	if (strcmp(r.action, "settle") == 0)
		return outcome_track(RUN_DIR, r.key) ? (int)outcome_judge() : 1;
	if (strcmp(r.action, "prove") == 0) {
		result = proof_run(disks, r.ndisks, r.key, r.target,
		    r.has_nodes ? r.nodes : NULL);
		if (result == PROOF_PASSED)
			print_assumption(r.ndisks);
		return (int)result;
	}
	/* A daemon of 0.3.0 asks only whether the target has a key. */
	if (strcmp(r.action, "status") == 0) {
		result = proof_run(disks, r.ndisks, r.key, r.target, NULL);
		return result < PROOF_UNSAFE ? (int)result : 0;
	}
	if (strcmp(r.action, "probe") == 0) {
		while (r.ndisks > 0 &&
		    keys_probe(&disks[r.ndisks - 1], ASK_KEYS, r.key))
			r.ndisks--;
		return r.ndisks > 0;
	}
	if (strcmp(r.action, "off") != 0 || r.target == r.key)
		usage();
	(void)exclude_earlier_runs(&r);
	(void)sleep(r.delay);
	if (preempt_fence(disks, r.ndisks, r.key, r.target))
		return 0;
	/* The daemon must learn that it may have lost the race (proof.2). */
	for (struct disk *d = disks; d < disks + r.ndisks; d++)
		if (path_next(d, NULL) != NULL &&
		    survey_find_key(d, r.key) == NULL)
			return PROOF_NO_KEY;
	return 1;
}

/* The commands. */

static int
probe_disk(struct disk *d, uint64_t key)
{
	static const char *const types[] = { "none", "registrants-only",
		"all-registrants", "other" };
	const char *kind = d->paths->nsid != 0 ? "nvme" : "scsi";
	const struct path *p;

	if (!keys_probe(d, ASK_FEATURES, key) || !proof_check_abort(d))
		return d->foreign ? PROBE_FOREIGN : 1;
	if (!proof_check_persistence(d))
		(void)fprintf(stderr, "%s\n", disk_error);
	print_assumption(1);
	p = path_next(d, NULL);
	printf("%s type=%s keys=", d->map ? "multipath" : kind, types[p->type]);
	for (unsigned i = 0; i < p->nkeys; i++)
		printf("%s%" PRIx64, i > 0 ? "," : "", p->keys[i]);
	printf("\n");
	return fflush(stdout) != 0;
}

/* GFS2 does not use the first 64 KiB. */
static int
rewrite_block(const struct disk *d)
{
	_Alignas(BLOCK) char block[BLOCK];
	int fd = open(d->path, O_RDWR | O_DIRECT);

	if (fd != -1 && pread(fd, block, BLOCK, 0) == BLOCK) {
		if (pwrite(fd, block, BLOCK, 0) == BLOCK)
			return 0;
		if (errno == EBADE)
			return WRITE_REFUSED;
	}
	return !disk_fail(d, "%s: check the disk's paths and dmesg",
	    strerror(errno));
}

int
main(int argc, char **argv)
{
	static const char *const verbs[] = { "probe", "register", "reserve",
		"write", "clear", "remove" };
	enum {
		PROBE,
		REGISTER,
		RESERVE,
		WRITE,
		CLEAR,
		REMOVE
	};
	const bool lio = argc == 7 && strcmp(argv[6], "lio") == 0;
	struct disk *d = disks;
	uint64_t key, victim;
	size_t verb = 0;

	if (argc == 1 && !isatty(STDIN_FILENO))
		return report(serve_request());
	handle_version("clusterd-reserve", argc, argv);
	handle_help(synopsis, "clusterd-reserve", argc, argv);
	while (argc > 1 && verb < NITEMS(verbs) &&
	    strcmp(argv[1], verbs[verb]) != 0)
		verb++;
	if (verb == NITEMS(verbs) || argc != (verb == REMOVE ? 6 + lio : 5))
		usage();
	key = parse_key(argv[2], argv[3]);
	victim = verb == REMOVE ? parse_key(argv[2], argv[5]) : 0;
	if (victim == key)
		usage();
	if (verb == REGISTER)
		track_registrations(key);
	strlcpy(d->name, argv[4], sizeof(d->name));
	if (!disk_open(d, argv[4], NULL))
		return report(1);
	preempt_configure(d, 0, lio);
	switch (verb) {
	case PROBE:
		return report(probe_disk(d, key));
	case REGISTER:
		return report(!keys_register(d, key));
	case RESERVE:
		return report(!keys_reserve(d, key));
	case WRITE:
		return report(rewrite_block(d));
	case CLEAR:
		return report(!keys_clear(d, key));
	default:
		return report(!preempt_remove(d, key, victim));
	}
}
