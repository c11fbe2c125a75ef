// SPDX-License-Identifier: BSD-3-Clause
// Cells and boxes of another implementation, tests/system/fixtures/onion_peer.py: what it makes
// opens here at each of five relays, and here the same bytes are made from the same keys. So are
// the messages and keys of a circuit's handshake.
#include "lib/wire/box.h"
#include "lib/wire/onion_handshake.h"
#include "tests/unit/fixtures/cell_relay.h"
#include "tests/vectors/onion.h"

#include <sodium.h>

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { HOPS = 5 };
static const char datagram[] = "\4a datagram to the fifth relay";
enum { DATAGRAM = sizeof(datagram) - 1 };

static void from_hex(const char *hex, uint8_t *out, size_t size)
{
	size_t found;
	assert_int_equal(sodium_hex2bin(out, size, hex, strlen(hex), NULL, &found, NULL), 0);
	assert_int_equal(found, size);
}

// What is drawn by chance counts up from 0, as onion_peer.py's filling does.
static void count_up(void *const out, const size_t size)
{
	for (size_t i = 0; i < size; i++)
		((uint8_t *)out)[i] = (uint8_t)i;
}

static const char *counting_name(void)
{
	return "counting";
}

static struct randombytes_implementation counting = {
	.implementation_name = counting_name, .buf = count_up};

static struct native_handle handle_of(unsigned relay)
{
	return (struct native_handle){(uint16_t)(7 + relay), CELL_INDEX_BIT | 2 * relay};
}

static void name(uint8_t *cell, unsigned relay)
{
	const struct native_handle handle = handle_of(relay);
	native_handle_write(cell, &handle);
	cell[0] = CELL_FIRST;
	cell[1] = CELL_SMALL;
}

static void make_path(struct cell_path *path)
{
	const struct native_handle first = handle_of(0);
	cell_path_begin(path, CELL_SMALL);
	cell_path_set_handle(path, &first);
	for (unsigned i = 0; i < HOPS; i++) {
		uint8_t away[CELL_KEY_SIZE], back[CELL_KEY_SIZE];
		memset(away, 0x10 + (int)i, sizeof(away));
		memset(back, 0x20 + (int)i, sizeof(back));
		assert_int_equal(cell_path_add(path, away, back, 1000 + i), 0);
	}
}

static void cells_to_the_relay(void **state)
{
	uint8_t cell[CELL_SIZE_MAX], kept[CELL_SMALL_SIZE];
	struct cell_path path;
	(void)state;
	make_path(&path);
	from_hex(away_first, kept, sizeof(kept));
	assert_int_equal(cell_seal(&path, datagram, DATAGRAM, cell), CELL_SMALL_SIZE);
	assert_memory_equal(cell, kept, sizeof(kept));
	for (unsigned i = 0; i < HOPS; i++) {
		struct aes256gcm key;
		uint8_t bytes[CELL_KEY_SIZE];
		memset(bytes, 0x10 + (int)i, sizeof(bytes));
		assert_int_equal(aes256gcm_begin(&key, bytes), 0);
		assert_int_equal(cell_relay_open(&key, cell, CELL_SMALL_SIZE),
			i + 1 < HOPS ? (int)CELL_SMALL_SIZE : (int)DATAGRAM);
		aes256gcm_end(&key);
		if (i + 1 == HOPS)
			break;
		name(cell, i + 1);
		if (i + 2 == HOPS) {
			from_hex(away_last, kept, sizeof(kept));
			assert_memory_equal(cell, kept, sizeof(kept));
		}
	}
	assert_memory_equal(cell + CELL_TEXT + CELL_LENGTH, datagram, DATAGRAM);
	cell_path_end(&path);
}

static void cells_to_the_client(void **state)
{
	uint8_t cell[CELL_SMALL_SIZE], kept[CELL_SMALL_SIZE], out[CELL_LARGE_TEXT];
	struct cell_path path;
	(void)state;
	for (unsigned i = HOPS; i-- > 0;) {
		struct aes256gcm key;
		uint8_t bytes[CELL_KEY_SIZE];
		memset(bytes, 0x20 + (int)i, sizeof(bytes));
		assert_int_equal(aes256gcm_begin(&key, bytes), 0);
		if (i + 1 == HOPS)
			cell_relay_seal(&key, CELL_SMALL, 2000 + i, (const uint8_t *)datagram,
				DATAGRAM, cell);
		else
			cell_relay_wrap(&key, 2000 + i, cell, sizeof(cell));
		aes256gcm_end(&key);
		name(cell, i);
		if (i + 1 == HOPS || i == 0) {
			from_hex(i ? back_first : back_last, kept, sizeof(kept));
			assert_memory_equal(cell, kept, sizeof(kept));
		}
	}
	make_path(&path);
	assert_int_equal(cell_open(&path, kept, sizeof(kept), out), DATAGRAM);
	assert_memory_equal(out, datagram, DATAGRAM);
	cell_path_end(&path);
}

