// SPDX-License-Identifier: BSD-3-Clause
// See config_view.h.
#include "controlplane/config_view.h"

#include <sodium.h>

void config_view_show(struct config_view *view, const struct config *config)
{
	sodium_memzero(view->users, view->config.turn.user_count * sizeof(*view->users));
	sodium_memzero(view->tenants, view->config.turn.tenant_count * sizeof(*view->tenants));
	view->config = *config;
	view->config.turn.tenants = view->tenants;
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		view->tenants[i] = config->turn.tenants[i];
	view->config.turn.users = view->users;
	for (unsigned i = 0; i < config->turn.user_count; i++)
		view->users[i] = config->turn.users[i];
}
