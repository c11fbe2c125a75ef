// SPDX-License-Identifier: BSD-3-Clause
// The verbs that block users and tenants, and their file <state>/guard.users. A snapshot finds
// their allocations, because only it tells each one's worker. Snapshots repeat until none is left.
#include "controlplane/turn/turn_service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/table.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/turn/blocked_users.h"

#include <errno.h>
#include <string.h>

static bool take_line(void *core, const char *line)
{
	struct blocked_user entry;
	if (strncmp(line, "remove ", 7) == 0)
		return blocked_user_parse(line + 7, &entry) &&
		       blocked_users_remove(core, &entry) == 0;
	return strncmp(line, "block ", 6) == 0 && blocked_user_parse(line + 6, &entry) &&
	       blocked_users_add(core, &entry) == 0;
}

static void print_lines(const void *core, FILE *out)
{
	unsigned count;
	const struct blocked_user *list = blocked_users_list(core, &count);
	for (unsigned i = 0; i < count; i++)
		// told: names that the operator has blocked
		fprintf(out, "block %s:%s\n", list[i].tenant, list[i].user);
}

static void list_blocked(const void *self,
	void (*take)(void *context, const char *tenant, const char *user), void *context)
{
	const struct turn_service *turn = self;
	unsigned count;
	const struct blocked_user *list = blocked_users_list(turn->core, &count);
	for (unsigned i = 0; i < count; i++)
		take(context, list[i].tenant, list[i].user);
}

void turn_blocks_load(struct turn_service *turn)
{
	turn->context->list_blocked_users = list_blocked;
	saved_lines_open(&turn->blocks, turn->context->config, "guard.users", take_line,
		print_lines, turn->core);
}

void turn_blocks_tick(struct turn_service *turn)
{
	saved_lines_flush(&turn->blocks);
	if (turn->blocked_allocations > 0 && turn->counted)
		turn_service_snapshot(turn);
}

void turn_blocks_judge(struct turn_service *turn, const struct api_snapshot_item *item)
{
	const struct api_allocation_change end = {
		.allocation_id = item->allocation_id, .worker = item->worker};
	// The next snapshot lacks the allocation, which releases its port and quotas.
	if (blocked_users_match(
		    turn->core, item->credential_tag, item->flags >> API_TENANT_SHIFT) &&
		dataplane_link_request_bulk(
			turn->context->link, API_ALLOCATION_REMOVE, &end, sizeof(end), NULL, NULL))
		turn->snapshot_again = true;
}

static bool knows_tenant(const struct turn_service *turn, const char *name)
{
	return !name[0] || config_tenant_find(turn->context->config, name, strlen(name)) ||
	       tenants_number(turn_core_tenants(turn->core), name) != API_TENANT_NONE;
}

void turn_blocks_add(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct turn_service *turn = self;
	struct blocked_user entry;
	int result = -EINVAL;
	if (blocked_user_parse(request->words.argument, &entry))
		result = knows_tenant(turn, entry.tenant) ? blocked_users_add(turn->core, &entry)
							  : -ENXIO;
	if (result == 0) {
		turn->context->blocked_users_version++;
		saved_lines_add(&turn->blocks, "block", request->words.argument);
		turn->blocked_allocations = blocked_users_allocations(turn->core);
		admin_reply_line(reply, "blocked", "allocations that end now: %u",
			turn->blocked_allocations);
		if (turn->blocked_allocations == 0 && !entry.tenant[0] &&
			turn->context->config->turn.tenant_count > 0)
			admin_reply_line(reply, "note", "for a user of a tenant, add: tenant NAME");
		turn_blocks_tick(turn);
	}
	admin_reply_end(reply, result);
}

void turn_blocks_remove(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct turn_service *turn = self;
	struct blocked_user entry;
	const int result = blocked_user_parse(request->words.argument, &entry)
				   ? blocked_users_remove(turn->core, &entry)
				   : -EINVAL;
	if (result == 0) {
		turn->context->blocked_users_version++;
		saved_lines_add(&turn->blocks, "remove", request->words.argument);
		saved_lines_flush(&turn->blocks);
		admin_reply_line(reply, "removed", "the block is lifted");
	}
	admin_reply_end(reply, result);
}

void turn_blocks_table(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct turn_service *turn = self;
	const struct config *config = turn->context->config;
	struct admin_table *table = admin_reply_table(reply);
	unsigned count;
	const struct blocked_user *list = blocked_users_list(turn->core, &count);
	(void)request;
	admin_table_list(table, NULL, NULL, "No user or tenant is blocked.");
	for (unsigned i = 0; i < count + config->turn.blocked_count; i++) {
		const char *user = i < count ? list[i].user : config->turn.blocked[i - count];
		admin_table_row(table, NULL);
		// told: only the kind of a block
		admin_table_text(table, "kind", "BLOCKED", "%s", user[0] ? "user" : "tenant");
		admin_table_text(table, "tenant", "TENANT", "%s", i < count ? list[i].tenant : "");
		// told: names that the operator has blocked, to a privileged user
		admin_table_text(table, "user", "USER", "%s", user);
	}
	admin_reply_end(reply, 0);
}
