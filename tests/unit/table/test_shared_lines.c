// SPDX-License-Identifier: BSD-3-Clause
// No packet writes what another worker reads, so that sixteen workers cost each other nothing. All
// memory of the tables that workers share, and all of another worker's, is read-only here while
// packets are relayed: one write ends the test. Members of one structure that packets read, and
// others write, must lie in different cache lines.
//
// wrap: table_memory_take
// wrap: table_memory_give
// wrap: mappings_create
// wrap: guard_create
#include "dataplane/table/memory.h"
#include "tests/unit/fixtures/native_world.h"

#include <sys/mman.h>

enum { PIECES_MAX = 256, PAGE = 4096, ROUNDS = 100, SHARED = -1 };

// ---- each table's memory in pages of its own, and whose it is ----

static struct piece {
	void *memory;
	size_t size;
	int owner; // worker, or SHARED
} pieces[PIECES_MAX];
static unsigned piece_count;
static int owner = SHARED;

void *__wrap_table_memory_take(size_t count, size_t size, int socket);
void __wrap_table_memory_give(void *memory, size_t count, size_t size);
struct mappings *__real_mappings_create(unsigned allocations, unsigned entries, int socket);
struct mappings *__wrap_mappings_create(unsigned allocations, unsigned entries, int socket);
struct guard *__real_guard_create(unsigned workers, int socket);
struct guard *__wrap_guard_create(unsigned workers, int socket);

void *__wrap_table_memory_take(size_t count, size_t size, int socket)
{
	(void)socket;
	size_t bytes = RTE_ALIGN_CEIL(count * size, (size_t)PAGE);
	void *memory =
		mmap(NULL, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	assert_true(memory != MAP_FAILED && piece_count < PIECES_MAX);
	pieces[piece_count++] = (struct piece){memory, bytes, owner};
	return memory;
}

void __wrap_table_memory_give(void *memory, size_t count, size_t size)
{
	if (memory != NULL)
		munmap(memory, RTE_ALIGN_CEIL(count * size, (size_t)PAGE));
}

// Workers' own tables are made one after the other.
struct mappings *__wrap_mappings_create(unsigned allocations, unsigned entries, int socket)
{
	static int worker;
	owner = worker++;
	struct mappings *m = __real_mappings_create(allocations, entries, socket);
	owner = SHARED;
	return m;
}

struct guard *__wrap_guard_create(unsigned workers, int socket)
{
	static int worker;
	owner = worker++;
	struct guard *guard = __real_guard_create(workers, socket);
	owner = SHARED;
	return guard;
}

// All but worker 0's.
static void protect(int access)
{
	for (unsigned i = 0; i < piece_count; i++)
		if (pieces[i].owner != 0)
			assert_int_equal(mprotect(pieces[i].memory, pieces[i].size, access), 0);
}

// ---- one packet of each kind ----

static uint8_t voice[160], message[256];

static void relay_each_kind(const struct pair *pair)
{
	const struct net_endpoint caller = party(CALLER, 0), callee = party(CALLEE, 0);
	uint8_t cookie[12], to[32];
	channel_data_write_header(message, 0x4001, sizeof(voice));
	send_from(&caller, message, CHANNEL_DATA_HEADER_LENGTH + sizeof(voice));
	struct frame from_peer = {
		.source = callee,
		.destination = relayed_of_id(0, 1),
		.payload = voice,
		.length = sizeof(voice),
	};
	run(&from_peer);
	send_from(&caller, message, data_make(message, &pair->handle[0], voice, sizeof(voice)));
	cookie_of(&caller, cookie);
	address_of(1, to);
	const struct native_by_address data = {4, cookie, to, voice, sizeof(voice)};
	send_from(&caller, message, native_by_address_build(message, sizeof(message), &data));
	assert_int_equal(world.frame_count, 4);
	world_clear();
}

static void packets_write_nothing_shared(void **state)
{
	(void)state;
	static uint8_t routes[sizeof(struct next_hops)];
	native_open();
	const struct net_endpoint caller = party(CALLER, 0), callee = party(CALLEE, 0);
	assert_int_equal(install_allocation_for(0, 0, 1), 0);
	assert_int_equal(install_channel(0, 1, 0x4001, world_peer[0], 5000), 0);
	world_clear();
	struct pair pair = pair_open(&caller, &callee);
	lease(1, 0, &callee);
	// The first packet of each finds its next hop, and keeps it.
	relay_each_kind(&pair);
	memcpy(routes, world.next_hops, sizeof(routes));
	const struct worker other = world.workers[1];
	protect(PROT_READ);
	for (unsigned i = 0; i < ROUNDS; i++)
		relay_each_kind(&pair);
	protect(PROT_READ | PROT_WRITE);
	assert_memory_equal(routes, world.next_hops, sizeof(routes));
	assert_memory_equal(&other, &world.workers[1], sizeof(other));
	world_close();
}

// ---- members of shared structures ----

#define LINE(type, member) (offsetof(type, member) / RTE_CACHE_LINE_SIZE)

static void read_and_written_members_lie_apart(void **state)
{
	(void)state;
	// What packets read, and what workers write when they learn a path's MTU or end a pair.
	assert_int_equal(LINE(struct next_hops, routes_epoch), LINE(struct next_hops, hops));
	assert_int_not_equal(LINE(struct next_hops, hops), LINE(struct next_hops, lock));
	assert_int_not_equal(LINE(struct next_hops, hops), LINE(struct next_hops, free_copy));
	assert_int_not_equal(LINE(struct handles, lines), LINE(struct handles, used));
	assert_int_not_equal(LINE(struct handles, count), LINE(struct handles, used));
	assert_int_not_equal(LINE(struct leases, entries), LINE(struct leases, used));
	assert_int_not_equal(LINE(struct leases, buckets), LINE(struct leases, used));
	// Entries are whole lines, so neighbours share none.
	assert_int_equal(sizeof(struct next_hop) % RTE_CACHE_LINE_SIZE, 0);
	assert_int_equal(sizeof(struct handle) % RTE_CACHE_LINE_SIZE, 0);
	assert_int_equal(sizeof(struct lease) % RTE_CACHE_LINE_SIZE, 0);
	assert_int_equal(sizeof(struct session) % RTE_CACHE_LINE_SIZE, 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(packets_write_nothing_shared),
		cmocka_unit_test(read_and_written_members_lie_apart),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, world_setup, NULL);
}
