// SPDX-License-Identifier: BSD-3-Clause
// Runs a core that does no I/O itself on a libuv loop. Datagrams, the time and changes of the
// network go in by struct core_io_calls; datagrams and the next deadline come out by functions.
// Datagrams that the kernel does not take at once are lost, as on the way: cores repeat what
// matters.
//
//     core_io_create -> core_io_open (each socket) -> core_io_send, core_io_deadline ...
//     -> core_io_close -> closed
//
// Everything on the loop's thread. Any function may be called from inside a call.
#pragma once

#include "endpoint/io/udp_socket.h"

enum {
	CORE_IO_SOCKETS = 336,
	CORE_IO_ANY = -1,
	CORE_IO_DATAGRAM_MAX = 4096, // longer ones are not received; no message is as long
};

struct uv_loop_s;
struct core_io;

// What the core is told. NULL: it does not want to know.
struct core_io_calls {
	void (*receive)(void *context, unsigned socket, const struct endpoint_transport *source,
		const uint8_t *data, size_t size);
	// Begins: what is received until it ends came together. Only after core_io_send_bulk.
	void (*burst)(void *context, bool begins);
	// ICMP, for sockets that are probing.
	void (*unreachable)(void *context, unsigned socket, const struct udp_error *error);
	// The deadline has come. Returns the next one, as for core_io_deadline.
	uint64_t (*tick)(void *context);
	// Links, addresses or routes have changed. The first of several changes is told at once,
	// the others together, every 50 ms at most.
	void (*network_changed)(void *context);
};

// Now, for every function of a core.
struct endpoint_time core_io_now(void);

// calls: stay where they are. NULL: no memory.
struct core_io *core_io_create(
	struct uv_loop_s *loop, const struct core_io_calls *calls, void *context);

// number: below CORE_IO_SOCKETS and not open; CORE_IO_ANY: the lowest free one. Returns the number,
// or a negative errno; -EMFILE: all are open.
int core_io_open(struct core_io *io, int number, const struct udp_socket_options *options);
bool core_io_is_open(const struct core_io *io, unsigned number);
// The socket's descriptor, for options of its own; -1: it is not open.
int core_io_descriptor(const struct core_io *io, unsigned number);
// 0: it is not open.
uint16_t core_io_port(const struct core_io *io, unsigned number);
// Nothing more comes from this socket. Its number is free at once.
void core_io_shut(struct core_io *io, unsigned number);

// hops: 0 for as many as usual. 0 or a negative errno; -EBADF: the socket is not open.
int core_io_send(struct core_io *io, unsigned number, const struct endpoint_transport *destination,
	const void *data, size_t size, unsigned hops);

// The same for one of many: it may leave together with those that follow at once, before the loop
// waits again. From the first one on, the kernel may put together what comes.
void core_io_send_bulk(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size);

// Whether datagrams that are too long for their way are lost from now on, instead of fragmented.
void core_io_whole(struct core_io *io, bool whole);

// When tick is to be called, by core_io_now's monotonic_ms, never earlier; ENDPOINT_NEVER. It takes
// the place of the deadline before.
void core_io_deadline(struct core_io *io, uint64_t at);

// Returns uv_timer_start's timeout for the moment `at` of the same clock. A timer that starts
// itself again needs a `least` of 1. Its callback must not call uv_update_time: libuv 1.44 reads no
// socket while any timer is due, and two slow timers would keep each other due.
uint64_t core_io_timeout(const struct uv_loop_s *loop, uint64_t at, uint64_t least);

// Stands between the sockets and the core (endpoint/stream). send: of what the core sends; true: it
// has gone another way. receive: of what has come; true: it is not for the core.
struct core_io_detour {
	bool (*send)(void *context, unsigned socket, const struct endpoint_transport *destination,
		const void *data, size_t size);
	bool (*receive)(void *context, const struct endpoint_transport *source, const uint8_t *data,
		size_t size);
	void (*network_changed)(void *context); // before the core is told
};
// detour: stays where it is; NULL: none any more.
void core_io_set_detour(struct core_io *io, const struct core_io_detour *detour, void *context);
// By a detour: the same as core_io_send and what follows from a datagram, past the detour itself.
int core_io_send_straight(struct core_io *io, unsigned number,
	const struct endpoint_transport *destination, const void *data, size_t size, unsigned hops);
void core_io_deliver(struct core_io *io, unsigned number, const struct endpoint_transport *source,
	const uint8_t *data, size_t size);

struct uv_loop_s *core_io_loop(const struct core_io *io);

// Nothing is told any more but closed(context of core_io_create), once, by the loop. io is freed
// then.
void core_io_close(struct core_io *io, void (*closed)(void *context));
bool core_io_closing(const struct core_io *io);
// A handle of the owner's own, to be closed before `closed` is told: held when it is opened,
// released when it is closed.
void core_io_hold(struct core_io *io);
void core_io_release(struct core_io *io);
