// SPDX-License-Identifier: BSD-3-Clause
// Records of relays: one typed out byte by byte, what is refused, whose signature counts; and what
// the address book takes from strangers.
#include "controlplane/mesh/book.h"
#include "tests/unit/fixtures/record_make.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define WALL   UINT64_C(1700000000000)
#define HOUR   UINT64_C(3600000)
#define MINUTE UINT64_C(60000)

static uint8_t bytes[RECORD_MAX + 8];
static size_t size;

// ---- the form ----

static const char typed[] = "0109 00eb" // version, flags, size
			    "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
			    "0000018bcfe56800 0030 4d0d" // made, life, day
			    "b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0b0"
			    "b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1"
			    "01020304"                                 // operator
			    "02 04 0d96 c0000207"                      // 192.0.2.7:3478
			    "06 01bb 20010db8000000000000000000000007" // [2001:db8::7]:443
			    "01 a0a1a2a3a4a5a6a7a8a9aaabacadaeaf"      // anchor
			    "03 616d73 02 6575"                        // ams, eu
			    "09 02 ffff"                               // an extension
			    "5050505050505050505050505050505050505050505050505050505050505050"
			    "5151515151515151515151515151515151515151515151515151515151515151";

static size_t read_typed(const char *text)
{
	const char *end;
	size_t count;
	assert_int_equal(
		sodium_hex2bin(bytes, sizeof(bytes), text, strlen(text), " ", &count, &end), 0);
	return count;
}

static void a_record_is_read_and_built_again(void **state)
{
	(void)state;
	struct record record;
	uint8_t again[RECORD_MAX];
	size = read_typed(typed);
	assert_int_equal(size, 0xEB);
	assert_int_equal(record_parse(bytes, size, &record), 0);
	assert_int_equal(record.flags, RECORD_PUBLIC | RECORD_BOXES);
	assert_int_equal(record.made_ms, 1700000000000);
	assert_int_equal(record.life, 48);
	assert_int_equal(record.box_day, 0x4D0D);
	assert_int_equal(record.boxes[32], 0xB1);
	assert_int_equal(record.operator_id, 0x01020304);
	assert_int_equal(record.address_count, 2);
	assert_int_equal(record.addresses[1].port, 443);
	assert_int_equal(record.addresses[1].address.bytes[15], 7);
	assert_int_equal(record.anchors[0][15], 0xAF);
	assert_memory_equal(record.name, "ams", 3);
	assert_memory_equal(record.region, "eu", 2);
	assert_int_equal(record.extensions_size, 4);
	assert_int_equal(record_build(again, sizeof(again), &record, NULL), size);
	assert_memory_equal(again, bytes, size);
	assert_int_equal(record_build(again, size - 1, &record, NULL), 0);
}

static void malformed_records_are_refused(void **state)
{
	(void)state;
	static const struct {
		unsigned at;
		uint8_t value;
	} wrong[] = {
		{0, 2},     // version
		{3, 0xEA},  // size
		{35, 0x9A}, // the other one of the key's two forms
		{45, 0},    // no life
		{45, 169},  // a longer one than a week
		{116, 5},   // addresses
		{117, 5},   // a family
		{143, 4},   // anchors
		{161, 'A'}, // a name that a terminal might take for something else
		{160, 64},  // longer than the record
		{168, 3},   // an extension that reaches into the signature
	};
	struct record record;
	size = read_typed(typed);
	for (unsigned i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
		uint8_t right = bytes[wrong[i].at];
		assert_int_not_equal(right, wrong[i].value);
		bytes[wrong[i].at] = wrong[i].value;
		if (record_parse(bytes, size, &record) != -EBADMSG)
			fail_msg("row %u was taken", i);
		bytes[wrong[i].at] = right;
	}
	assert_int_equal(record_parse(bytes, size, &record), 0);
	for (size_t cut = 0; cut < size; cut++)
		assert_int_equal(record_parse(bytes, cut, &record), -EBADMSG);
	assert_int_equal(record_parse(bytes, size + 1, &record), -EBADMSG);
}

