// SPDX-License-Identifier: BSD-3-Clause
// The client's platform layer, called the host. It has three implementations, chosen at link time:
// Linux (io/), WebAssembly (web/wasm/), and the simulation (tests/sim/messages_host.c). Each client
// has its own struct client_host, and uses it on its own thread.
//
// This header declares the event loop and its single alarm, on which engine/timer.h builds all
// timers. A platform also provides:
// - the time: endpoint_driver_now and time(3)
// - random bytes: libsodium's randombytes
// - UDP and DNS: io/core_io.h and resolve.h (not in WebAssembly)
// - HTTPS: mail/https.h
// - storage: storage.h
#pragma once

#include "endpoint/driver.h"

// The part of a host that all platforms share. Each platform's own host struct begins with it.
struct client_host {
	// The event loop for datagrams and HTTPS; opaque outside of the host.
	struct uv_loop_s *loop;
	struct timer *timers; // list of the active timers, sorted by due time
	// Counts the event loop's passes over the due timers (the calls of timers_run).
	uint64_t turn;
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
// Returns the event loop for the sockets and audio timers of voice calls. This is a second loop
// that runs whenever `host` runs. If no second loop is available, returns `host` itself.
struct client_host *host_for_calls(struct client_host *host);
// Calls the blocking function work(data) without interrupting voice calls, and returns its result.
// `work` may run on another thread, while this thread runs only the event loop of voice calls. A
// nested call, from a callback of that loop, blocks until the outer `work` has finished.
//
// With `work` NULL, the function only runs one iteration of the event loop of voice calls.
int host_run_beside_calls(struct client_host *host, int (*work)(void *data), void *data);

// Runs the timers that are due, and sets the alarm. The host calls it; engine/timer.c defines it.
void timers_run(struct client_host *host);

static inline uint64_t host_now_ms(void)
{
	return endpoint_driver_now().monotonic_ms;
}
