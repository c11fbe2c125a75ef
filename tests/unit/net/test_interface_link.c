// SPDX-License-Identifier: BSD-3-Clause
// rtnetlink's description of an interface, laid out by hand as rtnetlink(7) and <linux/if_link.h>
// have it, and cut off at every length.
#include "lib/host/interface_link.h"

#include <linux/if_arp.h>
#include <linux/if_bonding.h>
#include <linux/rtnetlink.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

static const uint8_t mac[6] = {2, 0, 0, 0, 0, 9};

struct message {
	uint8_t bytes[256];
	size_t length;
};

static void add(struct message *message, const void *data, size_t length)
{
	memcpy(message->bytes + message->length, data, length);
	message->length = (message->length + length + 3) & ~(size_t)3;
}

static void add_attribute(struct message *message, uint16_t type, const void *data, size_t length)
{
	const uint16_t head[2] = {(uint16_t)(4 + length), type};
	memcpy(message->bytes + message->length, head, sizeof(head));
	message->length += sizeof(head);
	add(message, data, length);
}

static struct message a_bond_member(void)
{
	struct message out = {0}, info = {0};
	struct nlmsghdr header = {.nlmsg_type = RTM_NEWLINK};
	const struct ifinfomsg link = {
		.ifi_type = ARPHRD_ETHER, .ifi_index = 12, .ifi_flags = IFF_UP | IFF_SLAVE};
	const uint32_t mtu = 9000, master = 5;

	add(&out, &header, sizeof(header));
	add(&out, &link, sizeof(link));
	add_attribute(&out, IFLA_IFNAME, "eth1", 5);
	add_attribute(&out, IFLA_MTU, &mtu, 4);
	add_attribute(&out, IFLA_MASTER, &master, 4);
	add_attribute(&out, IFLA_ADDRESS, mac, 6);
	add_attribute(&info, IFLA_INFO_KIND, "veth", 5);
	add_attribute(&out, IFLA_LINKINFO | NLA_F_NESTED, info.bytes, info.length);
	header.nlmsg_len = (uint32_t)out.length;
	memcpy(out.bytes, &header, sizeof(header));
	return out;
}

static void all_facts_are_read(void **state)
{
	(void)state;
	struct message message = a_bond_member();
	struct interface_facts facts;
	uint32_t master;

	assert_int_equal(interface_link_read(message.bytes, message.length, &facts, &master), 0);
	assert_string_equal(facts.name, "eth1");
	assert_string_equal(facts.kind, "veth");
	assert_int_equal(facts.index, 12);
	assert_int_equal(facts.mtu, 9000);
	assert_int_equal(facts.hardware, ARPHRD_ETHER);
	assert_int_equal(master, 5);
	assert_memory_equal(facts.mac, mac, 6);
	assert_true(facts.up);
}

static void a_message_cut_short_is_refused(void **state)
{
	(void)state;
	struct message message = a_bond_member();
	struct interface_facts facts;
	uint32_t master;

	for (size_t length = 0; length < message.length; length++)
		assert_int_equal(
			interface_link_read(message.bytes, length, &facts, &master), -EBADMSG);
}

static void the_kernels_error_is_passed_on(void **state)
{
	(void)state;
	const struct {
		struct nlmsghdr header;
		struct nlmsgerr error;
	} answer = {
		.header = {.nlmsg_len = sizeof(answer), .nlmsg_type = NLMSG_ERROR},
		.error = {.error = -ENODEV},
	};
	struct interface_facts facts;
	uint32_t master;

	assert_int_equal(interface_link_read(&answer, sizeof(answer), &facts, &master), -ENODEV);
}

// Parses the answer about an interface with a link and this IFLA_LINKINFO.
static struct interface_facts facts_of(const struct message *info, unsigned flags)
{
	struct message out = {0};
	struct nlmsghdr header = {.nlmsg_type = RTM_NEWLINK};
	const struct ifinfomsg link = {.ifi_type = ARPHRD_ETHER, .ifi_flags = flags};
	struct interface_facts facts;
	uint32_t master;

	add(&out, &header, sizeof(header));
	add(&out, &link, sizeof(link));
	add_attribute(&out, IFLA_LINKINFO, info->bytes, info->length);
	header.nlmsg_len = (uint32_t)out.length;
	memcpy(out.bytes, &header, sizeof(header));
	assert_int_equal(interface_link_read(out.bytes, out.length, &facts, &master), 0);
	return facts;
}

// As Linux's bond_fill_info writes it.
static struct interface_facts a_bond(uint8_t mode, uint16_t aggregator)
{
	struct message info = {0}, data = {0}, lacp = {0};

	add_attribute(&data, IFLA_BOND_MODE, &mode, 1);
	add_attribute(&lacp, IFLA_BOND_AD_INFO_AGGREGATOR, &aggregator, 2);
	if (aggregator)
		add_attribute(&data, IFLA_BOND_AD_INFO, lacp.bytes, lacp.length);
	add_attribute(&info, IFLA_INFO_KIND, "bond", 5);
	add_attribute(&info, IFLA_INFO_DATA, data.bytes, data.length);
	return facts_of(&info, IFF_UP);
}

