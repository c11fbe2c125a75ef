// SPDX-License-Identifier: BSD-3-Clause
// Trunks as a service: the core of mesh.h between the dataplane's link, the relay's key, the clock
// and relayctl.
#include "controlplane/mesh/service.h"

#include "controlplane/admin/admin.h"
#include "controlplane/admin/warnings.h"
#include "controlplane/identity/node_key.h"
#include "controlplane/link/dataplane_link.h"
#include "lib/crypto/cpu.h"

#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

// ---- core -> link ----

static void answered(void *context, const struct dataplane_answer *answer)
{
	struct mesh *mesh = context;
	mesh_core_answer(mesh->core, answer->id, answer->result, answer->payload, answer->size,
		uv_now(mesh->context->loop));
}

static uint32_t install(void *context, enum api_type type, const void *payload, uint32_t size)
{
	struct mesh *mesh = context;
	return dataplane_link_request(mesh->context->link, type, payload, size, answered, mesh);
}

static void send_packet(void *context, const struct api_packet_send *send, const uint8_t *payload)
{
	struct mesh *mesh = context;
	dataplane_link_send(mesh->context->link, send, payload);
}

// ---- calls, with registration ----

static void take_call(void *context, const uint8_t *relay, const struct api_trunk_name *trunk,
	const uint8_t *message, size_t size)
{
	struct mesh *mesh = context;
	const struct service_calls *calls = &mesh->context->calls;
	if (calls->take)
		calls->take(calls->registration, relay, trunk, message, size);
}

// ---- circuits, with onion ----

static void take_circuit(void *context, const uint8_t *relay, bool peer,
	const struct api_trunk_name *trunk, const uint8_t *message, size_t size)
{
	struct mesh *mesh = context;
	const struct service_circuits *circuits = &mesh->context->circuits;
	if (circuits->take)
		circuits->take(circuits->onion, relay, peer, trunk, message, size);
}

static bool box_keys(void *context, uint16_t *day, uint8_t *keys)
{
	const struct mesh *mesh = context;
	const struct service_circuits *circuits = &mesh->context->circuits;
	return circuits->box_keys && circuits->box_keys(circuits->onion, day, keys);
}

static size_t records(void *context, const uint8_t *point, uint8_t *out, size_t room,
	unsigned *count, uint8_t *own)
{
	const struct mesh *mesh = context;
	return mesh_core_records(mesh->core, point, out, room, count, own);
}

static int64_t clock_correction(void *context)
{
	const struct mesh *mesh = context;
	return mesh_core_clock(mesh->core);
}

static unsigned reach(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct mesh *mesh = context;
	return mesh_core_reach(mesh->core, relay, trunk);
}

// ---- FORWARD messages, with services ----

static void take_forward(
	void *context, const struct forward_sender *from, const uint8_t *message, size_t size)
{
	const struct mesh *mesh = context;
	const struct service_forwarding *forwarding = &mesh->context->forwarding;
	if (forwarding->take)
		forwarding->take(forwarding->services, from, message, size);
}

static unsigned reach_forwarding(void *context, const uint8_t *relay, struct api_trunk_name *trunk)
{
	const struct mesh *mesh = context;
	return mesh_core_reach_forwarding(mesh->core, relay, trunk);
}

static unsigned middles(void *context, uint8_t (*keys)[RECORD_KEY_SIZE], unsigned room)
{
	const struct mesh *mesh = context;
	return mesh_core_middles(mesh->core, keys, room);
}

// ---- life ----

static void reconfigure(struct mesh *mesh)
{
	const struct service_context *context = mesh->context;
	struct noise_key_pair pair;
	const struct noise_key_pair *key = node_key_for_trunks(context->key, &pair);
	mesh->has_key = key != NULL;
	mesh_core_reconfigure(mesh->core, context->config, key, uv_now(context->loop));
	sodium_memzero(&pair, sizeof(pair));
}

static bool blocks(void *self, const struct net_address *address)
{
	const struct mesh *mesh = self;
	return service_rules_block(&mesh->context->rules, address);
}

