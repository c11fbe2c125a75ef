// SPDX-License-Identifier: BSD-3-Clause
// What this book lacks that a neighbour's has. SUM holds a hash for each first byte of ids. The
// neighbour lists what it has where its own hashes differ, a few hundred records at most, and what
// is missing here is asked for. As long as that brings something, SUM is sent again; so a relay
// that joins gets the whole book at the speed at which it checks signatures, and nobody keeps
// anything for it.
#include "controlplane/mesh/gossip_private.h"

#include <sodium.h>
#include <string.h>

enum {
	FIRST_BYTES = 256,
	HASH_SIZE = GOSSIP_SUM_BYTES / FIRST_BYTES,
	SUM_APART_MS = 1000, // as many signatures can be checked again by then
	SUMS_AT_ONCE = 4,    // answered; then one a second
};

// Of each first byte: the digest of its records under the transaction; zeros without any. A
// stranger can choose records so that four bytes are alike in two books, but not for each
// transaction.
static void add_up(
	struct mesh_book *book, const uint8_t *transaction, uint8_t out[static GOSSIP_SUM_BYTES])
{
	uint8_t key[crypto_shorthash_siphashx24_KEYBYTES] = {0};
	uint8_t hash[crypto_shorthash_siphashx24_BYTES];
	memcpy(key, transaction, NATIVE_TRANSACTION_SIZE);
	memset(out, 0, GOSSIP_SUM_BYTES);
	for (unsigned i = 0; i < FIRST_BYTES; i++) {
		const uint8_t *digest = mesh_book_digest(book, (uint8_t)i);
		if (!digest)
			continue;
		crypto_shorthash_siphashx24(hash, digest, MESH_BOOK_DIGEST, key);
		memcpy(out + (size_t)i * HASH_SIZE, hash, HASH_SIZE);
	}
}

// ---- who is asked ----

struct list {
	struct mesh_gossip *gossip;
	const struct mesh_link *link;
	unsigned count, messages;
	uint8_t items[GOSSIP_HAVE_MAX * GOSSIP_HAVE_ITEM];
};

static void flush(struct list *list)
{
	if (list->count > 0)
		mesh_gossip_send_have(
			list->gossip, list->link, GOSSIP_HAVE_LIST, list->items, list->count);
	list->messages += list->count > 0;
	list->count = 0;
}

static void list_byte(struct list *list, uint8_t byte)
{
	const struct mesh_book *book = list->gossip->book;
	unsigned i = mesh_book_position(book, &byte, 1);
	for (; i < book->count && book->list[i]->id[0] == byte && list->messages < MESH_LISTS_MAX;
		i++) {
		const struct mesh_entry *entry = book->list[i];
		if (!mesh_book_tells(entry))
			continue;
		gossip_item_write(list->items + list->count * GOSSIP_HAVE_ITEM, entry->id,
			(uint32_t)(entry->made_ms / 1000));
		if (++list->count == GOSSIP_HAVE_MAX)
			flush(list);
	}
}

// It begins anywhere, so that what differs for good, such as records that one of both has no room
// for, hides nothing.
void mesh_gossip_answer_sum(
	struct mesh_gossip *gossip, struct mesh_link *link, const struct gossip_sum *sum)
{
	uint8_t own[GOSSIP_SUM_BYTES];
	struct list list = {.gossip = gossip, .link = link};
	if (!token_bucket_take_one(&link->sums, gossip->book->now_ms, 1000000, SUMS_AT_ONCE))
		return;
	add_up(gossip->book, sum->transaction, own);
	unsigned begin = randombytes_uniform(FIRST_BYTES);
	for (unsigned i = 0; i < FIRST_BYTES && list.messages < MESH_LISTS_MAX; i++) {
		unsigned byte = (begin + i) % FIRST_BYTES;
		if (memcmp(own + byte * HASH_SIZE, sum->sums + byte * HASH_SIZE, HASH_SIZE) != 0)
			list_byte(&list, (uint8_t)byte);
	}
	if (list.messages < MESH_LISTS_MAX)
		flush(&list);
}

