// SPDX-License-Identifier: BSD-3-Clause
// An observer of a trunk cannot tell frames of chaff from those with cells of circuits that
// are kept ready or carry a text (observer.h). Chaff without answers would show.
//
//    clients -- A ==== this relay ==== others -- clients
//                  ^ here
//
// This relay's chaff and the clients' side of circuits are the real ones. The far relay is played,
// and so are the ways of cells: through both relays, or to one of them. The clock is virtual.
// wrap: pipeline_send
// wrap: pipeline_trunk_send
// wrap: install_addresses
// wrap: next_hops_mark
// wrap: dataplane_now_ms
#include "tests/unit/fixtures/far_bench.h"
#include "tests/unit/fixtures/observer.h"

#include "dataplane/stage/trunk.h"
#include "endpoint/mesh/circuit.h"
#include "lib/crypto/random_wait.h"
#include "tests/unit/fixtures/cell_relay.h"

enum {
	PACKETS = 50000,
	OBSERVERS = 8,
	CLIENTS = 10,
	TRUNKS = 4,
	PENDING = 64,
	TEXT_MS = 100000, // between two texts of a client
	LIFE_MS = 40000,  // of a circuit: there are many, and all of their ways
	FRAME = CELL_LARGE_SIZE + TRUNK_FRAME_OVERHEAD,
};

static const unsigned round_trips[TRUNKS] = {
	30, 20, 45, 80}; // the first: of the one that is watched

struct client {
	struct hidden_circuit circuit;
	struct aes256gcm away, back;
	uint32_t number;
	unsigned before_ms, behind_ms; // from here to the last relay and back, and to the client
	bool away_from_us;
	uint64_t text_ms, over_ms;
};

static struct {
	uint64_t now_ms;
	struct observer observer;
	struct client clients[CLIENTS], *sends;
	uint64_t far_ms; // when the far relay's next chaff comes
	bool answers;
	// Frames on their way here.
	struct {
		uint64_t at_ms;
		struct client *client; // NULL: chaff
	} pending[PENDING];
	unsigned pending_count;
} play;

uint64_t __wrap_dataplane_now_ms(void);
uint64_t __wrap_dataplane_now_ms(void)
{
	return play.now_ms;
}

static void draw(void *context, void *out, size_t size)
{
	(void)context;
	randombytes_buf(out, size);
}

static void expect_at(uint64_t at_ms, struct client *client)
{
	assert_true(play.pending_count < PENDING);
	play.pending[play.pending_count].at_ms = at_ms;
	play.pending[play.pending_count++].client = client;
}

// What the far relay waits before it answers.
static unsigned its_wait(void)
{
	return randombytes_uniform(2) == 0 ? 0 : round_trips[1 + randombytes_uniform(TRUNKS - 1)];
}

static void chaff_leaves(uint32_t slot, const uint8_t *message, size_t size)
{
	assert_int_equal(size, CELL_LARGE_SIZE);
	if (slot != 0)
		return;
	observer_see(&play.observer, (double)play.now_ms, true, FRAME, true);
	if (message[1] == 1 && play.answers)
		expect_at(play.now_ms + round_trips[0] + its_wait(), NULL);
}

static void chaff_comes(bool asks)
{
	const struct trunk_event event = {.slot = 0,
		.generation = bench->dataplane.trunk.table->trunks[0].generation,
		.kind = TRUNK_EVENT_CHAFF};
	observer_see(&play.observer, (double)play.now_ms, false, FRAME, true);
	if (asks && play.answers)
		trunk_told(&bench->dataplane, &event);
}

// A cell passes here, and the answer later.
static void cell_leaves(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	struct client *client = play.sends;
	uint8_t cell[CELL_SIZE_MAX];
	(void)context, (void)destination;
	memcpy(cell, data, size);
	assert_true(cell_relay_open(&client->away, cell, size) >= 0);
	observer_see(&play.observer, (double)play.now_ms, client->away_from_us, FRAME, false);
	expect_at(play.now_ms + client->before_ms, client);
}

static void answer_comes(struct client *client)
{
	uint8_t cell[CELL_SIZE_MAX], text[CELL_LARGE_TEXT];
	observer_see(&play.observer, (double)play.now_ms, !client->away_from_us, FRAME, false);
	const int size =
		cell_relay_seal(&client->back, CELL_LARGE, ++client->number, NULL, 0, cell);
	play.sends = client;
	assert_true(hidden_circuit_receive(
			    &client->circuit, cell, (size_t)size, play.now_ms, text) >= 0);
}

