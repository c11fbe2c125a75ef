// SPDX-License-Identifier: BSD-3-Clause
// See progress.h. A thread of its own waits, because the main one may hang in a system call.

#include "dataplane/server/progress.h"

#include "dataplane/port/eal.h"
#include "dataplane/server/say.h"
#include "lib/host/clock_ms.h"

#include <systemd/sd-daemon.h>

#include <pthread.h>
#include <stdio.h>
#include <time.h>

static struct {
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	bool runs;
	unsigned number; // of the step
	char step[96];
} progress = {.lock = PTHREAD_MUTEX_INITIALIZER};

static bool wait_ms(unsigned number, unsigned ms)
{
	struct timespec end;
	int result = 0;
	clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += ms / 1000;
	while (progress.runs && progress.number == number && result == 0)
		result = pthread_cond_timedwait(&progress.changed, &progress.lock, &end);
	return progress.runs && progress.number == number;
}

static void *run(void *argument)
{
	(void)argument;
	pthread_mutex_lock(&progress.lock);
	while (progress.runs) {
		unsigned number = progress.number, ms = 0;
		while (wait_ms(number, PROGRESS_SAY_MS)) {
			ms += PROGRESS_SAY_MS;
			eal_write_log(clock_ms(CLOCK_MONOTONIC));
			dataplane_say(LOG_WARNING, "still %s after %u s", progress.step, ms / 1000);
			sd_notifyf(0, "STATUS=Starting: %s", progress.step);
		}
	}
	pthread_mutex_unlock(&progress.lock);
	return NULL;
}

void progress_begin(void)
{
	pthread_condattr_t attributes;
	pthread_condattr_init(&attributes);
	pthread_condattr_setclock(&attributes, CLOCK_MONOTONIC);
	pthread_cond_init(&progress.changed, &attributes);
	pthread_condattr_destroy(&attributes);
	progress.runs = true;
	if (pthread_create(&progress.thread, NULL, run, NULL) != 0)
		progress.runs = false;
}

void progress_step(const char *step)
{
	pthread_mutex_lock(&progress.lock);
	snprintf(progress.step, sizeof(progress.step), "%s", step);
	progress.number++;
	if (progress.runs)
		pthread_cond_signal(&progress.changed);
	pthread_mutex_unlock(&progress.lock);
}

void progress_end(void)
{
	pthread_mutex_lock(&progress.lock);
	bool ran = progress.runs;
	progress.runs = false;
	if (ran)
		pthread_cond_signal(&progress.changed);
	pthread_mutex_unlock(&progress.lock);
	if (ran)
		pthread_join(progress.thread, NULL);
}
