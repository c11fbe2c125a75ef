// SPDX-License-Identifier: BSD-3-Clause
// The identity file: namespace id, the seeds of identity key and delivery key, and the relays at
// which its owner is to be reached. Text, for its owner's eyes only; made at first use, written
// whole or not at all.
//
//     version = 2
//     namespace = ...            32 bytes, base64url
//     identity-seed = ...        32 bytes; the RFC 8032 private key of who we are
//     delivery-seed = ...        32 bytes; the one of where we are reached, made independently
//     relay = HOST:PORT          up to four addresses of the first relay
//     relay-key = ...
//     second-relay = HOST:PORT   the same of the second
//     second-relay-key = ...
//     device = ...               on the first device: the key of a further one; up to seven
//     device-seed = ...          on a further device: its own private key
//     device-term = N            rises with each removal of a device
//     joins = ...                the identity key that this device waits for; its seeds are
//     temporary
//
// Version 1 had no version line and one seed, now the delivery seed: such a file is written anew
// with an identity seed when it is first read.
#pragma once

#include "endpoint/account/devices.h"
#include "endpoint/account/record.h"
#include "endpoint/contact.h"
#include "endpoint/reasons.h"

#include <limits.h>

enum { IDENTITY_ERROR_SIZE = RECORD_ERROR_SIZE, IDENTITY_TEXT_SIZE = 4096 };

// Tells the user of `upgraded`. Takes the path.

struct identity {
	const struct br_storage *storage;
	char path[PATH_MAX]; // the record's location, for messages
	uint8_t namespace_id[ENDPOINT_KEY_SIZE];
	uint8_t identity_seed[ENDPOINT_KEY_SIZE]; // RFC 8032 private keys; wiped by identity_wipe
	uint8_t delivery_seed[ENDPOINT_KEY_SIZE];
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t relay_count;
	struct devices devices;
	bool is_joining;
	uint8_t joins[ENDPOINT_KEY_SIZE];
	bool upgraded; // from version 1 by this reading: the contact is another one now
};

// Reads the record "identity", or makes one if there is none; *made says so. Clients that do so at
// once get the same identity. Returns 0, or a negative errno and a message in error.
int identity_load(struct identity *identity, const struct br_storage *storage, bool *made,
	char error[IDENTITY_ERROR_SIZE]);
// Does the same for the application with this tag, and refuses another's identity. 0: any.
int identity_load_app(struct identity *identity, const struct br_storage *storage, uint64_t app,
	bool *made, struct reason *why);
// Reads the record, also while the device joins. Makes none.
int identity_read(struct identity *identity, const struct br_storage *storage,
	char error[IDENTITY_ERROR_SIZE]);
// Stores a temporary identity at the card's relays, unless the storage has the card's identity,
// or has had other devices. -EEXIST: it has another identity, or contacts.
int identity_begin_joining(
	const struct br_storage *storage, const struct endpoint_contact *card, struct reason *why);
// Reads the file of an identity that was loaded again, lets `change` change it, and writes it, all
// under its lock. Negative errno, and error; the file is as it was then.
int identity_change(struct identity *identity,
	void (*change)(struct identity *identity, const void *context), const void *context,
	char error[IDENTITY_ERROR_SIZE]);
// Returns true if the storage has an identity of another application than the card's. Makes none.
bool identity_has_other_app(const struct br_storage *storage, const struct endpoint_contact *card);
void identity_wipe(struct identity *identity);

// What others get to know of it.
void identity_contact(const struct identity *identity, struct endpoint_contact *out);

// The file's text there and back. The parser takes anything of `size` bytes with a 0 behind them
// and writes to it. -EINVAL or -EPROTONOSUPPORT, and error, which begins with the identity's path;
// *version is 1 or 2: an identity of version 1 has no identity seed yet.
int identity_parse(struct identity *identity, char *text, size_t size, unsigned *version,
	char error[IDENTITY_ERROR_SIZE]);
// Returns the length.
size_t identity_format(const struct identity *identity, char text[IDENTITY_TEXT_SIZE]);

// 32 bytes as base64, with or without padding, either alphabet. False: it is not that.
bool identity_key_parse(const char *text, uint8_t out[ENDPOINT_KEY_SIZE]);
