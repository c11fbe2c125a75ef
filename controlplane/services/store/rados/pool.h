// SPDX-License-Identifier: BSD-3-Clause
// The connection to a Ceph pool. All functions block. One thread opens and closes it, and any
// thread may use it in between.
#pragma once

#include "controlplane/services/store/rados/librados.h"
#include "controlplane/services/store/store.h"

#define POOL_NAMESPACE "blindrelay"

struct pool {
	rados_t cluster;
	rados_ioctx_t io;    // NULL: not connected
	unsigned timeout_ms; // of one operation
};

// Writes one line into error, and returns `result`.
__attribute__((format(printf, 3, 4))) int pool_fail(
	char error[static STORE_ERROR_SIZE], int result, const char *format, ...);
// Does the same for an operation that has failed.
int pool_explain(char error[static STORE_ERROR_SIZE], int result);

// Returns 0, or a negative errno and one line in error. least_ms: the shortest time-out.
int pool_open(struct pool *pool, const char *conf, const char *name, unsigned least_ms,
	char error[static STORE_ERROR_SIZE]);
void pool_close(struct pool *pool);

struct pool_space {
	uint64_t free, bytes; // after replication; both 0: Ceph does not tell
};
// Asks the monitors. Returns 0 or a negative errno.
int pool_space(const struct pool *pool, const char *name, struct pool_space *out);
// Reads their answer to `df detail`.
struct pool_space pool_space_parse(const char *json, size_t size, const char *name);

// Removes each object whose name `goes` accepts. Lists the whole pool. `stops` may be NULL.
int pool_remove_each(const struct pool *pool, bool (*goes)(const void *context, const char *name),
	const void *context, const _Atomic bool *stops);
