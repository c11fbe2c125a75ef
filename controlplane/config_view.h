// SPDX-License-Identifier: BSD-3-Clause
// The only configuration that services see. It has one address for the life of the program, and a
// reload overwrites its contents. So no pointer of a service can outlive a configuration, whatever
// the service does or fails to do in a reload. The loop's thread.
#pragma once

#include "lib/config/config.h"

struct config_view {
	struct config config;
	struct config_user users[CONFIG_USERS_MAX];       // config.turn.users points here
	struct config_tenant tenants[CONFIG_TENANTS_MAX]; // and config.turn.tenants here
};

// Copies a configuration into the view, and wipes the earlier one. The view is zeroed before its
// first use. It keeps no pointer into `config`.
void config_view_show(struct config_view *view, const struct config *config);
