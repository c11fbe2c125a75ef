// SPDX-License-Identifier: BSD-3-Clause
// Detects a message that arrives over two transports, and a replayed message or call. It keeps a
// hash of the sender and id of each one that was recently shown to the user. These are saved in the
// storage under the name "seen". If the storage cannot be written, a copy in memory is used.
// Strangers and contacts have separate lists, so a stranger cannot evict a contact's hashes.
#pragma once

#include "endpoint/account/record.h"
#include "endpoint/messages/message_id.h"

#include <stdint.h>

enum { SEEN_MAX = 1024, SEEN_HASH_SIZE = 16 };

// The hashes of recent messages. The storage holds these bytes unchanged. All zeros mean empty.
struct seen {
	uint8_t hashes[2][SEEN_MAX][SEEN_HASH_SIZE]; // [0]: strangers, [1]: contacts; newest first
};

// Copies the stored hashes to *out, if there are any.
void seen_read(struct seen *out, const struct br_storage *storage);
// Returns true if `seen` has the message, or the storage does unless that is NULL. sender: the
// sender's authenticated 32-byte key.
bool seen_has(const struct seen *seen, const struct br_storage *storage, const uint8_t *sender,
	const uint8_t id[static MESSAGE_ID_SIZE]);
// Records that a message was shown. Writes to `seen`, and also to the storage unless that is NULL
// or cannot be written. of_contact: the sender is a contact.
void seen_add(struct seen *seen, const struct br_storage *storage, const uint8_t *sender,
	const uint8_t id[static MESSAGE_ID_SIZE], bool of_contact);
