// SPDX-License-Identifier: BSD-3-Clause
// Installs from the control plane: allocations, refreshes, permissions, channels, on the worker
// that owns them. Each is all or nothing. What a client may reach was decided before; here only
// limits, conflicts and the flood rule are. Owner worker.
#include "dataplane/stage/install.h"

#include "dataplane/api/peer.h"
#include "dataplane/stage/end.h"
#include "dataplane/stage/transmit.h"
#include "dataplane/stage/worker.h"
#include "dataplane/table/client_index.h"
#include "dataplane/table/guard_budgets.h"
#include "dataplane/table/held.h"
#include "dataplane/table/mappings.h"
#include "dataplane/table/narrow.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/relay_ports.h"
#include "lib/wire/channel_data.h"

#include <errno.h>

enum {
	// Of install_end_some: slots looked at, and allocations ended, each with all its channels
	// and permissions.
	END_SCAN = 8192,
	END_MAX = 32,
	// The lifetime of a restored allocation until its front names the connection.
	UNNAMED_MS = 15000,
};

static uint32_t deadline_of(const struct mappings *m, uint64_t now, uint32_t lifetime_ms)
{
	return ticks_deadline(now, lifetime_ms, m->hz);
}

void install_addresses(struct worker *worker, const struct node_addresses *addresses)
{
	worker->addresses = addresses;
	worker->mappings->flows.generation++;
	if (worker->mappings->addresses != NULL)
		worker->mappings->addresses = addresses;
}

static int relayed_of(const struct worker *worker, const struct net_endpoint relayed[static 2],
	struct allocation *a)
{
	static const uint8_t family[2] = {NET_IPV4, NET_IPV6};
	unsigned have = 0;
	for (unsigned i = 0; i < 2; i++) {
		if (relayed[i].address.family == NET_UNSPECIFIED)
			continue;
		unsigned own =
			own_address_find(worker->addresses, family[i], relayed[i].address.bytes);
		if (relayed[i].address.family != family[i] || own == OWN_ADDRESS_NONE ||
			!relay_ports_contains(worker->relay_ports, own, relayed[i].port))
			return -EINVAL;
		a->relayed_index[i] = (uint8_t)own;
		a->relayed_port[i] = relayed[i].port;
		have++;
	}
	return have ? 0 : -EINVAL;
}

static int port_claim(
	struct worker *worker, unsigned own, uint16_t port, const struct relay_port_owner *owner)
{
	int result = relay_ports_claim(worker->relay_ports, own, port, owner);
	if (result == 0 && (result = worker_open_port(worker, own, port)) < 0)
		relay_ports_release(worker->relay_ports, own, port, owner);
	return result;
}

// Claims the allocation's ports. After an error, it names only those that have to be released.
static int ports_claim(struct worker *worker, struct allocation *a, uint32_t slot)
{
	const struct relay_port_owner owner = {worker->id, slot, a->generation};
	int result = 0;
	// Only once, because packets read that cache line.
	if (worker->relay_ports->mappings[worker->id] != worker->mappings)
		worker->relay_ports->mappings[worker->id] = worker->mappings;
	for (unsigned i = 0; i < 2; i++) {
		if (result == 0 && a->relayed_port[i] != 0)
			result =
				port_claim(worker, a->relayed_index[i], a->relayed_port[i], &owner);
		if (result < 0)
			a->relayed_port[i] = 0;
	}
	return result;
}

static void prepare_client(struct worker *worker, struct allocation *a, uint64_t now)
{
	struct hop_cache cache = {&a->to_client, NULL, &a->hop_epoch};
	if (server_way(a->server) != 0)
		return;
	const struct datagram packet = {
		.source = worker->addresses->listen[a->server & SERVER_INDEX_MASK].bytes,
		.destination = a->client,
		.source_port = own_server_port(worker->addresses, a->server),
		.destination_port = a->client_port,
		.family = a->client_family,
	};
	transmit_prepare(worker, &cache, &packet, now);
}

// Prepares the one next hop that a permission has for all ports of its peer.
static void prepare_peer(
	struct worker *worker, const struct allocation *a, struct permission *p, uint64_t now)
{
	const unsigned side = p->peer_family == NET_IPV6;
	const struct hop_cache cache = {&p->to_peer, NULL, &p->hop_epoch};
	const struct datagram packet = {
		.source = worker->addresses->listen[a->relayed_index[side]].bytes,
		.destination = p->peer,
		.source_port = a->relayed_port[side],
		.family = p->peer_family,
	};
	if (!p->peer_ours)
		transmit_prepare(worker, &cache, &packet, now);
}

