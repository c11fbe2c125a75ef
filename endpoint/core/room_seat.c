// SPDX-License-Identifier: BSD-3-Clause
// See room_seat.h. call_open.c has the states, and sends ENTER in the place of OPEN.
#include "endpoint/core/room_seat.h"

#include "endpoint/core/private.h"
#include "lib/crypto/epoch.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { LONGEST_MS = 2000 };

// Returns the first of the two nearest epochs.
static uint32_t first_epoch(const struct endpoint *e)
{
	return epoch_at(e->now.wall_s - e->config.epoch_seconds / 2, e->config.epoch_seconds);
}

void core_room_send(struct endpoint *e, struct call *call)
{
	uint8_t handle[NATIVE_ADDRESS_SIZE] = {0}, covered[ROOM_ENTER_FAR_SIZE];
	uint8_t message[NATIVE_MESSAGE_MAX], keys[ROOM_KEYS][NATIVE_KEY_SIZE],
		input[sizeof(NATIVE_SIGNATURE_CONTEXT) + NATIVE_MESSAGE_MAX];
	struct blinding_secret secrets[ROOM_KEYS];
	const struct lease *lease = core_lease_current(e);
	const bool again = call->state == CALL_OPEN;

	core_request_sent(e, &call->request, LONGEST_MS);
	if (lease == NULL && !again)
		return;
	if (call->setup != NULL) {
		memcpy(call->room.ephemeral, call->setup->ephemeral, NATIVE_KEY_SIZE);
		memcpy(call->room.relay, call->setup->relay_key, NATIVE_RELAY_ID_SIZE);
	}
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		epoch_secret_key(&secrets[i], keys[i], &call->room.secret, call->peer.namespace_id,
			call->peer.delivery_key, call->room.epoch + i);
	if (again && call->room.far)
		native_handle_write(handle, &call->handle);
	struct room_enter enter = {
		.transaction = call->request.transaction,
		.cookie = core_path_show(e),
		.open_id = call->open_id,
		.address = again ? handle : lease->address,
		.ephemeral = call->room.ephemeral,
		.key = {keys[0], keys[1]},
		.again = again,
		.relay = call->room.far ? call->room.relay : NULL,
	};
	const size_t size = room_enter_build(covered, sizeof(covered), &enter);
	if (call->room.far)
		room_enter_mask(covered, &enter, e->path.relay_key);
	for (unsigned i = 0; i < ROOM_KEYS; i++) {
		const size_t end = room_signature_end(size, i);
		const size_t input_size = native_signature_input(input, covered, end);
		blinding_sign(
			covered + native_signed(end), input, input_size, &secrets[i], keys[i]);
		enter.signature[i] = covered + native_signed(end);
	}
	sodium_memzero(secrets, sizeof(secrets));
	core_send(e, message, room_enter_build(message, sizeof(message), &enter));
}

void core_room_opened(struct endpoint *e, struct call *call, const struct native_opened *m)
{
	if (m->sealed_size != 1 || m->sealed[0] >= ROOM_MEMBERS) {
		core_count(e, ENDPOINT_COUNTER_ignored_malformed);
		return;
	}
	core_live_begin(e, call, m);
	core_call_wipe_setup(call);
	core_event(e,
		&(struct endpoint_event){
			.type = ENDPOINT_OPENED, .call = call->id, .data = m->sealed, .size = 1});
}

int room_seat_enter(struct endpoint *endpoint, const uint8_t seed[static ENDPOINT_KEY_SIZE],
	const uint8_t *relay_key, uint64_t *id, struct endpoint_time now)
{
	int result = -ENOTCONN;

	core_enter(endpoint, now);
	struct call *call = endpoint->registering ? core_call_make(endpoint, &result) : NULL;
	*id = call != NULL ? call->id : 0;
	if (call != NULL) {
		call->caller = call->bare = call->in_room = true;
		call->state = CALL_WAITING;
		call->rest_until = endpoint->now.monotonic_ms;
		call->give_up_at = call->rest_until + endpoint->config.open_timeout_ms;
		call->room.epoch = first_epoch(endpoint);
		core_random(endpoint, call->open_id, sizeof(call->open_id));
		blinding_secret_expand(&call->room.secret, seed);
		blinding_secret_public(call->peer.delivery_key, &call->room.secret);
		call->setup->far = relay_key != NULL;
		if (relay_key != NULL)
			memcpy(call->setup->relay_key, relay_key, NATIVE_KEY_SIZE);
		result = 0;
	}
	core_leave(endpoint);
	return result;
}

// If JOIN got lost in the trunk, the room's relay cannot answer. Another ENTER repeats it.
static bool lacks_join(const struct call *call)
{
	return call->room.far && call->room.report.present == 0 && call->next_measure == 1 &&
	       call->request.due == ENDPOINT_NEVER;
}

void room_seat_measure(struct endpoint *endpoint, uint64_t id, uint32_t want, unsigned layer,
	struct endpoint_time now)
{
	core_enter(endpoint, now);
	struct call *call = core_call_find(endpoint, id);
	if (call != NULL && call->state == CALL_OPEN) {
		call->room.want = want;
		call->room.layer = (uint8_t)layer;
		if (call->room.epoch != first_epoch(endpoint) || lacks_join(call)) {
			call->room.epoch = first_epoch(endpoint);
			core_request_begin(endpoint, &call->request);
		}
		endpoint->unmeasured = 0; // a relay with rooms knows MEASURE, so it gets no rest
		(void)endpoint_measure(endpoint, id, now);
	}
	core_leave(endpoint);
}

struct room_seat_report room_seat_report(struct endpoint *endpoint, uint64_t id)
{
	const struct call *call = core_call_find(endpoint, id);
	return call != NULL ? call->room.report : (struct room_seat_report){0};
}
