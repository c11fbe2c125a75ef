// SPDX-License-Identifier: BSD-3-Clause
// See guard_table.h. Prefixes nest or are disjoint, so a walk over them in the order of
// their first addresses (the shorter first) with a stack of those that are open cuts the address
// space into ranges in one pass: each prefix begins one, and the end of a prefix begins another
// with the rule of the prefix around it. A range is known by its first address; the last one that
// begins at or below an address is the one that holds it. With n rules there are at most 2n + 1
// ranges: 4096 rules are 13 comparisons.
#include "dataplane/api/guard_table.h"

#include <stdlib.h>
#include <string.h>

// IPv4 addresses are numbers in its lowest 32 bits.
typedef unsigned __int128 wide;

// An open prefix.
struct open {
	wide last;
	const struct api_guard_rule *rule;
};

static const struct guard_range unblocked;

static wide number_of(const uint8_t *bytes, unsigned family)
{
	uint32_t word;
	uint64_t halves[2];
	if (family == NET_IPV4) {
		memcpy(&word, bytes, sizeof(word));
		return __builtin_bswap32(word);
	}
	memcpy(halves, bytes, sizeof(halves));
	return (wide)__builtin_bswap64(halves[0]) << 64 | __builtin_bswap64(halves[1]);
}

static wide last_of(const struct net_prefix *prefix)
{
	bool v4 = prefix->address.family == NET_IPV4;
	unsigned behind = (v4 ? 32u : 128u) - prefix->length;
	wide first = number_of(prefix->address.bytes, prefix->address.family);
	wide mask = behind == 128 ? ~(wide)0 : ((wide)1 << behind) - 1;
	return first | mask;
}

static int compare(const void *a, const void *b)
{
	const struct net_prefix *p = &((const struct api_guard_rule *)a)->prefix;
	const struct net_prefix *q = &((const struct api_guard_rule *)b)->prefix;
	int order = net_address_compare(&p->address, &q->address);
	return order ? order : (int)p->length - (int)q->length;
}

// A range that begins where the last one does replaces it; one that is like the last one is none.
// rule: nullptr outside of all prefixes.
static void emit(
	struct guard_table *table, unsigned v6, wide first, const struct api_guard_rule *rule)
{
	struct guard_range range = {.first = first};
	struct guard_range *ranges = table->ranges[v6];
	unsigned *count = &table->count[v6];
	if (rule != nullptr && rule->action == API_GUARD_BLOCK)
		range = (struct guard_range){first, true, rule->prefix.length, rule->origin};
	if (*count && ranges[*count - 1].first == first)
		--*count;
	const struct guard_range *last = *count ? &ranges[*count - 1] : &unblocked;
	if (last->blocked != range.blocked || last->length != range.length ||
		last->origin != range.origin)
		ranges[(*count)++] = range;
}

// sorted: of one family.
static void cut(
	struct guard_table *table, unsigned v6, const struct api_guard_rule *sorted, unsigned count)
{
	struct open stack[129] = {0};
	unsigned depth = 0;
	const wide end = v6 ? ~(wide)0 : UINT32_MAX;
	for (unsigned i = 0; i <= count; i++) {
		const struct net_prefix *p = i < count ? &sorted[i].prefix : NULL;
		wide first = p ? number_of(p->address.bytes, p->address.family) : 0;
		while (depth && (!p || stack[depth - 1].last < first)) {
			wide last = stack[--depth].last;
			if (last != end)
				emit(table, v6, last + 1, depth ? stack[depth - 1].rule : nullptr);
		}
		if (!p)
			return;
		stack[depth++] = (struct open){last_of(p), &sorted[i]};
		emit(table, v6, first, &sorted[i]);
	}
}

struct guard_table *guard_table_create(const struct api_guard_rule *rules, unsigned count)
{
	size_t size =
		sizeof(struct guard_table) + (2 * (size_t)count + 2) * sizeof(struct guard_range);
	struct guard_table *table = calloc(1, size);
	struct api_guard_rule *sorted = calloc(count ? count : 1, sizeof(*sorted));
	if (table == NULL || sorted == NULL) {
		free(table);
		free(sorted);
		return NULL;
	}
	table->size = size;
	guard_filter_fill(&table->filter, rules, count);
	memcpy(sorted, rules, count * sizeof(*sorted));
	qsort(sorted, count, sizeof(*sorted), compare);
	unsigned v4 = 0;
	while (v4 < count && sorted[v4].prefix.address.family == NET_IPV4)
		v4++;
	table->ranges[0] = table->storage;
	cut(table, 0, sorted, v4);
	table->ranges[1] = table->storage + 2 * (size_t)v4 + 1;
	cut(table, 1, sorted + v4, count - v4);
	explicit_bzero(sorted, count * sizeof(*sorted));
	free(sorted);
	return table;
}

void guard_table_free(struct guard_table *table)
{
	if (table == NULL)
		return;
	explicit_bzero(table, table->size);
	free(table);
}

[[gnu::always_inline]] static inline const struct guard_range *range_of(
	const struct guard_table *table, const uint8_t *source, unsigned family)
{
	unsigned v6 = family != NET_IPV4;
	const struct guard_range *ranges = table->ranges[v6];
	unsigned count = table->count[v6];
	if (count == 0)
		return &unblocked;
	wide address = number_of(source, family);
	// ranges[0..low) begin at or below it.
	unsigned low = 0;
	while (count > 0) {
		unsigned half = count / 2;
		if (ranges[low + half].first <= address) {
			low += half + 1;
			count -= half + 1;
		} else {
			count = half;
		}
	}
	return low ? &ranges[low - 1] : &unblocked;
}

bool guard_table_search(const struct guard_table *table, const uint8_t *source, unsigned family)
{
	return range_of(table, source, family)->blocked;
}

struct api_guard_rule guard_table_rule(
	const struct guard_table *table, const uint8_t *source, unsigned family)
{
	const struct guard_range *range = range_of(table, source, family);
	if (!range->blocked)
		return (struct api_guard_rule){};
	struct net_address address =
		family == NET_IPV4 ? net_address_v4(source) : net_address_v6(source);
	const struct api_guard_rule rule = {.prefix = net_prefix_of(&address, range->length),
		.action = API_GUARD_BLOCK,
		.origin = range->origin};
	explicit_bzero(&address, sizeof(address));
	return rule;
}
