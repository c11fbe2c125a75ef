// SPDX-License-Identifier: BSD-3-Clause
// Derives and reads pair queues, which take a contact's letters while the main queue is flooded
// (docs/protocol/letters.md#flooded-queues). A secret of the two identities replaces the namespace
// in the address, so a flooder cannot name such a queue.
#include "endpoint/mail/private.h"

#include "lib/crypto/derive.h"

#include <sodium.h>

#include <assert.h>
#include <endian.h>
#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

enum {
	HIDDEN = 2,      // hops, and the number of the first hidden queue
	HELD_MAX = 2048, // letters in memory; further ones may be opened out of order
	FLOOD_MIN = 128, // letters
	SEATS = 1024,    // contacts that every pull has room for
	SHARE_MIN = 6,   // queues of a contact
	SHARE_MAX = 16,
	KEYS_MAX = SEATS * SHARE_MAX / (HIDDEN + 1) + 1,
	LETTERS_PER_QUEUE = 64, // of the flood, for each queue of a share
};

void mail_set_hops(struct mail *m, unsigned hops)
{
	m->hops = hops;
}

void mail_pair_namespace(
	const struct mail *m, const struct mail_pair *pair, uint8_t out[static MAIL_KEY_SIZE])
{
	const uint32_t number = htobe32(pair->number);

	// An invalid key writes no letter.
	if (sodium_is_zero(pair->key, MAIL_KEY_SIZE) &&
		pqxdh_pair_key(m->identity_seed, pair->identity, pair->key, NULL) != 0)
		memcpy(pair->key, pair->identity, MAIL_KEY_SIZE);
	DERIVE(out, MAIL_KEY_SIZE, "Blindrelay 2026-12 pair queue", {pair->key, MAIL_KEY_SIZE},
		{&number, sizeof(number)}, {pair->device, MAIL_KEY_SIZE});
}

// ---- the sender ----

// Returns the number of a hidden queue that no other message has used. The state keeps the last
// number for each recipient, with the start of its message's id in the upper half.
static uint32_t claim_hidden(const struct mail *m, struct mail_state *state, const uint8_t *id)
{
	struct mail_seen *claim = NULL;
	uint8_t label[BLAKE3_HASH_LENGTH];
	uint32_t message;

	memcpy(&message, id, sizeof(message));
	blake3_hash(&m->person, sizeof(m->person), label);
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (memcmp(state->seens[i].relay_key, label, sizeof(label)) == 0)
			claim = &state->seens[i];
	if (claim == NULL && (claim = mail_add_seen(state)) != NULL) {
		*claim = (struct mail_seen){0};
		memcpy(claim->relay_key, label, sizeof(label));
	}
	// The relay could return to an epoch whose count we have forgotten. The message then takes
	// a queue that nobody reads, and waits for the main queue.
	if (claim == NULL || claim->epoch > mail_epoch(m))
		return message | UINT32_C(0x80000000);
	const uint32_t number =
		claim->epoch < mail_epoch(m)
			? HIDDEN
			: (uint32_t)claim->number + (claim->number >> 32 != message);
	claim->epoch = mail_epoch(m);
	claim->number = (uint64_t)message << 32 | number;
	state->changed = true;
	return number;
}

void mail_pair_claim(struct mail *m, struct mail_state *state, const struct mail_sent *sent,
	uint8_t out[static MAIL_KEY_SIZE])
{
	struct mail_pair pair = {.number = m->hops, .key = out};

	memset(out, 0, MAIL_KEY_SIZE);
	memcpy(pair.identity, m->person.identity, MAIL_KEY_SIZE);
	if (m->hops == HIDDEN) {
		pair.number = claim_hidden(m, state, sent->id);
		m->is_surplus =
			pair.number - HIDDEN >= (SHARE_MAX - HIDDEN) / (1u + m->others.count);
		if (m->is_further)
			memcpy(pair.device, m->self.delivery, MAIL_KEY_SIZE);
	}
	mail_pair_namespace(m, &pair, out);
}

// ---- the recipient ----

static int compare(const void *a, const void *b)
{
	const struct mail_pair *first = a, *second = b;

	return (first->rank > second->rank) - (first->rank < second->rank);
}

