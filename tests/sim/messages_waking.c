// SPDX-License-Identifier: BSD-3-Clause
// Waking: the relay's directory and a push provider as models, what apps do with them, and the
// promises of docs/users/waking.md. Each subscription has a number, which is its device token.
#include "tests/sim/messages_sim.h"

#include "tests/sim/map.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { MONTHS = 32, GONE = -1, SUBSCRIPTIONS_MAX = 4096, PENDING_FETCHES_MAX = 12, SAMPLES = 4 };

struct directory {
	struct month {
		uint32_t number, count;
		int token; // 0: none
		uint64_t addresses[SERVICES_MONTH_EPOCHS + 1];
	} months[MONTHS];
};

static struct sleeper {
	struct directory directory, backup;
	uint32_t from, until; // the relay's times for which the client was told "active"
	// After the relay's clock has gone back, the last address proves nothing about earlier
	// ones. So the client cannot notice a rollback until those filed out of order have passed.
	uint32_t latest, unordered_until, excused_until;
	unsigned wakes, pending_fetches;
	bool has_push, was_woken;
	uint8_t payload[SERVICES_CODE_SIZE];
} sleepers[MAILBOXES];

static bool is_withdrawn[SUBSCRIPTIONS_MAX];
static int subscriptions;

// ---- the relay and the provider ----

static uint32_t clock_at(const struct person *owner)
{
	return relay_clock(&sim.relays[owner->number % RELAYS]);
}

static struct month *month_of(const struct person *owner, uint32_t number)
{
	struct month *month = &sleepers[owner->number].directory.months[number % MONTHS];

	if (month->number != number)
		*month = (struct month){.number = number};
	return month;
}

static int number_of(const struct services_token *token)
{
	return (int)strtol(token->device, NULL, 10);
}

static void code_of(int token, uint8_t code[static SERVICES_CODE_SIZE])
{
	memset(code, 0xA5, SERVICES_CODE_SIZE);
	memcpy(code, &token, sizeof(token));
}

static bool is_filed(const struct month *month, const uint8_t *address)
{
	const uint64_t hash = map_hash(address, EPOCH_ADDRESS_SIZE);

	for (unsigned i = 0; i < month->count; i++)
		if (month->addresses[i] == hash)
			return true;
	return false;
}

static uint8_t push(const struct person *owner, int token, bool is_test)
{
	struct sleeper *s = &sleepers[owner->number];
	uint8_t payload[SERVICES_CODE_SIZE];

	if (is_withdrawn[token])
		return SERVICES_WAKE_GONE;
	sim.pushes++;
	if (one_in(10)) // the provider loses it
		return SERVICES_WAKE_OK;
	dice_fill(&sim.dice, payload, sizeof(payload));
	if (is_test)
		code_of(token, payload);
	if (is_test || !s->has_push) // a letter's push replaces no test push
		memcpy(s->payload, payload, sizeof(payload));
	s->has_push = true;
	return SERVICES_WAKE_OK;
}

static uint8_t wake(const struct person *owner, struct month *month, const uint8_t *address)
{
	struct sleeper *s = &sleepers[owner->number];

	if (month->token <= 0 || !is_filed(month, address))
		return SERVICES_WAKE_UNKNOWN;
	s->wakes++;
	if (push(owner, month->token, false) == SERVICES_WAKE_GONE) {
		month->token = month_of(owner, month->number + 1)->token = GONE;
		s->until = 0;
	}
	return SERVICES_WAKE_OK;
}

