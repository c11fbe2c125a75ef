// SPDX-License-Identifier: BSD-3-Clause
// See server.h. To add a service: a file with its functions, and its routes below.
#include "services/server.h"

#include "services/control_link.h"
#include "services/site_sync.h"
#include "services/store/site.h"
#include "services/wake/wake.h"
#include "lib/wire/native.h"
#include "lib/wire/services_prekeys.h"

#include <sodium.h>
#include <uv.h>

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum {
	DAY_S = 86400,
	SPARE_FILES = 1024,
	CREDIT_PLACES = 1 << 18,
	SOURCE_PLACES = 1 << 16,
	ITEM_PLACES = 1 << 18
};

const struct route server_routes[] = {
	{"GET", "/v1/node", 0, credit_check_node, NULL, NULL, true},
	{"POST", "/v1/credit", 128, credit_check_purchase, credit_run_purchase, NULL, false},
	{"POST", "/v1/letters", SERVICES_PUT_MAX, letters_check_put, letters_run_put, NULL, true},
	{"POST", "/v1/letters/pull", SERVICES_PULL_MAX, letters_check_pull, letters_run_pull, NULL,
		false},
	{"POST", "/v1/wake", 32, wake_check_id, wake_run_call, NULL, true},
	{"POST", "/v1/wake/remind", 36, wake_check_remind, wake_run_remind, NULL, true},
	{"PUT", "/v1/wake", SERVICES_WAKE_MAX, wake_check_put, wake_run_put, NULL, false},
	{"POST", "/v1/wake/key", 32, wake_check_key, NULL, NULL, false},
	{"POST", "/v1/wake/test", 2048, wake_check_test, wake_run_test, NULL, false},
	{"POST", "/v1/wake/remove", 32, wake_check_id, wake_run_remove, NULL, false},
	{"POST", "/v1/wake/endpoint", 2048, gateway_check_endpoint, NULL, NULL, false},
	{"POST", GATEWAY_PATH, 4096, gateway_check_push, gateway_run_push, NULL, false},
	{"POST", "/v1/blobs", SERVICES_CHUNK_BODY_MAX, blobs_check_announce, blobs_run_announce,
		NULL, true},
	{"PUT", "/v1/blobs/", SERVICES_CHUNK_MAX, blobs_check_put, blobs_run_put, &blobs_put_stream,
		true},
	{"GET", "/v1/blobs/", 0, blobs_check_get, NULL, &blobs_get_stream, false},
	{"DELETE", "/v1/blobs/", 0, blobs_check_delete, blobs_run_delete, NULL, false},
	{"PUT", "/v1/prekeys", SERVICES_PREKEYS_MAX, prekeys_check_put, prekeys_run_put, NULL,
		false},
	{"POST", "/v1/prekeys/take", 128, prekeys_check_take, prekeys_run_take, NULL, true},
	{"POST", "/v1/prekeys/bundle", 128, prekeys_check_take, prekeys_run_bundle, NULL, true},
	{"POST", "/v1/prekeys/left", 256, prekeys_check_left, prekeys_run_left, NULL, false},
	{"GET", "/v1/names/key", 0, names_check_key, NULL, NULL, true},
	{"POST", "/v1/names/ask", 128, names_check_ask, names_run_ask, NULL, true},
	{"POST", "/v1/names/find", 128, names_check_find, names_run_find, NULL, true},
	{"PUT", "/v1/names", 1024, names_check_put, names_run_put, NULL, true},
	{"POST", "/v1/forward", SERVICES_FORWARD_MAX, forward_check, forward_run, &forward_stream,
		true},
	{"GET", "/v1/relays", 0, middles_check, middles_run, NULL, false},
	{"POST", "/v1/sealed", SERVICES_FORWARD_MAX, target_check, target_run, NULL, false},
	{0},
};

uint32_t server_time(void)
{
	return (uint32_t)time(NULL);
}

uint32_t server_epoch(const struct server *server)
{
	return epoch_at((uint64_t)time(NULL), server->settings.epoch_seconds);
}

void server_refuse(const struct server *server, struct exchange *exchange, unsigned status,
	unsigned reason, uint32_t detail)
{
	enum { ROOM = SERVICES_ERROR_SIZE + SERVICES_NODE_SIZE };
	uint8_t node[SERVICES_NODE_SIZE], *body = malloc(ROOM);
	struct services_error error = {.reason = (uint16_t)reason, .detail = detail, .node = node};
	if (status == 400)
		server_count(server, SERVICES_COUNT_refused_malformed);
	else if (status == 401)
		server_count(server, SERVICES_COUNT_refused_credit);
	else if (status == 403)
		server_count(server, SERVICES_COUNT_refused_proof);
	if (reason == SERVICES_CREDIT_WANTED)
		credit_write_node_body(server, exchange, node);
	exchange->retry_ms = status == 429 ? detail : 0;
	exchange_answer(
		exchange, status, body, body ? services_error_build(body, ROOM, &error) : 0);
}

