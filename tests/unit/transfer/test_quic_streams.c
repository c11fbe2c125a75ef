// SPDX-License-Identifier: BSD-3-Clause
// Files by QUIC on a virtual clock: whole, refused, and where an earlier try has ended.
#include "endpoint/quic/streams.h"
#include "lib/crypto/blake3.h"
#include "tests/unit/fixtures/quic_world.h"

enum { SIZE = 2000000 };

static struct side {
	struct world_end *end;
	struct streams *streams;
	bool open;
	enum quic_end over;
	int64_t stream;
	enum streams_result result;
	enum streams_answer answer;
	unsigned results;
	// The caller sends this, the callee keeps it here.
	uint8_t file[SIZE];
	uint64_t size, read;
} sides[2];
static struct side *const sender = &sides[0], *const receiver = &sides[1];

static struct streams_thing offered;
static enum streams_answer say;
static uint64_t have; // bytes that the receiver has
static bool keeps, wholes;

static void on_send(void *context, const uint8_t *data, size_t size)
{
	world_send(((struct side *)context)->end, data, size);
}

static void on_open(void *context)
{
	((struct side *)context)->open = true;
}

static void on_over(void *context, enum quic_end why)
{
	((struct side *)context)->over = why;
}

static void on_offered(void *context, int64_t stream, const struct streams_thing *thing)
{
	struct side *side = context;
	offered = *thing;
	side->stream = stream;
	for (uint64_t at = 0; at < have; at += 1000)
		streams_have(side->streams, stream, side->file + at,
			have - at < 1000 ? (size_t)(have - at) : 1000);
	streams_answer(side->streams, stream, say);
}

static void on_data(
	void *context, int64_t stream, uint64_t offset, const uint8_t *data, size_t size)
{
	struct side *side = context;
	assert_int_equal(stream, side->stream);
	assert_true(offset + size <= SIZE);
	assert_true(offset == side->size || offset == 0);
	memcpy(side->file + offset, data, size);
	side->size = offset + size;
}

static void on_whole(void *context, int64_t stream, const uint8_t *hash)
{
	struct side *side = context;
	uint8_t want[STREAMS_HASH_SIZE];
	blake3_hash(side->file, side->size, want);
	assert_memory_equal(hash, want, sizeof(want));
	wholes = true;
	streams_keep(side->streams, stream, keeps);
}

static void write_on(void *context, int64_t stream)
{
	struct side *side = context;
	uint64_t at;
	size_t taken = 1;
	while (taken > 0 && (at = streams_next(side->streams, stream)) < side->size) {
		uint64_t left = side->size - at;
		taken = streams_write(side->streams, stream, side->file + at,
			left < 30000 ? (size_t)left : 30000);
		side->read += taken;
	}
	side->end->wake = world_now;
}

static void on_ended(void *context, int64_t stream, enum streams_result result,
	enum streams_answer answer, const uint8_t *hash)
{
	(void)hash;
	struct side *side = context;
	assert_int_equal(stream, side->stream);
	side->result = result;
	side->answer = answer;
	side->results++;
}

static void join(void)
{
	for (unsigned i = 0; i < 2; i++) {
		const struct streams_output output = {&sides[i], on_send, on_open, on_over,
			on_offered, on_data, on_whole, write_on, on_ended, NULL};
		assert_int_equal(
			streams_begin(&sides[i].streams, &ends[i].config, &output, world_now), 0);
		ends[i].connection = streams_connection(sides[i].streams);
		sides[i].results = 0;
		ends[i].wake = world_now;
	}
	world_run(200);
	assert_true(sender->open && receiver->open);
}

static void leave(void)
{
	for (unsigned i = 0; i < 2; i++) {
		streams_free(sides[i].streams);
		ends[i].count = 0;
	}
}

static int setup(void **unused)
{
	(void)unused;
	world_begin();
	for (unsigned i = 0; i < 2; i++) {
		memset(&sides[i], 0, sizeof(sides[i]));
		sides[i].end = &ends[i];
	}
	randombytes_buf(sender->file, SIZE);
	sender->size = SIZE;
	say = STREAMS_GO_ON;
	have = 0;
	keeps = true;
	wholes = false;
	join();
	return 0;
}

static int teardown(void **unused)
{
	(void)unused;
	leave();
	world_end();
	return 0;
}

