// SPDX-License-Identifier: BSD-3-Clause
// Boxes over one to five relays, by the client's and the relays' functions: all have one size, each
// relay learns only the next one, and what is altered or cut off opens nowhere.
#include "lib/wire/box.h"

#include <sodium.h>

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { MADE = 29800000, DAY = 74 };

static struct {
	struct box_relay relays[BOX_HOPS_MAX];
	uint8_t secrets[BOX_HOPS_MAX][HPKE_KEY_SIZE];
	uint8_t address[NATIVE_ADDRESS_SIZE], payload[BOX_PAYLOAD_MAX];
} w;

static int setup(void **state)
{
	(void)state;
	randombytes_buf(&w, sizeof(w));
	for (unsigned i = 0; i < BOX_HOPS_MAX; i++) {
		crypto_scalarmult_base(w.relays[i].key, w.secrets[i]);
		w.relays[i].day = (uint8_t)(DAY + i % 2);
	}
	return sodium_init() < 0;
}

static int seal(unsigned count, unsigned hops, size_t size, uint8_t out[static BOX_SIZE])
{
	struct box_random random;
	const struct box_letter letter = {w.address, w.payload, size, MADE, false, 0};
	randombytes_buf(&random, sizeof(random));
	return box_seal(w.relays, count, hops, &letter, &random, out);
}

static int open_at(unsigned relay, const uint8_t *data, struct box *box, struct box_opened *out)
{
	assert_int_equal(box_parse(data, BOX_SIZE, box), 0);
	return box_open(data, w.secrets[relay], w.relays[relay].key, out);
}

// Over all relays but the last one, whose box it becomes.
static void travel(unsigned count, unsigned hops, uint8_t data[static BOX_SIZE])
{
	for (unsigned i = 0; i + 1 < count; i++) {
		struct box box;
		struct box_opened opened;
		assert_int_equal(open_at(i, data, &box, &opened), 0);
		assert_int_equal(box.hops, hops - i);
		assert_int_equal(box.day, w.relays[i].day);
		assert_int_equal(opened.made, MADE);
		assert_false(opened.here);
		assert_memory_equal(box_next(&opened), w.relays[i + 1].id, NATIVE_RELAY_ID_SIZE);
		assert_int_equal(opened.day, w.relays[i + 1].day);
		box_pass_on(&opened, box.hops, data);
		// Only the first relay asks for a cookie.
		assert_true(sodium_is_zero(data + BOX_COOKIE, NATIVE_COOKIE_SIZE));
	}
}

static void over_any_number_of_relays(void **state)
{
	static const size_t sizes[] = {0, 1, 300, BOX_PAYLOAD_MAX};
	(void)state;
	for (unsigned count = 1; count <= BOX_HOPS_MAX; count++)
		for (unsigned s = 0; s < 4; s++) {
			uint8_t data[BOX_SIZE];
			struct box box;
			struct box_opened opened;
			assert_int_equal(seal(count, BOX_HOPS_MAX - 1, sizes[s], data), 0);
			travel(count, BOX_HOPS_MAX - 1, data);
			assert_int_equal(open_at(count - 1, data, &box, &opened), 0);
			assert_int_equal(box.hops, BOX_HOPS_MAX - count);
			assert_true(opened.here);
			assert_memory_equal(box_address(&opened), w.address, NATIVE_ADDRESS_SIZE);
			assert_int_equal(opened.size, sizes[s]);
			if (sizes[s] > 0)
				assert_memory_equal(box_payload(&opened), w.payload, sizes[s]);
		}
}

// A layer opens only at its relay, and not with another number of relays that may follow.
static void altered_boxes_open_nowhere(void **state)
{
	uint8_t data[BOX_SIZE];
	struct box box;
	struct box_opened opened;
	(void)state;
	assert_int_equal(seal(BOX_HOPS_MAX, BOX_HOPS_MAX - 1, 100, data), 0);
	assert_int_equal(open_at(1, data, &box, &opened), -EBADMSG);
	travel(3, BOX_HOPS_MAX - 1, data);
	for (unsigned i = 2; i < BOX_SIZE; i++) {
		if (i >= BOX_COOKIE && i < BOX_KEY)
			continue;
		data[i] ^= 1;
		assert_true(open_at(2, data, &box, &opened) < 0);
		data[i] ^= 1;
	}
	assert_int_equal(open_at(2, data, &box, &opened), 0);
}

static void other_forms_are_refused(void **state)
{
	uint8_t data[BOX_SIZE];
	struct box box;
	(void)state;
	assert_int_equal(seal(3, 1, 0, data), -EINVAL);
	assert_int_equal(seal(3, BOX_HOPS_MAX, 0, data), -EINVAL);
	assert_int_equal(seal(0, 0, 0, data), -EINVAL);
	assert_int_equal(seal(3, 2, BOX_PAYLOAD_MAX + 1, data), -EMSGSIZE);
	assert_int_equal(seal(3, 2, 0, data), 0);
	assert_int_equal(box_parse(data, BOX_SIZE - 1, &box), -EBADMSG);
	data[2] = BOX_HOPS_MAX;
	assert_int_equal(box_parse(data, BOX_SIZE, &box), -EBADMSG);
	data[2] = 2;
	data[1] = 2;
	assert_int_equal(box_parse(data, BOX_SIZE, &box), -EBADMSG);
}

// What the last relay finds behind the payload looks the same however many relays came before.
static void the_last_relay_sees_no_place(void **state)
{
	(void)state;
	for (unsigned count = 1; count <= BOX_HOPS_MAX; count++) {
		uint8_t data[BOX_SIZE];
		struct box box;
		struct box_opened opened;
		unsigned zeros = 0;
		assert_int_equal(seal(count, BOX_HOPS_MAX - 1, 0, data), 0);
		travel(count, BOX_HOPS_MAX - 1, data);
		assert_int_equal(open_at(count - 1, data, &box, &opened), 0);
		for (unsigned i = BOX_TEXT_SIZE - BOX_FILLING; i < BOX_TEXT_SIZE; i++)
			zeros += opened.text[i] == 0;
		assert_true(zeros < 16); // of 288 random bytes: 1 on average
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(over_any_number_of_relays),
		cmocka_unit_test(altered_boxes_open_nowhere),
		cmocka_unit_test(other_forms_are_refused),
		cmocka_unit_test(the_last_relay_sees_no_place),
	};
	return cmocka_run_group_tests(tests, setup, NULL);
}
