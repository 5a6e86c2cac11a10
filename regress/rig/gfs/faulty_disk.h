/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A simulated disk with a volatile cache and bad sectors, for campaigns that
 * try one fault at each place.  It can return to a saved state quickly.
 */

#ifndef REGRESS_FAULTY_DISK_H
#define REGRESS_FAULTY_DISK_H

#include "libgfs/check/undo.h"
#include "volume.h"

#define FAULTY_BSIZE	4096
#define FAULTY_NEVER	UINT32_MAX

struct faulty_disk {
	int		 fd;
	uint32_t	 countdown;	/* writes and flushes until all fail */
	bool		 stopped;	/* the countdown has run out */
	uint64_t	 bad, nbad;	/* these blocks cannot be read */
	uint64_t	 unwritable;	/* a block, or 0, */
	int		 write_error;	/* and the error of its writes */
	uint64_t	 requests;	/* writes and flushes so far */
	struct check_result res;	/* of faulty_check(); has no plan */
	char		 report[32768];
};
extern struct faulty_disk faulty;

/* faulty_rewind() restores the contents that the image has now. */
void	 faulty_open(const char *path);
void	 faulty_rewind(void);
/* In vol_run(): applies the faults to all requests from now on. */
void	 faulty_attach(void);
/* Loses unflushed blocks: those before this request, and others by chance. */
void	 faulty_cut(uint64_t request, struct rnd *, unsigned percent);
void	 faulty_read(uint64_t blkno, uint8_t *);
void	 faulty_write(uint64_t blkno, const uint8_t *);

/* In vol_run().  The mount is local. */
int	 faulty_mount(struct gfs **, char *why, size_t whylen);
/* The check must give a sound plan.  Returns the error of writing it. */
int	 faulty_check(bool write);

#endif /* REGRESS_FAULTY_DISK_H */
