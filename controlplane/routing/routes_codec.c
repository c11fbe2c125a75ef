// SPDX-License-Identifier: BSD-3-Clause
// rtnetlink taken apart: links, addresses and neighbours; routes are routes_codec_route.c's. An
// attribute of the wrong size makes the message bad, an unknown one is skipped.
#include "controlplane/routing/private.h"

#include <errno.h>
#include <linux/if_arp.h>
#include <linux/rtnetlink.h>

const struct nlmsghdr *routes_message_next(struct routes_datagram *datagram)
{
	const struct nlmsghdr *message = (const struct nlmsghdr *)datagram->position;
	if (datagram->left < sizeof(*message) || message->nlmsg_len < sizeof(*message) ||
		message->nlmsg_len > datagram->left)
		return NULL;
	size_t step = padded(message->nlmsg_len);
	if (step > datagram->left)
		step = datagram->left;
	datagram->position += step;
	datagram->left -= step;
	return message;
}

// ---- links ----

static int decode_vlan(const struct nlattr *data, struct routes_link *link)
{
	const struct nlattr *attribute;
	uint16_t id = 0;
	uint16_t protocol = htobe16(ETH_P_8021Q);
	struct attributes cursor = attributes_within(data);
	while ((attribute = attribute_next(&cursor))) {
		switch (mnl_attr_get_type(attribute)) {
		case IFLA_VLAN_ID:
			if (!attribute_copy(attribute, &id, sizeof(id)))
				return -EBADMSG;
			break;
		case IFLA_VLAN_PROTOCOL:
			if (!attribute_copy(attribute, &protocol, sizeof(protocol)))
				return -EBADMSG;
			break;
		default:
			break;
		}
	}
	if (protocol == htobe16(ETH_P_8021Q) && id < 4095)
		link->vlan = id;
	return 0;
}

// What a link's attributes say beyond struct routes_link.
struct link_notes {
	uint32_t master;
	bool bonded, other_namespace;
};

static bool is_kind(const struct nlattr *attribute, const char *kind)
{
	const char *text = mnl_attr_get_payload(attribute);
	const size_t length = strnlen(text, mnl_attr_get_payload_len(attribute));
	return length == strlen(kind) && memcmp(text, kind, length) == 0;
}

static int decode_link_kind(
	const struct nlattr *info, struct routes_link *link, struct link_notes *notes)
{
	const struct nlattr *attribute;
	const struct nlattr *data = NULL;
	bool vlan = false;
	struct attributes cursor = attributes_within(info);
	while ((attribute = attribute_next(&cursor))) {
		switch (mnl_attr_get_type(attribute)) {
		case IFLA_INFO_KIND:
			vlan = is_kind(attribute, "vlan");
			break;
		case IFLA_INFO_DATA:
			data = attribute;
			break;
		case IFLA_INFO_SLAVE_KIND:
			link->vrf = is_kind(attribute, "vrf");
			notes->bonded = is_kind(attribute, "bond");
			break;
		default:
			break;
		}
	}
	return vlan && data ? decode_vlan(data, link) : 0;
}

static int decode_link_attribute(
	const struct nlattr *attribute, struct routes_link *link, struct link_notes *notes)
{
	uint16_t size = mnl_attr_get_payload_len(attribute);
	uint32_t mtu;
	switch (mnl_attr_get_type(attribute)) {
	case IFLA_IFNAME:
		if (size == 0 || size > sizeof(link->name))
			return -EBADMSG;
		memcpy(link->name, mnl_attr_get_payload(attribute), size);
		link->name[sizeof(link->name) - 1] = '\0';
		return 0;
	case IFLA_ADDRESS:
		if (size == sizeof(link->mac))
			memcpy(link->mac, mnl_attr_get_payload(attribute), size);
		return 0;
	case IFLA_MTU:
		if (!attribute_copy(attribute, &mtu, sizeof(mtu)))
			return -EBADMSG;
		link->mtu = mtu > UINT16_MAX ? UINT16_MAX : (uint16_t)mtu;
		return 0;
	case IFLA_LINK:
		return attribute_copy(attribute, &link->lower, sizeof(link->lower)) ? 0 : -EBADMSG;
	case IFLA_MASTER:
		return attribute_copy(attribute, &notes->master, sizeof(notes->master)) ? 0
											: -EBADMSG;
	case IFLA_LINK_NETNSID:
		notes->other_namespace = true;
		return 0;
	case IFLA_LINKINFO:
		return decode_link_kind(attribute, link, notes);
	default:
		return 0;
	}
}

