// SPDX-License-Identifier: BSD-3-Clause
// Derives pair queues, which take a contact's letters while the recipient's queue is flooded
// (docs/letters.md#flooded-queues). A secret of the two identities replaces the namespace in the
// address, so a flooder cannot name such a queue.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <endian.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum {
	PATHS = 3, // direct, forwarded and hidden letters must not be linked by their queue
	HIDDEN = 2,
	FLOOD_MIN = 128,  // letters
	FLOOD_MAX = 4096, // further letters do not enlarge the pull
};

void mail_set_hops(struct mail *m, unsigned hops)
{
	m->hops = hops;
}

void mail_pair_namespace(const struct mail *m, const uint8_t *identity, uint32_t path,
	uint8_t out[static MAIL_KEY_SIZE])
{
	static const char context[] = "Blindrelay 2026-12 pair queue";
	const uint32_t number = htobe32(path);
	struct blake3 hash;

	if (pqxdh_pair_key(m->identity_seed, identity, out) != 0) // an invalid key writes no letter
		memcpy(out, identity, MAIL_KEY_SIZE);
	blake3_begin_derive(&hash, context, strlen(context));
	blake3_add(&hash, out, MAIL_KEY_SIZE);
	blake3_add(&hash, &number, sizeof(number));
	blake3_finish(&hash, out, MAIL_KEY_SIZE);
	sodium_memzero(&hash, sizeof(hash));
}

bool mail_pair_claim(const struct mail *m, struct mail_state *state, const struct mail_sent *sent)
{
	uint8_t label[MAIL_KEY_SIZE];
	uint64_t message;

	if (m->hops != HIDDEN)
		return true;
	if (m->is_further) // our devices share the queue, but not their claims
		return false;
	memcpy(&message, sent->id, sizeof(message));
	mail_pair_namespace(m, m->person.identity, PATHS, label); // no queue has this path
	struct mail_seen *claim = NULL;
	for (uint32_t i = 0; i < state->seen_count; i++)
		if (memcmp(state->seens[i].relay_key, label, sizeof(label)) == 0)
			claim = &state->seens[i];
	// The relay names the epoch, and could return to an earlier one.
	if (claim != NULL && claim->epoch >= mail_epoch(m))
		return claim->epoch == mail_epoch(m) && claim->number == message;
	if (claim == NULL)
		claim = mail_add_seen(state);
	if (claim == NULL)
		return false;
	*claim = (struct mail_seen){.epoch = mail_epoch(m), .number = message};
	memcpy(claim->relay_key, label, sizeof(label));
	state->changed = true;
	return true;
}

// Gives the queue a secret place for this epoch. A fixed order would link a contact's epochs.
static void rank(const struct mail *m, uint32_t epoch, struct mail_pair *pair)
{
	static const char context[] = "Blindrelay 2026-12 pair order";
	const uint32_t numbers[] = {epoch, pair->path};
	struct blake3 hash;

	blake3_begin_derive(&hash, context, strlen(context));
	blake3_add(&hash, m->identity_seed, MAIL_KEY_SIZE);
	blake3_add(&hash, pair->identity, MAIL_KEY_SIZE);
	blake3_add(&hash, numbers, sizeof(numbers));
	blake3_finish(&hash, pair->rank, sizeof(pair->rank));
	sodium_memzero(&hash, sizeof(hash));
}

static int compare(const void *a, const void *b)
{
	const struct mail_pair *first = a, *second = b;

	return memcmp(first->rank, second->rank, sizeof(first->rank));
}

int mail_pairs_begin(struct mail *m, uint32_t epoch, uint64_t backlog)
{
	const uint8_t *identity = NULL;

	if (backlog < FLOOD_MIN || m->calls.contact == NULL)
		return -ENOENT;
	const int contacts = m->calls.contact(m->calls.context, 0, &identity);
	if (contacts < 0)
		return -EIO;
	// The size of the pull depends on the backlog alone, which the relay knows already. Unused
	// queues of our own identity fill it. If the contacts do not fit, they take turns by epoch.
	const uint32_t places = backlog < FLOOD_MAX ? (uint32_t)backlog : FLOOD_MAX;
	const uint32_t count = (places * PATHS + SERVICES_PULL_COUNT - 1) / SERVICES_PULL_COUNT *
			       SERVICES_PULL_COUNT;
	const uint64_t first = (uint64_t)epoch * places;
	struct mail_pair *queues = calloc(count, sizeof(*queues));
	if (queues == NULL)
		return -ENOMEM;
	for (uint32_t i = 0; i < count; i++) {
		identity = NULL;
		if (i / PATHS < (uint32_t)contacts)
			(void)m->calls.contact(m->calls.context,
				(uint32_t)((first + i / PATHS) % (uint32_t)contacts), &identity);
		memcpy(queues[i].identity, identity != NULL ? identity : m->self.identity,
			MAIL_KEY_SIZE);
		queues[i].path = identity != NULL ? i % PATHS : PATHS + i;
		rank(m, epoch, &queues[i]);
	}
	qsort(queues, count, sizeof(*queues), compare);
	m->pairs = (struct mail_pairs){.queues = queues, .count = count, .epoch = epoch};
	return 0;
}

void mail_pairs_end(struct mail *m)
{
	free(m->pairs.queues);
	m->pairs = (struct mail_pairs){0};
}
