// SPDX-License-Identifier: BSD-3-Clause
// What the files of push/ share. All belongs to the push thread, unless a comment says otherwise.
#pragma once

#include "services/push/jwt.h"
#include "services/push/push.h"
#include "services/push/trust.h"
#include "services/push/vapid.h"
#include "lib/host/curl_loop.h"

#include <sys/queue.h>

enum {
	PUSH_TIMEOUT_MS = 10000, // in a queue, and again for the request
	PUSH_ORIGIN_SIZE = 280,
	PUSH_ANSWER_SIZE = 4096,
	PUSH_ERRORS_WARNING = 3, // in a row
	PUSH_SPARES = 256,
	PUSH_TEXT_LENGTH = 2 * SERVICES_CODE_SIZE,
};

struct push_job {
	TAILQ_ENTRY(push_job) link;
	struct services_token token;
	enum push_kind kind;
	char payload[PUSH_TEXT_LENGTH + 1];
	push_done done; // NULL: the job logs its app in
	void *context;
	struct push_outcome outcome;

	struct push_origin *origin;
	int first_app; // the servers of the apps before it do not know the token
	uint64_t queued_ms;
	uint64_t rings_until_ms, retry_ms; // of a call that is retried; else 0
	unsigned tries;
	unsigned generation; // of the bearer token that it carries
	CURL *curl;
	struct curl_slist *headers;
	bool was_blocked, has_socket;
	char *answer; // PUSH_ANSWER_SIZE, or NULL
	size_t answer_size;
};
TAILQ_HEAD(push_jobs, push_job);

// The queue of one Web Push server, or of one app.
struct push_origin {
	char name[PUSH_ORIGIN_SIZE]; // first: the key of the tree
	LIST_ENTRY(push_origin) link;
	struct push *push;
	struct push_app *app; // NULL: Web Push
	struct push_jobs queue;
	unsigned queued, running, window;
	unsigned errors; // of Web Push, since the last accepted push
	uint64_t used_ms;
};

// One line of [push] apns or fcm.
struct push_app {
	// constant while the thread runs
	const struct push_provider *provider; // NULL: the line is missing, or its key is unusable
	const struct config_apns *apns;
	const char *file;
	const char *url; // of APNs
	json_t *account; // of FCM; holds the three texts below
	const char *project, *email, *login_url;
	struct jwt_key key;

	struct push_origin origin;
	struct curl_loop *curl; // its own, because APNs binds a connection to one team
	char bearer[JWT_SIZE];  // empty: there is none
	time_t issued, expires;
	unsigned generation, failures;
	unsigned errors, failed_devices; // since the last accepted push
	uint16_t last_failed;            // a short hash of a device
	bool logs_in, has_worked;        // has_worked: the provider has accepted this bearer token
	struct services_wake_reason reason; // of the pause

	// written under push.lock
	uint64_t paused_until_ms;
	char trouble[PUSH_TROUBLE_SIZE];
};

struct push_answer {
	long status;
	uint32_t retry_after_s; // 0: none
	const json_t *body;     // NULL: it is no JSON
};

struct push_verdict {
	struct push_outcome outcome;
	enum { PUSH_APP_FINE, PUSH_APP_DOWN, PUSH_APP_EXPIRED, PUSH_APP_DENIED } app;
	bool is_foreign; // APNs: the token may belong to another environment
};

struct push_provider {
	// Sets URL, headers and body. Returns false if the token is unusable.
	bool (*prepare)(struct push_job *job, const struct config_push *config);
	struct push_verdict (*judge)(const struct push_answer *answer);
};
extern const struct push_provider push_apns, push_fcm, push_web;

struct push {
	struct config_push config; // constant
	struct pacer *pacer;       // constant
	struct push_app apps[PUSH_APPS];

	// of the event loop's thread
	uv_thread_t thread;
	uv_async_t has_finished;
	unsigned count;
	struct control_push_report report;

