// SPDX-License-Identifier: BSD-3-Clause
// A trunk from proven keys to its end: installed in the dataplane, heard of, renewed, ended. And
// the answering side of handshakes, which decides who may have one.
#include "controlplane/mesh/private.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

// ---- installing ----

static uint32_t request_set(struct mesh_core *core, const struct api_trunk_name *trunk,
	const struct mesh_handshake *handshake, const struct mesh_place *place,
	uint32_t lifetime_ms, unsigned flags)
{
	struct mesh_keys keys;
	mesh_handshake_keys(handshake, &keys);
	struct api_trunk_set set = {
		.slot = trunk ? trunk->slot : API_TRUNK_NEW,
		.generation = trunk ? trunk->generation : 0,
		.sequence_spaces = handshake->remote.sequence_spaces,
		.instance = handshake->remote.instance,
		.remote = place->remote,
		.server = place->server,
		.receive_index = handshake->own.index,
		.send_index = handshake->remote.index,
		.lifetime_ms = lifetime_ms,
		.room = keys.room,
		.flags = (uint16_t)(flags | (handshake->initiator ? API_TRUNK_WAIT : 0)),
	};
	memcpy(set.relay_id, keys.remote, sizeof(set.relay_id));
	memcpy(set.receive_key, keys.receive, sizeof(set.receive_key));
	memcpy(set.send_key, keys.send, sizeof(set.send_key));
	uint32_t id = core->output.install(core->output.context, API_TRUNK_SET, &set, sizeof(set));
	sodium_memzero(&keys, sizeof(keys));
	sodium_memzero(&set, sizeof(set));
	return id;
}

// A NAT lets through only what comes from the port that it knows. A relay that is found at its
// configured address has none in the way.
static unsigned flags_of(const struct mesh_relay *relay, const struct mesh_place *place)
{
	unsigned flags = (relay->peer ? API_TRUNK_PEER : 0) | (relay->ours ? API_TRUNK_OURS : 0);
	for (unsigned i = 0; i < relay->address_count; i++)
		if (net_endpoint_equal(&relay->addresses[i], &place->remote))
			return flags;
	for (unsigned i = 0; i < relay->known_count; i++)
		if (net_endpoint_equal(&relay->known[i], &place->remote))
			return flags;
	return flags | API_TRUNK_ONE_PORT;
}

bool mesh_install(struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct mesh_place *place)
{
	if (handshake->carried && mesh_is_blocked(core, relay))
		return false;
	relay->set_id = request_set(core, relay->live ? &relay->trunk : NULL, handshake, place,
		MESH_KEYS_MS, flags_of(relay, place));
	relay->set_index = handshake->own.index;
	relay->set_began = handshake->initiator;
	relay->set_place = *place;
	return relay->set_id != 0;
}

// `trunk` of a control message, and the message behind it.
static void send_control(struct mesh_core *core, const struct api_trunk_name *trunk,
	size_t (*build)(uint8_t *out, size_t room, const uint8_t *transaction, uint64_t value),
	uint64_t value)
{
	uint8_t message[TRUNK_PING_SIZE], transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	mesh_say(core, trunk, NULL, message, build(message, sizeof(message), transaction, value));
}

static size_t build_ping(uint8_t *out, size_t room, const uint8_t *transaction, uint64_t value)
{
	return trunk_ping_build(
		out, room, &(struct trunk_ping){.transaction = transaction, .time = value});
}

static size_t build_bye(uint8_t *out, size_t room, const uint8_t *transaction, uint64_t value)
{
	return trunk_bye_build(out, room,
		&(struct trunk_bye){.transaction = transaction, .reason = (uint8_t)value});
}

