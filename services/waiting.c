// SPDX-License-Identifier: BSD-3-Clause
// Pulls that wait for a letter. Each is listed under its addresses before it looks into the store
// for the first time, so a letter that comes meanwhile makes it look again.
#include "services/server.h"

#include "services/cores.h"

#include <sodium.h>
#include <uv.h>

#include <stdlib.h>
#include <string.h>

enum { WAITING_A_CORE = 2048, BUCKETS = 1 << 16 };

struct wait {
	struct wait *next, **link; // of all
	struct exchange *exchange;
	uint64_t until_ms;
	bool pulling, again, is_over;
	unsigned count;
	struct wait_place {
		struct wait_place *next, **link; // of the bucket
		struct wait *wait;
		uint8_t address[EPOCH_ADDRESS_SIZE];
	} places[SERVICES_WAIT_COUNT];
};

struct waiting {
	struct wait *first;
	unsigned count, most;
	bool closing;
	uint8_t key[crypto_shorthash_KEYBYTES];
	struct wait_place *buckets[BUCKETS];
};

int waiting_open(struct server *server)
{
	server->waiting = calloc(1, sizeof(*server->waiting));
	if (!server->waiting)
		return -1;
	server->waiting->most = WAITING_A_CORE * cores_count();
	crypto_shorthash_keygen(server->waiting->key);
	return 0;
}

static struct wait_place **bucket_of(struct waiting *waiting, const uint8_t *address)
{
	uint64_t hash;
	crypto_shorthash((uint8_t *)&hash, address, EPOCH_ADDRESS_SIZE, waiting->key);
	return &waiting->buckets[hash % BUCKETS];
}

bool waiting_add(struct server *server, struct exchange *exchange, const struct services_pull *pull)
{
	struct waiting *waiting = server->waiting;
	struct wait *wait = waiting->count < waiting->most && !waiting->closing
				    ? calloc(1, sizeof(*wait))
				    : NULL;
	if (!wait)
		return false;
	wait->exchange = exchange;
	wait->until_ms = uv_now(server->loop) + pull->wait * 1000u;
	wait->pulling = true;
	wait->link = &waiting->first;
	wait->next = waiting->first;
	if (wait->next)
		wait->next->link = &wait->next;
	waiting->first = wait;
	for (; wait->count < pull->count; wait->count++) {
		struct wait_place *place = &wait->places[wait->count];
		struct wait_place **bucket = bucket_of(waiting, pull->queues[wait->count].address);
		memcpy(place->address, pull->queues[wait->count].address, sizeof(place->address));
		place->wait = wait;
		place->link = bucket;
		place->next = *bucket;
		if (place->next)
			place->next->link = &place->next;
		*bucket = place;
	}
	waiting->count++;
	exchange->wait = wait;
	return true;
}

void waiting_remove(struct exchange *exchange)
{
	struct wait *wait = exchange->wait;
	if (!wait)
		return;
	for (unsigned i = 0; i < wait->count; i++) {
		struct wait_place *place = &wait->places[i];
		*place->link = place->next;
		if (place->next)
			place->next->link = place->link;
	}
	*wait->link = wait->next;
	if (wait->next)
		wait->next->link = wait->link;
	exchange->server->waiting->count--;
	exchange->wait = NULL;
	free(wait);
}

static void pull_again(struct wait *wait)
{
	wait->pulling = true;
	wait->again = false;
	// Without memory it waits for the next letter, or its time.
	if (letters_pull(wait->exchange->server, wait->exchange) != 0)
		wait->pulling = false;
}

bool waiting_handle_empty_pull(struct exchange *exchange)
{
	struct wait *wait = exchange->wait;
	wait->pulling = false;
	if (wait->is_over)
		return false;
	if (wait->again)
		pull_again(wait);
	return true;
}

void waiting_wake(struct server *server, const uint8_t address[static EPOCH_ADDRESS_SIZE])
{
	struct wait_place *place = *bucket_of(server->waiting, address);
	for (; place; place = place->next) {
		if (memcmp(place->address, address, EPOCH_ADDRESS_SIZE) != 0)
			continue;
		if (place->wait->pulling)
			place->wait->again = true;
		else
			pull_again(place->wait);
	}
}

// One last look answers it.
static void end(struct wait *wait)
{
	struct exchange *exchange = wait->exchange;
	wait->is_over = true;
	if (!wait->pulling)
		pull_again(wait);
	if (wait->pulling)
		return;
	waiting_remove(exchange);
	exchange_answer(exchange, 503, NULL, 0);
}

void waiting_tick(struct server *server)
{
	const uint64_t now_ms = uv_now(server->loop);
	for (struct wait *next, *wait = server->waiting->first; wait; wait = next) {
		next = wait->next;
		if (wait->until_ms <= now_ms && !wait->is_over)
			end(wait);
	}
}

unsigned waiting_count(const struct server *server)
{
	return server->waiting->count;
}

void waiting_close(struct server *server)
{
	server->waiting->closing = true;
	for (struct wait *next, *wait = server->waiting->first; wait; wait = next) {
		next = wait->next;
		end(wait);
	}
}
