// SPDX-License-Identifier: BSD-3-Clause
// The function table through which backend.c calls the store's two backends: local/ (the local
// disk) and rados/ (Ceph). Each backend implements the functions of store.h, with its own prefix in
// place of "store".
#pragma once

#include "services/store/store.h"

// Lists the functions that each backend implements. Expands X(prefix, name) for each of them.
// clang-format off
#define STORE_FUNCTIONS(X, prefix) \
	X(prefix, open) X(prefix, settle) X(prefix, close) X(prefix, tick) X(prefix, counts) \
	X(prefix, count_days) X(prefix, put) X(prefix, pull) X(prefix, prekeys_put) \
	X(prefix, prekeys_take) X(prefix, prekeys_look) X(prefix, get) X(prefix, swap) \
	X(prefix, file_announce) X(prefix, file_release) X(prefix, file_open) \
	X(prefix, file_finish) X(prefix, file_size) X(prefix, file_stored) \
	X(prefix, file_write) X(prefix, file_read) X(prefix, file_close)
// clang-format on
// Three X macros for the list of backend functions (STORE_FUNCTIONS). For each function, they
// generate a member of struct store_backend, a prototype, and an initialiser of that member.
#define STORE_MEMBER(prefix, name)  __typeof__(store_##name) *(name);
#define STORE_DECLARE(prefix, name) __typeof__(store_##name) prefix##_##name;
#define STORE_ENTRY(prefix, name)   .name = prefix##_##name,

struct store_backend {
	STORE_FUNCTIONS(STORE_MEMBER, store)
};

// The first member of each backend's struct for a store. It leads to the backend's functions.
struct store {
	const struct store_backend *backend;
};
// The first member of each backend's struct for an open file.
struct store_file {
	const struct store_backend *backend;
};

extern const struct store_backend local_backend, ceph_backend;
