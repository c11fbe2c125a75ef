// SPDX-License-Identifier: BSD-3-Clause
// What other relays learn of this one, and what it learns of them when they prove themselves. A
// relay is public once another one has dialled it from a place to which it has sent nothing itself:
// a NAT would not have let that in. It stays public for a day after that. In a small mesh all
// relays keep their trunks, and no such dial comes again. So the day begins anew while no relay is
// missing.
#include "controlplane/mesh/private.h"

#include "lib/net/special_ranges.h"

#include <assert.h>
#include <sodium.h>
#include <string.h>

enum {
	LIFE_HOURS = 48,
	RENEWED_MS = 24 * 3600000, // the record, before its life is over
	PUBLIC_MS = 24 * 3600000,
	MISSING_MS = 3600000, // longer than trunks keep their keys, and than clocks may differ
	COUNTED_MS = 60000,   // between two searches for a missing relay
	CLONE_RENEWED_MS = 10 * 60000, // after a record of a relay that has our key
	CLONE_SHOWN_MS = 3 * CLONE_RENEWED_MS,
};

static_assert((int)MESH_SELF_CHANGE_MS > (int)MESH_BOOK_OF_KEY_MS, "no faster than others take it");

bool mesh_self_is_public(const struct mesh_core *core)
{
	return core->self.reached_ms != 0 && core->self.reached_ms + PUBLIC_MS > core->now_ms;
}

// Tells whether a relay runs, but has not reached this one for long: it has signed its record well
// after our last direct handshake. A relay that is switched off signs none.
static bool is_missing(const void *context, const struct mesh_entry *entry)
{
	return !entry->own && (entry->families == 0 || entry->families & mesh_families(context)) &&
	       entry->made_ms > entry->direct_ms + MISSING_MS;
}

static void stay_public(struct mesh_core *core)
{
	if (!mesh_self_is_public(core) || core->now_ms < core->self.counted_ms + COUNTED_MS)
		return;
	core->self.counted_ms = core->now_ms;
	const struct mesh_entry *own =
		mesh_book_find(core->book, core->key.public_key, TRUNK_ID_SIZE);
	if (own && own->families != 0 && !mesh_book_draw(core->book, is_missing, core))
		core->self.reached_ms = core->now_ms;
}

// Behind a NAT whose outside is not configured, any public address may be ours.
static bool may_be_here(const struct config *config, const struct net_address *address)
{
	for (unsigned i = 0; i < config->address.listen_count; i++) {
		const struct net_address *listen = &config->address.listen[i];
		const struct net_address *external = &config->address.external[i];
		if (net_address_equal(address, listen) || net_address_equal(address, external) ||
			(external->family == NET_UNSPECIFIED &&
				special_range_denied(listen, NULL) &&
				!special_range_denied(address, NULL)))
			return true;
	}
	return false;
}

// All relays may have been given the same list, so a line may be about this one.
static bool names_clone(
	const struct mesh_core *core, const struct config_peer *list, unsigned count)
{
	for (unsigned i = 0; i < count; i++) {
		bool here = list[i].address_count == 0;
		for (unsigned k = 0; k < list[i].address_count; k++)
			here |= may_be_here(core->config, &list[i].addresses[k].address);
		if (!here && memcmp(list[i].key, core->key.public_key, sizeof(list[i].key)) == 0)
			return true;
	}
	return false;
}

bool mesh_self_has_clone(const struct mesh_core *core)
{
	const struct config *config = core->config;
	if (!config)
		return false;
	return (core->book->clone_ms != 0 &&
		       core->book->wall_ms < core->book->clone_ms + CLONE_SHOWN_MS) ||
	       mesh_clones_is_told(core) ||
	       names_clone(core, config->federation.peers, config->federation.peer_count) ||
	       names_clone(core, config->federation.seeds, config->federation.seed_count);
}

