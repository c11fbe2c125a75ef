// SPDX-License-Identifier: BSD-3-Clause
// The file in which a user's programs remember letters: what was written is read, also earlier
// versions (tests/compat/mail-N); what is damaged or newer is refused.
//
//     build/tests/test_mail_state write FILE      writes such a file, for a new version
#include "endpoint/mail/mail_state.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct mail_person person(uint8_t which)
{
	struct mail_person made;
	memset(made.identity, which, sizeof(made.identity));
	memset(made.delivery, which + 1, sizeof(made.delivery));
	return made;
}

// One item in each table, or two; each field of version 1 has a value of its own.
static struct mail_state make(void)
{
	struct mail_state s = {0};
	struct mail_secret *secret = mail_add_secret(&s);
	*secret = (struct mail_secret){.kind = MAIL_ONE_TIME,
		.id = 1,
		.bundle = 2,
		.until = 3,
		.x25519 = {4},
		.kem_seed = {5}};
	*mail_add_secret(&s) = (struct mail_secret){.kind = MAIL_PREKEY, .id = 6};
	*mail_add_prekey_batch(&s) = (struct mail_prekey_batch){.relay_key = {7},
		.month = 8,
		.version = 9,
		.prekey = 10,
		.time = 11,
		.checked = 12,
		.dated = 11};
	*mail_add_writer(&s) = (struct mail_writer){.to = person(13),
		.relay_key = {14},
		.begun = 15,
		.paid = 16,
		.keys = 17,
		.reminder = {.message = {18}}};
	struct mail_reader *reader = mail_add_reader(&s);
	reader->from = person(19);
	reader->begun = 20;
	thread_reader_begin(&reader->thread, (const uint8_t[THREAD_KEY_SIZE]){21});
	*mail_add_read(&s) = (struct mail_read){.id = {22}, .until = 23};
	struct mail_outgoing *outgoing = mail_add_outgoing(&s);
	*outgoing = (struct mail_outgoing){
		.to = person(24), .relay_key = {25}, .id = {26}, .size = 1, .unanswered = 1};
	memset(outgoing->bytes, 27, services_letter_size[1]);
	*mail_add_sent(&s) = (struct mail_sent){.to = person(28),
		.id = {29},
		.letter = {29},
		.kind = 'f',
		.state = MAIL_RECEIVED,
		.time = 30,
		.expiry = 31,
		.received = 32,
		.size = UINT64_C(1) << 40,
		.title = "photo.jpg"};
	*mail_add_upload(&s) = (struct mail_upload){.to = person(33),
		.relay_key = {34},
		.file = {35},
		.epoch = 36,
		.time = 37,
		.key = {38},
		.writer_seed = {39},
		.reader_seed = {40},
		.chunks = 41};
	*mail_add_incoming(&s) = (struct mail_incoming){.from = person(42),
		.relay_key = {43},
		.id = {44},
		.size = 45,
		.epoch = 46,
		.expiry = 47,
		.key = {48},
		.reader_seed = {49},
		.hash = {50},
		.kept = 1,
		.name_size = 3,
		.name = "a.b"};
	*mail_add_owed(&s) =
		(struct mail_owed){.to = person(51), .id = {52}, .time = 53, .next = 54};
	*mail_add_seen(&s) = (struct mail_seen){.relay_key = {55}, .epoch = 56, .number = 57};
	return s;
}

static void write_made(uint8_t **bytes, size_t *size)
{
	struct mail_state state = make();
	assert_int_equal(mail_state_write(&state, bytes, size), 0);
	mail_state_free(&state);
}

// The last field of each table is where it was, and all others make the same file again.
static void assert_made(const struct mail_state *seen)
{
	uint8_t *expected, *again;
	size_t expected_size, size;

	assert_int_equal(seen->secret_count, 2);
	assert_int_equal(seen->secrets[0].kem_seed[0], 5);
	assert_int_equal(seen->prekey_batches[0].checked, 12);
	assert_int_equal(seen->writers[0].reminder.message[0], 18);
	assert_int_equal(seen->readers[0].thread.count, THREAD_AHEAD + 1);
	assert_int_equal(seen->reads[0].until, 23);
	assert_int_equal(seen->outgoings[0].bytes[4031], 27);
	assert_string_equal(seen->sents[0].title, "photo.jpg");
	assert_int_equal(seen->uploads[0].chunks, 41);
	assert_memory_equal(seen->incomings[0].name, "a.b", 3);
	assert_int_equal(seen->oweds[0].next, 54);
	assert_int_equal(seen->seens[0].number, 57);
	write_made(&expected, &expected_size);
	assert_int_equal(mail_state_write(seen, &again, &size), 0);
	assert_int_equal(size, expected_size);
	assert_memory_equal(again, expected, size);
	free(expected);
	free(again);
}

