// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a datagram between a site's machines. Held: the header written again is the one that
// was read, and only a claim ends with its header.
//
// topic: wire
#include "lib/wire/site_datagram.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct site_datagram header;
	uint8_t again[SITE_DATAGRAM_HEADER];
	if (site_datagram_parse(data, size, &header) != 0)
		return 0;
	site_datagram_write(again, header);
	if (memcmp(again, data, sizeof(again)) != 0 ||
		(header.kind == SITE_CLAIM) != (size == sizeof(again)))
		abort();
	return 0;
}
