// SPDX-License-Identifier: BSD-3-Clause
// How many handshakes a second this relay computes: in all, for one network of clients, and for one
// other relay. What is counted is forgotten with the second. Networks are told apart by a keyed
// hash; two of them may share a place, which can only make their shares smaller.
#pragma once

#include <stdint.h>

enum {
	ONION_RELAY_SECOND = 20,  // for another relay that the configuration does not name
	ONION_NETWORK_SHARE = 4,  // a quarter of all for one network of clients
	ONION_RATES_PLACES = 256, // a power of two
};

struct onion_rates {
	uint64_t second;
	uint32_t all;
	uint16_t places[ONION_RATES_PLACES];
};

enum onion_asker { ONION_CLIENT, ONION_RELAY, ONION_PEER };

// Whether one more is computed now, which counts it. most: in all. source: a keyed hash.
static inline bool onion_rates_take(struct onion_rates *rates, uint64_t now_ms, uint32_t most,
	enum onion_asker asker, uint32_t source)
{
	if (rates->second != now_ms / 1000)
		*rates = (struct onion_rates){.second = now_ms / 1000};
	uint16_t *its = &rates->places[source % ONION_RATES_PLACES];
	const uint32_t share = (most + ONION_NETWORK_SHARE - 1) / ONION_NETWORK_SHARE;
	const uint32_t limit = asker == ONION_CLIENT  ? share
			       : asker == ONION_RELAY ? ONION_RELAY_SECOND
						      : most;
	if (rates->all >= most || *its >= limit)
		return false;
	rates->all++;
	++*its;
	return true;
}
