/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Draws the calls of a round.  A few calls make a tree and open it; then come
 * waves of concurrent calls; at last the programs examine the tree.  The model
 * guesses the tree before each wave, so that most calls would succeed alone.
 * Only the seed decides: the guess does not learn the real results.
 */

#include <err.h>

#include "regress/rig/seed.h"
#include "linear_model.h"

enum {
	TRIES = 12,
	MAX_STEPS = 64,
	MAX_PAUSE_US = 1500
};

/* Two calls rarely meet in a fault unless a round has few kinds of calls. */
static const struct theme {
	const char *name;
	unsigned names, waves;
	unsigned directories; /* percent of the first inodes */
	unsigned deep;	      /* percent of paths that leave the top */
	unsigned weights[KINDS];
} themes[] = {
	{ "files", 3, 5, 10, 15,
	    { [OPEN] = 4,
		[SYMLINK] = 1,
		[LINK] = 2,
		[UNLINK] = 2,
		[RENAME] = 10,
		[STAT] = 2,
		[LIST] = 1 } },
	{ "directories", 4, 5, 100, 15,
	    { [OPEN] = 1,
		[MKDIR] = 3,
		[RMDIR] = 3,
		[RENAME] = 10,
		[STAT] = 1,
		[LIST] = 1 } },
	{ "rights", 2, 4, 50, 50,
	    { [OPEN] = 4,
		[MKDIR] = 1,
		[LINK] = 1,
		[UNLINK] = 1,
		[RMDIR] = 1,
		[RENAME] = 2,
		[CHMOD] = 8,
		[TRUNCATE] = 1,
		[STAT] = 3 } },
	{ "data", 1, 10, 0, 0,
	    { [TRUNCATE] = 6,
		[APPEND] = 6,
		[STAT] = 1,
		[READ] = 1,
		[SENDFILE] = 4,
		[SPLICE] = 2 } },
	{ "pages", 1, 10, 0, 0,
	    { [TRUNCATE] = 4,
		[APPEND] = 8,
		[STAT] = 1,
		[READ] = 6,
		[SENDFILE] = 1 } },
	{ "all", 3, 4, 50, 50,
	    { 4, 2, 2, 2, 2, 2, 4, 1, 2, 2, 2, 2, 1, 1, 1 } },
};

static const struct theme *theme;
static struct history *history;
static struct world guess;
static unsigned wave, inodes, appends;

static bool
draw_chance(unsigned percent)
{
	return draw_below(100) < percent;
}

static enum kind
draw_kind(void)
{
	unsigned sum = 0, drawn;
	enum kind kind = OPEN;

	for (size_t i = 0; i < KINDS; i++)
		sum += theme->weights[i];
	for (drawn = draw_below(sum); drawn >= theme->weights[kind]; kind++)
		drawn -= theme->weights[kind];
	return kind;
}

static uint8_t
draw_name(void)
{
	return draw_below(MAX(theme->names, 1));
}

static struct path
draw_path(void)
{
	struct path p = { .base = TOP_FD, .len = 1 };

	if (draw_chance(theme->deep)) {
		p.base = draw_chance(50) ? DIR_FD : TOP_FD;
		p.len = p.base == TOP_FD || draw_chance(20) ? 2 : 1;
	}
	for (size_t i = 0; i < p.len; i++)
		p.name[i] = draw_name();
	return p;
}

static unsigned
draw_open_flags(void)
{
	static const unsigned flags[] = { 0, WRITE, WRITE | TRUNC, CREAT,
		WRITE | CREAT, WRITE | CREAT | TRUNC, WRITE | CREAT | EXCL };

	return (draw_chance(15) ? NOFOLLOW : 0) |
	    (draw_chance(theme->directories * 2 / 3) ?
		    DIRECTORY :
		    flags[draw_below(NITEMS(flags))]);
}

