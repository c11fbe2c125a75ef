// SPDX-License-Identifier: BSD-3-Clause
// Prekeys: one object for each address and month. An item leaves only after a write has counted it
// as taken, and that write compares the state. So no two machines hand out the same item.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <time.h>

struct pile_job {
	struct job job;
	uint32_t month;
	uint8_t address[32];
	struct store_pile_put put;
	uint64_t who;
	bool wants_item, only_reads;
	store_pile_done done;
	void *context;
	// Of this run.
	struct chain_keys keys;
	uint8_t mark[SEAL_MARK_SIZE];
	struct pile_state state;
	bool has_bundle, has_item;
	uint8_t sealed[PILE_BUNDLE_ROOM], bundle[SERVICES_BUNDLE_SIZE], item[SERVICES_ITEM_SIZE];
};

// Begins the visit, and reads state and bundle. Returns 0, -ENOENT, -ERANGE if the month has no
// keys, or an error of the pool.
static int read_pile(struct pile_job *pile, uint32_t month, struct visit *visit)
{
	*visit = (struct visit){0};
	pile->state = (struct pile_state){0};
	pile->has_bundle = pile->has_item = false;
	if (!ceph_month_keys(pile->job.store, month, false, &pile->keys))
		return -ERANGE;
	crypto_shorthash_siphashx24(pile->mark, pile->address, 32, pile->keys.mark);
	layout_pile(visit, month, pile->mark);
	visit_want(visit, PILE_KEY);
	visit_want_data(visit, 0, pile->sealed, sizeof(pile->sealed));
	const int result = visits_read(&pile->job.store->pool, visit, 1);
	const struct visit_value state = visit_value(visit, PILE_KEY);
	if (result != 0 || state.size != sizeof(pile->state))
		return result ? result : -ENOENT;
	memcpy(&pile->state, state.bytes, state.size);
	pile->has_bundle = pile->state.count <= SERVICES_ITEMS_MAX &&
			   pile->state.taken <= pile->state.count &&
			   pile->state.missed <= SERVICES_TAKES_MAX &&
			   visit->data_size == sizeof(pile->sealed) &&
			   seal_open(&pile->keys, pile->mark, PILE_BUNDLE, pile->sealed,
				   sizeof(pile->bundle), pile->bundle);
	if (!pile->has_bundle) // the owner replaces a damaged pile when it next asks
		pile->state = (struct pile_state){0};
	return pile->has_bundle ? 0 : -ENOENT;
}

static int run_look(struct job *job)
{
	struct pile_job *pile = (struct pile_job *)job;
	struct visit visit;
	const int result = read_pile(pile, pile->month, &visit);
	visits_end(&visit, 1);
	return result == -ERANGE ? -ENOENT : result;
}

// ---- putting ----

static int write_pile(struct pile_job *pile, struct visit *visit)
{
	const struct store_pile_put *put = &pile->put;
	const size_t size = PILE_BUNDLE_ROOM + (size_t)put->count * PILE_ITEM_ROOM;
	uint8_t *bytes = malloc(size);
	if (!bytes)
		return -EAGAIN;
	seal_bytes(&pile->keys, pile->mark, PILE_BUNDLE, put->bundle, SERVICES_BUNDLE_SIZE, bytes);
	for (size_t i = 0; i < put->count; i++)
		seal_bytes(&pile->keys, pile->mark, (unsigned)i,
			put->items + i * SERVICES_ITEM_SIZE, SERVICES_ITEM_SIZE,
			bytes + PILE_BUNDLE_ROOM + i * PILE_ITEM_ROOM);
	if (put->count > 0)
		pile->state = (struct pile_state){.count = put->count};
	pile->state.version = put->version;
	visit_keep(visit, PILE_KEY);
	visit_set(visit, PILE_KEY, &pile->state, sizeof(pile->state));
	visit_set_data(visit, 0, bytes, size);
	if (put->count > 0)
		visit_truncate(visit, size);
	free(bytes);
	return visits_write(&pile->job.store->pool, visit, 1);
}

static int run_put(struct job *job)
{
	struct pile_job *pile = (struct pile_job *)job;
	const struct store_pile_put *put = &pile->put;
	struct visit visit;
	int result = read_pile(pile, pile->month, &visit);
	if (result == 0 && put->version <= pile->state.version)
		result = put->version == pile->state.version && memcmp(put->bundle, pile->bundle,
									sizeof(pile->bundle)) == 0
				 ? 0
				 : -ESTALE;
	else if (result == 0 || result == -ENOENT)
		result = write_pile(pile, &visit);
	visits_end(&visit, 1);
	return result == -ERANGE ? -ENOENT : result;
}

// ---- taking ----

