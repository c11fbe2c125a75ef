// SPDX-License-Identifier: BSD-3-Clause
// See account_record.h.
#include "endpoint/account/account_record.h"

#include "lib/crypto/derive.h"

#include <sodium.h>

#include <assert.h>

#define ROOT_CONTEXT "Blindrelay 2026-12 account key"
#define LINK_CONTEXT "Blindrelay 2026-12 account link"

enum { FORM = 1, SIGNED_MAX = sizeof(struct account_link) };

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
	field_array(f, record->endorsement, sizeof(record->endorsement));
	field_u8(f, &record->count);
	fields_require(f, version == FORM && record->count <= ACCOUNT_LINKS_MAX);
	for (unsigned i = 0; !f->failed && i < record->count; i++) {
		link_fields(f, &record->links[i]);
		field_array(f, record->links[i].signature, ACCOUNT_SIGNATURE_SIZE);
	}
	field_bool(f, &record->has_moved);
	field_string(f, record->card, sizeof(record->card));
}

bool account_record_parse(struct account_record *out, const uint8_t *data, size_t size)
{
	struct native_fields f = {.in = cursor_make(data, size)};

	memset(out, 0, sizeof(*out));
	account_record_fields(&f, out);
	return fields_read_end(&f) == 0 && out->count > 0;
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
	const uint8_t *before = at > 0 ? record->links[at - 1].signature : record->endorsement;
	struct account_link link = record->links[at];

	field_bytes(&f, &before, ACCOUNT_SIGNATURE_SIZE);
	link_fields(&f, &link);
	return fields_write_end(&f);
}

static void hash_card(const struct account_record *record, uint8_t out[static 32])
{
	DERIVE(out, 32,
		record->has_moved ? "Blindrelay 2026-12 moved card" : "Blindrelay 2026-12 card",
		{record->card, strlen(record->card)});
}

// Returns the key's place in the link's list from 1, or 0.
static uint8_t place_in(const struct account_link *link, const uint8_t *key)
{
	const unsigned at = device_list_find(&link->devices, key);

	return at < link->devices.count ? (uint8_t)(at + 1) : 0;
}

bool account_record_verify(const struct account_record *record,
	const uint8_t identity_key[static ENDPOINT_KEY_SIZE], struct endpoint_contact *card)
{
	uint8_t hash[32], bytes[SIGNED_MAX];

	if (!account_is_signed(record->endorsement, ROOT_CONTEXT, record->links[0].signer,
		    ENDPOINT_KEY_SIZE, identity_key))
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
	return memcmp(hash, record->links[record->count - 1].card_hash, sizeof(hash)) == 0 &&
	       endpoint_contact_parse(record->card, card) == 0 &&
	       memcmp(card->identity_key, identity_key, ENDPOINT_KEY_SIZE) == 0;
}

// Returns the index of the link that this key writes.
static unsigned link_of(const struct account_record *record, const uint8_t *key)
{
	for (unsigned i = 0; i < record->count; i++)
		if (memcmp(record->links[i].signer, key, ENDPOINT_KEY_SIZE) == 0)
			return i;
	return record->count < ACCOUNT_LINKS_MAX && account_record_lists(record, key)
		       ? record->count
		       : 0;
}

void account_record_sign(struct account_record *record, const uint8_t *signer_seed,
	const uint8_t *identity_seed, const struct devices *devices, uint32_t now)
{
	struct account_link link = {.term = (uint16_t)devices->term, .devices = devices->others};
	uint8_t bytes[SIGNED_MAX];

	device_key(signer_seed, link.signer);
	const unsigned at = link_of(record, link.signer);
	const uint32_t last = at < record->count ? record->links[at].number : 0;
	// The clock keeps the number rising after a backup was restored. The first number would
	// only show the account's age.
	link.number = last > 0 && now > last ? now : last + 1;
	hash_card(record, link.card_hash);
	if (at == 0)
		account_sign(record->endorsement, ROOT_CONTEXT, link.signer, ENDPOINT_KEY_SIZE,
			identity_seed);
	record->links[at] = link;
	record->count = (uint8_t)(at + 1);
	account_sign(record->links[at].signature, LINK_CONTEXT, bytes, covered(record, at, bytes),
		signer_seed);
}

bool account_record_lists(const struct account_record *record, const uint8_t *key)
{
	if (record->count == 0)
		return false;
	const struct account_link *last = &record->links[record->count - 1];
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

enum account_order account_rank_compare(
	const struct account_rank *shown, const struct account_rank *known)
{
	if (sodium_is_zero(known->bytes, ACCOUNT_ROOT_SIZE))
		return ACCOUNT_NEWER;
	if (memcmp(shown->bytes, known->bytes, ACCOUNT_ROOT_SIZE) != 0)
		return ACCOUNT_FOREIGN;
	const int order = memcmp(shown->bytes, known->bytes, ACCOUNT_RANK_SIZE);
	return order < 0 ? ACCOUNT_OLDER : order == 0 ? ACCOUNT_SAME : ACCOUNT_NEWER;
}
