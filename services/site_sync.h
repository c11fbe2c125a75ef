// SPDX-License-Identifier: BSD-3-Clause
// What relay-services does for a site: it keeps the control plane's tokens in Ceph, and passes on
// the events of the other machines. All on the event loop's thread.
#pragma once

#include "services/server.h"
#include "services/api/site_messages.h"

// Is store_config.heard, with the server as its context.
void site_sync_heard(void *server, enum store_event event, const uint8_t *address);
// Tells the other machines, if there are any.
void site_sync_tell(
	struct server *server, enum store_event event, const uint8_t address[static 32]);

// Both take a request of the control plane, and answer it. serves: the server is open.
void site_sync_change(
	struct server *server, bool serves, const struct control_token_change *change);
void site_sync_swap(struct server *server, bool serves, const struct control_token_keys *keys);
