// SPDX-License-Identifier: BSD-3-Clause
#include "perf/relayload/uplink.h"

#include "controlplane/machine/netlink.h"
#include "lib/host/ethtool.h"

#include <errno.h>
#include <linux/ethtool.h>
#include <linux/if_ether.h>
#include <linux/rtnetlink.h>
#include <net/if_arp.h>
#include <stdalign.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

enum { REQUEST_SIZE = 256, ATTRIBUTES = 64, STEP_MS = 10, RESOLVE_MS = 4000, CARRIER_MS = 30000 };

// ---- netlink ----

struct request {
	alignas(NLMSG_ALIGNTO) char bytes[REQUEST_SIZE];
	struct nlmsghdr *message;
};

// Begins a request, and returns the header of its type, which has `size` bytes.
static void *begin(struct request *request, uint16_t type, size_t size)
{
	memset(request->bytes, 0, sizeof(request->bytes));
	request->message = mnl_nlmsg_put_header(request->bytes);
	request->message->nlmsg_type = type;
	request->message->nlmsg_flags = NLM_F_REQUEST;
	return mnl_nlmsg_put_extra_header(request->message, size);
}

static uint8_t family_of(const struct net_address *address)
{
	return address->family == NET_IPV6 ? AF_INET6 : AF_INET;
}

static void put_address(struct request *request, uint16_t type, const struct net_address *address)
{
	mnl_attr_put(request->message, type, address->family == NET_IPV6 ? 16 : 4, address->bytes);
}

// Notes an attribute in a table of ATTRIBUTES places, by its type.
static int note(const struct nlattr *attribute, void *context)
{
	const struct nlattr **table = context;
	if (mnl_attr_get_type(attribute) < ATTRIBUTES)
		table[mnl_attr_get_type(attribute)] = attribute;
	return MNL_CB_OK;
}

// Copies as much of an attribute as fits, if it is there.
static void copy(void *to, size_t size, const struct nlattr *attribute)
{
	if (attribute)
		memcpy(to, mnl_attr_get_payload(attribute),
			MIN(size, mnl_attr_get_payload_len(attribute)));
}

// ---- links ----

struct link {
	char name[IF_NAMESIZE], kind[16];
	unsigned type, flags, parent;
	bool foreign_parent; // in another network namespace
	uint16_t vlan;
	uint8_t mac[6];
	struct rtnl_link_stats64 counters;
};

static int take_link(const struct nlmsghdr *message, void *context)
{
	const struct ifinfomsg *header = mnl_nlmsg_get_payload(message);
	const struct nlattr *a[ATTRIBUTES] = {0}, *info[ATTRIBUTES] = {0}, *vlan[ATTRIBUTES] = {0};
	struct link *link = context;
	mnl_attr_parse(message, sizeof(*header), note, a);
	link->type = header->ifi_type;
	link->flags = header->ifi_flags;
	link->foreign_parent = a[IFLA_LINK_NETNSID];
	copy(link->name, sizeof(link->name) - 1, a[IFLA_IFNAME]);
	copy(link->mac, sizeof(link->mac), a[IFLA_ADDRESS]);
	copy(&link->parent, sizeof(link->parent), a[IFLA_LINK]);
	copy(&link->counters, sizeof(link->counters), a[IFLA_STATS64]);
	if (a[IFLA_LINKINFO])
		mnl_attr_parse_nested(a[IFLA_LINKINFO], note, info);
	copy(link->kind, sizeof(link->kind) - 1, info[IFLA_INFO_KIND]);
	if (info[IFLA_INFO_DATA] && strcmp(link->kind, "vlan") == 0)
		mnl_attr_parse_nested(info[IFLA_INFO_DATA], note, vlan);
	copy(&link->vlan, sizeof(link->vlan), vlan[IFLA_VLAN_ID]);
	return MNL_CB_OK;
}

static int read_link(unsigned index, struct link *link)
{
	struct request request;
	struct ifinfomsg *header = begin(&request, RTM_GETLINK, sizeof(*header));
	header->ifi_index = (int)index;
	*link = (struct link){0};
	return netlink_ask(NETLINK_ROUTE, request.message, take_link, link);
}

static bool is_plain_ethernet(const struct link *link)
{
	static const char *const stacked[] = {"bond", "team", "bridge", "openvswitch", "vlan"};
	for (size_t i = 0; i < sizeof(stacked) / sizeof(*stacked); i++)
		if (strcmp(link->kind, stacked[i]) == 0)
			return false;
	return link->type == ARPHRD_ETHER;
}

static void describe_nic(const struct link *link, struct uplink *uplink)
{
	struct interface_facts facts = {0};
	struct ethtool_cmd settings = {.cmd = ETHTOOL_GSET};
	snprintf(facts.name, sizeof(facts.name), "%s", link->name);
	ethtool_read(&facts);
	memcpy(uplink->name, link->name, sizeof(uplink->name));
	memcpy(uplink->driver, facts.driver, sizeof(uplink->driver));
	uplink->plain_ethernet = is_plain_ethernet(link);
	uplink->rx_queues = MAX(1u, facts.combined_queues + facts.rx_queues);
	uplink->tx_queues = MAX(1u, facts.combined_queues + facts.tx_queues);
	if (ethtool_ask(link->name, &settings) == 0 &&
		ethtool_cmd_speed(&settings) != (uint32_t)SPEED_UNKNOWN)
		uplink->mbits = ethtool_cmd_speed(&settings);
}

