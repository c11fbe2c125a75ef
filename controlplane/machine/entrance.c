// SPDX-License-Identifier: BSD-3-Clause
// See entrance.h.
#include "controlplane/machine/entrance.h"

#include "controlplane/machine/netlink.h"

#include <linux/if.h>
#include <linux/rtnetlink.h>
#include <linux/veth.h>

#include <errno.h>
#include <stdalign.h>
#include <sys/socket.h>

enum {
	RANK_LIFE_S = 6,
	// Longer than the unit's WatchdogSec, so a machine whose control plane hangs remains the
	// last resort until systemd has restarted it.
	ENTRANCE_LIFE_S = 30,
};

// How an address is added.
struct terms {
	uint32_t life_s, flags;
};

static const struct terms of_entrance = {ENTRANCE_LIFE_S, 0}, of_leaving = {RANK_LIFE_S, 0},
			  of_rank = {RANK_LIFE_S, IFA_F_NOPREFIXROUTE};

static const struct pair {
	const char *link, *peer;
} entrance = {ENTRANCE_LINK, ENTRANCE_SWITCH};

static const struct pair ranks[ENTRANCE_RANKS] = {
	{"entrance-rank0", "entrance-peer0"},
	{"entrance-rank1", "entrance-peer1"},
	{"entrance-rank2", "entrance-peer2"},
	{"entrance-rank3", "entrance-peer3"},
};

struct request {
	alignas(NLMSG_ALIGNTO) char bytes[256];
};

static struct nlmsghdr *begin(struct request *request, uint16_t type, uint16_t flags)
{
	struct nlmsghdr *header = mnl_nlmsg_put_header(request->bytes);
	header->nlmsg_type = type;
	header->nlmsg_flags = NLM_F_REQUEST | flags;
	return header;
}

static struct ifinfomsg *name_link(struct nlmsghdr *header, const char *name)
{
	struct ifinfomsg *link = mnl_nlmsg_put_extra_header(header, sizeof(*link));
	mnl_attr_put_strz(header, IFLA_IFNAME, name);
	return link;
}

static int take_link(const struct nlmsghdr *header, void *out)
{
	if (mnl_nlmsg_get_payload_len(header) >= sizeof(struct ifinfomsg))
		*(struct ifinfomsg *)out = *(const struct ifinfomsg *)mnl_nlmsg_get_payload(header);
	return MNL_CB_OK;
}

static int read_link(const char *name, struct ifinfomsg *out)
{
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_GETLINK, 0);
	name_link(header, name);
	return netlink_ask(NETLINK_ROUTE, header, take_link, out);
}

static int set_link(const char *name, bool up)
{
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_SETLINK, NLM_F_ACK);
	struct ifinfomsg *link = name_link(header, name);
	link->ifi_change = IFF_UP;
	link->ifi_flags = up ? IFF_UP : 0;
	return netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
}

// Deletes by the other end's name, so an unrelated interface called entrance0 stays.
static int delete_pair(const struct pair *pair)
{
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_DELLINK, NLM_F_ACK);
	name_link(header, pair->peer);
	const int result = netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
	return result == -ENODEV ? 0 : result;
}

static int add_pair(const struct pair *pair)
{
	struct request request = {0};
	struct nlmsghdr *header =
		begin(&request, RTM_NEWLINK, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL);
	name_link(header, pair->link);
	struct nlattr *info = mnl_attr_nest_start(header, IFLA_LINKINFO);
	mnl_attr_put_strz(header, IFLA_INFO_KIND, "veth");
	struct nlattr *data = mnl_attr_nest_start(header, IFLA_INFO_DATA);
	struct nlattr *peer = mnl_attr_nest_start(header, VETH_INFO_PEER);
	name_link(header, pair->peer);
	mnl_attr_nest_end(header, peer);
	mnl_attr_nest_end(header, data);
	mnl_attr_nest_end(header, info);
	return netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
}

