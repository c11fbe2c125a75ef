// SPDX-License-Identifier: BSD-3-Clause
// See push.h. Starts the push thread, and passes jobs to it and back.
#include "services/push/private.h"

#include <sodium.h>

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

enum { JOBS_MAX = 32768 }; // of 2 KiB

enum { RETRY_MS = 25000 }; // a caller dials for 30 s

// ---- the push thread ----

// Plans another try of a call's push, if that comes while the caller still dials.
static bool plan_retry(struct push *push, struct push_job *job, struct push_outcome outcome)
{
	const unsigned least_s = 1u << (job->tries < 2 ? job->tries : 2);
	job->retry_ms = uv_now(&push->loop) +
			UINT64_C(1000) * (outcome.after_s > least_s ? outcome.after_s : least_s);
	if (job->retry_ms > job->rings_until_ms ||
		(outcome.result != PUSH_failed && outcome.result != PUSH_paused &&
			outcome.result != PUSH_throttled))
		return false;
	job->tries++;
	TAILQ_INSERT_TAIL(&push->retries, job, link);
	return true;
}

void push_finish(struct push *push, struct push_job *job, struct push_outcome outcome)
{
	push_request_end(push, job);
	if (!job->done) {
		job->origin->app->logs_in = false;
		free(job);
		return;
	}
	if (plan_retry(push, job, outcome))
		return;
	job->outcome = outcome;
	uv_mutex_lock(&push->lock);
	TAILQ_INSERT_TAIL(&push->finished, job, link);
	uv_mutex_unlock(&push->lock);
	uv_async_send(&push->has_finished);
}

static void on_submitted(uv_async_t *async)
{
	struct push *push = async->data;
	struct push_jobs jobs = TAILQ_HEAD_INITIALIZER(jobs);
	uv_mutex_lock(&push->lock);
	TAILQ_CONCAT(&jobs, &push->submitted, link);
	const bool resumes = push->resumes, stops = push->stops;
	push->resumes = false;
	uv_mutex_unlock(&push->lock);
	if (resumes)
		push_origins_resume(push);
	for (struct push_job *job = TAILQ_FIRST(&jobs), *next; job; job = next) {
		next = TAILQ_NEXT(job, link);
		push_origins_add(push, job);
	}
	if (stops) {
		push_origins_end(push);
		uv_close((uv_handle_t *)async, NULL);
	}
}

static void run(void *context)
{
	struct push *push = context;
	push_origins_begin(push);
	uv_run(&push->loop, UV_RUN_DEFAULT);
}

// ---- the event loop's thread ----

static void on_finished(uv_async_t *async)
{
	struct push *push = async->data;
	struct push_jobs jobs = TAILQ_HEAD_INITIALIZER(jobs);
	uv_mutex_lock(&push->lock);
	TAILQ_CONCAT(&jobs, &push->finished, link);
	uv_mutex_unlock(&push->lock);
	for (struct push_job *job = TAILQ_FIRST(&jobs), *next; job; job = next) {
		next = TAILQ_NEXT(job, link);
		push->count--;
		push->report.waiting[job->token.platform - 1]--;
		push->report.results[job->token.platform - 1][job->outcome.result]++;
		if (job->token.platform != SERVICES_WEB_PUSH && push_is_trouble(job->outcome))
			push->report.troubles[job->token.platform - 1].reason = job->outcome.reason;
		job->done(job->context, job->outcome);
		sodium_memzero(job, sizeof(*job));
		free(job);
	}
}

bool push_serves(const struct push *push, const struct services_token *token)
{
	return token->platform == SERVICES_WEB_PUSH || push_apps_find(push, token, 0) >= 0;
}

