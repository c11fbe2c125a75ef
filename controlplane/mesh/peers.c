// SPDX-License-Identifier: BSD-3-Clause
// What operators are told of other relays: `relayctl peers`, and warnings.
#include "controlplane/mesh/service.h"

#include "controlplane/link/dataplane_link.h"
#include "controlplane/mesh/tables.h"
#include "lib/metrics/metric.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	PATIENCE_MS = 30000, // before a peer without a trunk is worth a warning
	CLOCKS_ENOUGH = 3,
};

static_assert((int)ADMIN_PEER_NO_ANSWER == (int)MESH_NO_ANSWER &&
		      (int)ADMIN_PEER_REFUSES == (int)MESH_SENT_BYE,
	"told as they are");

// Names are those that [relays] gives to keys.
static const struct config_relay *find_name(const struct config *config, const uint8_t *id)
{
	for (unsigned i = 0; i < config->relays.count; i++)
		if (memcmp(config->relays.list[i].key, id, TRUNK_ID_SIZE) == 0)
			return &config->relays.list[i];
	return NULL;
}

static struct admin_peer describe(const struct mesh *mesh, const struct mesh_relay_status *relay,
	const struct api_trunk *trunk)
{
	const struct config_relay *named = find_name(mesh->context->config, relay->id);
	struct admin_peer peer = {
		.kind = relay->peer     ? ADMIN_PEER_CONFIGURED
			: relay->proven ? ADMIN_PEER_PROVEN
					: ADMIN_PEER_STRANGER,
		.way = !relay->up                                  ? ADMIN_WAY_SILENT
		       : trunk && trunk->flags & API_TRUNK_CARRIED ? ADMIN_WAY_TRANSIT
								   : ADMIN_WAY_DIRECT,
		.state = relay->state,
		.trouble = relay->up ? 0 : relay->trouble,
		.bye = relay->bye,
		.since_ms = relay->since_ms,
	};
	memcpy(peer.id, relay->id, sizeof(peer.id));
	// What a relay calls itself counts where this one's configuration has no name for it.
	snprintf(peer.name, sizeof(peer.name), "%s", named ? named->name : relay->name);
	snprintf(peer.region, sizeof(peer.region), "%s", named ? named->region : relay->region);
	if (trunk) {
		peer.round_trip_us = trunk->round_trip_us;
		peer.pings = trunk->pings;
		peer.lost = trunk->lost;
		peer.sent_packets = trunk->sent_packets;
		peer.sent_bytes = trunk->sent_bytes;
		peer.received_packets = trunk->received_packets;
		peer.received_bytes = trunk->received_bytes;
	}
	return peer;
}

struct question {
	const struct mesh *mesh;
	struct admin_reply *reply;
	unsigned count, room;
	struct api_trunk *trunks;
};

// Relays come in the order of the core, each with its trunk.
static void tell(struct question *question, int result)
{
	const struct mesh *mesh = question->mesh;
	uint64_t now_ms = uv_now(mesh->context->loop);
	struct admin_table *table = admin_reply_table(question->reply);
	struct mesh_relay_status relay;
	mesh_table_peers(table);
	for (unsigned i = 0; !result && mesh_core_relay(mesh->core, i, now_ms, &relay); i++) {
		const struct api_trunk *trunk = NULL;
		for (unsigned k = 0; k < question->count && !trunk; k++)
			if (memcmp(question->trunks[k].relay_id, relay.id, sizeof(relay.id)) == 0)
				trunk = &question->trunks[k];
		const struct admin_peer peer = describe(mesh, &relay, trunk);
		mesh_table_peer(table, &peer);
	}
	admin_reply_end(question->reply, result);
	free(question->trunks);
	free(question);
}

static void trunk_told(void *context, const struct dataplane_answer *answer)
{
	struct question *question = context;
	if (answer->last) {
		tell(question, answer->result == -ENOMEM ? -ENOMEM : 0);
		return;
	}
	if (question->count == question->room) {
		unsigned room = question->room ? question->room * 2 : 64;
		struct api_trunk *more = realloc(question->trunks, room * sizeof(*more));
		if (!more)
			return; // told without its figures
		question->trunks = more;
		question->room = room;
	}
	memcpy(&question->trunks[question->count++], answer->payload, sizeof(struct api_trunk));
}

void mesh_peers(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct mesh *mesh = self;
	(void)request;
	struct question *question = calloc(1, sizeof(*question));
	if (!question) {
		admin_reply_end(reply, -ENOMEM);
		return;
	}
	question->mesh = mesh;
	question->reply = reply;
	if (mesh->context->config->federation.mode == CONFIG_FEDERATION_OFF ||
		!dataplane_link_request(
			mesh->context->link, API_TRUNKS, NULL, 0, trunk_told, question))
		tell(question, 0);
}

void mesh_tell(void *self, const struct admin_request *request, struct admin_reply *reply)
{
	const struct mesh *mesh = self;
	struct mesh_figures figures;
	(void)request;
	mesh_core_figures(mesh->core, &figures);
	const struct admin_mesh out = {
		.mode = (uint32_t)mesh->context->config->federation.mode,
		.is_public = figures.is_public,
		.records = figures.records,
		.proven = figures.proven,
		.largest = mesh_core_largest(mesh->core),
		.neighbours = figures.neighbours,
		.guests = figures.guests,
		.signatures = figures.signatures,
		.clocks = figures.compared,
		.clocks_differ = figures.differing,
		.gossip_bytes = figures.gossip_bytes,
		.anchors = figures.anchors,
		.reservations = figures.reservations,
		.trunks = figures.trunks,
	};
	struct admin_table *table = admin_reply_table(reply);
	if (table)
		mesh_table_figures(table, &out);
	else
		admin_reply_item(reply, &out, sizeof(out));
	admin_reply_end(reply, 0);
}

