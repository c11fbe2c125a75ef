// SPDX-License-Identifier: BSD-3-Clause
// Leaves keys at our own relay, for this month and the next one, by which strangers can write a
// first letter. New ones follow when few are left, when they are a week old, or when the relay
// does not hold our newest ones.
#include "endpoint/mail/private.h"

#include <sodium.h>

#include <assert.h>
#include <string.h>

enum {
	ITEMS = 50, // one-time items of an upload
	FEW = 20,
	RENEWED = 7 * MAIL_DAY,
	// With so many secrets only the daily check remains. Otherwise a relay that forgets on
	// purpose could fill the state.
	MANY_SECRETS = 4096,
	VERSION_LEAP = 16, // far more than a restored state gains by the uploads that it tries
};

static struct mail_prekey_batch *find_batch(
	const struct mail *m, struct mail_state *state, uint32_t month)
{
	for (uint32_t i = 0; i < state->prekey_batch_count; i++)
		if (state->prekey_batches[i].month == month &&
			memcmp(state->prekey_batches[i].relay_key, m->mailbox, MAIL_KEY_SIZE) == 0)
			return &state->prekey_batches[i];
	return NULL;
}

static uint32_t month_now(const struct mail *m)
{
	return services_month(mail_epoch(m));
}

// ---- proofs ----

static int ask_signed(struct mail *m, struct mail_request *request, const char *method,
	const char *path, size_t size, const struct blinding_secret *secret,
	const uint8_t blinded[static BLINDING_KEY_SIZE])
{
	const size_t covered = size - BLINDING_SIGNATURE_SIZE;
	struct services_proven proven;
	char what[SERVICES_CHUNK_PATH_SIZE];

	strcpy(what, method);
	strcat(what, " ");
	strcat(what, path);
	services_proven_make(&proven, what, m->relay_key, m->body, covered);
	blinding_sign(m->body + covered, proven.message, proven.size, secret, blinded);
	return mail_ask(request, method, path, m, size);
}

int mail_put_prekeys(struct mail *m, const struct blinding_secret *delivery, const uint8_t *key,
	struct services_prekeys body, struct mail_request *request)
{
	struct blinding_secret secret;
	uint8_t blinded[BLINDING_KEY_SIZE];

	epoch_secret_key(
		&secret, blinded, delivery, m->namespace_id, key, services_month_epoch(body.month));
	body.cookie = m->credit.cookie;
	body.credit = m->credit.bytes;
	body.key = blinded;
	const int result = ask_signed(m, request, "PUT", "/v1/prekeys",
		services_prekeys_build(m->body, MAIL_BODY_MAX, &body), &secret, blinded);
	sodium_memzero(&secret, sizeof(secret));
	return result;
}

// ---- an upload ----

static bool is_former(const struct mail *m)
{
	return !m->is_further && m->ring.count > 1 &&
	       keyring_find(&m->ring, m->self.identity) != m->ring.keys;
}

static uint8_t bundle_flags(const struct mail *m)
{
	return BUNDLE_READS_FORMAT_2 | BUNDLE_READS_RECORDS | BUNDLE_READS_NOTES |
	       (is_former(m) ? BUNDLE_IS_FORMER : 0);
}

// Returns what a prekey batch notes of its bundle. Release 0.3 notes the digest alone, so an
// upgrade and a downgrade both replace the bundle's flags.
static uint32_t bundle_digest(const struct mail *m)
{
	return m->devices_digest ^ (uint32_t)(bundle_flags(m) & ~BUNDLE_READS_FORMAT_2) << 16;
}

bool mail_installation(const struct mail_state *state, uint16_t *out)
{
	for (uint32_t i = state->secret_count; i-- > 0;) {
		const struct mail_secret *secret = &state->secrets[i];
		if (secret->kind != MAIL_LAST_RESORT)
			continue;
		*out = bundle_installation(&(struct bundle){
			.prekey_id = secret->bundle, .last_resort_id = secret->id});
		return true;
	}
	return false;
}

static uint32_t new_id(struct mail *m)
{
	uint32_t id;

	do
		mail_random(m, &id, sizeof(id));
	while (id == 0);
	return id;
}

