// SPDX-License-Identifier: BSD-3-Clause
// The registration core's outside: life and connection, dispatch of punted messages and of the
// dataplane's answers, the clock. The messages are in register.c and open.c.
#include "controlplane/registration/registration.h"

#include "controlplane/registration/private.h"
#include "lib/crypto/epoch.h"
#include "lib/wire/cell.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

enum { STRAYED_MS = 300000 };

#define COUNTER_NAME(name) #name,
const char *const registration_counter_names[REGISTRATION_COUNTER_COUNT] = {
	REGISTRATION_COUNTERS(COUNTER_NAME)};

struct registration_core *registration_core_create(const struct config *config,
	const struct node_key *key, const struct registration_output *output)
{
	struct registration_core *core = calloc(1, sizeof(*core));
	if (core == NULL)
		return NULL;
	if (!lease_marks_init(&core->marks) || registration_flight_init(&core->flight) != 0) {
		lease_marks_free(&core->marks);
		free(core);
		return NULL;
	}
	core->config = config;
	registration_core_set_key(core, key);
	core->output = *output;
	return core;
}

void registration_core_set_key(struct registration_core *core, const struct node_key *key)
{
	core->has_key = key != NULL;
	if (key != NULL)
		core->key = *key;
}

void registration_core_free(struct registration_core *core)
{
	if (core == NULL)
		return;
	registration_flight_free(&core->flight);
	lease_marks_free(&core->marks);
	sodium_memzero(core, sizeof(*core));
	free(core);
}

static void tell_time(struct registration_core *core, uint64_t now_ms, uint64_t wall_s)
{
	core->now_ms = now_ms;
	core->wall_s = wall_s;
	registration_load_advance(&core->load, core->config->registration.puzzle_above, now_ms);
}

void registration_core_reconfigure(struct registration_core *core, const struct config *config,
	uint64_t now_ms, uint64_t wall_s)
{
	core->config = config;
	tell_time(core, now_ms, wall_s);
	registration_settings(core);
}

void registration_core_connected(struct registration_core *core,
	const struct api_hello_answer *hello, uint64_t now_ms, uint64_t wall_s)
{
	registration_flight_clear(&core->flight);
	registration_ticket_key(core->ticket_key, hello->secret, hello->instance);
	if (core->connected && hello->instance != core->instance) {
		lease_marks_lose_all(&core->marks);
		core->return_ms =
			now_ms + 1000 * MIN(core->config->registration.keepalive * UINT64_C(9) / 8 +
							REGISTRATION_RETURN_MARGIN_S,
						REGISTRATION_RETURN_MOST_S);
	}
	core->instance = hello->instance;
	core->connected = true;
	core->draining = hello->draining != 0;
	core->settings_id = 0;
	core->settings_due = true;
	core->settings_refused = false;
	tell_time(core, now_ms, wall_s);
	registration_settings(core);
}

void registration_core_drain(struct registration_core *core, bool on)
{
	core->draining = on;
}

void registration_core_stand_by(struct registration_core *core, bool on)
{
	core->standby = on;
	registration_settings(core);
}

// ---- requests to the dataplane ----

bool registration_room(struct registration_core *core, const struct registration_party *to)
{
	if (core->flight.unused_count > 0)
		return true;
	registration_count(core, REGISTRATION_COUNTER_in_flight_full);
	registration_refuse(core, to, NATIVE_REFUSED_BUSY, REGISTRATION_BUSY_MS);
	return false;
}

bool registration_install(struct registration_core *core, struct registration_request *held,
	enum api_type type, const void *payload, uint32_t size)
{
	uint32_t id = core->output.install(core->output.context, type, payload, size);
	if (id == 0) {
		registration_count(core, REGISTRATION_COUNTER_install_failed);
		registration_flight_release(&core->flight, held);
		return false;
	}
	registration_flight_await(&core->flight, held, id);
	return true;
}

bool registration_start(struct registration_core *core, const struct registration_request *request,
	enum api_type type, const void *payload, uint32_t size)
{
	struct registration_request *held =
		registration_flight_hold(&core->flight, request, core->now_ms);
	return held != NULL && registration_install(core, held, type, payload, size);
}

// ---- messages ----

bool registration_signed(
	const uint8_t *message, size_t size, const uint8_t key[static NATIVE_KEY_SIZE])
{
	uint8_t input[sizeof(NATIVE_SIGNATURE_CONTEXT) + NATIVE_MESSAGE_MAX];
	size_t input_size = native_signature_input(input, message, size);
	return blinding_verify(message + size - NATIVE_SIGNATURE_SIZE, input, input_size, key);
}

static void dispatch(struct registration_core *core, struct registration_call *call)
{
	switch (call->request.type) {
	case NATIVE_REGISTER:
		registration_register(core, call);
		break;
	case NATIVE_OPEN:
		registration_open(core, call);
		break;
	case NATIVE_OPEN_AT:
		registration_open_at(core, call);
		break;
	case NATIVE_ENTER:
		registration_enter(core, call);
		break;
	case NATIVE_LIST:
		registration_list(core, call);
		break;
	case NATIVE_REACH:
		registration_reach(core, call);
		break;
	default:
		registration_accept(core, call);
		break;
	}
}

static bool is_for_us(uint8_t type)
{
	return type == NATIVE_REGISTER || type == NATIVE_OPEN || type == NATIVE_OPEN_AT ||
	       type == NATIVE_ACCEPT || type == NATIVE_LIST || type == NATIVE_REACH ||
	       type == NATIVE_ENTER;
}

