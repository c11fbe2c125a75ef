// SPDX-License-Identifier: BSD-3-Clause
// Relays that tell each other of records, on a virtual clock: how updates get around, how books
// become the same, and what a liar can cause. Each message takes 20 ms, and a test may lose some.
#include "controlplane/mesh/gossip.h"
#include "controlplane/mesh/gossip_private.h"
#include "tests/unit/fixtures/record_make.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define WALL UINT64_C(1700000000000)

enum { NODES = 12, QUEUE = 8192, DELAY_MS = 20, STEP_MS = 10, TICK_MS = 500 };

struct node {
	struct signing_relay relay;
	struct mesh_book *book;
	struct mesh_gossip gossip;
	struct mesh_link *links[NODES]; // to each other one
	unsigned sent[4], learned;      // messages by type; records that were new
	uint64_t bytes;
};

struct message {
	uint64_t at_ms;
	unsigned from, to;
	size_t size;
	uint8_t bytes[GOSSIP_MESSAGE_MAX];
};

static struct node nodes[NODES];
static struct message queue[QUEUE];
static unsigned queued;
static uint64_t now_ms;
static bool (*loses)(const struct message *message);

static void send(void *context, const struct mesh_link *link, const uint8_t *message, size_t size)
{
	struct node *from = context, *to = link->relay;
	struct message *new = &queue[queued];
	*new = (struct message){.at_ms = now_ms + DELAY_MS,
		.from = (unsigned)(from - nodes),
		.to = (unsigned)(to - nodes),
		.size = size};
	memcpy(new->bytes, message, size);
	from->sent[message[2] - GOSSIP_UPDATE]++;
	from->bytes += size;
	if (loses && loses(new))
		return;
	assert_true(++queued < QUEUE);
}

static void taken(void *context, const struct mesh_entry *entry)
{
	struct node *node = context;
	(void)entry;
	node->learned++;
}

static bool admits(void *context, const uint8_t *id)
{
	(void)context, (void)id;
	return true;
}

static const struct mesh_judge judge = {.admits = admits};

static void start(unsigned i)
{
	struct node *node = &nodes[i];
	const struct mesh_gossip_output output = {.context = node, .send = send, .taken = taken};
	make_signing_relay(&node->relay);
	node->book = mesh_book_create();
	assert_non_null(node->book);
	mesh_book_time(node->book, now_ms, WALL + now_ms);
	mesh_gossip_begin(&node->gossip, node->book, &judge, &output);
}

static void join(unsigned a, unsigned b)
{
	nodes[a].links[b] = mesh_gossip_join(&nodes[a].gossip, &nodes[b], true, true);
	nodes[b].links[a] = mesh_gossip_join(&nodes[b].gossip, &nodes[a], true, false);
}

static int begin(void **state)
{
	(void)state;
	memset(nodes, 0, sizeof(nodes));
	queued = 0;
	now_ms = 1000000;
	loses = NULL;
	for (unsigned i = 0; i < NODES; i++)
		start(i);
	return 0;
}

static int end(void **state)
{
	(void)state;
	for (unsigned i = 0; i < NODES; i++) {
		mesh_gossip_end(&nodes[i].gossip);
		mesh_book_free(nodes[i].book);
	}
	return 0;
}

static void deliver(void)
{
	unsigned count = queued, kept = 0;
	for (unsigned i = 0; i < count; i++) {
		if (queue[i].at_ms > now_ms) {
			queue[kept++] = queue[i];
			continue;
		}
		struct message message = queue[i];
		struct node *to = &nodes[message.to];
		assert_true(mesh_gossip_receive(
			&to->gossip, to->links[message.from], message.bytes, message.size));
	}
	memmove(&queue[kept], &queue[count], (queued - count) * sizeof(queue[0]));
	queued -= count - kept;
}

// Whether the condition has come to hold within the time (NULL: it passes).
static bool run(uint64_t ms, bool (*until)(void))
{
	for (uint64_t last = now_ms + ms; now_ms < last; now_ms += STEP_MS) {
		for (unsigned i = 0; i < NODES; i++)
			mesh_book_time(nodes[i].book, now_ms, WALL + now_ms);
		deliver();
		for (unsigned i = 0; i < NODES; i++)
			if ((now_ms + i * 40) % TICK_MS == 0)
				mesh_gossip_tick(&nodes[i].gossip);
		if (until && until())
			return true;
	}
	return false;
}

