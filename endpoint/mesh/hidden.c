// SPDX-License-Identifier: BSD-3-Clause
// Keeps the circuits and chooses the one in use. See hidden.h.
#include "endpoint/mesh/hidden_private.h"

#include "endpoint/core/transport.h"
#include "endpoint/mesh/trouble.h"

#include <sodium.h>

#include <stdlib.h>
#include <string.h>

enum {
	CONFIRM_MS = 2000, // for the relay at the end to tell which relays it knows
	DOUBLED_MAX = 6,
	VOICE_AGAIN_MS = 3000,
	FIRST_SLOT_MS = 50,    // of covered circuits, until the first one is in use
	SPARE_SLOT_MS = 10000, // of one that waits until the other fails
	SLOW_MS = 200,         // no voice over circuits that are slower, if another one is faster
};

enum { BY_OWN = 1, BY_BOTH = 3 }; // hidden_relay.told

static void send_out(
	void *context, const struct endpoint_transport *destination, const void *data, size_t size)
{
	const struct hidden *hidden = context;
	hidden->calls.send(hidden->calls.context, destination, data, size);
}

static void draw(void *context, void *out, size_t size)
{
	const struct hidden *hidden = context;
	hidden->calls.random(hidden->calls.context, out, size);
}

void hidden_aim(struct hidden *hidden)
{
	hidden->target = (struct hidden_relay){.name = "the contact's relay"};
	memcpy(hidden->target.key, hidden->config.relay_key, sizeof(hidden->target.key));
}

struct hidden *hidden_create(
	const struct hidden_config *config, const struct hidden_calls *calls, uint64_t now_ms)
{
	struct hidden *hidden = calloc(1, sizeof(*hidden));
	if (!hidden)
		return NULL;
	hidden->config = *config;
	hidden->calls = *calls;
	hidden->output =
		(struct hidden_output){.context = hidden, .send = send_out, .random = draw};
	if (config->token) {
		hidden->lease = (struct entry_lease){
			.take_token = config->token, .token_context = config->token_context};
		draw(hidden, hidden->lease.seed, sizeof(hidden->lease.seed));
		hidden->output.lease = &hidden->lease;
	}
	hidden->active = -1;
	hidden->why = REASON_OWN_RELAY_TIMEOUT;
	hidden->limit_at = config->limit_ms ? now_ms + config->limit_ms : ENDPOINT_NEVER;
	hidden_aim(hidden);
	hidden_read_records(hidden, now_ms);
	return hidden;
}

void hidden_free(struct hidden *hidden)
{
	if (!hidden)
		return;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
		hidden_circuit_end(&hidden->lines[i].circuit);
	hidden_circuit_end(&hidden->voice.circuit);
	sodium_memzero(hidden, sizeof(*hidden));
	free(hidden);
}

// ---- circuits ----

// Writes the marks of the middle relays that another circuit should avoid. If this one is stuck at
// one of them, that is the only one: a small mesh needs the others.
static void mark_middle(const struct line *line, bool stuck, uint32_t marks[static CELL_HOPS_MAX])
{
	const unsigned at = line->circuit.built;
	memset(marks, 0, CELL_HOPS_MAX * sizeof(*marks));
	for (unsigned i = 1; i + 1 < line->count; i++)
		if (!stuck || i == at || at + 1 >= line->count)
			marks[i] = hidden_relay_mark(line->path[i].key);
}

static void note_failure(struct hidden *hidden, const struct line *line)
{
	// All middle relays count, because one may drop what it should pass to the next.
	mark_middle(line, false, hidden->failures[hidden->failure_count++ % HIDDEN_FAILURES]);
	mark_middle(line, true, hidden->suspects);
}

// Counts a failure, and delays the next try. The first one is repeated at once, by other relays.
static void back_off(struct hidden *hidden, enum reason_code why, uint64_t now_ms)
{
	const unsigned doubled = ++hidden->failed < DOUBLED_MAX ? hidden->failed : DOUBLED_MAX;
	hidden->why = why;
	hidden->again_ms = now_ms + (doubled > 1 ? (uint64_t)AGAIN_FIRST_MS << doubled : 0);
}

// Does the same for an unusable answer of our own relay. Pauses are short until the user knows.
void hidden_ask_later(struct hidden *hidden, enum reason_code why, uint64_t now_ms)
{
	back_off(hidden, why, now_ms);
	if (hidden->failed < FAILURES_MAX)
		hidden->again_ms = now_ms + AGAIN_FIRST_MS;
}

bool hidden_ends_at_own(const struct hidden *hidden)
{
	return memcmp(hidden->own.itself.key, hidden->target.key, NATIVE_KEY_SIZE) == 0;
}

