// SPDX-License-Identifier: BSD-3-Clause
// Nexthop objects and routes of rtnetlink taken apart.
#include "controlplane/routing/private.h"

#include <errno.h>
#include <linux/nexthop.h>
#include <linux/rtnetlink.h>

// ---- nexthop objects ----

static int decode_nexthop_group(const struct nlattr *attribute, struct routes_nexthop *nexthop)
{
	const struct nexthop_grp *members = mnl_attr_get_payload(attribute);
	size_t size = mnl_attr_get_payload_len(attribute);
	if (size % sizeof(*members))
		return -EBADMSG;
	size_t count = size / sizeof(*members);
	if (count > ROUTES_GROUP_MAX)
		count = ROUTES_GROUP_MAX;
	for (size_t i = 0; i < count; i++) {
		memcpy(&nexthop->members[i], &members[i].id, sizeof(uint32_t));
		// The high byte follows the low one. Older headers call it reserved.
		const uint8_t *weight =
			(const uint8_t *)&members[i] + offsetof(struct nexthop_grp, weight);
		nexthop->extra_weights[i] = (uint16_t)(weight[0] | weight[1] << 8);
	}
	nexthop->member_count = (uint16_t)count;
	return 0;
}

int routes_decode_nexthop(const struct nlmsghdr *message, struct routes_event *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct nhmsg), &cursor))
		return -EBADMSG;
	const struct nhmsg *info = mnl_nlmsg_get_payload(message);
	uint8_t family = family_of(info->nh_family);
	struct routes_nexthop *nexthop = &out->nexthop;
	*nexthop = (struct routes_nexthop){0};
	bool encapsulated = false;
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor))) {
		bool good = true;
		switch (mnl_attr_get_type(attribute)) {
		case NHA_ID:
			good = attribute_copy(attribute, &nexthop->id, sizeof(nexthop->id));
			break;
		case NHA_OIF:
			good = attribute_copy(
				attribute, &nexthop->hop.ifindex, sizeof(nexthop->hop.ifindex));
			break;
		case NHA_GATEWAY:
			good = attribute_address(attribute, family, &nexthop->hop.gateway);
			break;
		case NHA_BLACKHOLE:
			nexthop->blackhole = true;
			break;
		case NHA_GROUP:
			good = decode_nexthop_group(attribute, nexthop) == 0;
			break;
		case NHA_ENCAP:
		case NHA_FDB:
			encapsulated = true;
			break;
		default:
			break;
		}
		if (!good)
			return -EBADMSG;
	}
	if (encapsulated || (info->nh_flags & RTNH_F_DEAD))
		nexthop->hop.ifindex = 0;
	return nexthop->id ? 1 : -EBADMSG;
}

// ---- routes ----

// RTA_GATEWAY is of the route's family, RTA_VIA tells its own (RFC 8950: IPv6 for an IPv4 route).
static bool attribute_gateway(
	const struct nlattr *attribute, uint8_t family, struct net_address *out)
{
	if (mnl_attr_get_type(attribute) == RTA_GATEWAY)
		return attribute_address(attribute, family, out);
	const struct rtvia *via = mnl_attr_get_payload(attribute);
	size_t size = mnl_attr_get_payload_len(attribute);
	if (size < sizeof(*via))
		return false;
	return address_copy(
		via->rtvia_addr, size - sizeof(*via), family_of(via->rtvia_family), out);
}

static int decode_hop(const struct rtnexthop *hop, uint8_t family, struct api_next_hop *out)
{
	*out = (struct api_next_hop){.ifindex = (uint32_t)hop->rtnh_ifindex};
	struct attributes cursor = {(const uint8_t *)(hop + 1), hop->rtnh_len - sizeof(*hop)};
	const struct nlattr *attribute;
	bool followed = true;
	while ((attribute = attribute_next(&cursor))) {
		uint16_t type = mnl_attr_get_type(attribute);
		if ((type == RTA_GATEWAY || type == RTA_VIA) &&
			!attribute_gateway(attribute, family, &out->gateway))
			return -EBADMSG;
		if (type == RTA_ENCAP || type == RTA_NEWDST)
			followed = false;
	}
	if (!followed)
		out->ifindex = 0;
	*out = api_hop_weighted(*out, hop->rtnh_hops);
	return 0;
}

