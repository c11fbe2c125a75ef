// SPDX-License-Identifier: BSD-3-Clause
// What the files of the registration core share: the core itself, and the doors between dispatch,
// the messages and replies. Private to controlplane/registration and its tests.
#pragma once

#include "controlplane/registration/lease_marks.h"
#include "controlplane/registration/load_meter.h"
#include "controlplane/registration/reference.h"
#include "controlplane/registration/registration.h"
#include "controlplane/registration/registration_request.h"
#include "controlplane/registration/ticket.h"

#include <errno.h>

enum {
	// A lease that would end sooner, because its epoch does, is not made; in epochs of less
	// than 80 s an eighth of one.
	REGISTRATION_SHORTEST_S = 10,
	REGISTRATION_BUSY_MS = 1000, // what clients are told to wait
	REGISTRATION_FULL_MS = 10000,
	REGISTRATION_HANDLE_LEAST_S = 30,
	// A client notices a restart of the dataplane by its next keepalive. Callers wait so much
	// longer for it, and so long in all.
	REGISTRATION_RETURN_MARGIN_S = 10,
	REGISTRATION_RETURN_MOST_S = 60,
};

struct registration_core {
	const struct config *config;
	struct registration_output output;
	struct node_key key;
	bool has_key;
	uint8_t ticket_key[REGISTRATION_TICKET_KEY_SIZE];
	bool connected; // once; before that there is no key of tickets
	bool draining;
	bool standby; // another machine holds the home address
	struct registration_load load;
	struct registration_flight flight;
	struct lease_marks marks;
	uint64_t instance;       // of the dataplane
	uint64_t return_ms;      // until then, callers wait for clients whose leases are lost
	uint64_t now_ms, wall_s; // as of the last call that told them

	struct api_native_settings told; // the dataplane
	bool settings_due;               // it has to be told again
	bool settings_refused;           // it said no: again with the next tick
	uint32_t settings_id;            // of the request under way; 0: none

	unsigned strayed; // registrations of another time in a row, the last one at strayed_ms
	uint64_t strayed_ms;

	uint64_t counters[REGISTRATION_COUNTER_COUNT];
};

// A punted message being looked at.
struct registration_call {
	const struct api_native_punt *punt;
	const uint8_t *message;
	struct registration_request request;
};

static inline void registration_count(
	struct registration_core *core, enum registration_counter counter)
{
	core->counters[counter]++;
}

static inline bool registration_served(const struct registration_core *core)
{
	return core->has_key && core->config->registration.enabled;
}

// The messages. Each answers, or starts something whose outcome comes to its _done.
void registration_register(struct registration_core *core, struct registration_call *call);
void registration_register_done(
	struct registration_core *core, const struct registration_request *request, int result);
void registration_open(struct registration_core *core, struct registration_call *call);
void registration_open_at(struct registration_core *core, struct registration_call *call);
void registration_open_done(
	struct registration_core *core, const struct registration_request *request, int result);
void registration_accept(struct registration_core *core, struct registration_call *call);
// True: the request is held on, until the caller's relay has answered.
bool registration_accept_done(struct registration_core *core, struct registration_request *request,
	int result, const struct api_handles_installed *installed);

void registration_list(struct registration_core *core, struct registration_call *call);
void registration_enter(struct registration_core *core, struct registration_call *call);
// Tells if a CALL with this callee carries an ENTER.
bool registration_names_room(const uint8_t callee[static NATIVE_ADDRESS_SIZE]);
// Handles such a CALL. relay: the id of its sender.
void registration_enter_from(struct registration_core *core, struct registration_request *request,
	const uint8_t *relay, const struct trunk_call *call);
void registration_enter_done(struct registration_core *core, struct registration_request *request,
	int result, const void *payload, uint32_t size);

// Derives the path key of one side. False: its ephemeral key is a point of small order.
bool registration_path_key(const struct registration_core *core,
	uint8_t key[static NATIVE_PATH_KEY_SIZE], const uint8_t *ephemeral, const uint8_t *open_id,
	bool callee);

// What an invitation is made of, whoever asked for it.
struct registration_invitation {
	const uint8_t *open_id, *callee, *sealed;
	uint16_t sealed_size, worker;
};
// Sends INVITE to the callee's devices; request waits for how many there are.
void registration_invite(struct registration_core *core, struct registration_request *request,
	const struct registration_invitation *invitation, const struct registration_ticket *ticket);

// Returns true if an invitation has found no device, but one is about to register again. The
// caller then gets no answer, and repeats its request.
static inline bool registration_awaits_callee(
	const struct registration_request *request, int result)
{
	return result == -ENOENT && request->callee_returns;
}

