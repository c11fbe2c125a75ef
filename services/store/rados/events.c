// SPDX-License-Identifier: BSD-3-Clause
// Events between the machines of a site, by watch and notify on the object `site`. A notification
// is the epoch of its key (4), and then, sealed, the sender's instance (8) and the items. It is
// sealed because it holds addresses.
#include "services/store/rados/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum {
	GATHER_MS = 20,
	WATCH_S = 10, // Ceph forgets a silent watcher after that
	NOTIFY_MS = 2000,
	NOTIFYING_MAX = 1024,
	REPEATED_MAX = 8 * EVENTS_MAX, // in one beat
	HEAD = sizeof(uint32_t) + SEAL_SIZE + sizeof(uint64_t),
};

static const uint8_t mark[SEAL_MARK_SIZE] = "news";

struct notification {
	struct job job;
	size_t size; // of the notification
	uint8_t *sealed;
	uint64_t instance; // the plain text starts here
	struct event_item items[];
};

static struct notification *make_notification(
	struct ceph_store *store, size_t count, int (*run)(struct job *), void (*ran)(struct job *))
{
	const size_t size = count * sizeof(struct event_item);
	struct notification *notification =
		ceph_job(store, sizeof(*notification) + 2 * size + HEAD, run, ran);
	if (notification) {
		notification->job.deadline_ms = jobs_now_ms() + EVENTS_KEPT_S * 1000;
		notification->size = HEAD + size;
		notification->sealed = (uint8_t *)notification->items + size;
	}
	return notification;
}

static size_t plain_size(const struct notification *notification)
{
	return notification->size - HEAD + sizeof(notification->instance);
}

static uint8_t *plain_of(struct notification *notification)
{
	return (uint8_t *)notification + offsetof(struct notification, instance);
}

// ---- sending ----

// A notification in flight.
struct flight {
	struct ceph_store *store;
	char *reply; // begins with the number of acknowledgements (4)
	size_t reply_size, count;
	struct event_item items[];
};

// Keeps the addresses of letters if a machine has not heard of them. Other events are not repeated:
// a late STORE_EVENT_PULLED would cancel the push for a newer letter.
static void note_hearers(
	struct ceph_store *store, const struct event_item *items, size_t count, unsigned hearers)
{
	const unsigned machines = store->recent;
	pthread_mutex_lock(&store->lock);
	store->hearers = hearers;
	for (size_t i = 0; i < count && hearers < machines && machines > 1; i++)
		if (items[i].kind == STORE_EVENT_LETTER)
			missed_add(&store->missed, items[i].address, hearers);
	pthread_mutex_unlock(&store->lock);
}

static void notified(rados_completion_t completion, void *context)
{
	struct flight *flight = context;
	uint32_t hearers = 0;
	(void)completion;
	if (flight->reply && flight->reply_size >= sizeof(hearers))
		memcpy(&hearers, flight->reply, sizeof(hearers));
	librados.buffer_free(flight->reply);
	note_hearers(flight->store, flight->items, flight->count, hearers);
	flight->store->notifying--;
	sodium_memzero(flight->items, flight->count * sizeof(*flight->items));
	free(flight);
}

static bool seal_notification(struct notification *notification)
{
	struct ceph_store *store = notification->job.store;
	struct chain_keys keys;
	pthread_mutex_lock(&store->lock);
	// Every machine has this key, whatever its clock says.
	const uint32_t epoch = store->chain.epoch + store->key_count - SERVICES_CHUNK_EPOCHS / 2;
	pthread_mutex_unlock(&store->lock);
	if (!ceph_epoch_keys(store, epoch, &keys))
		return false;
	memcpy(notification->sealed, &epoch, sizeof(epoch));
	seal_bytes(&keys, mark, 0, plain_of(notification), plain_size(notification),
		notification->sealed + sizeof(epoch));
	sodium_memzero(&keys, sizeof(keys));
	return true;
}

// Does not wait for the watchers, because a dead one would hold a thread for each notification.
static int notify(struct job *job)
{
	struct notification *notification = (struct notification *)job;
	struct ceph_store *store = job->store;
	const size_t size = notification->size - HEAD, count = size / sizeof(*notification->items);
	struct flight *flight = malloc(sizeof(*flight) + size);
	rados_completion_t completion;
	if (pool_enter(&store->pool) && flight && store->site_answers &&
		store->notifying < NOTIFYING_MAX && seal_notification(notification) &&
		librados.aio_create_completion2(flight, notified, &completion) == 0) {
		*flight = (struct flight){.store = store, .count = count};
		memcpy(flight->items, notification->items, size);
		store->notifying++;
		if (librados.aio_notify(store->pool.io, SITE_OBJECT, completion,
			    (const char *)notification->sealed, (int)notification->size, NOTIFY_MS,
			    &flight->reply, &flight->reply_size) != 0)
			notified(completion, flight);
		librados.aio_release(completion);
	} else {
		free(flight);
		note_hearers(store, notification->items, count, 0);
	}
	pool_leave(&store->pool);
	return 0;
}

static void send_events(uv_timer_t *timer)
{
	struct ceph_store *store = timer->data;
	const size_t size = store->event_count * sizeof(*store->events);
	struct notification *notification =
		make_notification(store, store->event_count, notify, NULL);
	if (notification) {
		notification->instance = store->instance;
		memcpy(notification->items, store->events, size);
	}
	if (!notification || jobs_add(&store->jobs, &notification->job) != 0)
		note_hearers(store, store->events, store->event_count, 0);
	sodium_memzero(store->events, size);
	store->event_count = 0;
	uv_timer_stop(timer);
}

