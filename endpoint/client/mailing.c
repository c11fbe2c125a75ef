// SPDX-License-Identifier: BSD-3-Clause
// See mailing.h.
#include "endpoint/client/mailing.h"

#include "endpoint/mail/https.h"
#include "endpoint/account/contacts.h"
#include "endpoint/client/arrival.h"
#include "endpoint/client/mail_file.h"
#include "endpoint/client/mail_inbox.h"
#include "endpoint/client/mail_patience.h"
#include "endpoint/client/mail_words.h"
#include "endpoint/client/mail_yield.h"
#include "endpoint/client/purse.h"
#include "lib/crypto/blake3.h"

#include <sodium.h>

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { VISITS_MAX = 2 * ENDPOINT_CONTACT_RELAYS_MAX }; // one contact's relays, and our own

struct visit {
	enum mail_place place;
	struct endpoint_contact_relay relay;
	struct endpoint_contact to;
};

struct mailing {
	uv_loop_t *loop;
	struct operation *op;
	void (*done)(void *context, const struct mailing_result *result);
	void *context;
	struct endpoint_contact_relay own[ENDPOINT_CONTACT_RELAYS_MAX];
	size_t own_count;
	struct mail *mail; // has secrets, so only while a relay answers
	struct mail_file file;
	struct mail_inbox inbox;
	struct id_set stalled; // contacts whose queued texts were reported
	uv_timer_t timer;

	// ---- of the round ----
	bool busy;
	bool leaving;        // something for a contact; else our own letters
	size_t next_contact; // in the book: those before it have had their receipts
	struct visit visits[VISITS_MAX];
	unsigned visit, visit_count;
	struct https *https; // of the visit
	struct mail_yield yield;
	struct mail_patience patience;
	struct mailing_result result;

	// ---- what is left for a contact ----
	const char *text; // or
	const char *name;
	uint64_t size;
	uint8_t identity[MAIL_KEY_SIZE]; // of the file
	bool sealed;                     // at the relay, or on its way there
};

static void go_on(struct mailing *g);
static void begin_visit(struct mailing *g);
static void add_owed(struct mailing *g);
static bool has_other(const struct mailing *g);

// ---- the core ----

static void end_core(struct mailing *g)
{
	mail_inbox_end(&g->inbox);
	mail_free(g->mail);
	g->mail = NULL;
}

static bool read_sent(void *context, uint64_t offset, uint8_t *out, size_t size)
{
	const struct mail_inbox *inbox = context;
	return sent_file_read(inbox->sent, offset, out, size);
}

static bool begin_core(struct mailing *g)
{
	struct mail_calls calls = mail_inbox_calls(&g->inbox);
	struct identity identity;

	if (g->mail != NULL)
		return true;
	if (operation_identity(g->op, &identity) != BR_OK)
		return false;
	calls.read_sent = read_sent;
	if (g->op->settings.tokens != NULL) {
		calls.token = purse_take;
		calls.token_context = g->op;
	}
	g->mail = mail_create(&(struct mail_owner){.namespace_id = identity.namespace_id,
				      .identity_seed = identity.identity_seed,
				      .delivery_seed = identity.delivery_seed},
		&calls);
	identity_wipe(&identity);
	if (g->mail == NULL)
		return false;
	if (!g->leaving || g->sealed)
		return true;
	if (g->text != NULL)
		mail_post_text(g->mail, g->text);
	else
		mail_post_file(g->mail, g->name, g->size, g->identity);
	mail_post_id(g->mail, g->result.id);
	return true;
}

// Settles what this relay has done with the message. A refused one may go to the next relay.
static void end_post(struct mailing *g)
{
	enum mail_sent_state outcome = MAIL_UNSURE;

	if (!g->leaving || g->sealed || g->mail == NULL || mail_is_posting(g->mail))
		return;
	if (mail_file_read(&g->file) == 0) {
		const bool recorded = mail_post_is_recorded(g->mail, &g->file.state);
		if (mail_file_close(&g->file) == 0 && !recorded)
			return;
	}
	if (mail_file_open(&g->file) == 0) {
		outcome = mail_post_end(g->mail, &g->file.state);
		if (mail_file_close(&g->file) != 0)
			outcome = MAIL_UNSURE;
	}
	g->sealed = outcome != MAIL_REFUSED;
	g->result.kept_until = mail_posted(g->mail);
	g->result.unsure = outcome == MAIL_UNSURE;
}

// ---- rounds ----

static void on_finished(uv_timer_t *timer)
{
	struct mailing *g = timer->data;
	struct mailing_result result = g->result;

	result.shown = g->inbox.shown;
	result.failed = g->inbox.failed;
	if (result.code == BR_OK && g->inbox.failed) // said why
		result.code = BR_ERROR;
	g->inbox.shown = 0;
	g->inbox.failed = false;
	g->busy = false;
	g->done(g->context, &result);
}

