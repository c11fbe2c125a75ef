// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a letter's note, and as the tree and the peers of a book of reply keys whose hash is
// right. Held: what is read is the same bytes when it is written again.
//
// topic: mail
// inputs: 300
#include "endpoint/mail/reply_book.h"
#include "tests/fuzz/demand.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum { MOST = 16384 };

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	return sodium_init() < 0;
}

static void check_note(const uint8_t *data, size_t size)
{
	uint8_t again[REPLY_NOTE_MAX];
	struct reply_note note;

	if (reply_note_parse(data, size, &note) == 0)
		DEMAND(reply_note_build(again, &note) == size && memcmp(again, data, size) == 0);
}

static void check_book(const uint8_t *data, size_t size)
{
	static const char head[] = "blindrelay-reply-keys\n\0\0\0\1";
	static uint8_t file[sizeof(head) + MOST + MAIL_KEY_SIZE];
	struct reply_book book;
	uint8_t *again;
	size_t again_size;

	memcpy(file, head, sizeof(head));
	memcpy(file + sizeof(head) - 1, data, size);
	size += sizeof(head) - 1;
	mail_state_checksum(file, size, file + size);
	size += MAIL_KEY_SIZE;
	if (reply_book_read(&book, file, size) != 0)
		return;
	DEMAND(reply_book_write(&book, &again, &again_size) == 0);
	DEMAND(again_size == size && memcmp(again, file, size) == 0);
	reply_book_free(&book);
	free(again);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0 || size > MOST)
		return 0;
	check_note(data, size);
	check_book(data, size);
	return 0;
}
