// SPDX-License-Identifier: BSD-3-Clause
// One dialog with a relay: connects, sends the core's requests, forwarded or not, and retries.
#include "endpoint/client/mailbox/mailing_dialog.h"

#include "endpoint/client/store/arrival.h"
#include "endpoint/client/relay/entrance.h"
#include "endpoint/client/base/private.h"
#include "endpoint/client/relay/token_file.h"
#include "endpoint/client/relay/hiding.h"
#include "endpoint/client/base/pin.h"
#include "endpoint/contact/contact_address.h"

#include <stdio.h>
#include <string.h>
#include <time.h>

enum {
	LEAST_MS = 1000,      // for a dialog, after earlier ones have used up the time-out
	PUBLISHED_MS = 60000, // until a letter checks our prekeys again
	DOUBTED_MS = 4000,    // for a relay that the mesh has found silent, or a former one
	ANSWER_MS = 1500,     // for which files pause after a request for letters
	PAUSE_LOOK_MS = 50,
};

static void go_on(struct mailing *g, const struct https_answer *answer);

static bool is_forwarded(const struct mailing *g)
{
	return mailing_dialog(g)->way == PLAN_FORWARDED || mailing_dialog(g)->way == PLAN_RETRIED;
}

static const struct endpoint_contact_relay *its_relay(const struct mailing *g)
{
	return &g->plan.to.relays[mailing_dialog(g)->its];
}

static struct mail_wallet *own_wallet(const struct mailing *g)
{
	return &g->op->br->wallets[mailing_dialog(g)->own];
}

// Notes that another way to the same relay would change nothing.
static void settle(struct mailing *g)
{
	g->plan.is_settled[mailing_dialog(g)->its] = true;
}

// ---- letters before files ----

static bool is_for_file(const struct mailing *g)
{
	return g->downloads || g->inbox.sent != NULL;
}

// Tells the client's files whether letters need the link.
static void claim_link(const struct mailing *g, bool claims)
{
	if (!is_for_file(g))
		g->op->br->letters_until_ms = claims ? host_now_ms() + ANSWER_MS : 0;
}

static bool must_pause(const struct mailing *g)
{
	const uint64_t now_ms = host_now_ms();

	return is_for_file(g) && now_ms < g->pace.pause_until_ms &&
	       now_ms < g->op->br->letters_until_ms;
}

static void on_paused(void *context)
{
	struct mailing *g = context;

	if (must_pause(g))
		timer_start(&g->timer, on_paused, PAUSE_LOOK_MS);
	else
		go_on(g, NULL);
}

// ---- what outlasts a dialog ----

// Returns the subject of the dialog's connection, or NULL if no other dialog may share it.
static const uint8_t *subject_of(const struct mailing *g)
{
	static const uint8_t own_mailbox[MAIL_KEY_SIZE];

	if (g->name_job == NULL && (mailing_dialog(g)->place == MAIL_OWN ||
					   mailing_dialog(g)->place == MAIL_FORMER_KEYS))
		return own_mailbox;
	if (g->name_job != NULL || mailing_dialog(g)->place != MAIL_CONTACT || g->plan.is_hidden)
		return NULL;
	return is_forwarded(g) ? its_relay(g)->key : g->plan.to.identity_key;
}

static void keep_for_later(struct mailing *g)
{
	struct br *br = g->op->br;

	if (g->leaving && g->waking.goal == WAKING_RENEW && !g->inbox.is_removed &&
		mailing_dialog(g)->place == MAIL_OWN_KEYS)
		br->published[mailing_dialog(g)->own] = (struct client_published){
			*mail_plan_relay(&g->plan), host_now_ms() + PUBLISHED_MS};
	if (subject_of(g) == NULL || is_forwarded(g) != (g->forward != NULL))
		return;
	connections_keep(&br->connections, g->connection);
	g->connection = NULL;
}

bool dialog_is_needless(const struct mailing *g)
{
	const struct client_published *last = &g->op->br->published[mailing_dialog(g)->own];

	return mailing_dialog(g)->place == MAIL_OWN_KEYS && host_now_ms() < last->until_ms &&
	       contact_relay_equals(&last->relay, mail_plan_relay(&g->plan));
}

static struct mailing *user_of(const struct kept_https *connection)
{
	return connection->user;
}

// ---- a site's entrance ----

