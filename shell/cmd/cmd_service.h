/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The parts of cmd_service.c that other files use too. */

#ifndef CMD_SERVICE_H
#define CMD_SERVICE_H

#include "config/service_keys.h"
#include "shell/ui/shell.h"

enum { TEXT = 1024 };

/* A copy of one row. */
struct answer {
	struct cl_field	 f[CL_FIELDS_MAX];
	unsigned	 n;
	const char	*node;		/* selects the row; NULL: any */
};

struct patience {
	unsigned	 total_ms;
	unsigned	 idle_ms;	/* since the service was changing */
};

/* The answer to a change of a key. */
struct put {
	bool		 done;
	int		 error;
	char		 why[256];
	uint64_t	 version;	/* afterwards; 0: there is no key */
	struct service_wish wish;
};

static inline const char *
get(const struct answer *a, const char *name)
{
	return field_str(a->f, a->n, name);
}

static inline bool
is(const struct answer *a, const char *name, const char *value)
{
	return strcmp(get(a, name), value) == 0;
}

static inline uint64_t
get_number(const struct answer *a, const char *name)
{
	return field_num(a->f, a->n, name);
}

/* Functions with a shell return an exit status, and have printed any error. */

void	 load_row(const struct table *, unsigned, struct answer *);
/* Gets the row of the service, or else its row for the node's name or id. */
int	 ask_row(struct shell *, const char *name, const char *node,
	    struct answer *);
void	 describe_service(const struct answer *, char text[TEXT]);
/* The runners will not change this state without a further cause. */
bool	 is_at_rest(const struct answer *);
/* Does it run, perhaps during a migration? */
bool	 is_serving(const struct answer *);
/* Sleeps for a twentieth of the time so far; false after the timeout. */
bool	 pause_poll(struct patience *, const struct answer *);
int	 report_timeout(struct shell *, const struct answer *,
	    const char *effect);
/* Puts a key, or deletes it for a NULL value.  Returns an errno, silently. */
int	 change_key(struct shell *, const char *key, const struct wbuf *value,
	    unsigned flags, struct put *);
/* Refuses a move that would stop the service, and start it nowhere. */
int	 check_move(struct shell *, const struct command *, struct answer *,
	    uint16_t *id);
/* Writes the wish, and waits for its outcome; the answer is the service's. */
int	 carry_out_wish(struct shell *, const struct command *,
	    struct service_wish *, struct answer *);

/* Is the name in that list, which commas separate? */
bool	 is_listed(const char *list, const char *name);

/* service_thaw.c */
/*
 * Waits while the service has a frozen volume on that node, and then sets
 * waited.  The service "" means all of the node's, and NULL each volume.
 */
int	 services_await_thaw(struct shell *, const char *node,
	    const char *service, bool *waited);

/* cmd_guest.c */
/* Waits while a guest starts or stops, and also for a migration if asked. */
int	 guest_await_rest(struct shell *, struct answer *, bool migration);
/* Judges a guest at rest after the migration of this command. */
int	 guest_judge_outcome(struct shell *, const struct command *,
	    const struct answer *, const char *source);

#endif /* CMD_SERVICE_H */
