// SPDX-License-Identifier: BSD-3-Clause
// Builds the client's requests for push notifications:
// - At our own relay, the client tests, renews or removes its push token. The token tells the relay
//   where to send notifications.
// - Before a call, the client asks the contact's relay to wake the contact with a push.
//
// A failed push request does not stop the sending or fetching of messages. No I/O.
#pragma once

#include "endpoint/mail/mail.h"
#include "endpoint/mail/wake_state.h"

enum mail_waking_outcome {
	WAKING_UNSETTLED, // no outcome yet: the push requests are not finished
	WAKING_UNUSED,    // the client has not subscribed to push notifications
	WAKING_KEYED,
	WAKING_PENDING, // the test push has not come yet
	// Success. If the goal is WAKING_RING, the relay sends the contact a push. Otherwise our
	// own subscription to push notifications is active.
	WAKING_ACTIVE,
	WAKING_OFF,
	WAKING_GONE,
	WAKING_NOT_OFFERED,
	WAKING_NO_KEY,
	WAKING_REJECTED,
	WAKING_UNREACHED, // the push provider was not reached
	WAKING_REFUSED,   // the relay has refused the request
	WAKING_UNREAD,    // the stored push settings are unreadable; see `error`
};

// The push notification requests to one relay: what they are to achieve (`goal`), and their result.
// The caller zeroes the struct, and sets `storage` and `goal`.
struct mail_waking {
	const struct br_storage *storage;
	enum mail_waking_goal { WAKING_RENEW, WAKING_SUBSCRIBE, WAKING_GET_KEY, WAKING_RING } goal;

	enum mail_waking_outcome outcome;
	// True if there is something to tell the user. A routine renewal of the subscription leaves
	// it false.
	bool is_news;
	uint32_t until; // with WAKING_ACTIVE: when the subscription ends, in seconds since 1970
	char error[RECORD_ERROR_SIZE];
	bool has_missed; // the subscription is active, but its last push has failed
	// With `has_missed`, why the last push has failed. Otherwise why the request has failed.
	struct services_wake_reason reason;

	// ---- private ----
	enum { WAKING_ASKED_KEY, WAKING_ASKED_REMOVE, WAKING_ASKED_TEST, WAKING_ASKED_PUT } asked;
	uint8_t token_hash[32]; // hash of the push token at the time of the request
	// The push token is registered at the relay for a range of epochs (periods of an hour by
	// default). This is the end, exclusive, of the range in the current request. 0 if the
	// request only checks the registration.
	uint32_t filed;
	// The epoch at which the next request continues, after the relay has registered the push
	// token for only some of the requested epochs. Otherwise 0. It is not saved, so the next
	// fetch of messages registers all these epochs again.
	uint32_t tried;
	bool is_checked, is_tested;
	unsigned rung; // devices of the contact for which a push was requested so far
};

// Schedules the push notification requests. Call it after mail_visit, which begins a series of
// requests to one relay. If the goal is WAKING_RENEW, the push requests are added to that series.
// With any other goal, they replace it. `waking` is not copied, and must stay valid.
void mail_add_waking(struct mail *mail, struct mail_waking *waking);