// Only the holder of a site's home address knows middle relays. A retry goes there, too, because
// the best machine holds it.
static bool wants_entrance(const struct mailing *g)
{
	return g->has_entrance && !g->patience.reached && g->forward == NULL &&
	       !(is_forwarded(g) && g->plan.is_hidden);
}

// Without a key, an impostor on one network could name an entrance that follows the user to others.
static bool remembers_entrance(const struct mailing *g)
{
	return mailing_dialog(g)->way != PLAN_DIRECT && mail_plan_relay(&g->plan)->has_key;
}

static bool on_entrance(void *context, struct endpoint_contact_address *out)
{
	struct mailing *g = user_of(context);

	if (remembers_entrance(g))
		g->has_entrance =
			entrance_read(g->op->storage, mail_plan_relay(&g->plan), &g->entrance);
	*out = g->entrance;
	g->tries_entrance = wants_entrance(g);
	return g->tries_entrance;
}

static void on_named(void *context, const char *entrance)
{
	struct mailing *g = user_of(context);

	if (remembers_entrance(g))
		entrance_note(g->op->storage, mail_plan_relay(&g->plan), entrance);
	else
		g->has_entrance = entrance_parse(entrance, &g->entrance);
}

// ---- failures ----

static void on_retry(void *context)
{
	struct mailing *g = context;
	g->pace.since_ms = host_now_ms();
	https_reconnect(g->connection->https);
}

static void retry(
	struct mailing *g, int64_t after_ms, int code, enum mail_trouble trouble, struct reason why)
{
	if (after_ms == MAIL_PATIENCE_OVER)
		mailing_give_up(g, code, trouble, why);
	else
		timer_start(&g->timer, on_retry, (uint64_t)after_ms);
}

static void warn_of_outdated(struct mailing *g)
{
	const struct arrival_from to = {.delivery_key = g->plan.to.peer.delivery_key,
		.identity_key = g->plan.to.identity_key};
	char name[ARRIVAL_NAME_SIZE];

	operation_warn(g->op, REASON(RECIPIENT_TOO_OLD, arrival_name(g->op, &to, name)));
}

static void end_dialog(struct mailing *g)
{
	const enum mail_trouble trouble = mail_trouble(g->mail);

	if (mail_take_outdated(g->mail))
		warn_of_outdated(g);
	if (trouble == MAIL_NO_TROUBLE) {
		g->result.served |= mailing_dialog(g)->place == MAIL_OWN ||
				    mailing_dialog(g)->place == MAIL_OWN_CHECKED;
		if (g->leaving && mail_posted_expiry(g->mail) != 0)
			g->result.code = BR_OK;
		keep_for_later(g);
		settle(g);
		mailing_next(g);
		return;
	}
	struct reason why = mail_words_trouble(
		trouble, mailing_dialog(g)->place == MAIL_CONTACT && g->name_job == NULL);
	if (trouble == MAIL_TOKEN_WANTED && !g->at_own)
		why = REASON(TOKEN_WANTED_BY_FAR_RELAY);
	if (trouble == MAIL_UNREAD && g->inbox.sent != NULL) {
		why = sent_file_trouble(g->inbox.sent);
		g->plan.count = g->plan.at + 1; // another relay would not mend it
	}
	const int code = mail_words_code(trouble);
	int64_t after_ms = MAIL_PATIENCE_OVER;
	if (trouble == MAIL_BUSY)
		after_ms = mail_patience_busy(&g->patience, endpoint_driver_now().monotonic_ms,
			mail_progress(g->mail), mail_busy_seconds(g->mail),
			g->leaving && g->text == NULL);
	if (after_ms == MAIL_PATIENCE_OVER)
		settle(g);
	retry(g, after_ms, code, trouble, why);
}

// mail_file.c has said what is wrong with the file.
static void give_up_unwritten(struct mailing *g)
{
	settle(g);
	mailing_give_up(
		g, BR_ERROR, MAIL_NO_TROUBLE, REASON_FROM(g->op->notice, MAIL_STATE_UNWRITABLE));
}

// Opens the state, and gives the core an answer unless that is NULL. Returns false on a failure.
static bool begin_step(struct mailing *g, const struct https_answer *answer)
{
	if (mail_file_open(&g->file) != 0)
		return false;
	if (answer != NULL)
		mail_answer(g->mail, &g->file.state, (uint32_t)time(NULL), answer->status,
			answer->body, answer->size, !answer->broken);
	return true;
}

