// SPDX-License-Identifier: BSD-3-Clause
// GET /v1/relays: keys of middle relays for hidden letters. The control plane draws them, and one
// draw answers all requests that wait.
#include "services/server.h"

#include "services/control_link.h"

#include <stdlib.h>
#include <string.h>

void middles_check(const struct server *server, struct exchange *exchange)
{
	(void)server, (void)exchange; // the request has no fields
}

void middles_answer(struct server *server, const struct control_middles *middles)
{
	const size_t size = middles ? middles->count * sizeof(middles->keys[0]) : 0;
	while (server->middles) {
		struct exchange *exchange = server->middles;
		uint8_t *body = middles ? malloc(sizeof(middles->keys)) : NULL;
		server->middles = exchange->next;
		if (body)
			memcpy(body, middles->keys, sizeof(middles->keys));
		exchange_answer(exchange, body ? 200 : 503, body, body ? size : 0);
	}
}

void middles_tick(struct server *server)
{
	if (!control_link_sealing_key(server->control))
		middles_answer(server, NULL);
	else if (server->middles)
		control_link_ask_middles(server->control);
}

void middles_run(struct server *server, struct exchange *exchange)
{
	exchange->next = server->middles;
	server->middles = exchange;
	if (!exchange->next)
		middles_tick(server);
}