static void boxes(void **state)
{
	uint8_t data[BOX_SIZE], kept[BOX_SIZE], address[NATIVE_ADDRESS_SIZE];
	uint8_t secrets[HOPS][HPKE_KEY_SIZE];
	struct box_relay relays[HOPS];
	struct box_random random = {0};
	struct box_opened opened;
	struct box box;
	(void)state;
	memset(address, 0x70, sizeof(address));
	for (unsigned i = 0; i < HOPS; i++) {
		memset(secrets[i], 0x30 + (int)i, sizeof(secrets[i]));
		memset(random.ephemeral[i], 0x40 + (int)i, sizeof(random.ephemeral[i]));
		memset(relays[i].id, 0x50 + (int)i, sizeof(relays[i].id));
		crypto_scalarmult_base(relays[i].key, secrets[i]);
		relays[i].day = (uint8_t)(0x60 + i);
	}
	for (unsigned i = 0; i < sizeof(random.filling); i++)
		random.filling[i] = (uint8_t)i;
	const struct box_letter letter = {
		address, (const uint8_t *)datagram, DATAGRAM, 29800000, false, 0};
	assert_int_equal(box_seal(relays, HOPS, HOPS - 1, &letter, &random, data), 0);
	from_hex(box_first, kept, sizeof(kept));
	assert_memory_equal(data, kept, sizeof(kept));
	for (unsigned i = 0; i < HOPS; i++) {
		assert_int_equal(box_parse(data, sizeof(data), &box), 0);
		assert_int_equal(box_open(data, secrets[i], relays[i].key, &opened), 0);
		if (i + 1 < HOPS)
			box_pass_on(&opened, box.hops, data);
	}
	from_hex(box_last, kept, sizeof(kept));
	assert_memory_equal(data, kept, sizeof(kept));
	assert_true(opened.here);
	assert_memory_equal(box_address(&opened), address, sizeof(address));
	assert_int_equal(opened.size, DATAGRAM);
	assert_memory_equal(box_payload(&opened), datagram, DATAGRAM);
}

static void handshake(void **state)
{
	uint8_t messages[ONION_ASKED_SIZE + ONION_ANSWER_SIZE], hash[32], kept_hash[32];
	uint8_t *const answered = messages + ONION_ASKED_SIZE;
	struct onion_terms terms = {.class = CELL_SMALL, .paced = true};
	struct onion_grant grant = {.lifetime = 14400, .keepalive = 60};
	struct onion_keys at_relay, at_client, kept;
	struct noise_key_pair relay;
	struct noise_fresh fresh[2];
	struct onion_question question;
	struct onion_answer answer;
	(void)state;
	memset(relay.secret, 0x30, sizeof(relay.secret));
	crypto_scalarmult_base(relay.public_key, relay.secret);
	count_up(fresh, sizeof(fresh));
	assert_int_equal(onion_ask(&question, relay.public_key, &terms, &fresh[0], messages), 0);
	assert_int_equal(
		onion_answer_begin(&answer, &relay, &fresh[1], messages, &terms, &at_relay), 0);
	assert_true(onion_answer_end(&answer, &grant, answered));
	assert_int_equal(onion_read_answer(&question, answered, &grant, &at_client), 0);
	crypto_hash_sha256(hash, messages, sizeof(messages));
	from_hex(handshake_sha256, kept_hash, sizeof(kept_hash));
	assert_memory_equal(hash, kept_hash, sizeof(hash));
	from_hex(handshake_keys, (uint8_t *)&kept, sizeof(kept));
	assert_memory_equal(&at_relay, &kept, sizeof(kept));
	assert_memory_equal(&at_client, &kept, sizeof(kept));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(cells_to_the_relay),
		cmocka_unit_test(cells_to_the_client),
		cmocka_unit_test(boxes),
		cmocka_unit_test(handshake),
	};
	if (sodium_init() < 0 || randombytes_set_implementation(&counting) != 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
