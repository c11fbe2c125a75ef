// SPDX-License-Identifier: BSD-3-Clause
// See names.h. A put reads the current record, judges the new one, and swaps them. If another put
// was faster, the swap fails, and the put is judged against the winner.
//
// A dropped guard has a store record of its own, because release 0.3 reads only names of one size.
#include "services/names.h"

#include "services/server.h"
#include "lib/crypto/blake3.h"
#include "lib/wire/native.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	ASK_PLACES = 1 << 16,
	HOUR_MS = 3600000,
	DAY_HOURS = 24,
	AHEAD_S = 600,
	BEHIND_S = 2 * NAMES_TIME_STEP_S,
	// A record takes up to 2 KiB, and stays six times as long as a letter.
	PUT_KIB = 12,
};

struct swap {
	struct exchange *exchange;
	enum names_verdict verdict;
	struct names_record current;
	uint32_t version; // of `current` in the store
};

int names_open(struct server_names *names)
{
	names_keys_derive(&names->keys, names->settings.secret);
	return budget_open(&names->asks, ASK_PLACES);
}

void names_close(struct server_names *names)
{
	sodium_memzero(&names->keys, sizeof(names->keys));
	budget_close(&names->asks);
}

void names_tick(struct server_names *names)
{
	budget_sweep(&names->asks, server_time(), names->settings.asks);
}

static void answer(struct exchange *exchange, unsigned status, const void *bytes, size_t size)
{
	uint8_t *body = malloc(size);
	if (body)
		exchange_answer(exchange, status, memcpy(body, bytes, size), size);
	else
		exchange_answer(exchange, 503, NULL, 0);
}

// Returns false if it has refused the request. pays: the body begins with a credit.
static bool admit(const struct server *server, struct exchange *exchange, size_t size, bool pays)
{
	if (!server->names.settings.enabled)
		server_refuse(server, exchange, 404, SERVICES_NOT_FOUND, 0);
	else if (exchange->size != size)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (pays && !credit_good(server, exchange, exchange->body))
		server_refuse(server, exchange, 401, SERVICES_CREDIT_WANTED, 0);
	else
		return true;
	return false;
}

// ---- from a name to its id ----

void names_check_key(const struct server *server, struct exchange *exchange)
{
	const struct names_certificate *certificate = &server->names.settings.certificate;
	if (admit(server, exchange, 0, false))
		answer(exchange, 200, certificate, sizeof(*certificate));
}

// Computes the answer here, because on the loop it would delay letters.
void names_check_ask(const struct server *server, struct exchange *exchange)
{
	const struct names_ask *ask = (const void *)exchange->body;
	struct names_evaluated *out = (void *)exchange->evaluated;
	static_assert(sizeof(*out) == sizeof(exchange->evaluated), "it fits");
	if (admit(server, exchange, sizeof(*ask), true) &&
		voprf_blind_evaluate(&out->element, out->proof, &server->names.keys.voprf,
			&ask->blinded, 1) != 0)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
}

// Counts a lookup, or refuses it. A forwarding relay may use a day's lookups at once. It is told a
// cost at which one network of its clients gets about half of them.
static bool take_ask(struct server *server, struct exchange *exchange)
{
	const uint32_t now = server_time(), rate = server->names.settings.asks;
	const uint32_t burst = exchange->hops > 0 ? rate * DAY_HOURS : rate;
	const uint64_t source = exchange->source;
	if (budget_level(&server->names.asks, &source, sizeof(source), now, rate) >= burst) {
		server_count(server, SERVICES_COUNT_names_limited);
		server_refuse(server, exchange, 429, NATIVE_REFUSED_BUSY, HOUR_MS / rate);
		return false;
	}
	if (!credit_take(server, exchange, exchange->body, 1, ROOM_NONE))
		return false;
	budget_pour(&server->names.asks, &source, sizeof(source), now, rate, 1);
	if (exchange->hops > 0)
		exchange->cost += credit_part_of_day(burst / 2);
	server_count(server, SERVICES_COUNT_names_asked);
	return true;
}

void names_run_ask(struct server *server, struct exchange *exchange)
{
	if (take_ask(server, exchange))
		answer(exchange, 200, exchange->evaluated, sizeof(exchange->evaluated));
}

// ---- finding ----

static enum names_policy policy_of(const struct server *server, const struct names_slot *slot)
{
	const struct control_names *settings = &server->names.settings;
	for (unsigned i = 0; i < CONTROL_GROUPS && i < settings->group_count; i++)
		if (memcmp(settings->groups[i], slot->group, sizeof(slot->group)) == 0)
			return NAMES_LAST_WRITER;
	return NAMES_SIGNED_TRANSFER;
}