static void leave_relay(struct mailing *g)
{
	mail_yield_visit(&g->yield, NULL);
	https_close(g->https);
	g->https = NULL;
}

static void expire_offline(struct mailing *g)
{
	if (begin_core(g) && mail_file_open(&g->file) == 0) {
		mail_expire(g->mail, &g->file.state, (uint32_t)time(NULL));
		(void)mail_file_close(&g->file);
	}
	end_core(g);
}

static void finish(struct mailing *g)
{
	leave_relay(g);
	if (!g->leaving && !g->result.reached)
		expire_offline(g);
	uv_timer_start(&g->timer, on_finished, 0, 0);
}

// A contact's other relay is for when the first has failed, and our own keys for when something was
// left. Receipts for what has come follow in the same round.
static void next_visit(struct mailing *g)
{
	leave_relay(g);
	end_post(g);
	end_core(g);
	g->visit++;
	while (g->visit < g->visit_count && g->leaving &&
		g->sealed == (g->visits[g->visit].place == MAIL_CONTACT))
		g->visit++;
	begin_visit(g);
}

// Reports once why the queued texts for the visited contact have not left.
static void report_stalled(struct mailing *g, const char *text)
{
	const struct mail_person to = mail_person_of(&g->visits[g->visit].to);
	const struct arrival_from from = {.delivery_key = to.delivery, .identity_key = to.identity};
	char name[ARRIVAL_NAME_SIZE];

	if (id_set_has(&g->stalled, to.identity) || mail_file_read(&g->file) != 0)
		return;
	const bool has_queued = mail_has_queued(&g->file.state, &to);
	if (mail_file_close(&g->file) != 0 || !has_queued)
		return;
	id_set_add(&g->stalled, to.identity);
	operation_warn(
		g->op, "the texts for %s stay queued: %s", arrival_name(g->op, &from, name), text);
}

// What went wrong counts, but not with keys that are left on the way, or with receipts.
static void give_up_visit(struct mailing *g, int code, enum mail_trouble trouble, const char *text)
{
	if (g->leaving == (g->visits[g->visit].place == MAIL_CONTACT)) {
		g->result.code = code;
		g->result.trouble = trouble;
		snprintf(g->result.text, sizeof(g->result.text), "%s", text);
	} else if (!g->leaving && !has_other(g)) {
		report_stalled(g, text);
	}
	next_visit(g);
}

// ---- steps ----

static void on_again(uv_timer_t *timer)
{
	go_on(timer->data);
}

static void on_retry(uv_timer_t *timer)
{
	const struct mailing *g = timer->data;
	https_again(g->https);
}

static void retry(
	struct mailing *g, int64_t after_ms, int code, enum mail_trouble trouble, const char *text)
{
	if (after_ms == MAIL_PATIENCE_OVER)
		give_up_visit(g, code, trouble, text);
	else
		uv_timer_start(&g->timer, on_retry, (uint64_t)after_ms, 0);
}

static void end_visit(struct mailing *g)
{
	const enum mail_trouble trouble = mail_trouble(g->mail);
	char text[MAIL_WORDS_SIZE];

	if (trouble == MAIL_NO_TROUBLE) {
		if (g->leaving && mail_posted(g->mail) != 0)
			g->result.code = BR_OK;
		next_visit(g);
		return;
	}
	mail_words_trouble(trouble, g->visits[g->visit].place == MAIL_CONTACT, text);
	if (trouble == MAIL_UNREAD && g->inbox.sent != NULL) {
		snprintf(text, sizeof(text), "%s", sent_file_trouble(g->inbox.sent));
		g->visit_count = g->visit + 1; // another relay would not mend it
	}
	const int code = mail_words_code(trouble);
	int64_t after_ms = MAIL_PATIENCE_OVER;
	if (trouble == MAIL_BUSY)
		after_ms = mail_patience_busy(&g->patience, endpoint_driver_now().monotonic_ms,
			mail_progress(g->mail), mail_busy(g->mail), g->leaving && g->text == NULL);
	retry(g, after_ms, code, trouble, text);
}

// mail_file.c has said what is wrong with the file.
static void give_up_unwritten(struct mailing *g)
{
	give_up_visit(g, BR_ERROR, MAIL_NO_TROUBLE,
		"letters need this file: put that right, then run the same command again");
}

