// SPDX-License-Identifier: BSD-3-Clause
// Requests to the Apple Push Notification service, and the meaning of its answers.
#include "services/push/private.h"

#include <time.h>

enum { THROTTLED_S = 3600 };

#define ALERT(key) "\"alert\":{\"loc-key\":\"" key "\"},\"mutable-content\":1"

const struct push_apple_style *push_apple_style(const struct push_job *job)
{
	static const struct push_apple_style background = {
		"background", "5", "\"content-available\":1"};
	static const struct push_apple_style letter = {"alert", "10", ALERT("New message")};
	static const struct push_apple_style call = {"alert", "10", ALERT("Incoming call")};
	static const struct push_apple_style voip = {"voip", "10", ""};
	if (job->kind == PUSH_CALL && job->token.platform == SERVICES_APNS)
		return &voip;
	if (job->kind == PUSH_TEST || !job->token.is_visible)
		return &background;
	return job->kind == PUSH_CALL ? &call : &letter;
}

static bool prepare(struct push_job *job, const struct config_push *config)
{
	const struct services_token *token = &job->token;
	const bool is_call = job->kind == PUSH_CALL;
	const struct push_apple_style *style = push_apple_style(job);
	char url[sizeof(config->apns_url) + sizeof(token->device) + 16], body[160];
	snprintf(url, sizeof(url), "%s/3/device/%s", job->origin->app->url,
		is_call ? token->voip : token->device);
	snprintf(body, sizeof(body), "{\"aps\":{%s},\"w\":\"%s\"}", style->aps, job->payload);
	return push_request_header(job, "authorization: bearer %s", job->origin->app->bearer) &&
	       push_request_header(job, "content-type: application/json") &&
	       push_request_header(job, "apns-topic: %s%s", token->app, is_call ? ".voip" : "") &&
	       push_request_header(job, "apns-push-type: %s", style->type) &&
	       push_request_header(job, "apns-priority: %s", style->priority) &&
	       push_request_header(job, "apns-expiration: %lld",
		       (long long)time(NULL) + push_lifetime(job->kind)) &&
	       (job->kind != PUSH_LETTER || push_request_header(job, "apns-collapse-id: w")) &&
	       push_request_post(job, url, body, strlen(body));
}

static bool says(const struct push_answer *answer, const char *wanted)
{
	const char *reason = json_string_value(json_object_get(answer->body, "reason"));
	return reason && strcmp(reason, wanted) == 0;
}

static struct push_verdict judge(const struct push_answer *answer)
{
	if (answer->status == 410 || says(answer, "BadDeviceToken") ||
		says(answer, "DeviceTokenNotForTopic"))
		return (struct push_verdict){
			.outcome.result = PUSH_gone, .is_foreign = says(answer, "BadDeviceToken")};
	if (answer->status == 403)
		return (struct push_verdict){.outcome.result = PUSH_failed,
			.app = says(answer, "ExpiredProviderToken") ? PUSH_APP_EXPIRED
								    : PUSH_APP_DENIED};
	if (answer->status >= 500 || says(answer, "TooManyProviderTokenUpdates") ||
		says(answer, "IdleTimeout"))
		return (struct push_verdict){.outcome.result = PUSH_failed, .app = PUSH_APP_DOWN};
	if (answer->status == 429)
		return (struct push_verdict){
			.outcome = {.result = PUSH_throttled, .after_s = THROTTLED_S}};
	return (struct push_verdict){.outcome.result = PUSH_rejected};
}

const struct push_provider push_apns = {.prepare = prepare, .judge = judge};