static void a_record_converts_to_its_relays_key(void **state)
{
	(void)state;
	// Half of all keys are negated.
	for (unsigned i = 0; i < 16; i++) {
		struct signing_relay relay;
		struct record record = record_at(0x09090909, WALL);
		uint8_t key[RECORD_KEY_SIZE];
		make_signing_relay(&relay);
		size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
		assert_int_equal(record_parse(bytes, size, &record), 0);
		assert_true(record_key(&record, key));
		assert_memory_equal(key, relay.key, sizeof(key));
		assert_true(record_signed(bytes, size));
	}
}

static void every_flipped_byte_breaks_the_signature(void **state)
{
	(void)state;
	struct signing_relay relay;
	struct record record = record_at(0x09090909, WALL);
	make_signing_relay(&relay);
	size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
	for (size_t i = 0; i < size; i++) {
		bytes[i] ^= (uint8_t)(1 << i % 8);
		assert_false(record_signed(bytes, size));
		bytes[i] ^= (uint8_t)(1 << i % 8);
	}
	assert_true(record_signed(bytes, size));
}

static void operators_share_a_word(void **state)
{
	(void)state;
	assert_int_equal(record_operator(""), 0);
	assert_int_equal(record_operator("example"), record_operator("example"));
	assert_int_not_equal(record_operator("example"), record_operator("example2"));
}

// ---- the book ----

static struct mesh_book *book;
static struct mesh_judge judge;
static struct mesh_entry *taken;
static uint64_t now_ms;

static bool admits_all(void *context, const uint8_t *id)
{
	return !context || memcmp(context, id, RECORD_ID_SIZE) == 0;
}

static void pass_time(uint64_t ms)
{
	now_ms += ms;
	mesh_book_time(book, now_ms, WALL + now_ms);
}

static int open_book(void **state)
{
	(void)state;
	book = mesh_book_create();
	judge = (struct mesh_judge){.admits = admits_all};
	now_ms = 0;
	pass_time(HOUR);
	return book == NULL;
}

static int close_book(void **state)
{
	(void)state;
	mesh_book_free(book);
	return 0;
}

static enum mesh_verdict take(const struct signing_relay *relay, const struct record *record)
{
	size = record_build(bytes, sizeof(bytes), record, &relay->signer);
	assert_int_not_equal(size, 0);
	return mesh_book_take(book, bytes, size, &judge, &taken);
}

// Of a relay of its own.
static enum mesh_verdict take_new(uint32_t address)
{
	struct signing_relay relay;
	make_signing_relay(&relay);
	const struct record record = record_at(address, WALL + now_ms);
	return take(&relay, &record);
}

static void the_later_record_counts(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x09090909, WALL + now_ms - 1000);
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	assert_int_equal(mesh_book_take(book, bytes, size, &judge, &taken), MESH_KNOWN);
	record.made_ms--;
	assert_int_equal(take(&relay, &record), MESH_KNOWN);
	record = record_at(0x08080808, WALL + now_ms);
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	assert_int_equal(book->count, 1);
	struct record found;
	const struct mesh_entry *entry = mesh_book_find(book, relay.key, RECORD_ID_SIZE);
	assert_int_equal(record_parse(entry->record, entry->size, &found), 0);
	assert_int_equal(found.addresses[0].address.bytes[0], 8);
	assert_memory_equal(entry->key, relay.key, sizeof(relay.key));
}

static void forged_and_untimely_records_are_refused(void **state)
{
	(void)state;
	struct signing_relay relay, other;
	make_signing_relay(&relay);
	make_signing_relay(&other);
	struct record record = record_at(0x09090909, WALL + now_ms + 6 * MINUTE);
	const uint32_t made_s = (uint32_t)(record.made_ms / 1000);
	assert_int_equal(take(&relay, &record), MESH_UNTIMELY);
	assert_true(mesh_book_refuses(book, relay.key, made_s)); // and is not asked for so soon
	pass_time(2 * MINUTE);
	assert_false(mesh_book_refuses(book, relay.key, made_s));
	record = record_at(0x09090909, WALL + now_ms - 48 * HOUR);
	assert_int_equal(take(&relay, &record), MESH_UNTIMELY);
	record = record_at(0x09090909, WALL + now_ms);
	size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
	bytes[size - 1] ^= 1;
	assert_int_equal(mesh_book_take(book, bytes, size, &judge, &taken), MESH_FORGED);
	// In a handshake a relay can only tell of itself.
	judge.proven = other.key;
	assert_int_equal(take(&relay, &record), MESH_FORGED);
	assert_int_equal(take(&other, &record), MESH_TAKEN);
	judge = (struct mesh_judge){.admits = admits_all, .context = other.key};
	record.made_ms++;
	assert_int_equal(take(&relay, &record), MESH_UNWANTED);
	assert_int_equal(book->count, 1);
	pass_time(48 * HOUR + MINUTE);
	assert_int_equal(book->count, 0);
}

