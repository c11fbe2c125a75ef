// SPDX-License-Identifier: BSD-3-Clause
// The archive of people and read letters: cost, recall, crashes, damage and expiry.
#define MEMORY_RECORDS 256
#include "endpoint/mail/private.h"
#include "tests/unit/fixtures/mail_world.h"
#include "tests/unit/fixtures/memory_storage.h"

enum { DAY = 86400, FEW = 400, MANY = 4000, DEVICES = 3, IDS = 8 };

static struct memory_storage memory, backup;
static size_t bytes;
static unsigned writes_left; // 0: no limit

static int counted_read(void *context, const char *name, void **data, size_t *size)
{
	const int result = memory_read(context, name, data, size);

	bytes += result == 0 ? *size : 0;
	return result;
}

static int counted_write(void *context, const char *name, const void *data, size_t size)
{
	memory.full |= writes_left > 0 && --writes_left == 0;
	bytes += size;
	return memory_write(context, name, data, size);
}

static const struct br_storage storage = {
	.context = &memory, .read = counted_read, .write = counted_write};
static struct mail_store store = {.storage = &storage};

static int set_up(void **state)
{
	begin(state);
	w.alice.store = &store;
	fetch(&w.alice);
	fetch(&w.bob);
	return 0;
}

static int tear_down(void **state)
{
	memory_clear(&memory);
	memory_clear(&backup);
	return end(state);
}

static struct mail_person person(uint32_t number)
{
	struct mail_person made = {.identity = {[MAIL_ID_SIZE - 1] = 1}};

	memcpy(made.identity, &number, sizeof(number));
	return made;
}

// Gives Alice the rows of people with whom she has written, in one record as release 0.3 does.
static void add_people(uint32_t first, uint32_t end)
{
	struct mail_state state = load(&w.alice);

	for (uint32_t i = first; i < end; i++) {
		struct mail_person to = person(i);
		*mail_add_roster(&state) = (struct mail_roster){
			.card = to, .checked = w.relay->now, .devices.count = DEVICES - 1};
		for (; to.delivery[0] < DEVICES; to.delivery[0]++)
			*mail_add_writer(&state) =
				(struct mail_writer){.to = to, .begun = w.relay->now};
		for (; to.identity[sizeof(i)] < IDS; to.identity[sizeof(i)]++) {
			struct mail_read *read = mail_add_read(&state);
			memcpy(read->id, to.identity, MAIL_ID_SIZE);
			read->until = w.relay->now + DAY;
		}
	}
	save(&w.alice, &state);
}

static void archive_all(void)
{
	store.recent_rows = 1;
	add_people(0, FEW);
	assert_int_equal(fetch(&w.alice), MAIL_NO_TROUBLE);
	store.recent_rows = 0;
}

static size_t cost_of_a_talk(void)
{
	exchange(&w.alice);
	bytes = 0;
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
	assert_int_equal(say(&w.bob, &w.alice, "hello"), MAIL_NO_TROUBLE);
	exchange(&w.bob);
	exchange(&w.alice);
	return bytes;
}

static void test_cost_does_not_grow(void **state)
{
	(void)state;
	add_people(0, FEW);
	const size_t few = cost_of_a_talk();
	add_people(FEW, MANY);
	const size_t many = cost_of_a_talk();
	print_message("%zu and %zu bytes\n", few, many);
	assert_true(many < few + few / 5);
	assert_int_equal(w.alice.texts, 2);
	assert_int_equal(w.alice.receipts, 2);
}

// Lets Alice read a text, archives its id, and has the relay serve its letter again.
static void replay_archived_letter(void)
{
	say(&w.bob, &w.alice, "once");
	struct relay_letter letter = w.relay->letters[0];
	fetch(&w.alice);
	archive_all();
	letter.number = ++w.relay->last_number;
	w.relay->letters[w.relay->letter_count++] = letter;
}

static void test_replay_is_dropped(void **state)
{
	(void)state;
	replay_archived_letter();
	assert_int_equal(fetch(&w.alice), MAIL_NO_TROUBLE);
	assert_int_equal(w.relay->letter_count, 0);
	assert_int_equal(w.alice.texts, 1);
	assert_int_equal(w.alice.asked + w.alice.unreadable, 0);
}

