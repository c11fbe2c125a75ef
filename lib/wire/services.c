// SPDX-License-Identifier: BSD-3-Clause
// See services.h. Each *_fields function is a table of docs/protocol/services.md, read and written
// alike.
#include "lib/wire/services.h"

#include "lib/crypto/blake3.h"
#include "lib/wire/record.h"
#include "lib/wire/services_fields.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

const uint16_t services_letter_size[SERVICES_LETTER_SIZES] = {960, 4032, SERVICES_LETTER_MAX};

enum { FORM = 1 };

// ---- the node ----

static void node_fields(struct native_fields *f, struct services_node *m)
{
	uint8_t form = FORM;
	field_u8(f, &form);
	fields_require(f, form == FORM);
	field_u8(f, &m->admission);
	fields_require(f, m->admission <= NATIVE_ADMISSION_TOKEN);
	field_u8(f, &m->difficulty);
	field_u8(f, &m->offers);
	field_u32(f, &m->time);
	field_u32(f, &m->epoch_seconds);
	fields_require(f, m->epoch_seconds > 0);
	field_u16(f, &m->epochs);
	field_zero(f, 2);
	field_bytes(f, &m->cookie, SERVICES_COOKIE_SIZE);
	field_or_none(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_bytes(f, &m->signer, SERVICES_KEY_SIZE);
	field_bytes(f, &m->tls_key, SERVICES_KEY_SIZE);
	field_u32(f, &m->valid_until);
	field_zero(f, 12);
	field_bytes(f, &m->signature, BLINDING_SIGNATURE_SIZE);
	field_or_none(f, &m->names_key, SERVICES_KEY_SIZE);
	field_zero(f, 16);
}
BODY(node)

static const char key_context[] = "Blindrelay services key 1"; // signed with its zero byte
enum { KEY_MESSAGE_SIZE = sizeof(key_context) + SERVICES_KEY_SIZE + 4 };

static void key_message(uint8_t out[static KEY_MESSAGE_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t valid_until)
{
	uint8_t *end = out + sizeof(key_context);
	memcpy(out, key_context, sizeof(key_context));
	memcpy(end, tls_key, SERVICES_KEY_SIZE);
	for (unsigned i = 0; i < 4; i++)
		end[SERVICES_KEY_SIZE + i] = (uint8_t)(valid_until >> (24 - 8 * i));
}

void services_key_sign(uint8_t signature[static BLINDING_SIGNATURE_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t valid_until,
	const struct record_signer *signer)
{
	uint8_t message[KEY_MESSAGE_SIZE];
	key_message(message, tls_key, valid_until);
	blinding_sign(signature, message, sizeof(message), &signer->secret, signer->key);
}

bool services_node_genuine(const struct services_node *node,
	const uint8_t relay_key[static SERVICES_KEY_SIZE],
	const uint8_t tls_key[static SERVICES_KEY_SIZE], uint32_t now)
{
	uint8_t message[KEY_MESSAGE_SIZE], converted[SERVICES_KEY_SIZE];
	key_message(message, node->tls_key, node->valid_until);
	return now < node->valid_until && memcmp(node->tls_key, tls_key, SERVICES_KEY_SIZE) == 0 &&
	       crypto_sign_ed25519_pk_to_curve25519(converted, node->signer) == 0 &&
	       memcmp(converted, relay_key, SERVICES_KEY_SIZE) == 0 &&
	       blinding_verify(node->signature, message, sizeof(message), node->signer);
}

static void error_fields(struct native_fields *f, struct services_error *m)
{
	field_u16(f, &m->reason);
	field_zero(f, 2);
	field_u32(f, &m->detail);
	if (m->reason == SERVICES_CREDIT_WANTED)
		field_bytes(f, &m->node, SERVICES_NODE_SIZE);
	else if (m->reason == NATIVE_REFUSED_BUSY &&
		 (fields_writing(f) ? m->silent != NULL : cursor_left(&f->in) > 0))
		field_bytes(f, &m->silent, SERVICES_SILENT_SIZE);
}
BODY(error)

// ---- credit ----

static void purchase_fields(struct native_fields *f, struct services_purchase *m)
{
	field_bytes(f, &m->cookie, SERVICES_COOKIE_SIZE);
	field_u8(f, &m->kind);
	field_zero(f, 3);
	if (m->kind == NATIVE_ADMISSION_PUZZLE) {
		field_bytes(f, &m->solution, SERVICES_SOLUTION_SIZE);
	} else if (fields_require(f, m->kind == NATIVE_ADMISSION_TOKEN)) {
		field_u32(f, &m->key_id);
		field_bytes(f, &m->nonce, NATIVE_TOKEN_NONCE_SIZE);
		field_computed(f, &m->mac, SERVICES_MAC_SIZE);
	}
}
BODY(purchase)

unsigned services_puzzle_bits(const uint8_t cookie[static SERVICES_COOKIE_SIZE],
	const uint8_t solution[static SERVICES_SOLUTION_SIZE])
{
	static const char context[] = "Blindrelay 2026-12 credit puzzle";
	uint8_t hash[BLAKE3_HASH_LENGTH];
	struct blake3 state;
	unsigned bits = 0;
	blake3_begin_derive(&state, context, sizeof(context) - 1);
	blake3_add(&state, cookie, SERVICES_COOKIE_SIZE);
	blake3_add(&state, solution, SERVICES_SOLUTION_SIZE);
	blake3_finish(&state, hash, sizeof(hash));
	while (bits < 8 * sizeof(hash) && !(hash[bits / 8] & 0x80 >> bits % 8))
		bits++;
	return bits;
}

// ---- letters ----

static void field_letter(struct native_fields *f, uint8_t size, const uint8_t **bytes)
{
	if (fields_require(f, size < SERVICES_LETTER_SIZES))
		field_bytes(f, bytes, services_letter_size[size]);
}

static void put_fields(struct native_fields *f, struct services_put *m)
{
	field_bytes(f, &m->credit, SERVICES_CREDIT_SIZE);
	field_u16(f, &m->count);
	field_zero(f, 2);
	fields_require(f, m->count > 0 && m->count <= SERVICES_PUT_COUNT);
	for (unsigned i = 0; !f->failed && i < m->count; i++) {
		struct services_letter *letter = &m->letters[i];
		field_bytes(f, &letter->address, EPOCH_ADDRESS_SIZE);
		field_or_none(f, &letter->wake, SERVICES_WAKE_FIELD_SIZE);
		field_u8(f, &letter->postage);
		field_or_none(f, &letter->solution, SERVICES_SOLUTION_SIZE);
		field_u8(f, &letter->size);
		field_zero(f, 3);
		field_letter(f, letter->size, &letter->bytes);
	}
}
BODY(put)

void services_postage_challenge(
	const struct services_letter *letter, uint8_t out[static SERVICES_COOKIE_SIZE])
{
	struct blake3 state;
	blake3_begin(&state);
	blake3_add(&state, letter->address, EPOCH_ADDRESS_SIZE);
	blake3_add(&state, letter->bytes, services_letter_size[letter->size]);
	blake3_finish(&state, out, SERVICES_COOKIE_SIZE);
	blake3_wipe(&state);
}

unsigned services_postage_surcharge(uint8_t size)
{
	// The largest letter takes the space of four others in a queue with the default limits.
	return size == SERVICES_LETTER_SIZES - 1 ? 2 : 0;
}

uint8_t services_postage_paid(const struct services_letter *letter)
{
	uint8_t challenge[SERVICES_COOKIE_SIZE];
	if (letter->solution == NULL)
		return 0;
	services_postage_challenge(letter, challenge);
	const unsigned bits = services_puzzle_bits(challenge, letter->solution);
	const unsigned surcharge = services_postage_surcharge(letter->size);
	return bits > surcharge ? (uint8_t)(bits - surcharge) : 0;
}

static void pull_fields(struct native_fields *f, struct services_pull *m)
{
	field_bytes(f, &m->cookie, SERVICES_COOKIE_SIZE);
	field_u16(f, &m->count);
	field_u8(f, &m->wait);
	field_u8(f, &m->most);
	fields_require(f, m->count > 0 && m->count <= SERVICES_PULL_COUNT);
	fields_require(f, m->wait <= SERVICES_WAIT_MAX);
	fields_require(f, m->wait == 0 || (m->count <= SERVICES_WAIT_COUNT && m->most > 0));
	for (unsigned i = 0; !f->failed && i < m->count; i++) {
		struct services_queue *queue = &m->queues[i];
		field_u32(f, &queue->epoch);
		field_bytes(f, &queue->address, EPOCH_ADDRESS_SIZE);
		field_bytes(f, &queue->key, BLINDING_KEY_SIZE);
		field_u64(f, &queue->seen);
	}
	if (!f->failed)
		field_computed(f, &m->proofs, (size_t)m->count * BLINDING_SIGNATURE_SIZE);
}
BODY(pull)

static void pulled_fields(struct native_fields *f, struct services_pulled *m)
{
	field_u16(f, &m->count);
	field_bool(f, &m->more);
	field_zero(f, 1);
	fields_require(f, m->count <= sizeof(m->letters) / sizeof(*m->letters));
	for (unsigned i = 0; !f->failed && i < m->count; i++) {
		struct services_pulled_letter *letter = &m->letters[i];
		field_u16(f, &letter->queue);
		field_u8(f, &letter->size);
		field_zero(f, 1);
		field_u64(f, &letter->number);
		field_letter(f, letter->size, &letter->bytes);
	}
}
BODY(pulled)

// ---- proofs ----

void services_proven_make(struct services_proven *out, const char *request,
	const uint8_t relay_key[static SERVICES_KEY_SIZE], const uint8_t *body, size_t size)
{
	static const char context[] = "Blindrelay services 1"; // with its zero byte
	const size_t length = strlen(request) + 1;
	uint8_t *end = out->message;
	assert(sizeof(context) + length + SERVICES_KEY_SIZE + BLAKE3_HASH_LENGTH <=
		sizeof(out->message));
	end = (uint8_t *)memcpy(end, context, sizeof(context)) + sizeof(context);
	end = (uint8_t *)memcpy(end, request, length) + length;
	end = (uint8_t *)memcpy(end, relay_key, SERVICES_KEY_SIZE) + SERVICES_KEY_SIZE;
	blake3_hash(body, size, end);
	out->size = (size_t)(end - out->message) + BLAKE3_HASH_LENGTH;
}
