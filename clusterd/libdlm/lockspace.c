/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Creating, opening and releasing lockspaces, and the default lockspace. */

#include <errno.h>
#include <stdatomic.h>
#include <syslog.h>
#include <unistd.h>

#include "configfs.h"
#include "handle.h"

#define DEFAULT_NAME "default"
#define DEFAULT_MODE 0600

static _Atomic(dlm_lshandle_t) default_handle;

/* The version of the kernel's interface whose behaviour we have. */
void
dlm_library_version(uint32_t *major, uint32_t *minor, uint32_t *patch)
{
	*major = 6;
	*minor = 0;
	*patch = 2;
}

/* Programs call this to see whether a lock manager runs. */
int
dlm_kernel_version(uint32_t *major, uint32_t *minor, uint32_t *patch)
{
	struct cl *cl;
	int error = handle_connect(&cl);

	if (error != 0) {
		errno = error;
		return -1;
	}
	cl_close(cl);
	dlm_library_version(major, minor, patch);
	return 0;
}

static void
on_done(void *arg, uint32_t our_slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct handle *h = arg;

	h->joined = true;
	configfs_members(h->name, slots, n);
}

static void
on_failed(void *arg, int error, const char *why)
{
	struct handle *h = arg;

	/* Value blocks of 32 bytes keep us out of the kernel's lockspaces. */
	if (error == EPROTO)
		why = "the kernel's DLM, or a program without value blocks, "
		      "uses this name on some node; release it there first";
	handle_lose(h, h->joined ? ENOTCONN : error, why);
}

static int
join_lockspace(struct handle *h, const char *name, unsigned flags, mode_t mode)
{
	static const struct cl_lockspace_ops ops = { .done = on_done,
		.failed = on_failed };
	int error;

	if (name == NULL ||
	    strlcpy(h->name, name, sizeof(h->name)) >= sizeof(h->name))
		return EINVAL;
	error = cl_lockspace_open(h->cl, name, DLM_LVB_LEN, flags, mode, &ops,
	    h, &h->ls);
	if (error == 0)
		error = handle_await(h, &h->joined);
	return error != 0 ? error :
			    cl_lockspace_options(h->ls, CL_LS_PERSISTENT);
}

static dlm_lshandle_t
open_handle(const char *name, unsigned flags, mode_t mode)
{
	uintptr_t number = 0;
	struct call c;
	int error = call_begin_new(&c);

	if (error == 0)
		error = join_lockspace(c.h, name, flags, mode);
	if (error == 0)
		number = c.h->number;
	else if (c.h != NULL)
		c.h->number = 0;
	(void)call_end(&c, error);
	return (dlm_lshandle_t)number;
}

dlm_lshandle_t
dlm_new_lockspace(const char *name, mode_t mode, uint32_t flags)
{
	unsigned excl = (flags & DLM_LSFL_NEWEXCL) != 0 ? CL_OPEN_EXCL : 0;

	return open_handle(name, CL_OPEN_KEEP | CL_OPEN_MODE | excl,
	    mode != 0 ? mode & 0777 : DEFAULT_MODE);
}

dlm_lshandle_t
dlm_create_lockspace(const char *name, mode_t mode)
{
	return dlm_new_lockspace(name, mode, 0);
}

dlm_lshandle_t
dlm_open_lockspace(const char *name)
{
	return open_handle(name, CL_OPEN_EXISTING, 0);
}

int
dlm_close_lockspace(dlm_lshandle_t ls)
{
	return handle_close(ls);
}

static void
on_answer(void *arg, int error, const char *why)
{
	struct waiter *w = arg;

	if (error == EPERM)
		syslog(LOG_ERR, "libdlm: %s", why);
	w->status = error;
	w->done = true;
}

/* As with the kernel's libdlm, a refusal is no error. */
static int
release_lockspace(struct handle *h, bool force)
{
	struct waiter w = { 0 };
	int error = h->lost;

	h->leaving = true;
	if (error == 0)
		error = cl_lockspace_leave(h->ls);
	if (error == 0)
		error =
		    cl_lockspace_release(h->cl, h->name, force, on_answer, &w);
	if (error == 0)
		error = handle_await(h, &w.done);
	if (error == 0 && w.status == 0)
		configfs_remove(h->name);
	return error;
}

int
dlm_release_lockspace(const char *name, dlm_lshandle_t ls, int force)
{
	struct call c;
	int error = call_begin(&c, ls);

	if (error == 0)
		error = release_lockspace(c.h, force != 0);
	(void)call_end(&c, 0);
	(void)handle_close(ls);
	if (error == 0)
		return 0;
	errno = error;
	return -1;
}

static int
purge_locks(struct handle *h, int nodeid, int pid)
{
	struct waiter w = { 0 };
	int error;

	if (h->lost != 0)
		return h->lost;
	if (nodeid != 0 && (uint32_t)nodeid != cl_node(h->cl))
		return EOPNOTSUPP;
	if (pid == getpid())
		return locks_drop(h);
	error =
	    cl_lockspace_purge(h->cl, h->name, (uint32_t)pid, on_answer, &w);
	if (error == 0)
		error = handle_await(h, &w.done);
	return error != 0 ? error : w.status;
}

int
dlm_ls_purge(dlm_lshandle_t ls, int nodeid, int pid)
{
	struct call c;
	int error = call_begin(&c, ls);

	return call_end(&c, error != 0 ? error : purge_locks(c.h, nodeid, pid));
}

/* ---- the default lockspace ------------------------------------------ */

dlm_lshandle_t
default_get(void)
{
	return default_handle;
}

dlm_lshandle_t
default_open(void)
{
	dlm_lshandle_t first = NULL, ls = default_handle;

	if (ls != NULL)
		return ls;
	ls = dlm_open_lockspace(DEFAULT_NAME);
	if (ls == NULL && errno == ENOENT)
		ls = dlm_create_lockspace(DEFAULT_NAME, DEFAULT_MODE);
	if (ls == NULL ||
	    atomic_compare_exchange_strong(&default_handle, &first, ls))
		return ls;
	/* Another thread was faster. */
	(void)handle_close(ls);
	return first;
}

int
default_close(void)
{
	dlm_lshandle_t ls = atomic_exchange(&default_handle, NULL);

	return ls == NULL ? 0 : handle_close(ls);
}

int
dlm_get_fd(void)
{
	dlm_lshandle_t ls = default_open();

	return ls == NULL ? -1 : dlm_ls_get_fd(ls);
}