// Handles a relay that is not reached. If a relay cannot forward, the next way follows at once.
static void miss(struct mailing *g, bool may_recover, enum mail_trouble trouble, struct reason why)
{
	if (is_forwarded(g)) {
		g->plan.is_down[mailing_dialog(g)->own] = g->forward == NULL;
		g->unpassed = why;
		may_recover &= g->patience.reached || !mail_plan_has_other(&g->plan);
	}
	retry(g,
		may_recover ? mail_patience_silent(&g->patience, endpoint_driver_now().monotonic_ms,
				      mailing_progress(g))
			    : MAIL_PATIENCE_OVER,
		BR_UNREACHABLE, trouble, why);
}

// Tells the core that its request has no answer, if it has made one. Returns false if the dialog
// has ended.
static bool hear_nothing(struct mailing *g)
{
	if ((g->forward != NULL && !mail_forward_is_posted(g->forward)) ||
		(begin_step(g, &(struct https_answer){.broken = true}) &&
			mail_file_close(&g->file) == 0))
		return true;
	give_up_unwritten(g);
	return false;
}

// Returns true if forwarding has failed at an entrance, and goes on at the machine with the trunks.
static bool returns_home(struct mailing *g)
{
	if (!g->tries_entrance || g->forward == NULL)
		return false;
	if (hear_nothing(g))
		timer_start(&g->timer, on_retry, 0);
	return true;
}

static void fail_forward(struct mailing *g, enum forward_result failure)
{
	if ((failure == FORWARD_UNKNOWN || failure == FORWARD_OWN_BUSY) && returns_home(g))
		return;
	const struct plan_dialog *dialog = mailing_dialog(g);
	const bool may_recover =
		failure == FORWARD_SILENT || failure == FORWARD_BUSY ||
		failure == FORWARD_OWN_BUSY || failure == FORWARD_MIDDLE_FAILS ||
		(failure == FORWARD_UNKNOWN && g->patience.reached); // its control plane restarts
	g->plan.was_silent[dialog->own][dialog->its] = may_recover && g->patience.usual_ms > 1;
	g->result.has_outage |= may_recover;
	if (failure == FORWARD_NOT_SERVED)
		settle(g);
	if (hear_nothing(g))
		miss(g, may_recover,
			failure == FORWARD_NOT_SERVED ? MAIL_NOT_OFFERED : MAIL_NO_TROUBLE,
			mail_words_forward(failure));
}

static void note_online(const struct mailing *g, bool answers)
{
	if (mailing_dialog(g)->way != PLAN_DIRECT)
		online_note(g->op, mailing_dialog(g)->own, g->plan.own_count, answers);
}

static void on_trouble(void *context, enum https_trouble trouble, const char *text)
{
	static const char subject[] = "the relay";
	struct mailing *g = user_of(context);
	const struct plan_dialog *dialog = mailing_dialog(g);
	char named[REASON_SIZE];
	if (trouble == HTTPS_BROKEN && returns_home(g))
		return;
	if (dialog->way != PLAN_OWN && !g->updates.is_at_former) {
		const bool has_subject = strncmp(text, subject, sizeof(subject) - 1) == 0;
		snprintf(named, sizeof(named), "%s%s%s",
			is_forwarded(g) ? "your relay" : "the contact's relay",
			has_subject ? "" : " is not reached: ",
			has_subject ? text + sizeof(subject) - 1 : text);
		text = named;
	}
	if (trouble != HTTPS_BROKEN) // else the next connection tells
		note_online(g, false);
	g->result.has_outage |= trouble == HTTPS_UNAVAILABLE || trouble == HTTPS_SILENT;
	if (trouble != HTTPS_BROKEN || hear_nothing(g))
		miss(g,
			trouble == HTTPS_SILENT || trouble == HTTPS_UNAVAILABLE ||
				trouble == HTTPS_BROKEN,
			trouble == HTTPS_NO_SERVICES ? MAIL_NOT_OFFERED : MAIL_NO_TROUBLE,
			mail_words_https(trouble, text));
}

