// SPDX-License-Identifier: BSD-3-Clause
// See name_proof.h.
#include "endpoint/mail/name_proof.h"

#include "endpoint/mail/name_card.h"

#include <stdlib.h>
#include <string.h>

// Finishes the sender's lookup once more, which shows that the output belongs to the name.
static bool find_output(
	const struct name_proof *proof, const uint8_t *group, struct voprf_output *out)
{
	uint8_t input[32 + sizeof(proof->name)];
	struct voprf_pending pending;

	memcpy(input, group, 32);
	memcpy(input + 32, proof->name, sizeof(proof->name));
	memcpy(pending.blind, proof->blind, sizeof(pending.blind));
	return voprf_blind_again(&pending, input, 32 + strlen(proof->name)) == 0 &&
	       voprf_finalize(out, &pending, &proof->evaluated.element, 1, proof->evaluated.proof,
		       proof->certificate.voprf_key) == 0;
}

bool name_proof_check(const struct name_proof *proof, const uint8_t identity_key[static 32],
	uint64_t app, uint32_t now, struct name_address *out)
{
	const struct names_record *record = &proof->answer.record;
	struct voprf_output output;
	struct names_find find = {0};
	uint8_t owner[32];

	names_group(find.slot.group, app);
	if (proof->name[NAME_MOST] != 0 || name_address_parse(proof->name, out) != NULL ||
		strcmp(out->name, proof->name) != 0 ||
		llabs((long long)now - names_number(proof->answer.time)) > NAMES_HOLD_S ||
		record->kind == NAMES_RELEASE || now >= names_expiry(record) ||
		!names_is_certified(&proof->certificate, record->relay_key) ||
		!find_output(proof, find.slot.group, &output))
		return false;
	memcpy(find.challenge, proof->challenge, sizeof(find.challenge));
	memcpy(find.slot.id, output.bytes, sizeof(find.slot.id));
	name_owner_key(owner, identity_key, &output);
	out->relay.has_key = true;
	memcpy(out->relay.key, record->relay_key, sizeof(out->relay.key));
	return names_is_stamped(
		       &proof->answer, &find, sizeof(find), proof->certificate.stamp_key) &&
	       memcmp(owner, record->owner, sizeof(owner)) == 0;
}
