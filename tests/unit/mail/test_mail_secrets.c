// SPDX-License-Identifier: BSD-3-Clause
// The keys of letters and files are new, and are wiped from memory and from the stored state.
//
// wrap: chunk_cipher_make, wrap: blake3_hash
// wrap: calloc, wrap: realloc, wrap: free, wrap: crypto_scalarmult, wrap: crypto_scalarmult_base
// wrap: hkdf_expand, wrap: mlkem1024_derive, wrap: mlkem1024_encapsulate_with
#include "tests/unit/fixtures/key_watch.h"

#include "endpoint/mail/bundle.h"
#include "endpoint/mail/private.h"

// Searches the stack after each step of the fixture's dialogs.
#define mail_next(...)                                                                             \
	({                                                                                         \
		const enum mail_step next = mail_next(__VA_ARGS__);                                \
		key_watch_stack();                                                                 \
		next;                                                                              \
	})
#define mail_answer(...) (mail_answer(__VA_ARGS__), key_watch_stack())
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/later_letter.h"

#include <errno.h>

enum { DAY = 86400 };

__typeof__(chunk_cipher_make) __real_chunk_cipher_make;
void __wrap_chunk_cipher_make(
	struct chunk_cipher *cipher, const uint8_t key[static CHUNK_KEY_SIZE], uint32_t number)
{
	__real_chunk_cipher_make(cipher, key, number);
	key_watch_note("the key of a file", WATCH_SESSION, key, CHUNK_KEY_SIZE);
	key_watch_note("the key of a chunk", WATCH_SESSION, cipher->key, CHUNK_KEY_SIZE);
	key_watch_stack();
}

// The sanitizer build does not optimise BLAKE3's vector code. Its frame then has over 100 KiB,
// which is more than the product wipes. So only the build as shipped judges that frame.
__typeof__(blake3_hash) __real_blake3_hash;
void __wrap_blake3_hash(const void *data, size_t length, uint8_t out[static BLAKE3_HASH_LENGTH])
{
	__real_blake3_hash(data, length, out);
#ifdef __has_feature
#if __has_feature(address_sanitizer)
	if (length > SERVICES_LETTER_MAX)
		sodium_stackzero(4 * WATCH_STACK);
#endif
#endif
}

static int begin_watched(void **state)
{
	begin(state);
	watch_sweep(); // of the test before
	return 0;
}

static int end_watched(void **state)
{
	end(state);
	key_watch_stack();
	return 0;
}

// ---- the functions of a letter ----

static uint8_t seed[32], prekey[32], letter[4032], plain[4032];
static struct mlkem1024_secret kem;
static struct bundle bundle = {.prekey_id = 1, .last_resort_id = 2};
static struct thread_writer writer;
static struct thread_reader reader;
static const struct letter_content hello = {
	.kind = 't', .data = (const uint8_t *)"hello", .size = 5};

static void make_keys(void)
{
	static uint8_t secret[64];
	randombytes_buf(seed, sizeof(seed));
	key_watch_note("an identity's seed", WATCH_SESSION, seed, sizeof(seed));
	crypto_sign_seed_keypair(bundle.identity, secret, seed);
	randombytes_buf(prekey, sizeof(prekey));
	crypto_scalarmult_base(bundle.prekey, prekey);
	randombytes_buf(secret, sizeof(secret));
	assert_int_equal(mlkem1024_derive(bundle.last_resort, &kem, secret), 0);
}

// Writes a letter from the bundle's owner to itself.
static int write_first(void)
{
	static struct pqxdh_fresh fresh;
	struct letter_sender sender = {0};
	struct pqxdh_bundle keys;
	struct letter_ids ids;
	memcpy(sender.identity, bundle.identity, sizeof(sender.identity));
	randombytes_buf(&fresh, sizeof(fresh));
	bundle_choose(&bundle, NULL, &keys, &ids);
	const int result = letter_write_first(
		letter, sizeof(letter), &hello, &keys, &ids, &sender, seed, &fresh, &writer);
	key_watch_stack();
	return result;
}

static int read_first(void)
{
	static struct pqxdh agreement;
	const struct letter_owner owner = {seed, bundle.identity, NULL};
	struct letter_content content;
	struct letter_sender sender;
	struct letter_ids ids;
	assert_int_equal(pqxdh_receive(&agreement, seed, letter), 0);
	key_watch_stack();
	int result = letter_read_ids(letter, sizeof(letter), &owner, &agreement, &ids);
	key_watch_stack();
	if (result == 0)
		result = letter_read_first(letter, sizeof(letter), &owner, &agreement,
			&(struct pqxdh_secrets){.prekey = prekey, .kem = &kem}, plain, &sender,
			&content, &reader);
	else
		assert_null(key_watch_find(&agreement, sizeof(agreement), WATCH_SESSION));
	key_watch_stack();
	return result;
}

