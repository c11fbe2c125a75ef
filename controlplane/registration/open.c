// SPDX-License-Identifier: BSD-3-Clause
// OPEN and ACCEPT: two registered clients become a pair of handles. Nothing is kept in between;
// what ACCEPT needs of OPEN comes back in the ticket. If one of both is registered at another
// relay, far.c has the rest.
#include "controlplane/registration/private.h"
#include "lib/crypto/epoch.h"

#include <assert.h>
#include <errno.h>
#include <sodium.h>
#include <stddef.h>
#include <string.h>

bool registration_path_key(const struct registration_core *core,
	uint8_t key[static NATIVE_PATH_KEY_SIZE], const uint8_t *ephemeral, const uint8_t *open_id,
	bool callee)
{
	uint8_t shared[crypto_scalarmult_BYTES];
	if (crypto_scalarmult(shared, core->key.secret, ephemeral) != 0)
		return false;
	native_path_key(key, shared, ephemeral, core->key.public_key, open_id, callee);
	sodium_memzero(shared, sizeof(shared));
	return true;
}

// What OPEN and ACCEPT have in common: the source is a device of the address, and the key is the
// address's. False: refused.
static bool is_here(struct registration_core *core, const struct registration_call *call,
	const uint8_t *address, const uint8_t *key)
{
	const struct registration_party *from = &call->request.from;
	const bool has_lease = (call->punt->flags & API_NATIVE_PUNT_HERE) != 0;
	// A guest may only call clients of this relay, so one end of each pair has paid here.
	if (!has_lease && call->request.type == NATIVE_OPEN && registration_is_guest(core, from)) {
		if (!registration_charge_guest(core, from))
			return false;
	} else if (!has_lease) {
		registration_refuse(core, from, NATIVE_REFUSED_NOT_REGISTERED, 0);
		return false;
	}
	if (!epoch_address_owned_by(address, key)) {
		registration_refuse(core, from, NATIVE_REFUSED_KEY, 0);
		return false;
	}
	return true;
}

// ---- OPEN ----

void registration_invite(struct registration_core *core, struct registration_request *request,
	const struct registration_invitation *invitation, const struct registration_ticket *ticket)
{
	// To somebody who must not learn the caller's transaction: it has one of its own.
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], sealed_ticket[NATIVE_TICKET_SIZE];
	const struct native_invite out = {.transaction = transaction,
		.open_id = invitation->open_id,
		.callee = invitation->callee,
		.ticket = sealed_ticket,
		.sealed = invitation->sealed,
		.sealed_size = invitation->sealed_size};
	struct {
		struct api_native_deliver head;
		uint8_t message[NATIVE_MESSAGE_MAX];
	} deliver = {.head = {.worker = invitation->worker}};
	static_assert(offsetof(__typeof__(deliver), message) == sizeof(deliver.head), "wire");
	registration_ticket_seal(
		sealed_ticket, ticket, core->ticket_key, invitation->open_id, invitation->callee);
	randombytes_buf(transaction, sizeof(transaction));
	memcpy(deliver.head.address, invitation->callee, NATIVE_ADDRESS_SIZE);
	size_t size = native_invite_build(deliver.message, sizeof(deliver.message), &out);
	deliver.head.length = (uint16_t)size;
	request->callee_returns =
		core->now_ms < core->return_ms &&
		lease_marks_is_lost(&core->marks, invitation->callee, NULL, core->now_ms);
	registration_start(core, request, API_NATIVE_DELIVER, &deliver,
		(uint32_t)(sizeof(deliver.head) + size));
	sodium_memzero(&deliver, sizeof(deliver));
}

// What an OPEN has to prove, and the caller's path key. False: refused.
static bool caller_is_proven(struct registration_core *core, const struct registration_call *call,
	const struct native_open *message, uint8_t key[static NATIVE_PATH_KEY_SIZE])
{
	const struct registration_party *from = &call->request.from;
	if (!registration_signed(call->message, call->punt->length, message->key)) {
		registration_refuse(core, from, NATIVE_REFUSED_SIGNATURE, 0);
		return false;
	}
	if (!registration_path_key(core, key, message->ephemeral, message->open_id, false)) {
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
		return false;
	}
	return true;
}

