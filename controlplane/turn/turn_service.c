// SPDX-License-Identifier: BSD-3-Clause
// TURN as a service: the core of turn.h gets its messages, its snapshots of live allocations and
// the time; what it decides goes over the link.
#include "controlplane/turn/turn_service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/turn/blocked_users.h"
#include "controlplane/turn/turn_warnings.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// The probe allocates only while this many more clients fit. So it has time to give its places
// back before they are needed.
enum { PROBE_ROOM = 512 };

static void ask(struct turn_service *turn, enum api_type type, dataplane_callback callback)
{
	struct dataplane_link *link = turn->context->link;
	if (dataplane_link_up(link) && !dataplane_link_request(link, type, NULL, 0, callback, turn))
		dataplane_link_restart(link);
}

// ---- core -> link ----

static void install_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	turn_core_answer(turn->core, answer->id, answer->result, uv_now(turn->context->loop));
	turn_watches_step(turn); // a new allocation is measured from its first packet
}

static uint32_t core_install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct turn_service *turn = context;
	return dataplane_link_request(
		turn->context->link, type, payload, size, install_answered, turn);
}

static void core_send(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	struct turn_service *turn = context;
	dataplane_link_send(turn->context->link, send, payload);
}

static bool core_find_user(void *context, const char *name, size_t length, uint8_t *key)
{
	const struct turn_service *turn = context;
	return file_users_find(turn->users, name, length, key);
}

// ---- snapshot: the core compares what it knows of live allocations with what the dataplane has

static void snapshot_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	if (answer->ahead) {
		struct api_snapshot_item ahead;
		memcpy(&ahead, answer->ahead, sizeof(ahead));
		turn_core_snapshot_ahead(turn->core, &ahead);
	}
	if (!answer->last) {
		turn_core_snapshot_item(
			turn->core, (const struct api_snapshot_item *)answer->payload);
		turn_blocks_judge(turn, (const struct api_snapshot_item *)answer->payload);
		return;
	}
	turn->snapshot_running = false;
	if (answer->result == -ENOTCONN)
		return;
	if (answer->result < 0) {
		dataplane_link_restart(turn->context->link);
		return;
	}
	bool first = !turn->counted;
	turn->counted = true;
	turn_core_snapshot_end(turn->core, clock_ms(CLOCK_MONOTONIC));
	turn->blocked_allocations = blocked_users_allocations(turn->core);
	if (first) {
		turn_bandwidth_send(turn);
		turn->context->is_ready(turn->context->node);
	}
	if (turn->snapshot_again)
		turn_service_snapshot(turn);
}

void turn_service_snapshot(struct turn_service *turn)
{
	if (turn->snapshot_running) {
		turn->snapshot_again = true;
		return;
	}
	turn->snapshot_again = false;
	turn_core_snapshot_begin(turn->core);
	turn->snapshot_running = dataplane_link_request(turn->context->link, API_SNAPSHOT, NULL, 0,
					 snapshot_answered, turn) != 0;
	if (!turn->snapshot_running)
		dataplane_link_restart(turn->context->link);
}

static void gauges_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	struct api_gauges gauges;
	if (answer->result != 0 || answer->size != sizeof(gauges))
		return;
	memcpy(&gauges, answer->payload, sizeof(gauges));
	turn_core_expect(turn->core, gauges.allocations);
}

// ---- steering: without it ports are drawn for any worker, until it is known ----

static void steering_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	if (!answer->last)
		turn_core_steering_item(turn->core, (const struct api_steering *)answer->payload);
	else if (answer->result == 0)
		turn_core_steering_end(turn->core);
}

// ---- peers: only the dataplane knows the live ones, so it gets the rules ----

static bool send_peer_list(
	struct dataplane_link *link, const struct peer_lists *lists, enum peer_list list)
{
	for (uint32_t first = 0; first < lists->count[list]; first += API_PEER_RANGES) {
		struct api_peer_list piece = {.list = list, .first = first};
		for (uint32_t i = 0; i < API_PEER_RANGES && first + i < lists->count[list]; i++)
			piece.ranges[i] = lists->ranges[list][first + i];
		if (!dataplane_link_request(link, API_PEER_LIST, &piece, sizeof(piece), NULL, NULL))
			return false;
	}
	return true;
}

