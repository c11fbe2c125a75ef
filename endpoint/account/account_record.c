// SPDX-License-Identifier: BSD-3-Clause
// See account_record.h.
#include "endpoint/account/account_record.h"

#include "lib/crypto/derive.h"

#include <sodium.h>

#include <assert.h>
#include <sys/param.h>

#define KEY_CONTEXT  "Blindrelay 2026-12 account key"
#define LINK_CONTEXT "Blindrelay 2026-12 account link"

enum { FORM = 2, DAY_S = 86400, SIGNED_MAX = sizeof(struct account_link) };

static_assert(sizeof(struct account_record) + 3 <= ACCOUNT_RECORD_MAX, "each record fits");
static_assert(ACCOUNT_ROOT_SIZE + 3 * ACCOUNT_LINKS_MAX + 4 <= ACCOUNT_RANK_SIZE, "and its rank");

// ---- fields ----

// Leaves the signature out.
static void link_fields(struct native_fields *f, struct account_link *link)
{
	field_array(f, link->signer, sizeof(link->signer));
	field_u16(f, &link->term);
	field_u32(f, &link->number);
	field_u8(f, &link->devices.count);
	if (fields_require(f, link->devices.count <= DEVICES_FURTHER_MAX))
		field_array(f, link->devices.keys, link->devices.count * (size_t)ENDPOINT_KEY_SIZE);
	field_array(f, link->card_hash, sizeof(link->card_hash));
}

void account_record_fields(struct native_fields *f, struct account_record *record)
{
	uint8_t version = FORM;

	field_u8(f, &version);
	field_u8(f, &record->count);
	fields_require(f, version == FORM && record->count <= ACCOUNT_LINKS_MAX);
	for (unsigned i = 0; !f->failed && i < record->count; i++) {
		link_fields(f, &record->links[i]);
		field_array(f, record->links[i].signature, ACCOUNT_SIGNATURE_SIZE);
	}
	field_bool(f, &record->has_moved);
	field_string(f, record->card, sizeof(record->card));
	field_u8(f, &record->key_count);
	fields_require(f, record->key_count <= KEYRING_MAX);
	for (unsigned i = 0; !f->failed && i < record->key_count; i++) {
		field_array(f, record->keys[i], ENDPOINT_KEY_SIZE);
		field_array(f, record->endorsements[i], ACCOUNT_SIGNATURE_SIZE);
	}
}

bool account_record_parse(struct account_record *out, const uint8_t *data, size_t size)
{
	struct native_fields f = {.in = cursor_make(data, size)};

	memset(out, 0, sizeof(*out));
	account_record_fields(&f, out);
	return fields_read_end(&f) == 0 && out->count > 0 && out->key_count > 0;
}

size_t account_record_write(struct account_record *record, uint8_t out[static ACCOUNT_RECORD_MAX])
{
	struct native_fields f = {.out = out, .room = ACCOUNT_RECORD_MAX};

	account_record_fields(&f, record);
	return record->count > 0 ? fields_write_end(&f) : 0;
}

// ---- signatures ----

void account_sign(uint8_t out[static ACCOUNT_SIGNATURE_SIZE], const char *context, const void *data,
	size_t size, const uint8_t *seed)
{
	uint8_t hash[32], key[ENDPOINT_KEY_SIZE], secret[crypto_sign_SECRETKEYBYTES];

	DERIVE(hash, 32, context, {data, size});
	crypto_sign_seed_keypair(key, secret, seed);
	crypto_sign_detached(out, NULL, hash, sizeof(hash), secret);
	sodium_memzero(secret, sizeof(secret));
}

bool account_is_signed(const uint8_t signature[static ACCOUNT_SIGNATURE_SIZE], const char *context,
	const void *data, size_t size, const uint8_t *key)
{
	uint8_t hash[32];

	DERIVE(hash, 32, context, {data, size});
	return crypto_sign_verify_detached(signature, hash, sizeof(hash), key) == 0;
}

// Writes what a link's signature covers: the signature before it, and its fields.
static size_t covered(
	const struct account_record *record, unsigned at, uint8_t out[static SIGNED_MAX])
{
	struct native_fields f = {.out = out, .room = SIGNED_MAX};
	static const uint8_t none[ACCOUNT_SIGNATURE_SIZE];
	const uint8_t *before = at > 0 ? record->links[at - 1].signature : none;
	struct account_link link = record->links[at];

	field_bytes(&f, &before, ACCOUNT_SIGNATURE_SIZE);
	link_fields(&f, &link);
	return fields_write_end(&f);
}

static void hash_card(const struct account_record *record, uint8_t out[static 32])
{
	DERIVE(out, 32,
		record->has_moved ? "Blindrelay 2026-12 moved card" : "Blindrelay 2026-12 card",
		{record->card, strlen(record->card) + 1},
		{record->keys, record->key_count * sizeof(record->keys[0])});
}

// Returns the key's place in the link's list from 1, or 0.
static uint8_t place_in(const struct account_link *link, const uint8_t *key)
{
	const unsigned at = device_list_find(&link->devices, key);

	return at < link->devices.count ? (uint8_t)(at + 1) : 0;
}

