// SPDX-License-Identifier: BSD-3-Clause
// See secret_uses.h.
#include "controlplane/turn/secret_uses.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

constexpr size_t SECRETS_MAX = CONFIG_SECRETS_MAX + CONFIG_TENANTS_MAX * CONFIG_TENANT_SECRETS_MAX;
constexpr uint64_t HOUR_S = 3600;

struct secret_uses {
	const struct config *config;
	uint8_t tag_key[crypto_shorthash_KEYBYTES];
	struct secret_use list[SECRETS_MAX];    // by place_of
	struct secret_use earlier[SECRETS_MAX]; // during a change; sorted by tag
	size_t count, earlier_count;            // with unused places between
};

static size_t place_of(
	const struct secret_uses *uses, const struct config_tenant *tenant, unsigned secret)
{
	if (!tenant)
		return secret;
	return CONFIG_SECRETS_MAX +
	       (size_t)(tenant - uses->config->turn.tenants) * CONFIG_TENANT_SECRETS_MAX + secret;
}

static int compare_tags(const void *a, const void *b)
{
	const struct secret_use *left = a, *right = b;
	return (left->tag > right->tag) - (left->tag < right->tag);
}

static void add_secret(struct secret_uses *uses, size_t place, const char *secret, uint64_t wall_s)
{
	struct secret_use use = {.loaded_s = wall_s};

	crypto_shorthash(
		(uint8_t *)&use.tag, (const uint8_t *)secret, strlen(secret), uses->tag_key);
	const struct secret_use *known =
		bsearch(&use, uses->earlier, uses->earlier_count, sizeof(use), compare_tags);
	uses->list[place] = known ? *known : use;
	uses->count = place + 1;
}

void secret_uses_reconfigure(struct secret_uses *uses, uint64_t wall_s)
{
	const struct config *config = uses->config;
	const size_t size = uses->count * sizeof(*uses->list);

	memcpy(uses->earlier, uses->list, size);
	memset(uses->list, 0, size);
	uses->earlier_count = uses->count;
	uses->count = 0;
	qsort(uses->earlier, uses->earlier_count, sizeof(*uses->earlier), compare_tags);
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		add_secret(uses, place_of(uses, nullptr, i), config->turn.secrets[i], wall_s);
	for (unsigned t = 0; t < config->turn.tenant_count; t++) {
		const struct config_tenant *tenant = &config->turn.tenants[t];
		for (unsigned i = 0; i < tenant->secret_count; i++)
			add_secret(uses, place_of(uses, tenant, i), tenant->secrets[i], wall_s);
	}
	memset(uses->earlier, 0, size);
}

struct secret_uses *secret_uses_create(const struct config *config, uint64_t wall_s)
{
	struct secret_uses *uses = calloc(1, sizeof(*uses));
	if (!uses)
		return nullptr;
	uses->config = config;
	crypto_shorthash_keygen(uses->tag_key);
	secret_uses_reconfigure(uses, wall_s);
	return uses;
}

void secret_uses_note(struct secret_uses *uses, const struct config_tenant *tenant, unsigned secret,
	uint64_t wall_s)
{
	uses->list[place_of(uses, tenant, secret)].hour_s = wall_s - wall_s % HOUR_S;
}

const struct secret_use *secret_uses_of(
	const struct secret_uses *uses, const struct config_tenant *tenant, unsigned secret)
{
	return &uses->list[place_of(uses, tenant, secret)];
}
