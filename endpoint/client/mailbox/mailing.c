// SPDX-License-Identifier: BSD-3-Clause
// See mailing.h.
#include "endpoint/client/mailbox/mailing.h"

#include "endpoint/account/lan_card.h"
#include "endpoint/account/contacts.h"
#include "endpoint/client/store/arrival.h"
#include "endpoint/client/base/private.h"
#include "endpoint/contact/contact_address.h"
#include "lib/crypto/blake3.h"
#include "endpoint/client/mailbox/mailing_dialog.h"

#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { REFETCH_MS = 10000 };

static void begin_dialog(struct mailing *g);
static void add_owed(struct mailing *g);
static bool refresh_account(struct mailing *g);
static void plan_mailbox(struct mailing *g);
static void choose_relays(struct mailing *g, const struct identity *identity);

// ---- rounds ----

static void on_finished(void *context)
{
	struct mailing *g = context;
	struct mailing_result result = g->result;

	result.shown = g->inbox.shown;
	result.failed = g->inbox.failed;
	if (result.code == BR_OK && g->inbox.failed) // said why
		result.code = BR_ERROR;
	result.has_files = g->inbox.has_deferred;
	result.is_removed = g->inbox.is_removed;
	result.is_displaced = g->updates.is_displaced;
	g->inbox.shown = 0;
	g->inbox.failed = g->inbox.has_deferred = g->inbox.is_removed = false;
	g->busy = false;
	g->done(g->context, &result);
}

static void expire_offline(struct mailing *g)
{
	if (mailing_begin_core(g) && mail_file_open(&g->file) == 0) {
		mail_expire(g->mail, &g->file.state, (uint32_t)time(NULL));
		(void)mail_file_close(&g->file);
	}
	mailing_end_core(g);
}

static void finish(struct mailing *g)
{
	dialog_close(g);
	if (!g->leaving && !g->downloads && !g->peeks && !g->result.reached)
		expire_offline(g);
	timer_start(&g->timer, on_finished, 0);
}

// A contact's other relay is for when the first has failed, and our own keys for when something was
// left. Receipts for what has come follow in the same round.
void mailing_next(struct mailing *g)
{
	dialog_close(g);
	if (g->waking.goal != WAKING_RING)
		mailing_end_post(g);
	mailing_end_core(g);
	mailing_end_waking(g);
	do
		g->plan.at = mail_plan_next(&g->plan);
	while (g->plan.at < g->plan.count && g->leaving &&
		(g->sealed == (mailing_dialog(g)->place == MAIL_CONTACT) || dialog_is_needless(g)));
	begin_dialog(g);
}

// Reports once why the queued texts for the dialog's contact have not left. Reports the same for
// other letters if the client may not go to that relay itself.
static void report_stalled(struct mailing *g, struct reason why)
{
	const struct mail_person to = mail_person_of(&g->plan.to);
	const struct arrival_from from = {.delivery_key = to.delivery, .identity_key = to.identity};
	char name[ARRIVAL_NAME_SIZE];

	if (id_set_has(&g->stalled, to.identity) || mail_file_read(&g->file) != 0)
		return;
	const bool has_queued = mail_has_queued(&g->file.state, &to);
	if (mail_file_close(&g->file) != 0 ||
		(!has_queued && mailing_dialog(g)->way != PLAN_FORWARDED))
		return;
	id_set_add(&g->stalled, to.identity);
	operation_warn(
		g->op, reason_wrap(why, has_queued ? REASON_STAYS_QUEUED : REASON_LETTERS_NOT_SENT,
			       REASON_VALUES(arrival_name(g->op, &from, name))));
}

// Keeps an update from trying an unreachable contact at each fetch.
static void postpone_updates(struct mailing *g)
{
	const struct mail_person to = mail_person_of(&g->plan.to);

	if (!g->result.served || mail_file_open(&g->file) != 0)
		return;
	mail_postpone_updates(&g->file.state, &to, (uint32_t)time(NULL));
	(void)mail_file_close(&g->file);
}

// Keeps our clock from ending messages, and from ending the reading of a former mailbox.
static void doubt_clock(struct mailing *g)
{
	g->updates.is_last_dialog = false;
	if (mail_file_open(&g->file) != 0)
		return;
	mail_doubt_clock(&g->file.state);
	(void)mail_file_close(&g->file);
}

