// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as rtnetlink's description of an interface, and whatever comes out of it as facts to
// judge. Held: names end, and a refusal has a text.
//
// topic: port
#include "dataplane/port/interface_link.h"

#include <stdlib.h>
#include <string.h>

static void require(bool condition)
{
	if (!condition)
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct interface_facts facts;
	uint32_t master;
	int result = interface_link_read(data, size, &facts, &master);

	require(result <= 0);
	require(strnlen(facts.name, sizeof(facts.name)) < sizeof(facts.name));
	require(strnlen(facts.kind, sizeof(facts.kind)) < sizeof(facts.kind));
	if (result)
		return 0;
	for (enum interface_use use = INTERFACE_AF_XDP; use <= INTERFACE_AF_PACKET; use++) {
		struct interface_verdict verdict = interface_verdict(&facts, use, 0);
		require((verdict.judgement == INTERFACE_FINE) == (verdict.text[0] == '\0'));
	}
	return 0;
}
