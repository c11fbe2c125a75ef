// SPDX-License-Identifier: BSD-3-Clause
// See gossip.h: updates. What books differ in is gossip_sum.c's.
#include "controlplane/mesh/gossip_private.h"

#include <sodium.h>
#include <stdlib.h>
#include <string.h>

enum {
	SECOND_US = 1000000,
	WISH_MS = 1000,   // before a record that others have is asked for
	PUSHED_MAX = 128, // neighbours and configured relays
	KNOWING_MAX = 64,
};

void mesh_gossip_begin(struct mesh_gossip *gossip, struct mesh_book *book,
	const struct mesh_judge *judge, const struct mesh_gossip_output *output)
{
	*gossip = (struct mesh_gossip){.book = book, .judge = *judge, .output = *output};
}

void mesh_gossip_end(struct mesh_gossip *gossip)
{
	while (gossip->link_count > 0)
		mesh_gossip_leave(gossip, gossip->links[0]);
	free(gossip->links);
	gossip->links = NULL;
}

// ---- links ----

// The first link of a wish pays for its place.
static void drop_wish(struct mesh_gossip *gossip, unsigned i)
{
	gossip->wishes[i].links[0]->wishes--;
	gossip->wishes[i] = gossip->wishes[--gossip->wish_count];
	gossip->wished[i] = gossip->wished[gossip->wish_count];
}

static void forget_wishes(struct mesh_gossip *gossip, const struct mesh_link *link)
{
	for (unsigned i = gossip->wish_count; i-- > 0;) {
		struct mesh_wish *its = &gossip->wishes[i];
		for (unsigned k = its->link_count; k-- > 1;)
			if (its->links[k] == link)
				its->links[k] = its->links[--its->link_count];
		if (its->links[0] != link)
			continue;
		if (its->link_count == 1) {
			drop_wish(gossip, i);
			continue;
		}
		its->links[0] = its->links[--its->link_count];
		its->links[0]->wishes++;
	}
}

struct mesh_link *mesh_gossip_join(
	struct mesh_gossip *gossip, void *relay, bool neighbour, bool ask)
{
	if (gossip->link_count == gossip->link_room) {
		unsigned room = gossip->link_room ? gossip->link_room * 2 : 16;
		struct mesh_link **more = realloc(gossip->links, room * sizeof(struct mesh_link *));
		if (!more)
			return NULL;
		gossip->links = more;
		gossip->link_room = room;
	}
	struct mesh_link *link = calloc(1, sizeof(*link));
	if (!link)
		return NULL;
	*link = (struct mesh_link){.relay = relay, .gets_updates = neighbour, .fresh = ask};
	gossip->links[gossip->link_count++] = link;
	gossip->ask.fresh |= ask;
	return link;
}

void mesh_gossip_befriend(struct mesh_gossip *gossip, struct mesh_link *link)
{
	link->gets_updates = link->fresh = gossip->ask.fresh = true;
}

// The last link takes the place of one that leaves.
static void move_bits(struct mesh_gossip *gossip, unsigned from, unsigned to)
{
	for (unsigned i = 0; i < gossip->update_count && to < KNOWING_MAX; i++) {
		uint64_t *knowing = &gossip->knowing[i];
		const uint64_t knows = from < KNOWING_MAX ? *knowing >> from & 1 : 0;
		if (from < KNOWING_MAX)
			*knowing &= ~(1ull << from);
		*knowing = (*knowing & ~(1ull << to)) | (from == to ? 0 : knows << to);
	}
}

void mesh_gossip_leave(struct mesh_gossip *gossip, struct mesh_link *link)
{
	unsigned i = 0;
	while (gossip->links[i] != link)
		i++;
	gossip->links[i] = gossip->links[--gossip->link_count];
	move_bits(gossip, gossip->link_count, i);
	forget_wishes(gossip, link);
	if (gossip->ask.link == link)
		gossip->ask.link = NULL;
	free(link);
}

// ---- out ----

static void count_bytes(struct mesh_gossip *gossip, size_t size)
{
	uint64_t minute = gossip->book->now_ms / 60000;
	if (minute != gossip->traffic.minute) {
		gossip->traffic.last =
			minute == gossip->traffic.minute + 1 ? gossip->traffic.bytes : 0;
		gossip->traffic.minute = minute;
		gossip->traffic.bytes = 0;
	}
	gossip->traffic.bytes += size;
}