static void on_deadline(void *context)
{
	struct mailing *g = context;
	const bool is_own = g->updates.is_at_former ||
			    (g->forward == NULL && mailing_dialog(g)->way != PLAN_DIRECT);
	g->result.has_outage = true;
	miss(g, false, MAIL_NO_TROUBLE,
		is_own ? REASON(OWN_RELAY_TIMEOUT)
		       : mail_words_forward(g->forward != NULL
						    ? mail_forward_timeout_result(g->forward)
						    : FORWARD_SILENT));
}

// ---- steps ----

static void on_again(void *context)
{
	go_on(context, NULL);
}

// Returns the core's next step, or MAIL_NOTHING if the state cannot be written. An answer and the
// next request share one write.
static enum mail_step ask_core(
	struct mailing *g, const struct https_answer *answer, struct mail_request *request)
{
	if (!begin_step(g, answer))
		return MAIL_NOTHING;
	if (g->forward != NULL)
		mail_limit_piece(g->mail, mail_forward_piece_size(g->forward));
	else // an operation that runs alone delays no text
		mail_limit_piece(g->mail, g->downloads || g->op->br->operation_count > 1
						  ? g->pace.piece
						  : SERVICES_CHUNK_MAX);
	// This stands under the lock, so that no old list is published after a newer one.
	const enum mail_step step =
		mailing_drop_outdated_core(g)
			? MAIL_AGAIN
			: mail_next(g->mail, &g->file.state, (uint32_t)time(NULL), request);
	return mail_file_close(&g->file) == 0 ? step : MAIL_NOTHING;
}

// Takes the next step of forwarding. Returns false if it is the core's turn.
static bool go_on_forwarding(struct mailing *g)
{
	struct mail_request request;
	enum forward_result failure = FORWARD_OWN_REFUSES;
	const enum mail_step step = mail_forward_next(g->forward, &request, &failure);
	if (step == MAIL_ASK)
		mail_yield_send(&g->yield, &request);
	else if (step == MAIL_AGAIN)
		timer_start(&g->timer, on_again, 0);
	else if (step == MAIL_FAILED)
		fail_forward(g, failure);
	return step != MAIL_NOTHING;
}

static void go_on(struct mailing *g, const struct https_answer *answer)
{
	struct mail_request request;
	claim_link(g, true);
	if (answer == NULL && g->forward != NULL && go_on_forwarding(g))
		return;
	const enum mail_step step = ask_core(g, answer, &request);
	if (g->mail == NULL) {
		dialog_close(g);
		dialog_start(g);
	} else if (step == MAIL_ASK && g->forward != NULL) {
		mail_forward_post(g->forward, &request, host_now_ms());
		(void)go_on_forwarding(g);
	} else if (step == MAIL_ASK && answer != NULL && g->inbox.streams &&
		   g->inbox.have < g->inbox.open_size) {
		g->is_held = true;
	} else if (step == MAIL_ASK && request.header[0] != 0 && must_pause(g)) {
		timer_start(&g->timer, on_paused, PAUSE_LOOK_MS);
	} else if (step == MAIL_ASK) {
		claim_link(g, !mail_is_waiting(g->mail));
		g->moves_piece = request.header[0] != 0;
		g->pace.since_ms = host_now_ms();
		mail_yield_send(&g->yield, &request);
	} else if (step == MAIL_AGAIN) {
		timer_start(&g->timer, on_again, 0);
	} else if (step == MAIL_NOTHING) {
		give_up_unwritten(g);
	} else {
		end_dialog(g);
	}
}

void mailing_continue(struct mailing *g)
{
	if (!g->is_held)
		return;
	g->is_held = false;
	mail_patience_heard(&g->patience, host_now_ms());
	go_on(g, NULL);
}

