// SPDX-License-Identifier: BSD-3-Clause
// See site_tokens.h. Requests wait in a ring, in the order of their ids. Only the first few are in
// flight, because the socket carries other messages, too.
#include "controlplane/tokens/site_tokens.h"

#include "controlplane/tokens/private.h"
#include "lib/config/config.h"

#include <sodium.h>

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	IN_FLIGHT = 96,
	PLACES = TOKENS_BATCH_MAX,
	TICK_MS = 500,
	SILENT_MS = 10000, // relay-services sends the keys each second, unless Ceph holds it up
	START_MS = 5000,
};

static_assert((int)SITE_TOKEN_KEYS == (int)TOKEN_STORE_KEYS_MAX, "the same keys");
static_assert((int)SITE_TOKEN_RETIRED == (int)TOKEN_KEY_RETIRED, "the same states");

struct site_request {
	struct control_token_change change; // type 0: the place is free; CONTROL_TOKEN_KEYS: `swap`
	struct tokens_waiter waiter;
	uint64_t began_ms;
};

struct token_site {
	uv_timer_t timer;
	tokens_site_send send;
	void *context;
	char state[CONFIG_PATH_SIZE];
	bool is_current, is_unmoved;
	uint64_t opened_ms, heard_ms;
	struct site_token_keys keys;    // as they have come
	struct control_token_keys swap; // one change of the keys runs at a time
	uint32_t first, unsent, end;    // ids
	unsigned in_flight;
	struct site_request requests[PLACES];
};

// ---- requests ----

static void finish(struct tokens *tokens, uint32_t id, int result)
{
	struct token_site *site = tokens->site;
	struct site_request *request = &site->requests[id % PLACES];
	const struct site_request ended = *request;
	if (ended.change.type == CONTROL_TOKEN_KEYS)
		sodium_memzero(&site->swap, sizeof(site->swap));
	else if (ended.change.kind != SITE_TOKEN_ISSUED)
		tokens_count_change(tokens, ended.change.kind == SITE_TOKEN_SPEND, result);
	tokens_count(
		tokens, result == -EAGAIN ? TOKENS_COUNTER_commits_failed : TOKENS_COUNTER_commits);
	if (id - site->first < site->unsent - site->first)
		site->in_flight--;
	else
		site->unsent = id + 1; // requests end in order unless they were sent
	sodium_memzero(request, sizeof(*request));
	while (site->first != site->unsent && !site->requests[site->first % PLACES].change.type)
		site->first++;
	if (ended.waiter.done)
		ended.waiter.done(ended.waiter.context, result);
}

// Ends the requests that began before a time.
static void give_up(struct tokens *tokens, uint64_t before_ms, int result)
{
	struct token_site *site = tokens->site;
	for (const uint32_t end = site->end;
		site->first != end && site->requests[site->first % PLACES].began_ms < before_ms;)
		finish(tokens, site->first, result);
}

// After a failure, the next answer or tick tries again.
static void send_next(struct token_site *site)
{
	while (site->send && site->unsent != site->end && site->in_flight < IN_FLIGHT) {
		const struct control_token_change *change =
			&site->requests[site->unsent % PLACES].change;
		if (!(change->type == CONTROL_TOKEN_KEYS
				    ? site->send(site->context, &site->swap, sizeof(site->swap))
				    : site->send(site->context, change, sizeof(*change))))
			return;
		site->unsent++;
		site->in_flight++;
	}
}

static int add(
	struct tokens *tokens, struct control_token_change change, tokens_done done, void *context)
{
	struct token_site *site = tokens->site;
	const unsigned most = change.kind == SITE_TOKEN_RETURN ? PLACES : TOKENS_WAITING_MAX;
	if (!site->is_current || tokens->closing || site->end - site->first >= most)
		return -EAGAIN;
	change.id = site->end;
	site->requests[site->end++ % PLACES] =
		(struct site_request){change, {done, context}, uv_now(tokens->loop)};
	send_next(site);
	return 0;
}