static void review_peers(struct turn_service *turn)
{
	struct dataplane_link *link = turn->context->link;
	const struct peer_lists *lists = turn_core_peer_lists(turn->core);
	struct api_peer_review review = {.turn_off = !turn->context->config->turn.enabled};
	bool sent = true;
	turn->review_due = false;
	if (!dataplane_link_up(link))
		return;
	for (enum peer_list list = 0; list < PEER_LISTS; list++) {
		review.count[list] = lists->count[list];
		sent = sent && send_peer_list(link, lists, list);
	}
	if (!sent ||
		!dataplane_link_request(link, API_PEER_REVIEW, &review, sizeof(review), NULL, NULL))
		turn->review_due = true;
}

// ---- the dataplane ----

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct turn_service *turn = self;
	(void)restarted; // the core sees it by itself
	turn->counted = false;
	turn_core_connected(turn->core, hello);
	// First: its answer makes room for what the snapshot tells.
	ask(turn, API_GAUGES, gauges_answered);
	if (!turn_bandwidth_read(turn))
		dataplane_link_restart(turn->context->link);
	if (dataplane_link_up(turn->context->link))
		turn_service_snapshot(turn);
	turn_core_steering_begin(turn->core);
	ask(turn, API_STEERING, steering_answered);
	review_peers(turn);
}

static void room(void *self)
{
	struct turn_service *turn = self;
	if (turn->review_due)
		review_peers(turn);
}

static void disconnected(void *self)
{
	struct turn_service *turn = self;
	turn->snapshot_running = turn->snapshot_again = turn->counted = false;
}

static bool ready(const void *self)
{
	const struct turn_service *turn = self;
	return turn->counted;
}

static void take_punt(void *self, const void *message, const uint8_t *packet)
{
	struct turn_service *turn = self;
	turn_core_punt(
		turn->core, message, packet, uv_now(turn->context->loop), (uint64_t)time(NULL));
}

static void take_expired(void *self, const void *message, const uint8_t *packet)
{
	struct turn_service *turn = self;
	const struct api_expired *expired = message;
	(void)packet;
	turn_core_expired(turn->core, expired->allocation_id);
}

static void take_resync(void *self, const void *message, const uint8_t *packet)
{
	struct turn_service *turn = self;
	(void)message, (void)packet;
	turn->resyncs++;
	turn_core_steering_begin(turn->core);
	ask(turn, API_STEERING, steering_answered);
	turn_service_snapshot(turn);
}

static const struct dataplane_event events[] = {
	DATAPLANE_PACKET_EVENT(API_PUNT, struct api_punt, take_punt),
	DATAPLANE_EVENT(API_EXPIRED, struct api_expired, take_expired),
	DATAPLANE_EMPTY_EVENT(API_RESYNC, take_resync),
	{0},
};

static const struct dataplane_layout answers[] = {
	DATAPLANE_LIST(API_SNAPSHOT, struct api_snapshot_item),
	DATAPLANE_LIST(API_TENANTS, struct api_tenant),
	DATAPLANE_LIST(API_STEERING, struct api_steering),
	DATAPLANE_ANSWER(API_OPEN_FILES, struct api_open_files),
	DATAPLANE_ANSWER(API_WATCH, struct api_watch_reading),
	{0},
};

static void drain(void *self, bool on)
{
	struct turn_service *turn = self;
	turn_core_drain(turn->core, on);
}

static void addresses(void *self, const struct net_address *list, size_t count)
{
	struct turn_service *turn = self;
	turn_core_local_addresses(turn->core, list, count);
}

static bool add_held_ports(const void *self, struct port_set *ports)
{
	const struct turn_service *turn = self;
	if (turn->counted)
		turn_core_add_held_ports(turn->core, ports);
	return turn->counted;
}