// What went wrong counts, but not with keys that are left on the way, or with receipts.
void mailing_give_up(struct mailing *g, int code, enum mail_trouble trouble, struct reason why)
{
	if (why.code == REASON_WRONG_CLOCK)
		doubt_clock(g);
	g->updates.is_displaced |= trouble == MAIL_DISPLACED;
	if (mailing_dialog(g)->place == MAIL_FORMER_KEYS &&
		(trouble == MAIL_NO_TROUBLE || trouble == MAIL_BUSY || trouble == MAIL_PARTLY)) {
		g->result.code = code; // so a listener tries again soon
		g->result.trouble = trouble;
		g->result.why = why;
	} else if (g->updates.is_at_former && !g->downloads) {
		if (!g->updates.had_failed && trouble != MAIL_DISPLACED &&
			trouble != MAIL_NOT_OFFERED)
			operation_emit_reason(
				g->op, BR_NOTICE, NULL, REASON_FROM(why, FORMER_RELAY_FAILS));
		g->updates.former_failed = true;
	} else if (g->leaving == (mailing_dialog(g)->place == MAIL_CONTACT)) {
		g->result.code = code;
		g->result.trouble = trouble;
		g->result.why = why;
	} else if (!g->leaving && g->name_job == NULL && !mail_plan_has_other(&g->plan)) {
		report_stalled(g, why);
		postpone_updates(g);
		if (code == BR_UNREACHABLE && g->result.served)
			id_set_add(&g->unreached, g->destination);
	}
	mailing_next(g);
}

// An earlier relay of the contact has taken all receipts.
static bool is_done(struct mailing *g)
{
	const struct mail_person person = mail_person_of(&g->plan.to);

	if (g->leaving || mailing_dialog(g)->place != MAIL_CONTACT || mail_file_open(&g->file) != 0)
		return false;
	const bool waits = mail_needs_dialog(&g->file.state, &person, (uint32_t)time(NULL));
	(void)mail_file_close(&g->file);
	return !waits;
}

// Plans the further dialogs of a round of letters.
static void plan_letters(struct mailing *g)
{
	struct mail_plan *plan = &g->plan;
	if (plan->at == plan->count && g->updates.is_at_former)
		plan_mailbox(g);
	if (plan->at < plan->count && g->name_job == NULL && is_done(g))
		plan->at = plan->count;
	const bool goes_on = plan->at > 0 && !g->leaving;
	// A removed device can give a name away until it has moved, so names do not wait for
	// contacts.
	if (plan->at == plan->count && g->updates.has_replaced)
		g->handlers->renew_next_name(g);
	if (plan->at == plan->count && goes_on && g->name_job == NULL)
		add_owed(g);
	if (plan->at == plan->count && !g->leaving && g->waking.goal == WAKING_RENEW)
		g->handlers->renew_next_name(g);
}

static void begin_dialog(struct mailing *g)
{
	if (g->downloads)
		mailing_plan_source(g);
	else if (!g->peeks)
		plan_letters(g);
	if (g->plan.at == g->plan.count)
		finish(g);
	else
		dialog_start(g);
}

// ---- which relays ----

struct owed_search {
	struct mailing *mailing;
	const struct contacts *book;
};

static void consider_owed(void *context, const uint8_t *identity)
{
	const struct owed_search *search = context;
	const struct contacts_entry *entry = contacts_find_identity(search->book, identity);

	if (entry == NULL)
		return;
	const size_t at = (size_t)(entry - search->book->entries);
	search->mailing->pending[at / 8] |= (uint8_t)(1u << at % 8);
}

// Returns true if only a move waits for a contact at relays that this round has not reached. One
// dead relay would otherwise delay the fetch once for each of its contacts.
static bool skips_move(struct mailing *g, const struct endpoint_contact *to, enum privacy privacy)
{
	const struct mail_person person = mail_person_of(to);

	blake3_hash(to->relays, sizeof(to->relays), g->destination);
	g->destination[0] ^= (uint8_t)privacy;
	if (!id_set_has(&g->unreached, g->destination))
		return false;
	mail_postpone_updates(&g->file.state, &person, (uint32_t)time(NULL));
	return !mail_needs_dialog(&g->file.state, &person, (uint32_t)time(NULL));
}

