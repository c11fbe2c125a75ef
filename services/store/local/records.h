// SPDX-License-Identifier: BSD-3-Clause
// Reads an LMDB file without using LMDB, which trusts the file and can crash on a damaged one. The
// store uses this code to check a file before LMDB opens it. A second process can also use it to
// read without a lock. The code then detects data that the writing process has overwritten, and
// reads again.
//
// Any thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

struct record_found {
	const uint8_t *key, *value; // valid until the callback returns
	size_t key_size, value_size;
};
typedef void (*record_each)(void *context, const struct record_found *found);

// Calls `each` for all records of the main database, in the order of their keys. Returns 0 or a
// negative errno. -EBADMSG: the file is damaged, and some records were left out. -EAGAIN: another
// process changes the file too fast. -ENOMEM: memory ran out.
int records_read(int fd, record_each each, void *context);

// Checks that LMDB can safely open the file: each page has the right type, and no page is
// referenced twice. No process may write to the file meanwhile. Returns 0, -EBADMSG or -ENOMEM.
//
// The check skips overflow pages, which hold long values and make up most of the file. The caller
// must check each long value with record_is_whole.
int records_check(int fd);
// Checks a value that LMDB has returned. Returns false if the value lies in overflow pages whose
// header is damaged. Deleting such a value would make LMDB free a wrong number of pages.
bool record_is_whole(const void *value, size_t size, size_t key_size, size_t page_size);