static const uint8_t *core_site_secret(void *self)
{
	const struct service_context *context = ((const struct turn_service *)self)->context;
	const struct config *config = context->config;
	const bool is_in_site = config_own_count(config) < config->address.listen_count;
	return is_in_site && context->key ? context->key->secret : nullptr;
}

// ---- life ----

static int open_core(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct turn_service *turn = calloc(1, sizeof(*turn));
	if (!turn)
		return -ENOMEM;
	turn->context = context;
	turn->by_open_files = UINT64_MAX;
	const struct turn_output output = {.context = turn,
		.install = core_install,
		.send = core_send,
		.tokens = turn_service_tokens(turn),
		.find_user = core_find_user,
		.secret_uses = &context->secret_uses,
		.own_user = context->probe_user,
		.own_password = context->probe_password,
		.overflow = &context->overflow,
		.site_secret = core_site_secret,
		.busy_ports = &context->busy_ports};
	turn->core = turn_core_create(context->config, &output);
	turn->users = turn->core ? file_users_open(context->config->turn.user_file) : NULL;
	if (!turn->users) {
		turn_core_free(turn->core);
		free(turn);
		return -ENOMEM;
	}
	turn_blocks_load(turn);
	context->tenants = turn_core_tenants(turn->core);
	context->add_held_ports = add_held_ports;
	context->turn = turn;
	*self = turn;
	return 0;
}

static void free_core(void *self)
{
	struct turn_service *turn = self;
	turn_change_free(turn->change);
	user_table_clear(&turn->dropped_users);
	file_users_close(turn->users);
	saved_lines_close(&turn->blocks);
	turn_watches_end(turn);
	turn_core_free(turn->core);
	free(turn);
}

static uint64_t tick(void *self)
{
	struct turn_service *turn = self;
	const uint64_t core_ms = turn_core_tick(turn->core, clock_ms(CLOCK_MONOTONIC));
	const uint64_t sums_ms = turn_bandwidth_tick(turn, clock_ms(CLOCK_MONOTONIC));
	turn_blocks_tick(turn);
	turn_watches_step(turn);
	file_users_follow(turn->users, turn->context->config->turn.user_file);
	return core_ms < sums_ms ? core_ms : sums_ms;
}

static void abandon(void *self)
{
	struct turn_service *turn = self;
	turn_change_free(turn->change);
	turn->change = NULL;
	user_table_clear(&turn->dropped_users);
}

static int prepare(void *self, char error[SERVICE_ERROR_SIZE])
{
	struct turn_service *turn = self;
	turn->change = turn_core_prepare(turn->core, turn->context->config);
	if (turn->change && (turn->context->config->turn.user_file[0] == 0 ||
				    turn_change_dropped_users(
					    turn->core, turn->change, &turn->dropped_users) == 0))
		return 0;
	abandon(turn);
	snprintf(error, SERVICE_ERROR_SIZE, "out of memory");
	return -ENOMEM;
}

static void commit(void *self)
{
	struct turn_service *turn = self;
	turn_core_reconfigure(turn->core, turn->change);
	turn->change = NULL;
	file_users_follow(turn->users, turn->context->config->turn.user_file);
	file_users_bridge(turn->users, &turn->dropped_users);
	turn->blocked_allocations = blocked_users_allocations(turn->core);
	review_peers(turn);
	if (turn->metered) // the last tenant may have gone
		(void)turn_bandwidth_read(turn);
	turn_bandwidth_send(turn);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct turn_service *turn = self;
	struct turn_usage usage;
	for (int i = 0; i < TURN_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_TURN,
			turn_core_counter(turn->core, (enum turn_counter)i), "%s",
			turn_counter_names[i]);
	struct turn_refusals refusals;
	for (unsigned i = 0; turn_core_refusals(turn->core, i, &refusals); i++)
		admin_reply_counter(reply, ADMIN_COUNTER_TURN, refusals.count, "%s_%u",
			refusals.method, refusals.code);
	// What lives now: all 0 in a relay without clients.
	turn_core_usage(turn->core, &usage);
	admin_reply_counter(reply, API_COUNTER_EVENT, turn->resyncs, "control_resyncs");
	admin_reply_counter(reply, API_COUNTER_EVENT, usage.allocations, "control_allocations");
	admin_reply_counter(reply, API_COUNTER_EVENT, usage.reservations, "control_reservations");
	admin_reply_counter(
		reply, API_COUNTER_EVENT, usage.in_flight, "control_requests_in_flight");
	admin_reply_counter(reply, API_COUNTER_EVENT, usage.quotas, "control_quotas");
}

