// SPDX-License-Identifier: BSD-3-Clause
// Cells with any bytes: for a relay from its client, for a relay from inside, and for a client.
// Invariants beyond memory safety: what nobody has sealed does not open; what the client has sealed
// opens at each relay to what was sent; a datagram that opens is no longer than a cell's room.
//
// topic: onion
#include "lib/wire/cell.h"
#include "tests/unit/fixtures/cell_relay.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define MUST(condition)                                                                            \
	do {                                                                                       \
		if (!(condition))                                                                  \
			abort();                                                                   \
	} while (0)

enum { HOPS = 3 };

static struct cell_path path;
static struct aes256gcm away[HOPS], back[HOPS];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc, (void)argv;
	MUST(sodium_init() >= 0);
	cell_path_begin(&path, CELL_SMALL);
	for (unsigned i = 0; i < HOPS; i++) {
		const uint8_t keys[2][CELL_KEY_SIZE] = {{(uint8_t)(2 * i)}, {(uint8_t)(2 * i + 1)}};
		MUST(cell_path_add(&path, keys[0], keys[1], i) == 0);
		MUST(aes256gcm_begin(&away[i], keys[0]) == 0 &&
			aes256gcm_begin(&back[i], keys[1]) == 0);
	}
	return 0;
}

// As it is, to both sides.
static void forged(const uint8_t *data, size_t size)
{
	uint8_t cell[CELL_SIZE_MAX], out[CELL_LARGE_TEXT];
	MUST(cell_open(&path, data, size, out) == -EBADMSG);
	if (size > sizeof(cell))
		return;
	memcpy(cell, data, size);
	MUST(cell_relay_open(&away[0], cell, size) == -EBADMSG);
}

// Sealed for the first relay, so that any plaintext is found there.
static void sealed_by_a_client(const uint8_t *data, size_t size)
{
	uint8_t cell[CELL_SMALL_SIZE], plain[CELL_SMALL_TEXT] = {0},
				       nonce[AES256GCM_NONCE_SIZE] = {0};
	uint8_t sealed[CELL_SMALL_TEXT + AES256GCM_TAG_SIZE];
	memcpy(plain, data, size < sizeof(plain) ? size : sizeof(plain));
	nonce[8] = 0x80;
	aes256gcm_seal(&away[0], nonce, NULL, 0, plain, sizeof(plain), sealed);
	memset(cell, 0, sizeof(cell));
	cell[CELL_NUMBER] = 0x80;
	memcpy(cell + CELL_TAG, sealed + CELL_SMALL_TEXT, AES256GCM_TAG_SIZE);
	memcpy(cell + CELL_TEXT, sealed, CELL_SMALL_TEXT);
	const int found = cell_relay_open(&away[0], cell, sizeof(cell));
	if (plain[0] & 0x80)
		MUST(found == CELL_SMALL_SIZE &&
			memcmp(cell + CELL_NUMBER, plain, sizeof(plain)) == 0);
	else
		MUST(found == -EBADMSG || (found >= 0 && found <= CELL_SMALL_TEXT - CELL_LENGTH));
}

static void there_and_back(const uint8_t *data, size_t size)
{
	uint8_t cell[CELL_SIZE_MAX], out[CELL_LARGE_TEXT];
	const int length = cell_seal(&path, data, size, cell);
	if (size > cell_room(CELL_SMALL, HOPS)) {
		MUST(length == -EMSGSIZE);
		return;
	}
	MUST(length == CELL_SMALL_SIZE);
	for (unsigned i = 0; i + 1 < HOPS; i++)
		MUST(cell_relay_open(&away[i], cell, (size_t)length) == length);
	MUST(cell_relay_open(&away[HOPS - 1], cell, (size_t)length) == (int)size);
	MUST(memcmp(cell + CELL_TEXT + CELL_LENGTH, data, size) == 0);
	const uint32_t number = path.hops[0].number;
	MUST(cell_relay_seal(&back[HOPS - 1], CELL_SMALL, number, data, size, cell) == length);
	for (unsigned i = HOPS - 1; i-- > 0;)
		cell_relay_wrap(&back[i], number, cell, (size_t)length);
	MUST(cell_open(&path, cell, (size_t)length, out) == (int)size);
	MUST(memcmp(out, data, size) == 0);
	MUST(cell_open(&path, cell, (size_t)length, out) == -EALREADY);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	forged(data, size);
	sealed_by_a_client(data, size);
	there_and_back(data, size);
	return 0;
}