// ---- who asks ----

static void send_sum(struct mesh_gossip *gossip)
{
	uint8_t message[GOSSIP_MESSAGE_MAX], sums[GOSSIP_SUM_BYTES];
	uint8_t transaction[NATIVE_TRANSACTION_SIZE];
	randombytes_buf(transaction, sizeof(transaction));
	add_up(gossip->book, transaction, sums);
	const struct gossip_sum sum = {transaction, sums};
	gossip->ask.learned = false;
	gossip->ask.wanted = 0;
	gossip->ask.sent_ms = gossip->book->now_ms;
	gossip->ask.until_ms = gossip->book->now_ms + MESH_SUM_WAIT_MS;
	mesh_gossip_send(gossip, gossip->ask.link, message,
		gossip_sum_build(message, sizeof(message), &sum));
}

void mesh_gossip_take_list(
	struct mesh_gossip *gossip, struct mesh_link *link, const struct gossip_have *have)
{
	uint8_t ids[GOSSIP_HAVE_MAX * GOSSIP_PART_SIZE];
	unsigned count = 0;
	if (link != gossip->ask.link)
		return;
	for (unsigned i = 0; i < have->count; i++) {
		const uint8_t *item = have->items + (size_t)i * GOSSIP_HAVE_ITEM;
		if (mesh_gossip_lacks(gossip, item, gossip_item_made(item)))
			memcpy(ids + count++ * GOSSIP_PART_SIZE, item, GOSSIP_PART_SIZE);
	}
	if (count == 0)
		return;
	gossip->ask.wanted += count;
	// Endless lists must not keep the other neighbours from their turn.
	if (gossip->book->now_ms <= gossip->ask.since_ms + MESH_SUM_ONE_MS)
		gossip->ask.until_ms = gossip->book->now_ms + MESH_SUM_WAIT_MS;
	mesh_gossip_send_want(gossip, link, ids, count);
}

void mesh_gossip_heard(struct mesh_gossip *gossip, const struct mesh_link *link, bool learned)
{
	if (link != gossip->ask.link || gossip->ask.wanted == 0)
		return;
	gossip->ask.learned |= learned;
	if (--gossip->ask.wanted == 0 && gossip->ask.learned)
		gossip->ask.until_ms = gossip->ask.sent_ms + SUM_APART_MS;
}

// The loop turns each second, and mostly there is nothing to ask.
static struct mesh_link *choose(struct mesh_gossip *gossip)
{
	const bool due = gossip->ask.next_ms <= gossip->book->now_ms;
	struct mesh_link *chosen = NULL;
	if (!due && !gossip->ask.fresh)
		return NULL;
	unsigned others = 0;
	for (unsigned i = 0; i < gossip->link_count; i++) {
		struct mesh_link *link = gossip->links[i];
		if (link->fresh && !link->lies)
			return link;
		if (link->gets_updates && randombytes_uniform(++others) == 0)
			chosen = link;
	}
	gossip->ask.fresh = false;
	return due ? chosen : NULL;
}

uint64_t mesh_gossip_tick_sum(struct mesh_gossip *gossip)
{
	const uint64_t now_ms = gossip->book->now_ms;
	if (gossip->ask.link && now_ms < gossip->ask.until_ms)
		return gossip->ask.until_ms;
	if (!gossip->ask.learned || now_ms > gossip->ask.since_ms + MESH_SUM_ONE_MS)
		gossip->ask.link = NULL;
	if (!gossip->ask.link) {
		gossip->ask.link = choose(gossip);
		gossip->ask.since_ms = now_ms;
		if (!gossip->ask.link)
			return gossip->ask.next_ms > now_ms ? gossip->ask.next_ms
							    : now_ms + MESH_SUM_MS;
		gossip->ask.link->fresh = false;
		// Spread, so that relays that were started together do not ask together.
		gossip->ask.next_ms =
			now_ms + MESH_SUM_MS * 3 / 4 + randombytes_uniform(MESH_SUM_MS / 2);
	}
	send_sum(gossip);
	return gossip->ask.until_ms;
}
