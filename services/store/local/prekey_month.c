// SPDX-License-Identifier: BSD-3-Clause
// See prekey_month.h.
#include "services/store/local/prekey_month.h"

#include "services/store/local/prekey_repair.h"
#include "services/store/local/records.h"

#include <sodium.h>

#include <assert.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 512 };

// LMDB's own codes lie below -30000, the system's are positive.
int prekey_batches_error(int code)
{
	if (code == MDB_NOTFOUND)
		return -ENOENT;
	if (code == MDB_MAP_FULL || code == EDQUOT)
		return -ENOSPC;
	return code > 0 ? -code : code < 0 ? -EIO : 0;
}

void prekey_month_mark(const struct prekey_month *month, const uint8_t address[static 32],
	uint8_t out[static SEAL_MARK_SIZE])
{
	crypto_shorthash_siphashx24(out, address, 32, month->keys.mark);
}

// ---- the folder ----

static int sync_folder(const char *path)
{
	int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int result = fd < 0 || fsync(fd) != 0 ? -errno : 0;
	if (fd >= 0)
		close(fd);
	return result;
}

static int open_files(struct prekey_month *month, const char *path)
{
	char name[PATH_SIZE];
	MDB_txn *txn;
	snprintf(name, sizeof(name), "%s/items", path);
	month->items = open(name, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (month->items < 0)
		return -errno;
	int result = prekey_repair(path, &month->mended);
	if (result != 0)
		return result;
	snprintf(name, sizeof(name), "%s/records", path);
	int code = prekey_records_open(name, &month->env);
	if (code == 0)
		code = mdb_txn_begin(month->env, NULL, 0, &txn);
	if (code != 0)
		return prekey_batches_error(code);
	code = mdb_dbi_open(txn, NULL, 0, &month->records);
	if (code == 0)
		return prekey_batches_error(mdb_txn_commit(txn));
	mdb_txn_abort(txn);
	return prekey_batches_error(code);
}

static const char *const file_names[] = {"records", "items", "records.new"};

uint64_t prekey_month_used(const char *folder, uint32_t number)
{
	char name[PATH_SIZE];
	struct stat st;
	uint64_t used = 0;
	for (unsigned i = 0; i < sizeof(file_names) / sizeof(*file_names); i++) {
		snprintf(name, sizeof(name), "%s/%u/%s", folder, number, file_names[i]);
		used += stat(name, &st) == 0 ? (uint64_t)st.st_blocks * S_BLKSIZE : 0;
	}
	return used;
}

static void remove_folder(const char *path)
{
	char name[PATH_SIZE];
	for (unsigned i = 0; i < sizeof(file_names) / sizeof(*file_names); i++) {
		snprintf(name, sizeof(name), "%s/%s", path, file_names[i]);
		unlink(name);
	}
	rmdir(path);
}

void prekey_months_remove(const char *folder, uint32_t first, uint32_t end)
{
	char path[PATH_SIZE / 2], rest;
	unsigned number;
	DIR *months = opendir(folder);
	if (!months)
		return;
	for (const struct dirent *item; (item = readdir(months));) {
		if (sscanf(item->d_name, "%u%c", &number, &rest) != 1 || number < first ||
			number >= end)
			continue;
		snprintf(path, sizeof(path), "%s/%u", folder, number);
		remove_folder(path);
	}
	closedir(months);
}

// Under another name until its files are whole.
static int make_month(const char *folder, const char *path)
{
	struct prekey_month month = {.items = -1};
	char new_path[PATH_SIZE / 2];
	snprintf(new_path, sizeof(new_path), "%s/new", folder);
	remove_folder(new_path);
	if ((mkdir(folder, 0700) != 0 && errno != EEXIST) || mkdir(new_path, 0700) != 0)
		return -errno;
	int result = open_files(&month, new_path);
	prekey_month_close(&month);
	if (result == 0)
		result = sync_folder(new_path);
	if (result == 0 && rename(new_path, path) != 0)
		result = -errno;
	return result == 0 ? sync_folder(folder) : result;
}

int prekey_month_open(struct prekey_month *month, const char *folder, uint32_t number,
	const struct chain_keys *keys, bool make)
{
	char path[PATH_SIZE / 2];
	int result = 0;
	if (snprintf(path, sizeof(path), "%s/%u", folder, number) >= (int)sizeof(path))
		return -ENAMETOOLONG;
	*month = (struct prekey_month){.number = number, .items = -1, .keys = *keys};
	if (access(path, F_OK) != 0)
		result = make && errno == ENOENT ? make_month(folder, path) : -errno;
	if (result == 0)
		result = open_files(month, path);
	if (result != 0)
		prekey_month_close(month);
	return result;
}

void prekey_month_close(struct prekey_month *month)
{
	if (month->txn)
		mdb_txn_abort(month->txn);
	if (month->env)
		mdb_env_close(month->env);
	if (month->items >= 0)
		close(month->items);
	sodium_memzero(month, sizeof(*month));
	month->items = -1;
}

int prekey_month_begin(struct prekey_month *month, bool writes)
{
	month->writes = writes;
	month->wrote_items = false;
	month->result = 0;
	return prekey_batches_error(
		mdb_txn_begin(month->env, NULL, writes ? 0 : MDB_RDONLY, &month->txn));
}

int prekey_month_end(struct prekey_month *month)
{
	MDB_txn *txn = month->txn;
	int result = month->result;
	if (result == 0 && month->wrote_items && fdatasync(month->items) != 0)
		result = -errno;
	month->txn = NULL;
	if (result == 0)
		return prekey_batches_error(mdb_txn_commit(txn));
	mdb_txn_abort(txn);
	return result;
}

// ---- records ----

static int get(struct prekey_month *month, const uint8_t *mark, struct prekey_record *out)
{
	MDB_val key = {SEAL_MARK_SIZE, (void *)(uintptr_t)mark}, value;
	int result = prekey_batches_error(mdb_get(month->txn, month->records, &key, &value));
	if (result != 0)
		return result;
	MDB_stat file;
	return prekey_record_read(out, value.mv_data, value.mv_size) &&
			       mdb_stat(month->txn, month->records, &file) == 0 &&
			       record_is_whole(
				       value.mv_data, value.mv_size, key.mv_size, file.ms_psize)
		       ? 0
		       : -EIO;
}

static int set(struct prekey_month *month, const void *key, size_t key_size, const void *value,
	size_t value_size)
{
	MDB_val from = {key_size, (void *)(uintptr_t)key},
		to = {value_size, (void *)(uintptr_t)value};
	month->result = prekey_batches_error(mdb_put(month->txn, month->records, &from, &to, 0));
	return month->result;
}

static struct prekey_batch tell(const struct prekey_record *record)
{
	return (struct prekey_batch){.version = record->version,
		.missed = record->missed,
		.left = record->count - record->taken};
}

int prekey_batch_look(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	struct prekey_batch *out)
{
	struct prekey_record record;
	int result = get(month, mark, &record);
	if (result == 0)
		*out = tell(&record);
	return result;
}

// ---- new ones ----

// No place is used twice in a month.
static int next_place(struct prekey_month *month, uint32_t *out)
{
	static const char name[] = "places"; // no mark is that short
	MDB_val key = {sizeof(name), (void *)(uintptr_t)name}, value;
	int result = prekey_batches_error(mdb_get(month->txn, month->records, &key, &value));
	*out = 0;
	if (result == 0 && value.mv_size == sizeof(*out))
		memcpy(out, value.mv_data, sizeof(*out));
	else if (result != -ENOENT)
		return result ? result : -EIO;
	// The number may have been lost with damaged records, but not the items.
	struct stat st;
	const uint32_t used =
		fstat(month->items, &st)
			? 0
			: (uint32_t)((st.st_size + BATCH_PLACE_SIZE - 1) / BATCH_PLACE_SIZE);
	*out = *out > used ? *out : used;
	++*out;
	return set(month, name, sizeof(name), out, sizeof(*out));
}

static int write_items(struct prekey_month *month, const uint8_t *mark, uint32_t place,
	const struct prekey_batch_new *put)
{
	const size_t size = (size_t)put->count * PREKEY_ITEM_ROOM;
	uint8_t *bytes = malloc(size);
	size_t written = 0;
	if (!bytes)
		return -ENOMEM;
	for (unsigned i = 0; i < put->count; i++)
		seal_bytes(&month->keys, mark, i, put->items + (size_t)i * SERVICES_ITEM_SIZE,
			SERVICES_ITEM_SIZE, bytes + (size_t)i * PREKEY_ITEM_ROOM);
	month->wrote_items = true;
	while (written < size) {
		ssize_t more = pwrite(month->items, bytes + written, size - written,
			prekey_batch_position(place, 0) + (off_t)written);
		if (more <= 0 && errno != EINTR)
			break;
		written += more > 0 ? (size_t)more : 0;
	}
	free(bytes);
	return written == size ? 0 : errno ? -errno : -EIO;
}

static bool is_same(const struct prekey_month *month, const uint8_t *mark,
	const struct prekey_record *record, const uint8_t *bundle)
{
	uint8_t old[SERVICES_BUNDLE_SIZE];
	return seal_open(&month->keys, mark, PREKEY_BUNDLE, record->bundle, sizeof(old), old) &&
	       memcmp(old, bundle, sizeof(old)) == 0;
}

int prekey_batch_put(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct prekey_batch_new *put, struct prekey_batch *out)
{
	struct prekey_record record = {0};
	int result = get(month, mark, &record);
	if (result != 0 && result != -ENOENT)
		return result;
	const uint32_t before = record.place;
	*out = tell(&record);
	if (result == 0 && put->version <= record.version)
		return put->version == record.version && is_same(month, mark, &record, put->bundle)
			       ? 0
			       : -ESTALE;
	record.version = put->version;
	seal_bytes(&month->keys, mark, PREKEY_BUNDLE, put->bundle, SERVICES_BUNDLE_SIZE,
		record.bundle);
	result = 0;
	if (put->count > 0) {
		record.count = (uint8_t)put->count;
		record.taken = 0;
		record.missed = 0;
		result = next_place(month, &record.place);
		if (result == 0)
			result = write_items(month, mark, record.place, put);
	}
	if (result == 0)
		result = set(month, mark, SEAL_MARK_SIZE, &record, sizeof(record));
	*out = tell(&record);
	out->freed = put->count > 0 ? before : 0;
	return result;
}

void prekey_batch_free(const struct prekey_month *month, uint32_t place)
{
	// If the file system cannot, the month's end does it.
	fallocate(month->items, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		prekey_batch_position(place, 0), BATCH_PLACE_SIZE);
}

// ---- taking ----

int prekey_batch_take(struct prekey_month *month, const uint8_t mark[static SEAL_MARK_SIZE],
	const struct prekey_batch_item *again, bool wants_item, struct prekey_batch_taken *out)
{
	struct prekey_record record;
	int result = get(month, mark, &record);
	if (result != 0)
		return result;
	if (!seal_open(&month->keys, mark, PREKEY_BUNDLE, record.bundle, SERVICES_BUNDLE_SIZE,
		    out->bundle))
		return -EIO;
	const bool had_it = again->place != 0 && again->place == record.place;
	out->item = had_it ? *again : (struct prekey_batch_item){0};
	if (!had_it && wants_item && month->writes && record.taken < record.count)
		out->item = (struct prekey_batch_item){record.place, record.taken++};
	if (out->item.place != 0 && !prekey_batch_read_item(month->items, &month->keys, mark,
					    &record, out->item.number, out->bytes))
		out->item.place = 0;
	if (out->item.place == 0 && record.missed < SERVICES_TAKES_MAX)
		record.missed++;
	out->batch = tell(&record);
	return month->writes && !had_it ? set(month, mark, SEAL_MARK_SIZE, &record, sizeof(record))
					: 0;
}
