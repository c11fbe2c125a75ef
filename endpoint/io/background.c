// SPDX-License-Identifier: BSD-3-Clause
// See background.h. The thread says by an eventfd that it is done. The thread or the loop frees
// the memory, the one that needs it last.
#include "endpoint/io/background.h"

#include <pthread.h>
#include <signal.h>
#include <sys/eventfd.h>

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

struct background {
	atomic_uint users;  // the thread and the loop
	atomic_bool worked; // thread: w, loop: ro; hands data over
	int fd;
	uv_poll_t poll;                                // loop
	void (*work)(void *data);                      // thread
	void (*done)(void *context, const void *data); // loop
	void *context;                                 // loop
	max_align_t data[];                            // the thread's until it is done
};

static void leave(struct background *background)
{
	if (atomic_fetch_sub(&background->users, 1) > 1)
		return;
	close(background->fd);
	free(background);
}

static void *run(void *argument)
{
	struct background *background = argument;

	background->work(background->data);
	atomic_store(&background->worked, true);
	(void)eventfd_write(background->fd, 1);
	leave(background);
	return NULL;
}

static void on_closed(uv_handle_t *handle)
{
	leave(handle->data);
}

static void on_done(uv_poll_t *poll, int status, int events)
{
	struct background *background = poll->data;

	(void)status, (void)events;
	if (!atomic_load(&background->worked))
		return;
	uv_close((uv_handle_t *)poll, on_closed);
	background->done(background->context, background->data);
}

void background_abandon(struct background *background)
{
	uv_close((uv_handle_t *)&background->poll, on_closed);
}

// Signals are for the loop's thread.
static int start_thread(struct background *background)
{
	pthread_attr_t attributes;
	sigset_t all, before;
	pthread_t thread;

	sigfillset(&all);
	pthread_attr_init(&attributes);
	pthread_attr_setdetachstate(&attributes, PTHREAD_CREATE_DETACHED);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	int result = pthread_create(&thread, &attributes, run, background);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	pthread_attr_destroy(&attributes);
	return result;
}

struct background *background_start(uv_loop_t *loop, const void *data, size_t size,
	void (*work)(void *data), void (*done)(void *context, const void *data), void *context)
{
	struct background *background = calloc(1, sizeof(*background) + size);

	if (background == NULL)
		return NULL;
	background->work = work;
	background->done = done;
	background->context = context;
	memcpy(background->data, data, size);
	background->fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (background->fd < 0 || uv_poll_init(loop, &background->poll, background->fd) != 0) {
		if (background->fd >= 0)
			close(background->fd);
		free(background);
		return NULL;
	}
	background->poll.data = background;
	atomic_store(&background->users, 2);
	if (start_thread(background) != 0) {
		atomic_store(&background->users, 1);
		uv_close((uv_handle_t *)&background->poll, on_closed);
		return NULL;
	}
	uv_poll_start(&background->poll, UV_READABLE, on_done);
	return background;
}
