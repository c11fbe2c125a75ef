// SPDX-License-Identifier: BSD-3-Clause
// See calling.h.
#include "endpoint/relaycall/calling.h"

#include "endpoint/account/trust.h"
#include "endpoint/phone/phone_contact.h"
#include "endpoint/phone/phone_streams.h"
#include "endpoint/phone/phone_quality.h"
#include "endpoint/relaycall/purse.h"
#include "endpoint/relaycall/resolve_patiently.h"
#include "endpoint/relaycall/session.h"

#include <sodium.h>

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>

enum { WITHDRAW_MS = 3500 }; // longer than the phone takes to give up

// ---- the end ----

static void on_closing(uv_timer_t *timer)
{
	struct calling *c = timer->data;

	for (size_t i = 0; i < c->relay_count; i++)
		resolve_again_end(&c->again[i]);
	phone_driver_close(c->driver, NULL, NULL);
	c->driver = NULL;
	c->phone = NULL;
	for (size_t i = 0; i < 3; i++)
		uv_close((uv_handle_t *)&c->signals[i], NULL);
	uv_close((uv_handle_t *)&c->closing, NULL);
	if (c->ended != NULL)
		c->ended(c);
}

static void close_within(struct calling *c, uint64_t ms)
{
	if (!uv_is_closing((uv_handle_t *)&c->closing))
		uv_timer_start(&c->closing, on_closing, ms, 0);
}

void calling_finish(struct calling *calling, int code)
{
	if (calling->ending)
		return;
	calling->ending = true;
	calling->code = code;
	close_within(calling, phone_withdraw(calling->phone, phone_driver_now()) ? 0 : WITHDRAW_MS);
}

static void on_signal(uv_signal_t *handle, int number)
{
	struct calling *c = handle->data;

	(void)number;
	if (c->ending) // asked twice: at once
		close_within(c, 0);
	else if (c->interrupted != NULL)
		c->interrupted(c);
	else
		calling_finish(c, RELAYCALL_INTERRUPTED);
}

static void on_resolved(
	struct resolve_again *again, const struct endpoint_transport *addresses, size_t count)
{
	struct calling *c = again->context;

	if (c->phone != NULL && !c->ending)
		phone_set_relay(
			c->phone, (size_t)(again - c->again), addresses, count, phone_driver_now());
}

static void on_way(void *context, const struct relay_way_news *news)
{
	struct calling *c = context;
	if (!c->ending)
		c->way(c, news);
}

