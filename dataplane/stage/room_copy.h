// SPDX-License-Identifier: BSD-3-Clause
// Copies a member's data to other members of its room (table/rooms.h). Any worker.
#pragma once

#include "dataplane/stage/pass.h"

// line: of the packet's handle, which is bound to the packet's source.
static inline void pass_add_room(struct pass *pass, unsigned at, const struct handle_fields *line)
{
	memcpy(&pass->room_place[at], line->peer, sizeof(pass->room_place[at]));
	pass_list_add(&pass->room, at);
}

void stage_room_copy(struct pass *pass);
