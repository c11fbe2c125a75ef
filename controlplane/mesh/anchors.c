// SPDX-License-Identifier: BSD-3-Clause
// Reservations (reach.h). A relay that nobody can dial has two anchors, in different networks as
// far as there are such, and names them in its record. An anchor passes on what is for it.
//
// In a small mesh, a public relay may never get the proof that it is public (self.c). So if no
// record offers an anchor, a relay that answers at its own address serves until one does.
#include "controlplane/mesh/private.h"

#include <sodium.h>
#include <string.h>

// ---- ours ----

static struct mesh_anchor *find(struct mesh_core *core, const uint8_t *id)
{
	for (unsigned i = 0; i < MESH_ANCHORS; i++)
		if (core->anchors.list[i].set &&
			memcmp(core->anchors.list[i].id, id, TRUNK_ID_SIZE) == 0)
			return &core->anchors.list[i];
	return NULL;
}

bool mesh_anchors_has(const struct mesh_core *core, const uint8_t *id)
{
	return find((struct mesh_core *)(uintptr_t)core, id) != NULL;
}

static void set_reserved(struct mesh_core *core, struct mesh_anchor *anchor, bool reserved)
{
	if (anchor->reserved != reserved)
		core->anchors.changed_ms = core->now_ms;
	anchor->reserved = reserved;
}

static void give_up(struct mesh_core *core, struct mesh_anchor *anchor, uint64_t avoid_ms)
{
	struct mesh_anchors *anchors = &core->anchors;
	unsigned at = anchors->avoided_next++ % MESH_AVOIDED;
	memcpy(anchors->avoided[at].id, anchor->id, TRUNK_ID_SIZE);
	anchors->avoided[at].until_ms = core->now_ms + avoid_ms;
	set_reserved(core, anchor, false);
	anchor->set = false;
}

// How sure it is that other relays can dial a relay.
enum rank {
	RANK_NONE,
	RANK_ANSWERS, // at an address of its record, perhaps through a firewall that it has opened
	RANK_CONFIGURED, // and it is a seed, or a peer with an address
	RANK_PUBLIC,
};

static enum rank rank_of(const struct mesh_core *core, const struct mesh_entry *entry)
{
	if (!entry)
		return RANK_NONE;
	if (entry->flags & RECORD_PUBLIC)
		return entry->flags & RECORD_ANCHOR ? RANK_PUBLIC : RANK_NONE;
	const struct mesh_relay *relay = mesh_find(core, entry->id);
	if (!relay || !relay->heard || relay->carried || entry->flags & RECORD_CLOSED ||
		core->now_ms < relay->since_ms + MESH_ANCHORS_UNPROVEN_MS)
		return RANK_NONE;
	return relay->address_count > 0 ? RANK_CONFIGURED : RANK_ANSWERS;
}

struct choice {
	struct mesh_core *core;
	const struct mesh_entry *other; // the other anchor, if its network is to be another one
	uint8_t families;
	enum rank rank;
	bool may_dial; // a relay without a trunk will do
};

static bool fits(const void *context, const struct mesh_entry *entry)
{
	const struct choice *choice = context;
	const struct mesh_anchors *anchors = &choice->core->anchors;
	if (entry->own || !(entry->families & choice->families) ||
		rank_of(choice->core, entry) != choice->rank || find(choice->core, entry->id) ||
		(choice->other && choice->other->wide == entry->wide))
		return false;
	for (unsigned i = 0; i < MESH_AVOIDED; i++)
		if (choice->core->now_ms < anchors->avoided[i].until_ms &&
			memcmp(anchors->avoided[i].id, entry->id, TRUNK_ID_SIZE) == 0)
			return false;
	return true;
}

// One with a trunk that there is anyway, else one by chance.
static const struct mesh_entry *choose_one(const struct choice *choice)
{
	const struct mesh_core *core = choice->core;
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_relay *relay = core->relays[i];
		const struct mesh_entry *entry =
			relay->heard && !relay->carried
				? mesh_book_find(core->book, relay->id, TRUNK_ID_SIZE)
				: NULL;
		if (entry && fits(choice, entry))
			return entry;
	}
	return choice->may_dial ? mesh_book_draw(core->book, fits, choice) : NULL;
}

// Returns a relay of that rank for the place of `anchor`, or NULL.
static const struct mesh_entry *choose_of(
	struct mesh_core *core, const struct mesh_anchor *anchor, enum rank rank)
{
	struct choice choice = {.core = core,
		.families = mesh_families(core),
		.rank = rank,
		.may_dial = rank == RANK_PUBLIC && !anchor->set};
	for (unsigned i = 0; i < MESH_ANCHORS; i++)
		if (core->anchors.list[i].set && &core->anchors.list[i] != anchor)
			choice.other =
				mesh_book_find(core->book, core->anchors.list[i].id, TRUNK_ID_SIZE);
	const struct mesh_entry *entry = choose_one(&choice);
	if (!entry && choice.other) {
		choice.other = NULL;
		entry = choose_one(&choice);
	}
	return entry;
}