// Gives the queues a secret order for this epoch. A fixed order would link a contact's epochs.
static void shuffle(const struct mail *m, struct mail_pairs *pairs)
{
	uint8_t key[crypto_shorthash_KEYBYTES];

	DERIVE(key, sizeof(key), "Blindrelay 2026-12 pair order", {m->identity_seed, MAIL_KEY_SIZE},
		{&pairs->epoch, sizeof(pairs->epoch)});
	for (struct mail_pair *pair = pairs->queues; pair < pairs->queues + pairs->count; pair++)
		crypto_shorthash((uint8_t *)&pair->rank, (const uint8_t *)pair,
			offsetof(struct mail_pair, number) + sizeof(pair->number), key);
	sodium_memzero(key, sizeof(key));
	qsort(pairs->queues, pairs->count, sizeof(*pairs->queues), compare);
}

static void add(struct mail_pairs *pairs, const uint8_t *identity, uint32_t number)
{
	memcpy(pairs->queues[pairs->count].identity, identity, MAIL_KEY_SIZE);
	pairs->queues[pairs->count++].number = number;
}

static int compare_identities(const void *a, const void *b)
{
	static_assert(offsetof(struct mail_pair, identity) == 0, "a pair compares as its key");
	return memcmp(a, b, MAIL_KEY_SIZE);
}

struct division {
	struct mail_pairs *pairs; // sorted by identity
	uint32_t share;
};

static void divide_by_rosters(const struct division *division, const struct mail_state *state)
{
	struct mail_pairs *pairs = division->pairs;
	const uint32_t share = division->share;
	const size_t seats = pairs->count / share, size = share * sizeof(*pairs->queues);

	for (uint32_t i = 0; i < state->roster_count; i++) {
		const struct mail_roster *roster = &state->rosters[i];
		const uint32_t devices = 1u + roster->devices.count;
		struct mail_pair *seat = bsearch(
			roster->card.identity, pairs->queues, seats, size, compare_identities);
		for (uint32_t k = 0; seat != NULL && HIDDEN + k < share; k++) {
			struct mail_pair *pair = &seat[HIDDEN + k];
			const uint32_t device = (pairs->epoch + k) % devices;
			pair->number = HIDDEN + k / devices;
			memset(pair->device, 0, MAIL_KEY_SIZE);
			if (device > 0)
				memcpy(pair->device, roster->devices.keys[device - 1],
					MAIL_KEY_SIZE);
		}
	}
}

static void divide_by_archive(void *division, struct mail_state *part)
{
	divide_by_rosters(division, part);
}

// Divides each contact's hidden queues between its devices. The list has `share` queues for each.
static void divide(struct mail_pairs *pairs, struct mail_state *state, uint32_t share)
{
	struct division division = {pairs, share};

	qsort(pairs->queues, pairs->count / share, share * sizeof(*pairs->queues),
		compare_identities);
	mail_archive_each(state, divide_by_archive, &division);
	divide_by_rosters(&division, state);
}

int mail_pairs_begin(struct mail *m, struct mail_state *state, uint32_t epoch, uint64_t backlog)
{
	struct mail_pairs *pairs = &m->pairs;
	const uint8_t *identity = NULL;

	if (backlog < FLOOD_MIN || m->calls.contact == NULL)
		return -ENOENT;
	const int contacts = m->calls.contact(m->calls.context, 0, &identity);
	if (contacts < 0)
		return -EIO;
	// The size of the pull and a contact's share depend on the backlog alone, which the relay
	// knows already. Contacts that outnumber the seats get less, and at last take turns by
	// epoch.
	uint32_t share = SHARE_MIN;
	while (share < SHARE_MAX && share < backlog / LETTERS_PER_QUEUE)
		share++;
	const uint32_t size = SEATS * share;
	while (share > HIDDEN + 1 && size / share < (uint32_t)contacts)
		share--;
	const uint32_t places = size / share;
	const uint64_t first = (uint64_t)epoch * places;
	*pairs = (struct mail_pairs){.queues = calloc(size, sizeof(*pairs->queues)),
		.keys = calloc(KEYS_MAX, MAIL_KEY_SIZE),
		.epoch = epoch};
	if (pairs->queues == NULL || pairs->keys == NULL) {
		mail_pairs_end(m);
		return -ENOMEM;
	}
	for (uint32_t i = 0; i < places && i < (uint32_t)contacts; i++) {
		identity = NULL;
		(void)m->calls.contact(
			m->calls.context, (uint32_t)((first + i) % (uint32_t)contacts), &identity);
		for (uint32_t number = 0; identity != NULL && number < share; number++)
			add(pairs, identity, number);
	}
	divide(pairs, state, share);
	while (pairs->count < size) // queues that nobody writes to
		add(pairs, m->self.identity, SHARE_MAX + pairs->count);
	for (uint32_t i = 0; i < size; i++) // an empty seat takes as long as a contact's
		pairs->queues[i].key = pairs->keys[i / share];
	mail_store_yield(state);
	shuffle(m, pairs);
	return 0;
}

