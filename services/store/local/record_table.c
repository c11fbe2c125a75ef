// SPDX-License-Identifier: BSD-3-Clause
// See record_table.h.
#include "services/store/local/record_table.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { SWEPT_AT_ONCE = 256 };
static_assert(SEALED_RECORD_MAX < 2000, "it lies in a leaf page, which records_check has checked");

static int unseal(const struct shelf *shelf, const MDB_val *mark, const MDB_val *value,
	uint32_t now_s, struct plain_record *out)
{
	if (mark->mv_size != SEAL_MARK_SIZE)
		return -EBADMSG;
	return seal_record_open(
		&shelf->files.keys, mark->mv_data, value->mv_data, value->mv_size, now_s, out);
}

// Notes a failed write, which aborts the transaction.
static int wrote(struct shelf *shelf, int code)
{
	const int result = code == MDB_NOTFOUND ? 0 : piles_error(code);
	if (shelf->files.result == 0)
		shelf->files.result = result;
	return result;
}

int shelf_get(
	struct shelf *shelf, const struct store_key *key, uint32_t now_s, struct plain_record *out)
{
	uint8_t bytes[SEAL_MARK_SIZE];
	MDB_val mark = {sizeof(bytes), bytes}, value;
	seal_record_mark(&shelf->files.keys, key, bytes);
	const int code = mdb_get(shelf->files.txn, shelf->files.records, &mark, &value);
	return code ? piles_error(code) : unseal(shelf, &mark, &value, now_s, out);
}

int shelf_swap(struct shelf *shelf, const struct store_change *change, uint32_t now_s, bool grows)
{
	struct piles_month *files = &shelf->files;
	struct plain_record record = {0};
	uint8_t bytes[SEAL_MARK_SIZE], sealed[SEALED_RECORD_MAX];
	MDB_val mark = {sizeof(bytes), bytes};
	const int size = shelf_get(shelf, &change->key, now_s, &record);
	sodium_memzero(record.data, sizeof(record.data));
	if (size < 0 && size != -ENOENT && size != -EBADMSG)
		return size;
	const uint32_t version = size < 0 ? 0 : record.version;
	if (change->expected != STORE_ANY_VERSION && change->expected != version)
		return -ESTALE;
	seal_record_mark(&shelf->files.keys, &change->key, bytes);
	if (change->size == 0)
		return wrote(shelf, mdb_del(files->txn, files->records, &mark, NULL));
	if (version == 0 && !grows)
		return -ENOSPC;
	MDB_val value = {seal_record(&files->keys, bytes, change, version, sealed), sealed};
	return wrote(shelf, mdb_put(files->txn, files->records, &mark, &value, 0));
}

// Keeps records that do not decrypt, because the right key may be put back.
void shelf_sweep(struct shelf *shelf, uint32_t now_s)
{
	struct plain_record record;
	MDB_val mark = {sizeof(shelf->swept), shelf->swept}, value;
	MDB_cursor *cursor;
	if (mdb_cursor_open(shelf->files.txn, shelf->files.records, &cursor) != 0)
		return;
	int code = mdb_cursor_get(cursor, &mark, &value, MDB_SET_RANGE);
	for (unsigned i = 0; code == 0 && i < SWEPT_AT_ONCE; i++) {
		if (unseal(shelf, &mark, &value, now_s, &record) == -ENOENT)
			code = wrote(shelf, mdb_cursor_del(cursor, 0));
		if (code == 0)
			code = mdb_cursor_get(cursor, &mark, &value, MDB_NEXT);
	}
	if (code == 0 && mark.mv_size == sizeof(shelf->swept))
		memmove(shelf->swept, mark.mv_data, sizeof(shelf->swept));
	else
		memset(shelf->swept, 0, sizeof(shelf->swept));
	mdb_cursor_close(cursor);
	sodium_memzero(&record, sizeof(record));
}