// Returns when the secrets of a month are wiped. The relay says only how far the month's end is.
static uint32_t end_of_secrets(const struct mail *m, uint32_t month)
{
	const uint64_t end = (month + UINT64_C(1)) * SERVICES_MONTH_EPOCHS * m->epoch_seconds;
	const uint64_t life = end - m->relay_now + MAIL_KEY_GRACE;

	return m->now + (life < MAIL_KEY_LIFE ? (uint32_t)life : MAIL_KEY_LIFE);
}

// Returns the time for a new bundle. Senders refuse a bundle that is older than one they have seen.
// So the time grows also if a clock goes back, and no single clock can move it into the future.
static uint32_t bundle_time(const struct mail *m, const struct mail_state *state)
{
	uint32_t time = mail_clock_earlier(m);

	for (uint32_t i = 0; i < state->prekey_batch_count; i++) {
		const uint32_t dated = state->prekey_batches[i].dated;
		if (dated > time && dated <= (uint64_t)mail_clock_later(m) + MAIL_DAY)
			time = dated;
	}
	// If the relay's clock stands, senders must still be able to tell the newer bundle.
	return mail_clock_beyond(m, time, MAIL_DAY) ? time + 1 : time;
}

// A new key pair whose secret is noted. bundle: the prekey's id, 0: this is it. x25519, kem: NULL:
// not needed. 0: no memory.
static uint32_t make_secret(struct mail *m, struct mail_state *state, enum mail_secret_kind kind,
	uint32_t month, uint32_t bundle, uint8_t *x25519, uint8_t *kem)
{
	struct mail_secret *secret = mail_add_secret(state);
	struct mlkem1024_secret unused;

	if (secret == NULL)
		return 0;
	mail_store_yield(state);
	secret->kind = (uint8_t)kind;
	secret->id = new_id(m);
	secret->bundle = bundle != 0 ? bundle : secret->id;
	secret->until = end_of_secrets(m, month);
	mail_random(m, secret->x25519, sizeof(secret->x25519));
	mail_random(m, secret->kem_seed, sizeof(secret->kem_seed));
	if (x25519 != NULL)
		crypto_scalarmult_base(x25519, secret->x25519);
	if (kem != NULL && mlkem1024_derive(kem, &unused, secret->kem_seed) != 0)
		return 0;
	sodium_memzero(&unused, sizeof(unused));
	return secret->id;
}

// Letters to them may be on their way.
static void replace_secrets(const struct mail *m, struct mail_state *state, uint32_t prekey)
{
	for (uint32_t i = 0; prekey != 0 && i < state->secret_count; i++)
		if (state->secrets[i].bundle == prekey &&
			state->secrets[i].until > m->now + MAIL_KEY_GRACE)
			state->secrets[i].until = m->now + MAIL_KEY_GRACE;
}

static bool make_bundle(struct mail *m, struct mail_state *state, const struct bundle_month *month,
	struct mail_prekey_batch *batch, uint8_t *sealed)
{
	const uint32_t number = batch->month;
	struct bundle bundle = {.flags = bundle_flags(m), .time = bundle_time(m, state)};
	uint8_t nonce[BUNDLE_NONCE_SIZE];
	uint16_t installation = 0;
	const bool is_installed = mail_installation(state, &installation);

	mail_reply_begin(m, state);
	memcpy(bundle.identity, m->self.identity, MAIL_KEY_SIZE);
	bundle.device_count = m->others.count;
	static_assert(sizeof(bundle.devices) == sizeof(m->others.keys), "one limit");
	memcpy(bundle.devices, m->others.keys, sizeof(bundle.devices));
	batch->devices = bundle_digest(m);
	replace_secrets(m, state, batch->prekey);
	bundle.prekey_id = make_secret(m, state, MAIL_PREKEY, number, 0, bundle.prekey, NULL);
	batch->prekey = bundle.prekey_id;
	batch->dated = bundle.time;
	bundle.last_resort_id = make_secret(
		m, state, MAIL_LAST_RESORT, number, batch->prekey, NULL, bundle.last_resort);
	if (bundle.last_resort_id == 0)
		return false;
	bundle_set_term(&bundle, m->term);
	if (is_installed)
		bundle_set_installation(&bundle, installation);
	state->secrets[state->secret_count - 1].id = bundle.last_resort_id;
	mail_random(m, nonce, sizeof(nonce));
	return bundle_seal(sealed, &bundle, month, m->identity_seed, nonce) == 0;
}

