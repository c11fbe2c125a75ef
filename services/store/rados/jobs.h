// SPDX-License-Identifier: BSD-3-Clause
// Threads that wait for Ceph. A job runs on one of them, and is then answered on the event loop.
// libuv's pool is not used: its four threads would limit the store to four operations at a time.
#pragma once

#include "lib/host/clock_ms.h"

#include <pthread.h>
#include <uv.h>

#include <stdint.h>
#include <time.h>

enum { JOBS_THREADS_A_CORE = 32, JOBS_THREADS = 256, JOBS_QUEUE_TAGS = 4096, JOBS_MAX = 8192 };

struct ceph_store;

// The first member of each job.
struct job {
	struct job *next;
	struct ceph_store *store;
	size_t size;
	// Runs on a thread. After -ECANCELED it runs again, until its time is over.
	int (*run)(struct job *job);
	void (*ran)(struct job *job); // on the loop; the job is wiped and freed afterwards
	int result;                   // -EAGAIN: its time was over
	// Jobs of one queue tag run one after the other, so they do not cancel each other's writes.
	unsigned queue_tag;   // 0: none
	uint64_t deadline_ms; // 0: none, and it runs before the others
};

struct job_list {
	struct job *first, *last;
};

struct jobs {
	uv_async_t wake;
	pthread_t threads[JOBS_THREADS];
	unsigned started;
	pthread_mutex_t lock; // of what follows
	pthread_cond_t has_work;
	struct job_list waiting, finished;
	struct job_queue_tag {
		struct job_list waiting;
		bool is_busy;
	} queue_tags[JOBS_QUEUE_TAGS];
	unsigned count; // from jobs_add until they are answered
	bool refuses, ends;
};

// Returns the time of a clock that nobody sets, and that also runs while the machine sleeps.
static inline uint64_t jobs_now_ms(void)
{
	return clock_ms(CLOCK_BOOTTIME);
}

// Returns the queue tag for some bytes that are evenly distributed.
unsigned jobs_queue_tag(const uint8_t bytes[static 32]);

// Returns 0 or a negative errno. jobs_close follows in both cases.
[[nodiscard]] int jobs_open(struct jobs *jobs, uv_loop_t *loop);
// Takes a job from calloc. Returns 0, or -EAGAIN and frees it. Any thread.
int jobs_add(struct jobs *jobs, struct job *job);
// Refuses new jobs, and runs the loop until all are answered.
void jobs_settle(struct jobs *jobs);
// Ends the threads. `closed` is called with the handle, whose data is `jobs`.
void jobs_close(struct jobs *jobs, uv_close_cb closed);
