// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the record "threads", and as a message of a thread. The record takes a new key, and
// the message does not open.
//
// topic: messages
// inputs: 2000
#include "endpoint/messages/threaded.h"
#include "tests/unit/fixtures/memory_storage.h"

enum { NOW = 500000 * 3600 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct memory_storage memory;
	static const struct br_storage storage = MEMORY_STORAGE(&memory);
	static const struct threads_entry entry = {.kind = THREADS_OUTGOING, .key = {1}};
	static const struct endpoint_contact peer;
	static const struct contacts book;
	char error[RECORD_ERROR_SIZE];
	struct threaded message;
	struct threads threads;
	bool hybrid;

	memory_write(&memory, "threads", data, size);
	threads_load(&threads, &storage, NOW);
	threads_free(&threads);
	if (threads_add(&storage, &book, &entry, NOW, error) != 0)
		abort();
	threads_load(&threads, &storage, NOW);
	const uint8_t *key = threads_sending_key(&threads, entry.own_identity, &peer, &hybrid);
	if (key == NULL || memcmp(key, entry.key, THREADS_KEY_SIZE) != 0 ||
		threaded_open(key, data, size, &message))
		abort();
	threads_free(&threads);
	memory_clear(&memory);
	return 0;
}