// ---- far.c: calls to and from other relays ----

void registration_reach(struct registration_core *core, const struct registration_call *call);
// Why calls do not reach a relay; 0: they do, and *trunk is as output->reach tells. A relay reaches
// itself: its trunk is none.
unsigned registration_reaches(const struct registration_core *core, const uint8_t *relay,
	bool *itself, struct api_trunk_name *trunk);
// Passes an OPEN_AT on, whose caller is proven. enters: it wraps an ENTER.
void registration_far_open(struct registration_core *core, const struct registration_party *caller,
	const struct native_open_at *message, const struct api_trunk_name *trunk,
	const uint8_t path_key[static NATIVE_PATH_KEY_SIZE], bool enters);
static inline bool registration_is_far(const struct registration_party *party)
{
	return party->client.address.family == NET_TRUNK;
}
// Tells a relay what became of its CALL: 0, there is a pair (request->ends), or why not.
void registration_far_answer(struct registration_core *core, const struct registration_party *to,
	const struct registration_request *request, unsigned result);
void registration_far_call_done(
	struct registration_core *core, const struct registration_request *request, int result);
void registration_far_answer_done(struct registration_core *core,
	const struct registration_request *request, int result,
	const struct api_handles_installed *installed);
// The relays know each other's handles: the callee may speak.
void registration_far_joined(
	struct registration_core *core, const struct registration_request *request, int result);

// Whether the signature at the message's end is the key's.
bool registration_signed(
	const uint8_t *message, size_t size, const uint8_t key[static NATIVE_KEY_SIZE]);

// Whether there is room for one more request; else the client is told to come again.
bool registration_room(struct registration_core *core, const struct registration_party *to);
// Sends a request to the dataplane; held waits for its answer. When that is not possible now, held
// is released and false returned: the client will repeat itself.
bool registration_install(struct registration_core *core, struct registration_request *held,
	enum api_type type, const void *payload, uint32_t size);
// The same for a request that is not held yet.
bool registration_start(struct registration_core *core, const struct registration_request *request,
	enum api_type type, const void *payload, uint32_t size);

// ---- admission.c ----

// What a REGISTER of a device without a lease must bring, but for the token itself. True when it
// may go on; otherwise it has been refused.
bool registration_admit(struct registration_core *core, const struct registration_call *call,
	const struct native_register *message);
// Returns true if the client needs no token here, because its circuit's first relay has admitted
// it.
bool registration_is_guest(
	const struct registration_core *core, const struct registration_party *from);
// Charges a guest's call to its neighbouring relay. Returns false if it has refused the call.
bool registration_charge_guest(
	struct registration_core *core, const struct registration_party *from);
// Admits the circuit through which a client has got or moved a lease, if there is one.
void registration_admit_circuit(
	const struct registration_core *core, const struct registration_party *from);
// Whether a token has to be spent for it.
bool registration_wants_token(const struct registration_core *core,
	const struct registration_call *call, const struct native_register *message);
// Spends it, and makes the lease then; or refuses.
void registration_redeem(struct registration_core *core, struct registration_call *call,
	const struct native_register *message);
// The lease was not made: the token may be spent again.
void registration_give_back(
	struct registration_core *core, const struct registration_request *request);

// Sends the dataplane what workers tell clients, if that is other than it was told. Call with a
// fresh clock.
void registration_settings(struct registration_core *core);

// ---- native_reply.c ----

void registration_refuse(struct registration_core *core, const struct registration_party *to,
	enum native_reason reason, uint32_t detail);
void registration_reply_registered(
	struct registration_core *core, const struct registration_request *request);
// listed: without its transaction.
void registration_reply_listed(struct registration_core *core, const struct registration_party *to,
	const struct native_listed *listed);
void registration_reply_reached(struct registration_core *core, const struct registration_party *to,
	const uint8_t *relay, unsigned reason);
// To one end of the new pair; sealed: what the other end has for it.
void registration_reply_opened(struct registration_core *core, const struct registration_party *to,
	const struct registration_request *request, const struct native_handle *handle,
	const uint8_t path_key[static NATIVE_PATH_KEY_SIZE], const uint8_t *sealed,
	uint16_t sealed_size);
// How long a handle lives without keepalives.
uint32_t registration_handle_s(const struct registration_core *core);
// The reason that a client is told for what the dataplane said; 0: none.
unsigned registration_reason_of(int result, uint32_t *detail);
// REFUSED for what the dataplane said. Those that say nothing to a client are only counted.
void registration_refuse_errno(
	struct registration_core *core, const struct registration_party *to, int result);
