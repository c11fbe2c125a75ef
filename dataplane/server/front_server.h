// SPDX-License-Identifier: BSD-3-Clause
// relay-front's connection: <run>/rings.sock, and the rings that it gets there (api/front.h). The
// control plane says whether there may be a front, and whose it is. There is one, or two while one
// replaces the other. When a connection ends, so do its clients' allocations. Main lcore.
#pragma once

#include "dataplane/api/front.h"
#include "dataplane/table/limits.h"

#include <stdbool.h>
#include <stdint.h>

struct api_front_serve;
struct dataplane;
struct worker_front;

struct front_place {
	int connection;              // -1: none
	struct worker_front *fronts; // one for each worker; NULL: none
	int wake[FRONT_THREADS_MAX]; // pipes: of the front's threads; -1: none
	bool ending;
	uint32_t process; // of the front that is here, or was before a restart; 0: none
};

struct front_server {
	int epoll;    // serve.c's
	int listen;   // -1: none
	uint32_t uid; // that may connect, beside root and our own
	bool keeps;   // allocations outlive this process (restart.h)
	struct front_place places[FRONTS_MAX];
	struct front_place *changes; // its last change is being told to workers; NULL: none
	unsigned told;               // workers that have not taken notice of that
};

// What epoll is to tell: that somebody connects, and that the front at a place has gone.
#define FRONT_EPOLL_CONNECTION (UINT64_MAX - (FRONTS_MAX - 1))
#define FRONT_EPOLL_LISTEN     (FRONT_EPOLL_CONNECTION - 1)

void front_server_init(struct front_server *server, int epoll);
// 0 or -errno.
int front_server_set(struct dataplane *dataplane, const struct api_front_serve *serve);
void front_server_ready(struct dataplane *dataplane, uint64_t tag);
// A worker has executed COMMAND_FRONT to its end.
void front_server_reported(struct dataplane *dataplane);
// Once in a while: has buffers wiped that were lent to workers.
void front_server_tick(struct dataplane *dataplane, uint64_t now_ms);
// At the end; no worker runs.
void front_server_close(struct dataplane *dataplane);
// Makes rings.sock again if it was deleted.
void front_server_keep(struct dataplane *dataplane);