void mesh_gossip_send(struct mesh_gossip *gossip, const struct mesh_link *link,
	const uint8_t *message, size_t size)
{
	count_bytes(gossip, size);
	gossip->output.send(gossip->output.context, link, message, size);
}

static void send_record(
	struct mesh_gossip *gossip, const struct mesh_link *link, const struct mesh_entry *entry)
{
	uint8_t message[GOSSIP_MESSAGE_MAX], transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	const struct gossip_update update = {transaction, entry->record, entry->size};
	mesh_gossip_send(
		gossip, link, message, gossip_update_build(message, sizeof(message), &update));
}

void mesh_gossip_send_have(struct mesh_gossip *gossip, const struct mesh_link *link, unsigned kind,
	const uint8_t *items, unsigned count)
{
	uint8_t message[GOSSIP_MESSAGE_MAX], transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	const struct gossip_have have = {transaction, (uint8_t)kind, (uint16_t)count, items};
	mesh_gossip_send(gossip, link, message, gossip_have_build(message, sizeof(message), &have));
}

void mesh_gossip_send_want(struct mesh_gossip *gossip, const struct mesh_link *link,
	const uint8_t *ids, unsigned count)
{
	uint8_t message[GOSSIP_MESSAGE_MAX], transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	const struct gossip_want want = {transaction, (uint16_t)count, ids};
	mesh_gossip_send(gossip, link, message, gossip_want_build(message, sizeof(message), &want));
}

// ---- updates ----

static uint32_t mark_of(const uint8_t *item)
{
	uint32_t first;
	memcpy(&first, item, sizeof(first));
	return first;
}

// Called for each record that a HAVE tells of, so it reads the marks before the wishes.
static struct mesh_wish *find_wish(const struct mesh_gossip *gossip, const uint8_t *item)
{
	const uint32_t mark = mark_of(item);
	for (unsigned i = 0; i < gossip->wish_count; i++) {
		const struct mesh_wish *wish = &gossip->wishes[i];
		if (gossip->wished[i] == mark && wish->made_s == gossip_item_made(item) &&
			memcmp(wish->part, item, GOSSIP_PART_SIZE) == 0)
			return (struct mesh_wish *)(uintptr_t)wish;
	}
	return NULL;
}

static uint64_t bit_of(unsigned link)
{
	return link < KNOWING_MAX ? 1ull << link : 0;
}

// Tells a link of all updates that it may not have.
static void tell_updates(struct mesh_gossip *gossip, unsigned link)
{
	uint8_t items[sizeof(gossip->updates)];
	unsigned count = 0;
	for (unsigned i = 0; i < gossip->update_count; i++)
		if (!(gossip->knowing[i] & bit_of(link)))
			memcpy(items + count++ * GOSSIP_HAVE_ITEM,
				gossip->updates + i * GOSSIP_HAVE_ITEM, GOSSIP_HAVE_ITEM);
	if (count > 0)
		mesh_gossip_send_have(
			gossip, gossip->links[link], GOSSIP_HAVE_UPDATES, items, count);
}

static void flush_updates(struct mesh_gossip *gossip)
{
	for (unsigned i = 0; i < gossip->link_count && gossip->update_count > 0; i++)
		if (gossip->links[i]->gets_updates)
			tell_updates(gossip, i);
	gossip->update_count = 0;
}

// Those that have told of a record have it.
static void note_knowing(
	struct mesh_gossip *gossip, const struct mesh_link *link, const uint8_t *item)
{
	unsigned at = 0, i = 0;
	while (at < gossip->update_count &&
		memcmp(gossip->updates + at * GOSSIP_HAVE_ITEM, item, GOSSIP_HAVE_ITEM) != 0)
		at++;
	while (at < gossip->update_count && gossip->links[i] != link)
		i++;
	if (at < gossip->update_count)
		gossip->knowing[at] |= bit_of(i);
}

