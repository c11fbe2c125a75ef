// SPDX-License-Identifier: BSD-3-Clause
// See mail_watch.h.
#include "endpoint/client/mail_watch.h"

#include "endpoint/client/presence.h"

#include <unistd.h>

enum { EVERY_MS = 15 * 60 * 1000, LOST_MS = 60000, PATIENCE_MS = 60000, COPY_S = 10 };

static void on_due(void *context)
{
	mail_watch_notice(context);
}

// Letters belong where lines and files are shown, if there is such a program.
static bool is_ours(const struct mail_watch *w)
{
	return w->lock >= 0 || !presence_seen(w->op->settings.identity, PRESENCE_LISTENS);
}

static void fetch(struct mail_watch *w)
{
	w->again = false;
	// Without `listen`, a further device hears only of the first one's letter. Its own follows
	// that.
	if (w->op->is_further && w->lock < 0)
		mailing_wait(w->mailing, COPY_S);
	if (is_ours(w))
		mailing_fetch(w->mailing, PATIENCE_MS);
	else
		timer_start(&w->timer, on_due, EVERY_MS);
}

// That the relay is silent, or keeps nothing, is no news here: the registration tells the first,
// and nobody has asked for the second.
static void tell_trouble(struct mail_watch *w, const struct mailing_result *result)
{
	if (result->trouble == w->told)
		return;
	w->told = result->trouble;
	if (result->trouble != MAIL_NO_TROUBLE && result->trouble != MAIL_NOT_OFFERED)
		operation_warn(w->op, REASON_FROM(result->why, LETTERS_NOT_FETCHED));
}

// A relay that was not reached is asked again soon, and then ever more slowly.
static unsigned next_round(struct mail_watch *w, const struct mailing_result *result)
{
	if (result->code != BR_UNREACHABLE || result->trouble != MAIL_NO_TROUBLE)
		w->lost_ms = 0;
	else if (w->lost_ms == 0)
		w->lost_ms = LOST_MS;
	else if (w->lost_ms < EVERY_MS)
		w->lost_ms *= 2;
	return w->lost_ms > 0 && w->lost_ms < EVERY_MS ? w->lost_ms : EVERY_MS;
}

static void on_done(void *context, const struct mailing_result *result)
{
	struct mail_watch *w = context;

	tell_trouble(w, result);
	timer_start(&w->timer, on_due, next_round(w, result));
	if (w->again && !w->paused)
		fetch(w);
	if (result->shown > 0 || result->failed)
		w->shown(w->context, !result->failed);
}

void mail_watch_notice(struct mail_watch *w)
{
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

void mail_watch_pause(struct mail_watch *w, bool paused)
{
	w->paused = paused;
	if (!paused && w->again)
		mail_watch_notice(w);
}

bool mail_watch_begin(struct mail_watch *w, struct operation *op, const struct identity *identity,
	bool listens, void (*shown)(void *context, bool kept), void *context)
{
	*w = (struct mail_watch){.op = op, .lock = -1, .shown = shown, .context = context};
	w->mailing = mailing_open(op, identity, on_done, w);
	if (w->mailing == NULL)
		return false;
	if (listens)
		w->lock = presence_show(op->settings.identity, PRESENCE_LISTENS);
	timer_init(&w->timer, op->host, w);
	fetch(w);
	return true;
}

void mail_watch_end(struct mail_watch *w)
{
	if (w->mailing == NULL)
		return;
	mailing_close(w->mailing);
	w->mailing = NULL;
	if (w->lock >= 0)
		close(w->lock);
	timer_close(&w->timer, NULL);
}
