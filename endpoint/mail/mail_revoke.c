// SPDX-License-Identifier: BSD-3-Clause
// Leaves a revocation for a contact who has been away for so long that it has no prekeys. So the
// contact refuses our removed device from its first fetch on (docs/protocol/letters.md).
//
// A revocation is a letter of kind 'm' for prekeys whose secrets are zeros. So only the contact's
// identity key protects it. It gets no receipt: the update stays in the outbox until the contact's
// new prekeys name all of its devices.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

// In mail_sent.prekey. It differs from a stand-in's id, so that bundle still gets the update
// itself.
#define HAS_REVOKED UINT32_MAX

const struct mail_secret mail_revocation_secret;

static bool make_bundle(const struct mail *m, struct bundle *out)
{
	struct mlkem1024_secret unused;

	*out = (struct bundle){0};
	memcpy(out->identity, m->card.identity, MAIL_KEY_SIZE);
	crypto_scalarmult_base(out->prekey, mail_revocation_secret.x25519);
	return mlkem1024_derive(out->last_resort, &unused, mail_revocation_secret.kem_seed) == 0;
}

static void revoke_at(struct mail *m, struct mail_state *state, const struct mail_sent *update,
	const struct bundle *bundle, const uint8_t *device)
{
	static const uint8_t no_id[MAIL_ID_SIZE];
	struct letter_content content = mail_sent_content(update);

	content.id = no_id;
	struct mail_outgoing *letter = mail_seal(m, state, content, bundle, NULL);
	if (letter != NULL)
		memcpy(letter->to.delivery, device, MAIL_KEY_SIZE);
}

// Returns a due update about a new card that has had no letter, or NULL.
static struct mail_sent *find_untold(const struct mail *m, struct mail_state *state)
{
	struct mail_walk walk;
	struct mail_sent *sent =
		mail_cursors_seek(state, &m->person, MAIL_SEARCH_DUE, m->now, &walk);

	while (sent != NULL &&
		(sent->kind != 'm' || sent->prekey != 0 || mail_update_is_query(sent)))
		sent = mail_cursors_next(state, &m->person, MAIL_SEARCH_DUE, m->now, &walk);
	return sent;
}

void mail_revoke(struct mail *m, struct mail_state *state)
{
	struct mail_sent *update = m->shows_record ? find_untold(m, state) : NULL;
	struct bundle bundle;

	if (update == NULL || !make_bundle(m, &bundle))
		return;
	update->prekey = HAS_REVOKED;
	mail_lapse_limit(m, update);
	state->changed = true;
	revoke_at(m, state, update, &bundle, m->person.delivery);
	// With the card's bundle, each device has an update of its own.
	struct mail_roster *roster = m->knows_devices ? NULL : mail_find_roster(state, &m->person);
	if (roster == NULL)
		return;
	roster->checked = m->now; // so the list does not expire
	for (unsigned i = 0; i < roster->devices.count; i++)
		revoke_at(m, state, update, &bundle, roster->devices.keys[i]);
}