static void on_event(void *context, const struct phone_event *event)
{
	struct calling *c = context;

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

int calling_prepare(struct calling *calling, const struct relaycall_options *options)
{
	calling->options = options;
	return relaycall_contacts_load(options, &calling->contacts);
}

int calling_resolve(const struct endpoint_contact *contact, struct phone_contact *out)
{
	char why[ENDPOINT_RESOLVE_WHY_SIZE];

	if (phone_contact_resolve(contact, out, why) == 0)
		return RELAYCALL_OK;
	return relaycall_fail(RELAYCALL_UNREACHABLE,
		"the address of the contact's relay cannot be found: %s", why);
}

// From the command line, or as noted in the identity.
static int own_relays(
	struct calling *c, const struct identity *identity, struct phone_config *config)
{
	struct endpoint_contact_relay relays[ENDPOINT_CONTACT_RELAYS_MAX];
	const size_t count = relaycall_relays(c->options, identity, relays);
	char why[ENDPOINT_RESOLVE_WHY_SIZE];

	if (count == 0)
		return relaycall_fail(RELAYCALL_USAGE,
			"no relay is known: relaycall id --relay ADDRESS[:PORT], once");
	// One of two is enough; for the only one there is, it waits.
	for (size_t i = 0; i < count; i++) {
		if (count == 1 && phone_relay_resolve(&relays[i], &config->relays[0], why) != 0)
			resolve_patiently(&relays[i], config->relays[0].addresses);
		if (phone_relay_resolve(&relays[i], &config->relays[c->relay_count], why) != 0)
			continue;
		endpoint_contact_address_format(&relays[i].addresses[0],
			c->relay_text[c->relay_count], sizeof(c->relay_text[0]));
		c->again[c->relay_count] = (struct resolve_again){
			.loop = &c->loop, .relay = relays[i], .found = on_resolved, .context = c};
		c->relay_count++;
	}
	config->relay_count = c->relay_count;
	return c->relay_count > 0 ? RELAYCALL_OK
				  : relaycall_fail(RELAYCALL_UNREACHABLE,
					    "the relay's address cannot be found: %s", why);
}

// What was noted meanwhile counts. A book that cannot be read now changes nothing.
static void read_contacts_again(struct calling *c)
{
	char error[CONTACTS_ERROR_SIZE];
	struct contacts now;

	if (contacts_load(&now, c->contacts.path, error) != 0)
		return;
	contacts_free(&c->contacts);
	c->contacts = now;
}

enum phone_trust calling_trust(const struct relaycall_options *options,
	const struct contacts *contacts, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	const struct contacts_entry *entry;
	char error[CONTACTS_ERROR_SIZE];

	switch (trust_check(
		contacts, identity_key, peer, options->known_only ? TRUST_KNOWN_ONLY : 0, &entry)) {
	case TRUST_CONTACT:
		return PHONE_KNOWN;
	case TRUST_STRANGER:
		return PHONE_STRANGER;
	case TRUST_CHANGED:
		contacts_explain(entry, identity_key, error);
		relaycall_fail(0, "a call was refused: %s", error);
		return PHONE_REFUSED;
	default:
		return PHONE_REFUSED;
	}
}

static enum phone_trust trust(void *context, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	struct calling *c = context;

	read_contacts_again(c);
	return calling_trust(c->options, &c->contacts, identity_key, peer);
}

void calling_note_place(struct calling *calling, const uint8_t identity_key[ENDPOINT_KEY_SIZE],
	const struct endpoint_peer *peer)
{
	const struct contacts_entry *entry;
	char error[CONTACTS_ERROR_SIZE];

	if (contacts_check(&calling->contacts, identity_key, peer, &entry) != CONTACTS_MOVED)
		return;
	struct endpoint_contact contact = entry->contact;
	contact.peer = *peer;
	if (contacts_update(calling->contacts.path, &contact, error) == 0)
		relaycall_fail(0, "%s has another delivery key now: noted", entry->name);
	else
		relaycall_fail(0, "%s", error);
}

// A phone that only calls asks its own relay, too, what the network does, and none of a contact.
static void own_witness(const struct identity *identity, size_t first, struct phone_config *config)
{
	// Without it the call has its ways; only the hard ones are not searched for.
	for (size_t i = first; i < identity->relay_count && config->witness.address_count == 0; i++)
		(void)phone_relay_resolve(&identity->relays[i], &config->witness, NULL);
}

// The phone itself has nothing to do with our own relay then: its address is for circuits.
static void keep_own(struct calling *c, struct phone_config *config)
{
	c->own = config->witness;
	config->witness = (struct phone_relay){0};
}

static int begin(struct calling *c, struct phone_config *config)
{
	int result = uv_loop_init(&c->loop);
	if (result == 0)
		result = phone_driver_create(&c->driver, &c->loop, config, on_event, c);
	if (result == -ENOSYS)
		return relaycall_fail(
			RELAYCALL_FAILED, "this machine's processor has no AES instructions");
	if (result != 0)
		return relaycall_fail(
			RELAYCALL_FAILED, "cannot open a socket: %s", strerror(-result));
	c->phone = phone_driver_phone(c->driver);
	if (c->sends_files)
		phone_take(c->phone, 0, config->identity_seed);
	else if (!c->options->hidden)
		phone_take(c->phone, PHONE_TAKE_VOICE, config->identity_seed);
	(void)phone_set(c->phone, PHONE_SETTING_QUIC, c->options->quic);
	(void)phone_set(c->phone, PHONE_SETTING_LEVELS, 1);
	phone_driver_on_way(c->driver, on_way, c);
	uv_timer_init(&c->loop, &c->closing);
	c->closing.data = c;
	session_catch(&c->loop, c->signals, on_signal, c);
	signal(SIGPIPE, SIG_IGN);
	return RELAYCALL_OK;
}

int calling_begin(struct calling *calling, bool listening)
{
	const struct relaycall_options *o = calling->options;
	struct phone_config config = {
		.epoch_seconds = o->epoch_seconds,
		.relay_after_ms = o->has_relay_after ? o->relay_after_ms : UINT32_MAX,
		.ring_timeout_ms = o->timeout_s * 1000,
		.relay_only = o->relay_only || o->hidden,
		.no_port_mapping = o->no_port_mapping,
		.search = o->no_search || o->hidden ? PHONE_SEARCH_OFF : PHONE_SEARCH_ALL,
		.probe_rate = (uint16_t)o->probe_rate,
		.trust = trust,
		.trust_context = calling,
	};
	struct endpoint_contact card;
	struct identity identity;
	bool made;

	int code = relaycall_identity(o, &identity, &made);
	if (code != RELAYCALL_OK)
		return code;
	identity_contact(&identity, &card);
	memcpy(calling->identity_key, card.identity_key, ENDPOINT_KEY_SIZE);
	memcpy(config.namespace_id, identity.namespace_id, ENDPOINT_KEY_SIZE);
	memcpy(config.identity_seed, identity.identity_seed, ENDPOINT_KEY_SIZE);
	memcpy(config.delivery_seed, identity.delivery_seed, ENDPOINT_KEY_SIZE);
	if (o->tokens != NULL) {
		config.token = purse_take;
		config.token_context = (void *)(uintptr_t)o->tokens;
	}
	if (listening)
		code = own_relays(calling, &identity, &config);
	else
		own_witness(&identity, calling->first_own, &config);
	if (o->hidden)
		keep_own(calling, &config);
	if (code == RELAYCALL_OK)
		code = begin(calling, &config);
	sodium_memzero(config.identity_seed, sizeof(config.identity_seed));
	sodium_memzero(config.delivery_seed, sizeof(config.delivery_seed));
	identity_wipe(&identity);
	return code;
}

int calling_run(struct calling *calling)
{
	uv_run(&calling->loop, UV_RUN_DEFAULT);
	uv_loop_close(&calling->loop);
	return calling->code;
}

const char *calling_name(const struct calling *calling,
	const uint8_t identity_key[ENDPOINT_KEY_SIZE], char text[CALLING_NAME_SIZE])
{
	const struct contacts_entry *entry =
		contacts_find_identity(&calling->contacts, identity_key);
	char fingerprint[ENDPOINT_CONTACT_FINGERPRINT_SIZE];

	if (entry != NULL)
		return strcpy(text, entry->name);
	snprintf(text, CALLING_NAME_SIZE, "unknown %.9s",
		endpoint_contact_fingerprint(identity_key, fingerprint));
	return text;
}
