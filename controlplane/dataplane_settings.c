// SPDX-License-Identifier: BSD-3-Clause
// See dataplane_settings.h.
#include "controlplane/dataplane_settings.h"

#include <assert.h>
#include <string.h>

static struct api_settings settings_of(const struct config *config)
{
	return (struct api_settings){
		.relay_first = config->address.relay_first,
		.relay_last = config->address.relay_last,
		.channel_last = config->turn.channel_last,
		.idle = (uint16_t)config->dataplane.idle,
	};
}

bool dataplane_settings_send_external(struct dataplane_link *link, const struct config *config)
{
	static_assert((int)CONFIG_LISTEN_MAX == (int)API_EXTERNAL_MAX, "each has room");
	struct api_external external[API_EXTERNAL_MAX] = {0};
	unsigned count = 0;
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config->address.external[i].family != NET_UNSPECIFIED)
			external[count++] = (struct api_external){
				config->address.listen[i], config->address.external[i]};
	return dataplane_link_request(
		       link, API_EXTERNAL_SET, external, sizeof(external), NULL, NULL) != 0;
}

static struct api_stun stun_of(const struct config *config)
{
	return (struct api_stun){.off_by_udp = !config->turn.stun || !config->turn.udp,
		.off_by_front = !config->turn.stun};
}

bool dataplane_settings_send_others(struct dataplane_link *link, const struct config *config)
{
	const struct api_stun stun = stun_of(config);
	return dataplane_settings_send_external(link, config) &&
	       dataplane_link_request(link, API_STUN_SET, &stun, sizeof(stun), NULL, NULL);
}

bool dataplane_settings_send(struct dataplane_link *link, const struct config *config,
	dataplane_callback answered, void *context)
{
	const struct api_settings settings = settings_of(config);
	return dataplane_settings_send_others(link, config) &&
	       dataplane_link_request(
		       link, API_SETTINGS, &settings, sizeof(settings), answered, context);
}

bool dataplane_settings_equal(const struct config *a, const struct config *b)
{
	const struct api_settings of_a = settings_of(a), of_b = settings_of(b);
	return memcmp(&of_a, &of_b, sizeof(of_a)) == 0 && a->turn.udp == b->turn.udp &&
	       a->turn.stun == b->turn.stun &&
	       memcmp(a->address.external, b->address.external, sizeof(a->address.external)) == 0;
}
