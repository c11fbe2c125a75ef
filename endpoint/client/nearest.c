// SPDX-License-Identifier: BSD-3-Clause
// br_relay_nearest: makes the relay with the shortest round trip the user's first one. The former
// first one becomes the second, so cards that were handed out stay good.
#include "endpoint/client/operation.h"
#include "endpoint/relaymap/relaymap_driver.h"

#include <stdio.h>
#include <string.h>

enum { MOST_MS = 5000 };

struct choosing {
	struct operation op;
	struct relaymap_driver *driver;
	int64_t ids[OPERATION_ITS]; // of our relays in the map
};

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

	if (code == BR_OK && identity_change(&identity, put_first, relay, error) != 0)
		code = operation_fail(op, BR_ERROR, "%s", error);
	identity_wipe(&identity);
	return code;
}

static struct endpoint_contact_relay card_of(
	const struct choosing *c, const struct relaymap_entry *entry)
{
	struct endpoint_contact_relay card = {
		.has_key = entry->relay.has_key, .address_count = entry->relay.address_count};

	for (size_t i = 0; i < OPERATION_ITS; i++)
		if (c->ids[i] == entry->id)
			return c->op.relays[i].card;
	memcpy(card.key, entry->relay.key, sizeof(card.key));
	for (size_t i = 0; i < card.address_count; i++)
		card.addresses[i].transport = entry->relay.addresses[i];
	return card;
}

static int choose(struct choosing *c)
{
	struct relaymap_entry all[RELAYMAP_RELAYS_MAX];
	char address[sizeof(c->op.relays[0].text)], text[OPERATION_TEXT_SIZE];

	if (relaymap_list(relaymap_driver_map(c->driver), all) == 0 || !all[0].answers)
		return operation_fail(&c->op, BR_UNREACHABLE,
			"no relay answers by UDP, so %s stays the first one: see relaycall "
			"netcheck",
			c->op.relays[0].text);
	const struct endpoint_contact_relay relay = card_of(c, &all[0]);
	const bool changed = all[0].id != c->ids[0];
	if (changed && store(&c->op, &relay) != BR_OK)
		return BR_ERROR;
	endpoint_contact_address_format(&relay.addresses[0], address, sizeof(address));
	snprintf(text, sizeof(text), "the nearest relay is %s, with a round trip of %u ms", address,
		all[0].rtt_ms);
	json_t *fields = json_pack("{s:s,s:i,s:b}", "relay", address, "round_trip_ms",
		(int)all[0].rtt_ms, "changed", changed);
	operation_emit(&c->op,
		(struct br_event){.type = BR_NOTICE, .fields = fields, .description = text});
	return BR_OK;
}

static void end(void *stage)
{
	struct choosing *c = stage;

	operation_resume(&c->op, c->op.stopped ? BR_STOPPED : choose(c));
	relaymap_driver_close(c->driver, NULL, NULL);
}

static void on_due(uv_timer_t *timer)
{
	end(timer->data);
}

static void on_event(void *context, const struct relaymap_event *event)
{
	if (event->type == RELAYMAP_SETTLED)
		uv_timer_start(&((struct operation *)context)->timer, on_due, 0, 0);
}

static void measure(struct operation *op)
{
	struct choosing *c = (struct choosing *)op;
	// A listed relay may be a contact's. It also never displaces a stored second relay.
	const struct relaymap_config config = {
		.no_lists = op->self.relay_count > 1 ||
			    !exposure_allows(op->privacy, EXPOSURE_ITS_RELAY)};
	const int result = relaymap_driver_create(&c->driver, op->loop, &config, on_event, c);

	if (result != 0) {
		operation_resume(op, operation_fail(op, BR_ERROR, "cannot open a socket: %s",
					     strerror(-result)));
		return;
	}
	op->stop = end;
	op->stage = c;
	for (size_t i = 0; i < op->self.relay_count; i++) {
		const struct phone_relay *found = &op->relays[i].found;
		struct relaymap_relay relay = {
			.has_key = found->has_key, .address_count = found->address_count};
		memcpy(relay.key, found->key, sizeof(relay.key));
		memcpy(relay.addresses, found->addresses, sizeof(relay.addresses));
		if (found->address_count == 0)
			operation_warn(
				op, "the relay's address cannot be found: %s", op->relays[i].why);
		else
			c->ids[i] = relaymap_add(relaymap_driver_map(c->driver), RELAYMAP_OWN,
				&relay, relaymap_driver_now());
	}
	uv_timer_start(&op->timer, on_due, c->ids[0] > 0 || c->ids[1] > 0 ? MOST_MS : 0, 0);
}

static void start(struct operation *op)
{
	operation_lookup(op, OPERATION_OWN_SET, false, measure);
}

int br_relay_nearest(struct br *br, br_id *id)
{
	static const struct operation_kind kind = {.size = sizeof(struct choosing), .start = start};
	struct operation *op = operation_create(br, &kind, id);
	struct contacts book;

	if (op == NULL)
		return BR_ERROR;
	op->settings = settings_default; // the stored relays count
	int code = operation_prepare_receiving(op);
	if (code == BR_OK)
		code = operation_contacts(op, &book);
	if (code == BR_OK) {
		op->privacy = privacy_strictest(&book);
		contacts_free(&book);
	}
	return operation_submit(op, code, id);
}
