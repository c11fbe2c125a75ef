// SPDX-License-Identifier: BSD-3-Clause
// News between the machines of a site, by watch and notify on the object `site`. A notification is
// the epoch of its key (4), and then, sealed, the sender's instance (8) and the items. It is sealed
// because it holds addresses.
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
	REPEATED_MAX = 8 * NEWS_MAX, // in one beat
	HEAD = sizeof(uint32_t) + SEAL_SIZE + sizeof(uint64_t),
};

static const uint8_t mark[SEAL_MARK_SIZE] = "news";

struct news {
	struct job job;
	size_t size; // of the notification
	uint8_t *sealed;
	uint64_t instance; // the plain text starts here
	struct news_item items[];
};

static struct news *make_news(
	struct ceph_store *store, size_t count, int (*run)(struct job *), void (*ran)(struct job *))
{
	const size_t size = count * sizeof(struct news_item);
	struct news *news = ceph_job(store, sizeof(*news) + 2 * size + HEAD, run, ran);
	if (news) {
		news->job.deadline_ms = jobs_now_ms() + NEWS_KEPT_S * 1000;
		news->size = HEAD + size;
		news->sealed = (uint8_t *)news->items + size;
	}
	return news;
}

static size_t plain_size(const struct news *news)
{
	return news->size - HEAD + sizeof(news->instance);
}

static uint8_t *plain_of(struct news *news)
{
	return (uint8_t *)news + offsetof(struct news, instance);
}

// ---- sending ----

// A notification in flight.
struct flight {
	struct ceph_store *store;
	char *reply; // begins with the number of acknowledgements (4)
	size_t reply_size, count;
	struct news_item items[];
};

// Keeps the addresses of letters if a machine has not heard of them. Other news is not repeated: a
// late STORE_NEWS_PULLED would cancel the push for a newer letter.
static void note_hearers(
	struct ceph_store *store, const struct news_item *items, size_t count, unsigned hearers)
{
	const unsigned machines = store->recent;
	pthread_mutex_lock(&store->lock);
	store->hearers = hearers;
	for (size_t i = 0; i < count && hearers < machines && machines > 1; i++)
		if (items[i].kind == STORE_NEWS_LETTER)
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

static bool seal_news(struct news *news)
{
	struct ceph_store *store = news->job.store;
	struct chain_keys keys;
	pthread_mutex_lock(&store->lock);
	// Every machine has this key, whatever its clock says.
	const uint32_t epoch = store->chain.epoch + store->key_count - SERVICES_CHUNK_EPOCHS / 2;
	pthread_mutex_unlock(&store->lock);
	if (!ceph_epoch_keys(store, epoch, &keys))
		return false;
	memcpy(news->sealed, &epoch, sizeof(epoch));
	seal_bytes(&keys, mark, 0, plain_of(news), plain_size(news), news->sealed + sizeof(epoch));
	sodium_memzero(&keys, sizeof(keys));
	return true;
}

// Does not wait for the watchers, because a dead one would hold a thread for each notification.
static int notify(struct job *job)
{
	struct news *news = (struct news *)job;
	struct ceph_store *store = job->store;
	const size_t size = news->size - HEAD, count = size / sizeof(*news->items);
	struct flight *flight = malloc(sizeof(*flight) + size);
	rados_completion_t completion;
	if (pool_enter(&store->pool) && flight && store->site_answers &&
		store->notifying < NOTIFYING_MAX && seal_news(news) &&
		librados.aio_create_completion2(flight, notified, &completion) == 0) {
		*flight = (struct flight){.store = store, .count = count};
		memcpy(flight->items, news->items, size);
		store->notifying++;
		if (librados.aio_notify(store->pool.io, SITE_OBJECT, completion,
			    (const char *)news->sealed, (int)news->size, NOTIFY_MS, &flight->reply,
			    &flight->reply_size) != 0)
			notified(completion, flight);
		librados.aio_release(completion);
	} else {
		free(flight);
		note_hearers(store, news->items, count, 0);
	}
	pool_leave(&store->pool);
	return 0;
}

static void send_news(uv_timer_t *timer)
{
	struct ceph_store *store = timer->data;
	const size_t size = store->news_count * sizeof(*store->news);
	struct news *news = make_news(store, store->news_count, notify, NULL);
	if (news) {
		news->instance = store->instance;
		memcpy(news->items, store->news, size);
	}
	if (!news || jobs_add(&store->jobs, &news->job) != 0)
		note_hearers(store, store->news, store->news_count, 0);
	sodium_memzero(store->news, size);
	store->news_count = 0;
	uv_timer_stop(timer);
}

// Returns how long news is collected. Each machine acknowledges each notification at one object, so
// this keeps the acknowledgements of any site near 1,300 a second.
static unsigned gather_ms(unsigned machines)
{
	const unsigned ms = machines * machines * 3 / 4;
	return ms > GATHER_MS ? ms : GATHER_MS;
}

void site_broadcast_news(struct store *base, enum store_news news, const uint8_t address[static 32])
{
	struct ceph_store *store = (struct ceph_store *)base;
	if (store->closing)
		return;
	if (news == STORE_NEWS_LANE && store->news_count + STORE_NEWS_LANE_PARTS > NEWS_MAX)
		send_news(&store->news_timer);
	struct news_item *item = &store->news[store->news_count++];
	item->kind = (uint8_t)news;
	memcpy(item->address, address, sizeof(item->address));
	if (store->news_count == NEWS_MAX || news == STORE_NEWS_KEYS)
		send_news(&store->news_timer);
	else if (store->news_count == 1)
		uv_timer_start(&store->news_timer, send_news, gather_ms(store->running), 0);
}

void ceph_news_catch_up(struct ceph_store *store)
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
		site_broadcast_news(&store->base, STORE_NEWS_LETTER, address);
	}
	sodium_memzero(address, sizeof(address));
	send_news(&store->news_timer); // even an empty one counts the hearers
}

