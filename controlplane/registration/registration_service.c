// SPDX-License-Identifier: BSD-3-Clause
// Registration as a service: the core of registration.h between the dataplane's link, the relay's
// key, the store of tokens and the clock. Without a key the relay serves TURN alone.
#include "controlplane/service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/table.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/registration/registration.h"
#include "controlplane/tokens/tokens.h"
#include "dataplane/api/counters.h"
#include "lib/crypto/epoch.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { STRAYED_ENOUGH = 3 }; // fewer are a client's own clock

struct room_counts {
	uint64_t rooms, seats;
};

struct registration {
	struct service_context *context;
	struct registration_core *core;
	struct room_counts live, reading; // of the last status; of the counters that are arriving
};

static uint64_t wall_s(void)
{
	return (uint64_t)time(NULL);
}

// ---- core -> link ----

static void answered(void *context, const struct dataplane_answer *answer)
{
	struct registration *registration = context;
	registration_core_answer(registration->core, answer->id, answer->result, answer->payload,
		answer->size, uv_now(registration->context->loop));
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct registration *registration = context;
	return dataplane_link_request(
		registration->context->link, type, payload, size, answered, registration);
}

static void send_packet(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	struct registration *registration = context;
	dataplane_link_send(registration->context->link, send, payload);
}

// ---- core <-> other relays ----

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct registration *registration = context;
	const struct service_calls *calls = &registration->context->calls;
	return calls->reach ? calls->reach(calls->mesh, relay, trunk)
			    : NATIVE_REFUSED_RELAY_UNKNOWN;
}

static void take(void *context, const uint8_t *relay, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	struct registration *registration = context;
	registration_core_relay(registration->core, relay, trunk, message, size,
		uv_now(registration->context->loop), wall_s());
}

// ---- core -> tokens ----

static int redeem(void *context, const struct native_token *token, const uint8_t *covered,
	size_t covered_size, void (*done)(void *context, int result), void *done_context)
{
	struct registration *registration = context;
	if (!registration->context->tokens)
		return -EBADMSG;
	return tokens_redeem(
		registration->context->tokens, token, covered, covered_size, done, done_context);
}

static void give_back(void *context, const struct native_token *token)
{
	struct registration *registration = context;
	if (registration->context->tokens)
		tokens_return(registration->context->tokens, token);
}

// ---- life ----

static int open_core(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct registration *registration = calloc(1, sizeof(*registration));
	if (!registration)
		return -ENOMEM;
	registration->context = context;
	const struct registration_output output = {.context = registration,
		.install = install,
		.send = send_packet,
		.redeem = redeem,
		.give_back = give_back,
		.reach = reach,
		.guests = &context->guests};
	registration->core = registration_core_create(context->config, context->key, &output);
	if (!registration->core) {
		free(registration);
		return -ENOMEM;
	}
	context->calls.registration = registration;
	context->calls.take = take;
	*self = registration;
	return 0;
}

static void free_core(void *self)
{
	struct registration *registration = self;
	registration->context->calls.take = NULL;
	registration_core_free(registration->core);
	free(registration);
}

static uint64_t tick(void *self)
{
	struct registration *registration = self;
	return registration_core_tick(
		registration->core, uv_now(registration->context->loop), wall_s());
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct registration *registration = self;
	(void)restarted; // the core needs nothing of what was there before
	registration_core_connected(
		registration->core, hello, uv_now(registration->context->loop), wall_s());
}

static void take_punt(void *self, const void *message, const uint8_t *packet)
{
	struct registration *registration = self;
	registration_core_punt(
		registration->core, message, packet, uv_now(registration->context->loop), wall_s());
}

static const struct dataplane_event events[] = {
	DATAPLANE_PACKET_EVENT(API_NATIVE_PUNT, struct api_native_punt, take_punt),
	{0},
};

static const struct dataplane_layout answers[] = {
	DATAPLANE_ANSWER(API_HANDLES_INSTALL, struct api_handles_installed),
	DATAPLANE_ANSWER(API_ROOM_SEAT, struct api_room_entered),
	{0},
};

static void drain(void *self, bool on)
{
	struct registration *registration = self;
	registration_core_drain(registration->core, on);
}

static void addresses(void *self, const struct net_address *list, size_t count)
{
	struct registration *registration = self;
	(void)list, (void)count;
	registration_core_stand_by(
		registration->core, registration->context->home == SERVICE_HOME_ELSEWHERE);
}

static void commit(void *self)
{
	struct registration *registration = self;
	const struct service_context *context = registration->context;
	registration_core_set_key(registration->core, context->key);
	registration_core_reconfigure(
		registration->core, context->config, uv_now(context->loop), wall_s());
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct registration *registration = self;
	for (int i = 0; i < REGISTRATION_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_REGISTRATION,
			registration_core_counter(registration->core, (enum registration_counter)i),
			"%s", registration_counter_names[i]);
}

