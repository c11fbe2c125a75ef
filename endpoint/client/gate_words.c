// SPDX-License-Identifier: BSD-3-Clause
// See gate_words.h.
#include "endpoint/client/gate_words.h"

void gate_words_note(struct operation *op, unsigned own, const struct endpoint_event *why)
{
	struct operation_relay *relay = &op->relays[own];

	relay->silent = why != NULL && why->type == ENDPOINT_UNREACHABLE;
	op->unanswered = why == NULL;
	if (why == NULL)
		op->not_passed = REASON(TRUNK_CONTACT_SILENT, relay->text);
	else if (relay->silent)
		op->not_passed = REASON(OWN_RELAY_SILENT, relay->text);
	else if (why->type == ENDPOINT_REFUSED)
		op->not_passed = REASON(
			OWN_RELAY_REFUSES, relay->text, endpoint_refusal_text(why->refused.reason));
	else if ((why->type == ENDPOINT_REACHES ? why->reaches.reason : why->ended.reason) ==
		 ENDPOINT_RELAY_SILENT)
		op->not_passed = REASON(TRUNK_SILENT, relay->text);
	else
		op->not_passed = REASON(NO_TRUNK, relay->text);
}

static struct reason cause(const struct operation *op)
{
	if (op->not_passed.code != REASON_UNSPECIFIED)
		return op->not_passed;
	if (op->self.relay_count == 0)
		return REASON(NO_OWN_RELAY);
	if (op->relays[0].why[0] != 0 && op->relays[0].found.address_count == 0)
		return REASON(OWN_RELAY_UNRESOLVED);
	return REASON(TRUNK_NEEDS_KEY);
}

static void emit(struct operation *op, const char *relay, struct reason why)
{
	operation_tell(op, BR_NOTICE, json_pack("{s:s}", "exposed_to", relay),
		REASON_FROM(why, ADDRESS_EXPOSED, relay));
}

void gate_words_expose(struct operation *op, unsigned its)
{
	struct operation_relay *relay = &op->relays[OPERATION_ITS + its];

	if (!relay->foreign || relay->exposed || relay->found.address_count == 0)
		return;
	relay->exposed = true;
	emit(op, relay->text, cause(op));
}

void gate_words_proof(struct operation *op, const char *relay)
{
	emit(op, relay, REASON(ADDRESS_PROOF));
}

struct reason gate_words_refusal(const struct operation *op)
{
	return exposure_allows(op->privacy, EXPOSURE_ITS_RELAY)
		       ? REASON_FROM(cause(op), NO_ROUTE_FOUND)
		       : REASON_FROM(cause(op), NO_ROUTE_ALLOWED);
}

int gate_words_refuse(struct operation *op, int code)
{
	return operation_fail(op, code, gate_words_refusal(op));
}

struct reason gate_words_network(const struct operation *op, struct reason why)
{
	return op->relays[0].silent && (op->self.relay_count == 1 || op->relays[1].silent)
		       ? REASON_FROM(why, CHECK_NETWORK)
		       : why;
}
