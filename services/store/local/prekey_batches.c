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

struct pile_call {
	struct pile_call *next;
	enum kind kind;
	uint32_t month;
	uint8_t address[32];
	struct pile_new put;
	uint64_t who;
	bool wants_item;
	store_pile_done done;
	void *context;
	int result;
	struct piles_month *in;  // where it was carried out
	struct pile_taken taken; // of the others its pile alone
};

// ---- on a thread ----

// -ENOENT: there is none. Which months are open changes with the clock, once a month.
static int use_month(struct piles *piles, uint32_t number, bool make, struct piles_month **out)
{
	struct piles_month *month = &piles->months[number % PILES_OPEN];
	struct chain_keys keys;
	int result = 0;
	if (number > piles->newest)
		return -ENOENT;
	if (month->env && month->number != number) {
		if (month->txn)
			return -EAGAIN;
		piles_month_close(month);
	}
	if (!month->env) {
		const uint32_t first = piles->chain.month;
		if (number < piles->oldest ||
			!chain_month_keys(&piles->chain, number > first ? number : first, &keys))
			return -ENOENT;
		result = piles_month_open(month, piles->folder, number, &keys, make);
		piles->mended += month->mended;
		sodium_memzero(&keys, sizeof(keys));
	}
	if (result == 0 && !month->txn)
		result = piles_month_begin(month, piles->writes);
	*out = month;
	return result;
}

// Two takers may share a place: then one of them gets another item.
static struct pile_taker *find_taker(const struct piles *piles, uint64_t who)
{
	return &piles->recent[who % PILES_RECENT];
}

static int take(struct piles *piles, struct pile_call *call, struct piles_month *month)
{
	uint8_t mark[SEAL_MARK_SIZE];
	uint64_t who;
	piles_month_mark(month, call->address, mark);
	memcpy(&who, mark, sizeof(who));
	who ^= call->who;
	struct pile_taker *taker = find_taker(piles, who);
	const bool again = taker->who == who && taker->until_s >= piles->now_s;
	const struct pile_item before = again ? taker->item : (struct pile_item){0};
	int result = pile_take(month, mark, &before, call->wants_item, &call->taken);
	if (result == 0 && !again && call->taken.item.place != 0)
		*taker = (struct pile_taker){
			who, piles->now_s + STORE_SAME_ITEM_S, call->taken.item};
	return result;
}

static int carry_out(struct piles *piles, struct pile_call *call)
{
	struct piles_month *month;
	uint8_t mark[SEAL_MARK_SIZE];
	int result = use_month(piles, call->month, call->kind == PUT, &month);
	if (result == 0 && call->kind == TAKE)
		result = take(piles, call, month);
	// The taker's clock may be ahead.
	if (result == -ENOENT && call->kind == TAKE) {
		result = use_month(piles, call->month + 1, false, &month);
		if (result == 0)
			result = take(piles, call, month);
	}
	if (result != 0 || call->kind == TAKE)
		return result;
	call->in = month;
	piles_month_mark(month, call->address, mark);
	return call->kind == PUT ? pile_put(month, mark, &call->put, &call->taken.pile)
				 : pile_look(month, mark, &call->taken.pile);
}

// An item that may leave again later has not left.
static void take_back(struct piles *piles, int result)
{
	memset(piles->recent, 0, PILES_RECENT * sizeof(*piles->recent));
	for (struct pile_call *call = piles->calls; call; call = call->next) {
		call->taken.item.place = 0;
		call->taken.pile.freed = 0;
		if (call->kind == PUT && call->result == 0)
			call->result = result;
	}
}

static void remove_old(struct piles *piles)
{
	for (unsigned i = 0; i < PILES_OPEN; i++)
		if (piles->months[i].env && piles->months[i].number < piles->oldest)
			piles_month_close(&piles->months[i]);
	piles_months_remove(piles->folder, 0, piles->oldest);
	piles->cleaned = piles->oldest;
}

static void work_on(uv_work_t *work)
{
	struct piles *piles = &((struct local_store *)work->data)->piles;
	piles->result = 0;
	if (piles->cleaned != piles->oldest)
		remove_old(piles);
	for (struct pile_call *call = piles->calls; call; call = call->next)
		call->result = carry_out(piles, call);
	for (unsigned i = 0; i < PILES_OPEN; i++) {
		int result = piles->months[i].txn ? piles_month_end(&piles->months[i]) : 0;
		if (result != 0)
			piles->result = result;
	}
	if (piles->result != 0)
		take_back(piles, piles->result);
	for (struct pile_call *call = piles->calls; call; call = call->next)
		if (call->kind == PUT && call->taken.pile.freed)
			pile_free(call->in, call->taken.pile.freed);
}

