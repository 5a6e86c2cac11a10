/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `fs` shows the volumes mounted here, blocked calls, and files that bounce
 * between nodes.  The daemon knows only inode numbers.  Paths and programs come
 * from /proc, as far as the user may read it; a file that no program has open
 * is searched near the files that are open.  The whole volume is not searched,
 * since that would take every directory's glock from the node that uses it.
 */

#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "host/procfs.h"
#include "shell/ui/shell.h"

enum {
	NAME_SIZE = 256,
	WORD_LEN_MAX = 64,  /* directories that are read */
	ENTRIES_MAX = 4096, /* of each */
	SEARCH_S = 2
};

/* The search for one inode. */
struct search {
	const char *mount;
	struct procfs_file root;
	struct file_users *users;
	uint64_t inode;
	unsigned nnear;
	char near[WORD_LEN_MAX][NAME_SIZE]; /* the root is the first */
};

static void
add_program(struct file_users *u, pid_t pid)
{
	size_t used = strlen(u->programs);
	char name[32];

	if (!procfs_command(pid, name, sizeof(name)))
		strlcpy(name, "?", sizeof(name));
	if ((uint64_t)pid == u->pid)
		strlcpy(u->command, name, sizeof(u->command));
	snprintf(u->programs + used, sizeof(u->programs) - used, "%s%s (%d)",
	    used == 0 ? "" : ", ", name, (int)pid);
}

/* Adds a directory and its parents to the search; destroys dir. */
static void
add_search_dirs(struct search *s, char *dir)
{
	size_t len = strlen(s->mount);
	unsigned i;

	while (s->nnear < WORD_LEN_MAX && strncmp(dir, s->mount, len) == 0 &&
	    dir[len] == '/') {
		for (i = 0; i < s->nnear; i++)
			if (strcmp(s->near[i], dir) == 0)
				return;
		strlcpy(s->near[s->nnear++], dir, NAME_SIZE);
		*strrchr(dir, '/') = '\0';
	}
}

/* Whether the file is the inode; if not, its directory joins the search. */
static bool
match_open_file(void *arg, const struct procfs_file *f)
{
	struct search *s = arg;
	char path[NAME_SIZE], *last;
	ssize_t n;

	if (f->dev != s->root.dev)
		return false;
	n = readlink(f->link, path, sizeof(path) - 1);
	path[MAX(n, 0)] = '\0';
	if (f->ino == s->inode) {
		strlcpy(s->users->path, path, NAME_SIZE);
		return true;
	}
	last = strrchr(path, '/');
	if (last != NULL && !f->is_dir)
		*last = '\0';
	add_search_dirs(s, path);
	return false;
}

/* Directory entries contain the inode number, so no file is locked. */
static bool
search_dir(const struct search *s, const char *dir, char path[NAME_SIZE])
{
	struct dirent *e;
	struct procfs_file f;
	bool found = false;
	unsigned left = ENTRIES_MAX;
	DIR *d;

	if (!procfs_stat(AT_FDCWD, dir, &f) || f.dev != s->root.dev)
		return false;
	if (f.ino == s->inode)
		return strlcpy(path, dir, NAME_SIZE) < NAME_SIZE;
	d = opendir(dir);
	while (!found && d != NULL && left-- > 0 && (e = readdir(d)) != NULL)
		found = e->d_ino == s->inode && strcmp(e->d_name, "..") != 0 &&
		    snprintf(path, NAME_SIZE, "%s/%s", dir, e->d_name) <
			NAME_SIZE;
	if (d != NULL)
		closedir(d);
	return found;
}

/* May outlive the shell on a blocked volume, so it closes the shell's pipes. */
static int
run_search(const struct search *s, int answer)
{
	char path[NAME_SIZE];
	sigset_t none;

	if (dup2(answer, STDIN_FILENO) == -1)
		return 1;
	closefrom(STDOUT_FILENO);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	signal(SIGALRM, SIG_DFL);
	alarm(SEARCH_S);
	for (unsigned i = 0; i < s->nnear; i++)
		if (search_dir(s, s->near[i], path))
			return write(STDIN_FILENO, path, strlen(path)) == -1;
	return 1;
}

/*
 * Searches in a detached process, because `fs` must answer even if the volume
 * does not.  Returns false on a timeout.
 */
static bool
search_detached(const struct search *s, struct file_users *u)
{
	struct pollfd answer = { .events = POLLIN };
	bool in_time;
	ssize_t n;
	int fd[2];
	pid_t pid;

	if (pipe2(fd, O_CLOEXEC) == -1)
		return true;
	pid = fork();
	if (pid == 0)
		_exit(fork() == 0 ? run_search(s, fd[1]) : 0);
	close(fd[1]);
	if (pid != -1)
		(void)waitpid(pid, NULL, 0);
	answer.fd = fd[0];
	/*
	 * Time out before the alarm, which would look like a finished search.
	 */
	in_time = poll(&answer, 1, SEARCH_S * 1000 / 2) == 1;
	n = in_time ? read(fd[0], u->path, sizeof(u->path) - 1) : 0;
	u->path[MAX(n, 0)] = '\0';
	close(fd[0]);
	return in_time;
}

