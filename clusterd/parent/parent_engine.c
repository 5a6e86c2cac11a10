/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The parent's handlers of engine messages about mounts, clients and keys. */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "ipc/keyfile.h"
#include "base/log.h"
#include "beat_child.h"
#include "volumes/mounts.h"
#include "parent_internal.h"
#include "lock_holders.h"
#include "qdevice_child.h"
#include "privsep/words.h"

void
engine_mount(const struct msg *m)
{
	struct word_mount wm;
	const char *why;
	struct wbuf w;

	if (!words_mount(m, &wm)) {
		log_warnx("engine: malformed mount");
		return;
	}
	if (mounts_add(parent.mounts, wm.pid, wm.fs, wm.dir) == 0) {
		log_debug("fs %s: keeping process %d", wm.fs, (int)wm.pid);
		volumes_add_mount(parent.volumes, wm.pid, wm.fs, wm.dir);
		parent_report_coverage(NULL);
		return;
	}
	why = errno != EPERM ?
	    strerror(errno) :
	    "its program must be named mount.gfs, and be writable only by root "
	    "or the owner of clusterd: use chown and chmod go-w";
	log_warnx("fs %s: process %d cannot be kept as a mount: %s", wm.fs,
	    (int)wm.pid, why);
	wbuf_init(&w, 256);
	wbuf_u64(&w, wm.client);
	wbuf_str(&w, why);
	supervise_send_buf(&parent.engine, M_MOUNT_REFUSED, &w, -1);
}

void
engine_program(const struct msg *m)
{
	struct holder_job job;
	char why[128] = "";
	uint64_t client;
	struct wbuf w;
	int place;

	if (!words_client(m, &client, &job)) {
		log_warnx("engine: malformed program");
		if (m->fd != -1)
			close(m->fd);
		return;
	}
	place = lock_holders_add_job(parent.programs, client, m->fd, &job);
	if (place == -1)
		(void)snprintf(why, sizeof(why),
		    "the daemon cannot keep its connection: %s",
		    strerror(errno));
	wbuf_init(&w, 256);
	wbuf_u64(&w, client);
	wbuf_u32(&w, (uint32_t)place);
	wbuf_str(&w, why);
	supervise_send_buf(&parent.engine, M_PROGRAM_KEPT, &w, -1);
}

void
engine_answer(uint64_t client, uint32_t msgid, const char *text)
{
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u64(&w, client);
	wbuf_u32(&w, msgid);
	wbuf_str(&w, text);
	supervise_send_buf(&parent.engine, M_ANSWER, &w, -1);
}

/* Writes the keys to the key file, if they are a valid successor. */
static int
store_keys(const struct keyring *ring, char *why, size_t size)
{
	struct parent_setup *s = parent.set;

	if (keyfile_follow(s->keyfile, &s->keys, ring, why, size) == -1)
		return -1;
	s->keys = *ring;
	beat_child_keys(parent.beat);
	qdevice_child_keys(&parent.qdevice);
	return 0;
}

void
engine_keys(const struct msg *m)
{
	struct keyring ring;
	char why[256] = "";
	struct wbuf w;
	int rc;

	if (!words_keys(m, &ring)) {
		log_warnx("engine: malformed keys");
		return;
	}
	rc = store_keys(&ring, why, sizeof(why));
	keyring_forget(&ring);
	if (rc == -1)
		log_warnx("%s", why);
	wbuf_init(&w, 512);
	wbuf_u8(&w, rc == 0);
	wbuf_str(&w, why);
	supervise_send_buf(&parent.engine, M_KEYS_STORED, &w, -1);
}
