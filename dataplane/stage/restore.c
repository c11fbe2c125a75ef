// SPDX-License-Identifier: BSD-3-Clause
// See restore.h.
//
// A record needs up to six random buckets, and waiting for them would be half of a large replay. So
// records go in batches, and each step prefetches for the next one.
#include "dataplane/stage/restore.h"

#include "dataplane/api/front.h"
#include "dataplane/stage/install.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/fetch.h"
#include "dataplane/table/own_addresses.h"

#include <errno.h>
#include <string.h>

enum { BATCH = 32 };

struct buckets {
	const void *lines[6 * BATCH];
	unsigned count;
};

// Lists both buckets, because the search for a new key reads both.
static void list_key(struct buckets *list, const struct flow_table *table, uint64_t hash)
{
	const uint32_t first = flow_table_bucket(table, hash);
	const uint32_t second = flow_table_other(table, first, flow_table_signature(hash));
	list->lines[list->count++] = &table->buckets[first];
	list->lines[list->count++] = &table->buckets[second];
}

static void fetch_listed(struct buckets *list)
{
	fetch_start_all(list->lines, list->count);
	fetch_wait(list->lines, list->count);
	list->count = 0;
}

static void list_allocation(struct buckets *list, const struct worker *worker,
	const struct api_allocation_install *install)
{
	const struct mappings *m = worker->mappings;
	const struct net_endpoint *client = &install->client;
	const int server = own_server_of_client(worker->addresses, client, &install->server);
	struct client_key key;
	if (server < 0)
		return;
	client_key_set(&key, client->address.bytes, client->address.family, client->port, 0,
		(unsigned)server);
	list_key(list, &m->by_client, client_key_hash(m, &key));
	list_key(list, &m->by_id, id_hash(m, install->allocation_id));
	explicit_bzero(&key, sizeof(key));
}

static void list_peer(
	struct buckets *list, const struct mappings *m, const struct ledger_peer *peer)
{
	const uint32_t slot = mappings_find_id(m, peer->allocation_id);
	if (slot == MAPPINGS_NONE)
		return;
	const struct allocation *a = &m->allocations[slot];
	const unsigned family = peer->address.family, side = family == NET_IPV6;
	union {
		struct permission_key permission;
		struct client_key client;
		struct peer_key peer;
	} key;
	permission_key_set(
		&key.permission, peer->address.bytes, family, mappings_handle(slot, a->generation));
	list_key(list, &m->by_permission, permission_key_hash(m, &key.permission));
	if (peer->channel != 0) {
		client_key_set(&key.client, a->client, a->client_family, a->client_port,
			peer->channel, a->server);
		list_key(list, &m->by_channel, client_key_hash(m, &key.client));
		peer_key_set(&key.peer, peer->address.bytes, family, peer->port,
			a->relayed_port[side], a->relayed_index[side]);
		list_key(list, &m->by_peer, peer_key_hash(m, &key.peer));
	}
	explicit_bzero(&key, sizeof(key));
}

static void prefetch_batch(const struct worker *worker, enum ledger_pool pool,
	const struct ledger_record *records, unsigned count)
{
	const struct mappings *m = worker->mappings;
	struct buckets list = {0};
	for (unsigned i = 0; i < count; i++)
		if (pool == LEDGER_ALLOCATIONS)
			list_allocation(&list, worker, &records[i].allocation);
		else
			list_key(&list, &m->by_id, id_hash(m, records[i].peer.allocation_id));
	fetch_listed(&list);
	for (unsigned i = 0; pool != LEDGER_ALLOCATIONS && i < count; i++)
		list_peer(&list, m, &records[i].peer);
	fetch_listed(&list);
}

// The records of an earlier worker.
struct source {
	struct ledger_part part;
	unsigned number, workers; // of that worker; how many there are now
};

static bool inherits(const struct worker *worker, const struct source *from, uint16_t client_port)
{
	return front_next_worker(from->number, from->workers, client_port) == worker->id;
}

// Returns how many records were restored. An expired record is no loss, and neither is one whose
// allocation has ended or has gone to another worker.
static uint64_t restore_pool(struct worker *worker, const struct source *from,
	enum ledger_pool pool, uint64_t (*clock)(void), uint64_t *skipped)
{
	const uint32_t reached = ledger_slots_to_scan(&from->part, pool);
	struct ledger_record records[BATCH] = {0};
	uint64_t restored = 0;
	for (uint32_t slot = 0; slot < reached;) {
		unsigned count = 0;
		for (; slot < reached && count < BATCH; slot++) {
			const int result = ledger_read(&from->part, pool, slot, &records[count]);
			count += result == 0 &&
				 (pool != LEDGER_ALLOCATIONS ||
					 inherits(worker, from,
						 records[count].allocation.client.port));
			*skipped += result == -EBADMSG && inherits(worker, from, 0);
		}
		prefetch_batch(worker, pool, records, count);
		const uint64_t now = clock();
		for (unsigned i = 0; i < count; i++) {
			const int result = install_record(worker, pool, &records[i], now);
			restored += result == 0;
			*skipped += result != 0 && result != -ENOENT;
		}
	}
	explicit_bzero(records, sizeof(records));
	return restored;
}

struct keeper_counts restore_mappings(struct worker *worker, unsigned workers,
	const struct ledger_view *earlier, uint64_t (*clock)(void))
{
	struct keeper_counts n = {0};
	for (unsigned w = 0; w < earlier->head.workers; w++) {
		if (w < workers && w != worker->id)
			continue;
		const struct source from = {ledger_part_of(earlier, w), w, workers};
		n.allocations += restore_pool(worker, &from, LEDGER_ALLOCATIONS, clock, &n.skipped);
		// Permissions precede channels, because a channel copies its permission's deadline.
		n.permissions += restore_pool(worker, &from, LEDGER_PERMISSIONS, clock, &n.skipped);
		n.channels += restore_pool(worker, &from, LEDGER_CHANNELS, clock, &n.skipped);
	}
	return n;
}
