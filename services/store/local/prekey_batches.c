// SPDX-License-Identifier: BSD-3-Clause
// See prekey_batches.h.
#include "services/store/local/prekey_batches.h"

#include "services/store/local/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { WAITING_MAX = 4096 };

enum kind { PUT, TAKE, LOOK };

struct prekey_batch_call {
	struct prekey_batch_call *next;
	enum kind kind;
	uint32_t month;
	uint8_t address[32];
	struct prekey_batch_new put;
	uint64_t who;
	bool wants_item;
	store_prekeys_done done;
	void *context;
	int result;
	struct prekey_month *in;         // where it was carried out
	struct prekey_batch_taken taken; // of the others its batch alone
};

// ---- on a thread ----

// -ENOENT: there is none. Which months are open changes with the clock, once a month.
static int use_month(
	struct prekey_batches *prekeys, uint32_t number, bool make, struct prekey_month **out)
{
	struct prekey_month *month = &prekeys->months[number % PREKEY_MONTHS_OPEN];
	struct chain_keys keys;
	int result = 0;
	if (number > prekeys->newest)
		return -ENOENT;
	if (month->env && month->number != number) {
		if (month->txn)
			return -EAGAIN;
		prekey_month_close(month);
	}
	if (!month->env) {
		const uint32_t first = prekeys->chain.month;
		if (number < prekeys->oldest ||
			!chain_month_keys(&prekeys->chain, number > first ? number : first, &keys))
			return -ENOENT;
		result = prekey_month_open(month, prekeys->folder, number, &keys, make);
		prekeys->mended += month->mended;
		sodium_memzero(&keys, sizeof(keys));
	}
	if (result == 0 && !month->txn)
		result = prekey_month_begin(month, prekeys->writes);
	*out = month;
	return result;
}

// Two takers may share a place: then one of them gets another item.
static struct prekey_batch_taker *find_taker(const struct prekey_batches *prekeys, uint64_t who)
{
	return &prekeys->recent[who % PREKEY_MONTHS_RECENT];
}

static int take(
	struct prekey_batches *prekeys, struct prekey_batch_call *call, struct prekey_month *month)
{
	uint8_t mark[SEAL_MARK_SIZE];
	uint64_t who;
	prekey_month_mark(month, call->address, mark);
	memcpy(&who, mark, sizeof(who));
	who ^= call->who;
	struct prekey_batch_taker *taker = find_taker(prekeys, who);
	const bool again = taker->who == who && taker->until_s >= prekeys->now_s;
	const struct prekey_batch_item before = again ? taker->item : (struct prekey_batch_item){0};
	int result = prekey_batch_take(month, mark, &before, call->wants_item, &call->taken);
	if (result == 0 && !again && call->taken.item.place != 0)
		*taker = (struct prekey_batch_taker){
			who, prekeys->now_s + STORE_SAME_ITEM_S, call->taken.item};
	return result;
}

static int carry_out(struct prekey_batches *prekeys, struct prekey_batch_call *call)
{
	struct prekey_month *month;
	uint8_t mark[SEAL_MARK_SIZE];
	int result = use_month(prekeys, call->month, call->kind == PUT, &month);
	if (result == 0 && call->kind == TAKE)
		result = take(prekeys, call, month);
	// The taker's clock may be ahead.
	if (result == -ENOENT && call->kind == TAKE) {
		result = use_month(prekeys, call->month + 1, false, &month);
		if (result == 0)
			result = take(prekeys, call, month);
	}
	if (result != 0 || call->kind == TAKE)
		return result;
	call->in = month;
	prekey_month_mark(month, call->address, mark);
	return call->kind == PUT ? prekey_batch_put(month, mark, &call->put, &call->taken.batch)
				 : prekey_batch_look(month, mark, &call->taken.batch);
}

// An item that may leave again later has not left.
static void take_back(struct prekey_batches *prekeys, int result)
{
	memset(prekeys->recent, 0, PREKEY_MONTHS_RECENT * sizeof(*prekeys->recent));
	for (struct prekey_batch_call *call = prekeys->calls; call; call = call->next) {
		call->taken.item.place = 0;
		call->taken.batch.freed = 0;
		if (call->kind == PUT && call->result == 0)
			call->result = result;
	}
}

static void remove_old(struct prekey_batches *prekeys)
{
	for (unsigned i = 0; i < PREKEY_MONTHS_OPEN; i++)
		if (prekeys->months[i].env && prekeys->months[i].number < prekeys->oldest)
			prekey_month_close(&prekeys->months[i]);
	prekey_months_remove(prekeys->folder, 0, prekeys->oldest);
	prekeys->cleaned = prekeys->oldest;
}

static void work_on(uv_work_t *work)
{
	struct prekey_batches *prekeys = &((struct local_store *)work->data)->prekeys;
	prekeys->result = 0;
	if (prekeys->cleaned != prekeys->oldest)
		remove_old(prekeys);
	for (struct prekey_batch_call *call = prekeys->calls; call; call = call->next)
		call->result = carry_out(prekeys, call);
	for (unsigned i = 0; i < PREKEY_MONTHS_OPEN; i++) {
		int result = prekeys->months[i].txn ? prekey_month_end(&prekeys->months[i]) : 0;
		if (result != 0)
			prekeys->result = result;
	}
	if (prekeys->result != 0)
		take_back(prekeys, prekeys->result);
	for (struct prekey_batch_call *call = prekeys->calls; call; call = call->next)
		if (call->kind == PUT && call->taken.batch.freed)
			prekey_batch_free(call->in, call->taken.batch.freed);
}

