// SPDX-License-Identifier: BSD-3-Clause
// Questions to relays: Binding requests that are repeated until they are answered. An answer counts
// from the relay's address, at the socket that asked, with a transaction that nobody else has seen.
#include "endpoint/punch/private.h"
#include "endpoint/core/transport.h"

#include "lib/wire/address_proof.h"

void punch_ask(struct punch *punch, enum punch_question question, unsigned base,
	const struct endpoint_transport *relay)
{
	for (unsigned i = 0; i < PUNCH_ASKS; i++) {
		struct punch_ask *ask = &punch->asks[i];
		if (ask->question != QUESTION_NONE)
			continue;
		*ask = (struct punch_ask){
			.question = question,
			.base = base,
			.relay = *relay,
			.due = punch->now,
		};
		punch_random(punch, ask->id, sizeof(ask->id));
		punch_ask_tick(punch);
		return;
	}
}

static void send(struct punch *punch, struct punch_ask *ask)
{
	uint8_t message[STUN_HEADER_LENGTH + 4 + PUNCH_SECRET_SIZE];
	struct stun_builder b =
		stun_begin(message, sizeof(message), STUN_BINDING, STUN_REQUEST, ask->id);
	if (ask->question == QUESTION_KEY)
		stun_add(&b, STUN_PROOF_SECRET, punch->secret, sizeof(punch->secret));
	if (ask->question == QUESTION_PROOF)
		stun_add(&b, STUN_PROOF_CHALLENGE, punch->challenge, sizeof(punch->challenge));
	punch->output.ask(punch->output.context, ask->base, &ask->relay, message, stun_finish(&b));
}

void punch_ask_tick(struct punch *punch)
{
	for (unsigned i = 0; i < PUNCH_ASKS; i++) {
		struct punch_ask *ask = &punch->asks[i];
		if (ask->question == QUESTION_NONE || ask->due > punch->now)
			continue;
		if (ask->tries == PUNCH_ASK_TRIES) {
			enum punch_question question = ask->question;
			ask->question = QUESTION_NONE;
			punch_round_answered(punch, question, NULL);
			continue;
		}
		ask->due = punch->now + ((uint64_t)PUNCH_ASK_RTO_MS << ask->tries);
		ask->tries++;
		send(punch, ask);
	}
}

uint64_t punch_ask_deadline(const struct punch *punch)
{
	uint64_t deadline = PUNCH_NEVER;
	for (unsigned i = 0; i < PUNCH_ASKS; i++)
		if (punch->asks[i].question != QUESTION_NONE)
			deadline = number_min(deadline, punch->asks[i].due);
	return deadline;
}

bool punch_ask_any(const struct punch *punch, enum punch_question question)
{
	for (unsigned i = 0; i < PUNCH_ASKS; i++)
		if (punch->asks[i].question == question)
			return true;
	return false;
}

void punch_ask_forget(struct punch *punch, enum punch_question question)
{
	for (unsigned i = 0; i < PUNCH_ASKS; i++)
		if (punch->asks[i].question == question)
			punch->asks[i].question = QUESTION_NONE;
}

static struct punch_ask *ask_of(struct punch *punch, const uint8_t *id)
{
	for (unsigned i = 0; i < PUNCH_ASKS; i++)
		if (punch->asks[i].question != QUESTION_NONE &&
			memcmp(punch->asks[i].id, id, sizeof(punch->asks[i].id)) == 0)
			return &punch->asks[i];
	return NULL;
}

static void answered(
	struct punch *punch, enum punch_question question, const struct stun_message *m)
{
	struct stun_attribute attribute;
	struct net_endpoint mapped;
	if (question == QUESTION_KEY) {
		// A relay that knows nothing of proofs: there will be none.
		if (stun_find(m, STUN_PROOF_SECRET, &attribute) &&
			attribute.length == sizeof(punch->key)) {
			memcpy(punch->key, attribute.value, sizeof(punch->key));
			punch->has_key = true;
			punch_proof_check(punch);
		}
		return;
	}
	if (question == QUESTION_PROOF) {
		if (stun_find(m, STUN_PROOF_CHALLENGE, &attribute) &&
			attribute.length == ADDRESS_PROOF_SIZE)
			punch_say_proof(punch, attribute.value);
		return;
	}
	if (!stun_find(m, STUN_XOR_MAPPED_ADDRESS, &attribute) ||
		stun_read_xor_address(m, &attribute, &mapped) < 0 || mapped.address.family != 4)
		return;
	struct endpoint_transport transport = {.family = 4, .port = mapped.port};
	memcpy(transport.address, mapped.address.bytes, 4);
	punch_round_answered(punch, question, &transport);
}

bool punch_receive(struct punch *punch, unsigned base, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now)
{
	struct stun_message m;
	if (stun_parse(data, size, &m) < 0 || m.method != STUN_BINDING ||
		(m.class != STUN_SUCCESS && m.class != STUN_ERROR))
		return false;
	struct punch_ask *ask = ask_of(punch, stun_transaction(&m));
	if (ask == NULL || ask->base != base || !transport_same(&ask->relay, source))
		return false;
	if (now > punch->now)
		punch->now = now;
	if (m.class == STUN_ERROR)
		return true; // it is asked again, and given up in time
	enum punch_question question = ask->question;
	ask->question = QUESTION_NONE;
	answered(punch, question, &m);
	return true;
}
