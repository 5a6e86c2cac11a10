/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "device.h"
#include "config/conf_field.h"
#include "config/conf_key.h"

/* Ours to say; a device's options cannot override them.  "-" is "_" for agents. */
static bool
reserved(const char *name)
{
	static const char *const ours[] = { "action", "option", "nodename",
		"fail_time" };
	char plain[CONF_NAME_MAX + 1];

	(void)strlcpy(plain, name, sizeof(plain));
	for (char *p = plain; *p != '\0'; p++)
		if (*p == '-')
			*p = '_';
	for (size_t i = 0; i < NITEMS(ours); i++)
		if (strcmp(plain, ours[i]) == 0)
			return true;
	return false;
}

/* As the agent has it.  What it does not know may be something that it does not tell. */
static const char *
option_name(const struct device_ask *a, const struct conf_option *o)
{
	const struct metadata *md = a->agent->md;
	const char *name = md == NULL ? NULL : metadata_name(md, o->name);

	return name == NULL ? o->name : name;
}

static void
line(struct wbuf *w, const char *name, const char *value)
{
	wbuf_bytes(w, name, strlen(name));
	wbuf_bytes(w, "=", 1);
	wbuf_bytes(w, value, strlen(value));
	wbuf_bytes(w, "\n", 1);
}

/* Does it end with something that Python's strip() takes away? */
static bool
blank_end(const char *value)
{
	static const char *const wide[] = { "\xc2\x85", "\xc2\xa0",
		"\xe1\x9a\x80", "\xe2\x80\xa8", "\xe2\x80\xa9", "\xe2\x80\xaf",
		"\xe2\x81\x9f", "\xe3\x80\x80" };
	size_t len = strlen(value), n;
	const uint8_t *end = (const uint8_t *)value + len;

	if (len == 0)
		return false;
	if (end[-1] == ' ' || (end[-1] >= 0x09 && end[-1] <= 0x0d) ||
	    (end[-1] >= 0x1c && end[-1] <= 0x1f))
		return true;
	/* U+2000 to U+200A. */
	if (len >= 3 && memcmp(end - 3, "\xe2\x80", 2) == 0 &&
	    end[-1] >= 0x80 && end[-1] <= 0x8a)
		return true;
	for (size_t i = 0; i < NITEMS(wide); i++) {
		n = strlen(wide[i]);
		if (len >= n && memcmp(end - n, wide[i], n) == 0)
			return true;
	}
	return false;
}

/*
 * The library of the agents in Python takes blanks from the end of a line, and one
 * pair of quotes from a value: where it would do so, it gets quotes to take.  Other
 * agents take a value as it stands.
 */
static void
quoted_line(struct wbuf *w, const char *name, const char *value)
{
	size_t len = strlen(value);
	char text[CONF_PATH_LEN + 2];

	if (!blank_end(value) &&
	    (len < 2 || value[0] != '"' || value[len - 1] != '"')) {
		line(w, name, value);
		return;
	}
	snprintf(text, sizeof(text), "\"%s\"", value);
	line(w, name, text);
	explicit_bzero(text, sizeof(text));
}

/* Two agents end a value at its first blank: for "web 2" they would switch off "web". */
static bool
read_whole(const struct device_ask *a, const char *name, const char *value,
    char *why, size_t whysize)
{
	const struct metadata *md = a->agent->md;

	if (md == NULL || strpbrk(value, " \t") == NULL ||
	    (strcmp(md->name, "fence_virt") != 0 &&
		strcmp(md->name, "fence_xvm") != 0))
		return true;
	snprintf(why, whysize,
	    "option %s: %s reads a value only up to its first blank: choose a "
	    "name without",
	    name, md->name);
	return false;
}

/* The first line of a small file that nobody but its owner can read. */
static bool
read_secret(const char *path, char *value, size_t size, char *why,
    size_t whysize)
{
	struct stat st;
	ssize_t n;
	size_t len;
	int fd;

	fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd == -1 || fstat(fd, &st) == -1) {
		snprintf(why, whysize, "%s: %s", path, strerror(errno));
		if (fd != -1)
			close(fd);
		return false;
	}
	n = S_ISREG(st.st_mode) ? read(fd, value, size - 1) : -1;
	close(fd);
	if (n <= 0) {
		snprintf(why, whysize, "%s: no secret in it", path);
		return false;
	}
	if ((st.st_mode & (S_IRWXG | S_IRWXO)) != 0) {
		snprintf(why, whysize,
		    "%s: others can read this file (mode "
		    "%04o)",
		    path, (unsigned)(st.st_mode & 07777));
		explicit_bzero(value, size);
		return false;
	}
	value[n] = '\0';
	len = strcspn(value, "\r\n");
	if (len == 0 || (len == (size_t)n && (size_t)n == size - 1)) {
		snprintf(why, whysize, "%s: its first line is %s", path,
		    len == 0 ? "empty" : "too long");
		explicit_bzero(value, size);
		return false;
	}
	value[len] = '\0';
	return true;
}

static bool
option(const struct device_ask *a, const struct conf_option *o, struct wbuf *w,
    struct secrets *s, char *why, size_t whysize)
{
	const char *name = option_name(a, o);
	char value[CONF_PATH_LEN];
	bool ok = true;