void mesh_self_reconfigure(struct mesh_core *core)
{
	record_signer_make(&core->self.signer, core->key.secret);
	core->self.stale = true;
}

static uint8_t flags_of(const struct mesh_core *core)
{
	const struct config *config = core->config;
	const uint8_t is_public = RECORD_PUBLIC | (config->federation.anchor ? RECORD_ANCHOR : 0);
	return (uint8_t)((mesh_self_is_public(core) ? is_public : 0) | RECORD_FORWARDING |
			 (config->registration.enabled ? RECORD_REGISTERS : 0) |
			 (config->onion.circuits > 0 ? RECORD_CIRCUITS : 0) |
			 (sodium_is_zero(core->self.boxes, RECORD_BOXES_SIZE) ? 0 : RECORD_BOXES) |
			 (config->federation.mode == CONFIG_FEDERATION_CLOSED ? RECORD_CLOSED : 0));
}

// Where others find us: behind a 1:1 NAT, its outside.
static void take_addresses(const struct config *config, struct record *record)
{
	for (unsigned i = 0;
		i < config->address.listen_count && record->address_count < RECORD_ADDRESSES_MAX;
		i++) {
		const struct net_address *external = &config->address.external[i];
		const struct net_address *address =
			external->family != NET_UNSPECIFIED ? external : &config->address.listen[i];
		if (config_is_native(config, i) && (config->federation.private_addresses ||
							   !special_range_denied(address, NULL)))
			record->addresses[record->address_count++] = (struct net_endpoint){
				.address = *address, .port = config->address.port};
	}
}

// before: of the last record, whose key and signature are taken; NULL: it is signed anew.
static void build(const struct mesh_core *core, uint64_t made_ms, const struct record *before,
	struct mesh_told *out)
{
	const struct config *config = core->config;
	struct record record = {
		.flags = flags_of(core),
		.made_ms = made_ms,
		.life = LIFE_HOURS,
		.box_day = core->self.box_day,
		.boxes = core->self.boxes,
		.operator_id = record_operator(config->federation.operator_word),
		.name = (const uint8_t *)config->node.name,
		.name_size = (uint8_t)strlen(config->node.name),
		.region = (const uint8_t *)config->node.region,
		.region_size = (uint8_t)strlen(config->node.region),
	};
	take_addresses(config, &record);
	record.anchor_count = (uint8_t)core->anchors.told_count;
	for (unsigned i = 0; i < core->anchors.told_count; i++)
		record.anchors[i] = core->anchors.told[i];
	if (before) {
		record.key = before->key;
		record.signature = before->signature;
	}
	out->size = (uint16_t)record_build(
		out->bytes, sizeof(out->bytes), &record, before ? NULL : &core->self.signer);
}

void mesh_self_recall(struct mesh_core *core, const uint8_t *bytes, size_t size)
{
	struct mesh_self *self = &core->self;
	struct mesh_judge judge = core->gossip.judge;
	struct mesh_entry *entry;
	struct record record;
	judge.own = judge.private_addresses = true;
	if (record_parse(bytes, size, &record) != 0 || record.made_ms > core->book->wall_ms ||
		mesh_book_take(core->book, bytes, size, &judge, &entry) != MESH_TAKEN)
		return;
	memcpy(self->record.bytes, bytes, size);
	self->record.size = (uint16_t)size;
	self->made_ms = record.made_ms;
	self->flags = record.flags;
	self->box_day = record.box_day;
	memcpy(self->boxes, record.boxes, sizeof(self->boxes));
	if (record.flags & RECORD_PUBLIC)
		self->reached_ms = core->now_ms;
	else
		self->unsure_ms = core->now_ms + MESH_UNASKED_MS;
	mesh_anchors_recall(core, &record);
}

