// SPDX-License-Identifier: BSD-3-Clause
// See mail_watch.h.
#include "endpoint/client/receive/mail_watch.h"

#include "endpoint/client/base/private.h"
#include "endpoint/client/base/children.h"
#include "endpoint/engine/mailbox.h"

enum {
	EVERY_MS = 15 * 60 * 1000,
	LOST_MS = 60000,
	PARTLY_MS = 4000,
	UNREGISTERED_MS = 5000,
	PATIENCE_MS = 60000,
	LOOK_MS = 5000,
	COPY_S = 10
};
enum { POLL_WAIT_S = 25, POLL_ROUND_MS = 1000, POLL_LOST_MS = 30000, POLL_TIMEOUT_S = 10 };

// ---- files ----

static void download(struct mail_watch *w, bool has_files);

static void on_downloaded(void *context, const struct mailing_result *result)
{
	struct mail_watch *w = context;

	download(w, false);
	if (result->shown > 0 && !result->failed) // receipts are due; a failed file would loop
		w->hurry(w);
	else if (result->code == BR_UNREACHABLE && w->timer.is_active)
		timer_start(&w->timer, w->timer.run, LOST_MS);
}

static void download(struct mail_watch *w, bool has_files)
{
	struct identity identity;

	w->has_files |= has_files;
	if (w->has_files && w->downloads == NULL && operation_identity(w->op, &identity) == BR_OK) {
		w->downloads = mailing_open(w->op, &identity, on_downloaded, w);
		identity_wipe(&identity);
	}
	if (!w->has_files || w->downloads == NULL || mailing_busy(w->downloads))
		return;
	w->has_files = false;
	mailing_download(w->downloads, NULL, false, PATIENCE_MS);
}

static void close_mailings(struct mail_watch *w)
{
	mailing_close(w->mailing);
	mailing_close(w->downloads);
	w->mailing = w->downloads = NULL;
}

// ---- with a registration ----

static void on_due(void *context)
{
	mail_watch_notice(context);
}

// No letter tells a listener that another program has replaced the keys.
static void on_look(void *context)
{
	struct mail_watch *w = context;
	struct state *state = &w->op->br->state;

	if (!state_has_new_keys(state) || state_is_own(state, w->own_key))
		return;
	memcpy(w->own_key, state->card.identity_key, MAIL_KEY_SIZE);
	children_update(w->op);
}

static void follow_keys(struct mail_watch *w)
{
	children_update(w->op);
	if (operation_has_devices(w->op))
		timer_repeat(&w->look, on_look, LOOK_MS);
}

// Letters belong where lines and files are shown, if there is such a program.
static bool is_ours(const struct mail_watch *w)
{
	return w->lock >= 0 || !presence_seen(w->op->settings.identity, PRESENCE_LISTENS);
}

static void fetch(struct mail_watch *w)
{
	w->again = false;
	w->begun_ms = host_now_ms();
	// Without `listen`, a further device hears only of the first one's letter. Its own follows
	// that.
	if (w->op->is_further && w->lock < 0)
		mailing_wait(w->mailing, COPY_S);
	follow_keys(w);
	if (is_ours(w))
		mailing_fetch(w->mailing, PATIENCE_MS);
	else
		timer_start(&w->timer, on_due, EVERY_MS);
}

// That the relay is silent, or keeps nothing, is not reported here: the registration tells the
// first, and nobody has asked for the second.
static void tell_trouble(struct mail_watch *w, const struct mailing_result *result)
{
	if (result->trouble == w->told)
		return;
	w->told = result->trouble;
	if (result->trouble != MAIL_NO_TROUBLE && result->trouble != MAIL_NOT_OFFERED)
		operation_warn(w->op, REASON_FROM(result->why, LETTERS_NOT_FETCHED));
}

// Returns the pause after a round: 0 after a good one, and ever more after each failed one.
static unsigned back_off(struct mail_watch *w, bool has_failed, unsigned first_ms, unsigned most_ms)
{
	const unsigned next_ms = w->lost_ms == 0 ? first_ms : 2 * w->lost_ms;

	w->lost_ms = !has_failed ? 0 : next_ms < most_ms ? next_ms : most_ms;
	return w->lost_ms;
}

static void on_done(void *context, const struct mailing_result *result)
{
	struct mail_watch *w = context;

	download(w, result->has_files);
	tell_trouble(w, result);
	follow_keys(w);
	const bool is_partial = result->trouble == MAIL_PARTLY;
	const bool is_lost = result->code == BR_UNREACHABLE && result->trouble == MAIL_NO_TROUBLE;
	timer_start(&w->timer, on_due,
		back_off(w, is_lost || is_partial, is_partial ? PARTLY_MS : LOST_MS, EVERY_MS) > 0
			? w->lost_ms
			: EVERY_MS);
	if (w->again && !w->paused)
		fetch(w);
	if (result->shown > 0 || result->failed)
		w->shown(w->context, !result->failed);
}

