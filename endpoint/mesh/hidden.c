// SPDX-License-Identifier: BSD-3-Clause
// See hidden.h.
#include "endpoint/mesh/hidden.h"

#include "endpoint/core/transport.h"
#include "endpoint/mesh/trouble.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	FAILURES_MAX = 6,     // circuits in a row, before the user is told
	FAILURES_HASTY = 3,   // the same with config.hasty
	CONFIRM_MS = 2000,    // for the relay at the end to tell which relays it knows
	AGAIN_FIRST_MS = 500, // after a failure
	DOUBLED_MAX = 6,
	VOICE_AGAIN_MS = 3000,
	DRAWS_MAX = 5,
	MOVING_MS = 1000,      // at most
	RECORDS_ROOM = 1000,   // of a question through a circuit
	FIRST_SLOT_MS = 50,    // of covered circuits, until the first one is in use
	SPARE_SLOT_MS = 10000, // of one that waits until the other fails
	SLOW_MS = 200,         // no voice over circuits that are slower, if another one is faster
};

enum { BY_OWN = 1, BY_BOTH = 3 }; // hidden_relay.told

struct line {
	struct hidden_circuit circuit;
	struct hidden_relay path[CELL_HOPS_MAX];
	unsigned count;
	bool near;
};

// Where the handle of a call is. The relay takes what is sent by handle from one place only, and a
// path check moves it. Meanwhile each datagram goes both ways, so that none is lost; the peer drops
// what comes twice.
enum voice_phase {
	VOICE_LARGE,  // the circuit in use
	VOICE_MOVING, // from there to `voice`
	VOICE_SMALL,  // `voice`
};

struct hidden {
	struct hidden_config config;
	struct hidden_calls calls;
	struct hidden_output output; // of circuits
	struct entry_lease lease;
	bool end_wants_token; // the last relay has not accepted the circuit's admission
	struct hidden_records records;
	struct hidden_teller own, end; // our own relay, and the one to reach
	size_t own_at;                 // of config.own: the one that is asked
	struct hidden_relay target;
	struct line lines[HIDDEN_CIRCUITS];
	int active;        // of lines; -1: none
	struct line voice; // of small cells, over the same relays
	enum voice_phase phase;
	uint64_t moving_ms;             // since then
	uint64_t voice_ms;              // not before that time
	struct hidden_circuit *answers; // where what is being delivered has come from; else NULL
	bool told_ready, told_covered;
	unsigned draws;     // of networks, since the beginning or the last failure
	unsigned drawn_for; // `failed`, then
	uint64_t confirm_until;
	uint64_t again_ms;
	uint64_t limit_at; // for the first circuit; ENDPOINT_NEVER: none, or it has passed
	unsigned failed;   // in a row
	unsigned read;     // of these, when relays' records were read anew
	uint32_t failures[HIDDEN_FAILURES][CELL_HOPS_MAX];
	unsigned failure_count;
	uint32_t suspects[CELL_HOPS_MAX]; // of the last failure
	const char *why;
	struct {
		uint16_t size;
		uint8_t data[CELL_LARGE_TEXT];
	} held[HIDDEN_HELD];
	unsigned held_count;
};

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