// Another relay takes all that is there beyond what each key may change.
static void use_up_spare_changes(void)
{
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x08080808, WALL + now_ms);
	for (unsigned i = 0; i < MESH_BOOK_OF_KEY + MESH_BOOK_SPARE; i++, record.made_ms++)
		assert_int_equal(take(&relay, &record), MESH_TAKEN);
	assert_int_equal(take(&relay, &record), MESH_HASTY);
}

static void forgeries_do_not_use_up_what_a_relay_may_change(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x09090909, WALL + now_ms);
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	for (unsigned i = 0; i < 20; i++) {
		record.made_ms++;
		size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
		bytes[size - 1] ^= 1;
		assert_int_equal(mesh_book_take(book, bytes, size, &judge, &taken), MESH_FORGED);
	}
	for (unsigned i = 1; i < MESH_BOOK_OF_KEY; i++) {
		record.made_ms++;
		assert_int_equal(take(&relay, &record), MESH_TAKEN);
	}
	use_up_spare_changes();
	record.made_ms++;
	assert_int_equal(take(&relay, &record), MESH_HASTY);
	pass_time(10 * MINUTE);
	use_up_spare_changes();
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	record.made_ms++;
	assert_int_equal(take(&relay, &record), MESH_HASTY);
}

// Each start brings other keys for boxes. Without a spare change, none would come for 10 minutes.
static void a_relay_that_is_restarted_often_stays_known(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x09090909, WALL + now_ms);
	for (unsigned i = 0; i < 60; i++) {
		record.made_ms = WALL + now_ms;
		assert_false(mesh_book_refuses(book, relay.key, (uint32_t)(record.made_ms / 1000)));
		assert_int_equal(take(&relay, &record), MESH_TAKEN);
		pass_time(10000);
	}
}

// It is asked for as soon as it may be taken, not only when refusals are forgotten.
static void what_came_too_soon_is_wanted_later(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x09090909, WALL + now_ms);
	pass_time(9 * MINUTE);
	for (unsigned i = 0; i < MESH_BOOK_OF_KEY; i++) {
		record.made_ms += 1000;
		assert_int_equal(take(&relay, &record), MESH_TAKEN);
	}
	use_up_spare_changes();
	record.made_ms += 1000;
	const uint32_t made_s = (uint32_t)(record.made_ms / 1000);
	assert_int_equal(take(&relay, &record), MESH_HASTY);
	assert_true(mesh_book_refuses(book, relay.key, made_s));
	pass_time(MESH_BOOK_SPARE_MS - 1000);
	assert_true(mesh_book_refuses(book, relay.key, made_s));
	pass_time(1000);
	assert_false(mesh_book_refuses(book, relay.key, made_s));
	pass_time(MINUTE); // until then the same bytes are not looked at again
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
}

static void private_addresses_need_a_private_mesh(void **state)
{
	(void)state;
	assert_int_equal(take_new(0x0A000001), MESH_SPECIAL);
	assert_int_equal(take_new(0xA9FEA9FE), MESH_SPECIAL); // where clouds tell secrets
	judge.private_addresses = true;
	assert_int_equal(take_new(0x0A000001), MESH_TAKEN);
}