// The keys work now. The answering relay speaks first.
void mesh_installed(struct mesh_core *core, struct mesh_relay *relay, int result,
	const struct api_trunk_name *name)
{
	relay->set_id = 0;
	if (result < 0) {
		mesh_count(core, MESH_COUNTER_installs_failed);
		if (result == -ENOENT)
			relay->live = relay->heard = false; // API_TRUNK_ENDED is on its way
		if (result == -EEXIST)
			core->listed = false; // a trunk that we do not know of
		if (relay->set_began && relay->dial)
			mesh_dial_failed(core, relay, MESH_NO_ANSWER);
		return; // who began repeats message 3
	}
	relay->trunk = *name;
	relay->live = true;
	relay->began = relay->set_began;
	relay->receive_index = relay->set_index;
	relay->place = relay->set_place;
	const bool carried = relay->place.remote.address.family == NET_TRUNK;
	if (carried && !relay->carried)
		mesh_transit_lost(core, relay); // only a trunk that goes straight leads further
	relay->carried = carried;
	relay->renew_ms = core->now_ms + (relay->began ? MESH_RENEW_MS : MESH_RENEW_LATE_MS);
	if (relay->began && relay->dial) {
		mesh_dial_installed(core, relay);
	} else if (!relay->began) {
		// It has proven itself. If it is gone again, PINGs will tell.
		mesh_heard(core, relay);
		send_control(core, &relay->trunk, build_ping, core->now_ms);
	}
}

// ---- the end ----

void mesh_end_trunk(struct mesh_core *core, const struct api_trunk_name *trunk, unsigned reason)
{
	if (reason)
		send_control(core, trunk, build_bye, reason);
	core->output.install(core->output.context, API_TRUNK_END, trunk, sizeof(*trunk));
}

void mesh_dismiss(struct mesh_core *core, struct mesh_relay *relay, unsigned reason)
{
	if (relay->live)
		mesh_end_trunk(core, &relay->trunk, reason);
	mesh_self_parts(core, relay);
	mesh_transit_lost(core, relay);
	mesh_unreserve(core, relay);
	mesh_remove(core, relay);
}

static void went_down(struct mesh_core *core, struct mesh_relay *relay)
{
	if (relay->heard)
		relay->since_ms = core->now_ms;
	mesh_self_parts(core, relay);
	mesh_transit_lost(core, relay);
	mesh_unreserve(core, relay);
	relay->live = relay->heard = relay->carried = false;
	relay->meeting = (struct mesh_meeting){0};
	if (!relay->peer)
		mesh_remove(core, relay);
}

void mesh_ended(struct mesh_core *core, struct mesh_relay *relay)
{
	mesh_count(core, MESH_COUNTER_trunks_ended);
	mesh_book_set_silent(core->book, relay->id, true);
	relay->trouble = MESH_NO_ANSWER;
	relay->rest_ms = core->now_ms; // dialled at once
	went_down(core, relay);
}

void mesh_silent(struct mesh_core *core, struct mesh_relay *relay)
{
	relay->renew_ms = relay->rest_ms = core->now_ms;
	relay->meeting.tries =
		0; // by another way, or to a relay that has begun anew, one may succeed
	mesh_relay_tick(core, relay);
}

void mesh_heard(struct mesh_core *core, struct mesh_relay *relay)
{
	mesh_count(core, relay->heard ? MESH_COUNTER_renewed : MESH_COUNTER_proven);
	if (!relay->heard)
		relay->since_ms = core->now_ms;
	relay->heard = true;
	relay->failures = 0;
	relay->trouble = MESH_FINE;
	relay->bye = 0;
	mesh_book_set_silent(core->book, relay->id, false);
	if (relay->dial && relay->dial->installed)
		mesh_dial_end(core, relay);
	mesh_neighbours_link(core, relay);
	mesh_held_send(core, relay);
	mesh_meeting_begin(core, relay);
	mesh_transit_heard(core, relay);
	mesh_clones_tell(core, relay);
}

void mesh_control(
	struct mesh_core *core, struct mesh_relay *relay, const uint8_t *message, size_t size)
{
	struct trunk_bye bye;
	if (relay->link && mesh_gossip_receive(&core->gossip, relay->link, message, size))
		return;
	if (mesh_clones_take(core, relay, message, size))
		return;
	if (trunk_bye_parse(message, size, &bye) != 0) {
		mesh_count(core, MESH_COUNTER_unexpected);
		return;
	}
	mesh_count(core, MESH_COUNTER_byes_received);
	relay->bye = bye.reason;
	mesh_end_trunk(core, &relay->trunk, 0);
	relay->live = false;
	if (bye.reason != TRUNK_BYE_IDLE)
		mesh_dial_failed(core, relay, MESH_SENT_BYE);
	went_down(core, relay);
}

