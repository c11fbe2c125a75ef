// SPDX-License-Identifier: BSD-3-Clause
// See secret_filter.h. For each secret, this computes
//
//    password = base64(HMAC-SHA1(secret, name))
//    key      = MD5(name ":" realm ":" password)
//    MAC      = HMAC-SHA1(key, message)
#include "controlplane/turn/secret_filter.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <string.h>

enum { INNER_PAD = 0x36, OUTER_PAD = 0x5C, EACH_BYTE = 0x01010101 };
enum { PASSWORD_WORDS = 7, MAC_BYTES = 4 * WIDE_SHA1_WORDS, ATTRIBUTE_HEAD = 4 };

// All that depends on the secrets, so that one call wipes it.
struct work {
	struct wide_hash hash;
	wide_word inner[WIDE_SHA1_WORDS], outer[WIDE_SHA1_WORDS]; // of the current HMAC
	wide_word words[WIDE_BLOCK / 4];                          // from one hash to the next
};

// ---- HMAC (RFC 2104) ----

// Hashes the first block of an HMAC, whose key is the first `count` of work->words.
static void hash_key(
	struct work *work, size_t count, uint8_t pad, wide_word out[static WIDE_SHA1_WORDS])
{
	uint8_t rest[WIDE_BLOCK];
	memset(rest, pad, sizeof(rest));
	wide_begin(&work->hash, WIDE_SHA1);
	for (size_t i = 0; i < count; i++) {
		out[0] = work->words[i] ^ (uint32_t)pad * EACH_BYTE;
		wide_add_words(&work->hash, out, 1);
	}
	wide_add(&work->hash, rest, WIDE_BLOCK - 4 * count);
	memcpy(out, work->hash.state, sizeof(work->hash.state));
}

static void set_key(struct work *work, size_t count)
{
	hash_key(work, count, INNER_PAD, work->inner);
	hash_key(work, count, OUTER_PAD, work->outer);
}

// Ends the inner hash of an HMAC, and leaves the MAC in work->hash.state.
static void finish_mac(struct work *work)
{
	wide_finish(&work->hash);
	memcpy(work->words, work->hash.state, sizeof(work->hash.state));
	wide_resume(&work->hash, work->outer);
	wide_add_words(&work->hash, work->words, WIDE_SHA1_WORDS);
	wide_finish(&work->hash);
}

void secret_filter_prepare(const char *secret, struct filter_secret *out)
{
	struct work work = {0};
	const size_t length = strlen(secret);
	if (length > WIDE_BLOCK) {
		wide_begin(&work.hash, WIDE_SHA1);
		wide_add(&work.hash, secret, length);
		wide_finish(&work.hash);
		memcpy(work.words, work.hash.state, sizeof(work.hash.state));
	} else {
		for (size_t i = 0; i < length; i++)
			work.words[i / 4] |= (uint32_t)(uint8_t)secret[i] << 8 * (3 - i % 4);
	}
	set_key(&work, WIDE_BLOCK / 4);
	for (unsigned i = 0; i < WIDE_SHA1_WORDS; i++) {
		out->inner[i] = work.inner[i][0];
		out->outer[i] = work.outer[i][0];
	}
	sodium_memzero(&work, sizeof(work));
}

// ---- the three steps ----

// Returns the six bits of a MAC that make one digit of its password.
static inline uint32_t read_digit(const struct wide_hash *mac, unsigned n, unsigned digit)
{
	const unsigned word = 6 * digit / 32, used = 6 * digit % 32;
	const uint32_t first = word < WIDE_SHA1_WORDS ? mac->state[word][n] << used >> 26 : 0;
	return used > 26 && word + 1 < WIDE_SHA1_WORDS
		       ? first | mac->state[word + 1][n] >> (58 - used)
		       : first;
}

// Returns 1 in each byte whose digit is at least `least`.
static inline uint32_t reach(uint32_t digits, uint32_t least)
{
	return (digits + (128 - least) * EACH_BYTE) >> 7 & EACH_BYTE;
}

// Turns four digits into characters: A to Z, a to z, 0 to 9, "+" and "/". A table would not become
// vectors, and its look-ups would depend on the secret.
static inline uint32_t to_base64(uint32_t digits)
{
	return digits + 'A' * (uint32_t)EACH_BYTE + reach(digits, 26) * ('a' - 'Z' - 1) -
	       reach(digits, 52) * ('z' + 1 - '0') - reach(digits, 62) * ('9' + 1 - '+') +
	       reach(digits, 63) * ('/' - '+' - 1);
}

