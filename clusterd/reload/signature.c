/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * signature.1  The secret is read for each use and wiped afterwards, so no
 *     forked process has it.
 * signature.2  A signature is valid only as the successor of this node's active
 *     configuration.  A joining node also accepts one that is newer than all
 *     stored ones.
 * signature.3  Only genuine signatures are stored, and the newest is never
 *     dropped.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/file.h"
#include "config/conf_confirm.h"
#include "signature.h"

#define SECRET_MIN 32
#define SECRET_MAX 1024
#define SIGS_KEPT  64

/*
 * A signature: u8 kind; u64 time, us; conf.hash of the revision before; the
 * MAC.
 */
enum {
	AT_TIME = 1,
	AT_BEFORE = 9,
	AT_MAC = 41,
	MAC_LEN = 32
};
_Static_assert(AT_MAC + MAC_LEN == SIG_LEN, "the parts of a signature");

enum kind {
	KIND_NONE = 0,
	KIND_RELOAD,
	KIND_CHECK
};

/* The file "signatures" is the first n of these records. */
struct sigs {
	size_t n;
	struct record {
		uint8_t id[TRIAL_ID];
		uint8_t sig[SIG_LEN];
	} v[SIGS_KEPT];
};

static ssize_t
read_small(const char *path, void *data, size_t size, struct stat *st)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK),
	    error;
	ssize_t n;

	if (fd == -1)
		return -1;
	n = fstat(fd, st) == -1 ? -1 : read(fd, data, size);
	error = errno;
	close(fd);
	errno = error;
	return n;
}

char *
sig_secret_path(const char *keyfile)
{
	const char *slash = strrchr(keyfile, '/');
	int dir = slash == NULL ? 0 : (int)(slash - keyfile + 1);
	char *path;

	return asprintf(&path, "%.*s" SIG_SECRET, dir, keyfile) == -1 ? NULL :
									path;
}

/* The secret must not contain a cluster key, which every engine has. */
static bool
is_key(const struct parent_setup *s, const uint8_t *secret, size_t len)
{
	for (unsigned i = 0; i < s->keys.n; i++)
		if (memmem(secret, len, s->keys.k[i].key, KEYRING_KEY_LEN) !=
		    NULL)
			return true;
	return false;
}

/* Returns NULL, or the fault. */
static const char *
read_secret(const struct parent_setup *s, uint8_t key[MAC_LEN])
{
	uint8_t secret[SECRET_MAX + 1];
	const char *fault = NULL;
	struct stat st;
	ssize_t n = s->secretfile == NULL ?
	    -1 :
	    read_small(s->secretfile, secret, sizeof(secret), &st);

	if (n == -1)
		fault = s->secretfile == NULL || errno == ENOENT ?
		    "is missing" :
		    "cannot be read";
	else if ((st.st_mode & 077) != 0 || st.st_uid != geteuid())
		fault = "must belong to root, with mode 600";
	else if (n < SECRET_MIN || n > SECRET_MAX)
		fault = "must have 32 to 1024 bytes";
	else if (is_key(s, secret, (size_t)n))
		fault = "must not be a copy of the key";
	else
		crypto_generichash(key, MAC_LEN, secret, (size_t)n, NULL, 0);
	explicit_bzero(secret, sizeof(secret));
	return fault;
}

/* signature.1 */
static const char *
compute_mac(const struct parent_setup *s, const uint8_t *sig, const void *text,
    size_t len, uint8_t mac[MAC_LEN])
{
	static const uint8_t context[] = "cluster.yaml, signed 1";
	crypto_generichash_state state;
	uint8_t key[MAC_LEN];
	const char *fault = read_secret(s, key);

	if (fault == NULL) {
		crypto_generichash_init(&state, key, sizeof(key), MAC_LEN);
		crypto_generichash_update(&state, context, sizeof(context));
		crypto_generichash_update(&state,
		    (const uint8_t *)s->conf->cluster,
		    strlen(s->conf->cluster) + 1);
		crypto_generichash_update(&state, sig, AT_MAC);
		crypto_generichash_update(&state, text, len);
		crypto_generichash_final(&state, mac, MAC_LEN);
	}
	explicit_bzero(key, sizeof(key));
	explicit_bzero(&state, sizeof(state));
	sodium_stackzero(8192);
	return fault;
}

const char *
sig_secret_fault(const struct parent_setup *s)
{
	uint8_t sig[SIG_LEN] = { KIND_NONE };

	return compute_mac(s, sig, "", 0, sig + AT_MAC);
}

static uint64_t
signing_time(const uint8_t *sig)
{
	struct rbuf r;

	rbuf_init(&r, sig + AT_TIME, AT_BEFORE - AT_TIME);
	return rbuf_u64(&r);
}