// As Linux's bond_fill_slave_info writes it.
static struct interface_facts a_member(
	uint8_t state, uint8_t link, uint16_t aggregator, unsigned flags)
{
	struct message info = {0}, data = {0};

	add_attribute(&data, IFLA_BOND_SLAVE_STATE, &state, 1);
	add_attribute(&data, IFLA_BOND_SLAVE_MII_STATUS, &link, 1);
	if (aggregator)
		add_attribute(&data, IFLA_BOND_SLAVE_AD_AGGREGATOR_ID, &aggregator, 2);
	add_attribute(&info, IFLA_INFO_SLAVE_KIND, "bond", 5);
	add_attribute(&info, IFLA_INFO_SLAVE_DATA, data.bytes, data.length);
	return facts_of(&info, flags);
}

static void a_member_sends_only_if_its_bond_would(void **state)
{
	(void)state;
	enum {
		LIVE = IFF_UP | IFF_LOWER_UP,
		LACP = BOND_MODE_8023AD,
		ACTIVE = BOND_STATE_ACTIVE,
		BACKUP = BOND_STATE_BACKUP,
		UP = BOND_LINK_UP,
	};
	static const struct {
		uint8_t mode;
		uint16_t active_aggregator;
		uint8_t state, link;
		uint16_t aggregator;
		unsigned flags;
		bool sends;
	} rows[] = {
		{LACP, 258, ACTIVE, UP, 258, LIVE, true},
		{LACP, 258, BACKUP, UP, 258, LIVE, false}, // its partner is silent
		{LACP, 258, ACTIVE, UP, 2, LIVE, false},
		{LACP, 0, ACTIVE, UP, 258, LIVE, false},
		{LACP, 258, ACTIVE, UP, 258, IFF_UP,
			false}, // pulled, before the monitor has looked
		{LACP, 258, ACTIVE, BOND_LINK_BACK, 258, LIVE, false}, // during updelay
		{BOND_MODE_ACTIVEBACKUP, 0, ACTIVE, UP, 0, LIVE, true},
		{BOND_MODE_ACTIVEBACKUP, 0, BACKUP, UP, 0, LIVE, false},
		{BOND_MODE_XOR, 0, ACTIVE, UP, 0, LIVE, true},
		{BOND_MODE_XOR, 0, ACTIVE, BOND_LINK_DOWN, 0, LIVE, false},
		{BOND_MODE_ALB, 0, ACTIVE, UP, 0, LIVE, false},
	};

	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		const struct interface_facts bond = a_bond(rows[i].mode, rows[i].active_aggregator);
		struct interface_facts member =
			a_member(rows[i].state, rows[i].link, rows[i].aggregator, rows[i].flags);
		interface_set_master(&member, &bond, NULL);
		if (interface_bond_sends(&member) != rows[i].sends)
			fail_msg("row %zu", i);
	}
}

// One message of a dump: a VLAN interface on the interface `parent`.
static struct message a_vlan(const char *kind, uint32_t parent, uint16_t id, bool elsewhere)
{
	struct message out = {0}, info = {0}, data = {0};
	struct nlmsghdr header = {.nlmsg_type = RTM_NEWLINK, .nlmsg_flags = NLM_F_MULTI};
	const struct ifinfomsg link = {.ifi_type = ARPHRD_ETHER, .ifi_index = 40};
	const uint32_t space = 1;

	add(&out, &header, sizeof(header));
	add(&out, &link, sizeof(link));
	add_attribute(&out, IFLA_LINK, &parent, 4);
	if (elsewhere)
		add_attribute(&out, IFLA_LINK_NETNSID, &space, 4);
	add_attribute(&data, IFLA_VLAN_ID, &id, 2);
	add_attribute(&info, IFLA_INFO_KIND, kind, strlen(kind) + 1);
	add_attribute(&info, IFLA_INFO_DATA | NLA_F_NESTED, data.bytes, data.length);
	add_attribute(&out, IFLA_LINKINFO | NLA_F_NESTED, info.bytes, info.length);
	header.nlmsg_len = (uint32_t)out.length;
	memcpy(out.bytes, &header, sizeof(header));
	return out;
}

static void only_the_vlans_of_the_interface_count(void **state)
{
	(void)state;
	const struct message links[] = {a_vlan("vlan", 12, 100, false),
		a_vlan("vlan", 13, 200, false), a_vlan("vlan", 12, 300, true),
		a_vlan("macvlan", 12, 4, false), a_vlan("vlan", 12, 4094, false)};
	struct interface_filters filters = {0};

	for (size_t i = 0; i < sizeof(links) / sizeof(*links); i++)
		assert_int_equal(
			interface_filters_read(links[i].bytes, links[i].length, 12, &filters), 1);
	for (unsigned id = 0; id < INTERFACE_VLANS; id++)
		assert_int_equal(filters.vlans[id], id == 100 || id == 4094);
	for (size_t length = 0; length < links[0].length; length++)
		assert_int_equal(
			interface_filters_read(links[0].bytes, length, 12, &filters), -EBADMSG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_facts_are_read),
		cmocka_unit_test(a_message_cut_short_is_refused),
		cmocka_unit_test(the_kernels_error_is_passed_on),
		cmocka_unit_test(a_member_sends_only_if_its_bond_would),
		cmocka_unit_test(only_the_vlans_of_the_interface_count),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