// The client repeats what is being done. If the caller's relay has not heard that there is a pair,
// it is told again.
static void repeated(struct registration_core *core, const struct registration_request *held)
{
	registration_count(core, REGISTRATION_COUNTER_retransmissions);
	if (held->join_key != 0 && !held->joining)
		registration_far_answer(core, &held->caller, held, 0);
}

void registration_core_punt(struct registration_core *core, const struct api_native_punt *punt,
	const uint8_t *payload, uint64_t now_ms, uint64_t wall_s)
{
	struct native_header header;
	tell_time(core, now_ms, wall_s);
	registration_settings(core);
	if ((punt->flags & API_NATIVE_PUNT_UNKNOWN) != 0) {
		registration_count(core, REGISTRATION_COUNTER_unknown_address);
		if (core->output.unknown != NULL)
			core->output.unknown(core->output.context, punt, payload);
		return;
	}
	if (punt->length > 0 && payload[0] == CELL_FIRST)
		return; // a box, for onion/
	if (!core->connected || native_header_parse(payload, punt->length, &header) != 0) {
		registration_count(core, REGISTRATION_COUNTER_malformed);
		return;
	}
	if (!is_for_us(header.type)) {
		if (header.type != NATIVE_CREATE && header.type != NATIVE_RECORDS) // onion/
			registration_count(core, REGISTRATION_COUNTER_unexpected_type);
		return;
	}
	struct registration_call call = {.punt = punt,
		.message = payload,
		.request = {.type = header.type,
			.core = core,
			.from = {.client = punt->source,
				.server = punt->destination,
				.worker = punt->worker}}};
	memcpy(call.request.from.transaction, header.transaction, NATIVE_TRANSACTION_SIZE);
	const struct registration_request *held =
		registration_flight_duplicate(&core->flight, &call.request.from, header.type);
	if (!registration_served(core))
		registration_refuse(core, &call.request.from, NATIVE_REFUSED_NOT_SERVED, 0);
	else if (held != NULL)
		repeated(core, held);
	else
		dispatch(core, &call);
	sodium_memzero(&call, sizeof(call));
}

// ---- answers ----

static void settings_answered(struct registration_core *core, int result)
{
	core->settings_id = 0;
	if (result == -ENOTCONN)
		return;
	core->settings_refused = result != 0;
	if (result == 0)
		registration_settings(core); // what has changed since
	else
		registration_count(core, REGISTRATION_COUNTER_settings_failed);
}

// The client has given up, so it gets no answer; a token that bought nothing goes back.
static void answered_too_late(
	struct registration_core *core, struct registration_request *held, int result)
{
	if (held->has_token && result != 0)
		registration_give_back(core, held);
	registration_flight_release(&core->flight, held);
}

// True: the request goes on waiting.
static bool dispatch_answer(struct registration_core *core, struct registration_request *held,
	int result, const void *payload, uint32_t size)
{
	struct api_handles_installed installed = {0};
	if (size == sizeof(installed))
		memcpy(&installed, payload, size);
	switch (held->type) {
	case NATIVE_REGISTER:
		registration_register_done(core, held, result);
		return false;
	case NATIVE_OPEN:
	case NATIVE_OPEN_AT:
		registration_open_done(core, held, result);
		return false;
	case NATIVE_ENTER:
		registration_enter_done(core, held, result, payload, size);
		return false;
	case TRUNK_CALL:
		registration_far_call_done(core, held, result);
		return false;
	default:
		break;
	}
	if (held->joining) {
		registration_far_joined(core, held, result);
		return false;
	}
	if (result == 0 && size != sizeof(installed))
		return false; // the link has checked it
	if (held->type == NATIVE_ACCEPT)
		return registration_accept_done(core, held, result, &installed);
	registration_far_answer_done(core, held, result, &installed);
	return false;
}

void registration_core_answer(struct registration_core *core, uint32_t id, int result,
	const void *payload, uint32_t size, uint64_t now_ms)
{
	core->now_ms = now_ms;
	if (id == core->settings_id) {
		settings_answered(core, result);
		return;
	}
	struct registration_request *held = registration_flight_find(&core->flight, id);
	if (held == NULL)
		return;
	if (result != 0)
		registration_count(core, REGISTRATION_COUNTER_install_failed);
	// Over a connection that is gone nobody can be answered. Whether a lease was made before it
	// went is not known, so a token stays spent.
	if (result == -ENOTCONN) {
		registration_flight_release(&core->flight, held);
		return;
	}
	if (held->given_up) {
		answered_too_late(core, held, result);
		return;
	}
	if (!dispatch_answer(core, held, result, payload, size))
		registration_flight_release(&core->flight, held);
}

// ---- the clock ----

uint64_t registration_core_tick(struct registration_core *core, uint64_t now_ms, uint64_t wall_s)
{
	tell_time(core, now_ms, wall_s);
	core->settings_due = core->settings_due || core->settings_refused;
	registration_settings(core);
	lease_marks_sweep(&core->marks, now_ms);
	uint64_t next = registration_flight_give_up(&core->flight, now_ms);
	// Load is counted by the second, and epochs end on one.
	uint64_t second = (now_ms / 1000 + 1) * 1000;
	if (second < next)
		next = second;
	return next > now_ms ? next - now_ms : 1;
}

uint64_t registration_core_counter(
	const struct registration_core *core, enum registration_counter counter)
{
	return core->counters[counter];
}

void registration_core_usage(const struct registration_core *core, struct registration_usage *out)
{
	*out = (struct registration_usage){
		.in_flight = registration_flight_count(&core->flight),
		.epoch = epoch_at(core->wall_s, core->config->registration.epoch),
		.load = core->load.load,
		.difficulty = core->told.difficulty,
		.strayed = core->now_ms < core->strayed_ms + STRAYED_MS ? core->strayed : 0,
		.served = registration_served(core),
	};
}
