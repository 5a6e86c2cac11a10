/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mount.gfs: one mounted volume.  Three processes: the command, which waits
 * until the mount is live and reports; the keeper, which stays root, waits,
 * passes on that it is told to end, answers for fuse_syscall.c, and on a shared
 * volume keeps a prober running (mount_prober.c); and the worker, which mounts,
 * drops root and serves, with a teller (fuse_notify.c) beside it.
 *
 * However the worker ends, the dead mount point stays: programs get an error
 * instead of writing into the empty directory below.  umount(8) removes it, and
 * the next mount.gfs on that directory takes its place.
 */

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/sanitize.h"
#include "host/fuse_abort.h"
#include "host/procfs.h"
#include "base/log.h"
#include "base/usage.h"
#include "host/volume_id.h"
#include "process/std_fds.h"
#include "libgfs/common/fs.h"
#include "libgfs/env/dev.h"
#include "libgfs/glock/glock.h"
#include "libgfs/journal/held.h"
#include "libgfs/volume/shutdown.h"
#include "libgfs/fuse/fuse_caller.h"
#include "libgfs/fuse/fuse_listed.h"
#include "libgfs/fuse/fuse_nfs.h"
#include "libgfs/fuse/fuse_pages.h"
#include "libgfs/fuse/fuse_probe.h"
#include "libgfs/fuse/fuse_syscall.h"
#include "libgfs/lm/lock_cluster.h"
#include "mount_attach.h"
#include "libgfs/env/env_host.h"
#include "mount_cached.h"
#include "mount_claim.h"
#include "mount_locked.h"
#include "mount_gfs.h"
#include "mount_source.h"
#include "mount_sync.h"
#include "mount_tab.h"
#include "mount_opts.h"
#include "volume_name.h"
#include "mount_users.h"
#include "libgfs/env/aio_queue.h"
#include "libgfs/format/layout.h"
#include "libgfs/common/stats.h"
#include "libgfs/volume/in_memory.h"
#include "libgfs/tools/guard.h"

/* Exit codes of mount(8). */
enum {
	EX_USAGE_MOUNT = 1,
	EX_SYSTEM_MOUNT = 2,
	EX_FAIL = 32,
	/* Between our processes. */
	EX_DIRTY = 100, /* a journal must be replayed first */
	EX_REFUSED	/* the array or the guard has refused that replay */
};
enum {
	IO_THREADS = 4,
	POLL_US = 100,
	TELL_US = 1000000,
	TEND_S = 10,	   /* how often the log is looked after */
	PATIENCE_MS = 5000 /* then the command says that it waits */
};

/* The sockets between the worker and the keeper of a shared volume. */
enum link {
	LINK_SYSCALL,
	LINK_PROBER,
	LINK_DEPOSIT,
	LINKS
};

struct worker {
	const struct mount_opts *o;
	const struct gfs_mount *gm;
	const struct hold *hold;
	struct event_base *base;
	struct env *env;
	struct gfs *fs;
	struct fuse_host host;
	int fuse;	     /* mount_channel() */
	const int *links;    /* by enum link */
	dev_t dev;	     /* of the mount */
	FILE *table;	     /* mountinfo, opened before chroot(2) */
	int status;	     /* pipe to the command, -1: told already */
	struct event *asker; /* ... and whether it still waits */
	const char *source;  /* in the mount table */
	int exitcode;
	bool clustered;
	bool displaced; /* the mount is covered, or has moved */
	bool withdrawn; /* said in the log */
};

/* The worker's report: exit code and a sentence ("": the mount is live). */
static void
report(struct worker *w, int code, const char *text)
{
	char msg[512];
	int n;

	if (w->status == -1)
		return;
	n = snprintf(msg, sizeof(msg), "%c%s", (char)code, text);
	if (write(w->status, msg, (size_t)MIN(n, (int)sizeof(msg) - 1)) == -1) {
		log_warn("%s: the mount command has exited", w->o->dir);
		if (w->host.env != NULL)
			fuse_host_end(&w->host);
	}
	if (w->asker != NULL)
		event_free(w->asker);
	w->asker = NULL;
	close(w->status);
	w->status = -1;
}