static void ask(struct mesh_core *core, const struct mesh_relay *relay, uint32_t lifetime)
{
	uint8_t message[REACH_MESSAGE_MAX], transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	const struct reach_reserve reserve = {transaction, lifetime};
	mesh_say(core, &relay->trunk, NULL, message,
		reach_reserve_build(message, sizeof(message), &reserve));
}

static void release(struct mesh_core *core, struct mesh_anchor *anchor)
{
	const struct mesh_relay *relay = anchor->set ? mesh_find(core, anchor->id) : NULL;
	if (relay && relay->heard && anchor->reserved)
		ask(core, relay, 0);
	set_reserved(core, anchor, false);
	*anchor = (struct mesh_anchor){0};
}

// Fills an empty place, or replaces its anchor by one of a higher rank that has a trunk.
static void choose(struct mesh_core *core, struct mesh_anchor *anchor)
{
	const enum rank has =
		anchor->set ? rank_of(core, mesh_book_find(core->book, anchor->id, TRUNK_ID_SIZE))
			    : RANK_NONE;
	const struct mesh_entry *entry = NULL;
	for (enum rank rank = RANK_PUBLIC; rank > has && !entry; rank--)
		entry = choose_of(core, anchor, rank);
	if (!entry)
		return;
	release(core, anchor);
	anchor->set = true;
	memcpy(anchor->id, entry->id, TRUNK_ID_SIZE);
}

static void look_after(struct mesh_core *core, struct mesh_anchor *anchor)
{
	struct mesh_relay *relay = mesh_find(core, anchor->id);
	if (relay && !relay->live && !relay->dial && relay->failures > 0) {
		give_up(core, anchor, MESH_AVOID_SILENT_MS);
		return;
	}
	// A trunk that has ended is dialled again at once.
	if (!relay)
		relay = mesh_reach(core, anchor->id, core->now_ms + MESH_TRIAL_UP_MS);
	if (!relay) {
		give_up(core, anchor, MESH_AVOID_SILENT_MS);
		return;
	}
	relay->wanted_ms = core->now_ms + MESH_KEPT_MS;
	if (!relay->heard || relay->carried)
		return;
	// An anchor that has begun a handshake may have lost its trunk, and with it the
	// reservation.
	if (memcmp(&anchor->trunk, &relay->trunk, sizeof(relay->trunk)) != 0 ||
		(!relay->began && relay->receive_index != anchor->receive_index)) {
		anchor->trunk = relay->trunk;
		anchor->receive_index = relay->receive_index;
		anchor->asked = 0;
		anchor->due_ms = core->now_ms;
	}
	if (core->now_ms < anchor->due_ms)
		return;
	if (anchor->asked == MESH_ANCHORS_TRIES) {
		give_up(core, anchor, MESH_AVOID_FULL_MS);
		return;
	}
	anchor->asked++;
	anchor->due_ms = core->now_ms + MESH_ANCHORS_EACH_MS;
	ask(core, relay, REACH_LIFETIME_MAX);
}

void mesh_anchors_reserved(struct mesh_core *core, struct mesh_relay *relay,
	const struct reach_reserved *reserved, const struct api_trunk_name *trunk)
{
	struct mesh_anchor *anchor = find(core, relay->id);
	relay->observed = reserved->observed;
	if (!anchor || anchor->asked == 0 || memcmp(&anchor->trunk, trunk, sizeof(*trunk)) != 0)
		return;
	if (reserved->lifetime == 0) {
		give_up(core, anchor, MESH_AVOID_FULL_MS);
		return;
	}
	anchor->asked = 0;
	anchor->due_ms = core->now_ms + reserved->lifetime * 500ull; // half of it
	set_reserved(core, anchor, true);
}

// Others take few changes of a record, so it waits until there is something to tell.
static void tell(struct mesh_core *core)
{
	struct mesh_anchors *anchors = &core->anchors;
	uint8_t ids[MESH_ANCHORS][TRUNK_ID_SIZE];
	unsigned count = 0;
	for (unsigned i = 0; i < MESH_ANCHORS; i++)
		if (anchors->list[i].set && anchors->list[i].reserved)
			memcpy(ids[count++], anchors->list[i].id, TRUNK_ID_SIZE);
	if ((count < MESH_ANCHORS && core->now_ms < anchors->changed_ms + MESH_ANCHORS_SETTLE_MS) ||
		(count == anchors->told_count &&
			memcmp(ids, anchors->told, count * sizeof(ids[0])) == 0))
		return;
	memcpy(anchors->told, ids, count * sizeof(ids[0]));
	anchors->told_count = count;
	core->self.stale = true;
}