// Returns the links that have the record then. One may get lost, so those of a relay with few
// neighbours do not count: perhaps no other relay tells them.
static uint64_t push(struct mesh_gossip *gossip, const struct mesh_entry *entry, uint64_t knowing)
{
	unsigned to[PUSHED_MAX], count = 0;
	for (unsigned i = 0; i < gossip->link_count && count < PUSHED_MAX; i++)
		if (gossip->links[i]->gets_updates && !(knowing & bit_of(i)))
			to[count++] = i;
	const bool few = count <= MESH_UPDATE_TO;
	for (unsigned sent = 0; sent < MESH_UPDATE_TO && count > 0; sent++) {
		unsigned chosen = randombytes_uniform(count);
		send_record(gossip, gossip->links[to[chosen]], entry);
		knowing |= few ? 0 : bit_of(to[chosen]);
		to[chosen] = to[--count];
	}
	return knowing;
}

// The neighbours that told of it before it came, or have brought it.
static uint64_t find_knowing(
	const struct mesh_gossip *gossip, const uint8_t *item, const struct mesh_link *from)
{
	const struct mesh_wish *its = find_wish(gossip, item);
	uint64_t knowing = 0;
	for (unsigned i = 0; i < gossip->link_count; i++) {
		bool knows = gossip->links[i] == from;
		for (unsigned k = 0; its && k < its->link_count; k++)
			knows |= gossip->links[i] == its->links[k];
		knowing |= knows ? bit_of(i) : 0;
	}
	return knowing;
}

void mesh_gossip_tell(
	struct mesh_gossip *gossip, const struct mesh_entry *entry, const struct mesh_link *from)
{
	const uint64_t wall_ms = gossip->book->wall_ms;
	if (!mesh_book_tells(entry) || entry->made_ms + MESH_HAVE_MS < wall_ms)
		return;
	uint8_t *item = gossip->updates + gossip->update_count * GOSSIP_HAVE_ITEM;
	gossip_item_write(item, entry->id, (uint32_t)(entry->made_ms / 1000));
	uint64_t knowing = find_knowing(gossip, item, from);
	if (entry->made_ms + MESH_UPDATE_MS > wall_ms)
		knowing = push(gossip, entry, knowing);
	gossip->knowing[gossip->update_count] = knowing;
	if (++gossip->update_count == GOSSIP_HAVE_MAX)
		flush_updates(gossip);
}

static void take_update(
	struct mesh_gossip *gossip, struct mesh_link *link, const struct gossip_update *update)
{
	struct mesh_judge judge = gossip->judge;
	struct mesh_entry *entry;
	judge.signatures = &link->signatures;
	link->tells |= link != gossip->ask.link;
	enum mesh_verdict verdict =
		mesh_book_take(gossip->book, update->record, update->size, &judge, &entry);
	if (verdict == MESH_FORGED || verdict == MESH_MALFORMED) {
		link->lies = true;
		link->gets_updates = false;
		return;
	}
	if (verdict == MESH_TAKEN) {
		gossip->recent += entry->made_ms + MESH_UPDATE_MS > gossip->book->wall_ms;
		mesh_gossip_tell(gossip, entry, link);
		gossip->output.taken(gossip->output.context, entry);
	}
	mesh_gossip_heard(gossip, link, verdict == MESH_TAKEN);
}

// ---- wishes ----

bool mesh_gossip_lacks(const struct mesh_gossip *gossip, const uint8_t *part, uint32_t made_s)
{
	return !mesh_book_knows(gossip->book, part, made_s) &&
	       !mesh_book_refuses(gossip->book, part, made_s);
}

static void wish(struct mesh_gossip *gossip, struct mesh_link *link, const uint8_t *item)
{
	const uint32_t made_s = gossip_item_made(item);
	if (mesh_book_knows(gossip->book, item, made_s))
		return;
	struct mesh_wish *other = find_wish(gossip, item);
	if (other) {
		for (unsigned k = 0; k < other->link_count; k++)
			if (other->links[k] == link)
				return;
		if (other->link_count < MESH_WISH_LINKS)
			other->links[other->link_count++] = link;
		return;
	}
	if (gossip->wish_count == MESH_WISHES_MAX || link->wishes >= MESH_WISHES_LINK ||
		mesh_book_refuses(gossip->book, item, made_s))
		return; // SUM will tell
	gossip->wished[gossip->wish_count] = mark_of(item);
	struct mesh_wish *new = &gossip->wishes[gossip->wish_count++];
	*new = (struct mesh_wish){.made_s = made_s,
		.links = {link},
		.link_count = 1,
		.due_ms = gossip->book->now_ms + WISH_MS};
	memcpy(new->part, item, GOSSIP_PART_SIZE);
	link->wishes++;
}

