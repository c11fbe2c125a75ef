// SPDX-License-Identifier: BSD-3-Clause
// The ledger of two calls is damaged as the input says, with and without a right checksum, and
// replayed. The tables then hold what was counted, a second replay skips nothing, and the end of
// all calls leaves no byte in a record.
//
// topic: server
// wrap: clock_gettime
#include "tests/unit/fixtures/ledger_world.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FORGE_RECORD, FORGE_HEAD, FLIP_FRONT, FLIP_BACK, KINDS, STEP = 4 };

// step: kind and place, two bytes of position, and the bits to flip.
static void damage(const struct ledger_view *ledger, const uint8_t step[static STEP])
{
	const struct ledger_part part = ledger_part_of(ledger, step[0] >> 2 & 1);
	const enum ledger_pool pool = (step[0] >> 3) % LEDGER_POOLS;
	const size_t at = (size_t)(step[1] | step[2] << 8) % 8192;
	struct ledger_record record = {0};
	struct ledger_head head = world_head;
	switch (step[0] % KINDS) {
	case FORGE_RECORD:
		ledger_read(&part, pool, step[2] & 1, &record);
		((uint8_t *)&record)[step[1] % sizeof(record)] ^= step[3];
		ledger_erase(&part, pool, step[2] >> 4);
		ledger_write(&part, pool, step[2] >> 4, &record, record.left_ms, record.flags);
		break;
	case FORGE_HEAD:
		((uint8_t *)&head)[at % sizeof(head)] ^= step[3];
		ledger_format(&(struct ledger_view){0}, ledger->memory, &head);
		break;
	case FLIP_FRONT:
		((uint8_t *)ledger->memory)[at] ^= step[3];
		break;
	default:
		((uint8_t *)ledger->memory)[ledger_size(&head) - 1 - at] ^= step[3];
	}
}

static void replay(const struct ledger_view *earlier)
{
	static struct ledger_summary summary;
	const struct mappings *m = world.workers[0].mappings;
	if (ledger_read_summary(earlier, &summary))
		assert_true(summary.tenant_count <= API_TENANTS_MAX &&
			    summary.rule_count <= API_GUARD_RULES_MAX);
	struct keeper_counts first = restore_mappings(world.workers, 1, earlier, world_tsc);
	assert_int_equal(first.allocations, m->used_allocations);
	assert_int_equal(first.permissions, m->used_permissions);
	assert_int_equal(first.channels, m->used_channels);
	const struct keeper_counts second = world_restart();
	first.skipped = 0;
	assert_memory_equal(&first, &second, sizeof(first));
	world_end_all();
	const void *end = world.workers[1].mappings->ledger.reached;
	for (const uint64_t *word = m->ledger.records[0]; word != end; word++)
		assert_true(*word == 0);
}

static void *make_original(size_t bytes)
{
	static const struct ledger_summary summary = {.tenant_count = 1};
	setenv("CMOCKA_TEST_ABORT", "1", 1);
	assert_int_equal(world_setup(NULL), 0);
	world_open_with_ledger();
	ledger_write_summary(&world_ledger, &summary);
	for (unsigned w = 0; w < 2; w++) {
		assert_int_equal(install_allocation_for(w, w, w + 1), 0);
		assert_int_equal(install_channel(w, w + 1, 0x4000, world_peer[0], 5000), 0);
		assert_int_equal(install_channel(w, w + 1, 0x4001, world_peer[1], 5000), 0);
	}
	void *original = memcpy(malloc(bytes), world_ledger.memory, bytes);
	world_end_all();
	return original;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static void *original;
	const size_t bytes = ledger_size(&world_head);
	if (!original)
		original = make_original(bytes);
	struct ledger_view copy = {malloc(bytes), world_head}, earlier;
	assert_non_null(copy.memory);
	memcpy(copy.memory, original, bytes);
	for (size_t at = 0; at + STEP <= size; at += STEP)
		damage(&copy, data + at);
	if (ledger_parse(&earlier, copy.memory, bytes) == 0)
		replay(&earlier);
	free(copy.memory);
	return 0;
}