bool push_send(struct push *push, const struct services_token *token, enum push_kind kind,
	const uint8_t *payload, push_done done, void *context)
{
	uint8_t random[SERVICES_CODE_SIZE];
	struct push_job *job = push->count < JOBS_MAX && !push->stops ? malloc(sizeof(*job)) : NULL;
	if (!job)
		return false;
	*job = (struct push_job){.token = *token, .kind = kind, .done = done, .context = context};
	if (kind == PUSH_CALL && !payload)
		job->rings_until_ms = uv_now(push->has_finished.loop) + RETRY_MS;
	randombytes_buf(random, sizeof(random));
	sodium_bin2hex(
		job->payload, sizeof(job->payload), payload ? payload : random, sizeof(random));
	push->count++;
	push->report.waiting[token->platform - 1]++;
	uv_mutex_lock(&push->lock);
	TAILQ_INSERT_TAIL(&push->submitted, job, link);
	uv_mutex_unlock(&push->lock);
	uv_async_send(&push->has_submitted);
	return true;
}

void push_report(struct push *push, struct control_push_report *report)
{
	const uint64_t now_ms = uv_now(push->has_finished.loop);
	*report = push->report;
	report->type = CONTROL_PUSH_REPORT;
	uv_mutex_lock(&push->lock);
	for (unsigned i = 0; i < PUSH_APPS; i++) {
		const struct push_app *app = &push->apps[i];
		const unsigned row = i / CONFIG_PUSH_APPS;
		if (app->paused_until_ms > now_ms + report->paused_s[row] * UINT64_C(1000))
			report->paused_s[row] =
				(uint32_t)((app->paused_until_ms - now_ms + 999) / 1000);
		if (app->trouble[0])
			memcpy(report->troubles[row].text, app->trouble, PUSH_TROUBLE_SIZE);
	}
	if (now_ms < push->web_failure_until_ms)
		report->troubles[SERVICES_WEB_PUSH - 1].reason = push->web_failure;
	uv_mutex_unlock(&push->lock);
	if (push->config.ca[0] && access(push->config.ca, R_OK) != 0)
		snprintf(report->troubles[SERVICES_WEB_PUSH - 1].text, PUSH_TROUBLE_SIZE,
			"[push] ca %s: %s: make it readable for the user relay-services",
			push->config.ca, strerror(errno));
}

static void on_closed(uv_handle_t *handle)
{
	struct push *push = handle->data;
	for (unsigned i = 0; i < PUSH_APPS; i++) {
		jwt_key_free(&push->apps[i].key);
		json_decref(push->apps[i].account);
	}
	push_trust_free(&push->trust);
	vapid_cache_free(&push->vapid);
	uv_loop_close(&push->loop);
	sodium_memzero(push, sizeof(*push));
	free(push);
}

struct push *push_open(
	struct uv_loop_s *loop, struct pacer *pacer, const struct control_push *settings)
{
	struct push *push = calloc(1, sizeof(*push));
	if (!push || uv_loop_init(&push->loop) != 0) {
		free(push);
		return NULL;
	}
	push->pacer = pacer;
	push->config = settings->config;
	push->lock = (uv_mutex_t)PTHREAD_MUTEX_INITIALIZER;
	TAILQ_INIT(&push->submitted);
	TAILQ_INIT(&push->finished);
	push_apps_open(push, settings);
	uv_async_init(loop, &push->has_finished, on_finished);
	uv_async_init(&push->loop, &push->has_submitted, on_submitted);
	push->has_finished.data = push->has_submitted.data = push;
	if (uv_thread_create(&push->thread, run, push) == 0)
		return push;
	uv_close((uv_handle_t *)&push->has_submitted, NULL);
	uv_run(&push->loop, UV_RUN_DEFAULT);
	uv_close((uv_handle_t *)&push->has_finished, on_closed);
	return NULL;
}

void push_resume(struct push *push)
{
	uv_mutex_lock(&push->lock);
	push->resumes = true;
	if (!push->stops)
		uv_async_send(&push->has_submitted);
	uv_mutex_unlock(&push->lock);
}

void push_stop(struct push *push)
{
	uv_mutex_lock(&push->lock);
	push->stops = true;
	uv_async_send(&push->has_submitted); // under the lock, so the handle is still open
	uv_mutex_unlock(&push->lock);
	uv_thread_join(&push->thread);
	on_finished(&push->has_finished);
}

void push_close(struct push *push)
{
	uv_close((uv_handle_t *)&push->has_finished, on_closed);
}
