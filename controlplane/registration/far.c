// SPDX-License-Identifier: BSD-3-Clause
// Calls to and from other relays. Each relay makes a pair of handles, one end of which lies in the
// trunk between both:
//
//     caller  OPEN_AT -->  its relay  CALL -->    callee's relay  INVITE -->  callee
//                                                 its pair        <-- ACCEPT
//             <-- OPENED   its pair   <-- ANSWER
//                                     JOIN -->    handle told     OPENED -->
//
// Between OPEN_AT and ACCEPT neither keeps anything: the caller's relay finds what it needs in the
// reference that ANSWER brings back, and the callee's relay in the ticket. Any message may get lost
// or come twice: both clients repeat themselves, and the same open id has the same handles.
#include "controlplane/registration/private.h"

#include <errno.h>
#include <sodium.h>
#include <stddef.h>
#include <string.h>

unsigned registration_reaches(const struct registration_core *core, const uint8_t *relay,
	bool *itself, struct api_trunk_name *trunk)
{
	*trunk = (struct api_trunk_name){0};
	*itself = memcmp(core->key.public_key, relay, NATIVE_RELAY_ID_SIZE) == 0;
	if (*itself)
		return 0;
	if (core->output.reach == NULL || sodium_is_zero(relay, NATIVE_RELAY_ID_SIZE))
		return NATIVE_REFUSED_RELAY_UNKNOWN;
	return core->output.reach(core->output.context, relay, trunk);
}

// Whether any relay is reached.
static unsigned reaches_any(const struct registration_core *core, const uint8_t *zeros)
{
	struct api_trunk_name trunk;
	return core->output.reach ? core->output.reach(core->output.context, zeros, &trunk)
				  : NATIVE_REFUSED_RELAY_UNKNOWN;
}

