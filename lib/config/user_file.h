// SPDX-License-Identifier: BSD-3-Clause
// Reads the file of [turn] user-file into a hash table. Each line has a name and its key, as coturn
// stores it. The last line is "end", so a file that is cut short shows it.
//
// The table holds a keyed hash of each name, not the name. It never changes after the reading. Any
// thread.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum {
	USER_KEY_SIZE = 16, // MD5 of name:realm:password
	USER_FILE_LINES_MAX = 2000000,
	USER_FILE_BYTES_MAX = 256 << 20,
	USER_FILE_TROUBLE_SIZE = 240,
};

struct user_table {
	struct user_entry *entries;
	size_t size, count; // places, and users in them
	uint8_t hash_key[16];
	bool is_whole; // the file had its last line
};

// Both fill *out, which the caller clears. `trouble` gets a cause and its remedy, or an empty text.
// It names no user. They return 0 if the file is whole or has a user, even if lines were skipped.
// Else they return a negative errno: -EAGAIN if the file has changed during the reading.
int user_file_read(
	const char *path, struct user_table *out, char trouble[static USER_FILE_TROUBLE_SIZE]);
[[nodiscard]] int user_file_parse(const char *bytes, size_t length, struct user_table *out,
	char trouble[static USER_FILE_TROUBLE_SIZE]);

// Makes an empty table with room for `count` users. Returns 0 or -ENOMEM.
int user_table_init(struct user_table *table, size_t count);
// Adds a user, for whom there must be room. Returns false if the name has another key already.
bool user_table_add(struct user_table *table, const char *name, size_t length,
	const uint8_t key[static USER_KEY_SIZE]);
// Copies the user's key. Returns false if there is no such user.
bool user_table_find(const struct user_table *table, const char *name, size_t length,
	uint8_t key[static USER_KEY_SIZE]);
// Wipes and frees the users.
void user_table_clear(struct user_table *table);
