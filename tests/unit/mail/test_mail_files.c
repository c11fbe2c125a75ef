// SPDX-License-Identifier: BSD-3-Clause
// Files that are left for somebody who is away: interrupted at both ends, lost, or too slow.
#include "tests/unit/fixtures/mail_world.h"

enum { PHOTO = 5000000 };

static void make_photo(uint8_t *photo)
{
	static const uint8_t seed[randombytes_SEEDBYTES] = {3};
	randombytes_buf_deterministic(photo, PHOTO, seed);
	w.alice.sent = photo;
}

static void test_file(void **state)
{
	static const uint8_t which[32] = {1};
	uint8_t *photo = malloc(PHOTO);

	(void)state;
	make_photo(photo);
	fetch(&w.bob);
	fetch(&w.alice);
	// Interrupted at both ends, the sender with its program.
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 5);
	begin_core(&w.alice);
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	w.relay->break_at = 3 * SERVICES_BLOCK_SIZE;
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 1);
	assert_true(w.relay->chunk_count < 8);

	fetch(&w.bob); // there is no folder
	assert_int_equal(w.bob.files, 0);
	w.bob.has_folder = true;
	w.relay->break_at = 10 * SERVICES_BLOCK_SIZE + 100;
	begin_core(&w.bob);
	dialog(&w.bob, MAIL_OWN, NULL, 4);
	begin_core(&w.bob);
	w.bob.have -= 77; // the last bytes did not reach the disk
	w.bob.read_again = 0;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.files, 1);
	assert_false(w.bob.damaged);
	assert_int_equal(w.bob.read_again, PHOTO); // not from its beginning after each break
	assert_int_equal(w.bob.file_size, PHOTO);
	assert_memory_equal(w.bob.file, photo, PHOTO);
	assert_int_equal(w.relay->chunk_count, 0); // deleted
	dialog(&w.bob, MAIL_CONTACT, &w.alice, 0);
	fetch(&w.alice);
	assert_int_equal(state_of(&w.alice, 0), MAIL_RECEIVED);
	free(photo);
}

// The relay has seen a whole chunk, and claims that only three blocks have come. Meanwhile the file
// has changed, but its times have not.
static void test_no_block_leaves_with_two_contents(void **state)
{
	static const uint8_t which[32] = {7};
	uint8_t *photo = malloc(PHOTO);

	(void)state;
	make_photo(photo);
	fetch(&w.bob);
	w.bob.has_folder = true;
	for (unsigned restarts = 0; restarts < 2; restarts++) {
		mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
		w.relay->break_at = 3 * SERVICES_BLOCK_SIZE;
		dialog(&w.alice, MAIL_CONTACT, &w.bob, 3); // devices, the chunk, its blocks
		const struct relay_chunk *chunk = &w.relay->chunks[w.relay->chunk_count - 1];
		assert_int_equal(chunk->stored, 3 * SERVICES_BLOCK_SIZE);
		photo[(size_t)10 * SERVICES_BLOCK_SIZE] ^= 1;
		if (restarts) {
			begin_core(&w.alice);
			mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
		}
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_UNREAD);
		assert_int_equal(chunk->stored, 3 * SERVICES_BLOCK_SIZE);

		mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
		assert_int_equal(chunk->stored, 3 * SERVICES_BLOCK_SIZE); // the key is another one
		w.bob.have = 0;
		w.relay->now += 60; // until then the relay repeats its one-time key
		fetch(&w.bob);
		assert_int_equal(w.bob.files, restarts + 1);
		assert_memory_equal(w.bob.file, photo, PHOTO);
	}
	free(photo);
}

// Release 0.4 stores the file's identity whole, also in the middle of a chunk.
static void test_upload_of_an_earlier_release_goes_on(void **state)
{
	static const uint8_t which[32] = {8, [16] = 9, [31] = 10};
	uint8_t *photo = malloc(PHOTO);

	(void)state;
	make_photo(photo);
	fetch(&w.bob);
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	w.relay->break_at = 3 * SERVICES_BLOCK_SIZE;
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 3);
	struct mail_state alices = load(&w.alice);
	memcpy(alices.uploads[0].file, which, sizeof(which));
	alices.changed = true;
	save(&w.alice, &alices);
	begin_core(&w.alice);
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	w.bob.has_folder = true;
	fetch(&w.bob);
	assert_memory_equal(w.bob.file, photo, PHOTO);
	assert_int_equal(w.relay->chunk_count, 0); // no chunk was abandoned
	free(photo);
}

