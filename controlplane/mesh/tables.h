// SPDX-License-Identifier: BSD-3-Clause
// Builds the output tables of `relayctl peers` and `relayctl mesh`, which describe the other relays
// that this relay knows.
#pragma once

#include "controlplane/admin/table.h"

#define MESH_TABLE_EMPTY "no other relays: see [federation] in blindrelay.conf(5)"

enum { MESH_TABLE_ID_DIGITS = 8, MESH_TABLE_SIGNATURES_MOST = 500 };

// Returns words[number], or `other` if the index is out of range or that element is NULL.
#define MESH_TABLE_WORD(words, number, other)                                                      \
	((number) < sizeof(words) / sizeof((words)[0]) && (words)[number] ? (words)[number]        \
									  : (other))

// ---- relayctl peers ----

static inline const char *mesh_table_trouble(const struct admin_peer *peer)
{
	// Says why another relay has refused this relay's connection. The index is the reason code
	// in its BYE message (docs/protocol/native.md).
	static const char *const byes[] = {
		"refuses", "does not admit this relay", "is full", "is draining"};
	static const char *const troubles[] = {"", "does not answer", "has to dial this relay",
		"has no address of a family that this relay has", "speaks other versions",
		"does not prove its key"};

	if (peer->trouble == ADMIN_PEER_REFUSES)
		return MESH_TABLE_WORD(byes, peer->bye, byes[0]);
	return MESH_TABLE_WORD(troubles, peer->trouble, "?");
}

// Adds the string `name` to the table: under `key` in the JSON output, and under `label` in the
// text output. The text output shows an empty string as "-". `size` is the size of the string's
// buffer.
static inline void mesh_table_name(
	struct admin_table *table, const char *key, const char *label, const char *name, int size)
{
	admin_table_text(table, key, NULL, "%.*s", size - 1, name);
	admin_table_text(table, NULL, label, "%.*s", size - 1, name[0] ? name : "-");
}

static inline void mesh_table_traffic(struct admin_table *table, const struct admin_peer *peer)
{
	char round_trip[32] = "-", loss[32] = "-";

	if (peer->round_trip_us != 0)
		snprintf(round_trip, sizeof(round_trip), "%.1f ms", peer->round_trip_us / 1000.0);
	if (peer->pings != 0)
		snprintf(loss, sizeof(loss), "%.1f %%", 100.0 * peer->lost / peer->pings);
	admin_table_figure(table, "ROUND TRIP", round_trip);
	admin_table_figure(table, "LOSS", loss);
	admin_table_count(table, "round_trip_us", NULL, peer->round_trip_us);
	admin_table_count(table, "pings", NULL, peer->pings);
	admin_table_count(table, "lost", NULL, peer->lost);
	admin_table_count(table, "sent_packets", NULL, peer->sent_packets);
	admin_table_bytes(table, "sent_bytes", "SENT", peer->sent_bytes);
	admin_table_count(table, "received_packets", NULL, peer->received_packets);
	admin_table_put(table, ADMIN_FIELD_BYTES_LEFT, "received_bytes", "RECEIVED", NULL,
		peer->received_bytes);
}

// Begins the list of other relays.
static inline void mesh_table_peers(struct admin_table *table)
{
	admin_table_list(table, NULL, NULL, MESH_TABLE_EMPTY);
}

