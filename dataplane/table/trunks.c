// SPDX-License-Identifier: BSD-3-Clause
// Main's side of trunks.h, and the one function by which workers learn of changes.
#include "dataplane/table/trunks.h"

#include "dataplane/table/memory.h"
#include "dataplane/table/next_hops.h"

#include <sodium.h>

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

// ---- life ----

static uint32_t buckets_of(uint32_t count)
{
	// Four buckets of eight for each pair of keys: next to none is ever full.
	uint32_t buckets = 64;
	while (buckets < count * 4)
		buckets *= 2;
	return buckets;
}

static size_t index_words(const struct trunks *trunks)
{
	return ((size_t)trunks->index_mask + 1) * TRUNKS_INDEX_BUCKET;
}

static size_t transit_count(const struct trunks *trunks)
{
	return trunks_transit_stride(trunks) * trunks->workers;
}

static bool take(struct trunks *t)
{
	t->trunks = table_pages_take(t->count, sizeof(*t->trunks));
	t->receive = table_pages_take((size_t)t->count * TRUNK_SETS, sizeof(*t->receive));
	t->send = table_pages_take((size_t)t->count * TRUNK_SETS, sizeof(*t->send));
	t->lines = table_pages_take((size_t)t->count * t->workers, sizeof(*t->lines));
	t->indexes = table_pages_take(index_words(t), sizeof(*t->indexes));
	t->retired = table_pages_take(TRUNKS_RETIRED, sizeof(*t->retired));
	t->transit = table_pages_take(transit_count(t), sizeof(*t->transit));
	return t->trunks && t->receive && t->send && t->lines && t->indexes && t->retired &&
	       t->transit && relay_ids_open(&t->ids, t->count) && relay_ways_open(&t->ways);
}

struct trunks *trunks_create(uint32_t count, unsigned workers, uint64_t hz)
{
	struct trunks *trunks = calloc(1, sizeof(*trunks));
	if (trunks == NULL)
		return NULL;
	trunks->count = count;
	trunks->workers = workers;
	trunks->hz = hz;
	trunks->index_mask = buckets_of(count) - 1;
	randombytes_buf(trunks->mark_key, sizeof(trunks->mark_key));
	if (!ciphers_open(workers) || !take(trunks)) {
		trunks_free(trunks);
		return NULL;
	}
	for (uint32_t i = 0; i < count; i++)
		trunks->trunks[i].generation = 1;
	return trunks;
}

void trunks_free(struct trunks *t)
{
	if (t == NULL)
		return;
	table_pages_give(t->trunks, t->count, sizeof(*t->trunks));
	table_pages_give(t->receive, (size_t)t->count * TRUNK_SETS, sizeof(*t->receive));
	table_pages_give(t->send, (size_t)t->count * TRUNK_SETS, sizeof(*t->send));
	table_pages_give(t->lines, (size_t)t->count * t->workers, sizeof(*t->lines));
	table_pages_give(t->indexes, index_words(t), sizeof(*t->indexes));
	table_pages_give(t->retired, TRUNKS_RETIRED, sizeof(*t->retired));
	table_pages_give(t->transit, transit_count(t), sizeof(*t->transit));
	relay_ways_close(&t->ways);
	relay_ids_close(&t->ids);
	explicit_bzero(t, sizeof(*t));
	free(t);
}

// ---- indexes ----

static _Atomic uint64_t *index_word(struct trunks *trunks, uint32_t index, uint64_t word)
{
	_Atomic uint64_t *bucket =
		&trunks->indexes[(index & trunks->index_mask) * TRUNKS_INDEX_BUCKET];
	for (unsigned i = 0; i < TRUNKS_INDEX_BUCKET; i++)
		if (atomic_load_explicit(&bucket[i], memory_order_relaxed) == word)
			return &bucket[i];
	return NULL;
}

static uint32_t set_place(
	const struct trunks *trunks, const struct trunk *trunk, const struct trunk_set *set)
{
	return trunks_slot(trunks, trunk) * TRUNK_SETS + (uint32_t)(set - trunk->sets);
}

static uint64_t index_of(
	const struct trunks *trunks, const struct trunk *trunk, const struct trunk_set *set)
{
	return (uint64_t)set->receive_index << 32 | (set_place(trunks, trunk, set) + 1);
}

