// SPDX-License-Identifier: BSD-3-Clause
// See calling.h.
#include "endpoint/client/relay/calling.h"

#include "endpoint/client/base/admission.h"
#include "endpoint/client/relay/gate.h"
#include "endpoint/client/base/pin.h"
#include "endpoint/core/relay_pin.h"
#include "endpoint/core/transport.h"
#include "endpoint/client/relay/lookup.h"
#include "endpoint/client/relay/nearby.h"
#include "endpoint/phone/phone_contact.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/phone/forking.h"
#include "endpoint/phone/token_limit.h"
#include "endpoint/client/relay/token_file.h"
#include "endpoint/client/relay/way_words.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <string.h>

enum { WITHDRAW_MS = 3500 }; // longer than the phone takes to give up
enum { LOOK_MS = 10 };

// ---- the end ----

static void on_closed(void *context)
{
	struct calling *c = context;

	contacts_release(c->contacts);
	operation_resume(c->op, c->code);
}

static void on_closing(void *context)
{
	struct calling *c = context;

	for (size_t i = 0; i < c->relay_count; i++)
		resolve_again_end(&c->again[i]);
	phone_driver_close(c->driver, NULL, NULL);
	nearby_close(c->op);
	slot_clock_close(c->slots);
	c->slots = NULL;
	c->driver = NULL;
	c->phone = NULL;
	timer_close(&c->closing, on_closed);
	if (c->ended != NULL)
		c->ended(c);
}

static void close_within(struct calling *c, uint64_t ms)
{
	timer_start(&c->closing, on_closing, ms);
}

// Without a relay, no event tells that the phone has left.
static void on_look(void *context)
{
	struct calling *c = context;

	if (phone_withdraw(c->phone, phone_driver_now()) || host_now_ms() >= c->leave_ms)
		close_within(c, 0);
}

void calling_finish(struct calling *calling, int code)
{
	if (calling->ending)
		return;
	calling->ending = true;
	calling->code = code;
	if (calling->op->lookup.beside)
		operation_lookup_cancel(calling->op);
	const uint64_t tail_ms = slot_clock_runs(calling->slots) ? PHONE_SLOTS_TAIL_MS : 0;
	const bool left = phone_withdraw(calling->phone, phone_driver_now());
	calling->leave_ms = host_now_ms() + WITHDRAW_MS + tail_ms;
	if (!left && calling->op->nearby != NULL)
		timer_repeat(&calling->closing, on_look, LOOK_MS);
	else
		close_within(calling, left ? 0 : WITHDRAW_MS + tail_ms);
}

static void stop(void *stage)
{
	struct calling *c = stage;
	const bool first = !c->asked_to_stop;

	c->asked_to_stop = true;
	// The last slot of a covered call would show when the call has ended.
	if (first && c->ending && slot_clock_runs(c->slots))
		return;
	if (c->ending && c->phone != NULL && phone_slots_cut(c->phone, phone_driver_now()))
		return;
	if (c->ending) // asked twice: at once
		close_within(c, 0);
	else if (c->interrupted != NULL)
		c->interrupted(c);
	else
		calling_finish(c, BR_STOPPED);
}

static void on_resolved(
	struct resolve_again *again, const struct endpoint_transport *addresses, size_t count)
{
	struct calling *c = again->context;

	if (c->phone != NULL && !c->ending)
		phone_set_relay(
			c->phone, (size_t)(again - c->again), addresses, count, phone_driver_now());
}

static void on_way(void *context, const struct relay_way_report *report)
{
	struct calling *c = context;
	if (!c->ending && !c->sends_files)
		way_words_tell(c->op, report);
}

// Returns the user's relay that an event is about, or NULL. A caller's phone has no numbered
// relays.
static const struct endpoint_contact_relay *own_relay_of(
	const struct calling *c, const struct phone_event *event)
{
	const struct phone_relay *is = event->relay.is;

	if (event->type == PHONE_REGISTERED && event->relay.number < c->relay_count)
		return &c->again[event->relay.number].relay;
	for (size_t i = 0; i < c->op->self.relay_count; i++) {
		const struct phone_relay *own = &c->op->relays[i].found;
		bool same = own->address_count == is->address_count;
		for (size_t k = 0; same && k < is->address_count; k++)
			same = transport_same(&own->addresses[k], &is->addresses[k]);
		if (same)
			return &c->op->self.relays[i];
	}
	return NULL;
}

