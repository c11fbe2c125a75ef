// SPDX-License-Identifier: BSD-3-Clause
// See mail_run.h.
#include "endpoint/relaycall/mail_run.h"

#include "endpoint/relaycall/progress.h"
#include "endpoint/relaycall/session.h"

#include <signal.h>
#include <stdio.h>
#include <string.h>

enum { PROGRESS_MS = 250, FETCH_S = 10, LEAVE_S = 60 };

struct run {
	uv_loop_t loop;
	uv_signal_t signals[3];
	uv_timer_t timer;
	struct mailing *mailing;
	struct progress progress;
	bool put_off, silent; // that was said
	struct mailing_result result;
};

static void end(struct run *run)
{
	if (run->mailing == NULL)
		return;
	mailing_close(run->mailing);
	run->mailing = NULL;
	for (unsigned i = 0; i < 3; i++)
		uv_close((uv_handle_t *)&run->signals[i], NULL);
	uv_close((uv_handle_t *)&run->timer, NULL);
}

static void on_done(void *context, const struct mailing_result *result)
{
	struct run *run = context;

	run->result = *result;
	end(run);
}

static void on_signal(uv_signal_t *handle, int number)
{
	struct run *run = handle->data;

	(void)number;
	run->result = mailing_interrupt(run->mailing);
	end(run);
}

static void say_once(struct run *run, bool is_so, bool *said, const char *text)
{
	if (!is_so || *said)
		return;
	progress_end(&run->progress);
	relaycall_fail(0, "%s", text);
	*said = true;
}

static void show_progress(uv_timer_t *timer)
{
	struct run *run = timer->data;
	const uint64_t done = mailing_progress(run->mailing);

	say_once(run, mailing_is_put_off(run->mailing), &run->put_off,
		"the relay takes no more for now; it is asked again, and the rest follows then");
	say_once(run, mailing_is_silent(run->mailing), &run->silent,
		"the relay has stopped answering; waiting for it for ten minutes");
	if (done > 0) // else nothing is known of an earlier time yet
		progress_show(&run->progress, "to the relay", done, session_now().monotonic_ms);
}

static bool begin(struct run *run, const struct relaycall_options *options)
{
	struct identity identity;
	bool made;

	if (relaycall_identity(options, &identity, &made) != RELAYCALL_OK)
		return false;
	uv_loop_init(&run->loop);
	run->mailing = mailing_open(&run->loop, options, &identity, on_done, run);
	identity_wipe(&identity);
	if (run->mailing == NULL)
		return false;
	uv_timer_init(&run->loop, &run->timer);
	run->timer.data = run;
	session_catch(&run->loop, run->signals, on_signal, run);
	signal(SIGPIPE, SIG_IGN);
	return true;
}

static void finish(struct run *run)
{
	uv_run(&run->loop, UV_RUN_DEFAULT);
	uv_loop_close(&run->loop);
	progress_end(&run->progress);
}

static unsigned patience(const struct relaycall_options *options, unsigned usual_s)
{
	return (options->timeout_s > 0 ? options->timeout_s : usual_s) * 1000;
}

int mail_run_fetch(const struct relaycall_options *options)
{
	static struct run run;

	if (!begin(&run, options))
		return RELAYCALL_FAILED;
	mailing_fetch(run.mailing, patience(options, FETCH_S));
	uv_timer_start(&run.timer, show_progress, PROGRESS_MS, PROGRESS_MS);
	finish(&run);
	if (run.result.text[0] == 0)
		return run.result.code;
	return relaycall_fail(run.result.code, "%s", run.result.text);
}

struct mailing_result mail_run_leave(
	const struct relaycall_options *options, const struct mail_left *left)
{
	static struct run run;

	if (!begin(&run, options))
		return (struct mailing_result){.code = RELAYCALL_FAILED};
	const unsigned patience_ms =
		left->patience_ms > 0 ? left->patience_ms : patience(options, LEAVE_S);
	if (left->file == NULL) {
		mailing_leave_text(run.mailing, left->contact, options->text, patience_ms);
	} else {
		mailing_leave_file(run.mailing, left->contact, left->name, left->file, left->size,
			patience_ms);
		run.progress.size = left->progress ? left->size : 0;
	}
	uv_timer_start(&run.timer, show_progress, PROGRESS_MS, PROGRESS_MS);
	finish(&run);
	return run.result;
}
