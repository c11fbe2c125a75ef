// SPDX-License-Identifier: BSD-3-Clause
// See health.h.
#include "controlplane/metrics/health.h"

#include <string.h>

static bool listens_to(const struct config *config, uint8_t family)
{
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (config->address.listen[i].family == family)
			return true;
	return false;
}

// The first of each name, at an address that this relay may reach. All relays may have the same
// list, so it leaves itself out.
static void add_relays(
	const struct config *config, const uint8_t *own_key, struct metrics_message *out)
{
	for (unsigned i = 0; i < config->relays.count && out->relay_count < METRICS_RELAYS_MAX;
		i++) {
		const struct config_relay *relay = &config->relays.list[i];
		bool taken = strcmp(relay->name, "self") == 0 ||
			     memcmp(relay->key, own_key, sizeof(relay->key)) == 0;
		for (unsigned k = 0; k < out->relay_count; k++)
			taken |= strcmp(out->relays[k].name, relay->name) == 0;
		for (unsigned a = 0; a < relay->address_count && !taken; a++) {
			if (!listens_to(config, relay->addresses[a].address.family))
				continue;
			struct metrics_relay *to = &out->relays[out->relay_count++];
			memcpy(to->name, relay->name, sizeof(to->name));
			to->at = relay->addresses[a];
			taken = true;
		}
	}
}

// Returns true if two TURN clients with relayed addresses of this family may reach each other.
static bool relays_to_itself(const struct config *config, unsigned family)
{
	for (unsigned i = 0; i < config->peers.deny_count; i++)
		for (unsigned a = 0; a < config_own_count(config); a++)
			if (config->address.listen[a].family == family &&
				config_relays_from(config, a) &&
				(net_range_contains(
					 &config->peers.deny[i], &config->address.listen[a]) ||
					(config->address.external_name[a][0] == 0 &&
						net_range_contains(&config->peers.deny[i],
							&config->address.external[a]))))
				return false;
	return config->turn.enabled;
}

static void plan_probe(const struct service_context *context, const struct service_health *health,
	struct metrics_message *out)
{
	const struct config *config = context->config;
	unsigned i = 0;
	// The probe expects its relayed addresses on the address that it calls.
	while (i < config_own_count(config) &&
		(health->unprobed[i] || !config_relays_from(config, i)))
		i++;
	if (i == config_own_count(config))
		return;
	out->self.address = config->address.listen[i];
	out->self.port = config->address.port;
	if (!relays_to_itself(config, out->self.address.family) || health->is_tight)
		return;
	static_assert(sizeof(out->user) >= sizeof(context->probe_user), "it has room");
	memcpy(out->user, context->probe_user, sizeof(context->probe_user));
	memcpy(out->password, context->probe_password, sizeof(context->probe_password));
}

static const char *find_reason(const struct config *config, const struct series_facts *facts,
	const struct service_health *health)
{
	const struct api_gauges *gauges = &facts->gauges;
	const char *const reasons[] = {
		series_trouble(facts), health->calls, health->full, health->others};
	for (size_t i = 0; i < sizeof(reasons) / sizeof(*reasons); i++)
		if (reasons[i])
			return reasons[i];
	if (!facts->status.registration.served || config_is_open_beside_turn(config))
		return "";
	if (gauges->leases >= gauges->leases_max)
		return "the relay is full: [registration] leases";
	return gauges->handles >= gauges->handles_max ? "the relay is full: [registration] handles"
						      : "";
}

static uint8_t state_of_calls(const struct config *config, const struct series_facts *facts,
	const struct service_health *health)
{
	if (!config->turn.enabled)
		return METRICS_OFF;
	if (facts->status.state == ADMIN_STATE_DRAINING)
		return METRICS_DRAINING;
	if (series_trouble(facts) || health->calls)
		return METRICS_FAILING;
	return health->full ? METRICS_FULL : METRICS_SERVING;
}

const char *health_unfit(const struct service_context *context, const struct series_facts *facts)
{
	struct service_health health = {0};
	context->ask_health(context->node, &health);
	if (series_trouble(facts))
		return series_trouble(facts);
	if (health.calls)
		return health.calls;
	if (context->config->address.home_count > 0 && !context->key)
		return "the relay's key cannot be used";
	return NULL;
}

void health_describe(const struct service_context *context, const struct series_facts *facts,
	struct metrics_message *out)
{
	const struct config *config = context->config;
	struct service_health health = {0};
	context->ask_health(context->node, &health);
	*out = (struct metrics_message){.version = METRICS_VERSION,
		.log = config->node.log,
		.serve = config->front.metrics};
	out->offer = (struct metrics_offer){
		.udp_port = config->address.port,
		.no_udp = !config->turn.udp,
		.calls = state_of_calls(config, facts, &health),
		.hairpin = relays_to_itself(config, config_default_family(config)),
		.front = config->front.enabled != 0,
		.no_services = !config->services.enabled,
		.site = config_own_count(config) < config->address.listen_count,
	};
	snprintf(out->trouble, sizeof(out->trouble), "%s", find_reason(config, facts, &health));
	add_relays(config, facts->status.registration.relay_key, out);
	// The probe's datagrams need the dataplane's path from the kernel.
	if ((config->front.metrics.port || out->offer.site) && facts->gauges.host_error == 0 &&
		facts->status.state == ADMIN_STATE_SERVING)
		plan_probe(context, &health, out);
}
