// SPDX-License-Identifier: BSD-3-Clause
// See site_sync.h.
#include "services/site_sync.h"

#include "services/control_link.h"
#include "services/https_routes.h"
#include "services/store/site.h"
#include "services/wake/wake.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>

static void send_keys(struct server *server)
{
	struct control_token_keys message = {.type = CONTROL_TOKEN_KEYS};
	message.is_current = site_token_keys(server->store, &message.keys);
	control_link_send(server->control, &message, sizeof(message));
	sodium_memzero(&message, sizeof(message));
}

// ---- events ----

void site_sync_heard(void *context, enum store_event event, const uint8_t *address)
{
	struct server *server = context;
	if (event == STORE_EVENT_LETTER) {
		waiting_wake(server, address);
		notices_add(server, address);
	} else if (event == STORE_EVENT_PULLED) {
		wake_pulled_address(server, address);
	} else if (event == STORE_EVENT_KEYS) {
		send_keys(server);
	} else {
		https_routes_hear(server->https_routes, event - STORE_EVENT_HTTPS_ROUTE, address);
	}
}

void site_sync_tell(struct server *server, enum store_event event, const uint8_t address[static 32])
{
	if (site_store_is_ceph(server->store))
		site_broadcast_event(server->store, event, address);
}

// ---- tokens ----

struct request {
	struct server *server;
	uint32_t id;
	bool changes_keys;
};

static void answer(const struct server *server, uint32_t id, int result)
{
	const struct control_token_changed message = {CONTROL_TOKEN_CHANGED, id, result};
	control_link_send(server->control, &message, sizeof(message));
}

// Sends changed keys first, because relayctl is answered with them.
static void done(void *context, int result)
{
	struct request *request = context;
	if (request->changes_keys)
		send_keys(request->server);
	answer(request->server, request->id, result);
	free(request);
}

// Returns NULL after a refusal.
static struct request *begin(struct server *server, bool serves, uint32_t id, bool changes_keys)
{
	struct request *request =
		serves && site_store_is_ceph(server->store) ? malloc(sizeof(*request)) : NULL;
	if (request)
		*request = (struct request){server, id, changes_keys};
	else
		answer(server, id, -EAGAIN);
	return request;
}

void site_sync_change(struct server *server, bool serves, const struct control_token_change *change)
{
	struct request *request =
		begin(server, serves, change->id, change->kind == SITE_TOKEN_ISSUED);
	if (request && site_token_change(server->store, change, done, request) != 0)
		done(request, -EAGAIN);
}

void site_sync_swap(struct server *server, bool serves, const struct control_token_keys *keys)
{
	struct request *request = begin(server, serves, keys->id, true);
	if (request && site_token_swap(server->store, &keys->keys, done, request) != 0)
		done(request, -EAGAIN);
}
