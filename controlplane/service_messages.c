// SPDX-License-Identifier: BSD-3-Clause
// See service_messages.h.
#include "controlplane/service_messages.h"

#include <errno.h>

bool service_messages_deliver(const struct service_place *places, size_t count, uint32_t type,
	const void *message, uint32_t size)
{
	bool taken = false;
	for (size_t i = 0; i < count; i++) {
		int rc = dataplane_event_deliver(
			places[i].service->events, places[i].self, type, message, size);
		if (rc == -EBADMSG)
			return false;
		taken |= rc == 0;
	}
	return taken;
}

const struct dataplane_layout *service_messages_layout(
	const struct service_place *places, size_t count, uint32_t type)
{
	const struct dataplane_layout *layout = NULL;
	for (size_t i = 0; i < count && !layout; i++)
		layout = dataplane_layout_find(places[i].service->answers, type);
	return layout;
}
