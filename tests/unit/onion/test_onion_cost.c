// SPDX-License-Identifier: BSD-3-Clause
// The control plane's work for a box or a circuit does not grow with the others that it holds.
#include "tests/unit/fixtures/onion_boxes.h"

#include "tests/unit/fixtures/cost.h"

#include "controlplane/mesh/private.h"

static unsigned made;
static struct onion_core *core;

static void add_boxes(unsigned count)
{
	const struct onion_party party = {.client = client_at, .peer = true};
	uint8_t box[BOX_SIZE];
	box_to(0, "hello", box);
	world.relays[0].config->onion.boxes = 5000;
	for (; made < count; made++)
		onion_boxes_take(core, &party, box, sizeof(box));
	assert_int_equal(core->boxes.count, count);
}

static void tick(void)
{
	onion_core_tick(core, world.now_ms);
	onion_core_wait(core, world.now_ms);
}

static void a_tick_among_waiting_boxes(void **state)
{
	(void)state;
	cost_is_flat(add_boxes, tick, 5000);
}

static bool arrive(unsigned device, bool is_loop)
{
	static struct box_opened box;
	box.size = BOX_PAYLOAD_MAX;
	box.loop = is_loop;
	box.hold_s = 60;
	return onion_holding_take(
		&core->boxes.holding, (uint64_t)device << 32 | 1, &box, world.now_ms);
}

static void hold_boxes(unsigned count)
{
	for (; made < count; made++) {
		arrive(made, true);
		assert_true(arrive(made, false));
	}
}

static void loop_comes(void)
{
	arrive(made, true);
}

static void a_loop_among_held_boxes(void **state)
{
	(void)state;
	cost_is_flat(hold_boxes, loop_comes, 2000);
}

// Sends a piece of a question, so that the handshake waits for the other pieces.
static void begin_handshake(unsigned number)
{
	static const uint8_t bytes[ONION_ASKED_SIZE];
	struct onion_party party = {.client = client_at, .peer = true};
	struct onion_part part = {.of = ONION_PARTS_MAX, .bytes = bytes};
	size_t offset;
	part.size = (uint16_t)onion_part_place(ONION_ASKED_SIZE, part.of, 0, &offset);
	memcpy(party.transaction, &number, sizeof(number));
	onion_creating(core, &party, 0, &part);
}

static void add_handshakes(unsigned count)
{
	for (; made < count; made++)
		begin_handshake(made);
	assert_int_equal(core->creation_count, count);
}

static void piece_comes_again(void)
{
	begin_handshake(made - 1);
	onion_creating_answer(core, 1, 0, NULL, 0);
	onion_creating_forget(core, false);
}

static void a_piece_among_handshakes(void **state)
{
	(void)state;
	cost_is_flat(add_handshakes, piece_comes_again, 1000);
}

static struct mesh_core *mesh;
static unsigned found;

static void add_relays(unsigned count)
{
	for (; made < count; made++) {
		const uint8_t id[TRUNK_ID_SIZE] = {(uint8_t)made, (uint8_t)(made >> 8)};
		struct mesh_relay *relay = mesh_add(mesh, id);
		relay->live = true;
		relay->trunk = (struct api_trunk_name){.slot = made, .generation = 1};
	}
}

static void find_relays(void)
{
	for (unsigned slot = made - 65; slot < made; slot += 64)
		found += mesh_find(mesh, mesh_find_trunk(mesh, slot, 1)->id) == mesh->relays[slot];
}

static void the_next_relay_among_trunks(void **state)
{
	(void)state;
	mesh = mesh_core_create(&(struct mesh_output){0});
	cost_is_flat(add_relays, find_relays, 4000);
	assert_int_equal(found, 8);
	mesh_core_free(mesh);
}

static int begin(void **state)
{
	make_world(state);
	core = world.relays[0].core;
	made = 0;
	return 0;
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_tick_among_waiting_boxes, begin, end_world),
		cmocka_unit_test_setup_teardown(a_loop_among_held_boxes, begin, end_world),
		cmocka_unit_test_setup_teardown(a_piece_among_handshakes, begin, end_world),
		cmocka_unit_test_setup_teardown(the_next_relay_among_trunks, begin, end_world),
	};
	return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
