// SPDX-License-Identifier: BSD-3-Clause
// Finds the reason of a failed push, and notes Web Push servers that keep failing. A reason has
// only the error's name, because its message may quote the token.
#include "services/push/private.h"

enum { WEB_FAILURE_MS = 15 * 60000 };

struct services_wake_reason push_failure_of_transfer(CURLcode result)
{
	switch (result) {
	case CURLE_COULDNT_RESOLVE_HOST:
		return (struct services_wake_reason){.name = "UnknownHost"};
	case CURLE_COULDNT_CONNECT:
		return (struct services_wake_reason){.name = "NoConnection"};
	case CURLE_OPERATION_TIMEDOUT:
		return (struct services_wake_reason){.name = "Timeout"};
	case CURLE_ABORTED_BY_CALLBACK:
	case CURLE_PEER_FAILED_VERIFICATION:
		return (struct services_wake_reason){.name = "UntrustedCertificate"};
	default:
		return (struct services_wake_reason){.name = "BrokenConnection"};
	}
}

static const char *find_name(const json_t *body)
{
	const json_t *error = json_object_get(body, "error");
	const json_t *details = json_object_get(error, "details");
	const char *name = json_string_value(json_object_get(body, "reason"));
	for (size_t i = 0; !name && i < json_array_size(details); i++)
		name = json_string_value(json_object_get(json_array_get(details, i), "errorCode"));
	if (!name)
		name = json_string_value(
			json_is_object(error) ? json_object_get(error, "status") : error);
	return name ? name : "";
}

struct services_wake_reason push_failure_of_answer(
	const struct push_answer *answer, bool is_gateway)
{
	struct services_wake_reason reason = {.status = (uint16_t)answer->status};
	const json_int_t passed_on = json_integer_value(json_object_get(answer->body, "status"));
	const char *name = find_name(answer->body);
	if (is_gateway && passed_on > 0 && passed_on < 1000)
		reason.status = (uint16_t)passed_on;
	else if (is_gateway && answer->status == 429) // its own limit, which is no failure
		return (struct services_wake_reason){0};
	else if (is_gateway && answer->status >= 500)
		return (struct services_wake_reason){.name = "GatewayUnavailable"};
	const size_t length = strspn(name, SERVICES_REASON_ALPHABET);
	if (length < sizeof(reason.name) && name[length] == 0)
		memcpy(reason.name, name, length);
	return reason;
}

void push_failure_note_web(struct push_origin *origin, struct push_outcome outcome)
{
	struct push *push = origin->push;
	const bool was_failing = origin->errors >= PUSH_ERRORS_WARNING;
	if (outcome.result == PUSH_accepted)
		origin->errors = 0;
	else if (!push_is_trouble(outcome))
		return;
	else if (strcmp(outcome.reason.name, PUSH_BAD_CONTACT) == 0)
		origin->errors =
			PUSH_ERRORS_WARNING; // it is not retried, and concerns all of Safari
	else if (!was_failing)
		origin->errors++;
	if (!was_failing && origin->errors < PUSH_ERRORS_WARNING)
		return;
	uv_mutex_lock(&push->lock);
	push->web_failure = outcome.reason;
	push->web_failure_until_ms = uv_now(&push->loop) + WEB_FAILURE_MS;
	uv_mutex_unlock(&push->lock);
}