static void plan_contact(struct mailing *g, const struct contacts *book)
{
	const uint32_t now = (uint32_t)time(NULL);
	struct mail_state *state = &g->file.state;

	if (g->next_contact == 0) {
		memset(g->pending, 0, sizeof(g->pending));
		mail_each_pending(state, now, consider_owed, &(struct owed_search){g, book});
	}
	while (g->plan.count == 0 && g->next_contact < book->count) {
		const size_t at = g->next_contact++;
		const struct contacts_entry *entry = &book->entries[at];
		if ((g->pending[at / 8] >> at % 8 & 1) == 0 || entry->blocked)
			continue;
		const struct endpoint_contact to = contacts_entry_card(entry);
		const struct mail_person person = mail_person_of(&to);
		const enum privacy privacy = operation_privacy(g->op, entry);
		mail_archive_people(state, g->op->br->state.card.identity_key, person.identity);
		if (mail_needs_dialog(state, &person, now) && !lan_card_has_no_relay(&to) &&
			!skips_move(g, &to, privacy))
			(void)mail_plan_add_contact(&g->plan, &to, privacy);
	}
}

// Plans our mailboxes once more if the card has changed. Returns false if it has not. New keys get
// their prekeys first, so that the other devices find their list.
static bool plan_new_card(struct mailing *g)
{
	const bool had_replaced = g->updates.has_replaced;

	g->updates.has_replaced = g->handlers->replace_keys(g);
	if (g->updates.has_replaced)
		g->result = (struct mailing_result){0};
	const bool is_own_change = g->updates.has_replaced || g->op->is_further;
	// Another program's new keys may have cut the dialog for the former card short.
	if (had_replaced || (!is_own_change && g->op->br->state.has_new_keys && refresh_account(g)))
		plan_mailbox(g);
	else if (is_own_change && refresh_account(g))
		mail_plan_add_own(&g->plan, MAIL_OWN);
	return g->plan.count > 0;
}

// Replaces the finished dialogs by those for the next contact for whom something waits.
static void add_owed(struct mailing *g)
{
	const struct contacts *book;

	mail_plan_clear(&g->plan);
	g->unpassed = REASON(UNSPECIFIED);
	if (!g->has_told_devices && g->next_contact == 0 && plan_new_card(g))
		return;
	// Updates wait until a new relay works, and until a backup has proven to be current.
	if (g->result.served && !g->has_told_devices)
		g->handlers->plan_devices(g);
	g->has_told_devices = true;
	// Updates for thousands of contacts take minutes, and our own letters must not wait for
	// that.
	if (g->plan.count == 0 && (g->updates.may_wait || g->inbox.is_behind) && !g->announces &&
		g->next_contact > 0 && g->next_contact != SIZE_MAX && g->result.served &&
		host_now_ms() >= g->refetch_ms) {
		g->refetch_ms = UINT64_MAX;
		mail_plan_add_own(&g->plan, MAIL_OWN);
	} else if (g->next_contact == 0 || g->refetch_ms == UINT64_MAX) {
		g->refetch_ms = host_now_ms() + REFETCH_MS;
	}
	if (g->plan.count > 0 || (g->announces && !g->updates.has_told) ||
		operation_contacts(g->op, &book) != BR_OK)
		return;
	if (g->next_contact < book->count && mail_file_open(&g->file) == 0) {
		plan_contact(g, book);
		(void)mail_file_close(&g->file);
	}
	contacts_release(book);
}

static void begin_round(struct mailing *g, bool leaving, unsigned patience_ms)
{
	g->busy = true;
	g->leaving = leaving;
	g->sealed = g->has_told_devices = g->updates.is_displaced = false;
	id_set_clear(&g->unreached);
	g->next_contact = 0;
	g->updates.may_replace = false;
	memset(g->plan.is_down, 0, sizeof(g->plan.is_down));
	g->patience.usual_ms = patience_ms;
	mail_plan_clear(&g->plan);
	g->unpassed = REASON(UNSPECIFIED);
	g->result = (struct mailing_result){0};
}

void mailing_wait(struct mailing *g, uint8_t seconds)
{
	g->wait_s = seconds;
}