	if (o->hidden) {
		snprintf(why, whysize, "option %s: its value is hidden here",
		    o->name);
		return false;
	}
	if (o->file)
		ok = read_secret(o->value, value, sizeof(value), why, whysize);
	else
		(void)strlcpy(value, o->value, sizeof(value));
	if (ok && (o->file || conf_option_secret(o->name))) {
		if (s->n == SECRETS_MAX) {
			snprintf(why, whysize, "too many secrets");
			ok = false;
		} else
			(void)strlcpy(s->value[s->n++], value,
			    sizeof(s->value[0]));
	}
	/* A value never starts a line of its own. */
	if (ok && strpbrk(value, "\r\n") != NULL) {
		snprintf(why, whysize, "option %s: more than one line",
		    o->name);
		ok = false;
	}
	ok = ok && read_whole(a, o->name, value, why, whysize);
	if (ok && a->agent->python)
		quoted_line(w, name, value);
	else if (ok)
		line(w, name, value);
	explicit_bzero(value, sizeof(value));
	return ok;
}

const char *
device_get_option(const struct conf_device *d, const char *name,
    const char *fallback)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++)
		if (strcmp(d->options[i].name, name) == 0)
			return d->options[i].value;
	return fallback;
}

static bool
has_option(const struct conf_device *d, const char *name)
{
	return device_get_option(d, name, NULL) != NULL;
}

const char *
device_get_plug(const struct conf_device *d, const struct conf_node *node)
{
	return device_get_option(d, "plug",
	    device_get_option(d, "port", conf_device_plug(d, node)));
}

const char *
device_get_tool(const struct conf_device *d)
{
	if (strcmp(conf_agent_name(d), "fence_mpath") == 0)
		return device_get_option(d, "mpathpersist_path",
		    device_get_option(d, "mpathpersist-path",
			"/usr/sbin/mpathpersist"));
	return device_get_option(d, "sg_persist_path",
	    device_get_option(d, "sg_persist-path", "/usr/bin/sg_persist"));
}

void
device_put_options(const struct conf_device *d, struct wbuf *w)
{
	char value[CONF_PATH_LEN], why[256];
	const struct conf_option *o;

	for (unsigned i = 0; i < d->noptions; i++) {
		o = &d->options[i];
		if (conf_option_unhashed(o->name))
			continue;
		if (!o->file ||
		    !read_secret(o->value, value, sizeof(value), why,
			sizeof(why)))
			(void)strlcpy(value, o->value, sizeof(value));
		wbuf_str(w, o->name);
		wbuf_str(w, value);
	}
	explicit_bzero(value, sizeof(value));
}

/*
 * Each agent has one of two names for it, or none; who gets the other one may
 * refuse.  One that does not say gets both.
 */
static void
plug_lines(const struct device_ask *a, struct wbuf *w)
{
	const char *value = conf_device_plug(a->device, a->victim);
	const struct metadata *md = a->agent->md;
	bool plug = has_option(a->device, "plug"),
	     port = has_option(a->device, "port");
	const char *name;

	if (md != NULL && md->nparams > 0) {
		name = metadata_name(md, "plug");
		if (name != NULL && !plug && !port)
			line(w, name, value);
		return;
	}
	if (!plug)
		line(w, "plug", value);
	if (!port)
		line(w, "port", value);
}

/* Who has a key on the disks needs one that no other node has. */
static void
key_line(const struct device_ask *a, struct wbuf *w)
{
	char key[CONF_KEY_LEN];

	if (conf_agent_reserves(a->device) &&
	    conf_key_of(a->cluster, a->device, a->victim->id, key))
		line(w, "key", key);
}

static void
fail_time_line(const struct device_ask *a, struct wbuf *w)
{
	const struct metadata *md = a->agent->md;
	char text[32];

	if (a->fail_time == 0 || md == NULL ||
	    metadata_param(md, "fail_time") == NULL)
		return;
	snprintf(text, sizeof(text), "%llu", (unsigned long long)a->fail_time);
	line(w, "fail_time", text);
	snprintf(text, sizeof(text), "%llu",
	    (unsigned long long)(a->timeout_us / 1000000));
	if (metadata_param(md, "clusterd_timeout") != NULL)
		line(w, "clusterd_timeout", text);
}

bool
device_talks(const struct conf_device *d, const struct agent *a)
{
	return a->library && a->md != NULL &&
	    metadata_param(a->md, "verbose_level") != NULL &&
	    !has_option(d, "verbose_level") &&
	    !has_option(d, "password_script") &&
	    !has_option(d, "passwd_script");
}

bool
device_input(const struct device_ask *a, struct wbuf *w, struct secrets *s,
    char *why, size_t whysize)
{
	const struct conf_device *d = a->device;
	unsigned i;

	s->n = 0;
	if (conf_device_plug(d, a->victim) == NULL) {
		snprintf(why, whysize, "node %s is no target of device %s",
		    a->victim->name, d->name);
		return false;
	}
	if (!read_whole(a, "port", conf_device_plug(d, a->victim), why,
		whysize))
		return false;
	line(w, "action", a->action);
	line(w, "nodename", conf_full_name(a->victim));
	plug_lines(a, w);
	key_line(a, w);
	fail_time_line(a, w);
	if (a->talks)
		line(w, "verbose_level", "2");
	for (i = 0; i < d->noptions; i++) {
		if (reserved(d->options[i].name) ||
		    reserved(option_name(a, &d->options[i])))
			continue;
		if (!option(a, &d->options[i], w, s, why, whysize))
			return false;
	}
	if (w->err) {
		snprintf(why, whysize, "device %s: too many options", d->name);
		return false;
	}
	return true;
}
