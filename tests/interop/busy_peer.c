// SPDX-License-Identifier: BSD-3-Clause
// Fills an identity's storage for the busy user (tests/system/fixtures/busy_user.py).
//
//     busy_peer contacts IDENTITY SEED COUNT   appends contacts at the identity's relays
//     busy_peer sent IDENTITY SEED COUNT       appends confirmed texts to the first 1,000 of them
//     busy_peer talks IDENTITY SEED COUNT      replaces the rows that talks with contacts leave
#include "endpoint/account/marks.h"
#include "endpoint/io/file_storage.h"
#include "endpoint/mail/mail.h"
#include "endpoint/mail/mail_store.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { RECIPIENTS = 1000, DEVICES = 3, IDS = 10, MONTH_S = 30 * 86400 };

static struct file_storage files;
static struct identity identity;
static uint32_t seed;

static struct endpoint_contact person(uint32_t number)
{
	const uint32_t source[randombytes_SEEDBYTES / sizeof(uint32_t)] = {seed, number};
	struct identity other = identity;
	uint8_t seeds[2][ENDPOINT_KEY_SIZE];
	struct endpoint_contact card;

	randombytes_buf_deterministic(seeds, sizeof(seeds), (const uint8_t *)source);
	memcpy(other.identity_seed, seeds[0], ENDPOINT_KEY_SIZE);
	memcpy(other.delivery_seed, seeds[1], ENDPOINT_KEY_SIZE);
	identity_contact(&other, &card);
	return card;
}

static FILE *append_to(const char *record)
{
	char path[PATH_MAX];
	FILE *file = file_storage_path(&files, record, path) == 0 ? fopen(path, "a") : NULL;

	if (file == NULL) {
		perror(record);
		exit(1);
	}
	return file;
}

// Marks each contact as one that has written before.
static bool add_contacts(uint32_t count)
{
	FILE *cards = append_to("contacts"), *marks = append_to("contacts.marks");
	char text[ENDPOINT_CONTACT_TEXT_SIZE];

	for (uint32_t i = 0; i < count; i++) {
		const struct endpoint_contact card = person(i);
		endpoint_contact_format(&card, text);
		fprintf(cards, "person%u = %s\n", i, text);
		fprintf(marks, MARK_HYBRID " = %s\n", marks_key(card.identity_key, text));
	}
	return (fclose(cards) | fclose(marks)) == 0;
}

static bool add_sent(uint32_t count)
{
	static struct mail_person to[RECIPIENTS];
	struct mail_store store = {.storage = &files.storage};
	const uint32_t now = (uint32_t)time(NULL);
	struct mail_state state;

	for (uint32_t i = 0; i < RECIPIENTS; i++) {
		const struct endpoint_contact card = person(i);
		to[i] = mail_person_of(&card);
	}
	if (mail_store_open(&store, &state) != 0)
		return false;
	for (uint32_t i = 0; i < count; i++) {
		struct mail_sent *sent = mail_add_sent(&state);
		if (sent == NULL)
			return false;
		*sent = (struct mail_sent){.to = to[i % RECIPIENTS],
			.kind = 't',
			.state = MAIL_RECEIVED,
			.time = now,
			.expiry = now + MONTH_S,
			.received = now,
			.size = 40};
		memcpy(sent->id, &i, sizeof(i));
	}
	state.swept = now - 86400; // the daily sweep is due
	state.changed = true;
	// The second opening moves the messages into pages.
	return mail_store_close(&state) == 0 && mail_store_open(&store, &state) == 0 &&
	       mail_store_close(&state) == 0;
}

static void clear_rows(void *own, struct mail_state *state)
{
	while (state->writer_count > 0)
		mail_remove_writer(state, state->writer_count - 1);
	while (state->read_count > 0)
		mail_remove_read(state, state->read_count - 1);
	for (uint32_t i = state->roster_count; i-- > 0;)
		if (memcmp(state->rosters[i].card.identity, own, MAIL_KEY_SIZE) != 0)
			mail_remove_roster(state, i);
}

static bool set_talks(uint32_t count)
{
	struct mail_store store = {.storage = &files.storage};
	const uint32_t now = (uint32_t)time(NULL);
	struct endpoint_contact own;
	struct mail_state state;

	identity_contact(&identity, &own);
	if (mail_store_open(&store, &state) != 0)
		return false;
	clear_rows(own.identity_key, &state);
	mail_archive_each(&state, clear_rows, own.identity_key);
	for (uint32_t i = 0; i < count; i++) {
		const struct endpoint_contact card = person(i);
		struct mail_person to = mail_person_of(&card);
		*mail_add_roster(&state) = (struct mail_roster){
			.card = to, .checked = now, .devices.count = DEVICES - 1};
		for (unsigned k = 0; k < DEVICES; k++, to.delivery[0]++)
			*mail_add_writer(&state) = (struct mail_writer){.to = to, .begun = now};
		for (unsigned k = 0; k < IDS; k++) {
			struct mail_read *read = mail_add_read(&state);
			memcpy(read->id, to.identity + k, MAIL_ID_SIZE);
			read->until = now + MONTH_S;
		}
	}
	mail_archive_reads(&state);
	mail_archive_people(&state, own.identity_key, own.identity_key);
	return mail_store_close(&state) == 0;
}

int main(int argc, char **argv)
{
	char error[IDENTITY_ERROR_SIZE] =
		"usage: busy_peer contacts|sent|talks IDENTITY SEED COUNT";

	if (argc != 5 || sodium_init() < 0 || file_storage_init(&files, argv[2]) != NULL ||
		identity_read(&identity, &files.storage, error) != 0) {
		fprintf(stderr, "%s\n", error);
		return 2;
	}
	umask(077);
	seed = (uint32_t)strtoul(argv[3], NULL, 10);
	const uint32_t count = (uint32_t)strtoul(argv[4], NULL, 10);
	if (strcmp(argv[1], "talks") == 0)
		return set_talks(count) ? 0 : 1;
	return (strcmp(argv[1], "sent") == 0 ? add_sent(count) : add_contacts(count)) ? 0 : 1;
}
