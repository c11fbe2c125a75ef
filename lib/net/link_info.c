// SPDX-License-Identifier: BSD-3-Clause
// See link_info.h. Linux writes the attributes of bonds in bond_fill_info and bond_fill_slave_info.

#include "lib/net/link_info.h"

#include "lib/net/attribute.h"

#include <linux/if_bonding.h>

// Returns a number of one or two bytes, or `missing`.
static uint16_t find_small(struct attribute list, uint16_t type, uint16_t missing)
{
	const struct attribute attribute = attribute_find(list, type);
	uint16_t number = attribute.length == 1 ? attribute.data[0] : missing;

	if (attribute.length == sizeof(number))
		memcpy(&number, attribute.data, sizeof(number));
	return number;
}

static struct interface_bond read_bond(struct attribute data)
{
	return (struct interface_bond){
		.mode = (uint8_t)find_small(data, IFLA_BOND_MODE, UINT8_MAX),
		.aggregator = find_small(
			attribute_find(data, IFLA_BOND_AD_INFO), IFLA_BOND_AD_INFO_AGGREGATOR, 0),
	};
}

static struct interface_member read_member(struct attribute data)
{
	return (struct interface_member){
		.active = find_small(data, IFLA_BOND_SLAVE_STATE, BOND_STATE_BACKUP) ==
			  BOND_STATE_ACTIVE,
		.link_up = find_small(data, IFLA_BOND_SLAVE_MII_STATUS, BOND_LINK_DOWN) ==
			   BOND_LINK_UP,
		.aggregator = find_small(data, IFLA_BOND_SLAVE_AD_AGGREGATOR_ID, 0),
	};
}

void link_info_read(const void *data, size_t length, struct interface_facts *out)
{
	const struct attribute info = {.data = data, .length = length};
	const struct attribute kind = attribute_find(info, IFLA_INFO_KIND);
	const struct attribute master = attribute_find(info, IFLA_INFO_SLAVE_KIND);

	attribute_name(&kind, out->kind);
	attribute_name(&master, out->master_kind);
	if (strcmp(out->kind, "bond") == 0)
		out->bond = read_bond(attribute_find(info, IFLA_INFO_DATA));
	if (interface_is_bonded(out))
		out->member = read_member(attribute_find(info, IFLA_INFO_SLAVE_DATA));
}