// Enters an allocation into all tables. Returns its slot, or a negative errno. The flood rule
// applies only to a new one.
static int add_allocation(struct worker *worker, const struct api_allocation_install *install,
	bool is_new, uint64_t now)
{
	struct mappings *m = worker->mappings;
	unsigned family = install->client.address.family;
	int server = own_server_of_client(worker->addresses, &install->client, &install->server);
	struct allocation a = {
		.client_port = install->client.port,
		.server = (uint8_t)server,
		.client_family = (uint8_t)family,
		.api_flags = install->flags,
		.deadline = deadline_of(m, now, install->lifetime_ms),
		.id = install->allocation_id,
		.credential_tag = install->credential_tag,
		.prefix_tag = install->prefix_tag,
	};
	mappings_copy_address(a.client, install->client.address.bytes, family);
	memcpy(a.transaction, install->transaction, sizeof(a.transaction));
	if (server < 0 || install->worker != worker->id || install->allocation_id == 0 ||
		relayed_of(worker, install->relayed, &a) < 0)
		return -EINVAL;
	m->addresses = worker->addresses;
	m->worker = worker->id;
	// A 5-tuple whose allocation has expired unscanned is free.
	struct client_key key;
	mappings_client_key(&a, &key);
	uint32_t slot = mappings_find_client(m, client_key_hash(m, &key), &key);
	if (slot != MAPPINGS_NONE && ticks_passed(m->allocations[slot].deadline, ticks_of(now))) {
		uint64_t id = m->allocations[slot].id;
		allocation_end(worker, slot);
		worker_expired(worker, id);
		worker->stats.event[EVENT_allocations_expired]++;
	} else if (slot != MAPPINGS_NONE) {
		return -EEXIST;
	}
	if (is_new && !guard_allocation(worker->guard, now)) {
		worker->stats.event[EVENT_flood_refused]++;
		return -EAGAIN;
	}
	int result = allocation_add(m, &a, &slot);
	if (result < 0)
		return result;
	guard_count_allocation(worker->guard, a.client, a.client_family, 1);
	result = ports_claim(worker, &m->allocations[slot], slot);
	if (result < 0) {
		allocation_end(worker, slot);
		return result;
	}
	if (!client_index_add(worker->client_index, &key, worker->id))
		worker->stats.event[EVENT_client_index_full]++;
	ledger_write(&m->ledger, LEDGER_ALLOCATIONS, slot, install, install->lifetime_ms,
		LEDGER_IPV4 | LEDGER_IPV6);
	return (int)slot;
}

static int install_allocation(
	struct worker *worker, const struct api_allocation_install *install, uint64_t now)
{
	const int slot = add_allocation(worker, install, true, now);
	if (slot < 0)
		return slot;
	prepare_client(worker, &worker->mappings->allocations[slot], now);
	worker->stats.event[EVENT_allocations_installed]++;
	return 0;
}

// The live allocation of an id, or MAPPINGS_NONE.
static uint32_t live(const struct mappings *m, uint64_t id, uint64_t now)
{
	uint32_t slot = id ? mappings_find_id(m, id) : MAPPINGS_NONE;
	if (slot != MAPPINGS_NONE && ticks_passed(m->allocations[slot].deadline, ticks_of(now)))
		return MAPPINGS_NONE;
	return slot;
}

static int refresh_allocation(
	struct worker *worker, const struct api_allocation_change *change, uint64_t now)
{
	struct mappings *m = worker->mappings;
	uint32_t slot = live(m, change->allocation_id, now);
	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	struct allocation *a = &m->allocations[slot];
	transmit_refreshed(worker, &(struct hop_cache){&a->to_client, NULL, &a->hop_epoch});
	allocation_set_deadline(m, slot, deadline_of(m, now, change->lifetime_ms));
	ledger_refresh(&m->ledger, LEDGER_ALLOCATIONS, slot, change->lifetime_ms);
	return 0;
}

