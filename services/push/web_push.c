// SPDX-License-Identifier: BSD-3-Clause
// Web Push (RFC 8030) with VAPID (RFC 8292). An answer concerns only its own token, because any
// client can provoke errors at a server that others use.
#include "services/push/private.h"

#include "services/push/ece.h"

#include <sodium.h>

#include <ctype.h>
#include <time.h>

bool push_web_origin(const char *url, char out[static PUSH_ORIGIN_SIZE])
{
	CURLU *parsed = curl_url();
	char *host = NULL, *port = NULL, *user = NULL;
	bool ok = parsed && curl_url_set(parsed, CURLUPART_URL, url, 0) == CURLUE_OK &&
		  curl_url_get(parsed, CURLUPART_USER, &user, 0) == CURLUE_NO_USER &&
		  curl_url_get(parsed, CURLUPART_HOST, &host, 0) == CURLUE_OK;
	if (ok) {
		curl_url_get(parsed, CURLUPART_PORT, &port, CURLU_NO_DEFAULT_PORT);
		ok = snprintf(out, PUSH_ORIGIN_SIZE, "https://%s%s%s", host, port ? ":" : "",
			     port ? port : "") < PUSH_ORIGIN_SIZE;
		for (char *c = out; *c; c++)
			*c = (char)tolower((unsigned char)*c);
	}
	curl_free(user);
	curl_free(port);
	curl_free(host);
	curl_url_cleanup(parsed);
	return ok;
}

bool push_is_gateway(const struct services_token *token)
{
	const char *path = strstr(token->device, GATEWAY_PATH);
	return path && !strchr(path + strlen(GATEWAY_PATH), '/');
}

static bool authorize(struct push_job *job, const char *contact)
{
	char value[VAPID_SIZE];
	return vapid_authorize(&job->origin->push->vapid, value, job->token.vapid,
		       job->origin->name, contact, time(NULL)) &&
	       push_request_header(job, "Authorization: %s", value);
}

static bool prepare(struct push_job *job, const struct config_push *config)
{
	const struct services_token *token = &job->token;
	// Android defers a push of normal urgency while it dozes. But a gateway rings for high
	// urgency.
	const bool is_urgent = job->kind == PUSH_CALL || !push_is_gateway(token);
	uint8_t body[ECE_OVERHEAD + PUSH_TEXT_LENGTH];
	struct ece_sender sender;
	randombytes_buf(&sender, sizeof(sender));
	const bool ok =
		ece_seal(body, job->payload, PUSH_TEXT_LENGTH, &sender, token->p256dh, token->auth);
	sodium_memzero(&sender, sizeof(sender));
	// A topic has the alphabet of base64. Four characters also have a valid length.
	return ok && authorize(job, config->contact) &&
	       push_request_header(job, "Content-Type: application/octet-stream") &&
	       push_request_header(job, "Content-Encoding: aes128gcm") &&
	       push_request_header(job, "TTL: %u", push_lifetime(job->kind)) &&
	       push_request_header(job, "Urgency: %s", is_urgent ? "high" : "normal") &&
	       (job->kind != PUSH_LETTER || push_request_header(job, "Topic: wake")) &&
	       push_request_post(job, token->device, body, sizeof(body));
}

static struct push_verdict judge(const struct push_answer *answer)
{
	const long status = answer->status;
	if (status == 404 || status == 410)
		return (struct push_verdict){.outcome.result = PUSH_gone};
	// Microsoft's service, which Edge uses, throttles with 406.
	if (status == 406 || status == 429 || status >= 500)
		return (struct push_verdict){
			.outcome = {.result = PUSH_throttled, .after_s = answer->retry_after_s}};
	return (struct push_verdict){.outcome.result = PUSH_rejected};
}

const struct push_provider push_web = {.prepare = prepare, .judge = judge};
