// SPDX-License-Identifier: BSD-3-Clause
// See prekey_repair.h.
#include "services/store/local/prekey_repair.h"

#include "services/store/local/records.h"

#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

enum { PATH_SIZE = 512 };
static const size_t map_size = (size_t)1 << 38; // addresses only; the file grows as it fills

int prekey_records_open(const char *name, MDB_env **out)
{
	int code = mdb_env_create(out);
	if (code == 0)
		code = mdb_env_set_mapsize(*out, map_size);
	// One thread at a time, and `format` has the store's lock.
	if (code == 0)
		code = mdb_env_open(
			*out, name, MDB_NOSUBDIR | MDB_NOLOCK | MDB_NOTLS | MDB_NORDAHEAD, 0600);
	return code;
}

struct moving {
	MDB_txn *txn;
	MDB_dbi records;
	int code;
};

static void move_record(void *context, const struct record_found *found)
{
	struct moving *moving = context;
	MDB_val key = {found->key_size, (void *)(uintptr_t)found->key},
		value = {found->value_size, (void *)(uintptr_t)found->value};
	if (moving->code == 0)
		moving->code = mdb_put(moving->txn, moving->records, &key, &value, 0);
}

// All at once, so that a crash leaves the old file or the new one.
int prekey_records_copy(int from, const char *to, bool *damaged)
{
	struct moving moving = {0};
	MDB_env *env = NULL;
	int result = 0;
	moving.code = prekey_records_open(to, &env);
	if (moving.code == 0)
		moving.code = mdb_txn_begin(env, NULL, 0, &moving.txn);
	if (moving.code == 0)
		moving.code = mdb_dbi_open(moving.txn, NULL, 0, &moving.records);
	if (moving.code == 0)
		result = records_read(from, move_record, &moving);
	*damaged |= result == -EBADMSG;
	if (result == -EBADMSG) // what it has told is whole
		result = 0;
	if (moving.code == 0 && result == 0) {
		moving.code = mdb_txn_commit(moving.txn);
		moving.txn = NULL;
	}
	if (moving.txn)
		mdb_txn_abort(moving.txn);
	if (env)
		mdb_env_close(env);
	return result ? result : moving.code > 0 ? -moving.code : moving.code ? -EIO : 0;
}

int prekey_repair(const char *path, bool *mended)
{
	char name[PATH_SIZE], new_name[PATH_SIZE];
	struct stat st;
	snprintf(name, sizeof(name), "%s/records", path);
	snprintf(new_name, sizeof(new_name), "%s/records.new", path);
	int fd = open(name, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	if (fd < 0)
		return errno == ENOENT ? 0 : -errno;
	int result = fstat(fd, &st) ? -errno : st.st_size == 0 ? 0 : records_check(fd);
	if (result == -EBADMSG) {
		*mended = true;
		unlink(new_name);
		result = prekey_records_copy(fd, new_name, mended);
		if (result == 0 && rename(new_name, name) != 0)
			result = -errno;
	}
	close(fd);
	return result;
}
