// SPDX-License-Identifier: BSD-3-Clause
// Adding, refreshing and ending allocations, permissions and sessions, see mappings.h. Owner
// worker.
#include "dataplane/table/cached_channels.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/memory.h"
#include "dataplane/table/meters.h"
#include "dataplane/table/next_hops.h"
#include "lib/wire/checksum.h"

#include <errno.h>

static uint32_t pool_take(struct mappings_pool *pool, uint32_t deadline)
{
	if (pool->free_count == 0)
		return MAPPINGS_NONE;
	uint32_t index = pool->free_indices[--pool->free_count];
	pool->due[index] = deadline;
	return index;
}

static void pool_give(struct mappings_pool *pool, uint32_t index)
{
	pool->due[index] = 0;
	pool->free_indices[pool->free_count++] = index;
}

// The lowest bits of a credential's tag are its user's. Without credentials, a network is a user.
static uint32_t *group_of(struct mappings_surplus *surplus, const struct allocation *a)
{
	const uint64_t tag = a->credential_tag != 0 ? a->credential_tag : a->prefix_tag;
	return &surplus->of_group[tag % MAPPINGS_USER_GROUPS];
}

// Returns 0 if an allocation that has `held` entries of a pool may take one more.
static int surplus_check(struct mappings_surplus *surplus, const struct mappings_pool *pool,
	const struct allocation *a, unsigned held)
{
	if (held < MAPPINGS_PEERS_USUAL)
		return 0;
	if (held >= API_PEERS_MAX)
		return -E2BIG;
	return surplus->all < pool->size / 2 && *group_of(surplus, a) < pool->size / 4 ? 0
										       : -ENOSPC;
}

// Counts an entry that comes (1) or goes (-1). others: the allocation's entries without it.
static void surplus_count(
	struct mappings_surplus *surplus, const struct allocation *a, unsigned others, int change)
{
	if (others < MAPPINGS_PEERS_USUAL)
		return;
	surplus->all += (uint32_t)change;
	*group_of(surplus, a) += (uint32_t)change;
}

static void count(_Atomic uint64_t *counter, int64_t change)
{
	// One writer: no read-modify-write instruction needed.
	uint64_t now = atomic_load_explicit(counter, memory_order_relaxed);
	atomic_store_explicit(counter, now + (uint64_t)change, memory_order_relaxed);
}

void allocation_change_begin(struct mappings *m, uint32_t slot)
{
	flow_cache_forget(&m->flows, &m->allocations[slot].flows);
	atomic_store_explicit(&m->meters->allocations[slot].stamp, 0, memory_order_relaxed);
	atomic_thread_fence(memory_order_release);
}

void allocation_change_end(struct mappings *m, uint32_t slot)
{
	m->stamps += m->stamps == UINT32_MAX ? 2 : 1;
	atomic_store_explicit(&m->meters->allocations[slot].stamp, m->stamps, memory_order_release);
}

int allocation_add(struct mappings *m, const struct allocation *from, uint32_t *slot)
{
	struct client_key key;
	mappings_client_key(from, &key);
	uint64_t hash = client_key_hash(m, &key), by_id = id_hash(m, from->id);
	if (mappings_find_client(m, hash, &key) != MAPPINGS_NONE ||
		mappings_find_id(m, from->id) != MAPPINGS_NONE)
		return -EEXIST;
	uint32_t index = pool_take(&m->allocation_pool, from->deadline);
	if (index == MAPPINGS_NONE)
		return -ENOSPC;
	if (flow_table_insert(&m->by_client, hash, index) < 0)
		goto give;
	if (flow_table_insert(&m->by_id, by_id, index) < 0)
		goto remove;
	struct allocation *a = &m->allocations[index];
	uint32_t generation = a->generation + 1;
	*a = *from;
	a->generation = generation;
	a->to_client = NEXT_HOP_NONE;
	a->permissions = a->channels = 0;
	a->first_permission = a->first_session = MAPPINGS_NONE;
	a->flows = (struct flow_chain){0};
	m->meters->allocations[index].tenant = a->api_flags >> API_TENANT_SHIFT;
	count(&m->used_allocations, 1);
	*slot = index;
	return 0;
remove:
	flow_table_remove(&m->by_client, hash, index);
give:
	pool_give(&m->allocation_pool, index);
	return -ENOSPC;
}