static void test_old_bundle_is_refused(void **unused)
{
	(void)unused;
	say(&w.alice, &w.bob, "first");
	struct mail_state state = load(&w.alice);
	state.writers[0].keys += 60; // she has seen a newer bundle
	state.changed = true;
	save(&w.alice, &state);
	begin_core(&w.alice);
	archive_all();
	assert_int_equal(say(&w.alice, &w.bob, "second"), MAIL_BAD_KEYS);
}

static void test_own_devices_stay_and_reminders_return(void **unused)
{
	struct mail_state state = load(&w.alice);

	(void)unused;
	assert_true(mail_note_devices(&state, &w.alice.keys, &(struct device_list){0}));
	*mail_add_writer(&state) = (struct mail_writer){
		.to = w.bob.keys, .begun = w.relay->now, .reminder.next = w.relay->now};
	save(&w.alice, &state);
	archive_all();
	state = load(&w.alice);
	assert_non_null(mail_find_roster(&state, &w.alice.keys));
	assert_int_equal(state.writer_count, 0);
	assert_true(mail_needs_dialog(&state, &w.bob.keys, w.relay->now));
	save(&w.alice, &state);
}

// Gives each of these people an unconfirmed message and a reminder.
static void broadcast(uint32_t first, uint32_t end)
{
	struct mail_state state = load(&w.alice);
	const uint32_t now = w.relay->now;

	for (uint32_t i = first; i < end; i++) {
		*mail_add_writer(&state) = (struct mail_writer){
			.to = person(i), .begun = now, .reminder.next = now + 600 + i};
		*mail_add_sent(&state) = (struct mail_sent){.to = person(i),
			.state = MAIL_STORED,
			.time = now,
			.expiry = now + 9 * DAY};
	}
	save(&w.alice, &state);
}

static void test_cost_with_open_messages(void **state)
{
	(void)state;
	broadcast(0, FEW);
	const size_t few = cost_of_a_talk();
	broadcast(FEW, MANY);
	const size_t many = cost_of_a_talk();
	print_message("%zu and %zu bytes\n", few, many);
	assert_true(many < few + few / 5);
}

static void count(void *context, const uint8_t *identity)
{
	(void)identity;
	++*(unsigned *)context;
}

static unsigned pending_in(uint32_t seconds)
{
	struct mail_state state = load(&w.alice);
	unsigned found = 0;

	bytes = 0;
	mail_each_pending(&state, w.relay->now + seconds, count, &found);
	save(&w.alice, &state);
	return found;
}

static void test_archived_work_is_found(void **unused)
{
	const struct mail_person away = person(MANY);
	uint32_t until;

	(void)unused;
	say(&w.alice, &w.bob, "first");
	begin_core(&w.alice);
	store.recent_rows = 1;
	broadcast(0, FEW);
	fetch(&w.alice);
	assert_int_equal(pending_in(0), 0);
	assert_int_equal(pending_in(0) + bytes, 0);
	assert_int_equal(pending_in(609), 10);

	struct mail_state state = load(&w.alice);
	assert_null(mail_cursors_find(&state, &w.bob.keys));
	const struct letter_content text = {.kind = 't',
		.time = w.relay->now,
		.data = (const uint8_t *)"hi",
		.size = 2,
		.id = away.identity};
	assert_int_equal(mail_queue(&state, &away, &text, &until), 0);
	save(&w.alice, &state);
	broadcast(FEW, 2 * FEW);
	exchange(&w.bob);
	fetch(&w.alice);
	assert_int_equal(w.alice.receipts, 1);
	assert_int_equal(pending_in(0), 1);
	state = load(&w.alice);
	assert_null(mail_cursors_find(&state, &away));
	assert_true(mail_has_unexpired_queued(&state, &away, until));
	assert_false(mail_has_unexpired_queued(&state, &away, until + 1));
	save(&w.alice, &state);

	w.relay->now += DAY; // the sweep makes all cursors anew
	fetch(&w.alice);
	assert_int_equal(pending_in(0), 2 * FEW + 1);
	store.recent_rows = 0;
}

static void assert_remembered(uint32_t people, bool expected)
{
	struct mail_state state;

	assert_int_equal(mail_store_read(&store, &state), 0);
	for (uint32_t i = 0; i < people; i++) {
		const struct mail_person card = person(i);
		mail_archive_recall(&state, card.identity);
		assert_int_equal(mail_find_roster(&state, &card) != NULL, expected);
		assert_int_equal(mail_was_read(&state, card.identity), expected);
	}
	assert_int_equal(state.writer_count, expected ? people * DEVICES : 0);
	assert_int_equal(mail_store_close(&state), 0);
}

