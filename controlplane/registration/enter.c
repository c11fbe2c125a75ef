// SPDX-License-Identifier: BSD-3-Clause
// ENTER: a client that proves a room's keys gets a seat in it. Only the dataplane knows the rooms.
//
// An ENTER for another relay travels as a call (far.c), which the room's relay accepts itself. The
// CALL's sealed part is the masked ENTER. Its callee is room_mark and a pseudonym of the member's
// lease. An older relay answers that it has no such address.
#include "controlplane/registration/private.h"
#include "lib/crypto/derive.h"
#include "lib/wire/room.h"

#include <sodium.h>
#include <errno.h>
#include <string.h>

enum { MARK_SIZE = NATIVE_RELAY_ID_SIZE };
static const char room_mark[MARK_SIZE] = "Blindrelay room";

bool registration_names_room(const uint8_t callee[static NATIVE_ADDRESS_SIZE])
{
	return memcmp(callee, room_mark, MARK_SIZE) == 0;
}

static bool is_signed(const uint8_t *bytes, size_t size, const struct room_enter *message)
{
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		if (!registration_signed(bytes, room_signature_end(size, i), message->key[i]))
			return false;
	return true;
}

// holder: NULL for a guest. rooms_max: no room begins if so many are in use.
static void install(struct registration_core *core, struct registration_request *request,
	const struct room_enter *message, const uint8_t *holder, uint32_t rooms_max)
{
	struct api_room_seat seat = {.seats_max = core->config->registration.seats};
	seat.enter = (struct api_room_enter){
		.member = {.client = request->from.client, .server = request->from.server},
		.lifetime_ms = registration_handle_s(core) * 1000,
		.rooms_max = (uint16_t)rooms_max,
		.again = message->again,
	};
	memcpy(request->open_id, message->open_id, NATIVE_OPEN_ID_SIZE);
	memcpy(seat.enter.open_id, message->open_id, NATIVE_OPEN_ID_SIZE);
	memcpy(seat.enter.member.key, request->path_key[0], NATIVE_PATH_KEY_SIZE);
	for (unsigned i = 0; i < ROOM_KEYS; i++)
		memcpy(seat.enter.key[i], message->key[i], NATIVE_KEY_SIZE);
	// A guest can name any address, so its circuit holds the seat.
	if (holder != NULL)
		memcpy(seat.holder, holder, NATIVE_ADDRESS_SIZE);
	else
		memcpy(seat.holder, &request->from.client, sizeof(request->from.client));
	registration_start(core, request, API_ROOM_SEAT, &seat, sizeof(seat));
	sodium_memzero(&seat, sizeof(seat));
}

void registration_enter_from(struct registration_core *core, struct registration_request *request,
	const uint8_t *relay, const struct trunk_call *call)
{
	uint8_t holder[NATIVE_ADDRESS_SIZE];
	struct room_enter message;
	memcpy(holder, call->callee, sizeof(holder));
	memcpy(holder, relay, MARK_SIZE);
	// The member has signed the ids of both relays, so no third one can replay the message.
	if (room_enter_parse(call->sealed, call->sealed_size, &message) != 0 ||
		message.relay == NULL ||
		memcmp(message.relay, core->key.public_key, NATIVE_RELAY_ID_SIZE) != 0 ||
		memcmp(message.address, relay, NATIVE_RELAY_ID_SIZE) != 0 ||
		!is_signed(call->sealed, call->sealed_size, &message))
		registration_count(core, REGISTRATION_COUNTER_malformed);
	else // this member has not paid here, so half of the rooms stay for those who have
		install(core, request, &message, holder,
			(core->config->registration.rooms + 1) / 2);
}

// Checks the signatures over these bytes, and derives the path key. False: refused.
static bool is_proven(struct registration_core *core, struct registration_request *request,
	const uint8_t *bytes, size_t size, const struct room_enter *message)
{
	if (!is_signed(bytes, size, message))
		registration_refuse(core, &request->from, NATIVE_REFUSED_SIGNATURE, 0);
	else if (!registration_path_key(
			 core, request->path_key[0], message->ephemeral, message->open_id, false))
		registration_refuse(core, &request->from, NATIVE_REFUSED_MALFORMED, 0);
	else
		return true;
	return false;
}

