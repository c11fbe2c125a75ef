// SPDX-License-Identifier: BSD-3-Clause
// The end of leases and handles that nobody has renewed, and of all when a drain's deadline comes:
// a bounded part per turn, by the time that has passed. Clients of handles are told (CLOSED), by
// workers in turn. See native_requests.h. Main lcore.

#include "dataplane/server/mesh/native_requests.h"

#include "dataplane/server/dataplane.h"
#include "dataplane/stage/far.h"
#include "dataplane/table/handles.h"
#include "dataplane/table/leases.h"
#include "dataplane/table/own_addresses.h"
#include "dataplane/table/rooms.h"
#include "dataplane/table/trunks.h"
#include "dataplane/worker/command.h"
#include "lib/wire/native.h"

#include <sodium.h>

#include <string.h>

enum {
	SWEEP_MS = 1000,      // of a whole table, if it is no larger than
	SWEEP_MOST = 1 << 20, // entries
	TURN_MOST = 4096,     // entries in one turn
	LANE_KEPT = 64,       // slots of a worker that are left to requests
};

// ---- telling ----

// A worker whose lane has room for both sides; NULL: later.
static struct worker *teller(struct dataplane *dataplane)
{
	for (unsigned i = 0; i < dataplane->worker_count; i++) {
		struct worker *worker =
			dataplane->workers[dataplane->native.teller++ % dataplane->worker_count];
		if (worker->machine->lane.free_count >= LANE_KEPT + 2)
			return worker;
	}
	return NULL;
}

static void tell_client(struct dataplane *dataplane, struct worker *worker,
	const struct handles_ended *ended, unsigned side)
{
	const struct node_addresses *addresses = &publish_current(dataplane)->addresses;
	const unsigned server = ended->end[side].server;
	uint8_t transaction[NATIVE_TRANSACTION_SIZE], proof[NATIVE_PROOF_SIZE];
	struct native_closed closed = {
		.transaction = transaction,
		.handle = {ended->handle.generation, ended->handle.index + side},
		.reason = ended->end[side].reason,
		.proof = proof,
	};
	randombytes_buf(transaction, sizeof(transaction));
	native_closed_proof(proof, ended->end[side].key, &closed);
	struct command *command = command_take(&worker->machine->lane);
	struct api_packet_send *send = (struct api_packet_send *)command->payload;
	*send = (struct api_packet_send){
		.source = {.address = addresses->listen[server & SERVER_INDEX_MASK],
			.port = own_server_port(addresses, server),
			.reserved = server_way(server)},
		.destination = {.address.family = ended->end[side].family,
			.port = ended->end[side].client_port},
		.worker = worker->id,
	};
	memcpy(send->destination.address.bytes, ended->end[side].client, 16);
	send->length = (uint16_t)native_closed_build(
		command->payload + sizeof(*send), COMMAND_PAYLOAD_MAX - sizeof(*send), &closed);
	command->kind = COMMAND_SEND;
	command->type = API_PACKET_SEND;
	command->id = 0;
	command->connection = 0;
	command->worker = worker->id;
	command->size = (uint32_t)sizeof(*send) + send->length;
	command_submit(&worker->machine->lane, command);
	doorbell_ring(&worker->machine->rest.bell);
}

bool native_tell_client(
	struct dataplane *dataplane, const struct handles_ended *ended, unsigned side)
{
	struct worker *worker = teller(dataplane);
	if (worker != NULL)
		tell_client(dataplane, worker, ended, side);
	return worker != NULL;
}

static void tell_far(struct dataplane *dataplane, const struct handles_ended *ended, unsigned side)
{
	static const uint8_t nothing[NATIVE_TRANSACTION_SIZE];
	struct api_trunk_place place;
	uint8_t message[FAR_MESSAGE_MAX];
	memcpy(&place, ended->end[side].client, sizeof(place));
	const size_t size = far_closed_build(message, &place, nothing, ended->end[side].reason);
	if (size != 0 && dataplane->trunk.table != NULL &&
		trunks_named(dataplane->trunk.table, place.slot, place.generation) != NULL)
		trunk_say(dataplane, place.slot, place.generation, NULL, message, size);
}

static void tell(
	struct dataplane *dataplane, struct worker *worker, const struct handles_ended *ended)
{
	for (unsigned side = 0; side < 2; side++)
		if (ended->end[side].family == NET_TRUNK)
			tell_far(dataplane, ended, side);
		else if (ended->end[side].family != NET_UNSPECIFIED)
			tell_client(dataplane, worker, ended, side);
}

// ---- ending ----

