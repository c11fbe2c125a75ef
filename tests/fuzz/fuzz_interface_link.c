// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as rtnetlink's description of an interface, and whatever comes out of it as facts to
// judge. Held: names end, a refusal has a text, only bonds and their members have such a state, and
// the filters list no group address.
//
// topic: port
#include "lib/host/interface_link.h"
#include "lib/net/link_info.h"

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

	struct interface_filters filters = {0};
	require(interface_filters_read(data, size, 12, &filters) <= 1);
	for (uint32_t i = 0; i < filters.mac_count && i < INTERFACE_MACS_MAX; i++)
		require(!(filters.macs[i][0] & 1));
	require(result <= 0);
	require(strnlen(facts.name, sizeof(facts.name)) < sizeof(facts.name));
	require(strnlen(facts.kind, sizeof(facts.kind)) < sizeof(facts.kind));
	require(strnlen(facts.master_kind, sizeof(facts.master_kind)) < sizeof(facts.master_kind));
	require(!facts.member.active || interface_is_bonded(&facts));

	// The same bytes as IFLA_LINKINFO, which chance would hardly nest deeply enough.
	struct interface_facts nested = {0};
	link_info_read(data, size, &nested);
	require(!nested.member.active || interface_is_bonded(&nested));
	require(!nested.bond.aggregator || strcmp(nested.kind, "bond") == 0);
	if (result)
		return 0;
	for (enum interface_use use = INTERFACE_AF_XDP; use <= INTERFACE_AF_PACKET; use++) {
		struct interface_verdict verdict = interface_verdict(&facts, use, 0);
		require((verdict.judgement == INTERFACE_FINE) == (verdict.text[0] == '\0'));
	}
	return 0;
}
