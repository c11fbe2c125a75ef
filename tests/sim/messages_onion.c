// SPDX-License-Identifier: BSD-3-Clause
// Models of circuits (mesh/hidden.h) and boxes (mesh/box.h); sim-mesh runs the real ones. Each
// wraps a datagram in a struct onion for the client's own relay. Both fail while the trunks do.
//
// wrap: hidden_create
// wrap: hidden_free
// wrap: hidden_send
// wrap: hidden_receive
// wrap: hidden_tick
// wrap: hidden_path
// wrap: hidden_why
// wrap: hidden_boxes_create
// wrap: hidden_boxes_free
// wrap: hidden_boxes_post
// wrap: hidden_boxes_received
// wrap: hidden_boxes_own
// wrap: hidden_boxes_renew
// wrap: hidden_boxes_send
// wrap: hidden_boxes_tick
// wrap: hidden_boxes_path
#include "tests/sim/messages_sim.h"

#include "endpoint/mesh/box.h"
#include "endpoint/mesh/hidden.h"

enum { BOX_AGAIN_MS = 5000 };

static struct onion wrap(const uint8_t *relay_id, const void *data, size_t size)
{
	struct onion onion = {.first = CELL_FIRST, .size = size};

	while (memcmp(sim.relays[onion.site].key, relay_id, NATIVE_RELAY_ID_SIZE) != 0)
		require(++onion.site < RELAYS, "delivery: a hidden datagram is for no relay");
	require(size <= sizeof(onion.data), "delivery: a datagram does not fit into a cell");
	memcpy(onion.data, data, size);
	return onion;
}

// ---- circuits ----

struct hidden {
	struct hidden_config config;
	struct hidden_calls calls;
	bool has_told;
};

struct hidden *__wrap_hidden_create(
	const struct hidden_config *config, const struct hidden_calls *calls, uint64_t now_ms)
{
	struct hidden *hidden = sim_allocate(sizeof(*hidden));

	(void)now_ms;
	*hidden = (struct hidden){.config = *config, .calls = *calls};
	return hidden;
}

void __wrap_hidden_free(struct hidden *hidden)
{
	free(hidden);
}

bool __wrap_hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	const struct onion cell = wrap(hidden->config.relay_key, data, size);

	(void)destination, (void)now_ms;
	hidden->calls.send(hidden->calls.context, hidden->config.own, &cell, sizeof(cell));
	return true;
}

bool __wrap_hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	(void)source, (void)now_ms;
	hidden->calls.deliver(hidden->calls.context, hidden->config.relay, data, size);
	return true;
}

static bool has_mesh(void)
{
	return program_is_online(sim.current) && !sim.current->run.lacks_trunks;
}

uint64_t __wrap_hidden_tick(struct hidden *hidden, uint64_t now_ms)
{
	(void)now_ms;
	if (!hidden->has_told)
		hidden->calls.event(hidden->calls.context,
			has_mesh() ? HIDDEN_EVENT_READY : HIDDEN_EVENT_FAILED);
	hidden->has_told = true;
	return ENDPOINT_NEVER;
}

unsigned __wrap_hidden_path(
	const struct hidden *hidden, char names[][64], unsigned *round_trip_ms, bool *near)
{
	(void)hidden, (void)names;
	*round_trip_ms = 0;
	*near = false;
	return 0;
}

enum reason_code __wrap_hidden_why(const struct hidden *hidden)
{
	(void)hidden;
	return REASON_UNSPECIFIED;
}

// ---- boxes ----

struct hidden_boxes {
	struct endpoint_transport own;
	struct box_relay to;
	struct hidden_boxes_calls calls;
	bool has_told;
	unsigned tries_left;
	uint64_t try_ms;
};

struct hidden_boxes *__wrap_hidden_boxes_create(const struct hidden_boxes_config *config,
	const struct hidden_boxes_calls *calls, uint64_t now_ms)
{
	struct hidden_boxes *boxes = sim_allocate(sizeof(*boxes));

	*boxes = (struct hidden_boxes){.own = config->own[0], .calls = *calls, .try_ms = now_ms};
	if (config->relay_key != NULL)
		memcpy(boxes->to.id, config->relay_key, sizeof(boxes->to.id));
	return boxes;
}

void __wrap_hidden_boxes_free(struct hidden_boxes *boxes)
{
	free(boxes);
}

void __wrap_hidden_boxes_post(struct hidden_boxes *boxes, uint64_t now_ms)
{
	boxes->tries_left = HIDDEN_BOX_TRIES;
	boxes->try_ms = now_ms;
}

void __wrap_hidden_boxes_received(struct hidden_boxes *boxes)
{
	boxes->tries_left = 0;
}

bool __wrap_hidden_boxes_own(
	const struct hidden_boxes *boxes, uint64_t now_ms, struct box_relay *out)
{
	(void)now_ms;
	*out = (struct box_relay){0};
	memcpy(out->id, sim.relays[site_reach(&boxes->own)].key, sizeof(out->id));
	return true;
}

void __wrap_hidden_boxes_renew(struct hidden_boxes *boxes, uint64_t older_ms, uint64_t now_ms)
{
	(void)boxes, (void)older_ms, (void)now_ms;
}

int __wrap_hidden_boxes_send(struct hidden_boxes *boxes, const struct box_relay *to,
	const uint8_t *address, const void *payload, size_t size, uint64_t now_ms)
{
	struct onion box = wrap(to->id, payload, size);

	(void)now_ms;
	box.box_address = address;
	boxes->calls.send(boxes->calls.context, &boxes->own, &box, sizeof(box));
	return 0;
}

uint64_t __wrap_hidden_boxes_tick(struct hidden_boxes *boxes, uint64_t now_ms)
{
	const struct hidden_boxes_calls *calls = &boxes->calls;
	uint8_t address[NATIVE_ADDRESS_SIZE], payload[BOX_PAYLOAD_MAX];

	if (!boxes->has_told)
		calls->event(calls->context, has_mesh() ? HIDDEN_BOXES_READY : HIDDEN_BOXES_FAILED);
	boxes->has_told = true;
	if (boxes->tries_left > 0 && now_ms >= boxes->try_ms) {
		const size_t size = calls->write(calls->context, address, payload);
		boxes->tries_left--;
		boxes->try_ms = now_ms + BOX_AGAIN_MS;
		(void)__wrap_hidden_boxes_send(boxes, &boxes->to, address, payload, size, now_ms);
		calls->event(calls->context, HIDDEN_BOXES_LEFT);
	}
	return boxes->tries_left > 0 ? boxes->try_ms : ENDPOINT_NEVER;
}

unsigned __wrap_hidden_boxes_path(const struct hidden_boxes *boxes, char names[][64], bool *near)
{
	(void)boxes, (void)names;
	*near = false;
	return 0;
}
