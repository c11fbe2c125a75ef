// SPDX-License-Identifier: BSD-3-Clause
// See shards.h. Each thread has an epoll set that holds the epoll sets of its shards.
#include "services/shards.h"
#include "lib/host/clock_ms.h"
#include "services/cores.h"
#include "lib/sandbox/watchdog.h"

#include <sodium.h>
#include <uv.h>

#include <assert.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/queue.h>
#include <unistd.h>

enum {
	SHARDS = 64, // of a thread
	SLOTS = 128, // of a shard
	ARRIVALS_AT_ONCE = 16,
	TICK_MS = 1000,
};
static_assert(SHARDS <= 64, "each has a bit of a mask");

// The socket context of a connection.
struct slot {
	struct shard *shard;
	void *own; // of config.notify
	SLIST_ENTRY(slot) link;
};

struct shard {
	struct worker *worker;
	struct MHD_Daemon *daemon;
	uint64_t bit;
	unsigned count;
	SLIST_HEAD(slots, slot) free;
	struct slot slots[SLOTS];
};

struct arrival {
	STAILQ_ENTRY(arrival) link;
	int fd;
	socklen_t size;
	struct sockaddr_storage address;
};

struct worker {
	const struct shards_config *config;
	pthread_t thread;
	bool runs;
	int epoll, wake;
	// any thread
	_Atomic uint64_t due; // shards that have work
	atomic_uint count;    // connections and arrivals
	atomic_bool stops;
	pthread_mutex_t lock; // of the arrivals
	STAILQ_HEAD(arrivals, arrival) arrivals;
	// the worker's thread
	uint64_t used, full; // shards that have connections; shards without a free slot
	struct shard shards[SHARDS];
};

struct shards {
	struct shards_config config;
	unsigned threads;
	struct worker workers[] __attribute__((counted_by(threads)));
};

// ---- one shard ----

static void notify(void *context, struct MHD_Connection *connection, void **own,
	enum MHD_ConnectionNotificationCode what)
{
	struct shard *shard = context;
	struct worker *worker = shard->worker;
	struct slot *slot = *own;
	if (what == MHD_CONNECTION_NOTIFY_STARTED) {
		*own = slot = SLIST_FIRST(&shard->free);
		SLIST_REMOVE_HEAD(&shard->free, link);
		*slot = (struct slot){.shard = shard};
		shard->count++;
		worker->count++;
	} else {
		SLIST_INSERT_HEAD(&shard->free, slot, link);
		shard->count--;
		worker->count--;
	}
	worker->used = (worker->used & ~shard->bit) | (shard->count > 0 ? shard->bit : 0);
	worker->full = (worker->full & ~shard->bit) | (shard->count == SLOTS ? shard->bit : 0);
	worker->config->notify(worker->config->context, connection, &slot->own, what);
}

static struct MHD_Daemon *start_daemon(const struct shards_config *config, struct shard *shard)
{
	const unsigned flags = MHD_USE_EPOLL | MHD_USE_NO_LISTEN_SOCKET | MHD_ALLOW_SUSPEND_RESUME |
			       (config->key ? MHD_USE_TLS : 0);
	const struct MHD_OptionItem options[] = {
		{MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)config->ended, config->context},
		{MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)notify, shard},
		{MHD_OPTION_CONNECTION_LIMIT, SLOTS, NULL},
		{MHD_OPTION_CONNECTION_TIMEOUT, config->silent_s, NULL},
		{config->key ? MHD_OPTION_HTTPS_MEM_KEY : MHD_OPTION_END, 0,
			(void *)(uintptr_t)config->key},
		{MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)(uintptr_t)config->certificate},
		{MHD_OPTION_HTTPS_PRIORITIES, 0,
			(void *)(uintptr_t) "NORMAL:-VERS-ALL:+VERS-TLS1.3"},
		{MHD_OPTION_END, 0, NULL},
	};
	return MHD_start_daemon(flags, 0, config->admits, config->context, config->handle,
		config->context, MHD_OPTION_ARRAY, options, MHD_OPTION_END);
}

// Returns the first shard with a free slot, and opens it if necessary. NULL: that has failed.
static struct shard *find_shard(struct worker *worker)
{
	const int number = __builtin_ctzll(~worker->full);
	struct shard *shard = &worker->shards[number];
	if (shard->daemon)
		return shard;
	struct MHD_Daemon *daemon = start_daemon(worker->config, shard);
	if (!daemon)
		return NULL;
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = UINT64_C(1) << number};
	const int fd = MHD_get_daemon_info(daemon, MHD_DAEMON_INFO_EPOLL_FD)->epoll_fd;
	if (epoll_ctl(worker->epoll, EPOLL_CTL_ADD, fd, &event) != 0) {
		MHD_stop_daemon(daemon);
		return NULL;
	}
	*shard = (struct shard){.worker = worker, .daemon = daemon, .bit = event.data.u64};
	for (unsigned i = 0; i < SLOTS; i++)
		SLIST_INSERT_HEAD(&shard->free, &shard->slots[i], link);
	return shard;
}

static void run_shard(struct shard *shard)
{
	MHD_UNSIGNED_LONG_LONG ms;
	MHD_run(shard->daemon);
	if (MHD_get_timeout(shard->daemon, &ms) == MHD_YES && ms == 0)
		shard->worker->due |= shard->bit;
}

// ---- one thread ----