int token_site_change(struct tokens *tokens, const struct token_store_change *change,
	tokens_done done, void *context)
{
	struct control_token_change message = {.type = CONTROL_TOKEN_CHANGE,
		.kind = change->kind == TOKEN_STORE_SPEND    ? SITE_TOKEN_SPEND
			: change->kind == TOKEN_STORE_RETURN ? SITE_TOKEN_RETURN
							     : SITE_TOKEN_ISSUED,
		.key_id = change->key_id,
		.count = change->count};
	memcpy(message.tag, change->tag, sizeof(message.tag));
	memcpy(message.mark, change->mark, sizeof(message.mark));
	return add(tokens, message, done, context);
}

static void apply(struct site_token_keys *keys, const struct token_store_change *change)
{
	struct site_token_key *key = keys->keys, *end = key + keys->count;
	while (key < end && key->id != change->key_id)
		key++;
	if (change->kind == TOKEN_STORE_KEY_STATE && key < end) {
		key->state = change->state;
	} else if (change->kind == TOKEN_STORE_KEY_REMOVE && key < end) {
		memmove(key, key + 1, (size_t)(end - key - 1) * sizeof(*key));
		keys->keys[--keys->count] = (struct site_token_key){0};
	} else if (change->kind == TOKEN_STORE_KEY_ADD && keys->count < SITE_TOKEN_KEYS) {
		*end = (struct site_token_key){.id = change->key->id,
			.state = change->key->state,
			.created_s = change->key->created_s};
		memcpy(end->secret, change->key->secret, sizeof(end->secret));
		keys->count++;
	}
}

int token_site_change_keys(struct tokens *tokens, const struct token_store_change *changes,
	size_t count, tokens_done done, void *context)
{
	struct token_site *site = tokens->site;
	if (site->is_unmoved)
		return -EAGAIN;
	site->swap = (struct control_token_keys){
		.type = CONTROL_TOKEN_KEYS, .id = site->end, .keys = site->keys};
	for (size_t i = 0; i < count; i++)
		apply(&site->swap.keys, &changes[i]);
	return add(
		tokens, (struct control_token_change){.type = CONTROL_TOKEN_KEYS}, done, context);
}

// ---- relay-services ----

void tokens_site_link(struct tokens *tokens, tokens_site_send send, void *context)
{
	struct token_site *site = tokens ? tokens->site : NULL;
	if (!site)
		return;
	site->send = send;
	site->context = context;
	site->is_current = false;
	give_up(tokens, UINT64_MAX, -EAGAIN);
}

void tokens_site_take_answer(struct tokens *tokens, const struct control_token_changed *message)
{
	struct token_site *site = tokens ? tokens->site : NULL;
	if (!site || message->id - site->first >= site->unsent - site->first ||
		!site->requests[message->id % PLACES].change.type)
		return;
	const int result = message->result;
	finish(tokens, message->id,
		result == 0 || result == -EALREADY || result == -ESTALE ? result : -EAGAIN);
	send_next(site);
}

static int load_ring(struct token_ring *ring, const struct site_token_keys *keys)
{
	struct token_store_key stored[TOKEN_STORE_KEYS_MAX] = {0};
	for (unsigned i = 0; i < keys->count; i++) {
		const struct site_token_key *key = &keys->keys[i];
		stored[i] = (struct token_store_key){.id = key->id,
			.state = (uint8_t)key->state,
			.slot = (uint8_t)i,
			.created_s = key->created_s};
		memcpy(stored[i].secret, key->secret, sizeof(stored[i].secret));
	}
	const int result = token_ring_fill(ring, stored, keys->count);
	sodium_memzero(stored, sizeof(stored));
	return result;
}

// After a failure, the next keys that come start another try.
static void made_first_key(void *context, int result)
{
	(void)context, (void)result;
}