void
fs_find_users(const struct shell *sh, const char *mount, uint64_t inode,
    struct file_users *u, bool *patient)
{
	struct search s = { .mount = mount,
		.inode = inode,
		.nnear = 1,
		.users = u };
	pid_t pid;
	DIR *d;

	if (sh->at[0] != '\0' || inode == 0 ||
	    !procfs_stat(AT_FDCWD, mount, &s.root))
		return;
	strlcpy(s.near[0], mount, NAME_SIZE);
	d = opendir("/proc");
	while ((pid = procfs_next_pid(d)) != 0)
		if (procfs_uses(pid, USES_CWD | USES_FDS, match_open_file, &s))
			add_program(u, pid);
	if (d != NULL)
		closedir(d);
	if (u->path[0] == '\0' && *patient)
		*patient = search_detached(&s, u);
}

struct table *
fs_with_users(const struct shell *sh, const struct table *files)
{
	struct table *t = table_new();
	struct cl_field row[CL_FIELDS_MAX];
	const struct cl_field *f;
	struct file_users u;
	bool patient = true;
	unsigned i, n;

	for (i = 0; t != NULL && i < table_rows(files); i++) {
		f = table_get(files, i, &n);
		memset(&u, 0, sizeof(u));
		fs_find_users(sh, field_str(f, n, "mount"),
		    field_num(f, n, "inode"), &u, &patient);
		n = MIN(n, CL_FIELDS_MAX - 2u);
		memcpy(row, f, n * sizeof(*f));
		row[n++] = text_field("path", u.path);
		row[n++] = text_field("programs", u.programs);
		(void)table_row(t, row, n);
	}
	return t;
}

static void
text_waits(FILE *out, const struct cl_field *f, unsigned n)
{
	char waits[32], silent[32];

	text_duration(waits, sizeof(waits), field_num(f, n, "waits_us"));
	text_duration(silent, sizeof(silent),
	    field_num(f, n, "disk_silent_us"));
	if (field_str(f, n, "frozen")[0] != '\0')
		text_colored(out, COLOR_WARNING, "  %s is frozen %s",
		    field_str(f, n, "mount"), field_str(f, n, "frozen"));
	if (field_num(f, n, "waiting") != 0)
		text_colored(out, COLOR_WARNING,
		    "  %s: %llu system calls are blocked, the longest for %s",
		    field_str(f, n, "mount"),
		    (unsigned long long)field_num(f, n, "waiting"), waits);
	if (field_num(f, n, "disk_silent_us") != 0)
		text_colored(out, COLOR_ERROR,
		    "  %s: disk %s has not answered for %s",
		    field_str(f, n, "mount"), field_str(f, n, "device"),
		    silent);
}

static void
text_files(FILE *out, const struct table *files)
{
	const struct cl_field *f;
	const char *path, *programs;
	char inode[32];
	unsigned i, n;

	for (i = 0; i < table_rows(files); i++) {
		f = table_get(files, i, &n);
		path = field_str(f, n, "path");
		programs = field_str(f, n, "programs");
		snprintf(inode, sizeof(inode), "inode %llu",
		    (unsigned long long)field_num(f, n, "inode"));
		text_line(out,
		    "  %s: nodes take %s from each other %llu times a "
		    "second%s%s",
		    field_str(f, n, "mount"), path[0] == '\0' ? inode : path,
		    (unsigned long long)field_num(f, n, "turns"),
		    programs[0] == '\0' ? "" : "; open here: ", programs);
	}
}

int
cmd_fs(struct shell *sh, const struct command *cmd)
{
	struct table *t, *some, *raw = table_new(), *files = NULL;
	const struct cl_field *f;
	unsigned i, n;
	int ex;

	ex = cmd_ask(sh, "fs", cmd->arg, &t);
	/* An older daemon lacks this query. */
	if (ex == EX_DONE && raw != NULL &&
	    shell_show(sh, "fs-files", cmd->arg, table_row, raw) == 0)
		files = fs_with_users(sh, raw);
	table_free(raw);
	if (ex != EX_DONE)
		return ex;
	if (sh->json) {
		json_tables(sh->out, sh, "fs", t, "files", files);
	} else {
		some = table_new();
		for (i = 0; some != NULL && i < table_rows(t); i++) {
			f = table_get(t, i, &n);
			(void)table_row(some, f, field_until(f, n, "journal"));
		}
		if (some != NULL)
			shell_table(sh, "fs", some);
		table_free(some);
		for (i = 0; i < table_rows(t); i++) {
			f = table_get(t, i, &n);
			text_waits(sh->out, f, n);
		}
		if (files != NULL)
			text_files(sh->out, files);
	}
	table_free(files);
	table_free(t);
	return EX_DONE;
}