// Whether the caller may open anything now. False: refused.
static bool may_open(struct registration_core *core, const struct registration_call *call,
	const struct native_open *message)
{
	if (!is_here(core, call, message->caller, message->key))
		return false;
	if (core->draining)
		registration_refuse(core, &call->request.from, NATIVE_REFUSED_DRAINING, 0);
	return !core->draining;
}

static void open_here(struct registration_core *core, struct registration_call *call,
	const struct native_open *message)
{
	const struct registration_party *from = &call->request.from;
	const struct registration_invitation invitation = {.open_id = message->open_id,
		.callee = message->callee,
		.sealed = message->sealed,
		.sealed_size = message->sealed_size,
		.worker = call->punt->worker};
	struct registration_ticket ticket = {
		.caller = *from, .until_ms = core->now_ms + NATIVE_TICKET_S * 1000};
	if (registration_room(core, from) && caller_is_proven(core, call, message, ticket.path_key))
		registration_invite(core, &call->request, &invitation, &ticket);
	sodium_memzero(&ticket, sizeof(ticket));
}

void registration_open(struct registration_core *core, struct registration_call *call)
{
	struct native_open message;
	if (native_open_parse(call->message, call->punt->length, &message) != 0)
		registration_refuse(core, &call->request.from, NATIVE_REFUSED_MALFORMED, 0);
	else if (may_open(core, call, &message))
		open_here(core, call, &message);
}

