// SPDX-License-Identifier: BSD-3-Clause
// See nearest.h. br_relay_nearest makes the nearest relay the user's first one. The former first
// one becomes the second, so cards that were handed out stay good.
#include "endpoint/client/relay/nearest.h"

#include "endpoint/client/relay/lookup.h"

#include "endpoint/relaymap/relaymap_driver.h"

#include <string.h>

enum { MOST_MS = 5000 };

// ---- the stage ----

static struct endpoint_contact_relay card_of(
	const struct nearest *n, const struct relaymap_entry *entry)
{
	struct endpoint_contact_relay card = {
		.has_key = entry->relay.has_key, .address_count = entry->relay.address_count};

	for (size_t i = 0; i < OPERATION_ITS; i++)
		if (n->ids[i] == entry->id)
			return n->op.relays[i].card;
	memcpy(card.key, entry->relay.key, sizeof(card.key));
	for (size_t i = 0; i < card.address_count; i++)
		card.addresses[i].transport = entry->relay.addresses[i];
	return card;
}

static int choose(struct nearest *n)
{
	struct relaymap_entry all[RELAYMAP_RELAYS_MAX];
	const size_t count = relaymap_list(relaymap_driver_map(n->driver), all);
	const struct relaymap_entry *best = &all[0];

	if (count == 0 || !all[0].answers)
		return n->take(n, NULL);
	// Jitter must not move a user or a room away from the first relay.
	for (size_t i = 1; i < count; i++)
		if (all[i].id == n->ids[0] && all[i].answers &&
			!relaymap_is_better(all[0].rtt_ms, all[i].rtt_ms))
			best = &all[i];
	return n->take(
		n, &(struct nearest_relay){card_of(n, best), best->rtt_ms, best->id == n->ids[0]});
}

static void end(void *stage)
{
	struct nearest *n = stage;

	operation_resume(&n->op, n->op.stopped ? BR_STOPPED : choose(n));
	relaymap_driver_close(n->driver, NULL, NULL);
}

static void on_due(void *context)
{
	end(context);
}

static void on_event(void *context, const struct relaymap_event *event)
{
	if (event->type == RELAYMAP_SETTLED)
		timer_start(&((struct operation *)context)->timer, on_due, 0);
}

static void measure(struct operation *op)
{
	struct nearest *n = (struct nearest *)op;
	const struct relaymap_config config = {.no_lists = !n->with_listed};
	const int result = relaymap_driver_create(&n->driver, op->host->loop, &config, on_event, n);

	if (result != 0) {
		operation_resume(
			op, operation_fail(op, BR_ERROR, REASON(NO_SOCKET, strerror(-result))));
		return;
	}
	op->stop = end;
	op->stage = n;
	for (size_t i = 0; i < op->self.relay_count; i++) {
		const struct phone_relay *found = &op->relays[i].found;
		struct relaymap_relay relay = {
			.has_key = found->has_key, .address_count = found->address_count};
		memcpy(relay.key, found->key, sizeof(relay.key));
		memcpy(relay.addresses, found->addresses, sizeof(relay.addresses));
		if (found->address_count == 0)
			operation_warn(op, REASON(RELAY_UNRESOLVED, op->relays[i].why));
		else
			n->ids[i] = relaymap_add(relaymap_driver_map(n->driver), RELAYMAP_OWN,
				&relay, relaymap_driver_now());
	}
	timer_start(&op->timer, on_due, n->ids[0] > 0 || n->ids[1] > 0 ? MOST_MS : 0);
}

void nearest_start(struct operation *op)
{
	operation_lookup(op, OPERATION_OWN_SET, false, measure);
}

void nearest_tell(struct operation *op, const struct nearest_relay *relay, bool changed)
{
	char address[sizeof(op->relays[0].text)];

	endpoint_contact_address_format(&relay->card.addresses[0], address, sizeof(address));
	json_t *fields = json_pack("{s:s,s:i,s:b}", "relay", address, "round_trip_ms",
		(int)relay->round_trip_ms, "changed", changed);
	operation_emit_reason(op, BR_NOTICE, fields,
		REASON(NEAREST_RELAY, address, REASON_NUMBER(relay->round_trip_ms)));
}

// ---- br_relay_nearest ----

static void put_first(struct identity *identity, const void *context)
{
	identity->relays[1] = identity->relays[0];
	identity->relays[0] = *(const struct endpoint_contact_relay *)context;
	identity->relay_count = 2;
}

static int store(struct operation *op, const struct endpoint_contact_relay *relay)
{
	char error[IDENTITY_ERROR_SIZE];
	struct identity identity;
	int code = operation_identity(op, &identity);

	if (code == BR_OK)
		code = operation_check_storage(
			op, identity_change(&identity, put_first, relay, error), error);
	identity_wipe(&identity);
	return code;
}

static int take_as_first(struct nearest *n, const struct nearest_relay *relay)
{
	if (relay == NULL)
		return operation_fail(
			&n->op, BR_UNREACHABLE, REASON(NO_NEAREST_RELAY, n->op.relays[0].text));
	if (!relay->is_first && store(&n->op, &relay->card) != BR_OK)
		return BR_ERROR;
	nearest_tell(&n->op, relay, !relay->is_first);
	return BR_OK;
}

int br_relay_nearest(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {
		.size = sizeof(struct nearest), .start = nearest_start};
	struct nearest *n = operation_create(br, &kind, id);
	const struct contacts *book;

	if (n == NULL)
		return BR_ERROR;
	struct operation *op = &n->op;
	n->take = take_as_first;
	op->settings = settings_default; // the stored relays count
	int code = operation_prepare_receiving(op);
	if (code == BR_OK)
		code = operation_contacts(op, &book);
	if (code == BR_OK) {
		// A listed relay may be a contact's. It also never displaces a stored second relay.
		n->with_listed = op->self.relay_count == 1 &&
				 exposure_allows(book->strictest, EXPOSURE_ITS_RELAY);
		contacts_release(book);
	}
	return operation_submit(op, code, id);
}