// ---- warnings ----

static const char *trouble_text(const struct mesh_relay_status *relay)
{
	switch (relay->trouble) {
	case MESH_NO_ADDRESS:
		return "this peer has not connected, and its \"peer\" entry has no address";
	case MESH_OTHER_FAMILY:
		return "this relay has no listen address of the IP version that the \"peer\" entry "
		       "uses";
	case MESH_OTHER_VERSION:
		return "the two relays have no protocol version in common: update the older relay";
	case MESH_NOT_PROVEN:
		return "a relay answers at that address, but does not prove that it has the "
		       "configured key: compare the key with \"relayctl status\" on that relay";
	case MESH_SENT_BYE:
		return relay->bye == TRUNK_BYE_NOT_ADMITTED
			       ? "it does not admit this relay: add a \"peer\" entry with this "
				 "relay's key to its configuration, or correct the key there"
			       : "it accepts no more relays at the moment";
	default:
		return "it does not answer: check that its [federation] mode is not off, and that "
		       "its address and its key are right";
	}
}

// If the clocks of most others differ from ours, ours is wrong, and they refuse our record.
static void warn_clock(const struct mesh *mesh, struct warnings *warnings)
{
	struct mesh_figures figures;
	mesh_core_figures(mesh->core, &figures);
	if (figures.compared >= CLOCKS_ENOUGH && figures.differing * 2 > figures.compared)
		status_warn(warnings,
			"this machine's clock differs from the clocks of %u of %u relays by more "
			"than a minute: set it (timedatectl)",
			figures.differing, figures.compared);
}

// Others take the two for one relay, so each handshake ends the other one's trunk.
static void warn_clone(const struct mesh *mesh, struct warnings *warnings)
{
	struct mesh_figures figures;
	mesh_core_figures(mesh->core, &figures);
	if (figures.has_clone)
		status_warn(warnings, "another relay has this relay's key, so both keep losing "
				      "their trunks: if its [node] state folder is a copy, delete "
				      "node.key there, restart its relay-controlplane, and put its "
				      "new key into the \"peer\" and \"seed\" entries");
}

// A relay that names others, or waits for them, and has none. Peers have warnings of their own.
static void warn_alone(const struct mesh *mesh, struct warnings *warnings)
{
	const struct config *config = mesh->context->config;
	struct mesh_figures figures;
	mesh_core_figures(mesh->core, &figures);
	if (config->federation.peer_count > 0 || figures.alone_ms < PATIENCE_MS)
		return;
	if (config->federation.mode == CONFIG_FEDERATION_CLOSED)
		status_warn(warnings, "no trunks to other relays: [federation] mode is closed, and "
				      "no peer is configured; add a \"peer\" entry for each relay, "
				      "then run relayctl reload");
	else if (config->federation.seed_count > 0 || figures.records > 0)
		status_warn(warnings,
			"no trunks to other relays: none answers; check that UDP gets through in "
			"both directions, and that a \"seed\" entry is still correct");
	else
		status_warn_priority(warnings, LOG_INFO,
			"this relay is in no mesh yet: add a member of the mesh as \"seed\" in "
			"[federation], or add this relay as \"seed\" on a member, then run "
			"relayctl reload");
}

void mesh_warn_peers(const struct mesh *mesh, struct warnings *warnings)
{
	warn_clock(mesh, warnings);
	warn_clone(mesh, warnings);
	warn_alone(mesh, warnings);
	uint64_t now_ms = uv_now(mesh->context->loop);
	struct mesh_relay_status relay;
	for (unsigned i = 0; mesh_core_relay(mesh->core, i, now_ms, &relay); i++) {
		const struct config_relay *named = find_name(mesh->context->config, relay.id);
		if (relay.peer && relay.has_clone)
			status_warn(warnings,
				"two relays at different addresses have the key of relay "
				"%02x%02x%02x%02x%s%s, so its calls keep breaking: its operator "
				"has "
				"to give the copy a key of its own",
				relay.id[0], relay.id[1], relay.id[2], relay.id[3],
				named ? " " : "", named ? named->name : "");
		if (!relay.peer || relay.up || relay.since_ms < PATIENCE_MS)
			continue;
		status_warn(warnings, "no trunk to relay %02x%02x%02x%02x%s%s: %s", relay.id[0],
			relay.id[1], relay.id[2], relay.id[3], named ? " " : "",
			named ? named->name : "", trouble_text(&relay));
	}
}

void mesh_write_series(const void *self, FILE *out)
{
	const struct mesh *mesh = self;
	const uint64_t now_ms = uv_now(mesh->context->loop);
	struct mesh_figures figures;
	struct mesh_relay_status relay;
	unsigned count = 0;
	const bool has_trunks = mesh->context->config->federation.mode != CONFIG_FEDERATION_OFF &&
				mesh->context->home != SERVICE_HOME_ELSEWHERE;
	mesh_core_figures(mesh->core, &figures);
	for (unsigned i = 0; mesh_core_relay(mesh->core, i, now_ms, &relay); i++)
		count += relay.peer && relay.has_clone;
	const struct metric m = metric_begin(out, METRIC_duplicate_keys);
	metric_value(m, has_trunks && figures.has_clone, "self");
	metric_value(m, count, "peer");
}
