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

struct record_tables_call {
	struct record_tables_call *next;
	size_t size; // of the allocation
	void *context;
	int result;
	store_got got; // NULL: it is a swap
	store_done done;
	unsigned count;
	// Their data follow. A get has one for its key, and a struct plain_record follows.
	struct store_change changes[];
};

static void *data_of(struct record_tables_call *call)
{
	return &call->changes[call->count];
}

// ---- on a thread ----

static int open_record_table(
	struct local_store *store, struct record_table *table, uint32_t month, bool make)
{
	struct record_tables *tables = &store->tables;
	struct chain_keys keys = tables->lasting_keys;
	const uint32_t first = tables->chain.month;
	if (month != STORE_LASTING)
		chain_record_keys(&tables->chain, month > first ? month : first, &keys);
	int result = prekey_month_open(&table->files, tables->folder, month, &keys, make);
	tables->mended += table->files.mended;
	sodium_memzero(&keys, sizeof(keys));
	return result == 0 && make && fsync(store->folder) != 0 ? -errno : result;
}

// Opens a record table and begins its transaction. Returns -ENOENT if there is none.
static int use_record_table(
	struct local_store *store, uint32_t month, bool make, struct record_table **out)
{
	struct record_tables *tables = &store->tables;
	const bool lasts = month == STORE_LASTING;
	struct record_table *table = &tables->open[lasts ? 0 : 1 + month % (TABLES_OPEN - 1)];
	*out = table;
	if (!lasts && (month < tables->oldest || month > tables->month + STORE_MONTHS_AHEAD))
		return make ? -ERANGE : -ENOENT;
	if (table->files.env && table->files.number != month) {
		if (table->files.txn)
			return -EAGAIN;
		prekey_month_close(&table->files);
	}
	int result = table->files.env ? 0 : open_record_table(store, table, month, make);
	if (result == 0 && !table->files.txn)
		result = prekey_month_begin(&table->files, tables->writes);
	return result;
}

static int carry_out(struct local_store *store, struct record_tables_call *call)
{
	const struct record_tables *tables = &store->tables;
	int result = call->got || tables->writes ? 0 : -EIO;
	for (unsigned i = 0; i < call->count && result == 0; i++) {
		const struct store_change *change = &call->changes[i];
		struct record_table *table;
		result = use_record_table(store, change->key.month, !call->got, &table);
		if (result == 0 && call->got)
			result =
				record_table_get(table, &change->key, tables->now_s, data_of(call));
		else if (result == 0)
			result = record_table_swap(table, change, tables->now_s, tables->grows);
	}
	return result;
}

static void remove_old(struct record_tables *tables)
{
	for (unsigned i = 1; i < TABLES_OPEN; i++)
		if (tables->open[i].files.number < tables->oldest)
			prekey_month_close(&tables->open[i].files);
	prekey_months_remove(tables->folder, STORE_LASTING + 1, tables->oldest);
	tables->cleaned = tables->oldest;
}

static void sweep(struct local_store *store, uint32_t month)
{
	struct record_table *table;
	if (use_record_table(store, month, false, &table) == 0)
		record_table_sweep(table, store->tables.now_s);
}

static void work_on(uv_work_t *work)
{
	struct local_store *store = work->data;
	struct record_tables *tables = &store->tables;
	MDB_stat lasting;
	tables->result = 0;
	if (tables->cleaned != tables->oldest)
		remove_old(tables);
	for (struct record_tables_call *call = tables->calls; call; call = call->next)
		call->result = carry_out(store, call);
	if (tables->sweeps) {
		sweep(store, STORE_LASTING);
		sweep(store, tables->month);
	}
	for (unsigned i = 0; i < TABLES_OPEN; i++) {
		struct prekey_month *files = &tables->open[i].files;
		const int result = files->txn ? prekey_month_end(files) : 0;
		if (result != 0)
			tables->result = result;
	}
	if (tables->open[0].files.env && mdb_env_stat(tables->open[0].files.env, &lasting) == 0)
		tables->lasting = lasting.ms_entries;
}

// ---- on the loop ----

static void answer(struct record_tables_call *call, int result)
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
	struct record_tables *tables = &store->tables;
	const int result = status ? status : tables->result;
	store->counts.mended += tables->mended;
	store->counts.lasting = tables->lasting;
	tables->mended = 0;
	sodium_memzero(&tables->chain, sizeof(tables->chain));
	if (result != 0 && result != -ENOSPC && result != -ENOMEM && !store_is_full(store))
		store->counts.failed = -result;
	// A get fails with its group, because it may have seen a change that is not on disk.
	for (struct record_tables_call *call = tables->calls, *next; call; call = next) {
		next = call->next;
		answer(call, result ? result : call->result);
	}
	tables->calls = NULL;
	tables->working = false;
	store->busy--;
}

void record_tables_send(struct local_store *store)
{
	struct record_tables *tables = &store->tables;
	if (tables->working || (!tables->first && !tables->sweep_due))
		return;
	tables->month = services_month(store->now);
	tables->oldest = prekey_oldest_month(store);
	tables->calls = tables->first;
	tables->first = NULL;
	tables->last = &tables->first;
	tables->waiting = 0;
	tables->chain = store->chain;
	tables->now_s = uv_now(store->loop) < store->settled_ms ? 0 : (uint32_t)time(NULL);
	tables->writes = !store->counts.failed;
	tables->grows = !store_is_full(store);
	tables->sweeps = tables->sweep_due && tables->writes;
	tables->sweep_due = false;
	tables->working = true;
	tables->work.data = store;
	store->busy++;
	uv_queue_work(store->loop, &tables->work, work_on, worked);
}

static struct record_tables_call *add(
	struct record_tables *tables, unsigned count, size_t size, void *context)
{
	size += sizeof(struct record_tables_call) + count * sizeof(struct store_change);
	struct record_tables_call *call = tables->waiting < WAITING_MAX ? malloc(size) : NULL;
	if (!call)
		return NULL;
	*call = (struct record_tables_call){.size = size, .context = context, .count = count};
	*tables->last = call;
	tables->last = &call->next;
	tables->waiting += count;
	return call;
}

int local_get(struct store *base, const struct store_key *key, store_got got, void *context)
{
	struct local_store *store = (struct local_store *)base;
	struct record_tables_call *call =
		add(&store->tables, 1, sizeof(struct plain_record), context);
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
	struct record_tables_call *call = add(&store->tables, count, size, context);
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

int record_tables_open(struct local_store *store, const char *folder)
{
	struct record_tables *tables = &store->tables;
	char *path;
	if (asprintf(&path, "%s/records", folder) < 0)
		return -ENOMEM;
	tables->folder = path;
	tables->last = &tables->first;
	for (unsigned i = 0; i < TABLES_OPEN; i++)
		tables->open[i].files.items = -1;
	chain_lasting_keys(store->config.lasting_secret, &tables->lasting_keys);
	return 0;
}

void record_tables_close(struct local_store *store)
{
	struct record_tables *tables = &store->tables;
	for (unsigned i = 0; tables->folder && i < TABLES_OPEN; i++)
		prekey_month_close(&tables->open[i].files);
	free(tables->folder);
	sodium_memzero(tables, sizeof(*tables));
	sodium_memzero(store->config.lasting_secret, sizeof(store->config.lasting_secret));
}