static void read_records(struct hidden *hidden, uint64_t now_ms)
{
	hidden_records_begin(&hidden->records, draw, hidden);
	hidden_records_spread(&hidden->records);
	hidden_teller_begin(&hidden->own, 0, now_ms);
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
	hidden->why = TROUBLE_OWN_SILENT;
	hidden->limit_at = config->limit_ms ? now_ms + config->limit_ms : ENDPOINT_NEVER;
	memcpy(hidden->target.key, config->relay_key, sizeof(hidden->target.key));
	memcpy(hidden->target.name, "the contact's relay", sizeof("the contact's relay"));
	read_records(hidden, now_ms);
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
static void back_off(struct hidden *hidden, const char *why, uint64_t now_ms)
{
	const unsigned doubled = ++hidden->failed < DOUBLED_MAX ? hidden->failed : DOUBLED_MAX;
	hidden->why = why;
	hidden->again_ms = now_ms + (doubled > 1 ? (uint64_t)AGAIN_FIRST_MS << doubled : 0);
}

// Does the same for an unusable answer of our own relay. Pauses are short until the user knows.
static void ask_later(struct hidden *hidden, const char *why, uint64_t now_ms)
{
	back_off(hidden, why, now_ms);
	if (hidden->failed < FAILURES_MAX)
		hidden->again_ms = now_ms + AGAIN_FIRST_MS;
}

static bool ends_at_own(const struct hidden *hidden)
{
	return memcmp(hidden->own.itself.key, hidden->target.key, NATIVE_KEY_SIZE) == 0;
}

// Completes the last relay's description from its record, if that is known.
static void know_target(struct hidden *hidden)
{
	if (ends_at_own(hidden))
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
		ask_later(hidden, TROUBLE_TOO_FEW, now_ms);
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

static void flush(struct hidden *hidden, uint64_t now_ms)
{
	struct hidden_circuit *circuit = &hidden->lines[hidden->active].circuit;
	for (unsigned i = 0; i < hidden->held_count; i++)
		hidden_circuit_send(circuit, hidden->held[i].data, hidden->held[i].size, now_ms);
	sodium_memzero(hidden->held, sizeof(hidden->held));
	hidden->held_count = 0;
}

static void use(struct hidden *hidden, unsigned number, uint64_t now_ms)
{
	const bool first = !hidden->told_ready;
	hidden->active = (int)number;
	hidden->failed = hidden->read = hidden->drawn_for = 0;
	hidden->told_ready = true;
	hidden->limit_at = ENDPOINT_NEVER;
	hidden->end_wants_token = false;
	flush(hidden, now_ms);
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

static int best_line(const struct hidden *hidden)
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
	const int best = best_line(hidden);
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
		note_failure(hidden, line);
		back_off(hidden, trouble_of_circuit(&line->circuit), now_ms);
		hidden_circuit_end(&line->circuit);
		if (hidden->active == (int)number)
			hidden->active = -1;
	}
	// The second circuit waits for the last relay's records, unless the first one stalls.
	const bool wanted = number == 0 || hidden->end.done || hidden->told_ready ||
			    hidden_circuit_stalls(&hidden->lines[0].circuit, now_ms);
	if (line->circuit.state == HIDDEN_IDLE && wanted && now_ms >= hidden->again_ms)
		build(hidden, line, now_ms);
}

// Over the relays of the circuit in use, so that no other one learns of the call. It is there
// before there is a handle: while a handle moves, frames are lost.
static void look_after_voice(struct hidden *hidden, uint64_t now_ms)
{
	struct line *voice = &hidden->voice;
	// The circuit in use has the same relays, and may be silent because nobody speaks there.
	if (voice->circuit.state == HIDDEN_READY && voice->circuit.unanswered > 1 &&
		hidden->active >= 0)
		hidden_circuit_doubt(&hidden->lines[hidden->active].circuit, now_ms);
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

// ---- records ----

// Returns true if a circuit can do without any one of the middle relays. In a small mesh a draw
// may bring only the first and the last relay.
static bool knows_enough(const struct hidden *hidden)
{
	unsigned between = 0;
	for (unsigned i = 0; i < hidden->records.count; i++) {
		const uint8_t *key = hidden->records.known[i].key;
		between += memcmp(key, hidden->own.itself.key, NATIVE_KEY_SIZE) != 0 &&
			   memcmp(key, hidden->target.key, NATIVE_KEY_SIZE) != 0;
	}
	return between > (ends_at_own(hidden) ? 2 : 1);
}

// Nearly all that were drawn may be hostile or gone. So others are drawn after each failure.
static bool draws_were_bad(const struct hidden *hidden)
{
	return hidden->active < 0 && hidden->failed > hidden->drawn_for &&
	       (!hidden->told_ready || !knows_enough(hidden));
}

static void draw_again(struct hidden *hidden, uint64_t now_ms)
{
	hidden->draws = draws_were_bad(hidden) ? 1 : hidden->draws + 1;
	hidden->drawn_for = hidden->failed;
	hidden_records_draw_again(&hidden->records, draw, hidden);
	hidden_teller_begin(&hidden->own, 0, now_ms);
}

// A client may outlive the relays that it knows. Then it begins with the question for others, as it
// did at first.
static void look_at_records(struct hidden *hidden, uint64_t now_ms)
{
	if (!hidden->told_ready || hidden->active >= 0 || !hidden->own.done ||
		hidden->failed < hidden->read + FAILURES_MAX)
		return;
	hidden->read = hidden->failed;
	hidden->failure_count = hidden->draws = 0;
	hidden->end = (struct hidden_teller){0};
	read_records(hidden, now_ms);
}

static void ask_own(struct hidden *hidden, uint64_t now_ms)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	size_t size = hidden_teller_ask(
		&hidden->own, &hidden->records, draw, hidden, now_ms, message, sizeof(message));
	if (size > 0) {
		if (hidden->own.next == 0 && !hidden->own.has_cookie && hidden->own.tries > 1)
			hidden->own_at = (hidden->own_at + 1) % hidden->config.own_count;
		send_out(hidden, &hidden->config.own[hidden->own_at], message, size);
	}
	// Without a good answer it is asked again.
	const bool other = hidden->config.own_pinned && hidden->own.next > 0 &&
			   memcmp(hidden->own.itself.key, hidden->config.own_key,
				   sizeof(hidden->config.own_key)) != 0;
	if ((hidden->own.done && hidden->own.next == 0) || other) {
		const bool silent = !other && !hidden->own.serves_none;
		if (hidden->config.hasty && !hidden->told_ready)
			hidden->failed += FAILURES_HASTY - 1;
		ask_later(hidden,
			silent  ? TROUBLE_OWN_SILENT
			: other ? TROUBLE_OWN_KEY
				: TROUBLE_OWN_UNSERVED,
			now_ms);
		if (silent) // the question's own tries were the pause
			hidden->again_ms = now_ms + AGAIN_FIRST_MS;
		hidden_teller_begin(&hidden->own, 0, hidden->again_ms);
	} else if (hidden->own.done && now_ms >= hidden->again_ms &&
		   (draws_were_bad(hidden) ||
			   (hidden->draws < DRAWS_MAX && !knows_enough(hidden)))) {
		draw_again(hidden, now_ms);
	}
}

static void ask_end(struct hidden *hidden, uint64_t now_ms)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	const int best = best_line(hidden);
	size_t size = best < 0 ? 0
			       : hidden_teller_ask(&hidden->end, &hidden->records, draw, hidden,
					 now_ms, message, RECORDS_ROOM);
	if (size > 0)
		hidden_circuit_send(&hidden->lines[best].circuit, message, size, now_ms);
}