	// of both threads, under the lock
	uv_mutex_t lock;
	struct push_jobs submitted, finished;
	bool resumes, stops;
	struct services_wake_reason web_failure;
	uint64_t web_failure_until_ms;

	uv_loop_t loop;
	uv_async_t has_submitted;
	uv_timer_t tick;
	struct curl_loop *curl; // for Web Push
	void *tree;             // of tsearch: the origins of Web Push
	LIST_HEAD(push_origins, push_origin) origins;
	struct push_jobs running;
	unsigned running_count;
	CURL *spares[PUSH_SPARES]; // handles for the next requests
	unsigned spare_count;
	struct push_trust trust;
	struct push_jobs retries; // calls that wait for their next try
	struct vapid_cache vapid;
};

// Returns the seconds for which a provider keeps a push.
static inline unsigned push_lifetime(enum push_kind kind)
{
	return kind == PUSH_CALL ? 30 : 86400;
}

// Tells whether an operator may have to act. Tokens go all the time.
static inline bool push_is_trouble(struct push_outcome outcome)
{
	return outcome.result != PUSH_gone && services_wake_reason_is_set(&outcome.reason);
}

// ---- failure.c ----

struct services_wake_reason push_failure_of_transfer(CURLcode result);
struct services_wake_reason push_failure_of_answer(
	const struct push_answer *answer, bool is_gateway);
// Counts the failures of a Web Push server, and sets or clears push.web_failure.
void push_failure_note_web(struct push_origin *origin, struct push_outcome outcome);

// ---- push.c ----

// Hands a job back to the event loop.
void push_finish(struct push *push, struct push_job *job, struct push_outcome outcome);

// ---- origins.c ----

void push_origins_begin(struct push *push);
void push_origins_add(struct push *push, struct push_job *job);
// Resumes all apps.
void push_origins_resume(struct push *push);
// Finishes all jobs, and closes the handles.
void push_origins_end(struct push *push);

// ---- apps.c ----

// Reads the keys, before the thread starts.
void push_apps_open(struct push *push, const struct control_push *settings);
// Returns the number of the token's first usable app from `first` on, or -1. Any thread.
int push_apps_find(const struct push *push, const struct services_token *token, int first);
// Tells whether a line of [push] apns has the token's topic and no usable key.
bool push_apps_lack_key(const struct push *push, const struct services_token *token);
// Renews an old bearer token of APNs. Returns false if the app has to log in first.
bool push_app_authorize(struct push_app *app);
// Pauses or resumes the job's app, as the answer demands.
void push_app_hear(const struct push_job *job, struct push_verdict verdict);
// Forgets an app's failures, with their pause and their warning. The caller holds push.lock.
void push_app_resume(struct push_app *app);

// ---- request.c ----

// Tells whether a push may go to this address and port. Any thread.
bool push_guard_allows(const struct config_push *config, const struct net_endpoint *to);
// Makes job->curl, behind the guard.
bool push_request_begin(struct push_job *job);
bool push_request_header(struct push_job *job, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
// Completes the request after its headers. Copies both arguments.
bool push_request_post(struct push_job *job, const char *url, const void *body, size_t size);
void push_request_end(struct push *push, struct push_job *job);
// Frees the spare handles, whose buffers still hold their last requests.
void push_request_free_spares(struct push *push);

// ---- apns.c, web_push.c, fcm.c ----

struct push_apple_style {
	const char *type, *priority, *aps;
};
// Returns the form in which an iPhone gets the push, by APNs or by FCM.
const struct push_apple_style *push_apple_style(const struct push_job *job);

// Writes a URL's origin (RFC 6454). Returns false if the URL is malformed or names a user.
bool push_web_origin(const char *url, char out[static PUSH_ORIGIN_SIZE]);
bool push_fcm_read_account(struct push_app *app, const char *text);
bool push_fcm_prepare_login(struct push_job *job);
struct push_verdict push_fcm_take_login(struct push_app *app, const struct push_answer *answer);
