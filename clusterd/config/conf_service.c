/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Questions about the entries of the section services, and its checks. */

#include <arpa/inet.h>
#include <sodium.h>
#include <stdio.h>

#include "conf_field.h"
#include "conf_finding.h"
#include "conf_reservation.h"
#include "conf_same.h"
#include "conf_service.h"

#define GUEST_UNIT "clusterd-guest@"

enum {
	ENTRY_MAX = 65536,   /* bytes, encoded */
	FIFTH_FIELDS = 9,    /* the rows of an entry that 0.3.0 has */
	SIXTH_FIELDS = 14,   /* and 0.4.0 */
	SEVENTH_FIELDS = 16, /* and 0.5.0 */
	SERVICE_TYPES = 4    /* the first of the suffixes */
};

static const char *const suffixes[] = { ".service", ".socket", ".timer",
	".path", ".target", ".mount", ".automount", ".swap", ".device",
	".slice", ".scope" };

bool
conf_parse_address(const char *text, struct service_address *a)
{
	char host[CONF_ADDR_LEN], *p;

	memset(a, 0, sizeof(*a));
	if (strlcpy(host, text, sizeof(host)) >= sizeof(host) ||
	    (p = strchr(host, '/')) == NULL)
		return false;
	for (*p++ = '\0'; *p >= '0' && *p <= '9' && a->prefix < 100; p++)
		a->prefix = a->prefix * 10 + (unsigned)(*p - '0');
	a->family = strchr(host, ':') != NULL ? AF_INET6 : AF_INET;
	a->len = a->family == AF_INET ? 4 : 16;
	return *p == '\0' && a->prefix > 0 && a->prefix <= 8 * a->len &&
	    inet_pton(a->family, host, a->bytes) == 1;
}

const char *
conf_unit_suffix(const char *name)
{
	const char *dot = strrchr(name, '.');

	for (size_t i = 0; dot != NULL && i < NITEMS(suffixes); i++)
		if (strcmp(dot, suffixes[i]) == 0)
			return suffixes[i];
	return "";
}

static bool
is_guest_unit(const char *name)
{
	return strncmp(name, GUEST_UNIT, strlen(GUEST_UNIT)) == 0;
}

bool
conf_unit_ok(const char *name)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyz0123456789"
				      "ABCDEFGHIJKLMNOPQRSTUVWXYZ:_.@-\\";
	const char *suffix = conf_unit_suffix(name);
	size_t len = strlen(name) - strlen(suffix);

	for (size_t i = SERVICE_TYPES; i < NITEMS(suffixes); i++)
		if (suffix == suffixes[i])
			return false;
	return len > 0 && len <= CONF_UNIT_STEM_MAX &&
	    name[strspn(name, allowed)] == '\0' && name[len - 1] != '@' &&
	    strchr("-.@", name[0]) == NULL &&
	    (strncmp(name, "clusterd", 8) != 0 || is_guest_unit(name));
}

const struct conf_service *
conf_service_byname(const struct conf *c, const char *name)
{
	for (unsigned i = 0; i < c->nservices; i++)
		if (strcmp(c->services[i].name, name) == 0)
			return &c->services[i];
	return NULL;
}

bool
conf_service_has_unit(const struct conf_service *s, const char *unit)
{
	for (unsigned i = 0; i < s->nunits; i++)
		if (strcmp(s->units[i], unit) == 0)
			return true;
	return false;
}

/* Compares the addresses without their prefix lengths. */
static bool
is_same_address(const char *a, const char *b)
{
	size_t len = strcspn(a, "/");

	return len > 0 && len == strcspn(b, "/") && strncmp(a, b, len) == 0;
}

bool
conf_service_has_address(const struct conf_service *s, const char *address)
{
	for (unsigned i = 0; i < s->naddresses; i++)
		if (is_same_address(s->addresses[i], address))
			return true;
	return false;
}

bool
conf_service_has_volume(const struct conf_service *s, const char *name)
{
	for (unsigned i = 0; i < s->nvolumes; i++)
		if (strcmp(s->volumes[i], name) == 0)
			return true;
	return false;
}

void
conf_service_add_guest_unit(struct conf_service *s)
{
	char unit[CONF_UNIT_LEN];

	(void)snprintf(unit, sizeof(unit), GUEST_UNIT "%s.service", s->name);
	if (s->guest[0] != '\0' && s->nunits == 0)
		(void)strlcpy(s->units[s->nunits++], unit, CONF_UNIT_LEN);
}