// Takes the card that another program or device may have changed. Returns true if it differs.
static bool refresh_account(struct mailing *g)
{
	const struct mail_plan before = g->plan;
	struct identity identity;
	struct own_account own;
	bool has_new_keys = false;

	if (operation_identity(g->op, &identity) != BR_OK)
		return false;
	choose_relays(g, &identity);
	if (g->handlers->load_account(g, &identity, &own)) {
		g->updates.formers_left = own.former_count;
		g->handlers->tell_move(g, &own, OWN_TELLS_DEVICES);
		g->handlers->tell_keys(g, &own);
		g->updates.needs_keys = g->handlers->keys_are_due(g, &own);
		has_new_keys = keyring_find(&own.ring, g->updates.own_key) != own.ring.keys &&
			       own.ring.count > 1;
		memcpy(g->updates.own_key, own.ring.keys[0].identity_key, MAIL_KEY_SIZE);
		own_account_wipe(&own);
	}
	identity_wipe(&identity);
	if (contact_relay_equals(&before.own[0], &g->plan.own[0]) &&
		contact_relay_equals(&before.own[1], &g->plan.own[1]))
		return has_new_keys;
	memset(g->credits, 0, sizeof(g->credits));
	operation_emit_reason(g->op, BR_NOTICE, NULL, REASON(RELAYS_CHANGED));
	return true;
}

// Plans the next former relay, or else our own ones.
static void plan_mailbox(struct mailing *g)
{
	mail_plan_clear(&g->plan);
	if (!g->handlers->plan_former(g))
		mail_plan_add_own(&g->plan, MAIL_OWN);
}

void mailing_fetch(struct mailing *g, unsigned patience_ms)
{
	begin_round(g, false, patience_ms);
	g->inbox.defers = g->op->defers_files;
	(void)refresh_account(g);
	plan_mailbox(g);
	begin_dialog(g);
}

void mailing_download(struct mailing *g, const uint8_t *file, bool streams, unsigned patience_ms)
{
	struct identity identity;

	begin_round(g, false, patience_ms);
	if (operation_identity(g->op, &identity) == BR_OK)
		choose_relays(g, &identity);
	identity_wipe(&identity);
	g->downloads = true;
	g->next_source = 0;
	g->inbox.wanted = file;
	g->inbox.streams = streams;
	g->inbox.is_quiet = file == NULL;
	begin_dialog(g);
}

void mailing_announce(struct mailing *g, const uint8_t *senior, unsigned patience_ms)
{
	g->announces = true;
	g->senior = senior;
	mailing_fetch(g, patience_ms);
}

void mailing_peek(struct mailing *g, unsigned patience_ms)
{
	begin_round(g, false, patience_ms);
	g->peeks = true;
	mail_plan_add_own(&g->plan, MAIL_OWN);
	begin_dialog(g);
}

// Our own keys go along, so that receipts and answers find some.
static void leave(struct mailing *g, const uint8_t *id, const struct endpoint_contact *contact,
	unsigned patience_ms)
{
	begin_round(g, true, patience_ms);
	memcpy(g->result.id, id, sizeof(g->result.id));
	if (g->op->settings.timeout_s > 0)
		g->until_ms = host_now_ms() + g->op->settings.timeout_s * UINT64_C(1000);
	if (mail_plan_add_contact(&g->plan, contact, g->op->privacy)) {
		mail_plan_add_own(&g->plan, MAIL_OWN_KEYS);
	} else {
		g->result.code = BR_UNREACHABLE;
		g->result.why = REASON(MAIL_NEEDS_OWN_RELAY);
	}
	begin_dialog(g);
}

void mailing_leave_text(struct mailing *g, const uint8_t id[static MAIL_ID_SIZE],
	const struct endpoint_contact *contact, uint8_t kind, const char *text, size_t size,
	unsigned patience_ms)
{
	g->kind = kind;
	g->text = text;
	g->size = size;
	leave(g, id, contact, patience_ms);
}

// The same place, size and times: the same contents.
static void identify(const struct sent_file *file, uint8_t out[static MAIL_KEY_SIZE])
{
	const struct stat stat = file->was;
	const uint64_t all[] = {(uint64_t)stat.st_dev, (uint64_t)stat.st_ino,
		(uint64_t)stat.st_size, (uint64_t)stat.st_mtim.tv_sec,
		(uint64_t)stat.st_mtim.tv_nsec, (uint64_t)stat.st_ctim.tv_sec,
		(uint64_t)stat.st_ctim.tv_nsec};
	blake3_hash(all, sizeof(all), out);
}

