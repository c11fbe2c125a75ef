// SPDX-License-Identifier: BSD-3-Clause
// Remembers the account records of senders who are not contacts, in case the user adds such a
// sender as a contact later. An account record is a user's signed list of their current keys,
// relays and devices. It tells the client if the sender has changed relays or removed a device.
//
// The file "strangers" holds the records, oldest first. Both functions ignore damaged data at its
// end. They return 0, or a negative errno and a message.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/record.h"

#define STRANGERS_RECORD "strangers"

// Stores a stranger's account record if it is valid and new. Evicts the oldest records if needed.
int strangers_note(const struct br_storage *storage, struct account_record *record,
	char error[RECORD_ERROR_SIZE]);
// Calls `each` for each stored account record with this identity key, and removes the record from
// the storage. Does not verify the records' signatures.
int strangers_take(const struct br_storage *storage, const uint8_t *identity_key,
	void (*each)(void *context, const struct account_record *record), void *context,
	char error[RECORD_ERROR_SIZE]);
