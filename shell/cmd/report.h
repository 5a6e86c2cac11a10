/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `report` writes one tar archive for a support request.  Four rules keep
 * secrets out:
 *
 * report.1  No folder is copied.  The key, reload.secret and password files are
 *           never members; only password files are read, for report.3.
 * report.2  No configuration file is copied.  A valid one is printed from its
 *           parsed form: without comments, without arguments of programs, and
 *           with only those device options that are known to be harmless.  Of
 *           an invalid one only the keys remain.
 * report.3  The values that report.2 withholds, and the passwords in files, are
 *           masked in logs and answers, in case another program has printed
 *           them.
 * report.4  Logs may quote an earlier configuration file, whose secrets
 *           report.3 does not know.  Only the positions and codes of its errors
 *           remain.
 */

#ifndef REPORT_H
#define REPORT_H

#include <limits.h>

#include "base/buf.h"
#include "shell/ui/shell.h"

#define REPORT_MEMBER_MAX (32 * 1024 * 1024)	/* bytes */

struct archive_out {
	int		 fd;
	int		 error;		/* of the first write that failed */
	char		 folder[48];	/* of all members */
	struct wbuf	 secrets;	/* each ends in a NUL */
	struct table	*missing;	/* rows with "what" and "why" */
};

/* The files of the local daemon. */
struct places {
	char	 conf[PATH_MAX], state[PATH_MAX];
	char	 log[PATH_MAX];		/* "": it logs to no file */
};

/* cmd_report.c */
void	 find_places(const struct shell *, struct places *);
/*
 * Visits the stored revisions, oldest first; visit may be NULL.  Returns their
 * number, with the newest one in path; or -1, with their folder in path.
 */
int	 walk_revisions(const char *state, void (*visit)(void *, const char *),
	    void *arg, char *path, size_t size);

/* report_file.c */
void	 report_missing(struct archive_out *, const char *what, const char *fmt,
	    ...) PRINTF_LIKE(3, 4);
void	 report_secret(struct archive_out *, const char *, size_t len);
/* Write a member verbatim, or masked by report.3; both free the text. */
void	 report_put(struct archive_out *, const char *name, struct wbuf *);
void	 report_put_scrubbed(struct archive_out *, const char *name,
	    struct wbuf *);
/* Ends and closes the archive; 0 or an errno. */
int	 report_close(struct archive_out *);
/* Appends the last max bytes of a regular file; 0 or an errno. */
int	 report_read(const char *path, size_t max, struct wbuf *);
void	 report_printf(struct wbuf *, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* report_conf.c.  Call it first, since it collects the secrets for report.3. */
void	 report_conf(struct archive_out *, const char *name, const char *path);

#endif /* REPORT_H */