static void retire(struct trunks *trunks, struct trunk *trunk, struct trunk_set *set)
{
	if (set->state == TRUNK_SET_FREE || set->state == TRUNK_SET_RETIRING)
		return;
	_Atomic uint64_t *at = index_word(trunks, set->receive_index, index_of(trunks, trunk, set));
	if (at != NULL)
		atomic_store_explicit(at, 0, memory_order_release);
	set->state = TRUNK_SET_RETIRING;
}

// ---- keys ----

static uint64_t mark_of(const struct trunks *trunks, const struct api_trunk_set *in)
{
	uint8_t keys[2 * TRUNK_KEY_SIZE];
	uint64_t mark;
	static_assert(sizeof(mark) == crypto_shorthash_BYTES, "one word");
	memcpy(keys, in->receive_key, TRUNK_KEY_SIZE);
	memcpy(keys + TRUNK_KEY_SIZE, in->send_key, TRUNK_KEY_SIZE);
	crypto_shorthash((uint8_t *)&mark, keys, sizeof(keys), trunks->mark_key);
	sodium_memzero(keys, sizeof(keys));
	return mark;
}

static bool was_retired(const struct trunks *trunks, uint64_t mark)
{
	for (unsigned i = 0; i < TRUNKS_RETIRED; i++)
		if (trunks->retired[i] == mark)
			return true;
	return false;
}

const struct trunk_set *trunk_current_keys(const struct trunk *trunk)
{
	for (unsigned i = 0; i < TRUNK_SETS; i++)
		if (trunk->sets[i].state == TRUNK_SET_USED)
			return &trunk->sets[i];
	return NULL;
}

static void use(struct trunks *trunks, struct trunk *trunk, struct trunk_set *set, uint64_t now)
{
	for (unsigned i = 0; i < TRUNK_SETS; i++)
		if (trunk->sets[i].state == TRUNK_SET_USED) {
			trunk->sets[i].state = TRUNK_SET_OLD;
			trunk->sets[i].deadline = ticks_deadline(now, TRUNK_OLD_MS, trunks->hz);
		}
	set->state = TRUNK_SET_USED;
}

// The keys become schedules, and then an index leads to them.
static void fill(struct trunks *trunks, struct trunk *trunk, struct trunk_set *set,
	const struct api_trunk_set *in, uint64_t now)
{
	const uint32_t place = set_place(trunks, trunk, set);
	struct trunk_receive *receive = &trunks->receive[place];
	*set = (struct trunk_set){
		.state = TRUNK_SET_WAITING,
		.receive_index = in->receive_index,
		.send_index = in->send_index,
		.deadline = ticks_deadline(now, in->lifetime_ms, trunks->hz),
		.since = now,
		.mark = mark_of(trunks, in),
	};
	ciphers_expand(in->receive_key, &receive->key);
	ciphers_expand(in->send_key, &trunks->send[place]);
	receive->slot = trunks_slot(trunks, trunk);
	receive->deadline = set->deadline;
	atomic_store_explicit(&receive->heard, false, memory_order_relaxed);
	if (!(in->flags & API_TRUNK_WAIT))
		use(trunks, trunk, set, now);
	_Atomic uint64_t *at = index_word(trunks, in->receive_index, 0);
	atomic_store_explicit(at, index_of(trunks, trunk, set), memory_order_release);
}

// ---- making and changing ----

static struct trunk *trunk_to(struct trunks *trunks, const uint8_t *id)
{
	const uint64_t hash = relay_ids_hash(&trunks->ids, id);
	unsigned mask = relay_ids_match(&trunks->ids, hash);
	uint32_t slot;
	while (relay_ids_next(&trunks->ids, hash, &mask, &slot))
		if (memcmp(trunks->trunks[slot].id, id, TRUNK_ID_SIZE) == 0)
			return &trunks->trunks[slot];
	return NULL;
}

struct trunk *trunks_named(struct trunks *trunks, uint32_t slot, uint16_t generation)
{
	if (slot >= trunks->count || !trunks->trunks[slot].live ||
		trunks->trunks[slot].generation != generation)
		return NULL;
	return &trunks->trunks[slot];
}

