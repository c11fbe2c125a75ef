// SPDX-License-Identifier: BSD-3-Clause
// What must hold of all relays of sim-mesh.
#include "tests/sim/mesh_sim.h"

#include <stdlib.h>
#include <string.h>

enum {
	NEIGHBOURS_LEAST = 5,
	TRUNKS_MOST = 120,          // of a relay that is no seed
	LOST_MOST = 10,             // thousandths of all relays
	SYBILS_MOST = 250,          // thousandths of all neighbours
	WEEK_MS = 8 * 24 * 3600000, // and a day
};

// Whether a relay's clock is right enough for the records of others.
static bool counts(const struct node *node)
{
	return node->runs && node->lie == HONEST && llabs(node->clock_ms) < MESH_BOOK_EARLY_MS;
}

// The last record that the other one has made.
static bool knows(const struct node *node, const struct node *about)
{
	const struct mesh_entry *entry =
		mesh_book_find(node->core->book, about->key.public_key, TRUNK_ID_SIZE);
	return entry && entry->made_ms >= about->core->self.made_ms;
}

unsigned count_lacking(const struct node *about, unsigned *of)
{
	unsigned lacking = 0;
	*of = 0;
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		if (!counts(&nodes[i]))
			continue;
		lacking += !knows(&nodes[i], about);
		++*of;
	}
	return lacking;
}

// ---- books ----

static unsigned alike(const struct mesh_book *book, const uint8_t *prefix, size_t size)
{
	unsigned count = 0;
	for (unsigned i = 0; i < book->count; i++) {
		struct record record;
		(void)record_parse(book->list[i]->record, book->list[i]->size, &record);
		for (unsigned k = 0; k < record.address_count; k++)
			count += record.addresses[k].address.family == NET_IPV4 &&
				 memcmp(record.addresses[k].address.bytes, prefix, size) == 0;
	}
	return count;
}

static void check_book(const struct node *node)
{
	const struct mesh_book *book = node->core->book;
	for (unsigned i = 0; i < book->count; i++) {
		const struct mesh_entry *entry = book->list[i];
		const struct node *about = node_of(entry->id);
		if (i > 0 && memcmp(book->list[i - 1]->id, entry->id, TRUNK_ID_SIZE) >= 0)
			mesh_fail("relay %u: the book is out of order", node->number);
		if (about && about->runs && entry->made_ms > about->core->self.made_ms)
			mesh_fail("relay %u believes a record that relay %u has not made",
				node->number, about->number);
	}
	for (unsigned i = 0; i < node->old_count; i++)
		if (!mesh_book_find(book, node->old[i], TRUNK_ID_SIZE))
			mesh_fail(
				"relay %u has lost one that it has known for a week", node->number);
	// Any network, chosen by one of its relays.
	struct record record;
	const struct mesh_entry *entry = book->list[dice_below(&chance, book->count)];
	// Of this one, the signature is looked at, too: a liar changes that and leaves the rest.
	if (!record_signed(entry->record, entry->size))
		mesh_fail("relay %u believes a forged record", node->number);
	(void)record_parse(entry->record, entry->size, &record);
	if (record.address_count == 0 || record.addresses[0].address.family != NET_IPV4)
		return;
	const uint8_t *bytes = record.addresses[0].address.bytes;
	if (alike(book, bytes, 3) > MESH_BOOK_NEAR || alike(book, bytes, 2) > MESH_BOOK_WIDE)
		mesh_fail("relay %u has too many relays of one network", node->number);
}

void make_old(void)
{
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		struct node *node = &nodes[i];
		for (unsigned k = 0; node->core && k < node->core->book->count; k++) {
			struct mesh_entry *entry = node->core->book->list[k];
			if (entry->proven_ms == 0 || entry->own || node->old_count == OLD)
				continue;
			entry->since_ms -= WEEK_MS;
			memcpy(node->old[node->old_count++], entry->id, TRUNK_ID_SIZE);
		}
	}
}

static unsigned live_trunks(const struct node *node)
{
	unsigned count = 0;
	for (unsigned i = 0; i < node->plane.trunk_count; i++)
		count += node->plane.trunks[i].live;
	return count;
}

void check_books(void)
{
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		const struct node *node = &nodes[i];
		if (!node->runs)
			continue;
		if (node->core->book->signed_now > MESH_BOOK_SIGNATURES * 2)
			mesh_fail("relay %u checks %llu signatures in a second", i,
				(unsigned long long)node->core->book->signed_now);
		if (i >= SEEDS && live_trunks(node) > TRUNKS_MOST)
			mesh_fail("relay %u has %u trunks", i, live_trunks(node));
		if (node->core->book->count > 0 && dice_below(&chance, 20) == 0)
			check_book(node);
	}
}

// ---- after some calm ----

static bool far_end_agrees(const struct node *node, const struct played_trunk *trunk)
{
	const struct node *other = node_of(trunk->set.relay_id);
	const struct played_trunk *far =
		other ? played_trunk_to(&other->plane, node->key.public_key) : NULL;
	return !other || // a Sybil keeps none
	       (far && far->set.receive_index == trunk->set.send_index &&
		       far->set.room == trunk->set.room);
}