static int remove_allocation(struct worker *worker, const struct api_allocation_change *change)
{
	uint32_t slot = change->allocation_id
				? mappings_find_id(worker->mappings, change->allocation_id)
				: MAPPINGS_NONE;
	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	if (change->family != 0) {
		const struct allocation *a = &worker->mappings->allocations[slot];
		if ((change->family != NET_IPV4 && change->family != NET_IPV6) ||
			a->relayed_port[0] == 0 || a->relayed_port[1] == 0)
			return -EINVAL;
		allocation_end_family(worker, slot, change->family == NET_IPV6);
		return 0;
	}
	allocation_end(worker, slot);
	worker->stats.event[EVENT_allocations_removed]++;
	return 0;
}

static bool peer_relayable(const struct allocation *a, const struct net_address *peer)
{
	if (peer->family == NET_IPV4)
		return a->relayed_port[0] != 0;
	return peer->family == NET_IPV6 && a->relayed_port[1] != 0;
}

static uint32_t permission_of(
	const struct mappings *m, uint32_t slot, const struct net_address *peer)
{
	struct permission_key key;
	permission_key_set(&key, peer->bytes, peer->family,
		mappings_handle(slot, m->allocations[slot].generation));
	return mappings_find_permission(m, permission_key_hash(m, &key), &key);
}

static uint8_t peer_ours(const struct worker *worker, const struct net_address *peer)
{
	unsigned own = own_address_find(worker->addresses, peer->family, peer->bytes);
	return (uint8_t)((own != OWN_ADDRESS_NONE ? PEER_OURS : 0) |
			 (peer->reserved[0] & API_PEER_HOST ? PEER_HOST : 0));
}

static void record_permission(const struct mappings *m, uint32_t index, uint32_t lifetime_ms)
{
	const struct permission *p = &m->permissions[index];
	struct ledger_peer body = {.allocation_id = m->allocations[mappings_slot(p->handle)].id,
		.address.family = p->peer_family};
	memcpy(body.address.bytes, p->peer, sizeof(p->peer));
	ledger_write(&m->ledger, LEDGER_PERMISSIONS, index, &body, lifetime_ms, p->peer_ours);
	explicit_bzero(&body, sizeof(body));
}

static int permissions(struct worker *worker, uint32_t slot, const struct net_address *peers,
	unsigned count, uint32_t lifetime_ms, uint64_t now)
{
	struct mappings *m = worker->mappings;
	const uint32_t deadline = deadline_of(m, now, lifetime_ms);
	uint32_t added[API_PERMISSIONS_MAX] = {0}, all[API_PERMISSIONS_MAX] = {0};
	unsigned added_count = 0;
	int result = 0;
	for (unsigned i = 0; i < count && result == 0; i++) {
		all[i] = permission_of(m, slot, &peers[i]);
		if (all[i] != MAPPINGS_NONE)
			continue;
		result = permission_add(
			m, slot, &peers[i], peer_ours(worker, &peers[i]), deadline, &all[i]);
		if (result == 0)
			added[added_count++] = all[i];
	}
	if (result < 0) {
		while (added_count > 0)
			permission_end(m, added[--added_count]);
		return result;
	}
	// A CreatePermission must not cut the longer time that a ChannelBind has given.
	permissions_extend(m, slot, all, count, deadline);
	for (unsigned i = 0; i < count; i++) {
		struct permission *p = &m->permissions[all[i]];
		const uint32_t due = m->permission_pool.due[all[i]];
		transmit_refreshed(worker, &(struct hop_cache){&p->to_peer, NULL, &p->hop_epoch});
		p->peer_ours = peer_ours(worker, &peers[i]); // the rules may have changed
		record_permission(
			m, all[i], due == deadline ? lifetime_ms : ticks_left_ms(due, now, m->hz));
	}
	for (unsigned i = 0; i < added_count; i++)
		prepare_peer(worker, &m->allocations[slot], &m->permissions[added[i]], now);
	m->held->permitted = true;
	worker->stats.event[EVENT_permissions_installed] += count;
	return 0;
}

static int install_permissions(struct worker *worker, const struct api_permissions_install *install,
	const struct net_address *peers, uint64_t now)
{
	struct mappings *m = worker->mappings;
	uint32_t slot = live(m, install->allocation_id, now);
	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	for (unsigned i = 0; i < install->count; i++)
		if (!peer_relayable(&m->allocations[slot], &peers[i]))
			return -EINVAL;
	return permissions(worker, slot, peers, install->count, install->lifetime_ms, now);
}