// 16 of a /24 and 256 of a /16, whoever makes the keys.
static void networks_have_quotas(void **state)
{
	(void)state;
	unsigned count[MESH_VERDICT_COUNT] = {0};
	for (unsigned i = 0; i < 20; i++)
		count[take_new(0x09090900 + i)]++;
	assert_int_equal(count[MESH_TAKEN], MESH_BOOK_NEAR);
	assert_int_equal(count[MESH_CROWDED], 4);
	for (unsigned i = 0; i < 300; i++) {
		pass_time(10);
		count[take_new(0x09000000 + (i / 10 << 8) + i)]++;
	}
	assert_int_equal(count[MESH_TAKEN], MESH_BOOK_NEAR + MESH_BOOK_WIDE);
	// A relay that proves itself takes the place of one that has not.
	struct signing_relay relay;
	make_signing_relay(&relay);
	const struct record record = record_at(0x09090950, WALL + now_ms);
	judge.proven = relay.key;
	assert_int_equal(take(&relay, &record), MESH_CROWDED); // it may be anywhere
	judge.stays = true;
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	mesh_book_proved(book, taken);
	assert_int_equal(book->count, MESH_BOOK_NEAR + MESH_BOOK_WIDE);
	struct mesh_book_figures figures;
	mesh_book_count(book, &figures);
	assert_int_equal(mesh_book_largest(book), MESH_BOOK_WIDE);
	assert_int_equal(figures.proven, 1);
}

// Neither this relay nor a second address of another one.
static void the_largest_network_counts_other_relays(void **state)
{
	(void)state;
	struct signing_relay relay;
	struct mesh_judge own = judge;
	own.own = true;
	make_signing_relay(&relay);
	struct record record = record_at(0x09090909, WALL + now_ms);
	size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
	assert_int_equal(mesh_book_take(book, bytes, size, &own, &taken), MESH_TAKEN);
	assert_int_equal(mesh_book_largest(book), 0);
	make_signing_relay(&relay);
	record = record_at(0x09090A09, WALL + now_ms);
	record.addresses[1] = record.addresses[0];
	record.addresses[1].address.bytes[2]++;
	record.address_count = 2;
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	assert_int_equal(mesh_book_largest(book), 1);
	assert_int_equal(take_new(0x09090C09), MESH_TAKEN);
	assert_int_equal(take_new(0x08090C09), MESH_TAKEN);
	assert_int_equal(mesh_book_largest(book), 2);
}

// Another address is believed at once if the relay has shown that it is there.
static void a_known_relay_may_move_into_a_full_network(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	struct record record = record_at(0x0B0A0A0A, WALL + now_ms);
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	for (unsigned i = 0; i < MESH_BOOK_NEAR; i++)
		assert_int_equal(take_new(0x09090900 + i), MESH_TAKEN);
	record = record_at(0x09090950, WALL + now_ms + 1000);
	assert_int_equal(take(&relay, &record), MESH_CROWDED); // anybody may say so
	judge.proven = relay.key;
	judge.stays = true;
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	mesh_book_proved(book, taken);
	// One of the strangers is gone, and their network is as full as before.
	assert_int_equal(book->count, MESH_BOOK_NEAR);
	judge = (struct mesh_judge){.admits = admits_all};
	assert_int_equal(take_new(0x09090960), MESH_CROWDED);
	// Those who have proven themselves stay.
	for (unsigned i = 0; i < book->count; i++)
		mesh_book_proved(book, book->list[i]);
	make_signing_relay(&relay);
	record = record_at(0x0C0A0A0A, WALL + now_ms);
	assert_int_equal(take(&relay, &record), MESH_TAKEN);
	record = record_at(0x09090951, WALL + now_ms + 1000);
	judge.proven = relay.key;
	judge.stays = true;
	assert_int_equal(take(&relay, &record), MESH_CROWDED);
	assert_int_equal(book->count, MESH_BOOK_NEAR + 1);
}

// Strangers fill 150 networks. In one table, about one relay in 400 would share a place with them.
static void full_networks_keep_no_others_out(void **state)
{
	(void)state;
	struct signing_relay relay;
	struct mesh_judge own = judge;
	own.own = true;
	for (unsigned i = 0; i < 150 * MESH_BOOK_NEAR; i++) {
		make_signing_relay(&relay);
		const struct record record =
			record_at(0x0B000000 + (i / 16 << 16) + i % 16, WALL + now_ms);
		size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
		assert_int_equal(mesh_book_take(book, bytes, size, &own, &taken), MESH_TAKEN);
		taken->own = false;
	}
	assert_int_equal(take_new(0x0B000020), MESH_CROWDED);
	for (unsigned i = 0; i < 2500; i++) {
		pass_time(10);
		assert_int_equal(take_new(0x20000000 + i * 0x10100), MESH_TAKEN);
	}
}