// A relay behind a NAT has anchors, and they know it.
static bool is_anchored(const struct node *node)
{
	const struct mesh_anchors *anchors = &node->core->anchors;
	unsigned good = 0;
	for (unsigned i = 0; i < anchors->told_count; i++) {
		const struct node *anchor = node_of(anchors->told[i]);
		const struct mesh_relay *relay =
			anchor && anchor->core ? mesh_find(anchor->core, node->key.public_key)
					       : NULL;
		good += relay && relay->reservation.until_ms != 0;
	}
	return good > 0 && good == anchors->told_count;
}

// From the first relay over trunks to all others.
static void check_connected(void)
{
	unsigned *queue = calloc(mesh_options.relays + 1, sizeof(*queue)), begin = 0, end = 0;
	bool *seen = calloc(mesh_options.relays + 1, sizeof(*seen));
	seen[0] = true;
	queue[end++] = 0;
	while (begin < end) {
		const struct node *node = &nodes[queue[begin++]];
		for (unsigned i = 0; i < node->plane.trunk_count; i++) {
			const struct node *other = node_of(node->plane.trunks[i].set.relay_id);
			if (!node->plane.trunks[i].live || !other || other->lie != HONEST ||
				seen[other->number])
				continue;
			seen[other->number] = true;
			queue[end++] = other->number;
		}
	}
	unsigned lost = 0;
	for (unsigned i = 0; i < mesh_options.relays; i++)
		lost += counts(&nodes[i]) && !seen[i];
	// Some have none but liars around them for a while, and learn from those that they try.
	if (lost * 1000 > LOST_MOST * mesh_options.relays)
		mesh_fail("no way over honest relays leads to %u relays", lost);
	free(queue);
	free(seen);
}

// A relay that the configuration names has a trunk, whoever else wants one.
static void check_peers(const struct node *node)
{
	const struct config *config = node->config;
	for (unsigned i = 0; i < config->federation.peer_count; i++) {
		const uint8_t *key = config->federation.peers[i].key;
		const struct node *other = node_of(key);
		const struct mesh_relay *relay = mesh_find(node->core, key);
		if (other && counts(other) && !(relay && relay->peer && relay->heard))
			mesh_fail("relay %u has no trunk to relay %u, which it names as a peer",
				node->number, other->number);
	}
}

static unsigned neighbours_of(const struct node *node)
{
	unsigned up = 0;
	for (unsigned k = 0; k < node->core->relay_count; k++)
		up += node->core->relays[k]->neighbour && node->core->relays[k]->heard;
	return up;
}

static void check_known(const struct node *about)
{
	const uint64_t made_ms = about->core->self.made_ms;
	for (unsigned i = 0; i < mesh_options.relays; i++)
		if (counts(&nodes[i]) && !knows(&nodes[i], about))
			mesh_fail("relay %u does not know the last record of relay %u, made %llu s "
				  "ago, and %s it",
				i, about->number,
				(unsigned long long)(world_wall_ms(about) - made_ms) / 1000,
				mesh_book_refuses(nodes[i].core->book, about->key.public_key,
					(uint32_t)(made_ms / 1000))
					? "refuses"
					: "would take");
}

void check_calm(void)
{
	unsigned differ = 0, trunks = 0, behind = 0, lost = 0;
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		const struct node *node = &nodes[i];
		if (!counts(node))
			continue;
		for (unsigned k = 0; k < node->plane.trunk_count; k++) {
			const struct played_trunk *trunk = &node->plane.trunks[k];
			if (!trunk->live || trunk->set.flags & API_TRUNK_WAIT)
				continue;
			trunks++;
			differ += !far_end_agrees(node, trunk);
		}
		behind += node->nat != NULL;
		lost += node->nat && !is_anchored(node);
		if (neighbours_of(node) < NEIGHBOURS_LEAST)
			mesh_fail("relay %u has %u neighbours", i, neighbours_of(node));
		check_known(node);
		check_peers(node);
	}
	// Some are being made, renewed or ended at any time.
	if (differ * 50 > trunks)
		mesh_fail("%u of %u trunks have no other end", differ, trunks);
	if (lost * 50 > behind + 50)
		mesh_fail("%u of %u relays behind NATs have an anchor that does not know them",
			lost, behind);
	check_connected();
	if (sybil_share() > SYBILS_MOST)
		mesh_fail("%u of 1000 neighbours are Sybils", sybil_share());
}

unsigned sybil_share(void)
{
	unsigned all = 0, bad = 0;
	for (unsigned i = 0; i < mesh_options.relays; i++) {
		const struct node *node = &nodes[i];
		for (unsigned k = 0; counts(node) && k < node->core->relay_count; k++) {
			const struct mesh_relay *relay = node->core->relays[k];
			all += relay->neighbour && relay->heard;
			bad += relay->neighbour && relay->heard && sybil_of(relay->id) != NULL;
		}
	}
	return all ? 1000 * bad / all : 0;
}