// ---- receiving ----

static int open_news(struct job *job)
{
	struct news *news = (struct news *)job;
	struct chain_keys keys;
	uint32_t epoch;
	memcpy(&epoch, news->sealed, sizeof(epoch));
	const bool is_open = ceph_epoch_keys(job->store, epoch, &keys) &&
			     seal_open(&keys, mark, 0, news->sealed + sizeof(epoch),
				     plain_size(news), plain_of(news));
	sodium_memzero(&keys, sizeof(keys));
	return is_open && news->instance != job->store->instance ? 0 : -EBADMSG;
}

static void pass_on(struct job *job)
{
	const struct news *news = (struct news *)job;
	struct ceph_store *store = job->store;
	const size_t count = (news->size - HEAD) / sizeof(*news->items);
	for (size_t i = 0; i < count && job->result == 0 && !store->closing; i++) {
		const struct news_item *item = &news->items[i];
		if (item->kind == STORE_NEWS_KEYS)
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
	const size_t count = size > HEAD ? (size - HEAD) / sizeof(struct news_item) : 0;
	(void)notifier;
	librados.notify_ack(store->pool.io, SITE_OBJECT, id, watch, NULL, 0);
	if (count > NEWS_MAX || size != HEAD + count * sizeof(struct news_item))
		return;
	struct news *news = make_news(store, count, open_news, pass_on);
	if (!news)
		return;
	memcpy(news->sealed, data, size);
	jobs_add(&store->jobs, &news->job);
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

void ceph_news_watch(struct ceph_store *store)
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

void ceph_news_close(struct ceph_store *store)
{
	// The shutdown of librados would drop the last notifications.
	const uint64_t until_ms = jobs_now_ms() + 2 * NOTIFY_MS;
	while (store->site_answers && store->notifying > 0 && jobs_now_ms() < until_ms)
		usleep(10000);
	end_watch(store);
}
