// SPDX-License-Identifier: BSD-3-Clause
// Changes to the second relay at one end of the circuits, when they have worked and none is left.
//
// If our own relay has taken no new circuit, it is the one that is left. Otherwise the cause is not
// known, so the last and the first relay change in turn, which tries all four pairs.
#include "endpoint/mesh/hidden_private.h"

#include <sodium.h>

#include <string.h>

enum {
	// For a new circuit between the same relays, also by TLS. It doubles with each change that
	// brings none, so a slow link gets enough time.
	PATIENCE_MS = 4000,
	DOUBLINGS_MAX = 3,
	SETTLED_MS = 5000, // for a call to open its leg through new circuits
};

static void swap(void *one, void *other, size_t size)
{
	uint8_t *a = one, *b = other;

	for (size_t i = 0; i < size; i++) {
		const uint8_t byte = a[i];
		a[i] = b[i];
		b[i] = byte;
	}
}

static void change_own(struct hidden *hidden)
{
	struct hidden_config *config = &hidden->config;
	struct hidden_second *second = &config->second_own;

	if (!config->own_pinned && hidden->own.next > 0) // for hidden_drop_former_own
		memcpy(config->own_key, hidden->own.itself.key, sizeof(config->own_key));
	swap(config->own, second->addresses, sizeof(config->own));
	swap(&config->own_count, &second->count, sizeof(config->own_count));
	swap(&config->own_pinned, &second->pinned, sizeof(config->own_pinned));
	swap(config->own_key, second->key, sizeof(config->own_key));
	hidden->own_at = 0;
	hidden->failover.has_left_own = true;
}

static void change_end(struct hidden *hidden)
{
	struct hidden_config *config = &hidden->config;
	struct hidden_second *second = &config->second_relay;

	swap(config->relay, second->addresses, sizeof(config->relay));
	swap(&config->relay_count, &second->count, sizeof(config->relay_count));
	swap(config->relay_key, second->key, sizeof(config->relay_key));
	hidden_aim(hidden);
	sodium_memzero(hidden->held, sizeof(hidden->held));
	hidden->held_count = 0;
}

// Begins as hidden_create does, because records and failures were those of the former pair.
static void restart(struct hidden *hidden, uint64_t now_ms)
{
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++)
		hidden_circuit_end(&hidden->lines[i].circuit);
	hidden_circuit_end(&hidden->voice.circuit);
	hidden->active = -1;
	hidden->phase = VOICE_LARGE;
	hidden->again_ms = hidden->voice_ms = now_ms;
	hidden->failed = hidden->read = hidden->drawn_for = 0;
	hidden->failure_count = hidden->draws = 0;
	hidden->end = (struct hidden_teller){0};
	hidden_read_records(hidden, now_ms);
	hidden_failover_wait(hidden, now_ms);
}

void hidden_failover_wait(struct hidden *hidden, uint64_t now_ms)
{
	hidden->failover.since_ms = now_ms;
	hidden->failover.own_answers = false;
}

static void change(struct hidden *hidden, uint64_t now_ms)
{
	struct hidden_failover *failover = &hidden->failover;
	const bool has_own = hidden->config.second_own.count > 0;
	const bool has_end = hidden->config.second_relay.count > 0;
	const bool own = has_own && (!failover->own_answers || !has_end || failover->changed_end);
	const bool end =
		has_end && (failover->own_answers ? !own : own && hidden_ends_at_own(hidden));

	if (!own && !end)
		return;
	if (own)
		change_own(hidden);
	if (end)
		change_end(hidden);
	failover->changed_end = end;
	failover->doublings += failover->doublings < DOUBLINGS_MAX;
	restart(hidden, now_ms);
}

void hidden_failover_tick(struct hidden *hidden, uint64_t now_ms)
{
	struct hidden_failover *failover = &hidden->failover;

	if (hidden->active >= 0) {
		failover->doublings = 0;
		failover->changed_end = false;
	}
	if (!hidden->told_ready || hidden->active >= 0 || hidden_best_line(hidden) >= 0)
		return;
	for (unsigned i = 0; i < HIDDEN_CIRCUITS; i++) {
		const struct hidden_circuit *circuit = &hidden->lines[i].circuit;
		failover->own_answers |= circuit->state != HIDDEN_READY && circuit->built > 0;
	}
	if (now_ms >= failover->since_ms + ((uint64_t)PATIENCE_MS << failover->doublings))
		change(hidden, now_ms);
}

void hidden_try_second_relay(struct hidden *hidden, uint64_t now_ms)
{
	// The contact must not be able to change what an observer of cover traffic sees.
	if (hidden->config.cover || hidden->config.second_relay.count == 0 || hidden->active < 0 ||
		hidden_misses_answers(hidden) || now_ms < hidden->failover.since_ms + SETTLED_MS)
		return;
	hidden->failover.own_answers = true;
	hidden->failover.changed_end = false;
	change(hidden, now_ms);
}

void hidden_drop_former_own(struct hidden *hidden)
{
	struct hidden_records *records = &hidden->records;

	for (unsigned i = 0; hidden->failover.has_left_own && i < records->count; i++)
		if (memcmp(records->known[i].key, hidden->config.second_own.key, NATIVE_KEY_SIZE) ==
			0)
			records->known[i] = records->known[--records->count];
}

const uint8_t *hidden_relay_key(const struct hidden *hidden)
{
	return hidden->config.relay_key;
}
