// SPDX-License-Identifier: BSD-3-Clause
// Netlink messages of any bytes where the kernel's answers about interfaces, addresses, routes, XDP
// and sockets are read. Held: every name ends, whatever is told.
//
// topic: machine
// wrap: netlink_ask
#include "controlplane/machine/netlink.h"
#include "controlplane/machine/network.h"
#include "controlplane/machine/sockets.h"

#include <stdlib.h>
#include <string.h>

static const uint8_t *bytes;
static size_t left;

int __wrap_netlink_ask(int protocol, struct nlmsghdr *request, mnl_cb_t each, void *context);

// One message for each question, of its own size: the next part of the input, whose length is right
// as the kernel's always is.
int __wrap_netlink_ask(int protocol, struct nlmsghdr *request, mnl_cb_t each, void *context)
{
	size_t length = left ? *bytes * 4u : 0;
	(void)protocol;
	(void)request;
	if (!left)
		return -1;
	bytes++;
	left--;
	length = length < left ? length : left;
	struct nlmsghdr *message = calloc(1, length > sizeof(*message) ? length : sizeof(*message));
	if (!message)
		abort();
	memcpy(message, bytes, length);
	message->nlmsg_len = (uint32_t)(length > sizeof(*message) ? length : sizeof(*message));
	int result = each(message, context);
	free(message);
	bytes += length;
	left -= length;
	return result < 0 ? -1 : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const struct net_address from = {.family = NET_IPV4};
	struct machine machine = {0};

	bytes = data;
	left = size;
	network_read_interfaces(&machine);
	network_read_addresses(&machine);
	network_egress_interface(&from);
	network_read_xdp(&machine);
	sockets_read(true, &machine.sockets, &machine.socket_count);
	for (size_t i = 0; i < machine.interface_count; i++) {
		const struct interface_facts *facts = &machine.interfaces[i].facts;
		if (!memchr(facts->name, 0, sizeof(facts->name)) ||
			!memchr(facts->kind, 0, sizeof(facts->kind)) ||
			!memchr(facts->master, 0, sizeof(facts->master)))
			abort();
	}
	for (size_t i = 0; i < machine.address_count; i++)
		if (!machine.addresses[i].address.family)
			abort();
	machine_forget(&machine);
	return 0;
}
