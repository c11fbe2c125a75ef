// SPDX-License-Identifier: BSD-3-Clause
// Tells when links, addresses or routes of this host have changed, by rtnetlink. If there is no
// netlink, it stays silent, and cores find out by their keepalives. On the loop's thread.
#pragma once

#include <uv.h>

struct network_watch {
	uv_poll_t poll;
	bool running;
	int fd;
	void (*changed)(void *context);
	void (*stopped)(void *context);
	void *context;
};

// changed: it is called often.
void network_watch_start(struct network_watch *watch, uv_loop_t *loop,
	void (*changed)(void *context), void *context);
// True: `stopped` follows from the loop, with the context of the start. False: it was not running.
bool network_watch_stop(struct network_watch *watch, void (*stopped)(void *context));
