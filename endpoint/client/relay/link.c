// SPDX-License-Identifier: BSD-3-Clause
// See link.h.
#include "endpoint/client/relay/link.h"
#include "endpoint/io/driver_base.h"

#include "endpoint/client/base/private.h"
#include "endpoint/core/relay_pin.h"
#include "endpoint/core/transport.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { IDLE_MS = 2000, DOUBT_MS = 300, WITHDRAW_MS = 2000 };

struct link {
	struct br *br;
	struct endpoint_driver *driver;
	struct endpoint_config config; // without the seed
	struct link_user user;         // zeros while it has none
	struct timer timer;
	uint64_t idle_until_ms;
	bool doubtful;
	LIST_ENTRY(link) idle;
};

// ---- the end ----

void link_close(struct link *link)
{
	endpoint_driver_close(link->driver, NULL, NULL);
	timer_close(&link->timer, free);
}

static void on_withdrawn(void *context)
{
	link_close(context);
}

static void withdraw(void *context)
{
	struct link *link = context;

	LIST_REMOVE(link, idle);
	timer_start(&link->timer, on_withdrawn, WITHDRAW_MS);
	endpoint_withdraw(endpoint_driver_core(link->driver), endpoint_driver_now());
}

void link_keep(struct link *link)
{
	link->user = (struct link_user){0};
	link->idle_until_ms = host_now_ms() + IDLE_MS;
	LIST_INSERT_HEAD(&link->br->idle_links, link, idle);
	timer_start(&link->timer, withdraw, IDLE_MS);
}

void link_end_idle(struct br *br)
{
	while (!LIST_EMPTY(&br->idle_links))
		withdraw(LIST_FIRST(&br->idle_links));
}

// ---- in use ----

static void on_event(void *context, const struct endpoint_event *event)
{
	struct link *link = context;

	if (event->type == ENDPOINT_OPENED || event->type == ENDPOINT_REGISTERED ||
		(event->type == ENDPOINT_REACHES && event->reaches.reason == 0))
		link->doubtful = false;
	if (link->user.event != NULL)
		link->user.event(link->user.context, event);
	else if (event->type == ENDPOINT_WITHDRAWN)
		timer_start(&link->timer, on_withdrawn, 0);
}

static void on_way(void *context, const struct relay_way_report *report)
{
	const struct link *link = context;

	if (link->user.way != NULL)
		link->user.way(link->user.context, report);
}

static bool take_token(void *context, struct endpoint_token *out)
{
	const struct link *link = context;
	return link->user.token != NULL && link->user.token(link->user.context, out);
}

struct endpoint_driver *link_driver(const struct link *link)
{
	return link->driver;
}

bool link_is_doubtful(const struct link *link)
{
	return link->doubtful;
}

void link_pin(struct link *link, const uint8_t *key)
{
	link->config.relay_key_pinned = true;
	memcpy(link->config.relay_key, key, ENDPOINT_KEY_SIZE);
	core_pin_relay_key(endpoint_driver_core(link->driver));
}

// ---- the beginning ----

int link_open(struct link **out, struct operation *op, const struct endpoint_config *config,
	const struct link_user *user)
{
	struct link *link = malloc(sizeof(*link));

	if (link == NULL)
		return -ENOMEM;
	*link = (struct link){.br = op->br, .user = *user};
	link->config = *config;
	link->config.token = take_token;
	link->config.token_context = link;
	const int result = endpoint_driver_create(
		&link->driver, op->media_host->loop, &link->config, on_event, link);
	sodium_memzero(link->config.delivery_seed, ENDPOINT_KEY_SIZE);
	if (result != 0) {
		free(link);
		return result;
	}
	endpoint_driver_base(link->driver)->way_told = on_way;
	endpoint_driver_base(link->driver)->way_context = link;
	timer_init(&link->timer, op->host, link);
	*out = link;
	return 0;
}

static bool suits(const struct link *link, const struct endpoint_peer *self,
	const struct endpoint_config *wanted)
{
	const struct endpoint_config *has = &link->config;
	struct endpoint_peer its;

	endpoint_self(endpoint_driver_core(link->driver), &its);
	for (size_t i = 0; i < wanted->relay_count; i++)
		if (!transport_same(&has->relays[i], &wanted->relays[i]))
			return false;
	// The timer is late if the application has not turned the loop.
	return host_now_ms() < link->idle_until_ms && memcmp(&its, self, sizeof(its)) == 0 &&
	       has->relay_count == wanted->relay_count &&
	       has->relay_key_pinned == wanted->relay_key_pinned &&
	       memcmp(has->relay_key, wanted->relay_key, ENDPOINT_KEY_SIZE) == 0 &&
	       has->epoch_seconds == wanted->epoch_seconds &&
	       has->open_timeout_ms == wanted->open_timeout_ms;
}

// Renews the registration, because a relay that has failed is as silent as a contact who is away.
static void check_relay(void *context)
{
	const struct link *link = context;

	if (link->doubtful)
		endpoint_network_changed(endpoint_driver_core(link->driver), endpoint_driver_now());
}

struct link *link_borrow(
	struct operation *op, const struct endpoint_config *config, const struct link_user *user)
{
	struct link *link = LIST_FIRST(&op->br->idle_links);

	while (link != NULL && !suits(link, &op->self.peer, config))
		link = LIST_NEXT(link, idle);
	if (link == NULL)
		return NULL;
	LIST_REMOVE(link, idle);
	link->user = *user;
	link->doubtful = true;
	timer_start(&link->timer, check_relay, DOUBT_MS);
	return link;
}
