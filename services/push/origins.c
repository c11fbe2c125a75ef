// SPDX-License-Identifier: BSD-3-Clause
// Queues jobs by their server, and runs them. A server's window of parallel requests grows with
// each accepted push, and closes when a request gets no answer. So a server that hangs holds few.
#include "services/push/private.h"

#include <sodium.h>

#include <search.h>
#include <stdlib.h>

enum {
	WINDOW_LEAST = 8,
	WINDOW_MAX = 256,
	RUNNING_MAX = 2048,    // of all servers
	QUEUE_MAX = 8192,      // of one
	CONNECTIONS_KEPT = 64, // also the widest window without HTTP/2
	IDLE_MS = 120000,      // libcurl reuses no connection that was idle for longer
	STACK_USED = 64 * 1024,
	TICK_MS = 1000,
	RETRY_AFTER_MAX_S = 86400,
	APPLE_LIMIT_S = 3600, // the period in which iOS takes two or three background pushes
};

static const struct push_outcome failed = {.result = PUSH_failed}, paused = {.result = PUSH_paused},
				 rejected = {.result = PUSH_rejected};

static void serve(struct push_origin *origin);

static struct curl_loop **transfers_of(struct push_origin *origin)
{
	return origin->app ? &origin->app->curl : &origin->push->curl;
}

static const struct push_provider *provider_of(const struct push_origin *origin)
{
	return origin->app ? origin->app->provider : &push_web;
}

// ---- one request ----

static struct push_job *stop(struct push_job *job)
{
	struct push *push = job->origin->push;
	curl_loop_remove(*transfers_of(job->origin), job->curl);
	TAILQ_REMOVE(&push->running, job, link);
	push->running_count--;
	job->origin->running--;
	return job;
}

// Tries the next environment of APNs. A token is gone only if each environment has refused it.
static void pass_on(struct push *push, struct push_job *job, struct push_outcome outcome)
{
	const int next =
		push_apps_find(push, &job->token, (int)(job->origin->app - push->apps) + 1);
	if (next >= 0) {
		job->first_app = next;
		push_request_end(push, job);
		push_origins_add(push, job);
		return;
	}
	if (push_apps_lack_key(push, &job->token))
		outcome.result = PUSH_failed;
	push_finish(push, job, outcome);
}

// Returns the time after which an accepted push is worth repeating, or 0. FCM does not tell whether
// a token is an iPhone's, nor whether iOS drops the push. A gateway passes this time on.
static uint32_t repeat_after(const struct push_job *job, uint32_t retry_after_s)
{
	if (job->kind != PUSH_LETTER && job->kind != PUSH_BURST)
		return 0;
	if (job->token.platform == SERVICES_FCM)
		return job->token.is_visible ? 0 : APPLE_LIMIT_S;
	return push_is_gateway(&job->token) ? retry_after_s : 0;
}

static struct push_verdict judge(struct push_job *job, CURLcode result, long status)
{
	curl_off_t after_s = 0;
	if (status < 200 && job->was_blocked && !job->has_socket)
		return (struct push_verdict){
			.outcome = {.result = PUSH_blocked, .reason.name = "BlockedAddress"},
			.app = PUSH_APP_DOWN};
	if (status < 200)
		return (struct push_verdict){.outcome = {.result = PUSH_failed,
						     .reason = push_failure_of_transfer(result)},
			.app = PUSH_APP_DOWN};
	curl_easy_getinfo(job->curl, CURLINFO_RETRY_AFTER, &after_s);
	if (after_s > RETRY_AFTER_MAX_S)
		after_s = RETRY_AFTER_MAX_S;
	const uint32_t retry_after_s = after_s > 0 ? (uint32_t)after_s : 0;
	if (status < 300 && job->done)
		return (struct push_verdict){.outcome = {.result = PUSH_accepted,
						     .after_s = repeat_after(job, retry_after_s)}};
	json_t *body = json_loadb(job->answer, job->answer_size, 0, NULL);
	const struct push_answer answer = {status, retry_after_s, body};
	struct push_verdict verdict = job->done ? provider_of(job->origin)->judge(&answer)
						: push_fcm_take_login(job->origin->app, &answer);
	if (verdict.outcome.result != PUSH_accepted)
		verdict.outcome.reason =
			push_failure_of_answer(&answer, push_is_gateway(&job->token));
	json_decref(body);
	return verdict;
}

