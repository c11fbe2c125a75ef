// SPDX-License-Identifier: BSD-3-Clause
// See digests.h.
#include "controlplane/site/digests.h"

#include "controlplane/identity/node_key.h"
#include "lib/net/address_text.h"

#include <sodium.h>

#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

enum { ITEM_SIZE = 16, TEXT_SIZE = 1024 };

// The hashes of a subject's items. Their order and repetitions do not count.
struct set {
	const uint8_t *key;
	uint8_t (*items)[ITEM_SIZE];
	size_t count, room;
	bool has_failed;
};

// Adds an item. Its fields are separated by newlines, which no value can hold.
__attribute__((format(printf, 2, 3))) static void add(struct set *set, const char *format, ...)
{
	char text[TEXT_SIZE];
	va_list arguments;
	if (set->count == set->room) {
		void *more = reallocarray(set->items, set->room * 2 + 64, ITEM_SIZE);
		set->has_failed |= !more;
		if (!more)
			return;
		set->items = more;
		set->room = set->room * 2 + 64;
	}
	va_start(arguments, format);
	vsnprintf(text, sizeof(text), format, arguments);
	va_end(arguments);
	crypto_generichash(set->items[set->count++], ITEM_SIZE, (const uint8_t *)text, strlen(text),
		set->key, crypto_generichash_KEYBYTES);
	sodium_memzero(text, sizeof(text));
}

static int compare_items(const void *a, const void *b)
{
	return memcmp(a, b, ITEM_SIZE);
}

// Hashes the set, and empties it.
static void finish(struct set *set, uint8_t out[static 32])
{
	crypto_generichash_state state;
	crypto_generichash_init(&state, set->key, crypto_generichash_KEYBYTES, 32);
	if (set->count > 0)
		qsort(set->items, set->count, ITEM_SIZE, compare_items);
	for (size_t i = 0; i < set->count; i++)
		if (i == 0 || compare_items(set->items[i - 1], set->items[i]) != 0)
			crypto_generichash_update(&state, set->items[i], ITEM_SIZE);
	crypto_generichash_final(&state, out, 32);
	sodium_memzero(&state, sizeof(state));
	set->count = 0;
}

// ---- the subjects ----

// The realm counts only for hashed passwords, because its default is each machine's own name.
static void add_credentials(struct set *set, const struct config *config)
{
	add(set, "auth\n%u", config->turn.enabled ? config->turn.auth : 0);
	for (unsigned i = 0; i < config->turn.secret_count; i++)
		add(set, "secret\n%s", config->turn.secrets[i]);
	for (unsigned i = 0; i < config->turn.user_count; i++) {
		const struct config_user *user = &config->turn.users[i];
		char hex[2 * sizeof(user->key) + 1];
		if (user->hashed)
			add(set, "hashed user\n%s\n%s\n%s", user->name, config->turn.realm,
				sodium_bin2hex(hex, sizeof(hex), user->key, sizeof(user->key)));
		else
			add(set, "user\n%s\n%s", user->name, user->password);
		sodium_memzero(hex, sizeof(hex));
	}
}

static void add_tenants(struct set *set, const struct config *config)
{
	for (unsigned i = 0; i < config->turn.tenant_count; i++) {
		const struct config_tenant *tenant = &config->turn.tenants[i];
		add(set, "tenant\n%s\n%u\n%" PRIu64, tenant->name, tenant->quota,
			tenant->bandwidth);
		for (unsigned k = 0; k < tenant->secret_count; k++)
			add(set, "secret\n%s\n%s", tenant->name, tenant->secrets[k]);
	}
}

// Writes a tenant's user as [turn] block-user does.
static void add_blocked_user(void *set, const char *tenant, const char *user)
{
	if (user[0])
		add(set, "user\n%s%s%s", user, tenant[0] ? "@" : "", tenant);
	else
		add(set, "tenant\n%s", tenant);
}

// It makes no difference whether a block comes from the file or from relayctl.
static void add_blocks(struct set *set, const struct service_context *context)
{
	const struct config *config = context->config;
	for (unsigned i = 0; i < context->rules.count; i++) {
		const struct api_guard_rule *rule = &context->rules.list[i];
		char text[NET_ADDRESS_TEXT_SIZE];
		add(set, "rule\n%u\n%s/%u", rule->action,
			net_address_format(&rule->prefix.address, text), rule->prefix.length);
	}
	for (unsigned i = 0; i < config->turn.blocked_count; i++)
		add_blocked_user(set, "", config->turn.blocked[i]);
	context->list_blocked_users(context->turn, add_blocked_user, set);
}

bool digests_update(struct digests *self, const struct service_context *context)
{
	static const char purpose[] = "digests of a site";
	struct set set = {.key = self->key};
	if (!context->key || context->rules.version == 0)
		return false;
	if (self->is_current && self->rules_version == context->rules.version &&
		self->blocked_users_version == context->blocked_users_version)
		return true;
	crypto_generichash(self->key, sizeof(self->key), (const uint8_t *)purpose, strlen(purpose),
		context->key->secret, sizeof(context->key->secret));
	finish(&set, self->states[SITE_KEY]);
	add_credentials(&set, context->config);
	finish(&set, self->states[SITE_CREDENTIALS]);
	add_tenants(&set, context->config);
	finish(&set, self->states[SITE_TENANTS]);
	add_blocks(&set, context);
	finish(&set, self->states[SITE_BLOCKS]);
	free(set.items);
	self->rules_version = context->rules.version;
	self->blocked_users_version = context->blocked_users_version;
	self->is_current = !set.has_failed;
	return self->is_current;
}

// ---- with a salt ----

// Fills in the digests that belong to out->salt.
static void fill(const struct digests *self, struct site_digests *out)
{
	for (unsigned subject = 0; subject < SITE_SUBJECTS; subject++) {
		struct {
			uint8_t salt[sizeof(out->salt)], subject, state[sizeof(*self->states)];
		} in = {.subject = (uint8_t)subject};
		memcpy(in.salt, out->salt, sizeof(in.salt));
		memcpy(in.state, self->states[subject], sizeof(in.state));
		crypto_generichash(out->of[subject], sizeof(*out->of), (const uint8_t *)&in,
			sizeof(in), self->key, sizeof(self->key));
	}
}

void digests_make(const struct digests *self, struct site_digests *out)
{
	randombytes_buf(out->salt, sizeof(out->salt));
	fill(self, out);
}

unsigned digests_compare(const struct digests *self, const struct site_digests *other)
{
	struct site_digests own = *other;
	unsigned differing = 0;
	fill(self, &own);
	for (unsigned subject = 0; subject < SITE_SUBJECTS; subject++)
		if (sodium_memcmp(own.of[subject], other->of[subject], sizeof(*own.of)) != 0)
			differing |= 1u << subject;
	return differing & 1u << SITE_KEY ? 1u << SITE_KEY : differing;
}