static void test_crash_loses_no_row(void **unused)
{
	struct mail_state state;
	unsigned limit = 1;

	(void)unused;
	add_people(0, FEW);
	memory_copy_all(&backup, &memory);
	for (; writes_left == 0; limit += 13) {
		memory_copy_all(&memory, &backup);
		writes_left = limit;
		if (mail_store_open(&store, &state) == 0) {
			mail_archive_people(&state, w.alice.keys.identity, w.bob.keys.identity);
			const int result = mail_store_close(&state);
			assert_int_equal(result == 0, writes_left > 0);
		}
		assert_remembered(FEW, true);
	}
	writes_left = 0;
	assert_true(limit > 64);
}

static void test_rows_expire(void **state)
{
	(void)state;
	archive_all();
	assert_remembered(FEW, true);
	w.relay->now += 401 * DAY;
	fetch(&w.alice);
	assert_remembered(FEW, false);
}

// Copies a record between the storage and its frozen file.
static void freeze_or_thaw(const char *folder, const char *name, bool freezes)
{
	static uint8_t data[1 << 16];
	char path[256];

	snprintf(path, sizeof(path), "%s/%s", folder, name);
	FILE *file = fopen(path, freezes ? "wb" : "rb");
	assert_non_null(file);
	const struct memory_record *record = memory_find(&memory, name);
	if (freezes)
		assert_int_equal(fwrite(record->data, record->size, 1, file), 1);
	else
		memory_write(&memory, name, data, fread(data, 1, sizeof(data), file));
	fclose(file);
}

// With WRITE_ARCHIVE=FOLDER, this build writes the records instead.
static void test_released_archive_opens(void **unused)
{
	const char *const names[] = {"letters", "archive-0", "archive-1", "archive-2", "archive-3"};
	const char *written = getenv("WRITE_ARCHIVE");

	(void)unused;
	if (written) {
		store.recent_rows = 1;
		add_people(0, 4);
		assert_int_equal(fetch(&w.alice), MAIL_NO_TROUBLE);
		store.recent_rows = 0;
	}
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		freeze_or_thaw(written ? written : "tests/compat/archive-4", names[i], written);
	assert_remembered(4, true);
	memory_write(&memory, "archive-0", NULL, 0);
	struct mail_state state = load(&w.alice);
	assert_false(mail_was_read(&state, person(0).identity));
	assert_int_equal(mail_store_close(&state), 0);
}

static void test_damage_is_named(void **unused)
{
	const struct mail_person card = person(5);

	(void)unused;
	archive_all();
	memory_write(&memory, "archive-5", "junk", 4);
	struct mail_state state = load(&w.alice);
	assert_true(mail_was_read(&state, card.identity));
	assert_int_equal(mail_store_close(&state), -EBADMSG);
	assert_non_null(strstr(store.message, "\"archive-5\" is damaged"));
	memory_write(&memory, "archive-5", NULL, 0);
	assert_int_equal(say(&w.alice, &w.bob, "hello"), MAIL_NO_TROUBLE);
}

static void count_cursors(void *sum, struct mail_state *part)
{
	*(uint32_t *)sum += part->cursor_count;
}

static void test_all_contacts_can_owe_a_receipt(void **unused)
{
	struct mail_state state = load(&w.alice);

	(void)unused;
	for (uint32_t i = 0; i < 100000; i++)
		mail_add_cursor(&state)->to = person(i);
	save(&w.alice, &state);
	state = load(&w.alice);
	uint32_t cursors = state.cursor_count;
	mail_archive_each(&state, count_cursors, &cursors);
	assert_int_equal(cursors, 100000);
	save(&w.alice, &state);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_cost_does_not_grow),
		TEST(test_cost_with_open_messages),
		TEST(test_archived_work_is_found),
		TEST(test_replay_is_dropped),
		TEST(test_old_bundle_is_refused),
		TEST(test_own_devices_stay_and_reminders_return),
		TEST(test_crash_loses_no_row),
		TEST(test_rows_expire),
		TEST(test_damage_is_named),
		TEST(test_released_archive_opens),
		TEST(test_all_contacts_can_owe_a_receipt),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
