// SPDX-License-Identifier: BSD-3-Clause
// See mail.h. What all dialogs share: the list of works, cookies and credit, errors.
#include "endpoint/mail/private.h"

#include "lib/wire/native.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
	UNANSWERED_MAX = 3,
	STEP_PARTS = 8,   // of MAIL_HASHED bytes that one step hashes
	BUSY_S = 60,      // if the relay does not say how long
	RESENDS_MAX = 32, // in one dialog, so that they do not fill the contact's queue
};

static const struct mail_work *const own_works[] = {&mail_work_prekeys, &mail_work_pull,
	&mail_work_wake, &mail_work_fetch, &mail_work_roster, &mail_work_stand_in, NULL};
static const struct mail_work *const own_keys_works[] = {
	&mail_work_prekeys, &mail_work_roster, &mail_work_stand_in, NULL};
// The pull comes first, because a former relay may give us no credit. Our devices hear of the move.
static const struct mail_work *const former_works[] = {&mail_work_pull, &mail_work_fetch,
	&mail_work_letters, &mail_work_devices, &mail_work_prekeys, NULL};
// Our devices get the new keys first, because a thief may have taken the rest of this card.
static const struct mail_work *const former_keys_works[] = {&mail_work_letters, &mail_work_devices,
	&mail_work_prekeys, &mail_work_pull, &mail_work_wake, &mail_work_fetch, &mail_work_roster,
	&mail_work_stand_in, NULL};
static const struct mail_work *const left_works[] = {&mail_work_pull, &mail_work_fetch, NULL};
static const struct mail_work *const files_works[] = {&mail_work_fetch, NULL};
static const struct mail_work *const contact_works[] = {&mail_work_readers, &mail_work_upload,
	&mail_work_letters, &mail_work_remind, &mail_work_devices, NULL};

// ---- small things for all works ----

int mail_fail(struct mail *m, enum mail_trouble trouble)
{
	m->trouble = trouble;
	return MAIL_FAILED;
}

void mail_random(struct mail *m, void *out, size_t size)
{
	if (m->calls.random != NULL)
		m->calls.random(m->calls.context, out, size);
	else
		randombytes_buf(out, size);
}

int mail_ask(struct mail_request *request, const char *method, const char *path, struct mail *m,
	size_t size)
{
	request->method = method;
	snprintf(request->path, sizeof(request->path), "%s", path);
	request->header[0] = 0;
	request->body = m->body;
	request->size = size;
	return MAIL_ASK;
}

uint32_t mail_epoch(const struct mail *m)
{
	return epoch_at(m->relay_now, m->epoch_seconds);
}

bool mail_address_at(uint8_t out[static EPOCH_ADDRESS_SIZE], const uint8_t *namespace_id,
	const uint8_t *delivery, uint32_t epoch, struct memo *memo)
{
	uint8_t key[BLINDING_KEY_SIZE];
	struct memo_name name;

	MEMO_NAME(&name, "address", {namespace_id, MAIL_KEY_SIZE}, {delivery, MAIL_KEY_SIZE},
		{&epoch, sizeof(epoch)});
	if (memo_get(memo, &name, out, EPOCH_ADDRESS_SIZE))
		return true;
	if (epoch_public_key(key, namespace_id, delivery, epoch) != 0)
		return false;
	epoch_address(out, namespace_id, key, epoch);
	memo_put(memo, &name, out, EPOCH_ADDRESS_SIZE);
	return true;
}

struct mail_person mail_person_of(const struct endpoint_contact *contact)
{
	struct mail_person person;

	memcpy(person.identity, contact->identity_key, MAIL_KEY_SIZE);
	memcpy(person.delivery, contact->peer.delivery_key, MAIL_KEY_SIZE);
	return person;
}

struct mail_person mail_person_of_sender(const struct letter_sender *sender)
{
	struct mail_person person;

	memcpy(person.identity, sender->identity, MAIL_KEY_SIZE);
	memcpy(person.delivery, sender->delivery, MAIL_KEY_SIZE);
	return person;
}

uint8_t mail_size_for(size_t size)
{
	uint8_t number = 0;

	while (number < SERVICES_LETTER_SIZES - 1 && services_letter_size[number] < size)
		number++;
	return number;
}

bool mail_same_person(const struct mail_person *a, const struct mail_person *b)
{
	return memcmp(a, b, sizeof(*a)) == 0;
}

void mail_hash_begin(struct mail_hash *hash)
{
	blake3_begin(&hash->state);
	hash->done = 0;
}