static uint8_t file(
	const struct person *owner, const struct month *now, const struct services_wake_put *put)
{
	const int token = number_of(&put->token);
	struct month *month = month_of(owner, put->month);
	uint8_t code[SERVICES_CODE_SIZE];

	code_of(token, code);
	if (memcmp(code, put->code, sizeof(code)) != 0)
		return SERVICES_WAKE_WRONG_CODE;
	if (put->count == 0 && now->token != token)
		return now->token == GONE ? SERVICES_WAKE_GONE : SERVICES_WAKE_UNKNOWN;
	if (put->count == 0)
		return put->last == NULL || (month->token == token && is_filed(month, put->last))
			       ? SERVICES_WAKE_OK
			       : SERVICES_WAKE_UNKNOWN;
	require(put->month - now->number <= 1, "waking: a client files a wrong month");
	month->token = token;
	for (size_t i = 0; i < put->count; i++) {
		const uint8_t *address = put->owned + i * SERVICES_OWNED_SIZE;
		if (is_filed(month, address))
			continue;
		require(month->count <= SERVICES_MONTH_EPOCHS, "waking: a month overflows");
		month->addresses[month->count++] = map_hash(address, EPOCH_ADDRESS_SIZE);
	}
	return SERVICES_WAKE_OK;
}

struct mailbox_answer waking_ask(const struct person *owner, const struct mail_request *request)
{
	static uint8_t body[SERVICES_WAKE_ANSWER_SIZE];
	struct mailbox_answer answer = {.status = 200, .body = body, .size = 1};
	struct month *now = month_of(owner, services_month(clock_at(owner) / EPOCH_SECONDS));
	struct services_wake_test test;
	struct services_wake_put put;
	uint8_t code[SERVICES_CODE_SIZE];

	if (strcmp(request->path, "/v1/wake/remove") == 0) {
		now->token = month_of(owner, now->number + 1)->token = 0;
		sleepers[owner->number].until = 0;
		body[0] = SERVICES_WAKE_OK;
	} else if (strcmp(request->path, "/v1/wake/test") == 0) {
		require(services_wake_test_parse(request->body, request->size, &test) == 0,
			"waking: a test is malformed");
		body[0] = push(owner, number_of(&test.token), true);
		code_of(number_of(&test.token), code);
		services_code_hash(body + 1, code);
		answer.size = sizeof(body);
	} else if (strcmp(request->method, "PUT") == 0) {
		require(services_wake_put_parse(request->body, request->size, &put) == 0,
			"waking: a put is malformed");
		if (put.count > 0 && sim.day < sim.relays[owner->number % RELAYS].full_until)
			answer.status = 507;
		else
			body[0] = file(owner, now, &put);
	} else {
		body[0] = wake(owner, now, request->body);
	}
	return answer;
}

void waking_note_letter(const struct person *owner, const struct mail_request *request)
{
	static struct services_put put;
	const struct services_letter *letter = put.letters;

	if (services_put_parse(request->body, request->size, &put) == 0 &&
		(letter->wake == NULL || letter->wake[0] != SERVICES_NO_WAKE))
		wake(owner, month_of(owner, services_month(clock_at(owner) / EPOCH_SECONDS)),
			letter->address);
}

void waking_disturb(const struct person *owner, bool backs_up, bool loses, bool restores)
{
	struct sleeper *s = &sleepers[owner->number];

	if (backs_up)
		s->backup = s->directory;
	if (loses)
		memset(&s->directory, 0, sizeof(s->directory));
	if (restores) {
		s->directory = s->backup;
		s->excused_until = s->unordered_until;
	}
	if (loses || restores)
		s->until = 0;
}

// ---- promises ----

// Returns the subscription on a person's disk, or 0.
static int stored_token(struct person *p)
{
	const struct br_storage storage = MEMORY_STORAGE(&p->disk.memory);
	char error[RECORD_ERROR_SIZE];
	struct services_token token;
	struct wake_state state;

	if (wake_state_read(&storage, &state, error) != 0 ||
		services_token_parse(state.token, wake_number(state.token_size), &token) != 0)
		return 0;
	return number_of(&token);
}

