// SPDX-License-Identifier: BSD-3-Clause
// Publishes the list of devices from a further device, while the first one is away.
//
// Senders find the list in the card's bundle. The stand-in bundle has the term's lowest version, so
// it only fills a gap, and the first device replaces it. No device keeps the secrets of its keys.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <string.h>

static bool make_keys(struct mail *m, struct bundle *bundle)
{
	uint8_t seed[MLKEM1024_SEED_SIZE];
	struct mlkem1024_secret secret;

	mail_random(m, seed, sizeof(seed));
	crypto_scalarmult_base(bundle->prekey, seed);
	mail_random(m, seed, sizeof(seed));
	const int result = mlkem1024_derive(bundle->last_resort, &secret, seed);
	sodium_memzero(seed, sizeof(seed));
	sodium_memzero(&secret, sizeof(secret));
	return result == 0;
}

static bool make_bundle(
	struct mail *m, const struct mail_roster *roster, const struct bundle_month *month)
{
	struct bundle bundle = {
		.flags = BUNDLE_READS_FORMAT_2 | BUNDLE_READS_RECORDS | BUNDLE_STANDS_IN,
		.time = mail_clock_earlier(m),
		.prekey_id = 1, // a new id would make senders repeat their letters
		.device_count = roster->devices.count};
	uint8_t nonce[BUNDLE_NONCE_SIZE];

	memcpy(bundle.identity, m->self.identity, MAIL_KEY_SIZE);
	memcpy(bundle.devices, roster->devices.keys, sizeof(bundle.devices));
	bundle_set_term(&bundle, roster->term);
	mail_random(m, nonce, sizeof(nonce));
	return make_keys(m, &bundle) &&
	       bundle_seal(m->part, &bundle, month, m->identity_seed, nonce) == 0;
}

static int stand_in_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	const struct mail_roster *roster = mail_find_roster(state, &m->own_card);
	struct bundle_month month;

	if (m->stand_ins_left == 0 || roster == NULL)
		return MAIL_NOTHING;
	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	const uint32_t number = services_month(mail_epoch(m)) + MAIL_MONTHS - m->stand_ins_left;
	if (bundle_month_make(&month, m->namespace_id, m->own_card.delivery, number) != 0 ||
		!make_bundle(m, roster, &month))
		return mail_fail(m, MAIL_NO_MEMORY);
	return mail_put_prekeys(m, &m->card_delivery, m->own_card.delivery,
		(struct services_prekeys){.month = number,
			.address = month.address,
			.version = (roster->term << MAIL_TERM_SHIFT) + 1,
			.bundle = m->part},
		request);
}

static void stand_in_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	(void)state, (void)body, (void)size, (void)whole;
	if (status != 0) // 409: the month has a bundle
		m->stand_ins_left--;
}

const struct mail_work mail_work_stand_in = {.next = stand_in_next, .answer = stand_in_answer};
