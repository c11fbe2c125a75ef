// SPDX-License-Identifier: BSD-3-Clause
// See receiver.h. Until the stamp is read again, any value may be torn. So each index is checked,
// and each walk is bounded.
#include "dataplane/table/receiver.h"

// Sets *out to the peer's live channel, or to nullptr. Returns false if the chain is too long to
// tell.
static bool find_channel(const struct mappings *m, const struct allocation *a,
	const struct peer_key *from, uint32_t tick, const struct session **out)
{
	uint32_t i = __atomic_load_n(&a->first_session, __ATOMIC_RELAXED);
	*out = nullptr;
	for (unsigned n = 0; n < MAPPINGS_PEERS_USUAL && i < m->session_pool.size; n++) {
		if (session_matches_peer(m->sessions, i, from)) {
			if (!ticks_passed(m->sessions[i].deadline, tick))
				*out = &m->sessions[i];
			return true;
		}
		i = __atomic_load_n(&m->session_chains[i].next, __ATOMIC_RELAXED);
	}
	return i >= m->session_pool.size;
}

// Returns the permission's deadline, or `tick` if the walk finds none.
static uint32_t permitted_until(const struct mappings *m, const struct allocation *a,
	const struct permission_key *key, uint32_t tick)
{
	uint32_t i = __atomic_load_n(&a->first_permission, __ATOMIC_RELAXED);
	for (unsigned n = 0; n < MAPPINGS_PEERS_USUAL && i < m->permission_pool.size; n++) {
		if (permission_matches(m->permissions, i, key))
			return m->permission_pool.due[i];
		i = __atomic_load_n(&m->permissions[i].next, __ATOMIC_RELAXED);
	}
	return tick;
}

bool receiver_find(const struct relay_ports *ports, const struct peer_key *from, unsigned family,
	uint32_t tick, struct receiver *out)
{
	const unsigned listen = (unsigned)(from->words[2] >> 32);
	const uint16_t port = (uint16_t)(from->words[2] >> 16);
	struct relay_port_owner owner;
	if (!relay_ports_contains(ports, listen, port) ||
		!relay_ports_find(ports, listen, port, &owner))
		return false;
	const struct mappings *m = ports->mappings[owner.worker];
	const struct allocation *a = &m->allocations[owner.slot];
	const _Atomic uint32_t *stamp = &m->meters->allocations[owner.slot].stamp;
	const uint32_t before = atomic_load_explicit(stamp, memory_order_acquire);
	*out = (struct receiver){
		.client_port = a->client_port,
		.client_family = a->client_family,
		.server = a->server,
		.hop = a->to_client,
		.hop_epoch = a->hop_epoch,
		.slot = owner.slot,
		.stamp = before,
		.meters = m->meters,
	};
	memcpy(out->client, a->client, sizeof(out->client));
	const struct session *s;
	if (!find_channel(m, a, from, tick, &s))
		return false;
	if (s != NULL) {
		out->channel = s->channel;
		out->hop = s->to_client;
		out->hop_epoch = s->hop_epoch;
		out->deadline = ticks_earlier(s->deadline, s->permission_deadline);
	} else {
		struct permission_key key;
		permission_key_of_words(
			&key, from->words, family, mappings_handle(owner.slot, owner.generation));
		out->deadline = ticks_earlier(a->deadline, permitted_until(m, a, &key, tick));
	}
	const bool is_same = a->generation == owner.generation;
	atomic_thread_fence(memory_order_acquire);
	return before != 0 && atomic_load_explicit(stamp, memory_order_relaxed) == before &&
	       is_same && !ticks_passed(out->deadline, tick);
}