// A free slot, made live.
static struct trunk *make(struct trunks *trunks, const struct api_trunk_set *in, uint64_t now)
{
	for (uint32_t i = 0; i < trunks->count; i++) {
		struct trunk *trunk = &trunks->trunks[i];
		if (trunk->live || trunk->pending)
			continue;
		memcpy(trunk->id, in->relay_id, TRUNK_ID_SIZE);
		trunk->made = now;
		return trunk;
	}
	return NULL;
}

// Whether the keys are there already: 0; 1: they are not, and may come.
static int repeated(const struct trunks *trunks, const struct trunk *trunk, uint64_t mark)
{
	for (unsigned i = 0; trunk != NULL && i < TRUNK_SETS; i++)
		if (trunk->sets[i].state != TRUNK_SET_FREE && trunk->sets[i].mark == mark)
			return trunk->sets[i].state < TRUNK_SET_OLD ? 0 : -EALREADY;
	return was_retired(trunks, mark) ? -EALREADY : 1;
}

// Room for new keys: a free set, else one that is not used, the older of two. It retires first.
static struct trunk_set *room_for(struct trunks *trunks, struct trunk *trunk)
{
	struct trunk_set *other = NULL;
	for (unsigned i = 0; i < TRUNK_SETS; i++) {
		struct trunk_set *set = &trunk->sets[i];
		if (set->state == TRUNK_SET_FREE)
			return set;
		if (set->state != TRUNK_SET_USED && (other == NULL || set->since < other->since))
			other = set;
	}
	assert(other != NULL); // one at most is used
	retire(trunks, trunk, other);
	return NULL;
}

// A handshake may have been cut small only because the far control plane was slow to answer. So new
// keys do not narrow a live trunk: long PINGs do, where that is needed.
static void take_terms(
	struct trunk *trunk, const struct api_trunk_set *in, unsigned server, bool new)
{
	trunk->sequence_spaces = in->sequence_spaces;
	if (new || in->room > trunk->room)
		trunk->room = in->room;
	trunk->flags = in->flags;
	trunk->instance = in->instance;
	trunk->remote = in->remote;
	trunk->server = (uint8_t)server;
}

int trunks_set(struct trunks *trunks, const struct api_trunk_set *in, unsigned server, uint64_t now,
	struct api_trunk_name *out, struct trunk **changed)
{
	const bool new = in->slot == API_TRUNK_NEW;
	struct trunk *same = trunk_to(trunks, in->relay_id);
	struct trunk *trunk = new ? same : trunks_named(trunks, in->slot, in->generation);
	*changed = NULL;
	if (!new &&trunk == NULL)
		return -ENOENT;
	if (!new &&trunk != same)
		return -EINVAL;
	int result = repeated(trunks, trunk, mark_of(trunks, in));
	if (result == 0)
		*out = (struct api_trunk_name){trunks_slot(trunks, trunk), trunk->generation, 0};
	if (result <= 0)
		return result;
	if ((new &&trunk != NULL) || trunks_receive(trunks, in->receive_index) != NULL ||
		index_word(trunks, in->receive_index, 0) == NULL)
		return -EEXIST;
	if (!new && trunk->pending)
		return -EAGAIN;
	if (new && (trunk = make(trunks, in, now)) == NULL)
		return -ENOSPC;
	if (new && !relay_ids_add(&trunks->ids, in->relay_id, trunks_slot(trunks, trunk)))
		return -ENOSPC;
	trunks->live += !trunk->live;
	trunk->live = true;
	*changed = trunk;
	struct trunk_set *set = room_for(trunks, trunk);
	if (set == NULL)
		return -EAGAIN;
	take_terms(trunk, in, server, new);
	fill(trunks, trunk, set, in, now);
	*out = (struct api_trunk_name){trunks_slot(trunks, trunk), trunk->generation, 0};
	return 0;
}

void trunks_move(struct trunk *trunk, unsigned server, const struct net_endpoint *remote)
{
	trunk->server = (uint8_t)server;
	trunk->remote = *remote;
}

void trunks_end(struct trunks *trunks, struct trunk *trunk)
{
	relay_ids_remove(&trunks->ids, trunk->id, trunks_slot(trunks, trunk));
	for (unsigned i = 0; i < TRUNK_SETS; i++)
		retire(trunks, trunk, &trunk->sets[i]);
	trunk->live = false;
	trunks->live--;
}