// Begins the work at the relay that keeps the letters.
static void arrive(struct mailing *g, const uint8_t *node, const uint8_t *relay_key)
{
	struct services_node parsed;
	// The contact cannot register at a relay that drains, and would learn of the letter late.
	if (!g->patience.reached && services_node_parse(node, SERVICES_NODE_SIZE, &parsed) == 0 &&
		(parsed.offers & SERVICES_DRAINS) != 0 && mail_plan_postpone(&g->plan)) {
		dialog_close(g);
		dialog_start(g);
		return;
	}
	if (g->name_job == NULL || g->name_job->action != NAME_FIND)
		timer_stop(&g->deadline);
	g->at_own = g->plan.own_count == 0 ||
		    (g->forward == NULL && mailing_dialog(g)->way != PLAN_DIRECT);
	for (size_t i = 0; i < g->plan.own_count; i++) // a card can give our relay another name
		g->at_own |= g->plan.own[i].has_key &&
			     memcmp(g->plan.own[i].key, relay_key, MAIL_KEY_SIZE) == 0;
	if (!mailing_begin_core(g)) {
		settle(g);
		mailing_give_up(g, BR_ERROR, MAIL_NO_MEMORY, REASON(NO_MEMORY));
		return;
	}
	mail_begin_dialog(g->mail, node, relay_key, mailing_dialog(g)->place, &g->plan.to,
		(uint32_t)time(NULL));
	mail_set_hops(g->mail, g->forward == NULL ? 0 : g->plan.is_hidden ? 2 : 1);
	// Contacts drop the letters of a removed device, so a sender asks at once.
	if (g->leaving && mailing_dialog(g)->place == MAIL_OWN_KEYS)
		mail_ask_removal(g->mail);
	if (g->forward == NULL && mailing_dialog(g)->way != PLAN_DIRECT)
		mail_use_wallet(g->mail, own_wallet(g));
	if (g->name_job != NULL)
		mail_set_name_job(g->mail, g->name_job);
	if (!g->downloads && (!g->updates.is_at_former || g->updates.wakes_former))
		mail_add_waking(g->mail, &g->waking);
	g->patience.reached = true;
	if (mail_trouble(g->mail) == MAIL_NO_TROUBLE && !g->updates.is_at_former) {
		g->result.reached = true;
		g->updates.may_replace |=
			g->updates.needs_keys && !g->peeks && mailing_dialog(g)->place == MAIL_OWN;
	}
	go_on(g, NULL);
}

static void on_ready(void *context, const uint8_t *node, const uint8_t *relay_key)
{
	struct mailing *g = user_of(context);
	const struct mail_calls calls = {
		.token = g->op->settings.tokens != NULL ? token_file_take : NULL,
		.token_context = g->op};
	if (mailing_dialog(g)->way != PLAN_DIRECT)
		pin_learn(g->op, mail_plan_relay(&g->plan), relay_key);
	if (wants_entrance(g) && !g->tries_entrance) {
		timer_start(&g->timer, on_retry, 0);
		return;
	}
	if (online_is_lost(g->op)) // queued messages must not wait for a letter
		g->wait_s = 0;
	note_online(g, true);
	mail_pace_begin(&g->pace, host_now_ms());
	if (is_forwarded(g))
		g->plan.is_down[mailing_dialog(g)->own] = false;
	if (!is_forwarded(g) || (!g->plan.is_hidden && g->forward == NULL &&
					memcmp(relay_key, its_relay(g)->key, MAIL_KEY_SIZE) == 0)) {
		arrive(g, node, relay_key);
		return;
	}
	if (g->forward == NULL && g->leaving && g->waking.goal != WAKING_RING &&
		memcmp(relay_key, its_relay(g)->key, MAIL_KEY_SIZE) == 0)
		operation_warn(g->op, REASON(HIDDEN_SAME_RELAY));
	if (g->forward == NULL)
		g->forward = mail_forward_create(its_relay(g)->key, g->plan.is_hidden,
			&g->credits[mailing_dialog(g)->own], &calls);
	if (g->forward == NULL) {
		settle(g);
		mailing_give_up(g, BR_ERROR, MAIL_NO_MEMORY, REASON(NO_MEMORY));
		return;
	}
	struct mail_credit *kept = &mail_wallet_at(own_wallet(g), relay_key)->forwarding;
	if (kept->is_held || kept->keeps_token)
		g->credits[mailing_dialog(g)->own] = *kept;
	mail_forward_begin(g->forward, node, relay_key);
	go_on(g, NULL);
}

// Opens a forwarded answer. Returns true if it is for the core.
static bool unseal(struct mailing *g, struct https_answer *answer)
{
	const enum forward_result result =
		answer->broken
			? FORWARD_OWN_BUSY
			: mail_forward_answer(g->forward, (uint32_t)time(NULL), host_now_ms(),
				  &answer->status, &answer->body, &answer->size);
	own_wallet(g)->forwarding = g->credits[mailing_dialog(g)->own];
	if (result == FORWARD_GOES_ON)
		go_on(g, NULL);
	else if (result == FORWARD_READY)
		arrive(g, answer->body, its_relay(g)->key);
	else if (result != FORWARD_ANSWERED)
		fail_forward(g, result);
	return result == FORWARD_ANSWERED;
}