static int open_mesh(struct service_context *context, void **self, char error[SERVICE_ERROR_SIZE])
{
	(void)error;
	struct mesh *mesh = calloc(1, sizeof(*mesh));
	if (!mesh)
		return -ENOMEM;
	const struct mesh_output output = {.context = mesh,
		.install = install,
		.send = send_packet,
		.call = take_call,
		.circuit = take_circuit,
		.forward = take_forward,
		.box_keys = box_keys,
		.blocks = blocks};
	mesh->context = context;
	mesh->core = mesh_core_create(&output);
	if (!mesh->core) {
		free(mesh);
		return -ENOMEM;
	}
	reconfigure(mesh);
	mesh_file_open(mesh);
	context->forwarding.mesh = mesh;
	context->forwarding.reach = reach_forwarding;
	context->forwarding.middles = middles;
	context->calls.mesh = mesh;
	context->calls.reach = reach;
	context->circuits.mesh = mesh;
	context->circuits.records = records;
	context->circuits.clock = clock_correction;
	*self = mesh;
	return 0;
}

static void free_mesh(void *self)
{
	struct mesh *mesh = self;
	mesh->context->forwarding.mesh = NULL;
	mesh->context->calls.reach = NULL;
	mesh->context->circuits.records = NULL;
	mesh->context->circuits.clock = NULL;
	mesh_file_tick(mesh, true);
	mesh_file_close(mesh);
	mesh_core_free(mesh->core);
	sodium_memzero(mesh, sizeof(*mesh));
	free(mesh);
}

static uint64_t tick(void *self)
{
	struct mesh *mesh = self;
	struct timespec wall;
	clock_gettime(CLOCK_REALTIME, &wall);
	mesh_file_tick(mesh, false);
	return mesh_core_tick(mesh->core, uv_now(mesh->context->loop),
		(uint64_t)wall.tv_sec * 1000 + (uint64_t)wall.tv_nsec / 1000000);
}

static void connected(void *self, const struct api_hello_answer *hello, bool restarted)
{
	struct mesh *mesh = self;
	(void)restarted; // its trunks tell
	// A standby must not dial, and the holder of the home address must not end its trunks.
	mesh->awaits_home = mesh->context->home == SERVICE_HOME_UNKNOWN;
	if (!mesh->awaits_home)
		mesh_core_connected(mesh->core, hello, uv_now(mesh->context->loop));
}

static bool is_standby(const struct mesh *mesh)
{
	return mesh->context->home == SERVICE_HOME_ELSEWHERE;
}

static void addresses(void *self, const struct net_address *list, size_t count)
{
	struct mesh *mesh = self;
	(void)list, (void)count;
	mesh_core_stand_by(mesh->core, is_standby(mesh), uv_now(mesh->context->loop));
	if (mesh->awaits_home)
		connected(mesh, &mesh->context->hello, false);
}

static void disconnected(void *self)
{
	struct mesh *mesh = self;
	mesh->awaits_home = false;
	mesh_core_disconnected(mesh->core);
}

static void take_punt(void *self, const void *message, const uint8_t *packet)
{
	struct mesh *mesh = self;
	mesh_core_punt(mesh->core, message, packet, uv_now(mesh->context->loop));
}

static void take_resync(void *self, const void *message, const uint8_t *packet)
{
	struct mesh *mesh = self;
	(void)message, (void)packet;
	mesh_core_resync(mesh->core);
}

static const struct dataplane_event events[] = {
	DATAPLANE_PACKET_EVENT(API_TRUNK_PUNT, struct api_trunk_punt, take_punt),
	DATAPLANE_EMPTY_EVENT(API_RESYNC, take_resync),
	{0},
};

static const struct dataplane_layout answers[] = {
	DATAPLANE_ANSWER(API_TRUNK_SET, struct api_trunk_name),
	DATAPLANE_LIST(API_TRUNKS, struct api_trunk),
	{0},
};

static void drain(void *self, bool on)
{
	struct mesh *mesh = self;
	mesh_core_drain(mesh->core, on);
}

static void commit(void *self)
{
	reconfigure(self);
}

// ---- telling ----

