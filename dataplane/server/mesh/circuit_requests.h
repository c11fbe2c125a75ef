// SPDX-License-Identifier: BSD-3-Clause
// Executes the control plane's requests for onion circuits (dataplane/api/circuit_messages.h). Ends
// circuits, and notifies their neighbours on the path. Main lcore.
#pragma once

#include "dataplane/api/messages.h"

#include <stdint.h>

struct api_frame;
struct command_request;
struct connection;
struct dataplane;

// main: rw
struct circuit_server {
	struct circuits *table; // NULL until circuits are first enabled
	uint64_t looked_ms;
	uint32_t position; // where the running scan of the table continues
};

// Executes API_CIRCUIT_SETTINGS. Returns the same values as settings_set.
int circuit_settings(struct dataplane *dataplane, const struct api_circuit_settings *settings,
	const struct command_request *from);
// Executes any other circuit request, and answers on its connection. Returns 0.
int request_circuit(struct connection *connection, const struct api_frame *frame);
// Executes an API_HANDLES_JOIN whose handle belongs to a circuit.
int circuit_join(struct dataplane *dataplane, const struct api_handles_join *join);
// Runs the periodic scan of circuits. Call it once per turn of the main loop. control may be NULL.
// Returns true if the next turn should follow without a sleep.
bool circuit_tick(struct dataplane *dataplane, struct connection *control);
void circuit_server_close(struct dataplane *dataplane);
