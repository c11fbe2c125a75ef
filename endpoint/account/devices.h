// SPDX-License-Identifier: BSD-3-Clause
// Describes the devices that share one user's identity. Any thread may call these functions.
// docs/protocol/client-formats.md has the formats.
//
//    first device     the primary device, which keeps the list of the others
//    further device   any other device of the user
//    join code        the text with which a new device asks to be added
#pragma once

#include "endpoint/contact.h"

enum {
	DEVICES_FURTHER_MAX = 7,
	DEVICES_TERM_MAX = 4095,
	DEVICE_ID_SIZE = 9,
	DEVICE_CODE_SIZE = 128,
};

// The public keys of the further devices, in the order in which they were added.
struct device_list {
	uint8_t count;
	uint8_t keys[DEVICES_FURTHER_MAX][ENDPOINT_KEY_SIZE];
};

// What this device stores about the user's devices. All zeros mean that it is the only device.
struct devices {
	// Version of the device list, so that an older list cannot bring a removed device back. It
	// rises when a device is removed, or when another device becomes the first device.
	uint32_t term;
	struct device_list others; // the further devices; filled only on the first device
	bool is_further; // this device has joined the identity, and is not its first device
	// This device's own private key; set only on a further device. The key gives the device a
	// separate mailbox for offline messages, separate prekeys and its own push subscription.
	uint8_t seed[ENDPOINT_KEY_SIZE];
};

static inline bool devices_are_several(const struct devices *devices)
{
	return devices->is_further || devices->others.count > 0;
}

// Returns the index of `key` in the list, or list->count if the list lacks the key.
unsigned device_list_find(const struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
// Adds a key unless the list has it. Returns false if the list is full.
bool device_list_add(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
void device_list_remove(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
// Returns a hash of the device list. The hash is 0 only for an empty list.
uint32_t device_list_digest(const struct device_list *list);

// Returns a hash for detecting changes of the device list. A further device has no list, and always
// gets UINT32_MAX. Returns 0 if the user has never had a second device.
uint32_t devices_digest(const struct devices *devices);

void device_key(const uint8_t seed[ENDPOINT_KEY_SIZE], uint8_t out[ENDPOINT_KEY_SIZE]);
// Writes the short id of the device with this public key, and returns `text`. The id is the
// hexadecimal number by which users name a further device.
const char *device_id(const uint8_t key[ENDPOINT_KEY_SIZE], char text[DEVICE_ID_SIZE]);

struct device_code {
	// A temporary public key that identifies the new device until it has joined. The first
	// device needs it to send the new device an encrypted reply.
	uint8_t identity[ENDPOINT_KEY_SIZE];
	uint8_t key[ENDPOINT_KEY_SIZE];
};

// Writes a join code as text. `owner` is the public key of the identity that the device asks to
// join.
void device_code_format(const struct device_code *code, const uint8_t owner[ENDPOINT_KEY_SIZE],
	char text[DEVICE_CODE_SIZE]);
// Parses a join code, and checks that it was made for the identity with the public key `owner`.
// Returns NULL, or an error message. Skips spaces, line breaks and a BOM.
const char *device_code_parse(
	const char *text, const uint8_t owner[ENDPOINT_KEY_SIZE], struct device_code *out);