// Returns why an ENTER is not passed on, or 0 and the trunk.
static unsigned find_trunk(const struct registration_core *core,
	const struct registration_call *call, const struct room_enter *message,
	struct api_trunk_name *trunk)
{
	bool itself;
	if (!(call->punt->flags & API_NATIVE_PUNT_HERE))
		return message->again ? NATIVE_REFUSED_OLD : NATIVE_REFUSED_NOT_REGISTERED;
	if (core->draining && !message->again)
		return NATIVE_REFUSED_DRAINING;
	const unsigned reason = registration_reaches(core, message->relay, &itself, trunk);
	return itself ? NATIVE_REFUSED_MALFORMED : reason;
}

static void pass_on(struct registration_core *core, struct registration_call *call,
	const struct room_enter *message)
{
	struct registration_request *request = &call->request;
	uint8_t masked[ROOM_ENTER_FAR_SIZE], callee[NATIVE_ADDRESS_SIZE];
	struct api_trunk_name trunk;
	const unsigned reason = find_trunk(core, call, message, &trunk);
	if (reason != 0) {
		registration_refuse(core, &request->from, (enum native_reason)reason, 0);
		return;
	}
	room_enter_mask(masked, message, core->key.public_key);
	memcpy(callee, room_mark, MARK_SIZE);
	DERIVE(callee + MARK_SIZE, sizeof(callee) - MARK_SIZE, "Blindrelay 2027-01 seat holder",
		{core->ticket_key, sizeof(core->ticket_key)},
		{message->relay, NATIVE_RELAY_ID_SIZE}, {message->address, NATIVE_ADDRESS_SIZE});
	const struct native_open_at wrapped = {.relay = message->relay,
		.open = {.open_id = message->open_id,
			.callee = callee,
			.sealed = masked,
			.sealed_size = sizeof(masked)}};
	// While the trunk is being made, the member repeats itself.
	if (trunk.generation != 0 && is_proven(core, request, masked, sizeof(masked), message))
		registration_far_open(
			core, &request->from, &wrapped, &trunk, request->path_key[0], true);
	sodium_memzero(masked, sizeof(masked));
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
	if (message.relay != NULL) {
		pass_on(core, call, &message);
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
	// A guest begins no room, because it has not paid here.
	if (is_proven(core, &call->request, call->message, call->punt->length, &message))
		install(core, &call->request, &message, has_lease ? message.address : NULL,
			has_lease ? core->config->registration.rooms : 0);
}

static void refuse(
	struct registration_core *core, const struct registration_request *request, int result)
{
	uint32_t detail;
	const unsigned reason = registration_reason_of(result, &detail);
	if (result == -EDQUOT && request->guest)
		registration_refuse(core, &request->from, NATIVE_REFUSED_TOKEN_WANTED, 0);
	else if (!registration_is_far(&request->from))
		registration_refuse_errno(core, &request->from, result);
	else if (reason != 0)
		registration_far_answer(core, &request->from, request, reason);
}

void registration_enter_done(struct registration_core *core, struct registration_request *request,
	int result, const void *payload, uint32_t size)
{
	struct api_room_entered entered;
	if (result != 0 || size != sizeof(entered)) {
		refuse(core, request, result);
		return;
	}
	memcpy(&entered, payload, size);
	if (!entered.again)
		registration_count(core, REGISTRATION_COUNTER_entered);
	request->ends[0] = (struct native_handle){entered.generation, entered.index};
	request->sealed[0] = entered.seat;
	request->sealed_size = sizeof(entered.seat);
	if (registration_is_far(&request->from))
		registration_far_answer(core, &request->from, request, 0);
	else
		registration_reply_opened(core, &request->from, request, &request->ends[0],
			request->path_key[0], request->sealed, request->sealed_size);
}