// A channel's line carries the earlier of its own deadline and the allocation's.
void allocation_set_deadline(struct mappings *m, uint32_t slot, uint32_t deadline)
{
	struct allocation *a = &m->allocations[slot];
	allocation_change_begin(m, slot);
	a->deadline = m->allocation_pool.due[slot] = deadline;
	for (uint32_t i = a->first_session; i != MAPPINGS_NONE; i = m->session_chains[i].next) {
		m->sessions[i].deadline = ticks_earlier(m->session_pool.due[i], deadline);
		cached_channels_changed(m->cached, i);
	}
	allocation_change_end(m, slot);
}

void allocation_remove(struct mappings *m, uint32_t slot)
{
	struct allocation *a = &m->allocations[slot];
	struct client_key key;
	ledger_erase(&m->ledger, LEDGER_ALLOCATIONS, slot);
	while (a->first_session != MAPPINGS_NONE)
		session_end(m, a->first_session);
	while (a->first_permission != MAPPINGS_NONE)
		permission_end(m, a->first_permission);
	mappings_client_key(a, &key);
	flow_table_remove(&m->by_client, client_key_hash(m, &key), slot);
	flow_table_remove(&m->by_id, id_hash(m, a->id), slot);
	uint32_t generation = a->generation;
	table_memory_wipe(a, sizeof(*a));
	meters_note_room(m->meters, slot, false);
	table_memory_wipe(&m->meters->allocations[slot], sizeof(struct allocation_meter));
	table_memory_wipe(&key, sizeof(key));
	a->generation = generation;
	pool_give(&m->allocation_pool, slot);
	count(&m->used_allocations, -1);
}

void allocation_remove_family(struct mappings *m, uint32_t slot, unsigned side)
{
	struct allocation *a = &m->allocations[slot];
	unsigned family = side ? NET_IPV6 : NET_IPV4;
	ledger_clear_flags(&m->ledger, LEDGER_ALLOCATIONS, slot, side ? LEDGER_IPV6 : LEDGER_IPV4);
	for (uint32_t next, i = a->first_session; i != MAPPINGS_NONE; i = next) {
		next = m->session_chains[i].next;
		if (((m->sessions[i].relay & SESSION_PEER_IPV6) != 0) == (side != 0))
			session_end(m, i);
	}
	for (uint32_t next, i = a->first_permission; i != MAPPINGS_NONE; i = next) {
		next = m->permissions[i].next;
		if (m->permissions[i].peer_family == family)
			permission_end(m, i);
	}
	a->relayed_port[side] = 0;
	a->relayed_index[side] = 0;
}

static uint64_t permission_hash(const struct mappings *m, const struct permission *p)
{
	struct permission_key key;
	permission_key_set(&key, p->peer, p->peer_family, p->handle);
	uint64_t hash = permission_key_hash(m, &key);
	table_memory_wipe(&key, sizeof(key));
	return hash;
}

// Sets all_permitted of an allocation that has a permission.
static void note_earliest(const struct mappings *m, struct allocation *a)
{
	const uint32_t *due = m->permission_pool.due;
	a->all_permitted = due[a->first_permission];
	for (uint32_t i = a->first_permission; i != MAPPINGS_NONE; i = m->permissions[i].next)
		a->all_permitted = ticks_earlier(a->all_permitted, due[i]);
}

int permission_add(struct mappings *m, uint32_t allocation, const struct net_address *peer,
	uint8_t peer_ours, uint32_t deadline, uint32_t *index)
{
	struct allocation *a = &m->allocations[allocation];
	const int refusal =
		surplus_check(&m->permission_surplus, &m->permission_pool, a, a->permissions);
	if (refusal < 0)
		return refusal;
	uint32_t i = pool_take(&m->permission_pool, deadline);
	if (i == MAPPINGS_NONE)
		return -ENOSPC;
	struct permission *p = &m->permissions[i];
	*p = (struct permission){
		.handle = mappings_handle(allocation, a->generation),
		.next = a->first_permission,
		.to_peer = NEXT_HOP_NONE,
		.peer_family = peer->family,
		.peer_ours = peer_ours,
	};
	mappings_copy_address(p->peer, peer->bytes, peer->family);
	if (flow_table_insert(&m->by_permission, permission_hash(m, p), i) < 0) {
		table_memory_wipe(p, sizeof(*p));
		pool_give(&m->permission_pool, i);
		return -ENOSPC;
	}
	allocation_change_begin(m, allocation);
	a->first_permission = i;
	allocation_change_end(m, allocation);
	a->all_permitted = a->permissions ? ticks_earlier(a->all_permitted, deadline) : deadline;
	surplus_count(&m->permission_surplus, a, a->permissions++, 1);
	count(&m->used_permissions, 1);
	*index = i;
	return 0;
}

