// SPDX-License-Identifier: BSD-3-Clause
// The TURN core without memory: each allocation of memory fails once, in every life of a core. A
// client may be refused then, but ports and quotas add up at once and are all free at the end.
//
// wrap: malloc wrap: calloc wrap: realloc wrap: reallocarray wrap: strdup wrap: strndup
// wrap: aligned_alloc wrap: posix_memalign wrap: open_memstream
#include "tests/unit/fixtures/scarce_memory.h"
#include "tests/unit/fixtures/turn_desk.h"

enum { CLIENTS = 70 };

static struct desk *open_small(void)
{
	return desk_open("relay-ports = 50000-50199\n[turn]\nauth = open\n");
}

// Each from a network of its own.
static void be_client(struct desk *desk, unsigned i)
{
	desk->context = (struct api_allocation_context){0};
	desk->client = desk_endpoint("11.0.0.1", 40000);
	desk->client.address.bytes[1] = (uint8_t)i;
}

static void assert_all_free(struct desk *desk)
{
	desk->now_ms += 60000;
	turn_core_tick(desk->core, desk->now_ms);
	desk_check(desk);
	struct turn_usage usage = desk_usage(desk);
	assert_int_equal(usage.allocations, 0);
	assert_int_equal(usage.reservations, 0);
	assert_int_equal(usage.ports_free, usage.ports_total);
	assert_int_equal(desk->core->prefix_quota.counts.count, 0);
}

static void make_core(void)
{
	struct desk *desk = desk_open("[turn]\nauth = static\nuser = a:1\n");
	struct turn_output output = desk_output(desk);
	scarce_begin();
	struct turn_core *core = turn_core_create(desk->config, &output);
	assert_int_equal(core == NULL, scarce_end());
	turn_core_free(core);
	desk_close(desk);
}

static void test_a_core_is_made_or_not(void **state)
{
	(void)state;
	scarce_each(make_core, 5);
}

static void allocate(void)
{
	struct desk *desk = open_small();
	uint64_t ids[CLIENTS];
	unsigned count = 0;
	for (unsigned i = 0; i < CLIENTS; i++) {
		be_client(desk, i);
		unsigned before = desk->installed;
		stun_add(desk_allocate(desk), STUN_EVEN_PORT, "\x80", 1);
		scarce_begin();
		desk_punt(desk);
		scarce_end();
		desk_check(desk);
		if (desk->installed == before)
			continue;
		assert_int_equal(desk_answer(desk, 0), 1);
		desk_adopt(desk);
		ids[count++] = desk->context.allocation_id;
	}
	assert_true(count >= CLIENTS - 1);
	for (unsigned i = 0; i < count; i++)
		turn_core_expired(desk->core, ids[i]);
	assert_all_free(desk);
	desk_close(desk);
}

static void test_allocations_without_memory(void **state)
{
	(void)state;
	scarce_each(allocate, 5);
}

static struct api_snapshot_item items[CLIENTS];

static void restart(void)
{
	struct desk *desk = open_small();
	desk_restart(desk);
	scarce_begin();
	for (unsigned i = 0; i < CLIENTS; i++)
		turn_core_snapshot_item(desk->core, &items[i]);
	turn_core_snapshot_end(desk->core, desk->now_ms);
	scarce_end();
	desk_check(desk);
	for (unsigned i = 0; i < CLIENTS; i++)
		turn_core_expired(desk->core, items[i].allocation_id);
	assert_all_free(desk);
	desk_close(desk);
}

static void test_snapshot_without_memory(void **state)
{
	(void)state;
	struct desk *desk = open_small();
	for (unsigned i = 0; i < CLIENTS; i++) {
		be_client(desk, i);
		stun_add(desk_allocate(desk), STUN_EVEN_PORT, "\x80", 1);
		desk_succeed(desk);
		desk_adopt(desk);
		items[i] = desk_snapshot(&desk->context);
	}
	desk_close(desk);
	scarce_each(restart, 5);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_core_is_made_or_not),
		cmocka_unit_test(test_allocations_without_memory),
		cmocka_unit_test(test_snapshot_without_memory),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
