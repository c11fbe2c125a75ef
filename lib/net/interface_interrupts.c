// SPDX-License-Identifier: BSD-3-Clause
// See interface_interrupts.h.

#include "lib/net/interface_interrupts.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static bool read_name(struct interface_interrupt *interrupt)
{
	char path[64];
	snprintf(path, sizeof(path), "/sys/kernel/irq/%u/actions", interrupt->number);
	FILE *file = fopen(path, "re");
	if (!file)
		return false;
	if (!fgets(interrupt->name, sizeof(interrupt->name), file))
		interrupt->name[0] = '\0';
	fclose(file);
	interrupt->name[strcspn(interrupt->name, "\n")] = '\0';
	return interrupt->name[0] != '\0';
}

static int is_number(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

int interface_interrupts_of_device(const char *folder, struct interface_interrupts *out)
{
	char device[PATH_MAX], path[PATH_MAX + 16];
	struct dirent **entries;

	*out = (struct interface_interrupts){};
	if (!realpath(folder, device))
		return 0;
	// A virtio device is the child of the PCI function that has the interrupts.
	const bool virtio = strncmp(strrchr(device, '/'), "/virtio", 7) == 0;
	snprintf(path, sizeof(path), "%s%s/msi_irqs", device, virtio ? "/.." : "");
	const int count = scandir(path, &entries, is_number, versionsort);
	if (count < 0)
		return errno == ENOMEM ? -ENOMEM : 0;
	out->items = calloc((size_t)count + 1, sizeof(*out->items));
	for (int i = 0; i < count; i++) {
		struct interface_interrupt one = {
			.number = (unsigned)strtoul(entries[i]->d_name, nullptr, 10)};
		if (out->items && read_name(&one))
			out->items[out->count++] = one;
		free(entries[i]);
	}
	free(entries);
	return out->items ? 0 : -ENOMEM;
}

int interface_interrupts_list(const char *name, struct interface_interrupts *out)
{
	char folder[64];
	snprintf(folder, sizeof(folder), "/sys/class/net/%s/device", name);
	return interface_interrupts_of_device(folder, out);
}