static void make_client(struct client *client)
{
	static const struct hidden_output output = {.send = cell_leaves, .random = draw};
	uint8_t keys[2][CELL_KEY_SIZE];
	const bool goes_on = randombytes_uniform(2);
	const unsigned further = round_trips[1 + randombytes_uniform(TRUNKS - 1)];
	draw(NULL, keys, sizeof(keys));
	*client = (struct client){.away_from_us = randombytes_uniform(2)};
	client->before_ms = (client->away_from_us ? round_trips[0] : 0) + (goes_on ? further : 0);
	client->circuit = (struct hidden_circuit){.state = HIDDEN_READY,
		.output = &output,
		.count = 1,
		.built = 1,
		.sent_ms = play.now_ms,
		.heard_ms = play.now_ms,
		.idle_ms = random_wait(CELL_IDLE_S * 1000, draw, NULL)};
	client->text_ms = play.now_ms + random_wait(TEXT_MS, draw, NULL);
	client->over_ms = play.now_ms + random_wait(LIFE_MS, draw, NULL);
	cell_path_begin(&client->circuit.path, CELL_LARGE);
	assert_int_equal(cell_path_add(&client->circuit.path, keys[0], keys[1], 0), 0);
	assert_int_equal(aes256gcm_begin(&client->away, keys[0]), 0);
	assert_int_equal(aes256gcm_begin(&client->back, keys[1]), 0);
}

static void end_client(struct client *client)
{
	assert_int_equal(client->circuit.state, HIDDEN_READY);
	cell_path_end(&client->circuit.path);
	aes256gcm_end(&client->away);
	aes256gcm_end(&client->back);
}

static bool is_awaited(const struct client *client)
{
	for (unsigned i = 0; i < play.pending_count; i++)
		if (play.pending[i].client == client)
			return true;
	return false;
}

static void take_pending(void)
{
	for (unsigned i = 0; i < play.pending_count;) {
		if (play.pending[i].at_ms > play.now_ms) {
			i++;
			continue;
		}
		struct client *client = play.pending[i].client;
		play.pending[i] = play.pending[--play.pending_count];
		if (client != NULL)
			answer_comes(client);
		else
			chaff_comes(false);
	}
}

// Returns when it wants to go on.
static uint64_t clients_live(void)
{
	static const uint8_t text[900] = {5, 1};
	uint64_t next = UINT64_MAX;
	for (unsigned i = 0; i < CLIENTS; i++) {
		struct client *client = &play.clients[i];
		if (client->over_ms <= play.now_ms && !is_awaited(client)) {
			end_client(client);
			make_client(client);
		}
		play.sends = client;
		if (client->text_ms <= play.now_ms) {
			client->text_ms = play.now_ms + 1 + random_wait(TEXT_MS, draw, NULL);
			assert_int_equal(hidden_circuit_send(
						 &client->circuit, text, sizeof(text), play.now_ms),
				0);
		}
		const uint64_t its = hidden_circuit_tick(&client->circuit, play.now_ms);
		next = its < next ? its : next;
		next = client->text_ms < next ? client->text_ms : next;
	}
	return next;
}

static uint64_t earliest(uint64_t next)
{
	const uint64_t ours = bench->dataplane.trunk.chaff.due_ms;
	next = ours < next ? ours : next;
	next = play.far_ms < next ? play.far_ms : next;
	for (unsigned i = 0; i < play.pending_count; i++)
		next = play.pending[i].at_ms < next ? play.pending[i].at_ms : next;
	return next > play.now_ms ? next : play.now_ms;
}

static void open_trunks(void)
{
	const struct api_circuit_settings settings = {.circuits = 8};
	serve_trunks();
	for (uint8_t i = 0; i < TRUNKS; i++) {
		const struct api_trunk_name trunk = trunk_to((uint8_t)(9 + i));
		struct trunk_care *care = &bench->dataplane.trunk.care[trunk.slot];
		assert_int_equal(trunk.slot, i);
		care->generation = trunk.generation;
		care->round_trip_us = 1000 * round_trips[i];
	}
	assert_int_equal(ask(API_CIRCUIT_SETTINGS, &settings, sizeof(settings)).header.length, 0);
}

static double watched(bool answers)
{
	play.answers = answers;
	open_trunks();
	for (unsigned i = 0; i < CLIENTS; i++)
		make_client(&play.clients[i]);
	chaff_goes = chaff_leaves;
	play.far_ms = play.now_ms + random_wait(TRUNK_CHAFF_MS, draw, NULL);
	while (play.observer.count < PACKETS) {
		take_pending();
		if (play.far_ms <= play.now_ms) {
			play.far_ms = play.now_ms + 1 + random_wait(TRUNK_CHAFF_MS, draw, NULL);
			chaff_comes(true);
		}
		trunk_chaff_tick(&bench->dataplane);
		bench_work(64);
		play.now_ms = earliest(clients_live());
	}
	chaff_goes = NULL;
	play.pending_count = 0;
	for (unsigned i = 0; i < CLIENTS; i++)
		end_client(&play.clients[i]);
	const double area = observer_judge(&play.observer);
	printf("chaff %s answers: area %.3f\n", answers ? "with" : "without", area);
	return area;
}

static void chaff_looks_like_cells(void **state)
{
	double sum = 0;
	(void)state;
	// One observer's figure is off by 0.006 either way.
	for (unsigned i = 0; i < OBSERVERS; i++)
		sum += watched(true);
	assert_true(sum / OBSERVERS <= 0.52);
}

static void without_answers_it_shows(void **state)
{
	(void)state;
	assert_true(watched(false) >= 0.7);
}

static int begin(void **state)
{
	play.now_ms = 1000000;
	return up(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(chaff_looks_like_cells, begin, down),
		cmocka_unit_test_setup_teardown(without_answers_it_shows, begin, down),
	};
	return cmocka_run_group_tests(tests, set_up, NULL);
}
