// SPDX-License-Identifier: BSD-3-Clause
// Keeps the user's names alive. A round that fetches letters checks each name once a day, and when
// the user's card has changed. See naming.h.
#include "endpoint/account/name_book.h"
#include "endpoint/client/mailbox/mailing_dialog.h"
#include "endpoint/client/identity/naming.h"
#include "endpoint/contact/contact_address.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <string.h>
#include <time.h>

enum { CHECK_S = 86400, RETRY_S = 3600, WARN_S = 120 * 86400 };

// Prefers the stored relays, because the setting "relay" holds for one run.
bool names_own_card(struct operation *op, struct name_card *out)
{
	struct endpoint_contact card;
	struct identity identity;

	if (operation_identity(op, &identity) != BR_OK)
		return false;
	identity_contact(&identity, &card);
	identity_wipe(&identity);
	return name_card_pack(out, card.relay_count > 0 ? &card : &op->self);
}

static json_t *hash_of(const struct name_job *job)
{
	uint8_t hash[BLAKE3_HASH_LENGTH];

	blake3_hash(&job->own, sizeof(job->own), hash);
	hash[0] ^= (uint8_t)job->has_guard;
	return name_book_hex(hash, sizeof(hash));
}

// Returns true if other keys of this account own the name.
static bool is_recoverable(const struct name_job *job)
{
	return (job->outcome == NAME_TAKEN || job->outcome == NAME_HELD) &&
	       name_job_shows_guard(job);
}

static bool is_lost(const struct name_job *job)
{
	return ((job->outcome == NAME_TAKEN || job->outcome == NAME_HELD) &&
		       !is_recoverable(job)) ||
	       (job->outcome == NAME_MISSING && job->action == NAME_RENEW);
}

// Returns true if another device may have given the name away.
static bool may_be_stolen(const struct name_job *job)
{
	return job->action == NAME_RENEW && job->has_guard && !job->was_given &&
	       job->answer.policy != NAMES_LAST_WRITER;
}

// Compares keys if it can, because an address can pair a key with any host. Only an own relay is
// known to have changed its key.
static bool is_same_relay(const struct operation *op, const struct endpoint_contact_relay *noted,
	const struct endpoint_contact_relay *relay)
{
	bool by_host = !relay->has_key;

	for (size_t i = 0; i < op->self.relay_count; i++)
		by_host |= contact_relay_has_address(&op->self.relays[i], &relay->addresses[0]);
	return by_host ? contact_same_relay(noted, relay)
		       : memcmp(noted->key, relay->key, sizeof(relay->key)) == 0;
}

const char *names_find(const struct operation *op, json_t *table, const struct name_address *name)
{
	struct name_address noted;

	for (void *at = json_object_iter(table); at != NULL; at = json_object_iter_next(table, at))
		if (name_address_parse(json_object_iter_key(at), &noted) == NULL &&
			strcmp(noted.name, name->name) == 0 &&
			is_same_relay(op, &noted.relay, &name->relay))
			return json_object_iter_key(at);
	return NULL;
}

bool names_forget(const struct operation *op, json_t *table, const struct name_address *name)
{
	const size_t before = json_object_size(table);

	for (const char *text; (text = names_find(op, table, name)) != NULL;)
		json_object_del(table, text);
	return json_object_size(table) < before;
}

int names_note(struct operation *op, const struct name_job *job)
{
	// A release ends the renewals even if it fails, because the relay may be gone for good.
	const bool ends = is_lost(job) || job->action == NAME_RELEASE;
	char address[NAME_ADDRESS_SIZE];
	struct name_book book;

	if (job->outcome != NAME_DONE && !ends)
		return BR_OK;
	if (operation_check_storage(op, name_book_open(&book, op->storage, true), book.error) !=
		BR_OK)
		return BR_ERROR;
	const bool was_noted = names_forget(op, book.own, &job->address);
	if (job->action == NAME_RELEASE
			? (was_noted && job->outcome != NAME_TAKEN) || job->outcome == NAME_DONE
			: job->action == NAME_CLAIM && !ends)
		names_note_change(op, &book, &job->address, ends);
	if (!is_lost(job) || job->action != NAME_CLAIM)
		(void)names_forget(op, book.lost, &job->address);
	if (ends && may_be_stolen(job))
		json_object_set_new(book.lost, name_address_format(&job->address, address),
			json_integer(time(NULL)));
	const bool is_given = (job->action == NAME_GIVE || job->was_given) &&
			      job->answer.record.kind == NAMES_OFFER &&
			      !names_has_guard(&job->answer.record);
	if (!ends && (was_noted || job->action != NAME_RENEW))
		json_object_set_new(book.own, name_address_format(&job->address, address),
			json_pack("{s:b,s:o,s:I,s:I,s:o,s:o}", "given", is_given, "proof",
				name_book_hex((const uint8_t *)&job->proof, sizeof(job->proof)),
				"until", (json_int_t)names_expiry(&job->answer.record), "due",
				(json_int_t)time(NULL) + CHECK_S, "card", hash_of(job), "output",
				name_book_hex(job->output.bytes, sizeof(job->output))));
	return operation_check_storage(op, name_book_close(&book), book.error);
}