// The status counts, also if the body was cut off.
static void on_done(void *context, CURL *curl, CURLcode result)
{
	struct push_job *job = NULL;
	long status = 0, version = 0;
	(void)context;
	curl_easy_getinfo(curl, CURLINFO_PRIVATE, (char **)&job);
	curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	curl_easy_getinfo(curl, CURLINFO_HTTP_VERSION, &version);
	struct push_origin *origin = job->origin;
	struct push_verdict verdict = judge(job, result, status);
	if (result != CURLE_OK)
		origin->window = WINDOW_LEAST;
	else if (verdict.outcome.result == PUSH_accepted &&
		 origin->window <
			 (version >= CURL_HTTP_VERSION_2_0 ? WINDOW_MAX : CONNECTIONS_KEPT))
		origin->window++;
	// One broken stream says nothing about the provider.
	if (origin->app && !(job->done && status == 0 && result == CURLE_HTTP2_STREAM))
		push_app_hear(job, verdict);
	else if (!origin->app)
		push_failure_note_web(origin, verdict.outcome);
	if (origin->app) {
		verdict.outcome.is_app_paused =
			verdict.outcome.result == PUSH_failed &&
			origin->app->paused_until_ms > uv_now(&origin->push->loop);
	} else if (status == 503 && push_is_gateway(&job->token)) {
		verdict.outcome.is_app_paused = true;
		verdict.outcome.is_polled = verdict.outcome.after_s > 0;
	}
	if (verdict.is_foreign)
		pass_on(origin->push, stop(job), verdict.outcome);
	else
		push_finish(origin->push, stop(job), verdict.outcome);
	serve(origin);
}

static void on_closed(void *context)
{
	(void)context;
}

static void start(struct push_job *job)
{
	static const struct curl_loop_calls calls = {.done = on_done, .closed = on_closed};
	struct push_origin *origin = job->origin;
	struct push *push = origin->push;
	struct curl_loop **transfers = transfers_of(origin);
	if (!*transfers)
		*transfers = curl_loop_begin(&push->loop, &calls, NULL);
	if (!*transfers || !push_request_begin(job)) {
		push_finish(push, job, failed);
		return;
	}
	if (!(job->done ? provider_of(origin)->prepare(job, &push->config)
			: push_fcm_prepare_login(job))) {
		push_finish(push, job, rejected);
		return;
	}
	job->generation = origin->app ? origin->app->generation : 0;
	TAILQ_INSERT_TAIL(&push->running, job, link);
	push->running_count++;
	origin->running++;
	curl_loop_keep(*transfers, CONNECTIONS_KEPT);
	curl_loop_add(*transfers, job->curl);
}

static void log_in(struct push_app *app)
{
	struct push_job *job = app->logs_in || app->apns ? NULL : calloc(1, sizeof(*job));
	if (!job)
		return;
	app->logs_in = true;
	job->origin = &app->origin;
	start(job);
}

// ---- queues ----

static struct push_job *dequeue(struct push_job *job)
{
	TAILQ_REMOVE(&job->origin->queue, job, link);
	job->origin->queued--;
	return job;
}

static void serve(struct push_origin *origin)
{
	struct push *push = origin->push;
	struct push_app *app = origin->app;
	const uint64_t now_ms = uv_now(&push->loop);
	for (struct push_job *job; (job = TAILQ_FIRST(&origin->queue)) != NULL;) {
		// A call cannot wait, so only a refused key or a failed login holds it back.
		if (app && app->paused_until_ms > now_ms &&
			!(job->kind == PUSH_CALL && app->bearer[0])) {
			const uint32_t after_s =
				(uint32_t)((app->paused_until_ms - now_ms) / 1000 + 1);
			push_finish(push, dequeue(job),
				(struct push_outcome){.result = PUSH_paused,
					.after_s = after_s,
					.reason = app->reason,
					.is_app_paused = true});
		} else if (now_ms > job->queued_ms + PUSH_TIMEOUT_MS) {
			push_finish(push, dequeue(job), paused);
		} else if (origin->running >= origin->window ||
			   (!app && push->running_count >= RUNNING_MAX)) {
			return;
		} else if (app && !push_app_authorize(app)) {
			log_in(app);
			return;
		} else {
			start(dequeue(job));
		}
	}
}

static int compare(const void *a, const void *b)
{
	return strcmp(a, b);
}

static void link_origin(struct push *push, struct push_origin *origin)
{
	origin->push = push;
	origin->window = WINDOW_LEAST;
	TAILQ_INIT(&origin->queue);
	LIST_INSERT_HEAD(&push->origins, origin, link);
}

static void forget(struct push_origin *origin)
{
	LIST_REMOVE(origin, link);
	tdelete(origin, &origin->push->tree, compare);
	free(origin);
}