static uint32_t session_of_channel(
	const struct mappings *m, const struct allocation *a, uint16_t channel)
{
	struct client_key key;
	client_key_set(&key, a->client, a->client_family, a->client_port, channel, a->server);
	return mappings_find_channel(m, client_key_hash(m, &key), &key);
}

static uint32_t session_of_peer(
	const struct mappings *m, uint32_t slot, const struct net_endpoint *peer)
{
	const struct allocation *a = &m->allocations[slot];
	unsigned side = peer->address.family == NET_IPV6;
	struct peer_key key;
	peer_key_set(&key, peer->address.bytes, peer->address.family, peer->port,
		a->relayed_port[side], a->relayed_index[side]);
	return mappings_find_peer(m, peer_key_hash(m, &key), &key);
}

// A binding that has expired is none (RFC 8656 12.1): it makes room at once.
static uint32_t session_drop_expired(struct mappings *m, uint32_t index, uint64_t now)
{
	if (index == MAPPINGS_NONE || !ticks_passed(m->sessions[index].deadline, ticks_of(now)))
		return index;
	session_end(m, index);
	return MAPPINGS_NONE;
}

// What is known of both paths' MTUs holds for a new channel, too.
static void inherit_paths(const struct worker *worker, uint32_t slot, uint32_t session)
{
	const struct next_hops *n = worker->next_hops;
	struct mappings *m = worker->mappings;
	const struct allocation *a = &m->allocations[slot];
	struct session *s = &m->sessions[session];
	struct net_address peer = {.family = s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4};
	memcpy(peer.bytes, s->peer, sizeof(peer.bytes));
	const struct permission *p = &m->permissions[permission_of(m, slot, &peer)];
	s->to_client = narrow_make_placeholder(narrow_learnt(n, a->to_client, a->hop_epoch));
	s->to_peer = narrow_make_placeholder(narrow_learnt(n, p->to_peer, p->hop_epoch));
	s->hop_epoch = atomic_load_explicit(&n->epoch, memory_order_acquire);
}

static bool channel_valid(const struct worker *worker, const struct allocation *a,
	const struct net_endpoint *peer, uint16_t channel)
{
	return peer_relayable(a, &peer->address) && peer->port != 0 &&
	       channel >= CHANNEL_NUMBER_FIRST && channel <= worker->addresses->channel_last;
}

static int add_channel(const struct worker *worker, uint32_t slot, const struct net_endpoint *peer,
	uint16_t channel, uint32_t deadline, uint32_t permission_deadline, uint32_t *index)
{
	const struct allocation *a = &worker->mappings->allocations[slot];
	const unsigned side = peer->address.family == NET_IPV6;
	const struct session_parts parts = {
		.peer = *peer,
		.relay_address = &worker->addresses->listen[a->relayed_index[side]],
		.server_address = &worker->addresses->listen[a->server & SERVER_INDEX_MASK],
		.server_port = own_server_port(worker->addresses, a->server),
		.channel = channel,
		.peer_ours = peer_ours(worker, &peer->address),
	};
	return session_add(worker->mappings, slot, &parts, deadline, permission_deadline, index);
}

static void record_channel(const struct mappings *m, uint32_t index, uint32_t lifetime_ms)
{
	const struct session *s = &m->sessions[index];
	struct ledger_peer body = {.allocation_id = m->allocations[mappings_slot(s->handle)].id,
		.address.family = s->relay & SESSION_PEER_IPV6 ? NET_IPV6 : NET_IPV4,
		.port = s->peer_port,
		.channel = s->channel};
	memcpy(body.address.bytes, s->peer, sizeof(s->peer));
	ledger_write(&m->ledger, LEDGER_CHANNELS, index, &body, lifetime_ms,
		s->relay / SESSION_PEER_OURS);
	explicit_bzero(&body, sizeof(body));
}