static void status(const void *self, const struct api_gauges *gauges, struct admin_status *status)
{
	const struct registration *registration = self;
	const struct config *config = registration->context->config;
	struct admin_registration *out = &status->registration;
	struct registration_usage usage;
	registration_core_usage(registration->core, &usage);
	*out = (struct admin_registration){
		.enabled = config->registration.enabled,
		.served = usage.served,
		.admission = (uint32_t)config->registration.admission,
		.epoch = epoch_at(wall_s(), config->registration.epoch),
		.epoch_seconds = config->registration.epoch,
		.load = usage.load,
		.difficulty = usage.difficulty,
		.sender_bytes = config->registration.sender_bytes,
		.address_bytes = config->registration.address_bytes,
		.new_leases = config->registration.new_leases,
		.puzzle_above = config->registration.puzzle_above,
		.relays = config->relays.count,
	};
	if (registration->context->key)
		memcpy(out->relay_key, registration->context->key->public_key,
			sizeof(out->relay_key));
	if (gauges) {
		out->leases = gauges->leases;
		// Clients, as configured. The table has three places for each.
		out->leases_max = config->registration.leases;
		out->handles = gauges->handles;
		out->handles_max = gauges->handles_max;
	}
}

// Returns what a counter adds to the difference of two counters.
static uint64_t share_of(
	const struct api_counter *counter, struct counter_name begun, struct counter_name ended)
{
	if (counter_is(counter, begun))
		return counter->value;
	return counter_is(counter, ended) ? -counter->value : 0;
}

static void take_counter(void *context, const struct dataplane_answer *answer)
{
	struct registration *registration = context;
	struct api_counter counter;
	if (answer->last) {
		registration->live =
			answer->result == 0 ? registration->reading : (struct room_counts){0};
		registration->reading = (struct room_counts){0};
		return;
	}
	memcpy(&counter, answer->payload, sizeof(counter));
	registration->reading.rooms +=
		share_of(&counter, COUNTER_NATIVE(rooms_begun), COUNTER_NATIVE(rooms_ended));
	registration->reading.seats +=
		share_of(&counter, COUNTER_NATIVE(seats_taken), COUNTER_NATIVE(seats_freed));
}

static void count_rooms(void *self)
{
	struct registration *registration = self;
	if (!dataplane_link_request(
		    registration->context->link, API_COUNTERS, NULL, 0, take_counter, self))
		registration->live = (struct room_counts){0};
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct registration *registration = self;
	const struct service_context *context = registration->context;
	if (context->config->registration.enabled && dataplane_link_up(context->link))
		admin_reply_line(reply, "rooms", "%u of %u; seats taken: %u",
			(unsigned)registration->live.rooms, context->config->registration.rooms,
			(unsigned)registration->live.seats);
}

// Gives the numbers of that line to `relayctl -j status`.
static void figures(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct registration *registration = self;
	struct admin_table *table = admin_reply_table(reply);
	(void)request;
	admin_table_record(table, NULL, NULL, NULL);
	admin_table_count(table, "rooms", NULL, registration->live.rooms);
	admin_table_count(
		table, "rooms_max", NULL, registration->context->config->registration.rooms);
	admin_table_count(table, "seats", NULL, registration->live.seats);
	admin_reply_end(reply, 0);
}

static const struct service_verb verbs[] = {
	{.name = "figures", .is_table = true, .run = figures},
	{0},
};

static void health(const void *self, struct service_health *out)
{
	const struct registration *registration = self;
	if (registration->context->config->registration.enabled && !registration->context->key)
		out->others = "registrations are not served: the relay's key cannot be used";
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct registration *registration = self;
	struct registration_usage usage;
	registration_core_usage(registration->core, &usage);
	if (registration->context->config->registration.enabled && !registration->context->key)
		status_warn(warnings, "serving TURN only, no registrations: %s",
			registration->context->key_trouble);
	if (usage.strayed >= STRAYED_ENOUGH)
		status_warn(warnings,
			"the last registrations were refused, because the clients' clocks and this "
			"machine's differ; check this machine's clock (\"timedatectl\")");
}

const struct service registration_service = {
	.name = "registration",
	.what = "the registration core",
	.open = open_core,
	.free = free_core,
	.tick = tick,
	.connected = connected,
	.events = events,
	.answers = answers,
	.drain = drain,
	.addresses = addresses,
	.commit = commit,
	.counters = counters,
	.verbs = verbs,
	.before_status = count_rooms,
	.status = status,
	.lines = lines,
	.warn = warn,
	.health = health,
};