static void no_step_leaves_a_secret(void **state)
{
	(void)state;
	static struct thread_step step;
	const struct bundle_month month = {0};
	make_keys();
	assert_int_equal(bundle_seal(letter, &bundle, &month, seed, plain), 0);
	key_watch_stack();
	assert_int_equal(
		bundle_item_seal(letter, &(struct bundle_item){.id = 1}, &month, seed, plain), 0);
	key_watch_stack();
	assert_int_equal(write_first(), 0);
	assert_int_equal(read_first(), 0);
	thread_writer_next(&writer, &step);
	key_watch_stack();
	// The first letter's key is gone, so this one is the oldest.
	assert_memory_equal(&reader.kept[0].step, &step, sizeof(step));
	struct mail *mail = mail_create(
		&(struct mail_owner){namespace_id, seed, seed}, &(struct mail_calls){0});
	key_watch_stack();
	mail_free(mail);
}

static void no_refusal_leaves_a_secret(void **state)
{
	(void)state;
	make_keys();
	assert_int_equal(write_first(), 0);
	letter[sizeof(letter) - 1] ^= 1;
	assert_int_equal(read_first(), -EBADMSG);
	assert_null(key_watch_find(&reader, sizeof(reader), WATCH_SESSION));
	letter[PQXDH_KEY_SIZE] ^= 1;
	assert_int_equal(read_first(), -EBADMSG);
	memset(bundle.last_resort, 0xFF, sizeof(bundle.last_resort));
	assert_int_equal(write_first(), -EBADMSG);
}

static void the_key_of_a_next_letter_is_wiped(void **state)
{
	(void)state;
	static struct thread_step step;
	const struct services_pulled_letter pulled = {.size = 1, .bytes = letter};
	struct mail_state bobs = {0};
	struct mail_reader *kept = mail_add_reader(&bobs);
	kept->from = w.alice.keys;
	randombytes_buf(&writer, sizeof(writer));
	thread_reader_begin(&kept->thread, writer.chain);
	step = kept->thread.kept[0].step;
	assert_int_equal(letter_write_next(letter, sizeof(letter), &hello, &writer), 0);
	key_watch_stack();
	w.bob.deaf = true;
	assert_false(mail_open_letter(w.bob.mail, &bobs, &pulled));
	key_watch_stack();
	w.bob.deaf = false;
	assert_true(mail_open_letter(w.bob.mail, &bobs, &pulled));
	key_watch_stack();
	assert_int_equal(w.bob.texts, 1);
	assert_null(memmem(kept, sizeof(*kept), step.key, THREAD_KEY_SIZE));
	mail_state_free(&bobs);
}

// ---- the stored state ----

// Copies one of Bob's secrets that the relay's first letter needs.
static void find_secret(enum mail_secret_kind kind, struct mail_secret *out)
{
	static struct pqxdh agreement;
	const struct letter_owner bob = {w.bob.identity_seed, w.bob.keys.identity, NULL};
	struct mail_state bobs = load(&w.bob);
	struct letter_ids ids;
	assert_int_equal(
		letter_read_ids(w.relay->letters[0].bytes, 4032, &bob, &agreement, &ids), 0);
	out->kind = 0;
	for (uint32_t i = 0; i < bobs.secret_count; i++)
		if (bobs.secrets[i].id == (kind == MAIL_PREKEY ? ids.prekey : ids.item))
			memcpy(out, &bobs.secrets[i], sizeof(*out));
	assert_int_equal(out->kind, kind);
	mail_state_free(&bobs);
}

static bool is_stored(const struct mail_secret *secret)
{
	return memmem(w.bob.stored, w.bob.stored_size, secret->x25519, sizeof(secret->x25519)) ||
	       memmem(w.bob.stored, w.bob.stored_size, secret->kem_seed, sizeof(secret->kem_seed));
}

static void a_stolen_state_opens_no_letter_that_was_read(void **state)
{
	(void)state;
	static struct mail_secret one_time;
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	memcpy(letter, w.relay->letters[0].bytes, sizeof(letter));
	find_secret(MAIL_ONE_TIME, &one_time);
	assert_true(is_stored(&one_time));
	fetch(&w.bob);
	assert_int_equal(w.bob.texts, 1);
	assert_false(is_stored(&one_time));

	struct mail_state stolen = load(&w.bob);
	stolen.read_count = 0; // a thief does not check for replays
	(void)mail_open_letter(
		w.bob.mail, &stolen, &(struct services_pulled_letter){.size = 1, .bytes = letter});
	key_watch_stack();
	assert_int_equal(w.bob.texts, 1);
	mail_state_free(&stolen);
}

