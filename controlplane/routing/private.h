// SPDX-License-Identifier: BSD-3-Clause
// Attributes of rtnetlink messages, one after another, and what the files that take messages apart
// share. Every size is checked before anything is read. Private to controlplane/routing.
#pragma once

#include "controlplane/routing/routes_codec.h"

#include <libmnl/libmnl.h>
#include <string.h>
#include <sys/socket.h>

static inline size_t padded(size_t length)
{
	return (length + 3) & ~(size_t)3;
}

struct attributes {
	const uint8_t *position;
	size_t left;
};

// The attributes behind the struct of `skip` bytes that a message's payload begins with. False when
// that struct is not whole.
static inline bool attributes_of_message(
	const struct nlmsghdr *message, size_t skip, struct attributes *out)
{
	size_t size = mnl_nlmsg_get_payload_len(message);
	if (size < skip)
		return false;
	out->position = (const uint8_t *)mnl_nlmsg_get_payload(message) + skip;
	out->left = size - skip;
	return true;
}

static inline struct attributes attributes_within(const struct nlattr *attribute)
{
	return (struct attributes){
		mnl_attr_get_payload(attribute), mnl_attr_get_payload_len(attribute)};
}

// NULL at the end; what is too short to be an attribute ends the list too.
static inline const struct nlattr *attribute_next(struct attributes *cursor)
{
	const struct nlattr *attribute = (const struct nlattr *)cursor->position;
	if (cursor->left < sizeof(*attribute) || attribute->nla_len < sizeof(*attribute) ||
		attribute->nla_len > cursor->left)
		return NULL;
	size_t step = padded(attribute->nla_len);
	if (step > cursor->left)
		step = cursor->left;
	cursor->position += step;
	cursor->left -= step;
	return attribute;
}

static inline bool attribute_copy(const struct nlattr *attribute, void *out, size_t size)
{
	if (mnl_attr_get_payload_len(attribute) != size)
		return false;
	memcpy(out, mnl_attr_get_payload(attribute), size);
	return true;
}

static inline uint8_t family_of(int family)
{
	return family == AF_INET ? NET_IPV4 : family == AF_INET6 ? NET_IPV6 : NET_UNSPECIFIED;
}

static inline bool address_copy(
	const void *bytes, size_t size, uint8_t family, struct net_address *out)
{
	if (family == NET_IPV4 && size == 4)
		*out = net_address_v4(bytes);
	else if (family == NET_IPV6 && size == 16)
		*out = net_address_v6(bytes);
	else
		return false;
	return true;
}

static inline bool attribute_address(
	const struct nlattr *attribute, uint8_t family, struct net_address *out)
{
	return address_copy(
		mnl_attr_get_payload(attribute), mnl_attr_get_payload_len(attribute), family, out);
}

static inline bool is_multicast(const struct net_address *address)
{
	return address->family == NET_IPV4 ? (address->bytes[0] & 0xF0) == 0xE0
					   : address->bytes[0] == 0xFF;
}

// Messages about nexthop objects and routes, as routes_decode.
[[nodiscard]] int routes_decode_nexthop(const struct nlmsghdr *message, struct routes_event *out);
[[nodiscard]] int routes_decode_route(const struct nlmsghdr *message, struct routes_event *out);
