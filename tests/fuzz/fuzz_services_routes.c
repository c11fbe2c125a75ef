// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as the body of each route of names and waking, and as the gateway's path. Held: no
// request passes without its signature, code or secret, and the gateway knows its own endpoints.
//
// topic: services
// inputs: 300
// wrap: credit_good
// wrap: credit_cookie_good
// wrap: push_serves
#include "services/wake/private.h"
#include "lib/wire/subscription.h"
#include "tests/fuzz/demand.h"

#define URL "https://push.example.org"

static struct wake wake = {.config.gateway = URL};
static struct server server = {
	.wake = &wake, .names.settings.enabled = 1, .settings.epoch_seconds = 3600};
static struct exchange exchange;

bool __wrap_credit_good(const struct server *at, const struct exchange *of, const uint8_t *credit)
{
	(void)at, (void)of, (void)credit;
	return true;
}

bool __wrap_credit_cookie_good(const struct server *at, const uint8_t *cookie)
{
	(void)at, (void)cookie;
	return true;
}

bool __wrap_push_serves(const struct push *push, const struct services_token *token)
{
	(void)push, (void)token;
	return true;
}

// Returns the answer's status, or 0 if the request passes on to the event loop.
static unsigned ask(void (*check)(const struct server *, struct exchange *))
{
	free(exchange.answer);
	exchange.answer = NULL;
	exchange.status = 0;
	check(&server, &exchange);
	return exchange.status;
}

static void ask_gateway(void)
{
	static struct services_token token;
	static char path[2048];

	snprintf(path, sizeof(path), GATEWAY_PATH "%.*s", (int)exchange.size, exchange.body);
	exchange.path = path;
	DEMAND(ask(gateway_check_push) == 404);
	if (ask(gateway_check_endpoint) != 200)
		return;
	DEMAND(subscription_parse((const char *)exchange.answer, exchange.answer_size, &token) ==
		NULL);
	exchange.path = token.device + strlen(URL);
	DEMAND(ask(gateway_check_push) == 400);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	if (size == 0 || sodium_init() < 0)
		return 0;
	if (exchange.server == NULL)
		names_keys_derive(&server.names.keys, server.names.settings.secret);
	exchange.server = &server;
	exchange.size = size;
	exchange.body = malloc(size);
	DEMAND(exchange.body != NULL);
	memcpy(exchange.body, data, size);
	DEMAND(ask(names_check_ask) == 400 || size == sizeof(struct names_ask));
	DEMAND((ask(names_check_find) == 0) == (size == sizeof(struct names_find)));
	DEMAND(ask(names_check_put) >= 400);
	DEMAND(ask(wake_check_key) == 400 || exchange.answer_size == 1 + SERVICES_POINT_SIZE);
	DEMAND(ask(wake_check_test) == 400 || size > SERVICES_CREDIT_SIZE + SERVICES_KEY_SIZE);
	DEMAND(ask(wake_check_put) == 400 ||
		(exchange.status == 200 && exchange.answer[0] == SERVICES_WAKE_WRONG_CODE));
	ask_gateway();
	free(exchange.body);
	return 0;
}
