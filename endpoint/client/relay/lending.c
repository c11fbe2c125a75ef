// SPDX-License-Identifier: BSD-3-Clause
// See lending.h. Request and grant are SETUPs for loans, with the relay's id as their body.
#include "endpoint/client/relay/lending.h"

#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/client/base/private.h"
#include "endpoint/core/transport.h"
#include "endpoint/io/socket_address.h"
#include "endpoint/lan/loan.h"
#include "endpoint/messages/route.h"

enum { RENEW_MS = LOAN_LIFETIME_MS / 4 };

struct lending {
	struct operation op;
	struct loans *loans; // of a lender
	// Of a borrower.
	uint64_t begun_ms;
	struct borrowed {
		struct endpoint_transport address;
		uint64_t until_ms;
	} relays[OPERATION_ITS];
};

// Returns the number of the own relay that a message names, or -1.
static int relay_named(const struct operation *op, const struct lan_contact *contact,
	const struct lan_message *message)
{
	for (size_t i = 0; i < op->self.relay_count; i++)
		if (op->self.relays[i].has_key &&
			lan_names_relay(message, contact->pair_key, op->self.relays[i].key))
			return (int)i;
	return -1;
}

static void send_loan(struct operation *op, const struct lan_contact *contact,
	const struct lan_path *path, size_t relay, uint16_t port)
{
	uint8_t id[LAN_RELAY_ID_SIZE];

	lan_relay_id(contact->pair_key, op->self.relays[relay].key, id);
	lan_setup(nearby_lan(op), contact->identity_key, path, port, id, sizeof(id));
}

// Emits a notice whose field is the contact's name.
static void tell(struct operation *op, const struct lan_contact *contact, enum reason_code code)
{
	const struct contacts *book;

	if (operation_contacts(op, &book) != BR_OK)
		return;
	const struct contacts_entry *entry = contacts_find_identity(book, contact->identity_key);
	if (entry != NULL)
		operation_warn(op, reason_make(code, REASON_VALUES(entry->name)));
	contacts_release(book);
}

// ---- the lender ----

static void on_request(struct operation *op, const struct lan_contact *contact,
	const struct lan_path *path, const struct lan_message *message)
{
	const int number = relay_named(op, contact, message);

	for (size_t i = 0; number >= 0 && i < op->relays[number].found.address_count; i++) {
		const struct endpoint_transport *relay = &op->relays[number].found.addresses[i];
		const struct endpoint_transport source = socket_address_source(relay);
		if (source.family == 0 || transport_has_zone(&source)) // no route
			continue;
		const uint16_t port = loans_grant(((struct lending *)op)->loans,
			contact->identity_key, path, relay, message->port);
		if (port != 0)
			send_loan(op, contact, path, (size_t)number, port);
		if (port != 0 && port != message->port)
			tell(op, contact, REASON_CONTACT_BORROWS);
		return;
	}
}

static void stop(void *stage)
{
	operation_resume(stage, BR_OK);
}

static void lend(struct operation *op)
{
	struct lending *l = (struct lending *)op;

	op->stop = stop;
	l->loans = loans_open(op->host->loop);
	if (l->loans == NULL)
		operation_resume(op, operation_fail(op, BR_ERROR, REASON(NO_MEMORY)));
	else if (nearby_listen(op, LAN_LOANS))
		nearby_take_loans(op, on_request);
	else
		operation_resume(op, BR_ERROR);
}

// ---- the borrower ----

static bool is_current(const struct borrowed *loan)
{
	return loan->until_ms > host_now_ms();
}

// A running operation keeps its address, so a loan stays with its lender.
static bool may_come_from(const struct borrowed *loan, const struct lan_path *path)
{
	return !is_current(loan) || transport_same_host(&loan->address, &path->remote);
}

static void on_found(struct operation *op, const struct lan_contact *contact, enum lan_role role,
	const struct lan_path *path)
{
	for (size_t i = 0; contact != NULL && role == LAN_LOANS && i < op->self.relay_count; i++) {
		const struct borrowed *loan = &((const struct lending *)op)->relays[i];
		if (op->self.relays[i].has_key && may_come_from(loan, path))
			send_loan(op, contact, path, i,
				loan->address.port != 0 ? loan->address.port : LOAN_NO_PORT);
	}
}

static void on_grant(struct operation *op, const struct lan_contact *contact,
	const struct lan_path *path, const struct lan_message *message)
{
	const int number = relay_named(op, contact, message);
	struct borrowed *loan = number >= 0 ? &((struct lending *)op)->relays[number] : NULL;

	if (loan == NULL || !may_come_from(loan, path))
		return;
	if (!is_current(loan))
		tell(op, contact, REASON_CONTACT_LENDS);
	*loan = (struct borrowed){path->remote, host_now_ms() + LOAN_LIFETIME_MS};
	loan->address.port = message->port;
	nearby_stop_seeking(op);
}

static void on_renew(void *context)
{
	nearby_seek_again(context);
}

static void borrow(struct operation *op)
{
	op->stop = stop;
	nearby_take_loans(op, on_grant);
	timer_repeat(&op->timer, on_renew, RENEW_MS);
}

bool lending_serves(const struct operation *op)
{
	return op->lan && op->br->borrower != NULL;
}

bool lending_is_pending(const struct operation *op)
{
	const struct lending *l = op->br->borrower;

	return l->relays[0].until_ms + l->relays[1].until_ms == 0 &&
	       host_now_ms() < l->begun_ms + NEARBY_LONG_MS;
}

bool lending_has_loan(const struct operation *op)
{
	const struct lending *l = op->br->borrower;

	return lending_serves(op) && (is_current(&l->relays[0]) || is_current(&l->relays[1]));
}

const struct endpoint_transport *lending_address(
	const struct operation *op, const struct endpoint_contact_relay *relay)
{
	const struct lending *l = op->br->borrower;
	const unsigned own = l != NULL ? route_own_relay(&l->op.self, relay) : ROUTE_NO_RELAY;

	return own != ROUTE_NO_RELAY && is_current(&l->relays[own]) ? &l->relays[own].address
								    : NULL;
}

// ---- the operation ----

static void start(struct operation *op)
{
	if (op->br->borrower == (struct lending *)op)
		nearby_survey(op, 0, on_found, borrow);
	else
		operation_lookup(op, OPERATION_OWN_SET, true, lend);
}

static void resume(struct operation *op)
{
	struct lending *l = (struct lending *)op;

	if (op->br->borrower == l)
		op->br->borrower = NULL;
	if (l->loans != NULL)
		loans_close(l->loans);
	nearby_close(op);
	operation_finish(op, op->code);
}

int lending_begin(struct br *br, bool lends, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct lending), .start = start, .resume = resume};
	struct lending *l = operation_create(br, &kind, id);

	if (l == NULL)
		return BR_ERROR;
	struct operation *op = &l->op;
	int code = operation_prepare_listening(op);
	if (code == BR_OK && !op->lan)
		code = operation_fail(op, BR_INVALID, REASON(LOAN_NEEDS_LAN));
	else if (code == BR_OK && !op->self.relays[0].has_key && !op->self.relays[1].has_key)
		code = operation_fail(op, BR_INVALID, REASON(LOAN_NEEDS_KEY));
	else if (code == BR_OK && !lends && br->borrower != NULL)
		code = operation_fail(op, BR_INVALID, REASON(ALREADY_BORROWING));
	op->lan = false; // a lender passes on no loan of its own
	l->begun_ms = host_now_ms();
	if (code == BR_OK && !lends)
		br->borrower = l;
	return operation_submit(op, code, id);
}
