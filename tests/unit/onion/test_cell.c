// SPDX-License-Identifier: BSD-3-Clause
// lib/wire/cell: a client's cells through up to five relays and back.
#include "lib/wire/cell.h"
#include "tests/unit/fixtures/cell_relay.h"

#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <errno.h>
#include <string.h>

enum { ROOM = CELL_LARGE_TEXT };

struct relay {
	struct aes256gcm away, back;
	uint32_t number;
};

struct world {
	struct cell_path path;
	struct relay relays[CELL_HOPS_MAX];
	uint8_t cell[CELL_SIZE_MAX], datagram[ROOM], got[ROOM];
};

static void build(struct world *w, enum cell_class class, unsigned hops)
{
	const struct native_handle handle = {0x1234, CELL_INDEX_BIT | 6};
	memset(w, 0, sizeof(*w));
	cell_path_begin(&w->path, class);
	cell_path_set_handle(&w->path, &handle);
	for (unsigned i = 0; i < hops; i++) {
		uint8_t away[CELL_KEY_SIZE], back[CELL_KEY_SIZE];
		randombytes_buf(away, sizeof(away));
		randombytes_buf(back, sizeof(back));
		assert_int_equal(cell_path_add(&w->path, away, back, randombytes_random()), 0);
		assert_int_equal(aes256gcm_begin(&w->relays[i].away, away), 0);
		assert_int_equal(aes256gcm_begin(&w->relays[i].back, back), 0);
		w->relays[i].number = randombytes_random() / 4;
	}
	randombytes_buf(w->datagram, sizeof(w->datagram));
}

static void end(struct world *w)
{
	for (unsigned i = 0; i < w->path.count; i++) {
		aes256gcm_end(&w->relays[i].away);
		aes256gcm_end(&w->relays[i].back);
	}
	cell_path_end(&w->path);
}

// Through all relays. At each hop the cell has one size; the last one finds the datagram.
static void travel_away(struct world *w, size_t length)
{
	const int size = cell_seal(&w->path, w->datagram, length, w->cell);
	assert_int_equal(size, CELL_TEXT + cell_text(w->path.class));
	for (unsigned i = 0; i < w->path.count; i++) {
		assert_true(w->cell[CELL_NUMBER] & 0x80);
		const int found = cell_relay_open(&w->relays[i].away, w->cell, (size_t)size);
		assert_int_equal(found, i + 1 < w->path.count ? size : (int)length);
	}
	assert_memory_equal(w->cell + CELL_TEXT + CELL_LENGTH, w->datagram, length);
}

static size_t answer(struct world *w, size_t length)
{
	unsigned at = w->path.count - 1;
	const int size = cell_relay_seal(&w->relays[at].back, w->path.class, w->relays[at].number++,
		w->datagram, length, w->cell);
	assert_int_equal(size, CELL_TEXT + cell_text(w->path.class));
	while (at-- > 0)
		cell_relay_wrap(&w->relays[at].back, w->relays[at].number++, w->cell, (size_t)size);
	return (size_t)size;
}

static void travel_back(struct world *w, size_t length)
{
	const size_t size = answer(w, length);
	assert_int_equal(cell_open(&w->path, w->cell, size, w->got), length);
	assert_memory_equal(w->got, w->datagram, length);
}

static void test_there_and_back(void **state)
{
	struct world w;
	(void)state;
	for (enum cell_class class = CELL_SMALL; class <= CELL_LARGE; class ++)
		for (unsigned hops = 1; hops <= CELL_HOPS_MAX; hops++) {
			build(&w, class, hops);
			const size_t room = cell_room(class, hops);
			const size_t sizes[] = {0, 1, 160, room - 1, room};
			for (unsigned i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++)
				travel_away(&w, sizes[i]);
			travel_back(&w, 0);
			travel_back(&w, 33);
			travel_back(&w, cell_room_back(class));
			assert_int_equal(
				cell_seal(&w.path, w.datagram, room + 1, w.cell), -EMSGSIZE);
			assert_int_equal(cell_relay_seal(&w.relays[0].back, class, 1, w.datagram,
						 cell_room_back(class) + 1, w.cell),
				-EMSGSIZE);
			end(&w);
		}
}