// Completes the last relay's description from its record, if that is known.
static void know_target(struct hidden *hidden)
{
	if (hidden_ends_at_own(hidden))
		hidden->target = hidden->own.itself;
	for (unsigned i = 0; i < hidden->records.count; i++)
		if (memcmp(hidden->records.known[i].key, hidden->target.key,
			    sizeof(hidden->target.key)) == 0)
			hidden->target = hidden->records.known[i];
}

static unsigned slot_of(const struct hidden *hidden, const struct line *line)
{
	if (!hidden->config.cover)
		return 0;
	if (line == &hidden->voice)
		return HIDDEN_SLOT_MS;
	if (!hidden->told_ready || !hidden->end.done)
		return FIRST_SLOT_MS;
	return hidden->active >= 0 && line != &hidden->lines[hidden->active] ? SPARE_SLOT_MS
									     : HIDDEN_LARGE_SLOT_MS;
}

static void begin(struct hidden *hidden, struct line *line, enum cell_class class, uint64_t now_ms)
{
	uint8_t keys[CELL_HOPS_MAX][NATIVE_KEY_SIZE];
	for (unsigned i = 0; i < line->count; i++)
		memcpy(keys[i], line->path[i].key, sizeof(keys[i]));
	hidden_circuit_begin(&line->circuit, &hidden->output, class,
		&hidden->config.own[hidden->own_at], keys, line->count, slot_of(hidden, line),
		now_ms);
}

// Draws relays that both ends have named. Falls back to those of our own relay, then to any.
static void draw_path(struct hidden_wish wish, struct line *line)
{
	line->count = hidden_path_draw(&wish, line->path, &line->near);
	while (line->count == 0 && wish.told != 0) {
		wish.told = wish.told == BY_BOTH ? BY_OWN : 0;
		line->count = hidden_path_draw(&wish, line->path, &line->near);
	}
}

static void build(struct hidden *hidden, struct line *line, uint64_t now_ms)
{
	hidden_drop_former_own(hidden);
	const unsigned failures =
		hidden->failure_count < HIDDEN_FAILURES ? hidden->failure_count : HIDDEN_FAILURES;
	struct hidden_wish wish = {.known = hidden->records.known,
		.count = hidden->records.count,
		.first = &hidden->own.itself,
		.last = &hidden->target,
		.told = hidden->end.bit != 0 && hidden->end.done ? BY_BOTH : 0,
		.failures = (const uint32_t(*)[CELL_HOPS_MAX])hidden->failures,
		.failure_count = failures,
		.context = hidden,
		.random = draw};
	const struct line *other = &hidden->lines[line == hidden->lines];
	if (other->circuit.state != HIDDEN_IDLE)
		mark_middle(other, hidden_circuit_stalls(&other->circuit, now_ms), wish.avoided);
	if (hidden->failure_count > 0)
		memcpy(wish.avoided + CELL_HOPS_MAX, hidden->suspects, sizeof(hidden->suspects));
	know_target(hidden);
	draw_path(wish, line);
	// All of them rest, perhaps only because our own relay was away for a while.
	if (line->count == 0 && wish.failure_count > 0) {
		hidden->failure_count = wish.failure_count = 0;
		draw_path(wish, line);
	}
	if (line->count == 0) {
		hidden_ask_later(hidden, REASON_CIRCUIT_TOO_FEW_RELAYS, now_ms);
		return;
	}
	begin(hidden, line, CELL_LARGE, now_ms);
}

static void tell(struct hidden *hidden, enum hidden_event event)
{
	hidden->calls.event(hidden->calls.context, event);
}

// Returns true if both ends have named all middle relays of a circuit.
static bool confirmed(const struct hidden *hidden, const struct line *line)
{
	for (unsigned i = 1; i + 1 < line->count; i++)
		for (unsigned k = 0; k < hidden->records.count; k++)
			if (memcmp(hidden->records.known[k].key, line->path[i].key,
				    sizeof(line->path[i].key)) == 0 &&
				hidden->records.known[k].told != BY_BOTH)
				return false;
	return true;
}

static void use(struct hidden *hidden, unsigned number, uint64_t now_ms)
{
	const bool first = !hidden->told_ready;
	hidden->active = (int)number;
	hidden->failed = hidden->read = hidden->drawn_for = 0;
	hidden->told_ready = true;
	hidden->limit_at = ENDPOINT_NEVER;
	hidden->end_wants_token = false;
	hidden_failover_wait(hidden, now_ms);
	hidden_flush(hidden, now_ms);
	if (!hidden->config.cover || hidden->told_covered)
		tell(hidden, first ? HIDDEN_EVENT_READY : HIDDEN_EVENT_MOVED);
}

