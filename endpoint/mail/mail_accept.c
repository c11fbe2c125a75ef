// SPDX-License-Identifier: BSD-3-Clause
// Hands the messages of opened letters to the application, each once, and notes the receipts that
// are owed. In full tables, the records of strangers go before those of contacts.
#include "endpoint/mail/private.h"

#include <string.h>

enum {
	// A sender repeats a message for 30 days, and the last letter waits for 30 more.
	REMEMBERED = MAIL_KEY_LIFE,
	REMEMBERED_OF_CONTACT = 2 * MAIL_KEY_LIFE,
};

enum stage { ANNOUNCED = 1, TAKEN, DROPPED };

bool mail_is_contact(const struct mail *m, const struct mail_person *person)
{
	return m->calls.trust(m->calls.context, person) == MAIL_TRUST_CONTACT;
}

// ---- repeats ----

struct mail_read *mail_find_read(const struct mail_state *state, const uint8_t *id)
{
	for (uint32_t i = 0; i < state->read_count; i++)
		if (memcmp(state->reads[i].id, id, MAIL_ID_SIZE) == 0)
			return &state->reads[i];
	return NULL;
}

bool mail_was_read(const struct mail_state *state, const uint8_t *id)
{
	return mail_find_read(state, id) != NULL || mail_archive_has_read(state, id);
}

static struct mail_read *first_to_expire(const struct mail_state *state)
{
	struct mail_read *first = &state->reads[0];

	for (uint32_t i = 1; i < state->read_count; i++)
		if (state->reads[i].until < first->until)
			first = &state->reads[i];
	return first;
}

bool mail_put_read(struct mail_state *state, const uint8_t *id, uint32_t until)
{
	struct mail_read *read = mail_find_read(state, id);

	if (read == NULL)
		read = state->read_count < MAIL_TABLE_MAX ? mail_add_read(state)
							  : first_to_expire(state);
	if (read == NULL)
		return false;
	memcpy(read->id, id, MAIL_ID_SIZE);
	read->until = until;
	state->changed = true;
	return true;
}

static void remember(
	const struct mail *m, struct mail_state *state, const uint8_t *id, uint32_t seconds)
{
	const uint64_t until = (uint64_t)mail_clock_later(m) + seconds;

	(void)mail_put_read(state, id, until < UINT32_MAX ? (uint32_t)until : UINT32_MAX);
}

void mail_remember_letter(const struct mail *m, struct mail_state *state, const uint8_t *id)
{
	remember(m, state, id, REMEMBERED);
}

// Binds an id to its sender, who chooses it freely.
static void record_id(const struct mail_person *from, const uint8_t *id, enum stage stage,
	uint8_t out[static BLAKE3_HASH_LENGTH])
{
	uint8_t input[1 + MAIL_KEY_SIZE + MAIL_ID_SIZE] = {stage == ANNOUNCED ? ANNOUNCED : TAKEN};

	memcpy(input + 1, from->identity, MAIL_KEY_SIZE);
	memcpy(input + 1 + MAIL_KEY_SIZE, id, MAIL_ID_SIZE);
	blake3_hash(input, sizeof(input), out);
	out[MAIL_ID_SIZE - 1] ^= stage == DROPPED; // so one record of the archive answers for both
}

// Looks under the sender's former keys, too.
static bool has_reached(const struct mail *m, const struct mail_state *state,
	struct mail_person from, const uint8_t *id, enum stage stage)
{
	uint8_t record[BLAKE3_HASH_LENGTH];

	for (unsigned i = 0; i <= m->sender.count; i++) {
		if (i > 0)
			memcpy(from.identity, m->sender.formers[i - 1], MAIL_KEY_SIZE);
		record_id(&from, id, stage, record);
		// The archive may be newer than a restored state, which then lacks the announced
		// file.
		if (stage != ANNOUNCED ? mail_was_read(state, record)
				       : mail_find_read(state, record) != NULL)
			return true;
	}
	return false;
}

static void reach(const struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id, enum stage stage)
{
	uint8_t record[BLAKE3_HASH_LENGTH];

	record_id(from, id, stage, record);
	remember(m, state, record, mail_is_contact(m, from) ? REMEMBERED_OF_CONTACT : REMEMBERED);
}

// ---- receipts and requests ----

static void owe(struct mail *m, struct mail_state *state, const struct mail_person *to,
	const uint8_t *id, bool asks)
{
	// Receipts for strangers seldom leave, so they get only half of the table.
	if (state->owed_count >= MAIL_TABLE_MAX / 2 && !mail_is_contact(m, to))
		return;
	if (state->owed_count == MAIL_TABLE_MAX)
		mail_remove_owed(state, 0);
	struct mail_owed *owed = mail_add_owed(state);

	if (owed == NULL)
		return; // the sender repeats the message
	*owed = (struct mail_owed){.to = *to, .time = m->now, .asks = asks};
	memcpy(owed->id, id, MAIL_ID_SIZE);
}

