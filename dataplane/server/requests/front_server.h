// SPDX-License-Identifier: BSD-3-Clause
// Serves <run>/rings.sock, where relay-front gets its rings (api/front.h). The control plane
// decides whether a front may connect, and as which user. There is one front, or two during a
// replacement. When a front's connection ends, so do its clients' allocations. Main lcore.
#pragma once

#include "dataplane/api/front.h"
#include "dataplane/table/limits.h"

#include <stdint.h>

struct api_front_serve;
struct dataplane;
struct worker_front;

struct front_place {
	int connection;              // -1: none
	struct worker_front *fronts; // one for each worker; NULL: none
	int wake[FRONT_THREADS_MAX]; // pipes that wake the front's threads; -1: none
	bool ending;
	uint32_t process; // of the front that is here, or was before a restart; 0: none
};

struct front_server {
	int epoll;    // serve.c's
	int listen;   // -1: none
	uint32_t uid; // the user that may connect, besides root and our own user
	bool keeps;   // allocations outlive this process (restart.h)
	struct front_place places[FRONTS_MAX];
	struct front_place *changes; // the slot whose change is being sent to workers; NULL: none
	unsigned told;               // workers that have not yet confirmed that change
};

// epoll tags: one for each front's connection, to detect its end, and one for the listener.
#define FRONT_EPOLL_CONNECTION (UINT64_MAX - (FRONTS_MAX - 1))
#define FRONT_EPOLL_LISTEN     (FRONT_EPOLL_CONNECTION - 1)

void front_server_init(struct front_server *server, int epoll);
// Applies the control plane's settings for the front. Returns 0 or -errno.
int front_server_set(struct dataplane *dataplane, const struct api_front_serve *serve);
void front_server_ready(struct dataplane *dataplane, uint64_t tag);
// Records that a worker has completed COMMAND_FRONT.
void front_server_reported(struct dataplane *dataplane);
// Schedules the wiping of buffers that were lent to workers. Call it periodically.
void front_server_tick(struct dataplane *dataplane, uint64_t now_ms);
// Closes the server. Call it after the workers have stopped.
void front_server_close(struct dataplane *dataplane);
// Makes rings.sock again if it was deleted.
void front_server_keep(struct dataplane *dataplane);
