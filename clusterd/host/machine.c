/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/small_file.h"
#include "machine.h"

/* Appends the file to buf, if it exists. */
static size_t
add_file(const char *path, char *buf, size_t len)
{
	ssize_t n = small_file_read(path, 0, buf + len, MACHINE_MAX - len);

	return n > 0 ? len + (size_t)n : len;
}

/*
 * systemd mounts an id that lasts for one boot.  In an image's first boot it
 * then stores that id and unmounts it, but leaves the file in /run.
 */
static bool
has_transient_id(void)
{
	struct stat run, etc;

	return stat("/run/machine-id", &run) == 0 &&
	    stat("/etc/machine-id", &etc) == 0 && run.st_dev == etc.st_dev &&
	    run.st_ino == etc.st_ino;
}

size_t
machine_identity(char buf[MACHINE_MAX])
{
	size_t len = 0;

	if (!has_transient_id())
		len = add_file("/etc/machine-id", buf, len);
	len = add_file("/sys/class/dmi/id/product_uuid", buf, len);
	return len < 32 ? 0 : len;
}

uint32_t
machine_number(void)
{
	char buf[MACHINE_MAX];
	size_t len = machine_identity(buf);
	uint32_t crc = ~0u;

	for (size_t i = 0; i < len; i++) {
		crc ^= (uint8_t)buf[i];
		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (0xedb88320u & -(crc & 1));
	}
	return len == 0 ? 0 : MAX(~crc, 1u);
}

static bool
has_word(const char *root, const char *file, const char *word)
{
	char path[512], line[8192];
	bool found = false;
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s%s", root, file);
	f = fopen(path, "re");
	while (f != NULL && !found && fgets(line, sizeof(line), f) != NULL)
		found = strstr(line, word) != NULL;
	if (f != NULL)
		(void)fclose(f);
	return found;
}

/*
 * x86 processors have a hypervisor flag.  Elsewhere we rely on the board and
 * vendor names that common hypervisors and clouds report.
 */
bool
machine_is_virtual(const char *root)
{
	static const char *const boards[] = { "QEMU", "KVM", "VMware", "Xen",
		"Virtual", "innotek", "Microsoft Corporation", "Amazon EC2",
		"Google", "OpenStack", "Bochs", "Parallels", "Red Hat",
		"KubeVirt", "BHYVE", "Apple", "Alibaba Cloud", "DigitalOcean",
		"Hetzner" };
	size_t i;

	if (has_word(root, "/proc/cpuinfo", " hypervisor") ||
	    has_word(root, "/proc/cpuinfo", "User Mode Linux") ||
	    has_word(root, "/sys/hypervisor/type", ""))
		return true;
	for (i = 0; i < NITEMS(boards); i++)
		if (has_word(root, "/sys/class/dmi/id/sys_vendor", boards[i]) ||
		    has_word(root, "/sys/class/dmi/id/product_name", boards[i]))
			return true;
	return false;
}