void tokens_site_take_keys(struct tokens *tokens, const struct control_token_keys *message)
{
	struct token_site *site = tokens ? tokens->site : NULL;
	const struct site_token_keys *keys = &message->keys;
	if (!site || keys->count > SITE_TOKEN_KEYS)
		return;
	site->heard_ms = uv_now(tokens->loop);
	site->is_current = message->is_current;
	// A relay-services that has never reached Ceph knows less than this process.
	if (!site->is_current && keys->count == 0)
		return;
	const bool is_same = keys->version == site->keys.version &&
			     keys->count == site->keys.count &&
			     keys->keys[0].id == site->keys.keys[0].id;
	if (!is_same && load_ring(tokens->ring, keys) != 0) {
		sodium_memzero(tokens->ring, sizeof(*tokens->ring));
		sodium_memzero(&site->keys, sizeof(site->keys));
		site->is_current = false;
		return;
	}
	site->keys = *keys;
	tokens->spent = 0;
	for (unsigned i = 0; i < keys->count; i++) {
		tokens->ring->keys[i].issued = keys->keys[i].issued;
		tokens->spent += keys->keys[i].spent;
	}
	site->is_unmoved = keys->count == 0 && token_store_exists(site->state);
	if (keys->count == 0)
		(void)tokens_rotate(tokens, made_first_key, NULL);
}

// ---- telling ----

bool token_site_knows_keys(const struct token_site *site)
{
	return site->is_current && site->keys.count > 0;
}

uint64_t token_site_spent(const struct token_site *site, unsigned slot)
{
	return site->keys.keys[slot].spent;
}

const char *token_site_trouble(const struct tokens *tokens)
{
	const struct token_site *site = tokens->site;
	if (site->is_unmoved)
		return "no token is accepted, because the token keys are still on this machine: "
		       "run relayctl store move to put them into Ceph";
	if (token_site_knows_keys(site) || uv_now(tokens->loop) < site->opened_ms + START_MS)
		return NULL;
	return "no token can be spent, because relay-services does not reach the store in Ceph: "
	       "run relayctl store to see why";
}

// ---- life ----

static void on_tick(uv_timer_t *timer)
{
	struct tokens *tokens = timer->data;
	const uint64_t now_ms = uv_now(tokens->loop);
	if (now_ms > tokens->site->heard_ms + SILENT_MS)
		tokens->site->is_current = false;
	if (now_ms > SILENT_MS)
		give_up(tokens, now_ms - SILENT_MS, -EAGAIN);
	send_next(tokens->site);
}

int tokens_open_site(
	struct uv_loop_s *loop, const char *state, uint64_t spent_max, struct tokens **out)
{
	struct tokens *tokens = calloc(1, sizeof(*tokens));
	struct token_site *site = calloc(1, sizeof(*site));
	struct token_ring *ring = sodium_malloc(sizeof(*ring));
	if (!tokens || !site || !ring) {
		free(tokens);
		free(site);
		sodium_free(ring);
		return -ENOMEM;
	}
	sodium_memzero(ring, sizeof(*ring));
	*tokens = (struct tokens){
		.loop = loop, .site = site, .ring = ring, .spent_max = spent_max, .references = 1};
	snprintf(site->state, sizeof(site->state), "%s", state);
	site->opened_ms = uv_now(loop);
	// An answer to an earlier process must not fit a request of this one.
	site->first = site->unsent = site->end = randombytes_random();
	uv_timer_init(loop, &site->timer);
	site->timer.data = tokens;
	uv_timer_start(&site->timer, on_tick, TICK_MS, TICK_MS);
	*out = tokens;
	return 0;
}

void token_site_close(struct tokens *tokens, uv_close_cb closed)
{
	tokens->site->send = NULL;
	give_up(tokens, UINT64_MAX, -ECANCELED);
	uv_close((uv_handle_t *)&tokens->site->timer, closed);
}

void token_site_free(struct token_site *site)
{
	if (site)
		sodium_memzero(site, sizeof(*site));
	free(site);
}
