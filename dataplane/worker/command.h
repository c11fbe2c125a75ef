// SPDX-License-Identifier: BSD-3-Clause
// Carries commands from the main lcore to one worker, and their results back. Each worker has a
// fixed set of slots, and two rings of slot pointers (struct command_lane). Main takes a slot,
// fills it and submits it. The worker executes the commands in order, and returns the slots in the
// same order. Main reads the result and releases the slot, which wipes it. Each ring can hold all
// slots, so it is never full.
//
// The API_* names are requests of the control plane (api/messages.h). A trunk is an encrypted link
// to another relay. relay-front is the daemon that serves TCP clients.
#pragma once

#include <stdint.h>

enum api_type : uint32_t;

struct api_snapshot_item;
struct peer_lists;
struct rte_ring;
struct trunks; // table/trunks.h
struct worker;
struct worker_front;    // worker/front.h
struct worker_settings; // stage/worker_settings.h

enum {
	COMMAND_SLOTS = 256, // slots of each worker; a power of two
	COMMAND_PAYLOAD_MAX = 2048,
	// The most TURN allocations that one COMMAND_SNAPSHOT lists. A list of 500,000 allocations
	// thus takes 2,500 commands.
	COMMAND_SNAPSHOT_ITEMS = 200,
};

enum command_kind : uint32_t {
	// Changes a TURN allocation, permission or channel (API_ALLOCATION_INSTALL to
	// API_CHANNEL_BIND).
	COMMAND_INSTALL = 1,
	COMMAND_SEND, // sends a datagram (API_PACKET_SEND)
	// Lists the worker's TURN allocations in the buffer command_lane.snapshot, starting at
	// command.position. The result is the number of allocations listed.
	COMMAND_SNAPSHOT,
	// Ends all TURN allocations of the worker, one batch at a time. The result is -EAGAIN if
	// more remain.
	COMMAND_END_ALL,
	COMMAND_SETTINGS, // switches to new settings; payload: struct command_settings
	// Sends a datagram to all connected devices of one user (API_NATIVE_DELIVER). The result is
	// the number of devices.
	COMMAND_DELIVER,
	// Updates the worker's copy of a trunk that main has changed. The payload is a struct
	// command_trunk, and `id` is the trunk's index in the table of trunks.
	COMMAND_TRUNK,
	COMMAND_TRUNK_SEND, // sends a message to another relay (API_TRUNK_SEND)
	// Tells the worker that relay-front number `id` has connected or disconnected. The payload
	// is a struct command_front. If the result is -EAGAIN, main submits the command again.
	COMMAND_FRONT,
	// Ends the TURN permissions and channels to peer addresses that are no longer allowed. The
	// payload is a struct command_revoke. The result is -EAGAIN if more remain to be checked.
	COMMAND_REVOKE,
	// Executes API_WATCH. The worker replaces the payload by a struct api_watch_reading.
	COMMAND_WATCH,
};

// Tells a worker to end its TURN permissions and channels to the peer addresses that `lists`
// forbids. If `lists` is NULL, the worker ends all its TURN allocations.
struct command_revoke {
	const struct peer_lists *lists;
};

struct command_settings {
	const struct worker_settings *settings;
};

// The payload of COMMAND_FRONT, which reports that a relay-front has connected or disconnected.
struct command_front {
	// The shared-memory rings to a newly connected relay-front, indexed by worker. NULL reports
	// a disconnect: the worker then ends the TURN allocations of that daemon's clients.
	struct worker_front *fronts;
};

// Tells a worker to copy main's last change of a trunk into its own state (trunks_adopt).
struct command_trunk {
	struct trunks *trunks;
	uint32_t slot;
};

struct command {
	enum command_kind kind;
	enum api_type type;  // which API request this command executes
	uint32_t id;         // id of the API request that this command executes
	uint32_t size;       // bytes of payload
	uint64_t connection; // serial number of the API connection that gets the answer; 0: none
	int32_t result;
	// For a command that scans the worker's TURN allocations in batches: where the next batch
	// starts.
	uint32_t position;
	uint16_t worker;
	_Alignas(8) uint8_t payload[COMMAND_PAYLOAD_MAX];
};

struct command_lane {
	struct rte_ring *to_worker; // main produces, worker consumes
	struct rte_ring *to_main;   // worker produces, main consumes
	struct command *slots;
	struct command *free[COMMAND_SLOTS]; // stack of unused slots; only main uses it
	unsigned free_count;                 // number of slots in `free`; only main uses it
	// The output buffer of COMMAND_SNAPSHOT: the worker fills it, and then main reads it. It is
	// reserved for one command from command_take_snapshot until command_release.
	struct api_snapshot_item *snapshot;
	bool snapshot_taken; // a command owns `snapshot`; only main uses this flag
};

// Allocates a worker's slots and rings. Returns 0 or -ENOMEM.
int command_lane_create(struct command_lane *queue);
void command_lane_free(struct command_lane *queue);

// Returns an empty slot, or NULL while all are in use. Main lcore.
struct command *command_take(struct command_lane *queue);
// Returns an empty slot for COMMAND_SNAPSHOT, which lists TURN allocations. Returns NULL while all
// slots are in use, or until main has released the previous COMMAND_SNAPSHOT.
struct command *command_take_snapshot(struct command_lane *queue);
void command_submit(struct command_lane *queue, struct command *command);
// Returns the next command that the worker has executed, or NULL. The main lcore then releases the
// command, or submits it again if its work is unfinished.
struct command *command_completed(struct command_lane *queue);
void command_release(struct command_lane *queue, struct command *command);
bool command_lane_idle(const struct command_lane *queue);

// Executes up to `budget` waiting commands, and returns how many. Only the worker calls it.
unsigned command_execute(
	struct worker *worker, struct command_lane *queue, uint64_t now, unsigned budget);
