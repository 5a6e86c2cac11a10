/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A small set of keys with values, the same on all nodes, for the state of
 * programs: changed through the total order, conditionally if wanted,
 * watched by prefix, and bound to the life of a program if wanted.
 */

#ifndef CORE_KV_H
#define CORE_KV_H

#include "core/order/svc.h"

#define KV_ENTRIES_MAX	4096
#define KV_BYTES_MAX	(512 * 1024)	/* with KV_OVERHEAD for each entry */
#define KV_OVERHEAD	64
#define KV_KEY_MAX	128
#define KV_VALUE_MAX	8192
#define KV_WATCHES_MAX	64	/* of one client */

extern const struct svc_ops kv_ops;

/*
 * What lost programs owned passes on, after it has been left for as long as wait,
 * us.  awaits(arg, owner): is the owner's node still to be fenced?
 */
void	 kv_grace_expire(struct svc *, uint64_t wait,
	    bool (*awaits)(const void *, const struct svc_client *),
	    const void *arg, struct bus *);
uint64_t kv_grace_deadline(const struct svc *, uint64_t wait);

/* The part of the limits that is in use. */
void	 kv_get_usage(const struct svc *, unsigned *entries, size_t *bytes);
/*
 * When the key last changed, on this node's clock.  Keys cannot change between
 * views, so the result is never before the present view; a missing key has that.
 */
uint64_t kv_get_change_time(const struct svc *, const char *key);

/* For SHOW rows: the first entry whose key is above this one, or false. */
struct kv_info {
	char		 key[KV_KEY_MAX + 1];
	size_t		 bytes;		/* of its value */
	uint64_t	 version;
	struct svc_client owner;	/* node 0: nobody */
};
bool	 kv_info_after(const struct svc *, const char *key, struct kv_info *);
/* NULL, with a length of 0, if there is no such key. */
const void *kv_get_value(const struct svc *, const char *key, size_t *len);

struct service_wish;
/* The wish of a service; all zero if there is none. */
void	 kv_get_wish(const struct svc *, const char *service,
	    struct service_wish *);

#endif /* CORE_KV_H */