// Adds, renews or deletes an address. `terms` is NULL for RTM_DELADDR.
static int change_address(uint16_t type, uint16_t flags, int index,
	const struct net_address *address, const struct terms *terms)
{
	const bool is_ipv4 = address->family == NET_IPV4;
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, type, NLM_F_ACK | flags);
	struct ifaddrmsg *message = mnl_nlmsg_put_extra_header(header, sizeof(*message));
	*message = (struct ifaddrmsg){
		.ifa_family = is_ipv4 ? AF_INET : AF_INET6,
		.ifa_prefixlen = is_ipv4 ? 32 : 128,
		.ifa_flags = is_ipv4 ? 0 : IFA_F_NODAD, // which would wait for a carrier
		.ifa_index = (uint32_t)index,
	};
	mnl_attr_put(header, IFA_LOCAL, is_ipv4 ? 4 : 16, address->bytes);
	if (terms) {
		const struct ifa_cacheinfo life = {
			.ifa_prefered = terms->life_s, .ifa_valid = terms->life_s};
		mnl_attr_put(header, IFA_CACHEINFO, sizeof(life), &life);
		mnl_attr_put_u32(header, IFA_FLAGS, message->ifa_flags | terms->flags);
	}
	return netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
}

struct census {
	int index;
	const struct net_address *wanted;
	unsigned count;
	unsigned found, matches; // the interface's global addresses, and the wanted ones among them
};

static int match_address(const struct nlattr *attribute, void *out)
{
	struct census *census = out;
	if (mnl_attr_get_type(attribute) != IFA_ADDRESS)
		return MNL_CB_OK;
	const void *bytes = mnl_attr_get_payload(attribute);
	const bool is_ipv6 = mnl_attr_get_payload_len(attribute) == 16;
	const struct net_address address = is_ipv6 ? net_address_v6(bytes) : net_address_v4(bytes);
	for (unsigned i = 0; i < census->count; i++)
		census->matches += net_address_equal(&address, &census->wanted[i]);
	return MNL_CB_OK;
}

static int take_address(const struct nlmsghdr *header, void *out)
{
	struct census *census = out;
	const struct ifaddrmsg *message = mnl_nlmsg_get_payload(header);
	if (mnl_nlmsg_get_payload_len(header) < sizeof(*message) ||
		message->ifa_index != (uint32_t)census->index ||
		message->ifa_scope != RT_SCOPE_UNIVERSE)
		return MNL_CB_OK;
	census->found++;
	return mnl_attr_parse(header, sizeof(*message), match_address, census);
}

// Returns true if the link has these addresses and no others.
static bool has_exactly(const char *name, const struct net_address *addresses, unsigned count)
{
	struct ifinfomsg link = {0};
	struct census census = {0};
	int result = read_link(name, &link);
	if (result != 0 || !(link.ifi_flags & IFF_UP))
		return false;
	do {
		struct request request = {0};
		struct nlmsghdr *header = begin(&request, RTM_GETADDR, NLM_F_DUMP);
		mnl_nlmsg_put_extra_header(header, sizeof(struct ifaddrmsg));
		census = (struct census){
			.index = link.ifi_index, .wanted = addresses, .count = count};
		result = netlink_ask(NETLINK_ROUTE, header, take_address, &census);
	} while (result == -EINTR);
	return result == 0 && census.found == count && census.matches == count;
}

static int take_route_type(const struct nlmsghdr *header, void *out)
{
	if (mnl_nlmsg_get_payload_len(header) >= sizeof(struct rtmsg))
		*(uint8_t *)out = ((const struct rtmsg *)mnl_nlmsg_get_payload(header))->rtm_type;
	return MNL_CB_OK;
}

// Returns true if the kernel would not take packets for this address as its own.
static bool lacks_local_route(const struct net_address *address)
{
	const bool is_ipv4 = address->family == NET_IPV4;
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_GETROUTE, 0);
	struct rtmsg *route = mnl_nlmsg_put_extra_header(header, sizeof(*route));
	uint8_t type = RTN_LOCAL;
	route->rtm_family = is_ipv4 ? AF_INET : AF_INET6;
	route->rtm_dst_len = is_ipv4 ? 32 : 128;
	mnl_attr_put(header, RTA_DST, is_ipv4 ? 4 : 16, address->bytes);
	return netlink_ask(NETLINK_ROUTE, header, take_route_type, &type) == -ENETUNREACH ||
	       type != RTN_LOCAL;
}

