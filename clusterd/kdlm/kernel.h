/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The interface to the kernel's DLM: configfs, sysfs, uevents and two devices.
 * clusterd-kdlm(8) lists the requirements.
 */

#ifndef KDLM_KERNEL_H
#define KDLM_KERNEL_H

#include <sys/socket.h>

#include "space.h"

/* Changes nothing.  If false, why has the cause and the remedy. */
bool	 kernel_usable(const char *sys, const char *proc, char *why,
	    size_t size);
/* False if corosync runs: its dlm_controld might control the DLM too. */
bool	 kernel_no_corosync(const char *proc, char *why, size_t size);
/*
 * Keeps dlm_controld from starting until this process exits, by a lock on its
 * pid file in the folder run.  False: dlm_controld has that lock, or an error.
 */
bool	 kernel_exclude(const char *run, char *why, size_t size);

/* True if the running kernel is at least this version. */
bool	 kernel_since(long major, long minor);
/* The lockspace's global id, which plock requests carry. */
uint32_t kernel_global_id(const char *name);

/*
 * Removes what an earlier daemon left in configfs, and sets up the cluster.
 * Returns 0, or an errno and its path.  ENOENT: this kernel has other files,
 * and the setup was undone.
 */
int	 kernel_begin(const char *sys, const char *cluster, const char **path);
/* Opens dlm-monitor or dlm_plock; -1 with errno. */
int	 kernel_device(const char *name, int flags);
/* Changes the root to /sys.  addr returns a node's address, or NULL. */
void	 kernel_enter(uint32_t self,
	    const struct sockaddr_storage *(*addr)(uint32_t node));
/* The mount state of this lockspace's volume. */
enum kd_mount kernel_mount(const char *lockspace);
/* Acknowledges a gfs2 withdraw, so that gfs2 releases its locks. */
void	 kernel_withdraw(const char *table);
/* Performs an action for the kernel; 0 or an errno. */
int	 kernel_do(const struct kd_act *);

/* -1 with errno. */
int	 uevent_open(void);
/* A parsed uevent; uevent_parse() returns false for unrelated ones. */
struct uevent {
	bool online;
	bool withdraws;
	bool volume; /* name is a lock table: see kernel_withdraw() */
	char name[KD_NAME_MAX + 1];
};
bool	 uevent_parse(const char *text, size_t len, struct uevent *);
/* Reads the next relevant uevent; false if there is none. */
bool	 uevent_next(int fd, struct uevent *);

#endif /* KDLM_KERNEL_H */
