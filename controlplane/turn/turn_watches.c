// SPDX-License-Identifier: BSD-3-Clause
// The verb `watch`, outside the core. A watch (watch.h) belongs to one connection of relayctl. The
// connection's first request names the user, and each request fetches the events that wait. So
// nothing here waits for relayctl. The watch ends with the connection, or when relayctl stops
// asking.
#include "controlplane/turn/turn_service.h"

#include "controlplane/admin/verbs.h"
#include "controlplane/link/dataplane_link.h"
#include "controlplane/turn/private.h"
#include "controlplane/turn/watch.h"
#include "lib/host/clock_ms.h"

#include <errno.h>
#include <sodium.h>

constexpr unsigned UNREAD_MS = 10000;

static void end(struct turn_service *turn, struct turn_watcher *watcher)
{
	admin_tie_cut(&watcher->tie);
	watch_end(turn->core, watcher->watch);
	*watcher = (struct turn_watcher){};
}

void turn_watches_end(struct turn_service *turn)
{
	for (unsigned i = 0; i < WATCHES_MAX; i++)
		if (turn->watchers[i].watch != nullptr)
			end(turn, &turn->watchers[i]);
}

// ---- the dataplane ----

static void reading_answered(void *context, const struct dataplane_answer *answer)
{
	struct turn_service *turn = context;
	const void *reading = answer->result == 0 ? answer->payload : nullptr;

	for (struct watch *watch = turn->core->watches; watch != nullptr; watch = watch->next) {
		for (unsigned i = 0; i < WATCH_ALLOCATIONS_MAX; i++) {
			struct watch_allocation *of = &watch->allocations[i];
			if (of->request != answer->id)
				continue;
			of->request = 0;
			watch_take_reading(
				turn->core, watch, of, reading, uv_now(turn->context->loop));
		}
	}
}

static void measure(struct turn_service *turn, struct watch *watch, struct watch_allocation *of,
	uint64_t now_ms)
{
	const struct turn_allocation *live = id_table_find(&turn->core->allocations, of->id);

	of->due_ms = now_ms + WATCH_READING_MS;
	if (live != nullptr) // a restarted dataplane may have moved it
		of->worker = live->worker;
	const struct api_watch request = {.allocation_id = of->id, .worker = of->worker};
	of->request = dataplane_link_request(
		turn->context->link, API_WATCH, &request, sizeof(request), reading_answered, turn);
	if (of->request == 0)
		watch_take_reading(turn->core, watch, of, nullptr, now_ms);
}

static void take_counter(void *context, const void *counter, uint32_t, int result)
{
	struct turn_service *turn = context;

	if (counter != nullptr) {
		watch_guard_count(&turn->guard_totals.coming, counter);
		return;
	}
	turn->guard_totals.is_reading = false;
	for (struct watch *watch = turn->core->watches; watch != nullptr && result == 0;
		watch = watch->next)
		watch_guard_take_totals(
			watch, &turn->guard_totals.coming, uv_now(turn->context->loop));
}

static void read_guard(struct turn_service *turn, uint64_t now_ms)
{
	const struct service_context *context = turn->context;

	if (turn->guard_totals.is_reading || now_ms < turn->guard_totals.due_ms)
		return;
	turn->guard_totals.due_ms = now_ms + WATCH_READING_MS;
	turn->guard_totals.coming = (struct watch_guard){.is_known = true};
	turn->guard_totals.is_reading = true;
	if (context->ask(context->node, ADMIN_STATS, take_counter, turn) != 0)
		turn->guard_totals.is_reading = false;
}

void turn_watches_step(struct turn_service *turn)
{
	if (turn->core->watches == nullptr)
		return;
	const uint64_t now_ms = uv_now(turn->context->loop);
	for (unsigned i = 0; i < WATCHES_MAX; i++) {
		struct turn_watcher *watcher = &turn->watchers[i];
		struct watch *watch = watcher->watch;
		if (watch == nullptr)
			continue;
		if (watcher->tie.client == nullptr || now_ms - watcher->read_ms >= UNREAD_MS ||
			!turn->context->config->turn.watch) {
			end(turn, watcher);
			continue;
		}
		if (!watch_update(turn->core, watch, now_ms))
			continue;
		if (!watch->has_seen)
			read_guard(turn, now_ms);
		for (unsigned k = 0; k < WATCH_ALLOCATIONS_MAX; k++) {
			struct watch_allocation *of = &watch->allocations[k];
			if (of->id != 0 && of->request == 0 && now_ms >= of->due_ms)
				measure(turn, watch, of, now_ms);
		}
	}
}

// ---- relayctl ----

static void put_text(struct admin_table *table, const char *key, const char *text)
{
	if (text != nullptr && text[0] != 0)
		admin_table_text(table, key, key, "%s", text);
}

static void put_count(struct admin_table *table, const char *key, uint64_t count)
{
	if (count != 0)
		admin_table_count(table, key, key, count);
}

static void put_traffic(struct admin_table *table, const struct watch_traffic *traffic)
{
	const struct {
		const char *key;
		uint64_t count;
	} values[] = {
		{"interval_ms", traffic->interval_ms},
		{"to_peer.packets", traffic->packets[API_TO_PEER]},
		{"to_peer.bytes", traffic->bytes[API_TO_PEER]},
		{"to_client.packets", traffic->packets[API_TO_CLIENT]},
		{"to_client.bytes", traffic->bytes[API_TO_CLIENT]},
		{"permissions", traffic->permissions},
		{"channels", traffic->channels},
		{"remaining_ms", traffic->remaining_ms},
	};
	for (size_t i = 0; i < sizeof(values) / sizeof(*values); i++)
		admin_table_count(table, values[i].key, values[i].key, values[i].count);
}

