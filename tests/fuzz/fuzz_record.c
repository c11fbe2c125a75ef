// SPDX-License-Identifier: BSD-3-Clause
// Any bytes as a relay's record, and as a message about records. Held: what is accepted is the same
// bytes when it is built again. Then the input goes to the gossip of a relay, as messages of a
// neighbour: nothing gets into the book but what its own relay has signed, and every answer is a
// message that fits a trunk. If the input is a record, it is signed and sent, too.
//
// topic: mesh
#include "controlplane/mesh/gossip.h"
#include "tests/fuzz/reproducible.h"
#include "tests/unit/fixtures/record_make.h"

#include <errno.h>

static const uint64_t wall_ms = 1700000000000;
static struct signing_relay relay;

static void require(bool condition)
{
	if (!condition)
		abort();
}

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	randombytes_set_implementation(&reproducible);
	if (sodium_init() < 0)
		return 1;
	make_signing_relay(&relay);
	return 0;
}

#define CHECK(name)                                                                                \
	static bool check_##name(const uint8_t *data, size_t size)                                 \
	{                                                                                          \
		static uint8_t again[GOSSIP_MESSAGE_MAX];                                          \
		struct gossip_##name m;                                                            \
		int result = gossip_##name##_parse(data, size, &m);                                \
		require(result == 0 || result == -EBADMSG);                                        \
		if (result != 0)                                                                   \
			return false;                                                              \
		require(gossip_##name##_build(again, sizeof(again), &m) == size);                  \
		require(memcmp(again, data, size) == 0);                                           \
		require(gossip_##name##_build(again, size - 1, &m) == 0);                          \
		return true;                                                                       \
	}
CHECK(update)
CHECK(have)
CHECK(want)
CHECK(sum)

// Whether it is one. Then `out` is the same, signed by a relay that we know.
static size_t check_record(const uint8_t *data, size_t size, uint8_t out[static RECORD_MAX])
{
	struct record record;
	int result = record_parse(data, size, &record);
	require(result == 0 || result == -EBADMSG);
	if (result != 0)
		return 0;
	require(record_build(out, RECORD_MAX, &record, NULL) == size);
	require(memcmp(out, data, size) == 0);
	require(record_build(out, RECORD_MAX, &record, &relay.signer) == size);
	require(record_signed(out, size));
	return size;
}

static void send(void *context, const struct mesh_link *link, const uint8_t *message, size_t size)
{
	(void)context, (void)link;
	require(size <= GOSSIP_MESSAGE_MAX);
	require(check_update(message, size) + check_have(message, size) +
			check_want(message, size) + check_sum(message, size) ==
		1);
}

static void taken(void *context, const struct mesh_entry *entry)
{
	(void)context;
	require(record_signed(entry->record, entry->size));
}

static bool admits(void *context, const uint8_t *id)
{
	(void)context, (void)id;
	return true;
}

static void hand_in(struct mesh_gossip *gossip, struct mesh_link *link, const uint8_t *record,
	size_t record_size, const uint8_t *data, size_t size)
{
	uint8_t message[GOSSIP_MESSAGE_MAX];
	const struct gossip_update update = {relay.key, record, record_size};
	if (record_size > 0) {
		size_t length = gossip_update_build(message, sizeof(message), &update);
		require(mesh_gossip_receive(gossip, link, message, length));
	}
	mesh_gossip_receive(gossip, link, data, size);
	// Each further message has its length in front.
	while (size >= 2) {
		size_t length = (size_t)(data[0] << 8 | data[1]) % GOSSIP_MESSAGE_MAX;
		data += 2;
		size -= 2;
		length = length < size ? length : size;
		mesh_gossip_receive(gossip, link, data, length);
		data += length;
		size -= length;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct mesh_judge judge = {.admits = admits};
	const struct mesh_gossip_output output = {.send = send, .taken = taken};
	static struct mesh_gossip gossip;
	uint8_t record[RECORD_MAX];
	random_state = 1;
	size_t record_size = check_record(data, size, record);
	require(check_update(data, size) + check_have(data, size) + check_want(data, size) +
			check_sum(data, size) <=
		1);
	struct mesh_book *book = mesh_book_create();
	require(book != NULL);
	mesh_gossip_begin(&gossip, book, &judge, &output);
	mesh_book_time(book, 1000, wall_ms);
	struct mesh_link *link = mesh_gossip_join(&gossip, NULL, true, true);
	struct mesh_link *other = mesh_gossip_join(&gossip, NULL, true, false);
	require(link != NULL && other != NULL);
	mesh_gossip_tick(&gossip);
	hand_in(&gossip, link, record, record_size, data, size);
	for (unsigned i = 1; i <= 3; i++) {
		mesh_book_time(book, 1000 + i * 1000, wall_ms + i * 1000);
		mesh_gossip_tick(&gossip);
	}
	require(link->lies || link->wishes <= MESH_WISHES_LINK);
	require(book->count <= 1);
	mesh_gossip_end(&gossip);
	mesh_book_free(book);
	return 0;
}
