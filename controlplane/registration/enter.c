// SPDX-License-Identifier: BSD-3-Clause
// ENTER: a client that proves a room's keys gets a seat in it. Only the dataplane knows the rooms.
#include "controlplane/registration/private.h"
#include "lib/wire/room.h"

#include <sodium.h>
#include <errno.h>
#include <string.h>

static bool is_signed(const struct registration_call *call, const struct room_enter *message)
{
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		if (!registration_signed(call->message, room_signature_end(call->punt->length, i),
			    message->key[i]))
			return false;
	return true;
}

static void install(struct registration_core *core, struct registration_request *request,
	const struct room_enter *message, bool has_lease)
{
	struct api_room_seat seat = {.seats_max = core->config->registration.seats};
	seat.enter = (struct api_room_enter){
		.member = {.client = request->from.client, .server = request->from.server},
		.lifetime_ms = registration_handle_s(core) * 1000,
		// A guest begins no room, so the first member has paid here.
		.rooms_max = has_lease ? (uint16_t)core->config->registration.rooms : 0,
		.again = message->again,
	};
	memcpy(request->open_id, message->open_id, NATIVE_OPEN_ID_SIZE);
	memcpy(seat.enter.open_id, message->open_id, NATIVE_OPEN_ID_SIZE);
	memcpy(seat.enter.member.key, request->path_key[0], NATIVE_PATH_KEY_SIZE);
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		memcpy(seat.enter.key[i], message->key[i], NATIVE_KEY_SIZE);
	// A guest can name any address, so its circuit holds the seat.
	if (has_lease)
		memcpy(seat.holder, message->address, NATIVE_ADDRESS_SIZE);
	else
		memcpy(seat.holder, &request->from.client, sizeof(request->from.client));
	if (core->limits_seats)
		registration_start(core, request, API_ROOM_SEAT, &seat, sizeof(seat));
	else
		registration_start(core, request, API_ROOM_ENTER, &seat.enter, sizeof(seat.enter));
	sodium_memzero(&seat, sizeof(seat));
}

void registration_enter(struct registration_core *core, struct registration_call *call)
{
	const struct registration_party *from = &call->request.from;
	const bool has_lease = (call->punt->flags & API_NATIVE_PUNT_HERE) != 0;
	struct room_enter message;
	if (room_enter_parse(call->message, call->punt->length, &message) != 0) {
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	// A member keeps its room findable also when it gets no new lease, as during a drain.
	call->request.guest = !has_lease && !message.again;
	if (call->request.guest && !registration_is_guest(core, from)) {
		registration_refuse(core, from, NATIVE_REFUSED_NOT_REGISTERED, 0);
		return;
	}
	if ((call->request.guest && !registration_charge_guest(core, from)) ||
		!registration_room(core, from))
		return;
	if (!is_signed(call, &message))
		registration_refuse(core, from, NATIVE_REFUSED_SIGNATURE, 0);
	else if (!registration_path_key(core, call->request.path_key[0], message.ephemeral,
			 message.open_id, false))
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
	else
		install(core, &call->request, &message, has_lease);
}

void registration_enter_done(struct registration_core *core,
	const struct registration_request *request, int result, const void *payload, uint32_t size)
{
	struct api_room_entered entered;
	if (result == -EDQUOT && request->guest) {
		registration_refuse(core, &request->from, NATIVE_REFUSED_TOKEN_WANTED, 0);
		return;
	}
	if (result != 0 || size != sizeof(entered)) {
		registration_refuse_errno(core, &request->from, result);
		return;
	}
	memcpy(&entered, payload, size);
	if (!entered.again)
		registration_count(core, REGISTRATION_COUNTER_entered);
	registration_reply_opened(core, &request->from, request,
		&(struct native_handle){entered.generation, entered.index}, request->path_key[0],
		&entered.seat, sizeof(entered.seat));
}
