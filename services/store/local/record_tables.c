// SPDX-License-Identifier: BSD-3-Clause
// See record_tables.h.
#include "services/store/local/record_tables.h"

#include "services/store/local/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { WAITING_MAX = 1 << 15 };

struct shelves_call {
	struct shelves_call *next;
	size_t size; // of the allocation
	void *context;
	int result;
	store_got got; // NULL: it is a swap
	store_done done;
	unsigned count;
	// Their data follow. A get has one for its key, and a struct plain_record follows.
	struct store_change changes[];
};

static void *data_of(struct shelves_call *call)
{
	return &call->changes[call->count];
}

// ---- on a thread ----

static int open_shelf(struct local_store *store, struct shelf *shelf, uint32_t month, bool make)
{
	struct shelves *shelves = &store->shelves;
	struct chain_keys keys = shelves->lasting_keys;
	const uint32_t first = shelves->chain.month;
	if (month != STORE_LASTING)
		chain_record_keys(&shelves->chain, month > first ? month : first, &keys);
	int result = piles_month_open(&shelf->files, shelves->folder, month, &keys, make);
	shelves->mended += shelf->files.mended;
	sodium_memzero(&keys, sizeof(keys));
	return result == 0 && make && fsync(store->folder) != 0 ? -errno : result;
}

// Opens a shelf and begins its transaction. Returns -ENOENT if there is none.
static int use_shelf(struct local_store *store, uint32_t month, bool make, struct shelf **out)
{
	struct shelves *shelves = &store->shelves;
	const bool lasts = month == STORE_LASTING;
	struct shelf *shelf = &shelves->open[lasts ? 0 : 1 + month % (SHELVES_OPEN - 1)];
	*out = shelf;
	if (!lasts && (month < shelves->oldest || month > shelves->month + STORE_MONTHS_AHEAD))
		return make ? -ERANGE : -ENOENT;
	if (shelf->files.env && shelf->files.number != month) {
		if (shelf->files.txn)
			return -EAGAIN;
		piles_month_close(&shelf->files);
	}
	int result = shelf->files.env ? 0 : open_shelf(store, shelf, month, make);
	if (result == 0 && !shelf->files.txn)
		result = piles_month_begin(&shelf->files, shelves->writes);
	return result;
}

static int carry_out(struct local_store *store, struct shelves_call *call)
{
	const struct shelves *shelves = &store->shelves;
	int result = call->got || shelves->writes ? 0 : -EIO;
	for (unsigned i = 0; i < call->count && result == 0; i++) {
		const struct store_change *change = &call->changes[i];
		struct shelf *shelf;
		result = use_shelf(store, change->key.month, !call->got, &shelf);
		if (result == 0 && call->got)
			result = shelf_get(shelf, &change->key, shelves->now_s, data_of(call));
		else if (result == 0)
			result = shelf_swap(shelf, change, shelves->now_s, shelves->grows);
	}
	return result;
}

static void remove_old(struct shelves *shelves)
{
	for (unsigned i = 1; i < SHELVES_OPEN; i++)
		if (shelves->open[i].files.number < shelves->oldest)
			piles_month_close(&shelves->open[i].files);
	piles_months_remove(shelves->folder, STORE_LASTING + 1, shelves->oldest);
	shelves->cleaned = shelves->oldest;
}

static void sweep(struct local_store *store, uint32_t month)
{
	struct shelf *shelf;
	if (use_shelf(store, month, false, &shelf) == 0)
		shelf_sweep(shelf, store->shelves.now_s);
}

static void work_on(uv_work_t *work)
{
	struct local_store *store = work->data;
	struct shelves *shelves = &store->shelves;
	MDB_stat lasting;
	shelves->result = 0;
	if (shelves->cleaned != shelves->oldest)
		remove_old(shelves);
	for (struct shelves_call *call = shelves->calls; call; call = call->next)
		call->result = carry_out(store, call);
	if (shelves->sweeps) {
		sweep(store, STORE_LASTING);
		sweep(store, shelves->month);
	}
	for (unsigned i = 0; i < SHELVES_OPEN; i++) {
		struct piles_month *files = &shelves->open[i].files;
		const int result = files->txn ? piles_month_end(files) : 0;
		if (result != 0)
			shelves->result = result;
	}
	if (shelves->open[0].files.env && mdb_env_stat(shelves->open[0].files.env, &lasting) == 0)
		shelves->lasting = lasting.ms_entries;
}

// ---- on the loop ----

