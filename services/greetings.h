// SPDX-License-Identifier: BSD-3-Clause
// TLS handshakes that wait for their client. With epoll, libmicrohttpd (0.9.75 to 1.0.1) takes the
// socket of such a connection for readable until the handshake is over, and asks it without a
// pause: half a message of one client would keep a thread busy. So the connection is suspended
// until more has come. A handshake also waits for [node] bandwidth, before it reads.
#pragma once

#include "edge/pacer.h"

#include <stdint.h>
#include <sys/queue.h>

struct MHD_Connection;
struct uv_loop_s;
struct greetings;

struct greeting {
	struct greetings *all;
	struct MHD_Connection *connection;
	int fd;
	uint64_t until_ms;
	struct pacer_flow flow;
	bool is_paid;  // the pacer has allowed the handshake
	bool over;     // the handshake
	bool waits;    // the connection is suspended
	bool polled;   // fd is in the epoll set
	bool has_time; // it is listed
	TAILQ_ENTRY(greeting) entry;
};

// seconds: for a handshake, before its connection is ended. 0 or a negative errno.
[[nodiscard]] int greetings_open(
	struct uv_loop_s *loop, struct pacer *pacer, unsigned seconds, struct greetings **out);
// When the connection has begun, and when it has ended.
void greeting_begin(
	struct greetings *greetings, struct greeting *greeting, struct MHD_Connection *connection);
void greeting_end(struct greeting *greeting);
// From now on no connection is suspended, as MHD_stop_daemon() demands.
void greetings_let_go(struct greetings *greetings);
// After that.
void greetings_close(struct greetings *greetings);