// ---- in and out ----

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
	const unsigned failed = hidden->failed;
	look_at_records(hidden, now_ms);
	ask_own(hidden, now_ms);
	if (hidden->own.done && hidden->own.next > 0)
		for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
			look_after(hidden, i, now_ms);
	choose(hidden, now_ms);
	look_after_voice(hidden, now_ms);
	ask_end(hidden, now_ms);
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

static bool voice_fits(const struct hidden *hidden, size_t size)
{
	const struct hidden_circuit *small = &hidden->voice.circuit;
	return small->state == HIDDEN_READY && small->round_trip_ms != 0 &&
	       size <= cell_room(CELL_SMALL, CELL_HOPS_MAX);
}

static void send_by_handle(struct hidden *hidden, const uint8_t *data, size_t size, uint64_t now_ms)
{
	if (!voice_fits(hidden, size)) {
		hidden->phase = VOICE_LARGE;
	} else if (hidden->phase == VOICE_LARGE) {
		hidden->phase = VOICE_MOVING;
		hidden->moving_ms = now_ms;
	} else if (now_ms - hidden->moving_ms >= MOVING_MS) {
		hidden->phase = VOICE_SMALL;
	}
	// Under cover a few frames are lost instead: the large one has no slots for them.
	if (hidden->phase == VOICE_LARGE ||
		(hidden->phase == VOICE_MOVING && !hidden->config.cover))
		hidden_circuit_send(&hidden->lines[hidden->active].circuit, data, size, now_ms);
	if (hidden->phase != VOICE_LARGE)
		hidden_circuit_send(&hidden->voice.circuit, data, size, now_ms);
}

// By which circuit a control message goes: about a handle, to where that is; in answer to a path
// check, back to where that came from.
static struct hidden_circuit *way_of(struct hidden *hidden, const uint8_t *data, size_t size)
{
	struct native_keepalive keepalive;
	if (size > 2 && data[2] == NATIVE_PATH_RESPONSE && hidden->answers)
		return hidden->answers;
	if (hidden->phase != VOICE_LARGE && voice_fits(hidden, size) &&
		native_keepalive_parse(data, size, &keepalive) == 0 && keepalive.has_handle)
		return &hidden->voice.circuit;
	return &hidden->lines[hidden->active].circuit;
}