int mail_hash_up(struct mail *m, uint64_t size,
	bool (*read)(void *context, uint64_t offset, uint8_t *out, size_t size))
{
	for (unsigned i = 0; i < STEP_PARTS && m->hash.done < size; i++) {
		const uint64_t left = size - m->hash.done;
		const size_t now = left < MAIL_HASHED ? (size_t)left : MAIL_HASHED;
		if (!read(m->calls.context, m->hash.done, m->part, now))
			return MAIL_FAILED;
		blake3_add(&m->hash.state, m->part, now);
		m->hash.done += now;
	}
	return m->hash.done == size ? MAIL_NOTHING : MAIL_AGAIN;
}

// ---- cookie and credit ----

static void take_node(struct mail *m, const uint8_t *body, uint32_t now)
{
	struct services_node node;

	if (services_node_parse(body, SERVICES_NODE_SIZE, &node) != 0)
		return;
	m->offers = node.offers;
	m->epoch_seconds = node.epoch_seconds;
	m->epochs = node.epochs;
	m->ahead = (int64_t)node.time - now;
	mail_clock_set(m, now);
	m->credit.is_held = false;
	mail_credit_take_node(&m->credit, &node);
}

static int buy_next(struct mail *m, struct mail_state *state, struct mail_request *request)
{
	(void)state;
	const enum mail_step step = mail_credit_buy(&m->credit, &m->calls, request, &m->trouble);
	if (m->wallet != NULL) // the token is on its way, so no other dialog may offer it
		m->wallet->own.keeps_token = false;
	return (int)step;
}

static void buy_answer(struct mail *m, struct mail_state *state, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	(void)state, (void)whole;
	mail_credit_bought(&m->credit, status, body, size);
	if (m->wallet != NULL && (m->credit.is_held || memcmp(m->wallet->relay_key, m->relay_key,
							       MAIL_KEY_SIZE) == 0))
		mail_wallet_at(m->wallet, m->relay_key)->own = m->credit;
}

static void buy_refused(struct mail *m, struct mail_state *state, unsigned status)
{
	buy_answer(m, state, status, NULL, 0, true);
}

void mail_use_wallet(struct mail *m, struct mail_wallet *wallet)
{
	if (m->credit.is_held) // for free
		return;
	m->wallet = mail_wallet_at(wallet, m->relay_key);
	m->credit.is_held = wallet->own.is_held;
	memcpy(m->credit.bytes, wallet->own.bytes, sizeof(m->credit.bytes));
	m->credit.keeps_token = wallet->own.keeps_token;
	m->credit.token = wallet->own.token;
}

static const struct mail_work buying = {
	.next = buy_next, .answer = buy_answer, .refused = buy_refused};

// ---- steps ----

static void recall_contact(const struct mail *m, struct mail_state *state)
{
	if (state != NULL && !sodium_is_zero(m->card.identity, MAIL_KEY_SIZE))
		mail_archive_recall(state, m->card.identity);
}

static enum mail_step next_step(
	struct mail *m, struct mail_state *state, struct mail_request *request)
{
	if (m->trouble != MAIL_NO_TROUBLE)
		return MAIL_FAILED;
	if (m->is_at_former && !m->is_at_own && mail_is_displaced(m, state))
		return MAIL_DONE;
	for (const struct mail_work *const *work = m->works; *work != NULL;) {
		m->current = *work++;
		if (m->peeks ? m->current != &mail_work_pull
			     : m->skips_fetching && (m->current == &mail_work_pull ||
							    m->current == &mail_work_fetch))
			continue;
		int step = m->current->next(m, state, request);
		if (step == MAIL_ASK_FOR_CREDIT) {
			m->current = &buying;
			step = buying.next(m, state, request);
		}
		if (step == MAIL_RESTART)
			work = m->works;
		else if (step != MAIL_NOTHING)
			return (enum mail_step)step;
	}
	m->trouble = m->late_trouble;
	return m->trouble == MAIL_NO_TROUBLE ? MAIL_DONE : MAIL_FAILED;
}

enum mail_step mail_next(
	struct mail *m, struct mail_state *state, uint32_t now, struct mail_request *request)
{
	mail_clock_set(m, now);
	recall_contact(m, state);
	// At our own relay letters come first, because a wrong clock would wipe their keys.
	if (!m->aged && (m->works != own_works || m->pulled))
		mail_age(m, state);
	const enum mail_step step = next_step(m, state, request);
	if (!m->aged && step == MAIL_FAILED)
		mail_age(m, state);
	return step;
}

