// SPDX-License-Identifier: BSD-3-Clause
// Finds the row of a message, and checks the message against it. See dataplane_message.h.
#include "controlplane/link/dataplane_message.h"

#include <errno.h>
#include <string.h>

static bool fits(const struct dataplane_event *row, const uint8_t *message, uint32_t size)
{
	uint16_t length = 0;
	if (size < row->size)
		return false;
	if (row->has_packet)
		memcpy(&length, message + row->length_at, sizeof(length));
	return size == row->size + length;
}

int dataplane_event_deliver(const struct dataplane_event *table, void *self, uint32_t type,
	const void *message, uint32_t size)
{
	for (const struct dataplane_event *row = table; row && row->type; row++) {
		if (row->type != type)
			continue;
		if (!fits(row, message, size))
			return -EBADMSG;
		row->take(self, message, (const uint8_t *)message + row->size);
		return 0;
	}
	return -ENOENT;
}

const struct dataplane_layout *dataplane_layout_find(
	const struct dataplane_layout *table, uint32_t type)
{
	for (const struct dataplane_layout *row = table; row && row->type; row++)
		if (row->type == type)
			return row;
	return NULL;
}