// Whether a ready circuit is better: confirmed first, then the faster one.
static bool better(const struct hidden *hidden, const struct line *a, const struct line *b)
{
	const bool sure = confirmed(hidden, a);
	return sure != confirmed(hidden, b) ? sure
					    : a->circuit.round_trip_ms < b->circuit.round_trip_ms;
}

int hidden_best_line(const struct hidden *hidden)
{
	int best = -1;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++) {
		const struct line *line = &hidden->lines[i];
		if (line->circuit.state == HIDDEN_READY && line->circuit.round_trip_ms != 0 &&
			(best < 0 || better(hidden, line, &hidden->lines[best])))
			best = (int)i;
	}
	return best;
}

// Returns true if a confirmed circuit is being built. In a large mesh the two draws rarely overlap.
static bool awaits_confirmed(const struct hidden *hidden)
{
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++) {
		const struct line *line = &hidden->lines[i];
		if (line->circuit.state != HIDDEN_IDLE && line->circuit.round_trip_ms == 0 &&
			confirmed(hidden, line))
			return true;
	}
	return false;
}

// Before anything has been said, circuits are compared. After that only a failure moves the client.
static void choose(struct hidden *hidden, uint64_t now_ms)
{
	const int best = hidden_best_line(hidden);
	if (best < 0 || hidden->active >= 0)
		return;
	if (hidden->end.bit == 0) {
		hidden_teller_begin(&hidden->end, 1, now_ms);
		hidden->end.draws_apart = true;
		hidden->confirm_until = now_ms + CONFIRM_MS;
	}
	const struct line *line = &hidden->lines[best];
	const bool good = hidden->end.done &&
			  (confirmed(hidden, line) || !awaits_confirmed(hidden)) &&
			  line->circuit.round_trip_ms <= SLOW_MS;
	if (good || (hidden->told_ready && hidden->end.done) || now_ms >= hidden->confirm_until ||
		now_ms >= hidden->limit_at)
		use(hidden, (unsigned)best, now_ms);
}

static void look_after(struct hidden *hidden, unsigned number, uint64_t now_ms)
{
	struct line *line = &hidden->lines[number];
	if (line->circuit.state == HIDDEN_FAILED) {
		if (hidden->active == (int)number) {
			hidden->active = -1;
			hidden->failed = 0; // failures of the spare must not delay a new circuit
			hidden_failover_wait(hidden, now_ms);
		}
		note_failure(hidden, line);
		back_off(hidden, trouble_of_circuit(&line->circuit), now_ms);
		hidden_circuit_end(&line->circuit);
	}
	// The second circuit waits for the last relay's records, unless the first one stalls.
	const bool wanted = number == 0 || hidden->end.done || hidden->told_ready ||
			    hidden_circuit_stalls(&hidden->lines[0].circuit, now_ms);
	if (line->circuit.state == HIDDEN_IDLE && wanted && now_ms >= hidden->again_ms)
		build(hidden, line, now_ms);
}

static bool misses_answers(const struct line *line)
{
	return line->circuit.state == HIDDEN_READY && line->circuit.unanswered > 1;
}

bool hidden_misses_answers(const struct hidden *hidden)
{
	return misses_answers(&hidden->voice) || misses_answers(&hidden->lines[hidden->active]);
}

// All circuits share our link and two relays. So if one in use misses answers, the idle ones are
// probed as well, and a dead spare does not take over.
static void doubt_idle_circuits(struct hidden *hidden, uint64_t now_ms)
{
	if (hidden->active < 0 || !hidden_misses_answers(hidden))
		return;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
		hidden_circuit_doubt(&hidden->lines[i].circuit, now_ms);
}

// Over the relays of the circuit in use, so that no other one learns of the call. It is there
// before there is a handle: while a handle moves, frames are lost.
static void look_after_voice(struct hidden *hidden, uint64_t now_ms)
{
	struct line *voice = &hidden->voice;
	if (voice->circuit.state == HIDDEN_FAILED)
		hidden_circuit_end(&voice->circuit);
	if (voice->circuit.state != HIDDEN_IDLE || !hidden->config.voice || hidden->active < 0 ||
		now_ms < hidden->voice_ms)
		return;
	const struct line *line = &hidden->lines[hidden->active];
	memcpy(voice->path, line->path, sizeof(voice->path));
	voice->count = line->count;
	hidden->voice_ms = now_ms + VOICE_AGAIN_MS;
	begin(hidden, voice, CELL_SMALL, now_ms);
}

