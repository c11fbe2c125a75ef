// SPDX-License-Identifier: BSD-3-Clause
// What relayctl tells of the letters and files that relay-services keeps. Nothing in it tells one
// client from another.
#pragma once

#include "services/api/messages.h"

struct admin_reply;
struct config;

enum { SERVICES_ROOM_SIZE = 32 };

// "5 KiB", "60 GiB": whole units, of which there are fewer than 10,240. Returns text.
const char *services_room_text(uint64_t bytes, char text[static SERVICES_ROOM_SIZE]);

// report: NULL if relay-services is switched off, version 0 if none has come. Each adds lines to
// the reply.
void services_tell_queue(const struct services_report *report, struct admin_reply *reply);
void services_tell_names(const struct services_report *report, const struct config *config,
	struct admin_reply *reply);
void services_tell_store(const struct services_report *report, const struct config *config,
	struct admin_reply *reply);
