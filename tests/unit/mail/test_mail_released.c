// SPDX-License-Identifier: BSD-3-Clause
// The client's records as releases have stored them: reply keys, a broken upload, a lapsed update,
// and the mark of format 2. Each sample is a folder with a file for each record.
#include "endpoint/account/contacts.h"
#include "endpoint/mail/mail_lapse.h"
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/memory_storage.h"
#include "tests/unit/fixtures/released.h"

#include <sys/stat.h>

enum { ALICE, BOB, LETTER_CLASS = 1, PHOTO = 500000, FIRST_TOLD = 1790000000 };

static struct memory_storage memories[2];
static const struct br_storage storages[2] = {
	MEMORY_STORAGE(&memories[ALICE]), MEMORY_STORAGE(&memories[BOB])};
static struct mail_store stores[2] = {{.storage = &storages[ALICE]}, {.storage = &storages[BOB]}};
static uint8_t photo[PHOTO];

static int set_up(void **state)
{
	static const uint8_t seed[randombytes_SEEDBYTES] = {3};

	begin(state);
	randombytes_buf_deterministic(photo, PHOTO, seed);
	w.alice.sent = photo;
	w.alice.store = &stores[ALICE];
	w.bob.store = &stores[BOB];
	return 0;
}

static int tear_down(void **state)
{
	memory_clear(&memories[ALICE]);
	memory_clear(&memories[BOB]);
	return end(state);
}

// Returns a path that the next call overwrites.
static const char *join(const char *folder, const char *prefix, const char *name)
{
	static char path[512];

	snprintf(path, sizeof(path), "%s/%s%s", folder, prefix, name);
	return path;
}

static const char *prefix_of(unsigned who)
{
	return who == ALICE ? "alice-" : "bob-";
}

static void freeze(const char *folder, unsigned who)
{
	mkdir(folder, 0755);
	for (unsigned i = 0; i < MEMORY_RECORDS; i++) {
		const struct memory_record *record = &memories[who].records[i];
		if (record->data != nullptr)
			released_write(join(folder, prefix_of(who), record->name), record->data,
				record->size);
	}
}

// Begins a new world, in which Alice and Bob have the sample's records.
static void thaw(const char *folder)
{
	tear_down(nullptr);
	set_up(nullptr);
	for (unsigned who = ALICE; who <= BOB; who++) {
		glob_t found = {};
		size_t size;
		glob(join(folder, prefix_of(who), "*"), 0, nullptr, &found);
		for (size_t i = 0; i < found.gl_pathc; i++) {
			const char *name = strrchr(found.gl_pathv[i], '/') + 1;
			const void *data = released_read(found.gl_pathv[i], &size);
			memory_write(&memories[who], name + strlen(prefix_of(who)), data, size);
		}
		globfree(&found);
	}
}

// ---- reply keys ----

static bool has_reply_key(const struct relay_letter *letter)
{
	const struct letter_owner owner = {w.bob.identity_seed, w.bob.keys.identity, nullptr};
	struct pqxdh agreement;
	struct letter_ids ids;

	assert_int_equal(letter_read_ids(letter->bytes, services_letter_size[letter->size], &owner,
				 &agreement, &ids),
		0);
	return letter_has_reply_key(&ids);
}

// The relay gives one item a minute, so the second of two texts needs a reply key.
static const struct relay_letter *send_by_reply_key(const char *text)
{
	assert_int_equal(say(&w.alice, &w.bob, text), MAIL_NO_TROUBLE);
	const struct relay_letter *letter = &w.relay->letters[w.relay->letter_count - 1];
	assert_true(has_reply_key(letter));
	return letter;
}

static void write_reply_keys(const char *folder)
{
	fetch(&w.alice);
	fetch(&w.bob);
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	exchange(&w.bob);
	exchange(&w.alice);
	const struct relay_letter *letter = send_by_reply_key("it waits");
	freeze(folder, ALICE);
	freeze(folder, BOB);
	assert_int_equal(letter->size, LETTER_CLASS);
	released_write(join(folder, "", "address"), letter->address, sizeof(letter->address));
	released_write(
		join(folder, "", "letter"), letter->bytes, services_letter_size[LETTER_CLASS]);
}

static void check_reply_keys(const char *folder)
{
	struct reply_book root = {};
	size_t size;

	thaw(folder);
	const struct memory_record *record = memory_find(&memories[BOB], "reply-keys-64");
	assert_int_equal(reply_book_read(&root, record->data, record->size), 0);
	reply_book_free(&root);

	struct relay_letter *letter = &w.relay->letters[w.relay->letter_count++];
	*letter = (struct relay_letter){
		.size = LETTER_CLASS, .number = w.relay->last_number = 100, .time = w.relay->now};
	memcpy(letter->address, released_read(join(folder, "", "address"), &size),
		sizeof(letter->address));
	memcpy(letter->bytes, released_read(join(folder, "", "letter"), &size),
		services_letter_size[LETTER_CLASS]);
	assert_true(has_reply_key(letter));
	w.relay->now += 2 * MAIL_DAY; // Bob sees that this relay lacks his prekeys
	fetch(&w.bob);
	assert_string_equal(w.bob.text, "it waits");

	// Bob has not answered, so Alice has only the stored key.
	assert_int_equal(say(&w.alice, &w.bob, "with an item"), MAIL_NO_TROUBLE);
	(void)send_by_reply_key("with the stored key");
	fetch(&w.bob);
	assert_string_equal(w.bob.text, "with the stored key");
}

