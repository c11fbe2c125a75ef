// SPDX-License-Identifier: BSD-3-Clause
// A relay alters its answers about a name, and stamps them. Held: each dialog ends, no other
// identity is found, and no altered record passes names_check.
// Input: action, number of the answer (4: the card before it is sealed), offset 2, bytes to XOR.
//
// topic: mail
// inputs: 100
#include "tests/fuzz/demand.h"
#include "tests/unit/fixtures/name_relay.h"

enum { HEAD = 4, CARD = 4 };

static struct name_relay relay;
static const uint8_t *input;
static size_t input_size;

static void alter(void *bytes, size_t size)
{
	for (size_t i = HEAD; i < input_size; i++)
		((uint8_t *)bytes)[(input[2] * 256u + input[3] + i - HEAD) % size] ^= input[i];
}

static void meddle(unsigned number, const struct mail_request *request, struct name_reply *reply)
{
	if (number != input[1] % (CARD + 1u))
		return;
	alter(reply->bytes, reply->size);
	if (reply->size == sizeof(reply->answer)) {
		DEMAND(names_check(&reply->answer.record, relay.key) != 0 ||
			memcmp(&reply->answer.record, &relay.record, sizeof(relay.record)) == 0);
		names_stamp(&reply->answer, request->body, request->size, &relay.keys);
	}
	if (input[0] >= 128)
		reply->size = input_size % sizeof(reply->bytes);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct name_job claim;

	if (size < HEAD || sodium_init() < 0)
		return 0;
	if (relay.now == 0) {
		name_relay_make(&relay, 1);
		claim = name_dialog(&relay, 1, NAME_CLAIM);
		DEMAND(claim.outcome == NAME_DONE);
		relay.meddle = meddle;
	}
	input = data;
	input_size = size;
	relay.record = claim.answer.record;
	if (data[1] % (CARD + 1) == CARD) {
		struct name_card card = claim.own;
		struct blinding_secret owner;
		alter(&card, sizeof(card));
		name_card_seal(&relay.record, &card, &claim.output);
		name_owner_secret(&owner, (const uint8_t[32]){1}, &claim.output);
		names_sign(&relay.record, &owner);
	}
	const struct name_job job = name_dialog(&relay, 1, data[0] % (NAME_RENEW + 1));
	const struct endpoint_contact card = name_person(1);
	if (job.action == NAME_FIND && job.outcome == NAME_DONE)
		DEMAND(memcmp(job.found.identity_key, card.identity_key, ENDPOINT_KEY_SIZE) == 0);
	return 0;
}
