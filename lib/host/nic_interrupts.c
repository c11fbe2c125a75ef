// SPDX-License-Identifier: BSD-3-Clause
// See nic_interrupts.h.

#include "lib/host/nic_interrupts.h"

#include "lib/host/ethtool.h"
#include "lib/net/queue_interrupts.h"

#include <linux/ethtool.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

unsigned nic_interrupts_cpu(unsigned cpu, const cpu_set_t *busy)
{
	struct port_set siblings;
	topology_read_siblings(topology_read_line, cpu, &siblings);
	for (unsigned other = 0; other < TOPOLOGY_CPUS_MAX; other++)
		if (port_set_has(&siblings, other) && !CPU_ISSET(other, busy))
			return other;
	return cpu;
}

// The sandbox refuses O_CREAT, and so fopen.
static int write_mask(const char *path, const char mask[static NIC_INTERRUPTS_MASK_SIZE])
{
	const int fd = open(path, O_WRONLY | O_TRUNC | O_CLOEXEC);
	if (fd < 0)
		return -errno;
	const int result =
		write(fd, mask, strnlen(mask, NIC_INTERRUPTS_MASK_SIZE)) < 0 ? -errno : 0;
	close(fd);
	return result;
}

// Gives an interrupt to `cpu`, or its own affinity back if that is NULL. Returns 1 if it has moved
// the interrupt to `cpu`, 0, or a negative errno.
static int place(unsigned number, const unsigned *cpu, struct nic_interrupts *moved)
{
	char path[48], mask[NIC_INTERRUPTS_MASK_SIZE];
	struct nic_affinity now = {.number = number}, *own = moved->own;
	struct nic_affinity *const end = own + moved->count;
	while (own < end && own->number != number)
		own++;
	snprintf(path, sizeof(path), "/proc/irq/%u/smp_affinity", number);
	if (!cpu)
		return own < end ? write_mask(path, own->mask) : 0;
	int length = snprintf(mask, sizeof(mask), "%x", 1u << *cpu % 32);
	for (unsigned word = 0; word < *cpu % TOPOLOGY_CPUS_MAX / 32; word++)
		length += snprintf(mask + length, sizeof(mask) - (size_t)length, ",00000000");
	topology_read_line(path, now.mask, sizeof(now.mask));
	if (strcmp(now.mask + strspn(now.mask, "0,"), mask) == 0)
		return 0;
	const int result = write_mask(path, mask);
	if (result == 0 && own == end && moved->count < NIC_INTERRUPTS_MAX)
		moved->own[moved->count++] = now;
	return result ? result : 1;
}

int nic_interrupts_place(const char *name, unsigned channels, const unsigned *cpus, unsigned queues,
	struct nic_interrupts *moved)
{
	struct interface_interrupts all;
	struct ethtool_drvinfo info = {.cmd = ETHTOOL_GDRVINFO};
	char device[64];
	if (ethtool_ask(name, &info) != 0 || !strchr(info.bus_info, ':'))
		return 0;
	// By its address, because /sys/class/net may show another network namespace.
	snprintf(device, sizeof(device), "/sys/bus/pci/devices/%.31s", info.bus_info);
	int count = 0, failure = interface_interrupts_of_device(device, &all);
	for (size_t i = 0; i < all.count; i++) {
		const unsigned queue = queue_interrupts_queue(&all, i, name, channels);
		const int result =
			place(all.items[i].number, queue < queues ? &cpus[queue] : nullptr, moved);
		count += result > 0;
		failure = result < 0 ? result : failure;
	}
	free(all.items);
	return failure ? failure : count;
}
