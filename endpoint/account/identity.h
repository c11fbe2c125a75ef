// SPDX-License-Identifier: BSD-3-Clause
// Reads and writes the identity file, which holds the user's private keys ("seeds") and relays. The
// user gives the public keys and the relays to other people as a "contact card". One user may have
// several devices, which share these keys.
//
// The file is stored under the name "identity" in the client's storage, and is created at first
// use. Only its owner can read it, and writes are atomic.
//
// The file is text, with lines of the form `name = value`. Keys are 32 bytes in base64url. The
// first line is `version = 2`. The fields of struct identity describe the other lines.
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
	// Line "namespace": a salt. The user's addresses at relays are derived from it and from the
	// public key of `delivery_seed`.
	uint8_t namespace_id[ENDPOINT_KEY_SIZE];
	// Line "identity-seed": the private key (RFC 8032) that authenticates the user.
	uint8_t identity_seed[ENDPOINT_KEY_SIZE];
	// Line "delivery-seed": a private key (RFC 8032) for routing. Its public key determines the
	// addresses at which others reach the user through a relay.
	uint8_t delivery_seed[ENDPOINT_KEY_SIZE];
	// Lines "relay" and "second-relay": HOST:PORT, up to four addresses for each relay. Lines
	// "relay-key" and "second-relay-key": the relays' public keys.
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t relay_count;
	// The user's devices. The "first device" adds and removes the others. The file's lines are:
	//   "device"       another device's public key; up to seven, only on the first device
	//   "device-seed"  this device's private key; on all devices except the first
	//   "device-term"  the version of the device list; rises when a device is removed
	struct devices devices;
	// True if this device waits to be added to a user's account. Its seeds are then temporary,
	// and `joins` (line "joins") is that user's public key.
	bool is_joining;
	uint8_t joins[ENDPOINT_KEY_SIZE];
	// True if identity_load has just upgraded the file from version 1. The upgrade adds the key
	// "identity-seed", so the user's contact card has changed.
	bool upgraded;
};

// Reads the identity file. If there is none, creates it and sets *made. Concurrent clients get the
// same identity. Upgrades a file of version 1 by adding an identity seed. Returns 0, or a negative
// errno and a message in `error`.
[[nodiscard]] int identity_load(struct identity *identity, const struct br_storage *storage,
	bool *made, char error[IDENTITY_ERROR_SIZE]);
// Works as identity_load, but refuses an identity that was created for another application. `app`
// is the number that identifies the calling application (contact/app.h). An `app` of 0 accepts any
// identity.
[[nodiscard]] int identity_load_app(struct identity *identity, const struct br_storage *storage,
	uint64_t app, bool *made, struct reason *why);
// Reads the identity file, but never creates it. Unlike identity_load, it also succeeds on a new
// device that still waits to be added to a user's account.
int identity_read(struct identity *identity, const struct br_storage *storage,
	char error[IDENTITY_ERROR_SIZE]);
// Prepares this device to be added to the account of the user whose contact card is `card`. Writes
// an identity file with temporary keys and the card's relays. Returns 0, or a negative errno and a
// reason.
//
// Never overwrites a device that is already in use:
//   - If the device already has that user's identity, returns 0.
//   - If the device has ever shared an identity with other devices, also returns 0. The user may
//     have removed this device earlier, and changed keys since.
//   - If the device has any other identity, or only contacts, returns -EEXIST.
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
// Sets *version to 1 or 2; version 1 has no version line and no identity seed. Returns 0, or
// -EINVAL or -EPROTONOSUPPORT and a message in `error` that begins with the identity's path.
[[nodiscard]] int identity_parse(struct identity *identity, char *text, size_t size,
	unsigned *version, char error[IDENTITY_ERROR_SIZE]);
// Writes the text of the identity file, and returns its length.
size_t identity_format(const struct identity *identity, char text[IDENTITY_TEXT_SIZE]);

// Decodes 32 bytes from base64 or base64url, with or without padding. Returns false for other text.
[[nodiscard]] bool identity_key_parse(const char *text, uint8_t out[ENDPOINT_KEY_SIZE]);