static void test_all_tables(void **unused)
{
	struct mail_state state;
	uint8_t *bytes;
	size_t size;

	(void)unused;
	write_made(&bytes, &size);
	assert_int_equal(mail_state_read(&state, bytes, size), 0);
	assert_false(state.changed);
	assert_made(&state);
	mail_state_free(&state);
	free(bytes);
}

static void assert_opens(const char *path)
{
	static uint8_t bytes[65536];
	struct mail_state state;

	FILE *file = fopen(path, "rb");
	assert_non_null(file);
	const size_t size = fread(bytes, 1, sizeof(bytes), file);
	fclose(file);
	assert_int_equal(mail_state_read(&state, bytes, size), 0);
	assert_made(&state);
	mail_state_free(&state);
}

static void test_earlier_versions(void **unused)
{
	(void)unused;
	assert_opens("tests/compat/mail-1");
	assert_opens("tests/compat/mail-2");
}

static void test_fields_of_version_2(void **unused)
{
	struct mail_state made = make(), read;
	uint8_t *bytes;
	size_t size;

	(void)unused;
	made.prekey_batches[0].dated = 60;
	made.outgoings[0].time = 61;
	made.oweds[0].asks = true;
	made.sents[0].letters = 62;
	assert_true(mail_sent_keep_copy(&made.sents[0], (const uint8_t *)"copy", 4));
	assert_int_equal(mail_state_write(&made, &bytes, &size), 0);
	assert_int_equal(mail_state_read(&read, bytes, size), 0);
	assert_int_equal(read.prekey_batches[0].dated, 60);
	assert_int_equal(read.outgoings[0].time, 61);
	assert_true(read.oweds[0].asks);
	assert_int_equal(read.sents[0].letters, 62);
	assert_int_equal(read.sents[0].copy_size, 4);
	assert_memory_equal(read.sents[0].copy, "copy", 4);
	mail_state_free(&made);
	mail_state_free(&read);
	free(bytes);
}

static void test_empty(void **unused)
{
	struct mail_state state;

	(void)unused;
	assert_int_equal(mail_state_read(&state, NULL, 0), 0);
	assert_int_equal(state.sent_count, 0);
}

static void test_damaged(void **unused)
{
	struct mail_state state;
	uint8_t *bytes;
	size_t size;

	(void)unused;
	write_made(&bytes, &size);
	for (size_t i = 0; i < size; i += 97) {
		bytes[i] ^= 1;
		assert_int_equal(mail_state_read(&state, bytes, size), -EBADMSG);
		bytes[i] ^= 1;
		assert_int_equal(mail_state_read(&state, bytes, i + 1), -EBADMSG);
	}
	bytes[19] = MAIL_STATE_VERSION + 1; // behind the magic, big endian
	blake3_hash(bytes, size - BLAKE3_HASH_LENGTH, bytes + size - BLAKE3_HASH_LENGTH);
	assert_int_equal(mail_state_read(&state, bytes, size), -EPROTONOSUPPORT);
	free(bytes);
}

static void test_many(void **unused)
{
	struct mail_state state = {0};

	(void)unused;
	for (uint32_t i = 0; i < 1000; i++)
		mail_add_read(&state)->until = i;
	for (uint32_t i = 0; i < 500; i++)
		mail_remove_read(&state, i);
	assert_int_equal(state.read_count, 500);
	assert_int_equal(state.reads[499].until, 999);
	for (uint32_t i = 0; i < 500; i++)
		assert_int_equal(state.reads[i].until, 2 * i + 1);
	mail_state_expire(&state, 600);
	assert_int_equal(state.read_count, 200);
	for (uint32_t i = 0; i < 400; i++)
		mail_add_read(&state)->until = 5000 + i;
	assert_int_equal(state.reads[599].until, 5399);
	mail_state_free(&state);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_all_tables),
		cmocka_unit_test(test_earlier_versions),
		cmocka_unit_test(test_fields_of_version_2),
		cmocka_unit_test(test_empty),
		cmocka_unit_test(test_damaged),
		cmocka_unit_test(test_many),
	};
	if (sodium_init() < 0)
		return 1;
	if (argc == 3 && strcmp(argv[1], "write") == 0) {
		uint8_t *bytes;
		size_t size;
		write_made(&bytes, &size);
		FILE *file = fopen(argv[2], "wb");
		const int failed =
			file == NULL || fwrite(bytes, 1, size, file) != size || fclose(file) != 0;
		free(bytes);
		return failed;
	}
	return cmocka_run_group_tests(tests, NULL, NULL);
}
