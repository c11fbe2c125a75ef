// SPDX-License-Identifier: BSD-3-Clause
// See forwarding.h.
#include "controlplane/site/forwarding.h"

#include "controlplane/admin/warnings.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/site/standing.h"

#include <string.h>

static_assert(CONFIG_MACHINES_MAX == API_SITE_MACHINES, "the message holds them all");

static bool contains(const struct config_machines *machines, const struct net_address *address)
{
	for (unsigned i = 0; i < machines->count; i++)
		if (net_address_equal(&machines->list[i], address))
			return true;
	return false;
}

// Returns the own address of the family that [address] machine names, or else the first one.
// Returns -1 if there is none.
static int source_of(const struct config *config, unsigned family)
{
	int first = -1;
	for (int i = 0; i < (int)config_own_count(config); i++) {
		if (config->address.listen[i].family != family ||
			config_is_for_programs(config, (unsigned)i))
			continue;
		if (contains(&config->address.machines, &config->address.listen[i]) ||
			contains(&config->address.machines, &config->address.external[i]))
			return i;
		first = first < 0 ? i : first;
	}
	return first;
}

// overflow: the machines that get new clients, or nullptr.
static struct api_site describe(const struct config *config, const struct config_machines *overflow)
{
	struct api_site site = {};
	for (unsigned i = 0; i < config->address.machines.count; i++) {
		const struct net_address *machine = &config->address.machines.list[i];
		const int source = source_of(config, machine->family);
		if (source < 0 || standing_is_own(config, machine))
			continue;
		site.source[machine->family == NET_IPV6] = (uint32_t)source;
		if (overflow != nullptr && contains(overflow, machine))
			site.overflow |= 1u << site.count;
		site.machines[site.count++] = *machine;
	}
	return site;
}

static void answered(void *context, const struct dataplane_answer *answer)
{
	struct forwarding *self = context;
	if (answer->result < 0)
		self->is_told = false;
}

void forwarding_update(struct forwarding *self, const struct service_context *context)
{
	const struct config *config = context->config;
	const bool redirects = config->turn.redirect & CONFIG_BY_UDP;
	const struct api_site site = describe(config, redirects ? nullptr : &context->overflow);
	if (!dataplane_link_up(context->link) ||
		(self->is_told && memcmp(&site, &self->told, sizeof(site)) == 0))
		return;
	self->told = site;
	self->is_told = dataplane_link_request(context->link, API_SITE_SET, &site, sizeof(site),
				answered, self) != 0;
}

void forwarding_warn(const struct config *config, struct warnings *warnings)
{
	if (config->turn.enabled && config->turn.udp && !(config->turn.redirect & CONFIG_BY_UDP) &&
		describe(config, nullptr).count == 0)
		status_warn(warnings,
			"calls by UDP end when the site's routes change, because no other machine "
			"is known: add the own addresses of all machines to [address] machine");
}
