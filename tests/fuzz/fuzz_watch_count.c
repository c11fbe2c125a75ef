// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a dropped packet, beside another worker's watched allocation. The match reads
// nothing outside the packet, and counts it once at most. It counts only packets that hold an
// address of the allocation.
//
// topic: stage
#include "dataplane/stage/watch_count.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/own_addresses.h"
#include "tests/fuzz/demand.h"

#include <rte_mbuf.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct allocation allocation = {.id = 1,
		.client = {198, 51, 100, 10},
		.client_family = NET_IPV4,
		.client_port = 40000,
		.relayed_port = {0, 50000},
		.relayed_index = {0, 1}};
	static struct node_addresses addresses = {.port = 3478,
		.listen = {[1] = {.family = NET_IPV6, .bytes = {0x20, 1, 0xd, 0xb8, [15] = 1}}}};
	static struct meters meters;
	static struct mappings mappings = {.allocations = &allocation, .meters = &meters};
	static struct relay_ports ports = {.watching = 2, .mappings = {[1] = &mappings}};
	static struct worker worker = {.addresses = &addresses, .relay_ports = &ports};
	struct rte_mbuf mbuf = {.buf_addr = (void *)data};
	uint64_t *count = &meters.watched.list[0].drops[DROP_truncated];

	if (size == 0 || size > UINT16_MAX)
		return 0;
	mbuf.data_len = (uint16_t)size;
	meters.watched.end = 1;
	meters.watched.list[0].id = 1;
	memset(meters.watched.ports, 0xFF, sizeof(meters.watched.ports));
	*count = 0;
	watch_count_match(&worker, &mbuf, DROP_truncated);
	DEMAND(*count <= (memmem(data, size, allocation.client, 4) != nullptr ||
				 memmem(data, size, addresses.listen[1].bytes, 16) != nullptr));
	return 0;
}
