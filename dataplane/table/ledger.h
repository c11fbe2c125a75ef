// SPDX-License-Identifier: BSD-3-Clause
// The ledger lets TURN sessions survive a restart of the dataplane. It is a copy of all
// allocations, permissions and channels, in memory that outlives the process (api/keeper.h). The
// next process rebuilds its tables from the ledger.
//
// The ledger holds no pointer, table index or cipher state, so the tables may change between
// releases. Relaying a data packet never touches it. It consists of:
// - a header;
// - two copies of the "summary", which is the relay-wide state, such as limits and block rules;
// - for each worker, three arrays ("pools") of records: allocations, permissions and channels.
//   Before them stands a count for each pool, which tells how many slots a reader has to scan.
//
// These rules keep the ledger valid even if the process is killed between any two writes:
// - A record's checksum is written last and erased first.
// - Only the deadline and the flags of a record ever change. They share one aligned word, which has
//   its own checksum.
// - A new summary overwrites the older of the two copies.
//
// Each worker writes its own pools, and the main lcore writes the rest. The process that reads a
// ledger validates all of it.
#pragma once

#include "dataplane/api/messages.h"
#include "dataplane/table/limits.h"
#include "dataplane/table/relay_ports.h"

#include <stddef.h>

enum { LEDGER_VERSION = 1 };

enum ledger_pool { LEDGER_ALLOCATIONS, LEDGER_PERMISSIONS, LEDGER_CHANNELS, LEDGER_POOLS };

// The flags in an allocation's record, which tell the families of its relayed addresses. Both may
// be set. Permissions and channels use the flags PEER_OURS and PEER_HOST (mappings.h) instead.
enum { LEDGER_IPV4 = 1, LEDGER_IPV6 = 2 };

struct ledger_head {
	uint32_t version, workers;
	// The sizes of each worker's pools. It has `allocations` slots for allocations, `entries`
	// slots for permissions, and another `entries` for channels.
	uint32_t allocations, entries;
	uint8_t tag_key[16];
	uint8_t secret[32];
};
static_assert(sizeof(struct ledger_head) == 64, "format");

struct ledger_summary {
	// The deadline for the remaining sessions while the relay drains (takes no new sessions).
	// It is CLOCK_BOOTTIME in milliseconds. UINT64_MAX means no deadline.
	uint64_t drain_deadline_ms;
	uint32_t draining;
	uint32_t tenant_count;
	// The process ids of the connected relay-front daemons, which serve TCP clients. 0: unused.
	uint32_t fronts[FRONTS_MAX];
	struct api_bandwidth bandwidth;
	// [0] is the configured range of relayed ports. [1] is the range before the last change,
	// which older allocations may still use.
	struct relay_range relay_ports[2];
	uint32_t channel_last;
	uint32_t rule_count;
	struct api_guard_rule rules[API_GUARD_RULES_MAX]; // block rules that were added at run time
	struct api_tenant tenants[API_TENANTS_MAX];
};
static_assert(sizeof(struct ledger_summary) == 64 + 4096 * 28 + 2048 * 104, "format");

// What the ledger stores about one permission or channel. For an allocation, it stores struct
// api_allocation_install instead.
struct ledger_peer {
	uint64_t allocation_id;
	struct net_address address;
	uint16_t port, channel; // the peer's port and the channel number; 0 in a permission
};
static_assert(sizeof(struct ledger_peer) == 32, "format");

// One allocation, permission or channel, as ledger_read returns it.
struct ledger_record {
	union {
		struct api_allocation_install allocation;
		struct ledger_peer peer;
	};
	uint32_t left_ms;
	uint8_t flags;
};

// One worker's part of the ledger. If the struct is all zeros, there is no ledger, and the write
// functions do nothing.
struct ledger_part {
	uint32_t *reached; // for each pool, the high-water mark: no later slot was ever written
	uint64_t *records[LEDGER_POOLS];
	uint32_t slots[LEDGER_POOLS];
};

struct ledger_view {
	uint64_t *memory; // NULL: there is no ledger
	struct ledger_head head;
};

// Returns CLOCK_BOOTTIME in milliseconds. All processes share that clock.
uint64_t ledger_clock_ms(void);
// Returns the size in bytes of a ledger with this header.
size_t ledger_size(const struct ledger_head *head);
// Initialises an empty ledger in `memory`, which must be ledger_size(head) zeroed bytes.
void ledger_format(struct ledger_view *ledger, void *memory, const struct ledger_head *head);
// Opens the ledger that another process has left in `memory`. Returns 0, -EPROTONOSUPPORT if its
// format is not LEDGER_VERSION, or -EBADMSG if its header or size is invalid.
[[nodiscard]] int ledger_parse(struct ledger_view *ledger, void *memory, size_t size);
struct ledger_part ledger_part_of(const struct ledger_view *ledger, unsigned worker);

void ledger_write_summary(const struct ledger_view *ledger, const struct ledger_summary *summary);
// Copies the newer of the ledger's two summaries, skipping one that is incomplete. Returns false if
// neither is complete.
bool ledger_read_summary(const struct ledger_view *ledger, struct ledger_summary *out);

// Writes a record into a slot of `pool`. If the slot is already in use, updates only the record's
// lifetime and flags.
//
// `body` is the record's content: a struct api_allocation_install for an allocation, or a struct
// ledger_peer for a permission or channel.
void ledger_write(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot,
	const void *body, uint32_t lifetime_ms, uint8_t flags);
void ledger_refresh(
	const struct ledger_part *part, enum ledger_pool pool, uint32_t slot, uint32_t lifetime_ms);
void ledger_clear_flags(
	const struct ledger_part *part, enum ledger_pool pool, uint32_t slot, uint8_t flags);
void ledger_erase(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot);

// Returns how many slots of the pool a reader has to scan. Later slots were never written.
uint32_t ledger_slots_to_scan(const struct ledger_part *part, enum ledger_pool pool);
// Copies the record in `slot` to *out. The caller must zero *out after use. Returns 0, -ENOENT if
// the slot is free or the record has expired, or -EBADMSG if the record is damaged.
int ledger_read(const struct ledger_part *part, enum ledger_pool pool, uint32_t slot,
	struct ledger_record *out);
