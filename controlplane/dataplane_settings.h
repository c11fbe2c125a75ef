// SPDX-License-Identifier: BSD-3-Clause
// Sends the dataplane those of its settings that can change while it runs. A message that the
// dataplane does not know is left out. Each sender returns false if the link takes no more. The
// loop's thread.
#pragma once

#include "controlplane/link/dataplane_link.h"
#include "lib/config/config.h"

// Sends all. API_SETTINGS comes last, so all are in force when its answer reaches `answered`.
bool dataplane_settings_send(struct dataplane_link *link, const struct config *config,
	dataplane_callback answered, void *context);
// Sends all but API_SETTINGS, which the dataplane may refuse.
bool dataplane_settings_send_others(struct dataplane_link *link, const struct config *config);
bool dataplane_settings_send_external(struct dataplane_link *link, const struct config *config);

// Tells if both configurations give the dataplane the same settings.
bool dataplane_settings_equal(const struct config *a, const struct config *b);
