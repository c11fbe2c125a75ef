// SPDX-License-Identifier: BSD-3-Clause
// Onion circuits on the main lcore: requests of the control plane
// (dataplane/api/circuit_messages.h), and the end of circuits, of which their neighbours on the
// path are told. Main lcore.
#pragma once

#include "dataplane/api/messages.h"

#include <stdbool.h>
#include <stdint.h>

struct api_frame;
struct command_request;
struct connection;
struct dataplane;

// main: rw
struct circuit_server {
	struct circuits *table; // NULL: never asked for
	uint64_t looked_ms;
	uint32_t position; // of a look at all that is not finished
};

// API_CIRCUIT_SETTINGS: as settings_set.
int circuit_settings(struct dataplane *dataplane, const struct api_circuit_settings *settings,
	const struct command_request *from);
// The others, answered on their connection. 0.
int request_circuit(struct connection *connection, const struct api_frame *frame);
// API_HANDLES_JOIN, if its handle is a circuit's.
int circuit_join(struct dataplane *dataplane, const struct api_handles_join *join);
// Once per turn of the loop. control: NULL: there is none.
// Returns true if the next turn should follow without a sleep.
bool circuit_tick(struct dataplane *dataplane, struct connection *control);
void circuit_server_close(struct dataplane *dataplane);
