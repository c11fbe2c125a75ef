// SPDX-License-Identifier: BSD-3-Clause
// See record_table.h.
#include "services/store/local/record_table.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { SWEPT_AT_ONCE = 256 };
static_assert(SEALED_RECORD_MAX < 2000, "it lies in a leaf page, which records_check has checked");

static int unseal(const struct record_table *table, const MDB_val *mark, const MDB_val *value,
	uint32_t now_s, struct plain_record *out)
{
	if (mark->mv_size != SEAL_MARK_SIZE)
		return -EBADMSG;
	return seal_record_open(
		&table->files.keys, mark->mv_data, value->mv_data, value->mv_size, now_s, out);
}

// Notes a failed write, which aborts the transaction.
static int wrote(struct record_table *table, int code)
{
	const int result = code == MDB_NOTFOUND ? 0 : prekey_batches_error(code);
	if (table->files.result == 0)
		table->files.result = result;
	return result;
}

int record_table_get(struct record_table *table, const struct store_key *key, uint32_t now_s,
	struct plain_record *out)
{
	uint8_t bytes[SEAL_MARK_SIZE];
	MDB_val mark = {sizeof(bytes), bytes}, value;
	seal_record_mark(&table->files.keys, key, bytes);
	const int code = mdb_get(table->files.txn, table->files.records, &mark, &value);
	return code ? prekey_batches_error(code) : unseal(table, &mark, &value, now_s, out);
}

int record_table_swap(
	struct record_table *table, const struct store_change *change, uint32_t now_s, bool grows)
{
	struct prekey_month *files = &table->files;
	struct plain_record record = {0};
	uint8_t bytes[SEAL_MARK_SIZE], sealed[SEALED_RECORD_MAX];
	MDB_val mark = {sizeof(bytes), bytes};
	const int size = record_table_get(table, &change->key, now_s, &record);
	sodium_memzero(record.data, sizeof(record.data));
	if (size < 0 && size != -ENOENT && size != -EBADMSG)
		return size;
	const uint32_t version = size < 0 ? 0 : record.version;
	if (change->expected != STORE_ANY_VERSION && change->expected != version)
		return -ESTALE;
	seal_record_mark(&table->files.keys, &change->key, bytes);
	if (change->size == 0)
		return wrote(table, mdb_del(files->txn, files->records, &mark, NULL));
	if (version == 0 && !grows)
		return -ENOSPC;
	MDB_val value = {seal_record(&files->keys, bytes, change, version, sealed), sealed};
	return wrote(table, mdb_put(files->txn, files->records, &mark, &value, 0));
}

// Keeps records that do not decrypt, because the right key may be put back.
void record_table_sweep(struct record_table *table, uint32_t now_s)
{
	struct plain_record record;
	MDB_val mark = {sizeof(table->swept), table->swept}, value;
	MDB_cursor *cursor;
	if (mdb_cursor_open(table->files.txn, table->files.records, &cursor) != 0)
		return;
	int code = mdb_cursor_get(cursor, &mark, &value, MDB_SET_RANGE);
	for (unsigned i = 0; code == 0 && i < SWEPT_AT_ONCE; i++) {
		if (unseal(table, &mark, &value, now_s, &record) == -ENOENT)
			code = wrote(table, mdb_cursor_del(cursor, 0));
		if (code == 0)
			code = mdb_cursor_get(cursor, &mark, &value, MDB_NEXT);
	}
	if (code == 0 && mark.mv_size == sizeof(table->swept))
		memmove(table->swept, mark.mv_data, sizeof(table->swept));
	else
		memset(table->swept, 0, sizeof(table->swept));
	mdb_cursor_close(cursor);
	sodium_memzero(&record, sizeof(record));
}
