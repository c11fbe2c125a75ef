// SPDX-License-Identifier: BSD-3-Clause
// See connections.h.
#include "endpoint/client/base/connections.h"

#include "endpoint/contact/contact_address.h"

#include <stdlib.h>
#include <string.h>

enum { IDLE_MS = 2000, IDLE_MAX = 4 };

void connections_drop(struct kept_https *c)
{
	if (c != NULL)
		https_close(c->https);
	free(c);
}

static struct kept_https *end_idling(struct kept_https *c)
{
	LIST_REMOVE(c, link);
	timer_stop(&c->idle);
	return c;
}

static void expire(void *connection)
{
	connections_drop(end_idling(connection));
}

// Closes all but the newest `most` connections.
static void trim(struct connections *idle, unsigned most)
{
	unsigned count = 0;

	for (struct kept_https *c = LIST_FIRST(idle), *next; c != NULL; c = next) {
		next = LIST_NEXT(c, link);
		if (++count > most)
			expire(c);
	}
}

void connections_clear(struct connections *idle)
{
	trim(idle, 0);
}

void connections_keep(struct connections *idle, struct kept_https *c)
{
	LIST_INSERT_HEAD(idle, c, link);
	timer_start(&c->idle, expire, IDLE_MS);
	trim(idle, IDLE_MAX);
}

struct kept_https *connections_take(struct connections *idle, struct client_host *host,
	const struct endpoint_contact_relay *relay, const uint8_t *subject,
	const struct https_calls *calls, void *user)
{
	struct kept_https *c;

	// The timer is late if the application has not turned the loop.
	for (c = LIST_FIRST(idle); c != NULL && subject != NULL; c = LIST_NEXT(c, link))
		if (host_now_ms() < c->idle.due_ms && contact_relay_equals(&c->relay, relay) &&
			memcmp(c->subject, subject, sizeof(c->subject)) == 0) {
			c->user = user;
			https_reconnect(c->https);
			return end_idling(c);
		}
	c = calloc(1, sizeof(*c));
	if (c == NULL)
		return NULL;
	c->user = user;
	c->https = https_open(host->loop, relay, calls, c);
	if (c->https == NULL) {
		free(c);
		return NULL;
	}
	c->relay = *relay;
	if (subject != NULL)
		memcpy(c->subject, subject, sizeof(c->subject));
	timer_init(&c->idle, host, c);
	return c;
}
