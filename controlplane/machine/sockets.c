// SPDX-License-Identifier: BSD-3-Clause
// The reader of sockets.h.
#include "controlplane/machine/sockets.h"

#include "controlplane/machine/netlink.h"
#include "lib/host/sink_owner.h"
#include "lib/net/special_ranges.h"

#include <linux/inet_diag.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdlib.h>

struct list {
	struct net_endpoint *sockets;
	size_t count, room;
};

static struct net_address address_of(unsigned family, const uint32_t words[static 4])
{
	if (family == AF_INET)
		return net_address_v4(words);
	const bool is_mapped = words[0] == 0 && words[1] == 0 && words[2] == htonl(0xffff);
	return is_mapped ? net_address_v4(&words[3]) : net_address_v6(words);
}

static bool is_hold(const struct inet_diag_msg *socket)
{
	const struct net_address remote = address_of(socket->idiag_family, socket->id.idiag_dst);
	return socket->idiag_uid == SINK_UID ||
	       (ntohs(socket->id.idiag_dport) == HOLD_REMOTE_PORT &&
		       special_range_loopback(&remote));
}

static int take_socket(const struct nlmsghdr *message, void *context)
{
	struct list *list = context;
	const struct inet_diag_msg *socket = mnl_nlmsg_get_payload(message);

	if (mnl_nlmsg_get_payload_len(message) < sizeof(*socket) || !socket->id.idiag_sport ||
		is_hold(socket))
		return MNL_CB_OK;
	if (list->count == list->room) {
		list->room = 2 * list->room + 16;
		struct net_endpoint *grown =
			reallocarray(list->sockets, list->room, sizeof(*grown));
		if (!grown)
			return MNL_CB_ERROR;
		list->sockets = grown;
	}
	list->sockets[list->count++] = (struct net_endpoint){
		.address = address_of(socket->idiag_family, socket->id.idiag_src),
		.port = ntohs(socket->id.idiag_sport)};
	return MNL_CB_OK;
}

static int read_family(uint8_t family, bool connected_too, struct list *list)
{
	struct {
		struct nlmsghdr header;
		struct inet_diag_req_v2 body;
	} request = {
		.header = {.nlmsg_len = sizeof(request),
			.nlmsg_type = SOCK_DIAG_BY_FAMILY,
			.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP},
		.body = {.sdiag_family = family,
			.sdiag_protocol = IPPROTO_UDP,
			.idiag_states =
				1u << TCP_CLOSE | (connected_too ? 1u << TCP_ESTABLISHED : 0)},
	};
	return netlink_ask(NETLINK_SOCK_DIAG, &request.header, take_socket, list);
}

int sockets_read(bool connected_too, struct net_endpoint **out, size_t *count)
{
	struct list list = {};
	int result = read_family(AF_INET, connected_too, &list);

	if (result == 0)
		result = read_family(AF_INET6, connected_too, &list);
	*out = list.sockets;
	*count = list.count;
	return result;
}

bool sockets_meet(
	const struct net_endpoint *socket, const struct net_address *addresses, unsigned count)
{
	static const struct net_address any_v6 = {.family = NET_IPV6};
	static const struct net_address any_v4 = {.family = NET_IPV4};
	for (unsigned i = 0; i < count; i++)
		if (net_address_equal(&socket->address, &addresses[i]) ||
			net_address_equal(&socket->address, &any_v6) ||
			(addresses[i].family == NET_IPV4 &&
				net_address_equal(&socket->address, &any_v4)))
			return true;
	return false;
}