/* For clusterd and umount.gfs.  The file system logs each change. */
static void
publish_writes(const struct worker *w)
{
	uint8_t now = (uint8_t)shutdown_judge_writes(w->fs), was = 0;

	if (pread(w->hold->fd, &was, 1, HOLD_WRITES_AT) != -1 && was != now)
		(void)!pwrite(w->hold->fd, &now, 1, HOLD_WRITES_AT);
}

static void
gfs_line(void *arg, const char *line)
{
	struct worker *w = arg;

	if (w->fs != NULL)
		publish_writes(w);
	log_info("%s: %s", w->o->dir, line);
	if (w->fs == NULL || w->withdrawn || !gfs_withdrawn(w->fs, NULL))
		return;
	w->withdrawn = true;
	hold_ends(w->hold, gfs_end_cause(w->fs));
	/*
	 * Others wait for our locks and can replay our journal only when we
	 * are gone.  Alone on the volume the mount stays and refuses.
	 */
	if (w->clustered) {
		w->exitcode = EX_FAIL;
		event_base_loopbreak(w->base);
	} else if (w->host.env != NULL)
		fuse_pages_withdrawn(&w->host);
}

static int
open_device(const struct mount_opts *o, char *why, size_t len)
{
	int flags = (o->readonly ? O_RDONLY : O_RDWR) | O_CLOEXEC;
	struct stat st;
	int fd;

	fd = open(o->device, flags | O_DIRECT);
	/* A plain file on a file system that has no O_DIRECT. */
	if (fd == -1 && errno == EINVAL && stat(o->device, &st) == 0 &&
	    S_ISREG(st.st_mode))
		fd = open(o->device, flags);
	if (fd == -1)
		snprintf(why, len, "%s: %s%s", o->device, strerror(errno),
		    errno != EROFS && errno != EACCES ?
			"" :
			o->replay ?
			", so its dirty journal cannot be replayed" :
			" (to only read it, mount it with -o ro)");
	return fd;
}

/* The lock protocol in the superblock; its other errors are sb.c's. */
static bool
volume_proto(int fd, char *proto, size_t protolen, char *why, size_t whylen)
{
	struct sb sb;
	uint8_t *buf;
	ssize_t n;
	bool ok = true;

	buf = dev_alloc(DEV_ALIGN);
	if (buf == NULL) {
		snprintf(why, whylen, "out of memory");
		return false;
	}
	n = pread(fd, buf, DEV_ALIGN, OD_SB_OFFSET);
	proto[0] = '\0';
	if (n > 0 && sb_decode(&sb, buf, (size_t)n) == OD_OK)
		strlcpy(proto, sb.lockproto, protolen);
	dev_free(buf);
	if (strncmp(proto, "fsck_", 5) == 0) {
		snprintf(why, whylen, SB_MARKED_TEXT);
		ok = false;
	}
	return ok;
}

/* The option goes before the superblock; a contradiction is refused. */
static bool
choose_proto(struct mount_opts *o, char *proto, size_t len)
{
	/* A replay on the device would end the mounts of a running cluster. */
	if (o->readonly && strcmp(o->lockproto, "lock_nolock") == 0 &&
	    strcmp(proto, "lock_nolock") != 0)
		o->spectator = true;
	if (o->lockproto[0] != '\0') {
		strlcpy(proto, o->lockproto, len);
		return true;
	}
	if (o->socket[0] == '\0' || strcmp(proto, "lock_nolock") != 0)
		return true;
	warnx("%s is a local volume (lock_nolock): mount it without socket=, "
	      "or, while it is mounted nowhere, share it: gfs tune -o "
	      "lockproto=lock_dlm -o locktable=CLUSTER:NAME %s",
	    o->device, o->device);
	return false;
}

/*
 * The last process of a mount namespace unmounts before it closes its files.
 * With a FUSE channel among them, it would wait forever for a reply to DESTROY.
 * This descriptor stays open, and delays the unmount until all are closed.
 */
static void
hold_namespace(const struct mount_opts *o)
{
	if (o->fuseblk)
		(void)open("/proc/self/ns/mnt", O_RDONLY | O_CLOEXEC);
}

