// SPDX-License-Identifier: BSD-3-Clause
// See blocked_users.h.
#include "controlplane/turn/blocked_users.h"

#include "controlplane/turn/private.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

bool blocked_user_parse(const char *text, struct blocked_user *out)
{
	const size_t length = strcspn(text, ":");
	*out = (struct blocked_user){0};
	for (const char *c = text; *c; c++)
		if (iscntrl((unsigned char)*c))
			return false;
	if (text[length] != ':' || text[1] == 0 || length >= sizeof(out->tenant))
		return false;
	memcpy(out->tenant, text, length);
	return snprintf(out->user, sizeof(out->user), "%s", text + length + 1) < BLOCKED_USER_SIZE;
}

// ---- the index ----

static uint64_t tenant_key(unsigned tenant)
{
	return UINT64_C(1) << 63 | tenant;
}

static uint64_t user_key(uint64_t tag, unsigned tenant)
{
	return (tenant + 1) * (TURN_TAG_USER_BITS + 1) | (tag & TURN_TAG_USER_BITS);
}

static void index_name(
	struct turn_core *core, enum turn_tag_domain domain, const char *name, unsigned tenant)
{
	id_table_insert(&core->blocked.keys,
		user_key(turn_tag(core, domain, name, strlen(name)) ^ tenant, tenant));
}

// Adds two keys at most, for which blocked_users_add has reserved memory.
static void index_entry(struct turn_core *core, const struct blocked_user *entry)
{
	char long_name[sizeof(*entry)];
	const unsigned tenant = tenants_number(&core->tenants, entry->tenant);
	if (!entry->tenant[0]) {
		index_name(core, TURN_TAG_REST_USER, entry->user, API_TENANT_NONE);
		index_name(core, TURN_TAG_CREDENTIAL, entry->user, API_TENANT_NONE);
	} else if (tenant != API_TENANT_NONE && !entry->user[0]) {
		id_table_insert(&core->blocked.keys, tenant_key(tenant));
	} else if (tenant != API_TENANT_NONE) {
		snprintf(long_name, sizeof(long_name), "%s@%s", entry->user, entry->tenant);
		index_name(core, TURN_TAG_REST_USER, entry->user, tenant);
		index_name(core, TURN_TAG_REST_USER, long_name, tenant);
	}
}

void blocked_users_index(struct turn_core *core)
{
	id_table_clear(&core->blocked.keys);
	for (unsigned i = 0; i < core->blocked.count; i++)
		index_entry(core, &core->blocked.list[i]);
}

bool blocked_users_match(const struct turn_core *core, uint64_t credential_tag, unsigned tenant)
{
	return core->blocked.count > 0 && core->ready &&
	       (id_table_find(&core->blocked.keys, tenant_key(tenant)) ||
		       id_table_find(&core->blocked.keys, user_key(credential_tag, tenant)));
}

unsigned blocked_users_allocations(const struct turn_core *core)
{
	uint32_t position = 0, count = 0;
	uint64_t id;
	void *value;
	while (core->blocked.count > 0 &&
		id_table_next(&core->allocations, &position, &id, &value)) {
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
	if (!id_table_reserve(&core->blocked.keys, 2 * count))
		return -ENOMEM;
	struct blocked_user *list = reallocarray(core->blocked.list, count, sizeof(*list));
	if (!list)
		return -ENOMEM;
	core->blocked.list = list;
	list[core->blocked.count++] = *entry;
	index_entry(core, entry);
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