static void refuse(struct mail *m, unsigned status, const struct services_error *error)
{
	m->busy = error->reason == NATIVE_REFUSED_BUSY ? error->detail / 1000 + 1 : BUSY_S;
	switch (status) {
	case 429:
	case 502: // this and 504 come from a reverse proxy
	case 503:
	case 504:
		mail_fail(m, MAIL_BUSY);
		break;
	case 403:
		if (m->current != &buying || m->credit.admission != NATIVE_ADMISSION_TOKEN)
			mail_fail(m, MAIL_UNKNOWN);
		else // the busy relay may have spent a repeated token; the next try takes another
			mail_fail(m, m->credit.repeats_token ? MAIL_BUSY : MAIL_TOKEN_REFUSED);
		break;
	case 507:
		mail_fail(m, MAIL_DISK_FULL);
		break;
	case 404:
	case 405:
		mail_fail(m, MAIL_NOT_OFFERED);
		break;
	default:
		mail_fail(m, MAIL_UNKNOWN);
		break;
	}
}

void mail_answer(struct mail *m, struct mail_state *state, uint32_t now, unsigned status,
	const uint8_t *body, size_t size, bool whole)
{
	struct services_error error = {0};

	mail_clock_set(m, now);
	recall_contact(m, state);
	// A sender can leave a chunk that is too short. That must not hold up the other files.
	const bool is_short = status == 416 && m->current == &mail_work_fetch;
	if (status == 0 || status / 100 == 2 || status == 404 || status == 409 || is_short) {
		m->unanswered = 0;
		m->current->answer(m, state, status, body, size, whole);
		return;
	}
	m->silent = services_error_parse(body, size, &error) == 0 ? error.silent : NULL;
	if (status == 401 && error.node != NULL && ++m->unanswered < UNANSWERED_MAX)
		take_node(m, error.node, now);
	else
		refuse(m, status, &error);
	if (m->current->refused != NULL)
		m->current->refused(m, state, status);
}

// ---- beginning and end ----

// Files go on where they are then, with what was hashed of them.
static bool is_same_dialog(const struct mail *m, const uint8_t relay_key[static MAIL_KEY_SIZE],
	const struct mail_work *const *works, const struct mail_person *to)
{
	return m->works == works && memcmp(m->relay_key, relay_key, MAIL_KEY_SIZE) == 0 &&
	       mail_same_person(&m->card, to);
}

void mail_begin_dialog(struct mail *m, const uint8_t node[static SERVICES_NODE_SIZE],
	const uint8_t relay_key[static MAIL_KEY_SIZE], enum mail_place place,
	const struct endpoint_contact *to, uint32_t now)
{
	static const struct mail_work *const *const works[] = {[MAIL_OWN] = own_works,
		[MAIL_OWN_KEYS] = own_keys_works,
		[MAIL_OWN_CHECKED] = own_keys_works,
		[MAIL_FORMER] = former_works,
		[MAIL_LEFT] = left_works,
		[MAIL_FORMER_KEYS] = former_keys_works,
		[MAIL_FILES] = files_works,
		[MAIL_CONTACT] = contact_works};

	struct mail_person person = m->card;

	m->is_at_former = place == MAIL_FORMER || place == MAIL_LEFT || place == MAIL_FORMER_KEYS;
	m->is_at_own = place == MAIL_OWN || place == MAIL_FORMER_KEYS;
	if (place == MAIL_CONTACT || m->is_at_former) {
		m->to = *to;
		person = mail_person_of(to);
	}
	if (!is_same_dialog(m, relay_key, works[place], &person)) {
		m->open = false;
		m->deleted = 0;
		mail_hash_begin(&m->hash);
	}
	m->person = m->card = person;
	m->devices_served = 0;
	m->knows_devices = false;
	m->skips_device = m->is_at_former;
	if (memcmp(m->relay_key, relay_key, MAIL_KEY_SIZE) != 0)
		m->credit.keeps_token = false;
	memcpy(m->relay_key, relay_key, MAIL_KEY_SIZE);
	for (unsigned i = 0; i < MAIL_KEY_SIZE; i++)
		m->mailbox[i] = relay_key[i] ^ (m->has_new_keys ? m->self.identity[i] : 0);
	take_node(m, node, now);
	m->works = works[place];
	m->trouble = (m->offers & SERVICES_LETTERS) != 0 && (m->offers & SERVICES_PREKEYS) != 0
			     ? MAIL_NO_TROUBLE
			     : MAIL_NOT_OFFERED;
	m->unanswered = 0;
	m->aged = m->is_at_former || place == MAIL_FILES; // its clock wipes no key
	m->pulled = m->chunk_announced = false;
	m->from = m->last = 0;
	m->flooded_epoch = 0;
	mail_pairs_end(m);
	m->has_skipped = m->may_be_displaced = false;
	m->checks_prekeys = m->is_at_own || place == MAIL_OWN_CHECKED;
	m->listing = LISTING_CHECKED;
	m->late_trouble = MAIL_NO_TROUBLE;
	// A program that only posts has not fetched its receipts.
	m->resends_left = mail_is_posting(m) ? 0 : RESENDS_MAX;
}

