// SPDX-License-Identifier: BSD-3-Clause
// See path.h.
#include "endpoint/mesh/path.h"
#include "lib/crypto/mix.h"

#include <string.h>

uint32_t hidden_relay_mark(const uint8_t key[static RECORD_KEY_SIZE])
{
	uint32_t mark;
	memcpy(&mark, key, sizeof(mark));
	return mark;
}

bool hidden_relay_read(struct hidden_relay *out, const struct record *record)
{
	*out = (struct hidden_relay){.operator_id = record->operator_id,
		.flags = record->flags,
		.box_day = record->box_day};
	memcpy(out->boxes, record->boxes, sizeof(out->boxes));
	out->network = record_network(record);
	memcpy(out->name, record->name, record->name_size);
	return record_key(record, out->key);
}

static bool same(const struct hidden_relay *a, const struct hidden_relay *b)
{
	return memcmp(a->key, b->key, sizeof(a->key)) == 0;
}

static bool related(const struct hidden_relay *a, const struct hidden_relay *b)
{
	return a->network == b->network ||
	       (a->operator_id != 0 && a->operator_id == b->operator_id);
}

static bool rests(const struct hidden_wish *wish, const struct hidden_relay *relay)
{
	const uint32_t mark = hidden_relay_mark(relay->key);
	unsigned blamed = 0;
	for (unsigned i = 0; i < wish->failure_count; i++)
		for (unsigned k = 0; k < CELL_HOPS_MAX; k++)
			blamed += wish->failures[i][k] == mark;
	return blamed >= HIDDEN_BLAMED;
}

static bool avoids(const struct hidden_wish *wish, const struct hidden_relay *relay)
{
	for (unsigned i = 0; i < 2 * CELL_HOPS_MAX; i++)
		if (wish->avoided[i] == hidden_relay_mark(relay->key))
			return true;
	return false;
}

// What is asked of a relay, less and less: no relation to others of the path, and not to be
// avoided.
enum care { CARE_ALL, CARE_RELATIONS, CARE_AVOIDED, CARE_NONE, CARES };

// Whether the relay may come behind the first `count` of the path.
static bool fits(const struct hidden_wish *wish, const struct hidden_relay *relay,
	const struct hidden_relay *path, unsigned count, enum care care)
{
	const bool near = care >= CARE_AVOIDED;
	if ((care == CARE_ALL || care == CARE_AVOIDED) && avoids(wish, relay))
		return false;
	if ((relay->told & wish->told) != wish->told || same(relay, wish->last) ||
		(!near && related(relay, wish->last)) || rests(wish, relay))
		return false;
	for (unsigned i = 0; i < count; i++)
		if (same(relay, &path[i]) || (!near && related(relay, &path[i])))
			return false;
	return true;
}

// The lowest number wins: first that of the network, which all relays in it share, then their own.
static const struct hidden_relay *draw(const struct hidden_wish *wish,
	const struct hidden_relay *path, unsigned count, enum care care)
{
	const struct hidden_relay *best = NULL;
	uint64_t salt, best_network = 0, best_own = 0;
	wish->random(wish->context, &salt, sizeof(salt));
	for (unsigned i = 0; i < wish->count; i++) {
		const struct hidden_relay *relay = &wish->known[i];
		uint64_t network = mix64(salt + relay->network);
		uint64_t own = mix64(salt ^ hidden_relay_mark(relay->key));
		if (!fits(wish, relay, path, count, care) ||
			(best && (network > best_network ||
					 (network == best_network && own >= best_own))))
			continue;
		best = relay;
		best_network = network;
		best_own = own;
	}
	return best;
}

unsigned hidden_path_draw(
	const struct hidden_wish *wish, struct hidden_relay out[static CELL_HOPS_MAX], bool *near)
{
	const unsigned few = same(wish->first, wish->last) ? 2 : 1;
	const unsigned extra = wish->extra ? wish->extra : few;
	unsigned count = 1;
	out[0] = *wish->first;
	*near = few == 2 || related(wish->first, wish->last);
	for (unsigned i = 0; i < extra; i++) {
		const struct hidden_relay *relay = NULL;
		for (enum care care = CARE_ALL; !relay && care < CARES; care++) {
			relay = draw(wish, out, count, care);
			*near |= care >= CARE_AVOIDED;
		}
		if (!relay)
			return 0;
		out[count++] = *relay;
	}
	out[count++] = *wish->last;
	return count;
}
