// SPDX-License-Identifier: BSD-3-Clause
// Drops, repeats, cuts and alters the frames of a live message. It arrives once at most, and a
// proven identity is the true one.
//
// topic: messages
// inputs: 200
#include "tests/unit/fixtures/live_pair.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const uint8_t *input;
static size_t input_size;

static uint8_t next(void)
{
	if (input_size == 0)
		return 0;
	input_size--;
	return *input++;
}

static unsigned copies(struct pair_frame *frame)
{
	const uint8_t order = next();

	if ((order & 4) != 0)
		frame->size = next() * (size_t)4 + order % 4;
	for (unsigned i = 0; (order & 8) != 0 && i <= order / 16u; i++) {
		const uint8_t at = next();
		frame->data[at] = next();
	}
	return (order + 1u) % 4;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	input = data;
	input_size = size;
	const uint8_t flags = next();

	pair_begin(2500);
	pair.sender.config.hybrid_only = (flags & 1) != 0;
	pair.sender.config.narrow = (flags & 2) != 0;
	pair.hesitates = (flags & 4) != 0;
	pair_open((flags & 8) == 0);
	for (unsigned i = 0; i < 40; i++) {
		pair_round_trip(copies);
		if (i == 20 && live_status(pair.receiver.live).state == LIVE_OFFERED)
			live_decline(pair.receiver.live);
	}
	const uint8_t *proven = live_status(pair.receiver.live).identity_key;
	if (pair.offers > 1 || pair.kept > (pair.hesitates ? 0 : 1) ||
		(proven != NULL &&
			memcmp(proven, pair.sender.identity.public_key, ENDPOINT_KEY_SIZE) != 0))
		abort();
	pair_free();
	return 0;
}
