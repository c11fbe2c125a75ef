// SPDX-License-Identifier: BSD-3-Clause
// See blocked_users.h.
#include "controlplane/turn/blocked_users.h"

#include "controlplane/turn/private.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { EXPIRY_DIGITS = 10, KEYS_OF_ENTRY = 8 };

bool blocked_user_parse(const char *text, struct blocked_user *out)
{
	const size_t length = strcspn(text, ":");
	*out = (struct blocked_user){0};
	for (const char *c = text; *c; c++)
		if (iscntrl((unsigned char)*c))
			return false;
	if (text[length] != ':' || text[1] == 0 || length >= sizeof(out->tenant))
		return false;
	for (size_t i = 0; i < length; i++)
		out->tenant[i] = (char)tolower((unsigned char)text[i]);
	return snprintf(out->user, sizeof(out->user), "%s", text + length + 1) < BLOCKED_USER_SIZE;
}

// ---- the index ----

static uint64_t tenant_key(unsigned tenant)
{
	return UINT64_C(1) << 63 | tenant;
}

uint64_t blocked_user_key(uint64_t tag, unsigned tenant)
{
	return (tenant + 1) * (TURN_TAG_USER_BITS + 1) | (tag & TURN_TAG_USER_BITS);
}

static void index_name(const struct turn_core *core, struct id_table *keys,
	enum turn_tag_domain domain, const char *name, unsigned tenant)
{
	id_table_insert(keys,
		blocked_user_key(turn_tag(core, domain, name, strlen(name)) ^ tenant, tenant));
}

// Skips "EXPIRY:" in a name that was pasted from a credential.
static const char *without_expiry(const char *user)
{
	const size_t digits = strspn(user, "0123456789");
	return digits >= EXPIRY_DIGITS && user[digits] == ':' ? user + digits + 1 : user;
}

// Adds a tenant's user as NAME and as NAME@TENANT.
static void index_of_tenant(const struct turn_core *core, struct id_table *keys, const char *user,
	const char *tenant_name)
{
	char name[sizeof(struct blocked_user)];
	const unsigned tenant = tenants_number(&core->tenants, tenant_name);
	const char *at = strrchr(user, '@');
	if (tenant == API_TENANT_NONE)
		return;
	if (at && strcasecmp(at + 1, tenant_name) == 0)
		snprintf(name, sizeof(name), "%.*s", (int)(at - user), user);
	else
		snprintf(name, sizeof(name), "%s@%s", user, tenant_name);
	index_name(core, keys, TURN_TAG_REST_USER, user, tenant);
	index_name(core, keys, TURN_TAG_REST_USER, name, tenant);
	explicit_bzero(name, sizeof(name));
}

static void index_user(const struct turn_core *core, struct id_table *keys, const char *user,
	const char *tenant_name)
{
	if (tenant_name[0]) {
		index_of_tenant(core, keys, user, tenant_name);
		return;
	}
	const char *at = strrchr(user, '@');
	const struct config_tenant *named =
		at ? config_tenant_find(core->config, at + 1, strlen(at + 1)) : NULL;
	index_name(core, keys, TURN_TAG_REST_USER, user, API_TENANT_NONE);
	index_name(core, keys, TURN_TAG_CREDENTIAL, user, API_TENANT_NONE);
	if (named)
		index_of_tenant(core, keys, user, named->name);
}

void blocked_user_add_keys(const struct turn_core *core, struct id_table *keys, const char *user,
	const char *tenant_name)
{
	index_user(core, keys, user, tenant_name);
	if (without_expiry(user) != user)
		index_user(core, keys, without_expiry(user), tenant_name);
}

// Adds at most KEYS_OF_ENTRY keys.
static void index_entry(struct turn_core *core, const char *user, const char *tenant_name)
{
	const unsigned tenant = tenants_number(&core->tenants, tenant_name);
	if (user[0])
		blocked_user_add_keys(core, &core->blocked.keys, user, tenant_name);
	else if (tenant != API_TENANT_NONE)
		id_table_insert(&core->blocked.keys, tenant_key(tenant));
}

static bool has_blocks(const struct turn_core *core)
{
	return core->blocked.count > 0 || core->config->turn.blocked_count > 0;
}

bool blocked_users_reserve(struct turn_core *core, unsigned count)
{
	return id_table_reserve(&core->blocked.keys, KEYS_OF_ENTRY * (count + CONFIG_BLOCKED_MAX));
}

void blocked_users_index(struct turn_core *core)
{
	id_table_clear(&core->blocked.keys);
	for (unsigned i = 0; i < core->blocked.count; i++)
		index_entry(core, core->blocked.list[i].user, core->blocked.list[i].tenant);
	for (unsigned i = 0; i < core->config->turn.blocked_count; i++)
		index_entry(core, core->config->turn.blocked[i], "");
}

bool blocked_users_match(const struct turn_core *core, uint64_t credential_tag, unsigned tenant)
{
	return has_blocks(core) && core->ready &&
	       (id_table_find(&core->blocked.keys, tenant_key(tenant)) ||
		       id_table_find(
			       &core->blocked.keys, blocked_user_key(credential_tag, tenant)));
}

unsigned blocked_users_allocations(const struct turn_core *core)
{
	uint32_t position = 0, count = 0;
	uint64_t id;
	void *value;
	while (has_blocks(core) && id_table_next(&core->allocations, &position, &id, &value)) {
		const struct turn_allocation *allocation = value;
		count += blocked_users_match(core, allocation->credential_tag, allocation->tenant);
	}
	return count;
}

// ---- the list ----

const struct blocked_user *blocked_users_list(const struct turn_core *core, unsigned *count)
{
	*count = core->blocked.count;
	return core->blocked.list;
}

static struct blocked_user *find(const struct turn_core *core, const struct blocked_user *entry)
{
	for (unsigned i = 0; i < core->blocked.count; i++)
		if (memcmp(&core->blocked.list[i], entry, sizeof(*entry)) == 0)
			return &core->blocked.list[i];
	return NULL;
}

int blocked_users_add(struct turn_core *core, const struct blocked_user *entry)
{
	const unsigned count = core->blocked.count + 1;
	if (find(core, entry))
		return 0;
	if (count > BLOCKED_USERS_MAX)
		return -ENOSPC;
	if (!blocked_users_reserve(core, count))
		return -ENOMEM;
	struct blocked_user *list = reallocarray(core->blocked.list, count, sizeof(*list));
	if (!list)
		return -ENOMEM;
	core->blocked.list = list;
	list[core->blocked.count++] = *entry;
	index_entry(core, entry->user, entry->tenant);
	return 0;
}

int blocked_users_remove(struct turn_core *core, const struct blocked_user *entry)
{
	struct blocked_user *found = find(core, entry);
	if (!found)
		return -ESRCH;
	*found = core->blocked.list[--core->blocked.count];
	explicit_bzero(&core->blocked.list[core->blocked.count], sizeof(*found));
	blocked_users_index(core);
	return 0;
}