bool
conf_service_is_guest(const struct conf_service *s)
{
	return s->nunits > 0 && is_guest_unit(s->units[0]);
}

bool
conf_service_migrates(const struct conf *c, const struct conf_service *s)
{
	unsigned allowed = 0;

	for (unsigned i = 0; conf_service_is_guest(s) && i < c->nnodes; i++)
		allowed += conf_service_rank(c, s, c->nodes[i].id) != 0;
	return allowed > 1;
}

bool
conf_service_fails_over(const struct conf *c, const struct conf_service *s,
    enum freed freed)
{
	return freed == FREES_ALL ||
	    (freed == FREES_VOLUMES && s->failover == FAILOVER_RESERVATION &&
		conf_reservation(c) != NULL);
}

/* The kernel's mounts do not end with the node's key. */
static bool
has_kernel_volume(const struct conf *c, const struct conf_service *s)
{
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (fs->driver == SIDE_KERNEL &&
		    conf_service_has_volume(s, fs->name))
			return true;
	return false;
}

const char *
conf_service_advise_failover(const struct conf *c, const struct conf_service *s,
    enum freed freed)
{
	return conf_service_is_guest(s) && freed == FREES_VOLUMES &&
		conf_reservation(c) != NULL && !has_kernel_volume(c, s) ?
	    "if the guest has no storage or device of its own, upgrade any old "
	    "nodes, stop the service, and add  failover: reservation  to its entry" :
	    conf_advise_level(c->quorum.two_node);
}

bool
conf_service_same_parts(const struct conf_service *a,
    const struct conf_service *b)
{
	bool same = a->nunits == b->nunits && a->naddresses == b->naddresses &&
	    a->failover == b->failover &&
	    strcmp(a->interface, b->interface) == 0;

	for (unsigned i = 0; same && i < a->nunits; i++)
		same = strcmp(a->units[i], b->units[i]) == 0;
	for (unsigned i = 0; same && i < a->naddresses; i++)
		same = strcmp(a->addresses[i], b->addresses[i]) == 0;
	return same;
}

unsigned
conf_service_rank(const struct conf *c, const struct conf_service *s,
    uint16_t node)
{
	const struct conf_fs *fs;

	for (unsigned i = 0; i < s->nvolumes; i++)
		if ((fs = conf_fs_byname(c, s->volumes[i])) != NULL &&
		    !conf_fs_on_node(fs, node))
			return 0;
	for (unsigned i = 0; i < s->nnodes; i++)
		if (s->nodes[i] == node)
			return i + 1;
	return s->nnodes == 0;
}

const char *
conf_service_find_new_key(const struct conf_service *s)
{
	const struct field *f = &conf_service_fields[FIFTH_FIELDS];
	static const struct conf_service none;

	for (; f < conf_service_fields + SIXTH_FIELDS; f++)
		if (!same_field(f, s, &none))
			return f->name;
	return s->nunits == 0 ? "address without unit" : NULL;
}

/* An entry without new keys has the revision that earlier versions compute. */
uint64_t
conf_service_revision(const struct conf *c, const struct conf_service *s)
{
	const size_t rows = s->guest[0] != '\0'	 ? SEVENTH_FIELDS :
	    conf_service_find_new_key(s) == NULL ? FIFTH_FIELDS :
						   SIXTH_FIELDS;
	struct field old[SEVENTH_FIELDS + 1] = { { .name = NULL } };
	uint8_t hash[crypto_generichash_BYTES_MIN];
	const struct conf_fs *fs;
	struct wbuf w;
	struct rbuf r;

	wbuf_init(&w, ENTRY_MAX);
	memcpy(old, conf_service_fields, rows * sizeof(old[0]));
	field_encode(s->failover == FAILOVER_POWER ? old : conf_service_fields,
	    s, true, &w);
	for (unsigned i = 0; i < s->nvolumes; i++) {
		if ((fs = conf_fs_byname(c, s->volumes[i])) == NULL)
			continue;
		wbuf_str(&w, fs->mount);
		for (unsigned k = 0; k < fs->nnodes; k++)
			wbuf_u16(&w, fs->nodes[k]);
	}
	crypto_generichash(hash, sizeof(hash), w.data, w.len, NULL, 0);
	wbuf_free(&w);
	rbuf_init(&r, hash, sizeof(hash));
	return rbuf_u64(&r);
}