void mail_post_data(struct mail *m, uint8_t kind, const char *data, size_t size)
{
	m->kind = kind;
	m->text = data;
	m->size = size;
	m->page = MAIL_NO_PAGE;
	m->posted = 0;
	mail_random(m, m->id, sizeof(m->id));
}

void mail_post_file(struct mail *m, const char *name, uint64_t size,
	const uint8_t identity[static MAIL_KEY_SIZE])
{
	m->kind = 'f';
	snprintf(m->name, sizeof(m->name), "%s", name);
	m->name_size = (uint8_t)strlen(m->name);
	m->size = size;
	m->page = MAIL_NO_PAGE;
	memcpy(m->file, identity, MAIL_KEY_SIZE);
	m->posted = 0;
	mail_random(m, m->id, sizeof(m->id));
	m->upload_begun = false;
	mail_hash_begin(&m->hash);
}

void mail_post_id(struct mail *m, const uint8_t id[static MAIL_ID_SIZE])
{
	memcpy(m->id, id, MAIL_ID_SIZE);
}

struct mail *mail_create(const struct mail_owner *owner, const struct mail_calls *calls)
{
	struct mail *m = calloc(1, sizeof(*m));
	uint8_t expanded[crypto_sign_SECRETKEYBYTES];

	if (m == NULL)
		return NULL;
	m->calls = *calls;
	m->piece = SERVICES_CHUNK_MAX;
	m->page = MAIL_NO_PAGE;
	m->part = malloc(MAIL_HASHED);
	m->body = malloc(MAIL_BODY_MAX);
	if (m->part == NULL || m->body == NULL) {
		mail_free(m);
		return NULL;
	}
	memcpy(m->namespace_id, owner->namespace_id, MAIL_KEY_SIZE);
	memcpy(m->identity_seed, owner->identity_seed, MAIL_KEY_SIZE);
	crypto_sign_seed_keypair(m->self.identity, expanded, owner->identity_seed);
	sodium_memzero(expanded, sizeof(expanded));
	blinding_secret_expand(&m->delivery, owner->delivery_seed);
	blinding_secret_public(m->self.delivery, &m->delivery);
	m->own_card = m->self;
	m->has_new_keys = card_keys_are_replacement(owner->identity_seed, owner->delivery_seed);
	return m;
}

void mail_use_memo(struct mail *m, struct memo *memo)
{
	m->memo = memo;
}

void mail_free(struct mail *m)
{
	if (m == NULL)
		return;
	if (m->part != NULL)
		sodium_memzero(m->part, MAIL_HASHED);
	free(m->part);
	free(m->body);
	mail_pairs_end(m);
	sodium_memzero(m, sizeof(*m));
	free(m);
}

enum mail_trouble mail_trouble(const struct mail *m)
{
	return m->trouble;
}

bool mail_take_outdated(struct mail *m)
{
	const bool has_outdated = m->has_outdated;

	m->has_outdated = false;
	return has_outdated;
}

uint32_t mail_busy_seconds(const struct mail *m)
{
	return m->busy;
}

bool mail_is_posting(const struct mail *m)
{
	return m->kind != 0;
}

uint32_t mail_posted_expiry(const struct mail *m)
{
	return m->posted;
}

uint64_t mail_progress(const struct mail *m)
{
	return m->progress;
}

void mail_skip_fetching(struct mail *m, bool peeks)
{
	m->peeks = peeks;
	m->skips_fetching = true;
}

void mail_wait(struct mail *m, uint8_t seconds)
{
	m->wait_s = seconds;
}

bool mail_is_waiting(const struct mail *m)
{
	return m->current == &mail_work_pull && m->has_waited;
}

void mail_limit_piece(struct mail *m, uint32_t bytes)
{
	m->piece = bytes;
}
