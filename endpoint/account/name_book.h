// SPDX-License-Identifier: BSD-3-Clause
// Stores what the client knows about user names that are registered at relays, such as @alice@HOST.
// The file "names" is a JSON object with the members below. The members "own" to "lost" are objects
// that map a name to a value.
//
//     version   1
//     own       for each of the user's names, an object:
//                 until     when the registration expires
//                 due       when the client next checks the registration
//                 card      hash of the user's contact card (public keys and relays)
//                 output    result of the relay's VOPRF (RFC 9497) for the name
//                 proof     shows other users that the user owns the name
//                 given     true if the user has offered the name to another user
//                 reclaim   true if the client must take the name back from a thief
//     found     for each name that was looked up: its owner's public identity key
//     changes   when the user claimed the name; if negative, when the user released it
//     lost      when the client noticed that the user no longer owns the name
//     told      hash of the names that were last sent to the user's other devices
//
// Bytes are hexadecimal. Functions return 0, or a negative errno and a message in book->error.
#pragma once

#include "endpoint/account/record.h"

#include <jansson.h>
#include <stdint.h>

struct name_book {
	const struct br_storage *storage;
	json_t *all, *own, *found, *changes, *lost;
	int lock; // the file's lock, from record_lock; -1: the book is open only for reading
	char error[RECORD_ERROR_SIZE];
};

// Reads the record "names". If `changes` is true, first locks the record, so that the caller can
// change it. After a failure, the caller need not close the book.
int name_book_open(struct name_book *book, const struct br_storage *storage, bool changes);
// Writes the record if it was opened for changes, and frees the book.
int name_book_close(struct name_book *book);

// Encodes up to 2,048 bytes as a new hexadecimal JSON string.
json_t *name_book_hex(const uint8_t *bytes, size_t size);
// Decodes a hexadecimal JSON string. Returns false unless it holds exactly `size` bytes.
bool name_book_bytes(const json_t *value, uint8_t *out, size_t size);
