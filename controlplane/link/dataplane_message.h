// SPDX-License-Identifier: BSD-3-Clause
// Dispatch tables for the messages that the control plane receives from the dataplane. Each control
// plane module has one table for the events that it handles, and one for the answers to its
// requests. A row gives a message's type and size. Each received message is checked against its
// row, so a module never reads a message of the wrong size. Only the event loop's thread uses the
// tables.
#pragma once

#include <stddef.h>
#include <stdint.h>

enum api_type : uint32_t;

// A table row that describes an event: a message that the dataplane sends without a request. A row
// of zeros ends a table.
struct dataplane_event {
	enum api_type type;
	uint32_t size; // size of the event's struct; 0 if the event has no payload
	bool has_packet;
	// If has_packet is set, a network packet follows the event's struct. That struct holds the
	// packet's length as a uint16_t, at this offset.
	uint32_t length_at;
	// Handles one event. `message` is the event's struct. If has_packet is set, `packet` is the
	// network packet that came with the event. Both are wiped after the call.
	void (*take)(void *self, const void *message, const uint8_t *packet);
};

// Makes a table row for an event whose payload is the struct `layout`. DATAPLANE_EMPTY_EVENT does
// the same for an event without a payload.
// clang-format off
#define DATAPLANE_EVENT(type, layout, take) {(type), sizeof(layout), false, 0, (take)}
#define DATAPLANE_EMPTY_EVENT(type, take) {(type), 0, false, 0, (take)}
// Makes the row for an event that carries a packet. The struct `layout` has a member `uint16_t
// length`, and a packet of that length follows the struct.
#define DATAPLANE_PACKET_EVENT(type, layout, take) \
	{(type), sizeof(layout), true, offsetof(layout, length), (take)}
// clang-format on

// A table row that describes the payload of the dataplane's answer to one request type. An empty
// answer needs no row. A row of zeros ends a table.
struct dataplane_layout {
	enum api_type type;
	uint32_t size; // bytes of the answer, or of each item if is_list is set
	bool is_list;
};

// Makes a table row for an answer that consists of one struct `layout`. DATAPLANE_LIST does the
// same for an array of such structs.
// clang-format off
#define DATAPLANE_ANSWER(type, layout) {(type), sizeof(layout), false}
#define DATAPLANE_LIST(type, layout) {(type), sizeof(layout), true}
// clang-format on

// Looks up the event type `type` in `table`, and calls that row's handler with `self` and
// `message`. `table` may be NULL. `message` must be aligned for any struct. Returns 0, -ENOENT if
// no row has this type, or -EBADMSG if `size` is wrong for this type.
int dataplane_event_deliver(const struct dataplane_event *table, void *self, uint32_t type,
	const void *message, uint32_t size);

// Returns the table's row for this message type, or NULL if it has none. table may be NULL.
const struct dataplane_layout *dataplane_layout_find(
	const struct dataplane_layout *table, uint32_t type);
