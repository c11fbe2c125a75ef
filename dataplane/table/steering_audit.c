// SPDX-License-Identifier: BSD-3-Clause
// See steering_audit.h.
#include "dataplane/table/steering_audit.h"

#include "dataplane/table/own_addresses.h"
#include "lib/wire/headers.h"

#include <rte_thash.h>

enum { TUPLE_WORDS_MAX = 9 }; // two IPv6 addresses and the ports

static unsigned count_flows(const _Atomic uint64_t flows[static AUDIT_FLOW_WORDS])
{
	unsigned count = 0;
	for (unsigned i = 0; i < AUDIT_FLOW_WORDS; i++)
		count += (unsigned)__builtin_popcountll(flows[i]);
	return count;
}

static bool has_failed(const struct audit_tally *tally)
{
	return count_flows(tally->wrong) >= AUDIT_WRONG_FLOWS;
}

static void clear(struct audit_tally *tally)
{
	for (unsigned i = 0; i < AUDIT_FLOW_WORDS; i++) {
		tally->right[i] = 0;
		tally->wrong[i] = 0;
	}
}

void steering_audit_end(struct steering_audit *audit)
{
	audit->round = 0;
}

void steering_audit_begin(struct steering_audit *audit)
{
	for (unsigned slot = 0; slot < 2; slot++) {
		clear(&audit->clients[slot]);
		clear(&audit->peers[slot]);
	}
	if (audit->promises[0].homes || audit->promises[1].homes)
		audit->round = ++audit->rounds;
}

bool steering_audit_has_failed(const struct steering_audit *audit, unsigned slot)
{
	return has_failed(&audit->clients[slot]) || has_failed(&audit->peers[slot]);
}

// Writes the input of the RSS hash in host order. Returns its number of words.
static unsigned read_tuple(const struct headers *headers, uint32_t tuple[static TUPLE_WORDS_MAX])
{
	const unsigned words = headers->family == NET_IPV4 ? 2 : 8;
	memcpy(tuple, headers->source, words * sizeof(*tuple)); // the destination follows it
	for (unsigned i = 0; i < words; i++)
		tuple[i] = rte_be_to_cpu_32(tuple[i]);
	tuple[words] = (uint32_t)headers->source_port << 16 | headers->destination_port;
	return words + 1;
}

static void mark(
	_Atomic uint64_t flows[static AUDIT_FLOW_WORDS], const uint32_t *tuple, unsigned words)
{
	uint64_t hash = 0;
	for (unsigned i = 0; i < words; i++)
		hash = (hash + tuple[i]) * 0x9E3779B97F4A7C15u;
	const uint64_t bit = UINT64_C(1) << (hash >> 56 & 63);
	// Reading first keeps the cache line shared between the workers.
	if (!(flows[hash >> 62] & bit))
		flows[hash >> 62] |= bit;
}

void steering_audit_frame(struct steering_audit *audit, const struct node_addresses *addresses,
	const struct relay_ports *relay_ports, unsigned worker, const uint8_t *frame, size_t length)
{
	struct headers headers;
	if (headers_parse(frame, length, &headers) != HEADERS_UDP)
		return;
	const unsigned slot = headers.family == NET_IPV6;
	const uint16_t port = headers.destination_port;
	const struct audit_promise *promise = &audit->promises[slot];
	const uint8_t *homes = promise->homes;
	const uint32_t entries = promise->entries;
	const bool is_client = own_port_listens(addresses, port);
	struct audit_tally *tally = is_client ? &audit->clients[slot] : &audit->peers[slot];
	if (!homes || (is_client && entries == 0) ||
		count_flows(tally->right) >= AUDIT_RIGHT_FLOWS || has_failed(tally))
		return;
	const unsigned own = own_address_find(addresses, headers.family, headers.destination);
	// Rules leave out a relayed port that forms a pair with a listen port.
	if (own == OWN_ADDRESS_NONE || !own_port_relays(addresses, relay_ports, own, port) ||
		(!is_client && own_port_listens(addresses, port ^ 1)))
		return;
	uint32_t tuple[TUPLE_WORDS_MAX];
	const unsigned words = read_tuple(&headers, tuple);
	const unsigned promised =
		is_client ? promise->table[rte_softrss(tuple, words, promise->key) & (entries - 1)]
			  : homes[port / 2];
	if (promised != AUDIT_ANY_WORKER)
		mark(promised == worker ? tally->right : tally->wrong, tuple, words);
}