void registration_reach(struct registration_core *core, const struct registration_call *call)
{
	struct native_reach message;
	struct api_trunk_name trunk;
	bool itself;
	unsigned reason;
	if (native_reach_parse(call->message, call->punt->length, &message) != 0) {
		registration_refuse(core, &call->request.from, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	reason = sodium_is_zero(message.relay, NATIVE_RELAY_ID_SIZE)
			 ? reaches_any(core, message.relay)
			 : registration_reaches(core, message.relay, &itself, &trunk);
	registration_reply_reached(core, &call->request.from, message.relay, reason);
}

// ---- out ----

struct envelope {
	struct api_trunk_send head;
	uint8_t message[NATIVE_MESSAGE_MAX];
};
static_assert(offsetof(struct envelope, message) == sizeof(struct api_trunk_send), "in one piece");

// What gets lost is repeated by a client, so nobody waits for the dataplane's word.
static void post(struct registration_core *core, const struct registration_party *to,
	struct envelope *envelope, size_t size)
{
	struct api_trunk_place place;
	memcpy(&place, to->client.address.bytes, sizeof(place));
	envelope->head = (struct api_trunk_send){
		.slot = place.slot, .generation = place.generation, .length = (uint16_t)size};
	core->output.install(core->output.context, API_TRUNK_SEND, envelope,
		(uint32_t)(sizeof(envelope->head) + size));
	sodium_memzero(envelope, sizeof(*envelope));
}

static struct registration_party party_of(
	const struct api_trunk_name *trunk, const uint8_t *transaction)
{
	const struct api_trunk_place place = {.slot = trunk->slot, .generation = trunk->generation};
	struct registration_party party = {.client.address.family = NET_TRUNK};
	memcpy(party.client.address.bytes, &place, sizeof(place));
	memcpy(party.transaction, transaction, sizeof(party.transaction));
	return party;
}

void registration_far_open(struct registration_core *core, const struct registration_party *caller,
	const struct native_open_at *message, const struct api_trunk_name *trunk,
	const uint8_t path_key[static NATIVE_PATH_KEY_SIZE], bool enters)
{
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], sealed[TRUNK_REFERENCE_SIZE];
	struct registration_reference reference = {.caller = *caller, .enters = enters};
	struct envelope out;
	memcpy(reference.path_key, path_key, sizeof(reference.path_key));
	int result = registration_reference_seal(sealed, &reference, core->config, core->ticket_key,
		message->open.open_id, message->relay, core->now_ms);
	sodium_memzero(&reference, sizeof(reference));
	if (result != 0) {
		registration_refuse(core, caller, NATIVE_REFUSED_RELAY_SILENT, 0);
		return;
	}
	randombytes_buf(transaction, sizeof(transaction));
	const struct registration_party to = party_of(trunk, transaction);
	const struct trunk_call call = {.transaction = transaction,
		.open_id = message->open.open_id,
		.callee = message->open.callee,
		.reference = sealed,
		.sealed_size = message->open.sealed_size,
		.sealed = message->open.sealed};
	registration_count(core, REGISTRATION_COUNTER_calls_to_relays);
	post(core, &to, &out, trunk_call_build(out.message, sizeof(out.message), &call));
}

void registration_far_answer(struct registration_core *core, const struct registration_party *to,
	const struct registration_request *request, unsigned result)
{
	struct envelope out;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	const struct trunk_answer answer = {.transaction = transaction,
		.open_id = request->open_id,
		.reference = request->reference,
		.result = (uint8_t)result,
		.handle = request->ends[0],
		.sealed_size = result == 0 ? request->sealed_size : 0,
		.sealed = request->sealed};
	post(core, to, &out, trunk_answer_build(out.message, sizeof(out.message), &answer));
}

// ---- CALL: a client of another relay wants one of ours ----

static void take_call(struct registration_core *core, const uint8_t *relay,
	const struct api_trunk_name *trunk, const struct trunk_call *message)
{
	const bool enters = registration_names_room(message->callee);
	struct registration_request request = {.type = enters ? NATIVE_ENTER : TRUNK_CALL,
		.core = core,
		.from = party_of(trunk, message->transaction)};
	struct registration_ticket ticket = {
		.caller = request.from, .until_ms = core->now_ms + NATIVE_TICKET_S * 1000};
	const struct registration_invitation invitation = {.open_id = message->open_id,
		.callee = message->callee,
		.sealed = message->sealed,
		.sealed_size = message->sealed_size};
	memcpy(request.open_id, message->open_id, sizeof(request.open_id));
	memcpy(request.reference, message->reference, sizeof(request.reference));
	memcpy(ticket.reference, message->reference, sizeof(ticket.reference));
	registration_count(core, REGISTRATION_COUNTER_calls_from_relays);
	if (!registration_served(core))
		registration_far_answer(core, &request.from, &request, NATIVE_REFUSED_NOT_SERVED);
	else if (core->draining && !enters) // a member may still renew its room's keys
		registration_far_answer(core, &request.from, &request, NATIVE_REFUSED_DRAINING);
	else if (registration_flight_duplicate(&core->flight, &request.from, request.type) != NULL)
		registration_count(core, REGISTRATION_COUNTER_retransmissions);
	else if (core->flight.unused_count == 0)
		registration_far_answer(core, &request.from, &request, NATIVE_REFUSED_BUSY);
	else if (enters)
		registration_enter_from(core, &request, relay, message);
	else
		registration_invite(core, &request, &invitation, &ticket);
	sodium_memzero(&ticket, sizeof(ticket));
	sodium_memzero(&request, sizeof(request));
}

void registration_far_call_done(
	struct registration_core *core, const struct registration_request *request, int result)
{
	uint32_t detail;
	unsigned reason = result == 0 ? 0 : registration_reason_of(result, &detail);
	if (result == 0)
		registration_count(core, REGISTRATION_COUNTER_invited);
	else if (reason != 0 && !registration_awaits_callee(request, result))
		registration_far_answer(core, &request->from, request, reason);
}

// ---- ANSWER: there is a pair at the callee's relay, or none ----

// What may end a call. Another relay's word makes nobody register anew or come again for long.
static bool refuses_call(unsigned reason)
{
	return reason == NATIVE_REFUSED_FULL || reason == NATIVE_REFUSED_BUSY ||
	       reason == NATIVE_REFUSED_DRAINING || reason == NATIVE_REFUSED_NO_ADDRESS ||
	       reason == NATIVE_REFUSED_DECLINED || reason == NATIVE_REFUSED_NOT_SERVED;
}

static bool refuses_seat(unsigned reason)
{
	return reason == NATIVE_REFUSED_OLD || reason == NATIVE_REFUSED_TAKEN ||
	       reason == NATIVE_REFUSED_ROOM_FULL || reason == NATIVE_REFUSED_NO_ROOMS ||
	       reason == NATIVE_REFUSED_SEATS;
}

static void install(struct registration_core *core, const struct registration_request *request)
{
	struct api_handles_install pair = {.lifetime_ms = registration_handle_s(core) * 1000};
	struct api_trunk_place place;
	memcpy(pair.open_id, request->open_id, sizeof(pair.open_id));
	pair.end[0].client = request->caller.client;
	pair.end[0].server = request->caller.server;
	memcpy(pair.end[0].key, request->path_key[0], sizeof(pair.end[0].key));
	pair.end[1].client = request->from.client;
	memcpy(&place, request->from.client.address.bytes, sizeof(place));
	native_handle_write(place.far_handle, &request->far);
	memcpy(pair.end[1].client.address.bytes, &place, sizeof(place));
	registration_start(core, request, API_HANDLES_INSTALL, &pair, sizeof(pair));
	sodium_memzero(&pair, sizeof(pair));
}

static void take_answer(struct registration_core *core, const uint8_t *relay,
	const struct api_trunk_name *trunk, const struct trunk_answer *message)
{
	struct registration_request request = {.type = TRUNK_ANSWER,
		.core = core,
		.from = party_of(trunk, message->transaction),
		.far = message->handle,
		.sealed_size = message->sealed_size};
	struct registration_reference reference;
	if (registration_reference_open(&reference, message->reference, core->config,
		    core->ticket_key, message->open_id, relay, core->now_ms) != 0) {
		registration_count(core, REGISTRATION_COUNTER_relay_references_refused);
		return;
	}
	request.caller = reference.caller;
	memcpy(request.path_key[0], reference.path_key, sizeof(reference.path_key));
	memcpy(request.open_id, message->open_id, sizeof(request.open_id));
	memcpy(request.sealed, message->sealed, message->sealed_size);
	if (registration_flight_duplicate(&core->flight, &request.from, TRUNK_ANSWER) != NULL)
		registration_count(core, REGISTRATION_COUNTER_retransmissions);
	else if (message->result == 0)
		install(core, &request); // without room the callee repeats itself
	else if (reference.enters && message->result == NATIVE_REFUSED_NO_ADDRESS) // an older relay
		registration_refuse(core, &request.caller, NATIVE_REFUSED_RELAY_UNKNOWN, 0);
	else if (refuses_call(message->result) ||
		 (reference.enters && refuses_seat(message->result)))
		registration_refuse(core, &request.caller, (enum native_reason)message->result,
			message->result == NATIVE_REFUSED_BUSY ? REGISTRATION_BUSY_MS : 0);
	else
		registration_count(core, REGISTRATION_COUNTER_malformed);
	sodium_memzero(&reference, sizeof(reference));
	sodium_memzero(&request, sizeof(request));
}

static void tell_join(struct registration_core *core, const struct registration_request *request,
	const struct native_handle *own)
{
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	struct envelope out;
	randombytes_buf(transaction, sizeof(transaction));
	const struct trunk_join join = {.transaction = transaction,
		.open_id = request->open_id,
		.receivers = request->far,
		.senders = *own};
	post(core, &request->from, &out, trunk_join_build(out.message, sizeof(out.message), &join));
}

void registration_far_answer_done(struct registration_core *core,
	const struct registration_request *request, int result,
	const struct api_handles_installed *installed)
{
	if (result != 0) {
		// TAKEN means that the caller has a pair, or has closed it.
		if (result == -ENOSPC || result == -ESHUTDOWN)
			registration_refuse_errno(core, &request->caller, result);
		return;
	}
	const struct native_handle ends[2] = {{installed->generation[0], installed->index[0]},
		{installed->generation[1], installed->index[1]}};
	registration_count(core, installed->again ? REGISTRATION_COUNTER_retransmissions
						  : REGISTRATION_COUNTER_opened);
	tell_join(core, request, &ends[1]);
	registration_reply_opened(core, &request->caller, request, &ends[0], request->path_key[0],
		request->sealed, request->sealed_size);
}

// ---- JOIN: the caller's relay has its pair, too ----

static void take_join(struct registration_core *core, const struct api_trunk_name *trunk,
	const struct trunk_join *message)
{
	struct registration_request *held =
		registration_flight_of_join(&core->flight, &message->receivers);
	struct api_handles_join join = {.slot = trunk->slot, .generation = trunk->generation};
	struct api_trunk_place place;
	native_handle_write(join.handle, &message->receivers);
	native_handle_write(join.far_handle, &message->senders);
	// The dataplane looks whether the pair lies in that trunk. It is told also if a control
	// plane before this one has begun: the callee will ask again.
	uint32_t id =
		core->output.install(core->output.context, API_HANDLES_JOIN, &join, sizeof(join));
	if (id == 0 || held == NULL || held->joining)
		return;
	memcpy(&place, held->caller.client.address.bytes, sizeof(place));
	if (place.slot != trunk->slot || place.generation != trunk->generation)
		return;
	held->joining = true;
	registration_flight_await(&core->flight, held, id);
}

void registration_far_joined(
	struct registration_core *core, const struct registration_request *request, int result)
{
	if (result == 0)
		registration_reply_opened(core, &request->from, request, &request->ends[1],
			request->path_key[1], NULL, 0);
}

// ---- in ----

void registration_core_relay(struct registration_core *core,
	const uint8_t relay[static NATIVE_RELAY_ID_SIZE], const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size, uint64_t now_ms, uint64_t wall_s)
{
	struct trunk_call call;
	struct trunk_answer answer;
	struct trunk_join join;
	core->now_ms = now_ms;
	core->wall_s = wall_s;
	if (!core->connected)
		return;
	if (trunk_call_parse(message, size, &call) == 0)
		take_call(core, relay, trunk, &call);
	else if (trunk_answer_parse(message, size, &answer) == 0)
		take_answer(core, relay, trunk, &answer);
	else if (trunk_join_parse(message, size, &join) == 0)
		take_join(core, trunk, &join);
	else
		registration_count(core, REGISTRATION_COUNTER_malformed);
}
