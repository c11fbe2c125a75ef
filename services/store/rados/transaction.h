// SPDX-License-Identifier: BSD-3-Clause
// A visit reads some keys of one object, and may then write to it. The write is atomic, and happens
// only if the keys that it keeps still have the values that were read. No machine holds a lock.
//
//     visit_begin, visit_want..., visits_read, visit_value..., visit_keep..., visit_set...,
//     visits_write, visits_end; after -ECANCELED from the beginning
//
// Functions in the plural block, and run all their visits in parallel. Any thread.
#pragma once

#include "services/store/rados/pool.h"

enum { VISIT_NAME_SIZE = 56, VISIT_KEY_SIZE = 56 };

// Valid until the visit ends. The bytes are not aligned.
struct visit_value {
	const uint8_t *bytes;
	size_t size; // 0: there is no such key
};

struct visit {
	char name[VISIT_NAME_SIZE];
	int result;
	unsigned part;      // of silence.h
	bool is_missing;    // the object; all its values are empty
	unsigned char more; // of visit_scan: further keys follow
	size_t data_size;   // that visit_want_data has got
	struct visit_key {
		char key[VISIT_KEY_SIZE];
		struct visit_value value;
	} * keys;
	unsigned count, room;
	rados_read_op_t read;
	rados_write_op_t write;
	rados_omap_iter_t values;
	rados_completion_t completion;
};

// Turns an error of librados into -EAGAIN (no answer), -ENOSPC, -EACCES or -EIO. 0 stays.
int visit_error(int result);

__attribute__((format(printf, 2, 3))) void visit_begin(
	struct visit *visit, const char *format, ...);
void visits_end(struct visit *visits, size_t count);

void visit_want(struct visit *visit, const char *key);
// Asks for the keys behind `after`, in their order, in place of visit_want. visit->keys gets them.
void visit_scan(struct visit *visit, const char *after, unsigned most);
void visit_want_data(struct visit *visit, uint64_t offset, void *out, size_t size);
// Returns 0 or the first error. Visits that want nothing cost nothing.
int visits_read(struct pool *pool, struct visit *visits, size_t count);
struct visit_value visit_value(const struct visit *visit, const char *key);

// Makes the write depend on the value that was read. These two precede all changes.
void visit_keep(struct visit *visit, const char *key);
void visit_expect(struct visit *visit, const char *key, const void *bytes, size_t size);
// These copy their arguments. Size 0 removes the key.
void visit_set(struct visit *visit, const char *key, const void *bytes, size_t size);
void visit_set_data(struct visit *visit, uint64_t offset, const void *bytes, size_t size);
void visit_truncate(struct visit *visit, uint64_t size);
// Removes the keys from `first` to before `end`, if the object exists.
void visit_remove_keys(struct visit *visit, const char *first, const char *end);
void visit_remove(struct visit *visit);
// Returns 0, -ECANCELED if a kept value or the object has gone, or a worse error. Each visit has
// its own result. After -EAGAIN the write may still happen.
int visits_write(struct pool *pool, struct visit *visits, size_t count);
// Does the same for removals, where a missing object is no error.
int visits_write_present(struct pool *pool, struct visit *visits, size_t count);
