// SPDX-License-Identifier: BSD-3-Clause
// Sends pushes by Web Push, APNs and FCM, on a thread of its own. The caller uses these functions
// on the event loop's thread, and the callbacks run there, too.
#pragma once

#include "controlplane/services/push/push_messages.h"
#include "lib/wire/services_wake.h"

struct pacer;
struct push;
struct uv_loop_s;

// The purpose of a push. A provider may replace a waiting PUSH_LETTER by a later one, and may
// throttle such pushes. PUSH_BURST also announces a letter, but the provider does not collapse it
// in this way.
enum push_kind { PUSH_LETTER, PUSH_CALL, PUSH_TEST, PUSH_BURST };

// The URL path of a push gateway's endpoints, without the last segment.
#define GATEWAY_PATH "/v1/push/"

struct push_outcome {
	enum push_result result;
	// Seconds to wait at least before the next try. With the result PUSH_accepted, it is 0
	// unless the device may drop the push for a letter, so that a repeat is useful.
	uint32_t after_s;
	struct services_wake_reason reason;
};
typedef void (*push_done)(void *context, struct push_outcome outcome);

// Starts the push thread with a copy of the settings. All requests count against the pacer's
// bandwidth limit. Returns NULL if memory or threads run out.
struct push *push_open(
	struct uv_loop_s *loop, struct pacer *pacer, const struct desk_push *settings);
// Ends all pushes, runs their callbacks, and refuses new pushes.
void push_stop(struct push *push);
// Makes the event loop free `push`. Call it after push_stop.
void push_close(struct push *push);

// Tells whether the relay has a key for this token's app. Any thread may call it.
bool push_serves(const struct push *push, const struct services_token *token);
// Returns true if the push token is the URL of a push gateway, which turns Web Push into APNs or
// FCM. Any thread may call it.
bool push_is_gateway(const struct services_token *token);
// Queues one attempt to send a push. If `payload` is NULL, the push gets a random payload. Returns
// false if too many pushes wait. Otherwise `done` is called later, within about 20 s. As an
// exception, a PUSH_CALL without a payload is first retried for 25 s, because it began at this
// relay. A gateway passes a payload, and leaves the retries to its sender.
bool push_send(struct push *push, const struct services_token *token, enum push_kind kind,
	const uint8_t *payload, push_done done, void *context);
// Fills in the push statistics of `report`, except for its member `wakes`.
void push_report(struct push *push, struct desk_push_report *report);
