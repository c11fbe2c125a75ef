// SPDX-License-Identifier: BSD-3-Clause
// See watch_count.h.
#include "dataplane/stage/watch_count.h"

#include "dataplane/api/guard_table.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/own_addresses.h"
#include "lib/wire/headers.h"

#include <rte_mbuf.h>

#include <errno.h>
#include <netinet/in.h>

#define NAME_FITS(name, ...)                                                                       \
	static_assert(sizeof(#name) <= sizeof((struct api_watch_drop){}.reason));
STATS_DROPS(NAME_FITS)
FRONT_DROPS(NAME_FITS)
static_assert(WORKERS_MAX <= 64, "relay_ports.watching has a bit for each");
static_assert(API_WATCHED_MAX < UINT8_MAX, "allocation_meter.watch holds an index plus 1");

// Reads a member that another worker may be writing.
#define LOAD(member) __atomic_load_n(&(member), __ATOMIC_RELAXED)

// Returns the entry's allocation, or nullptr if that has ended. Any worker.
static const struct allocation *allocation_of(
	const struct mappings *m, const struct watched_allocation *entry)
{
	const struct allocation *a = &m->allocations[LOAD(entry->slot)];
	const uint64_t id = LOAD(entry->id);
	return id != 0 && LOAD(a->id) == id ? a : nullptr;
}

// ---- the filter of ports ----

static void add_ports(uint64_t *filter, const struct allocation *a)
{
	const uint16_t ports[] = {a->client_port, a->relayed_port[0], a->relayed_port[1]};
	for (unsigned i = 0; i < RTE_DIM(ports); i++)
		filter[ports[i] % WATCHED_PORT_BITS / 64] |= UINT64_C(1) << ports[i] % 64;
}

static bool may_have_port(const struct watched *watched, uint16_t port)
{
	return LOAD(watched->ports[port % WATCHED_PORT_BITS / 64]) >> port % 64 & 1;
}

// ---- beginning and end ----

// The change also ends the entries of the flow cache, in all workers.
static void mark(struct mappings *m, uint32_t slot, uint8_t watch)
{
	allocation_change_begin(m, slot);
	atomic_store_explicit(&m->meters->allocations[slot].watch, watch, memory_order_relaxed);
	allocation_change_end(m, slot);
}

// Returns the index of the first entry with this id, or watched->end.
static unsigned index_of(const struct watched *watched, uint64_t id)
{
	unsigned i = 0;
	while (i < watched->end && watched->list[i].id != id)
		i++;
	return i;
}

// Returns the index of a new entry, or an error of API_WATCH.
static int begin(struct worker *worker, uint64_t id, uint64_t now)
{
	struct mappings *m = worker->mappings;
	struct watched *watched = &m->meters->watched;
	const uint32_t slot = mappings_find_id(m, id);
	const unsigned i = index_of(watched, 0);

	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	if (i == API_WATCHED_MAX)
		return -ENOSPC;
	watched->list[i] = (struct watched_allocation){.id = id, .began = now, .slot = slot};
	watched->end += i == watched->end;
	add_ports(watched->ports, &m->allocations[slot]);
	mark(m, slot, (uint8_t)(i + 1));
	worker->watched = watched;
	worker->relay_ports->watching |= UINT64_C(1) << worker->id;
	return (int)i;
}

void watch_count_sweep(struct worker *worker, uint32_t tick)
{
	struct watched *watched = worker->watched;
	uint64_t ports[RTE_DIM(watched->ports)] = {};
	unsigned end = 0;

	for (unsigned i = 0; i < watched->end; i++) {
		struct watched_allocation *entry = &watched->list[i];
		const struct allocation *a = allocation_of(worker->mappings, entry);
		if (entry->id == 0)
			continue;
		if (ticks_passed(entry->deadline, tick)) {
			if (a != nullptr)
				mark(worker->mappings, entry->slot, 0);
			memset(entry, 0, sizeof(*entry));
			continue;
		}
		if (a != nullptr)
			add_ports(ports, a);
		end = i + 1;
	}
	// Other workers read these, so they are written only if they change.
	if (watched->end == end && memcmp(watched->ports, ports, sizeof(ports)) == 0)
		return;
	memcpy(watched->ports, ports, sizeof(ports));
	watched->end = end;
	if (end == 0) {
		worker->watched = nullptr;
		worker->relay_ports->watching &= ~(UINT64_C(1) << worker->id);
	}
}

// ---- readings ----

// The XDP program drops a blocked source's packets before a worker sees them. So this looks up the
// allocation's addresses instead.
static void find_blocks(
	const struct worker *worker, const struct allocation *a, struct watched_allocation *entry)
{
	const struct permission *permissions = worker->mappings->permissions;
	struct api_guard_rule *peer = &entry->blocks[API_WATCH_PEER];

	memset(entry->blocks, 0, sizeof(entry->blocks));
	if (worker->blocked == nullptr)
		return;
	entry->blocks[API_WATCH_CLIENT] =
		guard_table_rule(worker->blocked, a->client, a->client_family);
	for (uint32_t i = a->first_permission; i != MAPPINGS_NONE && peer->action == 0;
		i = permissions[i].next)
		if ((permissions[i].peer_ours & PEER_OURS) == 0)
			*peer = guard_table_rule(
				worker->blocked, permissions[i].peer, permissions[i].peer_family);
	for (unsigned side = 0; side < API_WATCH_SIDES; side++) {
		struct net_prefix *prefix = &entry->blocks[side].prefix;
		if (!api_watch_shows_prefix(prefix))
			memset(prefix->address.bytes, 0, sizeof(prefix->address.bytes));
	}
}

static const char *name_of_drop(unsigned index)
{
#define NAME(name, ...) #name,
	static const char *const of_front[] = {FRONT_DROPS(NAME)};
#undef NAME
	return index < STATS_DROP_COUNT ? stats_drop_names[index]
					: of_front[index - STATS_DROP_COUNT];
}

static void describe(const struct worker *worker, struct watched_allocation *entry, uint64_t now,
	struct api_watch_reading *out)
{
	const struct mappings *m = worker->mappings;
	const struct allocation *a = allocation_of(m, entry);

	*out = (struct api_watch_reading){.began = entry->began,
		.elapsed_ms = (now - entry->began) / (m->hz / 1000),
		.ending = entry->ending};
	memcpy(out->packets, entry->packets, sizeof(out->packets));
	memcpy(out->bytes, entry->bytes, sizeof(out->bytes));
	if (a != nullptr) {
		out->remaining_ms = ticks_left_ms(a->deadline, now, m->hz);
		out->permissions = a->permissions;
		out->channels = a->channels;
		find_blocks(worker, a, entry);
	}
	memcpy(out->blocks, entry->blocks, sizeof(out->blocks));
	for (unsigned i = 0, used = 0; i < WATCHED_DROPS && used < API_WATCH_REASONS; i++) {
		const uint64_t packets = LOAD(entry->drops[i]);
		if (packets == 0)
			continue;
		memcpy(out->drops[used].reason, name_of_drop(i), strlen(name_of_drop(i)));
		out->drops[used++].packets = packets;
	}
}

int watch_count_read(
	struct worker *worker, uint64_t allocation_id, uint64_t now, struct api_watch_reading *out)
{
	const struct mappings *m = worker->mappings;
	struct watched *watched = &m->meters->watched;

	if (allocation_id == 0)
		return -ENOENT;
	const unsigned known = index_of(watched, allocation_id);
	const int i = known < watched->end ? (int)known : begin(worker, allocation_id, now);
	if (i < 0)
		return i;
	watched->list[i].deadline = ticks_deadline(now, API_WATCH_LEASE_MS, m->hz);
	describe(worker, &watched->list[i], now, out);
	return 0;
}

int watch_count_execute(struct worker *worker, uint8_t *payload, uint64_t now)
{
	struct api_watch request;
	struct api_watch_reading reading = {};

	memcpy(&request, payload, sizeof(request));
	const int result = watch_count_read(worker, request.allocation_id, now, &reading);
	memcpy(payload, &reading, sizeof(reading));
	return result;
}

// ---- packets ----

void watch_count_add(
	const struct worker *worker, uint32_t slot, enum api_direction direction, unsigned bytes)
{
	const unsigned watch = worker->mappings->meters->allocations[slot].watch;
	if (watch == 0)
		return;
	worker->watched->list[watch - 1].packets[direction]++;
	worker->watched->list[watch - 1].bytes[direction] += bytes;
}

void watch_count_front(const struct worker *worker, const struct client_key *client,
	const struct front_losses *losses)
{
	const struct mappings *m = worker->mappings;
	const uint32_t slot = mappings_find_client(m, client_key_hash(m, client), client);
	const unsigned watch = slot != MAPPINGS_NONE ? m->meters->allocations[slot].watch : 0;

	if (watch == 0)
		return;
	struct watched_allocation *entry = &worker->watched->list[watch - 1];
	for (unsigned i = 0; i < FRONT_DROP_COUNT; i++)
		entry->drops[STATS_DROP_COUNT + i] += losses->drops[i];
	entry->ending = losses->ending;
	// The next reading would come too late for the rule.
	if (losses->ending == FRONT_ENDING_BLOCKED)
		find_blocks(worker, &m->allocations[slot], entry);
}

// The destination or the source of a datagram.
struct side {
	const uint8_t *address;
	uint16_t port, other_port;
	unsigned family;
};

// Reads the destination, then the source. Returns false if there is no UDP header behind a bare IP
// header. headers_parse would refuse the damaged packets that are of interest here.
static bool read_sides(const uint8_t *ip, size_t length, struct side out[static 2])
{
	if (length < HEADERS_IPV4_LENGTH)
		return false;
	const bool ipv4 = ip[0] == 0x45;
	const size_t header = ipv4 ? HEADERS_IPV4_LENGTH : HEADERS_IPV6_LENGTH;
	if ((!ipv4 && ip[0] >> 4 != 6) || length < header + HEADERS_UDP_LENGTH ||
		ip[ipv4 ? 9 : 6] != IPPROTO_UDP)
		return false;
	const uint8_t *udp = ip + header;
	const uint16_t from = (uint16_t)(udp[0] << 8 | udp[1]),
		       to = (uint16_t)(udp[2] << 8 | udp[3]);
	const unsigned family = ipv4 ? NET_IPV4 : NET_IPV6;
	out[0] = (struct side){ip + (ipv4 ? 16 : 24), to, from, family};
	out[1] = (struct side){ip + (ipv4 ? 12 : 8), from, to, family};
	return true;
}

// Tells if a side is the allocation's client or its relayed address. Another worker may end the
// allocation meanwhile, so the caller checks afterwards that it still lives.
static bool is_of(const struct worker *worker, const struct allocation *a, const struct side *side)
{
	const unsigned ipv6 = side->family == NET_IPV6;
	const size_t size = ipv6 ? 16 : 4;

	if (side->port == a->client_port && side->family == a->client_family &&
		side->other_port == own_server_port(worker->addresses, a->server) &&
		memcmp(side->address, a->client, size) == 0)
		return true;
	const struct net_address *relayed = &worker->addresses->listen[a->relayed_index[ipv6]];
	return side->port != 0 && side->port == a->relayed_port[ipv6] &&
	       memcmp(side->address, relayed->bytes, size) == 0;
}

static struct watched_allocation *entry_in(
	const struct worker *worker, const struct mappings *owner, const struct side *side)
{
	struct watched *watched = &owner->meters->watched;

	if (!may_have_port(watched, side->port))
		return nullptr;
	for (unsigned i = 0; i < LOAD(watched->end); i++) {
		struct watched_allocation *entry = &watched->list[i];
		const struct allocation *a = allocation_of(owner, entry);
		if (a != nullptr && is_of(worker, a, side) && allocation_of(owner, entry) == a)
			return entry;
	}
	return nullptr;
}

// Searches the watched allocations of all workers.
static struct watched_allocation *entry_of(const struct worker *worker, const struct side *side)
{
	const struct relay_ports *ports = worker->relay_ports;
	struct watched_allocation *entry = nullptr;

	for (uint64_t left = ports->watching; left != 0 && entry == nullptr; left &= left - 1)
		entry = entry_in(worker, ports->mappings[__builtin_ctzll(left)], side);
	return entry;
}

void watch_count_match(
	const struct worker *worker, const struct rte_mbuf *mbuf, enum stats_drop reason)
{
	// Where the IP header may begin: behind Ethernet with up to two VLAN tags, or at once.
	static constexpr unsigned offsets[] = {HEADERS_ETHERNET_LENGTH, 0,
		HEADERS_ETHERNET_LENGTH + 4, HEADERS_ETHERNET_LENGTH + 8};
	const uint8_t *data = rte_pktmbuf_mtod(mbuf, const uint8_t *);
	struct side sides[2];

	for (unsigned i = 0; i < RTE_DIM(offsets); i++) {
		if (mbuf->data_len < offsets[i] ||
			!read_sides(data + offsets[i], mbuf->data_len - offsets[i], sides))
			continue;
		struct watched_allocation *entry = entry_of(worker, &sides[0]);
		if (entry == nullptr)
			entry = entry_of(worker, &sides[1]);
		if (entry != nullptr) {
			__atomic_fetch_add(&entry->drops[reason], 1, __ATOMIC_RELAXED);
			return;
		}
	}
}
