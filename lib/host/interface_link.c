// SPDX-License-Identifier: BSD-3-Clause
// RTM_GETLINK and RTM_GETNEIGH; see interface_link.h. The answers are the kernel's, and are read
// with bounds all the same.

#include "lib/host/interface_link.h"

#include "lib/net/attribute.h"
#include "lib/net/link_info.h"

#include <linux/if.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include <errno.h>
#include <string.h>
#include <unistd.h>

enum { ANSWER_SIZE = 32768 }; // the kernel's own largest part of an answer
enum { TX_DROPPED = offsetof(struct rtnl_link_stats64, tx_dropped) };
enum { RX_MISSED = offsetof(struct rtnl_link_stats64, rx_missed_errors) };

static thread_local uint8_t answer[ANSWER_SIZE];

static void read_attribute(
	const struct attribute *attribute, struct interface_facts *out, uint32_t *master)
{
	switch (attribute->type) {
	case IFLA_IFNAME:
		attribute_name(attribute, out->name);
		break;
	case IFLA_MTU:
		out->mtu = attribute_number(attribute);
		break;
	case IFLA_ADDRESS:
		if (attribute->length == sizeof(out->mac))
			memcpy(out->mac, attribute->data, sizeof(out->mac));
		break;
	case IFLA_STATS64:
		if (attribute->length >= TX_DROPPED + sizeof(out->tx_dropped))
			memcpy(&out->tx_dropped, attribute->data + TX_DROPPED,
				sizeof(out->tx_dropped));
		if (attribute->length >= RX_MISSED + sizeof(out->rx_missed))
			memcpy(&out->rx_missed, attribute->data + RX_MISSED,
				sizeof(out->rx_missed));
		break;
	case IFLA_MASTER:
		*master = attribute_number(attribute);
		break;
	case IFLA_LINKINFO:
		link_info_read(attribute->data, attribute->length, out);
		break;
	}
}

int interface_link_read(
	const void *message, size_t length, struct interface_facts *out, uint32_t *master)
{
	struct nlmsghdr header;
	struct nlmsgerr error;
	struct ifinfomsg link;
	struct attribute attribute;

	memset(out, 0, sizeof(*out));
	*master = 0;
	if (length < sizeof(header))
		return -EBADMSG;
	memcpy(&header, message, sizeof(header));
	if (header.nlmsg_len > length)
		return -EBADMSG;
	const uint8_t *position = (const uint8_t *)message + NLMSG_HDRLEN;
	if (header.nlmsg_type == NLMSG_ERROR && header.nlmsg_len >= NLMSG_LENGTH(sizeof(error))) {
		memcpy(&error, position, sizeof(error));
		return error.error < 0 ? error.error : -EBADMSG;
	}
	if (header.nlmsg_type != RTM_NEWLINK || header.nlmsg_len < NLMSG_LENGTH(sizeof(link)))
		return -EBADMSG;
	memcpy(&link, position, sizeof(link));
	out->index = link.ifi_index;
	out->up = link.ifi_flags & IFF_UP;
	out->carrier = link.ifi_flags & IFF_LOWER_UP;
	out->hardware = link.ifi_type;
	size_t left = header.nlmsg_len - NLMSG_LENGTH(sizeof(link));
	position += NLMSG_ALIGN(sizeof(link));
	while (attribute_take(&position, &left, &attribute))
		read_attribute(&attribute, out, master);
	return 0;
}

int interface_link_ask(
	const char *name, uint32_t index, struct interface_facts *out, uint32_t *master)
{
	struct {
		struct nlmsghdr header;
		struct ifinfomsg link;
		struct rtattr attribute;
		char name[IFNAMSIZ];
	} request = {
		.header = {.nlmsg_len = sizeof(request),
			.nlmsg_type = RTM_GETLINK,
			.nlmsg_flags = NLM_F_REQUEST},
		.link.ifi_index = (int)index,
		.attribute = {.rta_len = sizeof(request.attribute) + IFNAMSIZ,
			.rta_type = IFLA_IFNAME},
	};

	if (name[0])
		strncpy(request.name, name, sizeof(request.name) - 1);
	else
		request.header.nlmsg_len = NLMSG_LENGTH(sizeof(request.link));
	int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	if (fd < 0)
		return -errno;
	ssize_t length = write(fd, &request, request.header.nlmsg_len);
	if (length >= 0)
		length = recv(fd, answer, sizeof(answer), 0);
	int result = length < 0 ? -errno : interface_link_read(answer, (size_t)length, out, master);
	close(fd);
	return result;
}

// ---- filters ----

static void add_mac(struct attribute address, struct interface_filters *out)
{
	if (address.length != sizeof(out->macs[0]) || address.data[0] & 1)
		return;
	for (uint32_t i = 0; i < out->mac_count && i < INTERFACE_MACS_MAX; i++)
		if (memcmp(out->macs[i], address.data, address.length) == 0)
			return;
	if (out->mac_count < INTERFACE_MACS_MAX)
		memcpy(out->macs[out->mac_count], address.data, address.length);
	out->mac_count++;
}

// Copies the fixed header of a message's body to `header`, and leaves its attributes in *body.
static bool take_header(struct attribute *body, void *header, size_t size)
{
	if (body->length < size)
		return false;
	memcpy(header, body->data, size);
	body->data += size;
	body->length -= size;
	return true;
}