static bool
guard_teller(void *arg)
{
	const struct worker *w = arg;

	hold_namespace(w->o);
	/* fuse_abort_killed() recognizes the teller by this descriptor. */
	(void)open(w->hold->path, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	return mount_privdrop(w->o, w->host.proc, false);
}

static void
teller_lost(void *arg)
{
	struct worker *w = arg;

	if (!w->host.ended)
		gfs_abort(w->fs, "its process " NOTIFIER_NAME " has ended");
}

/* The last close of a mount can wait for replies, which this thread sends. */
static int
discard(const struct worker *w, int mount)
{
	fuse_abort(w->dev, w->fuse);
	close(mount);
	return -1;
}

static int
attach(struct worker *w, int mount, char *why, size_t len)
{
	int error;

	if (w->o->fuseblk && w->host.minor < SYNCS_FUSEBLK) {
		snprintf(why, len,
		    "option syncfs=fuseblk needs Linux 6.18: "
		    "omit the option, and use gfs sync");
		return discard(w, mount);
	}
	if (mount_attach(mount, w->o, why, len) == -1)
		return discard(w, mount);
	close(mount);
	w->table = procfs_open(0, "mountinfo");
	if (!w->o->readonly && !w->o->fuseblk &&
	    (error = mount_catch_sync(&w->host)) != 0)
		log_info("%s: sync(2) has no effect on this volume, because "
			 "no loop device can be used (%s): use gfs sync",
		    w->o->dir, strerror(error));
	return 0;
}

/* Makes the file system, and lets the kernel and us agree about it. */
static int
begin(struct worker *w, char *why, size_t len)
{
	char source[32];
	int mount, error;

	if (w->fuse == -1)
		w->fuse = mount_channel(why, len);
	if (w->fuse == -1)
		return -1;
	w->source = w->o->device;
	if (w->clustered)
		w->source =
		    source_choose(w->o, w->fs->table, inspect_has_searched());
	mount = mount_make(w->o, w->source, w->fuse, why, len);
	if (mount == -1)
		return -1;
	w->dev = users_device(mount, "");
	/* To libfuse: it is mounted already. */
	snprintf(source, sizeof(source), "/dev/fd/%d", w->fuse);
	error = fuse_host_start(&w->host, w->env, w->base, w->fs, source,
	    "max_read=1048576", !w->clustered,
	    w->clustered && !w->o->localflocks);
	if (w->clustered)
		w->host.locked = locked_new(w->hold, w->dev, w->o->dir);
	w->host.no_names = w->o->no_names;
	w->host.caches_reads = w->o->caches_reads;
	w->host.caches_writes = w->o->caches_writes;
	w->host.background = w->o->background;
	w->host.has_spool = w->o->spool;
	w->host.no_syncfs = w->o->no_syncfs;
	if (error == 0)
		error = notifier_start(&w->host.teller, w->env, w->base,
		    w->fuse, w->host.proc, guard_teller, teller_lost, w);
	if (error == 0 && w->links[LINK_SYSCALL] != -1)
		error = notifier_attach(&w->host.parent, w->env, w->base,
		    w->links[LINK_SYSCALL]);
	if (error == 0 && w->clustered && w->o->caches_reads)
		error = socket_deposit(w->fs, w->links[LINK_DEPOSIT]);
	if (error == 0)
		error = fuse_pages_guard(&w->host);
	if (error == 0 && w->clustered)
		error = probe_start(&w->host, w->links[LINK_PROBER], w->dev);
	else if (w->links[LINK_PROBER] != -1)
		close(w->links[LINK_PROBER]);
	if (error != 0) {
		snprintf(why, len, "serving it: %s", strerror(error));
		return discard(w, mount);
	}
	while (!w->host.live && !w->host.ended)
		env_wait(w->env, &w->host.wq, UINT64_MAX);
	if (w->host.no_mmap)
		log_info("%s: mmap(2) with MAP_SHARED fails on this volume, "
			 "because the kernel's FUSE does not offer it; "
			 "programs that need it require Linux 6.6 or later",
		    w->o->dir);
	if (!w->host.ended)
		return attach(w, mount, why, len);
	snprintf(why, len, "asked to stop before it was mounted");
	return discard(w, mount);
}

/* The oldest call that does not wait for another program's lock. */
static void
tell_oldest(struct worker *w, uint64_t owed)
{
	const struct fuse_waiting *call;
	const struct fnode *n;

	TAILQ_FOREACH(call, &w->host.waits.all, entry) {
		if (call->for_program)
			continue;
		n = fnode_of(&w->host, call->caller->node);
		gfs_call_waits(w->fs, call->fiber,
		    n != NULL && n->ip != NULL ? gfs_ino(n->ip) : 0,
		    call->caller->task, env_now(w->env) - call->since, owed);
		return;
	}
}

/* A regular look at the directory itself could make an unmount fail. */
static void
note_displacement(struct worker *w)
{
	struct procfs_mount m = { .table = w->table };
	bool listed = false, on_top = false;

	if (m.table == NULL ||
	    poll(&(struct pollfd){ fileno(m.table), POLLPRI, 0 }, 1, 0) != 1)
		return;
	/* procfs_next_mount() would close the table at its end. */
	while (ungetc(getc(m.table), m.table) != EOF && procfs_next_mount(&m)) {
		listed |= m.dev == w->dev;
		if (strcmp(m.dir, w->o->dir) == 0)
			on_top = m.dev == w->dev;
	}
	free(m.line);
	if ((w->table = m.table) != NULL)
		rewind(w->table);
	w->displaced = listed && !on_top;
}

/* clusterd shows it. */
static void
tell(struct worker *w)
{
	uint64_t longest, owed = env_host_owed(w->env);
	unsigned n = fuse_waits_long(&w->host.waits, &longest);
	const char *limit = queueing_get_limit();

	/* Also after a mere read: this mount could never replay a journal. */
	if (env_host_lost_disk(w->env))
		gfs_disk_failed(w->fs, "use the device", ENOMEDIUM);
	if (limit[0] != '\0')
		fault_report(w->fs, LM_UNQUEUED, 0, "%s", limit);
	note_displacement(w);
	probe_watch(&w->host, w->displaced);
	statfs_watch(w->fs);
	gfs_regain_locks(w->fs);
	/* A lock that a lost node masters returns only after the fence. */
	if (!lm_has_lost_member(w->fs->lm)) {
		gfs_release_idle(w->fs);
		fuse_locks_probe_waiters(&w->host);
	}
	tell_oldest(w, owed);
	fuse_load_report(&w->host, w->o->dir);
	gfs_tell(w->fs, w->source, n, longest, owed);
	if (w->o->disk_us != 0 && owed >= w->o->disk_us)
		gfs_give_up(w->fs, w->o->device, w->o->disk_us);
}

/*
 * To the server an abort by umount -f looks like an unmount: reads fail with
 * ENODEV, with or without FUSE_ABORT_ERROR.  Only the mount table differs.
 */
static bool
confirm_unmount(const struct worker *w)
{
	struct procfs_mount m = { .table = w->table };
	bool found = false;

	for (errno = 0; w->table != NULL && procfs_next_mount(&m); errno = 0)
		found |= m.volume != 0 && m.dev == w->dev &&
		    strcmp(m.dir, w->o->dir) == 0;
	if (found)
		log_warnx("%s: the kernel has aborted the connection, as after "
			  "umount -f of a bind mount: the volume must be "
			  "mounted again",
		    w->o->dir);
	else if (w->table == NULL || errno != 0)
		log_warnx("%s: the connection has ended, perhaps by an abort, "
			  "and /proc/self/mountinfo is unreadable: mount the "
			  "volume again unless it was unmounted",
		    w->o->dir);
	else
		return true;
	return false;
}

static int
serve(struct worker *w, const char *warning)
{
	uint64_t next = w->clustered ? 0 : UINT64_MAX;
	char why[512];
	int code = 0;

	if (w->fs == NULL)
		return EX_FAIL;
	if (w->o->cache == 0)
		log_info("%s: the cache may grow to %zu MB", w->o->dir,
		    gfs_grow_cache(w->fs, memory_claim_cache()) >> 20);
	if (begin(w, why, sizeof(why)) == -1) {
		report(w, EX_FAIL, why);
		code = EX_FAIL;
	} else if (mount_privdrop(w->o, w->host.proc, true)) {
		held_enable(w->fs, w->clustered ? w->o->disk_us : 0);
		hold_serves(w->hold, w->o->again, w->dev);
		inspect_log_warnings(w->fs);
		report(w, 0, warning);
	} else
		code = EX_FAIL;
	if (w->host.env == NULL)
		return code;
	if (code != 0)
		fuse_host_end(&w->host);
	while (!w->host.ended) {
		/* Each request wakes this fiber, so it may never time out. */
		if (env_now(w->env) >= next) {
			tell(w);
			next = env_now(w->env) + TELL_US;
		}
		if (!w->host.ended)
			env_wait(w->env, &w->host.wq, next);
	}
	/* After an abort the cause stays HOLD_END_KILLED. */
	if (code == 0 && !w->host.finishing && !confirm_unmount(w))
		code = EX_FAIL;
	else
		hold_ends(w->hold, HOLD_END_ASKED);
	gfs_tell_end(w->fs);
	gfs_ending(w->fs);
	hold_write(w->hold, HOLD_ENDS, w->o->again);
	return code;
}

static int
mount_volume(struct worker *w, char *why, size_t len)
{
	const struct mount_opts *o = w->o;
	const char *socket = o->socket[0] != '\0' ? o->socket : NULL;
	struct tool tool = { w->env, w->base };

	if (o->spectator)
		return mount_in_memory(w->env, w->gm, &w->fs, why, len);
	if (o->replay)
		return guard_replay(&tool, w->gm, socket, &w->fs, why, len);
	return guard_mount(&tool, w->gm, socket, &w->fs, why, len);
}

static void
main_fiber(void *arg)
{
	struct worker *w = arg;
	char why[512];
	int error = mount_volume(w, why, sizeof(why));

	if (error == 0)
		w->clustered = mount_is_shared(w->fs);
	else if (w->o->replay &&
	    (held_reason(error) != NULL || error == ENOTUNIQ))
		report(w, EX_REFUSED, why);
	else
		report(w,
		    error == EROFS && w->o->readonly && !w->o->spectator ?
			EX_DIRTY :
			EX_FAIL,
		    why);
	if (!w->o->replay)
		w->exitcode = serve(w, w->o->spectator ? "" : why);
	if (w->fs != NULL && w->host.env != NULL && !fuse_host_stop(&w->host))
		_exit(EX_FAIL);
	if (w->fs != NULL && gfs_unmount(w->fs) != 0) {
		log_warnx("%s: not unmounted cleanly; its journal is replayed "
			  "by the next mount",
		    w->o->dir);
		w->exitcode = EX_FAIL;
	} else {
		hold_write(w->hold, HOLD_CLEAN, w->o->again);
		if (w->o->replay)
			report(w, 0, "");
		else if (w->exitcode == 0)
			log_info("%s: unmounted", w->o->dir);
	}
	w->fs = NULL;
	event_base_loopbreak(w->base);
}

static void
terminate(evutil_socket_t sig, short what, void *arg)
{
	struct worker *w = arg;

	if (w->host.se == NULL)
		_exit(EX_FAIL); /* not live yet: nothing to keep */
	hold_ends(w->hold, HOLD_END_ASKED);
	if (!w->host.ended)
		gfs_ending(w->fs);
	fuse_pages_finish(&w->host);
}

/* For hold_is_fresh(): a daemon that stops must not kill this mount. */
static void
report_stall(evutil_socket_t fd, short what, void *arg)
{
	const struct worker *w = arg;
	struct hold_record now;

	if (env_host_owed(w->env) >= TELL_US && hold_read(w->hold, &now))
		hold_write(w->hold, now.state, now.again);
}

/* The command was interrupted: nobody expects this mount any more. */
static void
asker_gone(evutil_socket_t status, short what, void *arg)
{
	struct worker *w = arg;

	log_warnx("%s: not mounted, since its command was interrupted",
	    w->o->dir);
	event_del(w->asker);
	terminate(SIGTERM, 0, w);
}

static int
run_worker(const struct mount_opts *o, int fd, const struct hold *hold,
    const char *proto, int fuse, const int *links, int status)
{
	struct worker w = { .o = o,
		.fuse = fuse,
		.links = links,
		.hold = hold,
		.status = status };
	struct lm_cluster_opts lmo = { NULL,
		o->socket[0] != '\0' ? o->socket : NULL, o->dir,
		!o->readonly && mount_cached(fd) };
	struct gfs_mount gm = { .device = o->device,
		.fd = fd,
		.readonly = o->readonly,
		.noatime = o->noatime,
		.nodiratime = o->nodiratime,
		.strictatime = o->strictatime,
		.discard = o->discard,
		.quota = o->quota,
		.table = o->locktable,
		.cache_bytes = o->cache != 0 ? o->cache : memory_base_cache(),
		.commit_us = o->commit_us,
		.log = gfs_line,
		.log_arg = &w,
		.sync = o->sync,
		.dirsync = o->dirsync };
	const struct timeval second = { .tv_sec = 1 };
	struct event *term, *intr, *stall;
	struct stat st;

	/*
	 * With a loop device on the volume, reclaim waits for this process, so
	 * its allocations must start no I/O.  Its threads and the teller inherit
	 * the flag.  A container, or Linux before 5.6, refuses it.
	 */
	(void)prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0);
	hold_write(hold, HOLD_STARTS, o->again);
	w.base = event_base_new();
	if (w.base != NULL)
		w.env = env_host_new(w.base, IO_THREADS);
	if (w.env == NULL) {
		report(&w, EX_SYSTEM_MOUNT, "out of memory");
		return EX_SYSTEM_MOUNT;
	}
	/* A control group can block any submission; this thread keeps that time. */
	if (fstat(fd, &st) == 0 && S_ISBLK(st.st_mode))
		env_host_aio(w.env,
		    o->disk_us == 0 && aio_queue_never_blocks(fd));
	w.clustered = strcmp(proto, "lock_nolock") != 0;
	gm.lm = w.clustered ? &lm_cluster : &lm_none;
	lmo.event_base = w.base;
	gm.lm_opts = &lmo;
	w.gm = &gm;
	signal(SIGPIPE, SIG_IGN);
	term = evsignal_new(w.base, SIGTERM, terminate, &w);
	intr = evsignal_new(w.base, SIGINT, terminate, &w);
	/* Nothing is ever read here, but the end of the command. */
	w.asker = event_new(w.base, status, EV_READ, asker_gone, &w);
	stall = event_new(w.base, -1, EV_PERSIST, report_stall, &w);
	if (term == NULL || intr == NULL || w.asker == NULL || stall == NULL ||
	    (w.clustered && event_add(stall, &second) == -1) ||
	    event_add(term, NULL) == -1 || event_add(intr, NULL) == -1 ||
	    event_add(w.asker, NULL) == -1 ||
	    env_spawn(w.env, main_fiber, &w, "main") == NULL) {
		report(&w, EX_SYSTEM_MOUNT, "out of memory");
		return EX_SYSTEM_MOUNT;
	}
	env_host_loop(w.env, o->no_poll ? 0 : POLL_US);
	report(&w, EX_FAIL, "stopped before the mount was ready");
	/* fuse_listed.2: the next call may wait for the disk. */
	if (!listed_is_empty())
		notifier_stop(&w.host.teller);
	/* What is cut off may arrive later, and nobody could say that it is over. */
	env_host_settle(w.env);
	return w.exitcode;
}

