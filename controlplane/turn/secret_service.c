// SPDX-License-Identifier: BSD-3-Clause
// Tells operators when each REST secret was last used, so that they can end a rotation. A secret is
// named by its place in the configuration, because a hash would let a reader test guesses. The
// event loop's thread.
#include "controlplane/admin/admin.h"
#include "controlplane/service.h"
#include "controlplane/turn/secret_uses.h"

#include <errno.h>
#include <stdlib.h>
#include <time.h>

constexpr unsigned TENANTS_SHOWN = 8; // in the status
constexpr size_t TEXT_SIZE = 96;

static const char *describe(const struct secret_use *use, char text[static TEXT_SIZE])
{
	const time_t when = (time_t)(use->hour_s ? use->hour_s : use->loaded_s);
	struct tm utc;

	gmtime_r(&when, &utc);
	if (use->hour_s)
		strftime(text, TEXT_SIZE, "last used %F, %H:00 to %H:59 UTC", &utc);
	else
		strftime(text, TEXT_SIZE, "not used since %F %R UTC; earlier use is unknown", &utc);
	return text;
}

static unsigned count_secrets(const struct config *config, const struct config_tenant *tenant)
{
	return tenant ? tenant->secret_count : config->turn.secret_count;
}

static void add_lines(const struct service_context *context, const struct config_tenant *tenant,
	struct admin_reply *reply)
{
	for (unsigned i = 0; i < count_secrets(context->config, tenant); i++) {
		char number[16], text[TEXT_SIZE];
		snprintf(number, sizeof(number), "%u", i + 1);
		describe(secret_uses_of(context->secret_uses, tenant, i), text);
		if (tenant)
			admin_reply_line(reply, number, "of tenant %s: %s", tenant->name, text);
		else
			admin_reply_line(reply, number, "%s", text);
	}
}

// Tenants with two secrets come first, because they are changing one.
static void lines(const void *self, struct admin_reply *reply)
{
	const struct service_context *context = self;
	const struct config *config = context->config;
	unsigned found = 0;

	add_lines(context, nullptr, reply);
	for (unsigned secrets = CONFIG_TENANT_SECRETS_MAX; secrets > 0; secrets--)
		for (unsigned t = 0; t < config->turn.tenant_count; t++) {
			const struct config_tenant *tenant = &config->turn.tenants[t];
			if (tenant->secret_count == secrets && found++ < TENANTS_SHOWN)
				add_lines(context, tenant, reply);
		}
	if (found > TENANTS_SHOWN)
		admin_reply_line(reply, "list",
			"further tenants: %u; see \"relayctl service secret list\"",
			found - TENANTS_SHOWN);
}

static void add_rows(const struct service_context *context, const struct config_tenant *tenant,
	struct admin_table *table)
{
	for (unsigned i = 0; i < count_secrets(context->config, tenant); i++) {
		const struct secret_use *use = secret_uses_of(context->secret_uses, tenant, i);
		char text[TEXT_SIZE];
		admin_table_row(table, nullptr);
		admin_table_text(table, "tenant", "TENANT", "%s", tenant ? tenant->name : "");
		admin_table_count(table, "secret", "SECRET", i + 1);
		admin_table_text(table, nullptr, "USE", "%s", describe(use, text));
		admin_table_count(table, "last_used", nullptr, use->hour_s);
		admin_table_count(table, "known_since", nullptr, use->loaded_s);
	}
}

static void list_secrets(void *self, const struct admin_request *, struct admin_reply *reply)
{
	const struct service_context *context = self;
	struct admin_table *table = admin_reply_table(reply);

	admin_table_list(table, nullptr, nullptr, "no secrets; add one with [turn] secret");
	add_rows(context, nullptr, table);
	for (unsigned t = 0; t < context->config->turn.tenant_count; t++)
		add_rows(context, &context->config->turn.tenants[t], table);
	admin_reply_end(reply, 0);
}

static int open_uses(struct service_context *context, void **self, char[SERVICE_ERROR_SIZE])
{
	context->secret_uses = secret_uses_create(context->config, (uint64_t)time(nullptr));
	if (!context->secret_uses)
		return -ENOMEM;
	*self = context;
	return 0;
}

static void free_uses(void *self)
{
	struct service_context *context = self;
	free(context->secret_uses);
	context->secret_uses = nullptr;
}

static void commit(void *self)
{
	const struct service_context *context = self;
	secret_uses_reconfigure(context->secret_uses, (uint64_t)time(nullptr));
}

static const struct service_verb verbs[] = {
	{.name = "list",
		.help = "when each TURN secret was last used",
		.is_table = true,
		.run = list_secrets},
	{},
};

const struct service secret_service = {
	.name = "secret",
	.what = "the times of the secrets",
	.open = open_uses,
	.free = free_uses,
	.commit = commit,
	.verbs = verbs,
	.lines = lines,
};
