// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a message of ctnetlink. Held: what is understood is an endpoint that stands in them.
//
// topic: machine
#include "lib/host/conntrack.h"
#include "tests/fuzz/demand.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct conntrack_entry entry;

	if (size < sizeof(struct nlmsghdr))
		return 0;
	struct nlmsghdr *message = malloc(size);
	DEMAND(message != NULL);
	memcpy(message, data, size);
	message->nlmsg_len = (uint32_t)size;
	if (conntrack_parse(message, &entry)) {
		const struct net_address *address = &entry.answers_to.address;
		const uint8_t port[] = {
			(uint8_t)(entry.answers_to.port >> 8), (uint8_t)entry.answers_to.port};
		DEMAND(address->family == NET_IPV4 || address->family == NET_IPV6);
		DEMAND(memmem(data, size, address->bytes, address->family == NET_IPV4 ? 4 : 16) !=
			NULL);
		DEMAND(memmem(data, size, port, sizeof(port)) != NULL);
	}
	free(message);
	return 0;
}
