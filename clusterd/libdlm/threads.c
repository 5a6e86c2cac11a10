/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The functions of libdlm.so.3 that libdlm_lt.so.3 lacks. */

#include <errno.h>

#include "handle.h"

/* Programs of this library read the result in the status block. */
const bool wait_returns_status = false;

static void *
deliver_thread(void *arg)
{
	struct call c;

	call_resume(&c, arg);
	(void)handle_serve(c.h, NULL);
	(void)call_end(&c, 0);
	return NULL;
}

static int
start_thread(struct handle *h)
{
	int error;

	if (h->has_thread)
		return EEXIST;
	error = pthread_create(&h->thread, NULL, deliver_thread, h);
	if (error == 0) {
		h->has_thread = true;
		h->users++;
	}
	return error;
}

int
dlm_ls_pthread_init(dlm_lshandle_t ls)
{
	struct call c;
	int error = call_begin(&c, ls);

	return call_end(&c, error != 0 ? error : start_thread(c.h));
}

int
dlm_pthread_init(void)
{
	dlm_lshandle_t ls = default_open();

	return ls == NULL ? -1 : dlm_ls_pthread_init(ls);
}

int
dlm_pthread_cleanup(void)
{
	return default_close();
}

int
lock_resource(const char *name, int mode, int flags, int *lkid)
{
	struct dlm_lksb lksb = { 0 };

	if (name == NULL || lkid == NULL) {
		errno = EINVAL;
		return -1;
	}
	if (default_get() == NULL && dlm_pthread_init() == -1 &&
	    errno != EEXIST)
		return -1;
	if ((flags & LKF_CONVERT) != 0)
		lksb.sb_lkid = (uint32_t)*lkid;
	if (dlm_lock_wait((uint32_t)mode, &lksb, (uint32_t)flags, name,
		(unsigned)strnlen(name, DLM_RESNAME_MAXLEN + 1), 0, NULL, NULL,
		NULL) == -1)
		return -1;
	*lkid = (int)lksb.sb_lkid;
	errno = lksb.sb_status;
	return lksb.sb_status == 0 ? 0 : -1;
}

int
unlock_resource(int lkid)
{
	struct dlm_lksb lksb = { 0 };

	if (dlm_unlock_wait((uint32_t)lkid, 0, &lksb) == -1)
		return -1;
	errno = lksb.sb_status;
	return lksb.sb_status == EUNLOCK ? 0 : -1;
}
