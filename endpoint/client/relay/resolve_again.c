// SPDX-License-Identifier: BSD-3-Clause
// See resolve_again.h.
#include "endpoint/client/relay/resolve_again.h"

#include "endpoint/client/relay/lending.h"

static void found(
	void *context, const struct endpoint_transport *addresses, size_t count, const char *why)
{
	struct resolve_again *again = context;

	(void)why; // the next time may do
	again->lookup = NULL;
	if (count > 0)
		again->found(again, addresses, count);
}

// The lender may be another one now. The lookup reports its address outside of the core's event.
static void look_up_loan(struct resolve_again *again)
{
	const struct endpoint_transport *address = lending_address(again->op, &again->relay);
	struct endpoint_contact_relay lender = {.address_count = 1};

	if (address == NULL || again->lookup != NULL)
		return;
	lender.addresses[0].transport = *address;
	(void)endpoint_lookup_start(&again->lookup, again->loop, &lender, found, again);
}

void resolve_again(struct resolve_again *again)
{
	// After a loan has ended, the relay's own addresses take its place.
	bool changes = again->op != NULL && again->op->borrows;

	if (again->op != NULL && lending_has_loan(again->op)) {
		look_up_loan(again);
		return;
	}
	for (size_t i = 0; i < again->relay.address_count; i++)
		changes = changes || again->relay.addresses[i].name[0] != 0;
	if (changes && again->lookup == NULL)
		(void)endpoint_lookup_start(
			&again->lookup, again->loop, &again->relay, found, again);
}

void resolve_again_end(struct resolve_again *again)
{
	endpoint_lookup_cancel(again->lookup);
	again->lookup = NULL;
}