// Dead hops are left out: the kernel does not use them.
static int decode_multipath(
	const struct nlattr *attribute, uint8_t family, struct routes_route *route)
{
	struct attributes cursor = attributes_within(attribute);
	while (cursor.left >= sizeof(struct rtnexthop)) {
		const struct rtnexthop *hop = (const struct rtnexthop *)cursor.position;
		if (hop->rtnh_len < sizeof(*hop) || hop->rtnh_len > cursor.left)
			return -EBADMSG;
		if (hop->rtnh_flags & RTNH_F_DEAD) {
			route->dead_links |= routes_link_bit((uint32_t)hop->rtnh_ifindex);
		} else if (route->count < API_NEXT_HOPS_MAX) {
			int rc = decode_hop(hop, family, &route->hops[route->count]);
			if (rc)
				return rc;
			route->count++;
		}
		size_t step = padded(hop->rtnh_len);
		if (step > cursor.left)
			break;
		cursor.position += step;
		cursor.left -= step;
	}
	return 0;
}

static int decode_metrics(const struct nlattr *metrics, struct routes_route *route)
{
	const struct nlattr *attribute;
	struct attributes cursor = attributes_within(metrics);
	while ((attribute = attribute_next(&cursor))) {
		uint16_t type = mnl_attr_get_type(attribute);
		uint32_t value;
		if (type != RTAX_MTU && type != RTAX_LOCK)
			continue;
		if (!attribute_copy(attribute, &value, sizeof(value)))
			return -EBADMSG;
		if (type == RTAX_MTU)
			route->mtu = value > UINT16_MAX ? UINT16_MAX : (uint16_t)value;
		else
			route->mtu_locked = value & 1u << RTAX_MTU;
	}
	return 0;
}

// FNV-1a.
static uint32_t mix(uint32_t hash, const void *bytes, size_t size)
{
	for (size_t i = 0; i < size; i++)
		hash = (hash ^ ((const uint8_t *)bytes)[i]) * 16777619u;
	return hash;
}

// RFC 4191: 1 high, 0 medium, 3 low.
static uint8_t preference_of(uint8_t coded)
{
	return coded == 1 ? 2 : coded == 3 ? 0 : 1;
}

struct route_details {
	struct api_next_hop hop;
	uint32_t table;
	bool by_hop; // RTA_OIF or a gateway was there
	bool multipath;
	bool special; // depends on more than the destination
};

static int decode_route_attribute(const struct nlattr *attribute, uint8_t family,
	struct routes_route *route, struct route_details *details)
{
	bool good = true;
	uint8_t preference;
	switch (mnl_attr_get_type(attribute)) {
	case RTA_DST:
		good = attribute_address(attribute, family, &route->prefix.address);
		break;
	case RTA_SRC:
		good = attribute_address(attribute, family, &route->source.address);
		break;
	case RTA_OIF:
		good = attribute_copy(
			attribute, &details->hop.ifindex, sizeof(details->hop.ifindex));
		details->by_hop = true;
		break;
	case RTA_GATEWAY:
	case RTA_VIA:
		good = attribute_gateway(attribute, family, &details->hop.gateway);
		details->by_hop = true;
		break;
	case RTA_PRIORITY:
		good = attribute_copy(attribute, &route->metric, sizeof(route->metric));
		break;
	case RTA_TABLE:
		good = attribute_copy(attribute, &details->table, sizeof(details->table));
		break;
	case RTA_NH_ID:
		good = attribute_copy(attribute, &route->nexthop_id, sizeof(route->nexthop_id));
		break;
	case RTA_MULTIPATH:
		details->multipath = true;
		return decode_multipath(attribute, family, route);
	case RTA_METRICS:
		return decode_metrics(attribute, route);
	case RTA_PREF:
		good = attribute_copy(attribute, &preference, sizeof(preference));
		route->preference = good ? preference_of(preference) : 0;
		break;
	case RTA_PREFSRC:
	case RTA_FLOW:
		route->identity = mix(route->identity, mnl_attr_get_payload(attribute),
			mnl_attr_get_payload_len(attribute));
		break;
	case RTA_ENCAP:
	case RTA_NEWDST:
	case RTA_IIF:
		details->special = true;
		break;
	default:
		break;
	}
	return good ? 0 : -EBADMSG;
}