// Brings a link up if it is down. Returns its index, or a negative errno.
static int raise_link(const char *name)
{
	struct ifinfomsg link = {0};
	int result = read_link(name, &link);
	if (result == 0 && !(link.ifi_flags & IFF_UP))
		result = set_link(name, true);
	return result ? result : link.ifi_index;
}

static int replace_pair(const struct pair *pair)
{
	const int result = delete_pair(pair);
	return result ? result : add_pair(pair);
}

static int renew_all(const char *name, const struct net_address *addresses, unsigned count,
	const struct terms *terms)
{
	const int index = raise_link(name);
	int result = index < 0 ? index : 0;
	for (unsigned i = 0; result == 0 && i < count; i++)
		result = change_address(
			RTM_NEWADDR, NLM_F_CREATE | NLM_F_REPLACE, index, &addresses[i], terms);
	return result;
}

struct entrance_state entrance_read_state(const struct net_address *addresses, unsigned count)
{
	struct entrance_state state = {0};
	if (!has_exactly(ENTRANCE_LINK, addresses, count))
		return state;
	state.announced = entrance_carrier() == 1;
	for (unsigned rank = 0; rank < ENTRANCE_RANKS && !state.ranked; rank++) {
		state.ranked = has_exactly(ranks[rank].link, addresses, count);
		state.rank = state.ranked ? rank : 0;
	}
	return state;
}

int entrance_renew(const struct net_address *addresses, unsigned count)
{
	const int index = raise_link(ENTRANCE_LINK);
	int added = 0;
	if (index < 0)
		return index;
	for (unsigned i = 0; i < count; i++) {
		if (lacks_local_route(&addresses[i])) // the kernel makes it with the address
			change_address(RTM_DELADDR, 0, index, &addresses[i], NULL);
		const int result = change_address(
			RTM_NEWADDR, NLM_F_CREATE | NLM_F_EXCL, index, &addresses[i], &of_entrance);
		if (result != 0 && result != -EEXIST)
			return result;
		added += result == 0;
	}
	const int result = renew_all(ENTRANCE_LINK, addresses, count, &of_entrance);
	return result ? result : added;
}

int entrance_expire_soon(const struct net_address *addresses, unsigned count)
{
	return renew_all(ENTRANCE_LINK, addresses, count, &of_leaving);
}

int entrance_make(const struct net_address *addresses, unsigned count)
{
	int result = replace_pair(&entrance);
	if (result == 0)
		result = entrance_renew(addresses, count);
	return result < 0 ? result : 0;
}

int entrance_switch(bool on)
{
	const int result = on ? set_link(ENTRANCE_LINK, true) : 0;
	return result ? result : set_link(ENTRANCE_SWITCH, on);
}

int entrance_carrier(void)
{
	struct ifinfomsg link = {0};
	const int result = read_link(ENTRANCE_LINK, &link);
	return result ? result : (link.ifi_flags & IFF_LOWER_UP) != 0;
}

// ---- ranks ----

int entrance_renew_rank(unsigned rank, const struct net_address *addresses, unsigned count)
{
	return renew_all(ranks[rank].link, addresses, count, &of_rank);
}

int entrance_make_rank(unsigned rank, const struct net_address *addresses, unsigned count)
{
	int result = replace_pair(&ranks[rank]);
	if (result == 0)
		result = entrance_renew_rank(rank, addresses, count);
	if (result == 0)
		result = entrance_drop_ranks(rank);
	return result < 0 ? result : 0;
}

int entrance_drop_ranks(unsigned kept)
{
	struct ifinfomsg link;
	int dropped = 0;
	for (unsigned rank = 0; rank < ENTRANCE_RANKS; rank++) {
		if (rank == kept || read_link(ranks[rank].peer, &link) != 0)
			continue;
		const int result = delete_pair(&ranks[rank]);
		if (result != 0)
			return result;
		dropped++;
	}
	return dropped;
}
