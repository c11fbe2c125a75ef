// SPDX-License-Identifier: BSD-3-Clause
// See jobs.h.
#include "services/store/rados/jobs.h"

#include "services/cores.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { STACK_SIZE = 512 << 10, BACK_OFF_US = 500, BACK_OFF_STEPS = 6 };

unsigned jobs_queue_tag(const uint8_t bytes[static 32])
{
	return 1 + (unsigned)(bytes[30] << 8 | bytes[31]) % (JOBS_QUEUE_TAGS - 1);
}

static void append(struct job_list *list, struct job *job)
{
	job->next = NULL;
	*(list->first ? &list->last->next : &list->first) = job;
	list->last = job;
}

static void prepend(struct job_list *list, struct job *job)
{
	if (!list->first)
		list->last = job;
	job->next = list->first;
	list->first = job;
}

static struct job *take(struct job_list *list)
{
	struct job *job = list->first;
	if (job)
		list->first = job->next;
	return job;
}

static void release(struct job *job)
{
	sodium_memzero(job, job->size);
	free(job);
}

// ---- on a thread ----

static int run(struct job *job)
{
	for (unsigned tries = 0;; tries++) {
		if (job->deadline_ms && jobs_now_ms() > job->deadline_ms)
			return -EAGAIN;
		const int result = job->run(job);
		if (result != -ECANCELED)
			return result;
		// Another machine has written first. A random pause lets one of them through.
		usleep(randombytes_uniform((uint32_t)BACK_OFF_US
					   << (tries < BACK_OFF_STEPS ? tries : BACK_OFF_STEPS)));
	}
}

static void leave_queue_tag(struct jobs *jobs, unsigned number)
{
	struct job *next = take(&jobs->queue_tags[number].waiting);
	jobs->queue_tags[number].is_busy = next != NULL;
	if (next)
		prepend(&jobs->waiting, next); // this thread takes it
}

static void *work(void *context)
{
	struct jobs *jobs = context;
	pthread_mutex_lock(&jobs->lock);
	while (!jobs->ends) {
		struct job *job = take(&jobs->waiting);
		if (!job) {
			pthread_cond_wait(&jobs->has_work, &jobs->lock);
			continue;
		}
		pthread_mutex_unlock(&jobs->lock);
		job->result = run(job);
		sodium_stackzero(32 << 10);
		pthread_mutex_lock(&jobs->lock);
		if (job->queue_tag)
			leave_queue_tag(jobs, job->queue_tag);
		append(&jobs->finished, job);
		uv_async_send(&jobs->wake);
	}
	pthread_mutex_unlock(&jobs->lock);
	return NULL;
}

int jobs_add(struct jobs *jobs, struct job *job)
{
	struct job_queue_tag *queue_tag = &jobs->queue_tags[job->queue_tag];
	pthread_mutex_lock(&jobs->lock);
	const bool is_taken = !jobs->refuses && (jobs->count < JOBS_MAX || !job->deadline_ms);
	jobs->count += is_taken;
	if (is_taken && job->queue_tag && queue_tag->is_busy) {
		append(&queue_tag->waiting, job);
	} else if (is_taken) {
		queue_tag->is_busy = job->queue_tag != 0;
		(job->deadline_ms ? append : prepend)(&jobs->waiting, job);
		pthread_cond_signal(&jobs->has_work);
	}
	pthread_mutex_unlock(&jobs->lock);
	if (is_taken)
		return 0;
	release(job);
	return -EAGAIN;
}

// ---- on the loop ----

static void on_wake(uv_async_t *wake)
{
	struct jobs *jobs = wake->data;
	pthread_mutex_lock(&jobs->lock);
	struct job_list finished = jobs->finished;
	jobs->finished.first = NULL;
	for (const struct job *job = finished.first; job; job = job->next)
		jobs->count--;
	pthread_mutex_unlock(&jobs->lock);
	for (struct job *job; (job = take(&finished));) {
		if (job->ran)
			job->ran(job);
		release(job);
	}
}

int jobs_open(struct jobs *jobs, uv_loop_t *loop)
{
	const unsigned wanted = JOBS_THREADS_A_CORE * cores_count();
	pthread_attr_t attributes;
	int result = 0;
	pthread_mutex_init(&jobs->lock, NULL);
	pthread_cond_init(&jobs->has_work, NULL);
	uv_async_init(loop, &jobs->wake, on_wake);
	jobs->wake.data = jobs;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, STACK_SIZE);
	while (jobs->started < JOBS_THREADS && jobs->started < wanted && result == 0) {
		result = -pthread_create(&jobs->threads[jobs->started], &attributes, work, jobs);
		jobs->started += result == 0;
	}
	pthread_attr_destroy(&attributes);
	return result;
}

void jobs_settle(struct jobs *jobs)
{
	pthread_mutex_lock(&jobs->lock);
	jobs->refuses = true;
	pthread_mutex_unlock(&jobs->lock);
	while (jobs->count > 0) // only this thread changes it now
		uv_run(jobs->wake.loop, UV_RUN_ONCE);
}

void jobs_close(struct jobs *jobs, uv_close_cb closed)
{
	pthread_mutex_lock(&jobs->lock);
	jobs->ends = true;
	pthread_cond_broadcast(&jobs->has_work);
	pthread_mutex_unlock(&jobs->lock);
	for (unsigned i = 0; i < jobs->started; i++)
		pthread_join(jobs->threads[i], NULL);
	uv_close((uv_handle_t *)&jobs->wake, closed);
}
