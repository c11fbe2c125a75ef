// SPDX-License-Identifier: BSD-3-Clause
// POST /v1/wake/remind: a sender has no receipt for its letter. If letters still wait in that
// queue, the owner gets a push as for a new letter. The answer does not tell whether any wait.
#include "services/wake/private.h"

void wake_check_remind(const struct server *server, struct exchange *exchange)
{
	struct services_wake_remind remind;
	if (wake_is_served(server, exchange) &&
		services_wake_remind_parse(exchange->body, exchange->size, &remind) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

static void on_looked(void *context, int result, const struct store_found *found, unsigned count,
	bool has_letters)
{
	struct exchange *exchange = context;
	struct services_wake_remind remind;
	(void)found, (void)count;
	if (result != 0) {
		server_refuse_store(exchange->server, exchange, result);
		return;
	}
	services_wake_remind_parse(exchange->body, exchange->size, &remind);
	if (has_letters)
		wake_letter(exchange->server, &(struct services_letter){.address = remind.address});
	wake_answer_result(exchange, SERVICES_WAKE_OK);
}

void wake_run_remind(struct server *server, struct exchange *exchange)
{
	struct services_wake_remind remind;
	if (!credit_take(server, exchange, NULL, 1, ROOM_NONE))
		return;
	services_wake_remind_parse(exchange->body, exchange->size, &remind);
	// This pull reads and deletes no letter.
	const struct store_queue queue = {.epoch = remind.epoch, .address = remind.address};
	const int result = store_pull(server->store, &queue, 1, 0, 0, on_looked, exchange);
	if (result != 0)
		on_looked(exchange, result, NULL, 0, false);
}
