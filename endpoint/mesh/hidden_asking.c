// SPDX-License-Identifier: BSD-3-Clause
// Decides when the first and the last relay are asked for records.
#include "endpoint/mesh/hidden_private.h"

#include "endpoint/mesh/trouble.h"

#include <string.h>

enum {
	DRAWS_MAX = 5,
	RECORDS_ROOM = 1000, // of a question through a circuit
};

void hidden_read_records(struct hidden *hidden, uint64_t now_ms)
{
	hidden_records_begin(&hidden->records, hidden->calls.random, hidden->calls.context);
	hidden_records_spread(&hidden->records);
	hidden_teller_begin(&hidden->own, 0, now_ms);
}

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
	return between > (hidden_ends_at_own(hidden) ? 2 : 1);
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
	hidden_records_draw_again(&hidden->records, hidden->calls.random, hidden->calls.context);
	hidden_teller_begin(&hidden->own, 0, now_ms);
}

// A client may outlive the relays that it knows. Then it begins with the question for others, as it
// did at first.
void hidden_look_at_records(struct hidden *hidden, uint64_t now_ms)
{
	if (!hidden->told_ready || hidden->active >= 0 || !hidden->own.done ||
		hidden->failed < hidden->read + FAILURES_MAX)
		return;
	hidden->read = hidden->failed;
	hidden->failure_count = hidden->draws = 0;
	hidden->end = (struct hidden_teller){0};
	hidden_read_records(hidden, now_ms);
}

void hidden_ask_own(struct hidden *hidden, uint64_t now_ms)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	size_t size = hidden_teller_ask(&hidden->own, &hidden->records, hidden->calls.random,
		hidden->calls.context, now_ms, message, sizeof(message));
	if (size > 0) {
		if (hidden->own.next == 0 && !hidden->own.has_cookie && hidden->own.tries > 1)
			hidden->own_at = (hidden->own_at + 1) % hidden->config.own_count;
		hidden->calls.send(
			hidden->calls.context, &hidden->config.own[hidden->own_at], message, size);
	}
	// Without a good answer it is asked again.
	const bool other = hidden->config.own_pinned && hidden->own.next > 0 &&
			   memcmp(hidden->own.itself.key, hidden->config.own_key,
				   sizeof(hidden->config.own_key)) != 0;
	if ((hidden->own.done && hidden->own.next == 0) || other) {
		const bool silent = !other && !hidden->own.serves_none;
		if (hidden->config.hasty && !hidden->told_ready)
			hidden->failed += FAILURES_HASTY - 1;
		hidden_ask_later(hidden,
			silent  ? REASON_OWN_RELAY_TIMEOUT
			: other ? REASON_OWN_RELAY_KEY
				: REASON_CIRCUIT_OWN_UNSERVED,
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

void hidden_ask_end(struct hidden *hidden, uint64_t now_ms)
{
	uint8_t message[NATIVE_MESSAGE_MAX];
	const int best = hidden_best_line(hidden);
	size_t size =
		best < 0 ? 0
			 : hidden_teller_ask(&hidden->end, &hidden->records, hidden->calls.random,
				   hidden->calls.context, now_ms, message, RECORDS_ROOM);
	if (size > 0)
		hidden_circuit_send(&hidden->lines[best].circuit, message, size, now_ms);
}