static void answer(struct shelves_call *call, int result)
{
	const struct plain_record *found = data_of(call);
	if (!call->got)
		call->done(call->context, result);
	else if (result < 0)
		call->got(call->context, result, &(struct store_record){0});
	else
		call->got(call->context, 0,
			&(struct store_record){found->version, found->data, (size_t)result});
	sodium_memzero(call, call->size);
	free(call);
}

static void worked(uv_work_t *work, int status)
{
	struct local_store *store = work->data;
	struct shelves *shelves = &store->shelves;
	const int result = status ? status : shelves->result;
	store->counts.mended += shelves->mended;
	store->counts.lasting = shelves->lasting;
	shelves->mended = 0;
	sodium_memzero(&shelves->chain, sizeof(shelves->chain));
	if (result != 0 && result != -ENOSPC && result != -ENOMEM && !store_is_full(store))
		store->counts.failed = -result;
	// A get fails with its group, because it may have seen a change that is not on disk.
	for (struct shelves_call *call = shelves->calls, *next; call; call = next) {
		next = call->next;
		answer(call, result ? result : call->result);
	}
	shelves->calls = NULL;
	shelves->working = false;
	store->busy--;
}

void shelves_send(struct local_store *store)
{
	struct shelves *shelves = &store->shelves;
	if (shelves->working || (!shelves->first && !shelves->sweep_due))
		return;
	shelves->month = services_month(store->now);
	shelves->oldest = piles_oldest_month(store);
	shelves->calls = shelves->first;
	shelves->first = NULL;
	shelves->last = &shelves->first;
	shelves->waiting = 0;
	shelves->chain = store->chain;
	shelves->now_s = uv_now(store->loop) < store->settled_ms ? 0 : (uint32_t)time(NULL);
	shelves->writes = !store->counts.failed;
	shelves->grows = !store_is_full(store);
	shelves->sweeps = shelves->sweep_due && shelves->writes;
	shelves->sweep_due = false;
	shelves->working = true;
	shelves->work.data = store;
	store->busy++;
	uv_queue_work(store->loop, &shelves->work, work_on, worked);
}

static struct shelves_call *add(struct shelves *shelves, unsigned count, size_t size, void *context)
{
	size += sizeof(struct shelves_call) + count * sizeof(struct store_change);
	struct shelves_call *call = shelves->waiting < WAITING_MAX ? malloc(size) : NULL;
	if (!call)
		return NULL;
	*call = (struct shelves_call){.size = size, .context = context, .count = count};
	*shelves->last = call;
	shelves->last = &call->next;
	shelves->waiting += count;
	return call;
}

int local_get(struct store *base, const struct store_key *key, store_got got, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct shelves_call *call = add(&store->shelves, 1, sizeof(struct plain_record), context);
	if (!call)
		return -EAGAIN;
	call->got = got;
	call->changes[0] = (struct store_change){.key = *key};
	return 0;
}

int local_swap(struct store *base, const struct store_change *changes, unsigned count,
	store_done done, void *context)
{
	struct local_store *store = (struct local_store *)base;
	size_t size = 0;
	if (store->counts.failed)
		return -store->counts.failed;
	for (unsigned i = 0; i < count; i++) {
		if (changes[i].size > STORE_RECORD_MAX)
			return -EMSGSIZE;
		size += changes[i].size;
	}
	struct shelves_call *call = add(&store->shelves, count, size, context);
	if (!call)
		return -EAGAIN;
	call->done = done;
	uint8_t *data = data_of(call);
	for (unsigned i = 0; i < count; i++) {
		call->changes[i] = changes[i];
		if (changes[i].size > 0)
			call->changes[i].data = memcpy(data, changes[i].data, changes[i].size);
		data += changes[i].size;
	}
	return 0;
}

// ---- life ----

int shelves_open(struct local_store *store, const char *folder)
{
	struct shelves *shelves = &store->shelves;
	char *path;
	if (asprintf(&path, "%s/records", folder) < 0)
		return -ENOMEM;
	shelves->folder = path;
	shelves->last = &shelves->first;
	for (unsigned i = 0; i < SHELVES_OPEN; i++)
		shelves->open[i].files.items = -1;
	chain_lasting_keys(store->config.lasting_secret, &shelves->lasting_keys);
	return 0;
}

void shelves_close(struct local_store *store)
{
	struct shelves *shelves = &store->shelves;
	for (unsigned i = 0; shelves->folder && i < SHELVES_OPEN; i++)
		piles_month_close(&shelves->open[i].files);
	free(shelves->folder);
	sodium_memzero(shelves, sizeof(*shelves));
	sodium_memzero(store->config.lasting_secret, sizeof(store->config.lasting_secret));
}
