// SPDX-License-Identifier: BSD-3-Clause
// Requests to Firebase Cloud Messaging (HTTP v1), the login of its service account (RFC 7523), and
// the meaning of the answers.
#include "services/push/private.h"

#include <ctype.h>
#include <time.h>

enum { THROTTLED_S = 60, ASSERTION_S = 3600 };

bool push_fcm_read_account(struct push_app *app, const char *text)
{
	const char *pem;
	app->account = json_loads(text, 0, NULL);
	return json_unpack(app->account, "{s:s,s:s,s:s,s:s}", "project_id", &app->project,
		       "client_email", &app->email, "token_uri", &app->login_url, "private_key",
		       &pem) == 0 &&
	       jwt_key_read(&app->key, pem, true);
}

bool push_fcm_prepare_login(struct push_job *job)
{
	const struct push_app *app = job->origin->app;
	const json_int_t now = app->issued;
	char jwt[JWT_SIZE], body[JWT_SIZE + 96];
	if (!jwt_sign(jwt, &app->key,
		    json_string_value(json_object_get(app->account, "private_key_id")),
		    json_pack("{s:s,s:s,s:s,s:I,s:I}", "iss", app->email, "scope",
			    "https://www.googleapis.com/auth/firebase.messaging", "aud",
			    app->login_url, "iat", now, "exp", now + ASSERTION_S)))
		return false;
	snprintf(body, sizeof(body), "grant_type=%s&assertion=%s",
		"urn%3Aietf%3Aparams%3Aoauth%3Agrant-type%3Ajwt-bearer", jwt);
	return push_request_post(job, app->login_url, body, strlen(body));
}

static bool fits_header(const char *text)
{
	size_t length = 0;
	while (isgraph((unsigned char)text[length]))
		length++;
	return length > 0 && length < JWT_SIZE && text[length] == 0;
}

struct push_verdict push_fcm_take_login(struct push_app *app, const struct push_answer *answer)
{
	const char *bearer = json_string_value(json_object_get(answer->body, "access_token"));
	const json_int_t life_s = json_integer_value(json_object_get(answer->body, "expires_in"));
	if (answer->status != 200 || !bearer || !fits_header(bearer))
		return (struct push_verdict){.outcome.result = PUSH_failed,
			.app = answer->status / 100 == 4 && answer->status != 429 ? PUSH_APP_DENIED
										  : PUSH_APP_DOWN};
	snprintf(app->bearer, sizeof(app->bearer), "%s", bearer);
	if (life_s >= 60 && life_s < ASSERTION_S)
		app->expires = app->issued + life_s * 5 / 6;
	return (struct push_verdict){.outcome.result = PUSH_accepted};
}

static bool prepare(struct push_job *job, const struct config_push *config)
{
	const struct services_token *token = &job->token;
	const struct push_apple_style *style = push_apple_style(job);
	const bool collapses = job->kind == PUSH_LETTER;
	char url[sizeof(config->fcm_url) + sizeof(token->app) + 32],
		body[sizeof(token->device) + 448];
	snprintf(url, sizeof(url), "%s/v1/projects/%s/messages:send", config->fcm_url, token->app);
	// The alphabet of a token needs no escaping. A token does not tell Android from iOS.
	snprintf(body, sizeof(body),
		"{\"message\":{\"token\":\"%s\",\"data\":{\"w\":\"%s\"},"
		"\"android\":{\"priority\":\"high\",\"ttl\":\"%us\"%s},"
		"\"apns\":{\"headers\":{\"apns-push-type\":\"%s\",\"apns-priority\":\"%s\","
		"\"apns-expiration\":\"%lld\"%s},\"payload\":{\"aps\":{%s}}}}}",
		token->device, job->payload, push_lifetime(job->kind),
		collapses ? ",\"collapse_key\":\"w\"" : "", style->type, style->priority,
		(long long)time(NULL) + push_lifetime(job->kind),
		collapses ? ",\"apns-collapse-id\":\"w\"" : "", style->aps);
	return push_request_header(job, "Authorization: Bearer %s", job->origin->app->bearer) &&
	       push_request_header(job, "Content-Type: application/json") &&
	       push_request_post(job, url, body, strlen(body));
}

static bool says(const struct push_answer *answer, const char *wanted)
{
	const json_t *details = json_object_get(json_object_get(answer->body, "error"), "details");
	for (size_t i = 0; i < json_array_size(details); i++) {
		const char *code =
			json_string_value(json_object_get(json_array_get(details, i), "errorCode"));
		if (code && strcmp(code, wanted) == 0)
			return true;
	}
	return false;
}

static struct push_verdict judge(const struct push_answer *answer)
{
	const long status = answer->status;
	const uint32_t after_s = answer->retry_after_s;
	if (says(answer, "UNREGISTERED") || says(answer, "SENDER_ID_MISMATCH"))
		return (struct push_verdict){.outcome.result = PUSH_gone};
	if (status == 429)
		return (struct push_verdict){.outcome = {.result = PUSH_throttled,
						     .after_s = after_s ? after_s : THROTTLED_S}};
	if (status >= 500)
		return (struct push_verdict){.outcome = {.result = PUSH_failed, .after_s = after_s},
			.app = PUSH_APP_DOWN};
	// That error concerns the platform of one token, and must not stop the app.
	if ((status == 401 || status == 403) && !says(answer, "THIRD_PARTY_AUTH_ERROR"))
		return (struct push_verdict){.outcome.result = PUSH_failed,
			.app = status == 401 ? PUSH_APP_EXPIRED : PUSH_APP_DENIED};
	return (struct push_verdict){.outcome.result = PUSH_rejected};
}

const struct push_provider push_fcm = {.prepare = prepare, .judge = judge};
