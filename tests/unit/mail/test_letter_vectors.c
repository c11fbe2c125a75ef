// SPDX-License-Identifier: BSD-3-Clause
// endpoint/mail writes the same bytes as tests/system/fixtures/letter_peer.py, and opens them. A
// round trip alone would pass if writer and reader left the same input out of a key.
#include "endpoint/mail/bundle.h"
#include "endpoint/mail/chunks.h"
#include "tests/vectors/letters.h"
#include "tests/unit/fixtures/later_letter.h"

#include <sodium.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

enum { MONTH = 693, TIME = 1797800000, EXPIRY = 1797900000, CHUNK = 0x01020304 };

static struct bundle bundle = {
	.time = TIME, .prekey_id = 0x11121314, .last_resort_id = 0x31323334, .device_count = 1};
static struct bundle_item item = {.id = 0x21222324};
static struct mlkem1024_secret item_secret, last_resort_secret;
static struct letter_sender alice;

static const uint8_t *hash_name(uint8_t out[static 64], const char *name)
{
	crypto_hash_sha512(out, (const uint8_t *)name, strlen(name));
	return out;
}

// Returns letter_peer.py's input of that name. It is valid until the end of the block.
#define given(name) hash_name((uint8_t[64]){0}, name)

__attribute__((format(printf, 3, 4))) static void assert_vector(
	const uint8_t *data, size_t size, const char *format, ...)
{
	char name[64], hex[65];
	uint8_t hash[32];
	va_list arguments;
	va_start(arguments, format);
	vsnprintf(name, sizeof(name), format, arguments);
	va_end(arguments);
	crypto_hash_sha256(hash, data, size);
	sodium_bin2hex(hex, sizeof(hex), hash, sizeof(hash));
	for (size_t i = 0; i < sizeof(letter_vectors) / sizeof(letter_vectors[0]); i++)
		if (strcmp(letter_vectors[i].name, name) == 0 &&
			strcmp(letter_vectors[i].sha256, hex) == 0)
			return;
	fail_msg("\"%s\" differs from what letter_peer.py makes", name);
}

static int make_keys(void **state)
{
	(void)state;
	uint8_t unused[crypto_sign_SECRETKEYBYTES];
	if (sodium_init() < 0)
		return -1;
	crypto_sign_seed_keypair(alice.identity, unused, given("alice"));
	crypto_sign_seed_keypair(bundle.identity, unused, given("bob"));
	memcpy(alice.delivery, given("alice's delivery"), 32);
	memcpy(bundle.devices[0], given("device"), 32);
	crypto_scalarmult_base(bundle.prekey, given("prekey"));
	crypto_scalarmult_base(item.one_time, given("one-time"));
	return mlkem1024_derive(item.kem, &item_secret, given("kem")) ||
	       mlkem1024_derive(bundle.last_resort, &last_resort_secret, given("last resort"));
}

static void prekeys(void **state)
{
	(void)state;
	uint8_t sealed[SERVICES_BUNDLE_SIZE], delivery[32], unused[crypto_sign_SECRETKEYBYTES];
	struct bundle_month month;
	struct bundle opened;
	struct bundle_item opened_item;
	crypto_sign_seed_keypair(delivery, unused, given("bob's delivery"));
	assert_int_equal(bundle_month_make(&month, given("namespace"), delivery, MONTH), 0);

	assert_int_equal(
		bundle_seal(sealed, &bundle, &month, given("bob"), given("bundle nonce")), 0);
	assert_vector(sealed, SERVICES_BUNDLE_SIZE, "bundle");
	assert_int_equal(bundle_open(&opened, sealed, &month, bundle.identity, NULL), 0);
	assert_memory_equal(opened.prekey, bundle.prekey, sizeof(bundle.prekey));
	assert_memory_equal(opened.last_resort, bundle.last_resort, sizeof(bundle.last_resort));

	assert_int_equal(
		bundle_item_seal(sealed, &item, &month, given("bob"), given("item nonce")), 0);
	assert_vector(sealed, SERVICES_ITEM_SIZE, "item");
	assert_int_equal(bundle_item_open(&opened_item, sealed, &month, bundle.identity, NULL), 0);
	assert_memory_equal(&opened_item, &item, sizeof(item));
}

