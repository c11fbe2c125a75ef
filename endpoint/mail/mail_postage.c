// SPDX-License-Identifier: BSD-3-Clause
// Pays postage: the proof of work with which a crowded queue still takes a letter
// (docs/protocol/services.md#postage).
//
// The relay cannot tell the senders of one network apart, so each client limits itself. The more
// letters it has paid for, the lower is the price that it accepts. The price rises as the queue
// fills, so the end of the queue stays free for senders that have paid for nothing yet.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

enum {
	SLICE = 16384, // hashes between two turns of the event loop
	LETTERS_PER_BIT = 4,
	COUNT_BITS = 8, // of mail_writer.paid
};

// Returns the letters that we have paid for in this epoch, since the contact's last receipt.
static uint32_t count_paid(const struct mail *m, const struct mail_writer *writer)
{
	const uint32_t count = writer->paid ^ mail_epoch(m) << COUNT_BITS;

	return count >> COUNT_BITS == 0 ? count : 0;
}

bool mail_postage_attach(struct mail *m, struct services_letter *letter)
{
	struct mail_postage *postage = &m->postage;
	struct mail_postage fresh = {.surcharge = services_postage_surcharge(letter->size)};

	services_postage_challenge(letter, fresh.challenge);
	if (memcmp(postage->challenge, fresh.challenge, sizeof(fresh.challenge)) != 0)
		*postage = fresh;
	letter->postage = SERVICES_PAYS_POSTAGE;
	if (postage->price == 0)
		return true;
	for (unsigned i = 0; postage->bits < postage->price + postage->surcharge; i++) {
		if (i == SLICE)
			return false;
		sodium_increment(postage->solution, sizeof(postage->solution));
		postage->bits = services_puzzle_bits(postage->challenge, postage->solution);
	}
	letter->solution = postage->solution;
	return true;
}

enum mail_trouble mail_postage_accept(struct mail *m, struct mail_state *state, unsigned price)
{
	const struct mail_writer *writer = mail_ensure_writer(m, state);

	if (writer == NULL)
		return MAIL_NO_MEMORY;
	if (price <= m->postage.price) // the relay refuses what it has asked for
		return MAIL_UNKNOWN;
	if (price > SERVICES_POSTAGE_MAX)
		return MAIL_PUZZLE;
	if (count_paid(m, writer) > (SERVICES_POSTAGE_MAX - price) * LETTERS_PER_BIT)
		return MAIL_SHARE_FULL;
	m->postage.price = price;
	return MAIL_NO_TROUBLE;
}

void mail_postage_spent(struct mail *m, struct mail_state *state)
{
	struct mail_writer *writer = m->postage.price != 0 ? mail_ensure_writer(m, state) : NULL;

	if (writer == NULL)
		return;
	writer->paid = (mail_epoch(m) << COUNT_BITS) + count_paid(m, writer) +
		       (1u << m->postage.surcharge);
	state->changed = true;
}

void mail_postage_renew(struct mail_state *state, const struct mail_person *to)
{
	for (uint32_t i = 0; i < state->writer_count; i++) {
		struct mail_writer *writer = &state->writers[i];
		if (writer->paid == 0 || !mail_same_person(&writer->to, to))
			continue;
		writer->paid = 0;
		state->changed = true;
	}
}