static void
check_volumes(struct check *k, const struct conf_service *s)
{
	const struct conf_fs *fs;

	for (unsigned i = 0; i < s->nvolumes; i++) {
		fs = conf_fs_byname(k->c, s->volumes[i]);
		if (s->volumes[i][0] == '\0' ||
		    (fs != NULL &&
			(fs->automatic || fs->driver == SIDE_KERNEL)))
			continue;
		begin(k, "E120", "services.%s.volumes[%u]", s->name, i);
		text(k, "service %s needs the volume %s, which %s", s->name,
		    s->volumes[i],
		    fs == NULL ? "is not in filesystems" :
				 "the daemon does not mount");
		fix(k, "%s",
		    fs == NULL ? "write the name of an entry of filesystems" :
				 "add  auto: true  to that volume");
		end(k);
	}
}

/* Says why no host can have the address; NULL if a host can. */
static const char *
name_unusable(const struct service_address *a)
{
	static const uint8_t loopback[16] = { [15] = 1 };
	uint32_t host, mask;

	if (a->family == AF_INET6 ? memcmp(a->bytes, loopback, a->len) == 0 :
				    a->bytes[0] == 127)
		return "a loopback address";
	if (a->family == AF_INET6 || a->prefix > 30)
		return NULL;
	memcpy(&host, a->bytes, sizeof(host));
	mask = UINT32_MAX >> a->prefix;
	host = ntohl(host) & mask;
	if (host == mask)
		return "the broadcast address of its subnet";
	return host == 0 ? "the address of the subnet itself" : NULL;
}

static void
check_addresses(struct check *k, const struct conf_service *s)
{
	struct service_address a;

	for (unsigned i = 0; i < s->naddresses; i++) {
		if (!conf_parse_address(s->addresses[i], &a))
			continue;
		if (a.prefix == 8 * a.len && s->interface[0] == '\0') {
			begin(k, "E028", "services.%s.address", s->name);
			text(k,
			    "%s of service %s has no subnet by which to find its interface",
			    s->addresses[i], s->name);
			fix(k,
			    "write the prefix length of the nodes' own addresses, or add  interface: NAME");
			end(k);
		} else if (name_unusable(&a) != NULL) {
			begin(k, "W124", "services.%s.address", s->name);
			text(k,
			    "%s of service %s is %s, so clients cannot reach it",
			    s->addresses[i], s->name, name_unusable(&a));
			fix(k, "choose a free address of the clients' network");
			end(k);
		}
	}
}

static void
check_parts(struct check *k, const struct conf_service *s)
{
	if (s->naddresses > 0 || (s->nunits > 0 && s->interface[0] == '\0'))
		return;
	begin(k, "E009", "services.%s", s->name);
	text(k, "service %s has %s", s->name,
	    s->nunits > 0 ? "an interface, but no address" :
			    "no unit and no address");
	fix(k, "add  %s",
	    s->nunits > 0 ?
		"address: 10.0.0.50/24, or remove interface" :
		"unit: nginx (a unit of systemd), or  address: 10.0.0.50/24");
	end(k);
}

static bool
is_on_own_volume(const struct conf *c, const struct conf_service *s)
{
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++) {
		size_t len = strlen(fs->mount);

		while (len > 0 && fs->mount[len - 1] == '/')
			len--;
		if (conf_service_has_volume(s, fs->name) &&
		    strncmp(s->guest, fs->mount, len) == 0 &&
		    s->guest[len] == '/')
			return strstr(s->guest, "/../") == NULL;
	}
	return false;
}

static void
report_guest(struct check *k, const struct conf_service *s, const char *key,
    const char *fact, const char *remedy)
{
	begin(k, "E134", "services.%s.%s", s->name, key);
	text(k, "service %s %s", s->name, fact);
	fix(k, "%s", remedy);
	end(k);
}

