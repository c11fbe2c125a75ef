// SPDX-License-Identifier: BSD-3-Clause
// Sends pushes by Web Push, APNs and FCM, on a thread of its own. Functions are called, and call
// back, on the event loop's thread.
#pragma once

#include "controlplane/services/push/push_messages.h"
#include "lib/wire/services_wake.h"

struct pacer;
struct push;
struct uv_loop_s;

// A provider may replace a waiting PUSH_LETTER by a later one, and may throttle such pushes.
// PUSH_BURST is a letter's push that is not collapsible in this way.
enum push_kind { PUSH_LETTER, PUSH_CALL, PUSH_TEST, PUSH_BURST };

// Precedes the last segment of a gateway's endpoint.
#define GATEWAY_PATH "/v1/push/"

struct push_outcome {
	enum push_result result;
	// The least time until the next try. With PUSH_accepted, it is 0 unless the device may drop
	// a letter's push.
	uint32_t after_s;
	struct services_wake_reason reason;
};
typedef void (*push_done)(void *context, struct push_outcome outcome);

// Copies the settings. Charges all requests to the pacer. Returns NULL without memory or threads.
struct push *push_open(
	struct uv_loop_s *loop, struct pacer *pacer, const struct desk_push *settings);
// Ends all pushes, runs their callbacks, and refuses new pushes.
void push_stop(struct push *push);
// Makes the event loop free `push`. Call it after push_stop.
void push_close(struct push *push);

// Tells whether the relay has a key for this token's app. Any thread may call it.
bool push_serves(const struct push *push, const struct services_token *token);
// Tells whether the token is an endpoint of a gateway. Any thread may call it.
bool push_is_gateway(const struct services_token *token);
// Tries a push once. If payload is NULL, sends a random payload. If too many pushes wait, it
// returns false. Otherwise `done` is called later, within about 20 s. A PUSH_CALL without a payload
// began at this relay, and is first retried for 25 s. A gateway leaves the retries to its sender.
bool push_send(struct push *push, const struct services_token *token, enum push_kind kind,
	const uint8_t *payload, push_done done, void *context);
// Fills all of the report but `wakes`.
void push_report(struct push *push, struct desk_push_report *report);
