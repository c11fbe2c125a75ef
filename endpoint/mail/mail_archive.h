// SPDX-License-Identifier: BSD-3-Clause
// Keeps a step's cost independent of the people that the user has written to, and of the letters
// that the user has read. Their older rows move from `letters` into the records `archive-N`.
//
// A row in the state overrules its archived copy, and the archive is written first. So a crash
// loses no row. A state without a store has no archive. Failures go to the store. One thread.
#pragma once

#include "endpoint/mail/mail_store.h"

// Loads an identity's writers, rosters and cursors from the archive. May reallocate these tables.
void mail_archive_recall(struct mail_state *state, const uint8_t identity[static MAIL_KEY_SIZE]);
// Returns true if a letter or message with this id was read, and also after a failure.
bool mail_archive_has_read(const struct mail_state *state, const uint8_t id[static MAIL_ID_SIZE]);

// Archives the oldest ids. Call it before a step, because an id must not reach the disk before the
// other effects of its letter.
void mail_archive_reads(struct mail_state *state);
// Archives the cursors of people who have no other row in the state. Call it before a step.
void mail_archive_cursors(struct mail_state *state);
// Archives the oldest people, except for these two identities.
void mail_archive_people(struct mail_state *state, const uint8_t own[static MAIL_KEY_SIZE],
	const uint8_t served[static MAIL_KEY_SIZE]);

// Calls `each` for every identity whose reminder or cursor is due, in the state or in the archive.
// Reads only the archive parts that have such an identity.
void mail_archive_pending(struct mail_state *state, uint32_t now,
	void (*each)(void *context, const uint8_t *identity), void *context);

bool mail_archive_exists(struct mail_store *store);
// Calls `each` for all parts of the archive, and writes those that it changes.
void mail_archive_each(struct mail_state *state,
	void (*each)(void *context, struct mail_state *part), void *context);
