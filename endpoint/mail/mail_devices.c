// SPDX-License-Identifier: BSD-3-Clause
// Gives each device of a contact its own letter, and keeps the lists of devices.
//
// The outbox treats a further device as a person with the contact's identity key and the device's
// key. So receipts, requests and sending again work for each device as they do for the first.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

// A contact chooses the keys in its letters, and each one costs us a request.
enum { SERVED_MAX = 2 * DEVICES_FURTHER_MAX };

// ---- lists ----

struct mail_roster *mail_find_roster(const struct mail_state *state, const struct mail_person *card)
{
	for (uint32_t i = 0; i < state->roster_count; i++)
		if (mail_same_person(&state->rosters[i].card, card))
			return &state->rosters[i];
	return NULL;
}

const struct device_list *mail_devices_of(
	const struct mail_state *state, const struct mail_person *card)
{
	static const struct device_list none;
	const struct mail_roster *roster = mail_find_roster(state, card);

	return roster != NULL ? &roster->devices : &none;
}

const struct mail_person *mail_card_of(
	const struct mail_state *state, const struct mail_person *device)
{
	for (uint32_t i = 0; i < state->roster_count; i++) {
		const struct mail_roster *roster = &state->rosters[i];
		if (memcmp(roster->card.identity, device->identity, MAIL_KEY_SIZE) == 0 &&
			device_list_find(&roster->devices, device->delivery) <
				roster->devices.count)
			return &roster->card;
	}
	return NULL;
}

static bool has_term(const struct bundle *bundle)
{
	return (bundle->flags & BUNDLE_READS_RECORDS) != 0;
}

// Returns true for an older list than the noted one, from a relay or from a restored backup.
static bool is_outdated(
	const struct mail *m, const struct mail_roster *roster, const struct bundle *bundle)
{
	if (has_term(bundle) && bundle_term(bundle) != roster->term)
		return bundle_term(bundle) < roster->term;
	return bundle->time < roster->dated && roster->dated <= m->now + MAIL_DAY;
}

struct mail_roster *mail_note_roster(struct mail *m, struct mail_state *state,
	const struct mail_person *card, const struct mail_taken *taken)
{
	struct mail_roster *roster = mail_find_roster(state, card);

	if (roster == NULL)
		roster = mail_add_roster(state);
	if (roster == NULL) {
		mail_fail(m, MAIL_NO_MEMORY);
		return NULL;
	}
	roster->card = *card;
	roster->checked = m->now;
	state->changed = true;
	if (taken == NULL || is_outdated(m, roster, &taken->bundle))
		return roster;
	const struct bundle *bundle = &taken->bundle;
	roster->dated = bundle->time;
	if (has_term(bundle))
		roster->term = bundle_term(bundle);
	else if (mail_same_person(card, &m->own_card)) // release 0.3 does not sign it
		roster->term = taken->version >> MAIL_TERM_SHIFT;
	roster->devices.count = 0;
	for (unsigned i = 0; i < bundle->device_count; i++)
		(void)device_list_add(&roster->devices, bundle->devices[i]);
	device_list_remove(&roster->devices, card->delivery);
	return roster;
}

// ---- copies ----

void mail_reader_seed(const uint8_t *seed, const uint8_t *device, uint8_t out[static MAIL_KEY_SIZE])
{
	struct blake3 hash;

	blake3_begin_keyed(&hash, seed);
	blake3_add(&hash, device, MAIL_KEY_SIZE);
	blake3_finish(&hash, out, MAIL_KEY_SIZE);
	blake3_wipe(&hash);
}

