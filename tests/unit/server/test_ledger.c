// SPDX-License-Identifier: BSD-3-Clause
// The ledger and its replay: deadlines, damage, a kill after each instruction, and the format.
//
// wrap: clock_gettime
#include "tests/unit/fixtures/ledger_world.h"
#include "tests/unit/fixtures/single_step.h"

#include <errno.h>
#include <stdio.h>

static void begin_call(void)
{
	world_boot_s = 1000;
	world_open_with_ledger();
	assert_int_equal(install_allocation_for(1, 0, 1), 0);
	assert_int_equal(install_channel(1, 1, 0x4000, world_peer[0], 5000), 0);
}

static void assert_restores(uint64_t allocations, uint64_t permissions, uint64_t channels)
{
	const struct keeper_counts counts = world_restart();
	const struct keeper_counts wanted = {allocations, permissions, channels, 0};
	assert_memory_equal(&counts, &wanted, sizeof(wanted));
}

static void each_entry_keeps_its_own_deadline(void **state)
{
	const struct api_allocation_change refresh = {.allocation_id = 1, .lifetime_ms = 900000};
	(void)state;
	begin_call();
	assert_int_equal(install(1, API_ALLOCATION_REFRESH, &refresh, sizeof(refresh)), 0);
	world_boot_s += 299;
	assert_restores(1, 1, 1);
	world_boot_s += 1;
	assert_restores(1, 0, 1);
	const struct session *channel = world.workers[0].mappings->sessions;
	assert_int_equal(channel->channel, 0x4000);
	assert_true(ticks_passed(channel->permission_deadline, ticks_of(world.now)));
	world_boot_s += 599;
	assert_restores(1, 0, 0);
	world_boot_s += 1;
	assert_restores(0, 0, 0);
	world_close();
}

static void an_ended_family_does_not_return(void **state)
{
	const struct api_allocation_change end = {.allocation_id = 1, .family = NET_IPV4};
	struct relay_port_owner owner;
	(void)state;
	begin_call();
	assert_int_equal(install_channel(1, 1, 0x4001, world_peer[1], 5000), 0);
	assert_int_equal(install(1, API_ALLOCATION_REMOVE, &end, sizeof(end)), 0);
	assert_restores(1, 1, 1);
	assert_restores(1, 1, 1);
	assert_false(relay_ports_find(world.relay_ports, 0, relayed_of_id(0, 1).port, &owner));
	assert_true(relay_ports_find(world.relay_ports, 1, relayed_of_id(1, 1).port, &owner));
	world_close();
}

static void a_front_has_to_name_its_client(void **state)
{
	struct api_allocation_install by_tcp = allocation_for(0, 1);
	struct client_key key;
	(void)state;
	world_open_with_ledger();
	by_tcp.server.reserved = 1;
	assert_int_equal(install(0, API_ALLOCATION_INSTALL, &by_tcp, sizeof(by_tcp)), 0);
	assert_restores(1, 0, 0);
	mappings_client_key(world.workers[0].mappings->allocations, &key);
	assert_false(install_keep_client(world.workers, &key, world.now + seconds(16)));
	assert_true(install_keep_client(world.workers, &key, world.now));
	world.now += seconds(599);
	assert_int_equal(install_permission(0, 1, world_peer[0]), 0);
	world_close();
}

static void each_flipped_bit_is_found(void **state)
{
	struct ledger_record record;
	(void)state;
	begin_call();
	const struct ledger_part part = ledger_part_of(&world_ledger, 1);
	for (unsigned bit = 0; bit < 8 * (16 + sizeof(record.allocation)); bit++) {
		part.records[LEDGER_ALLOCATIONS][bit / 64] ^= UINT64_C(1) << bit % 64;
		assert_int_equal(ledger_read(&part, LEDGER_ALLOCATIONS, 0, &record), -EBADMSG);
		part.records[LEDGER_ALLOCATIONS][bit / 64] ^= UINT64_C(1) << bit % 64;
	}
	world_close();
}