// Writes an event as a table of its own.
static void put_event(
	const struct turn_service *turn, struct admin_table *table, const struct watch_event *event)
{
	static const char *const kinds[] = {[WATCH_NOTE] = "note",
		[WATCH_ALLOCATION] = "allocation",
		[WATCH_REQUEST] = "request",
		[WATCH_TRAFFIC] = "traffic",
		[WATCH_DROP] = "drop",
		[WATCH_BLOCK] = "block",
		[WATCH_END] = "end"};
	static const char *const transports[API_ALLOCATION_BY_MASK + 1] = {
		[API_ALLOCATION_BY_UDP] = "udp",
		[API_ALLOCATION_BY_TCP] = "tcp",
		[API_ALLOCATION_BY_TLS] = "tls"};
	const uint64_t age_ms = uv_now(turn->context->loop) - event->at_ms;

	admin_table_record(table, "event", nullptr, nullptr);
	put_count(table, "time_ms", clock_ms(CLOCK_REALTIME) - age_ms);
	put_text(table, "event", kinds[event->kind]);
	put_count(table, "allocation", event->number);
	put_text(table, "transport", transports[event->transport]);
	put_text(table, "tenant", turn->core->tenants.list[event->tenant].name);
	put_text(table, "method", event->method);
	put_text(table, "result", event->result);
	put_count(table, "code", event->code);
	put_text(table, "reason", event->reason);
	put_text(table, "rule", event->rule);
	put_count(table, "dropped", event->dropped);
	if (event->kind == WATCH_TRAFFIC)
		put_traffic(table, &event->traffic);
	put_text(table, "text", event->text);
	put_text(table, "remedy", event->remedy);
}

static void put_events(struct turn_service *turn, struct watch *watch, struct admin_table *table)
{
	for (unsigned i = 0; i < watch->count; i++)
		put_event(turn, table, &watch->events[i]);
	sodium_memzero(watch->events, watch->count * sizeof(*watch->events));
	watch->count = 0;
	if (watch->skipped == 0)
		return;
	watch_report(watch, nullptr,
		(struct watch_event){.reason = "skipped", .at_ms = uv_now(turn->context->loop)},
		"left out %llu lines, because they came too fast",
		(unsigned long long)watch->skipped);
	watch->skipped = 0;
}

static int refusal_of(const struct config *config, const struct blocked_user *name)
{
	if (name->user[0] == 0)
		return -EINVAL;
	if (name->tenant[0] != 0 && !config_tenant_find(config, name->tenant, strlen(name->tenant)))
		return -ENXIO;
	return config->turn.auth == CONFIG_AUTH_OPEN ? -EOPNOTSUPP : 0;
}

// relay-front does not count the connections that it refuses by a rule, so the totals miss them.
static void note_blocks(const struct service_context *context, const struct turn_watcher *watcher)
{
	unsigned blocks = 0;

	for (unsigned i = 0; i < context->rules.count; i++)
		blocks += context->rules.list[i].action == API_GUARD_BLOCK;
	if (blocks > 0)
		watch_report(watcher->watch, nullptr,
			(struct watch_event){.reason = "has_blocks",
				.at_ms = watcher->read_ms,
				.remedy = "if nothing appears, compare the user's address with the "
					  "rules of \"relayctl guard\""},
			"the guard has %u block rule%s, and a new client at a blocked address does "
			"not appear here",
			blocks, blocks == 1 ? "" : "s");
}

static int begin(struct turn_service *turn, const char *argument, struct admin_reply *reply)
{
	struct turn_watcher *watcher = turn->watchers;
	struct blocked_user name;

	while (watcher < turn->watchers + WATCHES_MAX && watcher->watch != nullptr)
		watcher++;
	if (watcher == turn->watchers + WATCHES_MAX)
		return -EUSERS;
	int result = blocked_user_parse(argument, &name) ? refusal_of(turn->context->config, &name)
							 : -EINVAL;
	if (result == 0 && (watcher->watch = watch_begin(turn->core, &name)) == nullptr)
		result = -ENOMEM;
	sodium_memzero(&name, sizeof(name));
	if (result != 0)
		return result;
	watcher->read_ms = uv_now(turn->context->loop);
	admin_tie_make(&watcher->tie, reply);
	turn->guard_totals.due_ms = 0; // for the new watch's baseline
	note_blocks(turn->context, watcher);
	if (!dataplane_link_up(turn->context->link))
		watch_report(watcher->watch, nullptr,
			(struct watch_event){.reason = "not_measured",
				.at_ms = watcher->read_ms,
				.remedy = "start relay-dataplane"},
			"rates and drops are missing, because relay-dataplane is stopped");
	return 0;
}

static struct turn_watcher *watcher_of(struct turn_service *turn, const struct admin_reply *reply)
{
	for (unsigned i = 0; i < WATCHES_MAX; i++)
		if (admin_tie_holds(&turn->watchers[i].tie, reply))
			return &turn->watchers[i];
	return nullptr;
}

void turn_watches_run(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct turn_service *turn = self;
	int result = turn->context->config->turn.watch ? 0 : -EACCES;

	turn_watches_step(turn);
	if (result == 0 && request->words.argument[0] != 0) {
		result = watcher_of(turn, reply) ? -EALREADY
						 : begin(turn, request->words.argument, reply);
		turn_watches_step(turn);
	}
	struct turn_watcher *watcher = watcher_of(turn, reply);
	if (result == 0 && watcher == nullptr) {
		result = -ESTALE;
	} else if (result == 0) {
		watcher->read_ms = uv_now(turn->context->loop);
		put_events(turn, watcher->watch, admin_reply_table(reply));
	}
	admin_reply_end(reply, result);
}