static bool make_item(struct mail *m, struct mail_state *state, const struct bundle_month *month,
	const struct mail_prekey_batch *batch, uint8_t *sealed)
{
	struct bundle_item item;
	uint8_t nonce[BUNDLE_NONCE_SIZE];

	item.id = make_secret(
		m, state, MAIL_ONE_TIME, batch->month, batch->prekey, item.one_time, item.kem);
	mail_random(m, nonce, sizeof(nonce));
	return bundle_item_seal(sealed, &item, month, m->identity_seed, nonce) == 0;
}

static int upload(
	struct mail *m, struct mail_state *state, uint32_t number, struct mail_request *request)
{
	struct mail_prekey_batch *batch = find_batch(m, state, number);
	uint8_t *const items = m->part, *const bundle = m->part + ITEMS * SERVICES_ITEM_SIZE;
	struct bundle_month month;
	static_assert(ITEMS * SERVICES_ITEM_SIZE + SERVICES_BUNDLE_SIZE <= MAIL_HASHED, "room");

	if (!m->credit.is_held)
		return MAIL_ASK_FOR_CREDIT;
	if (batch == NULL ? m->devices_digest != 0 : batch->devices != bundle_digest(m))
		mail_pull_reset(m, state); // our queue may be another one
	if (batch == NULL)
		batch = mail_add_prekey_batch(state);
	if (batch == NULL)
		return mail_fail(m, MAIL_NO_MEMORY);
	memcpy(batch->relay_key, m->mailbox, MAIL_KEY_SIZE);
	batch->month = number;
	// A term's first version is that of a stand-in.
	const uint32_t least = (m->term << MAIL_TERM_SHIFT) + (m->others.count > 0);
	if (batch->version < least)
		batch->version = least;
	batch->version++;
	batch->time = 0;
	bool made = bundle_month_make(&month, m->namespace_id, m->self.delivery, number) == 0 &&
		    make_bundle(m, state, &month, batch, bundle);
	for (unsigned i = 0; made && i < ITEMS; i++)
		made = make_item(m, state, &month, batch, items + i * SERVICES_ITEM_SIZE);
	if (!made)
		return mail_fail(m, MAIL_NO_MEMORY);
	const struct services_prekeys body = {.month = number,
		.address = month.address,
		.version = batch->version,
		.count = ITEMS,
		.bundle = bundle,
		.items = items};
	m->month = number;
	m->asks_left = m->checks_prekeys = false;
	state->changed = true;
	return mail_put_prekeys(m, &m->delivery, m->self.delivery, body, request);
}

// ---- how many are left ----

int mail_ask_left(struct mail *m, const struct blinding_secret *delivery, const uint8_t *key,
	uint32_t number, struct mail_request *request)
{
	struct bundle_month month;
	struct blinding_secret secret;
	uint8_t blinded[BLINDING_KEY_SIZE];

	if (bundle_month_make(&month, m->namespace_id, key, number) != 0)
		return mail_fail(m, MAIL_UNKNOWN);
	epoch_secret_key(
		&secret, blinded, delivery, m->namespace_id, key, services_month_epoch(number));
	const struct services_ask_left body = {.cookie = m->credit.cookie,
		.month = number,
		.address = month.address,
		.key = blinded};
	const int result = ask_signed(m, request, "POST", "/v1/prekeys/left",
		services_ask_left_build(m->body, MAIL_BODY_MAX, &body), &secret, blinded);
	sodium_memzero(&secret, sizeof(secret));
	return result;
}

static int ask_left(struct mail *m, uint32_t number, struct mail_request *request)
{
	m->month = number;
	m->asks_left = true;
	m->checks_prekeys = false;
	return mail_ask_left(m, &m->delivery, m->self.delivery, number, request);
}

// ---- the work ----

bool mail_is_displaced(const struct mail *m, const struct mail_state *state)
{
	const struct mail_roster *roster = mail_find_roster(state, &m->own_card);

	return !m->is_further && roster != NULL && roster->term > m->term;
}

