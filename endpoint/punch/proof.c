// SPDX-License-Identifier: BSD-3-Clause
// That the peer receives where it says. Our relay is the witness (lib/wire/address_proof.h): it
// gives us a key for a secret of ours, and whoever shows it the secret's challenge a proof of the
// address that it sees, which we can check and the peer cannot make. So no peer can aim our probes
// at somebody else, whatever it says about its NAT.
#include "endpoint/punch/private.h"

#include "lib/wire/address_proof.h"

void punch_proof_begin(struct punch *punch)
{
	punch_random(punch, punch->secret, sizeof(punch->secret));
	punch_ask(punch, QUESTION_KEY, punch->config.base, &punch->config.relay);
}

enum { QUESTIONS = 8, QUESTION_MS = 10 * 1000 };

// Each word of the peer's may bring a question to whoever it names: so many at once, and one more
// each QUESTION_MS.
static bool question_left(struct punch *punch)
{
	uint64_t from = punch->questions_at > punch->now ? punch->questions_at : punch->now;
	if (from >= punch->now + QUESTIONS * QUESTION_MS)
		return false;
	punch->questions_at = from + QUESTION_MS;
	return true;
}

// The peer names that relay: it must not be somebody whom we would never ask, nor ever another one.
static bool witness_usable(struct punch *punch, const struct endpoint_transport *witness)
{
	uint8_t first = witness->address[0];
	if (witness->port == 0 || first == 0 || first >= 224)
		return false;
	if (first == 127 && punch->config.relay.address[0] != 127)
		return false;
	if (punch->witness.port == witness->port &&
		memcmp(punch->witness.address, witness->address, 4) == 0)
		return true;
	return punch->witnesses++ < PUNCH_WITNESSES_MAX;
}

void punch_proof_wanted(struct punch *punch, const uint8_t challenge[static PUNCH_SECRET_SIZE],
	const struct endpoint_transport *witness)
{
	if (!witness_usable(punch, witness) || !question_left(punch))
		return;
	memmove(punch->challenge, challenge, sizeof(punch->challenge));
	punch->witness = *witness;
	punch_ask_forget(punch, QUESTION_PROOF);
	punch->proof_owed = true;
	punch_proof_give(punch);
}

static bool is_needed(const struct punch *punch)
{
	if (punch->found || !punch->own.known)
		return false;
	const enum punch_method method =
		punch_plan_method(&punch->own.behaviour, &punch->peer.behaviour, punch->tries);
	return method != PUNCH_NOTHING && method != PUNCH_FRESH_PORT;
}

void punch_proof_give(struct punch *punch)
{
	const struct punch_output *output = &punch->output;

	// Before punch_begin the peer may not know our address, and it can name itself as the
	// witness.
	if (!punch->proof_owed || !punch->begun ||
		(output->may_prove != NULL &&
			!output->may_prove(output->context, &punch->witness, is_needed(punch))))
		return;
	punch->proof_owed = false;
	punch_ask(punch, QUESTION_PROOF, punch->config.base, &punch->witness);
}

void punch_proof_claimed(struct punch *punch, const uint8_t proof[static PUNCH_SECRET_SIZE])
{
	memcpy(punch->claim, proof, sizeof(punch->claim));
	punch->has_claim = true;
	punch_proof_check(punch);
}

void punch_proof_check(struct punch *punch)
{
	const struct endpoint_transport *there = &punch->peer.behaviour.mapped;
	if (!punch->has_key || !punch->has_claim || !punch->peer.known)
		return;
	struct net_address address = {.family = 4};
	memcpy(address.bytes, there->address, 4);
	punch->peer_proven = address_proof_right(punch->key, &address, punch->claim);
	if (punch->peer_proven)
		punch->output.proven(punch->output.context, there);
}
