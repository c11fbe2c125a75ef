// SPDX-License-Identifier: BSD-3-Clause
// See standing.h.
#include "controlplane/site/standing.h"

#include "controlplane/identity/node_key.h"
#include "controlplane/machine/entrance.h"
#include "lib/wire/services_credit.h"

#include <sodium.h>

#include <time.h>

enum { CREDIT_S = 600, CREDIT_KIB = 2 * CREDIT_S };

static_assert((int)CONFIG_MACHINES_MAX == (int)SITE_MACHINES_MAX, "a plan holds them all");

bool standing_is_own(const struct config *config, const struct net_address *address)
{
	for (unsigned i = 0; i < config->address.listen_count; i++)
		if (net_address_equal(&config->address.listen[i], address) ||
			net_address_equal(&config->address.external[i], address))
			return true;
	return false;
}

static void plan_front(
	const struct config *config, const struct service_health *health, struct site_plan *out)
{
	const struct config_machines *machines = &config->address.machines;
	unsigned own = 0;
	while (own < config_own_count(config) && health->unprobed[own])
		own++;
	if (own == config_own_count(config) || health->front_port == 0)
		return;
	out->tls.address = config->address.listen[own];
	out->tls.port = health->front_port;
	for (unsigned i = 0; i < config->front.proxy_count; i++)
		out->tls_proxied |=
			net_prefix_contains(&config->front.proxies[i], &out->tls.address);
	for (unsigned i = 0; i < machines->count; i++)
		if (!standing_is_own(config, &machines->list[i]))
			out->machines[out->machine_count++] = machines->list[i];
}

// Gives the probe a small credit, so that it needs neither puzzle nor token.
static void plan_letter(const struct service_context *context, struct site_plan *out)
{
	static const uint8_t purpose[] = "queue of the probe";
	const uint32_t expiry = (uint32_t)(time(NULL) / CREDIT_S + 2) * CREDIT_S;
	const uint32_t id[SERVICES_CREDIT_ID_SIZE / 4] = {expiry};
	out->letters = out->tls.port ? out->tls : context->config->services.listen;
	out->letters_proxied = out->tls_proxied;
	out->has_pool = context->config->store.rados.pool[0] != 0;
	memcpy(out->relay_key, context->key->public_key, sizeof(out->relay_key));
	services_credit_make(out->credit, context->services_secret, SERVICES_HASH_CREDIT,
		(const uint8_t *)id, expiry, CREDIT_KIB);
	crypto_generichash(out->queue_seed, sizeof(out->queue_seed), purpose, sizeof(purpose),
		context->services_secret, SERVICES_KEY_SIZE);
}

void standing_plan(const struct service_context *context, const struct service_health *health,
	unsigned faults, struct site_plan *out)
{
	*out = (struct site_plan){.version = SITE_PROBE_VERSION};
	out->own = (struct site_standing){.is_known = 1,
		.faults = (uint8_t)faults,
		.has_room = !context->unfit && !health->full && !health->is_crowded &&
			    !(health->broken & 1u << SITE_TURN)};
	plan_front(context->config, health, out);
	if (context->config->services.enabled && context->services_secret)
		plan_letter(context, out);
	if (out->has_pool && health->doubts_pool)
		out->has_pool = SITE_POOL_DOUBTED;
}

unsigned standing_faults(const struct service_health *health)
{
	return (unsigned)__builtin_popcount(health->broken);
}

unsigned standing_rank(unsigned faults, const struct site_findings *findings)
{
	bool knows_any = false, knows_better = false;
	for (unsigned i = 0; i < findings->machine_count; i++) {
		const struct site_standing *other = &findings->machines[i].standing;
		knows_any |= other->is_known;
		knows_better |= other->is_known && other->faults < faults;
	}
	if (knows_any && !knows_better)
		return 0;
	return faults < ENTRANCE_RANKS ? faults : ENTRANCE_RANKS - 1;
}

void standing_overflow(const struct site_findings *findings, struct config_machines *out)
{
	out->count = 0;
	for (unsigned faults = 0; faults < SITE_UNUSABLE && out->count == 0; faults++)
		for (unsigned i = 0; i < findings->machine_count; i++) {
			const struct site_machine *other = &findings->machines[i];
			if (other->standing.has_room && other->standing.faults == faults)
				out->list[out->count++] = other->address;
		}
}