// Returns true if the relay's version claims a later term, which its bundle then has to prove.
static bool claims_term(struct mail *m, uint32_t version)
{
	if (m->is_further || m->later_term == TERM_UNPROVEN ||
		version >> MAIL_TERM_SHIFT <= m->term)
		return false;
	m->later_term = TERM_CLAIMED;
	return true;
}

// Notes the term of a bundle that another installation has signed.
static void check_term(struct mail *m, struct mail_state *state, const uint8_t *body, size_t size)
{
	struct mail_taken taken;

	m->later_term = TERM_UNPROVEN;
	if (mail_open_bundle(m, &m->own_card, body, size, &taken) &&
		mail_find_secret(state, MAIL_PREKEY, taken.bundle.prekey_id) == NULL &&
		((taken.bundle.flags & BUNDLE_READS_RECORDS) == 0 ||
			bundle_term(&taken.bundle) > m->term))
		(void)mail_note_roster(m, state, &m->own_card, &taken);
}

// Returns true if we have made prekeys for this mailbox, for a month before `month`.
static bool has_batch_before(const struct mail *m, const struct mail_state *state, uint32_t month)
{
	for (uint32_t i = 0; i < state->prekey_batch_count; i++)
		if (state->prekey_batches[i].month < month &&
			memcmp(state->prekey_batches[i].relay_key, m->mailbox, MAIL_KEY_SIZE) == 0)
			return true;
	return false;
}

static int prekeys_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	const bool checks =
		m->checks_prekeys &&
		state->secret_count < MANY_SECRETS * (m->ring.count > 1 ? m->ring.count : 1U);

	if (mail_is_displaced(m, state))
		return mail_fail(m, MAIL_DISPLACED);
	if (m->later_term == TERM_CLAIMED)
		return mail_ask_bundle(m, m->namespace_id, &m->own_card, request);
	mail_pull_ensure_start(m, state, has_batch_before(m, state, UINT32_MAX));
	for (uint32_t i = 0; i < MAIL_MONTHS && m->late_trouble == MAIL_NO_TROUBLE; i++) {
		const uint32_t month = month_now(m) + i;
		const struct mail_prekey_batch *batch = find_batch(m, state, month);
		// A later state's prekeys would have expired, too, so no version shows a backup.
		if (batch == NULL && i == 0 && !m->is_at_former && m->calls.behind != NULL &&
			has_batch_before(m, state, month))
			m->calls.behind(m->calls.context);
		if (batch == NULL || batch->time == 0 || batch->devices != bundle_digest(m) ||
			mail_clock_beyond(m, batch->time, RENEWED) ||
			mail_find_secret(state, MAIL_PREKEY, batch->prekey) == NULL)
			return upload(m, state, month, request);
		if (i == 0 && (checks || mail_clock_beyond(m, batch->checked, MAIL_DAY)))
			return ask_left(m, month, request);
	}
	return MAIL_NOTHING;
}

// The state notes under this id that the relay has had newer prekeys of ours.
static const uint8_t outbid_note[MAIL_ID_SIZE] = "newer prekeys";

// Our own programs share a state, so they know each version that one of them has made.
static void look_elsewhere(const struct mail *m, struct mail_state *state,
	const struct mail_prekey_batch *batch, uint32_t version)
{
	if (version <= batch->version || m->calls.elsewhere == NULL)
		return;
	// Two copies that take turns outbid each other at each fetch.
	if (m->calls.behind != NULL && (!mail_was_read(state, outbid_note) ||
					       version - batch->version >= VERSION_LEAP / 2))
		m->calls.behind(m->calls.context);
	m->calls.elsewhere(m->calls.context);
	(void)mail_put_read(state, outbid_note, m->now + MAIL_COPY_LIFE);
}

// Returns the time from which new prekeys age. If a snapshot has brought our clock back, their
// bundle may look older than one that senders know. The next is then due once our clock catches up.
static uint32_t start_of_week(const struct mail *m, const struct mail_state *state)
{
	const bool may_be_stale = m->relay_now > m->now && mail_was_read(state, outbid_note);

	return may_be_stale && m->relay_now - m->now < RENEWED ? m->relay_now - RENEWED : m->now;
}