static volatile sig_atomic_t stop_asked;

static void
on_stop(int sig)
{
	if (sig != SIGALRM)
		stop_asked = 1;
}

/* Waits for the worker, which is told when we are to stop. */
static int
keep(pid_t worker)
{
	struct sigaction sa;
	int status;

	memset(&sa, 0, sizeof(sa));
	sa.sa_handler = on_stop; /* without SA_RESTART: wakes waitpid() */
	sigaction(SIGTERM, &sa, NULL);
	sigaction(SIGINT, &sa, NULL);
	sigaction(SIGALRM, &sa, NULL);
	alarm(TEND_S);
	while (waitpid(worker, &status, 0) == -1) {
		if (errno != EINTR)
			return EX_SYSTEM_MOUNT;
		log_tend();
		queueing_check();
		alarm(TEND_S);
		if (!stop_asked)
			continue;
		stop_asked = 0;
		kill(worker, SIGTERM);
	}
	return WIFEXITED(status) && WEXITSTATUS(status) == 0 ? 0 : EX_FAIL;
}

/* A mount whose process died stays until ours is there in its place. */
static bool
check_dir(const char *dir)
{
	int error = mount_dir_error(dir);

	if (error == ENOTCONN)
		return true;
	if (error == ETIMEDOUT)
		warnx("%s is a mount that does not answer: clustershell -c "
		      "status shows what its cluster waits for",
		    dir);
	else if (error != 0)
		warnx("%s: %s", dir, strerror(error));
	return error == 0;
}