// Another key signs a record for its key, in a network that is full.
static void a_forgery_keeps_no_record_out(void **state)
{
	(void)state;
	struct signing_relay relay;
	make_signing_relay(&relay);
	for (unsigned i = 0; i < MESH_BOOK_NEAR; i++)
		assert_int_equal(take_new(0x09090900 + i), MESH_TAKEN);
	struct record record = record_at(0x09090950, WALL + now_ms);
	size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
	bytes[size - 1] ^= 1;
	assert_int_equal(mesh_book_take(book, bytes, size, &judge, &taken), MESH_FORGED);
	assert_false(mesh_book_refuses(book, relay.key, (uint32_t)(record.made_ms / 1000)));
	assert_int_equal(take(&relay, &record), MESH_CROWDED);
	assert_true(mesh_book_refuses(book, relay.key, (uint32_t)(record.made_ms / 1000)));
}

static void signatures_are_bounded(void **state)
{
	(void)state;
	struct token_bucket one = {0}, another = {0};
	unsigned count[MESH_VERDICT_COUNT] = {0};
	judge.signatures = &one;
	for (unsigned i = 0; i < 600; i++)
		count[take_new((i % 100 + 11) << 24 | i << 10)]++;
	// One relay cannot use up all of them.
	assert_int_equal(count[MESH_BUSY], 600 - MESH_BOOK_SIGNATURES * 4 / 5);
	judge.signatures = &another;
	for (unsigned i = 0; i < 600; i++)
		count[take_new((i % 100 + 11) << 24 | i << 10 | 1 << 8)]++;
	assert_int_equal(count[MESH_BUSY], 1200 - MESH_BOOK_SIGNATURES);
	pass_time(1000);
	assert_int_equal(book->signed_last, MESH_BOOK_SIGNATURES);
	assert_int_not_equal(take_new(0x09090909), MESH_BUSY);
}

// A full book without as many signatures.
static void fill(unsigned count)
{
	while (book->count < count) {
		struct signing_relay relay;
		struct mesh_judge own = judge;
		make_signing_relay(&relay);
		// Spread over all networks.
		uint32_t address = 0x0B000000 + book->count * 0x00030100u;
		const struct record record = record_at(address, WALL + now_ms);
		own.own = own.private_addresses = true;
		size = record_build(bytes, sizeof(bytes), &record, &relay.signer);
		assert_int_equal(mesh_book_take(book, bytes, size, &own, &taken), MESH_TAKEN);
		taken->own = false;
	}
}

static void a_full_book_keeps_who_is_proven(void **state)
{
	(void)state;
	struct signing_relay first;
	make_signing_relay(&first);
	struct record record = record_at(0x09090909, WALL + now_ms);
	assert_int_equal(take(&first, &record), MESH_TAKEN);
	mesh_book_proved(book, taken);
	fill(MESH_BOOK_MAX);
	// Seven more of its network, which is larger than others then.
	unsigned count[MESH_VERDICT_COUNT] = {0};
	for (unsigned i = 0; i < 200; i++) {
		pass_time(10);
		count[take_new(0x09090000 + i * 256)]++;
	}
	assert_int_equal(book->count, MESH_BOOK_MAX);
	assert_in_range(count[MESH_TAKEN], 1, 50);
	assert_non_null(mesh_book_find(book, first.key, RECORD_ID_SIZE));
}

static bool fits_all(const void *context, const struct mesh_entry *entry)
{
	(void)context, (void)entry;
	return true;
}

// 200 relays of one network and ten of ten others.
static void a_draw_chooses_the_network_first(void **state)
{
	(void)state;
	unsigned large = 0;
	for (unsigned i = 0; i < 210; i++)
		assert_int_equal(take_new(i < 200 ? 0x09090000 + (i << 8) : i << 24), MESH_TAKEN);
	for (unsigned i = 0; i < 1100; i++) {
		const struct mesh_entry *entry = mesh_book_draw(book, fits_all, NULL);
		struct record record;
		(void)record_parse(entry->record, entry->size, &record);
		large += record.addresses[0].address.bytes[0] == 9;
	}
	assert_in_range(large, 60, 150);
}