void mail_prekeys_outdate_backups(const struct mail *m, struct mail_state *state)
{
	for (uint32_t i = 0; i < MAIL_MONTHS && state->secret_count < MANY_SECRETS; i++) {
		struct mail_prekey_batch *batch = find_batch(m, state, month_now(m) + i);
		if (batch == NULL || batch->time == 0)
			continue;
		batch->version += VERSION_LEAP;
		batch->time = 0;
		state->changed = true;
	}
}

// Marks the keys of both months for a new upload, after the relay or we have lost data.
static void renew_all(struct mail *m, struct mail_state *state)
{
	struct mail_roster *roster = mail_find_roster(state, &m->own_card);

	if (roster != NULL) // the first device's prekeys may be gone, too
		roster->checked = 0;
	mail_pull_reset(m, state);
	mail_outbox_store_lost(m, state);
	for (uint32_t i = 0; i < MAIL_MONTHS; i++) {
		struct mail_prekey_batch *batch = find_batch(m, state, m->month + i);
		if (batch != NULL)
			batch->time = 0;
	}
}

// A state that was restored, another program of ours, or another device: the next version is
// higher.
static void prekeys_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct mail_prekey_batch *batch = find_batch(m, state, m->month);
	struct services_error error;
	struct services_left left;

	if (status != 0 && whole && m->later_term == TERM_CLAIMED) {
		check_term(m, state, body, size);
		return;
	}
	if (status == 0 || !whole || batch == NULL)
		return;
	if (status == 409 && services_error_parse(body, size, &error) == 0) {
		if (claims_term(m, error.detail))
			return;
		if (error.detail == UINT32_MAX) // no upload can outbid it
			mail_fail(m, MAIL_UNKNOWN);
		// The first one of a month cannot collide with an earlier one of ours.
		look_elsewhere(m, state, batch, error.detail + (batch->version == 1 ? 1 : 0));
		batch->version = error.detail;
		mail_pull_reset(m, state);
	} else if (status == 404 && m->asks_left) { // the relay has lost them
		renew_all(m, state);
	} else if (status == 404) { // it takes none: tomorrow again
		batch->time = batch->checked = m->now;
	} else if (status != 200 || services_left_parse(body, size, &left) != 0) {
		mail_fail(m, MAIL_UNKNOWN);
	} else if (!claims_term(m, left.version)) {
		const bool daily = m->asks_left && mail_clock_beyond(m, batch->checked, MAIL_DAY);
		if (daily || !m->asks_left)
			batch->checked = m->now;
		m->looks_back |= daily;
		look_elsewhere(m, state, batch, left.version);
		if (!m->asks_left)
			batch->time = start_of_week(m, state);
		else if (left.version != batch->version) // a rollback, here or at the relay
			renew_all(m, state);
		else if (daily && left.items < FEW) // senders must not decide how often we pay
			batch->time = 0;
		else if (!daily)
			return; // nothing has changed, so the state's file is not written
		if (left.version > batch->version)
			batch->version = left.version;
	}
	state->changed = true;
}

// Lets the dialog go on if the relay's disk is full, because fetching letters frees space there.
// A fetch also goes on if the store does not answer for the prekeys. The first of several devices
// then cannot tell whose queue this is, and takes only the letters that it can open.
static void prekeys_refused(struct mail *m, struct mail_state *state, unsigned status)
{
	const struct mail_prekey_batch *batch = find_batch(m, state, m->month);

	if (status == 429 && m->later_term != TERM_CLAIMED && m->is_at_own) {
		m->may_be_displaced = !m->is_further && m->devices_digest != 0;
		m->late_trouble = m->asks_left ? MAIL_PARTLY : m->trouble;
		m->trouble = MAIL_NO_TROUBLE;
	}
	if (status != 507)
		return;
	m->late_trouble = m->trouble;
	m->trouble = MAIL_NO_TROUBLE;
	// The secrets of refused uploads would fill the state.
	for (uint32_t i = state->secret_count; batch != NULL && batch->time == 0 && i-- > 0;)
		if (!m->asks_left && state->secrets[i].bundle == batch->prekey)
			mail_remove_secret(state, i);
}

const struct mail_work mail_work_prekeys = {
	.next = prekeys_next, .answer = prekeys_answer, .refused = prekeys_refused};
