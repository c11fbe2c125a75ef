// SPDX-License-Identifier: BSD-3-Clause
// What drivers can do with XDP: the generic netlink family "netdev" of Linux 6.3, whose header is
// younger than that of Debian 12.
#include "controlplane/machine/generic_netlink.h"
#include "controlplane/machine/network.h"

#include <linux/genetlink.h>

enum {
	NETDEV_COMMAND_GET = 1,
	NETDEV_INDEX = 1,
	NETDEV_XDP = 3,
	XDP_BASIC = 1,
	XDP_REDIRECT = 2,
	XDP_ZERO_COPY = 8,
};

struct found {
	uint32_t index;
	uint64_t features;
	bool has_features;
};

static int take_device_attribute(const struct nlattr *attribute, void *context)
{
	struct found *found = context;
	size_t length = mnl_attr_get_payload_len(attribute);
	if (mnl_attr_get_type(attribute) == NETDEV_INDEX && length == sizeof(uint32_t))
		found->index = mnl_attr_get_u32(attribute);
	if (mnl_attr_get_type(attribute) == NETDEV_XDP && length == sizeof(uint64_t)) {
		found->features = mnl_attr_get_u64(attribute);
		found->has_features = true;
	}
	return MNL_CB_OK;
}

static int take_device(const struct nlmsghdr *message, void *context)
{
	const struct machine *machine = context;
	struct found found = {0};
	mnl_attr_parse(message, sizeof(struct genlmsghdr), take_device_attribute, &found);
	for (size_t i = 0; found.has_features && i < machine->interface_count; i++) {
		struct machine_interface *interface = &machine->interfaces[i];
		if (interface->facts.index != (int)found.index)
			continue;
		bool native = (found.features & XDP_BASIC) && (found.features & XDP_REDIRECT);
		interface->xdp = !native                          ? MACHINE_XDP_GENERIC
				 : found.features & XDP_ZERO_COPY ? MACHINE_XDP_ZERO_COPY
								  : MACHINE_XDP_DRIVER;
	}
	return MNL_CB_OK;
}

void network_read_xdp(struct machine *out)
{
	generic_netlink_ask("netdev", NETDEV_COMMAND_GET, NLM_F_DUMP, take_device, out);
}