// Made at the same time, it would be the same bytes. Nothing is signed: while no further change is
// allowed, each tick comes here.
static bool has_changed(const struct mesh_core *core)
{
	struct record before;
	struct mesh_told again;
	if (record_parse(core->self.record.bytes, core->self.record.size, &before) != 0 ||
		memcmp(before.key, core->self.signer.key, RECORD_KEY_SIZE) != 0)
		return true;
	build(core, core->self.made_ms, &before, &again);
	return again.size != core->self.record.size ||
	       memcmp(again.bytes, core->self.record.bytes, again.size) != 0;
}

// Our clock was set back since the record was made. Others refuse it.
static bool is_of_future(const struct mesh_core *core)
{
	return core->self.made_ms > core->book->wall_ms + MESH_BOOK_EARLY_MS;
}

static void publish(struct mesh_core *core)
{
	struct mesh_self *self = &core->self;
	struct mesh_judge judge = core->gossip.judge;
	struct mesh_entry *entry;
	const uint64_t next_ms = (self->made_ms / 1000 + 1) * 1000;
	// HAVE tells records of one relay apart by their seconds.
	self->made_ms =
		core->book->wall_ms > next_ms || is_of_future(core) ? core->book->wall_ms : next_ms;
	build(core, self->made_ms, NULL, &self->record);
	judge.own = judge.private_addresses = true;
	if (mesh_book_take(core->book, self->record.bytes, self->record.size, &judge, &entry) ==
		MESH_TAKEN)
		mesh_gossip_tell(&core->gossip, entry, NULL);
}

// Tomorrow's key is told within today: at a time of the day that each relay has for itself, so that
// not all records change at midnight.
static bool is_box_time(const struct mesh_core *core, uint16_t day)
{
	const uint32_t minute = (uint32_t)(core->book->wall_ms / 60000);
	const unsigned own = core->key.public_key[0] * 4u + 60;
	return day != (uint16_t)(minute / 1440) && minute % 1440 >= own;
}

// Takes over the keys for boxes that the record is to tell, if they are others.
static void look_at_boxes(struct mesh_core *core)
{
	struct mesh_self *self = &core->self;
	uint8_t keys[RECORD_BOXES_SIZE] = {0};
	uint16_t day = self->box_day;
	if (is_box_time(core, day))
		day = (uint16_t)(core->book->wall_ms / 86400000);
	if (!core->output.box_keys || !core->output.box_keys(core->output.context, &day, keys)) {
		memset(keys, 0, sizeof(keys));
		day = 0;
	}
	if (day == self->box_day && memcmp(keys, self->boxes, sizeof(keys)) == 0)
		return;
	self->box_day = day;
	memcpy(self->boxes, keys, sizeof(keys));
	self->stale = self->has_new_boxes = true;
}

// Starts a handshake with each peer, because only handshakes carry the record of a closed relay.
// A relay with one peer passes no boxes on, and needs none.
static void renew_trunks(struct mesh_core *core)
{
	for (unsigned i = 0; i < core->relay_count; i++)
		core->relays[i]->renew_ms = core->now_ms;
}

void mesh_self_tick(struct mesh_core *core)
{
	struct mesh_self *self = &core->self;
	look_at_boxes(core);
	stay_public(core);
	const uint8_t flags = flags_of(core);
	// If a copy of this relay has told where it is, others look for us there until they have a
	// later record.
	bool old = self->made_ms + RENEWED_MS <= core->book->wall_ms || is_of_future(core) ||
		   self->superseded ||
		   (core->book->clone_ms > self->made_ms &&
			   core->book->clone_ms + CLONE_RENEWED_MS <= core->book->wall_ms);
	// The address of a host name changes without a reload.
	self->stale |=
		memcmp(self->external, core->config->address.external, sizeof(self->external)) != 0;
	memcpy(self->external, core->config->address.external, sizeof(self->external));
	if (!old && !self->stale && self->flags == flags)
		return;
	// Others take no more than that from one key.
	if (old || has_changed(core)) {
		if (!token_bucket_take_one(&self->changes, core->now_ms,
			    MESH_SELF_CHANGE_MS * 1000ull, MESH_BOOK_OF_KEY))
			return;
		publish(core);
		if (self->has_new_boxes && flags & RECORD_CLOSED && core->relay_count > 1)
			renew_trunks(core);
	}
	self->flags = flags;
	self->stale = self->has_new_boxes = self->superseded = false;
}