bool uplink_wait(const struct uplink *uplink, const atomic_bool *stop)
{
	struct link link;
	for (unsigned ms = 0; ms < CARRIER_MS && !*stop; ms += STEP_MS) {
		if (read_link(uplink->index, &link) == 0 && link.flags & IFF_RUNNING)
			return true;
		usleep(STEP_MS * 1000);
	}
	return false;
}

// Drivers differ in where they count a frame that found no buffer.
uint64_t uplink_drops(const struct uplink *uplink)
{
	struct link link;
	if (!uplink->index || read_link(uplink->index, &link))
		return 0;
	return link.counters.rx_dropped +
	       MAX(link.counters.rx_missed_errors, link.counters.rx_fifo_errors);
}

// ---- routes ----

static int take_route(const struct nlmsghdr *message, void *context)
{
	struct uplink_route *route = context;
	const struct nlattr *a[ATTRIBUTES] = {0};
	mnl_attr_parse(message, sizeof(struct rtmsg), note, a);
	copy(&route->index, sizeof(route->index), a[RTA_OIF]);
	copy(route->next_hop.bytes, sizeof(route->next_hop.bytes), a[RTA_GATEWAY]);
	const struct rtvia *via = a[RTA_VIA] ? mnl_attr_get_payload(a[RTA_VIA]) : NULL;
	if (via && via->rtvia_family == AF_INET6) // an IPv4 route with an IPv6 next hop
		route->next_hop = net_address_v6(via->rtvia_addr);
	return MNL_CB_OK;
}

// Fills in a family's route, and returns the index of its NIC, or -errno.
static int find_route(
	const struct net_address *from, const struct net_address *to, struct uplink_route *route)
{
	struct request request;
	struct link link;
	struct rtmsg *header = begin(&request, RTM_GETROUTE, sizeof(*header));
	header->rtm_family = family_of(to);
	header->rtm_dst_len = header->rtm_src_len = to->family == NET_IPV6 ? 128 : 32;
	put_address(&request, RTA_DST, to);
	put_address(&request, RTA_SRC, from);
	route->next_hop = *to;
	int error = netlink_ask(NETLINK_ROUTE, request.message, take_route, route);
	if (error || (error = read_link(route->index, &link)))
		return error;
	memcpy(route->name, link.name, sizeof(route->name));
	memcpy(route->own_mac, link.mac, sizeof(route->own_mac));
	route->vlan = link.vlan;
	return (int)(link.vlan && !link.foreign_parent ? link.parent : route->index);
}

int uplink_find(const struct net_endpoint server[static 2],
	const struct sockets_sources sources[static 2], struct uplink *out)
{
	struct uplink uplink = {0};
	struct link link;
	*out = uplink;
	for (unsigned i = 0; i < 2; i++) {
		if (!server[i].port)
			continue;
		const int nic =
			find_route(&sources[i].addresses[0], &server[i].address, &uplink.routes[i]);
		if (nic < 0)
			return nic;
		if (uplink.index && uplink.index != (unsigned)nic)
			return -EXDEV;
		uplink.index = (unsigned)nic;
	}
	const int error = read_link(uplink.index, &link);
	if (error)
		return error;
	describe_nic(&link, &uplink);
	*out = uplink;
	return 0;
}

// ---- neighbours ----

// The kernel gives the MAC address only of a valid entry.
static int take_neighbour(const struct nlmsghdr *message, void *context)
{
	const struct nlattr *a[ATTRIBUTES] = {0};
	mnl_attr_parse(message, sizeof(struct ndmsg), note, a);
	copy(context, ETH_ALEN, a[NDA_LLADDR]);
	errno = ENOENT;
	return a[NDA_LLADDR] ? MNL_CB_OK : MNL_CB_ERROR;
}

static struct ndmsg *name_neighbour(
	struct request *request, uint16_t type, const struct uplink_route *route)
{
	struct ndmsg *header = begin(request, type, sizeof(*header));
	header->ndm_family = family_of(&route->next_hop);
	header->ndm_ifindex = (int)route->index;
	put_address(request, NDA_DST, &route->next_hop);
	return header;
}

int uplink_resolve(struct uplink_route *route)
{
	struct request get, use;
	name_neighbour(&get, RTM_GETNEIGH, route);
	name_neighbour(&use, RTM_NEWNEIGH, route)->ndm_flags = NTF_USE;
	use.message->nlmsg_flags |= NLM_F_CREATE | NLM_F_ACK;
	for (unsigned ms = 0; ms < RESOLVE_MS; ms += STEP_MS) {
		int error =
			netlink_ask(NETLINK_ROUTE, get.message, take_neighbour, route->next_mac);
		if (error != -ENOENT ||
			(error = netlink_ask(NETLINK_ROUTE, use.message, NULL, NULL)))
			return error;
		usleep(STEP_MS * 1000);
	}
	return -EHOSTUNREACH;
}
