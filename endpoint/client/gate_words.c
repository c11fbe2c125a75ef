// SPDX-License-Identifier: BSD-3-Clause
// See gate_words.h.
#include "endpoint/client/gate_words.h"

#include <stdio.h>

void gate_words_note(struct operation *op, unsigned own, const struct endpoint_event *why)
{
	struct operation_relay *relay = &op->relays[own];
	const size_t size = sizeof(op->not_passed);
	char *text = op->not_passed;

	relay->silent = why != NULL && why->type == ENDPOINT_UNREACHABLE;
	op->unanswered = why == NULL;
	if (why == NULL)
		snprintf(text, size, "no answer from the contact arrives through your own relay %s",
			relay->text);
	else if (relay->silent)
		snprintf(text, size, "your own relay %s does not answer, or the network blocks it",
			relay->text);
	else if (why->type == ENDPOINT_REFUSED)
		snprintf(text, size, "your own relay %s refuses: %s", relay->text,
			endpoint_refusal_text(why->refused.reason));
	else if ((why->type == ENDPOINT_REACHES ? why->reaches.reason : why->ended.reason) ==
		 ENDPOINT_RELAY_SILENT)
		snprintf(text, size, "the contact's relay does not answer your own relay %s",
			relay->text);
	else
		snprintf(text, size, "your own relay %s has no trunk to the contact's relay",
			relay->text);
}

static const char *cause(const struct operation *op)
{
	if (op->not_passed[0] != 0)
		return op->not_passed;
	if (op->self.relay_count == 0)
		return "you have configured no relay of your own (relaycall id --relay ADDRESS)";
	if (op->relays[0].why[0] != 0 && op->relays[0].found.address_count == 0)
		return "the address of your own relay cannot be found";
	return "the contact's card does not contain the relay's key (ask for a new card)";
}

static void emit(struct operation *op, const char *relay, const char *because)
{
	char text[OPERATION_TEXT_SIZE];

	snprintf(text, sizeof(text), "the contact's relay %s sees your address, because %s", relay,
		because);
	operation_emit(op, (struct br_event){.type = BR_NOTICE,
				   .fields = json_pack("{s:s}", "exposed_to", relay),
				   .description = text});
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
	emit(op, relay,
		"a direct path through these NATs requires proof that the IP address is yours");
}

const char *gate_words_refusal(const struct operation *op, char text[static OPERATION_TEXT_SIZE])
{
	snprintf(text, OPERATION_TEXT_SIZE, "%s; %s", cause(op),
		exposure_allows(op->privacy, EXPOSURE_ITS_RELAY)
			? "the address of the contact's relay cannot be found"
			: "the privacy setting \"relay\" allows no other route (relaycall contacts "
			  "privacy)");
	return text;
}

int gate_words_refuse(struct operation *op, int code)
{
	char text[OPERATION_TEXT_SIZE];
	return operation_fail(op, code, "%s", gate_words_refusal(op, text));
}

const char *gate_words_network(const struct operation *op)
{
	return op->relays[0].silent && (op->self.relay_count == 1 || op->relays[1].silent)
		       ? "; your own relay does not answer either, so check the network"
		       : "";
}
