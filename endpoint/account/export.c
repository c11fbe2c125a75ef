// SPDX-License-Identifier: BSD-3-Clause
// See export.h.
#include "endpoint/account/export.h"

#include "endpoint/account/own_account.h"
#include "endpoint/account/private.h"
#include "lib/crypto/derive.h"
#include "lib/text/decode.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

#define SCHEME "blindrelay-export-1:"
#define BLANKS " \t\r\n"

enum {
	NONCE_SIZE = crypto_aead_xchacha20poly1305_ietf_NPUBBYTES,
	OVERHEAD = NONCE_SIZE + crypto_aead_xchacha20poly1305_ietf_ABYTES,
	BASE64 = sodium_base64_VARIANT_URLSAFE_NO_PADDING,
	SECTIONS = 6,
	SECTION_MAX = 256 << 20,
};

// The identity comes last, so it is never restored without its blocks, and a retry is possible.
static const char *const records[SECTIONS] = {
	CONTACTS_RECORD, MARKS_RECORD, NAMES_RECORD, "rooms", OWN_ACCOUNT_RECORD, "identity"};

char *export_code_format(const uint8_t code[static 32], char text[static EXPORT_CODE_SIZE])
{
	for (size_t group = 0; group < 8; group++)
		sodium_bin2hex(text + 9 * group, 9, code + 4 * group, 4)[8] = '-';
	text[EXPORT_CODE_SIZE - 1] = 0;
	return text;
}

void export_code_parse(const char *text, uint8_t code[static 32])
{
	const struct text digits = text_decode(text, strlen(text), TEXT_UTF8);
	size_t size;

	if (sodium_hex2bin(code, 32, digits.at, digits.size, "-" BLANKS, &size, NULL) != 0 ||
		size != 32)
		randombytes_buf(code, 32);
}

void export_key(const uint8_t code[static 32], uint8_t key[static 32])
{
	DERIVE(key, 32, "Blindrelay 2026-12 export", {code, 32});
}

// Returns NULL without memory.
static char *seal(char *const data[static SECTIONS], const size_t *sizes, const uint8_t *key)
{
	size_t size = OVERHEAD;

	for (unsigned i = 0; i < SECTIONS; i++)
		size += sizeof(uint32_t) + sizes[i];
	uint8_t *sealed = malloc(size);
	if (sealed == NULL)
		return NULL;
	uint8_t *plain = sealed + NONCE_SIZE;
	struct native_fields f = {.out = plain, .room = size - OVERHEAD};
	for (unsigned i = 0; i < SECTIONS; i++) {
		field_u32(&f, &(uint32_t){(uint32_t)sizes[i]});
		field_array(&f, data[i], sizes[i]);
	}
	randombytes_buf(sealed, NONCE_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		plain, NULL, plain, size - OVERHEAD, NULL, 0, NULL, sealed, key);
	const size_t room = sodium_base64_encoded_len(size, BASE64);
	char *text = malloc(sizeof(SCHEME) + room);
	if (text != NULL)
		sodium_bin2base64(stpcpy(text, SCHEME), room, sealed, size, BASE64);
	free(sealed);
	return text;
}

int export_make(
	const struct br_storage *storage, const uint8_t *key, char **text, struct reason *why)
{
	char *data[SECTIONS] = {0};
	size_t sizes[SECTIONS] = {0};
	int result = 0;

	for (unsigned i = 0; i < SECTIONS && result == 0; i++) {
		result = record_read(
			storage, records[i], SECTION_MAX, &data[i], &sizes[i], reason_storage(why));
		result = result == -ENOENT ? 0 : result;
	}
	if (result == 0 && (*text = seal(data, sizes, key)) == NULL)
		result = reason_fail(why, -ENOMEM, REASON(NO_MEMORY));
	for (unsigned i = 0; i < SECTIONS; i++)
		record_free(data[i], sizes[i]);
	return reason_refine_storage(why, result);
}

int export_install(
	const struct br_storage *storage, const uint8_t *plain, size_t size, struct reason *why)
{
	struct native_fields f = {.in = cursor_make(plain, size)};
	const uint8_t *data[SECTIONS];
	uint32_t sizes[SECTIONS] = {0};
	int result = 0;

	for (unsigned i = 0; i < SECTIONS; i++) {
		field_u32(&f, &sizes[i]);
		data[i] = fields_taken(&f, sizes[i]);
	}
	if (fields_read_end(&f) != 0 || sizes[SECTIONS - 1] == 0)
		return reason_fail(why, -EINVAL, REASON(BAD_EXPORT));
	const int lock = record_lock(storage, "identity", reason_storage(why));
	if (lock < 0)
		return reason_refine_storage(why, lock);
	if (!record_is_missing(storage, "identity"))
		result = reason_fail(why, -EEXIST, REASON(IMPORT_OVER_IDENTITY));
	for (unsigned i = 0; i < SECTIONS && result == 0; i++)
		if (sizes[i] > 0)
			result = record_write(
				storage, records[i], data[i], sizes[i], reason_storage(why));
	record_unlock(storage, lock);
	return reason_refine_storage(why, result);
}

int export_restore(
	const struct br_storage *storage, const char *code, const char *text, struct reason *why)
{
	const char *start = strstr(text, SCHEME);
	uint8_t key[32];
	size_t size = 0;

	if (start == NULL)
		return reason_fail(why, -EINVAL, REASON(BAD_EXPORT));
	start += strlen(SCHEME);
	const size_t length = strlen(start);
	uint8_t *sealed = malloc(length + OVERHEAD);
	if (sealed == NULL)
		return reason_fail(why, -ENOMEM, REASON(NO_MEMORY));
	uint8_t *plain = sealed + NONCE_SIZE;
	export_code_parse(code, key);
	export_key(key, key);
	const bool opens = sodium_base642bin(sealed, length, start, length, BLANKS, &size, NULL,
				   BASE64) == 0 &&
			   size >= OVERHEAD &&
			   crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL, plain,
				   size - NONCE_SIZE, NULL, 0, sealed, key) == 0;
	sodium_memzero(key, sizeof(key));
	const int result = opens ? export_install(storage, plain, size - OVERHEAD, why)
				 : reason_fail(why, -EINVAL, REASON(BAD_EXPORT));
	record_free(sealed, length);
	return result;
}