static void check_active(struct person *p)
{
	const int token = stored_token(p);
	uint8_t key[BLINDING_KEY_SIZE], address[EPOCH_ADDRESS_SIZE];

	for (unsigned i = 0; i < SAMPLES; i++) {
		const uint32_t ahead = (uint32_t)dice_below(&sim.dice, SERVICES_WAKE_EPOCHS),
			       epoch = clock_at(p) / EPOCH_SECONDS + ahead;
		const struct month *month = month_of(p, services_month(epoch));
		(void)epoch_public_key(
			key, p->card.peer.namespace_id, p->card.peer.delivery_key, epoch);
		epoch_address(address, p->card.peer.namespace_id, key, epoch);
		require(month->token == token && is_filed(month, address),
			"waking: person %u is told \"active\", but gets no push in %u hours",
			p->number, ahead);
	}
}

void waking_note_dialog(struct person *p, const struct mail_waking *waking)
{
	struct sleeper *s = &sleepers[p->number];
	const uint32_t now = clock_at(p);

	follow("person %u has the waking outcome %d", p->number, waking->outcome);
	if (now < s->latest)
		s->unordered_until = s->latest + SERVICES_WAKE_EPOCHS * EPOCH_SECONDS;
	else
		s->latest = now;
	if (waking->outcome == WAKING_ACTIVE && now >= s->excused_until) {
		check_active(p);
		s->from = now;
		s->until = waking->until;
	}
	require(waking->outcome != WAKING_OFF || !(waking->is_notable || s->was_woken) ||
			month_of(p, services_month(now / EPOCH_SECONDS))->token <= 0,
		"waking: person %u is told \"off\", but the relay has the token", p->number);
	s->was_woken = false;
	s->pending_fetches = waking->outcome == WAKING_PENDING && p->disturbed < sim.day
				     ? s->pending_fetches + 1
				     : 0;
	require(s->pending_fetches < PENDING_FETCHES_MAX, "waking: person %u stays pending",
		p->number);
}

struct wake_watch waking_watch(const struct person *owner)
{
	const struct sleeper *s = &sleepers[owner->number];
	const uint32_t now = clock_at(owner);

	return (struct wake_watch){
		owner, s->wakes, now >= s->from && now + EPOCH_SECONDS < s->until};
}

void waking_expect_push(struct wake_watch watch)
{
	require(!watch.is_promised || sleepers[watch.owner->number].wakes > watch.wakes,
		"waking: person %u is not woken", watch.owner->number);
}

void waking_expect_silence(struct wake_watch watch, const struct person *sender)
{
	bool has_written = false;

	if (sleepers[watch.owner->number].wakes == watch.wakes)
		return;
	for (unsigned i = 0; i < sim.message_count; i++)
		has_written |= sim.messages[i].from == sender && sim.messages[i].to == watch.owner;
	require(has_written, "waking: a receipt wakes person %u", watch.owner->number);
}

// ---- apps ----

static void subscribe(struct person *p, int number)
{
	char json[80];

	require(number < SUBSCRIPTIONS_MAX, "the provider is full: take fewer days");
	follow("person %u subscribes with token %d", p->number, number);
	snprintf(json, sizeof(json), "{\"fcm\": \"%d\", \"project\": \"app\", \"calls\": true}",
		number);
	person_subscribe(p, number != 0 ? json : NULL);
}

void waking_play(struct person *p)
{
	struct sleeper *s = &sleepers[p->number];
	struct person *callee = &sim.people[(p->number + 1) % sim.people_count];
	const int token = stored_token(p);

	if (sim.letters_only || sim.day < p->full_until)
		return;
	if (one_in(token == 0 || is_withdrawn[token] ? 8 : 60))
		subscribe(p, ++subscriptions);
	else if (one_in(30))
		subscribe(p, one_in(2) ? token : 0);
	else if (one_in(100))
		is_withdrawn[token] = true;
	if (s->has_push)
		sodium_bin2hex(p->push, sizeof(p->push), s->payload, sizeof(s->payload));
	s->was_woken = s->has_push;
	s->has_push = false;
	const struct wake_watch watch = waking_watch(callee);
	if (one_in(10) && p->privacy != PRIVACY_HIDDEN && !p->blocks[callee->number] &&
		person_call(p, callee))
		waking_expect_push(watch);
}