// Channels to those addresses learn it too: what a peer sends is then decided in one cache line.
static void permissions_tell_sessions(
	struct mappings *m, const struct allocation *a, const uint32_t *indices, unsigned listed)
{
	for (uint32_t i = a->first_session; i != MAPPINGS_NONE; i = m->session_chains[i].next) {
		struct session *s = &m->sessions[i];
		const unsigned family = s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4;
		for (unsigned n = 0; n < listed; n++) {
			const struct permission *p = &m->permissions[indices[n]];
			if (family == p->peer_family && mappings_address_equal(s->peer, p->peer)) {
				s->permission_deadline = m->permission_pool.due[indices[n]];
				cached_channels_changed(m->cached, i);
				break;
			}
		}
	}
}

void permissions_extend(struct mappings *m, uint32_t allocation, const uint32_t *indices,
	unsigned listed, uint32_t deadline)
{
	struct allocation *a = &m->allocations[allocation];
	allocation_change_begin(m, allocation);
	for (unsigned n = 0; n < listed; n++)
		if (ticks_passed(m->permission_pool.due[indices[n]], deadline))
			m->permission_pool.due[indices[n]] = deadline;
	note_earliest(m, a);
	permissions_tell_sessions(m, a, indices, listed);
	allocation_change_end(m, allocation);
}

void permission_end(struct mappings *m, uint32_t index)
{
	struct permission *p = &m->permissions[index];
	const uint32_t slot = mappings_slot(p->handle);
	struct allocation *a = &m->allocations[slot];
	allocation_change_begin(m, slot);
	ledger_erase(&m->ledger, LEDGER_PERMISSIONS, index);
	flow_table_remove(&m->by_permission, permission_hash(m, p), index);
	// At most API_PEERS_MAX steps, and one where the whole allocation ends.
	uint32_t *link = &a->first_permission;
	while (*link != index)
		link = &m->permissions[*link].next;
	*link = p->next;
	surplus_count(&m->permission_surplus, a, --a->permissions, -1);
	table_memory_wipe(p, sizeof(*p));
	pool_give(&m->permission_pool, index);
	count(&m->used_permissions, -1);
	allocation_change_end(m, slot);
}

void session_keys(const struct session *s, struct client_key *channel, struct peer_key *peer)
{
	client_key_set(channel, s->client, s->relay & SESSION_CLIENT_IPV6 ? NET_IPV6 : NET_IPV4,
		s->client_port, s->channel, s->server);
	peer_key_set(peer, s->peer, s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
		s->peer_port, s->relayed_port, s->relay & SESSION_RELAY_MASK);
}

// ~old + new over the parts of pseudo-header, UDP header and payload that are the same for every
// packet of the channel; the lengths are left to the packet.
static uint16_t session_delta(const struct session *s, const struct session_parts *parts)
{
	uint16_t old_words[] = {__builtin_bswap16(s->client_port),
		__builtin_bswap16(parts->server_port), __builtin_bswap16(parts->channel)};
	uint16_t new_words[] = {
		__builtin_bswap16(s->relayed_port), __builtin_bswap16(parts->peer.port)};
	uint64_t goes = checksum_sum(s->client, 16) +
			checksum_sum(parts->server_address->bytes, 16) +
			checksum_sum(old_words, sizeof(old_words));
	uint64_t comes = checksum_sum(parts->relay_address->bytes, 16) + checksum_sum(s->peer, 16) +
			 checksum_sum(new_words, sizeof(new_words));
	return checksum_fold((uint64_t)(uint16_t)~checksum_fold(goes) + checksum_fold(comes));
}

