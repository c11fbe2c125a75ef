// SPDX-License-Identifier: BSD-3-Clause
// Implements host.h on a libuv loop. The client's timers run in the idle phase, because libuv 1.44
// reads no socket while one of its own timers is due.
#include "endpoint/host.h"

#include "endpoint/io/background.h"

#include <uv.h>

#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

struct linux_host {
	struct client_host host;
	uv_loop_t loop;
	uv_timer_t alarm;
	uv_idle_t due;
	uv_async_t alive; // keeps the loop alive, so that it reports its time-out
	bool is_turning;
	int exact_fd; // see set_exact; -1: none
	uv_poll_t exact;

	struct linux_host *calls; // NULL until host_for_calls
	uv_prepare_t calls_turn;
	uv_poll_t calls_input;
	uv_timer_t calls_alarm;
	struct job *job; // that runs beside the calls; NULL: none
};

struct job {
	int (*work)(void *data);
	void *data;
	int result; // thread: w, until it posts `ended`
	uv_sem_t ended;
};

struct client_host *host_create(void)
{
	struct linux_host *h = calloc(1, sizeof(*h));

	if (h == NULL || uv_loop_init(&h->loop) != 0) {
		free(h);
		return NULL;
	}
	h->host.loop = &h->loop;
	h->exact_fd = -1;
	uv_timer_init(&h->loop, &h->alarm);
	uv_idle_init(&h->loop, &h->due);
	uv_async_init(&h->loop, &h->alive, NULL);
	h->alarm.data = h->due.data = h;
	return &h->host;
}

static void destroy(struct linux_host *h)
{
	uv_close((uv_handle_t *)&h->alive, NULL);
	uv_run(&h->loop, UV_RUN_DEFAULT);
	uv_close((uv_handle_t *)&h->alarm, NULL);
	uv_close((uv_handle_t *)&h->due, NULL);
	if (h->exact_fd >= 0) {
		uv_close((uv_handle_t *)&h->exact, NULL);
		close(h->exact_fd);
	}
	uv_run(&h->loop, UV_RUN_DEFAULT);
	uv_loop_close(&h->loop);
	free(h);
}

void host_destroy(struct client_host *host)
{
	struct linux_host *h = (struct linux_host *)host;

	if (h->calls != NULL) {
		uv_close((uv_handle_t *)&h->calls_turn, NULL);
		uv_close((uv_handle_t *)&h->calls_input, NULL);
		uv_close((uv_handle_t *)&h->calls_alarm, NULL);
		destroy(h->calls);
	}
	destroy(h);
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

// libuv sleeps for whole milliseconds from the end of the last work. So a held packet would still
// show the fraction of a millisecond that its encoding took. A timerfd ends that sleep on time.
static void set_exact(const struct linux_host *h, uint64_t at_ms)
{
	const uint64_t now_ns = uv_hrtime(), at_ns = at_ms * 1000000;
	const uint64_t ns = at_ns > now_ns ? at_ns - now_ns : 1;
	const struct itimerspec after = {
		.it_value = {(time_t)(ns / 1000000000), (long)(ns % 1000000000)}};

	(void)timerfd_settime(h->exact_fd, 0, &after, NULL);
}

static void on_exact(uv_poll_t *exact, int status, int events)
{
	struct linux_host *h = exact->data;
	uint64_t count;

	(void)status, (void)events;
	if (read(h->exact_fd, &count, sizeof(count)) > 0)
		host_alarm(&h->host, 0);
}

static void open_exact(struct linux_host *h)
{
	const int fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC);

	if (fd < 0)
		return;
	if (uv_poll_init(&h->loop, &h->exact, fd) != 0) {
		close(fd);
		return;
	}
	h->exact_fd = fd;
	h->exact.data = h;
	uv_poll_start(&h->exact, UV_READABLE, on_exact);
	uv_unref((uv_handle_t *)&h->exact);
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
	if (at_ms == ENDPOINT_NEVER)
		return;
	uv_timer_start(&h->alarm, on_alarm, at_ms - uv_now(&h->loop), 0);
	if (h->exact_fd >= 0)
		set_exact(h, at_ms);
}

void host_turn(struct client_host *host, bool waits)
{
	struct linux_host *h = (struct linux_host *)host;

	h->is_turning = true;
	uv_run(host->loop, waits ? UV_RUN_ONCE : UV_RUN_NOWAIT);
	h->is_turning = false;
}

// This and on_calls_input only end the sleep. on_calls_turn follows before the next one.
static void on_calls_alarm(uv_timer_t *alarm)
{
	(void)alarm;
}

static void on_calls_input(uv_poll_t *input, int status, int events)
{
	(void)input, (void)status, (void)events;
}

static void update_time(struct linux_host *h)
{
	uv_update_time(&h->loop);
	if (h->calls == NULL)
		return;
	uv_update_time(&h->calls->loop);
	const int ms = uv_backend_timeout(&h->calls->loop);
	if (ms >= 0)
		uv_timer_start(&h->calls_alarm, on_calls_alarm, (uint64_t)ms, 0);
	else
		uv_timer_stop(&h->calls_alarm);
}

int host_timeout(struct client_host *host)
{
	update_time((struct linux_host *)host);
	return uv_backend_timeout(host->loop);
}

int host_descriptor(const struct client_host *host)
{
	return uv_backend_fd(host->loop);
}

// ---- calls ----

static void on_calls_turn(uv_prepare_t *turn)
{
	struct linux_host *h = turn->data;

	host_turn(&h->calls->host, false);
	update_time(h);
}

struct client_host *host_for_calls(struct client_host *host)
{
	struct linux_host *h = (struct linux_host *)host;

	if (h->calls != NULL)
		return &h->calls->host;
	struct client_host *calls = host_create();
	if (calls == NULL)
		return host;
	if (uv_poll_init(&h->loop, &h->calls_input, host_descriptor(calls)) != 0) {
		host_destroy(calls);
		return host;
	}
	h->calls = (struct linux_host *)calls;
	open_exact(h->calls);
	uv_timer_init(&h->loop, &h->calls_alarm);
	uv_prepare_init(&h->loop, &h->calls_turn);
	h->calls_turn.data = h;
	uv_prepare_start(&h->calls_turn, on_calls_turn);
	uv_poll_start(&h->calls_input, UV_READABLE, on_calls_input);
	return calls;
}

static void run_job(void *pointer)
{
	struct job *job = *(struct job **)pointer;

	job->result = job->work(job->data);
	uv_sem_post(&job->ended);
}

static void on_job_done(void *context, const void *pointer)
{
	(void)pointer;
	((struct linux_host *)context)->job = NULL;
}

int host_run_beside_calls(struct client_host *host, int (*work)(void *data), void *data)
{
	struct linux_host *h = (struct linux_host *)host;
	struct job job = {.work = work, .data = data};

	if (h->job != NULL) {
		uv_sem_wait(&h->job->ended);
		uv_sem_post(&h->job->ended);
	}
	if (h->calls == NULL || h->calls->is_turning)
		return work != NULL ? work(data) : 0;
	if (work == NULL) {
		host_turn(&h->calls->host, false);
		return 0;
	}
	uv_sem_init(&job.ended, 0);
	h->job = &job;
	if (background_start(&h->calls->loop, &h->job, sizeof(void *), run_job, on_job_done, h) ==
		NULL) {
		job.result = work(data);
		h->job = NULL;
	}
	while (h->job != NULL)
		host_turn(&h->calls->host, true);
	uv_sem_destroy(&job.ended);
	return job.result;
}