// ---- answering ----

static struct mesh_place place_of(const struct mesh_slot *slot)
{
	struct mesh_place place = {.remote = slot->remote, .server = slot->server};
	memcpy(place.relay, slot->sender, sizeof(place.relay));
	return place;
}

// Tells who may not have a trunk why: it gets one for as long as that takes.
static void say_farewell(struct mesh_core *core, struct mesh_slot *slot, unsigned reason)
{
	const struct mesh_place place = place_of(slot);
	unsigned i = 0;
	mesh_count(core, MESH_COUNTER_not_admitted);
	if (reason == TRUNK_BYE_FULL)
		mesh_count(core, MESH_COUNTER_trunks_full);
	slot->settled = true;
	while (i < MESH_FAREWELLS_MAX && core->farewells[i].id != 0)
		i++;
	if (i == MESH_FAREWELLS_MAX)
		return;
	core->farewells[i].id =
		request_set(core, NULL, &slot->handshake, &place, MESH_FAREWELL_MS, 0);
	core->farewells[i].reason = (uint8_t)reason;
}

// Both have dialled each other: the trunk that the smaller key began stays. Ours stays for certain
// once the other has answered it.
static bool ours_stays(const struct mesh_core *core, const struct mesh_relay *relay)
{
	return relay->dial && relay->dial->handshake.sending == 3 &&
	       memcmp(core->key.public_key, relay->key, sizeof(relay->key)) < 0;
}

static void take_proven(struct mesh_core *core, struct mesh_slot *slot)
{
	const uint8_t *key = slot->handshake.noise.remote_static;
	const struct mesh_place place = place_of(slot);
	unsigned reason = mesh_admission(core, key, &slot->remote);
	struct mesh_relay *relay = mesh_find(core, key);

	if (relay && relay->live && relay->receive_index == slot->handshake.own.index) {
		send_control(core, &relay->trunk, build_ping, core->now_ms); // the last was lost
		return;
	}
	if (slot->handshake.carried && memcmp(slot->sender, key, sizeof(slot->sender)) != 0)
		slot->settled = true; // who says that it is another one gets no answer
	if (slot->settled)
		return;
	if (reason) {
		say_farewell(core, slot, reason);
		return;
	}
	relay = mesh_add(core, key);
	if (!relay || relay->set_id != 0)
		return; // it repeats message 3
	memcpy(relay->key, key, sizeof(relay->key));
	mesh_self_met(core, relay, &slot->handshake, &slot->remote);
	if (ours_stays(core, relay)) {
		slot->settled = true;
		return;
	}
	mesh_dial_end(core, relay);
	slot->settled = mesh_install(core, relay, &slot->handshake, &place);
}

// sender: by way of another relay.
static struct mesh_slot *begin_slot(struct mesh_core *core, const struct api_trunk_punt *punt,
	const struct trunk_part *part, const uint8_t *sender)
{
	struct mesh_slot *slot = NULL;
	if (!sender || token_bucket_take_one(&core->transit.handshakes, core->now_ms,
			       1000000 / MESH_CARRIED_SECOND, MESH_CARRIED_SECOND))
		slot = mesh_answering_take(&core->answering, &punt->remote, &punt->server,
			mesh_is_peer_address(core, &punt->remote.address), core->now_ms);
	if (!slot) {
		mesh_count(core, MESH_COUNTER_slots_full);
		return NULL;
	}
	const struct trunk_terms terms = mesh_terms(core);
	mesh_handshake_await(&slot->handshake, &core->key, part->session, &terms);
	if (core->self.record.size ==
		0) // no tick has made it yet, and a closed relay has no gossip
		mesh_self_tick(core);
	slot->handshake.own_record = &core->self.record;
	slot->handshake.carried = sender != NULL;
	if (sender)
		memcpy(slot->sender, sender, sizeof(slot->sender));
	return slot;
}