static void go_on(struct mailing *g)
{
	struct mail_request request;
	enum mail_step step = MAIL_FAILED;

	if (mail_file_open(&g->file) == 0) {
		step = mail_next(g->mail, &g->file.state, (uint32_t)time(NULL), &request);
		if (mail_file_close(&g->file) != 0)
			step = MAIL_NOTHING;
	} else {
		step = MAIL_NOTHING;
	}
	if (step == MAIL_ASK)
		mail_yield_send(&g->yield, &request);
	else if (step == MAIL_AGAIN)
		uv_timer_start(&g->timer, on_again, 0, 0);
	else if (step == MAIL_NOTHING)
		give_up_unwritten(g);
	else
		end_visit(g);
}

// False: the answer was not kept, so the same request would follow again, and for ever.
static bool hear(struct mailing *g, const struct https_answer *answer)
{
	if (mail_file_open(&g->file) != 0)
		return false;
	mail_answer(g->mail, &g->file.state, (uint32_t)time(NULL), answer->status, answer->body,
		answer->size, !answer->broken);
	return mail_file_close(&g->file) == 0;
}

// ---- the relay ----

static void on_ready(void *context, const uint8_t *node, const uint8_t *relay_key)
{
	struct mailing *g = context;
	const struct visit *visit = &g->visits[g->visit];

	if (!begin_core(g)) {
		give_up_visit(g, BR_ERROR, MAIL_NO_MEMORY, "there is no memory");
		return;
	}
	mail_visit(g->mail, node, relay_key, visit->place, &visit->to, (uint32_t)time(NULL));
	g->patience.reached = true;
	if (mail_trouble(g->mail) == MAIL_NO_TROUBLE)
		g->result.reached = true;
	go_on(g);
}

static void on_answer(void *context, const struct https_answer *answer)
{
	struct mailing *g = context;
	struct https_answer whole = *answer;

	mail_patience_heard(&g->patience, endpoint_driver_now().monotonic_ms);
	if (!mail_yield_answer(&g->yield, &whole))
		return;
	if (hear(g, &whole))
		go_on(g);
	else
		give_up_unwritten(g);
}

static void on_trouble(void *context, enum https_trouble trouble, const char *text)
{
	struct mailing *g = context;
	const bool hopeless = trouble != HTTPS_SILENT && trouble != HTTPS_BROKEN;

	if (trouble == HTTPS_BROKEN && !hear(g, &(struct https_answer){.broken = true}))
		give_up_unwritten(g);
	else if (hopeless)
		give_up_visit(g, BR_UNREACHABLE,
			trouble == HTTPS_NO_SERVICES ? MAIL_NOT_OFFERED : MAIL_NO_TROUBLE, text);
	else
		retry(g,
			mail_patience_silent(&g->patience, endpoint_driver_now().monotonic_ms,
				mailing_progress(g)),
			BR_UNREACHABLE, MAIL_NO_TROUBLE, text);
}

// Whether the next visit is at another relay of ours, or of the same contact.
static bool has_other(const struct mailing *g)
{
	const struct visit *visit = &g->visits[g->visit];

	return g->visit + 1 < g->visit_count && visit[1].place == visit->place &&
	       (visit->place != MAIL_CONTACT ||
		       memcmp(visit->to.identity_key, visit[1].to.identity_key, MAIL_KEY_SIZE) ==
			       0);
}

// An earlier relay of the contact has taken all receipts.
static bool is_done(struct mailing *g)
{
	const struct visit *visit = &g->visits[g->visit];
	const struct mail_person person = mail_person_of(&visit->to);

	if (g->leaving || visit->place != MAIL_CONTACT || mail_file_open(&g->file) != 0)
		return false;
	const bool waits = mail_waits(&g->file.state, &person, (uint32_t)time(NULL));
	(void)mail_file_close(&g->file);
	return !waits;
}

static void begin_visit(struct mailing *g)
{
	static const struct https_calls calls = {
		.ready = on_ready, .answer = on_answer, .trouble = on_trouble};

	while (g->visit < g->visit_count && is_done(g))
		g->visit++;
	if (g->visit == g->visit_count && g->visit > 0 && !g->leaving)
		add_owed(g);
	if (g->visit == g->visit_count) {
		finish(g);
		return;
	}
	// The letter is there, so our own keys, which only go along, are not worth a long wait.
	const bool is_hasty = has_other(g) || g->visits[g->visit].place == MAIL_OWN_KEYS;
	mail_patience_begin(&g->patience, endpoint_driver_now().monotonic_ms, is_hasty);
	g->https = https_open(g->loop, &g->visits[g->visit].relay, &calls, g);
	mail_yield_visit(&g->yield, g->https);
	if (g->https == NULL)
		give_up_visit(g, BR_ERROR, MAIL_NO_MEMORY, "there is no memory");
}

// ---- which relays ----