static void release_all(struct mesh_core *core)
{
	for (unsigned i = 0; i < MESH_ANCHORS; i++)
		release(core, &core->anchors.list[i]);
	if (core->anchors.told_count > 0)
		core->self.stale = true;
	core->anchors.told_count = 0;
}

void mesh_anchors_recall(struct mesh_core *core, const struct record *record)
{
	struct mesh_anchors *anchors = &core->anchors;
	for (unsigned i = 0; i < record->anchor_count && i < MESH_ANCHORS; i++) {
		anchors->list[i] = (struct mesh_anchor){.set = true};
		memcpy(anchors->list[i].id, record->anchors[i], TRUNK_ID_SIZE);
		memcpy(anchors->told[i], record->anchors[i], TRUNK_ID_SIZE);
		anchors->told_count = i + 1;
	}
	anchors->changed_ms = core->now_ms + MESH_ANCHORS_RECALLED_MS;
}

// ---- those that we give ----

unsigned mesh_reservations(const struct mesh_core *core)
{
	unsigned count = 0;
	for (unsigned i = 0; i < core->relay_count; i++)
		count += core->relays[i]->reservation.until_ms != 0;
	return count;
}

static bool has_room(
	const struct mesh_core *core, const struct mesh_relay *relay, const struct net_address *at)
{
	unsigned all = 0, same = 0, near = 0;
	for (unsigned i = 0; i < core->relay_count; i++) {
		const struct mesh_reservation *other = &core->relays[i]->reservation;
		if (other->until_ms == 0 || core->relays[i] == relay)
			continue;
		all++;
		near += mesh_same_prefix(&other->at, at);
		same += at->family == NET_IPV4 && net_address_equal(&other->at, at);
	}
	return all < core->config->federation.reservations &&
	       (relay->peer || (same < MESH_RESERVED_ADDRESS && near < MESH_RESERVED_PREFIX));
}

void mesh_unreserve(struct mesh_core *core, struct mesh_relay *relay)
{
	if (relay->reservation.until_ms == 0)
		return;
	relay->reservation = (struct mesh_reservation){0};
	mesh_way_set(core, relay->id, NULL, 1);
}

void mesh_reserve(struct mesh_core *core, struct mesh_relay *relay,
	const struct reach_reserve *reserve, const struct net_endpoint *from)
{
	uint8_t message[REACH_MESSAGE_MAX];
	struct reach_reserved reserved = {reserve->transaction, reserve->lifetime, *from};
	if (!core->config->federation.anchor ||
		(core->draining && relay->reservation.until_ms == 0))
		reserved.lifetime = 0;
	if (reserved.lifetime != 0 && !has_room(core, relay, &from->address)) {
		mesh_count(core, MESH_COUNTER_reservations_full);
		reserved.lifetime = 0;
	}
	if (reserved.lifetime == 0) {
		mesh_unreserve(core, relay);
	} else {
		if (relay->reservation.until_ms == 0)
			mesh_way_set(core, relay->id, &relay->trunk, 1);
		relay->reservation.until_ms = core->now_ms + reserved.lifetime * 1000ull;
		relay->reservation.at = from->address;
	}
	mesh_say(core, &relay->trunk, NULL, message,
		reach_reserved_build(message, sizeof(message), &reserved));
}

// ---- time ----

bool mesh_anchors_settled(const struct mesh_core *core)
{
	bool settled = true;
	for (unsigned i = 0; i < MESH_ANCHORS; i++)
		settled &= core->anchors.list[i].set && core->anchors.list[i].reserved;
	return settled || mesh_self_is_public(core);
}

void mesh_anchors_tick(struct mesh_core *core)
{
	for (unsigned i = 0; i < core->relay_count; i++) {
		const uint64_t until_ms = core->relays[i]->reservation.until_ms;
		if (until_ms != 0 && until_ms <= core->now_ms)
			mesh_unreserve(core, core->relays[i]);
	}
	// No relay passes a closed one's record on, so its anchors would be of no use.
	if (mesh_self_is_public(core) || core->config->federation.mode != CONFIG_FEDERATION_OPEN) {
		release_all(core);
		return;
	}
	const bool may_choose = !core->draining && core->now_ms >= core->anchors.choose_ms;
	if (may_choose)
		core->anchors.choose_ms = core->now_ms + MESH_ANCHORS_CHOOSE_MS;
	for (unsigned i = 0; i < MESH_ANCHORS; i++) {
		struct mesh_anchor *anchor = &core->anchors.list[i];
		if (may_choose && (!anchor->set || anchor->reserved))
			choose(core, anchor);
		if (anchor->set)
			look_after(core, anchor);
	}
	tell(core);
}
