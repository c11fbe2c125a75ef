// SPDX-License-Identifier: BSD-3-Clause
// See bundle.h. Each *_fields function is a table of docs/protocol/letters.md.
#include "endpoint/mail/bundle.h"

#include "lib/crypto/derive.h"
#include "lib/wire/owned_fields.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum {
	FORM = 1,
	TERM_MASK = 0xfff,
	TAG_SIZE = crypto_aead_xchacha20poly1305_ietf_ABYTES,
	OVERHEAD = BUNDLE_NONCE_SIZE + TAG_SIZE,
	BUNDLE_FIELDS = 1872, // what is signed of them
	ITEM_FIELDS = 1604,
	NAME_SIZE = 24,
	SIGNED_MAX = NAME_SIZE + EPOCH_ADDRESS_SIZE + BUNDLE_FIELDS,
};

// Signed with its zero byte.
static const char bundle_name[NAME_SIZE] = "Blindrelay key bundle 1";
static const char item_name[NAME_SIZE] = "Blindrelay single key 1";

// ---- the month ----

int bundle_month_make(struct bundle_month *out,
	const uint8_t namespace_id[static EPOCH_NAMESPACE_SIZE],
	const uint8_t delivery_key[static BLINDING_KEY_SIZE], uint32_t month)
{
	const uint32_t epoch = services_month_epoch(month);
	const uint8_t number[] = {(uint8_t)(month >> 24), (uint8_t)(month >> 16),
		(uint8_t)(month >> 8), (uint8_t)month};
	uint8_t blinded[BLINDING_KEY_SIZE];

	int result = epoch_public_key(blinded, namespace_id, delivery_key, epoch);
	epoch_address(out->address, namespace_id, blinded, epoch);
	DERIVE(out->key, sizeof(out->key), "Blindrelay 2026-12 prekeys",
		{namespace_id, EPOCH_NAMESPACE_SIZE}, {delivery_key, BLINDING_KEY_SIZE},
		{number, sizeof(number)});
	return result;
}

// ---- fields, read and written alike ----

static void field_id(struct native_fields *f, uint32_t *id)
{
	field_u32(f, id);
	fields_require(f, *id != 0);
}

static void bundle_fields(struct native_fields *f, struct bundle *m)
{
	uint8_t form = FORM, devices = (uint8_t)(m->device_count + 1);
	field_u8(f, &form);
	fields_require(f, form == FORM);
	field_u8(f, &m->flags);
	field_zero(f, 1);
	field_u8(f, &devices);
	if (!fields_require(f, devices > 0 && devices <= BUNDLE_DEVICES_MAX + 1))
		return;
	m->device_count = (uint8_t)(devices - 1);
	field_u32(f, &m->time);
	field_array(f, m->identity, sizeof(m->identity));
	field_id(f, &m->prekey_id);
	field_array(f, m->prekey, sizeof(m->prekey));
	field_id(f, &m->last_resort_id);
	field_array(f, m->last_resort, sizeof(m->last_resort));
	for (unsigned i = 0; i < m->device_count; i++)
		field_array(f, m->devices[i], sizeof(m->devices[i]));
	field_zero(f, (size_t)(BUNDLE_DEVICES_MAX - m->device_count) * BLINDING_KEY_SIZE);
}

static void item_fields(struct native_fields *f, struct bundle_item *m)
{
	field_id(f, &m->id);
	field_array(f, m->one_time, sizeof(m->one_time));
	field_array(f, m->kem, sizeof(m->kem));
}

// ---- signature and seal ----

struct signed_fields {
	size_t size;
	uint8_t bytes[SIGNED_MAX];
};

static void make_signed(struct signed_fields *out, const char name[static NAME_SIZE],
	const struct bundle_month *month, const uint8_t *fields, size_t size)
{
	memcpy(out->bytes, name, NAME_SIZE);
	memcpy(out->bytes + NAME_SIZE, month->address, EPOCH_ADDRESS_SIZE);
	memcpy(out->bytes + NAME_SIZE + EPOCH_ADDRESS_SIZE, fields, size);
	out->size = NAME_SIZE + EPOCH_ADDRESS_SIZE + size;
}

