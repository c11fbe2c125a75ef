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

static int read_link(struct ifinfomsg *out)
{
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_GETLINK, 0);
	name_link(header, ENTRANCE_LINK);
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
static int delete_pair(void)
{
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_DELLINK, NLM_F_ACK);
	name_link(header, ENTRANCE_SWITCH);
	const int result = netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
	return result == -ENODEV ? 0 : result;
}

static int add_pair(void)
{
	struct request request = {0};
	struct nlmsghdr *header =
		begin(&request, RTM_NEWLINK, NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL);
	name_link(header, ENTRANCE_LINK);
	struct nlattr *info = mnl_attr_nest_start(header, IFLA_LINKINFO);
	mnl_attr_put_strz(header, IFLA_INFO_KIND, "veth");
	struct nlattr *data = mnl_attr_nest_start(header, IFLA_INFO_DATA);
	struct nlattr *peer = mnl_attr_nest_start(header, VETH_INFO_PEER);
	name_link(header, ENTRANCE_SWITCH);
	mnl_attr_nest_end(header, peer);
	mnl_attr_nest_end(header, data);
	mnl_attr_nest_end(header, info);
	return netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
}

static int add_address(int index, const struct net_address *address)
{
	const bool is_ipv4 = address->family == NET_IPV4;
	struct request request = {0};
	struct nlmsghdr *header = begin(&request, RTM_NEWADDR, NLM_F_ACK | NLM_F_CREATE);
	struct ifaddrmsg *message = mnl_nlmsg_put_extra_header(header, sizeof(*message));
	*message = (struct ifaddrmsg){
		.ifa_family = is_ipv4 ? AF_INET : AF_INET6,
		.ifa_prefixlen = is_ipv4 ? 32 : 128,
		.ifa_flags = is_ipv4 ? 0 : IFA_F_NODAD, // which would wait for a carrier
		.ifa_index = (uint32_t)index,
	};
	mnl_attr_put(header, IFA_LOCAL, is_ipv4 ? 4 : 16, address->bytes);
	return netlink_ask(NETLINK_ROUTE, header, NULL, NULL);
}

int entrance_make(const struct net_address *addresses, unsigned count)
{
	struct ifinfomsg link = {0};
	int result = delete_pair();
	if (result == 0)
		result = add_pair();
	if (result == 0)
		result = set_link(ENTRANCE_LINK, true);
	if (result == 0)
		result = read_link(&link);
	for (unsigned i = 0; result == 0 && i < count; i++)
		result = add_address(link.ifi_index, &addresses[i]);
	return result;
}

int entrance_switch(bool on)
{
	const int result = on ? set_link(ENTRANCE_LINK, true) : 0;
	return result ? result : set_link(ENTRANCE_SWITCH, on);
}

int entrance_carrier(void)
{
	struct ifinfomsg link = {0};
	const int result = read_link(&link);
	return result ? result : (link.ifi_flags & IFF_LOWER_UP) != 0;
}
