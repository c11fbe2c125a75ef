// SPDX-License-Identifier: BSD-3-Clause
// See slot_clock.h.
#include "endpoint/client/relay/slot_clock.h"

#include <uv.h>

#include <sodium.h>

#include <stdlib.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum {
	MS_NS = 1000000,
	JITTER_NS = 6 * MS_NS,
	CODEC_MS = 12, // after a beat: behind the jitter, and in time for the next beat
};

struct slot_clock {
	struct operation *op;
	struct phone *phone;
	uv_poll_t poll;
	int fd;
	uint64_t beat_ms; // of the next slot; 0: none runs
};

// Returns the first time from at_ms on that has the phase of like_ms.
static uint64_t in_phase(uint64_t at_ms, uint64_t like_ms)
{
	return at_ms +
	       (like_ms % PHONE_SLOT_MS + PHONE_SLOT_MS - at_ms % PHONE_SLOT_MS) % PHONE_SLOT_MS;
}

static void set(struct slot_clock *clock, uint64_t beat_ms)
{
	const uint64_t ns = beat_ms != 0 ? beat_ms * MS_NS + randombytes_uniform(JITTER_NS) : 0;
	const struct itimerspec at = {
		.it_value = {(time_t)(ns / 1000000000), (long)(ns % 1000000000)}};

	clock->beat_ms = beat_ms;
	(void)timerfd_settime(clock->fd, TFD_TIMER_ABSTIME, &at, NULL); // also clears an expiry
}

static void on_due(uv_poll_t *poll, int status, int events)
{
	struct slot_clock *clock = poll->data;
	const struct endpoint_time now = endpoint_driver_now();

	(void)status, (void)events;
	set(clock, phone_slots_send(clock->phone, now)
			   ? in_phase(uv_hrtime() / MS_NS + 1, clock->beat_ms)
			   : 0);
}

static void on_told(void *context, bool covered)
{
	struct slot_clock *clock = context;

	if (covered && clock->beat_ms == 0)
		set(clock, uv_hrtime() / MS_NS + randombytes_uniform(PHONE_SLOT_MS));
	operation_emit_reason(clock->op, BR_NOTICE, json_pack("{s:b}", "covered", covered),
		covered ? REASON(CALL_COVERED) : REASON(CALL_UNCOVERED));
}

struct slot_clock *slot_clock_open(struct operation *op, struct phone *phone)
{
	struct slot_clock *clock = malloc(sizeof(*clock));

	if (clock == NULL)
		return NULL;
	*clock = (struct slot_clock){.op = op,
		.phone = phone,
		.fd = timerfd_create(CLOCK_MONOTONIC, TFD_NONBLOCK | TFD_CLOEXEC)};
	if (clock->fd < 0 || uv_poll_init(op->media_host->loop, &clock->poll, clock->fd) != 0) {
		if (clock->fd >= 0)
			close(clock->fd);
		free(clock);
		return NULL;
	}
	clock->poll.data = clock;
	uv_poll_start(&clock->poll, UV_READABLE, on_due);
	phone_slots_enable(
		phone, &(struct phone_slots_config){op->settings.cover_call, on_told, clock});
	return clock;
}

bool slot_clock_runs(const struct slot_clock *clock)
{
	return clock != NULL && clock->beat_ms != 0;
}

uint64_t slot_clock_between(const struct slot_clock *clock, uint64_t at_ms)
{
	return slot_clock_runs(clock) ? in_phase(at_ms, clock->beat_ms + CODEC_MS) : at_ms;
}

static void on_closed(uv_handle_t *poll)
{
	free(poll->data);
}

void slot_clock_close(struct slot_clock *clock)
{
	if (clock == NULL)
		return;
	uv_close((uv_handle_t *)&clock->poll, on_closed);
	close(clock->fd);
}
