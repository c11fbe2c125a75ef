// SPDX-License-Identifier: BSD-3-Clause
// Asks whether our relay passes calls and data on to another one.
//
// If our relay stays silent, the application may show its address to the other relay. A paused
// process must not look like that, so the limit counts tries instead of time.
#include "endpoint/core/private.h"

#include <sodium.h>

#include <errno.h>
#include <string.h>

enum { AGAIN_MS = 200, TRIES = 25 };

static void end(struct reach *reach)
{
	*reach = (struct reach){0};
	core_request_clear(&reach->request);
}

void core_reaches_clear(struct endpoint *e)
{
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++)
		end(&e->reaches[i]);
}

static void begin(struct endpoint *e, struct reach *reach)
{
	reach->tries_left = TRIES;
	core_request_begin(e, &reach->request);
}

struct reach *core_reach_ask(struct endpoint *e, const uint8_t relay_key[static NATIVE_KEY_SIZE])
{
	struct reach *unused = NULL;
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++) {
		struct reach *reach = &e->reaches[i];
		if (!reach->used)
			unused = reach;
		else if (memcmp(reach->relay_key, relay_key, NATIVE_KEY_SIZE) == 0)
			return reach;
	}
	if (unused == NULL)
		return NULL;
	unused->used = true;
	memcpy(unused->relay_key, relay_key, NATIVE_KEY_SIZE);
	if (e->path.state == PATH_UP)
		begin(e, unused); // the deadline, now, sends
	return unused;
}

int endpoint_ask_reach(struct endpoint *endpoint, const uint8_t relay_key[ENDPOINT_KEY_SIZE],
	struct endpoint_time now)
{
	if (!endpoint->connecting)
		return -ENOTCONN;
	core_enter(endpoint, now);
	struct reach *reach = core_reach_ask(endpoint, relay_key);
	if (reach != NULL)
		reach->wanted = true;
	core_leave(endpoint);
	return reach == NULL ? -EMFILE : 0;
}

// There is contact with our relay: questions that have waited for it are asked.
void core_reaches_connected(struct endpoint *e)
{
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++)
		if (e->reaches[i].used && e->reaches[i].request.due == ENDPOINT_NEVER)
			begin(e, &e->reaches[i]);
}

static void answered(struct endpoint *e, struct reach *reach, uint8_t reason)
{
	const struct reach was = *reach;

	end(reach);
	if (reason != 0)
		core_open_not_passed(e, was.relay_key, reason);
	if (was.wanted)
		core_event(e, &(struct endpoint_event){
				      .type = ENDPOINT_REACHES,
				      .reaches = {.relay_key = was.relay_key, .reason = reason},
			      });
}

static void send(struct endpoint *e, struct reach *reach)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	size_t size = native_reach_build(message, sizeof(message),
		&(struct native_reach){
			.transaction = reach->request.transaction,
			.cookie = core_path_show(e),
			.relay = reach->relay_key,
		});

	core_request_sent(e, &reach->request, AGAIN_MS);
	reach->request.due = e->now.monotonic_ms + AGAIN_MS; // no jitter: five tries take a second
	core_send(e, message, size);
	reach->tries_left--;
}

void core_reaches_tick(struct endpoint *e)
{
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++) {
		struct reach *reach = &e->reaches[i];
		if (!reach->used || !core_due(e, reach->request.due))
			continue;
		if (reach->tries_left == 0)
			answered(e, reach, NATIVE_REFUSED_RELAY_UNKNOWN);
		else
			send(e, reach);
	}
}

uint64_t core_reaches_deadline(const struct endpoint *e)
{
	uint64_t at = ENDPOINT_NEVER;
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++)
		at = number_min(at, e->reaches[i].request.due);
	return at;
}

static struct reach *of_transaction(struct endpoint *e, const uint8_t *transaction)
{
	for (unsigned i = 0; i < CORE_REACHES_MAX; i++)
		if (core_request_is(&e->reaches[i].request, transaction))
			return &e->reaches[i];
	return NULL;
}

bool core_reach_challenge(struct endpoint *e, const struct native_challenge *m)
{
	struct reach *reach = of_transaction(e, m->transaction);

	if (reach == NULL)
		return false;
	core_request_challenged(e, &reach->request);
	core_path_cookie(e, m->cookie);
	core_reaches_tick(e);
	return true;
}

bool core_reach_reached(struct endpoint *e, const struct native_reached *m)
{
	struct reach *reach = of_transaction(e, m->transaction);

	if (reach == NULL || memcmp(reach->relay_key, m->relay, NATIVE_RELAY_ID_SIZE) != 0)
		return false;
	answered(e, reach, m->reason);
	return true;
}
