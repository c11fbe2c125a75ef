// SPDX-License-Identifier: BSD-3-Clause
// A watch's life, its user's allocations and its queue; see watch.h.
#include "controlplane/turn/watch.h"

#include "controlplane/turn/private.h"

#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

struct watch *watch_begin(struct turn_core *core, const struct blocked_user *name)
{
	struct watch *watch = calloc(1, sizeof(*watch));
	if (!watch)
		return nullptr;
	watch->name = *name;
	id_table_init(&watch->keys, 0);
	watch->next = core->watches;
	core->watches = watch;
	return watch;
}

void watch_end(struct turn_core *core, struct watch *watch)
{
	struct watch **link = &core->watches;
	while (*link != watch)
		link = &(*link)->next;
	*link = watch->next;
	id_table_clear(&watch->keys);
	id_table_free(&watch->keys);
	sodium_memzero(watch, sizeof(*watch));
	free(watch);
}

void watch_report(struct watch *watch, const struct watch_allocation *of, struct watch_event event,
	const char *format, ...)
{
	va_list arguments;

	watch->has_seen |= event.kind != WATCH_NOTE;
	if (watch->count == WATCH_EVENTS_MAX) {
		watch->skipped++;
		return;
	}
	if (of != nullptr) {
		event.number = of->number;
		event.transport = of->transport;
		event.tenant = of->tenant;
	}
	va_start(arguments, format);
	vsnprintf(event.text, sizeof(event.text), format, arguments);
	va_end(arguments);
	watch->events[watch->count++] = event;
}

// ---- the user ----

bool watch_has_tag(const struct turn_core *core, struct watch *watch, uint64_t tag, unsigned tenant)
{
	const char *tenant_name = core->tenants.list[tenant].name;
	const uint64_t bit = UINT64_C(1) << tenant % 64;

	if (tag == 0 || tenant == API_TENANT_PROBE ||
		(watch->name.tenant[0] != 0 && strcmp(watch->name.tenant, tenant_name) != 0))
		return false;
	if ((watch->indexed[tenant / 64] & bit) == 0) {
		watch->indexed[tenant / 64] |= bit;
		blocked_user_add_keys(core, &watch->keys, watch->name.user, tenant_name);
	}
	return id_table_find(&watch->keys, blocked_user_key(tag, tenant)) != nullptr;
}

// ---- the user's allocations ----

static struct watch_allocation *entry_of(struct watch *watch, uint64_t id)
{
	for (unsigned i = 0; i < WATCH_ALLOCATIONS_MAX; i++)
		if (watch->allocations[i].id == id)
			return &watch->allocations[i];
	return nullptr;
}

struct watch_allocation *watch_follow(
	const struct turn_core *core, struct watch *watch, uint64_t id, uint64_t now_ms)
{
	if (id == 0)
		return nullptr;
	struct watch_allocation *entry = entry_of(watch, id);
	if (entry != nullptr)
		return entry;
	const struct turn_allocation *allocation = id_table_find(&core->allocations, id);
	entry = entry_of(watch, 0);
	if (entry == nullptr || allocation == nullptr || allocation->round == 0 ||
		!watch_has_tag(core, watch, allocation->credential_tag, allocation->tenant))
		return nullptr;
	*entry = (struct watch_allocation){.id = id,
		.number = ++watch->numbers,
		.tenant = allocation->tenant,
		.worker = allocation->worker,
		.transport = allocation->flags & API_ALLOCATION_BY_MASK};
	const bool ipv4 = allocation->pool[0] != TURN_NO_POOL;
	const bool ipv6 = allocation->pool[1] != TURN_NO_POOL;
	watch_report(watch, entry, (struct watch_event){.kind = WATCH_ALLOCATION, .at_ms = now_ms},
		"allocation for peers on %s%s%s", ipv4 ? "IPv4" : "", ipv4 && ipv6 ? " and " : "",
		ipv6 ? "IPv6" : "");
	return entry;
}

static void search(const struct turn_core *core, struct watch *watch, uint64_t now_ms)
{
	uint64_t ids[WATCH_ALLOCATIONS_MAX], id;
	uint32_t position = 0, count = 0;
	void *value;

	while (id_table_next(&core->allocations, &position, &id, &value)) {
		const struct turn_allocation *allocation = value;
		if (!watch_has_tag(core, watch, allocation->credential_tag, allocation->tenant))
			continue;
		if (count < WATCH_ALLOCATIONS_MAX)
			ids[count] = id;
		count++;
	}
	const struct watch_event note = {.reason = "begun", .at_ms = now_ms};
	if (count <= WATCH_ALLOCATIONS_MAX)
		watch_report(watch, nullptr, note, "watching: the user has %u allocation%s", count,
			count == 1 ? "" : "s");
	else
		watch_report(watch, nullptr, note,
			"watching: the user has %u allocations, and %u of them are measured", count,
			WATCH_ALLOCATIONS_MAX);
	for (unsigned i = 0; i < count && i < WATCH_ALLOCATIONS_MAX; i++)
		watch_follow(core, watch, ids[i], now_ms);
}

bool watch_update(const struct turn_core *core, struct watch *watch, uint64_t now_ms)
{
	// A reload may renumber the tenants, and another dataplane may bring another key.
	if (!watch->has_searched || now_ms - watch->indexed_ms >= WATCH_READING_MS) {
		id_table_clear(&watch->keys);
		memset(watch->indexed, 0, sizeof(watch->indexed));
		watch->indexed_ms = now_ms;
	}
	if (core->ready && !watch->has_searched) {
		watch->has_searched = true;
		search(core, watch, now_ms);
	}
	return core->ready;
}
