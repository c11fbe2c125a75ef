// SPDX-License-Identifier: BSD-3-Clause
// Runs a protocol core, which does no I/O itself, on a libuv loop. The core gets datagrams, the
// time and network changes through struct core_io_calls. It sends datagrams and sets its deadline
// through the functions below. A datagram that the kernel does not accept at once is dropped,
// because cores retransmit important messages.
//
//     core_io_create -> core_io_open (each socket) -> core_io_send, core_io_deadline ...
//     -> core_io_close -> closed
//
// Everything runs on the loop's thread. A callback may call any function.
#pragma once

#include "endpoint/io/udp_socket.h"

enum {
	CORE_IO_SOCKETS = 336,
	CORE_IO_ANY = -1,
	// The largest datagram, in bytes. Longer ones are dropped; none of our protocols sends any.
	CORE_IO_DATAGRAM_MAX = 4096,
};

struct uv_loop_s;
struct core_io;

// The core's callbacks. `burst`, `icmp_error` and `network_changed` may be NULL.
struct core_io_calls {
	void (*receive)(void *context, unsigned socket, const struct endpoint_transport *source,
		const uint8_t *data, size_t size);
	// Runs before (`begins` is true) and after (false) each batch of received datagrams. Only a
	// core that has used core_io_send_bulk gets these calls.
	void (*burst)(void *context, bool begins);
	// Reports an ICMP error. Only sockets opened with udp_socket_options.probing report them.
	void (*icmp_error)(void *context, unsigned socket, const struct udp_error *error);
	// Runs when the deadline is reached. Returns the next deadline, as for core_io_deadline.
	uint64_t (*tick)(void *context);
	// Reports changed links, addresses or routes. The first change is reported at once. Later
	// changes are coalesced into at most one report every 50 ms.
	void (*network_changed)(void *context);
};

// Returns the current time, for the `now` argument of a core's functions.
struct endpoint_time core_io_now(void);

// Creates the I/O layer for one core, with no socket open yet. `calls` must outlive it. Returns
// NULL if out of memory.
struct core_io *core_io_create(
	struct uv_loop_s *loop, const struct core_io_calls *calls, void *context);

// Opens a UDP socket. The other functions name the socket by `number`, an index below
// CORE_IO_SOCKETS that must be unused. CORE_IO_ANY picks the lowest unused index. Returns the
// index, or a negative errno: -EMFILE if all are in use.
[[nodiscard]] int core_io_open(
	struct core_io *io, int number, const struct udp_socket_options *options);
bool core_io_is_open(const struct core_io *io, unsigned number);
// Returns the socket's descriptor, for setting socket options, or -1 if the socket is not open.
int core_io_descriptor(const struct core_io *io, unsigned number);
// Returns the socket's local port, or 0 if the socket is not open.
uint16_t core_io_port(const struct core_io *io, unsigned number);
// Closes a socket and stops its callbacks. Its number is free at once.
void core_io_close_socket(struct core_io *io, unsigned number);

// Sends a datagram. hops: the TTL, or 0 for the default. Returns 0 or a negative errno; -EBADF: the
// socket is not open.
int core_io_send(struct core_io *io, unsigned number, const struct endpoint_transport *destination,
	const void *data, size_t size, unsigned hops);

// Sends a datagram, which may be batched with the next datagrams. The batch leaves before the loop
// waits again. Once this function has been used, the kernel may also coalesce received datagrams.
void core_io_send_bulk(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size);

// Sets whether datagrams above the path MTU are dropped (true) or fragmented (false).
void core_io_forbid_fragments(struct core_io *io, bool whole);

// Schedules `tick` for the time `at` or later, and replaces the previous deadline. `at` is on the
// clock of core_io_now's monotonic_ms, or ENDPOINT_NEVER.
void core_io_deadline(struct core_io *io, uint64_t at);

// Converts the absolute time `at` (monotonic_ms) to a timeout for uv_timer_start. The result is at
// least `least` ms.
//
// A timer that restarts itself must pass 1 as `least`, and its callback must not call
// uv_update_time. Otherwise timers could starve the sockets, because libuv 1.44 reads no socket
// while any timer is due.
uint64_t core_io_timeout(const struct uv_loop_s *loop, uint64_t at, uint64_t least);

// Hooks that intercept datagrams, for the fallback to TLS where UDP is blocked (relay_detour.h).
// send: sees each outgoing datagram. If it returns true, the datagram is not sent by UDP.
// receive: sees each incoming datagram. If it returns true, the core does not get the datagram.
struct core_io_detour {
	bool (*send)(void *context, unsigned socket, const struct endpoint_transport *destination,
		const void *data, size_t size);
	bool (*receive)(void *context, const struct endpoint_transport *source, const uint8_t *data,
		size_t size);
	// Reports changed links, addresses or routes, just before the core learns of them.
	void (*network_changed)(void *context);
};
// Installs the hooks, which are not copied and must stay valid. NULL removes them.
void core_io_set_detour(struct core_io *io, const struct core_io_detour *detour, void *context);
// Sends a datagram by UDP as core_io_send does, but bypasses the hooks of struct core_io_detour.
// The TLS fallback calls it.
int core_io_send_udp(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size, unsigned hops);
// Passes a datagram to the core as if this socket had received it. Bypasses the hooks of struct
// core_io_detour.
void core_io_deliver(struct core_io *io, unsigned number, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);

struct uv_loop_s *core_io_loop(const struct core_io *io);

// Stops all callbacks. The loop later calls `closed` once, with the context of core_io_create, and
// frees io.
void core_io_close(struct core_io *io, void (*closed)(void *context));
bool core_io_closing(const struct core_io *io);
// core_io_hold and core_io_release make core_io_close wait for the caller's own libuv handles
// before it reports completion. Call core_io_hold when such a handle opens, and core_io_release
// when it has closed.
void core_io_hold(struct core_io *io);
void core_io_release(struct core_io *io);
