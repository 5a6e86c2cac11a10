/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Records the writes that this node's mounts have in flight to shared disks.
 * The record is a file beside the control socket that the mounts and the engine
 * map; it outlives them all, and a reboot clears it.
 *
 * A write that failed, or whose completion was not seen, may still reach the
 * disk: a lost path can delay it for minutes.  Until the machine reboots, its
 * journal must not be replayed, and this node must not rejoin.  Discards and
 * commands to write zeroes count as writes.
 *
 * writes.1  A mount records each write before it starts, and clears the record
 *           only if the write succeeded, never left this machine, or was
 *           refused by the device itself.
 * writes.2  A process does not exit until the kernel has the result of each of
 *           its writes.  A write that started just before the exit counts as
 *           done: a working path completed it, or the mount had seen an error.
 * writes.3  Only the process that sees the exit knows how long the write had
 *           been waiting: the engine, or the parent for mounts that exit after
 *           the engine.  Its verdict is final.
 * writes.4  The rules above suffice to start a new engine on this machine.  A
 *           proof, without a reboot, that nothing will be written any more also
 *           needs that each mount recorded its writes, that none exited during
 *           a write, and that none used the page cache, which the kernel writes
 *           back at any time.
 * writes.5  For asynchronous writes, the kernel waits when it frees the
 *           process's memory.  If a reader of /proc is using that memory, the
 *           process exits first.  So a mount locks the byte of this file at its
 *           pid, and only its mapping keeps the lock.  Its writes are not over
 *           while the lock remains.
 */

#ifndef WRITES_H
#define WRITES_H

#include <errno.h>
#include <fcntl.h>
#include <stdatomic.h>

#include "base/compat.h"

#define WRITES_FILE	"writes"
#define WRITES_MOUNTS	64
#define WRITES_THREADS	64
/* The index in writes.since that stands for all asynchronous writes. */
#define WRITES_ASYNC	(WRITES_THREADS - 1)
/* A lost path takes longer than this to report an error. */
#define WRITES_MOMENT_US UINT64_C(3000000)
/* The same limit for an exit that was not observed, and may be long ago. */
#define WRITES_EARLIER_US UINT64_C(40000000)

/*
 * Whether a write with this result cannot reach the disk later: the kernel or
 * the device refused it.  Any other error may come from a lost path.
 */
static inline bool
write_is_over(int error)
{
	/*
	 * EBADE is a reservation conflict.  With EBUSY, the kernel could not
	 * drop its cached pages before a discard.
	 */
	static const int over[] = { 0, EPERM, EROFS, EINVAL, EBADF, EFAULT,
		ENOMEM, ENOSPC, EREMOTEIO, ENODATA, EILSEQ, EOPNOTSUPP, EBADE,
		EBUSY };

	for (unsigned i = 0; i < NITEMS(over); i++)
		if (error == over[i])
			return true;
	return false;
}

/* The range of writes.5. */
static inline struct flock
writes_lock(uint32_t pid, short type)
{
	return (struct flock){ .l_type = type, .l_start = pid, .l_len = 1 };
}

/* The record of one mount. */
struct writes {
	_Atomic uint32_t pid;		/* 0: free */
	_Atomic uint32_t failed;
	/* us, CLOCK_BOOTTIME; 0: none */
	_Atomic uint64_t since[WRITES_THREADS];
};

#define BOOT_LEN	40

/* Doubts that last until a reboot. */
#define WRITES_CUT	0x01u	/* a mount exited during a write */
#define WRITES_CACHED	0x02u	/* a mount wrote through the page cache */
#define WRITES_UNSEEN	0x04u	/* writes were not recorded, or records lost */

struct writes_page {
	char		 boot[BOOT_LEN];	/* the kernel's boot id */
	struct writes	 mount[WRITES_MOUNTS];
	/* The first version of mount.gfs knows only the fields above. */
	_Atomic uint32_t noted[WRITES_MOUNTS];	/* pids, also after exit */
	_Atomic uint32_t doubt;			/* WRITES_* */
	_Atomic uint32_t renewed;
	/* The first incarnation whose writes are all recorded here, or 0. */
	_Atomic uint64_t inc;
	_Atomic uint32_t armed;			/* a watchdog is armed */
};

/* Reads the kernel's boot id; false if there is none. */
bool	 read_boot_id(char name[BOOT_LEN]);
/*
 * Maps a shared file beside path, creating it if needed.  The file starts with
 * char boot[40], and is zeroed after a reboot.  Returns NULL with errno.
 *
 * Existing mappings cannot move to a new file, so the file has a second link
 * beside the folder.  If the first link was removed, page_keep() restores it
 * and returns true.
 */
void	*page_open(const char *path, const char *name, size_t size);
bool	 page_keep(const char *path, const char *name);
void	 page_close(void *, size_t size);	/* NULL is fine */
/* Maps the record of writes, for the daemon. */
struct writes_page *writes_open(const char *path);
void	 writes_close(struct writes_page *);
/*
 * Maps the record again by name.  Returns false if the file had been removed,
 * so that its contents are lost.
 */
bool	 writes_renew(struct writes_page **, const char *path);
/*
 * Call when the process has just exited.  Returns true and frees its record if
 * no write can be in flight.  Otherwise why has the reason, and no engine will
 * start.  A process without a record never wrote, or was checked before.
 */
bool	 writes_over(struct writes_page *, uint32_t pid, uint64_t now,
	    char *why, size_t size);
/* The same check for the mounts of all earlier engines. */
bool	 writes_all_over(struct writes_page *, uint64_t now, char *why,
	    size_t size);
/*
 * For writes.4, after all mounts have exited: 0, or a set of WRITES_* flags.
 * writes_noted() says whether the exited process recorded its writes.
 */
#define WRITES_FAILED	0x100u
#define WRITES_LEFT	0x200u	/* a mount still has its record */
unsigned writes_doubt(const struct writes_page *);
bool	 writes_noted(const struct writes_page *, uint32_t pid);

#endif /* WRITES_H */
