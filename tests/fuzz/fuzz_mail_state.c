// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the tables of a user's letters, in a file whose hash is right. Held: what is read is
// the same bytes when it is written again. An older version is written as a file that opens.
//
// topic: mail
// inputs: 300
#include "endpoint/mail/mail_state.h"
#include "lib/crypto/blake3.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { MAGIC_SIZE = 16, MOST = 65536 };

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static uint8_t file[MAGIC_SIZE + MOST + BLAKE3_HASH_LENGTH];
	struct mail_state state;
	uint8_t *again;
	size_t again_size;

	if (size > MOST)
		return 0;
	memcpy(file, "blindrelay-mail\n", MAGIC_SIZE);
	memcpy(file + MAGIC_SIZE, data, size);
	size += MAGIC_SIZE;
	blake3_hash(file, size, file + size);
	size += BLAKE3_HASH_LENGTH;
	if (mail_state_read(&state, file, size) != 0)
		return 0;
	DEMAND(mail_state_write(&state, &again, &again_size) == 0);
	if (data[3] == MAIL_STATE_VERSION)
		DEMAND(again_size == size && memcmp(again, file, size) == 0);
	mail_state_free(&state);
	DEMAND(mail_state_read(&state, again, again_size) == 0);
	mail_state_expire_keys(&state, 1797800000);
	mail_state_expire(&state, 1797800000);
	mail_state_free(&state);
	free(again);
	return 0;
}