void mailing_leave_file(struct mailing *g, const uint8_t id[static MAIL_ID_SIZE],
	const struct endpoint_contact *contact, const char *name, struct sent_file *file,
	uint64_t size, unsigned patience_ms)
{
	g->inbox.sent = file;
	identify(file, g->identity);
	g->text = NULL;
	g->name = name;
	g->size = size;
	leave(g, id, contact, patience_ms);
}

void mailing_name(struct mailing *g, struct name_job *job, unsigned patience_ms)
{
	begin_round(g, true, patience_ms);
	g->name_job = job;
	g->until_ms = host_now_ms() + patience_ms;
	if (!g->handlers->plan_name(g)) {
		g->result.code = BR_UNREACHABLE;
		g->result.why = REASON(NAME_NEEDS_OWN_RELAY);
	}
	begin_dialog(g);
}

void mailing_subscribe(struct mailing *g, enum mail_waking_goal goal, unsigned patience_ms)
{
	begin_round(g, false, patience_ms);
	g->waking.goal = goal;
	g->next_contact = SIZE_MAX;
	mail_plan_add_own(&g->plan, MAIL_OWN_KEYS);
	begin_dialog(g);
}

void mailing_publish(struct mailing *g, unsigned patience_ms)
{
	begin_round(g, false, patience_ms);
	g->next_contact = SIZE_MAX;
	mail_plan_add_own(&g->plan, MAIL_OWN_CHECKED);
	begin_dialog(g);
}

void mailing_ring(struct mailing *g, const struct endpoint_contact *contact, enum privacy privacy,
	unsigned limit_ms)
{
	begin_round(g, true, 1);
	g->waking.goal = WAKING_RING;
	g->until_ms = host_now_ms() + limit_ms;
	id_set_add(&g->exposed, contact->identity_key); // the call has reported that
	(void)mail_plan_add_contact(&g->plan, contact, privacy);
	begin_dialog(g);
}

struct mailing_result mailing_interrupt(struct mailing *g)
{
	mailing_end_post(g);
	g->result.code = BR_STOPPED;
	g->result.why =
		g->sealed ? REASON(INTERRUPTED) : REASON_FROM(REASON(INTERRUPTED), RESUMABLE);
	return g->result;
}

bool mailing_busy(const struct mailing *g)
{
	return g->busy;
}

bool mailing_is_put_off(const struct mailing *g)
{
	return g->patience.put_off;
}

bool mailing_is_silent(const struct mailing *g)
{
	return mailing_progress(g) > 0 && mail_patience_is_long(&g->patience);
}

uint64_t mailing_progress(const struct mailing *g)
{
	return g->mail != NULL ? mail_progress(g->mail) : 0;
}

// ---- beginning and end ----

// The setting "relay" stands for the first noted one.
static void choose_relays(struct mailing *g, const struct identity *identity)
{
	memcpy(g->plan.own, identity->relays, sizeof(g->plan.own));
	g->plan.own_count = identity->relay_count;
	if (g->op->settings.relay.address_count > 0) {
		g->plan.own[0] = g->op->settings.relay;
		g->plan.own_count = g->plan.own_count > 0 ? g->plan.own_count : 1;
	}
	if (g->op->settings.relay.has_key) {
		g->plan.own[0].has_key = true;
		memcpy(g->plan.own[0].key, g->op->settings.relay.key, ENDPOINT_KEY_SIZE);
	}
}

struct mailing *mailing_open(struct operation *op, const struct identity *identity,
	void (*done)(void *context, const struct mailing_result *result), void *context)
{
	struct mailing *g = calloc(1, sizeof(*g));

	if (g == NULL) {
		operation_warn(op, REASON(NO_MEMORY));
		return NULL;
	}
	g->op = op;
	g->handlers = op->br->mail_handlers;
	g->done = done;
	g->context = context;
	g->inbox.op = g->file.op = op;
	g->waking.storage = op->storage;
	choose_relays(g, identity);
	struct own_account own;
	if (g->handlers->load_account(g, identity, &own))
		own_account_wipe(&own);
	timer_init(&g->timer, op->host, g);
	timer_init(&g->deadline, op->host, g);
	mail_yield_begin(&g->yield, op);
	return g;
}

void mailing_close(struct mailing *g)
{
	if (g == NULL)
		return;
	dialog_close(g);
	mailing_end_core(g);
	id_set_clear(&g->unreached);
	id_set_clear(&g->stalled);
	id_set_clear(&g->exposed);
	id_set_clear(&g->inbox.told);
	timer_close(&g->timer, free);
}
