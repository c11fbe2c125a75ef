// SPDX-License-Identifier: BSD-3-Clause
// The stored record "account": this device's signing key, the account's newest signed record, and
// the relays that the user has left. It is no part of "identity", because each device gets that.
#pragma once

#include "endpoint/account/account_record.h"
#include "endpoint/account/identity.h"

#define OWN_ACCOUNT_RECORD "account"

enum { OWN_FORMERS_MAX = 4 };
enum { OWN_TELLS_DEVICES = 1, OWN_TELLS_CONTACTS = 2 };

struct own_former {
	char card[ENDPOINT_CONTACT_TEXT_SIZE]; // the user's, with this relay alone
	uint32_t used;                         // when the user left, or a message last came there
	uint32_t failed, retry; // the first of the failed visits in a row, and the next try; or 0
};

struct own_account {
	uint8_t seed[ENDPOINT_KEY_SIZE];
	// The identity, as of the last change.
	uint8_t identity_key[ENDPOINT_KEY_SIZE];
	char card[ENDPOINT_CONTACT_TEXT_SIZE];
	uint32_t devices; // devices_digest

	uint8_t untold; // who has yet to be told of a move: OWN_TELLS_*
	struct account_record record;
	uint8_t former_count;
	struct own_former formers[OWN_FORMERS_MAX];
};

typedef void own_change_fn(struct own_account *own, const void *context);

// Reads the account. If the identity has changed, works as own_account_change. card: that of the
// identity. Both functions return 0, or a negative errno and a message. The caller wipes *out.
int own_account_load(struct own_account *out, const struct identity *identity,
	const struct endpoint_contact *card, uint32_t now, char error[RECORD_ERROR_SIZE]);
// Brings the account up to date with the stored identity, calls `change` unless it is NULL, and
// writes the account, all under its lock.
int own_account_change(struct own_account *out, const struct br_storage *storage, uint32_t now,
	own_change_fn *change, const void *context, char error[RECORD_ERROR_SIZE]);
// Returns false if the data is malformed.
bool own_account_parse(struct own_account *out, const void *data, size_t size);
void own_account_drop_former(struct own_account *own, unsigned at);
void own_account_wipe(struct own_account *own);
