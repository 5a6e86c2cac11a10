/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Keepers, resources, locks and users; for the lock manager's own files. */

#ifndef CORE_DLM_RSB_H
#define CORE_DLM_RSB_H

#include "dlm_wire.h"

struct dir;
struct dlm;
struct dlm_ls;
struct lock;
struct rsb;
struct user;

uint64_t dlm_hash(uint32_t lsid, const uint8_t *name, size_t len);
/* The name's keeper, even if it is absent; and its second keeper, or 0. */
uint16_t dlm_keeper(const struct dlm_ls *, uint64_t hash);
uint16_t dlm_second_keeper(const struct dlm_ls *, uint64_t hash);
/* Its keeper before this recovery, if the recovery prunes. */
uint16_t dlm_former_keeper(const struct dlm_ls *, uint64_t hash);
/* The member that answers lookups: the keeper, or its stand-in. */
uint16_t dlm_dirnode(const struct dlm_ls *, uint64_t hash);
struct rsb *rsb_find(const struct dlm_ls *, const uint8_t *name, size_t len);
struct rsb *rsb_get(struct dlm_ls *, const uint8_t *name, size_t len);
struct rsb *rsb_after(struct dlm_ls *);		/* next of the bounded walk */
void	 rsb_free(struct dlm_ls *, struct rsb *);
bool	 rsb_empty(const struct rsb *);
uint8_t	*rsb_lvb(const struct dlm_ls *, struct rsb *);	/* allocates it */
struct dir *dir_find(const struct dlm_ls *, const uint8_t *name, size_t len);
void	 dir_set(struct dlm_ls *, const uint8_t *name, size_t len, uint16_t);
void	 dir_free(struct dlm_ls *, struct dir *);
struct lock *lock_find(const struct dlm_ls *, uint16_t node, uint64_t id);
struct lock *lock_first(struct dlm_ls *, uint16_t node);
struct lock *lock_new(struct dlm_ls *, struct rsb *, uint16_t node,
	    uint64_t id);
void	 lock_free(struct dlm_ls *, struct lock *);
uint8_t	*lock_lvb(struct lock *);			/* allocates it */
struct lock *user_lock(struct user *, uint32_t lkid);
struct user *user_find(struct dlm *, uint64_t client, uint32_t lsid);
struct user *user_next(struct dlm *, uint64_t client, uint32_t lsid);
struct user *user_get(struct dlm *, struct dlm_ls *, uint64_t client,
	    uint32_t lsid);
void	 user_add(struct user *, struct lock *);
void	 user_free(struct dlm *, struct user *);

/* dlm_prefetch.c */
void	 prefetch_after(struct dlm_ls *, const struct rsb *);
/* For the next records of a DM_LOCKS; returns how many it has covered. */
unsigned prefetch_locks(const struct dlm_ls *, uint16_t from, struct rbuf);

#endif /* CORE_DLM_RSB_H */