static void add_copy(struct mail_state *state, const struct mail_sent *sent, const uint8_t *device)
{
	struct mail_sent *copy = mail_add_sent(state);
	struct services_file file;

	if (copy == NULL)
		return;
	*copy = (struct mail_sent){.to = sent->to,
		.kind = sent->kind,
		.state = MAIL_STORED,
		.time = sent->time,
		.expiry = sent->expiry,
		.since = letter_is_update(sent->kind) ? sent->since : 0,
		.is_unlisted = true};
	memcpy(copy->to.delivery, device, MAIL_KEY_SIZE);
	memcpy(copy->id, sent->id, MAIL_ID_SIZE);
	memcpy(copy->letter, sent->id, MAIL_ID_SIZE);
	memcpy(copy->relay_key, sent->relay_key, MAIL_KEY_SIZE);
	// The relay keeps a chunk until each of its readers is done.
	if (mail_sent_keep_copy(copy, sent->copy, sent->copy_size) && sent->kind == 'f' &&
		services_file_parse(sent->copy, sent->copy_size, &file) == 0)
		mail_reader_seed(
			file.reader_seed, device, copy->copy + (file.reader_seed - sent->copy));
}

void mail_fan_out(struct mail_state *state, const struct mail_sent *sent)
{
	const uint32_t at = mail_find_outgoing(state, sent->letter);
	const struct device_list *devices = mail_devices_of(state, &sent->to);

	if (at == state->outgoing_count || !state->outgoings[at].fans_out || sent->copy == NULL)
		return;
	struct mail_sent original = *sent; // its table may move
	state->outgoings[at].fans_out = false;
	for (unsigned i = 0; i < devices->count; i++)
		add_copy(state, &original, devices->keys[i]);
	sodium_memzero(&original, sizeof(original));
}

// ---- the devices of a dialog, in the order of their keys ----

struct search {
	const struct mail_person *card, *after;
	const struct device_list *devices;
	struct mail_person best;
	bool found;
};

static void consider(struct search *s, const struct mail_person *device)
{
	if (memcmp(device->identity, s->card->identity, MAIL_KEY_SIZE) != 0 ||
		mail_same_person(device, s->card) ||
		(s->after != NULL && memcmp(device, s->after, sizeof(*device)) <= 0) ||
		(s->found && memcmp(device, &s->best, sizeof(*device)) >= 0))
		return;
	s->best = *device;
	s->found = true;
}

// Finds the next further device for which something waits. A device that has written to us gets its
// receipt before we know the list.
static bool search(struct mail_state *state, struct search *s, uint32_t now)
{
	const struct device_list *devices = s->devices;
	struct mail_person device = *s->card;

	for (unsigned i = 0; i < devices->count; i++) {
		memcpy(device.delivery, devices->keys[i], MAIL_KEY_SIZE);
		if (mail_outbox_waits(state, &device, now))
			consider(s, &device);
	}
	for (uint32_t i = 0; i < state->owed_count; i++)
		if (mail_is_due(state->oweds[i].next, now))
			consider(s, &state->oweds[i].to);
	for (uint32_t i = 0; i < state->outgoing_count; i++)
		if (state->outgoings[i].page == MAIL_NO_PAGE)
			consider(s, &state->outgoings[i].to);
	return s->found;
}

bool mail_needs_dialog(struct mail_state *state, const struct mail_person *to, uint32_t now)
{
	mail_archive_recall(state, to->identity);
	return mail_outbox_waits(state, to, now) ||
	       search(state, &(struct search){.card = to, .devices = mail_devices_of(state, to)},
		       now);
}

bool mail_is_at_device(const struct mail *m)
{
	return !mail_same_person(&m->person, &m->card);
}

static int devices_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	// A removed device can publish its own list under a former card.
	const bool is_own = !m->is_further && mail_same_person(&m->card, &m->own_card);
	struct search s = {.card = &m->card,
		.devices = is_own ? &m->others : mail_devices_of(state, &m->card),
		.after = mail_is_at_device(m) ? &m->person : NULL};

	(void)request;
	if (mail_is_posting(m) || m->devices_served == SERVED_MAX || !search(state, &s, m->now))
		return MAIL_NOTHING;
	m->person = s.best;
	m->devices_served++;
	m->skips_device = false;
	return MAIL_RESTART;
}

const struct mail_work mail_work_devices = {.next = devices_next};
