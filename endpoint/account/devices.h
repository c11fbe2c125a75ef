// SPDX-License-Identifier: BSD-3-Clause
// The devices of an identity, and the code with which a new device asks to join. Each device except
// the first is a "further" device. docs/protocol/client-formats.md has the formats. Any thread.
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

// A device's stored view of the identity's devices. All zeros mean that there is no other device.
struct devices {
	uint32_t term;             // rises with each removal, also of the first device
	struct device_list others; // on the first device
	bool is_further;
	uint8_t seed[ENDPOINT_KEY_SIZE]; // of a further device's queue, prekeys and waking
};

static inline bool devices_are_several(const struct devices *devices)
{
	return devices->is_further || devices->others.count > 0;
}

// Returns the key's index, or list->count.
unsigned device_list_find(const struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
// Adds a key unless the list has it. Returns false if the list is full.
bool device_list_add(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
void device_list_remove(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE]);
// Returns a hash of the list, which is 0 only for an empty one.
uint32_t device_list_digest(const struct device_list *list);

// Returns a number that changes with the device list and with this device's role (first or
// further). Returns 0 if the identity has never had another device.
uint32_t devices_digest(const struct devices *devices);

void device_key(const uint8_t seed[ENDPOINT_KEY_SIZE], uint8_t out[ENDPOINT_KEY_SIZE]);
// Writes the hex digits by which users name a further device, and returns them.
const char *device_id(const uint8_t key[ENDPOINT_KEY_SIZE], char text[DEVICE_ID_SIZE]);

struct device_code {
	uint8_t identity[ENDPOINT_KEY_SIZE]; // signs the device's prekeys until it has joined
	uint8_t key[ENDPOINT_KEY_SIZE];
};

// Writes a join code as text. owner: the identity key that the device asks to join.
void device_code_format(const struct device_code *code, const uint8_t owner[ENDPOINT_KEY_SIZE],
	char text[DEVICE_CODE_SIZE]);
// Parses a join code. Returns NULL, or an error message. Skips spaces, line breaks and a BOM.
const char *device_code_parse(
	const char *text, const uint8_t owner[ENDPOINT_KEY_SIZE], struct device_code *out);
