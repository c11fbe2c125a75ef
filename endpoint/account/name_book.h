// SPDX-License-Identifier: BSD-3-Clause
// Stores what the client knows about user names that are registered at relays, such as @alice@HOST.
// The data is in the JSON file "names", and a "book" is that file in memory. Binary values are
// stored as hexadecimal strings.
//
// Functions return 0, or a negative errno and a message in book->error.
#pragma once

#include "endpoint/account/record.h"

#include <jansson.h>
#include <stdint.h>

// The file "names" in memory. Its top-level JSON object has these members:
//
//     version   1
//     own       maps each of the user's names to its registration at the relay
//     found     maps each name that the user has looked up to its owner's public key
//     changes   maps a name to the time at which the user claimed it, or to the negated time at
//               which the user released it
//     lost      maps each name that the user has lost to the time at which the client noticed
//     told      hash of the names that were last sent to the user's other devices
struct name_book {
	const struct br_storage *storage;
	// `all` is the file's top-level JSON object. The other pointers are its members.
	//
	// For each name that the user owns, `own` holds an object with these members:
	//     until     when the name's registration expires
	//     due       when the client next checks the registration
	//     card      hash of the user's contact card (public keys and relays)
	//     output    result of the relay's VOPRF (RFC 9497) for the name
	//     proof     lets other users verify that the user owns the name
	//     given     true if the user has offered the name to another user
	//     reclaim   true if the next renewal must take the name back, because a stolen
	//               device may have given it away
	json_t *all, *own, *found, *changes, *lost;
	int lock; // the file's lock, from record_lock; -1: the book is open only for reading
	char error[RECORD_ERROR_SIZE];
};

// Reads the file "names" into `book`. To modify the file, pass true for `changes`, which locks it
// first. After a failure, the caller need not close the book.
[[nodiscard]] int name_book_open(
	struct name_book *book, const struct br_storage *storage, bool changes);
// Frees the book. If the book was opened for modification, first writes it to the file "names".
int name_book_close(struct name_book *book);

// Encodes up to 2,048 bytes as a new hexadecimal JSON string.
json_t *name_book_hex(const uint8_t *bytes, size_t size);
// Decodes a hexadecimal JSON string. Returns false unless it holds exactly `size` bytes.
bool name_book_bytes(const json_t *value, uint8_t *out, size_t size);
