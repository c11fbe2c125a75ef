// SPDX-License-Identifier: BSD-3-Clause
// See answering.h.
#include "controlplane/mesh/answering.h"

#include <stdlib.h>
#include <string.h>

bool mesh_same_prefix(const struct net_address *a, const struct net_address *b)
{
	return a->family == b->family &&
	       memcmp(a->bytes, b->bytes, a->family == NET_IPV4 ? 3 : 6) == 0;
}

struct mesh_slot *mesh_answering_find(
	struct mesh_answering *answering, const uint8_t *session, const struct net_endpoint *remote)
{
	for (unsigned i = 0; i < answering->count; i++) {
		struct mesh_slot *slot = answering->slots[i];
		if (memcmp(slot->handshake.session, session, TRUNK_SESSION_SIZE) == 0 &&
			net_endpoint_equal(&slot->remote, remote))
			return slot;
	}
	return NULL;
}

// Takes a token for a handshake. Strangers get half of the rate. A refusal costs no token.
static bool begin_one(struct mesh_answering *answering, bool known, uint64_t now_ms)
{
	const unsigned all = MESH_BEGUN_SECOND, half = all / 2;
	struct token_bucket strangers = answering->begun_strangers;
	if ((!known && !token_bucket_take_one(&strangers, now_ms, 1000000 / half, half)) ||
		!token_bucket_take_one(&answering->begun, now_ms, 1000000 / all, all))
		return false;
	answering->begun_strangers = strangers;
	return true;
}

static bool has_room(
	const struct mesh_answering *answering, const struct net_endpoint *remote, bool known)
{
	unsigned alike = 0;
	for (unsigned i = 0; i < answering->count; i++)
		alike += mesh_same_prefix(&answering->slots[i]->remote.address, &remote->address);
	return answering->count < MESH_SLOTS_MAX && alike < MESH_SLOTS_PREFIX &&
	       (known || answering->strangers < MESH_SLOTS_MAX / 2);
}

struct mesh_slot *mesh_answering_take(struct mesh_answering *answering,
	const struct net_endpoint *remote, const struct net_endpoint *server, bool known,
	uint64_t now_ms)
{
	if (!has_room(answering, remote, known) || !begin_one(answering, known, now_ms))
		return NULL;
	struct mesh_slot *slot = calloc(1, sizeof(*slot));
	if (slot == NULL)
		return NULL;
	slot->remote = *remote;
	slot->server = *server;
	slot->until_ms = now_ms + MESH_SLOT_MS;
	slot->known = known;
	answering->strangers += !known;
	answering->slots[answering->count++] = slot;
	return slot;
}

void mesh_answering_drop(struct mesh_answering *answering, struct mesh_slot *slot)
{
	unsigned i = 0;
	while (answering->slots[i] != slot)
		i++;
	answering->slots[i] = answering->slots[--answering->count];
	answering->strangers -= !slot->known;
	mesh_handshake_wipe(&slot->handshake);
	free(slot);
}

void mesh_answering_tick(struct mesh_answering *answering, uint64_t now_ms)
{
	for (unsigned i = answering->count; i-- > 0;)
		if (answering->slots[i]->until_ms <= now_ms)
			mesh_answering_drop(answering, answering->slots[i]);
}