void mail_watch_join(struct mail_watch *w, struct mail_watch *leader)
{
	*w = (struct mail_watch){.leader = leader, .lock = leader->lock, .connected = true};
}

static struct mail_watch *fetcher(struct mail_watch *w)
{
	return w->leader != NULL ? w->leader : w;
}

void mail_watch_notice(struct mail_watch *w)
{
	w = fetcher(w);
	if (w->mailing == NULL)
		return;
	if (w->paused || mailing_busy(w->mailing))
		w->again = true;
	else
		fetch(w);
}

void mail_watch_connected(struct mail_watch *w)
{
	if (w->connected || w->lost_ms > 0)
		mail_watch_notice(w);
	w->connected = true;
}

void mail_watch_unregistered(struct mail_watch *w)
{
	if (host_now_ms() - fetcher(w)->begun_ms >= UNREGISTERED_MS)
		mail_watch_notice(w);
}

void mail_watch_pause(struct mail_watch *w, bool paused)
{
	w = fetcher(w);
	w->paused = paused;
	if (!paused && w->again)
		mail_watch_notice(w);
}

bool mail_watch_begin(struct mail_watch *w, struct operation *op, const struct identity *identity,
	bool listens, void (*shown)(void *context, bool kept), void *context)
{
	*w = (struct mail_watch){.op = op,
		.lock = -1,
		.shown = shown,
		.context = context,
		.hurry = mail_watch_notice};
	op->defers_files = !op->settings.once;
	w->mailing = mailing_open(op, identity, on_done, w);
	if (w->mailing == NULL)
		return false;
	if (listens)
		w->lock = presence_announce(op->settings.identity, PRESENCE_LISTENS);
	timer_init(&w->timer, op->host, w);
	timer_init(&w->look, op->host, w);
	fetch(w);
	return true;
}

void mail_watch_end(struct mail_watch *w)
{
	if (w->mailing == NULL)
		return;
	close_mailings(w);
	presence_withdraw(&w->lock);
	timer_close(&w->timer, NULL);
	timer_close(&w->look, NULL);
}

// ---- without a registration ----

static void poll_relay(void *context);

static void on_polled(void *context, const struct mailing_result *result)
{
	struct mail_watch *w = context;
	struct operation *op = w->op;
	const bool has_failed =
		result->code != BR_OK && !(result->served && result->code == BR_UNREACHABLE);

	if (!has_failed && w->lost_ms > 0) // the next outage is reported again
		id_set_clear(&op->br->told);
	if (result->why.code != REASON_UNSPECIFIED && w->lost_ms == 0)
		operation_warn(op, result->why);
	unsigned round_ms = back_off(w, has_failed, 2 * POLL_ROUND_MS, POLL_LOST_MS);
	if (!has_failed && w->waits && !op->has_arrivals) // a busy relay does not wait
		round_ms = POLL_ROUND_MS;
	w->waits = true;
	download(w, result->has_files);
	timer_start_at(&op->timer, poll_relay, w->begun_ms + round_ms);
	if (op->settings.inbox && !mailbox_is_empty(op->storage)) // another client may add messages
		operation_emit(op, (struct br_event){.type = BR_INBOX});
}

// Begins a round with the relays and the tokens that the client has now.
static void poll_relay(void *context)
{
	struct operation *op = context;
	struct mail_watch *w = op->stage;
	struct identity identity;

	op->settings.tokens =
		op->settings.tokens != NULL ? op->settings.tokens : op->br->base.settings.tokens;
	op->has_arrivals = false;
	w->begun_ms = host_now_ms();
	mailing_close(w->mailing);
	w->mailing = operation_identity(op, &identity) == BR_OK
			     ? mailing_open(op, &identity, on_polled, w)
			     : NULL;
	identity_wipe(&identity);
	if (w->mailing == NULL) {
		close_mailings(w);
		operation_resume(op, BR_ERROR);
		return;
	}
	mailing_wait(w->mailing, w->waits ? POLL_WAIT_S : 0);
	mailing_fetch(w->mailing,
		1000 * (op->settings.timeout_s > 0 ? op->settings.timeout_s : POLL_TIMEOUT_S));
}

static void stop_polling(void *stage)
{
	struct mail_watch *w = stage;

	close_mailings(w);
	operation_resume(w->op, BR_OK);
}

static void poll_again(struct mail_watch *w)
{
	mail_watch_poll(w, w->op);
}

void mail_watch_poll(struct mail_watch *w, struct operation *op)
{
	w->op = op;
	w->waits = false;
	w->hurry = poll_again;
	op->defers_files = true;
	op->stage = w;
	op->stop = stop_polling;
	timer_stop(&op->timer);
	poll_relay(op);
}