// The relay has a new disk. That is told once.
static void test_lost_file(void **state)
{
	static const uint8_t which[32] = {3};
	uint8_t *photo = malloc(PHOTO);

	(void)state;
	make_photo(photo);
	fetch(&w.bob);
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	while (w.relay->chunk_count > 0)
		free(w.relay->chunks[--w.relay->chunk_count].bytes);
	w.bob.has_folder = true;
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
		assert_int_equal(w.bob.lost, 1);
	}
	assert_int_equal(w.bob.files, 0);
	free(photo);
}

// The letter with a file goes where the file is.
static void test_file_at_other_relay(void **state)
{
	static const uint8_t which[32] = {4};

	(void)state;
	fetch(&w.bob);
	mail_post_file(w.alice.mail, "photo.jpg", 0, which);
	dialog(&w.alice, MAIL_CONTACT, &w.bob, 3); // devices, keys, letter
	w.relay->letter_count = 0;
	memset(w.relay->key, 8, sizeof(w.relay->key));
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 0);
	memset(w.relay->key, 9, sizeof(w.relay->key));
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 1);
}

// Chunks of a day ago cannot be gone on with. What has taken a day will take one again, but what
// was interrupted may not.
static void test_file_takes_a_day(void **state)
{
	static const uint8_t which[32] = {5};
	uint8_t *photo = malloc(PHOTO);

	(void)state;
	make_photo(photo);
	fetch(&w.bob);
	for (unsigned i = 0; i < 2; i++) {
		mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
		assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 3), MAIL_NO_TROUBLE);
		w.relay->now += 23 * 3600;
		if (i == 0)
			begin_core(&w.alice);
	}
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_TOO_SLOW);
	assert_int_equal(w.relay->letter_count, 0);
	free(photo);
}

static void test_empty_file(void **state)
{
	static const uint8_t which[32] = {2};

	(void)state;
	fetch(&w.bob);
	mail_post_file(w.alice.mail, "photo.jpg", 0, which);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
	w.bob.has_folder = true;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.files, 1);
}

static void leave_file(uint64_t size)
{
	static const uint8_t which[32] = {6};

	mail_post_file(w.alice.mail, "photo.jpg", size, which);
	assert_int_equal(dialog(&w.alice, MAIL_CONTACT, &w.bob, 0), MAIL_NO_TROUBLE);
}

// The dialog ends, and one more file is not lost: its letter waits at the relay.
static void test_table_of_files_is_full(void **state)
{
	(void)state;
	fetch(&w.bob);
	leave_file(0);
	struct mail_state bobs = load(&w.bob);
	for (uint32_t i = 0; i < MAIL_TABLE_MAX; i++) {
		struct mail_incoming *file = mail_add_incoming(&bobs);
		memcpy(file->relay_key, w.relay->key, MAIL_KEY_SIZE);
		memcpy(file->id, &i, sizeof(i));
		file->expiry = w.relay->now;
	}
	save(&w.bob, &bobs);
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 1);
	bobs = load(&w.bob);
	mail_state_expire(&bobs, w.relay->now + 1);
	save(&w.bob, &bobs);
	w.bob.has_folder = true;
	fetch(&w.bob);
	assert_int_equal(w.bob.files, 1);
}

static void test_short_chunk_holds_up_no_other_file(void **state)
{
	static uint8_t photo[300000];

	(void)state;
	w.alice.sent = photo;
	fetch(&w.bob);
	leave_file(sizeof(photo));
	w.relay->chunks[0].size = SERVICES_BLOCK_SIZE;
	leave_file(sizeof(photo));
	w.bob.has_folder = true;
	assert_int_equal(fetch(&w.bob), MAIL_NO_TROUBLE);
	assert_int_equal(w.bob.files, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_file, begin, end),
		cmocka_unit_test_setup_teardown(test_no_block_leaves_with_two_contents, begin, end),
		cmocka_unit_test_setup_teardown(
			test_upload_of_an_earlier_release_goes_on, begin, end),
		cmocka_unit_test_setup_teardown(test_lost_file, begin, end),
		cmocka_unit_test_setup_teardown(test_file_at_other_relay, begin, end),
		cmocka_unit_test_setup_teardown(test_file_takes_a_day, begin, end),
		cmocka_unit_test_setup_teardown(test_empty_file, begin, end),
		cmocka_unit_test_setup_teardown(test_table_of_files_is_full, begin, end),
		cmocka_unit_test_setup_teardown(
			test_short_chunk_holds_up_no_other_file, begin, end),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