// What has come due in the time since the last turn, and what was left then.
static uint32_t owed(uint32_t before, uint32_t entries, uint64_t elapsed_ms)
{
	uint64_t rate = entries < SWEEP_MOST ? entries : SWEEP_MOST;
	uint64_t more = rate * (elapsed_ms < SWEEP_MS ? elapsed_ms : SWEEP_MS) / SWEEP_MS;
	uint64_t all = before + more + (elapsed_ms != 0);
	return all < entries ? (uint32_t)all : entries;
}

static unsigned expire_handles(struct dataplane *dataplane, uint64_t now)
{
	struct native *native = &dataplane->native;
	unsigned part = native->owed_pairs < TURN_MOST ? native->owed_pairs : TURN_MOST;
	unsigned left = part, ended = 0;
	struct handles_ended out;
	struct worker *worker = NULL;
	while (left > 0 && (worker = teller(dataplane)) != NULL &&
		handles_expire(dataplane->handles, now, &left, &out)) {
		tell(dataplane, worker, &out);
		native->counters[NATIVE_handles_expired] += 2;
		ended++;
	}
	explicit_bzero(&out, sizeof(out));
	native->owed_pairs -= part - left;
	// Without a worker to tell them there is nothing to do now; it rings.
	return ended + (worker != NULL && native->owed_pairs > 0);
}

static unsigned expire_leases(struct dataplane *dataplane, uint64_t now)
{
	struct native *native = &dataplane->native;
	unsigned part = native->owed_leases < TURN_MOST ? native->owed_leases : TURN_MOST;
	unsigned ended = leases_expire(dataplane->leases, now, part);
	native->counters[NATIVE_leases_expired] += ended;
	native->owed_leases -= part;
	return ended + (native->owed_leases > 0);
}

static unsigned expire(struct dataplane *dataplane)
{
	struct native *native = &dataplane->native;
	uint64_t now = dataplane_now_tsc(), now_ms = dataplane_now_ms();
	uint64_t elapsed = now_ms - native->scanned_ms;
	native->scanned_ms = now_ms;
	native->owed_pairs = owed(native->owed_pairs, dataplane->handles->count / 2, elapsed);
	native->owed_leases = owed(native->owed_leases, dataplane->leases->capacity, elapsed);
	// Of an empty table nothing is owed.
	if (handles_empty(dataplane->handles))
		native->owed_pairs = 0;
	if (leases_empty(dataplane->leases))
		native->owed_leases = 0;
	native->counters[NATIVE_rooms_ended] += rooms_sweep(dataplane->handles, now);
	native->counters[NATIVE_seats_freed] =
		native->counters[NATIVE_seats_taken] - rooms_seats(dataplane->handles);
	return expire_handles(dataplane, now) + expire_leases(dataplane, now);
}

// A piece of the calls through trunks that have ended. The far relays have nothing to hear.
static unsigned end_lost(struct dataplane *dataplane)
{
	unsigned budget = TURN_MOST, ended = 0;
	struct handles_ended out;
	struct worker *worker;
	if (dataplane->trunk.table == NULL)
		return 0;
	while ((worker = teller(dataplane)) != NULL &&
		handles_far_end_lost(dataplane->handles, dataplane_now_tsc(), &budget, &out)) {
		for (unsigned side = 0; side < 2; side++)
			if (out.end[side].family != NET_TRUNK &&
				out.end[side].family != NET_UNSPECIFIED)
				tell_client(dataplane, worker, &out, side);
		dataplane->native.counters[NATIVE_handles_trunk_ended] += 2;
		ended++;
	}
	explicit_bzero(&out, sizeof(out));
	return ended;
}

// A piece of the end of all.
static unsigned end_some(struct dataplane *dataplane)
{
	struct native *native = &dataplane->native;
	struct handles *handles = dataplane->handles;
	uint64_t *counters = native->counters, before = dataplane->leases->used;
	unsigned budget = TURN_MOST, ended = 0;
	struct handles_ended out;
	struct worker *worker;
	if (native->end_lease < dataplane->leases->capacity) {
		leases_end_some(dataplane->leases, &native->end_lease, TURN_MOST);
		ended++;
	}
	counters[NATIVE_leases_drained] += before - dataplane->leases->used;
	while (native->end_handle < handles->count / 2 && budget > 0 &&
		(worker = teller(dataplane)) != NULL) {
		ended++;
		if (!handles_end_next(
			    handles, &native->end_handle, dataplane_now_tsc(), &budget, &out))
			break;
		tell(dataplane, worker, &out);
		counters[NATIVE_handles_drained] += 2;
	}
	explicit_bzero(&out, sizeof(out));
	return ended;
}

unsigned native_expire(struct dataplane *dataplane)
{
	struct native *native = &dataplane->native;
	unsigned work = expire(dataplane) + end_lost(dataplane);
	if (dataplane->drain.ended)
		return work + end_some(dataplane);
	native->end_lease = native->end_handle = 0;
	return work;
}