static struct push_origin *find_origin(struct push *push, const struct push_job *job)
{
	const struct services_token *token = &job->token;
	char name[PUSH_ORIGIN_SIZE] = "";
	if (token->platform != SERVICES_WEB_PUSH) {
		const int number = push_apps_find(push, token, job->first_app);
		return number < 0 ? NULL : &push->apps[number].origin;
	}
	if (!push_web_origin(token->device, name))
		return NULL;
	struct push_origin **known = tfind(name, &push->tree, compare);
	if (known)
		return *known;
	struct push_origin *origin = calloc(1, sizeof(*origin));
	if (!origin)
		return NULL;
	memcpy(origin->name, name, sizeof(name));
	if (!tsearch(origin, &push->tree, compare)) {
		free(origin);
		return NULL;
	}
	link_origin(push, origin);
	return origin;
}

void push_origins_add(struct push *push, struct push_job *job)
{
	struct push_origin *origin = find_origin(push, job);
	if (!origin || (origin->queued >= QUEUE_MAX && job->kind != PUSH_CALL)) {
		push_finish(push, job, origin ? paused : rejected);
		return;
	}
	job->origin = origin;
	job->queued_ms = origin->used_ms = uv_now(&push->loop);
	if (job->kind == PUSH_CALL)
		TAILQ_INSERT_HEAD(&origin->queue, job, link);
	else
		TAILQ_INSERT_TAIL(&origin->queue, job, link);
	origin->queued++;
	serve(origin);
}

// Closes connections, whose buffers still hold the last tokens.
static void disconnect(struct curl_loop **transfers)
{
	if (*transfers)
		curl_loop_end(*transfers);
	*transfers = NULL;
}

void push_origins_resume(struct push *push)
{
	for (struct push_app *app = push->apps; app < push->apps + PUSH_APPS; app++) {
		if (!app->provider) // the warning about its key file still holds
			continue;
		// APNs refuses an early new bearer token on the connection of the old one.
		if (!app->bearer[0] && app->origin.running == 0)
			disconnect(&app->curl);
		uv_mutex_lock(&push->lock);
		push_app_resume(app);
		uv_mutex_unlock(&push->lock);
	}
}

// Queues the calls whose next try is due. ends: finishes all instead.
static void retry_calls(struct push *push, bool ends)
{
	struct push_jobs jobs = TAILQ_HEAD_INITIALIZER(jobs);
	TAILQ_CONCAT(&jobs, &push->retries, link);
	for (struct push_job *job = TAILQ_FIRST(&jobs), *next; job; job = next) {
		next = TAILQ_NEXT(job, link);
		if (ends) {
			job->rings_until_ms = 0;
			push_finish(push, job, failed);
		} else if (job->retry_ms <= uv_now(&push->loop)) {
			push_origins_add(push, job);
		} else {
			TAILQ_INSERT_TAIL(&push->retries, job, link);
		}
	}
}

static void on_tick(uv_timer_t *timer)
{
	struct push *push = timer->data;
	retry_calls(push, false);
	for (struct push_origin *origin = LIST_FIRST(&push->origins), *next; origin;
		origin = next) {
		next = LIST_NEXT(origin, link);
		serve(origin);
		if (origin->queued + origin->running > 0 ||
			uv_now(&push->loop) <= origin->used_ms + IDLE_MS)
			continue;
		if (origin->app)
			disconnect(&origin->app->curl);
		else
			forget(origin);
	}
	push_request_free_spares(push);
	if (!push->tree)
		disconnect(&push->curl);
	sodium_stackzero(STACK_USED);
}

void push_origins_begin(struct push *push)
{
	TAILQ_INIT(&push->running);
	TAILQ_INIT(&push->retries);
	for (struct push_app *app = push->apps; app < push->apps + PUSH_APPS; app++) {
		app->origin.app = app;
		link_origin(push, &app->origin);
	}
	uv_timer_init(&push->loop, &push->tick);
	push->tick.data = push;
	uv_timer_start(&push->tick, on_tick, TICK_MS, TICK_MS);
}

void push_origins_end(struct push *push)
{
	while (!TAILQ_EMPTY(&push->running))
		push_finish(push, stop(TAILQ_FIRST(&push->running)), failed);
	for (struct push_origin *origin = LIST_FIRST(&push->origins), *next; origin;
		origin = next) {
		next = LIST_NEXT(origin, link);
		while (!TAILQ_EMPTY(&origin->queue))
			push_finish(push, dequeue(TAILQ_FIRST(&origin->queue)), paused);
		if (!origin->app)
			forget(origin);
		else
			disconnect(&origin->app->curl);
	}
	retry_calls(push, true);
	push_request_free_spares(push);
	disconnect(&push->curl);
	uv_close((uv_handle_t *)&push->tick, NULL);
}
