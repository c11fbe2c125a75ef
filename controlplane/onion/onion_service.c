// SPDX-License-Identifier: BSD-3-Clause
// Circuits as a service: the core of onion.h between the dataplane's link, the relay's key, other
// relays and the clock. Without [federation] there are none.
#include "controlplane/admin/admin.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/onion/onion.h"
#include "controlplane/onion/tables.h"
#include "controlplane/service.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

struct onion {
	struct service_context *context;
	struct onion_core *core;
	uv_timer_t boxes; // the next one leaves
};

// ---- core -> link and mesh ----

static void answered(void *context, const struct dataplane_answer *answer)
{
	struct onion *onion = context;
	onion_core_answer(onion->core, answer->id, answer->result, answer->payload, answer->size);
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct onion *onion = context;
	return dataplane_link_request(onion->context->link, type, payload, size, answered, onion);
}

static void send_packet(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	struct onion *onion = context;
	dataplane_link_send(onion->context->link, send, payload);
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct onion *onion = context;
	const struct service_calls *calls = &onion->context->calls;
	return calls->reach ? calls->reach(calls->mesh, relay, trunk)
			    : NATIVE_REFUSED_RELAY_UNKNOWN;
}

static size_t records(void *context, const uint8_t *point, uint8_t *out, size_t room,
	unsigned *count, uint8_t *own)
{
	const struct onion *onion = context;
	const struct service_circuits *circuits = &onion->context->circuits;
	return circuits->records ? circuits->records(circuits->mesh, point, out, room, count, own)
				 : 0;
}

// Boxes and clients go by the time that the mesh has.
static uint64_t wall_ms(void *context)
{
	const struct onion *onion = context;
	const struct service_circuits *circuits = &onion->context->circuits;
	const int64_t correction = circuits->clock ? circuits->clock(circuits->mesh) : 0;
	return clock_ms(CLOCK_REALTIME) + (uint64_t)correction;
}

static void on_boxes(uv_timer_t *timer);

static void wait_for_boxes(struct onion *onion)
{
	const uint64_t wait = onion_core_wait(onion->core, uv_now(onion->context->loop));
	if (wait != UINT64_MAX && !uv_is_closing((uv_handle_t *)&onion->boxes))
		uv_timer_start(&onion->boxes, on_boxes, wait, 0);
}

static void on_boxes(uv_timer_t *timer)
{
	struct onion *onion = timer->data;
	onion_core_tick(onion->core, uv_now(onion->context->loop));
	wait_for_boxes(onion);
}

static void take(void *context, const uint8_t *relay, bool peer, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	struct onion *onion = context;
	onion_core_relay(
		onion->core, relay, peer, trunk, message, size, uv_now(onion->context->loop));
	wait_for_boxes(onion);
}

static bool box_keys(void *context, uint16_t *day, uint8_t *keys)
{
	struct onion *onion = context;
	return onion_core_box_keys(onion->core, uv_now(onion->context->loop), day, keys);
}

// ---- registration -> core ----

static void admit(void *context, const struct net_endpoint *place)
{
	const struct onion *onion = context;
	onion_core_admit(onion->core, place);
}

static bool is_guest(void *context, const struct net_endpoint *place)
{
	const struct onion *onion = context;
	return onion_core_is_guest(onion->core, place);
}

static bool charge(void *context, const struct net_endpoint *place)
{
	const struct onion *onion = context;
	return onion_core_charge(onion->core, place, uv_now(onion->context->loop));
}

// ---- life ----

// What is wrong with the key or the CPU, registration and mesh tell.
static void reconfigure(struct onion *onion)
{
	const struct service_context *context = onion->context;
	struct noise_key_pair pair;
	onion_core_reconfigure(
		onion->core, context->config, node_key_for_trunks(context->key, &pair));
	sodium_memzero(&pair, sizeof(pair));
}

static int open_onion(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct onion *onion = calloc(1, sizeof(*onion));
	if (!onion)
		return -ENOMEM;
	const struct onion_output output = {.context = onion,
		.install = install,
		.send = send_packet,
		.reach = reach,
		.records = records,
		.wall_ms = wall_ms};
	onion->context = context;
	onion->core = onion_core_create(&output);
	if (!onion->core) {
		free(onion);
		return -ENOMEM;
	}
	reconfigure(onion);
	context->circuits.onion = onion;
	context->circuits.take = take;
	context->circuits.box_keys = box_keys;
	context->guests = (struct service_guests){
		.onion = onion, .admit = admit, .is_guest = is_guest, .charge = charge};
	uv_timer_init(context->loop, &onion->boxes);
	onion->boxes.data = onion;
	*self = onion;
	return 0;
}

static void stop(void *self)
{
	struct onion *onion = self;
	uv_close((uv_handle_t *)&onion->boxes, NULL);
}

static void free_onion(void *self)
{
	struct onion *onion = self;
	onion->context->circuits.take = NULL;
	onion->context->circuits.box_keys = NULL;
	onion->context->guests = (struct service_guests){0};
	onion_core_free(onion->core);
	sodium_memzero(onion, sizeof(*onion));
	free(onion);
}

