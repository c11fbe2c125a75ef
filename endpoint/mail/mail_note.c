// SPDX-License-Identifier: BSD-3-Clause
// Stores flags in the state without a new format. See private.h.
#include "endpoint/mail/private.h"

#include <string.h>

static uint32_t find(const struct mail_state *state, const uint8_t *label)
{
	uint32_t at = 0;

	while (at < state->seen_count &&
		memcmp(state->seens[at].relay_key, label, MAIL_KEY_SIZE) != 0)
		at++;
	return at;
}

bool mail_has_note(const struct mail_state *state, const uint8_t label[static MAIL_KEY_SIZE])
{
	return find(state, label) < state->seen_count;
}

void mail_set_note(struct mail_state *state, const uint8_t label[static MAIL_KEY_SIZE], bool is_set)
{
	const uint32_t at = find(state, label);
	struct mail_seen *note = is_set && at == state->seen_count ? mail_add_seen(state) : NULL;

	if (note != NULL)
		memcpy(note->relay_key, label, MAIL_KEY_SIZE);
	else if (!is_set && at < state->seen_count)
		mail_remove_seen(state, at);
}