// Includes the group, so that the policy of one group reaches no name of another.
static struct store_key key_of(const struct names_slot *slot)
{
	struct store_key key = {.kind = STORE_NAME, .month = STORE_LASTING};
	blake3_hash(slot, sizeof(*slot), key.id);
	return key;
}

static struct store_key guard_key_of(const struct names_slot *slot)
{
	struct store_key key = key_of(slot);
	names_derive(key.id, "Blindrelay 2026-12 names guard", slot, sizeof(*slot));
	return key;
}

static void get(struct exchange *exchange, const struct names_slot *slot, store_got got)
{
	const struct store_key key = key_of(slot);
	const int result = store_get(exchange->server->store, &key, got, exchange);
	if (result != 0)
		server_refuse_store(exchange->server, exchange, result);
}

// Returns the stored record, or NULL after a refusal. A damaged record counts as missing, so that
// its owner's next check puts it back.
static const struct names_record *current_of(
	struct exchange *exchange, int result, const struct store_record *stored)
{
	static const struct names_record none = {0};
	if (result == -ENOENT || result == -EBADMSG)
		return &none;
	if (result == 0 && stored->size == sizeof(none))
		return (const void *)stored->data;
	server_refuse_store(exchange->server, exchange, result ? result : -EIO);
	return NULL;
}

static void answer_record(struct exchange *exchange, unsigned status, const struct names_slot *slot,
	const struct names_record *record)
{
	const struct server *server = exchange->server;
	struct names_answer out = {.policy = (uint8_t)policy_of(server, slot),
		.puzzle = (uint8_t)server->names.settings.puzzle,
		.record = *record};
	names_set_number(out.time, server_time());
	names_stamp(&out, exchange->body, exchange->size, &server->names.keys);
	answer(exchange, status, &out, sizeof(out));
}

void names_check_find(const struct server *server, struct exchange *exchange)
{
	admit(server, exchange, sizeof(struct names_find), false);
}

static void found(void *context, int result, const struct store_record *stored)
{
	struct exchange *exchange = context;
	const struct names_find *find = (const void *)exchange->body;
	const struct names_record *current = current_of(exchange, result, stored);
	if (current)
		answer_record(exchange, 200, &find->slot, current);
}

void names_run_find(struct server *server, struct exchange *exchange)
{
	const struct names_find *find = (const void *)exchange->body;
	if (credit_take(server, exchange, NULL, 1, ROOM_NONE))
		get(exchange, &find->slot, found);
}

// ---- putting ----

void names_check_put(const struct server *server, struct exchange *exchange)
{
	const struct names_put *put = (const void *)exchange->body;
	if (!admit(server, exchange, sizeof(*put), true))
		return;
	const int result = names_check(&put->record, server->settings.relay_key);
	const int64_t age = (int64_t)server_time() - names_number(put->record.time);
	if (result == -EBADMSG)
		server_refuse(server, exchange, 400, NATIVE_REFUSED_MALFORMED, 0);
	else if (result != 0)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_SIGNATURE, 0);
	else if (age > BEHIND_S || age < -AHEAD_S)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_EPOCH, server_epoch(server));
}

static void judge(void *context, int result, const struct store_record *stored);

static void swapped(void *context, int result)
{
	static const enum services_counter counters[] = {
		[NAMES_CLAIMED] = SERVICES_COUNT_names_claimed,
		[NAMES_RENEWED] = SERVICES_COUNT_names_renewed,
		[NAMES_TRANSFERRED] = SERVICES_COUNT_names_transferred,
		[NAMES_RELEASED] = SERVICES_COUNT_names_released};
	struct swap *swap = context;
	struct exchange *exchange = swap->exchange;
	const struct names_put *put = (const void *)exchange->body;
	if (result == 0) {
		server_count(exchange->server, counters[swap->verdict]);
		answer_record(exchange, 200, &put->record.slot, &put->record);
	} else if (result == -ESTALE) {
		get(exchange, &put->record.slot, judge);
	} else { // the store's folder may be gone
		server_refuse_store(exchange->server, exchange, result == -ENOENT ? -EIO : result);
	}
	free(swap);
}

static void replace(struct swap *swap)
{
	struct exchange *exchange = swap->exchange;
	struct server *server = exchange->server;
	const struct names_put *put = (const void *)exchange->body;
	const struct store_change change = {.key = key_of(&put->record.slot),
		.expected = swap->version,
		.expiry = names_expiry(&put->record) + NAMES_HOLD_S,
		.data = &put->record,
		.size = sizeof(put->record)};
	const int result = store_swap(server->store, &change, 1, swapped, swap);
	if (result != 0)
		swapped(swap, result);
}