bool account_record_verify(const struct account_record *record, struct endpoint_contact *card)
{
	uint8_t hash[32], bytes[SIGNED_MAX];

	for (unsigned i = 0; i < record->key_count; i++)
		if (!account_is_signed(record->endorsements[i], KEY_CONTEXT,
			    account_record_last(record)->signature, ACCOUNT_SIGNATURE_SIZE,
			    record->keys[i]))
			return false;
	for (unsigned i = 0; i < record->count; i++) {
		const struct account_link *link = &record->links[i];
		if (i > 0 && place_in(link - 1, link->signer) == 0)
			return false;
		if (!account_is_signed(link->signature, LINK_CONTEXT, bytes,
			    covered(record, i, bytes), link->signer))
			return false;
	}
	hash_card(record, hash);
	return memcmp(hash, account_record_last(record)->card_hash, sizeof(hash)) == 0 &&
	       endpoint_contact_parse(record->card, card) == 0 &&
	       memcmp(card->identity_key, record->keys[0], ENDPOINT_KEY_SIZE) == 0;
}

unsigned account_record_find_signer(const struct account_record *record, const uint8_t *key)
{
	unsigned at = 0;

	while (at < record->count && memcmp(record->links[at].signer, key, ENDPOINT_KEY_SIZE) != 0)
		at++;
	return at;
}

void account_record_sign(struct account_record *record, const uint8_t *signer_seed,
	const struct keyring *ring, const struct device_list *devices, bool revokes, uint32_t now)
{
	struct account_link link = {.number = 1, .devices = *devices};
	uint8_t bytes[SIGNED_MAX];

	device_key(signer_seed, link.signer);
	unsigned at = account_record_find_signer(record, link.signer);
	if (at < record->count) { // the clock keeps both numbers rising after a restored backup
		const struct account_link *last = &record->links[at];
		link.number = MAX(now, last->number + 1);
		link.term = revokes ? (uint16_t)MAX(now / DAY_S, last->term + 1U) : last->term;
	} else if (at == ACCOUNT_LINKS_MAX || !account_record_lists(record, link.signer)) {
		at = 0;
	}
	record->key_count = ring->count;
	for (unsigned i = 0; i < ring->count; i++)
		memcpy(record->keys[i], ring->keys[i].identity_key, ENDPOINT_KEY_SIZE);
	hash_card(record, link.card_hash);
	record->links[at] = link;
	record->count = (uint8_t)(at + 1);
	account_sign(record->links[at].signature, LINK_CONTEXT, bytes, covered(record, at, bytes),
		signer_seed);
	for (unsigned i = 0; i < ring->count; i++)
		account_sign(record->endorsements[i], KEY_CONTEXT, record->links[at].signature,
			ACCOUNT_SIGNATURE_SIZE, ring->keys[i].identity_seed);
}

const struct account_link *account_record_last(const struct account_record *record)
{
	return &record->links[record->count - 1];
}

bool account_record_has_key(const struct account_record *record, const uint8_t *identity_key)
{
	for (unsigned i = 0; i < record->key_count; i++)
		if (memcmp(record->keys[i], identity_key, ENDPOINT_KEY_SIZE) == 0)
			return true;
	return false;
}

bool account_record_lists(const struct account_record *record, const uint8_t *key)
{
	if (record->count == 0)
		return false;
	const struct account_link *last = account_record_last(record);
	return memcmp(last->signer, key, ENDPOINT_KEY_SIZE) == 0 || place_in(last, key) != 0;
}

// ---- ranks ----

struct account_rank account_record_rank(const struct account_record *record)
{
	struct account_rank rank = {0};
	struct native_fields f = {.out = rank.bytes, .room = sizeof(rank.bytes)};

	for (unsigned i = 0; i < record->count; i++) {
		struct account_link link = record->links[i];
		const bool is_last = i + 1 == record->count;
		uint8_t heir = is_last ? 0 : place_in(&link, record->links[i + 1].signer);
		if (i == 0)
			field_array(&f, link.signer, ACCOUNT_ROOT_SIZE);
		field_u16(&f, &link.term);
		field_u8(&f, &heir);
		if (is_last)
			field_u32(&f, &link.number);
	}
	return rank;
}

uint32_t account_rank_number(const struct account_rank *rank)
{
	size_t at = ACCOUNT_ROOT_SIZE + 3;
	uint32_t number = 0;

	while (at < ACCOUNT_ROOT_SIZE + 3 * ACCOUNT_LINKS_MAX && rank->bytes[at - 1] != 0)
		at += 3;
	struct cursor in = cursor_make(rank->bytes + at, sizeof(number));
	(void)cursor_u32(&in, &number);
	return number;
}

enum account_order account_rank_compare(
	const struct account_rank *shown, const struct account_rank *known)
{
	if (sodium_is_zero(known->bytes, ACCOUNT_ROOT_SIZE))
		return ACCOUNT_NEWER;
	if (memcmp(shown->bytes, known->bytes, ACCOUNT_ROOT_SIZE) != 0)
		return ACCOUNT_FOREIGN;
	for (unsigned at = ACCOUNT_ROOT_SIZE + 2; at < ACCOUNT_ROOT_SIZE + 3 * ACCOUNT_LINKS_MAX;
		at += 3) {
		const uint8_t *a = shown->bytes + at, *b = known->bytes + at;
		if (memcmp(shown->bytes, known->bytes, at) != 0 || *a == 0 || *b == 0)
			break;
		// Two devices have taken over. One that has begun a term may have removed the
		// other.
		if (*a != *b && (a[1] | a[2] | b[1] | b[2]) != 0)
			return (b[1] | b[2]) != 0 ? ACCOUNT_FOREIGN : ACCOUNT_NEWER;
	}
	const int order = memcmp(shown->bytes, known->bytes, ACCOUNT_RANK_SIZE);
	return order < 0 ? ACCOUNT_OLDER : order == 0 ? ACCOUNT_SAME : ACCOUNT_NEWER;
}
