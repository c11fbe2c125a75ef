// SPDX-License-Identifier: BSD-3-Clause
// Implements host.h on a libuv loop. The client's timers run in the idle phase, because libuv 1.44
// reads no socket while one of its own timers is due.
#include "endpoint/host.h"

#include <uv.h>

#include <stdlib.h>

struct linux_host {
	struct client_host host;
	uv_loop_t loop;
	uv_timer_t alarm;
	uv_idle_t due;
	uv_async_t alive; // keeps the loop alive, so that it reports its time-out
};

struct client_host *host_create(void)
{
	struct linux_host *h = calloc(1, sizeof(*h));

	if (h == NULL || uv_loop_init(&h->loop) != 0) {
		free(h);
		return NULL;
	}
	h->host.loop = &h->loop;
	uv_timer_init(&h->loop, &h->alarm);
	uv_idle_init(&h->loop, &h->due);
	uv_async_init(&h->loop, &h->alive, NULL);
	h->alarm.data = h->due.data = h;
	return &h->host;
}

void host_destroy(struct client_host *host)
{
	struct linux_host *h = (struct linux_host *)host;

	uv_close((uv_handle_t *)&h->alive, NULL);
	uv_run(&h->loop, UV_RUN_DEFAULT);
	uv_close((uv_handle_t *)&h->alarm, NULL);
	uv_close((uv_handle_t *)&h->due, NULL);
	uv_run(&h->loop, UV_RUN_DEFAULT);
	uv_loop_close(&h->loop);
	free(h);
}

static void on_due(uv_idle_t *due)
{
	timers_run(due->data);
	uv_update_time(due->loop); // the time that they took must not add to the wait
}

static void on_alarm(uv_timer_t *alarm)
{
	host_alarm(alarm->data, 0);
}

void host_alarm(struct client_host *host, uint64_t at_ms)
{
	struct linux_host *h = (struct linux_host *)host;

	uv_timer_stop(&h->alarm);
	if (at_ms <= host_now_ms()) {
		uv_idle_start(&h->due, on_due);
		return;
	}
	uv_idle_stop(&h->due);
	if (at_ms != ENDPOINT_NEVER)
		uv_timer_start(&h->alarm, on_alarm, at_ms - uv_now(&h->loop), 0);
}

void host_turn(struct client_host *host, bool waits)
{
	uv_run(host->loop, waits ? UV_RUN_ONCE : UV_RUN_NOWAIT);
}

int host_timeout(struct client_host *host)
{
	uv_update_time(host->loop);
	return uv_backend_timeout(host->loop);
}

int host_descriptor(const struct client_host *host)
{
	return uv_backend_fd(host->loop);
}
