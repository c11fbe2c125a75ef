// SPDX-License-Identifier: BSD-3-Clause
// See bgp.h.
#include "controlplane/machine/bgp.h"

#include "controlplane/machine/netlink.h"

#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <string.h>

enum { BGP_PORT = 179 };

static int take(const struct nlmsghdr *message, void *found)
{
	if (mnl_nlmsg_get_payload_len(message) >= sizeof(struct inet_diag_msg))
		memcpy(found, mnl_nlmsg_get_payload(message), sizeof(struct inet_diag_msg));
	return MNL_CB_OK;
}

static int ask(
	uint16_t flags, uint8_t family, struct inet_diag_sockid id, struct inet_diag_msg *found)
{
	struct {
		struct nlmsghdr head;
		struct inet_diag_req_v2 body;
	} request = {{.nlmsg_len = sizeof(request),
			     .nlmsg_type = SOCK_DIAG_BY_FAMILY,
			     .nlmsg_flags = NLM_F_REQUEST | flags},
		{.sdiag_family = family,
			.sdiag_protocol = IPPROTO_TCP,
			.idiag_states = 1u << TCP_ESTABLISHED,
			.id = id}};
	found->idiag_state = TCP_CLOSE;
	const int result = netlink_ask(NETLINK_SOCK_DIAG, &request.head, take, found);
	return result != 0 ? result : found->idiag_state == TCP_ESTABLISHED;
}

int bgp_is_connected(struct inet_diag_msg *last)
{
	const struct inet_diag_sockid ends[] = {
		{.idiag_sport = htons(BGP_PORT)}, {.idiag_dport = htons(BGP_PORT)}};
	int result = last->idiag_state == TCP_ESTABLISHED &&
		     ask(0, last->idiag_family, last->id, last) == 1;
	for (unsigned i = 0; i < 4 && result == 0; i++)
		result = ask(NLM_F_DUMP, i < 2 ? AF_INET : AF_INET6, ends[i % 2], last);
	return result;
}