// The fields stand behind the nonce, where they are sealed in place; behind the signature follow
// zeros.
static void finish(uint8_t *sealed, size_t size, size_t fields, const char name[static NAME_SIZE],
	const struct bundle_month *month, const uint8_t secret[static crypto_sign_SECRETKEYBYTES],
	const uint8_t nonce[static BUNDLE_NONCE_SIZE])
{
	uint8_t *const plain = sealed + BUNDLE_NONCE_SIZE;
	const size_t room = size - OVERHEAD, end = fields + crypto_sign_BYTES;
	struct signed_fields message;

	make_signed(&message, name, month, plain, fields);
	crypto_sign_detached(plain + fields, NULL, message.bytes, message.size, secret);
	memset(plain + end, 0, room - end);
	memcpy(sealed, nonce, BUNDLE_NONCE_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(
		plain, NULL, plain, room, NULL, 0, NULL, nonce, month->key);
}

static bool is_signed(const struct signed_fields *message, const uint8_t *signature,
	const uint8_t identity[static PQXDH_KEY_SIZE], struct memo *memo)
{
	struct memo_name name;

	MEMO_NAME(&name, "signature", {identity, PQXDH_KEY_SIZE}, {signature, crypto_sign_BYTES},
		{message->bytes, message->size});
	if (memo_get(memo, &name, NULL, 0))
		return true;
	if (crypto_sign_verify_detached(signature, message->bytes, message->size, identity) != 0)
		return false;
	memo_put(memo, &name, NULL, 0);
	return true;
}

// plain has room for all but nonce and tag.
static bool open_sealed(uint8_t *plain, const uint8_t *sealed, size_t size, size_t fields,
	const char name[static NAME_SIZE], const struct bundle_month *month,
	const uint8_t identity[static PQXDH_KEY_SIZE], struct memo *memo)
{
	const size_t room = size - OVERHEAD, end = fields + crypto_sign_BYTES;
	struct signed_fields message;

	if (crypto_aead_xchacha20poly1305_ietf_decrypt(plain, NULL, NULL,
		    sealed + BUNDLE_NONCE_SIZE, size - BUNDLE_NONCE_SIZE, NULL, 0, sealed,
		    month->key) != 0)
		return false;
	make_signed(&message, name, month, plain, fields);
	return is_signed(&message, plain + fields, identity, memo) &&
	       (room == end || sodium_is_zero(plain + end, room - end));
}

// ---- bundles ----

int bundle_seal(uint8_t sealed[static SERVICES_BUNDLE_SIZE], const struct bundle *bundle,
	const struct bundle_month *month, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t nonce[static BUNDLE_NONCE_SIZE])
{
	struct native_fields f = {.out = sealed + BUNDLE_NONCE_SIZE, .room = BUNDLE_FIELDS};
	uint8_t identity[PQXDH_KEY_SIZE], secret[crypto_sign_SECRETKEYBYTES];
	struct bundle copy = *bundle;

	bundle_fields(&f, &copy);
	crypto_sign_seed_keypair(identity, secret, identity_seed);
	const bool fine = fields_write_end(&f) == BUNDLE_FIELDS &&
			  memcmp(identity, bundle->identity, sizeof(identity)) == 0;
	if (fine)
		finish(sealed, SERVICES_BUNDLE_SIZE, BUNDLE_FIELDS, bundle_name, month, secret,
			nonce);
	sodium_memzero(secret, sizeof(secret));
	return fine ? 0 : -EINVAL;
}

int bundle_open(struct bundle *out, const uint8_t sealed[static SERVICES_BUNDLE_SIZE],
	const struct bundle_month *month, const uint8_t identity[static PQXDH_KEY_SIZE],
	struct memo *memo)
{
	uint8_t plain[SERVICES_BUNDLE_SIZE - OVERHEAD];
	struct native_fields f = {.in = cursor_make(plain, BUNDLE_FIELDS)};

	*out = (struct bundle){0};
	if (!open_sealed(plain, sealed, SERVICES_BUNDLE_SIZE, BUNDLE_FIELDS, bundle_name, month,
		    identity, memo))
		return -EBADMSG;
	bundle_fields(&f, out);
	fields_require(&f, memcmp(out->identity, identity, PQXDH_KEY_SIZE) == 0);
	return fields_read_end(&f);
}

void bundle_set_term(struct bundle *bundle, uint32_t term)
{
	bundle->last_resort_id ^= bundle_term(bundle) ^ term;
	bundle->last_resort_id |= TERM_MASK + 1; // no id is 0
}

uint32_t bundle_term(const struct bundle *bundle)
{
	return (bundle->prekey_id ^ bundle->last_resort_id) & TERM_MASK;
}

void bundle_set_installation(struct bundle *bundle, uint16_t installation)
{
	bundle->last_resort_id ^= (uint32_t)(bundle_installation(bundle) ^ installation) << 16;
}

uint16_t bundle_installation(const struct bundle *bundle)
{
	return (uint16_t)((bundle->prekey_id ^ bundle->last_resort_id) >> 16);
}

// ---- one-time items ----

int bundle_item_seal(uint8_t sealed[static SERVICES_ITEM_SIZE], const struct bundle_item *item,
	const struct bundle_month *month, const uint8_t identity_seed[static PQXDH_KEY_SIZE],
	const uint8_t nonce[static BUNDLE_NONCE_SIZE])
{
	struct native_fields f = {.out = sealed + BUNDLE_NONCE_SIZE, .room = ITEM_FIELDS};
	uint8_t identity[PQXDH_KEY_SIZE], secret[crypto_sign_SECRETKEYBYTES];
	struct bundle_item copy = *item;

	item_fields(&f, &copy);
	if (fields_write_end(&f) != ITEM_FIELDS)
		return -EINVAL;
	crypto_sign_seed_keypair(identity, secret, identity_seed);
	finish(sealed, SERVICES_ITEM_SIZE, ITEM_FIELDS, item_name, month, secret, nonce);
	sodium_memzero(secret, sizeof(secret));
	return 0;
}

int bundle_item_open(struct bundle_item *out, const uint8_t sealed[static SERVICES_ITEM_SIZE],
	const struct bundle_month *month, const uint8_t identity[static PQXDH_KEY_SIZE],
	struct memo *memo)
{
	uint8_t plain[SERVICES_ITEM_SIZE - OVERHEAD];
	struct native_fields f = {.in = cursor_make(plain, ITEM_FIELDS)};

	*out = (struct bundle_item){0};
	if (!open_sealed(plain, sealed, SERVICES_ITEM_SIZE, ITEM_FIELDS, item_name, month, identity,
		    memo))
		return -EBADMSG;
	item_fields(&f, out);
	return fields_read_end(&f);
}

void bundle_choose(const struct bundle *bundle, const struct bundle_item *item,
	struct pqxdh_bundle *keys, struct letter_ids *ids)
{
	*keys = (struct pqxdh_bundle){
		.identity = bundle->identity,
		.prekey = bundle->prekey,
		.one_time = item ? item->one_time : NULL,
		.kem = item ? item->kem : bundle->last_resort,
	};
	*ids = (struct letter_ids){
		.prekey = bundle->prekey_id,
		.item = item ? item->id : 0,
		.last_resort = item ? 0 : bundle->last_resort_id,
	};
}