// ---- on the loop ----

static void answer(struct pile_call *call, int result)
{
	const struct pile_taken *taken = &call->taken;
	const struct store_pile pile = {
		.version = taken->pile.version,
		.missed = taken->pile.missed,
		.left = taken->pile.left,
		.bundle = call->kind == TAKE ? taken->bundle : NULL,
		.item = taken->item.place != 0 ? taken->bytes : NULL,
	};
	call->done(call->context, result, &pile);
	free(call);
}

static void worked(uv_work_t *work, int status)
{
	struct local_store *store = work->data;
	struct piles *piles = &store->piles;
	const int result = status ? status : piles->result;
	piles->working = false;
	store->busy--;
	store->counts.mended += piles->mended;
	piles->mended = 0;
	sodium_memzero(&piles->chain, sizeof(piles->chain));
	if (result != 0 && result != -ENOSPC && result != -ENOMEM && !store_is_full(store))
		store->counts.failed = -result;
	for (struct pile_call *call = piles->calls, *next; call; call = next) {
		next = call->next;
		answer(call, status ? status : call->result);
	}
	piles->calls = NULL;
}

// The chain does not go back. If the clock was ahead, it has passed a month that is not over.
uint32_t piles_oldest_month(const struct local_store *store)
{
	const uint32_t now = services_month(store->now);
	return now < store->chain.month ? now : store->chain.month;
}

void piles_send(struct local_store *store)
{
	struct piles *piles = &store->piles;
	const uint32_t oldest = piles_oldest_month(store);
	if (piles->working || (!piles->first && piles->cleaned == oldest))
		return;
	piles->oldest = oldest;
	piles->newest = services_month(store->now) + STORE_MONTHS_AHEAD;
	piles->calls = piles->first;
	piles->first = NULL;
	piles->last = &piles->first;
	piles->waiting = 0;
	piles->chain = store->chain;
	piles->now_s = (uint32_t)(uv_now(store->loop) / 1000) + 1;
	piles->writes = !store->counts.failed;
	piles->working = true;
	piles->work.data = store;
	store->busy++;
	uv_queue_work(store->loop, &piles->work, work_on, worked);
}

static int add(struct local_store *store, const struct pile_call *call, const uint8_t *address)
{
	struct piles *piles = &store->piles;
	struct pile_call *added = piles->waiting < WAITING_MAX ? malloc(sizeof(*added)) : NULL;
	if (!added)
		return -EAGAIN;
	*added = *call;
	memcpy(added->address, address, sizeof(added->address));
	*piles->last = added;
	piles->last = &added->next;
	piles->waiting++;
	return 0;
}

int local_pile_put(
	struct store *base, const struct store_pile_put *put, store_pile_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	if (store->counts.failed)
		return -store->counts.failed;
	if (store_is_full(store))
		return -ENOSPC;
	return add(store,
		&(struct pile_call){.kind = PUT,
			.month = put->month,
			.put = {put->version, put->bundle, put->items, put->count},
			.done = done,
			.context = context},
		put->address);
}

int local_pile_take(
	struct store *base, const struct store_pile_take *take, store_pile_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	return add(store,
		&(struct pile_call){.kind = TAKE,
			.month = take->month,
			.who = take->who,
			.wants_item = take->wants_item,
			.done = done,
			.context = context},
		take->address);
}

int local_pile_look(struct store *base, uint32_t month, const uint8_t address[static 32],
	store_pile_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	return add(store,
		&(struct pile_call){.kind = LOOK, .month = month, .done = done, .context = context},
		address);
}

// ---- life ----

int piles_open(struct local_store *store, const char *folder)
{
	static const char name[] = "/piles";
	struct piles *piles = &store->piles;
	const size_t size = strlen(folder) + sizeof(name);
	piles->last = &piles->first;
	for (unsigned i = 0; i < PILES_OPEN; i++)
		piles->months[i].items = -1;
	piles->folder = malloc(size);
	piles->recent = calloc(PILES_RECENT, sizeof(*piles->recent));
	if (!piles->folder || !piles->recent)
		return -ENOMEM;
	snprintf(piles->folder, size, "%s%s", folder, name);
	return 0;
}

void piles_close(struct local_store *store)
{
	struct piles *piles = &store->piles;
	for (unsigned i = 0; piles->recent && i < PILES_OPEN; i++)
		piles_month_close(&piles->months[i]);
	free(piles->folder);
	free(piles->recent);
}
