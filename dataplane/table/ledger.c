// SPDX-License-Identifier: BSD-3-Clause
// The ledger's format; see ledger.h. All sizes here are in words of 64 bits.
//
// The reader begins only after the writer has died. So the order of stores has to hold against the
// compiler, but not against other cores.
#include "dataplane/table/ledger.h"

#include "lib/host/clock_ms.h"

#include <sys/param.h>

#include <errno.h>
#include <stdatomic.h>
#include <string.h>

// The head, a summary and a record all have this layout. A summary's state is its serial number.
enum { CHECKSUM, STATE, BODY };

enum {
	WORD = sizeof(uint64_t),
	HEAD_WORDS = BODY + sizeof(struct ledger_head) / WORD,
	SUMMARY_WORDS = BODY + sizeof(struct ledger_summary) / WORD,
	COUNTS_WORDS = 8,
	// A record's state: deadline in ms (40 bits) | flags (8) | check (16).
	FLAGS_SHIFT = 16,
	DEADLINE_SHIFT = 24,
};

uint64_t ledger_clock_ms(void)
{
	return clock_ms(CLOCK_BOOTTIME);
}

// Returns a checksum that is never 0. It finds damage, not forgery.
static uint64_t checksum(const void *body, size_t size)
{
	uint64_t sum = size, word;
	for (size_t at = 0; at < size; at += WORD) {
		memcpy(&word, (const uint8_t *)body + at, WORD);
		sum = (sum ^ word) * 0x9E3779B97F4A7C15u;
		sum ^= sum >> 32;
	}
	return sum ? sum : 1;
}

// Stores a word in one piece, after all earlier stores and before all later ones.
static void commit(uint64_t *word, uint64_t value)
{
	atomic_signal_fence(memory_order_seq_cst);
	*(volatile uint64_t *)word = value;
	atomic_signal_fence(memory_order_seq_cst);
}

static void seal(uint64_t *block, const void *body, size_t size)
{
	memcpy(block + BODY, body, size);
	commit(&block[CHECKSUM], checksum(body, size));
}

// Checks the copy, because the keeper may wipe the original at any time.
static bool unseal(const uint64_t *block, void *body, size_t size)
{
	memcpy(body, block + BODY, size);
	atomic_signal_fence(memory_order_seq_cst);
	return block[CHECKSUM] == checksum(body, size);
}

// ---- the layout ----

static size_t body_size(enum ledger_pool pool)
{
	return pool == LEDGER_ALLOCATIONS ? sizeof(struct api_allocation_install)
					  : sizeof(struct ledger_peer);
}

static size_t record_words(enum ledger_pool pool)
{
	return BODY + body_size(pool) / WORD;
}

static size_t part_offset(const struct ledger_head *head, unsigned worker)
{
	const size_t part = COUNTS_WORDS + record_words(LEDGER_ALLOCATIONS) * head->allocations +
			    2 * record_words(LEDGER_CHANNELS) * head->entries;
	return HEAD_WORDS + 2 * SUMMARY_WORDS + worker * part;
}

size_t ledger_size(const struct ledger_head *head)
{
	return part_offset(head, head->workers) * WORD;
}

void ledger_format(struct ledger_view *ledger, void *memory, const struct ledger_head *head)
{
	*ledger = (struct ledger_view){memory, *head};
	seal(memory, head, sizeof(*head));
}

int ledger_parse(struct ledger_view *ledger, void *memory, size_t size)
{
	struct ledger_head *head = &ledger->head;
	ledger->memory = NULL;
	if (size / WORD < HEAD_WORDS || !unseal(memory, head, sizeof(*head)))
		return -EBADMSG;
	if (head->version != LEDGER_VERSION)
		return -EPROTONOSUPPORT;
	if (head->workers > WORKERS_MAX || ledger_size(head) != size)
		return -EBADMSG;
	ledger->memory = memory;
	return 0;
}

struct ledger_part ledger_part_of(const struct ledger_view *ledger, unsigned worker)
{
	const struct ledger_head *head = &ledger->head;
	uint64_t *at = ledger->memory + part_offset(head, worker);
	struct ledger_part part = {.reached = (uint32_t *)at,
		.slots = {head->allocations, head->entries, head->entries}};
	at += COUNTS_WORDS;
	for (enum ledger_pool pool = 0; pool < LEDGER_POOLS; pool++) {
		part.records[pool] = at;
		at += part.slots[pool] * record_words(pool);
	}
	return part;
}

