// SPDX-License-Identifier: BSD-3-Clause
// Provides UDP sockets and a timer for struct hidden_boxes (endpoint/mesh/box.h), which sends boxes
// but does no I/O itself. A box is a single packet that is onion-routed through several relays.
//
// After box_way_open, get the struct hidden_boxes from box_way_boxes. Send with the hidden_boxes_*
// functions, and then call box_way_wake. Call all functions on the loop's thread.
#pragma once

#include "endpoint/mesh/box.h"

struct box_way;
struct uv_loop_s;

// Opens the UDP sockets, and creates the struct hidden_boxes that uses them. In `calls`, set only
// `context`, `event` and `write`. Returns 0 or a negative errno.
int box_way_open(struct box_way **out, struct uv_loop_s *loop,
	const struct hidden_boxes_config *config, const struct hidden_boxes_calls *calls);
struct hidden_boxes *box_way_boxes(const struct box_way *way);
// Runs the work that is due, and reschedules the timer. Call it after a hidden_boxes_* function
// that may create work, such as hidden_boxes_post.
void box_way_wake(struct box_way *way);
// Closes the sockets; the loop frees the memory later. NULL is fine. Do not call it from the
// `event` callback.
void box_way_close(struct box_way *way);