/* What the worker says; the exit code of the command. */
static int
await_report(int fd, bool shared)
{
	struct pollfd report = { .fd = fd, .events = POLLIN };
	char msg[512];
	size_t len = 0;
	ssize_t n;

	if (shared && poll(&report, 1, PATIENCE_MS) == 0)
		warnx("still waiting; clustershell -c \"status; events\" shows "
		      "the cause");
	while (len < sizeof(msg) - 1) {
		n = read(fd, msg + len, sizeof(msg) - 1 - len);
		if (n == -1 && errno == EINTR)
			continue;
		if (n <= 0)
			break;
		len += (size_t)n;
	}
	close(fd);
	msg[len] = '\0';
	sanitize_text(msg + (len > 0));
	if (len == 0) {
		warnx("the mount process died");
		return EX_FAIL;
	}
	if (msg[0] == 0 ? len > 1 : msg[0] != EX_DIRTY)
		warnx("%s", msg + 1);
	return msg[0];
}

static void
detach(const char *dir)
{
	int fd;

	setsid();
	login_leave(dir);
	if (chdir("/") == -1)
		warn("/");
	fd = open("/dev/null", O_RDWR);
	if (fd == -1)
		return;
	dup2(fd, STDIN_FILENO);
	dup2(fd, STDOUT_FILENO);
	dup2(fd, STDERR_FILENO);
	if (fd > STDERR_FILENO)
		close(fd);
}