// Hashes the minute in, so that the pile holds no time.
static uint64_t taker_of(const struct pile_job *pile, uint64_t minutes_ago)
{
	uint64_t input[4] = {pile->who, (uint64_t)time(NULL) / STORE_SAME_ITEM_S - minutes_ago};
	uint64_t hash;
	memcpy(&input[2], pile->mark, sizeof(pile->mark));
	crypto_shorthash(
		(uint8_t *)&hash, (const uint8_t *)input, sizeof(input), pile->keys.digest);
	return hash;
}

// Reads the state again, because an item of a newer pile would decrypt, too.
static int read_item(struct pile_job *pile, const struct visit *first, unsigned number)
{
	const struct visit_value before = visit_value(first, PILE_KEY);
	uint8_t sealed[PILE_ITEM_ROOM];
	struct visit visit;
	visit_begin(&visit, "%s", first->name);
	visit_want(&visit, PILE_KEY);
	visit_want_data(&visit, PILE_BUNDLE_ROOM + (uint64_t)number * PILE_ITEM_ROOM, sealed,
		sizeof(sealed));
	int result = visits_read(&pile->job.store->pool, &visit, 1);
	const struct visit_value state = visit_value(&visit, PILE_KEY);
	if (result == 0 &&
		(state.size != before.size || memcmp(state.bytes, before.bytes, state.size) != 0))
		result = -ECANCELED;
	pile->has_item =
		result == 0 && visit.data_size == sizeof(sealed) &&
		seal_open(&pile->keys, pile->mark, number, sealed, sizeof(pile->item), pile->item);
	visits_end(&visit, 1);
	return result;
}

static int take(struct pile_job *pile, struct visit *visit)
{
	struct pile_state *state = &pile->state;
	const uint64_t taker = taker_of(pile, 0), earlier = taker_of(pile, 1);
	for (unsigned i = 0; i < state->taken; i++)
		if (state->takers[i] == taker || state->takers[i] == earlier)
			return read_item(pile, visit, i);
	if (pile->wants_item && state->taken < state->count) {
		const int result = read_item(pile, visit, state->taken);
		if (result != 0)
			return result;
		state->takers[state->taken++] = taker;
	}
	if (!pile->has_item && state->missed < SERVICES_TAKES_MAX)
		state->missed++;
	visit_keep(visit, PILE_KEY);
	visit_set(visit, PILE_KEY, state, sizeof(*state));
	return visits_write(&pile->job.store->pool, visit, 1);
}

static int run_take(struct job *job)
{
	struct pile_job *pile = (struct pile_job *)job;
	int result = -ENOENT;
	// The taker's clock may be ahead.
	for (uint32_t i = 0; i < 2 && (result == -ENOENT || result == -ERANGE); i++) {
		struct visit visit;
		result = read_pile(pile, pile->month + i, &visit);
		if (result == 0 && !pile->only_reads)
			result = take(pile, &visit);
		visits_end(&visit, 1);
	}
	return result == -ERANGE ? -ENOENT : result;
}

// ---- on the loop ----

static void ran(struct job *job)
{
	const struct pile_job *pile = (struct pile_job *)job;
	const bool gives = job->run == run_take && job->result == 0;
	pile->done(pile->context, job->result,
		&(struct store_pile){.version = pile->state.version,
			.missed = pile->state.missed,
			.left = pile->state.count - pile->state.taken,
			.bundle = gives ? pile->bundle : NULL,
			.item = gives && pile->has_item ? pile->item : NULL});
}

static struct pile_job *make_job(struct store *store, int (*run)(struct job *job), uint32_t month,
	const uint8_t *address, store_pile_done done, void *context)
{
	struct pile_job *pile = ceph_request((struct ceph_store *)store, sizeof(*pile), run, ran);
	if (!pile)
		return NULL;
	pile->job.lane = jobs_lane(address);
	pile->month = month;
	memcpy(pile->address, address, sizeof(pile->address));
	pile->done = done;
	pile->context = context;
	return pile;
}

static int add(struct pile_job *pile)
{
	return pile ? jobs_add(&pile->job.store->jobs, &pile->job) : -EAGAIN;
}

int ceph_pile_put(
	struct store *store, const struct store_pile_put *put, store_pile_done done, void *context)
{
	if (ceph_is_full((struct ceph_store *)store))
		return -ENOSPC;
	struct pile_job *pile = make_job(store, run_put, put->month, put->address, done, context);
	if (pile)
		pile->put = *put;
	return add(pile);
}

int ceph_pile_take(struct store *store, const struct store_pile_take *wanted, store_pile_done done,
	void *context)
{
	struct pile_job *pile =
		make_job(store, run_take, wanted->month, wanted->address, done, context);
	if (pile) {
		pile->who = wanted->who;
		pile->wants_item = wanted->wants_item;
		pile->only_reads = wanted->only_reads;
	}
	return add(pile);
}

int ceph_pile_look(struct store *store, uint32_t month, const uint8_t address[static 32],
	store_pile_done done, void *context)
{
	return add(make_job(store, run_look, month, address, done, context));
}
