// SPDX-License-Identifier: BSD-3-Clause
// An observer of the wire between two relays cannot tell by sizes, gaps and order whether a
// covered client speaks, writes, or does neither (observer.h). Without cover the same observer can.
//
// The client's side of the circuit and the stages of all three relays are the real ones. The clock
// is virtual, and goes in milliseconds.
#include "dataplane/table/tsc.h"
#include "tests/unit/fixtures/circuit_world.h"
#include "tests/unit/fixtures/observer.h"

#include "endpoint/mesh/hidden.h"

enum {
	PACKETS = 25000,   // of one kind of circuit; all four together are 100,000
	BACK_MS = 40,      // from the watched wire to the last relay, and back
	REPLY_MS = 3000,   // at most
	KEYS_MS = 3000000, // trunks' keys live hardly longer: then all is made anew
};

// What the client does while it does something.
struct habit {
	const char *name;
	enum cell_class class;
	unsigned slot_ms; // 0: without cover
	unsigned each_ms; // it sends something so often: always, or on average
	bool regular;
	size_t size;
	unsigned phase_ms; // it changes between this and nothing so often, on average
};

static struct {
	struct hidden_circuit circuit;
	struct net_endpoint client, callee;
	struct pair pair;
	struct observer observer;
	uint64_t now_ms, began_ms, began;
	bool busy;
	// What the client has sent and has not left yet.
	struct {
		size_t size;
		uint8_t data[CELL_SIZE_MAX];
	} out[4];
	unsigned out_count;
	uint64_t state;
} play;

// The same in each run, so that the verdict is, too.
static void draw(void *context, void *out, size_t size)
{
	(void)context;
	for (uint8_t *at = out; size-- > 0; at++) {
		play.state = play.state * 6364136223846793005u + 1442695040888963407u;
		*at = (uint8_t)(play.state >> 56);
	}
}

static unsigned below(unsigned most)
{
	uint32_t number;
	draw(NULL, &number, sizeof(number));
	return number % most;
}

static void watch(const struct arrived *datagram)
{
	const int from = relay_there(&datagram->from), to = relay_there(&datagram->to);
	if ((from == A && to == B) || (from == B && to == A))
		observer_see(&play.observer, (double)play.now_ms + (from == B ? BACK_MS : 0),
			from == A, datagram->size, play.busy);
}

static void send_cell(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	(void)context, (void)destination;
	assert_true(play.out_count < RTE_DIM(play.out));
	play.out[play.out_count].size = size;
	memcpy(play.out[play.out_count++].data, data, size);
}

// Everything that is on its way gets there.
static void get_there(void)
{
	uint8_t text[CELL_LARGE_TEXT];
	for (unsigned i = 0; i < play.out_count; i++)
		send_to_relay(A, &play.client, play.out[i].data, play.out[i].size);
	play.out_count = 0;
	network();
	for (unsigned i = 0; i < arrived_count; i++)
		if (net_endpoint_equal(&arrived[i].to, &play.client))
			assert_true(hidden_circuit_receive(&play.circuit, arrived[i].payload,
					    arrived[i].size, play.now_ms, text) >= 0);
	forget();
}

static void say(bool callee, size_t size)
{
	static const uint8_t words[CELL_LARGE_TEXT];
	uint8_t message[CELL_LARGE_TEXT];
	size = data_make(message, &play.pair.handle[callee], words, size);
	if (callee)
		send_to_relay(C, &play.callee, message, size);
	else
		assert_int_equal(hidden_circuit_send(&play.circuit, message, size, play.now_ms), 0);
	get_there();
}