// ---- others ----

static uint32_t *spoken_place(struct mesh_core *core, const struct net_address *address)
{
	uint64_t hash;
	crypto_shorthash(
		(uint8_t *)&hash, address->bytes, sizeof(address->bytes), core->book->hash_key);
	return &core->self.spoken[hash % MESH_SPOKEN];
}

void mesh_self_spoke(struct mesh_core *core, const struct net_address *to)
{
	*spoken_place(core, to) = (uint32_t)(core->now_ms / 1000) + 1;
}

void mesh_self_parts(struct mesh_core *core, const struct mesh_relay *relay)
{
	if (relay->place.remote.address.family != NET_TRUNK)
		mesh_self_spoke(core, &relay->place.remote.address);
	if (relay->heard_at.address.family != NET_TRUNK)
		mesh_self_spoke(core, &relay->heard_at.address);
	// The dataplane may have moved the trunk there, and not have been asked since.
	for (unsigned i = 0; i < relay->meeting.count; i++)
		mesh_self_spoke(core, &relay->meeting.places[i].address);
}

// Whether we may have sent to that place lately, so that a NAT of ours would be open for it.
static bool was_asked(
	struct mesh_core *core, const struct mesh_relay *relay, const struct net_address *at)
{
	const uint32_t spoken_s = *spoken_place(core, at);
	return relay->live || core->now_ms < core->self.unsure_ms ||
	       (spoken_s != 0 && spoken_s * 1000ull + MESH_UNASKED_MS > core->now_ms);
}

// Whether a record names the place where its key has answered: the address, or the anchor by way of
// which it came.
static bool names_place(const struct mesh_core *core, const uint8_t *bytes, size_t size,
	const struct net_endpoint *at)
{
	struct record record;
	if (record_parse(bytes, size, &record) != 0)
		return false;
	if (mesh_is_among(record.addresses, record.address_count, &at->address))
		return true;
	const struct mesh_relay *by = mesh_transit_by(core, at);
	for (unsigned i = 0; by && i < record.anchor_count; i++)
		if (memcmp(record.anchors[i], by->id, TRUNK_ID_SIZE) == 0)
			return true;
	return false;
}

void mesh_self_met(struct mesh_core *core, struct mesh_relay *relay,
	const struct mesh_handshake *handshake, const struct net_endpoint *at)
{
	const struct mesh_told *told = &handshake->record;
	struct mesh_judge judge = core->gossip.judge;
	struct mesh_entry *entry = mesh_book_find(core->book, relay->id, sizeof(relay->id));

	relay->met = true;
	mesh_clones_met(core, relay, handshake, at);
	relay->wall_offset_ms = handshake->remote.time - core->now_ms;
	if (!handshake->initiator && at->address.family != NET_TRUNK &&
		!was_asked(core, relay, &at->address))
		core->self.reached_ms = core->now_ms;
	judge.proven = relay->id;
	judge.stays = names_place(core, told->bytes, told->size, at);
	if (told->size > 0 &&
		mesh_book_take(core->book, told->bytes, told->size, &judge, &entry) == MESH_TAKEN)
		mesh_gossip_tell(&core->gossip, entry, relay->link);
	mesh_know(core, relay);
	entry = mesh_book_find(core->book, relay->id, sizeof(relay->id));
	if (entry && at->address.family != NET_TRUNK)
		entry->direct_ms = core->book->wall_ms;
	if (entry && names_place(core, entry->record, entry->size, at))
		mesh_book_proved(core->book, entry);
}