// Gives the next new connection to a shard. Returns false if there is none.
static bool take_arrival(struct worker *worker)
{
	pthread_mutex_lock(&worker->lock);
	struct arrival *arrival = STAILQ_FIRST(&worker->arrivals);
	if (arrival)
		STAILQ_REMOVE_HEAD(&worker->arrivals, link);
	pthread_mutex_unlock(&worker->lock);
	if (!arrival)
		return false;
	// After a failure, the library closes the socket. Version 1.0 takes it only in a run.
	struct shard *shard = worker->stops ? NULL : find_shard(worker);
	if (!shard)
		close(arrival->fd);
	else if (MHD_add_connection(shard->daemon, arrival->fd,
			 (struct sockaddr *)&arrival->address, arrival->size) == MHD_YES)
		run_shard(shard);
	worker->count--;
	sodium_memzero(arrival, sizeof(*arrival));
	sodium_stackzero(16 * 1024); // libmicrohttpd 1.0 leaves a copy of the address there
	free(arrival);
	return true;
}

static void on_wake(struct worker *worker)
{
	eventfd_t count;
	eventfd_read(worker->wake, &count);
	for (unsigned i = 0; i < ARRIVALS_AT_ONCE; i++)
		if (!take_arrival(worker))
			return;
	eventfd_write(worker->wake, 1);
}

static void run_due(struct worker *worker)
{
	for (uint64_t due = atomic_exchange(&worker->due, 0); due; due &= due - 1)
		run_shard(&worker->shards[__builtin_ctzll(due)]);
}

static void *work(void *context)
{
	struct worker *worker = context;
	struct epoll_event events[SHARDS + 1];
	uint64_t last_tick = 0;
	while (!worker->stops) {
		const int idle_ms = worker->used ? TICK_MS : -1;
		const int count =
			epoll_wait(worker->epoll, events, SHARDS + 1, worker->due ? 0 : idle_ms);
		watchdog_check_in();
		for (int i = 0; i < count; i++)
			if (events[i].data.u64)
				worker->due |= events[i].data.u64;
			else
				on_wake(worker);
		const uint64_t tick = clock_ms(CLOCK_MONOTONIC) / TICK_MS;
		if (tick != last_tick) // a run ends the silent connections
			worker->due |= worker->used;
		last_tick = tick;
		run_due(worker);
		watchdog_check_out();
	}
	run_due(worker); // the last answers
	return NULL;
}

static int open_worker(struct worker *worker, const struct shards_config *config)
{
	struct epoll_event event = {.events = EPOLLIN, .data.u64 = 0};
	worker->config = config;
	pthread_mutex_init(&worker->lock, NULL);
	STAILQ_INIT(&worker->arrivals);
	errno = 0;
	worker->epoll = epoll_create1(EPOLL_CLOEXEC);
	worker->wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (worker->epoll < 0 || worker->wake < 0 ||
		epoll_ctl(worker->epoll, EPOLL_CTL_ADD, worker->wake, &event) != 0 ||
		!find_shard(worker))
		return errno ? -errno : -EIO;
	const int error = pthread_create(&worker->thread, NULL, work, worker);
	worker->runs = error == 0;
	return -error;
}

static void close_worker(struct worker *worker)
{
	worker->stops = true;
	if (worker->runs) {
		eventfd_write(worker->wake, 1);
		pthread_join(worker->thread, NULL);
	}
	while (take_arrival(worker))
		continue;
	for (unsigned i = 0; i < SHARDS && worker->shards[i].daemon; i++)
		MHD_stop_daemon(worker->shards[i].daemon);
	if (worker->epoll >= 0)
		close(worker->epoll);
	if (worker->wake >= 0)
		close(worker->wake);
	pthread_mutex_destroy(&worker->lock);
}

// ---- other threads ----

int shards_open(const struct shards_config *config, struct shards **out)
{
	const unsigned threads = cores_count();
	struct shards *shards = calloc(1, sizeof(*shards) + threads * sizeof(*shards->workers));
	int result = 0;
	if (!shards)
		return -ENOMEM;
	shards->config = *config;
	shards->threads = threads;
	for (unsigned i = 0; i < shards->threads && result == 0; i++)
		result = open_worker(&shards->workers[i], &shards->config);
	if (result == 0)
		*out = shards;
	else
		shards_close(shards);
	return result;
}

void shards_close(struct shards *shards)
{
	for (unsigned i = 0; shards && i < shards->threads && shards->workers[i].config; i++)
		close_worker(&shards->workers[i]);
	free(shards);
}

int shards_add(
	struct shards *shards, int fd, const struct sockaddr_storage *address, socklen_t size)
{
	struct worker *worker = &shards->workers[0];
	for (unsigned i = 1; i < shards->threads; i++)
		if (shards->workers[i].count < worker->count)
			worker = &shards->workers[i];
	const bool is_full = worker->count >= SHARDS * SLOTS;
	struct arrival *arrival = is_full ? NULL : malloc(sizeof(*arrival));
	if (!arrival) {
		close(fd);
		return is_full ? -ENFILE : -ENOMEM;
	}
	arrival->fd = fd;
	arrival->size = size;
	arrival->address = *address;
	worker->count++;
	pthread_mutex_lock(&worker->lock);
	STAILQ_INSERT_TAIL(&worker->arrivals, arrival, link);
	pthread_mutex_unlock(&worker->lock);
	eventfd_write(worker->wake, 1);
	return 0;
}

unsigned shards_count(const struct shards *shards)
{
	unsigned count = 0;
	for (unsigned i = 0; i < shards->threads; i++)
		count += shards->workers[i].count;
	return count;
}

void shards_resume(struct MHD_Connection *connection)
{
	const struct slot *slot =
		MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT)
			->socket_context;
	const struct shard *shard = slot->shard;
	MHD_resume_connection(connection); // which may be gone at once
	if (atomic_fetch_or(&shard->worker->due, shard->bit) == 0)
		eventfd_write(shard->worker->wake, 1);
}