// Takes the credit for a record. Returns false if it has refused the request and freed the swap.
static bool pay(struct swap *swap)
{
	struct exchange *exchange = swap->exchange;
	const struct names_put *put = (const void *)exchange->body;
	// A full disk must not keep owners from renewing.
	if (credit_take(exchange->server, exchange, put->credit, PUT_KIB,
		    swap->version ? ROOM_NONE : ROOM_LETTERS))
		return true;
	free(swap);
	return false;
}

static void guard_kept(void *swap, int result)
{
	if (result == 0 || result == -ENOSPC) // a full disk must not leave a name with stolen keys
		replace(swap);
	else
		swapped(swap, result);
}

static void keep_guard(struct swap *swap, uint32_t version)
{
	const struct store_change change = {.key = guard_key_of(&swap->current.slot),
		.expected = version,
		.expiry = server_time() + NAMES_HOLD_S - BEHIND_S, // before a released name is free
		.data = swap->current.next_owner,
		.size = sizeof(swap->current.next_owner)};
	const int result = store_swap(swap->exchange->server->store, &change, 1, guard_kept, swap);
	if (result != 0)
		swapped(swap, result);
}

static bool holds_key(const struct store_record *stored, const uint8_t key[static 32])
{
	return stored->size == 32 && memcmp(stored->data, key, 32) == 0;
}

// Lets a dropped guard take the name, or keeps the guard that is dropped now. An earlier guard
// stays, because a thief may have set the later one.
static void guard_found(void *context, int result, const struct store_record *stored)
{
	struct swap *swap = context;
	const struct names_record *next = &((const struct names_put *)swap->exchange->body)->record;
	if (result != 0 && result != -ENOENT && result != -EBADMSG) {
		swapped(swap, result);
	} else if (swap->verdict == NAMES_REFUSED && !holds_key(stored, next->owner)) {
		answer_record(swap->exchange, 409, &next->slot, &swap->current);
		free(swap);
	} else if (!pay(swap)) {
		return;
	} else if (swap->verdict == NAMES_REFUSED) {
		swap->verdict = NAMES_TRANSFERRED;
		replace(swap);
	} else if (result != 0 || holds_key(stored, swap->current.next_owner)) {
		keep_guard(swap, stored->version);
	} else {
		replace(swap);
	}
}

static bool drops_guard(const struct names_record *current, const struct names_record *next)
{
	return names_has_guard(current) &&
	       (!names_has_guard(next) || memcmp(current->next_owner, next->next_owner,
						  sizeof(next->next_owner)) != 0);
}

static void begin_swap(const struct swap *planned)
{
	struct exchange *exchange = planned->exchange;
	const struct names_record *next = &((const struct names_put *)exchange->body)->record;
	struct swap *swap = malloc(sizeof(*swap));
	if (!swap) {
		server_refuse_store(exchange->server, exchange, -EAGAIN);
		return;
	}
	*swap = *planned;
	if (swap->verdict == NAMES_REFUSED || drops_guard(&swap->current, next)) {
		const struct store_key key = guard_key_of(&next->slot);
		const int result = store_get(exchange->server->store, &key, guard_found, swap);
		if (result != 0)
			swapped(swap, result);
	} else if (pay(swap)) {
		replace(swap);
	}
}

static void judge(void *context, int result, const struct store_record *stored)
{
	struct exchange *exchange = context;
	const struct server *server = exchange->server;
	const struct names_put *put = (const void *)exchange->body;
	const struct names_record *next = &put->record;
	const struct names_record *current = current_of(exchange, result, stored);
	const uint32_t bits = server->names.settings.puzzle;
	uint8_t hash[BLAKE3_HASH_LENGTH];
	if (!current)
		return;
	const enum names_verdict verdict =
		names_judge(current, next, policy_of(server, &next->slot));
	blake3_hash(next, sizeof(*next), hash);
	if (memcmp(current, next, sizeof(*next)) == 0)
		answer_record(exchange, 200, &next->slot, current);
	else if (verdict == NAMES_REFUSED &&
		 names_judge(current, next, NAMES_LAST_WRITER) == NAMES_REFUSED)
		answer_record(exchange, 409, &next->slot, current);
	else if (verdict == NAMES_CLAIMED && services_puzzle_bits(hash, put->solution) < bits)
		server_refuse(server, exchange, 403, NATIVE_REFUSED_PUZZLE, bits);
	else
		begin_swap(&(struct swap){exchange, verdict, *current, stored->version});
}

void names_run_put(struct server *server, struct exchange *exchange)
{
	const struct names_put *put = (const void *)exchange->body;
	if (credit_take(server, exchange, put->credit, 1, ROOM_NONE))
		get(exchange, &put->record.slot, judge);
}
