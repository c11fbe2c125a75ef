// SPDX-License-Identifier: BSD-3-Clause
// The file (storage record) "names", about user names that are registered at relays. It holds the
// user's own names, and the identity key that each lookup of another name has found. The file is a
// JSON object:
//
//     version   1
//     own       {ADDRESS: {until: expiry, due: next check, card: hash of the contact card,
//                          output: the VOPRF's output, proof, given: offered to another user,
//                          reclaim: claim the name back if it was stolen}}
//     found     {ADDRESS: identity key}
//     changes   {ADDRESS: when the user claimed the name, or minus the time of its release}
//     lost      {ADDRESS: when the client noticed that the name was given away or released}
//     told      hash of the names that were last sent to the user's other devices
//
// ADDRESS is a name such as @alice@HOST. Bytes are hexadecimal. Functions return 0, or a negative
// errno and a message in book->error.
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