bool trunks_age(struct trunks *trunks, struct trunk *trunk, uint64_t now)
{
	bool changed = false;
	for (unsigned i = 0; i < TRUNK_SETS; i++) {
		struct trunk_set *set = &trunk->sets[i];
		const struct trunk_receive *receive =
			&trunks->receive[set_place(trunks, trunk, set)];
		if (set->state == TRUNK_SET_WAITING &&
			atomic_load_explicit(&receive->heard, memory_order_relaxed)) {
			use(trunks, trunk, set, now);
			trunk->flags &= (uint16_t)~API_TRUNK_WAIT;
			changed = true;
		} else if (set->state == TRUNK_SET_OLD &&
			   ticks_passed(set->deadline, ticks_of(now))) {
			retire(trunks, trunk, set);
			changed = true;
		}
	}
	return changed;
}

bool trunks_keys_expired(const struct trunk *trunk, uint64_t now)
{
	for (unsigned i = 0; i < TRUNK_SETS; i++)
		if ((trunk->sets[i].state == TRUNK_SET_WAITING ||
			    trunk->sets[i].state == TRUNK_SET_USED) &&
			!ticks_passed(trunk->sets[i].deadline, ticks_of(now)))
			return false;
	return true;
}

void trunks_settled(struct trunks *trunks, struct trunk *trunk)
{
	for (unsigned i = 0; i < TRUNK_SETS; i++) {
		struct trunk_set *set = &trunk->sets[i];
		const uint32_t place = set_place(trunks, trunk, set);
		if (set->state == TRUNK_SET_OLD || set->state == TRUNK_SET_RETIRING)
			table_memory_wipe(&trunks->send[place], sizeof(*trunks->send));
		if (set->state != TRUNK_SET_RETIRING)
			continue;
		table_memory_wipe(&trunks->receive[place], sizeof(*trunks->receive));
		trunks->retired[trunks->retired_next++ % TRUNKS_RETIRED] = set->mark;
		*set = (struct trunk_set){.state = TRUNK_SET_FREE};
	}
	if (trunk->live)
		return;
	const uint16_t generation = (uint16_t)(trunk->generation + 1);
	table_memory_wipe(trunk, sizeof(*trunk));
	trunk->generation = generation ? generation : 1;
}

// ---- for workers ----

// Sequence spaces above 0 leave from the ports for STUN, as far as there are some, so that the far
// relay's card spreads them.
static uint16_t sequence_space_port(
	const struct node_addresses *addresses, const struct trunk *trunk, unsigned worker)
{
	if (worker == 0 || worker > addresses->stun_ports || trunk->flags & API_TRUNK_ONE_PORT)
		return addresses->port;
	return (uint16_t)(stun_ports_first(addresses->port) + worker - 1);
}

uint16_t trunk_max_payload(const struct trunk *trunk)
{
	const unsigned less =
		trunk->remote.address.family == NET_TRUNK ? TRUNK_TRANSIT_OVERHEAD : 0;
	return (uint16_t)(trunk->room - less);
}

void trunks_adopt(struct trunks *trunks, unsigned worker, uint32_t slot,
	const struct node_addresses *addresses)
{
	const struct trunk *trunk = &trunks->trunks[slot];
	struct trunk_line *line = trunks_line(trunks, worker, slot);
	const struct trunk_set *used =
		worker < trunk->sequence_spaces ? trunk_current_keys(trunk) : NULL;
	if (!trunk->live || line->generation != trunk->generation)
		table_memory_wipe(line, sizeof(*line));
	if (!trunk->live)
		return;
	if (line->generation != trunk->generation) {
		line->spent = UINT32_MAX;
		line->spent_tick = ticks_of(trunk->made) - 1;
	}
	line->generation = trunk->generation;
	memcpy(line->id, trunk->id, sizeof(line->id));
	memcpy(line->remote, trunk->remote.address.bytes, sizeof(line->remote));
	line->remote_port = trunk->remote.port;
	line->source_port = sequence_space_port(addresses, trunk, worker);
	line->server = trunk->server;
	line->family = trunk->remote.address.family;
	line->hop = NEXT_HOP_NONE;
	line->room = trunk_max_payload(trunk);
	line->flags = (uint8_t)trunk->flags;
	line->sequence_spaces = (uint8_t)trunk->sequence_spaces;
	line->key = used ? &trunks->send[set_place(trunks, trunk, used)] : NULL;
	line->index = used ? used->send_index : 0;
	line->deadline = used ? used->deadline : 0;
}