static int decode_link(const struct nlmsghdr *message, struct routes_event *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct ifinfomsg), &cursor))
		return -EBADMSG;
	const struct ifinfomsg *info = mnl_nlmsg_get_payload(message);
	// Bridges tell of their ports in messages of their own family.
	if (info->ifi_family != AF_UNSPEC)
		return 0;
	struct routes_link *link = &out->link;
	*link = (struct routes_link){.ifindex = (uint32_t)info->ifi_index};
	link->ethernet = info->ifi_type == ARPHRD_ETHER;
	link->enabled = info->ifi_flags & IFF_UP;
	link->up = (info->ifi_flags & IFF_UP) && (info->ifi_flags & IFF_RUNNING);
	struct link_notes notes = {0};
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor))) {
		int rc = decode_link_attribute(attribute, link, &notes);
		if (rc)
			return rc;
	}
	link->bond = notes.bonded ? notes.master : 0;
	if (!link->vlan || notes.other_namespace) {
		link->vlan = 0;
		link->lower = 0;
	}
	return info->ifi_index > 0 ? 1 : -EBADMSG;
}

// ---- addresses ----

static int decode_address(const struct nlmsghdr *message, struct routes_event *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct ifaddrmsg), &cursor))
		return -EBADMSG;
	const struct ifaddrmsg *info = mnl_nlmsg_get_payload(message);
	uint8_t family = family_of(info->ifa_family);
	if (!family)
		return 0;
	struct net_address address = {0}, local = {0};
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor))) {
		uint16_t type = mnl_attr_get_type(attribute);
		if (type == IFA_ADDRESS && !attribute_address(attribute, family, &address))
			return -EBADMSG;
		if (type == IFA_LOCAL && !attribute_address(attribute, family, &local))
			return -EBADMSG;
	}
	// On point-to-point links IFA_ADDRESS is the other end.
	out->address.ifindex = info->ifa_index;
	out->address.address = local.family ? local : address;
	return out->address.address.family ? 1 : -EBADMSG;
}

// ---- neighbours ----

static int decode_neighbour(const struct nlmsghdr *message, struct routes_event *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct ndmsg), &cursor))
		return -EBADMSG;
	const struct ndmsg *info = mnl_nlmsg_get_payload(message);
	uint8_t family = family_of(info->ndm_family);
	if (!family || (info->ndm_flags & NTF_PROXY))
		return 0;
	struct routes_neighbour *neighbour = &out->neighbour;
	*neighbour = (struct routes_neighbour){.ifindex = (uint32_t)info->ndm_ifindex};
	bool has_mac = false;
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor))) {
		uint16_t type = mnl_attr_get_type(attribute);
		if (type == NDA_DST && !attribute_address(attribute, family, &neighbour->address))
			return -EBADMSG;
		if (type == NDA_LLADDR)
			has_mac = attribute_copy(attribute, neighbour->mac, sizeof(neighbour->mac));
	}
	if (!neighbour->address.family)
		return -EBADMSG;
	if (is_multicast(&neighbour->address))
		return 0;
	const uint16_t usable =
		NUD_REACHABLE | NUD_STALE | NUD_DELAY | NUD_PROBE | NUD_PERMANENT | NUD_NOARP;
	neighbour->usable = has_mac && (info->ndm_state & usable);
	neighbour->stale = info->ndm_state & NUD_STALE;
	neighbour->failed = info->ndm_state & NUD_FAILED;
	return 1;
}

int routes_decode(const struct nlmsghdr *message, struct routes_event *out)
{
	*out = (struct routes_event){0};
	switch (message->nlmsg_type) {
	case RTM_DELLINK:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWLINK:
		out->kind = ROUTES_LINK;
		return decode_link(message, out);
	case RTM_DELADDR:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWADDR:
		out->kind = ROUTES_ADDRESS;
		return decode_address(message, out);
	case RTM_DELNEXTHOP:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWNEXTHOP:
		out->kind = ROUTES_NEXTHOP;
		return routes_decode_nexthop(message, out);
	case RTM_DELROUTE:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWROUTE:
		out->kind = ROUTES_ROUTE;
		return routes_decode_route(message, out);
	case RTM_DELNEIGH:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWNEIGH:
		out->kind = ROUTES_NEIGHBOUR;
		return decode_neighbour(message, out);
	case RTM_DELRULE:
		out->gone = true;
		[[fallthrough]];
	case RTM_NEWRULE:
		out->kind = ROUTES_RULE;
		return routes_rule_decode(message, &out->rule);
	default:
		return 0;
	}
}