static void pin(struct calling *c, const struct phone_event *event)
{
	const struct endpoint_contact_relay *own = own_relay_of(c, event);

	if (own == NULL || event->relay.is->has_key)
		return;
	core_pin_relay_key(phone_core(c->phone, event->relay.number));
	pin_learn(c->op, own, event->relay.inner->registered.relay_key);
}

static void on_event(void *context, const struct phone_event *event)
{
	struct calling *c = context;

	if ((event->type == PHONE_REGISTERED || event->type == PHONE_OTHER) &&
		event->relay.inner->type == ENDPOINT_REGISTERED)
		pin(c, event);
	if (event->type == PHONE_TROUBLE && event->relay.inner->type == ENDPOINT_UNREACHABLE &&
		event->relay.number < c->relay_count && !c->ending)
		resolve_again(&c->again[event->relay.number]);
	if (!c->ending)
		c->event(c, event);
	else if (event->type == PHONE_OTHER && event->relay.inner->type == ENDPOINT_WITHDRAWN &&
		 phone_withdraw(c->phone, phone_driver_now()))
		close_within(c, 0);
}

// ---- the beginning ----

bool calling_contact(const struct operation *op, struct phone_contact *out)
{
	const bool has_own =
		op->relays[0].found.address_count + op->relays[1].found.address_count > 0;

	*out = (struct phone_contact){.peer = op->contact.peer};
	memcpy(out->identity_key, op->contact.identity_key, ENDPOINT_KEY_SIZE);
	for (size_t i = OPERATION_ITS; i < OPERATION_RELAYS; i++) {
		const struct operation_relay *its = &op->relays[i];
		if (its->found.address_count == 0 &&
			!(has_own && its->foreign && its->card.has_key))
			continue;
		struct phone_relay *relay = &out->relays[out->relay_count++];
		*relay = its->found;
		if (!its->card.has_key)
			continue;
		relay->has_key = true;
		memcpy(relay->key, its->card.key, sizeof(relay->key));
	}
	return out->relay_count > 0;
}

static void own_relays(struct calling *c, struct phone_config *config)
{
	for (size_t i = 0; i < OPERATION_ITS; i++) {
		const struct operation_relay *relay = &c->op->relays[i];
		if (relay->found.address_count == 0)
			continue;
		config->relays[config->relay_count++] = relay->found;
		memcpy(c->relay_text[c->relay_count], relay->text, sizeof(relay->text));
		c->again[c->relay_count++] = (struct resolve_again){.loop = c->op->host->loop,
			.relay = relay->card,
			.op = c->op,
			.found = on_resolved,
			.context = c};
	}
}

// What was noted meanwhile counts. A book that cannot be read now changes nothing.
static void read_contacts_again(struct calling *c)
{
	char error[CONTACTS_ERROR_SIZE];
	const struct contacts *now;

	if (contacts_hold(c->op->contacts, &now, error) != 0)
		return;
	contacts_release(c->contacts);
	c->contacts = now;
}

static enum phone_trust trust(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	struct calling *c = context;

	read_contacts_again(c);
	return admission_of_caller(c->op, c->contacts, identity_key, peer);
}

void calling_note_place(struct calling *calling, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	const struct contacts_entry *entry;

	operation_note_known(calling->op, identity_key, calling->op->self.identity_key);
	if (contacts_check(calling->contacts, identity_key, peer, &entry) == CONTACTS_MOVED)
		operation_warn(calling->op, REASON(CARD_UNPROVEN, entry->name));
}

static bool has_devices(void *context)
{
	const struct calling *c = context;

	return operation_has_devices(c->op);
}