// Puts a record into a book, as if it had always been there. Of its own relay: NULL.
static struct mesh_entry *put(
	unsigned i, const struct signing_relay *relay, const struct record *record)
{
	uint8_t bytes[RECORD_MAX];
	struct signing_relay own;
	struct mesh_entry *entry;
	struct mesh_judge trusting = judge;
	trusting.own = true;
	if (!relay)
		make_signing_relay(&own);
	size_t size =
		record_build(bytes, sizeof(bytes), record, relay ? &relay->signer : &own.signer);
	assert_int_equal(mesh_book_take(nodes[i].book, bytes, size, &trusting, &entry), MESH_TAKEN);
	entry->own = false;
	return entry;
}

static void fill(unsigned i, unsigned count)
{
	for (unsigned k = 0; k < count; k++) {
		const struct record record =
			record_at(0x0B000000 + k * 0x00010100, WALL + now_ms - 36000000);
		put(i, NULL, &record);
	}
}

static void publish(unsigned i)
{
	const struct record record = record_at(0x09000001 + (i << 16), WALL + now_ms);
	mesh_gossip_tell(&nodes[i].gossip, put(i, &nodes[i].relay, &record), NULL);
}

static bool all_know_the_first(void)
{
	for (unsigned i = 0; i < NODES; i++)
		if (!mesh_book_find(nodes[i].book, nodes[0].relay.key, RECORD_ID_SIZE))
			return false;
	return true;
}

// Each with the next three.
static void make_ring(void)
{
	for (unsigned i = 0; i < NODES; i++)
		for (unsigned k = 1; k <= 3; k++)
			join(i, (i + k) % NODES);
	run(30000, NULL);
}

static void updates_get_around_at_once(void **state)
{
	(void)state;
	make_ring();
	publish(0);
	assert_true(run(200, all_know_the_first));
	run(3000, NULL);
	for (unsigned i = 0; i < NODES; i++)
		assert_int_equal(nodes[i].learned, i != 0);
}

static bool loses_updates(const struct message *message)
{
	return message->bytes[2] == GOSSIP_UPDATE && now_ms < 1031000;
}

static void a_lost_record_is_asked_for(void **state)
{
	(void)state;
	make_ring();
	loses = loses_updates;
	publish(0);
	run(1000, NULL);
	assert_false(all_know_the_first());
	assert_true(run(6000, all_know_the_first));
}

static bool second_knows_all(void)
{
	return nodes[1].book->count == nodes[0].book->count;
}

static void a_relay_that_joins_gets_the_whole_book(void **state)
{
	(void)state;
	fill(0, 2000);
	join(1, 0);
	uint64_t begun_ms = now_ms;
	assert_true(run(20000, second_knows_all));
	// As fast as signatures are checked, and no faster.
	assert_in_range(now_ms - begun_ms, 2000, 10000);
	assert_in_range(nodes[0].sent[0], 2000, 2000);
	// From then on they only see that they agree.
	memset(nodes[0].sent, 0, sizeof(nodes[0].sent));
	memset(nodes[1].sent, 0, sizeof(nodes[1].sent));
	run(600000, NULL);
	assert_int_equal(nodes[0].sent[0] + nodes[0].sent[1] + nodes[1].sent[1], 0);
	assert_in_range(nodes[0].sent[3] + nodes[1].sent[3], 16, 28);
}

static void the_newer_record_wins_on_both_sides(void **state)
{
	(void)state;
	struct record record = record_at(0x09090909, WALL + now_ms - 40000000);
	for (unsigned i = 0; i < 2; i++) {
		put(0, &nodes[i].relay, &record);
		put(1, &nodes[i].relay, &record);
		record.made_ms += 1000;
		put(i, &nodes[i].relay, &record);
	}
	join(0, 1);
	run(200000, NULL);
	for (unsigned i = 0; i < 2; i++)
		for (unsigned k = 0; k < 2; k++)
			assert_int_equal(
				mesh_book_find(nodes[i].book, nodes[k].relay.key, 16)->made_ms,
				mesh_book_find(nodes[k].book, nodes[k].relay.key, 16)->made_ms);
}

// ---- liars ----

static void receive(unsigned to, unsigned from, const uint8_t *message, size_t size)
{
	assert_true(mesh_gossip_receive(&nodes[to].gossip, nodes[to].links[from], message, size));
}