static void test_room(void **state)
{
	(void)state;
	assert_int_equal(cell_room(CELL_SMALL, 1), 286);
	assert_int_equal(cell_room(CELL_SMALL, 5), 206);
	assert_int_equal(cell_room_back(CELL_SMALL), 270);
	assert_int_equal(cell_room(CELL_LARGE, 5), 1038);
	assert_int_equal(cell_room_back(CELL_LARGE), 1102);
}

// Away: the relay behind the one that altered a bit drops the cell. Back: the client does.
static void test_altered(void **state)
{
	struct world w, spare;
	uint8_t cell[CELL_SIZE_MAX];
	(void)state;
	build(&w, CELL_SMALL, 3);
	for (unsigned bit = 8 * CELL_NUMBER; bit < 8 * CELL_SMALL_SIZE; bit++) {
		(void)cell_seal(&w.path, w.datagram, 160, cell);
		cell[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(
			cell_relay_open(&w.relays[0].away, cell, CELL_SMALL_SIZE), -EBADMSG);
		// The first relay itself alters what it has opened.
		(void)cell_seal(&w.path, w.datagram, 160, cell);
		assert_int_equal(
			cell_relay_open(&w.relays[0].away, cell, CELL_SMALL_SIZE), CELL_SMALL_SIZE);
		cell[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(
			cell_relay_open(&w.relays[1].away, cell, CELL_SMALL_SIZE), -EBADMSG);
		answer(&w, 160);
		w.cell[bit / 8] ^= (uint8_t)(1u << bit % 8);
		assert_int_equal(cell_open(&w.path, w.cell, CELL_SMALL_SIZE, w.got), -EBADMSG);
	}
	travel_back(&w, 160);
	// A cell of another path.
	build(&spare, CELL_SMALL, 3);
	answer(&spare, 160);
	assert_int_equal(cell_open(&w.path, spare.cell, CELL_SMALL_SIZE, w.got), -EBADMSG);
	end(&spare);
	end(&w);
}

// Behind the datagram, the last relay finds what the relays before it have appended. It cannot tell
// that from what the client has put there, so it cannot count them: about one byte in 256 is zero.
static void test_last_cannot_count(void **state)
{
	struct world w;
	(void)state;
	for (unsigned hops = 1; hops <= CELL_HOPS_MAX; hops++) {
		build(&w, CELL_LARGE, hops);
		unsigned zeros = 0;
		for (unsigned i = 0; i < 16; i++) {
			travel_away(&w, 20);
			for (unsigned at = CELL_TEXT + CELL_LENGTH + 20; at < CELL_LARGE_SIZE; at++)
				zeros += w.cell[at] == 0;
		}
		assert_in_range(zeros, 20, 140); // of 17,568
		end(&w);
	}
}

static void test_again(void **state)
{
	struct world w;
	(void)state;
	build(&w, CELL_LARGE, 4);
	const size_t size = answer(&w, 500);
	assert_int_equal(cell_open(&w.path, w.cell, size, w.got), 500);
	assert_int_equal(cell_open(&w.path, w.cell, size, w.got), -EALREADY);
	assert_int_equal(cell_open(&w.path, w.cell, size - 1, w.got), -EBADMSG);
	end(&w);
}

static void test_limits(void **state)
{
	struct world w;
	const uint8_t key[CELL_KEY_SIZE] = {1};
	(void)state;
	build(&w, CELL_SMALL, 0);
	assert_int_equal(cell_seal(&w.path, NULL, 0, w.cell), -ENOTCONN);
	assert_int_equal(cell_open(&w.path, w.cell, CELL_SMALL_SIZE, w.got), -EBADMSG);
	build(&w, CELL_SMALL, CELL_HOPS_MAX);
	assert_int_equal(cell_path_add(&w.path, key, key, 0), -ENOSPC);
	w.path.hops[2].number = CELL_NUMBER_BIT - 1;
	assert_int_equal(cell_seal(&w.path, NULL, 0, w.cell), CELL_SMALL_SIZE);
	assert_int_equal(cell_seal(&w.path, NULL, 0, w.cell), -EOVERFLOW);
	end(&w);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_there_and_back),
		cmocka_unit_test(test_room),
		cmocka_unit_test(test_altered),
		cmocka_unit_test(test_last_cannot_count),
		cmocka_unit_test(test_again),
		cmocka_unit_test(test_limits),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
