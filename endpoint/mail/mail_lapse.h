// SPDX-License-Identifier: BSD-3-Clause
// Finds the lasting updates that have lapsed: each has no receipt, and needs a younger letter.
//
// A lasting update is a move, a room's record, or a change of the contacts. The client tells the
// present state again, and only then ends the former rows. So a crash loses no update, and one row
// replaces all rows of its kind for that person. One thread; failures of pages go to the store.
#pragma once

#include "endpoint/mail/mail_state.h"

// An open row of the outbox. Some row with this identity and kind has lapsed.
struct mail_lapse {
	uint8_t identity[MAIL_KEY_SIZE], kind, id[MAIL_ID_SIZE];
	bool has_lapsed;
	bool is_first;  // of the rows with this identity and kind
	uint32_t since; // when the oldest update of these rows was first told
};

struct mail_lapses {
	struct mail_lapse *all; // sorted; the caller frees it
	size_t count;
};

// Reads all pages only if an expiry has noted a lapsed update. Returns 1 then, else 0 or -ENOMEM.
int mail_lapses_find(struct mail_state *state, struct mail_lapses *out);
// Ends the rows that mail_lapses_find has found.
void mail_lapses_end(struct mail_state *state, const struct mail_lapses *lapses);