// ---- on the loop ----

static void answer(struct prekey_batch_call *call, int result)
{
	const struct prekey_batch_taken *taken = &call->taken;
	const struct store_prekey_batch batch = {
		.version = taken->batch.version,
		.missed = taken->batch.missed,
		.left = taken->batch.left,
		.bundle = call->kind == TAKE ? taken->bundle : NULL,
		.item = taken->item.place != 0 ? taken->bytes : NULL,
	};
	call->done(call->context, result, &batch);
	free(call);
}

static void worked(uv_work_t *work, int status)
{
	struct local_store *store = work->data;
	struct prekey_batches *prekeys = &store->prekeys;
	const int result = status ? status : prekeys->result;
	prekeys->working = false;
	store->busy--;
	store->counts.mended += prekeys->mended;
	prekeys->mended = 0;
	sodium_memzero(&prekeys->chain, sizeof(prekeys->chain));
	if (result != 0 && result != -ENOSPC && result != -ENOMEM && !store_is_full(store))
		store->counts.failed = -result;
	for (struct prekey_batch_call *call = prekeys->calls, *next; call; call = next) {
		next = call->next;
		answer(call, status ? status : call->result);
	}
	prekeys->calls = NULL;
}

// The chain does not go back. If the clock was ahead, it has passed a month that is not over.
uint32_t prekey_oldest_month(const struct local_store *store)
{
	const uint32_t now = services_month(store->now);
	return now < store->chain.month ? now : store->chain.month;
}

void prekey_batches_send(struct local_store *store)
{
	struct prekey_batches *prekeys = &store->prekeys;
	const uint32_t oldest = prekey_oldest_month(store);
	if (prekeys->working || (!prekeys->first && prekeys->cleaned == oldest))
		return;
	prekeys->oldest = oldest;
	prekeys->newest = services_month(store->now) + STORE_MONTHS_AHEAD;
	prekeys->calls = prekeys->first;
	prekeys->first = NULL;
	prekeys->last = &prekeys->first;
	prekeys->waiting = 0;
	prekeys->chain = store->chain;
	prekeys->now_s = (uint32_t)(uv_now(store->loop) / 1000) + 1;
	prekeys->writes = !store->counts.failed;
	prekeys->working = true;
	prekeys->work.data = store;
	store->busy++;
	uv_queue_work(store->loop, &prekeys->work, work_on, worked);
}

static int add(
	struct local_store *store, const struct prekey_batch_call *call, const uint8_t *address)
{
	struct prekey_batches *prekeys = &store->prekeys;
	struct prekey_batch_call *added =
		prekeys->waiting < WAITING_MAX ? malloc(sizeof(*added)) : NULL;
	if (!added)
		return -EAGAIN;
	*added = *call;
	memcpy(added->address, address, sizeof(added->address));
	*prekeys->last = added;
	prekeys->last = &added->next;
	prekeys->waiting++;
	return 0;
}

int local_prekeys_put(struct store *base, const struct store_prekeys_put *put,
	store_prekeys_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	if (store->counts.failed)
		return -store->counts.failed;
	if (store_is_full(store))
		return -ENOSPC;
	return add(store,
		&(struct prekey_batch_call){.kind = PUT,
			.month = put->month,
			.put = {put->version, put->bundle, put->items, put->count},
			.done = done,
			.context = context},
		put->address);
}

int local_prekeys_take(struct store *base, const struct store_prekeys_take *take,
	store_prekeys_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	return add(store,
		&(struct prekey_batch_call){.kind = TAKE,
			.month = take->month,
			.who = take->who,
			.wants_item = take->wants_item,
			.done = done,
			.context = context},
		take->address);
}

int local_prekeys_look(struct store *base, uint32_t month, const uint8_t address[static 32],
	store_prekeys_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	return add(store,
		&(struct prekey_batch_call){
			.kind = LOOK, .month = month, .done = done, .context = context},
		address);
}

// ---- life ----

int prekey_batches_open(struct local_store *store, const char *folder)
{
	static const char name[] = "/piles";
	struct prekey_batches *prekeys = &store->prekeys;
	const size_t size = strlen(folder) + sizeof(name);
	prekeys->last = &prekeys->first;
	for (unsigned i = 0; i < PREKEY_MONTHS_OPEN; i++)
		prekeys->months[i].items = -1;
	prekeys->folder = malloc(size);
	prekeys->recent = calloc(PREKEY_MONTHS_RECENT, sizeof(*prekeys->recent));
	if (!prekeys->folder || !prekeys->recent)
		return -ENOMEM;
	snprintf(prekeys->folder, size, "%s%s", folder, name);
	return 0;
}

void prekey_batches_close(struct local_store *store)
{
	struct prekey_batches *prekeys = &store->prekeys;
	for (unsigned i = 0; prekeys->recent && i < PREKEY_MONTHS_OPEN; i++)
		prekey_month_close(&prekeys->months[i]);
	free(prekeys->folder);
	free(prekeys->recent);
}
