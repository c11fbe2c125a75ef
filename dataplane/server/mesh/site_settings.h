// SPDX-License-Identifier: BSD-3-Clause
// Tells the workers the site's other machines, and keeps the table of those machines' clients.
// Main lcore.
#pragma once

#include "dataplane/api/site_messages.h"

struct command_request;
struct dataplane;

// Executes API_SITE_SET. Returns what settings_set does.
[[nodiscard]] int site_settings_set(
	struct dataplane *dataplane, const struct api_site *in, const struct command_request *from);
// Lets the sockets of a `socket` port send from a shared address that has left this machine.
// Without CAP_NET_RAW or CAP_NET_ADMIN, only those of IPv6 can.
void site_settings_prepare_sockets(const struct dataplane *dataplane);
// Wipes expired entries of the table.
void site_settings_tick(const struct dataplane *dataplane);
// Frees the table. The workers have stopped.
void site_settings_close(struct dataplane *dataplane);