// Adds a row that describes one other relay to the table of `relayctl peers`.
static inline void mesh_table_peer(struct admin_table *table, const struct admin_peer *peer)
{
	static const char *const kinds[] = {
		[ADMIN_PEER_CONFIGURED] = "peer", [ADMIN_PEER_PROVEN] = "proven"};
	static const char *const ways[] = {
		[ADMIN_WAY_DIRECT] = "direct", [ADMIN_WAY_TRANSIT] = "transit"};
	static const char *const states[] = {"resting", "asking", "proving", "up", "renewing"};
	char id[2 * sizeof(peer->id) + 1];

	for (size_t i = 0; i < sizeof(peer->id); i++)
		snprintf(id + 2 * i, 3, "%02x", peer->id[i]);
	admin_table_row(table, NULL);
	admin_table_text(table, "id", NULL, "%s", id);
	admin_table_text(table, NULL, "PEER", "%.*s", MESH_TABLE_ID_DIGITS, id);
	mesh_table_name(table, "name", "NAME", peer->name, sizeof(peer->name));
	mesh_table_name(table, "region", "REGION", peer->region, sizeof(peer->region));
	admin_table_text(
		table, "kind", "KIND", "%s", MESH_TABLE_WORD(kinds, peer->kind, "stranger"));
	admin_table_text(table, "way", "WAY", "%s", MESH_TABLE_WORD(ways, peer->way, "silent"));
	admin_table_text(table, "state", NULL, "%s", MESH_TABLE_WORD(states, peer->state, "?"));
	admin_table_text(table, "trouble", NULL, "%s", mesh_table_trouble(peer));
	admin_table_duration(table, "since_ms", "SINCE", peer->since_ms);
	mesh_table_traffic(table, peer);
	admin_table_text(table, NULL, "TROUBLE", "%s", mesh_table_trouble(peer));
}

// ---- relayctl mesh ----

static inline void mesh_table_lines(
	struct admin_table *table, const struct admin_mesh *mesh, const char *mode)
{
	admin_table_text(table, NULL, "mode", "%s", mode);
	if (mesh->is_public)
		admin_table_text(table, NULL, "public", "yes");
	else if (mesh->anchors > 0)
		admin_table_text(table, NULL, "public", "no, reached through %u other relay%s",
			mesh->anchors, mesh->anchors == 1 ? "" : "s");
	else
		admin_table_text(table, NULL, "public",
			"no other relay has reached this relay directly yet");
	admin_table_text(table, NULL, "trunks", "to %u relays", mesh->trunks);
	admin_table_text(
		table, NULL, "reservations", "for %u relays behind NATs", mesh->reservations);
	admin_table_text(table, NULL, "relays known",
		"%u, %u of them proven, %u in the largest network", mesh->records, mesh->proven,
		mesh->largest);
	admin_table_text(table, NULL, "neighbours", "%u chosen by this relay, %u by others",
		mesh->neighbours, mesh->guests);
	admin_table_put(
		table, ADMIN_FIELD_BYTES_LEFT, NULL, "gossip", " a minute", mesh->gossip_bytes);
	admin_table_text(table, NULL, "signatures", "%u of %d a second", mesh->signatures,
		MESH_TABLE_SIGNATURES_MOST);
	admin_table_text(table, NULL, "clocks", "%u of %u differ by more than a minute",
		mesh->clocks_differ, mesh->clocks);
}

// Adds the table of `relayctl mesh`, which sums up what this relay knows of the other relays.
static inline void mesh_table_figures(struct admin_table *table, const struct admin_mesh *mesh)
{
	static const char *const modes[] = {"off", "closed", "open"};
	const char *mode = MESH_TABLE_WORD(modes, mesh->mode, "?");

	admin_table_record(table, NULL, NULL, MESH_TABLE_EMPTY);
	admin_table_text(table, "mode", NULL, "%s", mode);
	admin_table_flag(table, "public", NULL, mesh->is_public != 0);
	admin_table_count(table, "trunks", NULL, mesh->trunks);
	admin_table_count(table, "records", NULL, mesh->records);
	admin_table_count(table, "proven", NULL, mesh->proven);
	admin_table_count(table, "largest_network", NULL, mesh->largest);
	admin_table_count(table, "neighbours", NULL, mesh->neighbours);
	admin_table_count(table, "guests", NULL, mesh->guests);
	admin_table_count(table, "signatures_per_s", NULL, mesh->signatures);
	admin_table_count(table, "clocks", NULL, mesh->clocks);
	admin_table_count(table, "clocks_that_differ", NULL, mesh->clocks_differ);
	admin_table_bytes(table, "gossip_bytes_per_min", NULL, mesh->gossip_bytes);
	admin_table_count(table, "anchors", NULL, mesh->anchors);
	admin_table_count(table, "reservations", NULL, mesh->reservations);
	if (mesh->mode != 0)
		mesh_table_lines(table, mesh, mode);
}
