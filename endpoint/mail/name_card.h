// SPDX-License-Identifier: BSD-3-Clause
// The sealed card in a name's record, and the key that owns the record. Both need the name's VOPRF
// output, whose first half is the id that the relay sees. Pure functions.
#pragma once

#include "endpoint/contact.h"
#include "lib/wire/names.h"

// A card before it is sealed.
struct name_card {
	uint8_t size[4], bytes[NAMES_CARD_MAX];
};

// Returns false if the card has no relay, or is too long for a record.
bool name_card_pack(struct name_card *out, const struct endpoint_contact *card);
// Seals the card under the record's nonce.
void name_card_seal(struct names_record *record, const struct name_card *card,
	const struct voprf_output *output);
// Returns false unless the record holds a card of its owner's identity.
[[nodiscard]] bool name_card_open(struct endpoint_contact *out, const struct names_record *record,
	const struct voprf_output *output);

// Blind an identity key and its secret for one name.
void name_owner_key(uint8_t out[static 32], const uint8_t identity_key[static 32],
	const struct voprf_output *output);
void name_owner_secret(struct blinding_secret *out, const uint8_t identity_seed[static 32],
	const struct voprf_output *output);