static void offer(void)
{
	struct streams_thing thing = {.kind = STREAMS_FILE, .size = sender->size};
	memset(thing.id, 9, sizeof(thing.id));
	strcpy(thing.name, "Ünder the sea.mkv");
	assert_int_equal(streams_offer(sender->streams, &thing, &sender->stream), 0);
	ends[0].wake = world_now;
}

static void assert_results(enum streams_result result)
{
	for (unsigned i = 0; i < 2; i++) {
		assert_int_equal(sides[i].results, 1);
		assert_int_equal(sides[i].result, result);
		assert_int_equal(sides[i].over, 0);
	}
}

static void assert_same(void)
{
	assert_results(STREAMS_WHOLE);
	assert_int_equal(receiver->size, sender->size);
	assert_memory_equal(receiver->file, sender->file, sender->size);
}

static void files_of_many_sizes(void **unused)
{
	(void)unused;
	static const uint64_t sizes[] = {0, 1, 1199, 65536, SIZE};
	world_loss = 10;
	for (size_t i = 0; i < sizeof(sizes) / sizeof(sizes[0]); i++) {
		sides[0].results = sides[1].results = 0;
		receiver->size = 0;
		sender->size = sizes[i];
		offer();
		world_run(5000);
		assert_int_equal(offered.size, sizes[i]);
		assert_string_equal(offered.name, "Ünder the sea.mkv");
		assert_same();
	}
}

// The line is cut in the middle; a new connection goes on there.
static void resumed(void **unused)
{
	(void)unused;
	offer();
	world_run(150);
	assert_in_range(receiver->size, 1, SIZE - 1);
	world_cut = true;
	world_run(QUIC_IDLE_MS + 5000);
	assert_int_equal(sender->result, STREAMS_BROKEN);
	assert_int_equal(receiver->result, STREAMS_BROKEN);
	assert_int_equal(sender->over, QUIC_SILENT);
	leave();
	sender->over = receiver->over = 0;
	world_cut = false;
	have = receiver->size;
	join();
	uint64_t before = ends[0].sent;
	offer();
	world_run(5000);
	assert_same();
	assert_true((ends[0].sent - before) * QUIC_PACKET_SURE < SIZE - have + SIZE / 10);
}

static void all_is_there_already(void **unused)
{
	(void)unused;
	memcpy(receiver->file, sender->file, SIZE);
	receiver->size = have = SIZE;
	offer();
	world_run(2000);
	assert_same();
}

// What the receiver has is of another file, or has another end.
static void begins_anew_if_it_differs(void **unused)
{
	(void)unused;
	memcpy(receiver->file, sender->file, SIZE);
	receiver->file[500000] ^= 1;
	receiver->size = have = 1000000;
	offer();
	world_run(3000);
	assert_same();
	assert_int_equal(sender->read, SIZE + have);
}

static void refused(void **unused)
{
	(void)unused;
	say = STREAMS_TOO_LARGE;
	offer();
	world_run(1000);
	assert_results(STREAMS_REFUSED);
	assert_int_equal(sender->answer, STREAMS_TOO_LARGE);
	assert_int_equal(receiver->size, 0);
}

static void not_kept(void **unused)
{
	(void)unused;
	keeps = false;
	offer();
	world_run(3000);
	assert_true(wholes);
	assert_results(STREAMS_UNKEPT);
}

static void given_up_by_the_sender(void **unused)
{
	(void)unused;
	offer();
	world_run(100);
	streams_stop(sender->streams, sender->stream);
	ends[0].wake = world_now;
	world_run(500);
	assert_results(STREAMS_BROKEN);
	assert_in_range(receiver->size, 1, SIZE - 1);
	// The connection goes on.
	sides[0].results = sides[1].results = 0;
	receiver->size = 0;
	offer();
	world_run(3000);
	assert_same();
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
	const struct CMUnitTest tests[] = {
		TEST(files_of_many_sizes),
		TEST(resumed),
		TEST(all_is_there_already),
		TEST(begins_anew_if_it_differs),
		TEST(refused),
		TEST(not_kept),
		TEST(given_up_by_the_sender),
	};
	if (sodium_init() < 0)
		return 1;
	return cmocka_run_group_tests(tests, NULL, NULL);
}