// Writes the password to work->words, in MD5's byte order.
static void make_password(struct work *work, const struct filter_request *request)
{
	wide_resume(&work->hash, work->inner);
	wide_add(&work->hash, request->name, request->name_length);
	finish_mac(work);
#pragma GCC unroll 7
	for (unsigned i = 0; i < PASSWORD_WORDS; i++)
		for (unsigned n = 0; n < WIDE_COUNT; n++)
			work->words[i][n] = to_base64(read_digit(&work->hash, n, 4 * i) |
						      read_digit(&work->hash, n, 4 * i + 1) << 8 |
						      read_digit(&work->hash, n, 4 * i + 2) << 16 |
						      read_digit(&work->hash, n, 4 * i + 3) << 24);
	work->words[PASSWORD_WORDS - 1] ^= (uint32_t)('A' ^ '=') << 24; // the padding
}

static void make_key(struct work *work, const struct filter_request *request)
{
	wide_begin(&work->hash, WIDE_MD5);
	wide_add(&work->hash, request->name, request->name_length);
	wide_add(&work->hash, ":", 1);
	wide_add(&work->hash, request->realm, strlen(request->realm));
	wide_add(&work->hash, ":", 1);
	wide_add_words(&work->hash, work->words, PASSWORD_WORDS);
	wide_finish(&work->hash);
	// SHA-1 reads its words in the other byte order.
	for (unsigned i = 0; i < WIDE_MD5_WORDS; i++) {
		const wide_word word = work->hash.state[i];
		work->words[i] =
			word << 24 | (word & 0xFF00) << 8 | (word >> 8 & 0xFF00) | word >> 24;
	}
	set_key(work, WIDE_MD5_WORDS);
}

// The MAC covers a message that ends with MESSAGE-INTEGRITY (RFC 8489 14.5).
static void make_mac(struct work *work, const struct stun_message *m)
{
	const uint16_t length = htons(
		(uint16_t)(m->integrity_offset + ATTRIBUTE_HEAD + MAC_BYTES - STUN_HEADER_LENGTH));
	wide_resume(&work->hash, work->inner);
	wide_add(&work->hash, m->data, 2);
	wide_add(&work->hash, &length, 2);
	wide_add(&work->hash, m->data + 4, m->integrity_offset - 4u);
	finish_mac(work);
}

unsigned secret_filter_run(const struct filter_request *request,
	const struct filter_secret *secrets, const uint16_t *places, unsigned count)
{
	struct stun_attribute integrity;
	if (!stun_find(request->message, STUN_MESSAGE_INTEGRITY, &integrity) ||
		integrity.length != MAC_BYTES)
		return 0;
	struct work work = {0};
	for (unsigned n = 0; n < count; n++)
		for (unsigned i = 0; i < WIDE_SHA1_WORDS; i++) {
			work.inner[i][n] = secrets[places[n]].inner[i];
			work.outer[i][n] = secrets[places[n]].outer[i];
		}
	make_password(&work, request);
	make_key(&work, request);
	make_mac(&work, request->message);
	// All words are compared, so that the time does not tell how many were right.
	wide_word wrong = {0};
	for (size_t i = 0; i < WIDE_SHA1_WORDS; i++) {
		uint32_t claimed;
		memcpy(&claimed, integrity.value + 4 * i, sizeof(claimed));
		wrong |= work.hash.state[i] ^ ntohl(claimed);
	}
	unsigned fitting = 0;
	for (unsigned n = 0; n < count; n++)
		fitting |= (unsigned)(wrong[n] == 0) << n;
	sodium_memzero(&work, sizeof(work));
	return fitting;
}

unsigned secret_filter_blocks(const struct filter_request *request)
{
	enum { OF_KEYS = 2, OUTER_HASHES = 2, COLONS_AND_PASSWORD = 4 * PASSWORD_WORDS + 2 };
	return (unsigned)(wide_blocks(request->name_length) +
			  wide_blocks(request->name_length + strlen(request->realm) +
				      COLONS_AND_PASSWORD) +
			  wide_blocks(request->message->integrity_offset) + OF_KEYS + OUTER_HASHES);
}