// What a circuit has brought concerns the move. True: that is all.
static bool about_move(struct hidden *hidden, const struct hidden_circuit *circuit,
	const uint8_t *data, size_t size)
{
	const unsigned type = size > 2 && data[0] == NATIVE_FIRST_CONTROL ? data[2] : 0;
	if (circuit != &hidden->voice.circuit) // a copy came late, and the handle stays where it is
		return type == NATIVE_PATH_CHALLENGE && hidden->phase != VOICE_LARGE;
	if (type == NATIVE_ALIVE && hidden->phase == VOICE_MOVING)
		hidden->phase = VOICE_SMALL;
	return false;
}

// Removes the demand for a token from a CHALLENGE of the last relay, until that relay insists. Its
// workers write CHALLENGE, and do not know that our own relay has admitted the circuit.
static void waive_token(struct hidden *hidden, uint8_t *data, size_t size)
{
	uint8_t copy[CELL_LARGE_TEXT];
	struct native_challenge challenge;
	struct native_refused refused;
	if (native_refused_parse(data, size, &refused) == 0)
		hidden->end_wants_token |= refused.reason == NATIVE_REFUSED_TOKEN_WANTED;
	if (hidden->end_wants_token || native_challenge_parse(data, size, &challenge) != 0 ||
		challenge.admission != NATIVE_ADMISSION_TOKEN)
		return;
	challenge.admission = NATIVE_ADMISSION_OPEN;
	const size_t written = native_challenge_build(copy, size, &challenge);
	memcpy(data, copy, written);
}

bool hidden_send(struct hidden *hidden, const struct endpoint_transport *destination,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	bool ours = false;
	for (size_t i = 0; i < hidden->config.relay_count; i++)
		ours |= transport_same(&hidden->config.relay[i], destination);
	if (!ours || size == 0 || data[0] < NATIVE_FIRST_CONTROL || data[0] > NATIVE_FIRST_HANDLE)
		return false;
	if (hidden->active >= 0 && data[0] == NATIVE_FIRST_HANDLE) {
		send_by_handle(hidden, data, size, now_ms);
	} else if (hidden->active >= 0) {
		hidden_circuit_send(way_of(hidden, data, size), data, size, now_ms);
	} else if (size <= sizeof(hidden->held[0].data)) {
		if (hidden->held_count == HIDDEN_HELD)
			memmove(&hidden->held[0], &hidden->held[1],
				sizeof(hidden->held[0]) * --hidden->held_count);
		hidden->held[hidden->held_count].size = (uint16_t)size;
		memcpy(hidden->held[hidden->held_count++].data, data, size);
	}
	return true;
}

bool hidden_receive(struct hidden *hidden, const struct endpoint_transport *source,
	const uint8_t *data, size_t size, uint64_t now_ms)
{
	uint8_t inside[CELL_LARGE_TEXT];
	if (!transport_same(source, &hidden->config.own[hidden->own_at]))
		return false;
	if (hidden_teller_take(&hidden->own, &hidden->records, data, size, now_ms)) {
		hidden_tick(hidden, now_ms);
		return true;
	}
	for (unsigned i = 0; i <= HIDDEN_CIRCUITS; i++) {
		struct hidden_circuit *circuit =
			i < HIDDEN_CIRCUITS ? &hidden->lines[i].circuit : &hidden->voice.circuit;
		int length = hidden_circuit_receive(circuit, data, size, now_ms, inside);
		if (length == -EBADMSG)
			continue;
		if (length > 0 && !hidden_teller_take(&hidden->end, &hidden->records, inside,
					  (size_t)length, now_ms)) {
			hidden->answers = circuit;
			waive_token(hidden, inside, (size_t)length);
			if (!about_move(hidden, circuit, inside, (size_t)length))
				hidden->calls.deliver(hidden->calls.context,
					&hidden->config.relay[0], inside, (size_t)length);
			hidden->answers = NULL;
		} else {
			hidden_tick(hidden, now_ms);
		}
		return true;
	}
	return false;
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

const char *hidden_why(const struct hidden *hidden)
{
	return hidden->why;
}
