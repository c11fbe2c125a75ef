// SPDX-License-Identifier: BSD-3-Clause
// The wiring of node.h.
#include "controlplane/node.h"

#include "controlplane/admin/service_verbs.h"
#include "controlplane/admin/verbs.h"
#include "controlplane/service_messages.h"
#include "lib/host/clock_ms.h"
#include "lib/sandbox/sandbox.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_LAST_MS = 1000, TICK_SHARED_MS = 100 };

// Calls a function of all services that have it.
#define EACH(pointer, function, ...)                                                               \
	do {                                                                                       \
		const struct node *each_ = (pointer);                                              \
		for (size_t i_ = 0; i_ < each_->place_count; i_++)                                 \
			if (each_->places[i_].service->function)                                   \
				each_->places[i_].service->function(                               \
					each_->places[i_].self, ##__VA_ARGS__);                    \
	} while (0)

// ---- link -> services ----

// 32 hexadecimal digits that only those can know who know the dataplane's secret.
static void derive(char out[33], const struct api_hello_answer *hello, const char *purpose)
{
	uint8_t hash[16];
	crypto_generichash(hash, sizeof(hash), (const uint8_t *)purpose, strlen(purpose),
		hello->secret, sizeof(hello->secret));
	sodium_bin2hex(out, 33, hash, sizeof(hash));
	sodium_memzero(hash, sizeof(hash));
}

static void link_is_up(void *context, const struct api_hello_answer *hello)
{
	struct node *node = context;
	struct dataplane_link *link = node->context.link;
	bool restarted = node->was_connected && node->context.hello.instance != hello->instance;
	node->context.hello = *hello;
	derive(node->context.probe_user, hello, "name of the probe");
	derive(node->context.probe_password, hello, "password of the probe");
	sodium_memzero(node->context.hello.secret, sizeof(hello->secret));
	node->was_connected = true;
	if (restarted)
		node->news(node, NODE_DATAPLANE_RESTARTED);
	node->news(node, NODE_CONNECTED);
	// Before anything is installed: the relayed ports it knows are ours.
	if (!reload_connected(node))
		dataplane_link_restart(link);
	for (size_t i = 0; i < node->place_count && dataplane_link_up(link); i++)
		if (node->places[i].service->connected)
			node->places[i].service->connected(node->places[i].self, hello, restarted);
}

static void link_is_down(void *context)
{
	struct node *node = context;
	EACH(node, disconnected);
	node->news(node, NODE_WAITING);
}

static bool link_event(void *context, uint32_t type, const void *message, uint32_t size)
{
	const struct node *node = context;
	return service_messages_deliver(node->places, node->place_count, type, message, size);
}

static const struct dataplane_layout *link_layout(void *context, uint32_t type)
{
	const struct node *node = context;
	return service_messages_layout(node->places, node->place_count, type);
}

static void link_room(void *context)
{
	EACH(context, room);
}

// ---- what services tell ----

static void service_is_ready(void *context)
{
	struct node *node = context;
	for (size_t i = 0; i < node->place_count; i++) {
		const struct service_place *place = &node->places[i];
		if (place->service->ready && !place->service->ready(place->self))
			return;
	}
	node->news(node, NODE_SERVING);
}

static void host_has_addresses(void *context, const struct net_address *addresses, size_t count)
{
	struct node *node = context;
	const struct config *config = node->context.config;
	if (config->address.home_count > 0)
		node->context.home = SERVICE_HOME_ELSEWHERE;
	for (unsigned i = 0; i < config->address.home_count; i++)
		for (size_t k = 0; k < count; k++)
			if (net_address_equal(&addresses[k],
				    &config->address.listen[config_own_count(config) + i]))
				node->context.home = SERVICE_HOME_HERE;
	EACH(node, addresses, addresses, count);
}

static bool set_external(void *node, unsigned index, const struct net_address *address)
{
	return reload_set_external(node, index, address);
}

static int ask(void *context, uint32_t type, admin_take take, void *taker)
{
	const struct node *node = context;
	return node->admin ? admin_server_ask(node->admin, type, take, taker) : -ENOTCONN;
}

static void ask_health(const void *context, struct service_health *health)
{
	const struct node *node = context;
	for (size_t i = 0; i < node->place_count; i++)
		if (node->places[i].service->health)
			node->places[i].service->health(node->places[i].self, health);
}

static void write_series(const void *context, FILE *out)
{
	EACH(context, series, out);
}

static bool started_alike(const void *node, const char *section)
{
	return reload_started_alike(node, section);
}

// ---- the node's own verbs ----

struct drain_question {
	struct node *node;
	struct admin_reply *reply;
	bool on;
};

static void drain_answered(void *context, const struct dataplane_answer *answer)
{
	struct drain_question question = *(struct drain_question *)context;
	free(context);
	if (!answer->result)
		EACH(question.node, drain, question.on);
	admin_reply_end(question.reply, answer->result);
}

static void drain(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	struct node *node = self;
	struct dataplane_link *link = node->context.link;
	struct drain_question *question = malloc(sizeof(*question));
	int rc = -ENOMEM;
	if (question) {
		*question = (struct drain_question){node, reply, request->drain.on};
		if (dataplane_link_request(link, API_DRAIN, &request->drain, sizeof(request->drain),
			    drain_answered, question))
			return;
		rc = dataplane_link_up(link) ? -EBUSY : -ENOTCONN;
	}
	free(question);
	admin_reply_end(reply, rc);
}

static void reload(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	node_reload(self, request->type == ADMIN_RELOAD_CHECK, reload_answer, reply);
}

static void look(void *self, uint64_t age_ms)
{
	config_drift_look(self, age_ms);
}

static void warn(const void *self, struct warnings *warnings)
{
	reload_warn(self, warnings);
	config_drift_warn(self, warnings);
}

static void series(const void *self, FILE *out)
{
	config_drift_write_series(self, out);
}

static const struct service_verb verbs[] = {
	{.type = ADMIN_DRAIN, .run = drain},
	{.type = ADMIN_UNDRAIN, .run = drain},
	{.type = ADMIN_RELOAD, .run = reload},
	{.type = ADMIN_RELOAD_CHECK, .run = reload},
	{0},
};

static const struct service node_service = {
	.name = "node", .verbs = verbs, .look = look, .warn = warn, .series = series};

// ---- life ----

// Ticks the services that are due. The others share the wake-up only every TICK_SHARED_MS, so that
// the timeouts of one service's clients do not each cost a tick of all services.
static void on_tick(uv_timer_t *timer)
{
	struct node *node = timer->data;
	const uint64_t now = uv_now(timer->loop);
	uint64_t wait = TICK_LAST_MS;
	for (size_t i = 0; i < node->place_count; i++) {
		const struct service_place *place = &node->places[i];
		struct node_tick *tick = &node->ticks[i];
		if (!place->service->tick)
			continue;
		if (now >= tick->due_ms || now - tick->last_ms >= TICK_SHARED_MS) {
			const uint64_t its = place->service->tick(place->self);
			tick->last_ms = now;
			tick->due_ms = now + (its < TICK_LAST_MS ? its : TICK_LAST_MS);
		}
		if (tick->due_ms - now < wait)
			wait = tick->due_ms - now;
	}
	uv_timer_start(&node->tick, on_tick, wait > 0 ? wait : 1, 0);
}

// Reads the relay's key for all services. Without it they serve what needs none.
static void open_key(struct node *node)
{
	if (node_key_open(node->config->node.state, &node->key, node->key_trouble) == 0)
		node->context.key = &node->key;
}

static int open_services(struct node *node, const char **what)
{
#define SERVICE_ADDRESS(name) &name##_service,
	static const struct service *const services[] = {SERVICES(SERVICE_ADDRESS)};
	node->places[node->place_count++] = (struct service_place){&node_service, node};
	node->places[node->place_count++] = (struct service_place){&status_service, &node->desk};
	for (size_t i = 0; i < SERVICE_COUNT; i++) {
		void *self = NULL;
		*what = services[i]->what;
		if (services[i]->maps_file)
			sandbox_lock_new_memory(false);
		int rc = services[i]->open(&node->context, &self, node->start_error);
		if (services[i]->maps_file)
			sandbox_lock_new_memory(true);
		if (rc)
			return rc;
		node->places[node->place_count++] = (struct service_place){services[i], self};
	}
	return 0;
}

static void run_verb(void *context, const struct admin_request *request, struct admin_reply *reply)
{
	struct node *node = context;
	service_verbs_run(node->places, node->place_count, request, reply);
}

static int open_admin(struct node *node)
{
	const struct admin_provider provider = {.context = node, .run = run_verb};
	char path[CONFIG_PATH_SIZE * 2];
	snprintf(path, sizeof(path), "%s/control.sock", node->config->node.run);
	return admin_server_open(node->loop, path, &provider, &node->admin);
}

static int open_link(struct node *node)
{
	const struct dataplane_link_events events = {
		.context = node,
		.up = link_is_up,
		.down = link_is_down,
		.event = link_event,
		.layout = link_layout,
		.room = link_room,
	};
	char path[CONFIG_PATH_SIZE * 2];
	snprintf(path, sizeof(path), "%s/dataplane.sock", node->config->node.run);
	return dataplane_link_open(node->loop, path, &events, &node->context.link);
}

int node_start(struct node *node, uv_loop_t *loop, const char **what)
{
	node->loop = loop;
	config_view_show(&node->view, node->config);
	node->context = (struct service_context){
		.loop = loop,
		.config = &node->view.config,
		.key_trouble = node->key_trouble,
		.home = node->config->address.home_count ? SERVICE_HOME_UNKNOWN : SERVICE_HOME_NONE,
		.unfit = "the relay is starting",
		.node = node,
		.is_ready = service_is_ready,
		.has_addresses = host_has_addresses,
		.set_external = set_external,
		.ask = ask,
		.ask_health = ask_health,
		.write_series = write_series,
		.started_alike = started_alike,
	};
	uv_timer_init(loop, &node->tick);
	node->tick.data = node;
	// First, because it shows that no other control plane runs here: services put their sockets
	// in the place of those they find.
	*what = "control.sock";
	int rc = open_admin(node);
	if (rc)
		return rc;
	open_key(node);
	rc = open_services(node, what);
	if (rc)
		return rc;
	node->desk = (struct status_sources){
		&node->context, node->places, node->place_count, clock_ms(CLOCK_MONOTONIC)};
	*what = "the link to the dataplane";
	rc = open_link(node);
	if (rc)
		return rc;
	uv_timer_start(&node->tick, on_tick, 0, 0);
	node->started = true;
	return 0;
}

void node_stop(struct node *node)
{
	if (!uv_is_closing((uv_handle_t *)&node->tick))
		uv_close((uv_handle_t *)&node->tick, NULL);
	reload_stop(node);
	EACH(node, stop);
	admin_server_close(node->admin);
	node->admin = NULL;
	dataplane_link_close(node->context.link);
}

void node_free(struct node *node)
{
	EACH(node, free);
	warnings_clear(&node->reload.remarks);
	config_free(node->config);
	sodium_memzero(node, sizeof(*node));
}

void *node_self(const struct node *node, const struct service *service)
{
	const struct service_place *place = node->places;
	while (place->service != service)
		place++;
	return place->self;
}

// ---- another configuration ----

struct reload_wait {
	struct node *node;
	reload_done done;
	void *context;
};

static void reload_over(void *context, const struct reload_report *report)
{
	struct reload_wait wait = *(struct reload_wait *)context;
	free(context);
	if (!report->checked_only)
		reload_note(wait.node, report);
	if (wait.done)
		wait.done(wait.context, report);
	if (!report->checked_only)
		wait.node->reloaded(wait.node, report);
}

void node_reload(struct node *node, bool check, reload_done done, void *context)
{
	struct reload_wait *wait = malloc(sizeof(*wait));
	if (wait) {
		*wait = (struct reload_wait){node, done, context};
		reload_start(node, check, reload_over, wait);
		return;
	}
	const struct reload_report report = {.checked_only = check, .error = "out of memory"};
	if (done)
		done(context, &report);
}

static void abandon_first(struct node *node, size_t count)
{
	for (size_t i = 0; i < count; i++)
		if (node->places[i].service->abandon)
			node->places[i].service->abandon(node->places[i].self);
}

int node_prepare(struct node *node, const struct config *next, char error[SERVICE_ERROR_SIZE])
{
	size_t asked = 0;
	int rc = 0;
	config_view_show(&node->view, next);
	while (rc == 0 && asked < node->place_count) {
		const struct service_place *place = &node->places[asked++];
		if (place->service->prepare)
			rc = place->service->prepare(place->self, error);
	}
	config_view_show(&node->view, node->config);
	if (rc)
		abandon_first(node, asked - 1);
	return rc;
}

void node_abandon(struct node *node)
{
	abandon_first(node, node->place_count);
}

void node_commit(struct node *node, struct config *next)
{
	config_free(node->config);
	node->config = next;
	node->drift.is_current = false;
	config_view_show(&node->view, next);
	// The operator may have repaired the key. The sandbox forbids making a new one.
	if (!node->context.key && node_key_exists(next->node.state))
		open_key(node);
	EACH(node, commit);
}