static void look_after_cover(struct hidden *hidden, uint64_t now_ms)
{
	if (!hidden->config.cover)
		return;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
		hidden_circuit_pace(
			&hidden->lines[i].circuit, slot_of(hidden, &hidden->lines[i]), now_ms);
	if (!hidden->told_covered && hidden->active >= 0 &&
		hidden->voice.circuit.state == HIDDEN_READY &&
		hidden->voice.circuit.round_trip_ms != 0) {
		hidden->told_covered = true;
		tell(hidden, HIDDEN_EVENT_READY);
	}
}

// ---- time ----

// Returns true once, when the time for the first circuit is over. The stalled circuit that has come
// furthest then gives the reason.
static bool passes_limit(struct hidden *hidden, uint64_t now_ms)
{
	unsigned furthest = 0;
	if (now_ms < hidden->limit_at)
		return false;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++) {
		const struct hidden_circuit *circuit = &hidden->lines[i].circuit;
		if (circuit->built >= furthest &&
			(hidden_circuit_stalls(circuit, now_ms) ||
				(hidden->failed == 0 && circuit->built > 0))) {
			furthest = circuit->built;
			hidden->why = trouble_of_circuit(circuit);
		}
	}
	hidden->limit_at = ENDPOINT_NEVER;
	return true;
}

void hidden_moved(struct hidden *hidden, const struct endpoint_transport *relay, uint64_t now_ms)
{
	if (!transport_same(relay, &hidden->config.own[hidden->own_at]))
		return;
	hidden->active = -1;
	hidden->again_ms = hidden->voice_ms = now_ms;
	hidden_failover_wait(hidden, now_ms);
	hidden_circuit_end(&hidden->voice.circuit);
	// The paths stay, so an attacker who blocks UDP forces no new draw.
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
		if (hidden->lines[i].circuit.state != HIDDEN_IDLE) {
			hidden_circuit_end(&hidden->lines[i].circuit);
			begin(hidden, &hidden->lines[i], CELL_LARGE, now_ms);
		}
}

uint64_t hidden_tick(struct hidden *hidden, uint64_t now_ms)
{
	uint64_t next = now_ms + 1000;
	hidden_failover_tick(hidden, now_ms);
	const unsigned failed = hidden->failed;
	hidden_look_at_records(hidden, now_ms);
	hidden_ask_own(hidden, now_ms);
	if (hidden->own.done && hidden->own.next > 0)
		for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
			look_after(hidden, i, now_ms);
	choose(hidden, now_ms);
	doubt_idle_circuits(hidden, now_ms);
	look_after_voice(hidden, now_ms);
	hidden_ask_end(hidden, now_ms);
	look_after_cover(hidden, now_ms);
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++) {
		uint64_t its = hidden_circuit_tick(&hidden->lines[i].circuit, now_ms);
		if (hidden->lines[i].circuit.state != HIDDEN_IDLE && its < next)
			next = its;
	}
	const uint64_t voice = hidden_circuit_tick(&hidden->voice.circuit, now_ms);
	if (hidden->voice.circuit.state != HIDDEN_IDLE && voice < next)
		next = voice;
	if (!hidden->own.done && hidden->own.due < next)
		next = hidden->own.due;
	if (hidden->end.bit != 0 && !hidden->end.done && hidden->end.due < next)
		next = hidden->end.due;
	if (hidden->again_ms > now_ms && hidden->again_ms < next)
		next = hidden->again_ms;
	if (hidden->limit_at < next)
		next = hidden->limit_at;
	const unsigned most =
		hidden->config.hasty && !hidden->told_ready ? FAILURES_HASTY : FAILURES_MAX;
	if (passes_limit(hidden, now_ms) || (failed < most && hidden->failed >= most))
		tell(hidden, HIDDEN_EVENT_FAILED);
	return next > now_ms ? next : now_ms + 10;
}

// ---- telling ----

unsigned hidden_path(const struct hidden *hidden, char names[static CELL_HOPS_MAX][64],
	unsigned *round_trip_ms, bool *near)
{
	if (hidden->active < 0)
		return 0;
	const struct line *line = &hidden->lines[hidden->active];
	for (unsigned i = 0; i < line->count; i++)
		memcpy(names[i], line->path[i].name, sizeof(names[i]));
	// No sample may have had the last relay, but it sends its own record.
	if (memcmp(hidden->end.itself.key, hidden->target.key, NATIVE_KEY_SIZE) == 0)
		memcpy(names[line->count - 1], hidden->end.itself.name, sizeof(names[0]));
	*round_trip_ms = line->circuit.round_trip_ms;
	*near = line->near;
	return line->count;
}

enum reason_code hidden_why(const struct hidden *hidden)
{
	return hidden->why;
}