uint16_t mail_pairs_batch(const struct mail_pairs *pairs)
{
	const uint32_t left = pairs->count - pairs->done;

	return left < SERVICES_PULL_COUNT ? (uint16_t)left : SERVICES_PULL_COUNT;
}

// Moves the queues that have letters to the front, each with a copy of its oldest letter.
static void probe(struct mail_pairs *pairs, const struct services_pulled *pulled)
{
	const uint32_t start = pairs->done, batch = mail_pairs_batch(pairs);
	const struct services_pulled_letter *oldest[SERVICES_PULL_COUNT] = {0};

	for (uint16_t i = pulled->count; i-- > 0;)
		if (pulled->letters[i].queue < batch)
			oldest[pulled->letters[i].queue] = &pulled->letters[i];
	for (uint32_t i = 0; i < batch; i++) {
		if (oldest[i] == NULL)
			continue;
		const size_t size = services_letter_size[oldest[i]->size];
		struct mail_pair pair = pairs->queues[start + i];
		pair.held = pairs->found < HELD_MAX ? malloc(sizeof(*pair.held) + size) : NULL;
		if (pair.held != NULL) {
			*pair.held = *oldest[i];
			pair.held->bytes = memcpy(pair.held + 1, oldest[i]->bytes, size);
		}
		pairs->queues[start + i] = pairs->queues[pairs->done++];
		pairs->queues[pairs->found++] = pair;
	}
	// After a full answer, the other queues of the batch are asked again.
	if (!pulled->more || pairs->done == start)
		pairs->done = start + batch;
}

static int compare_numbers(const void *a, const void *b)
{
	const struct mail_pair *first = a, *second = b;

	return (first->number > second->number) - (first->number < second->number);
}

static void open_letter(struct mail *m, struct mail_state *state, struct mail_pair *pair,
	const struct services_pulled_letter *letter)
{
	if (letter == NULL || m->pulled)
		return;
	mail_store_yield(state);
	m->pulled = !mail_open_letter(m, state, letter); // later again
	if (!m->pulled)
		pair->seen = letter->number;
}

// Opens the copies in their senders' order. Requests in that order would link the queues.
static void end_probe(struct mail *m, struct mail_state *state)
{
	struct mail_pairs *pairs = &m->pairs;

	qsort(pairs->queues, pairs->found, sizeof(*pairs->queues), compare_numbers);
	for (uint32_t i = 0; i < pairs->found; i++)
		open_letter(m, state, &pairs->queues[i], pairs->queues[i].held);
	qsort(pairs->queues, pairs->found, sizeof(*pairs->queues), compare);
	pairs->count = pairs->found;
	pairs->done = 0;
	pairs->is_probed = true;
}

bool mail_pairs_take(struct mail *m, struct mail_state *state, const struct services_pulled *pulled)
{
	struct mail_pairs *pairs = &m->pairs;

	if (pairs->is_probed) {
		for (uint16_t i = 0; i < pulled->count; i++)
			if (pulled->letters[i].queue < mail_pairs_batch(pairs))
				open_letter(m, state,
					&pairs->queues[pairs->done + pulled->letters[i].queue],
					&pulled->letters[i]);
		if (pulled->count == 0)
			pairs->done += mail_pairs_batch(pairs);
	} else {
		probe(pairs, pulled);
		if (pairs->done == pairs->count)
			end_probe(m, state);
	}
	return pairs->done == pairs->count;
}

void mail_pairs_end(struct mail *m)
{
	for (uint32_t i = 0; i < m->pairs.found; i++)
		free(m->pairs.queues[i].held);
	if (m->pairs.keys != NULL)
		sodium_memzero(m->pairs.keys, KEYS_MAX * sizeof(*m->pairs.keys));
	free(m->pairs.keys);
	free(m->pairs.queues);
	m->pairs = (struct mail_pairs){0};
}
