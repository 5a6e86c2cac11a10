/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The binary interface of libdlm.so.3 and libdlm_lt.so.3.  Programs are
 * compiled with the distribution's libdlm.h, so this header is not installed;
 * regress/net/libdlm/abi_test.sh compares the two.  Manual: clusterd-libdlm(8).
 */

#ifndef LIBDLM_ABI_H
#define LIBDLM_ABI_H

#include <sys/types.h>

#include <stdint.h>

#define DLM_LVB_LEN		32
#define DLM_LOCKSPACE_LEN	64
#define DLM_RESNAME_MAXLEN	64
#define DLM_LSFL_NEWEXCL	0x00000008

/* The modes and the other flags are passed on: see core/lock/dlm_mode.h. */
#define LKF_CANCEL		0x00000002
#define LKF_CONVERT		0x00000004
#define LKF_VALBLK		0x00000008
#define LKF_PERSISTENT		0x00000080
#define LKF_ORPHAN		0x00004000
#define LKF_FORCEUNLOCK		0x00020000
#define LKF_TIMEOUT		0x00040000
#define LKF_WAIT		0x80000000

/* Values of sb_status, beside 0 and error numbers. */
#define ECANCEL			0x10001
#define EUNLOCK			0x10002
#define EINPROG			0x10003

/* The lock status block, which the program owns. */
struct dlm_lksb {
	int		 sb_status;
	uint32_t	 sb_lkid;
	char		 sb_flags;
	char		*sb_lvbptr;
};

typedef void *dlm_lshandle_t;
typedef void (*dlm_callback)(void *);

/* lockspace.c */
int	 dlm_kernel_version(uint32_t *, uint32_t *, uint32_t *);
void	 dlm_library_version(uint32_t *, uint32_t *, uint32_t *);
dlm_lshandle_t dlm_new_lockspace(const char *, mode_t, uint32_t flags);
dlm_lshandle_t dlm_create_lockspace(const char *, mode_t);
dlm_lshandle_t dlm_open_lockspace(const char *);
int	 dlm_close_lockspace(dlm_lshandle_t);
int	 dlm_release_lockspace(const char *, dlm_lshandle_t, int force);
int	 dlm_ls_purge(dlm_lshandle_t, int nodeid, int pid);
int	 dlm_get_fd(void);

/* handle.c */
int	 dlm_ls_get_fd(dlm_lshandle_t);
int	 dlm_dispatch(int fd);

/* lock.c */
int	 dlm_ls_lock(dlm_lshandle_t, uint32_t mode, struct dlm_lksb *,
	    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
	    dlm_callback ast, void *arg, dlm_callback bast, void *range);
int	 dlm_ls_lockx(dlm_lshandle_t, uint32_t mode, struct dlm_lksb *,
	    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
	    dlm_callback ast, void *arg, dlm_callback bast, uint64_t *xid,
	    uint64_t *timeout);
int	 dlm_ls_lock_wait(dlm_lshandle_t, uint32_t mode, struct dlm_lksb *,
	    uint32_t flags, const void *name, unsigned namelen, uint32_t parent,
	    void *arg, dlm_callback bast, void *range);
int	 dlm_ls_unlock(dlm_lshandle_t, uint32_t lkid, uint32_t flags,
	    struct dlm_lksb *, void *arg);
int	 dlm_ls_unlock_wait(dlm_lshandle_t, uint32_t lkid, uint32_t flags,
	    struct dlm_lksb *);
int	 dlm_ls_deadlock_cancel(dlm_lshandle_t, uint32_t lkid, uint32_t flags);
int	 dlm_lock(uint32_t mode, struct dlm_lksb *, uint32_t flags,
	    const void *name, unsigned namelen, uint32_t parent,
	    dlm_callback ast, void *arg, dlm_callback bast, void *range);
int	 dlm_lock_wait(uint32_t mode, struct dlm_lksb *, uint32_t flags,
	    const void *name, unsigned namelen, uint32_t parent, void *arg,
	    dlm_callback bast, void *range);
int	 dlm_unlock(uint32_t lkid, uint32_t flags, struct dlm_lksb *,
	    void *arg);
int	 dlm_unlock_wait(uint32_t lkid, uint32_t flags, struct dlm_lksb *);

/* threads.c, which libdlm_lt.so.3 lacks */
int	 dlm_ls_pthread_init(dlm_lshandle_t);
int	 dlm_pthread_init(void);
int	 dlm_pthread_cleanup(void);
int	 lock_resource(const char *name, int mode, int flags, int *lkid);
int	 unlock_resource(int lkid);

#endif /* LIBDLM_ABI_H */