static void
check_guest(struct check *k, const struct conf_service *s)
{
	const bool is_guest = s->guest[0] != '\0';
	struct conf_service own = *s;

	own.nunits = 0;
	conf_service_add_guest_unit(&own);
	for (unsigned i = 0; !is_guest && i < s->nunits; i++)
		if (is_guest_unit(s->units[i]))
			report_guest(k, s, "unit", "has the unit of a guest",
			    "write  guest: FILE  instead");
	if (!is_guest && s->migrate_us != CONF_MIGRATE_US)
		report_guest(k, s, "migrate_timeout",
		    "is no guest, so it never migrates",
		    "remove migrate_timeout");
	if (s->failover != FAILOVER_POWER &&
	    (!is_guest || has_kernel_volume(k->c, s)))
		report_guest(k, s, "failover",
		    is_guest ?
			"has a volume of the kernel, which a reservation does not free" :
			"is no guest, so a reservation does not stop it",
		    "remove failover");
	if (!is_guest)
		return;
	if (!conf_service_same_parts(s, &own))
		report_guest(k, s, "unit", "has both a guest and a unit",
		    "remove unit; clusterd has its own for a guest");
	if (s->naddresses > 0)
		report_guest(k, s, "address", "has both a guest and an address",
		    "remove address, and set it inside the guest");
	if (!is_on_own_volume(k->c, s))
		report_guest(k, s, "guest", "has its XML outside its volumes",
		    "put the file on a volume, and list that in  volumes");
}

static void
report_shared(struct check *k, const struct conf_service *s, const char *key,
    const char *value, const char *section, const char *owner)
{
	begin(k, "E121", "services.%s.%s", s->name, key);
	other(k, "%s.%s", section, owner);
	text(k, "%s of service %s is also in %s.%s", value, s->name, section,
	    owner);
	fix(k, "give each service its own %s", key);
	end(k);
}

/* Two locks must not protect the same unit or address. */
static void
check_sharing(struct check *k, const struct conf_service *s)
{
	const struct conf *c = k->c;

	for (const struct conf_service *o = c->services; o < s; o++) {
		for (unsigned i = 0; i < s->nunits; i++)
			if (s->units[i][0] != '\0' &&
			    conf_service_has_unit(o, s->units[i]))
				report_shared(k, s, "unit", s->units[i],
				    "services", o->name);
		for (unsigned i = 0; i < s->naddresses; i++)
			if (conf_service_has_address(o, s->addresses[i]))
				report_shared(k, s, "address", s->addresses[i],
				    "services", o->name);
	}
	for (const struct conf_node *n = c->nodes; n < c->nodes + c->nnodes;
	     n++)
		for (unsigned i = 0; i < n->nlinks; i++)
			if (conf_service_has_address(s, n->links[i]))
				report_shared(k, s, "address", n->links[i],
				    "nodes", n->name);
}

static void
check_nodes(struct check *k, const struct conf_service *s)
{
	const struct conf *c = k->c;
	const struct conf_node *n, *weak = NULL;
	unsigned allowed = 0;

	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		if (conf_service_rank(c, s, n->id) == 0)
			continue;
		allowed++;
		if (weak == NULL && n->nlevels > 0 &&
		    !conf_service_fails_over(c, s,
			conf_fence_frees(c, n, NULL)))
			weak = n;
	}
	if (allowed == 0) {
		begin(k, "E122", "services.%s", s->name);
		text(k, "no node of service %s may mount all of its volumes",
		    s->name);
		fix(k, "change nodes, in the service or in filesystems");
		end(k);
	} else if (allowed > 1 && weak != NULL) {
		begin(k, "W112", "services.%s", s->name);
		text(k,
		    "service %s would wait for an operator after a failure of "
		    "%s: %s",
		    s->name, weak->name,
		    conf_explain_freed(conf_fence_frees(c, weak, NULL)));
		fix(k, "%s; see clusterd-fencing(7)",
		    conf_service_advise_failover(c, s,
			conf_fence_frees(c, weak, NULL)));
		end(k);
	}
}

void
conf_check_services(struct check *k)
{
	const struct conf *c = k->c;

	for (unsigned i = 0; i < c->nservices; i++) {
		check_volumes(k, &c->services[i]);
		check_sharing(k, &c->services[i]);
		check_addresses(k, &c->services[i]);
		if (k->partial)
			continue;
		check_parts(k, &c->services[i]);
		check_guest(k, &c->services[i]);
		check_nodes(k, &c->services[i]);
	}
	if (c->nservices * c->nnodes <= CONF_REPORTS_MAX)
		return;
	begin(k, "E123", "services");
	text(k, "%u nodes support at most %u services", c->nnodes,
	    CONF_REPORTS_MAX / c->nnodes);
	fix(k, "list several units in one service");
	end(k);
}