/* In the keeper: starts the worker. */
static int
keeper(const struct mount_opts *o, int fd, struct hold *hold, const char *proto,
    int status)
{
	struct hold_record last = { .dev = 0 };
	char why[256];
	pid_t pid;
	bool shared = strcmp(proto, "lock_nolock") != 0;
	int code, fuse, user = 0, pair[2] = { -1, -1 }, ours[LINKS],
			theirs[LINKS];

	/* The worker cannot open it again; keep() does it for both. */
	log_init("mount.gfs", o->foreground, o->verbose);
	hold_namespace(o);
	fuse = mount_channel(why, sizeof(why));
	for (int i = 0; i < LINKS; i++) {
		if (shared &&
		    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0,
			pair) == -1)
			return EX_SYSTEM_MOUNT;
		theirs[i] = pair[0];
		ours[i] = pair[1];
	}
	if ((shared && o->caches_reads && listed_init() != 0) ||
	    (pid = fork()) == -1)
		return EX_SYSTEM_MOUNT;
	for (int i = 0; shared && i < LINKS; i++)
		close(pid == 0 ? ours[i] : theirs[i]);
	if (pid == 0)
		_exit(run_worker(o, fd, hold, proto, fuse, theirs, status));
	close(status);
	close(fd);
	if (shared) {
		syscall_start_reader(ours[LINK_SYSCALL]);
		prober_start_keeper(o, ours[LINK_PROBER]);
	}
	code = keep(pid);
	(void)hold_read(hold, &last);
	mount_dead(notifier_drop_listed(fuse), last.dev);
	if (shared) {
		close(ours[LINK_DEPOSIT]); /* fuse_listed.3 */
		user = locked_user(hold, o->dir);
	}
	if (user != 0)
		log_warnx("%s: the mount has ended, and process %d still has a "
			  "file open that was locked there: the volume is not "
			  "mounted again before that process ends",
		    o->dir, user);
	hold_close(hold, user == 0);
	return code;
}

