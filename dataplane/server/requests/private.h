// SPDX-License-Identifier: BSD-3-Clause
// What connection.c, request*.c and readings.c have for each other. Main lcore.
#pragma once

#include "dataplane/server/connection.h"

// Executes one request of checked framing. 0: done or under way; -EAGAIN: ask again later, nothing
// was done; other: close the connection.
int request_execute(struct connection *connection, const struct api_frame *frame);
// The same of those about the native protocol.
int request_native(struct connection *connection, const struct api_frame *frame);
// Whether the payload has the size of its type, counts inside it included. Asked before anything
// looks into it; false for unknown types.
bool request_size_is_right(const struct api_frame *frame);
// Whether the type is for the control role alone.
bool request_needs_control(uint32_t type);
void request_snapshot_continue(struct connection *connection);
// Appends list items as long as there is room; ends the stream when all are told.
void reading_continue(struct connection *connection);
void reading_gauges(struct connection *connection, uint32_t id);
void reading_open_files(struct connection *connection, uint32_t id);
