// SPDX-License-Identifier: BSD-3-Clause
// The identity file holds the user's private keys ("seeds") and relays. The identity key identifies
// the user. The user's addresses at relays are derived from the delivery key and the namespace id.
// The contact card is the public part of all this.
//
// The file is the record "identity" of the client's storage. It is text, and is created at first
// use. Only its owner can read it, and writes are atomic.
//
//     version = 2
//     namespace = ...            32 bytes, base64url
//     identity-seed = ...        32 bytes; the private identity key (RFC 8032)
//     delivery-seed = ...        32 bytes; the private delivery key, generated independently
//     relay = HOST:PORT          up to four addresses of the first relay
//     relay-key = ...
//     second-relay = HOST:PORT   up to four addresses of the second relay
//     second-relay-key = ...
//     device = ...               on the user's first device: another device's key; up to seven
//     device-seed = ...          on any other device: its own private key
//     device-term = N            rises with each removal of a device
//     joins = ...                the identity key of the user that this device asks to join; until
//                                then, the seeds above are temporary
//
// A file of version 1 has no version line, and only the delivery seed. The first read of such a
// file adds an identity seed, and rewrites the file.
#pragma once

#include "endpoint/account/devices.h"
#include "endpoint/account/record.h"
#include "endpoint/contact.h"
#include "endpoint/reasons.h"

#include <limits.h>

enum { IDENTITY_ERROR_SIZE = RECORD_ERROR_SIZE, IDENTITY_TEXT_SIZE = 4096 };

struct identity {
	const struct br_storage *storage;
	char path[PATH_MAX]; // where the identity is stored, for error messages
	uint8_t namespace_id[ENDPOINT_KEY_SIZE];
	uint8_t identity_seed[ENDPOINT_KEY_SIZE]; // RFC 8032 private keys; wiped by identity_wipe
	uint8_t delivery_seed[ENDPOINT_KEY_SIZE];
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t relay_count;
	struct devices devices;
	bool is_joining;
	uint8_t joins[ENDPOINT_KEY_SIZE];
	// Loading has converted a file of version 1. That adds an identity key, so the user's
	// contact card has changed.
	bool upgraded;
};

// Reads the record "identity". If there is none, creates it and sets *made. Concurrent clients get
// the same identity. Returns 0, or a negative errno and a message in `error`.
int identity_load(struct identity *identity, const struct br_storage *storage, bool *made,
	char error[IDENTITY_ERROR_SIZE]);
// Works as identity_load, but refuses an identity that was made for another application. `app` is
// the expected application tag, a number in the namespace id (contact/app.h). An `app` of 0 accepts
// any identity.
int identity_load_app(struct identity *identity, const struct br_storage *storage, uint64_t app,
	bool *made, struct reason *why);
// Reads the record "identity", even the temporary one of a device that waits to join another
// identity. Never creates an identity.
int identity_read(struct identity *identity, const struct br_storage *storage,
	char error[IDENTITY_ERROR_SIZE]);
// Prepares this device to become another device of the user whose contact card is `card`. Stores a
// temporary identity with the card's relays. Returns 0, or a negative errno and a reason. Returns
// -EEXIST if the storage already holds another identity, or contacts. Changes nothing and returns 0
// if the stored identity is that user's, or has ever had several devices.
int identity_begin_joining(
	const struct br_storage *storage, const struct endpoint_contact *card, struct reason *why);
// Locks the file of a loaded identity, rereads it, calls `change`, and writes the result. On
// failure, leaves the file unchanged and returns a negative errno and a message in `error`.
int identity_change(struct identity *identity,
	void (*change)(struct identity *identity, const void *context), const void *context,
	char error[IDENTITY_ERROR_SIZE]);
// Returns true if the stored identity and the contact card were made for different applications
// (contact/app.h). Never creates an identity.
bool identity_has_other_app(const struct br_storage *storage, const struct endpoint_contact *card);
void identity_wipe(struct identity *identity);

// Writes the identity's public contact card.
void identity_contact(const struct identity *identity, struct endpoint_contact *out);

// Parses the identity file. `text` has `size` arbitrary bytes and a terminating 0, and is modified.
// Sets *version to 1 or 2; version 1 has no identity seed. Returns 0, or -EINVAL or
// -EPROTONOSUPPORT and a message in `error` that begins with the identity's path.
int identity_parse(struct identity *identity, char *text, size_t size, unsigned *version,
	char error[IDENTITY_ERROR_SIZE]);
// Writes the text of the identity file, and returns its length.
size_t identity_format(const struct identity *identity, char text[IDENTITY_TEXT_SIZE]);

// Decodes 32 bytes from base64 or base64url, with or without padding. Returns false for other text.
bool identity_key_parse(const char *text, uint8_t out[ENDPOINT_KEY_SIZE]);