/*
 * systemd stops a mount unit and its services for good when the device
 * vanishes, unless it finds the word "bind" among the options, even in quotes.
 * To libmount the quoted text is one option without effect.  A source outside
 * /dev would work too, but Samba needs the same source on old and new nodes.
 */
static void
record_mount(const struct mount_opts *o)
{
	char options[sizeof(o->tab) + 64];
	struct procfs_volume m;

	snprintf(options, sizeof(options), "%s%s", o->tab,
	    o->configured ? ",x-clusterd.unit=\"like,bind,mounts\"" : "");
	if (!procfs_find_volume(o->dir, VOLUME_GFS, &m))
		strlcpy(m.source, o->device, sizeof(m.source));
	tab_add(m.source, o->dir, options);
}

/* The exit code of the command, or EX_DIRTY. */
static int
attempt(struct mount_opts *o)
{
	struct hold_record word;
	struct hold hold;
	char why[1024], proto[64], was[64], now[64];
	int fd, pipefd[2], code;
	bool shared;
	pid_t pid;

	fd = open_device(o, why, sizeof(why));
	if (fd == -1 ||
	    !volume_proto(fd, proto, sizeof(proto), why, sizeof(why))) {
		sanitize_text(why);
		warnx("%s", why);
		return EX_FAIL;
	}
	strlcpy(was, proto, sizeof(was));
	if (!choose_proto(o, proto, sizeof(proto)))
		return EX_FAIL;
	if (o->fake)
		return 0;
	shared = strcmp(proto, "lock_nolock") != 0;
	fd = mount_claim(fd, o, !shared, &hold, why, sizeof(why));
	if (fd == MOUNT_THERE)
		return 0;
	if (fd == -1) {
		sanitize_text(why);
		warnx("%s", why);
		return EX_FAIL;
	}
	/* A tool may have come first while the claim waited. */
	if (!volume_proto(fd, now, sizeof(now), why, sizeof(why)) ||
	    strcmp(was, now) != 0) {
		warnx("the superblock has changed while this mount waited: "
		      "mount again");
		hold_close(&hold, true);
		close(fd);
		return EX_FAIL;
	}
	/* Without that line the next mount would not look for programs with locks. */
	if (shared && !hold_read(&hold, &word)) {
		warnx("%s cannot be written, and a shared volume needs it to "
		      "keep track of locks: free space in /run, or make it "
		      "writable",
		    hold.path);
		hold_close(&hold, true);
		close(fd);
		return EX_FAIL;
	}
	queueing_start(fd);
	if (pipe2(pipefd, O_CLOEXEC) == -1)
		err(EX_SYSTEM_MOUNT, "pipe");
	pid = fork();
	if (pid == -1)
		err(EX_SYSTEM_MOUNT, "fork");
	if (pid == 0) {
		close(pipefd[0]);
		if (!o->foreground)
			detach(o->dir);
		_exit(keeper(o, fd, &hold, proto, pipefd[1]));
	}
	close(pipefd[1]);
	close(fd);
	hold_close(&hold, false);
	code = await_report(pipefd[0], shared);
	if (code == 0 && !o->replay) {
		record_mount(o);
		queueing_warn(o->device);
	}
	if (!o->foreground || o->replay || code != 0)
		return code;
	return keep(pid);
}