static uint64_t tick(void *self)
{
	struct onion *onion = self;
	return onion_core_tick(onion->core, uv_now(onion->context->loop));
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct onion *onion = self;
	(void)hello;
	(void)restarted;
	onion_core_connected(onion->core);
}

static void disconnected(void *self)
{
	struct onion *onion = self;
	onion_core_disconnected(onion->core);
}

static void take_punt(void *self, const void *message, const uint8_t *packet)
{
	struct onion *onion = self;
	onion_core_punt(onion->core, message, packet, uv_now(onion->context->loop), wall_ms(onion));
	wait_for_boxes(onion);
}

static void take_ended(void *self, const void *message, const uint8_t *packet)
{
	struct onion *onion = self;
	(void)packet;
	onion_core_ended(onion->core, message);
}

static void take_resync(void *self, const void *message, const uint8_t *packet)
{
	struct onion *onion = self;
	(void)message, (void)packet;
	onion_core_ended(onion->core, NULL);
}

static const struct dataplane_event events[] = {
	DATAPLANE_PACKET_EVENT(API_NATIVE_PUNT, struct api_native_punt, take_punt),
	DATAPLANE_EVENT(API_CIRCUIT_ENDED, struct api_circuit_name, take_ended),
	DATAPLANE_EMPTY_EVENT(API_RESYNC, take_resync),
	{0},
};

static const struct dataplane_layout answers[] = {
	DATAPLANE_ANSWER(API_CIRCUIT_SET, struct api_circuit_made),
	DATAPLANE_ANSWER(API_CIRCUITS, struct api_circuits),
	{0},
};

static void drain(void *self, bool on)
{
	struct onion *onion = self;
	onion_core_drain(onion->core, on);
}

static void commit(void *self)
{
	reconfigure(self);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct onion *onion = self;
	if (!onion_core_serves(onion->core))
		return;
	for (int i = 0; i < ONION_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE,
			onion_core_counter(onion->core, (enum onion_counter)i), "%s",
			onion_counter_names[i]);
}

struct question {
	const struct onion *onion;
	struct admin_reply *reply;
};

static void tell(const struct question *question, const struct api_circuits *live)
{
	const struct onion *onion = question->onion;
	const struct onion_core *core = onion->core;
	struct admin_circuits out = {
		.most = onion_core_serves(core) ? onion->context->config->onion.circuits : 0,
		.live = {live->live[0], live->live[1]},
		.begun = {onion_core_counter(core, ONION_COUNTER_begun_small),
			onion_core_counter(core, ONION_COUNTER_begun_large)},
		.extended = onion_core_counter(core, ONION_COUNTER_extended),
	};
	static_assert(ONION_COUNTER_refused_hops + 1 - ONION_COUNTER_refused_full ==
			      ADMIN_CIRCUIT_REFUSALS,
		"told as they are");
	static_assert(
		ONION_COUNTER_refused_full - ONION_COUNTER_boxes_passed_on == ADMIN_BOX_COUNTS,
		"told as they are");
	for (unsigned i = 0; i < ADMIN_BOX_COUNTS; i++)
		out.boxes[i] = onion_core_counter(
			core, (enum onion_counter)(ONION_COUNTER_boxes_passed_on + i));
	for (unsigned i = 0; i < ADMIN_CIRCUIT_REFUSALS; i++)
		out.refused[i] = onion_core_counter(
			core, (enum onion_counter)(ONION_COUNTER_refused_full + i));
	struct admin_table *table = admin_reply_table(question->reply);
	if (table)
		onion_table_circuits(table, &out);
	else
		admin_reply_item(question->reply, &out, sizeof(out));
	admin_reply_end(question->reply, 0);
}

static void live_told(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	struct api_circuits live = {0};
	if (answer->result == 0 && answer->size == sizeof(live))
		memcpy(&live, answer->payload, sizeof(live));
	tell(question, &live);
	free(question);
}

static void circuits(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct onion *onion = self;
	struct question *question = malloc(sizeof(*question));
	(void)request;
	if (!question) {
		admin_reply_end(reply, -ENOMEM);
		return;
	}
	*question = (struct question){onion, reply};
	if (!onion_core_serves(onion->core) ||
		!dataplane_link_request(
			onion->context->link, API_CIRCUITS, NULL, 0, live_told, question)) {
		tell(question, &(struct api_circuits){0});
		free(question);
	}
}

static const struct service_verb verbs[] = {
	{.name = "circuits", .is_table = true, .run = circuits},
	{.type = ADMIN_CIRCUITS, .run = circuits},
	{0},
};

const struct service onion_service = {
	.name = "onion",
	.what = "circuits through this relay",
	.open = open_onion,
	.stop = stop,
	.free = free_onion,
	.tick = tick,
	.connected = connected,
	.disconnected = disconnected,
	.events = events,
	.answers = answers,
	.drain = drain,
	.commit = commit,
	.verbs = verbs,
	.counters = counters,
};
