// SPDX-License-Identifier: BSD-3-Clause
// See multicast.h.

#include "dataplane/port/multicast.h"

#include <rte_ethdev.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

void multicast_begin(struct multicast *multicast, uint16_t port)
{
	*multicast = (struct multicast){.all = rte_eth_allmulticast_enable(port)};
}

// Reads the interface's groups, which include those of its VLANs. Returns their number, which may
// exceed what was stored, or a negative errno.
static int read_groups(const char *interface, struct rte_ether_addr out[MULTICAST_GROUPS_MAX])
{
	char line[160], name[16];
	uint8_t mac[6];
	int count = 0;
	FILE *file = fopen("/proc/net/dev_mcast", "re");
	if (!file)
		return -errno;
	while (fgets(line, sizeof(line), file)) {
		if (sscanf(line, "%*d %15s %*d %*d %2hhx%2hhx%2hhx%2hhx%2hhx%2hhx", name, &mac[0],
			    &mac[1], &mac[2], &mac[3], &mac[4], &mac[5]) != 7 ||
			strcmp(name, interface) != 0)
			continue;
		if (count < MULTICAST_GROUPS_MAX)
			memcpy(out[count].addr_bytes, mac, sizeof(mac));
		count++;
	}
	fclose(file);
	return count;
}

static int update(struct multicast *multicast, uint16_t port, const char *interface)
{
	struct rte_ether_addr groups[MULTICAST_GROUPS_MAX] = {0};
	const int count = read_groups(interface, groups);
	if (count < 0)
		return count;
	// A refused list is not offered again, because iavf empties its filter for each attempt.
	if ((unsigned)count == multicast->count &&
		memcmp(groups, multicast->groups, sizeof(groups)) == 0)
		return multicast->failure;
	multicast->count = (unsigned)count;
	memcpy(multicast->groups, groups, sizeof(groups));
	const bool fits = count <= MULTICAST_GROUPS_MAX;
	const int result = rte_eth_dev_set_mc_addr_list(
		port, groups, fits ? (unsigned)count : MULTICAST_GROUPS_MAX);
	// A device that has neither method has no filter to open.
	if (result == -ENOTSUP)
		return multicast->all == -ENOTSUP ? 0 : multicast->all;
	return result == 0 && !fits ? -E2BIG : result;
}

int multicast_follow(struct multicast *multicast, uint16_t port, const char *interface)
{
	const int before = multicast->failure;
	multicast->failure = update(multicast, port, interface);
	return before ? 0 : multicast->failure;
}
