// SPDX-License-Identifier: BSD-3-Clause
// Implements mail/https.h by JavaScript's requests.
#include "endpoint/mail/https.h"

#include "endpoint/mail/node_check.h"
#include "endpoint/web/wasm/imports.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	PORT = 443,
	APART_MS = 250,
	ENTRANCE_MS = 1000,                            // its head start
	ENTRANCE = 2 * ENDPOINT_CONTACT_ADDRESSES_MAX, // its number among the tries
	TRIES_MAX,
};

struct https {
	const struct https_calls *calls;
	void *context;
	struct endpoint_contact_relay relay;
	struct attempt {
		struct https *https;
		char place[ENDPOINT_CONTACT_NAME_MAX + 24];
	} tries[TRIES_MAX], *chosen; // the one that has proved the relay's key serves all requests
	unsigned running;
	struct node_check check;
	enum https_trouble trouble; // the one that tells most
	char text[512];
};

static void cancel(struct https *https)
{
	for (unsigned i = 0; i < TRIES_MAX; i++)
		host_cancel(&https->tries[i]);
	https->running = 0;
}

static void ask_node(struct https *https, struct attempt *attempt, unsigned delay_ms)
{
	attempt->https = https;
	host_request(
		https, attempt, delay_ms, "GET", attempt->place, "/v1/node", NULL, NULL, 0, NULL);
}

// Returns true if a try has begun. A browser needs a host name. The name is derived, because a
// relay could give each user another one.
static bool try_entrance(struct https *https)
{
	struct attempt *attempt = &https->tries[ENTRANCE];
	const char *name = https->relay.addresses[0].name;
	struct endpoint_contact_address to;

	if (https->calls->entrance == NULL || !https->calls->entrance(https->context, &to))
		return false;
	if (name[0] != 0 && host_checks_names())
		snprintf(attempt->place, sizeof(attempt->place), "entrance.%s:%u", name,
			to.transport.port);
	else
		endpoint_contact_address_format(&to, attempt->place, sizeof(attempt->place));
	ask_node(https, attempt, 0);
	return true;
}

static void try_addresses(struct https *https, unsigned delay_ms)
{
	const size_t count = https->relay.address_count;

	for (size_t i = 0; i < 2 * count; i++) {
		struct endpoint_contact_address to =
			https->relay.addresses[i < count ? i : i - count];
		struct attempt *attempt = &https->tries[i];
		if (i < count)
			to.transport.port = PORT;
		else if (to.transport.port == PORT)
			continue;
		endpoint_contact_address_format(&to, attempt->place, sizeof(attempt->place));
		ask_node(https, attempt, delay_ms + https->running++ * APART_MS);
	}
}

void https_reconnect(struct https *https)
{
	cancel(https);
	https->chosen = NULL;
	https->text[0] = 0;
	const bool has_entrance = try_entrance(https);
	try_addresses(https, has_entrance ? ENTRANCE_MS : 0);
	https->running += has_entrance;
}

struct https *https_open(struct uv_loop_s *loop, const struct endpoint_contact_relay *relay,
	const struct https_calls *calls, void *context)
{
	struct https *https = malloc(sizeof(*https));

	(void)loop;
	if (https == NULL)
		return NULL;
	*https = (struct https){.calls = calls, .context = context, .relay = *relay};
	https_reconnect(https);
	return https;
}

void https_send(struct https *https, const struct https_request *request)
{
	host_request(https, https->chosen, 0, request->method, https->chosen->place, request->path,
		request->header, request->body, request->size, https->check.tls_key);
}

void https_close(struct https *https)
{
	if (https != NULL)
		cancel(https);
	host_cancel(https);
	free(https);
}

static void fail_try(struct https *https, enum https_trouble trouble, const char *text)
{
	char copy[sizeof(https->text)];

	if (https->text[0] == 0 || trouble > https->trouble) {
		https->trouble = trouble;
		snprintf(https->text, sizeof(https->text), "%s", text);
	}
	if (--https->running == 0)
		https->calls->trouble(
			https->context, https->trouble, memcpy(copy, https->text, sizeof(copy)));
}

// Ends a request. tls_key: that of its connection; NULL in a browser, which has checked the
// certificate instead. error: NULL, or why no whole answer has come. entrance: that header, or
// NULL.
void EXPORT(web_answer)(struct attempt *attempt, unsigned status, const uint8_t *body, size_t size,
	const uint8_t *tls_key, const char *error, const char *entrance)
{
	struct https *https = attempt->https;
	struct node_check check = {0};
	char place[NODE_CHECK_PLACE_SIZE];

	if (https->chosen != NULL && (error == NULL || (status / 100 == 2 && size > 0))) {
		https->calls->answer(
			https->context, &(struct https_answer){status, body, size, error != NULL});
	} else if (https->chosen != NULL) {
		https->calls->trouble(https->context, HTTPS_BROKEN, error);
	} else if (attempt == &https->tries[ENTRANCE] && https->text[0] == 0 &&
		   (error != NULL || !node_check(&check, &https->relay, body, size, tls_key))) {
		cancel(https); // the head start ends
		try_addresses(https, 0);
	} else if (error != NULL) {
		fail_try(https, HTTPS_SILENT, error);
	} else if (status >= 502) { // also from a reverse proxy
		fail_try(https, HTTPS_UNAVAILABLE, NODE_CHECK_UNAVAILABLE);
	} else if (!node_check(&check, &https->relay, body, size, tls_key)) {
		fail_try(https, check.trouble, check.text);
	} else {
		cancel(https);
		https->chosen = attempt;
		https->check = check;
		if (https->calls->named != NULL)
			https->calls->named(https->context,
				node_check_format_address(place, entrance, attempt->place));
		https->calls->ready(https->context, body, check.relay_key);
	}
}
