// SPDX-License-Identifier: BSD-3-Clause
// Runs the sender of boxes (endpoint/mesh/box.h) on its own UDP sockets. A box is a single message
// that is onion-routed through several relays. Call the functions on the loop's thread.
//
//     box_way_open -> events; hidden_boxes_* with box_way_boxes, and then box_way_wake
//     -> box_way_close
#pragma once

#include "endpoint/mesh/box.h"

struct box_way;
struct uv_loop_s;

// Opens the sockets and the sender of boxes. Uses only the members `context`, `event` and `write`
// of `calls`. Returns 0 or a negative errno.
int box_way_open(struct box_way **out, struct uv_loop_s *loop,
	const struct hidden_boxes_config *config, const struct hidden_boxes_calls *calls);
struct hidden_boxes *box_way_boxes(const struct box_way *way);
// Runs the sender's pending work. Call it after a hidden_boxes_* function has changed the sender.
void box_way_wake(struct box_way *way);
// Closes the sockets; the loop frees the memory later. NULL is fine. Do not call it from the
// `event` callback.
void box_way_close(struct box_way *way);
