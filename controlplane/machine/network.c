// SPDX-License-Identifier: BSD-3-Clause
// The questions of network.h to rtnetlink.
#include "controlplane/machine/network.h"

#include "controlplane/machine/netlink.h"
#include "lib/host/interface_link.h"
#include "lib/net/attribute.h"

#include <errno.h>
#include <linux/if.h>
#include <linux/if_addr.h>
#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REQUEST_SIZE = 128 };

// One more item of `size` bytes at the end of a list, zeroed. NULL: out of memory.
static void *append(void **list, size_t *count, size_t size)
{
	void *grown = reallocarray(*list, *count + 1, size);
	if (!grown)
		return NULL;
	*list = grown;
	return memset((char *)grown + (*count)++ * size, 0, size);
}

// ---- interfaces ----

static int take_link(const struct nlmsghdr *message, void *context)
{
	struct machine *out = context;
	struct interface_facts facts;
	uint32_t master;
	if (interface_link_read(message, message->nlmsg_len, &facts, &master) != 0)
		return MNL_CB_OK;
	struct machine_interface *interface =
		append((void **)&out->interfaces, &out->interface_count, sizeof(*out->interfaces));
	if (!interface)
		return MNL_CB_ERROR;
	const struct attribute all = {
		.data = mnl_nlmsg_get_payload_offset(message, sizeof(struct ifinfomsg)),
		.length = mnl_nlmsg_get_payload_len(message) - sizeof(struct ifinfomsg)};
	const struct attribute lower = attribute_find(all, IFLA_LINK);
	interface->facts = facts;
	interface->numa_node = -1;
	interface->master = (int)master;
	interface->lower = strcmp(facts.kind, "vlan") == 0 ? (int)attribute_number(&lower) : 0;
	return MNL_CB_OK;
}

int network_read_interfaces(struct machine *out)
{
	char buffer[REQUEST_SIZE];
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	request->nlmsg_type = RTM_GETLINK;
	request->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	mnl_nlmsg_put_extra_header(request, sizeof(struct ifinfomsg));
	int result = netlink_ask(NETLINK_ROUTE, request, take_link, out);
	for (size_t i = 0; i < out->interface_count; i++) {
		struct machine_interface *member = &out->interfaces[i];
		const struct machine_interface *master = machine_find_index(out, member->master);
		if (!master)
			continue;
		const struct machine_interface *above = machine_find_index(out, master->master);
		interface_set_master(&member->facts, &master->facts, above ? &above->facts : NULL);
	}
	return result;
}

// ---- addresses ----

static struct net_address read_address(int family, const struct nlattr *attribute)
{
	size_t length = mnl_attr_get_payload_len(attribute);
	if (family == AF_INET && length == 4)
		return net_address_v4(mnl_attr_get_payload(attribute));
	if (family == AF_INET6 && length == 16)
		return net_address_v6(mnl_attr_get_payload(attribute));
	return (struct net_address){0};
}

struct found_address {
	int family;
	struct net_address local, address; // on a point-to-point link the second is the other end
	uint32_t flags;
};

static int take_address_attribute(const struct nlattr *attribute, void *context)
{
	struct found_address *found = context;
	switch (mnl_attr_get_type(attribute)) {
	case IFA_LOCAL:
		found->local = read_address(found->family, attribute);
		break;
	case IFA_ADDRESS:
		found->address = read_address(found->family, attribute);
		break;
	case IFA_FLAGS:
		if (mnl_attr_get_payload_len(attribute) == sizeof(uint32_t))
			found->flags = mnl_attr_get_u32(attribute);
		break;
	}
	return MNL_CB_OK;
}

static int take_address(const struct nlmsghdr *message, void *context)
{
	static const uint32_t passing =
		IFA_F_TEMPORARY | IFA_F_TENTATIVE | IFA_F_DEPRECATED | IFA_F_DADFAILED;
	struct machine *out = context;
	const struct ifaddrmsg *head = mnl_nlmsg_get_payload(message);
	if (message->nlmsg_type != RTM_NEWADDR ||
		mnl_nlmsg_get_payload_len(message) < sizeof(*head))
		return MNL_CB_OK;
	struct found_address found = {.family = head->ifa_family, .flags = head->ifa_flags};
	mnl_attr_parse(message, sizeof(*head), take_address_attribute, &found);
	if (!found.local.family)
		found.local = found.address;
	if (!found.local.family)
		return MNL_CB_OK;
	struct machine_address *address =
		append((void **)&out->addresses, &out->address_count, sizeof(*out->addresses));
	if (!address)
		return MNL_CB_ERROR;
	address->address = found.local;
	address->interface = (int)head->ifa_index;
	// Of IPv4, the bit of IFA_F_TEMPORARY says that it is a second address in its network.
	if (found.family == AF_INET)
		found.flags &= ~(uint32_t)IFA_F_SECONDARY;
	address->lasting = head->ifa_scope == RT_SCOPE_UNIVERSE && !(found.flags & passing);
	return MNL_CB_OK;
}

int network_read_addresses(struct machine *out)
{
	char buffer[REQUEST_SIZE];
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	request->nlmsg_type = RTM_GETADDR;
	request->nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
	mnl_nlmsg_put_extra_header(request, sizeof(struct ifaddrmsg));
	return netlink_ask(NETLINK_ROUTE, request, take_address, out);
}

// ---- the way out ----

static int take_route_attribute(const struct nlattr *attribute, void *context)
{
	if (mnl_attr_get_type(attribute) == RTA_OIF &&
		mnl_attr_get_payload_len(attribute) == sizeof(uint32_t))
		*(int *)context = (int)mnl_attr_get_u32(attribute);
	return MNL_CB_OK;
}

static int take_route(const struct nlmsghdr *message, void *context)
{
	const struct rtmsg *head = mnl_nlmsg_get_payload(message);
	if (message->nlmsg_type == RTM_NEWROUTE &&
		mnl_nlmsg_get_payload_len(message) >= sizeof(*head) &&
		head->rtm_type == RTN_UNICAST)
		mnl_attr_parse(message, sizeof(*head), take_route_attribute, context);
	return MNL_CB_OK;
}

int network_egress_interface(const struct net_address *from)
{
	// a.root-servers.net: a default route leads there, and so does a full BGP table.
	static const uint8_t host_v4[4] = {198, 41, 0, 4};
	static const uint8_t host_v6[16] = {
		0x20, 0x01, 0x05, 0x03, 0xba, 0x3e, [13] = 2, [15] = 0x30};
	bool v4 = from->family == NET_IPV4;
	uint16_t length = v4 ? 4 : 16;
	char buffer[REQUEST_SIZE];
	int interface = 0;
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	request->nlmsg_type = RTM_GETROUTE;
	request->nlmsg_flags = NLM_F_REQUEST;
	struct rtmsg *head = mnl_nlmsg_put_extra_header(request, sizeof(*head));
	head->rtm_family = v4 ? AF_INET : AF_INET6;
	head->rtm_src_len = head->rtm_dst_len = (uint8_t)(length * 8);
	mnl_attr_put(request, RTA_SRC, length, from->bytes);
	mnl_attr_put(request, RTA_DST, length, v4 ? host_v4 : host_v6);
	return netlink_ask(NETLINK_ROUTE, request, take_route, &interface) < 0 ? 0 : interface;
}
