// SPDX-License-Identifier: BSD-3-Clause
// Sends push notifications by Web Push, APNs and FCM, on a thread of its own. The caller uses these
// functions on the event loop's thread, and the callbacks run there, too.
#pragma once

#include "services/api/push_messages.h"
#include "lib/wire/services_wake.h"

struct pacer;
struct push;
struct uv_loop_s;

// The purpose of a push. Two kinds announce an offline message:
// - PUSH_LETTER is the normal kind. The provider may collapse several such pushes into one.
// - PUSH_BURST cannot be collapsed. The relay uses it when a device gets many pushes, because FCM
//   delays frequent collapsible ones.
enum push_kind { PUSH_LETTER, PUSH_CALL, PUSH_TEST, PUSH_BURST };

// The common prefix of the URL paths at which a push gateway accepts pushes. A gateway turns Web
// Push into APNs or FCM.
#define GATEWAY_PATH "/v1/push/"

struct push_outcome {
	enum push_result result;
	// The seconds to wait before sending the same push again.
	// - After a failure, this is the minimum delay of a retry.
	// - After a success, a value above 0 advises the caller to repeat the push, because iOS may
	//   drop a background push that the provider has accepted.
	uint32_t after_s;
	struct services_wake_reason reason;
	// The push failed, and its whole app is paused, here or at its gateway. The token needs no
	// pause of its own, and the push is worth another try after push_resume.
	bool is_app_paused;
	// The gateway has said when to ask again. Its operator may end the pause at any time, and
	// it cannot tell us, so the retries do not back off.
	bool is_polled;
};
typedef void (*push_done)(void *context, struct push_outcome outcome);

// Starts the push thread with a copy of the settings. Its HTTP requests count against the bandwidth
// limit that `pacer` enforces. Returns NULL if memory or threads run out.
struct push *push_open(
	struct uv_loop_s *loop, struct pacer *pacer, const struct control_push *settings);
// Ends the pauses and warnings of all apps, because the operator may have fixed their cause. Pushes
// that are queued after this call reach the provider again.
void push_resume(struct push *push);
// Ends all pushes, runs their callbacks, and refuses new pushes.
void push_stop(struct push *push);
// Makes the event loop free `push`. Call it after push_stop.
void push_close(struct push *push);

// Returns true if the relay can send pushes to this push token. Web Push always works. APNs and FCM
// need a key for the token's app. Any thread may call it.
bool push_serves(const struct push *push, const struct services_token *token);
// Returns true if the push token is the URL of a push gateway, which turns Web Push into APNs or
// FCM. Any thread may call it.
bool push_is_gateway(const struct services_token *token);
// Queues a push. Returns false if the queue is full. Otherwise `done` gets the outcome later.
//
// `payload` is the SERVICES_CODE_SIZE bytes to deliver to the device. With NULL, random bytes are
// sent.
//
// Normally there is one attempt, which takes up to about 20 s. Only a PUSH_CALL with a NULL payload
// is retried, for up to 25 s. A PUSH_CALL with a payload comes from another relay, which does the
// retries itself.
bool push_send(struct push *push, const struct services_token *token, enum push_kind kind,
	const uint8_t *payload, push_done done, void *context);
// Fills in `report` with the push statistics. The caller must add the counters in report->wakes
// afterwards.
void push_report(struct push *push, struct control_push_report *report);