static int bind_channel(struct worker *worker, const struct api_channel_bind *bind, uint64_t now)
{
	struct mappings *m = worker->mappings;
	const struct net_endpoint *peer = &bind->peer;
	uint32_t slot = live(m, bind->allocation_id, now);
	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	struct allocation *a = &m->allocations[slot];
	if (!channel_valid(worker, a, peer, bind->channel))
		return -EINVAL;
	uint32_t bound = session_drop_expired(m, session_of_channel(m, a, bind->channel), now);
	uint32_t other = session_drop_expired(m, session_of_peer(m, slot, peer), now);
	if (bound != other)
		return -EADDRINUSE;
	uint32_t deadline = deadline_of(m, now, bind->lifetime_ms);
	bool fresh = bound == MAPPINGS_NONE;
	if (fresh) {
		// Its peer has no permission until permissions_extend gives it one.
		int result = add_channel(
			worker, slot, peer, bind->channel, deadline, ticks_of(now), &bound);
		if (result < 0)
			return result;
	}
	int result =
		permissions(worker, slot, &peer->address, 1, bind->permission_lifetime_ms, now);
	if (result < 0) {
		if (fresh)
			session_end(m, bound);
		return result;
	}
	struct session *s = &m->sessions[bound];
	if (fresh)
		inherit_paths(worker, slot, bound);
	else
		transmit_refreshed(worker, &(struct hop_cache){&s->to_peer, s, &s->hop_epoch});
	session_set_deadline(m, bound, deadline);
	record_channel(m, bound, bind->lifetime_ms);
	worker->stats.event[EVENT_channels_bound]++;
	return 0;
}

int install_execute(
	struct worker *worker, uint32_t type, const void *payload, uint32_t size, uint64_t now)
{
	union {
		struct api_allocation_install allocation;
		struct api_allocation_change change;
		struct api_permissions_install permissions;
		struct api_channel_bind bind;
	} message;
	struct net_address peers[API_PERMISSIONS_MAX];
	int result = -EINVAL;
	worker->stats.stage[STAGE_install].packets++;
	switch (type) {
	case API_ALLOCATION_INSTALL:
		if (size != sizeof(message.allocation))
			break;
		memcpy(&message.allocation, payload, size);
		result = install_allocation(worker, &message.allocation, now);
		break;
	case API_ALLOCATION_REFRESH:
	case API_ALLOCATION_REMOVE:
		if (size != sizeof(message.change))
			break;
		memcpy(&message.change, payload, size);
		result = type == API_ALLOCATION_REFRESH
				 ? refresh_allocation(worker, &message.change, now)
				 : remove_allocation(worker, &message.change);
		break;
	case API_PERMISSIONS_INSTALL:
		if (size < sizeof(message.permissions))
			break;
		memcpy(&message.permissions, payload, sizeof(message.permissions));
		if (message.permissions.count == 0 ||
			message.permissions.count > API_PERMISSIONS_MAX ||
			size != sizeof(message.permissions) +
					message.permissions.count * sizeof(peers[0]))
			break;
		memcpy(peers, (const uint8_t *)payload + sizeof(message.permissions),
			message.permissions.count * sizeof(peers[0]));
		result = install_permissions(worker, &message.permissions, peers, now);
		break;
	case API_CHANNEL_BIND:
		if (size != sizeof(message.bind))
			break;
		memcpy(&message.bind, payload, size);
		result = bind_channel(worker, &message.bind, now);
		break;
	}
	if (result < 0)
		worker->stats.event[EVENT_install_refused]++;
	// Addresses do not stay behind on the stack.
	explicit_bzero(&message, sizeof(message));
	explicit_bzero(peers, sizeof(peers));
	return result;
}

// ---- records of an earlier ledger: no routes are known yet, so next hops are not prepared ----

static int restore_allocation(struct worker *worker, struct ledger_record *record, uint64_t now)
{
	struct api_allocation_install *install = &record->allocation;
	install->worker = worker->id;
	install->lifetime_ms = record->left_ms;
	if (!(record->flags & LEDGER_IPV4))
		install->relayed[0] = (struct net_endpoint){0};
	if (!(record->flags & LEDGER_IPV6))
		install->relayed[1] = (struct net_endpoint){0};
	const int slot = add_allocation(worker, install, false, now);
	if (slot >= 0 && way_is_front(install->server.reserved) && record->left_ms > UNNAMED_MS)
		allocation_set_deadline(worker->mappings, (uint32_t)slot,
			deadline_of(worker->mappings, now, UNNAMED_MS));
	return slot < 0 ? slot : 0;
}