void mesh_answer_part(struct mesh_core *core, const struct api_trunk_punt *punt,
	const struct trunk_part *part, const uint8_t *sender)
{
	struct mesh_place place;
	struct mesh_slot *slot =
		mesh_answering_find(&core->answering, part->session, &punt->remote);
	if (!slot && part->message == 1)
		slot = begin_slot(core, punt, part, sender);
	else if (!slot)
		mesh_count(core, MESH_COUNTER_unexpected);
	if (!slot)
		return;
	uint8_t forged = slot->handshake.forged;
	enum mesh_progress progress = mesh_handshake_part(&slot->handshake, part);
	if (slot->handshake.forged > forged)
		mesh_count(core, MESH_COUNTER_not_opened);
	switch (progress) {
	case MESH_WAITS:
		break;
	case MESH_ANSWER:
		mesh_count(core, MESH_COUNTER_answered);
		place = place_of(slot);
		mesh_send_message(
			core, &slot->handshake, &place, punt->worker, part->answer, punt->cookie);
		break;
	case MESH_PROVEN:
		take_proven(core, slot);
		break;
	case MESH_FAILED:
		mesh_answering_drop(&core->answering, slot);
	}
}

// ---- time ----

void mesh_take_over(struct mesh_core *core, const struct api_trunk *trunk)
{
	const struct api_trunk_name name = {trunk->slot, trunk->generation, 0};
	struct mesh_relay *relay = NULL;
	// A handshake that had not ended has nobody to end it any more. One for new keys only
	// leaves the trunk with those before.
	bool unheard = trunk->flags & API_TRUNK_WAIT && trunk->pings == 0;
	if (!unheard && core->config &&
		mesh_admission(core, trunk->relay_id, NULL) != TRUNK_BYE_NOT_ADMITTED)
		relay = mesh_add(core, trunk->relay_id);
	if (!relay) {
		mesh_end_trunk(core, &name, 0);
		return;
	}
	relay->trunk = name;
	core->self.unsure_ms = core->now_ms + MESH_UNASKED_MS;
	relay->live = relay->heard = true;
	relay->carried = trunk->flags & API_TRUNK_CARRIED;
	relay->ours |= (trunk->flags & API_TRUNK_OURS) != 0;
	mesh_know(core, relay);
	mesh_neighbours_link(core, relay);
	relay->since_ms = core->now_ms - trunk->up_ms;
	relay->trouble = MESH_FINE;
	// It is not known any more which relay began these keys: one of both renews first.
	const bool first = memcmp(core->key.public_key, relay->id, TRUNK_ID_SIZE) < 0;
	const uint64_t lasts_ms = first ? MESH_RENEW_MS : MESH_RENEW_LATE_MS;
	relay->renew_ms = core->now_ms + (trunk->age_ms < lasts_ms ? lasts_ms - trunk->age_ms : 0);
}

void mesh_used(struct mesh_core *core, struct mesh_relay *relay, const struct api_trunk *trunk)
{
	if (core->now_ms < relay->wanted_ms)
		return;
	if (trunk->idle > MESH_CARRIES_MS)
		relay->unused_ms = core->now_ms + 1;
	else
		relay->wanted_ms = core->now_ms + MESH_CARRIES_MS + 1 - trunk->idle;
}

uint64_t mesh_relay_tick(struct mesh_core *core, struct mesh_relay *relay)
{
	static const uint8_t unknown[TRUNK_KEY_SIZE];
	if (relay->dial)
		return mesh_dial_tick(core, relay);
	uint64_t due = relay->rest_ms;
	if (relay->live && relay->renew_ms > due)
		due = relay->renew_ms;
	if (relay->heard && due > core->now_ms)
		return due;
	if (relay->live && (!relay->heard || memcmp(relay->key, unknown, sizeof(unknown)) == 0 ||
				   (!mesh_has_way(relay) &&
					   relay->place.remote.address.family == NET_UNSPECIFIED)))
		return UINT64_MAX; // the dataplane tells how it goes on, or the other one renews
	if (!relay->live && !mesh_has_way(relay)) {
		relay->trouble = MESH_NO_ADDRESS;
		return UINT64_MAX;
	}
	if (due > core->now_ms)
		return due;
	mesh_dial(core, relay);
	return relay->dial ? mesh_dial_tick(core, relay) : relay->rest_ms;
}