// ---- guards ----

void names_guard(struct mailing *g, struct own_account *own)
{
	struct name_job *job = g->name_job;
	struct card_keys senior = {0};

	job->has_guard = g->updates.guards_names;
	job->reclaims |= job->action == NAME_CLAIM && own->ring.count > 1;
	memcpy(job->guard, own->record.links[0].signer, ENDPOINT_KEY_SIZE);
	memcpy(senior.identity_seed, g->senior != NULL ? g->senior : own->seed, ENDPOINT_KEY_SIZE);
	device_key(senior.identity_seed, senior.identity_key);
	if (job->has_guard && memcmp(senior.identity_key, job->guard, ENDPOINT_KEY_SIZE) == 0)
		keyring_add_former(&own->ring, &senior);
	sodium_memzero(&senior, sizeof(senior));
}

void names_plan_reclaims(struct operation *op)
{
	const json_int_t now = time(NULL);
	struct name_book book;

	if (name_book_open(&book, op->storage, true) != 0) // the renewal reports that
		return;
	for (void *at = json_object_iter(book.lost); at != NULL;
		at = json_object_iter_next(book.lost, at))
		if (json_integer_value(json_object_iter_value(at)) > now - NAMES_HOLD_S)
			json_object_set_new(book.own, json_object_iter_key(at),
				json_pack("{s:I}", "until", now + NAMES_LIFE_S));
	json_object_clear(book.lost);
	for (void *at = json_object_iter(book.own); at != NULL;
		at = json_object_iter_next(book.own, at))
		json_object_set_new(json_object_iter_value(at), "reclaim", json_true());
	(void)operation_check_storage(op, name_book_close(&book), book.error);
}

// ---- proofs ----

static bool read_proof(const json_t *entry, struct name_proof *out)
{
	return name_book_bytes(json_object_get(entry, "proof"), (uint8_t *)out, sizeof(*out));
}

bool names_own_proof(
	const struct operation *op, const struct endpoint_contact *to, struct name_proof *out)
{
	struct name_proof proof;
	struct name_book book;
	unsigned best = 0;

	if (name_book_open(&book, op->storage, false) != 0)
		return false;
	for (void *at = json_object_iter(book.own); at != NULL;
		at = json_object_iter_next(book.own, at)) {
		if (!read_proof(json_object_iter_value(at), &proof))
			continue;
		const unsigned worth = memcmp(proof.answer.record.relay_key, to->relays[0].key,
					       ENDPOINT_KEY_SIZE) == 0
					       ? 2
					       : 1;
		if (worth > best ||
			(worth == best && memcmp(proof.name, out->name, sizeof(proof.name)) < 0)) {
			*out = proof;
			best = worth;
		}
	}
	(void)name_book_close(&book);
	return best > 0;
}

// ---- renewal ----

// Returns the entry of a name that is due, and sets the job's address. NULL: there is none.
static json_t *find_due(const struct name_book *book, struct name_job *job)
{
	const json_int_t now = time(NULL);
	json_t *card = hash_of(job), *found = NULL;

	for (void *at = json_object_iter(book->own); at != NULL && found == NULL;
		at = json_object_iter_next(book->own, at)) {
		json_t *entry = json_object_iter_value(at);
		const json_int_t due = json_integer_value(json_object_get(entry, "due"));
		if (json_is_object(entry) &&
			(due <= now || due > now + CHECK_S ||
				!json_equal(card, json_object_get(entry, "card"))) &&
			name_address_parse(json_object_iter_key(at), &job->address) == NULL &&
			job->address.relay.has_key)
			found = entry;
	}
	json_decref(card);
	return found;
}