static int restore_permission(
	struct mappings *m, uint32_t slot, const struct ledger_record *record, uint64_t now)
{
	const struct net_address *peer = &record->peer.address;
	const uint32_t deadline = deadline_of(m, now, record->left_ms);
	uint32_t index;
	if (!peer_relayable(&m->allocations[slot], peer) ||
		permission_of(m, slot, peer) != MAPPINGS_NONE)
		return -EINVAL;
	const int result = permission_add(m, slot, peer, record->flags, deadline, &index);
	if (result < 0)
		return result;
	record_permission(m, index, record->left_ms);
	return 0;
}

static int restore_channel(const struct worker *worker, uint32_t slot,
	const struct ledger_record *record, uint64_t now)
{
	const struct mappings *m = worker->mappings;
	const struct net_endpoint peer = {
		.address = record->peer.address, .port = record->peer.port};
	const uint16_t channel = record->peer.channel;
	uint32_t index;
	if (!channel_valid(worker, &m->allocations[slot], &peer, channel) ||
		session_of_channel(m, &m->allocations[slot], channel) != MAPPINGS_NONE ||
		session_of_peer(m, slot, &peer) != MAPPINGS_NONE)
		return -EINVAL;
	const uint32_t permission = permission_of(m, slot, &peer.address);
	const uint32_t permitted_until =
		permission != MAPPINGS_NONE ? m->permission_pool.due[permission] : ticks_of(now);
	const int result = add_channel(worker, slot, &peer, channel,
		deadline_of(m, now, record->left_ms), permitted_until, &index);
	if (result == 0)
		record_channel(m, index, record->left_ms);
	return result;
}

int install_record(
	struct worker *worker, enum ledger_pool pool, struct ledger_record *record, uint64_t now)
{
	if (pool == LEDGER_ALLOCATIONS)
		return restore_allocation(worker, record, now);
	const uint32_t slot = live(worker->mappings, record->peer.allocation_id, now);
	if (slot == MAPPINGS_NONE)
		return -ENOENT;
	record->peer.address.reserved[0] = record->flags & PEER_HOST ? API_PEER_HOST : 0;
	// If the listen addresses have changed, the control plane's decision no longer holds.
	if (peer_ours(worker, &record->peer.address) != record->flags)
		return -EINVAL;
	return pool == LEDGER_CHANNELS ? restore_channel(worker, slot, record, now)
				       : restore_permission(worker->mappings, slot, record, now);
}

bool install_keep_client(struct worker *worker, const struct client_key *client, uint64_t now)
{
	struct mappings *m = worker->mappings;
	const uint32_t slot = mappings_find_client(m, client_key_hash(m, client), client);
	struct ledger_record record;
	const bool lives = slot != MAPPINGS_NONE &&
			   !ticks_passed(m->allocations[slot].deadline, ticks_of(now)) &&
			   ledger_read(&m->ledger, LEDGER_ALLOCATIONS, slot, &record) == 0;
	if (lives)
		allocation_set_deadline(m, slot, deadline_of(m, now, record.left_ms));
	explicit_bzero(&record, sizeof(record));
	return lives;
}

// ---- ends ----

static void end_and_tell(struct worker *worker, uint32_t slot)
{
	uint64_t id = worker->mappings->allocations[slot].id;
	allocation_end(worker, slot);
	worker_expired(worker, id);
}

enum { ALL = -1 };

// front: only its clients; ALL.
static bool end_some(struct worker *worker, uint32_t *position, int front)
{
	const struct mappings *m = worker->mappings;
	const struct mappings_pool *pool = &m->allocation_pool;
	unsigned ended = 0;
	for (unsigned seen = 0; *position < pool->size && seen < END_SCAN && ended < END_MAX;
		seen++, (*position)++) {
		if (pool->due[*position] == 0)
			continue;
		const unsigned way = server_way(m->allocations[*position].server);
		if (front != ALL && (!way_is_front(way) || way_front(way) != (unsigned)front))
			continue;
		end_and_tell(worker, *position);
		ended++;
	}
	return *position == pool->size;
}

bool install_end_some(struct worker *worker, uint32_t *position)
{
	return end_some(worker, position, ALL);
}

bool install_end_front(struct worker *worker, unsigned front, uint32_t *position)
{
	return end_some(worker, position, (int)front);
}

void install_end_client(struct worker *worker, const struct client_key *client)
{
	const struct mappings *m = worker->mappings;
	uint32_t slot = mappings_find_client(m, client_key_hash(m, client), client);
	if (slot != MAPPINGS_NONE)
		end_and_tell(worker, slot);
}