static void assert_content(const struct letter_content *read, const struct letter_content *written)
{
	assert_int_equal(read->kind, written->kind);
	assert_int_equal(read->time, written->time);
	assert_int_equal(read->expiry, written->expiry);
	assert_int_equal(read->size, written->size);
	assert_memory_equal(read->data, written->data, written->size);
}

static void check_thread(
	const char *name, const struct bundle_item *used, const struct pqxdh_secrets *secrets)
{
	static const size_t sizes[] = {4032, 960, 16320};
	static uint8_t letter[16320], plain[16320];
	const struct letter_owner bob = {given("bob"), bundle.identity, NULL};
	struct letter_content content = {'t', TIME, EXPIRY, (const uint8_t *)"hello", 5, NULL, NULL,
				      0, 0, NULL},
			      read;
	struct letter_ids ids, read_ids;
	struct letter_sender sender;
	struct pqxdh_bundle keys;
	struct pqxdh_fresh fresh;
	struct pqxdh agreement;
	struct thread_writer writer;
	struct thread_reader reader;
	memcpy(fresh.ephemeral, given("ephemeral"), sizeof(fresh.ephemeral));
	memcpy(fresh.kem, given("kem message"), sizeof(fresh.kem));
	bundle_choose(&bundle, used, &keys, &ids);

	assert_int_equal(letter_write_first(letter, sizes[0], &content, &keys, &ids, &alice,
				 given("alice"), &fresh, &writer),
		0);
	assert_vector(letter, sizes[0], "letter 0 by %s", name);
	assert_int_equal(letter_read_ids(letter, sizes[0], &bob, &agreement, &read_ids), 0);
	assert_memory_equal(&read_ids, &ids, sizeof(ids));
	assert_int_equal(letter_read_first(letter, sizes[0], &bob, &agreement, secrets, plain,
				 &sender, &read, &reader),
		0);
	assert_memory_equal(&sender, &alice, sizeof(alice));
	assert_content(&read, &content);

	for (unsigned i = 1; i < 3; i++) {
		content.time++;
		assert_int_equal(letter_write_next(letter, sizes[i], &content, &writer), 0);
		assert_vector(letter, sizes[i], "letter %u by %s", i, name);
		assert_int_equal(letter_read_next(letter, sizes[i], &reader, plain, &read), 0);
		assert_content(&read, &content);
	}
}

static void format_2(void **state)
{
	(void)state;
	static uint8_t letter[4032];
	struct letter_ids ids;
	struct pqxdh_bundle keys;
	struct pqxdh_fresh fresh;
	struct thread_writer writer;
	memcpy(fresh.ephemeral, given("ephemeral"), sizeof(fresh.ephemeral));
	memcpy(fresh.kem, given("kem message"), sizeof(fresh.kem));
	bundle_choose(&bundle, &item, &keys, &ids);
	ids.format = LETTER_FORMAT_2;
	for (const char *kind = "tfra"; *kind != 0; kind++) {
		const struct letter_content content = {(uint8_t)*kind, TIME, 0,
			(const uint8_t *)"hello", 5, given("id"), NULL, 0, 0, NULL};
		assert_int_equal(letter_write_first(letter, sizeof(letter), &content, &keys, &ids,
					 &alice, given("alice"), &fresh, &writer),
			0);
		assert_vector(letter, sizeof(letter), "format 2 %c", *kind);
	}
}

static void thread_by_one_time_item(void **state)
{
	(void)state;
	check_thread("item", &item,
		&(struct pqxdh_secrets){
			given("prekey"), given("one-time"), &item_secret, NULL, NULL});
}

static void thread_by_last_resort(void **state)
{
	(void)state;
	check_thread("last resort", NULL,
		&(struct pqxdh_secrets){given("prekey"), NULL, &last_resort_secret, NULL, NULL});
}