static void
draw_arguments(struct call *c)
{
	static const unsigned renames[] = { 0, 0, 0, 0, 0, 0, NOREPLACE,
		NOREPLACE, EXCHANGE, EXCHANGE, EXCHANGE, WHITEOUT };
	static const unsigned modes[] = { 0700, 0710, 0750, 0600, 0500, 0300 };
	const struct path file = { .base = FILE_FD }, dir = { .base = DIR_FD };

	c->path = c->kind >= READ || c->kind == APPEND ? file : draw_path();
	if (c->kind == LINK || c->kind == RENAME)
		c->to = draw_path();
	if ((c->kind == STAT || c->kind == CHMOD) && draw_chance(30))
		c->path = draw_chance(theme->directories) ? dir : file;
	switch (c->kind) {
	case OPEN:
		c->flags = draw_open_flags();
		break;
	case SYMLINK:
		c->to.len = 1;
		c->to.name[0] = draw_name();
		break;
	case RENAME:
		c->flags = renames[draw_below(NITEMS(renames))];
		break;
	case CHMOD:
		c->value = modes[draw_below(NITEMS(modes))];
		break;
	case TRUNCATE:
		c->value = draw_chance(60) ? 0 : draw_below(CELLS);
		if (theme->names == 1 || draw_chance(50))
			c->path = file;
		break;
	case APPEND:
		c->len = 1 + draw_below(8);
		break;
	case STAT:
		c->flags = c->path.len > 0 && draw_chance(50) ? NOFOLLOW : 0;
		break;
	case LIST:
		c->path = dir;
		c->path.base = draw_chance(50) ? DIR_FD : TOP_FD;
		break;
	default:
		if (c->kind >= READ) {
			c->value = draw_chance(60) ? 0 : draw_below(CELLS / 2);
			c->len = 1 + draw_below(CELLS - c->value);
		}
	}
}

/* Changes the world only if the call would succeed there. */
static bool
apply_call(struct world *w, const struct call *c)
{
	struct world next = *w;
	const struct program *p = &next.programs[c->program];
	uint32_t done = p->done;

	for (int i = 0; i < MAX_STEPS && p->done == done; i++) {
		/* These have no result yet that the model could match. */
		if (c->kind >= STAT && p->task.phase == DECIDE)
			return true;
		if (take_step(&next, c, 0) == BLOCKED)
			return false;
	}
	if (p->done != done)
		*w = next;
	return p->done != done;
}

static bool
is_worth_making(const struct world *w, const struct call *c)
{
	struct world copy = *w;

	if (c->kind == RENAME && memcmp(&c->path, &c->to, sizeof(c->to)) == 0)
		return false;
	return apply_call(&copy, c);
}

/* Leaves the call out if it would exceed a limit of the model. */
static void
add_call(struct world *w, struct call c)
{
	if (history->count == CALLS ||
	    (creates_inode(&c) && inodes == INODES - 1) ||
	    (c.kind == APPEND && appends == APPENDS))
		return;
	if (creates_inode(&c))
		c.inode = inodes++;
	if (c.kind == APPEND)
		c.value = 'A' + appends++;
	c.wave = wave;
	history->calls[history->count++] = c;
	apply_call(w, &c);
}

/* The call has a wave of its own. */
static void
add_alone(struct call c)
{
	add_call(&guess, c);
	wave++;
}

/* A program notices best what happens to the directory that it has open. */
static void
aim_at_open_directory(const struct world *w, struct call *c)
{
	uint8_t open = w->programs[c->program].fd[DIR_FD];
	struct path *victim = c->kind == RENAME ? &c->to : &c->path;

	for (unsigned i = 0; i < NAMES && open != NO_INODE; i++)
		if (w->inodes[TOP_INODE].entry[i] == open)
			*victim = (struct path){ TOP_FD, 1, { i } };
}

/* One call in ten is blind. */
static struct call
draw_call(const struct world *w, unsigned program)
{
	unsigned tries = draw_chance(10) ? 1 : TRIES;
	enum kind kind = OPEN;
	struct call c;

	for (unsigned i = 0;; i++) {
		if (i % 4 == 0)
			kind = draw_kind();
		c = (struct call){ .program = program,
			.kind = kind,
			.inode = INODES - 1 };
		draw_arguments(&c);
		if ((kind == RENAME || kind == RMDIR) && draw_chance(50))
			aim_at_open_directory(w, &c);
		if (i + 1 == tries || is_worth_making(w, &c))
			return c;
	}
}

/* Makes the same call as a rival, or moves the rival's target away. */
static struct call
draw_rival(const struct call *rival)
{
	struct call c = *rival;

	if ((c.kind != RENAME && c.kind != RMDIR) || draw_chance(50))
		return c;
	if (c.kind == RENAME)
		c.path = c.to;
	c.kind = RENAME;
	c.to = draw_path();
	c.flags = draw_chance(30) ? EXCHANGE : 0;
	return c;
}

static void
draw_wave(unsigned players)
{
	size_t first = history->count;
	unsigned percent = 30 + draw_below(50), start = draw_below(PROGRAMS);

	for (unsigned i = 0; i < PROGRAMS; i++) {
		unsigned program = (start + i) % PROGRAMS;
		struct world own = guess;

		if ((players >> program & 1) == 0 || !draw_chance(percent))
			continue;
		for (unsigned n = draw_chance(30) ? 2 : 1; n > 0; n--) {
			struct call c = draw_call(&own, program);
			size_t others = history->count - first;

			if (others > 0 && theme->names > 1 && draw_chance(35))
				c = draw_rival(
				    &history
					 ->calls[first + draw_below(others)]);
			c.program = program;
			c.pause_us =
			    draw_chance(50) ? draw_below(MAX_PAUSE_US) : 0;
			add_call(&own, c);
		}
	}
	for (size_t i = first; i < history->count; i++)
		apply_call(&guess, &history->calls[i]);
	wave++;
}

