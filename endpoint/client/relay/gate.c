// SPDX-License-Identifier: BSD-3-Clause
// See gate.h.
#include "endpoint/client/relay/gate.h"

#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/io/relay_names.h"
#include "endpoint/contact/contact_address.h"
#include "endpoint/messages/route.h"
#include "endpoint/phone/phone_gate.h"
#include "endpoint/phone/phone_quality.h"

#include <string.h>

enum { PATIENCE_MS = 5000 }; // where UDP is blocked, the last port for TLS is tried after 3.4 s

unsigned gate_patience_ms(const struct operation *op)
{
	const unsigned half_ms = op->settings.timeout_s * 500;
	return half_ms > 0 && half_ms < PATIENCE_MS ? half_ms : PATIENCE_MS;
}

// ---- the contact's relays ----

// Puts our own addresses of a shared relay first. A card can pair that relay's key or one of its
// addresses with any host, so the card's other addresses count as the contact's relay.
static void share(
	struct endpoint_contact_relay *its, const struct endpoint_contact_relay *own, bool allowed)
{
	const struct endpoint_contact_relay card = *its;

	memcpy(its->addresses, own->addresses, sizeof(its->addresses));
	its->address_count = own->address_count;
	for (size_t i = 0; allowed && i < card.address_count; i++)
		if (its->address_count < ENDPOINT_CONTACT_ADDRESSES_MAX &&
			!contact_relay_has_address(own, &card.addresses[i]))
			its->addresses[its->address_count++] = card.addresses[i];
}

int gate_prepare(struct operation *op)
{
	const bool allowed = exposure_allows(op->privacy, EXPOSURE_ITS_RELAY);
	bool reachable = allowed;

	for (size_t i = 0; i < op->contact.relay_count; i++) {
		struct operation_relay *its = &op->relays[OPERATION_ITS + i];
		const unsigned own = route_own_relay(&op->self, &its->card);
		its->foreign = own == ROUTE_NO_RELAY;
		if (!its->foreign)
			share(&its->card, &op->self.relays[own], allowed);
		else if (!allowed)
			its->card.address_count = 0;
		reachable = reachable || !its->foreign ||
			    (its->card.has_key && op->self.relay_count > 0);
	}
	return reachable ? BR_OK : gate_words_refuse(op, BR_INVALID);
}

int gate_find_contact(struct operation *op, const char *word, unsigned flags)
{
	const int code = operation_load_contact(op, word, flags);

	if (code != BR_OK)
		return code;
	return (op->flags & BR_HIDDEN) != 0 ? hiding_prepare(op) : gate_prepare(op);
}

// ---- phones ----

// Returns true if a caller may learn our address. identity_key NULL: if any caller may. Reads the
// contacts anew, and returns false if that fails.
static bool allows_direct(void *context, const uint8_t *identity_key)
{
	const struct operation *op = context;
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *book;

	if (contacts_hold(op->contacts, &book, error) != 0)
		return false;
	// The user has chosen a stranger whose call crosses the user's own call.
	const bool is_called =
		identity_key != NULL &&
		memcmp(identity_key, op->contact.identity_key, ENDPOINT_KEY_SIZE) == 0;
	const bool allows = identity_key != NULL
				    ? exposure_allows_caller(book, identity_key,
					      op->settings.direct_strangers || is_called)
				    : exposure_allows(book->widest, EXPOSURE_CONTACT);
	contacts_release(book);
	return allows;
}

void gate_configure(struct operation *op, bool listening, struct phone_config *config)
{
	const enum privacy privacy = listening ? operation_privacy(op, NULL) : op->privacy;

	config->relay_only = !exposure_allows(privacy, EXPOSURE_CONTACT);
	config->no_port_mapping = op->settings.no_port_mapping ||
				  op->self.relay_count + op->contact.relay_count == 0 ||
				  (listening && !allows_direct(op, NULL));
	if (!listening && exposure_allows(privacy, EXPOSURE_OWN_RELAY))
		config->witness = op->relays[op->relays[0].found.address_count > 0 ? 0 : 1].found;
}

void gate_admit_stun(struct operation *op, bool listening)
{
	const enum privacy privacy = listening ? operation_privacy(op, NULL) : op->privacy;

	if (op->settings.stun.address_count > 0 && !op->settings.cover_call &&
		exposure_allows(privacy, EXPOSURE_CONTACT) &&
		(!listening || allows_direct(op, NULL)))
		op->stun.card = op->settings.stun;
}

static void not_passed(
	void *context, const struct phone_relay *own, const struct endpoint_event *why)
{
	struct operation *op = context;
	gate_words_note(op, operation_relay_at(op, 0, &own->addresses[0]) == 1, why);
}

static void exposes(void *context, const struct endpoint_transport *relay, bool for_proof)
{
	struct operation *op = context;
	char text[sizeof(op->relays[0].text)];
	const int its = operation_relay_at(op, OPERATION_ITS, relay);

	if (for_proof)
		gate_words_proof(op, relay_names_format(relay, text, sizeof(text)));
	else if (its >= 0)
		gate_words_expose(op, (unsigned)its);
}

void gate_attach(struct operation *op, struct phone *phone, const struct contacts_entry *callee)
{
	struct phone_gate gate = {.context = op,
		.allows_direct = allows_direct,
		.not_passed = not_passed,
		.exposes = exposes,
		.stun = op->stun.found,
		.borrows = op->borrows,
		.patience_ms = gate_patience_ms(op),
		.callee_is_recent = callee != NULL && callee->hybrid};

	if (op->relays[0].found.address_count > 0)
		gate.second_witness = op->relays[1].found;
	(void)phone_set(phone, PHONE_SETTING_PROVE_ADDRESS, op->settings.prove_address);
	// The driver of a hidden phone sends into circuits alone.
	if (exposure_allows(op->privacy, EXPOSURE_OWN_RELAY))
		phone_set_gate(phone, &gate);
}
