// SPDX-License-Identifier: BSD-3-Clause
// rtnetlink's description of an interface, laid out by hand as rtnetlink(7) and <linux/if_link.h>
// have it, and cut off at every length.
#include "dataplane/port/interface_link.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <net/if_arp.h>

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
		cmocka_unit_test(only_the_vlans_of_the_interface_count),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