// Returns how long events are collected. Each machine acknowledges each notification at one object,
// so this keeps the acknowledgements of any site near 1,300 a second.
static unsigned gather_ms(unsigned machines)
{
	const unsigned ms = machines * machines * 3 / 4;
	return ms > GATHER_MS ? ms : GATHER_MS;
}

void site_broadcast_event(
	struct store *base, enum store_event event, const uint8_t address[static 32])
{
	struct ceph_store *store = (struct ceph_store *)base;
	if (store->closing)
		return;
	if (event == STORE_EVENT_HTTPS_ROUTE &&
		store->event_count + STORE_EVENT_HTTPS_ROUTE_PARTS > EVENTS_MAX)
		send_events(&store->events_timer);
	struct event_item *item = &store->events[store->event_count++];
	item->kind = (uint8_t)event;
	memcpy(item->address, address, sizeof(item->address));
	if (store->event_count == EVENTS_MAX || event == STORE_EVENT_KEYS)
		send_events(&store->events_timer);
	else if (store->event_count == 1)
		uv_timer_start(&store->events_timer, send_events, gather_ms(store->running), 0);
}

void ceph_events_catch_up(struct ceph_store *store)
{
	uint8_t address[32];
	pthread_mutex_lock(&store->lock);
	missed_review(&store->missed, store->hearers, store->recent);
	const bool has_missed = store->missed.count > 0;
	pthread_mutex_unlock(&store->lock);
	if (!has_missed || store->closing)
		return;
	for (unsigned i = 0; i < REPEATED_MAX; i++) {
		pthread_mutex_lock(&store->lock);
		const bool is_due = missed_take(&store->missed, address);
		pthread_mutex_unlock(&store->lock);
		if (!is_due)
			break;
		site_broadcast_event(&store->base, STORE_EVENT_LETTER, address);
	}
	sodium_memzero(address, sizeof(address));
	send_events(&store->events_timer); // even an empty one counts the hearers
}

// ---- receiving ----

static int open_notification(struct job *job)
{
	struct notification *notification = (struct notification *)job;
	struct chain_keys keys;
	uint32_t epoch;
	memcpy(&epoch, notification->sealed, sizeof(epoch));
	const bool is_open = ceph_epoch_keys(job->store, epoch, &keys) &&
			     seal_open(&keys, mark, 0, notification->sealed + sizeof(epoch),
				     plain_size(notification), plain_of(notification));
	sodium_memzero(&keys, sizeof(keys));
	return is_open && notification->instance != job->store->instance ? 0 : -EBADMSG;
}

static void pass_on(struct job *job)
{
	const struct notification *notification = (struct notification *)job;
	struct ceph_store *store = job->store;
	const size_t count = (notification->size - HEAD) / sizeof(*notification->items);
	for (size_t i = 0; i < count && job->result == 0 && !store->closing; i++) {
		const struct event_item *item = &notification->items[i];
		if (item->kind == STORE_EVENT_KEYS)
			ceph_start_beat(store);
		else if (store->config.heard)
			store->config.heard(store->config.context, item->kind, item->address);
	}
}

// Runs on a thread of librados.
static void on_notification(
	void *context, uint64_t id, uint64_t watch, uint64_t notifier, void *data, size_t size)
{
	struct ceph_store *store = context;
	const size_t count = size > HEAD ? (size - HEAD) / sizeof(struct event_item) : 0;
	(void)notifier;
	librados.notify_ack(store->pool.io, SITE_OBJECT, id, watch, NULL, 0);
	if (count > EVENTS_MAX || size != HEAD + count * sizeof(struct event_item))
		return;
	struct notification *notification =
		make_notification(store, count, open_notification, pass_on);
	if (!notification)
		return;
	memcpy(notification->sealed, data, size);
	jobs_add(&store->jobs, &notification->job);
}

// ---- the watch: it begins in the background, because librados has no time-out for that ----

static void end_watch(struct ceph_store *store)
{
	if (!store->watching)
		return;
	// librados itself frees a watch that fails to begin.
	if (librados.aio_is_complete(store->watching) &&
		librados.aio_get_return_value(store->watching) == 0)
		librados.unwatch2(store->pool.io, store->watch);
	librados.aio_release(store->watching);
	store->watching = NULL;
}

void ceph_events_watch(struct ceph_store *store)
{
	if (store->watching &&
		(!librados.aio_is_complete(store->watching) ||
			(librados.aio_get_return_value(store->watching) == 0 &&
				librados.watch_check(store->pool.io, store->watch) >= 0)))
		return;
	end_watch(store);
	if (librados.aio_create_completion2(NULL, NULL, &store->watching) != 0)
		return;
	if (librados.aio_watch2(store->pool.io, SITE_OBJECT, store->watching, &store->watch,
		    on_notification, NULL, WATCH_S, store) != 0)
		end_watch(store);
}

void ceph_events_close(struct ceph_store *store)
{
	// The shutdown of librados would drop the last notifications.
	const uint64_t until_ms = jobs_now_ms() + 2 * NOTIFY_MS;
	while (store->site_answers && store->notifying > 0 && jobs_now_ms() < until_ms)
		usleep(10000);
	end_watch(store);
}