void registration_open_at(struct registration_core *core, struct registration_call *call)
{
	const struct registration_party *from = &call->request.from;
	uint8_t key[NATIVE_PATH_KEY_SIZE];
	struct native_open_at message;
	struct api_trunk_name trunk;
	bool itself;
	if (native_open_at_parse(call->message, call->punt->length, &message) != 0) {
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	if (!may_open(core, call, &message.open))
		return;
	unsigned reason = registration_reaches(core, message.relay, &itself, &trunk);
	if (itself) {
		open_here(core, call, &message.open);
		return;
	}
	// Otherwise a client could choose the holder of its seat.
	if (registration_names_room(message.open.callee))
		reason = NATIVE_REFUSED_NO_ADDRESS;
	if (reason != 0) {
		registration_refuse(core, from, (enum native_reason)reason, 0);
		return;
	}
	// While the trunk is being made, the caller repeats itself.
	if (trunk.generation != 0 && caller_is_proven(core, call, &message.open, key))
		registration_far_open(core, from, &message, &trunk, key, false);
	sodium_memzero(key, sizeof(key));
}

// A caller whose INVITE went out hears of it by OPENED or REFUSED, once somebody has decided.
void registration_open_done(
	struct registration_core *core, const struct registration_request *request, int result)
{
	if (result == 0)
		registration_count(core, REGISTRATION_COUNTER_invited);
	else if (!registration_awaits_callee(request, result))
		registration_refuse_errno(core, &request->from, result);
}

// ---- ACCEPT ----

// The caller need not wait for another ACCEPT.
static void refuse_caller(struct registration_core *core,
	const struct registration_request *request, enum native_reason reason, uint32_t detail)
{
	if (registration_is_far(&request->caller))
		registration_far_answer(core, &request->caller, request, reason);
	else
		registration_refuse(core, &request->caller, reason, detail);
}

static void decline(struct registration_core *core, const struct registration_request *request)
{
	registration_count(core, REGISTRATION_COUNTER_declined);
	// To the callee it says that it was heard.
	registration_refuse(core, &request->from, NATIVE_REFUSED_DECLINED, 0);
	refuse_caller(core, request, NATIVE_REFUSED_DECLINED, 0);
}

static void install(struct registration_core *core, const struct registration_call *call)
{
	const struct registration_request *request = &call->request;
	const struct registration_party *ends[2] = {&request->caller, &request->from};
	struct api_handles_install pair = {.lifetime_ms = registration_handle_s(core) * 1000};
	memcpy(pair.open_id, request->open_id, NATIVE_OPEN_ID_SIZE);
	for (unsigned i = 0; i < 2; i++) {
		pair.end[i].client = ends[i]->client;
		pair.end[i].server = ends[i]->server;
		memcpy(pair.end[i].key, request->path_key[i], NATIVE_PATH_KEY_SIZE);
	}
	registration_start(core, request, API_HANDLES_INSTALL, &pair, sizeof(pair));
	sodium_memzero(&pair, sizeof(pair));
}

static void keep(struct registration_request *request, const struct native_accept *message,
	const struct registration_ticket *ticket)
{
	request->caller = ticket->caller;
	memcpy(request->reference, ticket->reference, sizeof(request->reference));
	memcpy(request->path_key[0], ticket->path_key, NATIVE_PATH_KEY_SIZE);
	memcpy(request->open_id, message->open_id, NATIVE_OPEN_ID_SIZE);
	request->sealed_size = message->sealed_size;
	if (message->sealed_size > 0)
		memcpy(request->sealed, message->sealed, message->sealed_size);
}

void registration_accept(struct registration_core *core, struct registration_call *call)
{
	struct registration_request *request = &call->request;
	const struct registration_party *from = &request->from;
	struct registration_ticket ticket;
	struct native_accept message;
	if (native_accept_parse(call->message, call->punt->length, &message) != 0) {
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
		return;
	}
	if (!is_here(core, call, message.callee, message.key))
		return;
	if (registration_ticket_open(&ticket, message.ticket, core->ticket_key, message.open_id,
		    message.callee, core->now_ms) != 0) {
		registration_refuse(core, from, NATIVE_REFUSED_TICKET, 0);
		return;
	}
	if (!registration_room(core, from))
		goto out;
	if (!registration_signed(call->message, call->punt->length, message.key)) {
		registration_refuse(core, from, NATIVE_REFUSED_SIGNATURE, 0);
		goto out;
	}
	keep(request, &message, &ticket);
	if (!message.accept) {
		decline(core, request);
		goto out;
	}
	if (!registration_path_key(
		    core, request->path_key[1], message.ephemeral, message.open_id, true)) {
		registration_refuse(core, from, NATIVE_REFUSED_MALFORMED, 0);
		goto out;
	}
	install(core, call);
out:
	sodium_memzero(&ticket, sizeof(ticket));
}

// What concerns the relay and not this ACCEPT: the caller need not wait for another one.
static bool concerns_caller(int result)
{
	return result == -ENOSPC || result == -ESHUTDOWN;
}

static void not_installed(
	struct registration_core *core, const struct registration_request *request, int result)
{
	uint32_t detail;
	unsigned reason = registration_reason_of(result, &detail);
	// The trunk has ended meanwhile: the next INVITE brings a ticket for another one.
	if (registration_is_far(&request->caller) && result == -ENOENT)
		reason = NATIVE_REFUSED_TICKET;
	if (reason == 0)
		return;
	registration_refuse(core, &request->from, (enum native_reason)reason, detail);
	if (concerns_caller(result))
		refuse_caller(core, request, (enum native_reason)reason, detail);
}

bool registration_accept_done(struct registration_core *core, struct registration_request *request,
	int result, const struct api_handles_installed *installed)
{
	if (result != 0) {
		not_installed(core, request, result);
		return false;
	}
	for (unsigned i = 0; i < 2; i++)
		request->ends[i] = (struct native_handle){
			.generation = installed->generation[i], .index = installed->index[i]};
	if (installed->again)
		registration_count(core, REGISTRATION_COUNTER_retransmissions);
	else
		registration_count(core, REGISTRATION_COUNTER_opened);
	if (registration_is_far(&request->caller)) {
		registration_far_answer(core, &request->caller, request, 0);
		registration_flight_await_join(&core->flight, request, &request->ends[0]);
		return true;
	}
	// The caller first: it has waited longer, and what it says may overtake.
	registration_reply_opened(core, &request->caller, request, &request->ends[0],
		request->path_key[0], request->sealed, request->sealed_size);
	registration_reply_opened(
		core, &request->from, request, &request->ends[1], request->path_key[1], NULL, 0);
	return false;
}