static int begin(struct calling *c, struct phone_config *config)
{
	const int result =
		phone_driver_create(&c->driver, c->op->media_host->loop, config, on_event, c);
	if (result != 0)
		return operation_fail(c->op, BR_ERROR, REASON(NO_SOCKET, strerror(-result)));
	c->phone = phone_driver_phone(c->driver);
	if (!c->sends_files && (c->slots = slot_clock_open(c->op, c->phone)) == NULL) {
		phone_driver_close(c->driver, NULL, NULL);
		return operation_fail(c->op, BR_ERROR, REASON(NO_TIMER));
	}
	// The packets of a forked call show when it is answered.
	if (!c->sends_files && !c->op->settings.cover_call && (c->op->flags & BR_COVER) == 0)
		phone_allow_forking(c->phone, has_devices);
	nearby_attach(c->op, c->phone);
	phone_limit_tokens(c->phone, token_file_take_at);
	gate_attach(
		c->op, c->phone, contacts_find_identity(c->contacts, c->op->contact.identity_key));
	if (c->sends_files)
		phone_take(c->phone, 0, config->identity_seed);
	else if ((c->op->flags & BR_HIDDEN) == 0)
		phone_take(c->phone, PHONE_TAKE_VOICE, config->identity_seed);
	(void)phone_set(c->phone, PHONE_SETTING_QUIC, c->op->settings.quic);
	(void)phone_set(c->phone, PHONE_SETTING_LEVELS, 1);
	phone_driver_base(c->driver)->way_told = on_way;
	phone_driver_base(c->driver)->way_context = c;
	timer_init(&c->closing, c->op->host, c);
	c->op->stop = stop;
	c->op->stage = c;
	return BR_OK;
}

bool calling_begin(struct calling *calling, struct operation *op, bool listening)
{
	const struct settings *o = &op->settings;
	const bool hidden = (op->flags & BR_HIDDEN) != 0;
	struct phone_config config = {
		.epoch_seconds = o->epoch_seconds,
		.relay_after_ms = o->relay_after_ms,
		.ring_timeout_ms = o->timeout_s * 1000,
		.search = o->no_search || hidden ? PHONE_SEARCH_OFF : PHONE_SEARCH_ALL,
		.probe_rate = (uint16_t)o->probe_rate,
		.trust = trust,
		.trust_context = calling,
	};
	struct identity identity = {0};
	int code = operation_contacts(op, &calling->contacts);

	calling->op = op;
	if (code == BR_OK)
		code = operation_keys(op, &identity);
	memcpy(config.namespace_id, identity.namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(config.identity_seed, identity.identity_seed, ENDPOINT_KEY_SIZE);
	memcpy(config.delivery_seed, identity.delivery_seed, ENDPOINT_KEY_SIZE);
	if (o->tokens != NULL) {
		config.token = token_file_take;
		config.token_context = op;
	}
	gate_configure(op, listening, &config);
	if (o->cover_call && !calling->sends_files)
		config.relay_only = true;
	if (calling->sends_files && op->nearby != NULL)
		config.no_port_mapping = true;
	if (listening)
		own_relays(calling, &config);
	if (code == BR_OK)
		code = begin(calling, &config);
	sodium_memzero(config.identity_seed, sizeof(config.identity_seed));
	sodium_memzero(config.delivery_seed, sizeof(config.delivery_seed));
	identity_wipe(&identity);
	if (code != BR_OK) {
		contacts_release(calling->contacts);
		nearby_close(op);
		operation_resume(op, code);
	}
	return code == BR_OK;
}

void calling_add_relays(struct calling *calling, bool listening)
{
	struct operation *op = calling->op;
	struct phone_config config = {0};

	gate_configure(op, listening, &config);
	if (listening)
		own_relays(calling, &config);
	phone_add_relays(calling->phone, &config);
	gate_attach(op, calling->phone,
		contacts_find_identity(calling->contacts, op->contact.identity_key));
}

const char *calling_name(const struct calling *calling,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char text[CALLING_NAME_SIZE])
{
	const struct contacts_entry *entry =
		contacts_find_identity(calling->contacts, identity_key);
	char fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];

	if (entry != NULL)
		return strcpy(text, entry->name);
	snprintf(text, CALLING_NAME_SIZE, "unknown %.9s",
		endpoint_contact_fingerprint(identity_key, fingerprint));
	return text;
}
