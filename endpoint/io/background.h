// SPDX-License-Identifier: BSD-3-Clause
// Runs blocking work on its own thread while the loop continues. libuv's thread pool is not used,
// because the loop and the process could then not end before abandoned work has finished.
#pragma once

#include <uv.h>

#include <stddef.h>

struct background;

// Calls `work` on a new thread with a copy of `data`, aligned for any type. `work` may touch only
// that copy. The loop then passes the copy to `done`. Returns NULL if out of threads or memory.
struct background *background_start(uv_loop_t *loop, const void *data, size_t size,
	void (*work)(void *data), void (*done)(void *context, const void *data), void *context);
// Abandons the work, so `done` is not called. The thread may continue for a while, or end with the
// process. Call it only before `done` has run.
void background_abandon(struct background *background);