static void a_prekey_is_wiped_31_days_after_it_was_replaced(void **state)
{
	(void)state;
	static struct mail_secret old;
	w.relay->now -= w.relay->now % (30 * DAY); // the month's end is far
	fetch(&w.bob);
	say(&w.alice, &w.bob, "hello");
	find_secret(MAIL_PREKEY, &old);
	w.relay->now += 7 * DAY + 1;
	fetch(&w.bob);
	w.relay->now += 31 * DAY;
	for (unsigned late = 0; late < 2; late++, w.relay->now++) {
		uint8_t node[SERVICES_NODE_SIZE];
		struct mail_request request;
		struct mail_state bobs = load(&w.bob);
		relay_node(w.relay, node);
		mail_begin_dialog(w.bob.mail, node, w.relay->key, MAIL_CONTACT, &w.alice.contact,
			w.relay->now);
		mail_next(w.bob.mail, &bobs, w.relay->now, &request);
		save(&w.bob, &bobs);
		assert_int_equal(is_stored(&old), !late);
	}
}

// ---- prekeys and files at the relay ----

static void prekeys_have_new_nonces_and_are_checked(void **state)
{
	(void)state;
	struct relay_bundle *left = w.relay->bundles;
	fetch(&w.bob);
	assert_memory_not_equal(left[0].bundle, left[1].bundle, BUNDLE_NONCE_SIZE);
	assert_memory_not_equal(left->item[0], left->item[1], BUNDLE_NONCE_SIZE);
	for (unsigned i = 0; i < left->items; i++)
		left->item[i][SERVICES_ITEM_SIZE - 1] ^= 1;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_BAD_KEYS);
	assert_int_equal(w.relay->letter_count, 0);
}

static void a_file_has_new_keys_and_is_checked(void **state)
{
	(void)state;
	static uint8_t photo[1000], which[32];
	w.alice.sent = photo;
	fetch(&w.bob);
	for (which[0] = 0; which[0] < 2; which[0]++) {
		mail_post_file(w.alice.mail, "photo.jpg", sizeof(photo), which);
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	}
	const struct relay_chunk *chunks = w.relay->chunks;
	assert_int_equal(w.relay->chunk_count, 2);
	assert_memory_not_equal(chunks[0].bytes, chunks[1].bytes, 16);
	assert_memory_not_equal(chunks[0].writer, chunks[1].writer, 16);
	assert_memory_not_equal(chunks[0].readers[0], chunks[1].readers[0], 16);

	fetch(&w.bob);
	struct mail_state bobs = load(&w.bob);
	assert_int_equal(bobs.incoming_count, 2);
	mail_remove_incoming(&bobs, 1);
	bobs.incomings[0].hash[31] ^= 1;
	save(&w.bob, &bobs);
	w.bob.has_folder = true;
	begin_core(&w.bob);
	fetch(&w.bob);
	assert_int_equal(w.bob.files, 1);
	assert_true(w.bob.damaged);
}

static void the_checksum_of_the_state_leaves_no_secret(void **state)
{
	(void)state;
	// Each number of secrets puts other bytes into the last blocks of the hash.
	for (unsigned i = 0; i < 16; i++) {
		struct mail_state bobs = load(&w.bob);
		key_watch_stack();
		struct mail_secret *secret = mail_add_secret(&bobs);
		randombytes_buf(secret->kem_seed, sizeof(secret->kem_seed));
		key_watch_note("a stored secret", WATCH_SESSION, secret->kem_seed,
			sizeof(secret->kem_seed));
		save(&w.bob, &bobs);
		key_watch_stack();
	}
}

// Searches the program's static variables, which lie between these symbols of the linker.
WATCH_RAW static bool is_in_static_memory(const char text[static 8])
{
	extern const char __bss_start[], _end[];
	for (const char *at = __bss_start; at + 8 <= _end; at++)
		if (*(const watch_word *)at == *(const watch_word *)text)
			return true;
	return false;
}

static void the_content_of_a_sent_letter_is_wiped(void **state)
{
	(void)state;
	static const char text[] = "for Bob alone";
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
	assert_false(is_in_static_memory(text));
	fetch(&w.bob);
	assert_true(is_in_static_memory(text)); // the fixture has kept it
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(
			no_step_leaves_a_secret, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			no_refusal_leaves_a_secret, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			the_key_of_a_next_letter_is_wiped, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			a_stolen_state_opens_no_letter_that_was_read, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(a_prekey_is_wiped_31_days_after_it_was_replaced,
			begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			prekeys_have_new_nonces_and_are_checked, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			a_file_has_new_keys_and_is_checked, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			the_checksum_of_the_state_leaves_no_secret, begin_watched, end_watched),
		cmocka_unit_test_setup_teardown(
			the_content_of_a_sent_letter_is_wiped, begin_watched, end_watched),
	};
	(void)argc;
	key_watch_begin(argv);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