void mail_acknowledge(
	struct mail *m, struct mail_state *state, const struct mail_person *from, const uint8_t *id)
{
	reach(m, state, from, id, TAKEN);
	owe(m, state, from, id, false);
}

void mail_ask_again(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *letter_id)
{
	owe(m, state, from, letter_id, true);
	if (m->calls.asked != NULL)
		m->calls.asked(m->calls.context, from);
}

// ---- messages ----

// Ignores the sender, because the id alone names a download and its partial file.
static bool is_incoming(const struct mail_state *state, const uint8_t *id)
{
	for (uint32_t i = 0; i < state->incoming_count; i++)
		if (memcmp(state->incomings[i].id, id, MAIL_ID_SIZE) == 0)
			return true;
	return false;
}

// Returns false if the table of waiting files is full. The letter stays at the relay then.
static bool take_file(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id, const struct letter_content *content)
{
	struct services_file file;

	if (services_file_parse(content->data, content->size, &file) != 0 ||
		has_reached(m, state, *from, id, ANNOUNCED) || is_incoming(state, id))
		return true;
	struct mail_incoming *incoming = mail_add_incoming(state);
	if (incoming == NULL)
		return false;
	incoming->from = *from;
	memcpy(incoming->relay_key, m->relay_key, MAIL_KEY_SIZE);
	memcpy(incoming->id, id, MAIL_ID_SIZE);
	incoming->size = file.size;
	incoming->epoch = file.epoch;
	// The sender names the epoch. One in the future must not keep the item for ever.
	const uint32_t epoch = file.epoch < mail_epoch(m) ? file.epoch : mail_epoch(m);
	incoming->expiry = (epoch + m->epochs) * m->epoch_seconds;
	memcpy(incoming->key, file.key, MAIL_KEY_SIZE);
	memcpy(incoming->reader_seed, file.reader_seed, MAIL_KEY_SIZE);
	memcpy(incoming->hash, file.hash, MAIL_KEY_SIZE);
	incoming->name_size = file.name_size;
	memcpy(incoming->name, file.name, file.name_size);
	reach(m, state, from, id, ANNOUNCED);
	if (m->calls.announced != NULL)
		m->calls.announced(m->calls.context, incoming);
	return true;
}

static bool take_message(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *id, const struct letter_content *content)
{
	const enum mail_trust trust = m->calls.trust(m->calls.context, from);

	if (trust == MAIL_TRUST_UNDECIDED)
		return false;
	if (trust == MAIL_TRUST_REFUSED) {
		if (m->calls.refused != NULL)
			m->calls.refused(m->calls.context, from);
		return true;
	}
	if (trust == MAIL_TRUST_BLOCKED) {
		reach(m, state, from, id, DROPPED);
		return true;
	}
	if (!has_reached(m, state, *from, id, TAKEN)) {
		if (has_reached(m, state, *from, id, DROPPED))
			return true;
		if (content->kind == 'f')
			return take_file(m, state, from, id, content);
		if (content->kind != 't' && m->calls.data == NULL)
			return true;
		if (content->kind == 't' ? !m->calls.text(m->calls.context, from, content->data,
						   content->size, content->time, id)
					 : !m->calls.data(m->calls.context, from, content, id))
			return false;
	}
	mail_acknowledge(m, state, from, id); // a repeat shows that the first receipt is missing
	return true;
}

bool mail_accept(struct mail *m, struct mail_state *state, const struct mail_person *from,
	const uint8_t *letter_id, const struct letter_content *content)
{
	if (content->expiry != 0 && content->expiry < mail_clock_earlier(m))
		return true;
	m->sender.count = 0;
	const bool is_heard = m->calls.update != NULL &&
			      m->calls.update(m->calls.context, from, content, &m->sender);
	mail_follow(m, state, &m->sender);
	if (is_heard && letter_is_update(content->kind) && content->id != NULL)
		owe(m, state, from, content->id, false);
	if (letter_is_message(content->kind))
		return take_message(
			m, state, from, content->id != NULL ? content->id : letter_id, content);
	if (content->kind == 'd' && m->calls.grant != NULL)
		return m->calls.grant(m->calls.context, from, content);
	if (content->kind == 'r' || content->kind == 'a')
		mail_outbox_hear(m, state, from, content);
	return true; // other kinds are of later releases
}