// ---- an upload ----

static enum mail_trouble upload(unsigned requests)
{
	static const uint8_t which[MAIL_KEY_SIZE] = {7, [16] = 8, [31] = 9};

	fetch(&w.bob);
	mail_post_file(w.alice.mail, "photo.jpg", PHOTO, which);
	return dialog(&w.alice, MAIL_CONTACT, &w.bob, requests);
}

static void write_upload(const char *folder)
{
	w.relay->break_at = 3 * SERVICES_BLOCK_SIZE;
	upload(3); // devices, the chunk, its blocks
	assert_int_equal(w.relay->chunks[0].stored, 3 * SERVICES_BLOCK_SIZE);
	freeze(folder, ALICE);
}

// Only the hash of the sealed blocks can tell that the file has changed.
static void check_upload(const char *folder)
{
	thaw(folder);
	photo[0] ^= 1;
	assert_int_equal(upload(0), MAIL_UNREAD);

	thaw(folder);
	assert_int_equal(upload(0), MAIL_NO_TROUBLE);
	w.bob.has_folder = true;
	fetch(&w.bob);
	assert_int_equal(w.bob.files, 1);
	assert_memory_equal(w.bob.file, photo, PHOTO);
}

// ---- a repeated update that has lapsed ----

static void write_lapse(const char *folder)
{
	static const uint8_t id[MAIL_ID_SIZE] = {5};
	const struct letter_content update = {
		.kind = 'm', .time = w.relay->now, .data = id, .size = 1, .id = id};
	struct mail_state state = load(&w.alice);
	uint32_t until;

	assert_int_equal(mail_queue(&state, &w.bob.keys, &update, &until), 0);
	state.sents[0].since = FIRST_TOLD;
	save(&w.alice, &state);
	w.relay->now += 29 * MAIL_DAY;
	fetch(&w.alice);
	freeze(folder, ALICE);
}

static void check_lapse(const char *folder)
{
	struct mail_lapses lapses;

	thaw(folder);
	struct mail_state state = load(&w.alice);
	assert_int_equal(mail_lapses_find(&state, &lapses), 1);
	assert_int_equal(lapses.count, 1);
	assert_int_equal(lapses.all[0].kind, 'm');
	assert_int_equal(lapses.all[0].since, FIRST_TOLD);
	assert_memory_equal(lapses.all[0].identity, w.bob.keys.identity, MAIL_KEY_SIZE);
	free(lapses.all);
	save(&w.alice, &state);
}

// ---- the mark of format 2 ----

static void write_mark(const char *folder)
{
	struct contacts_store store = {.storage = &storages[ALICE]};
	struct endpoint_contact card = w.bob.contact;
	struct reason why;

	card.relay_count = card.relays[0].address_count = 1;
	assert_int_equal(
		endpoint_contact_address_parse("192.0.2.1", &card.relays[0].addresses[0]), 0);
	assert_int_equal(contacts_add(&store, "bob", &card, &why), 0);
	assert_int_equal(contacts_note_format_2(&store, card.identity_key, &why), 0);
	contacts_store_clear(&store);
	freeze(folder, ALICE);
}

static void check_mark(const char *folder)
{
	char error[CONTACTS_ERROR_SIZE];
	struct contacts book;

	thaw(folder);
	assert_int_equal(contacts_load(&book, &storages[ALICE], error), 0);
	const struct contacts_entry *bob = contacts_find_name(&book, "bob");
	assert_true(bob != nullptr && bob->format_2);
	contacts_free(&book);
}

static void open_samples(
	const char *name, void (*write_sample)(const char *), void (*check)(const char *))
{
	char path[256];

	if (released_wants(name, path))
		write_sample(path);
	released_each(name, check);
}

static void test_reply_keys_open_and_seal(void **)
{
	open_samples("reply-keys", write_reply_keys, check_reply_keys);
}

static void test_upload_knows_its_sealed_blocks(void **)
{
	open_samples("upload", write_upload, check_upload);
}

static void test_lapsed_update_keeps_its_first_time(void **)
{
	open_samples("lapse", write_lapse, check_lapse);
}

static void test_contact_keeps_its_format(void **)
{
	open_samples("format-2", write_mark, check_mark);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_reply_keys_open_and_seal),
		TEST(test_upload_knows_its_sealed_blocks),
		TEST(test_lapsed_update_keeps_its_first_time),
		TEST(test_contact_keeps_its_format),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
