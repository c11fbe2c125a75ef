// SPDX-License-Identifier: BSD-3-Clause
// See lookup.h.
#include "endpoint/client/relay/lookup.h"

#include "endpoint/client/relay/lending.h"
#include "endpoint/client/base/pin.h"
#include "endpoint/messages/route.h"

#include <stdio.h>
#include <string.h>

enum { AGAIN_MS = 2000, LOAN_MS = 20 };

static void look_up_next(struct operation *op);

static struct operation_relay *current(struct operation *op)
{
	return op->lookup.at < OPERATION_RELAYS ? &op->relays[op->lookup.at] : &op->stun;
}

// Returns the number of the own relay whose key or pin an entry without a key takes, or
// ROUTE_NO_RELAY. A contact's card may name an own relay, but a circuit ends only at a card's key.
static unsigned key_source(const struct operation *op, const struct operation_relay *relay)
{
	if (relay->card.has_key || relay == &op->stun)
		return ROUTE_NO_RELAY;
	if (relay < op->relays + OPERATION_ITS)
		return (unsigned)(relay - op->relays);
	return (op->flags & BR_HIDDEN) != 0 ? ROUTE_NO_RELAY
					    : route_own_relay(&op->self, &relay->card);
}

static void find_key(const struct operation *op, struct operation_relay *relay)
{
	const unsigned own = key_source(op, relay);
	const struct endpoint_contact_relay known =
		own == ROUTE_NO_RELAY ? relay->card : pin_apply(op->storage, &op->self.relays[own]);

	relay->found.has_key = known.has_key;
	memcpy(relay->found.key, known.key, ENDPOINT_KEY_SIZE);
}

static void on_found(
	void *context, const struct endpoint_transport *addresses, size_t count, const char *why)
{
	struct operation *op = context;
	struct operation_relay *relay = current(op);

	op->lookup.at++;
	op->lookup.running = NULL;
	op->lookup.patient = op->lookup.patient && count == 0;
	if (relay == &op->stun && count == 0)
		operation_warn(op, REASON(STUN_UNRESOLVED, why));
	relay->found.address_count = count;
	find_key(op, relay);
	memcpy(relay->found.addresses, addresses, count * sizeof(*addresses));
	snprintf(relay->why, sizeof(relay->why), "%s", count == 0 ? why : "");
	look_up_next(op);
}

static void on_again(void *context)
{
	look_up_next(context);
}

static void on_loan(void *context)
{
	struct operation *op = context;
	const struct endpoint_transport none = {0},
					*address = lending_address(op, &current(op)->card);

	if (lending_serves(op) && lending_is_pending(op)) {
		timer_start(&op->timer, on_loan, LOAN_MS);
	} else if (lending_has_loan(op)) {
		on_found(op, address != NULL ? address : &none, address != NULL,
			"no contact on this network offers to forward your traffic to this relay");
	} else {
		look_up_next(op);
	}
}

// Returns true if a neighbour may give the address. Tells once that none does.
static bool awaits_loan(struct operation *op)
{
	if (!lending_serves(op))
		return false;
	op->borrows = true;
	if (lending_is_pending(op) || lending_has_loan(op))
		return true;
	if (!op->lookup.lacks_loan)
		operation_warn(op, REASON(NO_LENDER));
	op->lookup.lacks_loan = true;
	return false;
}

static void look_up_next(struct operation *op)
{
	for (; op->lookup.at <= OPERATION_RELAYS; op->lookup.at++) {
		struct operation_relay *relay = current(op);
		const bool wanted = relay == &op->stun ? !op->lookup.patient
						       : (op->lookup.set >> op->lookup.at & 1) != 0;
		relay->found = (struct phone_relay){0};
		if (!wanted || relay->card.address_count == 0)
			continue;
		if (awaits_loan(op)) {
			timer_start(&op->timer, on_loan, 0);
			return;
		}
		if (endpoint_lookup_start(
			    &op->lookup.running, op->host->loop, &relay->card, on_found, op) == 0)
			return;
		if (op->lookup.beside)
			timer_start(&op->timer, on_again, AGAIN_MS);
		else
			operation_resume(op, operation_fail(op, BR_ERROR, REASON(NO_RESOLVER)));
		return;
	}
	op->lookup.at = 0;
	if (!op->lookup.patient) {
		op->lookup.done(op);
		return;
	}
	if (!op->lookup.reported)
		operation_warn(
			op, REASON(RELAY_UNRESOLVED_YET,
				    op->relays[op->self.relay_count > 0 ? 0 : OPERATION_ITS].why));
	op->lookup.reported = true;
	timer_start(&op->timer, on_again, AGAIN_MS);
}

static void stop(void *stage)
{
	struct operation *op = stage;

	operation_lookup_cancel(op);
	operation_resume(op, BR_STOPPED);
}

void operation_lookup(
	struct operation *op, unsigned set, bool patient, void (*done)(struct operation *op))
{
	op->lookup.set = set;
	op->lookup.patient = patient;
	op->lookup.done = done;
	op->stop = stop;
	op->stage = op;
	look_up_next(op);
}

void operation_lookup_beside(struct operation *op, unsigned set, void (*done)(struct operation *op))
{
	op->lookup.set = set;
	op->lookup.patient = op->lookup.beside = true;
	op->lookup.done = done;
	look_up_next(op);
}

void operation_lookup_cancel(struct operation *op)
{
	endpoint_lookup_cancel(op->lookup.running);
	op->lookup.running = NULL;
	timer_stop(&op->timer);
}

int operation_relay_at(
	const struct operation *op, unsigned first, const struct endpoint_transport *at)
{
	for (unsigned i = 0; i < ENDPOINT_CONTACT_RELAYS_MAX; i++) {
		const struct endpoint_transport *its = &op->relays[first + i].found.addresses[0];
		if (its->family == at->family && its->port == at->port &&
			memcmp(its->address, at->address, sizeof(at->address)) == 0)
			return (int)i;
	}
	return -1;
}