// Fills the job for the next name that is due, and postpones that name in case the job fails.
// Returns 1, 0 if none is due, or an error of the book.
static int take_due(struct mailing *g, struct name_book *book)
{
	struct name_job *job = &g->renewal;

	*job = (struct name_job){
		.action = NAME_RENEW, .wants_proof = true, .has_guard = g->updates.guards_names};
	int result = name_book_open(book, g->op->storage, false);
	if (result != 0)
		return result;
	if (json_object_size(book->own) > 0)
		(void)names_own_card(g->op, &job->own);
	const bool is_due = find_due(book, job) != NULL;
	(void)name_book_close(book);
	if (!is_due || (result = name_book_open(book, g->op->storage, true)) != 0)
		return result;
	json_t *entry = find_due(book, job);
	job->has_output =
		read_proof(entry, &job->proof) && name_book_bytes(json_object_get(entry, "output"),
							  job->output.bytes, sizeof(job->output));
	memcpy(job->relay_key, job->address.relay.key, sizeof(job->relay_key));
	job->was_given = json_is_true(json_object_get(entry, "given"));
	job->reclaims = !job->was_given &&
			(g->senior != NULL || json_is_true(json_object_get(entry, "reclaim")));
	g->renewal_until = (uint32_t)json_integer_value(json_object_get(entry, "until"));
	const bool is_taken =
		json_object_update_new(
			entry, json_pack("{s:I,s:o}", "due", (json_int_t)time(NULL) + RETRY_S,
				       "card", hash_of(job))) == 0;
	result = name_book_close(book);
	return result != 0 ? result : is_taken;
}

static void end_renewal(struct mailing *g)
{
	struct name_job *job = &g->renewal;
	char address[NAME_ADDRESS_SIZE], day[MAIL_WORDS_DAY_SIZE];

	g->name_job = NULL;
	name_address_format(&job->address, address);
	(void)names_note(g->op, job);
	if (is_lost(job)) {
		operation_warn(g->op, REASON(NAME_LOST, job->address.name));
		if (may_be_stolen(job) && job->outcome == NAME_TAKEN)
			operation_warn(g->op, REASON(NAME_GIVEN_AWAY, job->address.name));
		naming_emit(g->op, job, "lost", "");
	} else if (is_recoverable(job)) {
		operation_warn(g->op, REASON(NAME_RECOVERABLE, job->address.name));
	} else if (job->outcome == NAME_DONE && may_be_stolen(job) && !name_job_shows_guard(job)) {
		operation_warn(g->op, REASON(NAME_OFFERED, job->address.name));
	} else if (job->outcome != NAME_DONE && g->renewal_until < time(NULL) + WARN_S) {
		operation_warn(g->op,
			REASON(NAME_EXPIRES, mail_words_day(g->renewal_until, day), address));
	}
}

// Follows an own relay to its new address or key.
static void follow_own_relay(const struct mailing *g, struct endpoint_contact_relay *relay)
{
	for (size_t i = 0; i < g->plan.own_count; i++)
		if (g->plan.own[i].has_key && contact_same_relay(&g->plan.own[i], relay))
			*relay = g->plan.own[i];
}

void names_renew_next(struct mailing *g)
{
	struct name_book book;
	int result = 0;

	if (g->name_job != NULL)
		end_renewal(g);
	if (g->op->changes_place && !g->announces) // the names wait for the new keys
		return;
	// A displaced device keeps its names, because it may take the account back.
	while (g->result.reached && g->result.trouble != MAIL_DISPLACED &&
		(result = take_due(g, &book)) > 0) {
		g->name_job = &g->renewal;
		follow_own_relay(g, &g->renewal.address.relay);
		mail_plan_clear(&g->plan);
		if (names_number(g->renewal.own.size) == 0)
			operation_warn(g->op, REASON(NAME_CARD_OUTDATED, g->renewal.address.name));
		else if (naming_plan(g))
			return;
		end_renewal(g);
	}
	if (result < 0)
		operation_warn(g->op, REASON(NAMES_NOT_RENEWED, book.error));
}