static int read_book(const uint8_t *file, size_t length)
{
	static const uint8_t nobody[RECORD_KEY_SIZE];
	const uint8_t *own;
	size_t own_size;
	return mesh_book_read(book, file, length, &judge, nobody, &own, &own_size);
}

static void the_longest_proven_are_kept_in_a_file(void **state)
{
	(void)state;
	static uint8_t file[MESH_BOOK_FILE_MAX];
	struct signing_relay first;
	make_signing_relay(&first);
	const struct record record = record_at(0x09090909, WALL + now_ms);
	assert_int_equal(take(&first, &record), MESH_TAKEN);
	mesh_book_proved(book, taken);
	for (unsigned i = 0; i < 100; i++) {
		pass_time(MINUTE);
		assert_int_equal(take_new((i + 11) << 24), MESH_TAKEN);
		if (i % 10 != 0)
			mesh_book_proved(book, taken);
	}
	size_t length = mesh_book_write(book, file);
	close_book(NULL);
	open_book(NULL);
	pass_time(3 * HOUR);
	assert_int_equal(read_book(file, length), 0);
	assert_int_equal(book->count, MESH_BOOK_KEPT + 1); // there is none of our own
	const struct mesh_entry *oldest = mesh_book_oldest(book, fits_all, NULL);
	assert_memory_equal(oldest->id, first.key, RECORD_ID_SIZE);
	// Half a file has half of them, and another one nothing.
	close_book(NULL);
	open_book(NULL);
	pass_time(3 * HOUR);
	assert_int_equal(read_book(file, length / 2), 0);
	assert_in_range(book->count, MESH_BOOK_KEPT / 2 - 1, MESH_BOOK_KEPT / 2);
	file[19] = 2;
	assert_int_equal(read_book(file, length), -EPROTONOSUPPORT);
	file[0] = 0;
	assert_int_equal(read_book(file, length), -EINVAL);
	assert_int_equal(read_book(file, 0), -EINVAL);
}

// The file has the relay's own record and that of one other relay.
static void a_released_book_opens(void **state)
{
	(void)state;
	static uint8_t file[MESH_BOOK_FILE_MAX];
	const uint64_t written_ms = UINT64_C(1798373060000);
	FILE *kept = fopen("tests/compat/0.2.0-24132ca/relay/mesh.book", "rb");
	assert_non_null(kept);
	const size_t length = fread(file, 1, sizeof(file), kept);
	fclose(kept);
	pass_time(written_ms + HOUR - WALL - now_ms);
	assert_int_equal(read_book(file, length), 0);
	assert_int_equal(book->count, 2);
}

static int sodium(void **state)
{
	(void)state;
	return sodium_init() < 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_book, close_book)

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_record_is_read_and_built_again),
		cmocka_unit_test(malformed_records_are_refused),
		cmocka_unit_test(a_record_converts_to_its_relays_key),
		cmocka_unit_test(every_flipped_byte_breaks_the_signature),
		cmocka_unit_test(operators_share_a_word),
		TEST(the_later_record_counts),
		TEST(forged_and_untimely_records_are_refused),
		TEST(forgeries_do_not_use_up_what_a_relay_may_change),
		TEST(a_relay_that_is_restarted_often_stays_known),
		TEST(what_came_too_soon_is_wanted_later),
		TEST(private_addresses_need_a_private_mesh),
		TEST(networks_have_quotas),
		TEST(the_largest_network_counts_other_relays),
		TEST(a_known_relay_may_move_into_a_full_network),
		TEST(full_networks_keep_no_others_out),
		TEST(a_forgery_keeps_no_record_out),
		TEST(signatures_are_bounded),
		TEST(a_full_book_keeps_who_is_proven),
		TEST(a_draw_chooses_the_network_first),
		TEST(the_longest_proven_are_kept_in_a_file),
		TEST(a_released_book_opens),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
