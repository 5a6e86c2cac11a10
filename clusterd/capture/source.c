/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Packets from several devices are merged by time, since an acknowledgement may
 * take another link than its data.  The kernel delivers a packet up to
 * RETIRE_MS late, so each packet is held for a little longer than that.
 */

#include <sys/socket.h>
#include <sys/time.h>

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>

#include "config/conf_links.h"
#include "source.h"

enum {
	RETIRE_MS = 100,
	PAUSE_MS = 20, /* the shortest wait, to avoid spinning */
	IDLE_MS = 1000,
	/* A batch of datagrams is captured as one packet. */
	SNAP_BYTES = 262144,
	RING_BYTES = 32 * 1024 * 1024,
	LATE_US = 2000 * RETIRE_MS
};

struct tap {
	char device[IF_NAMESIZE];
	char filter[4096];
	pcap_t *pcap;
	bool gone;
	struct pcap_pkthdr *head; /* of the held packet, or NULL */
	const uint8_t *data;
};

struct source {
	bool live;
	unsigned n;
	struct tap taps[CONF_LINKS_MAX];
};

static bool
is_address(const struct sockaddr *sa, const char *text)
{
	struct in6_addr a6;
	struct in_addr a4;

	if (sa == NULL)
		return false;
	if (sa->sa_family == AF_INET && inet_pton(AF_INET, text, &a4) == 1)
		return memcmp(&((const struct sockaddr_in *)(const void *)sa)
				   ->sin_addr,
			   &a4, sizeof(a4)) == 0;
	if (sa->sa_family == AF_INET6 && inet_pton(AF_INET6, text, &a6) == 1)
		return memcmp(&((const struct sockaddr_in6 *)(const void *)sa)
				   ->sin6_addr,
			   &a6, sizeof(a6)) == 0;
	return false;
}

/* Adds an address to its device's filter; one tap per device. */
static bool
add_address(struct source *s, const char *device, const char *address)
{
	size_t len = strcspn(device, ":"); /* strip the alias label */
	struct tap *t;
	char host[128];

	for (t = s->taps; t < s->taps + s->n; t++)
		if (strlen(t->device) == len &&
		    memcmp(t->device, device, len) == 0)
			break;
	if (t == s->taps + NITEMS(s->taps) || len >= sizeof(t->device))
		return false;
	if (t == s->taps + s->n) {
		s->n++;
		memcpy(t->device, device, len);
	}
	snprintf(host, sizeof(host), "%shost %s",
	    t->filter[0] == '\0' ? "" : " or ", address);
	return strlcat(t->filter, host, sizeof(t->filter)) < sizeof(t->filter);
}

static bool
find_devices(struct source *s, const struct conf *conf, int link)
{
	struct ifaddrs *all, *i;
	const struct conf_node *n;
	unsigned l;
	bool ok = true;

	if (getifaddrs(&all) == -1)
		return false;
	for (i = all; i != NULL; i = i->ifa_next)
		for (n = conf->nodes; n < conf->nodes + conf->nnodes; n++)
			for (l = 0; l < n->nlinks; l++)
				if ((link == -1 || link == (int)l) &&
				    is_address(i->ifa_addr, n->links[l]))
					ok = add_address(s, i->ifa_name,
						 n->links[l]) &&
					    ok;
	freeifaddrs(all);
	return ok;
}

static bool
set_filter(struct tap *t, uint16_t port, char *why, size_t size)
{
	char text[sizeof(t->filter) + 64];
	struct bpf_program prog;
	int rc;

	snprintf(text, sizeof(text), "udp port %u and (%s)", port, t->filter);
	rc = pcap_compile(t->pcap, &prog, text, 1, PCAP_NETMASK_UNKNOWN);
	if (rc == 0) {
		rc = pcap_setfilter(t->pcap, &prog);
		pcap_freecode(&prog);
	}
	if (rc != 0)
		snprintf(why, size, "%s: cannot filter packets: %s", t->device,
		    pcap_geterr(t->pcap));
	return rc == 0;
}

static bool
open_device(struct tap *t, uint16_t port, char *why, size_t size)
{
	char text[PCAP_ERRBUF_SIZE] = "";
	int rc;

	t->pcap = pcap_create(t->device, text);
	if (t->pcap == NULL) {
		snprintf(why, size, "%s: %s", t->device, text);
		return false;
	}
	if ((rc = pcap_set_snaplen(t->pcap, SNAP_BYTES)) == 0 &&
	    (rc = pcap_set_timeout(t->pcap, RETIRE_MS)) == 0 &&
	    (rc = pcap_set_buffer_size(t->pcap, RING_BYTES)) == 0)
		rc = pcap_activate(t->pcap);
	if (rc < 0) {
		snprintf(why, size, "%s: cannot capture packets: %s", t->device,
		    rc == PCAP_ERROR ? pcap_geterr(t->pcap) :
				       pcap_statustostr(rc));
		return false;
	}
	if (pcap_setnonblock(t->pcap, 1, text) == -1) {
		snprintf(why, size, "%s: %s", t->device, text);
		return false;
	}
	return set_filter(t, port, why, size);
}

