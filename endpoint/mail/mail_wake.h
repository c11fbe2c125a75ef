// SPDX-License-Identifier: BSD-3-Clause
// Builds the client's requests for push notifications:
// - At our own relay, the client tests, renews or removes its push token. The token tells the relay
//   where to send notifications.
// - Before a call, the client asks the contact's relay to wake the contact with a push.
//
// The relay registers a push token for a range of epochs. An epoch lasts an hour by default.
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
	// Success: our subscription to push notifications is active. If we have asked to wake a
	// contact (WAKING_RING), it means that the relay sends the contact a push.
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
	// The current request registers the push token for the epochs before this one. 0 if the
	// request only checks the registration.
	uint32_t filed;
	// Normally 0. If the relay has registered only part of a range of epochs, we go on from
	// this epoch. That progress is not saved, so the next fetch of messages repeats the whole
	// range.
	uint32_t tried;
	bool is_checked, is_tested;
	unsigned rung; // devices of the contact for which a push was requested so far
};

// Schedules the push notification requests. Call it after mail_visit, which schedules the normal
// requests to a relay, such as fetching messages. A routine renewal (goal WAKING_RENEW) runs in
// addition to the normal requests. Any other goal replaces them. `waking` is not copied, and must
// stay valid.
void mail_add_waking(struct mail *mail, struct mail_waking *waking);
