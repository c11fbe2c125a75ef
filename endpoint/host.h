// SPDX-License-Identifier: BSD-3-Clause
// The client's platform layer, called the host. The linker chooses one of three hosts: Linux (io/),
// WebAssembly (web/wasm/), or the simulation (tests/sim/messages_host.c).
//
//     time        endpoint_driver_now and time(3)
//     timers      one alarm, below; engine/timer.h builds all timers on it
//     randomness  libsodium's randombytes
//     datagrams   io/core_io.h and resolve.h; WebAssembly has none
//     HTTPS       mail/https.h
//     storage     storage.h
//
// Each client has its own struct client_host, and uses it on its own thread.
#pragma once

#include "endpoint/driver.h"

// The part of a host that all platforms share. Each platform's own host struct begins with it.
struct client_host {
	// The event loop for datagrams and HTTPS; opaque outside of the host.
	struct uv_loop_s *loop;
	struct timer *timers; // list of the active timers, sorted by due time
	uint64_t turn;        // counts the calls of timers_run
};

// Creates a host with its event loop. Returns NULL on failure.
struct client_host *host_create(void);
// Runs the event loop until no timer or socket is left, and frees the host.
void host_destroy(struct client_host *host);
// Makes the event loop call timers_run at the time at_ms, but at most once per loop iteration.
// ENDPOINT_NEVER cancels the alarm.
void host_alarm(struct client_host *host, uint64_t at_ms);
// Runs one iteration of the event loop. If `waits` is true, it may sleep until the alarm or the
// next input.
void host_turn(struct client_host *host, bool waits);
// Returns the milliseconds until host_turn has to be called again, or -1 if there is no deadline.
int host_timeout(struct client_host *host);
// Returns a file descriptor to poll. It is readable when host_turn has input to process.
int host_descriptor(const struct client_host *host);
// Returns the host that runs the sockets and audio timers of voice calls, which may be `host`
// itself. Each loop iteration of `host` also runs the returned host.
struct client_host *host_for_calls(struct client_host *host);
// Runs the blocking function work(data) without interrupting voice calls, and returns its result.
// `work` may run on another thread. Meanwhile only the loop of host_for_calls runs. If work is
// NULL, runs that loop once. If a callback of that loop calls this function again, the inner call
// blocks until the outer `work` has ended.
int host_run_beside_calls(struct client_host *host, int (*work)(void *data), void *data);

// Runs the timers that are due, and sets the alarm. The host calls it; engine/timer.c defines it.
void timers_run(struct client_host *host);

static inline uint64_t host_now_ms(void)
{
	return endpoint_driver_now().monotonic_ms;
}