static void blocks_of_a_chunk(void **state)
{
	(void)state;
	static uint8_t part[CHUNK_PART] = "hello", opened[CHUNK_PART], block[SERVICES_BLOCK_SIZE];
	struct services_chunk_path path;
	struct chunk_cipher cipher;
	chunk_path(&path, 1, given("file"), given("reader"), CHUNK);
	assert_vector(path.id, sizeof(path.id), "chunk id");
	assert_vector(path.secret, sizeof(path.secret), "chunk secret");
	chunk_cipher_make(&cipher, given("file"), CHUNK);
	for (unsigned number = 0; number < 64; number += 63) {
		assert_int_equal(chunk_seal(&cipher, number, part, block), 0);
		assert_vector(block, sizeof(block), "block %u", number);
		assert_int_equal(chunk_open(&cipher, number, block, opened), 0);
		assert_memory_equal(opened, part, sizeof(part));
		block[sizeof(block) - 1] ^= 1;
		assert_int_equal(chunk_open(&cipher, number, block, opened), -EBADMSG);
	}
}

static void chunks_of_a_file(void **state)
{
	(void)state;
	static const unsigned edges[] = {
		CHUNK_PART, 4 * CHUNK_PART, 64 * CHUNK_PART, 191 * CHUNK_PART};
	for (size_t i = 0; i < sizeof(edges) / sizeof(edges[0]); i++)
		for (unsigned size = edges[i] - 1; size <= edges[i] + 1; size++) {
			uint8_t blocks[16];
			const uint32_t count = chunk_count(size);
			assert_in_range(count, 1, sizeof(blocks));
			for (uint32_t n = 0; n < count; n++)
				blocks[n] = (uint8_t)(services_chunk_size(chunk_at(size, n).size) /
						      SERVICES_BLOCK_SIZE);
			assert_vector(blocks, count, "chunks of %u", size);
		}
}

// Letters would be sealed for the identity in the bundle, and not for that of the contact card.
static void a_bundle_has_to_name_its_signer(void **state)
{
	(void)state;
	enum {
		HEAD = 24 + 32,
		IDENTITY = 8,
		FIELDS = 1872,
		BOX = SERVICES_BUNDLE_SIZE - BUNDLE_NONCE_SIZE
	};
	uint8_t message[HEAD + BOX] = "Blindrelay key bundle 1", *const plain = message + HEAD;
	uint8_t sealed[SERVICES_BUNDLE_SIZE], *const box = sealed + BUNDLE_NONCE_SIZE;
	uint8_t signer[32], secret[crypto_sign_SECRETKEYBYTES];
	const struct bundle_month month = {0};
	struct bundle opened;
	assert_int_equal(bundle_seal(sealed, &bundle, &month, given("bob"), given("nonce")), 0);
	assert_int_equal(crypto_aead_xchacha20poly1305_ietf_decrypt(
				 plain, NULL, NULL, box, BOX, NULL, 0, sealed, month.key),
		0);
	crypto_sign_seed_keypair(signer, secret, given("alice"));
	for (unsigned named = 0; named < 2; named++) {
		memcpy(plain + IDENTITY, named ? signer : bundle.identity, 32);
		crypto_sign_detached(plain + FIELDS, NULL, message, HEAD + FIELDS, secret);
		crypto_aead_xchacha20poly1305_ietf_encrypt(
			box, NULL, plain, BOX - 16, NULL, 0, NULL, sealed, month.key);
		assert_int_equal(
			bundle_open(&opened, sealed, &month, signer, NULL), named ? 0 : -EBADMSG);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(prekeys),
		cmocka_unit_test(format_2),
		cmocka_unit_test(thread_by_one_time_item),
		cmocka_unit_test(thread_by_last_resort),
		cmocka_unit_test(blocks_of_a_chunk),
		cmocka_unit_test(chunks_of_a_file),
		cmocka_unit_test(a_bundle_has_to_name_its_signer),
	};
	return cmocka_run_group_tests(tests, make_keys, NULL);
}
