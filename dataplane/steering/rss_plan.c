// SPDX-License-Identifier: BSD-3-Clause
// The arithmetic of rss_plan.h.
#include "dataplane/steering/rss_plan.h"

#include <assert.h>
#include <string.h>

enum { ADDRESSES_USUAL = 2 }; // of a family, as NAT behaviour discovery needs

static unsigned log2_of(unsigned power)
{
	return (unsigned)__builtin_ctz(power);
}

static unsigned log2_at_least(unsigned value)
{
	return value <= 1 ? 0 : 32u - (unsigned)__builtin_clz(value - 1);
}

unsigned rss_class(unsigned class_bits, uint16_t port)
{
	unsigned class = 0, bits = port;
	for (unsigned t = 0; t < class_bits; t++)
		class |= ((bits >> (15 - t) ^ bits >> (class_bits - t)) & 1u) << t;
	return class;
}

static unsigned classes_of(unsigned class_bits, const uint16_t *listen, unsigned count)
{
	unsigned distinct = 0;
	for (unsigned i = 0; i < count; i++) {
		bool seen = false;
		for (unsigned j = 0; j < i; j++)
			seen |= rss_class(class_bits, listen[i]) ==
				rss_class(class_bits, listen[j]);
		distinct += !seen;
	}
	return distinct;
}

// Tells if the worker with the most columns has at most 1.1 times its share.
static bool is_even(unsigned spread_bits, unsigned workers)
{
	const unsigned columns = 1u << spread_bits, most = (columns + workers - 1) / workers;
	return most * workers * 10 <= columns * 11;
}

// Tells if each worker gets a class beside those of the listen ports.
static bool has_homes(unsigned class_bits, unsigned workers, const uint16_t *listen, unsigned count)
{
	return class_bits <= RSS_CLASS_BITS_MAX &&
	       (1u << class_bits) >= workers + classes_of(class_bits, listen, count);
}

unsigned rss_class_bits(
	unsigned table, unsigned workers, const uint16_t *listen, unsigned listen_count)
{
	if (table < 4 || table > RSS_TABLE_MAX || (table & (table - 1)) || workers < 2)
		return 0;
	unsigned bits = log2_of(table), least = log2_at_least(workers);
	unsigned spread = least + 1 > bits / 2 ? least + 1 : bits / 2;
	for (unsigned wider = spread; wider < bits; wider++)
		if (is_even(wider, workers) &&
			has_homes(bits - wider, workers, listen, listen_count))
			return bits - wider;
	for (; spread >= least; spread--)
		if (spread < bits && has_homes(bits - spread, workers, listen, listen_count))
			return bits - spread;
	return 0;
}

static unsigned port_bit_of(enum net_family family)
{
	return family == NET_IPV4 ? 80 : 272;
}

// Before the first break, the key has every k-th bit set, and that break ends them.
static void make_key(struct rss_plan *plan)
{
	const unsigned period = plan->spread_bits, port_bit = port_bit_of(plan->family);
	const unsigned first = port_bit + (plan->in_blocks ? 32 : 31);
	const unsigned second = port_bit + 46 - plan->class_bits;
	memset(plan->key, 0, sizeof(plan->key));
	for (unsigned bit = 0; bit < RSS_KEY_MIN * 8; bit++)
		if (bit < first ? (first - bit) % period == 0
				: !plan->in_blocks && bit >= second && (bit - second) % period == 0)
			plan->key[bit / 8] |= (uint8_t)(0x80 >> bit % 8);
}

static unsigned row_of(const struct rss_plan *plan, uint16_t port)
{
	return plan->in_blocks ? (port & 0x7FFFu) >> (15 - plan->class_bits)
			       : rss_class(plan->class_bits, port);
}

uint8_t rss_plan_home(const struct rss_plan *plan, uint16_t port)
{
	return plan->home[row_of(plan, port)];
}

static void deal_rows(struct rss_plan *plan, const uint16_t *listen, unsigned listen_count)
{
	memset(plan->home, 0, sizeof(plan->home));
	for (unsigned i = 0; i < listen_count; i++)
		plan->home[row_of(plan, listen[i])] = RSS_NOBODY;
	unsigned next = 0;
	for (unsigned row = 0; row < 1u << plan->class_bits; row++)
		if (plan->home[row] != RSS_NOBODY)
			plan->home[row] = (uint8_t)(next++ % plan->workers);
}

void rss_plan_make(struct rss_plan *plan, enum net_family family, unsigned table,
	unsigned class_bits, unsigned workers, const uint16_t *listen, unsigned listen_count)
{
	const unsigned bits = log2_of(table);
	assert(class_bits > 0 && class_bits < bits && class_bits <= RSS_CLASS_BITS_MAX);
	memset(plan, 0, sizeof(*plan));
	plan->family = family;
	plan->workers = workers;
	plan->class_bits = class_bits;
	plan->spread_bits = bits - class_bits;
	make_key(plan);
	deal_rows(plan, listen, listen_count);
}

bool rss_plan_resize(struct rss_plan *plan, unsigned table)
{
	if (table >> plan->class_bits < plan->workers)
		return false;
	plan->spread_bits = log2_of(table) - plan->class_bits;
	make_key(plan);
	return true;
}

void rss_plan_level(struct rss_plan *plan)
{
	const unsigned rows = 1u << plan->class_bits;
	unsigned homes = 0;
	for (unsigned row = 0; row < rows; row++)
		homes += plan->home[row] != RSS_NOBODY;
	unsigned surplus = homes % plan->workers;
	// The busiest worker has (rows - surplus + workers) / rows of the mean share.
	if ((plan->workers - surplus) * 10 <= rows)
		return;
	// deal_rows goes round the workers, so the last rows are the surplus.
	for (unsigned row = rows; surplus > 0 && row-- > 0;)
		if (plan->home[row] != RSS_NOBODY) {
			plan->home[row] = RSS_NOBODY;
			surplus--;
		}
}

// Returns the fewest ports of a range that any worker has.
static unsigned fewest_ports(const struct rss_plan *plan, uint16_t first, uint16_t last)
{
	unsigned ports[RSS_NOBODY + 1] = {0}, fewest = UINT16_MAX;
	for (unsigned port = first; port <= last; port++)
		ports[rss_plan_home(plan, (uint16_t)port)]++;
	for (unsigned w = 0; w < plan->workers; w++)
		fewest = ports[w] < fewest ? ports[w] : fewest;
	return fewest;
}

void rss_plan_fit(struct rss_plan *plan, unsigned addresses, uint16_t relay_first,
	uint16_t relay_last, const uint16_t *listen, unsigned listen_count)
{
	struct rss_plan blocks = *plan;
	blocks.in_blocks = true;
	make_key(&blocks);
	deal_rows(&blocks, listen, listen_count);
	if (addresses > ADDRESSES_USUAL && 2 * fewest_ports(&blocks, relay_first, relay_last) >
						   3 * fewest_ports(plan, relay_first, relay_last))
		*plan = blocks;
}

static unsigned row_at(const struct rss_plan *plan, unsigned index)
{
	const unsigned class = (index >> plan->spread_bits ^ index) % (1u << plan->class_bits);
	if (!plan->in_blocks)
		return class;
	unsigned row = 0;
	for (unsigned t = 0; t < plan->class_bits; t++)
		row = row << 1 | (class >> t & 1);
	return row;
}

unsigned rss_plan_entry(const struct rss_plan *plan, unsigned index)
{
	uint8_t home = plan->home[row_at(plan, index)];
	unsigned spread = index & ((1u << plan->spread_bits) - 1);
	return home == RSS_NOBODY ? spread % plan->workers : home;
}
