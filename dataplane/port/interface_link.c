// SPDX-License-Identifier: BSD-3-Clause
// RTM_GETLINK; see interface_link.h. The answer is the kernel's, and is read with bounds all the
// same.

#include "dataplane/port/interface_link.h"

#include <linux/rtnetlink.h>
#include <net/if.h>
#include <sys/socket.h>

#include <errno.h>
#include <stdbool.h>
#include <string.h>
#include <unistd.h>

enum { ANSWER_SIZE = 32768 }; // the kernel's own largest part of an answer
enum { TX_DROPPED = offsetof(struct rtnl_link_stats64, tx_dropped) };

struct attribute {
	uint16_t type;
	const uint8_t *data;
	size_t length;
};

// Takes the next attribute off *position. false: there is none.
static bool next_attribute(const uint8_t **position, size_t *left, struct attribute *out)
{
	struct rtattr header;

	if (*left < sizeof(header))
		return false;
	memcpy(&header, *position, sizeof(header));
	if (header.rta_len < sizeof(header) || header.rta_len > *left)
		return false;
	out->type = header.rta_type & (uint16_t)NLA_TYPE_MASK;
	out->data = *position + RTA_LENGTH(0);
	out->length = header.rta_len - RTA_LENGTH(0);
	size_t step = RTA_ALIGN(header.rta_len);
	step = step > *left ? *left : step;
	*position += step;
	*left -= step;
	return true;
}

static void read_name(const struct attribute *attribute, char out[static INTERFACE_NAME_SIZE])
{
	size_t length = strnlen((const char *)attribute->data, attribute->length);

	if (length >= INTERFACE_NAME_SIZE)
		length = INTERFACE_NAME_SIZE - 1;
	memcpy(out, attribute->data, length);
	out[length] = '\0';
}

static uint32_t read_number(const struct attribute *attribute)
{
	uint32_t number = 0;

	if (attribute->length >= sizeof(number))
		memcpy(&number, attribute->data, sizeof(number));
	return number;
}

static void read_kind(const struct attribute *info, struct interface_facts *out)
{
	const uint8_t *position = info->data;
	size_t left = info->length;
	struct attribute attribute;

	while (next_attribute(&position, &left, &attribute))
		if (attribute.type == IFLA_INFO_KIND)
			read_name(&attribute, out->kind);
}

static void read_attribute(
	const struct attribute *attribute, struct interface_facts *out, uint32_t *master)
{
	switch (attribute->type) {
	case IFLA_IFNAME:
		read_name(attribute, out->name);
		break;
	case IFLA_MTU:
		out->mtu = read_number(attribute);
		break;
	case IFLA_ADDRESS:
		if (attribute->length == sizeof(out->mac))
			memcpy(out->mac, attribute->data, sizeof(out->mac));
		break;
	case IFLA_STATS64:
		if (attribute->length >= TX_DROPPED + sizeof(out->tx_dropped))
			memcpy(&out->tx_dropped, attribute->data + TX_DROPPED,
				sizeof(out->tx_dropped));
		break;
	case IFLA_MASTER:
		*master = read_number(attribute);
		break;
	case IFLA_LINKINFO:
		read_kind(attribute, out);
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
	out->hardware = link.ifi_type;
	size_t left = header.nlmsg_len - NLMSG_LENGTH(sizeof(link));
	position += NLMSG_ALIGN(sizeof(link));
	while (next_attribute(&position, &left, &attribute))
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
	static uint8_t answer[ANSWER_SIZE];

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
