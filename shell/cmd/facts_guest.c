/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster facts --guest NAME FILE OWNER MOUNT...`, for clusterd-guest(8).  It
 * judges libvirt's XML of a guest, and prints the facts uuid=, file= and
 * owner=, an empty line, and the XML to boot.  Each file must be given to that
 * owner: OWNER, unless the XML names a user for qemu.
 *
 * facts_guest.1  All that the guest writes lies below one of the MOUNTs.
 * facts_guest.2  The printed XML puts qemu into the service's slice.
 * facts_guest.3  That XML keeps libvirt from changing owners.  Otherwise the
 *     end of one qemu of a migration would take the disks from the other.
 * facts_guest.4  Only root can change where the path of such a file leads.
 */

#include <expat.h>
#include <stdarg.h>

#include "base/small_file.h"
#include "config/conf_path.h"
#include "facts.h"

#define DEVICES "/domain/devices/"
#define NVRAM	"/domain/os/nvram"
#define BLANKS	" \t\r\n"

enum {
	XML_MAX = 1 << 20,
	PLACE_LEN = 1024,
	UUID_LEN = 36
};

struct guest {
	struct shell *sh;
	const char *name, *file;
	char owner[128];
	bool in_label; /* the XML's own choice of that owner */
	char *const *mounts;
	unsigned nmounts;
	XML_Parser parser;
	struct wbuf xml;
	char place[PLACE_LEN]; /* of the current element, such as NVRAM */
	size_t omitted;	       /* length of the place that is left out, or 0 */
	char text[PATH_MAX];   /* since the last tag */
	char source[PATH_MAX]; /* of the current device */
	char type[16];	       /* of that device, unless it has a path */
	bool readonly;
	bool has_name, has_uuid, has_nvram, needs_nvram, refused;
};

static void PRINTF_LIKE(2, 3) refuse(struct guest *g, const char *fmt, ...)
{
	char why[PATH_MAX];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(why, sizeof(why), fmt, ap);
	va_end(ap);
	if (!g->refused)
		(void)shell_error(g->sh, EX_BAD_FILE, "E_FAILED", "%s", why);
	g->refused = true;
}

static bool
is_at(const struct guest *g, const char *place)
{
	return strcmp(g->place, place) == 0;
}

static const char *
get_attribute(const char **attributes, const char *name)
{
	for (; *attributes != NULL; attributes += 2)
		if (strcmp(attributes[0], name) == 0)
			return attributes[1];
	return "";
}

static bool
has_attribute(const char **attributes, const char *name, const char *value)
{
	return strcmp(get_attribute(attributes, name), value) == 0;
}

static bool
is_on_volume(const struct guest *g, const char *path)
{
	char mount[PATH_MAX];

	for (unsigned i = 0; i < g->nmounts; i++)
		if (realpath(g->mounts[i], mount) != NULL &&
		    strncmp(path, mount, strlen(mount)) == 0 &&
		    strchr("/", path[strlen(mount)]) != NULL)
			return true;
	return false;
}

/* facts_guest.4.  The file itself belongs to qemu's user. */
static bool
find_way_flaw(const char *path, char why[PATH_MAX])
{
	struct path_flaws flaws;

	if (!path_find_flaws(path, 0, &flaws)) {
		(void)strlcpy(why, strerror(errno), PATH_MAX);
		return true;
	}
	if (S_ISREG(flaws.foreign.st.st_mode))
		flaws.foreign.path[0] = '\0';
	if (S_ISREG(flaws.writable.st.st_mode))
		flaws.writable.path[0] = '\0';
	return path_describe_flaw(&flaws, why, PATH_MAX);
}

/* facts_guest.1 */
static void
judge_storage(struct guest *g, const char *path)
{
	char real[PATH_MAX] = "", why[PATH_MAX];
	struct stat st = { .st_mode = 0 };

	if (path[0] == '/' &&
	    (realpath(path, real) == NULL || stat(real, &st) == -1))
		refuse(g,
		    "the guest's file %s: %s; put it on a volume of the service, or correct the XML",
		    path, strerror(errno));
	else if (!is_on_volume(g, real) ||
	    !(S_ISREG(st.st_mode) || S_ISDIR(st.st_mode)))
		refuse(g,
		    "the guest writes to %s, which is outside the service's volumes: move it there, or name its volume",
		    path);
	else if (strchr(real, '\n') != NULL)
		refuse(g, "the name %s has a line break: rename the file",
		    real);
	else if (S_ISREG(st.st_mode) && find_way_flaw(path, why))
		refuse(g,
		    "another user can replace a file of the guest: %s; let only root write there",
		    why);
	else if (S_ISREG(st.st_mode))
		fprintf(g->sh->out, "file=%s\n", real);
}

static bool
is_at_storage(const struct guest *g)
{
	return is_at(g, DEVICES "disk") || is_at(g, DEVICES "filesystem") ||
	    is_at(g, NVRAM);
}

static void
note_storage(struct guest *g, const char **attributes)
{
	const char *type = get_attribute(attributes, "type");

	if (is_at_storage(g)) {
		g->readonly = has_attribute(attributes, "device", "cdrom");
		g->source[0] = g->type[0] = '\0';
		if (strcmp(type,
			is_at(g, DEVICES "filesystem") ? "mount" : "file") != 0)
			(void)strlcpy(g->type, type, sizeof(g->type));
	} else if (is_at(g, DEVICES "disk/readonly") ||
	    is_at(g, DEVICES "filesystem/readonly"))
		g->readonly = true;
	else if (g->source[0] != '\0')
		return; /* libvirt takes the first source */
	else if (is_at(g, DEVICES "disk/source") || is_at(g, NVRAM "/source"))
		(void)strlcpy(g->source, get_attribute(attributes, "file"),
		    PATH_MAX);
	else if (is_at(g, DEVICES "filesystem/source"))
		(void)strlcpy(g->source, get_attribute(attributes, "dir"),
		    PATH_MAX);
}

static void
end_storage(struct guest *g)
{
	const char *path = g->source[0] == '\0' && is_at(g, NVRAM) ?
	    g->text + strspn(g->text, BLANKS) :
	    g->source;

	g->has_nvram |= is_at(g, NVRAM) && path[0] != '\0';
	if (!g->readonly && g->type[0] != '\0')
		refuse(g,
		    "the guest writes to a disk of the type %s, outside the service's volumes: use type='file' and a path on a volume",
		    g->type);
	else if (!g->readonly && path[0] != '\0')
		judge_storage(g, path);
}

/* Without a path in the XML, libvirt keeps such state on the node's disk. */
static void
note_firmware(struct guest *g, const char **attributes)
{
	if (is_at(g, "/domain/os"))
		g->needs_nvram |= has_attribute(attributes, "firmware", "efi");
	if (is_at(g, "/domain/os/loader"))
		g->needs_nvram =
		    !has_attribute(attributes, "stateless", "yes") &&
		    (g->needs_nvram ||
			has_attribute(attributes, "type", "pflash"));
	if (is_at(g, DEVICES "tpm/backend") &&
	    has_attribute(attributes, "type", "emulator"))
		refuse(g,
		    "the guest's emulated TPM would lose its keys at each boot: remove <tpm> from %s if the guest needs none",
		    g->file);
}

static void
copy_markup(void *arg, const char *text, int len)
{
	struct guest *g = arg;

	if (g->place[0] != '\0' && g->omitted == 0)
		wbuf_bytes(&g->xml, text, (size_t)len);
}

static void
add_text(void *arg, const char *text, int len)
{
	struct guest *g = arg;
	const size_t at = strlen(g->text);

	(void)snprintf(g->text + at, sizeof(g->text) - at, "%.*s", len, text);
	XML_DefaultCurrent(g->parser);
}

static void
start_element(void *arg, const char *name, const char **attributes)
{
	struct guest *g = arg;

	(void)strlcat(g->place, "/", PLACE_LEN);
	if (strlcat(g->place, name, PLACE_LEN) >= PLACE_LEN)
		refuse(g, "%s is nested too deeply: correct it", g->file);
	g->text[0] = '\0';
	note_storage(g, attributes);
	note_firmware(g, attributes);
	if (is_at(g, "/domain/seclabel"))
		g->in_label = has_attribute(attributes, "model", "dac") &&
		    has_attribute(attributes, "type", "static");
	if (is_at(g, "/domain/resource") ||
	    (has_attribute(attributes, "model", "dac") &&
		strcmp(name, "seclabel") == 0 && g->omitted == 0))
		g->omitted = strlen(g->place);
	XML_DefaultCurrent(g->parser);
}

static void
end_element(void *arg, const char *name)
{
	struct guest *g = arg;

	if (g->refused)
		return;
	if (is_at_storage(g))
		end_storage(g);
	if (is_at(g, "/domain/name") && strcmp(g->text, g->name) != 0)
		refuse(g,
		    "%s names the guest \"%.40s\", and not %s: give the guest and its service one name",
		    g->file, g->text, g->name);
	g->has_name |= is_at(g, "/domain/name");
	if (is_at(g, "/domain/uuid") && strlen(g->text) == UUID_LEN &&
	    strspn(g->text, "0123456789abcdefABCDEF-") == UUID_LEN) {
		fprintf(g->sh->out, "uuid=%s\n", g->text);
		g->has_uuid = true;
	}
	if (is_at(g, "/domain/seclabel/label") && g->in_label)
		(void)snprintf(g->owner, sizeof(g->owner), "%.*s",
		    (int)strcspn(g->text, "<&" BLANKS), g->text);
	if (!is_at(g, "/domain"))
		XML_DefaultCurrent(g->parser);
	if (g->omitted == strlen(g->place))
		g->omitted = 0;
	g->place[strlen(g->place) - strlen(name) - 1] = '\0';
}

/* libvirt might read an entity or a default attribute in another way. */
static void
refuse_doctype(void *arg)
{
	struct guest *g = arg;

	refuse(g, "%s has a DOCTYPE: remove that", g->file);
	(void)XML_StopParser(g->parser, XML_FALSE);
}

static void
parse_text(struct guest *g, const char *text, int len)
{
	if ((g->parser = XML_ParserCreate(NULL)) == NULL) {
		refuse(g, "out of memory");
		return;
	}
	XML_SetUserData(g->parser, g);
	XML_SetElementHandler(g->parser, start_element, end_element);
	XML_SetCharacterDataHandler(g->parser, add_text);
	XML_SetDefaultHandler(g->parser, copy_markup);
	XML_SetEndDoctypeDeclHandler(g->parser, refuse_doctype);
	if (XML_Parse(g->parser, text, len, XML_TRUE) != XML_STATUS_OK)
		refuse(g, "%s is damaged in line %lu: %s; correct it", g->file,
		    (unsigned long)XML_GetCurrentLineNumber(g->parser),
		    XML_ErrorString(XML_GetErrorCode(g->parser)));
	XML_ParserFree(g->parser);
	if (!g->has_name || !g->has_uuid)
		refuse(g,
		    "%s has no <domain> with a <name> and a valid <uuid>: write it with virsh dumpxml",
		    g->file);
	if (g->needs_nvram && !g->has_nvram)
		refuse(g,
		    "the guest's UEFI variables would be lost at each boot: name a file on a volume in <nvram> of %s",
		    g->file);
	if (g->xml.err)
		refuse(g, "out of memory");
}

static void
parse_file(struct guest *g)
{
	static char text[XML_MAX];
	struct path_flaws flaws;
	const bool found = path_find_flaws(g->file, 0, &flaws);
	char why[PATH_MAX];
	ssize_t len;

	if (path_describe_flaw(&flaws, why, sizeof(why))) {
		refuse(g,
		    "another user can change the guest's XML: %s; let only root write there",
		    why);
		return;
	}
	len = found ? small_file_read(g->file, O_NONBLOCK, text, XML_MAX) : -1;
	if (len == -1 || len == XML_MAX)
		refuse(g,
		    "%s cannot be read: %s; put the guest's XML there, or correct the entry",
		    g->file, strerror(len == -1 ? errno : EFBIG));
	else
		parse_text(g, text, (int)len);
}

int
facts_print_guest(struct shell *sh, char *const *words, unsigned n)
{
	struct guest g = { .sh = sh,
		.name = words[0],
		.file = words[1],
		.mounts = words + 3,
		.nmounts = n - 3 };

	(void)strlcpy(g.owner, words[2], sizeof(g.owner));
	wbuf_init(&g.xml, (size_t)2 * XML_MAX);
	parse_file(&g);
	if (!g.refused) /* facts_guest.2 and 3 */
		fprintf(sh->out,
		    "owner=%s\n\n%.*s<resource><partition>/clusterd/%s</partition></resource>\n"
		    "<seclabel type='static' model='dac' relabel='no'>"
		    "<label>%s</label></seclabel>\n</domain>\n",
		    g.owner, (int)g.xml.len, (const char *)g.xml.data, g.name,
		    g.owner);
	wbuf_free(&g.xml);
	return g.refused ? EX_BAD_FILE : EX_DONE;
}
