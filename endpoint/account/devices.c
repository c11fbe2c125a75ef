// SPDX-License-Identifier: BSD-3-Clause
// See devices.h.
#include "endpoint/account/devices.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/base64.h"

#include <sodium.h>

#include <string.h>
#include <strings.h>

// A contact's card must never pass as a code, because its owner would get the identity.
#define SCHEME "blindrelay-device:"

enum {
	SCHEME_SIZE = sizeof(SCHEME) - 1,
	CHECK_SIZE = 5,
	VARIANT = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
};

unsigned device_list_find(const struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE])
{
	unsigned at = 0;

	while (at < list->count && memcmp(list->keys[at], key, ENDPOINT_KEY_SIZE) != 0)
		at++;
	return at;
}

bool device_list_add(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE])
{
	const unsigned at = device_list_find(list, key);

	if (at == DEVICES_FURTHER_MAX)
		return false;
	if (at == list->count)
		memcpy(list->keys[list->count++], key, ENDPOINT_KEY_SIZE);
	return true;
}

void device_list_remove(struct device_list *list, const uint8_t key[ENDPOINT_KEY_SIZE])
{
	const unsigned at = device_list_find(list, key);

	if (at == list->count)
		return;
	list->count--;
	memmove(list->keys + at, list->keys + at + 1, (list->count - at) * sizeof(list->keys[0]));
}

uint32_t device_list_digest(const struct device_list *list)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	if (list->count == 0)
		return 0;
	blake3_hash(list->keys, list->count * sizeof(list->keys[0]), hash);
	return (uint32_t)hash[0] << 24 | (uint32_t)hash[1] << 16 | (uint32_t)hash[2] << 8 |
	       hash[3] | 1;
}

uint32_t devices_digest(const struct devices *devices)
{
	return devices->is_further ? UINT32_MAX
				   : device_list_digest(&devices->others) + devices->term;
}

void device_key(const uint8_t seed[ENDPOINT_KEY_SIZE], uint8_t out[ENDPOINT_KEY_SIZE])
{
	uint8_t secret[crypto_sign_SECRETKEYBYTES];

	crypto_sign_seed_keypair(out, secret, seed);
	sodium_memzero(secret, sizeof(secret));
}

const char *device_id(const uint8_t key[ENDPOINT_KEY_SIZE], char text[DEVICE_ID_SIZE])
{
	return sodium_bin2hex(text, DEVICE_ID_SIZE, key, DEVICE_ID_SIZE / 2);
}

// ---- codes ----

static void make_check(const struct device_code *code, const uint8_t *owner, uint8_t *out)
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, owner);
	blake3_add(&hash, code, sizeof(*code));
	blake3_finish(&hash, out, CHECK_SIZE);
}

void device_code_format(const struct device_code *code, const uint8_t owner[ENDPOINT_KEY_SIZE],
	char text[DEVICE_CODE_SIZE])
{
	uint8_t bytes[sizeof(*code) + CHECK_SIZE];

	memcpy(bytes, code, sizeof(*code));
	make_check(code, owner, bytes + sizeof(*code));
	memcpy(text, SCHEME, sizeof(SCHEME));
	sodium_bin2base64(
		text + SCHEME_SIZE, DEVICE_CODE_SIZE - SCHEME_SIZE, bytes, sizeof(bytes), VARIANT);
}

const char *device_code_parse(
	const char *text, const uint8_t owner[ENDPOINT_KEY_SIZE], struct device_code *out)
{
	uint8_t bytes[sizeof(*out) + CHECK_SIZE], check[CHECK_SIZE];
	char clean[DEVICE_CODE_SIZE] = "";
	size_t length = 0, size;

	for (; *text != 0 && length < sizeof(clean) - 1; text++)
		if ((unsigned char)*text > ' ' && (unsigned char)*text < 0x7f)
			clean[length++] = *text;
	if (strncasecmp(clean, SCHEME, SCHEME_SIZE) != 0)
		return "this is not a device code: copy the text that begins with " SCHEME
		       " from your new device";
	if (!base64_decode(clean + SCHEME_SIZE, length - SCHEME_SIZE, VARIANT, bytes, sizeof(bytes),
		    &size) ||
		size != sizeof(bytes))
		return "the device code is incomplete or has extra characters: copy it again";
	memcpy(out, bytes, sizeof(*out));
	make_check(out, owner, check);
	if (memcmp(check, bytes + sizeof(*out), CHECK_SIZE) != 0)
		return "the device code is mistyped, or was made for another card: copy it again, "
		       "or "
		       "join with this identity's card";
	return NULL;
}