void server_refuse_store(const struct server *server, struct exchange *exchange, int result)
{
	if (result == -ENOENT) {
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
		return;
	}
	server_count(server, SERVICES_COUNT_refused_disk);
	if (result == -ENOSPC || result == -EDQUOT)
		server_refuse(server, exchange, 507, NATIVE_REFUSED_FULL, 0);
	else if (result == -EAGAIN)
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, 1000);
	else
		server_refuse(server, exchange, 503, SERVICES_CANNOT_WRITE, 0);
}

// ---- life ----

static int open_store(struct server *server, char error[static STORE_ERROR_SIZE])
{
	const struct services_settings *settings = &server->settings;
	const struct control_site *site = control_link_site_settings(server->control);
	const uint64_t epochs = (uint64_t)settings->days * DAY_S / settings->epoch_seconds;
	struct store_config config = {
		.folder = settings->folder,
		.epochs = epochs < 1            ? 1
			  : epochs > UINT16_MAX ? UINT16_MAX
						: (uint32_t)epochs,
		.count = settings->count,
		.kib = settings->kib,
		.reserve = settings->reserve,
		.blobs = settings->blobs,
		.spares = SPARE_FILES,
		.rados_conf = site->conf,
		.rados_pool = site->pool[0] ? site->pool : NULL,
		.epoch_seconds = settings->epoch_seconds,
		.heard = site_sync_heard,
		.context = server,
	};
	memcpy(server->entrances, site->entrances, sizeof(server->entrances));
	memcpy(server->own, site->own, sizeof(server->own));
	server->epochs = (uint16_t)config.epochs;
	memcpy(config.lasting_secret, server->names.settings.secret, sizeof(config.lasting_secret));
	int result = store_open(&config, server->loop, server_epoch(server), &server->store, error);
	sodium_memzero(&config, sizeof(config));
	return result;
}

static int open_http(struct server *server, char error[static STORE_ERROR_SIZE])
{
	const struct http_config config = {
		.routes = server_routes,
		.server = server,
		.loop = server->loop,
		.certificate = server->tls->certificate,
		.key = server->tls->key,
		.listen = server->settings.listen,
	};
	int result = http_open(&config, &server->http);
	if (result != 0)
		snprintf(error, STORE_ERROR_SIZE,
			"cannot serve HTTPS: %s; if [services] listen is set, its address must "
			"belong to this machine, and its port must be free and above 1023",
			strerror(-result));
	return result;
}

// Returns the bytes that the store may hold, or 0 if that is unknown. By default the machine keeps
// half of its disk. A pool is the store's alone.
static uint64_t size_of(const struct server *server, const struct store_counts *counts)
{
	const uint64_t given = (uint64_t)control_link_store_mib(server->control) << 20;
	if (given == 0)
		return counts->disk_bytes / (site_store_is_ceph(server->store) ? 1 : 2);
	return counts->space_unknown || given < counts->disk_bytes ? given : counts->disk_bytes;
}

static void look_at_room(struct server *server)
{
	const struct services_settings *settings = &server->settings;
	const struct store_counts counts = store_counts(server->store);
	const uint64_t size = size_of(server, &counts), files = size / 100 * settings->blobs;
	const uint64_t unused = size > counts.used ? size - counts.used : 0;
	const uint64_t all =
		counts.space_unknown || unused < counts.usable ? unused : counts.usable;
	const uint64_t left = files > counts.chunk_bytes ? files - counts.chunk_bytes : 0;
	if (counts.space_unknown &&
		size == 0) { // [services] source-mib alone limits a network then
		server->rooms[ROOM_LETTERS].left_kib = UINT64_MAX;
		server->rooms[ROOM_FILES].left_kib = UINT64_MAX;
		server->rooms[ROOM_LETTERS].daily_kib = UINT64_MAX;
		server->rooms[ROOM_FILES].daily_kib = settings->blobs > 0 ? UINT64_MAX : 0;
		return;
	}
	credit_set_daily_share(server, ROOM_LETTERS, (all + 1023) / 1024,
		(counts.bytes + counts.chunk_bytes) / 1024);
	credit_set_daily_share(
		server, ROOM_FILES, (left < all ? left : all) / 1024, counts.chunk_bytes / 1024);
}

int server_open(struct server *server, char error[static STORE_ERROR_SIZE])
{
	memset(server->counters, 0, sizeof(server->counters));
	memset(server->rooms, 0, sizeof(server->rooms));
	randombytes_buf(server->share_key, sizeof(server->share_key));
	server->http = NULL;
	server->store = NULL;
	server->waiting = NULL;
	server->notices = NULL;
	snprintf(error, STORE_ERROR_SIZE, "out of memory");
	int result = budget_open(&server->credits, CREDIT_PLACES) |
		     budget_open(&server->sources, SOURCE_PLACES) |
		     budget_open(&server->items, ITEM_PLACES) | names_open(&server->names) |
		     budget_open(&server->targets, SOURCE_PLACES) | forward_open(server) |
		     target_open(server) | waiting_open(server) | notices_open(server);
	if (result == 0)
		result = wake_open(server);
	if (result == 0)
		result = open_store(server, error);
	if (result == 0) {
		look_at_room(server);
		result = open_http(server, error);
	}
	if (result != 0)
		server_close(server, false);
	else
		wake_restore(server);
	return result;
}

