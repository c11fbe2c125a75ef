// SPDX-License-Identifier: BSD-3-Clause
// Executes the control plane's requests for the native protocol, such as API_LEASE_SET, and expires
// leases and handles. Main lcore.
#pragma once

#include "dataplane/api/counters.h"
#include "dataplane/api/messages.h"

#include <stdint.h>

struct command_request;
struct config;
struct dataplane;

const char *native_counter_name(enum native_counter counter);

// main: rw
struct native {
	uint64_t scanned_ms;              // dataplane_now_ms clock
	uint32_t owed_leases, owed_pairs; // entries that the expiry scan still has to check
	uint32_t teller;                  // worker that sends the next CLOSED
	// Positions of the scan that ends all leases and handles after the drain's deadline.
	uint32_t end_lease, end_handle;
	uint64_t counters[NATIVE_COUNTER_COUNT];
};

// Creates the tables and keys, before the workers run. Returns 0, -ENOMEM or -EIO. Call
// native_tables_close after a failure too.
[[nodiscard]] int native_tables_open(struct dataplane *dataplane, const struct config *config);
void native_tables_close(struct dataplane *dataplane);

// Executes API_LEASE_SET or API_LEASE_REMOVE. Returns 0, or a -errno that messages.h lists.
int native_lease(struct dataplane *dataplane, uint32_t type, const struct api_lease *lease);
// Executes API_HANDLES_INSTALL.
int native_install(struct dataplane *dataplane, const struct api_handles_install *install,
	struct api_handles_installed *out);
// Executes API_ROOM_SEAT.
int native_enter(struct dataplane *dataplane, const struct api_room_seat *seat,
	struct api_room_entered *out);
// Executes API_NATIVE_SETTINGS. Returns the same values as settings_set.
int native_settings_set(struct dataplane *dataplane, const struct api_native_settings *settings,
	const struct command_request *from);

// Scans some leases and handles, ends the expired ones, and sends CLOSED to the handles' clients.
// After the drain's deadline, all count as expired. Call it once per turn of the main loop. Returns
// the amount of work done; unless that is 0, more may be due at once.
unsigned native_expire(struct dataplane *dataplane);
// Has a worker send CLOSED to the client on `side` of a call. Returns false if all workers' queues
// are full.
struct handles_ended;
bool native_tell_client(
	struct dataplane *dataplane, const struct handles_ended *ended, unsigned side);