static void on_answer(void *context, const struct https_answer *answer)
{
	struct mailing *g = user_of(context);
	struct https_answer whole = *answer;
	if (g->forward != NULL && !unseal(g, &whole))
		return;
	mail_patience_heard(&g->patience, endpoint_driver_now().monotonic_ms);
	if (!mail_yield_answer(&g->yield, &whole))
		return;
	if (g->moves_piece)
		mail_pace_adapt(&g->pace, host_now_ms());
	g->moves_piece = false;
	go_on(g, &whole);
	if (g->inbox.wanted != NULL && g->inbox.open_size > g->inbox.have)
		mail_inbox_progress(&g->inbox);
}

// ---- beginning and end ----

// Reports once for each contact that its relay learns our IP address.
static void report_exposure(struct mailing *g)
{
	const struct arrival_from from = {.identity_key = g->plan.to.identity_key};
	char name[ARRIVAL_NAME_SIZE];
	if (g->plan.own_count == 0 || id_set_has(&g->exposed, from.identity_key))
		return;
	id_set_add(&g->exposed, from.identity_key);
	operation_warn(
		g->op, REASON_FROM(its_relay(g)->has_key ? g->unpassed : REASON(FORWARD_NEEDS_KEY),
			       LETTERS_EXPOSED, arrival_name(g->op, &from, name)));
}

void dialog_start(struct mailing *g)
{
	static const struct https_calls calls = {.ready = on_ready,
		.answer = on_answer,
		.trouble = on_trouble,
		.entrance = on_entrance,
		.named = on_named};
	const struct plan_dialog *dialog = mailing_dialog(g);
	const bool has_other = mail_plan_has_other(&g->plan);
	const uint64_t now_ms = host_now_ms();
	struct endpoint_contact_relay relay = *mail_plan_relay(&g->plan);
	if (dialog->way != PLAN_DIRECT)
		relay = pin_apply(g->op->storage, &relay);
	if (dialog->way == PLAN_OWN && dialog->place == MAIL_CONTACT && its_relay(g)->has_key) {
		relay.has_key = true;
		memcpy(relay.key, its_relay(g)->key, sizeof(relay.key));
	}
	// Keys and receipts only go along, and the next round tries again. So they get no long
	// wait.
	const bool goes_along =
		g->updates.is_at_former || g->leaving != (dialog->place == MAIL_CONTACT);
	mail_patience_begin(
		&g->patience, endpoint_driver_now().monotonic_ms, has_other || goes_along);
	uint64_t limit_ms = UINT64_MAX;
	if (g->until_ms != 0 && dialog->place == MAIL_CONTACT)
		limit_ms = (g->until_ms > now_ms + LEAST_MS ? g->until_ms - now_ms : LEAST_MS) /
			   (has_other ? 2 : 1);
	if (dialog->way == PLAN_DIRECT && g->plan.was_silent[0][dialog->its] &&
		limit_ms > DOUBTED_MS)
		limit_ms = DOUBTED_MS;
	if (g->updates.is_at_former)
		limit_ms = DOUBTED_MS;
	if (limit_ms != UINT64_MAX)
		timer_start(&g->deadline, on_deadline, limit_ms);
	if (dialog->way == PLAN_DIRECT && g->name_job != NULL)
		g->handlers->report_name_exposure(g);
	else if (dialog->way == PLAN_DIRECT && !g->updates.is_at_former)
		report_exposure(g);
	g->pace.since_ms = now_ms;
	claim_link(g, true);
	g->connection = connections_take(
		&g->op->br->connections, g->op->host, &relay, subject_of(g), &calls, g);
	if (g->connection == NULL) {
		mailing_give_up(g, BR_ERROR, MAIL_NO_MEMORY, REASON(NO_MEMORY));
		return;
	}
	mail_yield_dialog(&g->yield, g->connection->https);
}

void dialog_close(struct mailing *g)
{
	timer_stop(&g->timer);
	timer_stop(&g->deadline);
	mail_yield_dialog(&g->yield, NULL);
	connections_drop(g->connection);
	mail_forward_free(g->forward);
	g->connection = NULL;
	g->forward = NULL;
	g->has_entrance = g->tries_entrance = false;
}
