// SPDX-License-Identifier: BSD-3-Clause
// What an application needs around a call: its own card, a contact's card as the phone takes it,
// lookups that do not block, and words for refusals and ends.
// wrap: getaddrinfo
#include "endpoint/phone/phone_contact.h"

#include <sodium.h>
#include <uv.h>

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>

static void fill_config(struct phone_config *config)
{
	*config = (struct phone_config){.relay_count = 2};
	randombytes_buf(config->namespace_id, ENDPOINT_KEY_SIZE);
	randombytes_buf(config->identity_seed, ENDPOINT_KEY_SIZE);
	randombytes_buf(config->delivery_seed, ENDPOINT_KEY_SIZE);
	config->relays[0] = (struct phone_relay){
		.has_key = true,
		.key = {1, 2, 3},
		.addresses = {{.family = 4, .address = {192, 0, 2, 1}, .port = 3478},
			{.family = 6, .address = {0x20, 1, 0x0d, 0xb8}, .port = 3479}},
		.address_count = 2,
	};
	config->relays[1].addresses[0] = config->relays[0].addresses[0];
	config->relays[1].address_count = 1;
}

// A contact made from the own card has the same keys and relays.
int __real_getaddrinfo(
	const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out);
int __wrap_getaddrinfo(
	const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out);
// Asks no name server: no name is known.
int __wrap_getaddrinfo(
	const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
	struct addrinfo numeric = *hints;
	numeric.ai_flags |= AI_NUMERICHOST;
	return __real_getaddrinfo(name, service, &numeric, out);
}

static void own_card_leads_to_us(void **state)
{
	(void)state;
	struct phone_config config;
	struct endpoint_contact own, card;
	struct phone_contact contact;
	char text[ENDPOINT_CONTACT_TEXT_SIZE];
	uint8_t key[ENDPOINT_KEY_SIZE], secret[64];
	fill_config(&config);
	assert_int_equal(phone_config_contact(&config, &own), 0);
	assert_int_equal(endpoint_contact_format(&own, text), 0);
	assert_int_equal(endpoint_contact_parse(text, &card), 0);
	assert_int_equal(phone_contact_resolve(&card, &contact, NULL), 0);
	crypto_sign_seed_keypair(key, secret, config.identity_seed);
	assert_memory_equal(contact.identity_key, key, sizeof(key));
	crypto_sign_seed_keypair(key, secret, config.delivery_seed);
	assert_memory_equal(contact.peer.delivery_key, key, sizeof(key));
	assert_memory_equal(contact.peer.namespace_id, config.namespace_id, ENDPOINT_KEY_SIZE);
	assert_int_equal(contact.relay_count, 2);
	for (size_t i = 0; i < 2; i++) {
		const struct phone_relay *have = &contact.relays[i], *want = &config.relays[i];
		assert_int_equal(have->has_key, want->has_key);
		assert_memory_equal(have->key, want->key, sizeof(want->key));
		assert_in_range(have->address_count, want->address_count, ENDPOINT_RELAYS_MAX);
		for (size_t j = 0; j < want->address_count; j++) {
			assert_int_equal(have->addresses[j].port, want->addresses[j].port);
			assert_memory_equal(have->addresses[j].address, want->addresses[j].address,
				sizeof(want->addresses[j].address));
		}
	}
	config.relay_count = 0;
	assert_int_equal(phone_config_contact(&config, &own), -EINVAL);
}

static void a_name_that_is_none(void **state)
{
	(void)state;
	struct endpoint_contact card = {.relay_count = 1};
	struct phone_contact contact;
	char why[ENDPOINT_RESOLVE_WHY_SIZE];
	card.relays[0].address_count = 1;
	snprintf(card.relays[0].addresses[0].name, 32, "no-such-relay.invalid");
	assert_int_equal(phone_contact_resolve(&card, &contact, why), -EHOSTUNREACH);
	assert_non_null(strstr(why, "no-such-relay.invalid: "));
}

// Such as endpoint_contact_make leaves it.
static void a_card_without_relays(void **state)
{
	(void)state;
	const struct endpoint_contact card = {0};
	struct phone_contact contact;
	char why[ENDPOINT_RESOLVE_WHY_SIZE] = "not said";
	assert_int_equal(phone_contact_resolve(&card, &contact, why), -EHOSTUNREACH);
	assert_string_equal(why, "the card names no relay");
}

