// SPDX-License-Identifier: BSD-3-Clause
// See far_probe.h.
#include "endpoint/core/far_probe.h"

#include <sodium.h>

void far_probe_ask(struct far_probe *probe, struct endpoint *core,
	const uint8_t relay_key[ENDPOINT_KEY_SIZE], struct endpoint_time now)
{
	struct endpoint_peer nobody;

	if (probe->call != 0)
		return;
	endpoint_self(core, &nobody);
	randombytes_buf(nobody.namespace_id, sizeof(nobody.namespace_id));
	(void)endpoint_open_at(core, &nobody, relay_key, NULL, 0, &probe->call, now);
}

void far_probe_event(struct far_probe *probe, const struct endpoint_event *event)
{
	if (event->type == ENDPOINT_ENDED && event->call == probe->call &&
		event->ended.why == ENDPOINT_END_NO_ADDRESS)
		probe->answered = true;
}

bool far_probe_is_silent(const struct far_probe *probe)
{
	return probe->call != 0 && !probe->answered;
}