static void filter_link(struct attribute body, uint32_t index, struct interface_filters *out)
{
	struct ifinfomsg link;
	char kind[INTERFACE_NAME_SIZE];
	uint16_t vlan;

	if (!take_header(&body, &link, sizeof(link)))
		return;
	if ((uint32_t)link.ifi_index == index) {
		const struct attribute users = attribute_find(body, IFLA_PROMISCUITY);
		out->promiscuous = attribute_number(&users) > 0;
		add_mac(attribute_find(body, IFLA_ADDRESS), out);
		return;
	}
	const struct attribute parent = attribute_find(body, IFLA_LINK),
			       info = attribute_find(body, IFLA_LINKINFO);
	struct attribute id = attribute_find(attribute_find(info, IFLA_INFO_DATA), IFLA_VLAN_ID);
	const struct attribute kind_attribute = attribute_find(info, IFLA_INFO_KIND);
	attribute_name(&kind_attribute, kind);
	// With IFLA_LINK_NETNSID, the parent's index is one of another network namespace.
	if (strcmp(kind, "vlan") == 0 && attribute_number(&parent) == index &&
		attribute_find(body, IFLA_LINK_NETNSID).length == 0 &&
		take_header(&id, &vlan, sizeof(vlan)) && vlan < INTERFACE_VLANS)
		out->vlans[vlan] = true;
}

// An interface's address list appears as its own entries of the bridge family (`bridge fdb`).
static void filter_neighbour(struct attribute body, uint32_t index, struct interface_filters *out)
{
	struct ndmsg entry;

	if (take_header(&body, &entry, sizeof(entry)) && (uint32_t)entry.ndm_ifindex == index &&
		entry.ndm_flags & NTF_SELF)
		add_mac(attribute_find(body, NDA_LLADDR), out);
}

int interface_filters_read(
	const void *datagram, size_t length, uint32_t index, struct interface_filters *out)
{
	for (size_t at = 0; at < length;) {
		struct attribute body = {
			.data = (const uint8_t *)datagram + at, .length = length - at};
		struct nlmsghdr header;
		int error;

		if (!take_header(&body, &header, sizeof(header)) ||
			header.nlmsg_len < sizeof(header) || header.nlmsg_len > length - at)
			return -EBADMSG;
		body.length = header.nlmsg_len - sizeof(header);
		if (header.nlmsg_flags & NLM_F_DUMP_INTR)
			return -EINTR; // the list has changed meanwhile, and may lack an entry
		if (header.nlmsg_type == NLMSG_DONE || header.nlmsg_type == NLMSG_ERROR)
			return take_header(&body, &error, sizeof(error)) && error <= 0 ? error
										       : -EBADMSG;
		if (header.nlmsg_type == RTM_NEWLINK)
			filter_link(body, index, out);
		else if (header.nlmsg_type == RTM_NEWNEIGH)
			filter_neighbour(body, index, out);
		if (!(header.nlmsg_flags & NLM_F_MULTI))
			return 0;
		at += NLMSG_ALIGN(header.nlmsg_len);
	}
	return length > 0 ? 1 : -EBADMSG;
}

static int ask_filters(
	int fd, const void *request, size_t size, uint32_t index, struct interface_filters *out)
{
	int result = write(fd, request, size) < 0 ? -errno : 1;

	while (result == 1) {
		const ssize_t length = recv(fd, answer, sizeof(answer), 0);
		result = length < 0 ? -errno
				    : interface_filters_read(answer, (size_t)length, index, out);
	}
	return result;
}

int interface_filters_ask(uint32_t index, bool with_vlans, struct interface_filters *out)
{
	enum { DUMP = NLM_F_REQUEST | NLM_F_DUMP };
	const struct {
		struct nlmsghdr header;
		struct ifinfomsg link;
	} own = {{.nlmsg_len = sizeof(own),
			 .nlmsg_type = RTM_GETLINK,
			 .nlmsg_flags = NLM_F_REQUEST},
		{.ifi_index = (int)index}},
	  addresses = {{.nlmsg_len = sizeof(own), .nlmsg_type = RTM_GETNEIGH, .nlmsg_flags = DUMP},
		  {.ifi_family = AF_BRIDGE, .ifi_index = (int)index}};
	// The kernel leaves out the interfaces of other kinds.
	static const struct {
		struct nlmsghdr header;
		struct ifinfomsg link;
		struct rtattr info, kind;
		char name[8];
	} vlans = {
		.header = {.nlmsg_len = sizeof(vlans),
			.nlmsg_type = RTM_GETLINK,
			.nlmsg_flags = DUMP},
		.info = {RTA_LENGTH(RTA_LENGTH(sizeof(vlans.name))), IFLA_LINKINFO},
		.kind = {RTA_LENGTH(sizeof(vlans.name)), IFLA_INFO_KIND},
		.name = "vlan",
	};

	memset(out, 0, sizeof(*out));
	const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	if (fd < 0)
		return -errno;
	int result = ask_filters(fd, &own, sizeof(own), index, out);
	if (result == 0)
		result = ask_filters(fd, &addresses, sizeof(addresses), index, out);
	if (result == 0 && with_vlans)
		result = ask_filters(fd, &vlans, sizeof(vlans), index, out);
	close(fd);
	return result;
}
