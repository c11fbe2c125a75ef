// SPDX-License-Identifier: BSD-3-Clause
// The connection to a Ceph pool. All functions block. One thread opens and closes it, and any
// thread may use it in between.
#pragma once

#include "services/store/rados/librados.h"
#include "services/store/rados/silence.h"
#include "services/store/store.h"

#define POOL_NAMESPACE "blindrelay"

struct pool {
	rados_t cluster;
	rados_ioctx_t io;           // NULL: not connected
	atomic_uint timeout_ms;     // of one operation
	_Atomic uint64_t most_keys; // of one object, above which Ceph warns
	// Ceph has blocklisted this connection. It may be replaced as soon as it has no users.
	atomic_bool is_blocklisted;
	atomic_uint users;
	struct silence silence;
};

// Writes one line into error, and returns `result`.
__attribute__((format(printf, 3, 4))) int pool_fail(
	char error[static STORE_ERROR_SIZE], int result, const char *format, ...);
// Does the same for an operation that has failed.
int pool_explain(char error[static STORE_ERROR_SIZE], int result);

// Returns 0, or a negative errno and one line in error. least_ms: the shortest time-out.
[[nodiscard]] int pool_open(struct pool *pool, const char *conf, const char *name,
	unsigned least_ms, char error[static STORE_ERROR_SIZE]);
void pool_close(struct pool *pool);
// Returns false if the connection must not be used. pool_leave follows in both cases.
bool pool_enter(struct pool *pool);
void pool_leave(struct pool *pool);

struct pool_space {
	uint64_t free, bytes; // after replication; both 0: Ceph does not tell
};
// Asks the monitors. Returns 0 or a negative errno. letter_bytes: by the site's own count, because
// Ceph may leave omap out of a pool's size.
int pool_space(struct pool *pool, const char *name, uint64_t letter_bytes, struct pool_space *out);
// Reads their answer to `df detail`.
struct pool_space pool_space_parse(
	const char *json, size_t size, const char *name, uint64_t letter_bytes);

// Removes each object whose name `goes` accepts. Lists the whole pool. `stops` may be NULL.
int pool_remove_each(struct pool *pool, bool (*goes)(const void *context, const char *name),
	const void *context, const _Atomic bool *stops);
// Does the same for one of POOL_SLICES ranges of the objects' hashes.
enum { POOL_SLICES = 256 };
int pool_remove_slice(struct pool *pool, unsigned slice,
	bool (*goes)(const void *context, const char *name), const void *context,
	const _Atomic bool *stops);