/* A mount that only reads has the device open like that: another one replays. */
static int
replay_first(struct mount_opts *o)
{
	struct mount_opts writable = *o;
	int code;

	writable.readonly = false;
	writable.replay = true;
	code = attempt(&writable);
	o->spectator = true;
	return code != 0 && code != EX_REFUSED ? code : attempt(o);
}

/*
 * The end of a mount takes the volume from every program of the node.  All of its
 * processes inherit this; a container may forbid it.
 */
static void
avoid_oom_killer(void)
{
	static const char never[] = "-1000";
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd == -1)
		return;
	(void)!write(fd, never, sizeof(never) - 1);
	close(fd);
}

int
main(int argc, char **argv)
{
	static char device[PATH_MAX], why[VOLUME_WHY];
	struct mount_opts o;
	int code;

	std_fds();
	handle_version(getprogname(), argc, argv);
	mount_by_name(argc, argv, EX_FAIL);
	if ((code = mount_remount(argc, argv)) != -1)
		return code;
	/* Who ignores it, and starts us, would have us lose how children end. */
	signal(SIGCHLD, SIG_DFL);
	if (!mount_opts_parse(&o, argc, argv))
		return EX_USAGE_MOUNT;
	avoid_oom_killer();
	fuse_abort_killed(HOLD_DIR);
	mount_abort_killed(o.dir);
	/* Unmounted since it died, or mounted by somebody else: all is well. */
	if (o.again && mount_dir_error(o.dir) != ENOTCONN)
		return 0;
	if (!check_dir(o.dir))
		return EX_FAIL;
	if (!inspect_device(&o, device, why)) {
		sanitize_text(why);
		errx(EX_FAIL, "%s", why);
	}
	if (strcmp(o.user, MOUNT_USER) != 0 && getpwnam(o.user) == NULL)
		warnx("option user: there is no user %s, so the server stays "
		      "root: create the user, and mount again",
		    o.user);
	inspect_fuse_timeout();
	code = attempt(&o);
	return code == EX_DIRTY ? replay_first(&o) : code;
}
