/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Writes the archive of `report`, in POSIX ustar format. */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <time.h>
#include <unistd.h>

#include "report.h"

enum {
	BLOCK = 512,
	SECRET_MIN = 5 /* shorter ones match too many harmless words */
};

/* Offsets in a header. */
enum {
	TAR_MODE = 100,
	TAR_UID = 108,
	TAR_GID = 116,
	TAR_SIZE = 124,
	TAR_TIME = 136,
	TAR_SUM = 148,
	TAR_TYPE = 156,
	TAR_MAGIC = 257,
	TAR_VERSION = 263
};

void
report_printf(struct wbuf *w, const char *fmt, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	wbuf_bytes(w, text, strlen(text));
}

void
report_missing(struct archive_out *a, const char *what, const char *fmt, ...)
{
	struct cl_field f[2] = { { .type = CL_F_STR, .name = "what" },
		{ .type = CL_F_STR, .name = "why" } };
	va_list ap;

	strlcpy(f[0].str, what, sizeof(f[0].str));
	va_start(ap, fmt);
	vsnprintf(f[1].str, sizeof(f[1].str), fmt, ap);
	va_end(ap);
	(void)table_row(a->missing, f, NITEMS(f));
}

void
report_secret(struct archive_out *a, const char *text, size_t len)
{
	len = strnlen(text, len);
	if (len < SECRET_MIN)
		return;
	wbuf_bytes(&a->secrets, text, len);
	wbuf_u8(&a->secrets, 0);
}

int
report_read(const char *path, size_t max, struct wbuf *w)
{
	char piece[16384];
	struct stat st;
	ssize_t n = 0;
	int fd, error;

	/* Opening a device can have side effects. */
	if (stat(path, &st) == -1)
		return errno;
	if (!S_ISREG(st.st_mode))
		return S_ISDIR(st.st_mode) ? EISDIR : EINVAL;
	fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (fd == -1)
		return errno;
	if ((size_t)st.st_size > max)
		(void)lseek(fd, st.st_size - (off_t)max, SEEK_SET);
	while (max > 0 && (n = read(fd, piece, MIN(max, sizeof(piece)))) > 0) {
		wbuf_bytes(w, piece, (size_t)n);
		max -= (size_t)n;
	}
	error = n == -1 ? errno : 0;
	close(fd);
	return error;
}

static void
write_bytes(struct archive_out *a, const void *data, size_t len)
{
	const char *p = data;
	ssize_t n;

	while (len > 0 && a->error == 0) {
		n = write(a->fd, p, len);
		if (n > 0) {
			p += n;
			len -= (size_t)n;
		} else if (errno != EINTR)
			a->error = errno;
	}
}

void
report_put(struct archive_out *a, const char *name, struct wbuf *w)
{
	char h[BLOCK] = "";
	unsigned sum = 0;

	snprintf(h, TAR_MODE, "%s/%s", a->folder, name);
	snprintf(h + TAR_MODE, 8, "%07o", 0600);
	snprintf(h + TAR_UID, 8, "%07o", 0);
	snprintf(h + TAR_GID, 8, "%07o", 0);
	snprintf(h + TAR_SIZE, 12, "%011o", (unsigned)w->len);
	snprintf(h + TAR_TIME, 12, "%011o", (unsigned)time(NULL));
	memset(h + TAR_SUM, ' ', 8);
	h[TAR_TYPE] = '0';
	strlcpy(h + TAR_MAGIC, "ustar", 6);
	h[TAR_VERSION] = h[TAR_VERSION + 1] = '0';
	for (unsigned i = 0; i < BLOCK; i++)
		sum += (unsigned char)h[i];
	snprintf(h + TAR_SUM, 7, "%06o", sum & 0777777);
	write_bytes(a, h, BLOCK);
	write_bytes(a, w->data, w->len);
	memset(h, 0, BLOCK);
	write_bytes(a, h, (BLOCK - w->len % BLOCK) % BLOCK);
	if (w->err)
		report_missing(a, name, "its end, because it is too long");
	wbuf_free(w);
}

/* report.3.  Secrets may overlap, so each is searched in the original. */
void
report_put_scrubbed(struct archive_out *a, const char *name, struct wbuf *w)
{
	const char *secret;
	const uint8_t *hit;
	struct wbuf out;
	size_t at, off, len;

	wbuf_init(&out, REPORT_MEMBER_MAX);
	if (w->len > 0)
		wbuf_bytes(&out, w->data, w->len);
	for (at = 0; at < a->secrets.len && out.len > 0; at += len + 1) {
		secret = (const char *)a->secrets.data + at;
		len = strnlen(secret, a->secrets.len - at);
		for (off = 0; (hit = memmem(w->data + off, w->len - off, secret,
				   len)) != NULL;
		     off++) {
			off = (size_t)(hit - w->data);
			memset(out.data + off, '*', len);
		}
	}
	out.err |= w->err;
	wbuf_free(w);
	report_put(a, name, &out);
}

int
report_close(struct archive_out *a)
{
	static const char end[2 * BLOCK];

	write_bytes(a, end, sizeof(end));
	if (close(a->fd) == -1 && a->error == 0)
		a->error = errno;
	return a->error;
}
