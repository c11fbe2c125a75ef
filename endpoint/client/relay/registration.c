// SPDX-License-Identifier: BSD-3-Clause
// See registration.h.
#include "endpoint/client/relay/registration.h"

#include "endpoint/contact.h"
#include "endpoint/client/relay/gate_words.h"
#include "endpoint/client/base/private.h"
#include "endpoint/core/device_seed.h"
#include "endpoint/io/relay_names.h"
#include "endpoint/phone/phone_driver.h"
#include "lib/crypto/blake3.h"

#include <stdio.h>
#include <string.h>

bool refusal_may_pass(const struct endpoint_event *event)
{
	switch (event->refused.reason) {
	case ENDPOINT_REFUSED_EPOCH: // the clock is set soon after a start
	case ENDPOINT_REFUSED_DEVICES:
	case ENDPOINT_REFUSED_PUZZLE:
	case ENDPOINT_REFUSED_FULL:
	case ENDPOINT_REFUSED_BUSY:
	case ENDPOINT_REFUSED_DRAINING:
		return true;
	default:
		return false;
	}
}

static bool told_before(struct operation *op, const char *relay, const struct endpoint_event *event)
{
	bool same = op->refusal.reason == event->refused.reason &&
		    strcmp(op->refusal.relay, relay) == 0;

	op->refusal.reason = event->refused.reason;
	snprintf(op->refusal.relay, sizeof(op->refusal.relay), "%s", relay);
	return same;
}

bool refusal_tell(struct operation *op, const char *relay, const struct endpoint_event *event)
{
	const enum endpoint_refusal reason = event->refused.reason;
	const struct reason why = reason == ENDPOINT_REFUSED_EPOCH_SECONDS
					  ? REASON(WRONG_EPOCH, endpoint_refusal_text(reason),
						    REASON_NUMBER(event->refused.detail))
					  : gate_words_refused(reason);

	if (!told_before(op, relay, event))
		operation_warn(op, REASON_FROM(why, NOT_REGISTERED, relay));
	return reason != ENDPOINT_REFUSED_DEVICES && reason != ENDPOINT_REFUSED_FULL &&
	       reason != ENDPOINT_REFUSED_BUSY;
}

// A storage has no file, so its clients lock a byte of their program's file instead. Other users
// can see that offset, so it derives from a secret.
uint64_t registration_seed(struct operation *op, int shown, unsigned what)
{
	static const char context[] = "Blindrelay presence";
	const uint64_t seed = presence_seed(shown, what);
	struct identity identity;
	struct blake3 hash;
	uint64_t place;

	if (seed == 0 || op->br->presence < 0)
		return seed;
	if (operation_keys(op, &identity) != BR_OK)
		return 0;
	blake3_begin_derive(&hash, context, sizeof(context));
	blake3_add(&hash, identity.delivery_seed, sizeof(identity.delivery_seed));
	blake3_finish(&hash, (uint8_t *)&place, sizeof(place));
	blake3_wipe(&hash);
	identity_wipe(&identity);
	place = (place >> 2) + what;
	if (op->br->claims[what] < 0)
		op->br->claims[what] = presence_announce("/proc/self/exe", place);
	return presence_seed(op->br->claims[what], place);
}

void registration_begin(struct endpoint *core, uint64_t seed, size_t number)
{
	if (seed != 0)
		core_set_device_seed(core, seed + PHONE_RELAYS_MAX + number);
	endpoint_register(core, endpoint_driver_now());
}

void registration_begin_phone(struct phone *phone, uint64_t seed)
{
	for (size_t i = 0; seed != 0 && i < PHONE_RELAYS_MAX; i++)
		if (phone_core(phone, i) != NULL)
			core_set_device_seed(phone_core(phone, i), seed + i);
	phone_listen(phone, phone_driver_now());
}

void registration_report(struct operation *op, const char *relay,
	const struct relay_way_report *way, const struct endpoint_event *event,
	char seen_as[static REGISTRATION_SEEN_SIZE])
{
	char seen[REGISTRATION_SEEN_SIZE], text[OPERATION_TEXT_SIZE] = "";

	relay_names_format(&event->registered.observed, seen, sizeof(seen));
	if (strcmp(seen_as, seen) != 0)
		snprintf(text, sizeof(text), "registered at %s, seen as %s, for %u s at a time",
			relay, seen, event->registered.lifetime);
	else if (event->registered.renewed)
		return;
	memcpy(seen_as, seen, sizeof(seen));
	json_t *fields = json_pack("{s:s,s:s,s:s,s:s,s:I,s:I,s:o}", "event", "registered", "relay",
		relay, "by", way_words_name(way), "seen_as", seen, "lifetime",
		(json_int_t)event->registered.lifetime, "epoch",
		(json_int_t)event->registered.epoch, "relay_key",
		event_key(event->registered.relay_key));
	operation_emit(op,
		(struct br_event){.type = BR_REGISTERED, .fields = fields, .description = text});
}