static void counters(const void *self, struct admin_reply *reply)
{
	const struct mesh *mesh = self;
	if (mesh->context->config->federation.mode == CONFIG_FEDERATION_OFF)
		return;
	for (int i = 0; i < MESH_COUNTER_COUNT; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE,
			mesh_core_counter(mesh->core, (enum mesh_counter)i), "%s",
			mesh_counter_names[i]);
	const char *name;
	uint64_t count;
	for (unsigned i = 0; (name = mesh_core_verdict(mesh->core, i, &count)) != NULL; i++)
		admin_reply_counter(reply, ADMIN_COUNTER_SERVICE, count, "%s", name);
}

// Whether other relays reach this one, and how.
static void tell_mode(const struct mesh *mesh, struct admin_reply *reply)
{
	struct mesh_figures figures;
	char way[64] = "reached by no other relay yet";
	mesh_core_figures(mesh->core, &figures);
	if (mesh->context->config->federation.mode == CONFIG_FEDERATION_CLOSED) {
		admin_reply_line(reply, "mode", "closed: only peers");
		return;
	}
	if (figures.is_public)
		snprintf(way, sizeof(way), "public");
	else if (figures.anchors > 0)
		snprintf(way, sizeof(way), "reached through %u other relay%s", figures.anchors,
			figures.anchors == 1 ? "" : "s");
	admin_reply_line(
		reply, "mode", "open: %s, knows %u relays (relayctl mesh)", way, figures.records);
}

static void lines(const void *self, struct admin_reply *reply)
{
	const struct mesh *mesh = self;
	enum config_federation_mode mode = mesh->context->config->federation.mode;
	struct mesh_relay_status relay;
	unsigned up[2] = {0}, peers = 0;
	if (mode == CONFIG_FEDERATION_OFF || is_standby(mesh))
		return;
	for (unsigned i = 0; mesh_core_relay(mesh->core, i, uv_now(mesh->context->loop), &relay);
		i++) {
		up[relay.peer] += relay.up;
		peers += relay.peer;
	}
	tell_mode(mesh, reply);
	// told: how many
	admin_reply_line(reply, "trunks",
		mode == CONFIG_FEDERATION_OPEN ? "to %u of %u peers, and %u others (relayctl peers)"
					       : "to %u of %u peers (relayctl peers)",
		up[1], peers, up[0]);
}

static void health(const void *self, struct service_health *out)
{
	const struct mesh *mesh = self;
	if (mesh->context->config->federation.mode != CONFIG_FEDERATION_OFF &&
		(!mesh->has_key || (!is_standby(mesh) && !mesh_core_ready(mesh->core))))
		out->others = "the relay cannot open trunks (encrypted links) to other relays";
}

static void warn(const void *self, struct warnings *warnings)
{
	const struct mesh *mesh = self;
	const struct config *config = mesh->context->config;
	const struct dataplane_link *link = mesh->context->link;
	if (config->federation.mode == CONFIG_FEDERATION_OFF)
		return;
	if (!mesh->has_key)
		status_warn(warnings, "no trunks to other relays: %s",
			mesh->context->key ? CPU_LACKS_CLMUL : mesh->context->key_trouble);
	else if (is_standby(mesh) || mesh->awaits_home)
		return;
	else if (link && dataplane_link_up(link) && !mesh_core_ready(mesh->core))
		status_warn(warnings,
			"no trunks to other relays: relay-dataplane does not support trunks; "
			"install the same version as relay-controlplane, and restart it");
	else
		mesh_warn_peers(mesh, warnings);
	if (mesh->file.trouble[0])
		status_warn(warnings, "other relays are not remembered across a restart: %s",
			mesh->file.trouble);
}

static const struct service_verb verbs[] = {
	{.name = "peers", .is_table = true, .run = mesh_peers},
	{.name = "figures", .is_table = true, .run = mesh_tell},
	{.type = ADMIN_MESH, .run = mesh_tell},
	{0},
};

const struct service mesh_service = {
	.name = "mesh",
	.what = "trunks to other relays",
	.open = open_mesh,
	.free = free_mesh,
	.tick = tick,
	.connected = connected,
	.disconnected = disconnected,
	.events = events,
	.answers = answers,
	.drain = drain,
	.addresses = addresses,
	.commit = commit,
	.verbs = verbs,
	.counters = counters,
	.lines = lines,
	.warn = warn,
	.series = mesh_write_series,
	.health = health,
};