static void who_passes_a_forgery_on_is_not_heard_any_more(void **state)
{
	(void)state;
	uint8_t bytes[RECORD_MAX], message[GOSSIP_MESSAGE_MAX];
	struct record record = record_at(0x09090909, WALL + now_ms);
	join(0, 1);
	size_t size = record_build(bytes, sizeof(bytes), &record, &nodes[2].relay.signer);
	const struct gossip_update update = {bytes, bytes, size};
	for (unsigned i = 0; i < 1000; i++) {
		bytes[size - 1]++;
		receive(0, 1, message, gossip_update_build(message, sizeof(message), &update));
	}
	assert_true(nodes[0].links[1]->lies);
	assert_int_equal(nodes[0].book->signed_now, 1);
	assert_int_equal(nodes[0].book->count, 0);
}

// Records that do not exist are asked for some times, and take the place of no others.
static void told_of_nothing(void **state)
{
	(void)state;
	uint8_t message[GOSSIP_MESSAGE_MAX], items[GOSSIP_HAVE_MAX * GOSSIP_HAVE_ITEM];
	const struct gossip_have have = {items, GOSSIP_HAVE_UPDATES, GOSSIP_HAVE_MAX, items};
	join(0, 1);
	for (unsigned i = 0; i < 50; i++) {
		randombytes_buf(items, sizeof(items));
		receive(0, 1, message, gossip_have_build(message, sizeof(message), &have));
	}
	assert_int_equal(nodes[0].gossip.wish_count, MESH_WISHES_LINK);
	run(10000, NULL);
	assert_int_equal(nodes[0].gossip.wish_count, 0);
	assert_in_range(nodes[0].sent[2], MESH_WISH_TRIES, 2 * MESH_WISH_TRIES);
}

static void answers_are_bounded(void **state)
{
	(void)state;
	uint8_t message[GOSSIP_MESSAGE_MAX], ids[GOSSIP_WANT_MAX * GOSSIP_PART_SIZE];
	uint8_t sums[GOSSIP_SUM_BYTES] = {1};
	const struct gossip_want want = {ids, GOSSIP_WANT_MAX, ids};
	const struct gossip_sum sum = {ids, sums};
	fill(0, 1000);
	join(0, 1);
	for (unsigned i = 0; i < GOSSIP_WANT_MAX; i++)
		memcpy(ids + i * GOSSIP_PART_SIZE, nodes[0].book->list[i]->id, GOSSIP_PART_SIZE);
	for (unsigned i = 0; i < 100; i++) {
		receive(0, 1, message, gossip_want_build(message, sizeof(message), &want));
		receive(0, 1, message, gossip_sum_build(message, sizeof(message), &sum));
	}
	assert_int_equal(nodes[0].sent[0], MESH_ANSWERS);
	assert_int_equal(nodes[0].sent[1], 4 * MESH_LISTS_MAX);
}

static void closed_relays_are_not_told_of(void **state)
{
	(void)state;
	struct record record = record_at(0x09090909, WALL + now_ms);
	record.flags = RECORD_CLOSED;
	join(0, 1);
	mesh_gossip_tell(&nodes[0].gossip, put(0, &nodes[0].relay, &record), NULL);
	run(200000, NULL);
	assert_int_equal(nodes[1].book->count, 0);
}

// A relay compares its book with one neighbour at a time. That one lists a record again and again,
// and never sends it.
static void endless_lists_keep_no_neighbour_waiting(void **state)
{
	const struct record record = record_at(0x01000000, WALL);
	uint8_t item[GOSSIP_HAVE_ITEM];
	(void)state;
	gossip_item_write(item, nodes[3].relay.key, (uint32_t)(WALL / 1000));
	put(2, NULL, &record);
	join(0, 1);
	join(0, 2);
	for (unsigned ms = 0; ms < MESH_SUM_ONE_MS + 3 * MESH_SUM_WAIT_MS; ms += 1000) {
		mesh_gossip_send_have(
			&nodes[1].gossip, nodes[1].links[0], GOSSIP_HAVE_LIST, item, 1);
		run(1000, NULL);
	}
	assert_int_equal(nodes[0].learned, 1);
}

static int sodium(void **state)
{
	(void)state;
	return sodium_init() < 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(updates_get_around_at_once),
		TEST(a_lost_record_is_asked_for),
		TEST(a_relay_that_joins_gets_the_whole_book),
		TEST(the_newer_record_wins_on_both_sides),
		TEST(who_passes_a_forgery_on_is_not_heard_any_more),
		TEST(told_of_nothing),
		TEST(endless_lists_keep_no_neighbour_waiting),
		TEST(answers_are_bounded),
		TEST(closed_relays_are_not_told_of),
	};
	return cmocka_run_group_tests(tests, sodium, NULL);
}
