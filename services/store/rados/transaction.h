// SPDX-License-Identifier: BSD-3-Clause
// A transaction reads some keys of one object, and may then write to it. The write is atomic, and
// happens only if the keys that it keeps still have the values that were read. No machine holds a
// lock.
//
//     transaction_begin, transaction_want..., transactions_read, transaction_value...,
//     transaction_keep..., transaction_set..., transactions_write, transactions_end; after
//     -ECANCELED from the beginning
//
// Functions in the plural block, and run all their transactions in parallel. Any thread.
#pragma once

#include "services/store/rados/pool.h"

enum { TRANSACTION_NAME_SIZE = 56, TRANSACTION_KEY_SIZE = 56 };

// Valid until the transaction ends. The bytes are not aligned.
struct transaction_value {
	const uint8_t *bytes;
	size_t size; // 0: there is no such key
};

struct transaction {
	char name[TRANSACTION_NAME_SIZE];
	int result;
	unsigned part;      // of silence.h
	bool is_missing;    // the object; all its values are empty
	unsigned char more; // of transaction_scan: further keys follow
	size_t data_size;   // that transaction_want_data has got
	struct transaction_key {
		char key[TRANSACTION_KEY_SIZE];
		struct transaction_value value;
	} * keys;
	unsigned count, room;
	rados_read_op_t read;
	rados_write_op_t write;
	rados_omap_iter_t values;
	rados_completion_t completion;
};

// Turns an error of librados into -EAGAIN (no answer), -ENOSPC, -EACCES or -EIO. 0 stays.
int transaction_error(int result);

__attribute__((format(printf, 2, 3))) void transaction_begin(
	struct transaction *transaction, const char *format, ...);
void transactions_end(struct transaction *transactions, size_t count);

void transaction_want(struct transaction *transaction, const char *key);
// Asks for the keys behind `after`, in their order, in place of transaction_want. transaction->keys
// gets them.
void transaction_scan(struct transaction *transaction, const char *after, unsigned most);
void transaction_want_data(
	struct transaction *transaction, uint64_t offset, void *out, size_t size);
// Returns 0 or the first error. Transactions that want nothing cost nothing.
int transactions_read(struct pool *pool, struct transaction *transactions, size_t count);
struct transaction_value transaction_value(const struct transaction *transaction, const char *key);

// Makes the write depend on the value that was read. These two precede all changes.
void transaction_keep(struct transaction *transaction, const char *key);
void transaction_expect(
	struct transaction *transaction, const char *key, const void *bytes, size_t size);
// These copy their arguments. Size 0 removes the key.
void transaction_set(
	struct transaction *transaction, const char *key, const void *bytes, size_t size);
void transaction_set_data(
	struct transaction *transaction, uint64_t offset, const void *bytes, size_t size);
void transaction_truncate(struct transaction *transaction, uint64_t size);
// Removes the keys from `first` to before `end`, if the object exists.
void transaction_remove_keys(struct transaction *transaction, const char *first, const char *end);
void transaction_remove(struct transaction *transaction);
// Returns 0, -ECANCELED if a kept value or the object has gone, or a worse error. Each transaction
// has its own result. After -EAGAIN the write may still happen.
int transactions_write(struct pool *pool, struct transaction *transactions, size_t count);
// Does the same for removals, where a missing object is no error.
int transactions_write_present(struct pool *pool, struct transaction *transactions, size_t count);
