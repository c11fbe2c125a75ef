// SPDX-License-Identifier: BSD-3-Clause
// See lag.h.

#include "dataplane/port/kinds/lag.h"

#include "dataplane/port/kinds/sysfs.h"

#include <linux/if_bonding.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum : unsigned { AWAIT_LOOKS = 30, AWAIT_PAUSE_US = 100000 };

static bool is_connectx(const char *address)
{
	return sysfs_has("bus/pci/drivers/mlx5_core", address, "");
}

// The name of an RDMA device proves nothing, because udev may have changed it.
static bool has_rdma(const char *address)
{
	return sysfs_has("bus/pci/devices", address, "/infiniband/*");
}

struct lag lag_find(const char *address)
{
	struct lag lag = {};
	struct interface_facts own, other;
	unsigned with_rdma = 0; // a bit for each member
	if (!is_connectx(address) || !sysfs_interface(address, &own) || !interface_is_bonded(&own))
		return lag;
	for (unsigned function = 0; function < LAG_MEMBERS_MAX; function++) {
		struct lag_member *member = &lag.members[lag.count];
		snprintf(member->address, sizeof(member->address), "%.*s.%u",
			(int)strcspn(address, "."), address, function);
		if (!sysfs_interface(member->address, &other) ||
			strcmp(other.master, own.master) != 0)
			continue;
		memcpy(member->interface, other.name, sizeof(member->interface));
		with_rdma |= (unsigned)has_rdma(member->address) << lag.count++;
	}
	// In the mode active-backup, the ports stay apart, and their check refuses them.
	if (lag.count > 1 && with_rdma == 1 && own.bond.mode != BOND_MODE_ACTIVEBACKUP)
		memcpy(lag.bond, own.master, sizeof(lag.bond));
	return lag;
}

bool lag_has_changed(const char *address, const char *interface)
{
	const struct lag lag = lag_find(address);
	char own[32];
	snprintf(own, sizeof(own), "/net/%s", interface);
	return lag.bond[0] ? strcmp(lag.bond, interface) != 0
			   : has_rdma(address) && !sysfs_has("bus/pci/devices", address, own);
}

void lag_await(const char *address)
{
	if (!sysfs_has("module", "mlx5_ib", "") || !is_connectx(address))
		return;
	for (unsigned look = 0;
		look < AWAIT_LOOKS && !has_rdma(address) && !lag_find(address).bond[0]; look++)
		usleep(AWAIT_PAUSE_US);
}

// Returns the index of the port that names a member, or the number of ports.
static unsigned find_port(const struct config *config, const struct lag_member *member)
{
	unsigned i = 0;
	for (; i < config->dataplane.port_count; i++) {
		const char *target = config->dataplane.ports[i].target;
		if (strcmp(target, member->address) == 0 || strcmp(target, member->interface) == 0)
			break;
	}
	return i;
}

static void remove_port(struct config *config, unsigned index)
{
	struct config_port *ports = config->dataplane.ports;
	config->dataplane.port_count--;
	for (unsigned i = index; i < config->dataplane.port_count; i++) {
		ports[i] = ports[i + 1];
		if (!ports[i].kernel[0]) // a TAP is named after its line in the file
			snprintf(ports[i].kernel, sizeof(ports[i].kernel), "relay%u", i + 1);
	}
}

// Gives the port `index` the first member, and removes the later ports of all members.
static void merge_ports(struct config *config, unsigned index, const struct lag *lag)
{
	struct config_port *ports = config->dataplane.ports;
	strcpy(ports[index].target, lag->members[0].address);
	for (unsigned m = 0; m < lag->count; m++)
		for (unsigned later = config->dataplane.port_count - 1; later > index; later--)
			if (strcmp(ports[later].target, lag->members[m].address) == 0)
				remove_port(config, later);
}

void lag_arrange(struct config *config, bool may_merge)
{
	struct config_port *ports = config->dataplane.ports;
	unsigned *count = &config->dataplane.port_count;
	for (unsigned i = 0; i < *count; i++) {
		if (ports[i].type != CONFIG_PORT_PCI)
			continue;
		if (may_merge)
			lag_await(ports[i].target);
		const struct lag lag = lag_find(ports[i].target);
		if (lag.bond[0] && may_merge) {
			merge_ports(config, i, &lag);
			continue;
		}
		for (unsigned m = 0; m < lag.count && *count < CONFIG_PORTS_MAX; m++) {
			if (find_port(config, &lag.members[m]) < *count)
				continue;
			ports[*count] = ports[i];
			strcpy(ports[(*count)++].target, lag.members[m].address);
		}
	}
}