int session_add(struct mappings *m, uint32_t allocation, const struct session_parts *parts,
	uint32_t deadline, uint32_t permission_deadline, uint32_t *index)
{
	struct allocation *a = &m->allocations[allocation];
	const int refusal = surplus_check(&m->session_surplus, &m->session_pool, a, a->channels);
	if (refusal < 0)
		return refusal;
	uint32_t i = pool_take(&m->session_pool, deadline);
	if (i == MAPPINGS_NONE)
		return -ENOSPC;
	unsigned side = parts->peer.address.family == NET_IPV6;
	struct session *s = &m->sessions[i];
	*s = (struct session){
		.client_port = a->client_port,
		.peer_port = parts->peer.port,
		.relayed_port = a->relayed_port[side],
		.channel = parts->channel,
		.handle = mappings_handle(allocation, a->generation),
		.deadline = ticks_earlier(deadline, a->deadline),
		.permission_deadline = permission_deadline,
		.to_peer = NEXT_HOP_NONE,
		.to_client = NEXT_HOP_NONE,
		.server = a->server,
		.relay = (uint8_t)(a->relayed_index[side] |
				   (a->client_family == NET_IPV6 ? SESSION_CLIENT_IPV6 : 0) |
				   (side ? SESSION_PEER_IPV6 : 0) |
				   parts->peer_ours * SESSION_PEER_OURS),
	};
	memcpy(s->client, a->client, 16);
	mappings_copy_address(s->peer, parts->peer.address.bytes, parts->peer.address.family);
	s->delta = session_delta(s, parts);
	struct client_key channel;
	struct peer_key peer;
	session_keys(s, &channel, &peer);
	uint64_t by_channel = client_key_hash(m, &channel);
	if (flow_table_insert(&m->by_channel, by_channel, i) < 0)
		goto give;
	if (flow_table_insert(&m->by_peer, peer_key_hash(m, &peer), i) < 0)
		goto remove;
	m->session_chains[i] = (struct session_chain){a->first_session, MAPPINGS_NONE};
	if (a->first_session != MAPPINGS_NONE)
		m->session_chains[a->first_session].previous = i;
	allocation_change_begin(m, allocation);
	a->first_session = i;
	allocation_change_end(m, allocation);
	surplus_count(&m->session_surplus, a, a->channels++, 1);
	m->port_channels[s->relayed_port]++;
	m->bound_ports[s->relayed_port / 64] |= 1ull << s->relayed_port % 64;
	count(&m->used_channels, 1);
	*index = i;
	return 0;
remove:
	flow_table_remove(&m->by_channel, by_channel, i);
give:
	table_memory_wipe(s, sizeof(*s));
	pool_give(&m->session_pool, i);
	return -ENOSPC;
}

void session_set_deadline(struct mappings *m, uint32_t index, uint32_t deadline)
{
	struct session *s = &m->sessions[index];
	const uint32_t slot = mappings_slot(s->handle);
	allocation_change_begin(m, slot);
	m->session_pool.due[index] = deadline;
	s->deadline = ticks_earlier(deadline, m->allocations[slot].deadline);
	allocation_change_end(m, slot);
	cached_channels_changed(m->cached, index);
}

void session_end(struct mappings *m, uint32_t index)
{
	struct session *s = &m->sessions[index];
	struct session_chain *chain = &m->session_chains[index];
	const uint32_t slot = mappings_slot(s->handle);
	struct allocation *a = &m->allocations[slot];
	struct client_key channel;
	struct peer_key peer;
	allocation_change_begin(m, slot);
	ledger_erase(&m->ledger, LEDGER_CHANNELS, index);
	cached_channels_end(m->cached, index);
	session_keys(s, &channel, &peer);
	flow_table_remove(&m->by_channel, client_key_hash(m, &channel), index);
	flow_table_remove(&m->by_peer, peer_key_hash(m, &peer), index);
	if (chain->previous != MAPPINGS_NONE)
		m->session_chains[chain->previous].next = chain->next;
	else
		a->first_session = chain->next;
	if (chain->next != MAPPINGS_NONE)
		m->session_chains[chain->next].previous = chain->previous;
	surplus_count(&m->session_surplus, a, --a->channels, -1);
	if (--m->port_channels[s->relayed_port] == 0)
		m->bound_ports[s->relayed_port / 64] &= ~(1ull << s->relayed_port % 64);
	table_memory_wipe(s, sizeof(*s));
	table_memory_wipe(chain, sizeof(*chain));
	table_memory_wipe(&channel, sizeof(channel));
	table_memory_wipe(&peer, sizeof(peer));
	pool_give(&m->session_pool, index);
	count(&m->used_channels, -1);
	allocation_change_end(m, slot);
}
