// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a letter, and any content that a hostile sender seals rightly. Held: a content lies
// within its letter, and is the same bytes when it is written again.
//
// topic: mail
#include "endpoint/mail/letter.h"
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/later_letter.h"

#include <errno.h>
#include <sodium.h>
#include <string.h>

enum { SIZE = 960, SEALED = SIZE - THREAD_TAG_SIZE, ROOM = SEALED - LETTER_TAG_SIZE };

static const uint8_t secret[THREAD_KEY_SIZE], seed[PQXDH_KEY_SIZE];

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

static void check_first(const uint8_t *data, size_t size)
{
	const struct letter_owner owner = {.seed = seed, .identity = seed};
	struct pqxdh agreement;
	struct letter_ids ids;

	DEMAND(letter_read_ids(data, size, &owner, &agreement, &ids) == -EBADMSG);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES];
	uint8_t letter[SIZE], again[SIZE], plain[SIZE], content_bytes[ROOM] = {0};
	struct thread_writer writer;
	struct thread_reader reader;
	struct thread_step step;
	struct letter_content content;

	check_first(data, size);
	if (size > 0)
		memcpy(content_bytes, data, size < ROOM ? size : ROOM);
	thread_reader_begin(&reader, secret);
	thread_writer_begin(&writer, secret);
	thread_writer_next(&writer, &step);
	memcpy(letter, step.tag, THREAD_TAG_SIZE);
	crypto_aead_xchacha20poly1305_ietf_encrypt(letter + THREAD_TAG_SIZE, NULL, content_bytes,
		ROOM, letter, THREAD_TAG_SIZE, NULL, nonce, step.key);
	const int result = letter_read_next(letter, SIZE, &reader, plain, &content);
	DEMAND(result == 0 || result == -EBADMSG);
	if (result != 0)
		return 0;
	DEMAND(content.data >= plain && content.data + content.size <= plain + ROOM);
	thread_writer_begin(&writer, secret);
	DEMAND(letter_write_next(again, SIZE, &content, &writer) == 0);
	DEMAND(memcmp(again, letter, SIZE) == 0);
	return 0;
}