static unsigned found;

static void on_addresses(
	void *context, const struct endpoint_transport *addresses, size_t count, const char *why)
{
	(void)why;
	assert_ptr_equal(context, &found);
	assert_in_range(count, 1, ENDPOINT_RELAYS_MAX);
	assert_int_equal(addresses[0].port, 3478);
	found++;
}

static void on_contact(
	void *context, int result, const struct phone_contact *contact, const char *why)
{
	(void)why;
	assert_ptr_equal(context, &found);
	assert_int_equal(result, 0);
	assert_int_equal(contact->relay_count, 2);
	found++;
}

static void lookups_do_not_block(void **state)
{
	(void)state;
	struct phone_config config;
	struct endpoint_contact card;
	struct endpoint_lookup *lookup, *cancelled;
	struct phone_lookup *phone_lookup, *phone_cancelled;
	uv_loop_t loop;
	fill_config(&config);
	assert_int_equal(phone_config_contact(&config, &card), 0);
	assert_int_equal(uv_loop_init(&loop), 0);
	assert_int_equal(
		endpoint_lookup_start(&lookup, &loop, &card.relays[0], on_addresses, &found), 0);
	assert_int_equal(
		endpoint_lookup_start(&cancelled, &loop, &card.relays[0], on_addresses, &found), 0);
	assert_int_equal(phone_lookup_start(&phone_lookup, &loop, &card, on_contact, &found), 0);
	assert_int_equal(phone_lookup_start(&phone_cancelled, &loop, &card, on_contact, &found), 0);
	assert_int_equal(found, 0);
	endpoint_lookup_cancel(cancelled);
	phone_lookup_cancel(phone_cancelled);
	endpoint_lookup_cancel(NULL);
	phone_lookup_cancel(NULL);
	assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
	assert_int_equal(uv_loop_close(&loop), 0);
	assert_int_equal(found, 2);
}

// A value has a text of its own; one that is not there has that of all others.
#define ASSERT_TEXTS(text, first, last, none)                                                      \
	for (unsigned value = (first); value <= (last); value++)                                   \
		for (unsigned other = value + 1; other <= (last) + 1; other++)                     \
	assert_string_not_equal(text(value), text(other > (last) ? none##u : other))

static void every_reason_has_words(void **state)
{
	(void)state;
	ASSERT_TEXTS(endpoint_refusal_text, ENDPOINT_REFUSED_DEVICES, ENDPOINT_REFUSED_DRAINING, 0);
	ASSERT_TEXTS(
		endpoint_refusal_text, ENDPOINT_REFUSED_EPOCH_SECONDS, ENDPOINT_REFUSED_VERSION, 0);
	ASSERT_TEXTS(endpoint_end_text, ENDPOINT_END_BY_PEER, ENDPOINT_END_REFUSED, 0);
	ASSERT_TEXTS(phone_end_text, PHONE_END_BY_PEER, PHONE_END_BROKEN, 0);
	ASSERT_TEXTS(phone_step_text, PHONE_STEP_HOST, PHONE_STEP_BLOCKS, 99);
	ASSERT_TEXTS(phone_step_why_text, PHONE_WHY_NO_ADDRESS, PHONE_WHY_STOPPED, 0);
	assert_string_not_equal(
		endpoint_refusal_text(ENDPOINT_REFUSED_EPOCH), endpoint_refusal_text(0));
	assert_string_equal(endpoint_version(), ENDPOINT_VERSION);
	unsigned major, minor, patch;
	assert_int_equal(sscanf(endpoint_version(), "%u.%u.%u", &major, &minor, &patch), 3);
	assert_int_equal(ENDPOINT_VERSION_NUMBER, major * 10000 + minor * 100 + patch);
}

static int begin_group(void **state)
{
	(void)state;
	return sodium_init() < 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(own_card_leads_to_us),
		cmocka_unit_test(a_name_that_is_none),
		cmocka_unit_test(a_card_without_relays),
		cmocka_unit_test(lookups_do_not_block),
		cmocka_unit_test(every_reason_has_words),
	};
	return cmocka_run_group_tests(tests, begin_group, NULL);
}