static void
load_signatures(const char *dir, struct sigs *all)
{
	char path[PATH_MAX];
	struct stat st;
	ssize_t n;

	(void)snprintf(path, sizeof(path), "%s/signatures", dir);
	n = read_small(path, all->v, sizeof(all->v), &st);
	all->n = n == -1 ? 0 : (size_t)n / sizeof(all->v[0]);
}

static uint64_t
find_newest_time(const char *dir)
{
	struct sigs all;
	uint64_t when = 0;

	load_signatures(dir, &all);
	for (size_t i = 0; i < all.n; i++)
		when = MAX(when, signing_time(all.v[i].sig));
	return when;
}

void
sig_make(const struct parent_setup *s, const char *dir, const void *text,
    size_t len, bool check, uint8_t sig[SIG_LEN])
{
	uint64_t now = (uint64_t)time(NULL) * 1000000,
		 next = find_newest_time(dir) + 1;
	struct wbuf w;

	wbuf_init(&w, AT_MAC);
	wbuf_u8(&w, check ? KIND_CHECK : KIND_RELOAD);
	wbuf_u64(&w, MAX(now, next));
	wbuf_bytes(&w, s->conf->hash, AT_MAC - AT_BEFORE);
	if (!w.err && compute_mac(s, w.data, text, len, sig + AT_MAC) == NULL)
		memcpy(sig, w.data, AT_MAC);
	else
		memset(sig, 0, SIG_LEN);
	wbuf_free(&w);
}

/* Verifies the MAC, but not which revision the signature follows. */
static enum sig_verdict
verify_mac(const struct parent_setup *s, const void *text, size_t len,
    const uint8_t *sig)
{
	uint8_t mac[MAC_LEN];
	bool same;

	if (sig[0] == KIND_NONE)
		return SIG_NONE;
	if (compute_mac(s, sig, text, len, mac) != NULL)
		return SIG_NO_SECRET;
	same = crypto_verify_32(mac, sig + AT_MAC) == 0;
	/* This is a valid MAC for a text that an attacker may have chosen. */
	explicit_bzero(mac, sizeof(mac));
	if (!same)
		return SIG_WRONG;
	return sig[0] == KIND_RELOAD ? SIG_GOOD : SIG_CHECK;
}

enum sig_verdict
sig_verify(const struct parent_setup *s, const char *dir, const void *text,
    size_t len, bool joins, const uint8_t sig[SIG_LEN])
{
	enum sig_verdict v = verify_mac(s, text, len, sig);

	if (v < SIG_CHECK || /* signature.2 */
	    memcmp(sig + AT_BEFORE, s->conf->hash, AT_MAC - AT_BEFORE) == 0)
		return v;
	return joins && signing_time(sig) > find_newest_time(dir) ? v : SIG_OLD;
}

static struct record *
find_record(struct sigs *all, const uint8_t id[TRIAL_ID])
{
	for (size_t i = 0; i < all->n; i++)
		if (memcmp(all->v[i].id, id, TRIAL_ID) == 0)
			return &all->v[i];
	return NULL;
}

/* A free record, or else the oldest one. */
static struct record *
claim_record(struct sigs *all)
{
	struct record *r = all->v;

	if (all->n < SIGS_KEPT)
		return memset(&all->v[all->n++], 0, sizeof(*r));
	for (size_t i = 1; i < all->n; i++)
		if (signing_time(all->v[i].sig) < signing_time(r->sig))
			r = &all->v[i];
	return r;
}

/* signature.3 */
int
sig_keep(const struct parent_setup *s, const char *dir, const void *text,
    size_t len, const uint8_t sig[SIG_LEN])
{
	uint8_t id[TRIAL_ID];
	char path[PATH_MAX];
	struct sigs all;
	struct record *r;

	if (verify_mac(s, text, len, sig) != SIG_GOOD)
		return 0;
	trial_id(id, text, len);
	load_signatures(dir, &all);
	r = find_record(&all, id);
	if (r == NULL)
		r = claim_record(&all);
	if (signing_time(sig) <= signing_time(r->sig))
		return 0;
	memcpy(r->id, id, sizeof(id));
	memcpy(r->sig, sig, SIG_LEN);
	(void)snprintf(path, sizeof(path), "%s/signatures", dir);
	return file_replace(path, all.v, all.n * sizeof(all.v[0]));
}

void
sig_find(const char *dir, const void *text, size_t len, uint8_t sig[SIG_LEN])
{
	uint8_t id[TRIAL_ID];
	const struct record *r;
	struct sigs all;

	trial_id(id, text, len);
	load_signatures(dir, &all);
	r = find_record(&all, id);
	if (r == NULL)
		memset(sig, 0, SIG_LEN);
	else
		memcpy(sig, r->sig, SIG_LEN);
}
