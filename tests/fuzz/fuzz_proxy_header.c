// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a PROXY header. Held: the verdict does not depend on how TCP cuts the bytes, nor on
// those behind the header; the parser never waits for more than the front reads; the client of a
// header is the same after it was written as version 1 and parsed again.
//
// topic: front
#include "front/proxy_header.h"
#include "lib/net/address_text.h"
#include "tests/fuzz/demand.h"

#include <errno.h>

static void parse_as_text(const struct proxy_header *header)
{
	char line[160], source[NET_ADDRESS_TEXT_SIZE], destination[NET_ADDRESS_TEXT_SIZE];
	struct proxy_header again;
	const int length = snprintf(line, sizeof(line), "PROXY TCP%u %s %s %u %u\r\n",
		header->source.address.family, net_address_format(&header->source.address, source),
		net_address_format(&header->destination.address, destination), header->source.port,
		header->destination.port);
	DEMAND(proxy_header_parse((const uint8_t *)line, (size_t)length, &again) == length);
	DEMAND(memcmp(&again, header, sizeof(again)) == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct proxy_header header, again;
	const int result = proxy_header_parse(data, size, &header);
	DEMAND(result == -EBADMSG || (result >= 0 && (size_t)result <= size));
	DEMAND(result <= PROXY_HEADER_MAX && (result != 0 || size < PROXY_HEADER_MAX));
	size_t enough = 0;
	while (enough < size && proxy_header_parse(data, enough, &again) == 0)
		enough++;
	DEMAND(proxy_header_parse(data, enough, &again) == result);
	if (result <= 0)
		return 0;
	DEMAND(enough == (size_t)result && memcmp(&again, &header, sizeof(again)) == 0);
	if (header.source.address.family != NET_UNSPECIFIED)
		parse_as_text(&header);
	return 0;
}
