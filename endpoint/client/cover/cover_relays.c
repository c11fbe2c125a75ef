// SPDX-License-Identifier: BSD-3-Clause
// See cover_relays.h.
#include "endpoint/client/cover/cover_relays.h"

#include <string.h>

static const struct cover_relay *find(const struct cover_relays *relays, const uint8_t *key)
{
	for (unsigned i = 0; i < relays->count; i++)
		if (memcmp(relays->relays[i].key, key, ENDPOINT_KEY_SIZE) == 0)
			return &relays->relays[i];
	return NULL;
}

static void add(struct cover_relays *relays, const struct cover_relays *before,
	const struct endpoint_contact *contact)
{
	for (size_t i = 0; i < contact->relay_count && relays->count < COVER_RELAYS_MAX; i++) {
		const uint8_t *key = contact->relays[i].key;
		if (!contact->relays[i].has_key || find(relays, key) != NULL)
			continue;
		const struct cover_relay *known = find(before, key);
		relays->relays[relays->count] = known != NULL ? *known : (struct cover_relay){0};
		memcpy(relays->relays[relays->count++].key, key, ENDPOINT_KEY_SIZE);
	}
}

void cover_relays_read(struct cover_relays *relays, const struct contacts *contacts,
	struct hidden_boxes *boxes, uint64_t now_ms)
{
	const struct cover_relays before = *relays;
	struct cover_relay *oldest = &relays->relays[0]; // without contacts, any key will do

	if (relays->version != contacts->version) {
		relays->version = contacts->version;
		relays->count = 0;
		for (size_t i = 0; i < contacts->count; i++) {
			const struct endpoint_contact card =
				contacts_entry_card(&contacts->entries[i]);
			add(relays, &before, &card);
		}
	}
	for (unsigned i = 1; i < relays->count; i++)
		if (relays->relays[i].read_ms < oldest->read_ms)
			oldest = &relays->relays[i];
	oldest->read_ms = now_ms;
	hidden_boxes_look_for(boxes, oldest->key, now_ms);
}

bool cover_relays_store(
	struct cover_relays *relays, const struct hidden_boxes *boxes, uint64_t now_ms)
{
	bool complete = true;

	for (unsigned i = 0; i < relays->count; i++) {
		struct cover_relay *relay = &relays->relays[i];
		if (hidden_boxes_find(boxes, relay->key, now_ms, &relay->box)) {
			relay->found = true;
			relay->read_ms = now_ms;
		}
		complete = complete && relay->read_ms != 0;
	}
	return complete;
}

bool cover_relays_find(const struct cover_relays *relays, const struct hidden_boxes *boxes,
	const uint8_t key[static ENDPOINT_KEY_SIZE], uint64_t now_ms, struct box_relay *out)
{
	const struct cover_relay *relay = find(relays, key);

	if (relay == NULL || !relay->found)
		return hidden_boxes_find(boxes, key, now_ms, out);
	*out = relay->box;
	return true;
}