void server_close(struct server *server, bool exits)
{
	if (server->http)
		http_drain(server->http);
	if (server->http && server->waiting)
		waiting_close(server);
	control_link_cancel(server->control);
	middles_answer(server, NULL);
	forward_drain(server);
	target_close(server);
	if (exits)
		wake_flush(server);
	wake_drain(server);
	if (server->store)
		store_settle(server->store);
	if (server->http)
		http_close(server->http); // whose threads read and write files
	forward_close(server);
	store_close(server->store);
	free(server->waiting);
	notices_close(server);
	wake_close(server);
	budget_close(&server->credits);
	budget_close(&server->sources);
	budget_close(&server->items);
	names_close(&server->names);
	budget_close(&server->targets);
	uv_run(server->loop, UV_RUN_NOWAIT); // closes handles
	server->http = NULL;
}

void server_tick(struct server *server)
{
	store_tick(server->store, server_epoch(server));
	look_at_room(server);
	http_end_blocked(server->http);
	credit_tick(server);
	names_tick(&server->names);
	waiting_tick(server);
	notices_tick(server);
	wake_tick(server);
	forward_tick(server);
	middles_tick(server);
	target_tick(server);
}

void server_report(const struct server *server, struct services_report *report)
{
	const struct store_counts counts = store_counts(server->store);
	for (unsigned i = 0; i < SERVICES_COUNTER_COUNT; i++)
		report->counters[i] = atomic_load(&server->counters[i]);
	report->counters[SERVICES_COUNT_letters] = counts.letters;
	report->counters[SERVICES_COUNT_letter_bytes] = counts.bytes;
	report->counters[SERVICES_COUNT_stored] = counts.stored;
	report->counters[SERVICES_COUNT_repeated] = counts.repeated;
	report->counters[SERVICES_COUNT_queue_full] = counts.refused;
	report->counters[SERVICES_COUNT_deleted] = counts.deleted;
	report->counters[SERVICES_COUNT_expired] = counts.expired;
	report->counters[SERVICES_COUNT_groups] = counts.groups;
	report->counters[SERVICES_COUNT_names] = counts.lasting;
	report->counters[SERVICES_COUNT_chunks] = counts.chunks;
	report->counters[SERVICES_COUNT_chunk_bytes] = counts.chunk_bytes;
	report->counters[SERVICES_COUNT_disk_free] = counts.disk_free;
	report->counters[SERVICES_COUNT_disk_bytes] = counts.disk_bytes;
	report->counters[SERVICES_COUNT_waiting] = waiting_count(server);
	report->counters[SERVICES_COUNT_clock_jumped] = counts.clock_jumped;
	report->counters[SERVICES_COUNT_sync_us] = counts.sync_us;
	report->counters[SERVICES_COUNT_longest_sync_us] = counts.longest_us;
	report->counters[SERVICES_COUNT_mended] = counts.mended;
	report->counters[SERVICES_COUNT_failed] = counts.failed != 0;
	report->counters[SERVICES_COUNT_machines] = counts.machines;
	report->counters[SERVICES_COUNT_silent_parts] = counts.silent_parts;
	report->counters[SERVICES_COUNT_connections] = http_connections(server->http);
	report->counters[SERVICES_COUNT_http_full] = http_refusals(server->http);
	struct store_day days[STORE_DAYS];
	static_assert((int)STORE_DAYS == (int)CONTROL_DAYS, "one for each");
	store_count_days(server->store, server->settings.epoch_seconds, days);
	for (unsigned i = 0; i < CONTROL_DAYS; i++) {
		report->days[i].letters = days[i].letters;
		report->days[i].kib = days[i].kib;
	}
	report->store_works = !counts.failed && !(counts.trouble && counts.trouble[0]);
	if (counts.trouble && counts.trouble[0])
		snprintf(report->trouble, sizeof(report->trouble), "%s", counts.trouble);
	else if (counts.full && site_store_is_ceph(server->store))
		snprintf(report->trouble, sizeof(report->trouble),
			"the Ceph pool has less free space than [store] reserve requires: add "
			"OSDs, raise the pool's quota, or lower the reserve and run relayctl "
			"reload");
	else if (counts.failed)
		snprintf(report->trouble, sizeof(report->trouble),
			"the disk of [store] folder fails (%s), so no letters are accepted: repair "
			"the disk, then restart relay-services",
			strerror(counts.failed));
	else if (counts.full)
		snprintf(report->trouble, sizeof(report->trouble),
			"the disk of [store] folder has less free space than [store] reserve "
			"requires: free some space, give the store a larger disk, or lower the "
			"reserve and run relayctl reload");
	else if (server->rooms[ROOM_LETTERS].daily_kib == 0)
		snprintf(report->trouble, sizeof(report->trouble),
			"the store holds %" PRIu64 " MiB, and [store] size allows %" PRIu64
			" MiB: raise the size and run relayctl reload, or wait until letters are "
			"fetched or expire",
			counts.used >> 20, size_of(server, &counts) >> 20);
}