static void status(const void *self, const struct api_gauges *gauges, struct admin_status *out)
{
	const struct turn_service *turn = self;
	struct turn_usage usage;
	turn_core_usage(turn->core, &usage);
	if (gauges)
		out->allocations_max = turn_capacity_shown(turn, &usage).allocations;
	out->relay_ports_free = usage.ports_free;
	out->relay_ports_total = usage.ports_total;
	out->relay_ports_ipv4 = 1 + (uint32_t)usage.family_free[0];
}

static bool has_secret(const struct config *config)
{
	for (unsigned i = 0; i < config->turn.tenant_count; i++)
		if (config->turn.tenants[i].secret_count > 0)
			return true;
	return config->turn.secret_count > 0;
}

static void health(const void *self, struct service_health *out)
{
	const struct turn_service *turn = self;
	const struct config *config = turn->context->config;
	struct turn_usage usage;
	if (!config->turn.enabled)
		return;
	turn_core_usage(turn->core, &usage);
	const struct turn_capacity capacity = turn_capacity_of(turn, &usage);
	out->is_tight = capacity.allocations + usage.of_probe < usage.allocations + PROBE_ROOM;
	if (!turn->counted)
		out->calls = "the live allocations are still being counted";
	else if (config->turn.auth & CONFIG_AUTH_REST && !has_secret(config))
		out->calls = "no secret-file of [turn] is usable";
	else if (config->turn.auth == CONFIG_AUTH_STATIC && config->turn.user_count == 0 &&
		 file_users_count(turn->users) == 0)
		out->calls = "[turn] user-file has no usable user";
	else if (usage.allocations >= capacity.allocations)
		out->full = capacity.full;
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct turn_service *turn = self;
	struct turn_usage usage;
	if (turn->context->config->turn.user_file[0] != 0)
		admin_reply_line(
			reply, "users", "%zu from [turn] user-file", file_users_count(turn->users));
	// Names the limit before the alert fires.
	turn_core_usage(turn->core, &usage);
	const struct turn_capacity capacity = turn_capacity_shown(turn, &usage);
	if (turn->counted && usage.allocations > capacity.allocations / 2)
		// told: a key of the configuration
		admin_reply_line(
			reply, "capacity", "limited by %s", capacity.full + strlen(TURN_FULL));
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct turn_service *turn = self;
	if (dataplane_link_up(turn->context->link) && !turn->counted)
		status_warn_priority(warnings, LOG_INFO,
			"the dataplane's live allocations are still being counted");
	file_users_warn(turn->users, warnings);
	saved_lines_warn(&turn->blocks, warnings);
	turn_warnings_gather(turn->core, warnings);
}

static const struct service_verb verbs[] = {
	{.name = "tenants", .is_table = true, .run = turn_bandwidth_table},
	{.name = "block", .privileged = true, .run = turn_blocks_add},
	{.name = "remove", .privileged = true, .run = turn_blocks_remove},
	{.name = "blocked", .is_table = true, .privileged = true, .run = turn_blocks_table},
	{.name = "watch", .is_table = true, .privileged = true, .run = turn_watches_run},
	{0},
};

const struct service turn_service = {
	.name = "turn",
	.what = "the TURN core",
	.open = open_core,
	.free = free_core,
	.tick = tick,
	.connected = connected,
	.disconnected = disconnected,
	.ready = ready,
	.events = events,
	.answers = answers,
	.room = room,
	.drain = drain,
	.addresses = addresses,
	.prepare = prepare,
	.commit = commit,
	.abandon = abandon,
	.verbs = verbs,
	.counters = counters,
	.status = status,
	.before_status = turn_capacity_look,
	.lines = lines,
	.warn = warn,
	.health = health,
};
