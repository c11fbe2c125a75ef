// SPDX-License-Identifier: BSD-3-Clause
// One command for all workers (worker/command.h). Main lcore.
#pragma once

#include "dataplane/worker/command.h"

struct dataplane;

struct command_request {
	uint32_t type, id; // as of struct command
	uint64_t connection;
};
// Whether every command queue has a free slot.
bool command_all_free(const struct dataplane *dataplane);
// The same command for each worker. Every command queue must have a free slot.
void command_all_submit(struct dataplane *dataplane, enum command_kind kind,
	const struct command_request *request, const void *payload, uint32_t size);