struct source *
source_live(const struct conf *conf, int link, char *why, size_t size)
{
	struct source *s = calloc(1, sizeof(*s));
	unsigned i;

	snprintf(why, size, "out of memory");
	if (s == NULL)
		return NULL;
	s->live = true;
	if (link == -1 ? conf_ip_link(conf) == -1 :
			 !conf_transport(conf, (unsigned)link)->ip)
		snprintf(why, size,
		    "only links over UDP can be captured, and %s TIPC: see  "
		    "tipc link statistics show",
		    link == -1 ? "all links use" : "this link uses");
	else if (!find_devices(s, conf, link))
		snprintf(why, size, "cannot find the devices of the links");
	else if (s->n == 0)
		snprintf(why, size,
		    "this machine has no address of %s in cluster.yaml: is the "
		    "interface up?  (ip address)",
		    link == -1 ? "any link" : "this link");
	for (i = 0; i < s->n; i++)
		if (!open_device(&s->taps[i], conf->port, why, size))
			break;
	if (i > 0 && i == s->n)
		return s;
	source_free(s);
	return NULL;
}

struct source *
source_file(FILE *f, char *why, size_t size)
{
	struct source *s = calloc(1, sizeof(*s));
	char text[PCAP_ERRBUF_SIZE] = "out of memory";

	if (s != NULL)
		s->taps[0].pcap = pcap_fopen_offline(f, text);
	if (s == NULL || s->taps[0].pcap == NULL) {
		snprintf(why, size, "not a packet capture file: %s", text);
		free(s);
		return NULL;
	}
	s->n = 1;
	return s;
}

void
source_free(struct source *s)
{
	unsigned i;

	for (i = 0; s != NULL && i < s->n; i++)
		if (s->taps[i].pcap != NULL)
			pcap_close(s->taps[i].pcap);
	free(s);
}

static bool
is_before(const struct pcap_pkthdr *a, const struct pcap_pkthdr *b)
{
	return timercmp(&a->ts, &b->ts, <);
}

/* True once no other device can still deliver an earlier packet. */
static bool
is_late(const struct tap *t)
{
	struct timeval now, age;

	gettimeofday(&now, NULL);
	timersub(&now, &t->head->ts, &age);
	/* Also true if the clock was set back. */
	return age.tv_sec != 0 || age.tv_usec >= LATE_US;
}

/* True if the tap has a packet; otherwise *rc tells why not. */
static bool
peek_packet(struct tap *t, int *rc)
{
	if (t->head != NULL)
		return true;
	if (t->gone)
		return false;
	*rc = pcap_next_ex(t->pcap, &t->head, &t->data);
	if (*rc == 1)
		return true;
	t->head = NULL;
	t->gone = *rc < 0;
	return false;
}

enum source_got
source_next(struct source *s, struct taken *taken, char *why, size_t size)
{
	struct tap *t, *first = NULL;
	unsigned missing = 0;
	int rc;

	for (t = s->taps; t < s->taps + s->n; t++) {
		rc = 0;
		if (peek_packet(t, &rc)) {
			if (first == NULL || is_before(t->head, first->head))
				first = t;
		} else if (rc == PCAP_ERROR) {
			snprintf(why, size, "%s: %s",
			    s->live ? t->device :
				      "the file is damaged, or ends too early",
			    pcap_geterr(t->pcap));
			return SOURCE_FAILED;
		} else
			missing += !t->gone;
	}
	if (first == NULL)
		return missing == 0 ? SOURCE_END : SOURCE_NONE;
	if (missing > 0 && !is_late(first))
		return SOURCE_NONE;
	taken->layer = pcap_datalink(first->pcap);
	taken->head = first->head;
	taken->data = first->data;
	first->head = NULL;
	return SOURCE_PACKET;
}

void
source_wait(struct source *s)
{
	struct pollfd fds[CONF_LINKS_MAX];
	int timeout = IDLE_MS;
	nfds_t n = 0;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		if (s->taps[i].head != NULL)
			timeout = PAUSE_MS;
		if (s->taps[i].head != NULL || s->taps[i].gone)
			continue;
		fds[n].fd = pcap_get_selectable_fd(s->taps[i].pcap);
		fds[n++].events = POLLIN;
	}
	(void)poll(fds, n, timeout);
}

bool
source_known(const struct source *s, char *why, size_t size)
{
	const char *name;
	int layer;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		layer = pcap_datalink(s->taps[i].pcap);
		if (packet_layer(layer))
			continue;
		name = pcap_datalink_val_to_name(layer);
		snprintf(why, size,
		    "packets of the link type %s (%d) cannot be read",
		    name == NULL ? "?" : name, layer);
		return false;
	}
	return true;
}

pcap_t *
source_pcap(const struct source *s)
{
	unsigned i;

	for (i = 1; i < s->n; i++)
		if (pcap_datalink(s->taps[i].pcap) !=
		    pcap_datalink(s->taps[0].pcap))
			return NULL;
	return s->taps[0].pcap;
}

uint64_t
source_dropped(struct source *s)
{
	struct pcap_stat st;
	uint64_t n = 0;
	unsigned i;

	for (i = 0; s->live && i < s->n; i++)
		if (pcap_stats(s->taps[i].pcap, &st) == 0)
			n += st.ps_drop;
	return n;
}