static const struct mesh_link *next_link(const struct mesh_wish *wish)
{
	return wish->links[wish->tries % wish->link_count];
}

// Asks a link for all that is due and its turn.
static void ask_for(struct mesh_gossip *gossip, const struct mesh_link *link)
{
	uint8_t ids[GOSSIP_WANT_MAX * GOSSIP_PART_SIZE];
	unsigned count = 0;
	for (unsigned i = 0; i < gossip->wish_count && count < GOSSIP_WANT_MAX; i++) {
		struct mesh_wish *its = &gossip->wishes[i];
		if (next_link(its) != link || its->due_ms > gossip->book->now_ms)
			continue;
		memcpy(ids + count++ * GOSSIP_PART_SIZE, its->part, GOSSIP_PART_SIZE);
		its->due_ms = gossip->book->now_ms + WISH_MS;
		its->tries++;
	}
	mesh_gossip_send_want(gossip, link, ids, count);
}

static uint64_t tick_wishes(struct mesh_gossip *gossip)
{
	const uint64_t now_ms = gossip->book->now_ms;
	uint64_t next = UINT64_MAX;
	for (unsigned i = gossip->wish_count; i-- > 0;) {
		const struct mesh_wish *its = &gossip->wishes[i];
		if (its->due_ms <= now_ms &&
			(its->tries == MESH_WISH_TRIES ||
				!mesh_gossip_lacks(gossip, its->part, its->made_s)))
			drop_wish(gossip, i);
	}
	for (unsigned i = 0; i < gossip->wish_count; i++) {
		if (gossip->wishes[i].due_ms <= now_ms)
			ask_for(gossip, next_link(&gossip->wishes[i]));
		if (gossip->wishes[i].due_ms < next)
			next = gossip->wishes[i].due_ms;
	}
	return next;
}

// ---- in ----

static void take_have(
	struct mesh_gossip *gossip, struct mesh_link *link, const struct gossip_have *have)
{
	if (have->kind == GOSSIP_HAVE_LIST)
		mesh_gossip_take_list(gossip, link, have);
	else
		link->tells = true;
	for (unsigned i = 0; have->kind == GOSSIP_HAVE_UPDATES && i < have->count; i++) {
		const uint8_t *item = have->items + (size_t)i * GOSSIP_HAVE_ITEM;
		note_knowing(gossip, link, item);
		wish(gossip, link, item);
	}
}

static void take_want(
	struct mesh_gossip *gossip, struct mesh_link *link, const struct gossip_want *want)
{
	for (unsigned i = 0; i < want->count; i++) {
		const struct mesh_entry *entry = mesh_book_find(
			gossip->book, want->ids + (size_t)i * GOSSIP_PART_SIZE, GOSSIP_PART_SIZE);
		if (entry && mesh_book_tells(entry) &&
			token_bucket_take_one(&link->answers, gossip->book->now_ms,
				SECOND_US / MESH_ANSWERS, MESH_ANSWERS))
			send_record(gossip, link, entry);
	}
}

bool mesh_gossip_receive(
	struct mesh_gossip *gossip, struct mesh_link *link, const uint8_t *message, size_t size)
{
	union {
		struct gossip_update update;
		struct gossip_have have;
		struct gossip_want want;
		struct gossip_sum sum;
	} in;
	struct native_header header;
	if (native_header_parse(message, size, &header) != 0 || header.type < GOSSIP_UPDATE ||
		header.type > GOSSIP_SUM)
		return false;
	count_bytes(gossip, size);
	if (link->lies)
		return true;
	if (gossip_update_parse(message, size, &in.update) == 0)
		take_update(gossip, link, &in.update);
	else if (gossip_have_parse(message, size, &in.have) == 0)
		take_have(gossip, link, &in.have);
	else if (gossip_want_parse(message, size, &in.want) == 0)
		take_want(gossip, link, &in.want);
	else if (gossip_sum_parse(message, size, &in.sum) == 0)
		mesh_gossip_answer_sum(gossip, link, &in.sum);
	return true;
}

uint64_t mesh_gossip_tick(struct mesh_gossip *gossip)
{
	flush_updates(gossip);
	uint64_t wishes = tick_wishes(gossip), sum = mesh_gossip_tick_sum(gossip);
	return wishes < sum ? wishes : sum;
}