static unsigned
draw_player(unsigned players)
{
	unsigned program;

	do
		program = draw_below(PROGRAMS);
	while ((players >> program & 1) == 0);
	return program;
}

/*
 * A node caches a file that it has just changed.  Only one program writes,
 * since cached appends are not atomic across nodes.
 */
static void
open_cached(unsigned players)
{
	const struct path file = { TOP_FD, 1, { 0 } };
	unsigned writer = draw_player(players);

	add_alone((struct call){ .program = writer,
	    .kind = OPEN,
	    .path = file,
	    .flags = CREAT });
	for (unsigned i = 0; i < PROGRAMS; i++) {
		if ((players >> i & 1) == 0)
			continue;
		add_alone((struct call){ .program = i,
		    .kind = CHMOD,
		    .path = file,
		    .value = 0600 });
		add_alone(
		    (struct call){ .program = i, .kind = OPEN, .path = file });
	}
	add_alone((struct call){ .program = writer,
	    .kind = OPEN,
	    .path = file,
	    .flags = WRITE | LATE });
}

static void
draw_tree(unsigned players)
{
	unsigned writer = draw_player(players);

	for (unsigned i = 0; i < theme->names; i++) {
		struct call c = { .program = writer,
			.kind = MKDIR,
			.path = draw_path() };

		if (!draw_chance(theme->directories)) {
			c.kind = OPEN;
			c.flags = WRITE | CREAT;
		}
		if (i + 1 < theme->names)
			c.path = (struct path){ TOP_FD, 1, { i } };
		add_call(&guess, c);
	}
	wave++;
	for (unsigned i = 0; i < PROGRAMS; i++) {
		struct call c = { .program = i,
			.kind = OPEN,
			.path = { TOP_FD, 1, { draw_name() } } };
		uint8_t id = guess.inodes[TOP_INODE].entry[c.path.name[0]];

		if (guess.inodes[id].type == 'd')
			c.flags = DIRECTORY;
		else if (i == writer || draw_chance(20))
			c.flags = WRITE;
		if ((players >> i & 1) != 0 && id != NO_INODE)
			add_call(&guess, c);
	}
	wave++;
}

static void
draw_audit(unsigned players)
{
	for (unsigned i = 0; i < PROGRAMS; i++) {
		struct call c = { .program = i, .kind = LIST };

		if ((players >> i & 1) == 0)
			continue;
		if (i % PER_NODE == 0)
			add_call(&guess, c);
		c.path.base = DIR_FD;
		if (guess.programs[i].fd[DIR_FD] != NO_INODE)
			add_call(&guess, c);
	}
	for (unsigned i = 0; i < theme->names; i++)
		add_call(&guess,
		    (struct call){ .program = draw_player(players),
			.kind = STAT,
			.path = { TOP_FD, 1, { i } },
			.flags = NOFOLLOW });
}

static const struct theme *
choose_theme(unsigned seed, const char *name)
{
	if (name == NULL)
		return &themes[seed % NITEMS(themes)];
	for (size_t i = 0; i < NITEMS(themes); i++)
		if (strcmp(themes[i].name, name) == 0)
			return &themes[i];
	errx(64, "no theme is named %s; see clusterd-testing(7)", name);
}

/* Returns the name of the theme.  The seed chooses one if name is NULL. */
const char *
draw_round(struct history *h, unsigned seed, const char *name)
{
	unsigned players = 0, cached;

	srandom(seed);
	theme = choose_theme(seed, name);
	history = h;
	h->count = wave = appends = 0;
	inodes = TOP_INODE + 1;
	init_world(&guess, INODES);
	for (unsigned i = 0; i < PROGRAMS; i++)
		if (i % PER_NODE == 0 ||
		    draw_chance(theme->names == 1 ? 70 : 35))
			players |= 1U << i;
	if (strcmp(theme->name, "pages") == 0)
		open_cached(players);
	else
		draw_tree(players);
	/* Cached names make the other nodes wait, so few rounds have them. */
	cached = draw_below(theme->waves * 16);
	for (unsigned i = 0; i < theme->waves; i++) {
		if (i == cached)
			add_alone(
			    (struct call){ .program = draw_player(players),
				.kind = STAT,
				.path = draw_path(),
				.flags = OFTEN });
		draw_wave(players);
	}
	draw_audit(players);
	return theme->name;
}