// As the kernel reports how a route was put among others. IPv6 has no "first".
static bool goes_first(const struct nlmsghdr *message, uint8_t family)
{
	const unsigned how = NLM_F_CREATE | NLM_F_EXCL | NLM_F_APPEND | NLM_F_REPLACE;
	return family == NET_IPV4 && (message->nlmsg_flags & how) == NLM_F_CREATE;
}

static bool is_link_local_v6(const struct net_address *address)
{
	return address->family == NET_IPV6 && address->bytes[0] == 0xFE &&
	       (address->bytes[1] & 0xC0) == 0x80;
}

int routes_decode_route(const struct nlmsghdr *message, struct routes_event *out)
{
	struct attributes cursor;
	if (!attributes_of_message(message, sizeof(struct rtmsg), &cursor))
		return -EBADMSG;
	const struct rtmsg *info = mnl_nlmsg_get_payload(message);
	uint8_t family = family_of(info->rtm_family);
	if (!family || (info->rtm_flags & RTM_F_CLONED) || info->rtm_tos ||
		(info->rtm_src_len && family == NET_IPV4))
		return 0;
	struct routes_route *route = &out->route;
	*route = (struct routes_route){.prefix.address.family = family, .preference = 1};
	const uint8_t kind[] = {info->rtm_protocol, info->rtm_scope, info->rtm_type};
	route->identity = mix(2166136261u, kind, sizeof(kind));
	struct route_details details = {.table = info->rtm_table};
	const struct nlattr *attribute;
	while ((attribute = attribute_next(&cursor))) {
		int rc = decode_route_attribute(attribute, family, route, &details);
		if (rc)
			return rc;
	}
	if (info->rtm_dst_len > (family == NET_IPV4 ? 32 : 128))
		return -EBADMSG;
	route->prefix = net_prefix_of(&route->prefix.address, info->rtm_dst_len);
	route->source = net_prefix_of(&route->source.address, info->rtm_src_len);
	route->replaces = message->nlmsg_flags & NLM_F_REPLACE;
	route->goes_first = goes_first(message, family);
	route->table = details.table;
	if (details.table == RT_TABLE_LOCAL || is_multicast(&route->prefix.address) ||
		(info->rtm_dst_len >= 10 && is_link_local_v6(&route->prefix.address)))
		return 0;
	switch (info->rtm_type) {
	case RTN_BLACKHOLE:
	case RTN_UNREACHABLE:
	case RTN_PROHIBIT:
	case RTN_THROW:
		route->blackhole = true;
		route->throws = info->rtm_type == RTN_THROW;
		route->count = 0;
		route->nexthop_id = 0;
		return 1;
	case RTN_UNICAST:
		break;
	default:
		return 0;
	}
	if (info->rtm_flags & RTNH_F_DEAD) {
		route->dead_links |= routes_link_bit(details.hop.ifindex);
	} else if (!details.multipath && details.by_hop) {
		route->hops[0] = details.hop;
		route->count = 1;
	}
	if (details.special)
		for (unsigned i = 0; i < route->count; i++)
			route->hops[i].ifindex = 0;
	return 1;
}
