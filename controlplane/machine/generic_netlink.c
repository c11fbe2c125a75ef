// SPDX-License-Identifier: BSD-3-Clause
// The requests of generic_netlink.h.
#include "controlplane/machine/generic_netlink.h"

#include "controlplane/machine/netlink.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <stdalign.h>

enum { REQUEST_SIZE = 128 };

static struct nlmsghdr *begin(char *buffer, uint16_t family, uint8_t command, uint16_t flags)
{
	struct nlmsghdr *request = mnl_nlmsg_put_header(buffer);
	request->nlmsg_type = family;
	request->nlmsg_flags = NLM_F_REQUEST | flags;
	struct genlmsghdr *head = mnl_nlmsg_put_extra_header(request, sizeof(*head));
	head->cmd = command;
	head->version = 1;
	return request;
}

static int take_family_attribute(const struct nlattr *attribute, void *context)
{
	if (mnl_attr_get_type(attribute) == CTRL_ATTR_FAMILY_ID &&
		mnl_attr_get_payload_len(attribute) == sizeof(uint16_t))
		*(uint16_t *)context = mnl_attr_get_u16(attribute);
	return MNL_CB_OK;
}

static int take_family(const struct nlmsghdr *message, void *context)
{
	mnl_attr_parse(message, sizeof(struct genlmsghdr), take_family_attribute, context);
	return MNL_CB_OK;
}

int generic_netlink_ask(
	const char *name, uint8_t command, uint16_t flags, mnl_cb_t each, void *context)
{
	alignas(NLMSG_ALIGNTO) char buffer[REQUEST_SIZE] = {0};
	uint16_t family = 0;
	struct nlmsghdr *request = begin(buffer, GENL_ID_CTRL, CTRL_CMD_GETFAMILY, 0);
	mnl_attr_put_strz(request, CTRL_ATTR_FAMILY_NAME, name);
	const int result = netlink_ask(NETLINK_GENERIC, request, take_family, &family);
	if (result < 0 || !family)
		return result < 0 ? result : -ENOENT;
	return netlink_ask(NETLINK_GENERIC, begin(buffer, family, command, flags), each, context);
}