static void add_visit(struct mailing *g, enum mail_place place,
	const struct endpoint_contact_relay *relay, const struct endpoint_contact *to)
{
	struct visit *visit = &g->visits[g->visit_count++];
	visit->place = place;
	visit->relay = *relay;
	if (to != NULL)
		visit->to = *to;
}

// Replaces the finished visits by those of the next contact for whom something waits.
static void add_owed(struct mailing *g)
{
	struct contacts book;

	g->visit = g->visit_count = 0;
	if (operation_contacts(g->op, &book) != BR_OK)
		return;
	if (mail_file_open(&g->file) == 0) {
		while (g->visit_count == 0 && g->next_contact < book.count) {
			const size_t i = g->next_contact++;
			const struct endpoint_contact *to = &book.entries[i].contact;
			const struct mail_person person = mail_person_of(to);
			if (to->relay_count == 0 || book.entries[i].hidden ||
				book.entries[i].blocked)
				continue;
			const bool waits =
				mail_waits(&g->file.state, &person, (uint32_t)time(NULL));
			for (size_t k = 0; waits && k < to->relay_count; k++)
				add_visit(g, MAIL_CONTACT, &to->relays[k], to);
		}
		(void)mail_file_close(&g->file);
	}
	contacts_free(&book);
}

static void begin_round(struct mailing *g, bool leaving, unsigned patience_ms)
{
	g->busy = true;
	g->leaving = leaving;
	g->sealed = false;
	g->next_contact = 0;
	g->patience.usual_ms = patience_ms;
	g->visit = g->visit_count = 0;
	g->result = (struct mailing_result){0};
}

void mailing_fetch(struct mailing *g, unsigned patience_ms)
{
	begin_round(g, false, patience_ms);
	for (size_t i = 0; i < g->own_count; i++)
		add_visit(g, MAIL_OWN, &g->own[i], NULL);
	begin_visit(g);
}

// Our own keys go along, so that receipts and answers find some.
static void leave(struct mailing *g, const uint8_t *id, const struct endpoint_contact *contact,
	unsigned patience_ms)
{
	begin_round(g, true, patience_ms);
	memcpy(g->result.id, id, sizeof(g->result.id));
	for (size_t i = 0; i < contact->relay_count; i++)
		add_visit(g, MAIL_CONTACT, &contact->relays[i], contact);
	for (size_t i = 0; i < g->own_count; i++)
		add_visit(g, MAIL_OWN_KEYS, &g->own[i], NULL);
	begin_visit(g);
}

void mailing_leave_text(struct mailing *g, const uint8_t id[static MAIL_ID_SIZE],
	const struct endpoint_contact *contact, const char *text, unsigned patience_ms)
{
	g->text = text;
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

struct mailing_result mailing_interrupt(struct mailing *g)
{
	end_post(g);
	g->result.code = BR_STOPPED;
	snprintf(g->result.text, sizeof(g->result.text), "interrupted%s",
		g->sealed ? "" : "; the same command goes on where it was");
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
	memcpy(g->own, identity->relays, sizeof(g->own));
	g->own_count = identity->relay_count;
	if (g->op->settings.relay.address_count > 0) {
		g->own[0] = g->op->settings.relay;
		g->own_count = g->own_count > 0 ? g->own_count : 1;
	}
	if (g->op->settings.relay.has_key) {
		g->own[0].has_key = true;
		memcpy(g->own[0].key, g->op->settings.relay.key, ENDPOINT_KEY_SIZE);
	}
}

struct mailing *mailing_open(uv_loop_t *loop, struct operation *op, const struct identity *identity,
	void (*done)(void *context, const struct mailing_result *result), void *context)
{
	struct mailing *g = calloc(1, sizeof(*g));

	if (g == NULL) {
		operation_warn(op, OPERATION_NO_MEMORY);
		return NULL;
	}
	g->loop = loop;
	g->op = op;
	g->done = done;
	g->context = context;
	g->inbox.op = g->file.op = op;
	choose_relays(g, identity);
	uv_timer_init(loop, &g->timer);
	g->timer.data = g;
	mail_yield_begin(&g->yield, loop, op->settings.identity);
	return g;
}

static void on_closed(uv_handle_t *handle)
{
	free(handle->data);
}

static void on_yield_closed(uv_handle_t *handle)
{
	struct mailing *g = handle->data;

	uv_close((uv_handle_t *)&g->timer, on_closed);
}

void mailing_close(struct mailing *g)
{
	if (g == NULL)
		return;
	leave_relay(g);
	end_core(g);
	id_set_clear(&g->stalled);
	id_set_clear(&g->inbox.told);
	uv_timer_stop(&g->timer);
	g->yield.timer.data = g;
	uv_close((uv_handle_t *)&g->yield.timer, on_yield_closed);
}
