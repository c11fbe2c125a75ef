// SPDX-License-Identifier: BSD-3-Clause
// Any text as /proc/net/dev_mcast. Held: the NIC gets no more groups than it takes or than the text
// names for its interface, and the same text is not offered twice.
//
// topic: port
// wrap: fopen
// wrap: rte_eth_dev_set_mc_addr_list
#include "dataplane/port/multicast.h"
#include "tests/fuzz/demand.h"

#include <string.h>

static const uint8_t *text;
static size_t length;
static unsigned offers, offered;

FILE *__real_fopen(const char *path, const char *mode);

FILE *__wrap_fopen(const char *path, const char *mode)
{
	if (strcmp(path, "/proc/net/dev_mcast") != 0)
		return __real_fopen(path, mode);
	return fmemopen((void *)text, length, "r");
}

int __wrap_rte_eth_dev_set_mc_addr_list(uint16_t port, const void *groups, uint32_t count)
{
	DEMAND(port == 0 && groups != NULL && count <= MULTICAST_GROUPS_MAX);
	offers++;
	offered = count;
	return 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct multicast multicast = {0};
	unsigned named = 0;

	text = data;
	length = size;
	offers = offered = 0;
	for (size_t i = 0; i + 4 <= size; i++)
		named += memcmp(data + i, "eth0", 4) == 0;
	multicast_follow(&multicast, 0, "eth0");
	DEMAND(multicast_follow(&multicast, 0, "eth0") == 0);
	DEMAND(offers <= 1 && offered <= named);
	return 0;
}