// The next release reads what this one writes. If this fails, raise LEDGER_VERSION, and keep a
// reader for the released format. WRITE_LEDGER=FILE writes the file of a new version.
static void the_format_is_fixed(void **state)
{
	static const struct ledger_summary summary = {.drain_deadline_ms = 7,
		.draining = 1,
		.tenant_count = 1,
		.fronts = {2, 3},
		.bandwidth.relay = 4,
		.relay_ports = {{7, 8}, {9, 10}},
		.channel_last = 11,
		.rule_count = 1,
		.rules = {{.prefix.length = 8, .action = API_GUARD_BLOCK}},
		.tenants = {{.name = "acme", .number = 5, .sums.dropped = 6}}};
	static struct ledger_summary read;
	static uint8_t frozen[1 << 20];
	const char *path = getenv("WRITE_LEDGER");
	const size_t size = ledger_size(&world_head);
	(void)state;
	begin_call();
	ledger_write_summary(&world_ledger, &summary);
	FILE *file = path ? fopen(path, "w+b") : fopen("tests/compat/ledger-1", "rb");
	assert_non_null(file);
	if (path)
		assert_int_equal(fwrite(world_ledger.memory, 1, size, file), size);
	assert_int_equal(fseek(file, 0, SEEK_SET), 0);
	assert_int_equal(fread(frozen, 1, sizeof(frozen), file), size);
	fclose(file);
	assert_memory_equal(world_ledger.memory, frozen, size);
	assert_true(ledger_read_summary(&world_ledger, &read));
	assert_memory_equal(&read, &summary, sizeof(read));
	assert_restores(1, 1, 1);
	world_close();
}

#ifdef SINGLE_STEP
static int64_t history[8]; // what a reader finds, without repeats: a lifetime or an error
static unsigned history_count;

static void live_a_life(void)
{
	const struct ledger_part *part = &world.workers[0].mappings->ledger;
	const struct ledger_peer body = {.allocation_id = 1, .port = 2};
	ledger_write(part, LEDGER_CHANNELS, 0, &body, 100, 0);
	ledger_write(part, LEDGER_CHANNELS, 0, &body, 200, 0);
	ledger_refresh(part, LEDGER_CHANNELS, 0, 300);
	ledger_erase(part, LEDGER_CHANNELS, 0);
}

static void read_as_the_next_dataplane(void)
{
	struct ledger_record record;
	const int result =
		ledger_read(&world.workers[0].mappings->ledger, LEDGER_CHANNELS, 0, &record);
	const int64_t found = result ? (int64_t)result : (int64_t)record.left_ms;
	if (history_count == 0 || (history_count < 8 && history[history_count - 1] != found))
		history[history_count++] = found;
}

static void no_instruction_leaves_a_torn_record(void **state)
{
	const int64_t wanted[8] = {-ENOENT, 100, 200, 300, -ENOENT};
	(void)state;
	world_open_with_ledger();
	const unsigned steps = step_through(live_a_life, NULL, 0);
	struct step_change *kills = calloc(steps, sizeof(*kills));
	for (unsigned i = 0; i < steps; i++)
		kills[i] = (struct step_change){i + 1, read_as_the_next_dataplane};
	step_through(live_a_life, kills, steps);
	assert_memory_equal(history, wanted, sizeof(wanted));
	free(kills);
	world_close();
}
#endif

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_entry_keeps_its_own_deadline),
		cmocka_unit_test(an_ended_family_does_not_return),
		cmocka_unit_test(a_front_has_to_name_its_client),
		cmocka_unit_test(each_flipped_bit_is_found),
		cmocka_unit_test(the_format_is_fixed),
#ifdef SINGLE_STEP
		cmocka_unit_test(no_instruction_leaves_a_torn_record),
#endif
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