static void begin(const struct habit *habit)
{
	static const struct hidden_output output = {.send = send_cell, .random = draw};
	play.began_ms = play.now_ms;
	play.client = party(CALLER, 0);
	play.callee = party(CALLEE, 0);
	circuits_open(0);
	play.began = world.now;
	circuit.paced = habit->slot_ms != 0;
	circuit_build(habit->class, RELAYS, &play.client);
	play.pair = pair_at_end(&play.callee);
	play.circuit = (struct hidden_circuit){.state = HIDDEN_READY,
		.output = &output,
		.count = RELAYS,
		.built = RELAYS,
		.path = circuit.path,
		.slot_ms = (uint16_t)habit->slot_ms,
		.slot_at = play.now_ms,
		.heard_ms = play.now_ms,
		.sent_ms = play.now_ms,
		.idle_ms = CELL_IDLE_S * 1000,
		.round_trip_ms = BACK_MS};
	memset(&circuit.path, 0, sizeof(circuit.path));
	watch_wire = watch;
}

static uint64_t next_of(const struct habit *habit)
{
	return play.now_ms + (habit->regular ? habit->each_ms : 1 + below(2 * habit->each_ms));
}

static void end(void)
{
	assert_int_equal(play.circuit.state, HIDDEN_READY);
	watch_wire = NULL;
	cell_path_end(&play.circuit.path);
	circuits_close_all();
}

static void live(const struct habit *habit)
{
	uint64_t speak = 0, reply = UINT64_MAX, change = 0, tick = 0;
	while (play.observer.count < PACKETS && play.now_ms < play.began_ms + KEYS_MS) {
		uint64_t next = tick < change ? tick : change;
		next = play.busy && speak < next ? speak : next;
		next = reply < next ? reply : next;
		play.now_ms = next > play.now_ms ? next : play.now_ms;
		world.now = play.began + (play.now_ms - play.began_ms) * (tsc_hz() / 1000);
		if (play.now_ms >= change) {
			play.busy = below(2);
			change = play.now_ms + 1 + below(2 * habit->phase_ms);
			speak = next_of(habit);
		}
		if (play.busy && play.now_ms >= speak) {
			say(false, habit->size);
			speak = next_of(habit);
			if (reply == UINT64_MAX)
				reply = play.now_ms +
					(habit->regular ? habit->each_ms / 2 : below(REPLY_MS));
		}
		if (play.now_ms >= reply) {
			say(true, habit->size);
			reply = UINT64_MAX;
		}
		tick = hidden_circuit_tick(&play.circuit, play.now_ms);
		get_there();
	}
}

// The area under the observer's curve.
static double watched(const struct habit *habit)
{
	play.state = 1;
	play.now_ms = 1000000;
	while (play.observer.count < PACKETS) {
		begin(habit);
		live(habit);
		end();
	}
	qsort(play.observer.packets, play.observer.count, sizeof(*play.observer.packets),
		observer_earlier);
	const double area = observer_judge(&play.observer);
	printf("%s, %s cover: area %.3f\n", habit->name, habit->slot_ms ? "with" : "without", area);
	return area;
}

static const struct habit voice = {.name = "voice",
	.class = CELL_SMALL,
	.slot_ms = HIDDEN_SLOT_MS,
	.each_ms = 20,
	.regular = true,
	.size = 160,
	.phase_ms = 10000};
static const struct habit text = {.name = "text",
	.class = CELL_LARGE,
	.slot_ms = HIDDEN_LARGE_SLOT_MS,
	.each_ms = 2000,
	.size = 900,
	.phase_ms = 60000};

static void covered_circuits_look_alike(void **state)
{
	(void)state;
	assert_true(watched(&voice) <= 0.52);
	assert_true(watched(&text) <= 0.52);
}

static void without_cover_it_shows(void **state)
{
	(void)state;
	struct habit open = voice;
	open.slot_ms = 0;
	assert_true(watched(&open) >= 0.9);
	open = text;
	open.slot_ms = 0;
	assert_true(watched(&open) >= 0.8);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(covered_circuits_look_alike),
		cmocka_unit_test(without_cover_it_shows),
	};
	return cmocka_run_group_tests(tests, world_setup, NULL);
}
