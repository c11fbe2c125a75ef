// SPDX-License-Identifier: BSD-3-Clause
// See wake.h. Opens, reports and closes the service.
#include "services/wake/private.h"

#include "services/control_link.h"

enum { SOURCE_PLACES = 1 << 16, STACK_USED = 128 * 1024 };

bool wake_is_served(const struct server *server, struct exchange *exchange)
{
	if (!server->wake)
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
	return server->wake != NULL;
}

void wake_answer(struct exchange *exchange, const void *bytes, size_t size)
{
	uint8_t *body = malloc(size);
	if (body)
		exchange_answer(exchange, 200, memcpy(body, bytes, size), size);
	else
		exchange_answer(exchange, 503, NULL, 0);
}

void wake_answer_result(struct exchange *exchange, enum services_wake_result result)
{
	wake_answer(exchange, &(uint8_t){(uint8_t)result}, 1);
}

void wake_derive(const struct server *server, const char *label, const void *input,
	size_t input_size, void *out, size_t size)
{
	uint8_t personal[crypto_generichash_blake2b_PERSONALBYTES] = {0};
	memcpy(personal, label, strnlen(label, sizeof(personal)));
	crypto_generichash_blake2b_salt_personal(out, size, input, input_size,
		server->settings.secret, sizeof(server->settings.secret), NULL, personal);
}

int wake_open(struct server *server)
{
	const struct control_push *settings = control_link_push_settings(server->control);
	if (!settings->config.enabled)
		return 0;
	struct wake *wake = server->wake = calloc(1, sizeof(*wake));
	if (!wake)
		return -ENOMEM;
	wake->config = settings->config;
	rations_open(&wake->rations);
	wake->push = push_open(server->loop, control_link_pacer(server->control), settings);
	return wake->push ? budget_open(&wake->tests, SOURCE_PLACES) : -ENOMEM;
}

void wake_drain(struct server *server)
{
	struct wake *wake = server->wake;
	if (!wake || !wake->push)
		return;
	wake->drains = true;
	push_stop(wake->push);
	disk_count_settle(&wake->disk_count);
}

void wake_close(struct server *server)
{
	struct wake *wake = server->wake;
	if (!wake)
		return;
	if (wake->push)
		push_close(wake->push);
	disk_count_close(&wake->disk_count, (uint32_t)wake->counters[WAKE_waiting]);
	alarms_close(wake);
	rations_close(&wake->rations);
	budget_close(&wake->tests);
	free(wake);
	server->wake = NULL;
}

void wake_tick(struct server *server)
{
	struct wake *wake = server->wake;
	struct control_push_report report;
	if (!wake)
		return;
	rations_sweep(&wake->rations, uv_now(server->loop));
	budget_sweep(&wake->tests, server_time(), 0);
	disk_count_update(&wake->disk_count, (uint32_t)wake->counters[WAKE_waiting]);
	push_report(wake->push, &report);
	memcpy(report.wakes, wake->counters, sizeof(report.wakes));
	report.wakes[WAKE_full] += wake->rations.refusals;
	control_link_send(server->control, &report, sizeof(report));
	sodium_stackzero(STACK_USED); // parsed tokens are copies
}
