// SPDX-License-Identifier: BSD-3-Clause
// See include/uv.h.
#include "endpoint/web/wasm/include/uv.h"

#include "endpoint/web/wasm/host.h"

int uv_loop_init(uv_loop_t *loop)
{
	*loop = (uv_loop_t){0};
	uv_update_time(loop);
	return 0;
}

void uv_update_time(uv_loop_t *loop)
{
	loop->now_ms = (uint64_t)host_monotonic_ms();
}

uint64_t uv_now(const uv_loop_t *loop)
{
	return loop->now_ms;
}

int uv_timer_init(uv_loop_t *loop, uv_timer_t *timer)
{
	timer->loop = loop;
	return 0;
}

int uv_timer_stop(uv_timer_t *timer)
{
	uv_handle_t **link = &timer->loop->first;

	while (*link != NULL && *link != timer)
		link = &(*link)->next;
	if (*link != NULL)
		*link = timer->next;
	return 0;
}

static void schedule(uv_handle_t *handle, uint64_t after_ms)
{
	uv_handle_t **link = &handle->loop->first;

	handle->due_ms = handle->loop->now_ms + after_ms;
	handle->turn = handle->loop->turn;
	while (*link != NULL && (*link)->due_ms <= handle->due_ms)
		link = &(*link)->next;
	handle->next = *link;
	*link = handle;
}

int uv_timer_start(uv_timer_t *timer, uv_timer_cb run, uint64_t after_ms, uint64_t repeat_ms)
{
	uv_timer_stop(timer);
	timer->run = run;
	timer->repeat_ms = repeat_ms;
	timer->repeats = repeat_ms > 0;
	// 1 ms only asks for the next turn, and a hidden tab would stretch it to a second.
	if (run != NULL)
		schedule(timer, after_ms > 1 ? after_ms : 0);
	return 0;
}

int uv_idle_start(uv_idle_t *idle, uv_timer_cb run)
{
	uv_timer_start(idle, run, 0, 0);
	idle->repeats = true;
	return 0;
}

void uv_close(uv_handle_t *handle, uv_timer_cb closed)
{
	uv_timer_start(handle, closed, 0, 0);
}

int uv_run(uv_loop_t *loop, uv_run_mode mode)
{
	(void)mode;
	uv_update_time(loop);
	loop->turn++;
	while (uv_backend_timeout(loop) == 0 && loop->first->turn < loop->turn) {
		uv_handle_t *handle = loop->first;
		loop->first = handle->next;
		if (handle->repeats)
			schedule(handle, handle->repeat_ms);
		handle->run(handle);
	}
	return loop->first != NULL;
}

int uv_backend_timeout(const uv_loop_t *loop)
{
	if (loop->first == NULL)
		return -1;
	return loop->first->due_ms > loop->now_ms ? (int)(loop->first->due_ms - loop->now_ms) : 0;
}
