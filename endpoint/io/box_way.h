// SPDX-License-Identifier: BSD-3-Clause
// Sends boxes. A box is a single packet that is onion-routed through several relays. The protocol
// is in struct hidden_boxes (endpoint/mesh/box.h), which does no I/O. This module adds the UDP
// sockets and a timer.
//
// Usage, all on the event loop's thread:
// 1. Call box_way_open, and get the struct hidden_boxes from box_way_boxes.
// 2. Send with the hidden_boxes_* functions.
// 3. Call box_way_wake.
#pragma once

#include "endpoint/mesh/box.h"

struct box_way;
struct uv_loop_s;

// Opens the UDP sockets, and creates the struct hidden_boxes that uses them. Returns 0 or a
// negative errno. `calls` holds the caller's callbacks: fill in `context`, `event` and `write`.
// This module supplies the others.
[[nodiscard]] int box_way_open(struct box_way **out, struct uv_loop_s *loop,
	const struct hidden_boxes_config *config, const struct hidden_boxes_calls *calls);
struct hidden_boxes *box_way_boxes(const struct box_way *way);
// Runs the work that is due, and reschedules the timer. Call it after a hidden_boxes_* function
// that may create work, such as hidden_boxes_post.
void box_way_wake(struct box_way *way);
// Closes the sockets; the loop frees the memory later. NULL is fine. Do not call it from the
// `event` callback.
void box_way_close(struct box_way *way);
