/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster facts --guest NAME FILE OWNER MOUNT...`, for clusterd-guest(8).  It
 * judges libvirt's XML of a guest, and prints these facts, an empty line, and
 * the XML to boot:
 *
 *   uuid, memory      the memory in MiB, without huge pages
 *   owner             OWNER, unless the XML names a user for qemu
 *   file              a real path that must be given to that owner
 *   disk, base        a writable disk or a backing file, as the XML names it
 *   needs, reads      a path that must exist; one that qemu must read
 *   medium            the same for a CD-ROM, which is left out if it is missing
 *   exposed           a file that breaks facts_guest.4, if libvirt labels it
 *   passed            the kind of a device of the host that the guest drives
 *   tpm               the version of an emulated TPM
 *   storage           any disk, medium, shared folder or nvram
 *   nvram             the file of UEFI's variables, or "default"
 *   transient         a disk whose writes libvirt discards
 *   skipping, extended, unread   findings of facts_chain.c
 *   interface, network, port
 *
 * --guest-spare examines no image on the MOUNTs (guest_ready.1).  --guest-live
 * examines and refuses no device at all.
 *
 * facts_guest.1  All that the guest writes lies below one of the MOUNTs.
 * facts_guest.2  The printed XML puts qemu into the service's slice.
 * facts_guest.3  That XML keeps libvirt from changing the owners of its disks.
 *     Otherwise the end of one qemu of a migration would take them from the
 *     other.  libvirt does label later files, such as those of a backup.
 * facts_guest.4  A file gets a new owner only if no other user than root can
 *     change where its path leads.
 * facts_guest.5  The printed XML keeps libvirt from deleting a TPM's state.
 */

#include <ctype.h>
#include <expat.h>
#include <fnmatch.h>
#include <libgen.h>
#include <stdarg.h>

#include "base/compat_expat.h"
#include "base/small_file.h"
#include "config/conf_path.h"
#include "facts.h"

#define DEVICES	   "/domain/devices/"
#define NVRAM	   "/domain/os/nvram"
#define BLANKS	   " \t\r\n"
#define KEEP_OWNER "<seclabel model='dac' relabel='no'/>"

enum {
	XML_MAX = 1 << 20,
	PLACE_LEN = FACTS_LAYERS * (sizeof("/backingStore") - 1),
	UUID_LEN = 36,
	LINKS_MAX = 40,
	WORD_LEN = 32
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
	char image[PATH_MAX];  /* a <source> that libvirt would label */
	char policy[WORD_LEN]; /* its startupPolicy */
	char bridge[WORD_LEN], port[WORD_LEN];
	struct facts_chain chain;	     /* of the current disk */
	double unit, memory, current_memory; /* in MiB */
	bool is_spare, is_live;
	bool readonly, is_cdrom, is_transient;
	bool has_hugepages, has_exposed_file, in_emulator;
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
	return fnmatch(place, g->place, 0) == 0;
}

/* A line break must not begin another fact. */
static void
print_fact(const struct guest *g, const char *name, const char *value)
{
	if (value[0] == '\0')
		return;
	fprintf(g->sh->out, "%s=", name);
	for (; *value != '\0'; value++)
		fputc(*value == '\n' ? '?' : *value, g->sh->out);
	fputc('\n', g->sh->out);
}

static void
add_markup(struct guest *g, const char *text)
{
	wbuf_bytes(&g->xml, text, strlen(text));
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

/* Unlike realpath(3), this does not look at the file on the volume. */
static bool
leads_to_volume(const struct guest *g, const char *path)
{
	char at[2 * PATH_MAX], folder[PATH_MAX], target[PATH_MAX];
	ssize_t len;

	(void)strlcpy(at, path, sizeof(at));
	for (unsigned i = 0; i < LINKS_MAX; i++) {
		if (is_on_volume(g, at))
			return true;
		(void)strlcpy(target, at, sizeof(target));
		if (realpath(dirname(target), folder) == NULL)
			break;
		if (is_on_volume(g, folder))
			return true;
		if ((len = readlink(at, target, sizeof(target) - 1)) <= 0)
			break;
		target[len] = '\0';
		(void)snprintf(at, sizeof(at), "%s/%s",
		    target[0] == '/' ? "" : folder,
		    target + (target[0] == '/'));
	}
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

static bool
note_exposure(const struct guest *g, const char *path)
{
	char why[PATH_MAX];

	if (g->is_spare || g->is_live || path[0] != '/' ||
	    !find_way_flaw(path, why))
		return false;
	print_fact(g, "exposed", path);
	return true;
}

/* facts_guest.1 */
static void
judge_storage(struct guest *g, const char *path)
{
	char real[PATH_MAX] = "", why[PATH_MAX];
	struct stat st = { .st_mode = 0 };

	if (g->is_spare && leads_to_volume(g, path))
		return;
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

static const char *
get_source(const char **attributes)
{
	static const char *const names[] = { "file", "dev", "dir", "path",
		"volume" };

	for (size_t i = 0; i < NITEMS(names); i++)
		if (get_attribute(attributes, names[i])[0] != '\0')
			return get_attribute(attributes, names[i]);
	return "";
}

static void
note_source(struct guest *g, const char **attributes)
{
	(void)strlcpy(g->source,
	    g->type[0] == '\0' ? get_attribute(attributes, "file") :
				 get_source(attributes),
	    PATH_MAX);
	(void)strlcpy(g->policy, get_attribute(attributes, "startupPolicy"),
	    WORD_LEN);
	g->is_cdrom &= g->type[0] == '\0' && g->policy[0] == '\0';
	if (g->is_cdrom && !g->is_spare && !g->is_live &&
	    access(g->source, F_OK) == -1 && errno == ENOENT)
		g->omitted = strlen(g->place);
}

static void
note_storage(struct guest *g, const char **attributes)
{
	const char *type = get_attribute(attributes, "type");

	if (is_at_storage(g)) {
		g->is_cdrom = has_attribute(attributes, "device", "cdrom");
		g->readonly = g->is_cdrom;
		g->is_transient = false;
		g->source[0] = g->type[0] = '\0';
		if (strcmp(type,
			is_at(g, DEVICES "filesystem") ? "mount" : "file") != 0)
			(void)strlcpy(g->type, type, sizeof(g->type));
	} else if (is_at(g, DEVICES "disk/readonly") ||
	    is_at(g, DEVICES "filesystem/readonly"))
		g->readonly = true;
	else if (is_at(g, DEVICES "disk/transient"))
		g->is_transient = true;
	else if (is_at(g, DEVICES "disk/backingStore*/source") &&
	    get_source(attributes)[0] == '/')
		print_fact(g, "base", get_source(attributes));
	else if (g->source[0] != '\0')
		return; /* libvirt takes the first source */
	else if (is_at(g, DEVICES "disk/source") || is_at(g, NVRAM "/source"))
		note_source(g, attributes);
	else if (is_at(g, DEVICES "filesystem/source"))
		(void)strlcpy(g->source, get_attribute(attributes, "dir"),
		    PATH_MAX);
}

/*
 * facts_guest.3.  Only a <source> can have a label.  The path also stays in the
 * text, where libvirt before 8.5 reads it.
 */
static void
add_nvram_source(struct guest *g, const char *path)
{
	char code[8];

	add_markup(g, "<source file='");
	for (; *path != '\0'; path++) {
		(void)snprintf(code, sizeof(code),
		    strchr("<&'\t", *path) != NULL ? "&#%d;" : "%c", *path);
		add_markup(g, code);
	}
	add_markup(g, "'>" KEEP_OWNER "</source>");
}

static void
end_storage(struct guest *g)
{
	const char *path = g->source[0] == '\0' && is_at(g, NVRAM) ?
	    g->text + strspn(g->text, BLANKS) :
	    g->source;
	const char *flaw;

	g->has_nvram |= is_at(g, NVRAM) && path[0] != '\0';
	if (is_at(g, NVRAM))
		print_fact(g, "nvram", path);
	if (g->is_transient)
		print_fact(g, "transient", path);
	print_fact(g, "storage", path);
	if (is_at(g, NVRAM) && g->source[0] == '\0' && path[0] != '\0')
		add_nvram_source(g, path);
	if (is_at(g, DEVICES "disk") && !g->readonly && !g->is_transient)
		print_fact(g, "disk", path[0] != '\0' ? path : g->type);
	if (g->is_live)
		return;
	if (is_at(g, DEVICES "disk") && !g->is_spare &&
	    (flaw = facts_judge_chain(&g->chain)) != NULL)
		print_fact(g, flaw, path);
	if (g->readonly && path[0] == '/' && !is_at(g, DEVICES "disk"))
		print_fact(g, "needs", path);
	else if (g->readonly && path[0] == '/' &&
	    strcmp(g->policy, "optional") != 0)
		print_fact(g, g->is_cdrom ? "medium" : "reads", path);
	else if (!g->readonly && g->type[0] != '\0')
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
}

/* facts_guest.5.  Call it after the start tag has been copied. */
static void
note_tpm(struct guest *g, const char **attributes)
{
	const char *keeps = get_attribute(attributes, "persistent_state");
	bool is_empty;

	if (is_at(g, DEVICES "tpm/backend")) {
		g->in_emulator = has_attribute(attributes, "type", "emulator");
		if (g->in_emulator)
			print_fact(g, "tpm",
			    get_attribute(attributes, "version"));
	}
	if (!g->in_emulator || g->is_live || g->xml.err)
		return;
	if (is_at(g, DEVICES "tpm/backend/source"))
		refuse(g,
		    "the cluster keeps the TPM's state itself: remove the <source> of the <tpm> from %s, and see clusterd-guest(8)",
		    g->file);
	if (!is_at(g, DEVICES "tpm/backend"))
		return;
	if (!has_attribute(attributes, "version", "2.0") ||
	    strcmp(keeps, "no") == 0)
		refuse(g,
		    "an emulated TPM needs version='2.0', and no persistent_state='no', in its <backend> in %s",
		    g->file);
	if (keeps[0] != '\0')
		return;
	is_empty = g->xml.data[g->xml.len - 2] == '/';
	g->xml.len -= is_empty ? 2 : 1;
	add_markup(g, " persistent_state='yes'");
	add_markup(g, is_empty ? "/>" : ">");
}

/* Collects the layers of a disk, which each <backingStore> nests deeper. */
static void
note_layer(struct guest *g, const char **attributes)
{
	static const char lower[] = "/backingStore";
	const char *rest = g->place + strlen(DEVICES "disk");
	struct facts_layer *layer = g->chain.layers;

	if (!is_at(g, DEVICES "disk*"))
		return;
	for (; strncmp(rest, lower, strlen(lower)) == 0; rest += strlen(lower))
		layer++;
	if (rest[0] == '\0') {
		g->chain.n = (unsigned)(layer - g->chain.layers) + 1;
		/* libvirt ends the chain at an element without a type. */
		*layer = (struct facts_layer){ .is_end = g->chain.n > 1 &&
			    has_attribute(attributes, "type", "") };
	} else if (strcmp(rest, "/source") == 0 && layer->path[0] == '\0')
		(void)strlcpy(layer->path, get_source(attributes), PATH_MAX);
	else if (strcmp(rest, "/driver") == 0 || strcmp(rest, "/format") == 0)
		layer->is_qcow2 = has_attribute(attributes, "type", "qcow2");
}

static void
note_passed(const struct guest *g, const char **attributes)
{
	const char *type = get_attribute(attributes, "type");
	const char *value = get_attribute(attributes, "value");

	if (is_at(g, DEVICES "hostdev") ||
	    (is_at(g, DEVICES "interface") &&
		(strcmp(type, "hostdev") == 0 || strcmp(type, "vdpa") == 0)))
		print_fact(g, "passed", g->place + strlen(DEVICES));
	if (is_at(g, DEVICES "disk") &&
	    has_attribute(attributes, "device", "lun"))
		print_fact(g, "passed", "lun");
	if (is_at(g, "/domain/*commandline/*arg") &&
	    (strstr(value, "vfio-") != NULL ||
		strstr(value, "usb-host") != NULL))
		print_fact(g, "passed", "commandline");
}

/* Returns the MiB of a unit such as "k", "MB" or "GiB". */
static double
parse_unit(const char *unit)
{
	const double base = strlen(unit) == 2 ? 1000 : 1024;
	const int letter = unit[0] == '\0' ? 'k' : tolower((uint8_t)unit[0]);
	double size = 1.0 / (1 << 20);

	for (const char *p = "bkmgtpe"; *p != '\0'; p++) {
		if (*p == letter)
			return size;
		size *= base;
	}
	return 0;
}

static void
note_needs(struct guest *g, const char **attributes)
{
	const char *network = get_attribute(attributes, "network");
	const char *device = get_attribute(attributes, "dev");

	g->unit = parse_unit(get_attribute(attributes, "unit"));
	g->has_hugepages |= is_at(g, "/domain/memoryBacking/hugepages");
	if (is_at(g, DEVICES "disk*/source"))
		(void)strlcpy(g->image, get_source(attributes), PATH_MAX);
	if (is_at(g, DEVICES "disk*/source/seclabel") &&
	    has_attribute(attributes, "model", "dac") &&
	    has_attribute(attributes, "relabel", "no"))
		g->image[0] = '\0';
	if (is_at(g, "/domain/sysinfo/entry"))
		g->has_exposed_file |=
		    note_exposure(g, get_attribute(attributes, "file"));
	if (is_at(g, DEVICES "interface"))
		g->bridge[0] = g->port[0] = '\0';
	if (is_at(g, DEVICES "interface/target"))
		(void)strlcpy(g->port, device, WORD_LEN);
	if (!is_at(g, DEVICES "interface/source"))
		return;
	(void)strlcpy(g->bridge, get_attribute(attributes, "bridge"), WORD_LEN);
	print_fact(g, "network", network);
	if (network[0] != '\0')
		return;
	print_fact(g, "interface", g->bridge);
	print_fact(g, device[0] == '/' ? "needs" : "interface", device);
}

static void
end_needs(struct guest *g)
{
	/* No element keeps libvirt from labelling these files. */
	static const char *const labelled[] = { "/domain/os/kernel",
		"/domain/os/initrd", "/domain/os/dtb", "/domain/os/shim",
		"/domain/os/acpi/table", "/domain/devices/pstore/path",
		"/domain/devices/memory/source/path" };
	char text[2 * WORD_LEN];

	for (size_t i = 0; i < NITEMS(labelled); i++)
		if (is_at(g, labelled[i]) && g->text[0] == '/') {
			print_fact(g, "needs", g->text);
			g->has_exposed_file |= note_exposure(g, g->text);
		}
	if ((is_at(g, DEVICES "emulator") || is_at(g, "/domain/os/loader")) &&
	    g->text[0] == '/')
		print_fact(g, "needs", g->text);
	if (is_at(g, DEVICES "disk*/source"))
		(void)note_exposure(g, g->image);
	if (is_at(g, "/domain/memory"))
		g->memory = strtod(g->text, NULL) * g->unit;
	if (is_at(g, "/domain/currentMemory"))
		g->current_memory = strtod(g->text, NULL) * g->unit;
	if (is_at(g, DEVICES "interface") && g->bridge[0] != '\0' &&
	    g->port[0] != '\0') {
		(void)snprintf(text, sizeof(text), "%s %s", g->port, g->bridge);
		print_fact(g, "port", text);
	}
}

/* facts_guest.3.  Call it after the start tag has been copied. */
static void
keep_owner(struct guest *g, const char **attributes)
{
	const bool is_file = is_at(g, DEVICES "disk*/source") ||
	    is_at(g, NVRAM "/source") ||
	    (is_at(g, DEVICES "*/source") &&
		get_attribute(attributes, "path")[0] == '/');
	bool is_empty;

	if (g->omitted != 0 || g->xml.err)
		return;
	is_empty = g->xml.data[g->xml.len - 2] == '/';
	if (is_at(g, NVRAM) && !is_empty &&
	    has_attribute(attributes, "type", "")) {
		g->xml.len--;
		add_markup(g, " type='file'>");
	} else if (is_file && get_source(attributes)[0] != '\0') {
		g->xml.len -= is_empty ? 2 : 0;
		add_markup(g,
		    is_empty ? ">" KEEP_OWNER "</source>" : KEEP_OWNER);
	}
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
	note_needs(g, attributes);
	note_passed(g, attributes);
	note_firmware(g, attributes);
	if (!g->refused)
		note_layer(g, attributes);
	if (is_at(g, "/domain/seclabel"))
		g->in_label = has_attribute(attributes, "model", "dac") &&
		    has_attribute(attributes, "type", "static");
	if (is_at(g, "/domain/resource") ||
	    (has_attribute(attributes, "model", "dac") &&
		strcmp(name, "seclabel") == 0 && g->omitted == 0))
		g->omitted = strlen(g->place);
	XML_DefaultCurrent(g->parser);
	keep_owner(g, attributes);
	note_tpm(g, attributes);
}

static void
end_element(void *arg, const char *name)
{
	struct guest *g = arg;

	if (g->refused)
		return;
	if (is_at_storage(g))
		end_storage(g);
	end_needs(g);
	if (is_at(g, "/domain/name") && strcmp(g->text, g->name) != 0)
		refuse(g,
		    "%s names the guest \"%.40s\", and not %s: give the guest and its service one name (virsh has domrename)",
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
		    xml_line(g->parser),
		    XML_ErrorString(XML_GetErrorCode(g->parser)));
	XML_ParserFree(g->parser);
	if (!g->has_name || !g->has_uuid)
		refuse(g,
		    "%s has no <domain> with a <name> and a valid <uuid>: write it with virsh dumpxml",
		    g->file);
	if (g->needs_nvram && !g->has_nvram && g->is_live)
		print_fact(g, "nvram", "default");
	else if (g->needs_nvram && !g->has_nvram)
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

/*
 * facts_guest.2 to 4.  With an exposed file libvirt must label nothing, and
 * then it refuses the labels of devices.
 */
static void
print_result(struct guest *g)
{
	const double memory =
	    g->current_memory > 0 ? g->current_memory : g->memory;
	void *label;

	while (g->has_exposed_file &&
	    (label = memmem(g->xml.data, g->xml.len, KEEP_OWNER,
		 strlen(KEEP_OWNER))) != NULL)
		memset(label, ' ', strlen(KEEP_OWNER));
	fprintf(g->sh->out,
	    "memory=%.0f\nowner=%s\n\n"
	    "%.*s<resource><partition>/clusterd/%s</partition></resource>\n"
	    "<seclabel type='static' model='dac' relabel='%s'>"
	    "<label>%s</label></seclabel>\n</domain>\n",
	    g->has_hugepages ? 0 : memory, g->owner, (int)g->xml.len,
	    (const char *)g->xml.data, g->name,
	    g->has_exposed_file ? "no" : "yes", g->owner);
}

int
facts_print_guest(struct shell *sh, char *const *words, unsigned n)
{
	struct guest g = { .sh = sh,
		.is_spare = strcmp(words[0], "--guest-spare") == 0,
		.is_live = strcmp(words[0], "--guest-live") == 0,
		.name = words[1],
		.file = words[2],
		.mounts = words + 4,
		.nmounts = n - 4 };

	(void)strlcpy(g.owner, words[3], sizeof(g.owner));
	wbuf_init(&g.xml, (size_t)4 * XML_MAX);
	parse_file(&g);
	if (!g.refused)
		print_result(&g);
	wbuf_free(&g.xml);
	return g.refused ? EX_BAD_FILE : EX_DONE;
}
