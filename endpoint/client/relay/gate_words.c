// SPDX-License-Identifier: BSD-3-Clause
// See gate_words.h.
#include "endpoint/client/relay/gate_words.h"

#include <stdio.h>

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
		op->not_passed = REASON_FROM(
			gate_words_refused(why->refused.reason), OWN_RELAY_REFUSES, relay->text);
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
	operation_emit_reason(op, BR_NOTICE, json_pack("{s:s}", "exposed_to", relay),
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

struct reason gate_words_refused(enum endpoint_refusal refusal)
{
	static const struct {
		enum endpoint_refusal refusal;
		enum reason_code code;
	} rows[] = {
		{ENDPOINT_REFUSED_EPOCH, REASON_WRONG_CLOCK},
		{ENDPOINT_REFUSED_DEVICES, REASON_NO_DEVICE_SLOT},
		{ENDPOINT_REFUSED_PUZZLE, REASON_PUZZLE_TOO_HARD},
		{ENDPOINT_REFUSED_TOKEN_WANTED, REASON_TOKEN_WANTED},
		{ENDPOINT_REFUSED_TOKEN_BAD, REASON_TOKEN_REFUSED},
		{ENDPOINT_REFUSED_TOKEN_SPENT, REASON_TOKEN_REFUSED},
		{ENDPOINT_REFUSED_FULL, REASON_RELAY_FULL},
		{ENDPOINT_REFUSED_BUSY, REASON_RELAY_BUSY},
		{ENDPOINT_REFUSED_DRAINING, REASON_RELAY_DRAINING},
		{ENDPOINT_REFUSED_RELAY_KEY, REASON_WRONG_RELAY_KEY},
		{ENDPOINT_REFUSED_VERSION, REASON_RELAY_VERSION},
	};
	const char *detail = endpoint_refusal_text(refusal);
	char numbered[128];

	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++)
		if (rows[i].refusal == refusal)
			return reason_make(rows[i].code, REASON_VALUES(detail));
	snprintf(numbered, sizeof(numbered), "%s (%u)", detail, (unsigned)refusal);
	return REASON(RELAY_REFUSES, numbered);
}
