// SPDX-License-Identifier: BSD-3-Clause
// Token admission for circuits. A client pays at its first relay, and each EXTEND passes that fact
// on. At the last relay the client is then a guest: it may call without a token, within the budget
// of the neighbouring relay. A neighbour that lies gains what its trunk allows anyway: calls to
// clients that have paid here.
#include "controlplane/onion/private.h"

#include <sodium.h>

static bool begins_here(const struct onion_circuit *circuit)
{
	return sodium_is_zero(circuit->before, sizeof(circuit->before));
}

void onion_core_admit(struct onion_core *core, const struct net_endpoint *place)
{
	struct onion_circuit *circuit = onion_circuit_at(core, place);
	if (circuit && begins_here(circuit))
		circuit->admitted = true;
}

bool onion_core_is_guest(const struct onion_core *core, const struct net_endpoint *place)
{
	const struct onion_circuit *circuit = onion_circuit_at(core, place);
	return circuit && circuit->admitted && !begins_here(circuit);
}

bool onion_core_charge(struct onion_core *core, const struct net_endpoint *place, uint64_t now_ms)
{
	const struct onion_circuit *circuit = onion_circuit_at(core, place);
	return circuit &&
	       onion_rates_take(&core->guest_calls, now_ms, core->config->onion.creations,
		       circuit->from_peer ? ONION_PEER : ONION_RELAY,
		       (uint32_t)(onion_hash(core, circuit->before, sizeof(circuit->before)) >>
				  32));
}
