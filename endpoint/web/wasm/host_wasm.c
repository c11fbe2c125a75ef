// SPDX-License-Identifier: BSD-3-Clause
// Implements host.h by JavaScript, which turns the loop by br_process.
#include "endpoint/host.h"
#include "endpoint/web/wasm/imports.h"

#include <sodium.h>
#include <stdlib.h>
#include <time.h>

struct wasm_host {
	struct client_host host;
	uint64_t alarm_ms;
};

struct client_host *host_create(void)
{
	struct wasm_host *h = calloc(1, sizeof(*h));

	return (struct client_host *)h;
}

// Only notes the time, because JavaScript calls br_process after each other call.
int host_run_beside_calls(struct client_host *host, int (*work)(void *data), void *data)
{
	(void)host;
	return work != NULL ? work(data) : 0;
}

void host_alarm(struct client_host *host, uint64_t at_ms)
{
	((struct wasm_host *)host)->alarm_ms = at_ms;
}

void host_turn(struct client_host *host, bool waits)
{
	(void)waits;
	timers_run(host);
}

int host_timeout(struct client_host *host)
{
	const uint64_t now_ms = host_now_ms(), at_ms = ((struct wasm_host *)host)->alarm_ms;

	if (host->timers == NULL)
		return -1;
	return at_ms > now_ms ? (int)(at_ms - now_ms) : 0;
}

time_t time(time_t *out)
{
	const time_t now = (time_t)(host_wall_ms() / 1000);

	if (out != NULL)
		*out = now;
	return now;
}

struct endpoint_time endpoint_driver_now(void)
{
	return (struct endpoint_time){(uint64_t)host_monotonic_ms(), (uint64_t)time(NULL)};
}

// Has nothing to choose: libsodium starts with its portable implementations.
int sodium_init(void)
{
	return 0;
}

void sodium_misuse(void)
{
	abort();
}

void randombytes_buf(void *const out, const size_t size)
{
	host_random(out, size);
}

// Draws 64 bits, so the bias is below 2^-32.
uint32_t randombytes_uniform(const uint32_t bound)
{
	uint64_t number;

	host_random(&number, sizeof(number));
	return bound > 0 ? (uint32_t)(number % bound) : 0;
}