// ---- summaries ----

static size_t summary_size(uint32_t tenants)
{
	return offsetof(struct ledger_summary, tenants) + tenants * sizeof(struct api_tenant);
}

static uint64_t *summary_block(const struct ledger_view *ledger, bool newer)
{
	uint64_t *first = ledger->memory + HEAD_WORDS, *second = first + SUMMARY_WORDS;
	return (first[STATE] > second[STATE]) == newer ? first : second;
}

void ledger_write_summary(const struct ledger_view *ledger, const struct ledger_summary *summary)
{
	uint64_t *older = summary_block(ledger, false);
	seal(older, summary, summary_size(summary->tenant_count));
	commit(&older[STATE], summary_block(ledger, true)[STATE] + 1);
}

static bool read_summary(const uint64_t *block, struct ledger_summary *out)
{
	memcpy(out, block + BODY, summary_size(0));
	const uint32_t count = out->tenant_count;
	return count <= API_TENANTS_MAX && unseal(block, out, summary_size(count)) &&
	       out->tenant_count == count && out->rule_count <= API_GUARD_RULES_MAX;
}

bool ledger_read_summary(const struct ledger_view *ledger, struct ledger_summary *out)
{
	return read_summary(summary_block(ledger, true), out) ||
	       read_summary(summary_block(ledger, false), out);
}

// ---- records ----

static uint64_t state_of(uint64_t deadline_ms, uint8_t flags)
{
	const uint64_t state = deadline_ms << DEADLINE_SHIFT | (uint64_t)flags << FLAGS_SHIFT;
	// Folding finds all damage within 16 adjacent bits.
	return state | (uint16_t) ~(state >> 16 ^ state >> 32 ^ state >> 48);
}

static uint64_t *record_at(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot)
{
	return slot < part->slots[pool] ? part->records[pool] + slot * record_words(pool) : NULL;
}

void ledger_write(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot,
	const void *body, uint32_t lifetime_ms, uint8_t flags)
{
	uint64_t *record = record_at(part, pool, slot);
	if (!record)
		return;
	part->reached[pool] = MAX(part->reached[pool], slot + 1);
	commit(&record[STATE], state_of(ledger_clock_ms() + lifetime_ms, flags));
	if (record[CHECKSUM] == 0)
		seal(record, body, body_size(pool));
}

void ledger_refresh(
	const struct ledger_part *part, enum ledger_pool pool, uint32_t slot, uint32_t lifetime_ms)
{
	uint64_t *record = record_at(part, pool, slot);
	if (record)
		commit(&record[STATE], state_of(ledger_clock_ms() + lifetime_ms,
					       (uint8_t)(record[STATE] >> FLAGS_SHIFT)));
}

void ledger_clear_flags(
	const struct ledger_part *part, enum ledger_pool pool, uint32_t slot, uint8_t flags)
{
	uint64_t *record = record_at(part, pool, slot);
	if (record)
		commit(&record[STATE],
			state_of(record[STATE] >> DEADLINE_SHIFT,
				(uint8_t)(record[STATE] >> FLAGS_SHIFT) & (uint8_t)~flags));
}

void ledger_erase(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot)
{
	uint64_t *record = record_at(part, pool, slot);
	if (!record)
		return;
	commit(&record[CHECKSUM], 0);
	explicit_bzero(record, record_words(pool) * WORD);
}

uint32_t ledger_slots_to_scan(const struct ledger_part *part, enum ledger_pool pool)
{
	return MIN(part->reached[pool], part->slots[pool]);
}

int ledger_read(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot,
	struct ledger_record *out)
{
	const uint64_t *record = record_at(part, pool, slot);
	if (!record || record[CHECKSUM] == 0)
		return -ENOENT;
	const uint64_t state = record[STATE], deadline_ms = state >> DEADLINE_SHIFT;
	out->flags = (uint8_t)(state >> FLAGS_SHIFT);
	if (!unseal(record, out, body_size(pool)) || state != state_of(deadline_ms, out->flags))
		return -EBADMSG;
	const uint64_t now_ms = ledger_clock_ms();
	if (deadline_ms <= now_ms)
		return -ENOENT;
	out->left_ms = (uint32_t)MIN(deadline_ms - now_ms, UINT32_MAX);
	return 0;
}
